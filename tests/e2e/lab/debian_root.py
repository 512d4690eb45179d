"""A Debian server before the quick start, for whole_machine.Machine. It is fetched once.

The machines are offline, so what they install is in the cache of their apt: PostgreSQL, pgBackRest
and PgBouncer of the last point release, and the security updates of PostgreSQL since then. apt sees
those updates once a machine has run SEE_UPDATES.
"""

import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
from typing import NamedTuple

from host import ROOT
from whole_machine import ENTER, bootstrap

CACHE = pathlib.Path(os.environ.get("CHECK_CACHE") or "~/.cache/pgbaton", "debian").expanduser()


class Debian(NamedTuple):
    suite: str
    postgres: int
    libraries: str  # Installed beforehand, so that not each machine has to unpack them.


VERSIONS = {
    "12": Debian("bookworm", 15, "libllvm14,libcurl3-gnutls,libuv1,libmsgpackc2"),
    "13": Debian("trixie", 17, "libllvm19,libcurl3t64-gnutls,libuv1t64,libmsgpack-c2"),
}
SERVER = ("systemd-sysv,dbus,iproute2,procps,sudo,e2fsprogs,perl,locales,openssl,ca-certificates,"
          "tzdata,libjansson4,liblmdb0,libmnl0,libyaml-0-2")

SEE_UPDATES = "cp /etc/apt/security.list /etc/apt/sources.list.d"
FILL_CACHE = """
set -e
fetch="apt-get install --yes --download-only --install-recommends postgresql pgbackrest pgbouncer"
chroot "$1" $fetch
echo "deb {mirror} {suite}-security main" >"$1/etc/apt/sources.list.d/security.list"
chroot "$1" apt-get update --error-on=any
chroot "$1" $fetch
mv "$1/etc/apt/sources.list.d/security.list" "$1/etc/apt"
"""
# The kernel belongs to the machine that runs the tests, and so does that name.
LEAVE_THE_HOST_ALONE = """
chroot "$1" systemctl mask systemd-modules-load.service systemd-sysctl.service
rm "$1/etc/hostname"
"""
COPY_SOURCES = """
tar -c --exclude=./build --exclude=./.git . | tar -x -C "$0"
base/revision.sh >"$0/base/revision.txt"
"""
VARIABLES = "export PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive MAKEFLAGS=\n"
MAKE_DEB = """
apt-get update
apt-get install --yes make
make -C /usr/src/pgbaton deb
"""


def security_mirror():
    found = subprocess.check_output(
        ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian-Security"], text=True)
    assert found, "apt knows no mirror of Debian's security updates: add one to its sources"
    return found.split()[0]


def root(version):
    """The folder with Debian "12" or "13". Remove it to get the packages of today."""
    return root_of(VERSIONS[version])


def root_of(debian):
    folder = CACHE / debian.suite
    CACHE.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not folder.exists():
            new = folder.with_suffix(".new")
            shutil.rmtree(new, ignore_errors=True)
            hook = FILL_CACHE.format(mirror=security_mirror(), suite=debian.suite)
            bootstrap(new, debian.suite, f"--include={SERVER},{debian.libraries}",
                      "--skip=cleanup/apt", f"--customize-hook={hook}{LEAVE_THE_HOST_ALONE}")
            new.rename(folder)
    return folder


def run_above(below, folder, script):
    """Runs the script in the root `below`, with this machine's network.

    That root stays as it is, and the changes go to folder/upper. It may be layers, joined by ":".
    """
    for part in ("upper/etc", "work", "root"):
        (folder / part).mkdir(parents=True, exist_ok=True)
    for name in ("hosts", "resolv.conf"):
        shutil.copy(f"/etc/{name}", folder / "upper/etc")
    done = subprocess.run(
        ["nice", "unshare", "--cgroup", "--mount", "--pid", "--uts", "--fork", "--kill-child",
         "sh", "-ec", ENTER + VARIABLES + script, "build", below, folder, "builder"],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        timeout=3600)
    assert done.returncode == 0, f"this fails in {below}: {script}\n{done.stdout[-6000:]}"


def layer(name, below, recipe, fill):
    """A layer for the root `below`. It is kept until that root or the text `recipe` changes.

    fill(folder) puts its files into folder/upper.
    """
    ages = [(part, os.stat(part).st_mtime_ns) for part in str(below).split(":")]
    kept = CACHE / f"{name}-{hashlib.sha256(repr((ages, recipe)).encode()).hexdigest()[:12]}"
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not kept.exists():
            new = CACHE / f"{name}.new"
            shutil.rmtree(new, ignore_errors=True)
            (new / "upper").mkdir(parents=True)
            fill(new)
            (new / "upper").rename(kept)
            shutil.rmtree(new)
    return kept


def changed_by(name, below, script):
    """The root `below`, with a layer that has what the script has changed."""
    return f"{layer(name, below, script, lambda new: run_above(below, new, script))}:{below}"


def build_package(version, folder):
    """`make deb` of this tree in that Debian, with this machine's network. Returns the package."""
    return build_above(root(version), folder)


def build_above(below, folder):
    sources = folder / "upper/usr/src/pgbaton"
    sources.mkdir(parents=True)
    subprocess.run(["sh", "-ec", COPY_SOURCES, sources], cwd=ROOT, check=True)
    run_above(below, folder, MAKE_DEB)
    [package] = sources.glob("build/deb/pgbaton_*.deb")
    return package
