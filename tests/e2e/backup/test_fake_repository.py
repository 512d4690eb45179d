"""The fake repository of tests/years does what the real pgBackRest does."""

import calendar
import json
import os
import pathlib
import re
import shutil
import subprocess
import time

import pytest

import net
from host import BUILD, POSTGRES_PROGRAMS

AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "--"]
KEEP_ALL = "--repo1-retention-full=9999999"
ARCHIVED = r"[0-9A-F]{24}(?=-)|[0-9A-F]{8}\.history"


class Pair:
    """A small PostgreSQL with the real pgBackRest, and the fake beside it."""

    def __init__(self, folder, fake):
        self.folder = folder
        self.data = folder / "data"
        self.fake = fake
        self.database = 0
        self.pushed = set()
        self.labels = []
        self.program = ["pgbackrest", f"--config={folder}/conf", "--stanza=s"]
        (folder / "conf").write_text(
            f"[global]\nrepo1-path={folder}/repo\nlock-path={folder}/lock\nlog-level-file=off\n"
            "compress-type=none\nstart-fast=y\n"
            f"[s]\npg1-path={self.data}\npg1-socket-path={folder}\n")

    def run(self, *words, check=True):
        return subprocess.run([*AS_POSTGRES, *words], cwd=self.folder, check=check, text=True,
                              capture_output=True, timeout=300, env={**os.environ, "TZ": "UTC"})

    def pg_ctl(self, *words, check=True):
        self.run(POSTGRES_PROGRAMS / "pg_ctl", "-D", self.data, "-l", "log", *words, check=check)

    def new_database(self):
        """To pgBackRest a new system identifier is the same as a major upgrade."""
        if self.database:
            self.pg_ctl("stop", "-m", "immediate")
            shutil.rmtree(self.data)
        self.database += 1
        self.run(POSTGRES_PROGRAMS / "initdb", "-N", "-A", "trust", "--wal-segsize=1", self.data)
        (self.data / "postgresql.auto.conf").write_text(
            f"listen_addresses=''\nunix_socket_directories='{self.folder}'\nfsync=off\n"
            f"autovacuum=off\narchive_mode=on\n"
            f"archive_command='{' '.join(self.program)} archive-push %p'\n")
        self.pg_ctl("start")

    def new_timeline(self):
        self.pg_ctl("stop")
        self.run("touch", self.data / "standby.signal")
        self.pg_ctl("start")
        self.pg_ctl("promote")

    def archive(self):
        top = self.folder / "repo/archive/s"
        return {f"{path.relative_to(top).parts[0].split('-')[1]}/{found[0]}"
                for path in top.glob("*-*/**/*") if (found := re.match(ARCHIVED, path.name))}

    def say(self, line):
        print(line, file=self.fake.stdin, flush=True)

    def say_server(self, seconds, segment="0" * 24):
        lsn = int(segment[8:16], 16) << 32 | int(segment[16:], 16) << 20
        self.say(f"server {seconds} {self.database} {int(segment[:8], 16)} {lsn}")

    def call_fake(self, words, made, archive):
        """It learns only what the clock and PostgreSQL have decided."""
        for name in sorted(archive - self.pushed):
            self.say(f"push {name.split('/')[1]}")
        self.pushed |= archive
        self.say_server(int(time.time()))
        if made:
            begun = calendar.timegm(time.strptime(made["label"][-16:-1], "%Y%m%d-%H%M%S"))
            self.say_server(begun, made["archive"]["start"])
        self.say(f"begin pgbackrest {words}")
        if made:
            self.say_server(made["timestamp"]["stop"], made["archive"]["stop"])
        self.say("end")
        status, *files = self.fake.stdout.readline().split()
        return int(status), set(files), self.fake.stdout.readline()

    def both(self, words, compare=None):
        """Both must end alike, and hold the same. `compare` finds what both must print."""
        real = self.run(*self.program, *words.split(), check=False)
        backups = json.loads(self.run(*self.program, "--output=json", "info").stdout)[0]["backup"]
        made = next((each for each in backups if each["label"] not in self.labels), None)
        self.labels = [each["label"] for each in backups]
        archive = self.archive()
        status, files, output = self.call_fake(words, made, archive)
        assert status == real.returncode, (words, real.stdout, real.stderr)
        assert files == archive | {
            f"{each['label']}<{each['prior'] or ''}"
            f"@{each.get('annotation', {}).get('pgbaton-verified', 0)}" for each in backups}, words
        if compare:
            wanted = set(re.findall(compare, real.stdout))
            assert wanted and set(re.findall(compare, output)) == wanted

    def back_up(self, kind, options="--no-expire-auto --repo1-retention-full=1"):
        self.both(f"--type={kind} {options} backup")
        return self.labels[-1]

    def damage(self, label):
        file = self.folder / "repo/backup/s" / label / "pg_data/base/1/1255"
        file.write_bytes(b"x" * file.stat().st_size)
        self.say(f"damage {label}")


@pytest.fixture
def pair():
    folder = pathlib.Path(net.make_dir())
    shutil.chown(folder, "postgres")
    with subprocess.Popen([BUILD / "pgbaton-years", "--script"], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as fake:
        made = Pair(folder, fake)
        yield made
        made.pg_ctl("stop", "-m", "immediate", check=False)
    net.remove_dir(folder)


def test_the_fake_and_pgbackrest_agree_after_each_call(pair):
    pair.new_database()
    archive = f"archive/s/{(pair.data / 'PG_VERSION').read_text().strip()}-1"
    pair.both("backup")
    pair.both("stanza-create")
    first = pair.back_up("diff")
    pair.both(f"{KEEP_ALL} --set={first} expire")
    pair.back_up("diff")
    pair.back_up("incr")
    pair.both(f"--set={first} --annotation=pgbaton-verified=17 annotate")
    pair.both("--repo1-retention-full=2 expire")

    pair.new_timeline()
    second = pair.back_up("full")
    pair.new_timeline()
    pair.back_up("full")
    pair.damage(first)
    pair.both("--output=text --verbose verify", compare=r"backup: \S+ status: \w+")
    pair.both(f"--recurse --output=json repo-ls {archive}", compare=ARCHIVED)
    pair.both(f"repo-get {archive}/00000002.history")
    pair.both("--repo1-retention-full-type=time --repo1-retention-full=1 expire")
    pair.both(f"{KEEP_ALL} --set={second} expire")
    pair.both(f"--set={second} --annotation=pgbaton-verified=18 annotate")
    pair.both("--repo1-retention-full=2 --repo1-retention-archive-type=full "
              "--repo1-retention-archive=1 expire")
    pair.both(f"repo-get {archive}/00000002.history")
    pair.both(f"{KEEP_ALL} --repo1-retention-diff=1 expire")

    pair.new_database()
    pair.both("backup")
    pair.both("stanza-create")
    pair.both("stanza-upgrade")
    pair.back_up("diff", "--repo1-retention-full=2")
    pair.both("--repo1-retention-full=1 expire")
    assert len(pair.labels) == 1
