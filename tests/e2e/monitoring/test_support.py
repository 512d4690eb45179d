"""One command collects what a supporter needs, without secrets, even if nodes are down."""

import contextlib
import re
import stat
import threading

import psycopg2
import pytest

from lab import API_PASSWORD, PASSWORD, BareLab

pytestmark = pytest.mark.rotates

STORAGE_KEY = "k3y-of-the-storage"
TYPED = "typed-by-a-user"
SECRETS = (PASSWORD, API_PASSWORD, "lab-replication", "lab-raft-password", STORAGE_KEY, TYPED)
DCS = {"ttl": 10, "postgresql": {"parameters": {
    "logging_collector": "on", "log_destination": "stderr,csvlog", "log_statement": "ddl",
    "archive_command": f"true {STORAGE_KEY}"}}}


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_logs():
    with BareLab(dcs=DCS) as lab:
        for node in lab.nodes.values():
            (node.dir / "logs").mkdir()
            node.change_settings({"log": {"dir": str(node.dir / "logs")}})
        lab.start()
        yield lab


def collect(lab, name, file, *options):
    """What the command says, and the parts of its file by their headings."""
    said = lab.ctl("support", "-o", str(lab.dir / file), *options, on=name).stdout
    text = (lab.dir / file).read_text()
    assert stat.S_IMODE((lab.dir / file).stat().st_mode) == 0o600
    assert not [secret for secret in SECRETS if secret in text]
    head, *rest = re.split(r"^===== (.+?)(?::.*)? =====$", text, flags=re.MULTILINE)
    return said, {"head": head, **dict(zip(rest[::2], rest[1::2]))}


@contextlib.contextmanager
def blocked_session(lab, name):
    """Yields the pid that is in its way."""
    with contextlib.closing(lab.connect(name)) as holder:
        holder.cursor().execute("BEGIN; SELECT pg_advisory_xact_lock(1)")
        waiter = threading.Thread(
            target=lab.sql, args=(name, "SELECT pg_advisory_lock(1), 'of a user'"))
        waiter.start()
        lab.wait_for(lambda: lab.sql(name, "SELECT 1 FROM pg_locks WHERE NOT granted"), "a wait")
        yield holder.get_backend_pid()
    waiter.join()


def test_the_file_has_each_part_and_no_secret(lab):
    primary = lab.wait_for_primary()
    lab.patch_config({"retry_timeout": 11, "postgresql": {"parameters": {"work_mem": "5MB"}}})
    assert lab.rest(primary, "/config", "PATCH", {"ttl": "never"})[0] == 400
    lab.sql(primary, f"CREATE ROLE app PASSWORD '{TYPED}'")
    with pytest.raises(psycopg2.Error):
        lab.sql(primary, f"SELECT 'with {PASSWORD}'::int")
    lab.wait_for(lambda: any("::int" in log.read_text()
                             for log in (lab.nodes[primary].data / "log").iterdir()), "the log")
    with blocked_session(lab, primary) as pid:
        said, parts = collect(lab, primary, "whole.txt", "--full-logs")
    assert "may contain user data" in said and "may contain user data" in parts["head"]
    assert re.search(r"^ok +settings", parts["Findings"], re.MULTILINE)
    assert all(name in parts["Members"] for name in lab.nodes)
    assert all(f"\n{name}:\n" in parts["What each node reports"] for name in lab.nodes)
    events = parts["Events of all nodes"]
    [change] = re.findall(r"the configuration \((.*)\) was changed by", events)
    assert set(change.split(", ")) == {"retry_timeout", "postgresql.parameters.work_mem"}
    assert re.search(rf"Lock \| advisory .*\{{{pid}\}}", parts["Sessions on this machine"])
    assert "of a user" not in parts["Sessions on this machine"]
    assert "work_mem: 5MB" in parts["Configuration of the cluster"]
    assert f"name: {primary}" in parts["Settings of this machine"]
    assert "primary is serving" in parts["Log of the daemon"]
    assert "CREATE ROLE app PASSWORD *****" in parts["Log of PostgreSQL"]
    assert "'with *****'::int" in parts["Log of PostgreSQL"]


def test_statements_and_values_are_left_out_of_each_log(lab):
    primary = lab.wait_for_primary()
    lab.sql(primary, "CREATE TABLE cards AS SELECT 'card-4711' AS number")
    with pytest.raises(psycopg2.Error):
        lab.sql(primary, "SELECT number::date FROM cards")
    logs = list((lab.nodes[primary].data / "log").iterdir())
    lab.wait_for(lambda: all("number::date" in log.read_text() for log in logs), "both logs")
    said, parts = collect(lab, primary, "default.txt")
    assert not [part for part, text in parts.items() if "card-4711" in text or "::date" in text]
    assert parts["Log of PostgreSQL"].count("invalid input syntax for type date: *****") == 2
    assert "--full-logs" in said and "Names in double quotes remain" in said
    assert "card-4711" in collect(lab, primary, "full.txt", "--full-logs")[1]["Log of PostgreSQL"]
    assert lab.ctl("support", "--no-logs", "--full-logs", check=False).returncode == 2


def test_it_overwrites_nothing_and_can_leave_out_the_logs(lab):
    (lab.dir / "taken.txt").write_text("mine")
    refused = lab.ctl("support", "-o", str(lab.dir / "taken.txt"), check=False)
    assert refused.returncode == 1 and "File exists" in refused.stderr
    assert (lab.dir / "taken.txt").read_text() == "mine"
    assert not [part for part in collect(lab, "n1", "short.txt", "--no-logs")[1] if "Log" in part]


@pytest.mark.bare("with TLS the lab's daemon does not own the directory of its events")
def test_it_works_with_nodes_down_and_with_settings_that_cannot_be_read(lab):
    node = lab.nodes[lab.wait_for_primary()]
    lab.patch_config({"retry_timeout": 12})
    events = node.raft / "events"
    lab.wait_for(lambda: events.exists() and b"(retry_timeout)" in events.read_bytes(), "the file")
    lab.kill_node(node.name)
    said, parts = collect(lab, node.name, "one-down.txt")
    assert "responses of 2 nodes" in said
    assert parts["Events of all nodes"].count("(retry_timeout) was changed") >= 1

    for name in set(lab.nodes) - {node.name}:
        lab.kill_node(name)
    # A file that PostgreSQL's user names is read with the rights of that user.
    (lab.dir / "roots").touch(mode=0o600)
    (lab.dir / "roots").write_text("only for root\n")
    with open(node.data / "current_logfiles", "a", encoding="utf-8") as names:
        names.write(f"csvlog {lab.dir}/roots\n")
    said, parts = collect(lab, node.name, "all-down.txt")
    assert "responses of 0 nodes" in said
    assert "(retry_timeout) was changed" in parts["Events of all nodes"]
    assert "ready to accept connections" in parts["Log of PostgreSQL"]
    assert "only for root" not in parts["Log of PostgreSQL"]
    assert "Not collected" in parts["Sessions on this machine"]

    node.settings_file.write_text(node.settings_file.read_text() + "\n[")
    assert "Not collected" in collect(lab, node.name, "bad.txt")[1]["Settings of this machine"]
