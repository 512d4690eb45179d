"""deploy/ansible/update.yml, on three machines with systemd and apt that really reboot.

The updates come from a folder on the shared volume: Debian's package of PostgreSQL with a higher
number, and a package with a file that is named as a kernel.
"""

import contextlib
import json
import pathlib
import shutil
import subprocess
import tempfile

import pytest

import net
import one_server
import shipped
from controller import Controller
from empty_machine import read_code
from host import BUILD
from waiting import wait_for
from whole_machine import Machine, bootstrap

ROOT = pathlib.Path(__file__).parents[3]
NAMES = ("n1", "n2", "n3")
PROGRAMS = ("pgbaton", "pgbaton-guard", "pgbatonctl")
PACKAGES = ("systemd-sysv,dbus,procps,python3-apt,postgresql-15,pgbackrest,libcurl3-gnutls,libuv1,"
            "libmsgpackc2,libjansson4,liblmdb0,libmnl0,libyaml-0-2")

# The machines share a kernel, but Ansible and the daemon tell one boot from the next by its ID.
BOOT_ID = """[Unit]
Before=pgbaton.service
[Service]
Type=oneshot
ExecStart=sh -ec 'cd /proc/sys/kernel/random; cat uuid >/run/id; mount --bind /run/id boot_id'
[Install]
WantedBy=multi-user.target
"""

PREPARE = """
pg_dropcluster 15 main
systemctl disable postgresql apt-daily.timer apt-daily-upgrade.timer
cat >/etc/systemd/system/boot-id.service
systemctl enable boot-id
echo 'deb [trusted=yes] file:/srv/backup/updates ./' >/etc/apt/sources.list
find /var/lib/apt/lists -type f -delete
"""

pytestmark = [pytest.mark.rotates, pytest.mark.skipif(
    not (shutil.which("mmdebstrap") and shutil.which("ansible-playbook")),
    reason="this needs mmdebstrap and Ansible, which `make e2e-install` installs")]


def debian():
    """Made once. Remove the folder to get the packages of today."""
    folder = ROOT / "build/debian/patch-day"
    if not folder.exists():
        new = folder.with_suffix(".new")
        shutil.rmtree(new, ignore_errors=True)
        new.parent.mkdir(parents=True, exist_ok=True)
        bootstrap(new, "bookworm", f"--include={PACKAGES}",
                  '--customize-hook=chroot "$1" apt-get download postgresql-15')
        subprocess.run(["chroot", new, "sh", "-ec", PREPARE], input=BOOT_ID, text=True, check=True)
        new.rename(folder)
    return folder


class Site:
    """The machines, their source of updates, and Ansible."""

    def __init__(self, folder):
        self.folder, self.net = folder, net.Net(NAMES)
        self.updates = folder / "backup/updates"
        self.updates.mkdir(parents=True)
        self.machines, self.reboots = {}, []
        for place, files in (
                ("usr/local/bin", [BUILD / name for name in PROGRAMS]),
                ("usr/lib/systemd/system", [ROOT / "conf/pgbaton.service"])):
            (folder / "ours" / place).mkdir(parents=True)
            for file in files:
                shutil.copy(file, folder / "ours" / place)
        (folder / "ours/usr/bin").mkdir()
        (folder / "ours/usr/bin/pgbatonctl").symlink_to("/usr/local/bin/pgbatonctl")
        self.layers = dict.fromkeys(NAMES, f"{folder}/ours:{debian()}")
        self.ansible = Controller(folder, sign_of_life="/run/id")
        self.ansible.hosts.update(dict.fromkeys(NAMES))
        for name in [name for name in self.ansible.variables if name.startswith("pgbaton_")]:
            del self.ansible.variables[name]

    def boot(self, name):
        """What the machine has written in earlier boots lies below what it writes now."""
        disk = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        self.machines[name] = Machine(
            self.net, name, self.layers[name], disk, self.folder / "backup")
        self.layers[name] = f"{disk}/upper:{self.layers[name]}"
        self.ansible.connect(self.machines[name])

    def switch_off(self, name):
        self.ansible.disconnect(name)
        self.machines.pop(name).stop()

    def close(self):
        for name in list(self.machines):
            self.switch_off(name)
        self.net.close()

    def publish(self, tree):
        net.run("dpkg-deb", "-Znone", "--build", str(tree), str(self.updates / f"{tree.name}.deb"))
        (self.updates / "Packages").write_bytes(
            subprocess.check_output(["dpkg-scanpackages", "."], cwd=self.updates))
        shutil.rmtree(tree)

    def publish_kernel(self, version):
        """Version 0 has no file, and stands for the kernel that runs."""
        tree = self.folder / "kernel"
        for place in ("DEBIAN", "boot"):
            (tree / place).mkdir(parents=True)
        (tree / "DEBIAN/control").write_text(
            f"Package: kernel\nVersion: {version}\nArchitecture: all\n"
            "Maintainer: -\nDescription: -\n")
        if version > 0:
            (tree / f"boot/vmlinuz-{version}").touch()
        self.publish(tree)

    def publish_postgresql(self):
        tree = self.folder / "postgresql"
        [package] = debian().glob("postgresql-15_*.deb")
        net.run("dpkg-deb", "--raw-extract", str(package), str(tree))
        net.run("sed", "-i", "/^Version:/s/$/+new/", str(tree / "DEBIAN/control"))
        self.publish(tree)

    def play(self, *more, status=0, stays_off=None):
        """Runs the command of the manual, and boots each machine that goes down meanwhile."""
        self.reboots = []
        return self.ansible.play("update.yml", *more, status=status,
                                 meanwhile=lambda: self._answer_reboots(stays_off))

    def _answer_reboots(self, stays_off):
        for name, machine in list(self.machines.items()):
            if machine.process.poll() is not None:
                self.reboots.append(name)
                self.switch_off(name)
                if name != stays_off:
                    self.boot(name)

    def ask(self, command):
        machine = next(iter(self.machines.values()))
        return json.loads(machine.run("pgbatonctl", command, "--format", "json"))

    def with_role(self, role):
        return sorted(row["Member"] for row in self.ask("list") if row["Role"] == role)

    def wait_until_whole(self):
        """Returns the replicas, and then the primary."""
        wait_for(lambda: len(self.with_role("Quorum Standby")) == 2, "two replicas")
        return self.with_role("Quorum Standby") + self.with_role("Leader")

    def sql(self, name, text, database="shop"):
        return self.machines[name].run(
            *one_server.AS_POSTGRES, *one_server.PSQL, database, typed=text)

    def starts(self):
        return {self.sql(name, "SELECT pg_postmaster_start_time()") for name in self.machines}

    def version(self, name, package):
        return self.machines[name].run("dpkg-query", "--show", package).split()[1]

    @contextlib.contextmanager
    def changes_of_primary(self, count):
        """A client writes meanwhile. Only a change may end its session, and it loses no row."""
        before = len(self.ask("history"))
        with one_server.writing(self.net, f"host={shipped.VIP}") as written:
            yield
        assert len(self.ask("history")) == before + count
        assert written and written.count("broken") <= count
        [primary] = self.with_role("Leader")
        assert set(written) - {"broken"} <= set(self.sql(primary, "TABLE orders").split())


@pytest.fixture(name="site", scope="module")
def make_site(tmp_path_factory):
    with contextlib.closing(Site(tmp_path_factory.mktemp("site"))) as site:
        site.publish_kernel(0)
        for name in NAMES:
            site.boot(name)
            site.machines[name].run("dpkg", "--install", "/srv/backup/updates/kernel.deb")
        first, *others = site.machines.values()
        first.run("chown", "postgres:", "/srv/backup")
        # `--tune` would give each node the memory of the whole machine.
        words = [word for word in shipped.setup_command() if word != "--tune"]
        setup = first.popen(*words, "--ttl", "20")
        code = read_code(setup)
        for machine in others:
            machine.run("pgbatonctl", "join", site.net.addresses["n1"], typed=f"{code}\n")
        one_server.finish(setup)
        wait_for(lambda: "Leader" in first.run("pgbatonctl", "list", ok=None), "primary")
        site.sql(site.wait_until_whole()[-1], """
            CREATE ROLE app LOGIN PASSWORD 'old'; CREATE DATABASE shop OWNER app;
            \\c shop
            SET ROLE app; CREATE TABLE orders (id serial);""", "postgres")
        yield site


def test_a_new_kernel_reboots_the_replicas_first_and_changes_the_primary_once(site):
    order = site.wait_until_whole()
    site.publish_kernel(1)
    with site.changes_of_primary(1):
        site.play()
    assert site.reboots == order
    assert [site.version(name, "kernel") for name in NAMES] == ["1"] * 3


def test_a_new_postgresql_is_restarted_without_a_reboot(site):
    before = site.starts()
    site.publish_postgresql()
    with site.changes_of_primary(1):
        site.play("-e", "pgbaton_defer_seconds=60")
    assert not site.reboots and not before & site.starts()
    assert all(site.version(name, "postgresql-15").endswith("+new") for name in NAMES)


def test_a_second_run_a_check_and_a_wrong_variable_restart_nothing(site):
    before = site.starts()
    with site.changes_of_primary(0):
        assert site.play().count("changed=0") == 3
        assert site.play("--check", "-e", "pgbaton_reboot=always").count("needs: reboot") == 3
        assert "if_needed" in site.play("-e", "pgbaton_reboot=yes", status=2)
    assert not site.reboots and site.starts() == before


def test_the_play_leaves_a_primary_alone_that_builds_an_index_for_too_long(site):
    primary = site.wait_until_whole()[-1]
    assert "whole" in site.play("-e", "pgbaton_defer_seconds=1h", status=2)
    site.sql(primary, """
        CREATE TABLE slow AS SELECT 600 AS seconds;
        CREATE FUNCTION slowly(int) RETURNS text IMMUTABLE AS 'SELECT pg_sleep($1)::text'
        LANGUAGE sql""")
    build = site.machines[primary].popen(
        *one_server.AS_POSTGRES, *one_server.PSQL, "shop",
        "-c", "CREATE INDEX CONCURRENTLY ON slow (slowly(seconds))")
    try:
        wait_for(lambda: "long-running work on" in site.machines[primary].run(
            "pgbatonctl", "ok-to-stop", ok=None), "the build")
        with site.changes_of_primary(0):
            said = site.play("-e", "pgbaton_defer_seconds=1", "-e", "pgbaton_reboot=always",
                             "--limit", primary, status=2)
        assert "CREATE INDEX CONCURRENTLY of the role" in said and not site.reboots
    finally:
        site.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_progress_create_index")
        build.communicate()


def test_the_play_ends_at_a_node_that_does_not_come_back(site):
    first, *others = site.wait_until_whole()
    site.publish_kernel(2)
    with site.changes_of_primary(0):
        said = site.play("-e", "pgbaton_wait_seconds=30", status=2, stays_off=first)
        assert f"The update has stopped at {first}" in said and site.reboots == [first]
        said = site.play("-e", "pgbaton_wait_seconds=2", "--limit", f"!{first}", status=2)
        assert "majority" in said and not site.reboots
    assert all(site.version(name, "kernel") != "2" for name in others)

    site.boot(first)
    with site.changes_of_primary(1):
        site.play()
    assert site.reboots == others
