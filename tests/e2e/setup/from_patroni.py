"""A cluster moves from Debian's Patroni and etcd to pgbaton while clients write.

Run it with `make e2e-patroni`.
Each machine has a folder of its own for /etc/pgbaton and /var/lib/pgbaton, and a small `systemctl`
that stops Patroni and starts the daemon.
"""

import pathlib
import re
import shutil
import subprocess
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

import systemctl  # noqa: E402
import systems  # noqa: E402
from lab import BUILD, PATIENCE, clean_environment  # noqa: E402
from machines import LAYERS  # noqa: E402

MOUNT = LAYERS + """
mkdir -p /etc/pgbaton /var/lib/pgbaton
mount --bind "$MACHINE/etc" /etc/pgbaton
mount --bind "$MACHINE/var" /var/lib/pgbaton
exec "$@"
"""


@pytest.fixture(name="lab", scope="module")
def patroni_lab():
    with systems.PatroniLab(systems.PATRONI_DEFAULT | {"synchronous_mode": True}) as lab:
        for node in lab.nodes.values():
            node.change_settings({"bootstrap": {"dcs": {"postgresql": {"use_pg_rewind": None}}}})
        lab.start()
        lab.wait_until_healthy()
        yield lab
        for log in lab.dir.glob("*/machine/pgbaton.log"):  # pytest shows it after a failure.
            print(log, log.read_text()[-5000:])


def pgbatonctl(lab, name, *words):
    """The command on this machine, with which one can speak."""
    node = lab.nodes[name]
    machine = node.dir / "machine"
    for folder in ("etc", "var", "bin"):
        (machine / folder).mkdir(parents=True, exist_ok=True)
        (machine / folder).chmod(0o755)
    for folder in ("etc", "var"):  # As the package makes them.
        shutil.chown(machine / folder, "postgres")
    systemctl.install(machine / "bin", systemctl.PATRONI_AND_DAEMON)
    (machine / "patroni.pid").write_text(f"{node.daemon.pid}\n")
    for program in ("pgbaton", "pgbaton-guard", "pgbatonctl"):  # Where its user can read them.
        if not (machine / "bin" / program).exists():
            shutil.copy(BUILD / program, machine / "bin")
    env = clean_environment() | {
        "MACHINE": str(machine),
        "PATH": f"{machine}/bin:/usr/bin:/bin:/usr/sbin:/sbin",
    }
    command = ["unshare", "--mount", "sh", "-ec", MOUNT, "sh", "pgbatonctl", *words]
    return lab.net.popen(name, command, env=env, text=True, stdin=subprocess.PIPE,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def read_code(process):
    said = ""
    for line in process.stdout:
        said += line
        if match := re.search(r"this code: (\S+)$", line):
            return match[1]
    raise AssertionError(said)


def test_patroni_hands_over_while_clients_write(lab):
    first = lab.primary()
    others = sorted(lab.nodes.keys() - {first})
    files = {name: str(node.settings_file) for name, node in lab.nodes.items()}
    before = {name: node.postmaster() for name, node in lab.nodes.items()}

    process = pgbatonctl(lab, others[0], "adopt", files[others[0]])
    said, _ = process.communicate(timeout=PATIENCE)
    assert process.returncode == 1 and f"which is {first}" in said

    with lab.probe() as probe:
        begun = pgbatonctl(lab, first, "adopt", "--take-over", files[first])
        code = read_code(begun)
        running = []
        for name in others:
            address = lab.nodes[first].address
            process = pgbatonctl(lab, name, "adopt", "--from", address, files[name])
            process.stdin.write(code + "\n")
            process.stdin.flush()
            running.append(process)
        said, _ = begun.communicate(timeout=PATIENCE)
        assert begun.returncode == 0, said
        assert "has taken over" in said and "PostgreSQL was not restarted" in said
        for process in running:
            said, _ = process.communicate(timeout=PATIENCE)
            assert process.returncode == 0, said
        lab.wait_until_healthy()
        assert lab.primary() == first
        assert {name: node.postmaster() for name, node in lab.nodes.items()} == before
        config = lab.rest(first, "/config")[1]
        assert config["postgresql"]["parameters"]["max_connections"] == 200
        assert config["synchronous_mode"] is True and "pause" not in config
        assert (config.get("strict_reads"), config["postgresql"].get("use_pg_rewind")) == (
            True, False)
    lab.assert_nothing_lost(probe)
    assert probe.longest_gap() < PATIENCE / 10
