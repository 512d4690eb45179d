"""The guard in a virtual machine, with Debian's cloud kernel and softdog. `make vm` runs this.

QEMU runs the machine in software, so nothing of the machine below is needed or touched. The machine
has nothing but busybox, the guard, and stand-ins for the daemon and PostgreSQL.
"""

import os
import pathlib
import re
import shutil
import subprocess

import pytest

HERE = pathlib.Path(__file__).parent
BUILD = pathlib.Path(os.environ["PGBATON_BUILD"])
TTL = int(os.environ.get("TTL", "5"))


def run(*command, **options):
    return subprocess.run(command, check=True, capture_output=True, timeout=600, **options).stdout


@pytest.fixture(name="root", scope="module")
def make_root(kernel, tmp_path_factory):
    """The file system of the machine, in memory."""
    folder = tmp_path_factory.mktemp("machine")
    root = folder / "root"
    for name in ("bin", "dev", "proc", "sys"):
        (root / name).mkdir(parents=True)
    for program in (shutil.which("busybox"), BUILD / "pgbaton-guard", BUILD / "tests/vm/daemon"):
        shutil.copy(program, root / "bin")
    drivers = [next(kernel.parents[1].rglob(f"{name}.ko")) for name in ("watchdog", "softdog")]
    for path in (HERE / "init", HERE / "server", *drivers):
        shutil.copy(path, root)
        (root / path.name).chmod(0o755)
    names = "\n".join(str(path.relative_to(root)) for path in root.rglob("*"))
    (folder / "root.cpio").write_bytes(
        run("cpio", "--quiet", "-o", "-H", "newc", cwd=root, input=names.encode()))
    return folder / "root.cpio"


@pytest.fixture(name="boot")
def make_boot(kernel, root):
    def boot(scenario, mode="required", nowayout=0):
        """Runs the machine until it is reset or ends by itself. Returns what it has said."""
        said = run(
            "qemu-system-x86_64", "-accel", "tcg", "-cpu", "max", "-m", "256", "-display", "none",
            "-nic", "none", "-no-reboot", "-serial", "stdio", "-kernel", kernel, "-initrd", root,
            "-append", f"console=ttyS0 quiet panic=-1 scenario={scenario} ttl={TTL} "
            f"mode={mode} nowayout={nowayout}",
            stdin=subprocess.DEVNULL).decode(errors="replace")
        print(said)
        return said
    return boot


def last(word, said):
    return float(re.findall(rf"{word} ([\d.]+)", said)[-1])


def test_a_hung_daemon_and_a_hung_guard_reset_the_machine_before_another_node_may_write(boot):
    said = boot("hang")
    assert "still up" not in said
    # Voters wait ttl * 1.01 after their last answer, which was given before this renewal.
    late = last("committed", said) - last("renewed", said) - TTL
    print(f"the last commit came {late:.2f} s after the end of ttl")
    assert late < TTL * 0.01 + 0.05


def test_a_hiccup_that_the_lease_tolerates_resets_nothing(boot):
    said = boot("hiccup")
    assert last("still up", said) - last("committed", said) < TTL


def test_an_orderly_stop_disarms_the_watchdog(boot):
    said = boot("stop")
    assert last("still up", said) - last("committed", said) > TTL


def longest_gap(said):
    """The two commits between which the server has been silent for the longest time."""
    times = [float(time) for time in re.findall(r"committed (\d+\.\d\d)", said)]
    return max(zip(times, times[1:]), key=lambda pair: pair[1] - pair[0])


def test_a_suspension_of_two_leases_resets_nothing_and_the_server_goes_on(boot):
    said = boot("outage")
    before, after = longest_gap(said)
    assert after - before > TTL * 1.5
    assert last("still up", said) - last("committed", said) < TTL


def test_a_guard_that_hangs_during_a_suspension_resets_the_machine(boot):
    said = boot("outage-and-hang")
    assert "is frozen" in said and "still up" not in said
    assert last("committed", said) < last("renewed", said) + TTL


def test_a_jump_of_the_clock_freezes_the_server_at_once(boot):
    said = boot("clock")
    before, after = longest_gap(said)
    # Without being woken, the guard would look at the clock only after a tenth of the lease.
    assert before < last("jumped", said) + 0.05 < after
    assert last("still up", said) - last("committed", said) < TTL


@pytest.mark.parametrize("mode, words", [("required", "keeps feeding"), ("automatic", "not used")])
def test_a_watchdog_that_cannot_be_stopped_resets_nothing_after_an_orderly_stop(boot, mode, words):
    said = boot("stop", mode=mode, nowayout=1)
    assert words in said
    assert last("still up", said) - last("committed", said) > TTL
