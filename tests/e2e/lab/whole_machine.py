"""Whole machines: a Debian of its own on each host of a Net, with systemd as its first process."""

import contextlib
import os
import pathlib
import subprocess

from waiting import wait_for

MIRROR = pathlib.Path(__file__).resolve().parents[2] / "portable/mirror.sh"

# The packages that the tests install are in the cache of apt, because the machines are offline.
FILL_CACHE = """
mkdir "$1/packages"
cp {package} "$1/packages"
chroot "$1" apt-get install --yes --download-only --install-recommends \\
    /packages/{package.name} {more}
"""

# pivot_root leaves the old root in /mnt, and the machine gets rid of it.
ENTER = """
mount --make-rprivate /
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$2/root"
cd "$2/root"
mount -t proc proc proc
mount -t sysfs sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs tmpfs run
mount -t tmpfs tmpfs dev -o mode=755
for device in null zero full random urandom tty; do
    touch "dev/$device"
    mount --bind "/dev/$device" "dev/$device"
done
mkdir dev/pts dev/shm
mount -t devpts devpts dev/pts -o newinstance,ptmxmode=0666,mode=620,gid=5
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
[ -z "${4:-}" ] || { mkdir -p srv/backup && mount --bind "$4" srv/backup; }
hostname "$3"
pivot_root . mnt
umount --lazy mnt
"""
BOOT = ENTER + "exec env -i container=test PATH=/usr/sbin:/usr/bin:/sbin:/bin /sbin/init\n"

# The machines share a kernel, but Ansible and the daemon tell one boot from the next by its ID.
BOOT_ID = """[Unit]
Before=pgbaton.service
[Service]
Type=oneshot
ExecStart=sh -ec 'cd /proc/sys/kernel/random; cat uuid >/run/id; mount --bind /run/id boot_id'
[Install]
WantedBy=multi-user.target
"""


def bootstrap(folder, suite, *options):
    """The smallest Debian, in `folder`. The options are those of mmdebstrap."""
    mirror = subprocess.check_output([MIRROR], text=True).strip()
    subprocess.run(["nice", "mmdebstrap", "--variant=minbase", "--dpkgopt=force-unsafe-io",
                    *options, suite, folder, mirror], check=True, timeout=900)


def make_debian(folder, suite, package, more):
    """A small Debian in `folder`, and in its cache what it needs to install the package.

    It gets no security updates: pg_upgrade refuses to go from a PostgreSQL of today to a newer
    major version of last month.
    """
    hook = FILL_CACHE.format(package=package, more=more)
    bootstrap(folder, suite, "--include=systemd-sysv,dbus,iproute2,procps", "--skip=cleanup/apt",
              f"--customize-hook={hook}")


def control_groups():
    """Where this machine has its cgroup2."""
    mounts = [line.split() for line in open("/proc/self/mounts")]
    return pathlib.Path([point for _, point, kind, *_ in mounts if kind == "cgroup2"][0])


class Machine:
    """Runs on host `name` of `net`, until stop(). What it writes goes to `folder`.

    It has the folder `shared` at /srv/backup, as a server has a volume of NFS.
    A later machine with the same `folder` is the next boot of this one.
    """

    poll_seconds = 0.05

    def __init__(self, net, name, debian, folder, shared=""):
        self.name = name
        self.group = control_groups() / f"{net.prefix}{name}"
        self.group.mkdir()
        for part in ("upper", "work", "root"):
            (folder / part).mkdir(parents=True, exist_ok=True)
        join = f"echo $$ >{self.group}/cgroup.procs; exec \"$@\""
        unshare = ["unshare", "--cgroup", "--mount", "--pid", "--uts", "--ipc", "--fork",
                   "--kill-child"]
        boot = ["sh", "-ec", BOOT, "boot", debian, folder, name, shared]
        self.process = net.popen(
            name, ["sh", "-ec", join, "join", *unshare, *boot], stdin=subprocess.DEVNULL)
        self.init = None
        self.wait_for(self._has_booted, 300, "systemd")

    def _has_booted(self):
        pid = self.process.pid
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        self.init = children[0] if children else None
        state = children and self.run("systemctl", "is-system-running", "--wait", ok=None).strip()
        return state == "running"

    def popen(self, *command, **options):
        """Starts a command inside."""
        clean = ["env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
                 "DEBIAN_FRONTEND=noninteractive"]
        return subprocess.Popen(
            ["nsenter", "--target", self.init, "--all", "--", *clean, *command],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)

    def run(self, *command, ok=0, typed=None):
        """Runs a command inside and returns its output. `ok` is the expected status; None: any."""
        with self.popen(*command, stdin=subprocess.PIPE if typed else None) as process:
            try:
                said, _ = process.communicate(typed, timeout=900)
            except subprocess.TimeoutExpired:
                process.kill()
                raise
        assert ok is None or process.returncode == ok, f"{self.name}: {command}: {said}"
        return said

    def has(self, path):
        return self.run("ls", "-d", path, ok=None).strip() == path

    def service(self, key, unit="pgbaton"):
        """A property of the service, such as MainPID."""
        return self.run("systemctl", "show", "--value", "--property", key, unit).strip()

    def wait_for(self, condition, seconds, what):
        wait_for(condition, f"{what} on {self.name}", seconds, poll_seconds=self.poll_seconds)

    def stop(self):
        """Like a power cut."""
        self.process.kill()
        self.process.wait()
        with contextlib.suppress(FileNotFoundError):
            (self.group / "cgroup.kill").write_text("1")
        self.wait_for(self._group_is_removed, 20, "end")

    def _group_is_removed(self):
        for folder, _, _ in os.walk(self.group, topdown=False):
            with contextlib.suppress(OSError):
                os.rmdir(folder)
        return not self.group.exists()
