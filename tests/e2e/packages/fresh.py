"""The commands of the README as a new user meets them: in an empty Debian 12 and 13, from a clone.

`make e2e-fresh` runs this on what is committed. It needs root and Debian's package servers, and it
takes minutes, so `make check-all` does not. The systems share the network of this machine, so the
ports of the demo must be free. DEBIAN=13 chooses one Debian.
"""

import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import time

import pytest

from debian_root import VERSIONS
from whole_machine import ENTER, bootstrap, control_groups

ROOT = pathlib.Path(__file__).resolve().parents[3]
DEBIANS = os.environ.get("DEBIAN", "").split() or list(VERSIONS)
USER = "dba"
DEMO = "/var/tmp/pgbaton-demo"
SERVERS = {"pgbaton", "pgbaton-guard", "postgres", "haproxy"}
# The disks of a drill are loop devices, and this /dev does not get those that the kernel adds.
DEVICES = """
mknod /dev/loop-control c 10 237
for number in $(seq 0 255); do mknod /dev/loop$number b 7 $number; done
"""
# The first process only reaps orphans. It ends with its input, and the kernel then ends all others.
INIT = ENTER + "echo $$; cat >/dev/null; exit"


def empty_debian(version):
    """Made once. It has what gets and runs a Makefile, and what a server has anyway."""
    suite = VERSIONS[version].suite
    folder = ROOT / f"build/debian/empty-{suite}"
    if not folder.exists():
        new = folder.with_suffix(".new")
        shutil.rmtree(new, ignore_errors=True)
        new.parent.mkdir(parents=True, exist_ok=True)
        bootstrap(new, suite, "--include=git,make,sudo,systemd-sysv")
        new.rename(folder)
    return folder


class System:
    """An empty Debian with a user who has sudo and a clone. What it writes goes to `folder`."""

    def __init__(self, folder, version):
        self.version = version
        for part in ("upper/etc", "upper/srv", "work", "root"):
            (folder / part).mkdir(parents=True)
        for name in ("hosts", "resolv.conf"):
            shutil.copy(f"/etc/{name}", folder / "upper/etc")
        subprocess.run(["git", "clone", "--quiet", "--bare", "--single-branch", f"file://{ROOT}",
                        folder / "upper/srv/pgbaton.git"], check=True)
        # A guard kills what is frozen beside it if it does not see the guard of that cgroup. So a
        # system with its own pids needs its own cgroup.
        self.group = tempfile.mkdtemp(prefix="fresh-", dir=control_groups())
        os.chmod(self.group, 0o755)
        self.join = ["sh", "-ec", f'echo $$ >{self.group}/cgroup.procs; exec "$@"', "join"]
        self.process = subprocess.Popen(
            [*self.join,
             "unshare", "--cgroup", "--mount", "--pid", "--uts", "--ipc", "--fork", "--kill-child",
             "sh", "-ec", INIT, "init", empty_debian(version), folder, socket.gethostname()],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.process.stdout.readline() == "1\n", "the system does not start"
        pid = self.process.pid
        self.init = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().strip()
        self.run(f"chmod 1777 /dev/shm; useradd --create-home --shell /bin/bash {USER}; "
                 f"echo '{USER} ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/{USER}; "
                 f"chown -R {USER}: /srv/pgbaton.git")
        self.run("git clone --quiet file:///srv/pgbaton.git", USER)

    def run(self, script, user="root"):
        """Runs a script that must succeed in a login shell, and returns its output."""
        done = subprocess.run(
            [*self.join, "nsenter", "--target", self.init, "--all", "--", "env", "-i",
             "/usr/sbin/runuser", "--login", user, "--command", f"set -e; {script}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=3000)
        assert done.returncode == 0, f"{script}: {done.stdout[-6000:]}"
        return done.stdout

    def type(self, command):
        """As the user, in the clone."""
        return self.run(f"cd pgbaton; {command}", USER)

    def packages(self):
        return set(self.run("dpkg-query -W -f '${Package}\\n'").split())

    def installed_megabytes(self):
        sizes = self.run("dpkg-query -W -f '${Installed-Size}\\n'").split()
        return sum(map(int, sizes)) * 1024 // 10**6

    def keep_only_an_archive(self):
        """The tree loses its history, the system loses git, and the home folder is closed."""
        self.run("git -C pgbaton archive --prefix=pgbaton/ HEAD >pgbaton.tar; rm -rf pgbaton; "
                 "tar -xf pgbaton.tar; chmod 700 .", USER)
        self.run("dpkg --purge git")

    def started_at_boot(self):
        """The services. What is in rcS.d runs once and leaves no process, as procps does."""
        return self.run("find /etc/systemd/system/multi-user.target.wants /etc/rc[2-5].d "
                        "-name '*.service' -o -name 'S*' | sort")

    def servers(self):
        return SERVERS & set(self.run("cat /proc/[0-9]*/comm || true").split())

    def stop(self):
        self.process.communicate(timeout=60)
        for group, _, _ in os.walk(self.group, topdown=False):
            os.rmdir(group)


@pytest.fixture(name="system", params=DEBIANS, ids="debian{}".format)
def make_system(request, tmp_path):
    if request.param not in VERSIONS:
        pytest.fail(f'DEBIAN is {" or ".join(VERSIONS)}, not "{request.param}"', pytrace=False)
    system = System(tmp_path, request.param)
    yield system
    system.stop()


def revision(system):
    return system.type("git rev-parse HEAD")[:7]


def try_the_demo(system, sudo):
    """The commands of the README. Only the first one is given with `sudo`."""
    started = system.type(f"{sudo} make demo")
    assert "all members are running, and port 5000 accepts writes" in started
    assert system.servers() == SERVERS
    ctl = f"{sudo} build/release/pgbatonctl -c {DEMO}/n1.yml"
    assert f"+{revision(system)} on all nodes" in system.type(f"{ctl} check || true")
    system.type(f"{ctl} switchover --force")
    primary = re.search(r"(n\d) .*Leader", system.type("tests/demo.sh status"))[1]
    system.type(f"tests/demo.sh kill {primary}")
    assert system.run("cat /proc/[0-9]*/comm || true").split().count("pgbaton") == 2
    assert "all members are running" in system.type(f"tests/demo.sh start-node {primary}")
    system.type("make demo-stop")
    assert system.servers() == set()
    system.run(f"test ! -e {DEMO}")


def test_the_demo_works_for_a_user_and_for_root_and_leaves_only_what_it_runs(system):
    before = system.started_at_boot()
    try_the_demo(system, sudo="")
    try_the_demo(system, sudo="sudo")

    assert not system.packages() & {"clang", "g++", "pgbouncer", "python3", "debhelper", "npm"}
    assert system.started_at_boot() == before
    assert system.run("pg_lsclusters --no-header") == ""
    system.run("test ! -e /usr/sbin/policy-rc.d")
    assert system.run("grep -r '^create_main_cluster' /etc/postgresql-common || true") == ""
    assert system.type("git status --porcelain") == ""


def test_the_package_is_built_and_installed_and_knows_its_revision(system):
    system.type("make deb")
    assert not system.packages() & {"clang", "postgresql", "haproxy"}
    system.type("sudo apt-get install --yes --no-install-recommends ./build/deb/pgbaton_*.deb")
    version = system.run("dpkg-query -W -f '${Version}' pgbaton").split("-")[0]
    for program in ("pgbaton", "pgbaton-guard", "pgbatonctl"):
        assert system.run(f"{program} --version").split()[-1] == f"{version}+{revision(system)}"


def test_make_smoke_passes_prints_its_report_and_leaves_no_server(system, capsys):
    before = system.started_at_boot()
    said = system.type("make smoke")
    report = said[said.index("```text\nReport of `make smoke`\n"):]
    with capsys.disabled():
        print(f"\n{report}")

    assert report.endswith("\nAll steps have passed.\n```\n")
    assert {"package", "installable", "programs", "start", "failover", "backup", "restore",
            "clean-up"} <= set(re.findall(r"^ok +(\S+)", report, re.MULTILINE))
    assert system.servers() == set()
    assert system.started_at_boot() == before
    assert system.run("pg_lsclusters --no-header; find /var/tmp -name 'pgbaton-smoke-*'") == ""
    assert "pgbaton" not in system.packages()
    assert system.type("git status --porcelain") == ""


def pass_make_check(system, capsys):
    """Returns the steps that have passed, and all that the command has said."""
    system.run(DEVICES)
    assert "sbin" not in system.type("echo $PATH")
    services, megabytes = system.started_at_boot(), system.installed_megabytes()
    begun = time.monotonic()
    said = system.type("make check || echo make check has failed")
    with capsys.disabled():
        print(f"\n{said[said.rfind('sudo is needed'):]}"
              f"make check took {time.monotonic() - begun:.0f} s with the installation of "
              f"{system.installed_megabytes() - megabytes} MB")

    assert re.search(r"\n\d+ passed, 0 failed, \d+ skipped\n$", said), said[-6000:]
    passed = set(re.findall(r"^ok +(\S+):", said, re.MULTILINE))
    assert {"purity", "unit", "sim", "guard-and-store", "drill", "life"} <= passed
    assert "left out" in said
    if system.version == "12":
        assert "fmt-check" in passed and " has version " not in said
    else:
        assert "skipped fmt-check\n    clang-format has version " in said
    assert not system.packages() & {"chromium", "npm", "patroni", "prometheus"}
    assert system.run(f"find /home/{USER} ! -user {USER}") == ""
    assert system.started_at_boot() == services
    assert system.servers() == set()
    return passed, said


def test_make_check_passes_for_a_user_with_sudo_from_a_clone(system, capsys):
    system.type("echo '# A change for the linters.' >>tests/lint/history.py")
    passed, said = pass_make_check(system, capsys)
    assert "sizes" in passed and "there is no git history" not in said
    assert "linters" in passed if system.version == "12" else "mypy has version " in said

    formatted = system.type("make -s fmt || echo make fmt has failed")
    assert ("No file was changed" in formatted) == (system.version != "12"), formatted
    assert system.type("git status --porcelain") == " M tests/lint/history.py\n"


def test_make_check_passes_for_a_user_with_sudo_from_an_archive(system, capsys):
    system.keep_only_an_archive()
    _, said = pass_make_check(system, capsys)
    assert "there is no git history" in said
    assert "clang-tidy" not in system.packages()


def test_make_deps_brings_what_the_tests_import_and_the_linters_and_enables_nothing(system):
    before = system.started_at_boot()
    system.type("make deps")
    assert system.started_at_boot() == before
    system.type("make -j$(nproc)")  # Some tests ask the programs for their commands.
    system.type("python3 -m pytest -q --collect-only tests/e2e tests/jepsen")
    # Without ESLint and tsc: the system has none of this machine's settings for npm.
    system.type("npm --version; python3 -m pytest -q tests/lint/test_linters.py "
                "-k 'a_fault_in_a_new_file and not page.js'")
