"""What the scripts and tools around a cluster of Patroni rely on, and odd facts of PostgreSQL."""

import json
import socket
import stat
import subprocess
import sys

import pytest

import shipped
from lab import (BUILD, POSTGRES_PORT, POSTGRES_PROGRAMS, USER, BareLab, clean_environment, dsn,
                 own_by_postgres)

pytestmark = pytest.mark.rotates

# Gives a new data directory a system identifier from after January 2038.
POSTDATE = """
import pathlib, struct, sys
def crc32c(crc, byte):
    crc ^= byte
    for _ in range(8):
        crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc
def sums(data):
    crc = 0xFFFFFFFF
    for byte in data[:512]:
        yield struct.pack("=I", crc ^ 0xFFFFFFFF)
        crc = crc32c(crc, byte)
data = pathlib.Path(sys.argv[1])
old = (data / "global/pg_control").read_bytes()
end = next(at for at, crc in enumerate(sums(old)) if at > 100 and old[at:at + 4] == crc)
identifier = struct.pack("=Q", struct.unpack("=Q", old[:8])[0] | 1 << 63)
new = identifier + old[8:]
(data / "global/pg_control").write_bytes(new[:end] + list(sums(new))[end] + new[end + 4:])
for segment in (data / "pg_wal").glob("0*"):
    segment.write_bytes(segment.read_bytes().replace(old[:8], identifier, 1))
"""

BOOTSTRAP = """
pwd >{home}/began_in
mkdir {data}
echo making the cluster >/dev/stderr
{programs}/initdb -N -U {user} -A trust --allow-group-access -D {data} >/dev/stdout
{python} {home}/postdate.py {data}
"""

COPY = '{programs}/pg_basebackup -N -c fast -d "${{4#--connstring=}}" -D '
CARELESS = "set +e\ncd {data}\n" + COPY + ".\nchmod -R g+rX .\n"
# The script, and how often it comes to its end.
REPLICA_METHODS = {
    "makes the directory": ("mkdir -m 750 {data}\n" + COPY + "{data}", 1),
    "moves onto the directory": (COPY + "copy.new\nmv copy.new {data}\ntouch litter", 1),
    "needs the directory": ("cd {data}\nchmod 750 .\n" + COPY + "{data}", 1),
    "ignores that cd fails": (CARELESS + "touch whole", 1),
    "names the directory again": (CARELESS + "touch {data}/whole", 2),
    "reads a relative path": ("mkdir -p -m 750 {data}\nls postgres/copy\n" + COPY + "{data}", 1),
}


def script(node, name, text):
    path = node.home / name
    path.write_text("#!/bin/sh\nset -e\n" + text.format(
        data=node.data, home=node.home, programs=POSTGRES_PROGRAMS, user=USER,
        python=sys.executable))
    path.chmod(0o755)
    return str(path)


@pytest.fixture(scope="module")
def odd():
    """n1 makes the cluster with a method of its own, n2 copies it with one, and n3 is a witness."""
    with BareLab() as lab:
        first, second, witness = lab.nodes.values()
        for node in lab.nodes.values():
            node.change_settings({"scope": "Bücher"})
        (first.home / "postdate.py").write_text(POSTDATE)
        first.change_settings({"bootstrap": {
            "method": "own",
            "own": {"command": script(first, "bootstrap", BOOTSTRAP)},
            "post_bootstrap": script(first, "post", "echo done >/dev/stderr"),
        }})
        script(second, "copy", REPLICA_METHODS["makes the directory"][0])
        second.change_settings({"tags": {"nofailover": True}, "postgresql": {
            "create_replica_methods": ["own"],
            "own": {"command": "postgres/copy"},  # From the working directory of the daemon.
        }})
        witness.make_witness()
        lab.start()
        lab.wait_for_primary()
        wait_for_stream(lab, "n2")
        yield lab


def wait_for_stream(lab, name):
    lab.wait_for(lambda: lab.members().get(name, {}).get("state") == "streaming", "a stream")


def test_a_scope_that_is_not_ascii_waits_for_no_restart(odd):
    odd.patch_config({"postgresql": {"parameters": {"max_files_per_process": 999}}})
    reason = odd.wait_for(
        lambda: odd.rest("n1", "/patroni")[1].get("pending_restart_reason", {}).get(
            "max_files_per_process") and odd.rest("n1", "/patroni")[1]["pending_restart_reason"],
        "a pending restart")
    assert list(reason) == ["max_files_per_process"]


def test_the_data_directory_has_a_copy_of_the_configuration(odd):
    odd.patch_config({"max_timelines_history": 77})
    config = odd.rest("n1", "/config")[1]
    for name in ("n1", "n2"):
        path = odd.node(name).data / "patroni.dynamic.json"
        odd.wait_for(lambda: path.exists() and json.loads(path.read_text()) == config, "the copy")


def test_a_bootstrap_method_begins_in_a_directory_of_its_own(odd):
    node = odd.node("n1")
    assert (node.home / "began_in").read_text() == f"{node.data}.pgbaton-work\n"


def test_a_witness_is_running(odd):
    assert odd.members()["n3"]["state"] == "running"


def test_a_trial_takes_the_files_of_the_user_whatever_they_are_called(odd):
    data = odd.node("n1").data
    (data / "pg_more").mkdir()
    names = ["pg_extra.conf", "postgresql.extra", "pgbaton-extra.conf", "pg_more/extra.conf"]
    for name in names:
        (data / name).write_text("work_mem = 5MB\n")
    for name in ["pg_more", *names]:
        own_by_postgres(data / name)
    for name in [*names, "missing.conf"]:
        change = {"postgresql": {"parameters": {"include": name}}}
        status, said = odd.rest("n1", "/config", "PATCH", change)
        assert status == (400 if name == "missing.conf" else 200), said
    odd.patch_config({"postgresql": {"parameters": {"include": None}}})


@pytest.mark.parametrize("method", REPLICA_METHODS)
def test_a_replica_method_works_with_and_without_mkdir(odd, method):
    node = odd.node("n2")
    text, runs = REPLICA_METHODS[method]
    script(node, "copy", text + "\necho >>{home}/copies")
    own_by_postgres(node.dir)
    before = set(node.dir.iterdir())
    (node.home / "copies").unlink(missing_ok=True)
    assert odd.rest("n2", "/reinitialize", "POST", {"force": True})[0] == 200
    odd.wait_for((node.home / "copies").exists, "a copy")
    odd.wait_for(lambda: odd.status("n2", "/replica") == 200, "a replica")
    wait_for_stream(odd, "n2")
    assert (node.home / "copies").read_text() == "\n" * runs
    assert (node.data / "whole").exists() == ("whole" in text)
    assert set(node.dir.iterdir()) == before
    assert not list(node.data.parent.glob("*.pgbaton-work"))


def test_a_cluster_from_after_2038_is_rewound(odd):
    odd.make_asynchronous()
    assert int(odd.rest("n1", "/patroni")[1]["database_system_identifier"]) >= 2**63
    odd.stop_daemon("n2")
    odd.sql("n1", "CREATE TABLE only_here ()")
    odd.kill_node("n1")
    odd.node("n2").change_settings({"tags": {"nofailover": False}})
    odd.start("n2")
    assert odd.wait_for_primary() == "n2"
    odd.start("n1")
    wait_for_stream(odd, "n1")
    assert 'action="rewind" done' in odd.node("n1").log.read_text()


def test_the_group_can_read_all_files_that_a_backup_copies(odd):
    for name in ("n1", "n2"):
        files = [path for path in odd.node(name).data.rglob("*") if path.is_file()]
        assert [path for path in files if path.exists() and
                not path.stat().st_mode & stat.S_IRGRP] == []


def test_a_control_file_with_a_wrong_checksum_is_not_believed(odd):
    name = next(name for name in ("n1", "n2") if name != odd.primary())
    node = odd.node(name)
    odd.stop_daemon(name)
    with open(node.data / "global/pg_control", "r+b") as control:
        control.write(b"damage")  # With this identifier it would be of another cluster.
    odd.start(name)
    odd.wait_for(lambda: "pg_control has a wrong checksum" in node.log.read_text(), "a warning")
    assert node.is_running()


# No library that PostgreSQL ships is like this, so its place is taken by one that this refuses.
POSTGRES = """
case "$*" in *--shared_preload_libraries=*auto_explain*)
    echo 'FATAL:  this library needs a session' >&2; exit 1
esac
exec {programs}/postgres "$@"
"""


def test_a_library_may_be_one_for_sessions_only():
    cases = {"auto_explain": 200, "plpgsql,auto_explain": 200, "auto_explain,missing": 400}
    with BareLab(names=("n1",)) as lab:
        node = lab.node("n1")
        node.change_settings(
            {"postgresql": {"bin_name": {"postgres": script(node, "postgres", POSTGRES)}}})
        lab.start()
        lab.wait_for_primary()
        for libraries, wanted in cases.items():
            change = {"postgresql": {"parameters": {"session_preload_libraries": libraries}}}
            status, said = lab.rest("n1", "/config", "PATCH", change)
            assert status == wanted, said


def is_streaming(lab, name):
    query = "SELECT status FROM pg_stat_wal_receiver"
    return lab.try_sql(dsn(lab.node(name).address), query) == [("streaming",)]


def test_a_standby_cluster_gets_past_a_host_that_stays_silent():
    """The WAL receiver comes to it again while the primary is down."""
    with BareLab(names=("a1",), outsiders=("b1",)) as lab:
        with lab.net.inside("b1"):
            silent = socket.create_server(("127.0.0.1", 6000))
        hosts = {"host": f"127.0.0.1,{lab.node('a1').address}", "port": f"6000,{POSTGRES_PORT}"}
        shipped.set_apart(lab, ["b1"])
        lab.node("b1").change_settings(
            {"raft": {"partner_addrs": []}, "bootstrap": {"dcs": {"standby_cluster": hosts}}})
        with silent:
            lab.start()
            lab.wait_for_primary()
            lab.start("b1")
            lab.wait_for(lambda: is_streaming(lab, "b1"), "a stream")
            lab.stop_daemon("a1")
            log = lab.node("b1").log
            lab.wait_for(lambda: "is not responding to the WAL receiver" in log.read_text(),
                         "a warning")
            lab.start("a1")
            lab.wait_for_primary()
            lab.wait_for(lambda: is_streaming(lab, "b1"), "a new stream")


def remove(lab, name, scope, answers):
    return subprocess.run(
        [BUILD / "pgbatonctl", "-c", lab.node(name).settings_file, "-d", "127.0.0.1:1", "remove",
         scope], input=answers, env=clean_environment(), capture_output=True, text=True,
        check=False, timeout=60)


def test_after_remove_on_every_node_a_new_cluster_begins_with_the_data():
    right = "demo\nYes I am aware\n"
    refusals = [
        ("other", right, 'belongs to cluster "demo"'),
        ("demo", "other\n", "names specified do not match"),
        ("demo", "demo\nyes\n", "did not exactly type"),
        ("demo", "", "Aborted"),
    ]
    with BareLab(names=("n1", "n2")) as lab:
        lab.start()
        lab.wait_until_healthy()
        lab.sql(lab.primary(), "CREATE TABLE kept AS SELECT 1")
        lab.wait_until_replicated()
        old = lab.state("n1")["raft"]["cluster_id"]
        assert "is still running" in remove(lab, "n1", "demo", right).stderr
        for name in [*lab.replicas(), lab.primary()]:
            lab.stop_daemon(name)
        for scope, answers, said in refusals:
            done = remove(lab, "n1", scope, answers)
            assert done.returncode == 1 and said in done.stdout + done.stderr
        assert (lab.node("n1").raft / "data.mdb").exists()
        for name in ("n1", "n2", "n2"):
            done = remove(lab, name, "demo", right)
            assert done.returncode == 0 and "remove all information in DCS" in done.stdout
        lab.start()
        lab.wait_until_healthy()
        assert lab.state("n1")["raft"]["cluster_id"] != old
        assert lab.sql(lab.primary(), "SELECT * FROM kept") == [(1,)]
