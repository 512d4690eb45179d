"""Virtual machines on the hosts of a Net, and what a hypervisor can do to them.

QEMU runs them in software, so they need nothing of the machine below but root.
"""

import datetime
import hashlib
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import threading
import time

import net
from appliance import command
from install import PACKAGES, ROOT, SUITE, find_package
from whole_machine import Machine, bootstrap

HERE = pathlib.Path(__file__).parent
IMAGE = ROOT / "build/machines/image"
PATIENCE = 900  # Seconds. A rewind copies all WAL, which takes these machines minutes.

# The first step of the quick start, at the speed of this machine. The kernel is only unpacked,
# because its package would make a large initial RAM disk.
INSTALL = """
set -e
cp {package} "$1/tmp"
chroot "$1" sh -ec '
    cd /tmp
    apt-get install --yes --install-recommends ./{package.name}
    {disable}
    apt-get download $(apt-cache depends linux-image-amd64 | sed -n "s/.*Depends: //p")
    dpkg-deb --fsys-tarfile linux-image-*.deb | tar -x --keep-directory-symlink -C /'
"""

# QEMU translates code anew for each address at which it lies, and flushes its caches for the
# mitigations. Without norandmaps and mitigations=off, the machines are much slower.
KERNEL_OPTIONS = (
    "rw console=ttyS0 loglevel=5 systemd.show_status=no net.ifnames=0 norandmaps mitigations=off "
    "init_on_alloc=0 audit=0 cryptomgr.notests no_timer_check tsc=reliable 8250.nr_uarts=1 "
    "modprobe.blacklist=ata_piix,ata_generic,floppy,psmouse,pcspkr,i2c_piix4,qemu_fw_cfg,cfg80211,"
    "serio_raw,aesni_intel,sha1_ssse3,sha256_ssse3,sha512_ssse3,ghash_clmulni_intel,"
    "crc32_pclmul,crct10dif_pclmul")
# QEMU spends much of its time in the table of the code that it has translated.
HUGE_PAGES = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}


def make_image():
    """Made once for each package, and again if its recipe changes."""
    package = find_package(PACKAGES)
    disable = command("systemctl disable").replace(" --now", "")  # Nothing runs yet.
    hook = INSTALL.format(package=package, disable=disable)
    recipe = package.read_bytes() + hook.encode() + (HERE / "image.sh").read_bytes()
    digest, made_of = hashlib.sha256(recipe).hexdigest(), IMAGE / "made-of"
    if not made_of.exists() or made_of.read_text() != digest:
        subprocess.run(["rm", "-rf", "--one-file-system", IMAGE], check=True)
        IMAGE.mkdir(parents=True)
        bootstrap(IMAGE / "root", SUITE, "--quiet", f"--customize-hook={hook}",
                  "--include=systemd-sysv,dbus,udev,kmod,iproute2,procps")
        subprocess.run([HERE / "image.sh", IMAGE / "root", IMAGE], check=True)
        shutil.rmtree(IMAGE / "root")
        made_of.write_text(digest)


class VirtualMachine(Machine):
    """Takes the place and the address of host `name` of `network`. It is off at first.

    Its disk and its console are in `folder`, and it has the folder `shared` at /srv/backup.
    """

    poll_seconds = 2  # Each answer takes the processor from the daemon.

    def __init__(self, network, name, folder, shared):
        self.net, self.name, self.shared = network, name, shared
        self.disk, self.console = folder / f"{name}.qcow2", folder / f"{name}.log"
        self.process = self.monitor = self.reader = None
        self._events = []
        net.run("qemu-img", "create", "-f", "qcow2", "-b", f"{IMAGE}/disk", "-F", "raw",
                str(self.disk))
        for words in ("address flush dev eth0", "link add br0 up type bridge",
                      "tuntap add tap0 mode tap", "link set tap0 master br0 up",
                      "link set eth0 master br0"):
            net.run("ip", "-n", network.prefix + name, *words.split())

    def is_on(self):
        return self.process is not None and self.process.poll() is None

    def switch_on(self, *more_options):
        self.stop()
        ours, theirs = socket.socketpair()
        options = f"""
            -accel tcg -cpu Westmere -m 768 -nodefaults -display none -serial stdio
            -chardev socket,id=monitor,fd={theirs.fileno()} -mon monitor,mode=control
            -device i6300esb -action watchdog=reset -device virtio-rng-pci
            -netdev tap,id=net,ifname=tap0,script=no,downscript=no
            -device virtio-net-pci,netdev=net,romfile=,mac=52:54:00:00:00:0{self.name[1:]}"""
        # Whatever the machine has flushed outlives QEMU, even with cache=unsafe.
        files = ["-drive", f"file={self.disk},id=disk,if=virtio,cache=unsafe",
                 "-virtfs", f"local,path={self.shared},mount_tag=backup,security_model=passthrough",
                 "-kernel", IMAGE / "vmlinuz", "-initrd", IMAGE / "initrd"]
        with ours, theirs, self.net.inside(self.name):
            self.process = subprocess.Popen(
                ["qemu-system-x86_64", *options.split(), *files, *more_options,
                 "-append", f"{KERNEL_OPTIONS} systemd.hostname={self.name}"],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                env=os.environ | HUGE_PAGES, pass_fds=[theirs.fileno()], errors="replace")
            ours.settimeout(PATIENCE)
            self.monitor = ours.makefile("rw")
        self.reader = threading.Thread(target=self._keep_console, daemon=True)
        self.reader.start()
        self.order("qmp_capabilities")

    def _keep_console(self):
        """With our time, because the clocks of the machines stop and jump."""
        with self.process.stdout as lines, self.console.open("a", buffering=1) as log:
            for line in filter(str.strip, lines):
                log.write(f"{datetime.datetime.now().time().isoformat('milliseconds')} {line}")

    def stop(self):
        """Pulls the plug."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.reader.join()
            self.monitor.close()
            self.process = None

    # --- The hypervisor ---

    def order(self, name, **arguments):
        """A command of QEMU's protocol, QMP."""
        print(json.dumps({"execute": name, "arguments": arguments}), file=self.monitor, flush=True)
        for answer in map(json.loads, self.monitor):
            assert "error" not in answer, f"{self.name}: {name}: {answer}"
            if "return" in answer:
                return answer["return"]
            self._events.append(answer.get("event"))
        raise AssertionError(f"{self.name}: QEMU has ended")

    def count(self, event):
        """How often QEMU has told of it, such as of RESET or WATCHDOG."""
        self.order("query-status")
        return self._events.count(event)

    def take_snapshot(self):
        """Of the memory and the disk."""
        said = self.order("human-monitor-command", **{"command-line": "savevm snapshot"})
        assert said == "", f"{self.name}: {said}"

    def return_to_snapshot(self):
        """In a new QEMU, because the old one would not let the machine's clock go back."""
        self.switch_on("-loadvm", "snapshot")

    def limit_disk(self, bytes_per_second):
        """At one byte a second the disk hangs, and 0 lifts the limit."""
        others = dict.fromkeys(("bps_rd", "bps_wr", "iops", "iops_rd", "iops_wr"), 0)
        self.order("block_set_io_throttle", device="disk", bps=bytes_per_second, **others)

    def journal(self):
        return self.console.read_text()

    def set_clock(self):
        """As the agent of a hypervisor does after a pause."""
        self.run("date", "--set", f"@{time.time():.3f}")

    # --- Inside ---

    def popen(self, *words, stdin=None):
        remote = [sys.executable, "-IS", HERE / "remote.py", self.net.addresses[self.name]]
        with self.net.inside("client"):
            return subprocess.Popen([*remote, *words], stdin=stdin or subprocess.DEVNULL, text=True,
                                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def wait_until_booted(self):
        self.wait_for(lambda: self.has("/run/systemd"), PATIENCE, "shell")
        self.run("systemctl", "is-system-running", "--wait")
