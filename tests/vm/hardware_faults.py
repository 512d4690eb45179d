"""The faults that only a whole machine has, in a cluster of the quick start: `make machines`.

docs/dev/lab.md says what it does. Each test hits the primary of the moment.
"""

import contextlib
import itertools
import json
import pathlib
import re
import ssl
import subprocess
import sys
import threading
import time
import urllib.request
from concurrent import futures

import psycopg2
import pytest

E2E = pathlib.Path(__file__).resolve().parents[1] / "e2e"
sys.path += sorted({str(path.parent) for path in E2E.glob("*/*.py")})

from appliance import VIP, command  # noqa: E402
from hypervisor import IMAGE, PATIENCE, VirtualMachine, make_image  # noqa: E402
from in_production import Site  # noqa: E402
from install import NAMES  # noqa: E402
from lab import tail  # noqa: E402

FOLDER = IMAGE.with_name("last-run")
STORE = "/var/lib/pgbaton/data.mdb"
TTL = 5
CLIENTS = 2
PACE_SECONDS = 0.3
RETRY_SECONDS = 1  # Each login is costly, even one that a stopping server refuses.
KEEPALIVES = {"keepalives_idle": 5, "keepalives_interval": 2, "keepalives_count": 3,
              "tcp_user_timeout": 10000}


class Cluster(Site):
    def __init__(self, folder):
        super().__init__(folder, is_from_setup=True)
        self.rows = itertools.count(1)
        self.acknowledged = {}  # When, for each row.
        self.logins = {}
        for name in NAMES:
            self.machines[name] = VirtualMachine(self.net, name, folder, folder / "backup")

    def wait_for(self, condition, what):
        self.any().wait_for(condition, PATIENCE, what)

    def follow_the_quick_start(self):
        for machine in self.machines.values():
            machine.switch_on()
        for machine in self.machines.values():
            machine.wait_until_booted()
        self["n1"].run("chown", "postgres:", "/srv/backup")
        with futures.ThreadPoolExecutor() as pool:
            setup = pool.submit(self.invite, "n1", command("pgbatonctl setup").split(),
                                NAMES[1:], command("pgbatonctl join").split())
            # While initdb runs, because these machines are too slow for the ttl of `setup`.
            self.wait_for(lambda: setup.done() or self["n3"].has(STORE), "third daemon")
            self.authority.write_text(self["n3"].run("pgbatonctl", "tls", "authority"))
            self.wait_for(lambda: setup.done() or self.set_ttl(), "new ttl")
            setup.result()
        assert self.get("n1", "/config")["ttl"] == TTL
        # To encrypt its last segment for two replicas, such a machine needs more than 30 s.
        self.any().run("pgbatonctl", "edit-config", "--force", "-s", "primary_stop_timeout=300")
        self.wait_for(lambda: "last" in self.get("n1", "/cluster").get("backup", {}), "backup")
        self.wait_until_sound()
        role, database = re.findall('"([^"]*)"', command("psql -h"))
        assert self.sql(role, database, PGCONNECT_TIMEOUT="60") is not None
        self.logins = {"user": "app", "password": re.search("'(.*)'", role)[1]}
        self.query(VIP, "CREATE TABLE written (n bigint PRIMARY KEY)")

    def set_ttl(self):
        self["n3"].run("pgbatonctl", "edit-config", "--force", "-s", f"ttl={TTL}", ok=None)
        return self.get("n3", "/config").get("ttl") == TTL

    # --- What the daemons say ---

    def get(self, name, path):
        """Empty if the daemon does not answer."""
        url = f"https://{self.net.addresses[name]}:8008{path}"
        context = ssl.create_default_context(cafile=self.authority)
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
        with self.net.inside("client"), contextlib.suppress(OSError):
            with opener.open(url, timeout=10) as answer:
                return json.load(answer)
        return {}

    def roles(self, name):
        return {m["name"]: m["role"] for m in self.get(name, "/cluster").get("members", [])}

    def primary(self):
        [name] = [name for name, role in self.roles("n1").items() if role == "leader"]
        return self[name]

    def others(self, machine):
        return [other for other in self.machines.values() if other is not machine]

    def is_sound(self, name):
        cluster = self.get(name, "/cluster")
        members = sorted((m["role"], m["state"]) for m in cluster.get("members", []))
        return (members == [("leader", "running"), *[("quorum_standby", "streaming")] * 2]
                and cluster["verdict"]["level"] == "ok" and "ttl_change" not in cluster)

    def wait_until_sound(self):
        self.wait_for(lambda: all(map(self.is_sound, NAMES)), "whole cluster with the verdict ok")

    def changes(self, name):
        """Of the primary, the oldest first."""
        events = self.get(name, "/events")["events"]
        return [event for event in reversed(events) if event["kind"] == "change"]

    # --- Clients ---

    def connect(self, host, **options):
        with self.net.inside("client"):
            session = psycopg2.connect(host=host, connect_timeout=30, sslmode="verify-full",
                                       sslrootcert=str(self.authority), **self.logins, **options)
        session.autocommit = True
        return session

    def query(self, host, text):
        with contextlib.closing(self.connect(host)) as session, session.cursor() as cursor:
            cursor.execute(text)
            return cursor.description and cursor.fetchall()

    def write(self, session):
        """A commit whose wait for the replicas is cut short has a warning, and promises nothing."""
        row = next(self.rows)
        session.cursor().execute("INSERT INTO written VALUES (%s)", [row])
        if not session.notices:
            self.acknowledged[row] = time.monotonic()
        session.notices.clear()

    def keep_writing(self, done):
        while not done.wait(RETRY_SECONDS):
            with contextlib.suppress(psycopg2.Error):
                with contextlib.closing(self.connect(VIP, **KEEPALIVES)) as session:
                    while not done.wait(PACE_SECONDS):
                        self.write(session)

    @contextlib.contextmanager
    def clients(self):
        done = threading.Event()
        for _ in range(CLIENTS):
            threading.Thread(target=self.keep_writing, args=[done], daemon=True).start()
        try:
            yield
        finally:
            done.set()

    def wait_for_writes(self):
        enough = len(self.acknowledged) + 20
        self.wait_for(lambda: len(self.acknowledged) >= enough, "writes")

    def wait_for_successor(self, old):
        [witness, _] = self.others(old)
        self.wait_for(lambda: any(role == "leader" and name != old.name
                                  for name, role in self.roles(witness.name).items()), "successor")
        self.wait_for_writes()

    def assert_nothing_is_lost(self):
        """The primary has each acknowledged row now, and the replicas once they have replayed."""
        rows = set(self.acknowledged.copy())

        def missing(host):
            return sorted(rows - {n for n, in self.query(host, "SELECT n FROM written")})

        assert not missing(VIP)
        for name in NAMES:
            self.wait_for(lambda: not missing(self.net.addresses[name]), f"last rows on {name}")

    @contextlib.contextmanager
    def journals(self):
        """They are in the report of what fails in the block."""
        try:
            yield
        except Exception:
            for name, machine in self.machines.items():
                print(f"\n--- The end of {machine.console}\n{tail(machine.console, 150)}")
                if self.authority.exists():
                    print("--- Its findings", self.get(name, "/cluster").get("findings"))
            raise

    @contextlib.contextmanager
    def fault(self, what):
        """The block gets the primary. Whatever it does, the cluster recovers and loses nothing."""
        with self.journals():
            for machine in self.machines.values():  # A test that has failed may have left it so.
                if not machine.is_on():
                    machine.switch_on()
                machine.limit_disk(0)
                machine.order("cont")
            self.wait_until_sound()
            self.wait_for_writes()
            first, begun = len(self.acknowledged), time.monotonic()
            yield self.primary()
            self.wait_until_sound()
            self.wait_for_writes()
            self.assert_nothing_is_lost()
            holders = [machine for machine in self.machines.values()
                       if f" {VIP}/" in machine.run("ip", "-brief", "address")]
            assert holders == [self.primary()]
        times = sorted(self.acknowledged.copy().values())[first - 1:]
        gap = max(after - before for before, after in zip(times, times[1:]))
        print(f"\n{what}: {gap:.1f} s without writes; {len(times) - 1} rows acknowledged in "
              f"{times[-1] - begun:.0f} s, and none lost")


@pytest.fixture(name="cluster", scope="module")
def make_cluster():
    make_image()
    subprocess.run(["rm", "-rf", FOLDER], check=True)
    FOLDER.mkdir()
    with contextlib.closing(Cluster(FOLDER)) as cluster:
        with cluster.journals():
            cluster.follow_the_quick_start()
        with cluster.clients():
            yield cluster


@contextlib.contextmanager
def last_words(machine, script):
    """Runs a script whose end the machine may not live to tell."""
    with machine.popen("sh", "-c", script) as process:
        try:
            yield
        finally:
            process.kill()


@contextlib.contextmanager
def paused(machines):
    for machine in machines:
        machine.order("stop")
    yield
    for machine in machines:
        machine.order("cont")


@contextlib.contextmanager
def stopping_cleanly(machines):
    """PostgreSQL ends with a checkpoint on each of them, and still has its archive then.

    Such a machine may need longer for its last segment than a stop waits for the archiver. The next
    primary then archives that segment, or else the verdict would name the gap.
    """
    marks = [len(machine.journal()) for machine in machines]
    yield
    for machine, mark in zip(machines, marks):
        said = machine.journal()[mark:]
        before, unmounts, _ = said.partition("Unmounting srv-backup.mount")
        assert unmounts and "Stopped pgbaton.service" in before, machine.name
        assert ("database system is shut down" in said and "immediate shutdown" not in said
                or "PostgreSQL has shut down, but hangs" in said), machine.name
        assert "archive command failed" not in said, machine.name


@contextlib.contextmanager
def reset_by_watchdog(cluster, machine):
    before = machine.count("WATCHDOG")
    yield
    cluster.wait_for(lambda: machine.count("WATCHDOG") > before, "reset by the watchdog")


@contextlib.contextmanager
def stale_session(cluster, machine):
    """A client that knows nothing of a failover. The block gets a function that lets it write.

    It has the machine's own address and no keepalives, so only that machine can end its session.
    If a replaced primary acknowledged its row, that row would be lost.
    """
    def write():
        with contextlib.suppress(psycopg2.Error):
            cluster.write(session)

    session = cluster.connect(cluster.net.addresses[machine.name], keepalives=0)
    client = threading.Thread(target=write, daemon=True)
    yield client.start
    cluster.wait_for(lambda: not client.is_alive(), "answer for the stale session")
    session.close()


def cause(cluster, old):
    """Of the last change away from that machine, as `why` tells it."""
    changes = cluster.changes(cluster.others(old)[0].name)
    return [change["cause"] for change in changes if change["from"] == old.name][-1]


def test_the_plug_is_pulled(cluster):
    with cluster.fault("the plug") as old:
        old.stop()
        cluster.wait_for_successor(old)
        assert cause(cluster, old) == "silent"
        old.switch_on()


def test_a_reboot_switches_over_first(cluster):
    with cluster.fault("reboot") as old:
        resets, bites = old.count("RESET"), old.count("WATCHDOG")
        with stopping_cleanly([old]), last_words(old, "reboot"):
            cluster.wait_for_successor(old)
            cluster.wait_for(lambda: old.count("RESET") > resets, "reboot")
        assert cause(cluster, old) == "daemon_stopped"
        assert old.count("WATCHDOG") == bites


def test_after_a_kernel_panic_the_watchdog_brings_the_machine_back(cluster):
    with cluster.fault("a kernel panic") as old:
        with reset_by_watchdog(cluster, old), last_words(old, "echo c >/proc/sysrq-trigger"):
            cluster.wait_for_successor(old)


def test_a_primary_that_was_paused_wakes_beside_its_successor_and_acknowledges_nothing(cluster):
    with cluster.fault("a pause") as old:
        with stale_session(cluster, old) as write:
            with paused([old]):
                cluster.wait_for_successor(old)
                write()
        old.set_clock()  # Only now, so that it has to learn it from the others.


def test_a_primary_that_returns_to_a_snapshot_with_memory_gives_way(cluster):
    """It wakes with the lease, the epoch and the timeline of the present, and lacks commits."""
    with cluster.fault("a return to a snapshot") as old:
        with stale_session(cluster, old) as write:
            old.run("umount", "--lazy", "/srv/backup")  # QEMU cannot save its side of this volume.
            cluster.wait_for(lambda: not old.order("query-migrate").get("blocked-reasons"),
                             "end of the shared volume")
            with paused(cluster.machines.values()):  # Else the snapshot would cause a failover.
                old.take_snapshot()
            cluster.wait_for_writes()
            assert cluster.primary() is old
            with paused(cluster.others(old)):  # The same, so the return takes no time for them.
                old.return_to_snapshot()
            resets = old.count("WATCHDOG")
            write()
            cluster.wait_for_successor(old)
        # The watchdog resets a machine that is too slow to end PostgreSQL within the lease.
        if old.count("WATCHDOG") > resets:
            old.wait_until_booted()
        else:
            old.run("mount", "/srv/backup")
        for machine in cluster.machines.values():
            machine.set_clock()
        cluster.wait_for(lambda: "lost WAL" in old.run("pgbatonctl", "list", ok=None),
                         "finding of its lost WAL")
        cluster.wait_for(
            lambda: "Success" in old.run("pgbatonctl", "reinit", old.name, "--force", ok=None),
            "start of its clone")


def test_a_primary_whose_disk_hangs_is_replaced(cluster):
    with cluster.fault("a disk that hangs") as old:
        old.limit_disk(1)
        cluster.wait_for_successor(old)
        old.limit_disk(0)


def test_the_power_button_on_all_three_stops_them_cleanly(cluster):
    machines = cluster.machines.values()
    with cluster.fault("the power button on all three") as old:
        with stopping_cleanly(machines):
            for machine in machines:
                machine.order("system_powerdown")
            cluster.wait_for(lambda: not any(machine.is_on() for machine in machines), "power-off")
        for machine in old, *cluster.others(old):
            machine.switch_on()


def test_the_watchdog_resets_a_primary_whose_daemon_and_guard_hang(cluster):
    with cluster.fault("a daemon and a guard that hang") as old:
        with reset_by_watchdog(cluster, old):
            with last_words(old, "kill -STOP $(pidof pgbaton pgbaton-guard)"):
                cluster.wait_for_successor(old)
