"""The role of deploy/ansible, with Debian's Ansible, on three machines with systemd.

`make e2e-install` runs this after install.py. It has a test for each row of the tables in
docs/automation.md, but for those on the first host, which test_role.py has.
"""

import contextlib
import functools
import json
import os
import re
import subprocess
from concurrent import futures

import pytest
import yaml

import manual
import one_server
import sources
from controller import Controller, changed
from empty_machine import wait_until_whole
from install import NAMES, PACKAGES, SETTINGS, debian, find_package, install, new_machines
from one_server import succeed
from release import NEWEST

VIP = "10.77.0.50"
DATA = "/var/lib/postgresql/15/ha"
HSTORE = "/usr/share/postgresql/15/extension/hstore.control"
PASSWORD = "it's: #1 \"so\" \\ good"

# The machines are offline, so their only source is the cache of apt.
LOCAL_SOURCE = """
cat >/var/cache/apt/archives/Packages
echo 'deb [trusted=yes] file:/var/cache/apt/archives ./' >/etc/apt/sources.list
find /var/lib/apt/lists -type f -delete
"""


@functools.cache
def index():
    return subprocess.run(["dpkg-scanpackages", "."], cwd=debian() / "var/cache/apt/archives",
                          capture_output=True, text=True, check=True).stdout


class Playbook(Controller):
    def __init__(self, cluster, folder):
        super().__init__(folder)
        self.cluster = cluster
        with futures.ThreadPoolExecutor() as pool:
            list(pool.map(self.add, cluster.machines))

    def add(self, name):
        """As in the image of a cloud, the machine has Python, and apt has no lists."""
        machine = self.cluster[name]
        self.connect(machine)
        self.hosts[name] = {"pgbaton_address": self.cluster.net.addresses[name]}
        machine.run("apt-get", "install", "--yes", "--no-install-recommends", "python3-apt")
        machine.run("sh", "-ec", LOCAL_SOURCE, typed=index())

    def processes(self):
        return {name: (machine.service("MainPID") + machine.service("StatusText"),
                       machine.run("head", "-1", f"{DATA}/postmaster.pid"))
                for name, machine in self.cluster.machines.items()}


def sql(machine, query):
    as_postgres = ("runuser", "-u", "postgres", "--", "env", "-C", "/")
    return machine.run(*as_postgres, "psql", "-XAtqc", query).strip()


def config(machine):
    return yaml.safe_load(machine.run("pgbatonctl", "show-config"))


def settings(machine):
    return yaml.safe_load(machine.run("cat", SETTINGS))


def assert_parts(cluster):
    """TLS with verified replicas, a backup, and tuned parameters."""
    primary = cluster[cluster.primary()]
    for machine in cluster.machines.values():
        if machine is not primary:
            assert "sslmode=verify-full" in sql(machine, "SHOW primary_conninfo").replace("'", "")
        assert sql(machine, "SHOW shared_buffers") != "128MB"
        assert "hostssl all all samenet" in machine.run("sh", "-c", "cat $0/pg_hba.conf",
                                                        sql(machine, "SHOW data_directory"))
    assert len({machine.run("pgbatonctl", "tls", "authority")
                for machine in cluster.machines.values()}) == 1
    assert sql(primary,
               "SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_replication USING (pid)") == "t"
    primary.wait_for(lambda: list(cluster.folder.glob("backup/backup/*/*F/backup.manifest")), 300,
                     "backup")


@pytest.fixture(name="cluster", scope="module")
def make_cluster(tmp_path_factory):
    with new_machines(tmp_path_factory.mktemp("machines")) as cluster:
        yield cluster


@pytest.fixture(name="playbook", scope="module")
def make_playbook(cluster, tmp_path_factory):
    return Playbook(cluster, tmp_path_factory.mktemp("ansible"))


def test_the_sample_is_refused_until_it_has_passwords(playbook):
    assert "pgbaton_raft_password" in playbook.refusal()


def test_the_first_node_begins_and_the_others_join_although_apt_has_no_lists(playbook, cluster):
    playbook.variables.update(
        pgbaton_package=str(NEWEST.package()), pgbaton_raft_password=os.urandom(16).hex(),
        pgbaton_superuser_password=PASSWORD, pgbaton_replication_password=12345,
        pgbaton_dcs={"synchronous_mode": "quorum", "ttl": 8})  # Others use this machine as well.
    assert changed(playbook.run("--diff")) == list(NAMES)
    assert cluster.is_healthy() and cluster.primary() == "n1"
    cluster["n1"].wait_for(
        lambda: "3 of 3 voters" in cluster["n1"].run("pgbatonctl", "member", "list"),
        60, "three votes")
    for machine in cluster.machines.values():
        assert "bootstrap" not in settings(
            machine) and len(settings(machine)["raft"]["partner_addrs"]) == 2
        assert machine.service("UnitFileState") == "enabled"
    cluster["n2"].run("env", f"PGPASSWORD={PASSWORD}", "psql", "-h", cluster.net.addresses["n1"],
                      "-U", "postgres", "-c", "CREATE TABLE t AS SELECT 42 AS n")
    said = cluster["n1"].run("pgbatonctl", "check", "-f", "json", ok=None)
    assert not [line for line in json.loads(said) if line["State"] == "wrong"], said


def test_a_second_run_changes_nothing(playbook):
    before = playbook.processes()
    assert re.findall(r"changed=(\d+)", playbook.run()) == ["0"] * len(NAMES)
    assert playbook.processes() == before


def test_an_upgrade_and_a_setting_go_node_by_node_and_postgresql_runs_on(playbook, cluster):
    before, history = playbook.processes(), cluster["n1"].run("pgbatonctl", "history")
    parameters = {"work_mem": "7MB", "max_connections": 120}
    playbook.variables.update(pgbaton_package=str(find_package(PACKAGES)),
                              pgbaton_settings={"postgresql": {"parameters": parameters}})
    for name, host in playbook.hosts.items():
        host["pgbaton_site"] = f"dc-{name}"
    assert changed(playbook.run()) == ["n2", "n3", "n1"]
    assert settings(cluster["n2"])["site"] == "dc-n2"
    assert config(cluster["n2"])["postgresql"]["parameters"]["max_connections"] == 120
    for name, (daemon, server) in playbook.processes().items():
        assert daemon != before[name][0] and server == before[name][1]
        assert "~old" not in cluster[name].run("dpkg-query", "--show", "pgbaton")
        cluster[name].wait_for(
            lambda at=name: sql(cluster[at], "SHOW work_mem") == "7MB", 60, "setting")
    assert cluster["n1"].run("pgbatonctl", "history") == history


def test_the_role_owns_what_pgbaton_config_names_and_takes_back_no_other_edit(playbook, cluster):
    machine = cluster["n2"]
    machine.run("pgbatonctl", "edit-config", "--force", "-s", "ttl=9", "-s", "retry_timeout=11",
                "-p", "max_connections=130", "-p", "lock_timeout=9s")
    before = config(machine)
    playbook.variables["pgbaton_config"] = {
        "retry_timeout": 12,
        "postgresql": {"parameters": {"max_wal_senders": 12, "lock_timeout": None}}}
    assert "+retry_timeout: 12" in playbook.run("--check") and config(machine) == before

    said = playbook.run()
    assert "A new value of max_wal_senders needs a restart" in said
    assert re.search(
        "does not have the value of (ttl, |postgresql.parameters.max_connections,? ){2}", said)
    assert config(machine) == before | {
        "retry_timeout": 12,
        "postgresql": {"parameters": {"max_connections": 130, "max_wal_senders": 12}}}


def test_a_wrong_setting_reaches_no_node(playbook):
    before = playbook.processes()
    said = playbook.refusal(pgbaton_settings={"log": {"level": "loud"}})
    assert "log.level" in said
    assert "ok: [n3]" not in said.split("log.level", 1)[1]
    assert playbook.processes() == before


def test_a_node_that_does_not_stream_in_time_ends_the_play(playbook, cluster):
    machine = cluster["n2"]
    machine.run("pgbatonctl", "pause", "--wait")
    machine.run("kill", "-INT", machine.run("head", "-1", f"{DATA}/postmaster.pid").strip())
    machine.wait_for(lambda: cluster.members()["n2"]["State"] != "streaming", 60, "stop")
    said = playbook.refusal(pgbaton_wait_seconds=2)
    assert "n2 does not stream after 2 s" in said and "the cluster is paused" in said
    machine.run("pgbatonctl", "resume", "--wait")
    cluster.wait_until_healthy()


def test_a_node_is_added_after_the_primary_lets_it_in(playbook, cluster):
    cluster.add("n4")
    playbook.add("n4")
    playbook.hosts["n4"]["pgbaton_site"] = "dc-n4"
    assert "n4 is new, and the primary n1 needs a line" in playbook.refusal("--limit", "n4")
    assert changed(playbook.run()) == ["n2", "n3", "n1", "n4"]
    assert cluster.is_healthy(4) and cluster.primary() == "n1"


def test_a_host_that_is_down_is_named_in_one_line_and_can_be_left_out(playbook, cluster):
    cluster.machines.pop("n4").stop()
    said = playbook.refusal()
    [line] = [line for line in said.splitlines() if "FAILED" in line or "UNREACHABLE" in line]
    assert "Ansible cannot reach n4" in line and "--limit '!n4'" in line
    assert "Run the playbook without --limit" in playbook.refusal("--limit", "!n4",
                                                                  pgbaton_tls=True)

    playbook.variables["pgbaton_config"]["retry_timeout"] = 13
    assert "again when n4 can be reached" in playbook.run("--limit", "!n4")
    assert config(cluster["n1"])["retry_timeout"] == 13
    cluster["n1"].run("pgbatonctl", "member", "remove", "--force", "n4")
    del playbook.hosts["n4"]


def test_a_running_cluster_gets_tls_backups_and_tuning(playbook, cluster):
    assert "n1 has no directory /srv/bakup" in playbook.refusal(pgbaton_backup="/srv/bakup")
    servers = [server for _, server in playbook.processes().values()]
    history = cluster["n1"].run("pgbatonctl", "history")
    playbook.variables.update(pgbaton_tls_only=True, pgbaton_backup="/srv/backup",
                              pgbaton_tune=True)
    cluster["n3"].run("mount", "-t", "tmpfs", "tmpfs", "/srv/backup")
    said = playbook.run(status=2)
    assert "the nodes do not see each other's files" in said
    assert settings(cluster["n1"])["tls"]["authority_secret"] not in said
    cluster["n3"].run("umount", "/srv/backup")
    playbook.run()
    assert [server for _, server in playbook.processes().values()] == servers
    assert cluster["n1"].run("pgbatonctl", "history") == history

    cluster["n1"].run("pgbatonctl", "restart", "ha", "--force")
    cluster.wait_until_healthy()
    assert_parts(cluster)


def test_a_first_machine_that_has_lost_all_joins_and_begins_no_second_cluster(playbook, cluster):
    cluster["n1"].run("apt-get", "purge", "--yes", "pgbaton")
    cluster["n1"].run("rm", "-r", DATA)
    assert changed(playbook.run("--limit", "n1")) == ["n1"]
    cluster.wait_until_healthy()
    assert sql(cluster["n1"], "SELECT n, pg_is_in_recovery() FROM t") == "42|t"


def test_a_first_machine_joins_if_the_stores_of_the_others_are_in_another_place(playbook, cluster):
    elsewhere = "/var/lib/postgresql/raft"
    for machine in cluster.machines.values():
        machine.run("systemctl", "stop", "pgbaton")
    for machine in cluster.machines.values():
        machine.run("cp", "-a", "/var/lib/pgbaton", elsewhere)
        machine.run("rm", "/var/lib/pgbaton/data.mdb")
        machine.run("sed", "-i", f"s|data_dir: /var/lib/pgbaton|data_dir: {elsewhere}|", SETTINGS)
    playbook.variables["pgbaton_settings"]["raft"] = {"data_dir": elsewhere}
    playbook.run()  # It finds the stores, and starts all nodes at once.
    cluster.wait_until_healthy()

    cluster["n1"].run("apt-get", "purge", "--yes", "pgbaton")
    cluster["n1"].run("rm", "-rf", DATA, elsewhere)
    assert changed(playbook.run("--limit", "n1")) == ["n1"]
    cluster.wait_until_healthy()
    assert sql(cluster["n1"], "SELECT n, pg_is_in_recovery() FROM t") == "42|t"


@contextlib.contextmanager
def other_playbook(folder, names):
    with new_machines(folder, names) as cluster:
        playbook = Playbook(cluster, folder)
        playbook.variables["pgbaton_package"] = str(find_package(PACKAGES))
        yield playbook, cluster


def test_a_new_cluster_has_all_parts_and_all_variables_from_its_first_start(tmp_path):
    with other_playbook(tmp_path, NAMES) as (playbook, cluster):
        data, line = "/var/lib/postgresql/shop", "host all app 192.0.2.0/24 scram-sha-256"
        playbook.inventory["pgbaton"]["children"] = {"shop": {"hosts": dict.fromkeys(NAMES)}}
        playbook.inventory["pgbaton"]["hosts"]["other"] = {"pgbaton_address": "192.0.2.1"}
        playbook.variables.update(
            pgbaton_raft_password=os.urandom(16).hex(), pgbaton_superuser_password=PASSWORD,
            pgbaton_replication_password="r", pgbaton_group="shop", pgbaton_cluster="shop",
            pgbaton_data_dir=data,
            pgbaton_pg_hba=["local all all peer", "host all all samenet scram-sha-256", line],
            pgbaton_tls_only=True, pgbaton_backup="/srv/backup", pgbaton_tune=True,
            pgbaton_config={"ttl": 8, "postgresql": {"parameters": {"max_connections": 150}}},
            pgbaton_settings={"vip": [f"{VIP}/24"]})
        said = playbook.run("--limit", "shop", "--extra-vars", "pgbaton_postgresql=99", status=2)
        assert "postgresql-99" in said

        playbook.run("--limit", "shop")
        assert cluster.is_healthy() and not [m for m in cluster.members().values()
                                             if m.get("Pending restart")]
        assert_parts(cluster)
        machine = cluster["n2"]
        assert line.replace("host", "hostssl") in machine.run("cat", f"{data}/pg_hba.conf")
        machine.run("tee", "/root/ca.crt", typed=machine.run("pgbatonctl", "tls", "authority"))
        login = f"host={VIP} user=postgres sslmode=verify-full sslrootcert=/root/ca.crt"
        assert machine.run(
            "env", f"PGPASSWORD={PASSWORD}", "psql", "-XAt", "-c", "SHOW cluster_name", "-c",
            "SHOW max_connections",
            login) == "shop\n150\n"
        assert re.findall(r"changed=(\d+)", playbook.run("--limit", "shop")) == ["0"] * len(NAMES)


def test_a_cluster_from_setup_keeps_its_passwords_and_all_else_that_it_has(tmp_path):
    with other_playbook(tmp_path, ["n1"]) as (playbook, cluster):
        machine, line = cluster["n1"], "host all app 192.0.2.0/24 scram-sha-256"
        machine.run("apt-get", "update")
        install(machine, find_package(PACKAGES))
        machine.run("systemctl", "disable", "--now", "postgresql")
        machine.run("pgbatonctl", "setup", f"n1={cluster.net.addresses['n1']}", "--vip",
                    f"{VIP}/24")
        cluster.wait_until_healthy(1)
        lines = [*config(machine)["postgresql"]["pg_hba"], line]
        machine.run("pgbatonctl", "edit-config", "--force", "-s",
                    f"postgresql.pg_hba={json.dumps(lines)}")
        before = settings(machine)

        said = playbook.refusal(pgbaton_superuser_password="other")
        assert "change or drop postgresql.authentication.superuser.password, vip." in said
        playbook.variables["pgbaton_settings"] = {"vip": before["vip"]}
        assert f"lacks these lines: {line}." in playbook.refusal()

        playbook.variables["pgbaton_pg_hba"] = [*lines[:2], line]
        assert before["raft"]["password"] not in playbook.run()
        after = settings(machine)
        assert after["raft"]["password"] == before["raft"]["password"]
        assert after["postgresql"]["authentication"] == before["postgresql"]["authentication"]
        assert "change or drop raft.password." in playbook.refusal(pgbaton_raft_password="x" * 16)


def assert_no_secret_is_left(said, machines):
    for machine in machines:
        secrets = re.findall(r"(?:password|secret): '?([^\s']+)", machine.run("cat", SETTINGS))
        logs = said + machine.run("journalctl")
        assert secrets and not [secret for secret in secrets if secret in logs]
        assert not re.search("[0-9a-f]{16} [0-9a-f]{16}", logs)  # The code.
        assert not machine.has("/run/pgbaton-ansible")


def test_a_source_that_is_a_server_keeps_its_data_and_its_clients(tmp_path):
    with other_playbook(tmp_path, NAMES) as (playbook, cluster):
        n1, n2, n3 = hosts = [sources.Host(cluster[name], cluster.net) for name in NAMES]
        n1.machine.run("apt-get", "update")
        n1.machine.run("apt-get", "install", "--yes", "--no-install-recommends", "postgresql-15")
        shop, started = sources.Shop(n1), sql(n1.machine, sources.STARTED)
        playbook.variables.update(
            pgbaton_from_server=True, pgbaton_tls=True, pgbaton_backup="/srv/backup",
            pgbaton_config={"ttl": 10}, pgbaton_settings={"vip": [f"{VIP}/24"]})
        assert "leave their three variables empty" in playbook.refusal(pgbaton_raft_password="x")
        assert "--from-server" in playbook.run("--check") and not n1.machine.has("/etc/pgbaton")

        succeed(n3, f"echo path-exclude={HSTORE} >/etc/dpkg/dpkg.cfg.d/less")
        said = playbook.run("-vvv", status=2)
        assert re.search(rf"fatal: \[n3\][^}}]*{HSTORE}", said)
        assert_no_secret_is_left(said, [n1.machine, n2.machine])
        assert "they have no primary yet" in playbook.refusal(pgbaton_from_server=False)
        assert sql(n1.machine, sources.STARTED) == started

        succeed(n3, f"cat >{HSTORE}", succeed(n1, f"cat {HSTORE}"))
        assert_no_secret_is_left(playbook.run("-vvv", "--diff"), cluster.machines.values())
        assert not changed(playbook.run())
        # The server has not restarted since the role took its settings over.
        succeed(n1, f"test {one_server.DATA}/postmaster.opts -ot {SETTINGS}")
        with one_server.writing(n1.net, f"host={VIP} sslmode=disable") as written:
            one_server.wait_for_an_order(n1)
        shop.orders = set(written)
        shop.assert_is_on(n1)
        assert n1.machine.service("UnitFileState", "postgresql") == "enabled"

        # The variable is still set, and a first machine without data must not begin again.
        one_server.wait_for_a_backup(n1)
        n1.machine.run("apt-get", "purge", "--yes", "pgbaton")
        succeed(n1, "rm -r /var/lib/postgresql/15 /var/lib/fast/*")
        assert changed(playbook.run("--limit", "n1")) == ["n1"]
        shop.assert_is_on(wait_until_whole(hosts)[0])


def test_a_source_may_be_another_cluster_of_the_role_or_its_backups(tmp_path):
    with other_playbook(tmp_path, NAMES) as (playbook, cluster):
        n1, n2, n3 = cluster.machines.values()
        client = "hostssl all app 192.0.2.0/24 scram-sha-256"
        playbook.inventory["pgbaton"]["children"] = groups = {
            group: {"hosts": {name: None},
                    "vars": {"pgbaton_group": group, "pgbaton_cluster": group}}
            for group, name in (("a", "n1"), ("b", "n2"), ("staging", "n3"))}
        a, b, staging = (group["vars"] for group in groups.values())
        playbook.variables.update(pgbaton_tls_only=True, pgbaton_dcs={"ttl": 10})
        a.update(
            pgbaton_raft_password=os.urandom(16).hex(), pgbaton_backup="/srv/backup",
            pgbaton_superuser_password=os.urandom(16).hex(),
            pgbaton_replication_password=os.urandom(16).hex(),
            pgbaton_pg_hba=["local all all peer", client, *(
                manual.here(f"hostssl {login} 10.0.0.2/32 scram-sha-256")
                for login in ("replication replicator", "all postgres"))])
        playbook.run("--limit", "a")
        assert "was created without a source" in playbook.refusal(
            "--limit", "a", pgbaton_from_server=True)
        one_server.wait_for_a_backup(sources.Host(n1, cluster.net))
        sql(n1, "CREATE TABLE t AS SELECT 1 AS n FROM pg_sleep(1.1)")  # Backups tell seconds.
        moment = sql(n1, "SELECT now()")
        sql(n1, "INSERT INTO t VALUES (2)")
        n1.run("pgbatonctl", "pgbackrest", "check")  # This archives the newest WAL.

        source = {"repository": "/srv/backup", "stanza": "a", "to": moment}
        assert "purpose" in playbook.refusal("--limit", "staging", pgbaton_from_backup=source)
        staging["pgbaton_from_backup"] = source | {"purpose": "copy"}
        assert_no_secret_is_left(playbook.run("--limit", "staging", "-vvv"), [n3])
        assert sql(n3, "TABLE t") == "1" and "auto_backup" not in config(n3)
        del staging["pgbaton_from_backup"]
        assert not changed(playbook.run("--limit", "staging"))
        assert client in playbook.refusal(
            "--limit", "staging", pgbaton_pg_hba=["local all all peer"])
        n3.run("pgbatonctl", "setup", "--undo", "--force")

        b.update(pgbaton_standby_of="n1", pgbaton_backup="/srv/backup", pgbaton_tune=True)
        assert_no_secret_is_left(playbook.run("--limit", "b", "-vvv"), [n1, n2])
        assert sql(n2, "SELECT sum(n), pg_is_in_recovery() FROM t") == "3|t"
        assert sql(n1, "SELECT slot_name FROM pg_replication_slots WHERE active") == "cluster_b"
        assert not changed(playbook.run("--limit", "b"))

        # The inventory of the lost cluster gets another machine, and later a second one.
        cluster.machines.pop("n1").stop()
        del groups["staging"]
        groups["a"]["hosts"] = {"n3": None}
        a.update({key: "" for key in a if key.endswith("_password")},
                 pgbaton_from_backup={"repository": "/srv/backup", "purpose": "lost"})
        assert "add -e pgbaton_is_lost=true" in playbook.refusal("--limit", "a")
        playbook.run("--limit", "a", "-e", "pgbaton_is_lost=true")
        assert client in settings(n3)["postgresql"]["pg_hba"]
        n3.run("pgbatonctl", "pgbackrest", "check")
        n4 = cluster.add("n4")
        playbook.add("n4")
        groups["a"]["hosts"]["n4"] = None
        playbook.run("--limit", "a")
        assert sql(n4, "SELECT sum(n) FROM t") == "3"
