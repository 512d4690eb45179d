"""Network namespaces for a lab: hosts on one switch, and links that can be cut.

Everything lives in namespaces named after the process that made them, so that a run that
crashed leaves nothing behind for good: sweep() removes what belongs to processes that are gone.
Needs root.
"""

import atexit
import contextlib
import ctypes
import fcntl
import functools
import itertools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import weakref

PREFIX = "pgb"
SUBNET = "10.77.0."
SWITCH = "switch"
CLONE_NEWIPC, CLONE_NEWNET = 0x08000000, 0x40000000
PR_SET_CHILD_SUBREAPER = 36
PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_DETACH = 0x4206, 0x4207, 17
WAIT_FOR_THREADS = 0x40000000  # __WALL
REPEAT_SECONDS = 0.25
QUICK_VOLUME = pathlib.Path(__file__).resolve().parents[2] / "quick-volume.sh"

uses_real_disk = True  # Measurements and long runs need it. conftest.py spares the other tests.

_libc = ctypes.CDLL(None, use_errno=True)
_libc.ptrace.argtypes = [ctypes.c_long, ctypes.c_long, ctypes.c_void_p, ctypes.c_void_p]
_libc.ptrace.restype = ctypes.c_long
_numbers = itertools.count(1)
_children = weakref.WeakValueDictionary()  # Each Popen with a session of its own, by pid.
_starting = []  # One item for each of them whose pid we do not know yet.


def run(*command):
    """Runs a command that must succeed, and returns what it printed."""
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: {done.stderr.strip()}")
    return done.stdout


def _call(name, *arguments):
    """Calls a function of the C library that must succeed."""
    if getattr(_libc, name)(*arguments) == -1:
        number = ctypes.get_errno()
        raise OSError(number, f"{name}: {os.strerror(number)}")


def _enter(fd):
    _call("setns", fd, CLONE_NEWNET)


def _names():
    # "name" or "name (id: 3)" on each line.
    return [line.split()[0] for line in run("ip", "netns", "list").splitlines() if line.split()]


def _pids(name):
    return [int(pid) for pid in run("ip", "netns", "pids", name).split()]


def adopt_orphans():
    """Makes us the init of what daemons leave behind, until we end: it is reaped when it dies.

    PostgreSQL takes a zombie for the living owner of its lock file, and init can be slow.
    """
    _call("prctl", PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    signal.signal(signal.SIGCHLD, lambda *_: _reap_orphans())
    _repeat_missed_signals()


@functools.cache
def _repeat_missed_signals():
    """Python runs a handler only in the main thread, and only when that thread is awake.

    A signal that comes just before the thread goes to sleep does not wake it. If it then waits for
    a command that waits for the end of this orphan, as `systemctl stop` does, both wait for ever.
    """
    heard, told = os.pipe()
    os.set_blocking(told, False)
    signal.set_wakeup_fd(told, warn_on_full_buffer=False)

    def repeat():
        while os.read(heard, 4096):
            time.sleep(REPEAT_SECONDS)
            if any(_dead_orphans()):
                signal.pthread_kill(threading.main_thread().ident, signal.SIGCHLD)

    threading.Thread(target=repeat, name="missed signals", daemon=True).start()


@functools.cache
def _own_segments():
    """Gives us System V shared memory of our own, which the kernel removes when we end.

    A postmaster that is killed leaves its segment behind, and a machine has room for only 4,096.
    """
    _call("unshare", CLONE_NEWIPC)


def _memory_files(pid):
    """The files of PostgreSQL in /dev/shm that the process uses. A kill leaves them behind."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        with open(f"/proc/{pid}/maps", "rb") as maps:
            return re.findall(rb"/dev/shm/PostgreSQL\.\d+$", maps.read(), re.MULTILINE)
    return []


def popen_in_session(command, **options):
    """A Popen with a session of its own. We do not take it for an orphan, even if it ends at once.

    Otherwise we would reap it, and Popen would say that its exit status was 0.
    """
    _starting.append(command)
    try:
        process = subprocess.Popen(command, start_new_session=True, **options)
        _children[process.pid] = process
        return process
    finally:
        _starting.remove(command)
        signal.raise_signal(signal.SIGCHLD)  # For the orphans that have died meanwhile.


def _is_popens(pid):
    """Once Popen has reaped its process, the kernel may give the number to another one."""
    process = _children.get(pid)
    return process is not None and process.returncode is None


def _dead_orphans():
    return filter(_is_dead_orphan, map(int, filter(str.isdigit, os.listdir("/proc"))))


def _reap_orphans():
    for pid in _dead_orphans():
        with contextlib.suppress(ChildProcessError):
            os.waitpid(pid, os.WNOHANG)


def _is_dead_orphan(pid):
    """Our own children are Popen's to reap: those in our session, and popen_in_session()."""
    try:
        is_dead = os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is not None
        return is_dead and not _starting and not _is_popens(pid) and os.getsid(pid) != os.getsid(0)
    except (ChildProcessError, ProcessLookupError):
        return False


def _is_left(pid):
    """Is the process there, even as a zombie? Our own children are not reaped here."""
    return not _is_popens(pid) and os.path.exists(f"/proc/{pid}")


def _signal_all(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def kill_all(name, spare=(), deadline=60):
    """SIGKILL to every process in the namespace until none is left. None sees another one end."""
    end = time.monotonic() + deadline
    killed, files = set(), set()
    while (left := set(_pids(name)) - set(spare)) or any(map(_is_left, killed)):
        if time.monotonic() > end:
            raise TimeoutError(f"processes {left or killed} in {name} do not go away")
        _signal_all(left, signal.SIGSTOP)
        files.update(*map(_memory_files, left))
        _signal_all(left, signal.SIGKILL)
        killed |= left
        time.sleep(0.005)
    for path in files:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)


def _remove(name):
    kill_all(name)
    run("ip", "netns", "del", name)


def _ptrace(request, thread):
    _call("ptrace", request, thread, None, None)


@contextlib.contextmanager
def thread_held(pid, name):
    """One thread of a process stands still until the end of the block; the others go on."""
    tasks = [int(task) for task in os.listdir(f"/proc/{pid}/task")]
    [thread] = [t for t in tasks if open(f"/proc/{pid}/task/{t}/comm").read().strip() == name]
    _ptrace(PTRACE_SEIZE, thread)
    _ptrace(PTRACE_INTERRUPT, thread)
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        yield
    finally:
        _ptrace(PTRACE_DETACH, thread)


def wait_for_path(path, deadline=60):
    end = time.monotonic() + deadline
    while not os.path.exists(path):
        if time.monotonic() > end:
            raise TimeoutError(f"{path} is not there")
        time.sleep(0.005)


def make_dir():
    """A folder for a lab, which sweep() knows as ours. PostgreSQL's user may pass through it."""
    path = tempfile.mkdtemp(prefix=f"{PREFIX}{os.getpid()}-", dir="/tmp")
    if not uses_real_disk:
        run(str(QUICK_VOLUME), path)
    os.chmod(path, 0o755)
    return path


def mount_memory(path, mebibytes):
    """A volume of that size, in memory, in place of the folder."""
    run("mount", "-t", "tmpfs", "-o", f"size={mebibytes}m,mode=755", "tmpfs", str(path))


def remove_dir(path):
    """Begins to remove a folder of make_dir(), and the volumes in it. Returns the process.

    A disk that discards needs ten seconds for the files of a cluster. The next test need not wait.
    """
    mounted = [line.split()[1] for line in open("/proc/self/mounts")]
    for point in reversed(mounted):
        if f"{point}/".startswith(f"{path}/"):
            run("umount", "--lazy", point)
    removal = subprocess.Popen(["rm", "-rf", "--", str(path)])
    atexit.register(removal.wait)
    return removal


def sweep():
    """Removes the namespaces and folders of runs that are over."""

    def is_stale(name):
        match = re.match(PREFIX + r"(\d+)-", name)
        return match is not None and not os.path.exists(f"/proc/{match[1]}")

    with open(f"/tmp/{PREFIX}sweep.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Other test processes begin at the same time.
        for name in filter(is_stale, _names()):
            _remove(name)
        for name in filter(is_stale, os.listdir("/tmp")):
            remove_dir(os.path.join("/tmp", name)).wait()


class Net:
    """Hosts `names`, the i-th with address 10.77.0.i from 1, and "client" with 10.77.0.100."""

    def __init__(self, names):
        if os.geteuid() != 0:
            raise PermissionError("network namespaces need root")
        sweep()
        adopt_orphans()
        _own_segments()
        self.prefix = f"{PREFIX}{os.getpid()}-{next(_numbers)}-"
        self.addresses = {name: f"{SUBNET}{i}" for i, name in enumerate(names, 1)}
        self.addresses["client"] = f"{SUBNET}100"
        try:
            self._build()
        except BaseException:
            self.close()
            raise

    def _build(self):
        switch = self.prefix + SWITCH
        run("ip", "netns", "add", switch)
        run("ip", "-n", switch, "link", "add", "br0", "type", "bridge")
        run("ip", "-n", switch, "link", "set", "br0", "up")
        for host, address in self.addresses.items():
            name = self.prefix + host
            run("ip", "netns", "add", name)
            run("ip", "-n", name, "link", "set", "lo", "up")
            run(
                *("ip", "link", "add", "eth0", "netns", name),
                *("type", "veth", "peer", "name", host, "netns", switch),
            )
            run("ip", "-n", switch, "link", "set", host, "master", "br0", "up")
            run("ip", "-n", name, "addr", "add", f"{address}/24", "dev", "eth0")
            run("ip", "-n", name, "link", "set", "eth0", "up")

    def close(self):
        """Kills what runs in the namespaces and removes them."""
        for name in _names():
            if name.startswith(self.prefix):
                _remove(name)

    # --- Processes ---

    def popen(self, host, command, **options):
        """Starts a command on the host, in a session of its own."""
        enter = ["nsenter", f"--net=/run/netns/{self.prefix}{host}", "--"]
        return popen_in_session([*enter, *command], **options)

    def pids(self, host):
        return _pids(self.prefix + host)

    def kill_all(self, host, spare=()):
        """A power cut: SIGKILL to everything on the host but the pids in `spare`."""
        kill_all(self.prefix + host, spare)

    def stop_all(self, hosts, spare=()):
        """SIGSTOP to everything on the hosts but the pids in `spare`, as one act."""
        _signal_all({pid for host in hosts for pid in self.pids(host)} - set(spare), signal.SIGSTOP)

    @contextlib.contextmanager
    def inside(self, host):
        """Sockets that this thread opens in the block belong to the host, also afterwards."""
        home = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        there = os.open(f"/run/netns/{self.prefix}{host}", os.O_RDONLY)
        try:
            _enter(there)
            yield
        finally:
            _enter(home)
            os.close(there)
            os.close(home)

    # --- Faults. What is cut is dropped, not refused: nobody is told. ---

    def _drop(self, host, chain, *match):
        iptables = ("ip", "netns", "exec", self.prefix + host, "iptables", "-w")
        run(*iptables, "-A", chain, *match, "-j", "DROP")

    def lose(self, host, peer, share):
        """So much of what a peer sends to the host does not arrive, at random."""
        chance = ("-m", "statistic", "--mode", "random", "--probability", str(share))
        self._drop(host, "INPUT", "-i", "eth0", "-s", self.addresses[peer], *chance)

    def cut_in(self, host, peer=None):
        """What others (or one peer) send to the host does not arrive; what it sends does."""
        source = ["-s", self.addresses[peer]] if peer else []
        self._drop(host, "INPUT", "-i", "eth0", *source)

    def cut_out(self, host, peer=None):
        """What the host sends to others (or to one peer) does not leave it."""
        target = ["-d", self.addresses[peer]] if peer else []
        self._drop(host, "OUTPUT", "-o", "eth0", *target)

    def cut_port(self, host, peer, port):
        """Nothing goes between a peer and this TCP port of the host."""
        self._drop(host, "INPUT", "-p", "tcp", "--dport", str(port), "-s", self.addresses[peer])
        self._drop(host, "OUTPUT", "-p", "tcp", "--sport", str(port), "-d", self.addresses[peer])

    def close_port(self, host, peer, port):
        """The host refuses new connections of a peer to this TCP port. The open ones go on."""
        run("ip", "netns", "exec", self.prefix + host, "iptables", "-w", "-A", "INPUT", "-p", "tcp",
            "--syn", "--dport", str(port), "-s", self.addresses[peer], "-j", "REJECT",
            "--reject-with", "tcp-reset")

    def cut(self, host, peer=None):
        self.cut_in(host, peer)
        self.cut_out(host, peer)

    def link_down(self, host):
        """Pulls the cable: unlike with cut(), the host itself can see it."""
        run("ip", "-n", self.prefix + host, "link", "set", "eth0", "down")

    def link_up(self, host):
        run("ip", "-n", self.prefix + host, "link", "set", "eth0", "up")

    def slow_down(self, host, kilobits):
        """So much leaves the host in a second, and what has to wait too long is lost."""
        limit = ("tbf", "rate", f"{kilobits}kbit", "burst", "16kb", "latency", "200ms")
        run("tc", "-n", self.prefix + host, "qdisc", "replace", "dev", "eth0", "root", *limit)

    def full_speed(self, host):
        run("tc", "-n", self.prefix + host, "qdisc", "del", "dev", "eth0", "root")

    def delayed(self, host, ms, jitter_ms):
        """A block in which all that the host sends and gets is late, each packet a bit differently."""
        return (self._netem if self._has_netem() else self._vde)(host, ms, jitter_ms)

    def _has_netem(self):
        """Does the kernel delay packets itself? It tells when it is asked to."""
        with contextlib.suppress(RuntimeError):
            run("tc", "-n", self.prefix + SWITCH, "qdisc", "replace", "dev", "lo", "root", "netem")
            return True
        return False

    @contextlib.contextmanager
    def _netem(self, host, ms, jitter_ms):
        """At both ends of the cable, since each delays only what it sends."""
        with contextlib.ExitStack() as undo:
            for place, link in ((host, "eth0"), (SWITCH, host)):
                command = ("tc", "-n", self.prefix + place, "qdisc")
                late = ("netem", "delay", f"{ms}ms", f"{jitter_ms}ms")
                run(*command, "replace", "dev", link, "root", *late)
                undo.callback(run, *command, "del", "dev", link, "root")
            yield

    @contextlib.contextmanager
    def _vde(self, host, ms, jitter_ms):
        """VDE does it between two taps in the cable."""
        switch = self.prefix + SWITCH
        bridge, here, there = f"{host}-br", f"{host}-here", f"{host}-there"
        folder = tempfile.mkdtemp(prefix=self.prefix, dir="/tmp")
        hub = ["vde_switch", "--hub", "--tap", here, "--sock", folder]
        wire = ["wirefilter", "-v", f"{folder}:tap://{there}", "-d", f"{ms}+{jitter_ms}"]
        with contextlib.ExitStack() as undo:
            undo.callback(shutil.rmtree, folder)
            run("ip", "-n", switch, "link", "add", bridge, "type", "bridge")
            undo.callback(run, "ip", "-n", switch, "link", "del", bridge)
            for tap, master in ((here, bridge), (there, "br0")):
                run("ip", "-n", switch, "tuntap", "add", tap, "mode", "tap")
                undo.callback(run, "ip", "-n", switch, "tuntap", "del", tap, "mode", "tap")
                run("ip", "-n", switch, "link", "set", tap, "master", master, "up")
            run("ip", "-n", switch, "link", "set", bridge, "up")
            for command in (hub, wire):
                undo.enter_context(self._console(command))
                wait_for_path(f"{folder}/ctl")
            run("ip", "-n", switch, "link", "set", host, "master", bridge)
            undo.callback(run, "ip", "-n", switch, "link", "set", host, "master", "br0")
            yield

    @contextlib.contextmanager
    def _console(self, command):
        """A program of VDE, until the end of the block. It ends with its standard input."""
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        with self.popen(SWITCH, command, stdin=subprocess.PIPE, **quiet) as process:
            try:
                yield
            finally:
                process.kill()

    def heal(self):
        """Undoes every cut."""
        for host in self.addresses:
            run("ip", "netns", "exec", self.prefix + host, "iptables", "-w", "-F")
            self.link_up(host)
