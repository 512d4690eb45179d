"""`settings` and `secrets` on two nodes with data and a witness."""

import base64
import contextlib
import re
import socket
import subprocess

import pytest

import net
from chores_lab import ChoresLab, finish
from lab import API_USER, POSTGRES_PROGRAMS
from shipped import VIP

pytestmark = pytest.mark.rotates

NEW_DAEMON = "daemon restart|new daemon"
SLOW_POSTGRES = """#!/bin/sh
for _ in $(seq 600); do
    [ -e {hold} ] || break
    sleep 0.2
done
exec {bin}/postgres "$@"
"""


@pytest.fixture(name="cluster", scope="module")
def cluster_with_a_witness():
    with ChoresLab() as lab:
        lab.node("n3").make_witness()
        lab.set_up()
        yield lab


def replica_of(lab):
    [name] = lab.with_data() - {lab.wait_for_primary()}
    return name


@pytest.mark.parametrize("line, words", [
    ("settings set ttl=5", "edit-config -s ttl="),
    ("settings set log.level=DEBUG log.levle=INFO", "did you mean log.level?"),
    ("settings set log.level=LOUD", "was not modified"),
    ("settings set log.level", "specify log.level=VALUE"),
    ("settings set site=a site=b", "specified twice"),
    ("settings set vip=nonsense", "was not modified"),
    ("settings set vip={client}/24", "is already in use"),
    ("settings set restapi.certfile=/missing", "was not modified"),
    ("settings set restapi.listen={client}:8008", "a free port"),
    ("settings set restapi.listen=*:8009", ":8008 (restapi.connect_address), but"),
    ("settings set restapi.listen=127.0.0.1:8008", "would listen on 127.0.0.1:8008"),
    ("settings set restapi.connect_address={own}:8009", ":8009 (restapi.connect_address), but"),
    ("settings set raft.bind_addr=0.0.0.0:2229", "(raft.self_addr), but"),
    ("settings set raft.password=for-all-to-read", "--secret-file"),
    ("settings set raft.password", "no value was entered"),
    ("settings set name=other", "while the node is running"),
    ("settings set scope=other", "would reject this node"),
    ("settings set --apply -", "has no settings"),
    ("settings unset postgresql.data_dir", "was not modified"),
    ("settings unset vip", "add --force"),
    ("settings unset tls", "add --force"),
    ("secrets rotate authority", "is not one of"),
    ("secrets rotate rewind", "the settings have no"),
    (f"secrets rotate --standby {net.SUBNET}3", "two nodes have the address"),
])
def test_bad_input_changes_nothing(cluster, line, words):
    before, primary = cluster.files(), cluster.wait_for_primary()
    line = line.format(client=cluster.net.addresses["client"], own=cluster.node(primary).address)
    assert words in cluster.do(primary, *line.split(), status=1)
    assert cluster.files() == before


def test_a_check_shows_needs_and_warnings_and_changes_nothing(cluster):
    before, password = cluster.files(), cluster.dir / "open-to-all"
    password.write_text("secret\n")
    password.chmod(0o644)
    said = cluster.do("n1", "settings", "set", "--check", f"pgbouncer.password_file={password}",
                      "postgresql.parameters.work_mem=8MB")
    assert "Warning: pgbouncer.password_file: every user of this machine can read" in said
    assert "pgbouncer.password requires a daemon restart" in said and "edit-config" in said
    said = cluster.do("n1", "secrets", "rotate", "--check")
    assert "change: superuser replication api raft." in said and "Ansible inventory" in said
    assert cluster.files() == before


def test_an_address_of_postgresql_gets_a_warning_because_it_counts_later(cluster):
    said = cluster.do("n1", "settings", "set", "--check",
                      f"postgresql.connect_address={cluster.node('n1').address}:5439")
    assert "Warning: others would connect to this node at" in said


def test_a_key_gets_a_reload_or_a_new_daemon_and_no_session_ends(cluster):
    primary = cluster.wait_for_primary()
    before = cluster.node(primary).read_settings()
    with cluster.one_session(VIP):
        said = cluster.do(primary, "settings", "set", "tags.rack=7")
        assert not re.search(NEW_DAEMON, said)
        cluster.wait_for(lambda: cluster.members()[primary].get("tags") == {"rack": 7}, "the tag")
        for name in (primary, "n3"):
            words = ("settings", "set", "restapi.request_queue_size=9")
            assert "A new daemon is running" in cluster.do(name, *words)
            assert not re.search(NEW_DAEMON, cluster.do(name, *words))
        cluster.do(primary, "settings", "unset", "tags.rack", "restapi.request_queue_size")
    assert cluster.node(primary).read_settings() == before


def test_the_old_file_comes_back_if_postgresql_refuses_the_new_one(cluster):
    before = cluster.files()
    said = cluster.do(replica_of(cluster), "settings", "set",
                      "postgresql.parameters.work_mem=plenty", status=1)
    assert "PostgreSQL rejects" in said and "The old settings were restored" in said
    assert cluster.files() == before


@pytest.mark.parametrize("setting, words", [
    ("parameters.wrok_mem=8MB", 'unrecognized configuration parameter "wrok_mem"'),
    ("parameters.work_mem=lots", 'invalid value for parameter "work_mem": "lots"'),
    ("parameters_primary.work_mem=lots", 'invalid value for parameter "work_mem": "lots"'),
    ("parameters.shared_preload_libraries=missing", 'could not access file "missing"'),
    ("pg_hba=[local all all peer, host all all 10.1.0.0/33 md5]", "invalid CIDR mask"),
    ("pg_ident=[map /(a b]", "invalid regular expression"),
])
def test_a_check_refuses_what_postgresql_would_refuse(cluster, setting, words):
    before = cluster.files()
    said = cluster.do(replica_of(cluster), "settings", "set", "--check", f"postgresql.{setting}",
                      status=1)
    assert words in said and "is valid" not in said and cluster.files() == before


def test_what_postgresql_refuses_already_neither_bars_a_check_nor_hides_a_new_fault(cluster):
    node = cluster.node(replica_of(cluster))
    before, check = node.settings_file.read_text(), ("settings", "set", "--check")
    node.change_settings({"postgresql": {"parameters": {"wrok_mem": "8MB"}}})
    try:
        said = cluster.do(node.name, *check, "postgresql.parameters.work_mem=8MB")
        assert "The change is valid" in said and "not tested" not in said
        said = cluster.do(node.name, *check, "postgresql.parameters.work_mem=lots", status=1)
        assert '"lots"' in said and "PostgreSQL says: unrecognized" not in said
    finally:
        node.settings_file.write_text(before)


@contextlib.contextmanager
def slow_postgres(lab, name):
    """The program `postgres` does not begin while the file that is yielded exists."""
    folder = lab.dir / "slow-programs"
    hold = folder / "hold"
    if not folder.exists():
        folder.mkdir()
        for program in POSTGRES_PROGRAMS.iterdir():
            if program.name != "postgres":
                (folder / program.name).symlink_to(program)
        (folder / "postgres").write_text(SLOW_POSTGRES.format(hold=hold, bin=POSTGRES_PROGRAMS))
        (folder / "postgres").chmod(0o755)
    lab.do(name, "settings", "set", f"postgresql.bin_dir={folder}")
    hold.touch()
    try:
        yield hold
    finally:
        hold.unlink(missing_ok=True)
        lab.do(name, "settings", "set", f"postgresql.bin_dir={POSTGRES_PROGRAMS}")


def test_the_old_file_comes_back_if_postgresql_refuses_it_late(cluster):
    """Another caller asks for a reload meanwhile, which must not take the verdict away."""
    name = replica_of(cluster)
    with slow_postgres(cluster, name) as hold:
        before = cluster.files()
        command = cluster.begin(name, "settings", "set", "postgresql.parameters.wrk_mem=8MB")
        with contextlib.suppress(subprocess.TimeoutExpired):
            command.wait(6)  # A plain POST /reload gives up after 3 s.
        cluster.do(name, "reload", "--force")
        hold.unlink()
        assert "The old settings were restored" in finish(command, status=1)
        assert cluster.files() == before


def test_a_change_stays_with_a_warning_if_postgresql_says_nothing(cluster):
    """A trial gives up after 20 s. A second reload adds another, so the answer's 30 s run out."""
    name = replica_of(cluster)
    with slow_postgres(cluster, name):
        command = cluster.begin(name, "settings", "set", "postgresql.parameters.work_mem=9MB",
                                "restapi.request_queue_size=11")
        with contextlib.suppress(subprocess.TimeoutExpired):
            command.wait(6)
        cluster.do(name, "reload", "--force")
        said = finish(command)
    assert said.count("PostgreSQL has not said") == 1 and "A new daemon is running" in said
    cluster.wait_for(lambda: cluster.sql(name, "SHOW work_mem") == [("9MB",)], "the parameter")
    cluster.do(name, "settings", "unset", "postgresql.parameters.work_mem",
               "restapi.request_queue_size")


def test_admit_refuses_at_once_what_the_configuration_could_not_hold(cluster):
    primary = cluster.wait_for_primary()
    old = cluster.rest(primary, "/config")[1]["postgresql"]["pg_hba"]
    rules = [f"hostssl db{n} app{n} samenet scram-sha-256" for n in range(3000)]
    networks = [f"10.{n}.0.0/16" for n in range(100, 130)]

    def use(lines):
        cluster.patch_config({"postgresql": {"pg_hba": lines}})
        cluster.wait_for(lambda: cluster.rest(primary, "/config")[1]["postgresql"]["pg_hba"]
                         == lines, "the lines")

    use(old + rules)
    try:
        said = cluster.do(primary, "admit", "--check", *networks, status=1)
        assert "Specify fewer, larger networks" in said and "db1 " not in said
        assert f"hostssl db2999 app2999 {networks[0]} " in cluster.do(
            primary, "admit", "--check", networks[0])
    finally:
        use(old)


def test_repair_gives_the_roles_the_passwords_of_the_settings(cluster):
    primary = cluster.wait_for_primary()
    secrets = cluster.secrets(primary)
    cluster.sql(primary, "ALTER ROLE postgres PASSWORD 'mine'; ALTER ROLE replicator PASSWORD NULL")
    assert f"which is {primary}" in cluster.do(replica_of(cluster), "secrets", "repair", status=1)
    cluster.do(primary, "secrets", "repair", "--check")
    assert cluster.admits(primary, "postgres", "mine")
    cluster.do(primary, "secrets", "repair")
    assert cluster.admits(primary, "postgres", secrets["superuser"])
    assert cluster.admits(primary, "replicator", secrets["replication"])
    cluster.wait_until_replicated(1, replayed=True)


def test_rotate_names_a_job_and_refuses_a_foreign_stream(cluster):
    primary, before = cluster.wait_for_primary(), cluster.files()
    secrets = cluster.secrets(primary)
    for login, words in (
            (f"user=postgres password={secrets['superuser']}", "add --force"),
            (f"user=replicator password={secrets['replication']} replication=true", "--standby")):
        with contextlib.closing(cluster.connect(f"host={VIP} application_name=nightly {login}")):
            said = cluster.do(primary, "secrets", "rotate", status=1)
        assert '"nightly"' in said and words in said
    assert cluster.files() == before
    query = "SELECT 1 FROM pg_stat_activity WHERE application_name = 'nightly'"
    cluster.wait_for(lambda: not cluster.sql(primary, query), "the end of these sessions")


def reload_with(lab, name, password):
    token = base64.b64encode(f"{API_USER}:{password}".encode()).decode()
    with contextlib.closing(lab.http(name)) as connection:
        connection.request("POST", "/reload", headers={"Authorization": f"Basic {token}"})
        return connection.getresponse().status


def test_after_a_rotation_the_old_passwords_open_nothing(cluster):
    host = replica_of(cluster)
    old = cluster.secrets(host)
    with cluster.one_session(VIP):
        said = "".join(cluster.rotate(host).values())
    cluster.assert_rotated(host, old)
    new = cluster.secrets(host)
    assert not [secret for secret in new.values() if secret in said + str(cluster.logs())]
    for name in cluster.nodes:
        assert [reload_with(cluster, name, each["api"]) for each in (old, new)] == [401, 202]
    cluster.assert_streams_begin_anew()


def test_the_old_password_of_raft_reaches_nobody_so_settings_takes_it_back(cluster):
    old = cluster.secrets("n1")
    cluster.rotate("n1", "raft")
    assert cluster.secrets("n1") | {"raft": old["raft"]} == old
    before, file = cluster.files(), cluster.dir / "old-password"
    file.write_text(old["raft"])
    said = cluster.do("n3", "settings", "set", "--force", "raft.password", "--secret-file", file,
                      status=1)
    assert "reaches fewer nodes" in said and cluster.files() == before
    cluster.wait_for(lambda: cluster.state("n3")["raft"]["peers_up"] == 2, "the witness")


def test_the_api_gets_another_port_and_login(cluster):
    address, password = cluster.node("n3").address, cluster.secrets("n3")["api"]
    for port, typed in ((8009, "007"), (8008, password)):
        cluster.ctl("settings", "set", f"restapi.listen=*:{port}",
                    "restapi.authentication.password",
                    f"restapi.connect_address={address}:{port}", on="n3", typed=f"{typed}\n")
        assert cluster.secrets("n3")["api"] == typed
        with cluster.net.inside("client"):
            socket.create_connection((address, port)).close()


def test_a_daemon_that_nobody_finds_comes_back_to_its_old_port(cluster):
    """A proxy could join these two ports, so only the new daemon shows that none does."""
    before, address = cluster.files(), cluster.node("n3").address
    command = cluster.begin("n3", "settings", "set", "restapi.listen=*:8009",
                            f"restapi.connect_address={address}:8010")
    said = command.communicate(timeout=180)[0]
    assert command.returncode == 1 and "The old settings were restored" in said, said
    assert cluster.files() == before and cluster.state("n3")["name"] == "n3"
    cluster.wait_until_healthy()


def test_a_stopped_node_and_a_variable_are_named(cluster):
    cluster.kill_daemon("n3")
    assert "at the next start" in cluster.do("n3", "settings", "set", "log.level=INFO")
    assert "Warning: others would connect" in cluster.do(
        "n3", "settings", "set", "--check", "restapi.listen=*:8009")
    cluster.wait_for(lambda: "n3 is not responding" in cluster.ctl(
        "secrets", "rotate", "--check", on="n1", check=False).stderr, "the refusal")
    usual = cluster.environment
    cluster.environment = usual | {"PGBATON_RAFT_PASSWORD": cluster.secrets("n3")["raft"],
                                   "PATRONI_LOG_LEVEL": "INFO"}
    cluster.recover()
    cluster.environment, before = usual, cluster.files()
    with cluster.rotating("n1") as running:
        assert "variable PGBATON_RAFT_PASSWORD" in running["n3"].communicate(timeout=60)[0]
    assert "PATRONI_LOG_LEVEL" in cluster.do("n3", "settings", "set", "log.level=ERROR", status=1)
    assert cluster.files() == before
    cluster.kill_daemon("n3")
    cluster.recover()


def test_passwords_in_files_stay_in_their_files(cluster):
    folder, old = cluster.dir / "passwords", cluster.secrets("n2")
    folder.mkdir(mode=0o700)
    for kind, key in (("raft", "raft"), ("replication", "postgresql.authentication.replication")):
        (folder / kind).touch(mode=0o600)
        (folder / kind).write_text(old[kind])
        cluster.do("n2", "settings", "set", f"{key}.password_file={folder / kind}")
    cluster.rotate("n1")
    new = {kind: cluster.secrets("n1")[kind] for kind in ("raft", "replication")}
    assert {file.name: file.read_text() for file in folder.iterdir()} == new
    assert not [secret for secret in new.values() if secret in cluster.files()["n2"]]
    cluster.assert_streams_begin_anew()
    (folder / "raft").rename(folder / "elsewhere")
    (folder / "raft").symlink_to("elsewhere")
    assert "cannot be replaced" in cluster.do("n2", "secrets", "rotate", "--check", status=1)
