"""`setup --tune` and `tune`: machines of different sizes, and their watchdogs."""

import re
import shutil

import pytest
import yaml

import systemctl
from empty_machine import SETTINGS, empty_machines, members, read_code
from host import OWN_MAJOR
from lab import PATIENCE
from one_server import sql, succeed
from waiting import wait_for

pytestmark = pytest.mark.rotates

MEGABYTES = {"n1": 2048, "n2": 2048, "n3": 1024, "n4": 512}
FIRST = ("n1", "n2", "n3")
RULE = "etc/udev/rules.d/60-pgbaton.rules"
DRIVER = "etc/modules-load.d/pgbaton.conf"

# The command runs in a root whose /dev, /sys and /run are plain folders, and whose only programs
# are fakes. So nothing reaches a device or the kernel of the machine that runs the test.
ENTER = """
root=$0
for folder in /usr /etc /var/lib /proc /lib /lib64 /bin; do
    if [ -e $folder ]; then mkdir -p "$root$folder" && mount --rbind $folder "$root$folder"; fi
done
exec chroot "$root" /usr/bin/env PATH=/programs "$@"
"""
MODPROBE = """#!/bin/sh
[ ! -e /no-softdog ] || { echo "modprobe: FATAL: Module softdog not found"; exit 1; }
[ "$2" = --use-blacklist ] && [ -e /blacklist ] && exit 0
[ "$1" = softdog ] && : >/dev/watchdog
"""
RELOAD = "daemon-reload) [ -e /dev/watchdog ] && : >/allowed ;;"
UDEVADM = f"""#!/bin/sh
[ "$1" = trigger ] || exit 0
if /bin/grep -qx 'KERNEL=="watchdog", OWNER="postgres"' /{RULE}; then /bin/chown postgres "$3"; fi
"""


def ctl(machine, *words, status=0, stdin=""):
    found, said = machine.run("pgbatonctl", *words, stdin=stdin)
    assert found == status, said
    return said


def show(machine, name):
    psql = ("psql", "-XAtqc", f"SHOW {name}")
    return machine.run("setpriv", "--reuid=postgres", "env", "-C", "/", *psql)[1].strip()


def tuned_for(machine):
    return yaml.safe_load(ctl(machine, "show-config")).get("tuned_for")


def wait_until_whole(machine, count):
    wait_for(lambda: sorted(m["State"] for m in members(machine).values())
             == ["running"] + ["streaming"] * (count - 1), f"cluster of {count}")


def invite(machines, words, guests):
    """Returns what the first machine has said after the code, and what the last guest has."""
    inviting = machines["n1"].popen("pgbatonctl", *words)
    code = read_code(inviting)
    joined = [ctl(machines[name], "join", "10.77.0.1", stdin=f"{code}\n") for name in guests]
    said = inviting.stdout.read()
    assert inviting.wait(timeout=PATIENCE) == 0, said
    return said, joined[-1]


@pytest.fixture(name="cluster", scope="module")
def make_cluster():
    with empty_machines(list(MEGABYTES)) as machines:
        for name, machine in machines.items():
            (machine.root / "meminfo").write_text(f"MemTotal: {MEGABYTES[name] * 1024} kB\n")
            assert machine.run("mount", "--bind", machine.root / "meminfo", "/proc/meminfo")[0] == 0
        nodes = [f"{name}={machines[name].net.addresses[name]}" for name in FIRST]
        said, joined = invite(machines, ["setup", *nodes, "--tls", "--tune"], FIRST[1:])
        wait_until_whole(machines["n1"], 3)
        # Whatever else the machine does shall cause no failover.
        ctl(machines["n1"], "edit-config", "--force", "-s", "ttl=4")
        yield machines, said, joined


@pytest.fixture(name="grown", scope="module")
def add_the_smallest_node(cluster):
    machines, *_ = cluster
    _, joined = invite(machines, ["member", "add", "n4=10.77.0.4"], ["n4"])
    wait_until_whole(machines["n1"], 4)
    return machines, joined


def test_setup_tunes_for_the_smallest_node_and_says_why(cluster):
    machines, said, joined = cluster
    assert "1GB of memory; the smallest is n3" in said, said
    assert "shared_buffers 256MB a quarter of the memory" in " ".join(said.split()), said
    assert "The watchdog was not changed" in said and "The watchdog was not changed" in joined
    assert tuned_for(machines["n1"])["memory"] == "1GB"
    assert show(machines["n3"], "shared_buffers") == "256MB"  # From its first start on.
    for name in FIRST:
        wait_for(lambda: show(machines[name], "effective_cache_size") == "768MB", "new value")
    assert "restart ha --pending" in said
    ctl(machines["n1"], "restart", "ha", "--force", "n1")
    wait_for(lambda: show(machines["n1"], "shared_buffers") == "256MB", "smaller buffers")
    wait_until_whole(machines["n1"], 3)


def test_setup_prints_no_error(cluster):
    _, said, joined = cluster
    errors = re.findall(r".*(?:error|warning|fail|could not|not shown|no such|refused).*",
                        said + joined, re.IGNORECASE)
    assert errors == []


def test_a_smaller_node_that_joins_later_starts_with_less_and_lowers_nobody(grown):
    machines, joined = grown
    assert "The watchdog was not changed" in joined
    assert show(machines["n4"], "shared_buffers") == "128MB"
    assert show(machines["n4"], "effective_cache_size") == "384MB"
    assert tuned_for(machines["n1"])["memory"] == "1GB"


def test_a_running_cluster_is_tuned_and_keeps_the_values_of_the_user(grown):
    machines, _ = grown
    machine = machines["n2"]
    ctl(machine, "edit-config", "--force", "-s", "tuned_for=null", "-p", "work_mem=7MB")
    wait_for(lambda: show(machine, "effective_cache_size") == "4GB", "PostgreSQL's default")
    ctl(machine, "tune", status=1, stdin="n\n")
    assert tuned_for(machine) is None

    said = " ".join(ctl(machine, "tune", "--force").split())
    assert "work_mem 7MB your value overrides 4MB" in said and "Configuration changed" in said, said
    wait_for(lambda: show(machine, "effective_cache_size") == "384MB", "value for n4")
    assert show(machine, "work_mem") == "7MB"
    said = ctl(machine, "tune")
    assert "is tuned for this size" in said and "restart" not in said, said


def test_tune_shows_what_it_replaces_and_what_wins_over_it(grown):
    machine = grown[0]["n2"]
    succeed(machine, "echo effective_cache_size=77MB"
                     f" >>/var/lib/postgresql/{OWN_MAJOR}/ha/postgresql.base.conf")
    sql(machine, "ALTER SYSTEM SET shared_buffers = '33MB'", "postgres")
    ctl(machine, "edit-config", "--force", "-s", "tuned_for=null")
    wait_for(lambda: show(machine, "effective_cache_size") == "77MB", "value by hand")
    said = " ".join(ctl(machine, "tune", "--force").split())
    for words in ("effective_cache_size 77MB postgresql.base.conf", "effective_cache_size 384MB",
                  "shared_buffers 33MB ALTER SYSTEM, which wins"):
        assert words in said, said


@pytest.mark.parametrize("measured, words, memory", [
    ((), "You lowered tuned_for.memory", "256MB"),
    (("-s", "tuned_for.measured.memory=256MB"), "This raises tuned_for.memory", "512MB"),
    (("-s", "tuned_for.measured=null"), "This raises tuned_for.memory", "512MB"),
])
def test_a_lowered_size_stays_and_that_of_grown_machines_rises(grown, measured, words, memory):
    machine = grown[0]["n2"]
    ctl(machine, "tune", "--force")
    ctl(machine, "edit-config", "--force", "-s", "tuned_for.memory=256MB", *measured)
    wait_for(lambda: tuned_for(machine)["memory"] == "256MB", "lower size")
    assert words in ctl(machine, "tune", "--force")
    wait_for(lambda: tuned_for(machine)["memory"] == memory, memory)


class Hardware:
    """What `tune` sees of a machine that is no container."""

    def __init__(self, machine, root):
        self.machine, self.root = machine, root
        for path in ("dev", "run/udev/control", "sys/class/watchdog/watchdog0", "programs",
                     "run/systemd/system"):
            (root / path).mkdir(parents=True)
        shutil.copy(machine.programs / "pgbatonctl", root / "programs")
        systemctl.install(root / "programs", RELOAD, systemctl.answer("*", status=1))
        for name, text in (("modprobe", MODPROBE), ("udevadm", UDEVADM)):
            (root / "programs" / name).write_text(text)
            (root / "programs" / name).chmod(0o755)
        shutil.copy(machine.root / SETTINGS, root / "settings.yaml")
        for path in (RULE, DRIVER):
            (machine.root / path).unlink(missing_ok=True)
        (root / "dev/null").touch()
        self.device = root / "dev/watchdog"

    def tune(self):
        status, said = self.machine.run("unshare", "--mount", "sh", "-ec", ENTER, self.root,
                                        "pgbatonctl", "-c", "/settings.yaml", "tune", "--force")
        assert status == 0, said
        return said

    def files(self):
        return [path for path in (RULE, DRIVER) if (self.machine.root / path).exists()]


@pytest.fixture(name="hardware")
def make_hardware(grown, tmp_path):
    return Hardware(grown[0]["n4"], tmp_path)


def test_a_machine_with_a_watchdog_needs_no_driver(hardware):
    hardware.device.touch()
    assert "The guard now has the file permissions for /dev/watchdog." in hardware.tune()
    assert hardware.device.owner() == "postgres" and hardware.files() == [RULE]
    (hardware.root / "sys/class/watchdog/watchdog0/state").write_text("active\n")  # By the guard.
    assert "The guard already has" in hardware.tune()


@pytest.mark.parametrize("path, text, answer", [
    ("sys/class/watchdog/watchdog0/state", "active\n", "another program is using it"),
    ("run/.containerenv", "", "this is a container"),
    ("settings.yaml", "watchdog: {mode: off}\n", "watchdog.mode is off"),
    ("settings.yaml", "watchdog: {device: /dev/watchdog1}\n", "a custom device"),
])
def test_a_watchdog_that_is_not_free_is_left_alone(hardware, path, text, answer):
    hardware.device.touch()
    with open(hardware.root / path, "a") as file:
        file.write(text)
    assert answer in hardware.tune()
    assert hardware.device.owner() == "root" and not hardware.files()


def test_a_kernel_without_softdog_is_named(hardware):
    (hardware.root / "no-softdog").touch()
    assert "no watchdog, and `modprobe softdog` failed: modprobe: FATAL" in hardware.tune()
    assert not hardware.files()


def test_a_softdog_that_no_boot_would_load_is_named(hardware):
    (hardware.root / "blacklist").touch()
    assert "the next boot will not load it" in hardware.tune()
    assert hardware.device.owner() == "postgres"


def test_a_machine_without_a_watchdog_gets_softdog_until_setup_is_undone(hardware):
    said = hardware.tune()
    assert "the kernel's softdog" in said and "next boot" not in said, said
    assert (hardware.root / "allowed").exists()
    assert hardware.device.owner() == "postgres" and hardware.files() == [RULE, DRIVER]
    assert (hardware.machine.root / DRIVER).read_text().splitlines()[-1] == "softdog"
    ctl(hardware.machine, "setup", "--undo", "--force")
    assert not hardware.files()


def test_nothing_is_tuned_while_a_node_is_silent(grown):
    machines, _ = grown
    machines["n4"].cut_power()
    ctl(machines["n1"], "edit-config", "--force", "-s", "tuned_for=null")
    assert "n4 may be the smallest node" in ctl(machines["n1"], "tune", "--force", status=1)
    assert tuned_for(machines["n1"]) is None
