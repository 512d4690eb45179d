"""An application orders through HAProxy, while a machine lacks memory or a package."""

import contextlib
import json
import os
import pathlib
import re
import signal

import psycopg2
import pytest

from lab import WRITE_PORT, BareLab, dsn

pytestmark = pytest.mark.rotates

LIMIT_BYTES = 64 << 20


@pytest.fixture(name="whole_lab", scope="module")
def lab_with_shop():
    dcs = {"ttl": 10, "synchronous_mode": "quorum",
           "postgresql": {"parameters": {"logging_collector": "on", "log_connections": "on"}}}
    with BareLab(dcs=dcs) as lab:
        lab.start()
        lab.wait_until_synchronous()
        lab.sql(None, "CREATE DATABASE shop")
        with lab.haproxy():
            ask(lab, "CREATE EXTENSION hstore; CREATE TABLE orders (items hstore)")
            yield lab


def connect(lab):
    def attempt():
        with contextlib.suppress(psycopg2.OperationalError):
            return lab.connect(dsn(lab.net.addresses["client"], WRITE_PORT) + " dbname=shop"
                               " target_session_attrs=read-write")
        return None

    return lab.wait_for(attempt, "a session through HAProxy")


def ask(lab, statement):
    with contextlib.closing(connect(lab)) as session:
        session.cursor().execute(statement)


def order(lab):
    def attempt():
        with contextlib.suppress(psycopg2.OperationalError):
            ask(lab, "INSERT INTO orders VALUES ('tea=>1')")
            return True
        return False

    lab.wait_for(attempt, "an order")


@contextlib.contextmanager
def little_memory(lab, pid):
    """A new cgroup for this process alone. Below our own one, all limits on us still hold."""
    lines = pathlib.Path("/proc/self/cgroup").read_text().splitlines()
    own = dict(line.split(":", 2)[1:] for line in lines)
    if "memory" in own:
        parent = pathlib.Path("/sys/fs/cgroup/memory" + own["memory"])
        limits = {"memory.limit_in_bytes": LIMIT_BYTES, "memory.swappiness": 0}
    else:
        parent = pathlib.Path("/sys/fs/cgroup" + own[""])
        limits = {"memory.max": LIMIT_BYTES, "memory.swap.max": 0}
    group = parent / f"pgbaton-test-{pid}"

    def is_removed():
        with contextlib.suppress(OSError):  # A process that is ending can neither leave nor stay.
            for left in (group / "cgroup.procs").read_text().split():
                (parent / "cgroup.procs").write_text(left)
            group.rmdir()
        return not group.exists()

    try:
        group.mkdir()
    except OSError as error:
        pytest.skip(f"no cgroup can be made here: {error}")
    try:
        if not all((group / name).exists() for name in limits):
            pytest.skip("a new cgroup has no limit on memory here")
        for name, value in {**limits, "cgroup.procs": pid}.items():
            (group / name).write_text(str(value))
        yield
    finally:
        lab.wait_for(is_removed, "the end of the cgroup")


def wait_for_crash(lab, epoch):
    """The change that has ended this epoch, and its lines."""
    def find():
        events = json.loads(lab.ctl("why", "--all", "-f", "json").stdout)
        return [event for event in events if event.get("from_epoch") == epoch and "crash" in event
                and event["kind"] == "change"]

    [change] = lab.wait_for(find, "a change with its crash")
    return change, {line["label"]: line["text"] for line in change["lines"]}


def test_a_backend_that_gets_another_signal_is_no_oom_kill(lab):
    lab.wait_until_synchronous()
    epoch = lab.epoch()
    with contextlib.closing(connect(lab)) as session:
        os.kill(session.get_backend_pid(), signal.SIGBUS)
    change, lines = wait_for_crash(lab, epoch)
    assert (change["cause"], change["crash"]) == ("died", "crash")
    assert f"killed by signal {signal.SIGBUS.value};" in lines["Crash"]
    assert "memory" not in lines["Cause"]


def test_why_names_a_backend_that_the_kernel_has_killed_for_lack_of_memory(lab):
    lab.wait_until_synchronous()
    order(lab)
    epoch = lab.epoch()
    with contextlib.closing(connect(lab)) as session:
        pid = session.get_backend_pid()
        with little_memory(lab, pid), pytest.raises(psycopg2.OperationalError):
            session.cursor().execute(f"SELECT length(repeat(items::text, {LIMIT_BYTES // 2}))"
                                     " AS greedy_report FROM orders LIMIT 1")
    change, lines = wait_for_crash(lab, epoch)
    assert (change["cause"], change["crash"]) == ("died", "oom_kill")
    assert f"{pid} was killed by signal 9; the kernel's count of OOM kills increased" in (
        lines["Crash"])
    assert "greedy_report" in pathlib.Path(re.search(r" in (/\S+)$", lines["Crash"])[1]).read_text()
    said = lab.ctl("why", str(change["epoch"])).stdout
    assert "the kernel killed a process for lack of memory" in said
    assert said.count(" increased ") == 1
    assert "greedy_report" not in json.dumps(lab.rest(lab.wait_for_primary(), "/events")[1])
    order(lab)


def install_without(lab, name, library):
    """From now on the node has a directory of libraries of its own, with links to all the others.

    Returns the link that completes it: where it belongs, and to what it leads.
    """
    [(libraries,)] = lab.sql(None, "SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'")
    node = lab.nodes[name]
    whole, own = node.dir / "all-libraries", node.dir / "own-libraries"
    whole.mkdir()
    own.mkdir()
    for file in set(os.listdir(libraries)) - {library}:
        (own / file).symlink_to(whole / file)
    lab.stop_daemon(name)
    script = f'mount --bind {libraries} {whole}; mount --bind {own} {libraries}; exec "$@"'
    node.command = ("unshare", "--mount", "sh", "-ec", script, "sh", *node.command)
    lab.start(name)
    return own / library, whole / library


def visits(lab, name):
    return sum(log.read_text().count("database=shop application_name=pgbaton")
               for log in (lab.nodes[name].data / "log").iterdir())


def missing(lab):
    found = lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
    return [(one["member"], one["subject"], one["level"]) for one in found
            if one["code"] == "extension_missing"]


def test_a_replica_that_lacks_an_extension_is_named_and_takes_over_last(lab):
    lab.wait_until_synchronous()
    old = lab.wait_for_primary()
    flawed, sound = lab.replicas()
    visits_before = visits(lab, sound)  # It may have been the primary, which records sort orders.
    lab.nodes[flawed].change_settings({"tags": {"failover_priority": 9}})
    link, library = install_without(lab, flawed, "hstore.so")
    lab.wait_for(lambda: missing(lab) == [(flawed, "hstore", "warning")], "the finding")
    lab.wait_until_synchronous()
    order(lab)
    with pytest.raises(psycopg2.errors.UndefinedFile):
        lab.sql(dsn(lab.nodes[flawed].address) + " dbname=shop", "SELECT 'a=>1'::hstore")
    # A replica with the same libraries leaves the databases of users alone.
    assert visits(lab, sound) == visits_before

    lab.wait_until_replicated(replayed=True)
    lab.wait_for(lambda: lab.rest(old, "/forecast")[1]["successor"] == sound, "the forecast")
    lab.kill_node(old)
    assert lab.wait_for_another_primary(old) == sound
    order(lab)

    link.symlink_to(library)
    lab.ctl("reload", "demo", flawed, "--force")
    lab.wait_for(lambda: not missing(lab), "the end of the finding")
