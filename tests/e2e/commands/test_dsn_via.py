"""`dsn --via` prints the string for an application. test_drivers.py tries it with real drivers."""

import pytest

from cli_helpers import make_cluster, refused, well  # noqa: F401
from cli_terminal_helpers import screen

KEEPALIVES = "connect_timeout=2 keepalives_idle=1 keepalives_interval=1 keepalives_count=2"
HAPROXY = "HAProxy's port 5001"


def with_pgbouncers(cluster, *names):
    cluster.answer_all("GET /config", 200, {"pgbouncer_nodes": list(names)} if names else {})


def pooled(cluster, *words):
    result = cluster.ctl("dsn", "--via", "pgbouncer", *words)
    assert result.returncode == 0 and "default port" in result.stderr, result.stderr
    return result.stdout.strip()


@pytest.mark.parametrize(("addresses", "driver", "string"), [
    ("10.0.0.50, 10.0.1.50", "libpq", "host=10.0.0.50 port=5432"),
    ("10.0.0.50", "jdbc", "jdbc:postgresql://10.0.0.50:5432/postgres"),
    ("fd00::50", "node", "postgresql://[fd00::50]:5432/postgres")])
def test_the_string_names_the_floating_address(cluster, addresses, driver, string):
    cluster.view["members"][0]["vip"] = addresses
    assert well(cluster.ctl("dsn", "--via", "vip", "--driver", driver)) == f"{string}\n"


def test_the_string_names_only_the_nodes_with_a_pgbouncer(cluster):
    with_pgbouncers(cluster, "n1", "n3")
    assert pooled(cluster) == f"host=10.0.0.1,10.0.0.3 port=6432,6432 {KEEPALIVES}"
    assert pooled(cluster, "--driver", "jdbc") == (
        "jdbc:postgresql://10.0.0.1:6432,10.0.0.3:6432/postgres?connectTimeout=2&tcpKeepAlive=true")
    assert pooled(cluster, "-m", "n3") == "host=10.0.0.3 port=6432"
    refused(cluster.ctl("dsn", "--via", "pgbouncer", "-m", "n2"), '"n2" has no PgBouncer')


def test_node_postgres_gets_the_floating_address_if_each_node_has_a_pgbouncer(cluster):
    words = "dsn", "--via", "pgbouncer", "--driver", "node"
    with_pgbouncers(cluster, "n1", "n2", "n3")
    refused(cluster.ctl(*words), "requires a virtual IP")
    cluster.view["members"][0]["vip"] = "10.0.0.50"
    assert pooled(cluster, "--driver", "node") == "postgresql://10.0.0.50:6432/postgres"
    with_pgbouncers(cluster, "n1", "n2")
    refused(cluster.ctl(*words), "and PgBouncer on each node")


def test_a_cluster_with_neither_gets_an_error_and_no_string(cluster):
    with_pgbouncers(cluster)
    for via, why in (("vip", "has no virtual IP"), ("pgbouncer", "pgbouncer enable")):
        result = cluster.ctl("dsn", "--via", via)
        refused(result, why, "--all")
        assert result.stdout == ""


def test_options_that_contradict_it_are_refused(cluster):
    for more in (["--all"], ["--role", "replica"], ["--member", "n2"]):
        refused(cluster.ctl("dsn", "--via", "vip", *more), f"omit {more[0]}")
    refused(cluster.ctl("dsn", "--all", "--driver", "node", "--role", "replica"), "port 5001")


@pytest.mark.parametrize(("option", "value", "remedy"), [
    ("--via", "haproxy", "that machine, port 5000"), ("--via", "address", "vip or pgbouncer"),
    ("--via", "", "vip or pgbouncer"), ("--driver", "psycopg", "use --driver libpq")])
def test_an_unknown_value_is_named_with_its_remedy(cluster, option, value, remedy):
    result = cluster.ctl("dsn", option, value)
    assert (result.returncode, result.stdout) == (2, "")
    error = result.stderr.splitlines()[0]
    assert error.startswith(f"Error: {option} ") and f'"{value}"' in error and remedy in error


@pytest.mark.parametrize("driver", ["jdbc", "node"])
def test_the_path_of_the_authority_is_escaped_only_where_needed(cluster, driver):
    cluster.view["members"][0]["vip"] = "10.0.0.50"
    for more, path, shown in ((["--via", "vip"], "/etc/ha/ca.crt", "/etc/ha/ca.crt"),
                              (["--via", "vip"], "/a b&c+%#ä.crt", "/a%20b%26c%2b%25%23%c3%a4.crt"),
                              ([], "/etc/ha/ca.crt", "/etc/ha/ca.crt")):
        string = well(cluster.ctl("dsn", "--driver", driver, "--sslrootcert", path, *more))
        assert string.endswith(f"&sslrootcert={shown}\n")


@pytest.mark.parametrize(("vip", "pgbouncers", "words", "advice"), [
    (True, "n1", "", "--via vip, --via pgbouncer or --all"),
    (True, "", "", "--via vip or --all"),
    (False, "n1", "", "--via pgbouncer or --all"),
    (False, "", "", "--all"),
    (True, "", "--role primary", "--via vip or --all instead of --role"),
    (True, "", "--member n1", "--via vip or --all instead of --member"),
    (True, "n1", "--role replica", f"{HAPROXY}, or --all --role replica"),
    (True, "n1", "--role any", f"{HAPROXY}, or --all --role any"),
    (True, "n1", "--member n2", f"{HAPROXY}, or --all --role replica instead of --member"),
    (True, "n1 n2 n3", "--driver node", "--via vip or --via pgbouncer"),
    (True, "n1", "--driver node", "--via vip"),
    (False, "n1 n2 n3", "--driver node", "HAProxy's port 5000"),
    (True, "", "--driver node -r replica", "HAProxy's port 5001, which routes to the replicas")])
def test_the_hint_names_only_what_fits(cluster, vip, pgbouncers, words, advice):
    if vip:
        cluster.view["members"][0]["vip"] = "10.0.0.50"
    with_pgbouncers(cluster, *pgbouncers.split())
    assert f"For an application, use {advice}." in screen(cluster, "dsn", *words.split())


def test_only_a_terminal_gets_a_hint_and_only_for_one_node(cluster):
    cluster.view["members"][0]["vip"] = "10.0.0.50"
    assert "--via vip" in screen(cluster, "dsn", "--driver", "jdbc")
    assert "Hint" not in screen(cluster, "dsn", "--all") + screen(cluster, "dsn", "--via", "vip")
    assert well(cluster.ctl("dsn", "--driver", "jdbc")) == (
        "jdbc:postgresql://10.0.0.1:5432/postgres\n")


def hosts(cluster, *words):
    result = cluster.ctl("dsn", *words)
    assert result.returncode == 0, result.stderr
    return [host[-1] for host in result.stdout.split()[0].split(",")], result.stderr


@pytest.mark.parametrize("mark", [{"takes_no_reads": True}, {"tags": {"noloadbalance": True}}])
def test_no_reader_is_sent_to_a_member_that_takes_no_reads(cluster, mark):
    first, second, third = cluster.view["members"]
    second.update(mark)
    for role in ("replica", "any"):
        found, said = hosts(cluster, "--all", "--role", role)
        assert found == ["1", "3"] and '"n2" is omitted' in said
        assert HAPROXY in screen(cluster, "dsn", "--all", "--role", role)
    assert hosts(cluster, "--role", "replica")[0] == ["3"]
    assert hosts(cluster, "--member", "n2")[0] == ["2"]
    assert hosts(cluster, "--all") == (["1", "2", "3"], "")
    third.update(mark)
    assert hosts(cluster, "--all", "--role", "replica")[0] == ["1"]
    refused(cluster.ctl("dsn", "--role", "replica"), "use --member")
    refused(cluster.ctl("query", "--role", "replica", "-c", "SELECT 1"), "use --member")
    first.update(mark)
    refused(cluster.ctl("dsn", "--all", "--role", "replica"), "use --member")


def test_the_string_for_an_application_keeps_a_replica_that_is_unfit_only_now(cluster):
    cluster.view["members"][1]["replay_hangs"] = True
    assert hosts(cluster, "--role", "replica")[0] == ["3"]
    cluster.view["members"][2]["state"] = "unknown"
    assert hosts(cluster, "--all", "--role", "replica")[0] == ["1", "2", "3"]
    assert 'Warning: "n3"' in screen(cluster, "dsn", "--all", "--role", "replica")
