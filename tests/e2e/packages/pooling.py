"""`pgbouncer enable` and `disable`, with the PgBouncer of Debian 13, which systemd starts.

`make e2e-pooling` runs this. The tests share one cluster, and build on each other.
With PGBOUNCER=newest the program is that of Debian's unstable suite, in the unit of Debian 13.
"""

import contextlib
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import threading
import time
from concurrent import futures

import psycopg2
import pytest
import yaml

import debian_root
import net
from appliance import SECONDS, VIP, command
from in_production import Site
from install import NAMES, ROOT, SETTINGS
from operation_driver import steps_of
from playbook import Playbook, changed
from whole_machine import Machine

ENABLING = steps_of("cli/pgbouncer/cmd_pgbouncer.c", "enabling")
DISABLING = steps_of("cli/pgbouncer/cmd_pgbouncer.c", "disabling")
DIRECTORY = "/var/lib/postgresql/pgbouncer"
LOCAL_INI = "/etc/pgbouncer/pgbaton-local.ini"
NETWORK = f"{net.SUBNET}0/24"
ROLES = ("ann", "bob", "all")
WATCHER = "pgbaton-pgbouncer-watch"
PORT_FILE = "/run/pgbaton-pgbouncer/port.ini"
PATIENCE_OF_WATCHER = 10


def install_newest(machine):
    """It needs a newer C library, so it gets its own loader and libraries."""
    found = subprocess.check_output([ROOT / "tests/get-program.sh", "pgbouncer"], text=True)
    folder, root = pathlib.Path(found.strip()).parent, f"/proc/{machine.init}/root"
    [loader] = folder.glob("root/usr/lib/*-linux-gnu/ld-linux-*.so.?")
    shutil.copytree(loader.parent, f"{root}/opt/pgbouncer", symlinks=True)
    subprocess.run(["patchelf", "--set-interpreter", f"/opt/pgbouncer/{loader.name}",
                    "--force-rpath", "--set-rpath", "/opt/pgbouncer",
                    "--output", f"{root}/opt/pgbouncer/pgbouncer",
                    folder / "root/usr/sbin/pgbouncer"], check=True)
    machine.run("install", "/opt/pgbouncer/pgbouncer", "/usr/sbin")
    machine.run("systemctl", "restart", "pgbouncer")


class Pooled(Site):
    def __init__(self, folder):
        package = os.environ.get("PACKAGE") or debian_root.build_package("13", folder / "build")
        self.package = pathlib.Path(package).resolve()
        self.folders = {}
        super().__init__(folder, True)

    def boot(self, name):
        self.machines[name] = Machine(
            self.net, name, debian_root.root("13"), self.folders[name], self.folder / "backup")
        return self[name]

    def add(self, name):
        self.folders[name] = self.folder / f"{name}-{len(list(self.folder.iterdir()))}"
        machine = self.boot(name)
        shutil.copy(self.package, f"/proc/{machine.init}/root/srv")
        machine.run("sh", "-ec", "mkdir -p $0; echo create_main_cluster = false >$0/none.conf",
                    "/etc/postgresql-common/createcluster.d")
        machine.run("apt-get", "install", "--yes", f"/srv/{self.package.name}", "pgbouncer")
        machine.run("systemctl", "disable", "--now", "postgresql")
        machine.run("chown", "postgres:", "/srv/backup")
        if os.environ.get("PGBOUNCER") == "newest":
            install_newest(machine)
        return machine

    def any(self):
        """One whose daemon runs, if there is one."""
        return next((self[name] for name in sorted(self.machines)
                     if self[name].service("ActiveState") == "active"), self[min(self.machines)])

    def replica(self):
        return self[min(set(NAMES) - {self.primary().name})]

    def connect(self, host, user="ann", port=6432, **more):
        with self.net.inside("client"):
            session = psycopg2.connect(**{
                "host": self.net.addresses.get(host, host), "port": port, "user": user,
                "password": "secret", "dbname": "shop", "connect_timeout": 30} | more)
        session.autocommit = True
        return session

    def admits(self, *words, **more):
        """The login alone counts, because a warm pool would serve it without asking the server."""
        try:
            self.connect(*words, **more).close()
        except psycopg2.OperationalError:
            return False
        return True

    def serves(self, name):
        with contextlib.suppress(psycopg2.Error), contextlib.closing(self.connect(name)) as session:
            session.cursor().execute("INSERT INTO orders VALUES (0)")
            return True
        return False

    def is_closed(self, name):
        """Also for a moment while PgBouncer restarts, so the watcher's file must agree."""
        knock = self[name].run("bash", "-c", ": </dev/tcp/127.0.0.1/6432", ok=None)
        return "refused" in knock and "closed" in self[name].run("cat", PORT_FILE)

    def await_closing(self, name, words):
        """A client with the string of the manual then takes another host."""
        begun = time.monotonic()
        self.wait(lambda: self.is_closed(name), f"closed port of {name}")
        print(f"{name} has closed after {time.monotonic() - begun:.0f} s")
        assert words in self[name].run("cat", PORT_FILE)
        hosts = [name, *(other for other in NAMES if other != name)]
        self.wait(lambda: self.serves(",".join(map(self.net.addresses.get, hosts))), "next host")

    def switch_away_from(self, name):
        """Between the two other nodes."""
        first, second = (self[other] for other in NAMES if other != name)

        def leader():
            return {n for n, m in self.members(first.name).items()
                    if (m["Role"], m["State"]) == ("Leader", "running")} - {name}

        self.wait(leader, "leader among the others")
        new = second.name if leader() == {first.name} else first.name
        self.wait(lambda: leader() == {new} or not first.run(
            "pgbatonctl", "switchover", "--candidate", new, "--force", ok=None), "switchover")

    def wait(self, condition, what):
        self.any().wait_for(condition, SECONDS, what)

    def all_serve(self):
        for name in NAMES:
            self.wait(lambda: self.serves(name), f"write through {name}")

    def config(self):
        return yaml.safe_load(self.any().run("pgbatonctl", "show-config"))

    def set_hba(self, lines):
        self.any().run("pgbatonctl", "edit-config", "--apply", "-", "--force",
                       typed=json.dumps({"postgresql": {"pg_hba": lines}}))

    def state(self, machine):
        """All that `enable` changes."""
        files = machine.run("find", SETTINGS, "/etc/pgbouncer", "/etc/systemd/system", DIRECTORY,
                            "-type", "f", "-exec", "md5sum", "{}", "+", ok=None)
        return (sorted(files.splitlines()), self.config(),
                machine.service("ActiveState", "pgbouncer"),
                self.sql("SELECT to_regrole('pgbaton_pooler'), to_regnamespace('pgbaton_pooler')"))


def pgbouncer(machine, *words, ok=0):
    return machine.run("pgbatonctl", "pgbouncer", *words, ok=ok)


def check(machine):
    return machine.run("pgbatonctl", "check", "-f", "json", ok=None)


def console(machine, words):
    return machine.run("runuser", "-u", "postgres", "--", "psql", "-XAt", "-p", "6432",
                       "-U", "pgbouncer", "-c", words)


@pytest.fixture(name="site", scope="module")
def make_site(tmp_path_factory):
    site = Pooled(tmp_path_factory.mktemp("machines"))
    try:
        with futures.ThreadPoolExecutor() as pool:
            list(pool.map(site.add, NAMES))
        begin(site)
        yield site
    finally:
        for machine in site.machines.values():
            print(machine.run("journalctl", "-u", "pgbaton", "-u", "pgbouncer", "-n60", ok=None))
            print(machine.run("journalctl", "-u", WATCHER, "-n40", ok=None))
        site.close()


@pytest.fixture(autouse=True)
def start_stopped_daemons(site):
    """A test that has failed shall not fail the next one."""
    yield
    for machine in site.machines.values():
        machine.run("systemctl", "enable", "--now", "pgbaton")


def begin(site):
    site.invite("n1", command("pgbatonctl setup").split(), NAMES[1:],
                command("pgbatonctl join").split())
    site.whole()
    site.any().run("pgbatonctl", "edit-config", "--force", "-s", "ttl=8")
    site.wait(lambda: site.sql("SELECT 1"), "primary")
    assert site.sql(*(f"CREATE ROLE \"{name}\" LOGIN PASSWORD 'secret'" for name in ROLES),
                    "CREATE ROLE staff ROLE bob", "CREATE DATABASE shop OWNER ann") is not None
    site.connect(VIP, port=5432).cursor().execute("CREATE TABLE orders (n text)")


def test_a_check_and_bad_input_change_nothing(site):
    node = site.replica()
    before = site.state(node)
    assert "checks passed" in pgbouncer(node, "enable", "--check")
    assert "Nothing was changed" in pgbouncer(node, "disable")
    assert "Usage" in pgbouncer(node, "enable", "now", ok=2)
    assert "sudo" in node.run("runuser", "-u", "postgres", "pgbatonctl", "pgbouncer", "enable",
                              ok=1)
    for path, text, words in (
            ("/etc/pgbouncer/pgbouncer.ini", "[databases]\nmine = port=5432\n", "your own"),
            ("/usr/sbin/pgbouncer", "#!/bin/sh\necho PgBouncer 1.18.0\n", "requires 1.24")):
        node.run("sh", "-ec", "mv $0 /srv/kept; cat >$0; chmod 755 $0", path, typed=text)
        said = pgbouncer(node, "enable", ok=1)
        node.run("mv", "/srv/kept", path)
        assert words in said
    assert site.state(node) == before


def kill(node, word, step):
    said = node.run("sh", "-c",
                    f"PGBATONCTL_KILL_AT=after:{step} pgbatonctl pgbouncer {word}; echo $?")
    assert said.endswith("137\n"), said


@pytest.mark.parametrize("first, second", itertools.zip_longest(ENABLING, DISABLING))
def test_a_command_that_was_killed_goes_on_and_goes_back(site, first, second):
    """On a replica, while the primary has no PgBouncer."""
    node = site.replica()
    before = site.state(node)
    kill(node, "enable", first)
    pgbouncer(node, "disable")
    assert site.state(node) == before
    kill(node, "enable", first)
    pgbouncer(node, "enable")
    assert site.serves(node.name)
    if second:
        kill(node, "disable", second)
        pgbouncer(node, "enable")
        assert site.serves(node.name)
        kill(node, "disable", second)
    pgbouncer(node, "disable")
    assert site.state(node) == before


def test_one_command_on_each_node_lets_clients_in(site):
    site.authority.write_text(site.any().run("pgbatonctl", "tls", "authority"))
    site["n2"].run("rm", "/etc/ssl/certs/ca-certificates.crt")  # A small system has none.
    for name in NAMES:
        print(pgbouncer(site[name], "enable"))
        session = site.connect(name, sslmode="verify-full", sslrootcert=site.authority)
        assert "Nothing was changed" in pgbouncer(site[name], "enable")
        session.cursor().execute("INSERT INTO orders VALUES (0)")
        said = check(site[name])
        assert "reaches the primary" in said and '"pooler_' not in said, said


def test_a_change_of_a_role_counts_at_once(site):
    name = site.replica().name
    for change, back in (("PASSWORD 'new'", "PASSWORD 'secret'"), ("NOLOGIN", "LOGIN"),
                         ("VALID UNTIL '2001-01-01'", "VALID UNTIL 'infinity'"),
                         ("SUPERUSER", "NOSUPERUSER"), ("REPLICATION", "NOREPLICATION")):
        assert site.admits(name, "bob")
        site.sql(f"ALTER ROLE bob {change}")
        assert not site.admits(name, "bob"), change
        site.sql(f"ALTER ROLE bob {back}")


def as_pooler(site, password, query, database="postgres"):
    return site["n1"].run("psql", "-XAtc", query,
                          f"host={site.net.addresses[site.primary().name]} user=pgbaton_pooler "
                          f"password={password} dbname={database}", ok=None)


def test_the_role_does_nothing_else_and_its_password_follows_that_of_replication(site):
    old = site["n1"].run("cat", f"{DIRECTORY}/userlist.txt").split('"')[3]
    found = ("SELECT username FROM unnest('{postgres,replicator,ann}'::text[]) n,"
             " pgbaton_pooler.lookup(n)")
    assert as_pooler(site, old, found) == "ann\n"
    assert "denied" in as_pooler(site, old, "TABLE pg_authid")
    assert "pg_hba.conf" in as_pooler(site, old, "SELECT", "shop")
    assert not site.admits("n1", "pgbaton_pooler", password=old, dbname="postgres")
    logins = yaml.safe_load(site["n1"].run("cat", SETTINGS))["postgresql"]["authentication"]
    site.sql(f"ALTER ROLE replicator PASSWORD '{logins['replication']['password']}'")  # A new salt.
    site.wait(lambda: "authentication failed" in as_pooler(site, old, found), "new password")
    assert site.sql("DROP SCHEMA pgbaton_pooler CASCADE") is not None
    for name in NAMES:
        console(site[name], "RECONNECT")
    site.all_serve()


# The lines, and whether PgBouncer can follow all of them.
OPEN = "host all all all scram-sha-256"
FILES = [
    (["hostssl all all samenet scram-sha-256"], True),
    (["host all all samehost scram-sha-256"], True),
    (["host all ann samenet reject", OPEN], True),
    (["hostnossl all all all reject", "host shop ann,bob 0.0.0.0/0 md5"], True),
    ([f"host all bob {net.SUBNET}77/24 reject", OPEN], True),
    ([f"host postgres all {net.SUBNET}0 255.255.255.0 reject", OPEN], True),
    ([f'host all "all" {NETWORK} password'], True),
    (["host sameuser,replication all all scram-sha-256", "hostnogssenc shop bob all trust"], True),
    (["host all all ::/0 scram-sha-256", "hostgssenc all all all scram-sha-256"], True),
    ([f"host shop +staff {NETWORK} reject", OPEN], False),
    (["host all /^a all reject", OPEN], False),
    (["hostssl all ann all scram-sha-256 clientcert=verify-full", OPEN], False),
    (["hostssl shop all all cert", OPEN], False),
    (["host all bob 10.77.0/16 reject", OPEN], False),
]
MARKS = itertools.count()


@contextlib.contextmanager
def rules(site, lines):
    """The nodes get in as before, and these lines decide about the client."""
    old, mark = site.config()["postgresql"]["pg_hba"], f"mark{next(MARKS)}"
    nodes = [f"hostssl all all {site.net.addresses[name]}/32 scram-sha-256" for name in NAMES]
    site.sql(f"CREATE ROLE {mark} LOGIN PASSWORD 'secret'")
    own = [line for line in old if " all all samenet " not in line]
    site.set_hba([*own, *nodes, f"host all {mark} all md5", *lines])

    def follow(is_marked):
        for name in NAMES:
            site.wait(lambda: site.admits(name, mark, sslmode="disable") == is_marked,
                      f"rules on {name}")

    try:
        follow(True)
        yield
    finally:
        site.set_hba(old)
        follow(False)


@pytest.mark.parametrize("lines, is_exact", FILES, ids=[lines[0] for lines, _ in FILES])
def test_port_6432_admits_nobody_whom_5432_refuses(site, lines, is_exact):
    clients = list(itertools.product(ROLES, ("shop", "postgres"), ("require", "disable")))

    def admitted(host, port):
        return {(user, database, mode) for user, database, mode in clients
                if site.admits(host, user, port, dbname=database, sslmode=mode)}

    with rules(site, lines):
        direct = admitted(VIP, 5432)
        assert len(direct) < len(clients)
        for name in (site.primary().name, site.replica().name):
            pooled = admitted(name, 6432)
            assert pooled == direct if is_exact else pooled <= direct
        if not is_exact:
            site.wait(lambda: "pooler_rule_rejects" in check(site["n1"]), "finding")
            assert "does not support" in pgbouncer(site["n1"], "enable", "--check")


def test_samenet_means_the_networks_of_the_primary(site):
    replica, primary = site.replica(), site.primary()
    for number, host in enumerate((replica.name, "client"), 1):
        net.run("ip", "-n", site.net.prefix + host, "address", "add", f"10.78.0.{number}/24",
                "dev", "eth0")
    with rules(site, ["host all all samenet scram-sha-256"]):
        assert site.admits(replica.name) and not site.admits("10.78.0.1")
        primary.run("ip", "address", "add", "10.78.0.3/24", "dev", "eth0")
        site.wait(lambda: site.admits("10.78.0.1"), "login from the second network")


# For a session that begins after a reload. The postmaster has then signalled all other sessions,
# so a query that starts later than this one has followed the reload.
WAIT_FOR_THE_DAEMONS = """DO $$ BEGIN
    FOR try IN 1..6000 LOOP
        PERFORM pg_sleep(0.01), pg_stat_clear_snapshot();
        IF 3 = (SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%pgbaton_pooler.rules()'
                AND state = 'idle' AND query_start > now())
        THEN RETURN; END IF;
    END LOOP;
    RAISE 'the daemons do not ask for the rules';
END $$"""


def test_a_file_that_the_primary_has_not_loaded_opens_nothing(site):
    """The edit comes as soon as each daemon has seen a reload, and so in the same second."""
    primary, path = site.primary(), site.sql("SHOW hba_file").strip()
    assert site.sql("SELECT pg_reload_conf()").strip() == "t"
    assert site.sql(WAIT_FOR_THE_DAEMONS,
                    f"COPY (SELECT '{OPEN}') TO PROGRAM 'cat >>{path}'") is not None
    site.wait(lambda: "pooler_rules_stale" in check(primary), "finding")
    for name in NAMES:
        assert not site.admits(name, sslmode="disable") and site.admits(name), name
    primary.run("sed", "-i", "$d", path)
    site.sql("SELECT pg_reload_conf()")
    site.wait(lambda: "pooler_rules_stale" not in check(primary), "end of the finding")


def test_it_takes_many_clients_and_comes_back_after_a_kill(site):
    node = site.replica()
    for session in [site.connect(node.name) for _ in range(110)]:
        session.cursor().execute("SELECT")
    node.run("kill", "-KILL", node.service("MainPID", "pgbouncer"))
    site.all_serve()
    node.run("tee", LOCAL_INI, typed="default_pool_size = 5000\nmax_db_connections = 0\n"
                                     "server_tls_sslmode = disable\n")
    with contextlib.closing(site.connect(node.name)):
        console(node, "RELOAD")
        console(node, "RECONNECT")
        said = check(node)
    node.run("rm", LOCAL_INI)
    assert "pooler_pools_too_large" in said and "pooler_login_fails" in said, said
    pgbouncer(node, "enable")
    site.all_serve()


def test_a_switchover_ends_only_the_clients_of_the_floating_address(site):
    old = site.primary()
    brake, bystander, stranded = (site.connect(host).cursor() for host in (old.name, old.name, VIP))
    since = "--since=@" + old.run("date", "+%s").strip()
    brake.execute("BEGIN")
    with futures.ThreadPoolExecutor() as pool:
        change = pool.submit(old.run, "pgbatonctl", "switchover", "--force")
        site.wait(lambda: "PAUSE command" in old.run("journalctl", since), "pause")
        queued = pool.submit(stranded.execute, f"INSERT INTO orders VALUES ('{'x' * 6000}')")
        bystander.execute("SELECT")  # It waits until the brake has used up pause_timeout.
        change.result()
        assert isinstance(queued.exception(SECONDS), psycopg2.Error)
    site.all_serve()
    assert VIP not in console(old, "SHOW CLIENTS")
    bystander.execute("SELECT count(*) FROM orders WHERE n LIKE 'x%'")
    assert bystander.fetchall() == [(0,)]


def test_after_a_crash_clients_wait_for_the_next_primary(site):
    site.whole()
    old, name, done = site.primary(), site.replica().name, threading.Event()
    pid_file = site.sql("SHOW data_directory").strip() + "/postmaster.pid"

    def work(cursor):
        while not done.wait(0.2):
            cursor.execute("SELECT pg_current_xact_id(), pg_sleep(0.02)")
        cursor.execute("SELECT pg_current_xact_id()")

    with futures.ThreadPoolExecutor(32) as pool:
        try:
            clients = [pool.submit(work, site.connect(name).cursor()) for _ in range(32)]
            old.run("kill", "-KILL", old.run("head", "-1", pid_file).strip())
            site.all_serve()
            site.whole()
        finally:
            done.set()
    errors = [str(client.exception()) for client in clients if client.exception()]
    print(f"{len(errors)} of 32 sessions failed, and about 3 were in a transaction: {errors}")
    assert len(errors) < 24  # Without the hold nearly all do.


# --- The watcher. ---


@contextlib.contextmanager
def nothing_closes(site, names=NAMES):
    """Only time can show that the watcher does not act. An idle session outlives the block."""
    sessions = [site.connect(name) for name in names]
    pids = [site[name].service("MainPID", "pgbouncer") for name in names]
    yield lambda: time.sleep(PATIENCE_OF_WATCHER + 8)
    assert [site[name].service("MainPID", "pgbouncer") for name in names] == pids
    for session in sessions:
        session.cursor().execute("SELECT")
        session.close()


def test_the_watcher_fills_no_log(site):
    site.whole()
    site.all_serve()
    node = site.replica()
    time.sleep(3)
    since = "--since=@" + node.run("date", "+%s").strip()
    time.sleep(5)
    said = node.run("journalctl", "-q", "-u", "pgbouncer", "-u", WATCHER, since)
    assert "pgbaton_pooler" not in said and "pgbatonctl" not in said, said


def test_the_watcher_sees_a_volume_that_is_mounted_after_its_start(site):
    node = site.replica()
    watcher = node.service("MainPID", WATCHER)
    node.run("mount", "-t", "tmpfs", "new-volume", "/mnt")
    try:
        assert "new-volume" in node.run("cat", f"/proc/{watcher}/mounts")
    finally:
        node.run("umount", "/mnt")


def test_without_its_daemon_a_pgbouncer_serves_until_the_primary_changes(site):
    node = site.primary()
    with nothing_closes(site) as wait:
        node.run("systemctl", "stop", "pgbaton")
        wait()
    session = site.connect(node.name)
    site.switch_away_from(node.name)
    site.await_closing(node.name, "was the leader")
    with pytest.raises(psycopg2.OperationalError):
        session.cursor().execute("SELECT")
    site.wait(lambda: "pooler_port_closed" in check(node), "finding")
    node.run("systemctl", "restart", WATCHER, "pgbouncer")  # As upgrades of the packages do.
    assert site.is_closed(node.name)
    node.run("systemctl", "stop", "pgbouncer")
    node.run("systemctl", "start", "pgbaton")
    site.wait(lambda: not node.run("cat", PORT_FILE), "end of the closing")
    assert node.service("ActiveState", "pgbouncer") == "inactive"
    node.run("systemctl", "start", "pgbouncer")
    site.whole()
    site.all_serve()


def test_a_boot_with_a_stale_file_closes_the_port_and_lets_the_daemon_start(site):
    node = site.replica()
    node.run("systemctl", "disable", "--now", "pgbaton")
    site.switch_away_from(node.name)
    node.stop()
    node = site.boot(node.name)
    site.await_closing(node.name, "was the leader")
    node.run("systemctl", "enable", "--now", "pgbaton")
    site.whole()
    site.all_serve()


@pytest.mark.parametrize("local", ["listen_addr = *\n", "[users]\nbob = pool_size=3\n"])
def test_a_cut_from_the_primary_closes_the_port_whatever_the_user_has_set(site, local):
    node, primary = site.replica(), site.primary()
    node.run("tee", LOCAL_INI, typed=local)
    for port in (5432, 8008):
        site.net.cut_port(primary.name, node.name, port)
    try:
        site.await_closing(node.name, "could not reach the leader")
        site.wait(lambda: "closed its port" in primary.run("pgbatonctl", "list", ok=None),
                  "word in `list`")
    finally:
        site.net.heal()
    site.all_serve()
    node.run("rm", LOCAL_INI)
    pgbouncer(node, "enable")
    site.whole()


def test_a_primary_that_is_cut_off_closes_its_port_and_the_others_do_not(site):
    old = site.primary().name
    others = [name for name in NAMES if name != old]
    with nothing_closes(site, others):
        for name in others:
            site.net.cut(old, name)
        try:
            site.await_closing(old, "cut off")
        finally:
            site.net.heal()
        site.all_serve()
    site.whole()


def test_a_pgbouncer_that_hangs_is_replaced(site):
    node = site.replica()
    pid = node.service("MainPID", "pgbouncer")
    node.run("kill", "-STOP", pid)
    site.wait(lambda: node.service("MainPID", "pgbouncer") != pid, "other process")
    site.all_serve()


def test_a_stale_password_closes_the_port_of_a_node_without_a_daemon(site):
    node = site.replica()
    logins = yaml.safe_load(node.run("cat", SETTINGS))["postgresql"]["authentication"]
    old = node.run("cat", f"{DIRECTORY}/userlist.txt").split('"')[3]
    node.run("systemctl", "stop", "pgbaton")
    site.sql(f"ALTER ROLE replicator PASSWORD '{logins['replication']['password']}'")  # A new salt.
    site.wait(lambda: "authentication failed" in as_pooler(site, old, "SELECT"), "new password")
    console(node, "RECONNECT")
    site.await_closing(node.name, "could not log in")
    node.run("systemctl", "start", "pgbaton")
    site.whole()
    site.all_serve()


def test_a_login_that_fails_on_all_nodes_closes_nothing(site):
    old = site.config()["postgresql"]["pg_hba"]
    with nothing_closes(site) as wait:
        site.set_hba(["host all pgbaton_pooler all reject", *old])
        try:
            site.wait(lambda: "rejects" in as_pooler(site, "any", "SELECT"), "rejection")
            site.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                     " WHERE usename = 'pgbaton_pooler'")
            wait()
        finally:
            site.set_hba(old)
        site.all_serve()


def test_a_pause_by_hand_and_a_full_server_close_nothing(site):
    paused = site.replica()
    with nothing_closes(site) as wait, contextlib.ExitStack() as stack:
        console(paused, "PAUSE")
        stack.callback(console, paused, "RESUME")
        boss = stack.enter_context(contextlib.closing(
            site.connect(VIP, "postgres", 5432, password=site.password()))).cursor()
        crowd = stack.enter_context(contextlib.ExitStack())
        begun = time.monotonic()
        while time.monotonic() - begun < 5:  # It takes the places of the role, too.
            boss.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                         " WHERE usename = 'pgbaton_pooler'")
            with contextlib.suppress(psycopg2.OperationalError):
                while True:
                    crowd.enter_context(contextlib.closing(site.connect(VIP, port=5432)))
        wait()
        crowd.close()
        time.sleep(1)  # PgBouncer forgets the failed logins.
    site.all_serve()


def test_an_outage_of_all_nodes_closes_nothing(site):
    with nothing_closes(site) as wait:
        site.any().run("pgbatonctl", "pause", "--wait")
        data = site.sql("SHOW data_directory").strip()
        node = site.primary()
        node.run("sh", "-ec", "kill -INT $(head -1 $0/postmaster.pid)", data)
        wait()
        site.any().run("pgbatonctl", "resume", "--wait")
        site.all_serve()
    site.whole()


def test_a_pgbouncer_without_a_watcher_gets_a_note_and_enable_ends_no_session(site):
    """Release 0.6.0 has left the machine so."""
    node = site.replica()
    node.run("systemctl", "stop", WATCHER)
    node.run("rm", "-r", f"/etc/systemd/system/{WATCHER}.service", os.path.dirname(PORT_FILE))
    node.run("sed", "-i", "/pgbaton-pgbouncer/d;/Preserve/d", "/etc/pgbouncer/pgbaton.ini",
             "/etc/systemd/system/pgbouncer.service.d/pgbaton.conf")
    node.run("sh", "-ec", "systemctl daemon-reload; systemctl restart pgbouncer")
    site.all_serve()
    assert "pooler_unwatched" in check(node)
    assert "watcher" not in node.run("pgbatonctl", "check", "--quiet", ok=None)  # It is a note.
    session = site.connect(node.name)
    pgbouncer(node, "enable")
    session.cursor().execute("SELECT")
    assert "pooler_unwatched" not in check(node)
    node.run("systemctl", "stop", "pgbaton")
    site.switch_away_from(node.name)
    site.await_closing(node.name, "was the leader")
    node.run("systemctl", "start", "pgbaton")
    site.whole()
    site.all_serve()


def test_a_restore_and_its_undo_need_no_step(site):
    site.whole()
    node = site.primary()
    node.run("pgbatonctl", "backup", "now")
    moment = site.sql("SELECT now()").strip()
    site.all_serve()
    for words in (["--to", moment], ["--undo"]):
        node.run("pgbatonctl", "restore", *words, "--force")
        site.whole()
        site.all_serve()


def test_a_standby_cluster_gets_the_role_from_its_source(site):
    node, words = site.add("n4"), f"b1={site.net.addresses['n4']}"
    site.invite("n1", ["pgbatonctl", "invite-cluster", "b", words], ["n4"],
                ["pgbatonctl", "setup", "--cluster", "b", words,
                 "--standby-of", site.net.addresses["n1"]])
    site.wait(lambda: site.members("n4").get("b1", {}).get("Role") == "Standby Leader", "leader")
    pgbouncer(node, "enable")
    site.connect("n4").cursor().execute("TABLE orders")
    with nothing_closes(site, ["n4"]) as wait:
        wait()
    pgbouncer(node, "disable")
    site.machines.pop("n4").stop()


def is_taken_back(node):
    left = node.run("find", "/etc/pgbouncer", "/etc/systemd/system", "/run", DIRECTORY, "-maxdepth",
                    "2", "-path", "*pgbouncer*", "-path", "*pgbaton*", ok=None)
    return ([line for line in left.splitlines() if not line.startswith("find:")] == []
            and not node.has(DIRECTORY) and node.service("ActiveState", WATCHER) == "inactive"
            and node.run("systemctl", "is-system-running", ok=None).strip() == "running")


@pytest.mark.parametrize("way_out", [
    "pgbatonctl pgbouncer disable", "pgbatonctl setup --undo --force",
    "apt-get remove --yes pgbaton"])
def test_a_new_member_needs_only_the_command_and_leaves_with_one(site, way_out):
    node, address = site.add("n4"), site.net.addresses["n4"]
    try:
        site.invite("n1", ["pgbatonctl", "member", "add", f"n4={address}"], ["n4"],
                    command("pgbatonctl join").split())
        site.wait(lambda: site.members("n4").get("n4", {}).get("State") == "streaming", "member")
        pgbouncer(node, "enable")
        assert site.serves("n4")
        site.wait(lambda: "n4" not in site.members("n1") or not site["n1"].run(
            "pgbatonctl", "member", "remove", "n4", "--force", ok=None), "removal")
        if "disable" in way_out:
            site.whole()
            site.primary().run("pgbatonctl", "switchover", "--force")
            site.await_closing("n4", "was the leader")
        print(node.run(*way_out.split()))
        assert is_taken_back(node)
    finally:
        print(node.run("journalctl", "-u", "pgbaton", "-u", WATCHER, "-n30"))
        site.machines.pop("n4").stop()
    site.whole()


class Role(Playbook):
    def add(self, name):
        """The machines are offline, and their cache of apt has no Python."""
        machine = self.cluster[name]
        self.connect(machine)
        self.hosts[name] = {"pgbaton_address": self.cluster.net.addresses[name]}
        machine.run("cp", "-a", "--update=none", "/srv/backup/python/usr", "/")
        machine.run("sh", "-ec", ": >/etc/apt/sources.list")


def test_the_ansible_role_turns_it_on_and_keeps_it(site):
    subprocess.run([ROOT / "tests/portable/unpack.sh", site.folder / "backup/python", "trixie",
                    site["n1"].run("dpkg", "--print-architecture").strip(), "python3-apt"],
                   check=True)
    pgbouncer(site["n1"], "disable")
    had = yaml.safe_load(site["n1"].run("cat", SETTINGS))
    role = Role(site, site.folder)
    role.variables.update(
        pgbaton_package=str(site.package), pgbaton_postgresql=17, pgbaton_tls_only=True,
        pgbaton_pgbouncer=True, pgbaton_pg_hba=site.config()["postgresql"]["pg_hba"],
        pgbaton_settings={key: had[key] for key in ("vip", "tls", "watchdog") if key in had})
    role.run()
    site.all_serve()
    assert not changed(role.run())
