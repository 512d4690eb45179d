"""A lab whose cluster the three commands of the quick start make, on empty machines.

Unlike in Lab, the daemons run as `postgres`, each node has its files in the usual places, and the
API has no login. So `setup` and `join` work here, and each command runs on a node. The lab changes
only the superuser's password and the name of the cluster.
"""

import pathlib
import re
import shutil
import subprocess

import shipped
from empty_machine import AS_THE_SERVICE, SETTINGS, Machine, install, read_code
from lab import PASSWORD, PATIENCE, POSTGRES_PROGRAMS, Lab
from repository import Repository


class QuickStartLab(Lab):
    """set_up() makes the cluster. Outsiders are machines without settings."""

    def _configure(self, daemon, dcs):
        assert not dcs, "the quick start takes no configuration; use edit-config"
        self.programs = install(self.dir, starts_daemons=False)
        for node in self.all_nodes():
            self._take(node, Machine(self.net, node.name, self.dir / f"{node.name}-machine",
                                     self.programs))

    def _take(self, node, machine):
        node.machine = machine
        node.settings_file = machine.root / SETTINGS
        node.home = machine.root / "var/lib/postgresql"
        self.repository = Repository(prepare(machine), "demo")

    def set_up(self, *options):
        first, *others = self.nodes
        setup = self.invite(
            first, [*shipped.setup_command(), "--cluster", "demo", *options], others)
        shipped.trust(self, self.ctl("tls", "authority", on=first).stdout)
        for node in self.nodes.values():
            node.change_settings(
                {"postgresql": {"authentication": {"superuser": {"password": PASSWORD}}}})
        self.start()
        finish(setup)
        self.wait_until_synchronous()
        assert (self.node(first).data / "PG_VERSION").read_text().strip() == major_version()

    def invite(self, host, command, guests):
        """Runs `join` on the guests, with the code that the command shows. Returns its process."""
        process = self.node(host).machine.popen(*command)
        code = read_code(process)
        for name in guests:
            status, said = self.node(name).machine.run(
                "pgbatonctl", "join", self.node(host).address, stdin=f"{code}\n")
            assert status == 0, said
        return process

    def burn(self, name):
        """An empty machine takes the place of this one."""
        self.kill_node(name)
        self._take(self.node(name), self.node(name).machine.lose())

    def start(self, *names):
        for node in map(self.node, names or self.nodes):
            machine, settings = node.machine, node.read_settings()
            if machine.holder.poll() is not None:
                machine.boot()
                prepare(machine)
            node.data, node.raft = (self.outside(node.name, settings[section]["data_dir"])
                                    for section in ("postgresql", "raft"))
            # The shell drops the path of the settings that Lab adds, which is that from outside.
            node.command = self._inside(
                node, "sh", "-c", f"exec {AS_THE_SERVICE} pgbaton /{SETTINGS}")
        super().start(*names)

    def outside(self, name, path):
        """Where the test finds a file of this machine."""
        return self.node(name).machine.root / pathlib.Path(path).relative_to("/")

    def _inside(self, node, *command):
        return node.machine.inside("env", f"PATH={node.machine.env['PATH']}", *command)

    def _ctl_command(self, on):
        on = on or next(name for name, node in self.nodes.items() if node.is_running())
        return on, self._inside(self.node(on), "pgbatonctl")


def major_version():
    said = subprocess.check_output([POSTGRES_PROGRAMS / "postgres", "--version"], text=True)
    return re.search(r"\d+", said)[0]


def leave_only(machine, folder, name, source):
    """In this folder the machine sees nothing but `source`, under that name."""
    own = machine.root / folder
    (own / name).mkdir(parents=True, exist_ok=True)
    shutil.copymode(f"/{folder}", own)
    assert machine.run("mount", "--bind", str(source), str(own / name)) == (0, "")
    assert machine.run("mount", "--rbind", str(own), f"/{folder}") == (0, "")


def prepare(machine):
    """Returns the volume for backups."""
    leave_only(machine, "usr/lib/postgresql", major_version(), POSTGRES_PROGRAMS.parent)
    if not POSTGRES_PROGRAMS.is_relative_to("/usr/lib"):  # Other builds have their socket in /tmp.
        leave_only(machine, "tmp", machine.root.parent.name, machine.root.parent)
    return shipped.prepare_machine(machine)


def finish(process):
    said = process.communicate(timeout=PATIENCE)[0]
    assert process.returncode == 0, said
