"""Usage: record_release.py REVISION [PART]...

Builds a release, lets it run, and records in tests/releases/REVISION what it stores, answers and
takes. REVISION is a new release, which is added to tests/releases/list.txt, or the last one in that
list. It needs root, like every lab.
The parts are stored, alone, owed, upgraded, slots, sort_order, usage, production, keys and
settings.
"""

import contextlib
import json
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tarfile
from typing import Any, Iterator

import yaml

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lab"))

import release_settings  # noqa: E402
import release_slots as slots  # noqa: E402
import release_sort_order as sort_order  # noqa: E402
import systemctl  # noqa: E402
from lab import PATIENCE, ROOT, Lab, clean_environment  # noqa: E402
from name_server import DOMAIN, NameServer  # noqa: E402
from release import FOLDER, NEWEST, RELEASES, Release, cluster_level, run, switch  # noqa: E402
from release_production import production_lab  # noqa: E402
from release_settings import with_own_passwords  # noqa: E402
from release_usage import Step, User  # noqa: E402

SNAPSHOT_ENTRIES = 256  # A daemon takes a snapshot after so many entries.
NEWER_POSTGRESQL = "18"

# Below the folder of a node. Tables and WAL are left out.
STORED = (
    *(f"raft/{name}" for name in ("data.mdb", "mark", "high-water", "unarchived", "volume")),
    *(f"raft/{name}" for name in ("hosts", "copy", "events", "history.json")),
    *(f"postgres/data/{name}" for name in ("pgbaton.record", "pgbaton.store", "standby.signal")),
    "postgres/data/pgbaton.record.members",
    "postgres/data/pgbaton.history",
    "postgres/data/pg_wal/*.history",
    "postgres/data.lost/*/report",
)


def refuse_own_paths(name: str, content: bytes) -> None:
    """A recording may name the temporary folder of its lab, but not the folders of this clone."""
    for path in (ROOT, (ROOT / "build/old").resolve()):
        assert bytes(path) not in content, f"{name} names {path}, which only this machine has"


def write(release: Release, name: str, content: Any) -> None:
    text = json.dumps(content, indent=1, ensure_ascii=False)
    refuse_own_paths(name, text.encode())
    (release.folder / f"{name}.json").write_text(text + "\n")


def pack(release: Release, name: str, lab: Lab, names: tuple[str, ...] = STORED) -> None:
    with tarfile.open(release.folder / f"{name}.tar.gz", "w:gz") as tar:
        for path in sorted(path for name in names for path in lab.dir.glob(f"*/{name}")):
            refuse_own_paths(str(path), path.read_bytes())
            tar.add(path, path.relative_to(lab.dir))


def lose_a_transaction(lab: Lab) -> None:
    old = lab.primary()
    lab.wait_until_replicated()
    lab.net.cut(old)
    lab.sql(old, "CREATE TABLE only_on_the_old_primary ()", where=old)
    lab.kill_node(old)
    lab.wait_for_another_primary(old)
    lab.net.heal()
    lab.start(old)
    lab.wait_until_healthy()


def start_a_copy(lab: Lab) -> str:
    """The outsider gets the store of a replica, and finds it alive. Returns that replica."""
    original, twin = lab.nodes[lab.replicas()[0]], lab.node("twin")
    lab.kill_node(original.name)
    shutil.copy(original.raft / "data.mdb", twin.raft)
    twin.change_settings({"name": original.name})
    lab.recover()
    lab.start("twin")
    lab.wait_for((twin.raft / "copy").exists, "the verdict")
    lab.kill_node("twin")
    return original.name


@contextlib.contextmanager
def host_names(lab: Lab) -> Iterator[dict[str, dict[str, str]]]:
    """Each node looks up a name that only it knows. The result has the name and its address."""
    hosts = {}
    with contextlib.closing(NameServer(lab)):
        for name, node in lab.nodes.items():
            hosts[name] = {"name": f"{name}.{DOMAIN}", "address": node.address}
            allowed = [hosts[name]["name"], lab.net.addresses["client"]]
            node.change_settings({"restapi": {"allowlist": allowed}})
        yield hosts


def fill_a_snapshot(lab: Lab) -> None:
    for number in range(SNAPSHOT_ENTRIES):
        lab.patch_config({"maximum_lag_on_failover": 2_000_000 + number})


def make_history(lab: Lab) -> None:
    """Afterwards a store has a snapshot, and entries of most kinds behind it."""
    switch(lab, lab.replicas()[0])
    lose_a_transaction(lab)
    lab.patch_config({"synchronous_mode": "quorum"})
    lab.wait_until_synchronous()
    fill_a_snapshot(lab)
    switch(lab, lab.replicas()[0])
    lab.wait_until_synchronous()
    lab.patch_config({"ttl": 9, "postgresql": {"parameters": {"application_name": "Zürich"}}})
    later = {"leader": lab.primary(), "candidate": lab.replicas()[0]}
    later["scheduled_at"] = "2099-01-01T00:00:00+00:00"
    status, text = lab.rest(later["leader"], "/switchover", "POST", later)
    assert status == 202, text
    lab.patch_config({"pause": True})


def settled_states(lab: Lab) -> dict[str, Any] | None:
    """GET /state of each node, once all have applied the same whole log."""
    states = {name: lab.state(name) for name in lab.nodes}
    logs = [state["raft"] for state in states.values()]
    ends = {log[key] for log in logs for key in ("last_index", "applied_index")}
    return states if len(ends) == 1 else None


def ask_the_primary(lab: Lab, level: int) -> dict[str, Any]:
    primary = lab.wait_for_primary()
    said = {name: lab.rest(primary, f"/{name}")[1] for name in ("config", "cluster", "patroni")}
    return said | {"level": level, "folder": str(lab.dir)}


def record_stored(release: Release) -> None:
    level = cluster_level(release.source())
    archive = {"archive_mode": "on", "archive_command": "false"}
    dcs = {"postgresql": {"parameters": archive}}
    options = {"volumes": {"raft": 64, "postgres": 512}, "outsiders": ("twin",)}
    with release.lab(dcs, **options) as lab, host_names(lab) as hosts:
        lab.start()
        lab.wait_until_healthy()
        copied = start_a_copy(lab)
        make_history(lab)
        # A pause and a new ttl take several entries.
        lab.wait_while(lab.is_healthy, 10, "the cluster stays whole")
        primary = lab.primary()
        said = ask_the_primary(lab, level)
        said["states"] = lab.wait_for(lambda: settled_states(lab), "the same log everywhere")
        said["lost"] = {name: lab.rest(name, "/lost")[1] for name in lab.nodes}
        ctl = (release.programs() / "pgbatonctl", "-c", lab.nodes[primary].settings_file)
        dump = run(lab, *ctl, "state", "dump")
        assert dump.returncode == 0, dump.stderr
        (release.folder / "state-dump.yaml").write_text(dump.stdout)
        said["events"] = {name: lab.rest(name, "/events")[1] for name in lab.nodes}
        said |= {"hosts": hosts, "copied": copied}
        for name in lab.nodes:  # Else the last ones would notice the end of the first.
            lab.signal_daemon(name, signal.SIGSTOP)
        for name in lab.nodes:
            lab.kill_node(name)
        pack(release, "stored", lab)
        write(release, "stored", said)


def record_alone(release: Release) -> None:
    """The daemons are stopped one by one, the primary last. It takes their votes."""
    level = cluster_level(release.source())
    with release.lab({"synchronous_mode": "quorum"}) as lab:
        lab.start()
        lab.wait_until_synchronous()
        switch(lab, lab.replicas()[0])
        fill_a_snapshot(lab)
        lab.wait_until_synchronous()
        lab.wait_for(lambda: settled_states(lab), "the same log everywhere")
        said = ask_the_primary(lab, level)
        said["order"], said["states"] = [*lab.replicas(), lab.primary()], {}
        for name in said["order"]:
            said["states"][name] = lab.state(name)
            lab.stop_daemon(name)
        pack(release, "alone", lab)
        write(release, "alone", said)


def record_owed(release: Release) -> None:
    """The only node stops for a reboot, and leaves its last WAL for the next start to archive."""
    with release.lab({"hand_over_archiving": True}, names=("n1",)) as lab:
        node = lab.nodes["n1"]
        command = f"test ! -e {node.home}/away && cp %p '{node.home}/Zürich-%f'"
        parameters = {"archive_mode": "on", "archive_command": command}
        node.change_settings({"postgresql": {"parameters": parameters}})
        systemctl.install(lab.dir, systemctl.answer("*", "7 reboot.target start waiting"))
        path = f"{lab.dir}:{clean_environment()['PATH']}"
        lab.environment = lab.environment | {"INVOCATION_ID": "0123", "PATH": path}
        lab.start()
        lab.wait_until_healthy()
        lab.sql("n1", "SELECT pg_create_restore_point('first'), pg_switch_wal()")
        lab.wait_for(lambda: list(node.home.glob("Zürich-*")), "the first segment")
        lab.wait_for((node.raft / "unarchived").exists, "the note about the archive")
        (node.home / "away").touch()  # Else PostgreSQL would archive the last segment itself.
        [(segment,)] = lab.sql("n1", "SELECT pg_walfile_name(pg_create_restore_point('last'))")
        said = {"archive_command": command, "segment": segment, "states": {"n1": lab.state("n1")}}
        lab.stop_daemon("n1")
        assert (node.raft / "unarchived-command").exists()
        assert not (node.home / f"Zürich-{segment}").exists()
        pack(release, "owed", lab, ("raft/unarchived", "raft/unarchived-command"))
        write(release, "owed", said)


def upgrade_postgresql(release: Release, lab: Lab, name: str) -> None:
    """The node has no systemd, so the command tells when to stop the daemon, and to start it."""
    found = subprocess.check_output([ROOT / "tests/get-postgres.sh", NEWER_POSTGRESQL], text=True)
    assert found, f"there is no PostgreSQL {NEWER_POSTGRESQL}"
    systemctl.install(lab.dir, systemctl.NO_SYSTEMD)
    environment = clean_environment()
    environment["PATH"] = f"{lab.dir}:{environment['PATH']}"
    command = [release.programs() / "pgbatonctl", "-c", lab.nodes[name].settings_file, "upgrade"]
    command += ["--to", NEWER_POSTGRESQL, "--bin-dir", f"{found.strip()}/bin", "--force"]
    with lab.net.popen(
        name, command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True
    ) as process:
        for line in process.stdout:
            if re.search("Stop the daemon o[fn] this node", line):
                lab.stop_daemon(name)
            elif re.search("Start the daemon o[fn] this node", line):
                lab.start(name)
        assert process.wait(PATIENCE) == 0


def record_upgraded(release: Release) -> None:
    """A major upgrade begins a new store. It leaves the history beside it."""
    with release.lab(names=("n1", "n2")) as lab:
        lab.start()
        lab.wait_until_healthy()
        for _ in range(2 if lab.primary() == "n1" else 3):
            switch(lab, lab.replicas()[0])
        # One node needs only one command.
        lab.wait_for(lambda: lab.rest("n1", "/members/n2", "DELETE")[0] == 200, "the removal")
        lab.kill_node("n2")
        lab.dismiss("n2")
        lab.nodes["n1"].change_settings({"raft": {"partner_addrs": None}})
        lab.wait_until_healthy()
        history = lab.rest("n1", "/history")[1]
        said = {"history": history, "former_cluster_id": lab.state("n1")["raft"]["cluster_id"]}
        upgrade_postgresql(release, lab, "n1")
        pack(release, "upgraded", lab, ("raft/history.json", "raft/former-clusters"))
        write(release, "upgraded", said | {"states": {"n1": lab.state("n1")}})


def record_slots(release: Release) -> None:
    """Logical slots of each kind with their copies, and a slot that is too new for a copy."""
    with release.lab(slots.DCS) as lab:
        lab.start()
        lab.wait_until_synchronous()
        slots.create(lab)
        with slots.consumer(lab, slots.STREAMED):
            slots.wait_for_copies(lab)
            slots.create_ordinary(lab, "young")
            expected = slots.SETTLED | {"young": "new"}
            slots.wait_for_words(lab, expected)
            said = {"cares": expected, "states": {name: lab.state(name) for name in lab.nodes}}
            files = ("state", "pgbaton.care", "pgbaton.unready")
            pack(release, "slots", lab, tuple(f"postgres/data/pg_replslot/*/{f}" for f in files))
        write(release, "slots", said)


def record_sort_order(release: Release) -> None:
    with release.lab(names=("n1",)) as lab:
        lab.start()
        lab.wait_until_healthy()
        collation = sort_order.create_index(lab)
        record = sort_order.wait_for_record(lab)
        write(release, "sort_order", {"collation": collation, "record": record})


def take_steps(release: Release, user: User, name: str) -> list[Step]:
    """Returns those steps of this file that the release can do, each with its answer."""
    lab, steps = user.lab, []
    for step in yaml.safe_load((FOLDER / name).read_text()):
        if "until" in step:
            lab.wait_for(lambda: user.take(step) and step["until"] in user.text, step["until"])
        if not step.get("changes"):
            # What the last step has changed takes a moment to reach all nodes.
            lab.wait_for(lambda: user.take(step) == user.take(step), f"one answer to {step}")
        answer = user.take(step)
        if answer["status"] in step.get("statuses", (0, 200, 202)):
            steps.append(step | {"answer": answer})
        else:
            print(f"left out: {step}: {answer['status']} {user.text[-200:]!r}")
    return steps


def record_usage(release: Release) -> None:
    with release.lab() as lab:
        lab.start()
        user = User(lab, release.programs())
        steps = take_steps(release, user, "usage.yaml")
        write(release, "usage", {"options": user.find_options(), "steps": steps})


def record_production(release: Release) -> None:
    with production_lab(release.programs()) as (lab, _):
        lab.start()
        lab.wait_until_synchronous()
        steps = take_steps(release, User(lab, release.programs()), "production.yaml")
        write(release, "production", {"steps": steps})


def find_effects(programs: pathlib.Path, case: dict[str, Any]) -> dict[str, Any] | None:
    """None if the release refuses the settings."""
    with release_settings.running(programs, case) as lab:
        if "effects" in case:
            node = lab.nodes["n1"]
            lab.wait_for(lambda: not node.is_running() or lab.state("n1"), "a daemon")
            return case["effects"] if node.is_running() else None
        return release_settings.effects(lab, case) if release_settings.is_serving(lab) else None


def record_keys(release: Release) -> None:
    source, programs = release.source(), release.programs()
    paths = sorted(source.glob("conf/*.yaml"))
    with release.lab(names=("n1",)) as lab:
        texts = with_own_passwords({path.name: path.read_text() for path in paths})
        base = yaml.safe_load(texts["n1.yaml"])
        base["raft"]["password"] = "9f2c7d1e8b6a40359f2c7d1e8b6a4035"
        password = {"PGBATON_RAFT_PASSWORD": base["raft"]["password"]}
        samples = {
            name: text for name, text in texts.items()
            if release_settings.validate(lab, programs, text, **password).returncode == 0
        }
        values = [
            case for case in with_own_passwords(list(release_settings.find_values(source)))
            if release_settings.validate_value(lab, programs, base, case).returncode == 0
        ]
    assert "n1.yaml" in samples and values, "the release refuses its own sample"
    write(release, "keys", {"samples": samples, "base": base, "values": values})


def record_settings(release: Release) -> None:
    files = {}
    for name, case in yaml.safe_load((FOLDER / "settings.yaml").read_text()).items():
        if effects := find_effects(release.programs(), case):
            files[name] = case | {"effects": effects}
        else:
            print(f"left out: {name}")
    write(release, "settings", files)


def retire(previous: Release, release: Release) -> None:
    """Removes what only the last release needs, except for the values that the new one lacks."""
    path, named = FOLDER / "older-keys.json", release.recorded("keys")["values"]
    cases = json.loads(path.read_text()) + with_own_passwords(previous.recorded("keys")["values"])
    older = [case for case in cases if case not in named]
    path.write_text(json.dumps(older, indent=1, ensure_ascii=False) + "\n")
    for name in ("usage", "production", "keys"):
        (previous.folder / f"{name}.json").unlink()


def main(arguments: list[str]) -> None:
    parts = {
        "stored": record_stored,
        "alone": record_alone,
        "owed": record_owed,
        "upgraded": record_upgraded,
        "slots": record_slots,
        "sort_order": record_sort_order,
        "usage": record_usage,
        "production": record_production,
        "keys": record_keys,
        "settings": record_settings,
    }
    if not arguments or not set(arguments[1:]) <= set(parts):
        sys.exit(__doc__)
    release = Release(arguments[0])
    if release in RELEASES[:-1]:
        sys.exit(f"{release} is older than the last release, so its recordings are final")
    release.programs()
    release.folder.mkdir(exist_ok=True)
    for name in arguments[1:] or parts:
        parts[name](release)
    if release not in RELEASES and not arguments[1:]:
        retire(NEWEST, release)
        with open(FOLDER / "list.txt", "a") as file:
            print(release, file=file)


if __name__ == "__main__":
    main(sys.argv[1:])
