"""`setup --ttl`, and the advice on a virtual machine."""

import itertools

import pytest

from empty_machine import SETTINGS, empty_machines
from tls_helpers import SETUP


@pytest.fixture(name="machine")
def machine_without_a_daemon():
    with empty_machines(["n1"], starts_daemons=False) as machines:
        yield machines["n1"]


@pytest.mark.parametrize("options, is_virtual, ttl, advises", [
    ("", True, None, True),
    ("", False, None, False),
    ("--ttl 5", True, 5, False),
    ("--mode async --ttl 20", True, 20, False),
])
def test_only_the_default_ttl_on_a_virtual_machine_gets_advice(
        machine, options, is_virtual, ttl, advises):
    (machine.programs / "systemd-detect-virt").symlink_to(f"/bin/{str(is_virtual).lower()}")
    with machine.popen(*f"{SETUP} {options}".split()) as setup:
        said = "".join(itertools.takewhile(lambda line: "this code" not in line, setup.stdout))
        setup.kill()
    assert ("edit-config -s ttl=5" in said) == advises, said
    assert machine.settings()["bootstrap"]["dcs"].get("ttl") == ttl
    status, said = machine.run(*SETUP.split(), "--ttl", "6")
    assert status == 1 and "its bootstrap.dcs.ttl differs from what" in said, said


def test_a_ttl_that_is_no_number_of_seconds_is_refused(machine):
    for ttl in ("0", "-1", "3601", "5s", "010", ""):
        status, said = machine.run(*SETUP.split(), "--ttl", ttl)
        assert status == 1 and "specify a whole number of seconds" in said, said
    assert not (machine.root / SETTINGS).exists()
