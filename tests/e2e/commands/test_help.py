"""What --help says of each command, without servers."""

import re
import shlex
import subprocess

import pytest

from manual import generate

PARTS = re.compile(r"pgbatonctl \S+ - .+\n\n(?P<about>(?:.+\n)+)\nUsage: (?:.*\n)+"
                   r"\nExamples?:\n(?P<examples>(?:    .+\n)+)"
                   r"\nDanger:\n(?P<danger>(?:    .+\n)+)")
HARMLESS = {"check", "list", "topology", "history", "why", "version", "show-config", "flush"}
JARGON = re.compile(r"\b(grant|grantee|pledge|marker|ring)s?\b")


@pytest.mark.parametrize("command", generate.commands())
def test_a_command_says_what_it_is_for_with_an_example_and_its_danger(command):
    text = generate.output("pgbatonctl", command, "--help")
    parts = PARTS.fullmatch(text)
    assert parts, text
    assert parts["about"].endswith(".\n") and parts["danger"].endswith(".\n")
    assert parts["danger"].strip().startswith("None") == (command in HARMLESS)
    assert not JARGON.search(text)
    for example in parts["examples"].splitlines():
        sudo, program, *words = shlex.split(example)
        assert (sudo, program, words[0]) == ("sudo", "pgbatonctl", command)
        # The options are read up to --help, so a wrong one fails, and nothing is carried out.
        assert generate.output(program, *words, "--help") == text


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
