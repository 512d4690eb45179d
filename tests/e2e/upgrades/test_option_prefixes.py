"""Scripts may shorten long options. The prefixes of the last release keep their meaning."""

import collections
import re
import subprocess

import pytest

from lab import BUILD, PATIENCE, clean_environment
from release import NEWEST

# These hidden options of 0.6.0 only keep a prefix. Each has the effect of the option beside it.
ALIASES = {
    ("pgbatonctl backup", "s"): "stanza",
    ("pgbatonctl restore", "s"): "stanza",
    ("pgbatonctl restore", "d"): "done",
}
# It hands all its words to pgBackRest.
WITHOUT_OPTIONS = "pgbatonctl pgbackrest"


def options_of(release):
    """For each command, the names of its long options, and whether each takes a value."""
    commands = collections.defaultdict(dict)
    for line in release.recorded("usage")["options"]:
        if found := re.fullmatch(r"(.*?) --([-\w]+)(=\S+)?(?: --help)?", line):
            if " -" not in found[1] and found[1] != WITHOUT_OPTIONS:
                commands[found[1]][found[2]] = bool(found[3])
    return commands


def prefixes_of(name, names):
    """Those with which getopt_long() alone finds this name among the others."""
    shorter = (name[:length] for length in range(1, len(name)))
    return [name, *(prefix for prefix in shorter
                    if not any(other != name and other.startswith(prefix) for other in names))]


def promises():
    """For each command, its prefixes, what they have meant, and whether they take a value."""
    commands = collections.defaultdict(list)
    for command, options in options_of(NEWEST).items():
        for name, takes_value in options.items():
            meant = ALIASES.get((command, name), name)
            commands[command] += [(one, meant, takes_value) for one in prefixes_of(name, options)]
    return commands


PROMISES = promises()


def meaning(command, prefix, takes_value):
    """The name of the option, or else the complaint.

    An option that lacks its value is refused by its whole name, and so is a flag that has one. So
    no command runs.
    """
    program, *words = command.split()
    words.append(f"--{prefix}" if takes_value else f"--{prefix}=1")
    if program == "pgbatonctl":
        words.append("--help")  # With this word it reads no settings.
    done = subprocess.run([BUILD / program, *words], env=clean_environment(), text=True,
                          stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE)
    complaint = done.stderr.partition("\n")[0]
    refusal = "(?:needs a value|requires an argument)" if takes_value else "doesn't allow an"
    found = re.search(rf"--([-\w]+)'? {refusal}", complaint)
    return ALIASES.get((command, found[1]), found[1]) if found else complaint


@pytest.mark.parametrize("command", sorted(PROMISES))
def test_each_prefix_of_the_last_release_means_what_it_meant(command):
    broken = [
        f"`{command} --{prefix}` meant --{meant} in {NEWEST}, and now gives: {found}"
        for prefix, meant, takes_value in PROMISES[command]
        if (found := meaning(command, prefix, takes_value)) != meant
    ]
    assert not broken, "\n".join([*broken, "Give the new option another name."])


def test_the_recordings_give_prefixes_of_both_programs():
    assert ("co", "config-file", True) in PROMISES["pgbatonctl"]
    assert ("pos", "postgresql", True) in PROMISES["pgbatonctl setup"]
    assert ("va", "validate-config", False) in PROMISES["pgbaton"]
    assert ("v", "validate-config", False) not in PROMISES["pgbaton"]
