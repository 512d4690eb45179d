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
from empty_machine import SETTINGS, Machine, install, read_code
from lab import PASSWORD, PATIENCE, POSTGRES_PROGRAMS, Lab, dsn
from repository import Repository
from systemctl import AS_THE_SERVICE


class QuickStartLab(Lab):
    """set_up() makes the cluster. Outsiders are machines without settings.

    The cluster begins with the programs in `postgresql`. Each machine also has those of PG.
    """

    def __init__(self, *arguments, postgresql: pathlib.Path = POSTGRES_PROGRAMS, **options) -> None:
        self.postgresql = postgresql
        super().__init__(*arguments, **options)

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
        self.repository = Repository(prepare(machine, self.postgresql), "demo")

    def set_up(self, *options, has_backups=True):
        command = shipped.setup_command()
        if not has_backups:
            command = [word for word in command if word not in ("--backup", shipped.BACKUP)]
        major = major_version(self.postgresql)
        if major != major_version():
            command += ["--postgresql", major]
        setup = self._invite_all([*command, *options])
        self._write_the_labs_password()
        self.start()
        finish(setup)
        self.wait_until_synchronous()
        for node in self.nodes.values():
            assert (node.data / "PG_VERSION").read_text().strip() == major

    def set_up_from_backup(self, source: str = shipped.BACKUP, *options: str) -> None:
        """Makes the cluster anew after all its machines have burnt."""
        command = shipped.setup_command()
        at = command.index("--backup")
        command[at:at + 2] = ["--from-backup", source, *options]
        setup = self._invite_all([*command, "--lost", "--force"])
        self.start()
        finish(setup)
        self.wait_until_synchronous()
        # `setup` has written a new password into the data, so the settings alone cannot change it.
        primary = self.node(self.wait_for_primary())
        password = primary.read_settings()["postgresql"]["authentication"]["superuser"]["password"]
        self.sql(f"{dsn(primary.address)} password={password}",
                 "ALTER ROLE CURRENT_USER PASSWORD %s", PASSWORD)
        self._write_the_labs_password()
        self.ctl("reload", "--force")
        self.wait_until_replicated(replayed=True)

    def _invite_all(self, command: list[str]) -> subprocess.Popen:
        first, *others = self.nodes
        setup = self.invite(first, [*command, "--cluster", "demo"], others)
        shipped.trust(self, self.ctl("tls", "authority", on=first).stdout)
        return setup

    def _write_the_labs_password(self) -> None:
        for node in self.nodes.values():
            node.change_settings(
                {"postgresql": {"authentication": {"superuser": {"password": PASSWORD}}}})

    def make_empty_machine(self) -> Machine:
        """It has the programs and the repository, and runs on the host of the clients."""
        machine = Machine(self.net, "client", self.dir / "empty-machine", self.programs)
        prepare(machine, self.postgresql)
        return machine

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
            settings = node.read_settings()
            if node.machine.holder.poll() is not None:
                self._boot(node)
            node.data, node.raft = (self.outside(node.name, settings[section]["data_dir"])
                                    for section in ("postgresql", "raft"))
            node.command = self._daemon_command(node)
        super().start(*names)

    def _boot(self, node):
        node.machine.boot()
        prepare(node.machine, self.postgresql)

    def _daemon_command(self, node, prefix=(), program="pgbaton"):
        """The shell drops the path of the settings that Lab adds, which is that from outside."""
        return self._inside(
            node, *prefix, "sh", "-c", f"exec {AS_THE_SERVICE} {program} /{SETTINGS}")

    def outside(self, name, path):
        """Where the test finds a file of this machine."""
        return self.node(name).machine.root / pathlib.Path(path).relative_to("/")

    def _inside(self, node, *command):
        return node.machine.inside("env", f"PATH={node.machine.env['PATH']}", *command)

    def _ctl_command(self, on):
        on = on or next(name for name, node in self.nodes.items() if node.is_running())
        return on, self._inside(self.node(on), "pgbatonctl")


def major_version(programs=POSTGRES_PROGRAMS):
    said = subprocess.check_output([programs / "postgres", "--version"], text=True)
    return re.search(r"\d+", said)[0]


def leave_only(machine, folder, sources):
    """In this folder the machine sees nothing but the `sources`, each under its name."""
    own = machine.root / folder
    for name, source in sources.items():
        (own / name).mkdir(parents=True, exist_ok=True)
        assert machine.run("mount", "--bind", str(source), str(own / name)) == (0, "")
    shutil.copymode(f"/{folder}", own)
    assert machine.run("mount", "--rbind", str(own), f"/{folder}") == (0, "")


def prepare(machine, postgresql=POSTGRES_PROGRAMS):
    """Returns the volume for backups."""
    builds = {major_version(each): each.parent for each in {postgresql, POSTGRES_PROGRAMS}}
    leave_only(machine, "usr/lib/postgresql", builds)
    # Builds other than Debian's have their socket in /tmp.
    if not all(build.is_relative_to("/usr/lib") for build in builds.values()):
        leave_only(machine, "tmp", {machine.root.parent.name: machine.root.parent})
    return shipped.prepare_machine(machine)


def finish(process):
    said = process.communicate(timeout=PATIENCE)[0]
    assert process.returncode == 0, said
