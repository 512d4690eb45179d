"""`setup` and `join` without a person, by the commands of docs/automation.md."""

import os
import pathlib

import pytest

import manual
import net
from empty_machine import SETTINGS, empty_machines, members
from lab import PATIENCE, ROOT
from machines import Machines
from waiting import wait_for

pytestmark = pytest.mark.rotates

NAMES = ("n1", "n2", "n3")
CODE = "root/pgbaton.code"


def command(begin):
    """With the addresses of this test, and a place for the code that each machine has."""
    line = next(line for line in manual.lines(manual.page("automation")) if begin in line)
    return line.replace("10.0.0.", net.SUBNET).replace(CODE, "run/code").removeprefix("sudo ")


@pytest.fixture(name="machines", scope="module")
def machines_with_a_code():
    with empty_machines([*NAMES, "n4"]) as machines:
        assert machines["n1"].run("sh", "-c", command("openssl"))[0] == 0
        code = code_of(machines["n1"]).read_text()
        for machine in machines.values():
            code_of(machine).write_text(code)
        # As an editor of Windows may save it.
        code_of(machines["n2"]).write_bytes(f"\ufeff{code.strip()} \t\r\n".encode())
        yield machines


def code_of(machine):
    return machine.root / "run/code"


def begin(machine):
    return machine.popen(*command("pgbatonctl setup" if machine.name == "n1" else "join").split())


def finish(process):
    said, _ = process.communicate(timeout=PATIENCE)
    assert process.returncode == 0, said
    return said


def wait_until_whole(machines, count=3):
    whole = ["running", *["streaming"] * (count - 1)]
    try:
        wait_for(lambda: sorted(m["State"] for m in members(machines["n1"]).values()) == whole,
                 "whole cluster")
    except AssertionError:  # The machines outlive this test, so its report would lack their logs.
        print(machines["n1"].run("pgbatonctl", "list")[1])
        for machine in machines.values():
            print(machine.name, machine.log())
        raise


def files(machines):
    return {path: (path.read_bytes(), path.stat().st_mtime_ns) for machine in machines.values()
            for path in (machine.root / "etc").rglob("*") if path.is_file()}


@pytest.mark.parametrize("text, answer", [
    (None, "/run/bad"),
    ("", '"/run/bad" does not contain a valid code'),
    ("a-b-c-d-e-f-g-h-i-j\n", "one line of 16 to 256 random letters"),
    ("a" * 257, "does not contain a valid code"),
    ("a" * 5000, "does not contain a valid code"),
    ("a" * 20 + "\nb\n", "does not contain a valid code"),
    ("a" * 20 + "\0b", "does not contain a valid code"),
], ids=["missing", "empty", "short", "long", "huge", "two lines", "binary"])
def test_a_file_without_a_code_is_refused_before_anything_is_made(machines, text, answer):
    if text is not None:
        (machines["n4"].root / "run/bad").write_text(text)
    for words in (("setup", f"n4={net.SUBNET}4"), ("join", f"{net.SUBNET}1")):
        status, said = machines["n4"].run("pgbatonctl", *words, "--code-file", "/run/bad")
        assert status == 1 and answer in said, said
    assert not (machines["n4"].root / SETTINGS).exists()


def test_the_commands_may_begin_in_any_order_and_all_of_the_code_counts(machines):
    early = begin(machines["n2"])
    assert "Retrying for 15 minutes" in early.stdout.readline()
    setup = begin(machines["n1"])
    finish(early)

    code = code_of(machines["n3"]).read_text().strip()
    code_of(machines["n3"]).write_text(f"{code[:-1]}x")
    status, said = machines["n3"].run(*command("join").split())
    assert status == 1 and "the code is wrong" in said
    code_of(machines["n3"]).write_text(code)
    finish(begin(machines["n3"]))
    assert code not in finish(setup)
    wait_until_whole(machines)


def test_a_second_run_changes_nothing_even_after_an_edit(machines):
    for name in NAMES:
        with (machines[name].root / SETTINGS).open("a") as settings:
            settings.write("log: {level: INFO}\n")
    before = files(machines)
    for name in NAMES:
        assert "is already configured" in finish(begin(machines[name]))
    assert files(machines) == before

    status, said = machines["n1"].run(*command("pgbatonctl setup").split(), "--mode", "async")
    assert status == 1 and "its bootstrap.dcs.synchronous_mode differs from what" in said
    elsewhere = command("join").replace(f"{net.SUBNET}1", f"{net.SUBNET}4")
    status, said = machines["n2"].run(*elsewhere.split())
    assert status == 1 and "is not in its raft.partner_addrs" in said
    assert files(machines) == before


def test_no_command_begins_during_an_operation(machines):
    def refused(process, reason):
        said, _ = process.communicate(timeout=PATIENCE)
        assert process.returncode == 1 and reason in said, said

    first = machines["n1"]
    before = files(machines)
    note = "pgbaton_operation={kind: restore, node: n1, back: restore --undo}"
    finish(first.popen("pgbatonctl", "edit-config", "--force", "-s", "pause=true", "-s", note))
    for name in NAMES:
        wait_for(lambda at=machines[name]: "mode: paused" in at.log(), "pause")
    for process in (begin(first), begin(machines["n2"]), first.popen("pgbatonctl", "tls", "enable"),
                    first.popen("pgbatonctl", "tune", "--force")):
        refused(process, "restore --undo")
    finish(first.popen("pgbatonctl", "resume", "--force"))

    journal = first.root / "var/lib/pgbaton/upgrade.json"
    journal.write_text("{}")
    refused(begin(first), "an upgrade on this machine did not finish")
    journal.unlink()
    assert files(machines) == before


def test_a_run_on_stopped_nodes_ends_when_they_are_back(machines):
    for name in NAMES:
        machines[name].cut_power()
        machines[name].boot()
    setup = begin(machines["n1"])
    next(line for line in setup.stdout if "Run this on" in line)
    for name in NAMES[1:]:
        finish(begin(machines[name]))
    assert "is already a member" in finish(setup)
    wait_until_whole(machines)


def test_a_node_is_added_with_the_same_code(machines):
    joining = begin(machines["n4"])
    finish(machines["n1"].popen(*command("member add").split()))
    finish(joining)
    wait_until_whole(machines, 4)


def test_the_machines_of_other_tests_make_nothing_on_this_one():
    """An empty /var/lib/pgbaton of root would be left, as the place for a mount."""
    made = [pathlib.Path(folder, f"pgbaton-{os.getpid()}") for folder in ("/etc", "/var/lib")]
    with Machines(names=("n1",)) as lab:
        lab["n1"].run("mkdir", *made)
    left = [path for path in made if path.exists()]
    for path in left:
        path.rmdir()
    assert not left


def test_the_manual_has_the_template_of_the_role():
    template = ROOT / "deploy/ansible/roles/pgbaton/templates/pgbaton.yaml.j2"
    assert manual.blocks(manual.page("automation"), "jinja") == [template.read_text()]
