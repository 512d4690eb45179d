"""The recipes of the manual work together: one cluster gets them all; see `make e2e-backup`.

Each test adds a recipe to the cluster, with the text of its page. The last ones use all of them.
"""

import contextlib
import re
import shutil

import pytest
import yaml

import manual
import net
from empty_machine import SETTINGS, Machine, empty_machines, members
from lab import PATIENCE, POSTGRES_PROGRAMS, ROOT, merge
from manual import here
from pgbackrest import BOOTSTRAP
from waiting import wait_for

NAMES = ("n1", "n2", "n3")
AS_POSTGRES = "setpriv --reuid=postgres --regid=postgres --init-groups env HOME=/var/lib/postgresql"
PASSWORD = "choose-your-own"
VIP, CLIENT = here("10.0.0.50"), here("10.0.0.100")
VERIFIED = "sslmode=verify-full sslrootcert=/etc/haproxy/ca.crt"


def succeed(machine, line, stdin=""):
    status, said = shell(machine, line, stdin)
    assert status == 0, f"{machine.name}: {line}: {said}"
    return said


def shell(machine, line, stdin=""):
    return machine.run("sh", "-ec", f"cd /var/lib/postgresql; {line}", stdin=stdin)


def write(machine, path, text):
    file = machine.root / path.lstrip("/")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)


class Cluster:
    """Three nodes, a spare machine, and a client with HAProxy and Prometheus."""

    def __init__(self, machines):
        self.machines, self.names, self.services = machines, list(NAMES), {}
        first = machines["n1"]
        self.folder, self.programs = first.root.parent, first.programs
        self.client = Machine(first.net, "client", self.folder / "client", self.programs)
        # Debian's psql looks for its version in /etc, which is empty on these machines.
        (self.programs / "psql").symlink_to(POSTGRES_PROGRAMS / "psql")

    @property
    def nodes(self):
        return [self.machines[name] for name in self.names]

    def local(self, text):
        """The machines share /srv, /usr and /root with this one, so those paths are others."""
        return (here(text).replace("/srv/backup", str(self.folder / "backup"))
                .replace("/usr/local/bin", str(self.programs)).replace("/root/", "/etc/")
                .replace("choose-a-long-one", "4be07c19d2a6f358"))

    def line(self, page, part):
        return self.local(next(line for line in manual.lines(manual.page(page)) if part in line))

    def blocks(self, page, heading, kind):
        return [self.local(text) for text in manual.blocks(manual.section(page, heading), kind)]

    def whole(self):
        """Waits until all replicas stream. Returns the primary, and then the replicas."""
        found = {}

        def is_whole():
            found.clear()
            found.update(members(self.machines["n1"]))
            return sorted((member["Role"], member["State"]) for member in found.values()) == [
                ("Leader", "running"), *[("Quorum Standby", "streaming")] * (len(self.names) - 1)]

        wait_for(is_whole, "whole cluster")
        return sorted(self.nodes, key=lambda node: found[node.name]["Role"] != "Leader")

    def add_settings(self, text, nodes=None):
        for node in nodes or self.nodes:
            changed = merge(node.settings(), yaml.safe_load(text))
            (node.root / SETTINGS).write_text(yaml.safe_dump(changed))

    def ctl(self, words):
        return succeed(self.machines["n1"], f"pgbatonctl {words} --force")

    def restart_for_new_settings(self):
        wait_for(lambda: all(m.get("Pending restart") for m in members(self.nodes[0]).values()),
                 "pending restart")
        self.ctl("restart ha --pending")

    def restart(self, machine, name, command):
        """Stands in for `systemctl restart`."""
        if old := self.services.get((machine.name, name)):
            old.terminate()
            old.communicate(timeout=PATIENCE)
        self.services[machine.name, name] = machine.popen(
            "sh", "-c", f"exec {command} >>/var/log/{name} 2>&1")

    def restart_pgbouncer(self, node):
        self.restart(node, "pgbouncer", f"{AS_POSTGRES} pgbouncer /etc/pgbouncer/pgbouncer.ini")

    def restart_haproxy(self):
        self.restart(self.client, "haproxy", "haproxy -db -f /etc/haproxy/haproxy.cfg")

    def ways(self):
        """Each way in which a client finds the primary."""
        [libpq, *_] = manual.blocks(manual.page("clients"), "text")
        several = " ".join(here(libpq).split())
        pooled = re.sub(r" (port|target_session_attrs)=\S+", "", f" {several}") + " port=6432"
        return [f"host={VIP}", f"host={CLIENT} port=5000", several, pooled]

    def ask(self, way, query):
        dsn = f"{way} user=app password={PASSWORD} dbname=app connect_timeout=5"
        return self.client.run("psql", dsn, "-XAtqc", query)

    def wait_for_answer(self, way, query, answer):
        said = []
        try:
            wait_for(lambda: said.append(self.ask(way, query)) or said[-1] == (0, f"{answer}\n"),
                     f"answer by {way}")
        finally:
            print(way, said[-1:])

    def wait_until_clients_are_served(self, options=""):
        for way in self.ways():
            self.wait_for_answer(f"{way} {options}", "INSERT INTO story VALUES (1) RETURNING i", 1)
        replicas = f"host={CLIENT} port=5001 {options}"
        self.wait_for_answer(replicas, "SELECT pg_is_in_recovery()", "t")

    def backups(self):
        return succeed(self.machines["n1"], self.line("backup", "backup list")).count(" backup: ")

    def make_a_backup(self):
        """The daemon may have the lock of pgBackRest for a backup of its own."""
        before, primary = self.backups(), self.whole()[0]
        wait_for(lambda: shell(primary, self.line("backup", "backup now"))[0] == 0, "backup")
        assert self.backups() > before


@pytest.fixture(name="cluster", scope="module")
def cluster_from_a_script():
    with empty_machines([*NAMES, "n4"]) as machines:
        cluster = Cluster(machines)
        succeed(machines["n1"], cluster.line("automation", "openssl rand"))
        code = (machines["n1"].root / "etc/pgbaton.code").read_text()
        for machine in machines.values():
            write(machine, "/etc/pgbaton.code", code)
        run_setup(cluster)
        cluster.whole()
        cluster.ctl("edit-config -s ttl=5")  # Whatever else the machine does causes no failover.
        try:
            yield cluster
        finally:
            for machine, name in cluster.services:
                with contextlib.suppress(FileNotFoundError):
                    log = cluster.folder / machine / "var/log" / name
                    print(machine, name, log.read_text()[-1500:])


def side_by_side(*commands):
    processes = [machine.popen(*line.split()) for machine, line in commands]
    for process in reversed(processes):  # The first one waits for the others.
        said, _ = process.communicate(timeout=PATIENCE)
        assert process.returncode == 0, said


def run_setup(cluster):
    first, *others = (cluster.machines[name] for name in NAMES)
    setup = cluster.line("automation", "pgbatonctl setup") + f" --vip {VIP}/24 --pgbouncer"
    side_by_side((first, setup), *((node, cluster.line("automation", "join")) for node in others))


def test_clients_are_served_in_each_way(cluster):
    first = cluster.machines["n1"]
    password = first.settings()["postgresql"]["authentication"]["superuser"]["password"]
    succeed(cluster.client, f"PGPASSWORD={password} " + cluster.line("quickstart", "CREATE ROLE"))
    assert cluster.ask(f"host={VIP}", "CREATE TABLE story (i int)") == (0, "")
    for node in cluster.nodes:
        write(node, "/etc/pgbouncer/pgbouncer.ini",
              (first.root / "etc/pgbaton/pgbouncer.ini").read_text())
        write(node, "/etc/pgbouncer/userlist.txt", f'"app" "{PASSWORD}"\n')
        cluster.restart_pgbouncer(node)
    write(cluster.client, "/etc/haproxy/haproxy.cfg",
          (first.root / "etc/pgbaton/haproxy.cfg").read_text())
    succeed(cluster.client, cluster.line("haproxy", "s/bind").replace("pgbaton/", "haproxy/"))
    cluster.restart_haproxy()
    cluster.wait_until_clients_are_served()


def test_backups_are_turned_on_node_by_node(cluster):
    (cluster.folder / "backup").mkdir()
    shutil.chown(cluster.folder / "backup", "postgres")
    for machine in cluster.machines.values():  # They share /tmp, where the locks would be.
        write(machine, "/etc/pgbackrest.conf",
              "[global]\nlog-path=/var/lib/postgresql\nlock-path=/run/postgresql\n")
    for node in cluster.nodes:
        succeed(node, cluster.line("backup", "backup enable"))
    cluster.restart_for_new_settings()
    wait_for(cluster.backups, "first backup")
    cluster.add_settings(*cluster.blocks("backup-replicas", "Make replicas from a backup", "yaml"))
    cluster.ctl("reload ha")


def test_tls_is_turned_on_node_by_node(cluster):
    for machine in cluster.machines.values():
        manual.make_certificate(machine, VIP, CLIENT)
    shutil.copy(cluster.folder / "ca.crt", cluster.client.root / "etc/haproxy")
    for node in cluster.nodes:
        succeed(node, "pgbatonctl settings set tls.verify=false --force")
        succeed(node, "echo server_tls_sslmode = prefer >>/etc/pgbouncer/pgbouncer.ini")
        cluster.restart_pgbouncer(node)
    certificates, verification = cluster.blocks("certificates", "Install them", "yaml")
    for node in reversed(cluster.whole()):
        cluster.add_settings(certificates, [node])
        # `restart-daemon` needs systemd.
        succeed(node, "systemctl stop pgbaton; systemctl enable --now pgbaton")
        succeed(cluster.client, cluster.line("certificates", "check-ssl").replace("n1", node.name))
        cluster.restart_haproxy()
        cluster.whole()
        cluster.wait_until_clients_are_served()

    [lines] = cluster.blocks("certificates", "PgBouncer with TLS", "ini")
    for node in cluster.nodes:
        with (node.root / "etc/pgbouncer/pgbouncer.ini").open("a") as ini:
            ini.write(lines)
        cluster.restart_pgbouncer(node)
    cluster.add_settings(verification)
    cluster.ctl("reload ha")
    succeed(cluster.nodes[0], cluster.line("tls", "show-config"))
    succeed(cluster.nodes[0], cluster.line("tls", "--apply"), "y\n")
    wait_for(lambda: "no encryption" in cluster.ask(f"host={VIP} sslmode=disable", "SELECT")[1],
             "refusal of plain text")
    for node in cluster.nodes:  # Its connections from before would outlive the new pg_hba.conf.
        cluster.restart_pgbouncer(node)
    cluster.wait_until_clients_are_served(VERIFIED)


def test_the_api_gets_a_login_and_scripts_still_work(cluster):
    cluster.add_settings(*cluster.blocks("security", "Logins for HTTP", "yaml"))
    cluster.ctl("reload ha")
    _, replica, _ = cluster.whole()
    curl = cluster.line("certificates", "curl")
    wait_for(lambda: "401" in shell(replica, curl.replace("readiness", "reload -X POST"))[1],
             "demand for a login")
    succeed(replica, curl)
    succeed(replica, cluster.line("security", "/reload"))
    succeed(replica, cluster.line("backup", "state dump"))
    # Our systemctl starts a second daemon, which ends at once, and notes its pid.
    pids = {file: file.read_text() for file in cluster.folder.glob("*/run/pgbaton.pid")}
    run_setup(cluster)
    for file, pid in pids.items():
        file.write_text(pid)
    cluster.whole()


def test_prometheus_sees_every_node(cluster):
    [config] = cluster.blocks("monitoring", "Alerts", "yaml")
    write(cluster.client, "/etc/prometheus/prometheus.yml", config)
    for file in (ROOT / "conf/alerts.yaml", cluster.folder / "ca.crt"):
        shutil.copy(file, cluster.client.root / "etc/prometheus")
    cluster.restart(cluster.client, "prometheus",
                    "prometheus --config.file=/etc/prometheus/prometheus.yml "
                    "--storage.tsdb.path=/var/lib/metrics --web.listen-address=127.0.0.1:9090")
    query = "promtool query instant http://127.0.0.1:9090 'count(patroni_primary)'"
    wait_for(lambda: "=> 3 @" in shell(cluster.client, query)[1], "metrics of three nodes")
    assert "NoPrimary" in succeed(cluster.client, "curl -fsS http://127.0.0.1:9090/api/v1/rules")


def test_a_backup_is_made_by_hand(cluster):
    cluster.make_a_backup()


def test_all_of_it_outlives_a_switchover_a_lost_primary_and_its_rewind(cluster):
    cluster.ctl(f"switchover --candidate {cluster.whole()[1].name}")
    lost, replica, other = cluster.whole()
    cluster.wait_until_clients_are_served(VERIFIED)
    for node in (replica, other):
        lost.net.cut_port(lost.name, node.name, 5432)
    succeed(lost, f"{AS_POSTGRES} psql -Xc 'SET synchronous_commit = local; CREATE TABLE t ()'")
    lost.cut_power()
    lost.net.heal()
    # A real power cut takes the address along. Here the interface stays.
    net.run("ip", "-n", lost.net.prefix + lost.name, "addr", "flush", "to", f"{VIP}/32")
    cluster.wait_until_clients_are_served(VERIFIED)
    lost.boot()
    succeed(lost, "systemctl enable --now pgbaton")
    cluster.restart_pgbouncer(lost)
    cluster.make_a_backup()
    assert re.search("rewound|rewind", succeed(lost, "pgbatonctl why --all"))
    assert not (lost.root / "var/lib/postgresql/ha-restore.log").exists()


def test_a_new_node_is_made_from_the_backup_and_check_finds_nothing_wrong(cluster):
    first, spare = cluster.machines["n1"], cluster.machines["n4"]
    side_by_side((first, cluster.line("automation", "member add")),
                 (spare, cluster.line("automation", "join")))
    cluster.names.append("n4")
    for name in ("pgbouncer.ini", "userlist.txt"):
        write(spare, f"/etc/pgbouncer/{name}", (first.root / "etc/pgbouncer" / name).read_text())
    cluster.whole()
    cluster.restart_pgbouncer(spare)
    restored = (spare.root / "var/lib/postgresql/ha-restore.log").read_text()
    assert "restore command end: completed successfully" in restored
    cluster.wait_for_answer(f"host={here('10.0.0.4')} port=6432 {VERIFIED}",
                            "SELECT pg_is_in_recovery()", "f")
    for node in cluster.nodes:  # These machines have no watchdog, which is a warning.
        status, said = shell(node, "pgbatonctl check -q")
        assert status in (0, 1), said


def test_it_begins_again_at_a_point_in_time_with_a_raised_limit(cluster):
    """`bootstrap.dcs` has fewer connections than the WAL asks for."""
    first, spare = cluster.machines["n1"], cluster.machines["n4"]
    if cluster.whole()[0] is spare:
        cluster.ctl("switchover --candidate n1")
    cluster.ctl("member remove n4")
    succeed(spare, "systemctl stop pgbaton")
    cluster.names.remove("n4")
    cluster.ctl("edit-config -p max_connections=150")
    cluster.restart_for_new_settings()
    way = f"host={VIP} {VERIFIED}"
    cluster.wait_for_answer(way, "INSERT INTO story VALUES (2) RETURNING i", 2)
    moment = cluster.ask(way, "SELECT now()")[1].strip()
    assert cluster.ask(way, "DROP TABLE story") == (0, "")
    cluster.make_a_backup()  # It waits for the archive.
    succeed(first, cluster.line("backup", "state dump"))

    side_by_side(*((node, "systemctl stop pgbaton") for node in cluster.nodes))
    for node in cluster.nodes:
        succeed(node, "pgbatonctl remove ha --force")
        shutil.rmtree(node.root / node.settings()["postgresql"]["data_dir"].lstrip("/"))
    settings = cluster.local(BOOTSTRAP)
    cluster.add_settings(settings.replace("2026-03-01 12:00:00+00", moment))
    section = {"stanza": "ha", "directory": str(cluster.folder / "backup")}
    cluster.add_settings(yaml.safe_dump({"bootstrap": {"dcs": {"auto_backup": section}}}))
    for node in cluster.nodes:
        succeed(node, "systemctl enable --now pgbaton")
    cluster.whole()
    succeed(first, cluster.line("backup", "state load"), "y\n")
    assert "hostssl" in succeed(first, "pgbatonctl show-config")
    cluster.wait_for_answer(way, "SELECT max(i) FROM story", 2)
    cluster.wait_until_clients_are_served(VERIFIED)
    cluster.make_a_backup()
