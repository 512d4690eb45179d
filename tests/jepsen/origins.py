"""The clusters that users get if they choose nothing: `make drill ORIGIN=minimal|setup|grown`.

None of them has a VIP or backups, or requires TLS of its clients; `setup` only offers it. The drill
sets no `synchronous_mode`, `strict_reads` or `ttl` in them, so it judges what the product stored.
"""

import contextlib
import http.client

from for_good import LabWithGaps
from lab import PATIENCE, REST_PORT, own_by_postgres
from quick_start import QuickStartLab, finish, major_version

BIN_DIR = f"/usr/lib/postgresql/{major_version()}/bin"  # Where a machine sees the programs of PG.


class LabWithDefaults(LabWithGaps):
    is_shipped = False

    def wait_until_healthy(self):
        super().wait_until_healthy()
        self.wait_for(self._has_its_quorum, "commits that wait for the replicas")


class Minimal(LabWithDefaults):
    """From a file that has only names, places, passwords and the rules that admit the clients."""

    def _configure(self, daemon, dcs):
        super()._configure(daemon, {})
        for node in self.all_nodes():
            node.change_settings({"bootstrap": {"dcs": None, "initdb": None}})
            node.change_settings({"bootstrap": {"dcs": dcs}})


class Setup(LabWithDefaults, QuickStartLab):
    """From `setup` without options, and `join`, on empty machines."""

    def _configure(self, daemon, dcs):
        self.dcs = dcs
        self.caller = None
        super()._configure(daemon, {})

    def _take(self, node, machine):
        super()._take(node, machine)
        node.raft = machine.root / "var/lib/pgbaton"
        node.raft.mkdir()
        own_by_postgres(node.raft)

    def _boot(self, node):
        """A machine sees only those volumes that were mounted when it booted."""
        super()._boot(node)
        for disk in node.disks:
            place = "/" + str(disk.folder.relative_to(node.machine.root))
            assert node.machine.run("mount", "--bind", str(disk.folder), place) == (0, "")

    def _daemon_command(self, node):
        hardware = node.hardware
        return super()._daemon_command(node, hardware.prefix, hardware.programs / "pgbaton")

    def begin(self):
        for node in self.nodes.values():
            node.machine.cut_power()
            self._boot(node)
        self.make_cluster()
        self.wait_until_healthy()

    def make_cluster(self):
        first, *others = self.nodes
        command = ["pgbatonctl", "setup", *map(self.place, self.nodes), "--cluster", "demo"]
        setup = self.invite(first, [*command, "--bin-dir", BIN_DIR], others)
        self.start_for_the_first_time()
        finish(setup)

    def place(self, name):
        return f"{name}={self.node(name).address}"

    def start_for_the_first_time(self):
        self._write_the_labs_password()
        for node in self.nodes.values():
            node.change_settings({"bootstrap": {"dcs": self.dcs}})
        self.start()

    def rest(self, name, path, method="GET", *arguments, **options):
        """Without a login only root on the node itself may change something."""
        self.caller = None if method == "GET" else name
        try:
            return super().rest(name, path, method, *arguments, auth=False, **options)
        finally:
            self.caller = None

    def http(self, name, timeout=PATIENCE):
        if self.caller is None:
            return super().http(name, timeout)
        connection = http.client.HTTPConnection(self.node(name).address, REST_PORT, timeout=timeout)
        with self.net.inside(self.caller):
            connection.connect()
        return connection

    def path_on(self, name, path):
        return self.outside(name, path)


class Grown(Setup):
    """From `setup` with one node. The others come by `member add`."""

    def make_cluster(self):
        first, *others = self.nodes
        for name in others:
            self.dismiss(name)
        command = ["pgbatonctl", "setup", self.place(first), "--cluster", "demo"]
        setup = self.node(first).machine.popen(*command, "--bin-dir", BIN_DIR)
        self.wait_for(lambda: has_settings(self.node(first)), "the settings")
        self.start_for_the_first_time()
        finish(setup)
        for name in others:
            self.wait_until_healthy()
            adding = self.invite(first, ["pgbatonctl", "member", "add", self.place(name)], [name])
            self.admit(name)
            self.start(name)
            finish(adding)
        self.wait_for(self.all_vote, "a vote for every node")


def has_settings(node):
    with contextlib.suppress(FileNotFoundError):
        return node.read_settings()
    return None


LABS = {"minimal": Minimal, "setup": Setup, "grown": Grown}
