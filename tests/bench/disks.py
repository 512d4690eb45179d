"""A disk for each node whose speed can be limited, and files that are not in the page cache.

The disk is ext4 on a loop device whose image is in memory. So its speed is that of the limit, and
not that of this machine's disk. A cgroup of version 1 or 2 sets the limit.
"""

import contextlib
import os
import pathlib
import re
import threading
from collections.abc import Iterator

import lab
import net

MEBIBYTES = 512
EVICT_SECONDS = 0.5


def hierarchy() -> pathlib.Path:
    """The top of the cgroups that can limit a disk."""
    for line in pathlib.Path("/proc/self/mounts").read_text().splitlines():
        _, point, kind, options, *_ = line.split()
        top = pathlib.Path(point)
        if kind == "cgroup" and "blkio" in options.split(","):
            return top
        if kind == "cgroup2" and "io" in (top / "cgroup.controllers").read_text().split():
            (top / "cgroup.subtree_control").write_text("+io")
            return top
    raise RuntimeError("no cgroup has the controller io or blkio, so no disk can be made slow")


def sweep() -> None:
    """Removes our cgroups, and those of runs that were killed. They must have no processes."""
    for group in hierarchy().iterdir():
        owner = re.fullmatch(net.PREFIX + r"(\d+)-\d+-disk-\w+", group.name)
        if owner and (int(owner[1]) == os.getpid() or not os.path.exists(f"/proc/{owner[1]}")):
            for folder, _, _ in os.walk(group, topdown=False):  # A guard makes one below its own.
                os.rmdir(folder)


class Disk:
    """Holds the data directory of a node that has not been started. The lab unmounts it."""

    def __init__(self, cluster: lab.Lab, node: lab.Node) -> None:
        image = node.dir / "disk/image"
        image.parent.mkdir()
        net.mount_memory(image.parent, MEBIBYTES + 1)
        net.run("mkfs.ext4", "-q", "-m0", "-b4096", str(image), f"{MEBIBYTES}M")
        net.run("mount", "-o", "loop", str(image), str(node.home))
        lab.own_by_postgres(node.home)
        device = node.home.stat().st_dev
        self.device = f"{os.major(device)}:{os.minor(device)}"
        self.group = hierarchy() / f"{cluster.net.prefix}disk-{node.name}"
        self.group.mkdir()
        join = f'echo $$ >{self.group}/cgroup.procs && exec "$@"'
        node.command = ("sh", "-c", join, "sh", *node.command)

    def limit(self, direction: str, megabytes: float) -> None:
        """The node can "read" or "write" this much in a second. With 0 there is no limit."""
        rate = int(megabytes * 2**20)
        if (self.group / "io.max").exists():
            (self.group / "io.max").write_text(f"{self.device} {direction[0]}bps={rate or 'max'}")
        else:
            file = self.group / f"blkio.throttle.{direction}_bps_device"
            file.write_text(f"{self.device} {rate}")


def evict(path: pathlib.Path) -> None:
    """The next read of the file comes from the disk."""
    with path.open("rb") as file:
        os.fdatasync(file)
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def uncached(path: pathlib.Path) -> Iterator[None]:
    """The file behaves as one that is far larger than the memory, until the end of the block."""
    over = threading.Event()

    def keep_out() -> None:
        while not over.wait(EVICT_SECONDS):
            with contextlib.suppress(FileNotFoundError):  # The node is being cloned anew.
                evict(path)

    evict(path)
    thread = threading.Thread(target=keep_out)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()
