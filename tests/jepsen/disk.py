"""A volume that loses in a power cut what was not synced: ext4 on a loop device."""

import fcntl
import os
import pathlib
import struct
import time

import net
from lab import PATIENCE, POLL_SECONDS

EXT4_IOC_SHUTDOWN = 0x8004587D
NOLOGFLUSH = 2  # Neither data nor the journal are written any more.


class Disk:
    """Takes the place of an empty folder. Both paths are in a folder of net.make_dir()."""

    def __init__(self, folder, image, mebibytes):
        self.folder = folder
        self.image = image
        owner = folder.stat()
        options = f"root_owner={owner.st_uid}:{owner.st_gid}"
        net.run("mkfs.ext4", "-q", "-m0", "-b4096", "-E", options, str(image), f"{mebibytes}M")
        self.mount()

    def mount(self):
        net.run("mount", "-o", "loop", str(self.image), str(self.folder))

    def is_on(self, device):
        file = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
        try:
            return file.read_text().strip() == str(self.image)
        except OSError:
            return False

    def lose_power(self):
        """No process may use the volume. It comes back with what had reached the device."""
        fd = os.open(self.folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            device = os.fstat(fd).st_dev
            if not self.is_on(device):  # The call would stop a file system of this machine.
                raise RuntimeError(f"{self.folder} is not on {self.image}")
            fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack("I", NOLOGFLUSH))
        finally:
            os.close(fd)
        net.run("umount", "--lazy", str(self.folder))
        self.folder.rmdir()  # This removes the copies of the mount that `ip netns exec` has made.
        self.folder.mkdir()
        end = time.monotonic() + PATIENCE
        while self.is_on(device):
            assert time.monotonic() < end, f"{self.image} is still in use"
            time.sleep(POLL_SECONDS)
        self.mount()
