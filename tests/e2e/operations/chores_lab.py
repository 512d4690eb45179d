"""A cluster whose passwords change, so that the tests need a role of their own."""

import concurrent.futures
import contextlib
import os
import signal
import subprocess
import threading

from lab import PATIENCE, AlwaysBareLab, Lab, clean_environment
from quick_start import QuickStartLab

TESTER = "user=tester password=tester dbname=postgres"
TTL = 30  # A busy machine needs its time to replace the daemon of the primary.


class Chores:
    """For a subclass of Lab."""

    has_tester = False
    other_ctl = None  # The pgbatonctl of a release, for begin().

    def add_tester(self):
        self.sql(None, "CREATE ROLE tester LOGIN SUPERUSER PASSWORD 'tester';"
                       " CREATE TABLE chores (id bigserial)")
        self.wait_until_replicated(len(self.with_data()) - 1, replayed=True)
        self.has_tester = True
        (self.dir / "code").write_text("0123456789abcdef\n")

    def with_data(self):
        return {name for name, node in self.nodes.items() if "postgresql" in node.read_settings()}

    def wait_until_healthy(self):
        """Lab knows no witness."""
        def is_whole():
            primary = self.primary()
            return (primary and self.state(primary)["raft"]["peers_up"] == len(self.nodes) - 1
                    and self.members().keys() == self.nodes.keys()
                    and all(self.status(name, "/quorum") == 200
                            for name in self.with_data() - {primary}))

        if self.with_data() == self.nodes.keys():
            super().wait_until_healthy()
        else:
            self.wait_for(is_whole, "a primary, its replicas and the witness")

    def connect(self, target, where="client", patience=10):
        target = target or self.wait_for_primary()
        if self.has_tester and target in self.nodes:
            target = f"host={self.node(target).address} {TESTER}"
        return super().connect(target, where, patience)

    def begin(self, name, *words, variables=None):
        """Starts pgbatonctl on a node, without a terminal."""
        ctl = self._ctl_command(name)[1]
        if self.other_ctl:
            ctl = [self.other_ctl, "-c", self.node(name).settings_file]
        return self.net.popen(
            name, [*ctl, *map(str, words)], text=True,
            env=clean_environment() | (variables or {}), stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def do(self, name, *words, status=0, variables=None):
        return finish(self.begin(name, *words, variables=variables), status)

    def everywhere(self, *words):
        for name in self.nodes:
            self.do(name, *words)

    def files(self):
        return {node.name: node.settings_file.read_text() for node in self.all_nodes()}

    def secrets(self, name):
        settings = self.node(name).read_settings()
        sections = settings.get("postgresql", {}).get("authentication", {}) | {
            "raft": settings["raft"], "api": settings["restapi"].get("authentication", {})}
        return {kind: section["password"] for kind, section in sections.items()
                if "password" in section}

    @contextlib.contextmanager
    def rotating(self, host, *words, variables=None):
        """The command on each node, by name. `variables` are by name too."""
        running = {}
        try:
            for node in self.all_nodes():
                own = words if node.name == host else ("--from", self.node(host).address)
                running[node.name] = self.begin(
                    node.name, "secrets", "rotate", *own, "--code-file", self.dir / "code",
                    variables=(variables or {}).get(node.name))
            yield running
        finally:
            for name, process in running.items():
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
                if not process.stdout.closed:
                    print(name, process.communicate()[0])

    def rotate(self, host, *words):
        with self.rotating(host, *words) as running:
            return {name: finish(process) for name, process in running.items()}

    def admits(self, name, role, password):
        login = f"host={self.node(name).address} dbname=postgres user={role} password={password}"
        return self.try_sql(login, "SELECT 1") is not None

    def assert_rotated(self, host, old):
        """All nodes have the same new passwords, and the roles take only those."""
        new = self.secrets(host)
        assert new.keys() == old.keys()
        for name, node in self.nodes.items():
            assert self.secrets(name).items() <= new.items()
            text = node.settings_file.read_text()
            assert "_password" not in text
            assert not {*old.values()} & {*self.secrets(name).values()}
        for name in self.with_data():
            for kind, role in (("superuser", "postgres"), ("replication", "replicator")):
                assert self.admits(name, role, new[kind])
                assert not self.admits(name, role, old[kind])

    def assert_streams_begin_anew(self):
        """A stream that is open hides a wrong password."""
        streams = "FROM pg_stat_replication WHERE state = 'streaming'"
        old = {pid for pid, _ in self.sql(None, f"SELECT pid, pg_terminate_backend(pid) {streams}")}
        assert old
        query = f"SELECT pid {streams} AND pid <> ALL (%s)"
        self.wait_for(lambda: len(self.sql(None, query, list(old))) >= len(old), "new streams")

    @contextlib.contextmanager
    def one_session(self, address):
        """It writes all the time. It must see no error, and lose no row."""
        def write():
            with connection.cursor() as cursor:
                for is_last in iter(lambda: over.wait(0.02), None):
                    cursor.execute("INSERT INTO chores DEFAULT VALUES RETURNING id")
                    rows.add(cursor.fetchone())
                    if is_last:
                        return

        rows, over = set(), threading.Event()
        connection = self.connect(f"host={address} {TESTER} tcp_user_timeout=60000")
        with contextlib.closing(connection), concurrent.futures.ThreadPoolExecutor() as pool:
            writing = pool.submit(write)
            try:
                yield rows
            finally:
                over.set()
            writing.result(PATIENCE)
        assert rows <= set(self.sql(None, "SELECT id FROM chores"))


class ChoresLab(Chores, Lab):
    def __init__(self, ttl=TTL, **options):
        super().__init__(dcs={"ttl": ttl}, **options)

    def set_up(self):
        self.recover()
        self.add_tester()


class BareChoresLab(ChoresLab, AlwaysBareLab):
    pass


class QuickChoresLab(Chores, QuickStartLab):
    pass


def finish(process, status=0):
    said = process.communicate(timeout=3 * PATIENCE)[0]
    assert process.returncode == status, said
    return said
