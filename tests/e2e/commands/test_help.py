"""What --help says of each command, without servers."""

import re
import shlex
import subprocess

import pytest

import manual
from manual import generate

PARTS = re.compile(r"pgbatonctl \S+ - .+\n\n(?P<about>(?:.+\n)+)\nUsage: (?:.*\n)+"
                   r"\nExamples?:\n(?P<examples>(?:    .+\n)+)"
                   r"\nDanger:\n(?P<danger>(?:    .+\n)+)")
HARMLESS = {"check", "list", "topology", "history", "why", "version", "show-config", "flush",
            "help", "ok-to-stop"}
JARGON = re.compile(r"\b(grant|grantee|pledge|marker|ring)s?\b")


@pytest.mark.parametrize("command", generate.commands())
def test_a_command_says_what_it_is_for_with_an_example_and_its_danger(command):
    text = generate.output("pgbatonctl", command, "--help")
    parts = PARTS.fullmatch(text)
    assert parts, text
    assert parts["about"].endswith(".\n") and parts["danger"].endswith(".\n")
    assert parts["danger"].strip().startswith("None") == (command in HARMLESS)
    assert not JARGON.search(text)
    assert generate.output("pgbatonctl", "help", command) == text
    for example in parts["examples"].splitlines():
        sudo, program, *words = shlex.split(example)
        assert (sudo, program, words[0]) == ("sudo", "pgbatonctl", command)
        # The options are read up to --help, so a wrong one fails, and nothing is carried out.
        assert generate.output(program, *words, "--help") == text


def test_help_lists_the_commands_in_groups_with_the_daily_ones_first():
    text = generate.output("pgbatonctl", "help")
    assert text == generate.output("pgbatonctl", "--help")
    assert "\nCommands:\n\n Inspect the cluster:\n  list " in text
    assert "\n\n Back up and restore:\n  backup " in text


def test_help_needs_no_settings_and_explains_a_subcommand_with_its_command(tmp_path):
    text = generate.output("pgbatonctl", "-c", tmp_path / "missing.yaml", "help", "member", "add")
    assert text == generate.output("pgbatonctl", "member", "--help")


def test_help_for_a_mistyped_command_names_the_right_one():
    result = subprocess.run([generate.BUILD / "pgbatonctl", "help", "swichover"],
                            capture_output=True, text=True, check=False)
    assert result.returncode == 2 and 'Did you mean "switchover"?' in result.stderr


def test_setup_begins_with_the_options_of_the_quick_start_and_has_its_line_as_the_example():
    text = generate.output("pgbatonctl", "setup", "--help")
    line = next(line for line in manual.lines(manual.page("quickstart")) if " setup " in line)
    first_group = text.split("\nOptions:\n\n")[1].split("\n\n")[0]
    assert re.findall(r"--\w+", first_group) == re.findall(r"--\w+", line)
    assert f"    {line}\n" in text


def test_a_wrong_option_gets_only_the_usage():
    result = subprocess.run([generate.BUILD / "pgbatonctl", "list", "--nonsense", "--help"],
                            capture_output=True, text=True, check=False)
    assert result.returncode == 2
    assert "Usage: pgbatonctl list" in result.stderr and "Danger" not in result.stdout


def test_the_daemon_says_what_it_is_for_with_an_example_and_its_danger():
    text = generate.output("pgbaton", "--help")
    assert "The daemon of one node." in text
    assert re.search(r"\nExample:\n    sudo .*pgbaton --validate-config .+\n", text)
    assert re.search(r"\nDanger:\n    \w", text)
