"""What test_major_upgrade.py shares with other tests."""

import concurrent.futures
import pathlib
import re
import subprocess

import pytest

import systemctl
from lab import BUILD, PATIENCE, POSTGRES_PROGRAMS, ROOT, clean_environment

NEWEST = "18"
DCS = {"auto_backup": None}  # Debian 12's pgBackRest is too old for it, so `upgrade` would refuse.


@pytest.fixture(name="programs", scope="module")
def new_programs():
    found = subprocess.run(
        [ROOT / "tests/get-postgres.sh", NEWEST], capture_output=True, text=True, check=True
    )
    folder = pathlib.Path(found.stdout.strip() or pytest.skip(found.stderr))
    if (folder / "bin").samefile(POSTGRES_PROGRAMS):
        pytest.skip("the tests run with this version already")
    return folder / "bin"


class Command:
    """`pgbatonctl upgrade` as root on a node without systemd: it tells when to stop the daemon."""

    def __init__(self, lab, name, *options, code=None, errors=subprocess.STDOUT, variables=None,
                 ctl=BUILD / "pgbatonctl"):
        self.lab, self.name, self.options, self.code, self.said = lab, name, options, code, ""
        folder = lab.dir / "bin"
        systemctl.install(folder, systemctl.NO_SYSTEMD)
        env = clean_environment() | (variables or {})
        env["PATH"] = f"{folder}:{env['PATH']}"
        self.process = lab.net.popen(
            name,
            ["env", "--default-signal=INT",  # The tests may run in the background.
             ctl, "-c", lab.nodes[name].settings_file, "upgrade", "--to", NEWEST,
             "--force", *options],
            env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True,
        )
        if code:
            self.process.stdin.write(f"{code}\n")
        self.process.stdin.close()

    def read_until(self, pattern):
        """Does what the command asks for. Returns what matches, or None at its end.

        `ctl` may be that of an older release, which words its requests differently.
        """
        for line in self.process.stdout:
            self.said += line
            if match := re.search(pattern, line):
                return match[1]
            if re.search("Stop the daemon o[fn] this node", line):
                self.lab.stop_daemon(self.name)
            elif re.search("Start the daemon o[fn] this node", line):
                self.lab.start(self.name)
        return None

    def call(self, others, **more):
        """The same command on other nodes, with the code that this one shows."""
        self.code = self.code or self.read_until("this code: ([a-z0-9-]{19})$")
        assert self.code, self.said
        options = [*self.options, "--from", self.lab.net.addresses[self.name]]
        return [Command(self.lab, name, *options, code=self.code, **more) for name in others]

    def worker(self):
        """The process that does the work from the point of no return on."""
        pattern = r"process (\d+) (?:goes on|continues)"
        found = re.search(pattern, self.said)
        return int(found[1] if found else self.read_until(pattern))

    def again(self):
        """The same command in a new session. Nobody types the code."""
        return Command(self.lab, self.name, *self.options)

    def finish(self):
        """Its exit status and what it said."""
        self.read_until("(?!)")
        return self.process.wait(timeout=PATIENCE), self.said


def upgrade(lab, name, programs, *options):
    return Command(lab, name, "--bin-dir", programs, *options).finish()


def begin(lab, first, others, *options):
    command = Command(lab, first, *options)
    return [command, *command.call(others)]


def finish(commands):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(Command.finish, commands))


def succeed(commands):
    for status, said in finish(commands):
        assert status == 0, said


def new_data(node):
    return node.data.with_name(f"{node.data.name}-{NEWEST}")


def major(lab, name):
    return lab.sql(name, "SHOW server_version_num")[0][0][:2]
