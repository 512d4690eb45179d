"""Machines that have only the programs, as after the installation of the package.

Each is a network namespace with /etc, /run, /var/lib and /var/log of its own. A small `systemctl`
starts and stops the daemon as the service does.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import yaml

import deaths
import net
import systemctl
from host import BUILD, PATIENCE, clean_environment
from waiting import wait_for

SETTINGS = "etc/pgbaton/pgbaton.yaml"


class Machine:
    """A host with folders of its own, on which PostgreSQL is installed and nothing else is."""

    def __init__(self, network, name, folder, programs):
        self.net, self.name, self.root, self.programs = network, name, folder, programs
        folder.mkdir()
        self.env = clean_environment() | {"PATH": f"{programs}:{os.environ['PATH']}"}
        (folder / "etc/systemd/system").mkdir(parents=True)
        for file in ("passwd", "group", "hosts", "ld.so.cache", "nsswitch.conf"):
            shutil.copy(f"/etc/{file}", folder / "etc")
        for path in ("run/postgresql", "var/lib/postgresql", "var/log"):
            (folder / path).mkdir(parents=True)
            if path.endswith("postgresql"):
                shutil.chown(folder / path, "postgres", "postgres")
        deaths.watch(folder / "var/log/pgbaton", self.exit_status)
        self.boot()

    def exit_status(self):
        """That of the service's daemon, as Popen.poll() returns it."""
        with contextlib.suppress(FileNotFoundError, ValueError):  # It is being written.
            status = int((self.root / "run/pgbaton.status").read_text())
            return 128 - status if status > 128 else status

    def boot(self):
        binds = "".join(f"mount --bind {self.root}/{path} /{path}; "
                        for path in ("etc", "run", "var/lib", "var/log"))
        self.holder = self.net.popen(
            self.name, ["unshare", "--mount", "sh", "-ec", f"{binds} echo; exec sleep infinity"],
            stdout=subprocess.PIPE)
        self.holder.stdout.readline()

    def cut_power(self):
        self.net.kill_all(self.name)
        self.holder.wait()

    def lose(self):
        """It burns. The same host gets a new machine."""
        self.cut_power()
        deaths.forget(self.root)
        self.root.rename(tempfile.mkdtemp(".burnt", self.name, self.root.parent))
        return Machine(self.net, self.name, self.root, self.programs)

    def inside(self, *command):
        return ["nsenter", f"--mount=/proc/{self.holder.pid}/ns/mnt", "--", *command]

    def popen(self, *command):
        inside = self.inside(*command)
        return self.net.popen(self.name, inside, env=self.env, text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def run(self, *command, stdin=""):
        """Its exit status and what it says."""
        process = self.popen(*command)
        said, _ = process.communicate(stdin, timeout=PATIENCE)
        return process.returncode, said

    def settings(self):
        return yaml.safe_load((self.root / SETTINGS).read_text())

    def log(self):
        with contextlib.suppress(FileNotFoundError):
            return (self.root / "var/log/pgbaton").read_text()[-6000:]


def install(folder, starts_daemons):
    """Returns the folder of the programs, which all machines share."""
    programs = folder / "bin"
    programs.mkdir()
    for name in ("pgbaton", "pgbaton-guard", "pgbatonctl"):
        shutil.copy(BUILD / name, programs)
    systemctl.install(programs, systemctl.DAEMON if starts_daemons else "")
    return programs


@contextlib.contextmanager
def empty_machines(names, starts_daemons=True):
    network = net.Net(names)
    folder = pathlib.Path(net.make_dir())
    programs = install(folder, starts_daemons)
    machines = {}
    try:
        for name in names:
            machines[name] = Machine(network, name, folder / name, programs)
        yield machines
    finally:
        for machine in machines.values():
            if starts_daemons:
                print(machine.name, machine.log())
        deaths.forget(folder)
        network.close()
        net.remove_dir(folder)


def read_code(process):
    """What the first machine shows for the others."""
    said = ""
    for line in process.stdout:
        said += line
        if match := re.search(r"this code: ([a-z0-9-]{19})$", line):
            return match[1]
    raise AssertionError(said)


def members(machine):
    status, said = machine.run("pgbatonctl", "list", "-f", "json")
    return {m["Member"]: m for m in json.loads(said)} if status == 0 else {}


def wait_until_whole(machines):
    """Until commits wait for all replicas. Returns the primary, and then the replicas.

    Each machine must see it so, because a command goes by what its own node has heard.
    """
    def primary_at(machine):
        roles = {name: (row["Role"], row["State"]) for name, row in members(machine).items()}
        others = [name for name in roles if roles[name] != ("Quorum Standby", "streaming")]
        is_whole = set(roles) == {each.name for each in machines} and len(others) == 1
        return is_whole and roles[others[0]] == ("Leader", "running") and others[0]

    def agreed():
        name = primary_at(machines[0])
        return name and all(primary_at(machine) == name for machine in machines[1:]) and name

    try:
        primary = wait_for(agreed, "whole cluster")
    except AssertionError as error:  # A short report shows only the message.
        lists = [f"{each.name} says:\n{each.run('pgbatonctl', 'list')[1]}" for each in machines]
        raise AssertionError("\n".join([str(error), *lists])) from error
    return sorted(machines, key=lambda machine: machine.name != primary)
