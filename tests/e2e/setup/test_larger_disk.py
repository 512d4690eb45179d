"""The recipes of docs/larger-disk.md, on machines without systemd. Each disk is an image file."""

import subprocess

import pytest

import manual
import net
from empty_machine import empty_machines, members, read_code, wait_until_whole
from host import POSTGRES_PROGRAMS
from waiting import wait_for

pytestmark = pytest.mark.rotates

HOME = "/var/lib/postgresql"
DISK = "/var/lib/disk.img"
TABLE = "CREATE TABLE kept {} AS SELECT generate_series(1, 100000)"

COPY, MOVE_ASIDE, _, START = manual.blocks(
    manual.section("larger-disk", "Move the data to a new volume"), "sh")


def type_lines(machine, block):
    for line in block.splitlines():
        line = manual.here(line).replace("/dev/sdc", DISK)
        status, said = machine.run(
            "sh", "-ec", line.replace("systemctl start", "systemctl enable --now"))
        assert status == 0, f"{line}: {said}"


def sql(machine, query):
    return machine.run("env", "-C", "/", "setpriv", "--reuid=postgres", "--regid=postgres",
                       "--init-groups", str(POSTGRES_PROGRAMS / "psql"), "-XAtc", query)


def add_disk(machine):
    [entry] = manual.blocks(manual.page("larger-disk"), "text")
    type_lines(machine, f"truncate --size=300M {DISK}")
    (machine.root / "etc/fstab").write_text(entry.replace("UUID=...", DISK))


def assert_has_all_rows_on_the_disk(machine):
    wait_for(lambda: sql(machine, "SELECT count(*) FROM kept") == (0, "100000\n"), "all rows")
    data = sql(machine, "SHOW data_directory")[1].strip()
    assert machine.run("findmnt", "-no", "TARGET", "-T", data) == (0, f"{HOME}\n")


@pytest.fixture(autouse=True)
def needs_loop_devices():
    if subprocess.run(["losetup", "--find"], capture_output=True).returncode != 0:
        pytest.skip("needs a loop device")


def test_the_daemon_clones_onto_the_new_volume_of_the_primary_and_of_its_tablespace():
    names = ["n1", "n2", "n3"]
    volume = "mount -t tmpfs tmpfs /media\ninstall -d -o postgres -m 700 /media/space"
    with empty_machines(names) as machines:
        nodes = [f"{name}={net.SUBNET}{name[1]}" for name in names]
        with machines["n1"].popen("pgbatonctl", "setup", *nodes, "--ttl", "10") as setup:
            code = read_code(setup)
            for name in names[1:]:
                said = machines[name].run("pgbatonctl", "join", f"{net.SUBNET}1", stdin=code)
                assert said[0] == 0, said
            setup.communicate()
        node = wait_until_whole(list(machines.values()))[0]
        for machine in machines.values():
            type_lines(machine, volume)
        assert sql(node, "CREATE TABLESPACE space LOCATION '/media/space'")[0] == 0
        assert sql(node, TABLE.format("TABLESPACE space"))[0] == 0
        type_lines(node, f"touch {HOME}/own_file")
        add_disk(node)
        type_lines(node, COPY + MOVE_ASIDE)
        type_lines(node, f"mount {DISK} /mnt\ntest -z \"$(find /mnt -name base)\"\numount /mnt")
        type_lines(node, START)
        wait_until_whole(list(machines.values()))
        assert_has_all_rows_on_the_disk(node)
        type_lines(node, f"test -f {HOME}/own_file")

        type_lines(
            node, f"systemctl stop pgbaton\numount /media\n{volume}\nsystemctl start pgbaton")
        wait_for(lambda: node.run("pgbatonctl", "reinit", "ha", node.name, "--force")[0] == 0,
                 "reinit")
        wait_until_whole(list(machines.values()))
        assert_has_all_rows_on_the_disk(node)


def test_a_single_node_finds_a_partial_copy_before_it_starts():
    [block] = manual.blocks(manual.section("larger-disk", "A single node"), "sh")
    copy, compare = block.split("sudo umount /mnt\n", 1)
    with empty_machines(["n1"]) as machines:
        node = machines["n1"]
        type_lines(node, f"pgbatonctl setup n1={net.SUBNET}1")
        wait_for(lambda: members(node).get("n1", {}).get("Role") == "Leader", "primary")
        wait_for(lambda: sql(node, TABLE.format(""))[0] == 0, "table")
        data = sql(node, "SHOW data_directory")[1].strip().replace(HOME, "/mnt")
        table = sql(node, "SELECT pg_relation_filepath('kept')")[1].strip()
        add_disk(node)
        type_lines(node, f"{copy}truncate --size=1M {data}/{table}\numount /mnt")
        with pytest.raises(AssertionError, match=f"{table} differ"):
            type_lines(node, compare)
        type_lines(node, f"cp -a {HOME}/. /mnt\numount /mnt\n{compare}{MOVE_ASIDE}{START}")
        assert_has_all_rows_on_the_disk(node)
