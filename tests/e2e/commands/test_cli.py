"""pgbatonctl against canned nodes: what it asks, what it prints, how it ends."""

import fcntl
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import threading

import pytest
import yaml

import systemctl
from cli_helpers import CTL, TABLE, dead_url, make_certificate, make_upgraded, refused, secure, well
from cli_helpers import make_cluster  # noqa: F401

ROOT = pathlib.Path(__file__).parents[3]


def test_list_prints_the_table(cluster):
    assert well(cluster.ctl("list")) == TABLE
    assert well(cluster.ctl("list", "demo")) == TABLE


def test_list_as_json_and_yaml_are_the_same_data(cluster):
    rows = json.loads(well(cluster.ctl("list", "-f", "json")))
    assert rows[0] == {"Cluster": "demo", "Member": "n1", "Host": "10.0.0.1", "Role": "Leader",
                       "State": "running", "TL": 4}
    assert rows[2]["Replay Lag"] == rows[2]["Lag in MB"] == 17
    assert yaml.safe_load(well(cluster.ctl("list", "--format", "yaml"))) == rows
    assert yaml.safe_load(well(cluster.ctl("list", "--format", "yml"))) == rows


def test_list_extended_shows_the_rings_each_member_reports(cluster):
    cluster["n1"].answers["GET /state"] = (200, {"guard": {"rings": ["timer", "watchdog"]}})
    out = well(cluster.ctl("list", "-e"))
    assert "| Rings" in out and "| timer, watchdog |" in out


def test_list_timestamp_stands_above_the_table(cluster):
    first, rest = well(cluster.ctl("list", "-t")).split("\n", 1)
    assert len(first) == len("2026-08-01 03:00:00")
    assert rest == TABLE


def test_check_asks_every_node_and_ends_as_monitoring_wants_it(cluster):
    for number, (name, node) in enumerate(cluster.nodes.items()):
        node.answers["GET /state"] = (200, {"name": name, "node": str(number), "version": "1.0"})
        node.answers["OPTIONS /primary"] = (200 if name == "n1" else 503, "")
        node.answers["OPTIONS /replica"] = (503 if name == "n1" else 200, "")
    result = cluster.ctl("check", "-f", "json")
    rows = json.loads(result.stdout)
    assert result.returncode == 0, rows
    assert {"State": "ok", "Check": "HAProxy",
            "Text": "would send writes to n1, and reads to n2, n3"} in rows

    cluster.answer_all("GET /config", 200, {"tll": 5, "owner": "team-db", "loop_wait": 10})
    result = cluster.ctl("check", "--quiet")
    assert result.stdout.startswith("1 warning, ") and "tll: " in result.stdout
    cluster.answer_all("GET /config", 200, {})

    cluster["n3"].answers["GET /state"] = (200, {"name": "n3", "node": "2", "version": "0.9"})
    result = cluster.ctl("check", "--quiet")
    assert result.returncode == 1
    assert result.stdout.startswith("1 warning, ") and "n3 has 0.9" in result.stdout

    cluster["n3"].close()
    result = cluster.ctl("check", "-q")
    assert result.returncode == 2
    assert re.search(r"^wrong +HTTP +n3 .*restapi.connect_address", result.stdout, re.MULTILINE)


def test_check_finds_the_file_of_another_node_before_the_first_start(tmp_path, cluster):
    text = (ROOT / "conf" / "n1.yaml").read_text()
    cluster.settings.write_text(text.replace("10.0.0.", "203.0.113."))
    cluster.settings.chmod(0o666)
    result = cluster.ctl("check", "-q")
    assert result.returncode == 2
    assert "203.0.113.1 is not an address of this machine" in result.stdout
    assert "raft.password: is the publicly known sample password" in result.stdout
    assert "is writable by every user of this machine" in result.stdout
    assert list(tmp_path.iterdir()) == [cluster.settings]


def test_check_sends_passwords_only_to_servers_that_its_own_daemon_names(cluster):
    """While the daemon is down, any user of the machine may answer at its port."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)
        port = server.getsockname()[1]
        leader = cluster.member("n1", "leader", "running", host="127.0.0.1", port=port)
        cluster.view["members"] = [leader]
        cluster.answer_all("GET /state", 200, {"name": "n1", "postgresql": {"answers": True}})
        user = {"username": "postgres", "password": "secret"}
        cluster.settings.write_text(yaml.safe_dump({
            "scope": "demo",
            "name": "n1",
            "restapi": {"connect_address": f"127.0.0.1:{cluster['n1'].port}"},
            "raft": {"data_dir": str(cluster.folder)},
            "postgresql": {"authentication": {"superuser": user}},
        }))
        with open(cluster.folder / "owner.lock", "w") as lock:
            cluster.ctl("check")
            with pytest.raises(BlockingIOError):
                server.accept()
            fcntl.flock(lock, fcntl.LOCK_EX)  # As the daemon has it.
            cluster.ctl("check")
            server.accept()[0].close()


def test_topology_is_a_tree(cluster):
    cluster.view["members"][2]["tags"] = {"replicatefrom": "n2"}
    out = well(cluster.ctl("topology"))
    assert "| + n2   |" in out and "|   + n3 |" in out


def test_another_node_is_asked_when_the_first_is_down(cluster):
    cluster.settings.write_text(f"ctl:\n  hosts: ['{dead_url()}', '{cluster['n3'].url}']\n")
    assert well(cluster.ctl("list")) == TABLE
    cluster.settings.write_text("")
    hosts = f"{dead_url()},127.0.0.1:{cluster['n3'].port}"
    assert well(cluster.ctl("-d", hosts, "list")) == TABLE


def test_a_node_that_says_why_it_cannot_answer_is_quoted(cluster):
    cluster.answer_all("GET /config", 502, "the cluster has no configuration yet")
    cluster.view["members"][2]["api_url"] = dead_url()
    output = refused(cluster.ctl("show-config"), "502 the cluster has no configuration yet")
    assert "connect" not in output


def test_the_level_debug_shows_whom_the_command_asks(cluster):
    url, dead = cluster["n3"].url, dead_url()
    cluster.settings.write_text(f"ctl:\n  hosts: ['{dead}', '{url}']\n")
    lines = cluster.ctl("list", env={"LOGLEVEL": "INFO", "PATRONI_LOG_LEVEL": "debug"}).stderr
    assert lines.startswith(f"DEBUG: GET {dead}/cluster: {dead}/cluster: Failed to connect")
    assert lines.endswith(f"DEBUG: GET {url}/cluster: 200\n")


def test_a_node_that_cannot_tell_is_passed_over(cluster):
    cluster["n2"].answers["GET /cluster"] = (503, "no view")
    cluster.settings.write_text(
        f"ctl:\n  hosts: ['{cluster['n2'].url}', '{cluster['n3'].url}']\n")
    assert well(cluster.ctl("list")) == TABLE


def test_a_node_that_knows_no_leader_is_passed_over(cluster):
    lonely = {"scope": "demo", "members": [], "problem": "no majority is connected"}
    cluster["n2"].answers["GET /cluster"] = (200, lonely)
    assert "No majority is connected" in well(cluster.ctl("list"))
    cluster.settings.write_text(
        f"ctl:\n  hosts: ['{cluster['n2'].url}', '{cluster['n3'].url}']\n")
    assert well(cluster.ctl("list")) == TABLE


def test_the_daemons_own_file_names_the_nodes(cluster):
    cluster.settings.write_text(
        "scope: demo\nname: n1\nrestapi:\n  listen: 0.0.0.0:8008\n"
        f"  connect_address: 127.0.0.1:{cluster['n1'].port}\n"
        "raft:\n  self_addr: 10.0.0.1:2222\n")
    assert well(cluster.ctl("list")) == TABLE


def test_partners_are_asked_on_our_own_port(cluster):
    cluster.settings.write_text(
        f"restapi:\n  connect_address: 127.0.0.2:{cluster['n1'].port}\n"
        "raft:\n  partner_addrs: ['127.0.0.1:2222']\n")
    assert well(cluster.ctl("list")) == TABLE


def test_environment_wins_over_the_file(cluster):
    env = {"PATRONI_RESTAPI_CONNECT_ADDRESS": f"127.0.0.1:{cluster['n1'].port}"}
    cluster.settings.write_text(f"restapi:\n  connect_address: {dead_url()}\n")
    assert well(cluster.ctl("list", env=env)) == TABLE
    env = {"PGBATONCTL_CONFIG_FILE": str(cluster.settings), **env}
    assert well(cluster.ctl("list", env=env, settings=False)) == TABLE


def test_a_directory_of_files_is_read_as_the_daemon_reads_it(cluster):
    folder = cluster.folder / "conf.d"
    folder.mkdir()
    (folder / "10-first.yml").write_text(f"scope: demo\nctl:\n  hosts: {dead_url()}\n")
    (folder / "20-later.yml").write_text(cluster.settings.read_text())
    assert well(cluster.ctl("-c", str(folder), "list", settings=False)) == TABLE


def test_default_file_is_found_below_home(cluster):
    folder = cluster.folder / ".config" / "patroni"
    folder.mkdir(parents=True)
    (folder / "patronictl.yaml").write_text(cluster.settings.read_text())
    assert well(cluster.ctl("list", settings=False)) == TABLE


def test_nobody_there_is_an_error(cluster):
    cluster.settings.write_text(f"ctl:\n  hosts: {dead_url()}\n")
    result = cluster.ctl("list")
    assert result.returncode == 1
    assert result.stderr.startswith("Error: ") and result.stdout == ""


def test_wrong_use_is_status_2(cluster):
    for words in ([], ["nonsense"], ["list", "--nonsense"], ["list", "-f", "xml"], ["remove"],
                  ["flush", "demo", "everything"], ["list", "-w", "0"],
                  ["switchover", "demo", "too", "much"]):
        result = cluster.ctl(*words)
        assert result.returncode == 2, words
        assert "Usage: pgbatonctl" in result.stderr
        assert not words or not result.stderr.startswith("Usage"), f"no cause for {words}"
    assert "Usage: pgbatonctl list" in well(cluster.ctl("list", "--help"))
    assert "Commands:" in well(cluster.ctl("--help"))
    assert well(cluster.ctl("--version")).startswith("pgbatonctl version ")


def test_help_needs_no_settings(cluster):
    cluster.settings.unlink()
    assert "--candidate MEMBER" in well(cluster.ctl("switchover", "--help"))


@pytest.mark.parametrize("words, expected", [
    (["to"], {"topology"}),
    (["help", "to"], {"topology"}),
    (["setup", "--from"], {"--from-server", "--from-backup"}),
    (["list", "--t"], {"--timestamp"}),
    (["list", "-f", "j"], {"json"}),
    (["list", "--format", "=", "y"], {"yaml"}),
    (["switchover", "--candidate", ""], {"demo", "n1", "n2", "n3"}),
    (["reinit", "demo", "n"], {"n1", "n2", "n3"}),
    (["edit-config", "--set", ""], set()),
    (["edit-config", "--apply", "ctl"], {"ctl.yaml"}),
])
def test_bash_completes_what_the_help_names(cluster, words, expected):
    words = [str(CTL), "-c", str(cluster.settings), *words]
    script = (f"source {ROOT}/cli/completion.bash; COMP_WORDS=(\"$@\"); COMP_CWORD=$(($# - 1)); "
              "_pgbatonctl; printf '%s\\n' \"${COMPREPLY[@]}\"")
    result = subprocess.run(["bash", "-c", script, "bash", *words], cwd=cluster.folder, text=True,
                            capture_output=True, timeout=30, check=False)
    assert set(well(result).split()) == expected


@pytest.mark.parametrize("words, text", [
    (["pause", "n2"], '"n2" is a member, but this argument must be the cluster name "demo"'),
    (["switchover", "n1", "--force"], "this argument must be the cluster name"),
    (["check", "prod"], "correct the cluster name in the command"),
    (["edit-config", "ttl=5"], "use -s ttl=5"),
    (["switchover", "demo", "n2", "--force"], "use --candidate n2"),
    (["switchover", "n2", "--force"], "use --candidate n2"),
    (["failover", "n2", "--force"], "use --candidate n2"),
    (["switchover", "--candidate", "--force"], "--candidate requires a value"),
    (["lst"], 'Did you mean "list"?'),
    (["switch"], 'Did you mean "switchover"?'),
    (["query"], "either --command or --file"),
    (["query", "-c", "SELECT 1", "-r", "replica", "-m", "n2"], "cannot be used together"),
    (["reinit", "demo", "--force"], "No member was specified"),
    (["restart", "demo", "-r", "boss"], "the roles are leader, primary"),
    (["dsn", "-r", "boss"], "the roles are leader, primary"),
    (["restart", "other", "--force"], 'the nodes belong to cluster "demo", not "other"'),
    (["list", "-f", "xml"], "specify pretty, tsv, json or yaml"),
    (["-d", "etcd://h:2379", "list"], "specify the address of a node"),
    (["list", "-c", "x.yml"], "-c must come before the command"),
    (["restart", "demo", "n2,n3", "--force"], "separate member names with spaces"),
    (["edit-config", "ttl", "5"], "specify each setting as -s KEY=VALUE"),
    (["query", "SELECT", "1"], "put the statement after -c"),
    (["pause", "--config-file", "x.yml"], "--config-file must come before the command"),
    (["list", "--watch", "soon"], 'specify seconds, such as 5'),
    (["status"], '"list" shows the members'),
    (["promote", "n2"], '"switchover" makes another member'),
    (["backup", "lst"], 'unknown subcommand "lst"; specify one of: enable, list, now'),
    (["backup"], "the subcommand is missing"),
    (["backup", "list", "--full"], 'do not match the usage of "list"'),
    (["member", "add"], 'do not match the usage of "add"'),
    (["history", "demo", "extra"], 'unexpected argument "extra"'),
    (["join"], "an argument is missing"),
    (["upgrade"], "specify the new major version"),
    (["restore"], "specify exactly one of --to"),
    (["restore", "--to", "latest", "--port", "5555"], "--port and --repository require --into"),
    (["setup", "--from-server", "--from-backup", "x"], "specify only one of --from-server"),
    (["edit-config", "--apply", "a", "--replace", "b"], "cannot be used together"),
    (["restore", "--undo", "--port", "5555"], "cannot be used with --undo"),
    (["why", "demo", "extra", "3"], "at most a cluster name and an epoch"),
    (["why", "--all", "3"], "either --all or an epoch"),
])
def test_a_mistake_is_answered_with_what_would_be_right(cluster, words, text):
    result = cluster.ctl(*words)
    assert text in result.stdout + result.stderr
    assert result.returncode != 0 or words[0] == "reinit"
    assert cluster.changes == []


def test_a_wrong_scheme_or_no_settings_at_all_are_explained(cluster):
    url = cluster["n1"].url
    refused(cluster.ctl("-d", url.replace("http:", "https:"), "list"), "specify http://")
    env = {"PATRONI_RESTAPI_CONNECT_ADDRESS": ""}
    if not pathlib.Path("/etc/pgbaton/pgbaton.yaml").exists():
        refused(cluster.ctl("list", env=env, settings=False), "use -c FILE or -d HOST")
    cluster.settings.write_text("etcd3: {hosts: '10.0.0.1:2379'}\n")
    refused(cluster.ctl("list", env=env), "ctl.yaml lists no nodes", "ctl.hosts")


def test_all_settings_may_stand_in_variables(cluster):
    if pathlib.Path("/etc/pgbaton/pgbaton.yaml").exists():
        pytest.skip("the file of this machine would win")
    for env in ({"PATRONI_CONFIGURATION": cluster.settings.read_text()},
                {"PATRONI_SCOPE": "demo", "PGBATON_CTL_HOSTS": cluster["n2"].url}):
        cluster.answer_all("POST /reload", 202, "soon")
        assert "member n3" in well(cluster.ctl("reload", "n3", "--force", env=env, settings=False))


def test_a_missing_or_broken_file_is_an_error(cluster):
    missing = str(cluster.folder / "none.yaml")
    refused(cluster.ctl("-c", missing, "list", settings=False), "Error: ", "none.yaml")
    cluster.settings.write_text("scope: demo\nscope: twice\n")
    refused(cluster.ctl("list"), "Error: ", "ctl.yaml:2")
    cluster.settings.write_text("ctl:\n  insecure: perhaps\n")
    refused(cluster.ctl("list"), "ctl.insecure")


def test_another_clusters_name_is_an_error(cluster):
    refused(cluster.ctl("list", "other"), '"demo", not "other"')


def test_an_answer_that_is_no_json_is_an_error(cluster):
    cluster["n2"].answers["GET /cluster"] = (200, '{"members": [')
    refused(cluster.ctl("list"), "Error: ", "/cluster")


def test_history_prints_table_and_json(cluster):
    cluster.answer_all("GET /history", 200, [
        [1, 25623960, "no recovery target specified", "2026-07-01T10:00:00.123456+00:00", "n2"]])
    assert well(cluster.ctl("history")) == """\
+----+----------+------------------------------+----------------------------------+------------+
| TL |      LSN | Reason                       | Timestamp                        | New Leader |
+----+----------+------------------------------+----------------------------------+------------+
|  1 | 25623960 | no recovery target specified | 2026-07-01T10:00:00.123456+00:00 | n2         |
+----+----------+------------------------------+----------------------------------+------------+
"""
    assert json.loads(well(cluster.ctl("history", "-f", "json"))) == [
        {"TL": 1, "LSN": 25623960, "Reason": "no recovery target specified",
         "Timestamp": "2026-07-01T10:00:00.123456+00:00", "New Leader": "n2"}]


def test_verbose_history_prints_each_grant_with_its_proof(cluster):
    proof = "commits of n1 waited for 1 of n2 n3; WAL ends: n2 0/30 n3 0/20"
    at = "2026-07-01T10:00:00+00:00"
    grant = {"at": at, "fenced": False, "proven": False, "served": True}
    cluster.answer_all("GET /state", 200, {"grants": [
        grant | {"epoch": 1, "name": "n1", "reason": "first", "fenced": True},
        grant | {"epoch": 2, "name": "n2", "reason": "n1 was silent", "proven": True,
                 "proof": proof},
        grant | {"epoch": 3, "name": "n3", "reason": "n2 was silent", "served": False}]})
    lines = well(cluster.ctl("history", "--verbose")).splitlines()
    assert [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines if "|" in line] == [
        ["Epoch", "Timestamp", "New Leader", "Begins", "Served", "Reason", "Proof"],
        ["1", at, "n1", "old primary gone", "true", "first", ""],
        ["2", at, "n2", "with the proof", "true", "n1 was silent", proof],
        ["3", at, "n3", "after the lease", "false", "n2 was silent", ""]]
    assert json.loads(well(cluster.ctl("history", "--verbose", "-f", "json")))[1]["proof"] == proof


def test_dsn_is_the_leaders_or_that_of_a_role_or_member(cluster):
    assert well(cluster.ctl("dsn")) == "host=10.0.0.1 port=5432\n"
    assert well(cluster.ctl("dsn", "-r", "replica")) == "host=10.0.0.2 port=5432\n"
    assert well(cluster.ctl("dsn", "-m", "n3", "demo")) == "host=10.0.0.3 port=5432\n"
    refused(cluster.ctl("dsn", "-m", "n9"))
    refused(cluster.ctl("dsn", "-r", "replica", "-m", "n3"))


def test_dsn_of_all_has_each_member_with_postgresql_and_its_port(cluster):
    leader, down, witness = cluster.view["members"]
    down.update(state="stopped", host="fd00::2", port=5433)
    witness.update(role="witness")
    del witness["host"], witness["port"]
    assert well(cluster.ctl("dsn", "--all")).startswith(
        "host=10.0.0.1,fd00::2 port=5432,5433 target_session_attrs=read-write ")
    leader.update(role="standby_leader")
    assert " target_session_attrs=any " in well(cluster.ctl("dsn", "--all"))
    refused(cluster.ctl("dsn", "--all", "-m", "n2"))


@pytest.mark.parametrize(("role", "libpq", "jdbc"), [
    ("replica", "prefer-standby", "preferSecondary"), ("any", "any", "any"),
    ("primary", "read-write", "primary")])
def test_dsn_of_all_lets_the_driver_find_a_role(cluster, role, libpq, jdbc):
    words = "dsn", "--all", "--role", role
    assert f"5432,5432,5432 target_session_attrs={libpq} " in well(cluster.ctl(*words))
    assert f"?targetServerType={jdbc}&" in well(cluster.ctl(*words, "--driver", "jdbc"))


def test_dsn_says_what_node_postgres_lacks_for_tls(cluster):
    plain = well(cluster.ctl("dsn", "--driver", "node"))
    leader = cluster.view["members"][0]
    leader["api_url"] = leader["api_url"].replace("http:", "https:")
    result = cluster.ctl("dsn", "--driver", "node")
    assert (result.returncode, result.stdout) == (0, plain)
    assert "--sslrootcert" in result.stderr
    well(cluster.ctl("dsn", "--driver", "node", "--sslrootcert", "/ca.crt"))


def test_version_asks_each_member(cluster):
    assert well(cluster.ctl("version")).startswith("pgbatonctl version ")
    cluster.answer_all("GET /patroni", 200,
                       {"server_version": 160004, "pgbaton": {"version": "0.1.0"}})
    lines = well(cluster.ctl("version", "demo", "n1", "n3")).splitlines()
    assert lines[1:] == ["", "n1: pgbaton 0.1.0 PostgreSQL 16.4",
                         "n3: pgbaton 0.1.0 PostgreSQL 16.4"]
    cluster["n3"].answers["GET /patroni"] = (500, "no")
    refused(cluster.ctl("version", "demo"), "n1: pgbaton 0.1.0", "n3: could not")


@pytest.fixture(name="query")
def make_query(cluster, server_port):
    """Runs the command. n1 has the real server, and the others have none."""
    for member in cluster.view["members"]:
        here = member["name"] == "n1"
        member.update(host="127.0.0.1",
                      port=server_port if here else int(dead_url().rsplit(":", 1)[1]))
    return lambda *words, **more: cluster.ctl(
        "query", "-U", "dba", "-d", "postgres", *words, **more)


ROWS = "SELECT a, a > 1 AS b, CASE WHEN a > 1 THEN 'x' END AS c FROM generate_series(1, 2) a"


@pytest.mark.parametrize("options, expected", [
    ([], "a\tb\tc\n1\tFalse\t\n2\tTrue\tx\n"),
    (["--delimiter", ";"], "a;b;c\n1;False;\n2;True;x\n"),
    (["--format", "json"], '[{"a": 1, "b": false, "c": null}, {"a": 2, "b": true, "c": "x"}]\n'),
    (["--format", "yaml"], "- a: 1\n  b: false\n  c: null\n- a: 2\n  b: true\n  c: x\n"),
    (["--format", "pretty"], """\
+---+-------+---+
| a | b     | c |
+---+-------+---+
| 1 | False |   |
| 2 | True  | x |
+---+-------+---+
"""),
])
def test_query_prints_rows_as_scripts_know_them(query, options, expected):
    assert well(query("-c", ROWS, *options)) == expected


def test_query_reads_a_file_and_shows_what_the_last_statement_gives(query, tmp_path):
    script = tmp_path / "script.sql"
    script.write_text("CREATE TEMP TABLE t AS SELECT 1 AS one; SELECT one FROM t;")
    assert well(query("-f", str(script))) == "one\n1\n"
    assert well(query("-f", "-", answers="SHOW application_name")) == (
        "application_name\npgbatonctl\n")
    assert well(query("-c", "CREATE TEMP TABLE t ()")) == "CREATE TABLE\n"
    assert well(query("-c", "SELECT 1 AS a", "--password", answers="x\n")) == "Password: a\n1\n"
    for role in ("leader", "primary", "master"):
        assert well(query("-c", "SELECT 1 AS a", "-r", role)) == "a\n1\n"


def test_query_that_fails_says_so_in_a_row_and_in_words(query):
    result = query("-c", "SELECT * FROM nowhere")
    assert re.fullmatch(r"[-0-9]{10} [:0-9]{8}\tERROR, SQLSTATE: 42P01\n", result.stdout)
    refused(result, 'relation "nowhere" does not exist')
    refused(query("-c", "SELECT 1", "-m", "n2"), "No connection to member n2 is available")
    refused(query("-c", "SELECT 1", "-r", "replica"), "No connection to role=replica is available")
    refused(query("-c", "SELECT 1", "-m", "n4"), "the members are: n1, n2, n3")


def test_query_leaves_out_a_server_that_has_lost_the_role(cluster, query):
    """n1 is a primary, whatever the cluster says of it."""
    cluster.view["members"][0]["role"] = "replica"
    refused(query("-c", "SELECT 1", "-r", "replica"), "No connection to role=replica is available")
    assert well(query("-c", "SELECT 1 AS a", "-r", "any")) == "a\n1\n"


@pytest.mark.usefixtures("query")
def test_query_repeats_itself(cluster):
    """The first session ends itself, and the next look has a new one."""
    words = [str(CTL), "-c", str(cluster.settings), "query", "-U", "dba", "-d", "postgres", "-w",
             "0.01", "-c", "SELECT pg_terminate_backend(pg_backend_pid())"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as process:
        lines = [process.stdout.readline() for _ in range(4)]
        process.terminate()
    assert all("terminating connection" in line for line in lines), lines


def test_switchover_asks_the_leader_and_shows_the_table_again(cluster):
    cluster["n1"].answers["POST /switchover"] = (200, 'Successfully switched over to "n2"')
    out = well(cluster.ctl("switchover", "--candidate", "n2", "--force"))
    assert cluster["n1"].body("POST /switchover") == {
        "leader": "n1", "candidate": "n2", "prewarm": True}
    assert out.startswith("Current cluster topology\n" + TABLE)
    assert ' Successfully switched over to "n2"\n' in out
    assert out.endswith(TABLE)
    assert cluster["n2"].calls() == [] and cluster["n3"].calls() == []


def test_switchover_asks_for_what_was_not_said(cluster):
    cluster["n1"].answers["POST /switchover"] = (202, "Switchover scheduled")
    result = cluster.ctl("switchover", answers="\nn3\n2030-08-01T03:00+02:00\ny\n")
    out = well(result)
    assert "Primary [n1]: " in out
    assert "Candidate ['n2', 'n3'] []: " in out
    assert "When should the switchover take place (e.g. " in out
    assert "demoting current leader n1? [y/N]: " in out
    assert cluster["n1"].body("POST /switchover") == {
        "leader": "n1", "candidate": "n3", "scheduled_at": "2030-08-01T03:00:00+02:00"}


def test_a_failover_with_a_leader_is_a_switchover_as_in_old_scripts(cluster):
    cluster["n1"].answers["POST /switchover"] = (200, 'Successfully switched over to "n2"')
    well(cluster.ctl("failover", "--master", "n1", "--candidate", "n2", "--force"))
    assert cluster["n1"].body("POST /switchover") == {
        "leader": "n1", "candidate": "n2", "prewarm": True}


def test_a_mistyped_answer_is_asked_again(cluster):
    cluster["n1"].answers["POST /switchover"] = (200, 'Successfully switched over to "n2"')
    cluster.view["members"][2]["cannot_take_over"] = "is not reachable"
    answers = ["n2", "n1", "n9", "n3", "n2", "some day", "now", "ja", "y"]
    out = cluster.ctl("switchover", answers="\n".join(answers) + "\n")
    assert out.returncode == 0, out.stdout + out.stderr
    assert out.stderr.splitlines() == [
        'Error: member "n2" is not the leader of the cluster; the leader is "n1"',
        'Error: "n9" is not a member of the cluster; the members are: n1, n2, n3',
        'Error: member "n3" cannot take over: it is not reachable',
        'Error: "some day" is not a valid time; use the form 2026-08-01T03:00+00:00',
    ]
    assert '"ja" is neither yes nor no.\n' in out.stdout
    assert cluster["n1"].body("POST /switchover") == {
        "leader": "n1", "candidate": "n2", "prewarm": True}


def test_without_a_leader_the_refusal_says_what_helps(cluster):
    cluster.view["members"][0]["role"] = "replica"
    cluster.view["problem"] = 'no node is primary: start "n1", the last primary'
    for words in (["switchover", "--force"], ["reinit", "demo", "n2", "--force"], ["dsn"]):
        refused(cluster.ctl(*words), 'Error: the cluster has no leader', 'start "n1", the last')


def test_a_time_without_zone_is_local(cluster):
    cluster["n1"].answers["POST /switchover"] = (202, "Switchover scheduled")
    well(cluster.ctl("switchover", "--scheduled", "2030-08-01 03:00", "--force",
                     env={"TZ": "XYZ-5:30"}))
    assert cluster["n1"].body("POST /switchover")["scheduled_at"] == "2030-08-01T03:00:00+05:30"


@pytest.mark.parametrize("answers", ["", "\n", "\n\n\n", "\n\n\nn\n", "\n\n\n\n"])
def test_an_unfinished_answer_aborts(cluster, answers):
    refused(cluster.ctl("switchover", answers=answers), "Aborted!")
    assert cluster["n1"].calls() == []


@pytest.mark.parametrize("words, text", [
    (["switchover", "--leader", "n2", "--force"], "is not the leader"),
    (["switchover", "--master", "n2", "--force"], "is not the leader"),
    (["switchover", "--candidate", "n1", "--force"], "is already the leader"),
    (["switchover", "--candidate", "n9", "--force"], "the members are: n1, n2, n3"),
    (["switchover", "--scheduled", "some day", "--force"], "is not a valid time"),
    (["failover", "--force"], "requires a candidate"),
    (["failover", "--candidate", "n1", "--force"], "is already the leader"),
])
def test_what_cannot_work_is_refused_before_it_is_sent(cluster, words, text):
    refused(cluster.ctl(*words), "Error: ", text)
    assert cluster["n1"].calls() == []


def test_a_switchover_to_the_site_of_the_primary_alone_names_it(cluster):
    for member in cluster.view["members"]:
        member["site"] = "dc2" if member["name"] == "n1" else "dc1"
    refused(cluster.ctl("switchover", "--site", "dc2", "--force"),
            'No candidates found to switchover to: "n1" is the primary there already')


def test_no_candidates_and_pause_are_refused_in_known_words(cluster):
    cluster.view["pause"] = True
    refused(cluster.ctl("switchover", "--candidate", "n2", "--scheduled", "2030-01-01T00:00",
                        "--force"), "Can't schedule switchover in the paused state")
    for member in cluster.view["members"][1:]:
        member["cannot_take_over"] = "is tagged nofailover"
    why = ': "n2" is tagged nofailover; "n3" is tagged nofailover'
    refused(cluster.ctl("switchover", "--force"), "No candidates found to switchover to" + why)
    refused(cluster.ctl("failover", "--force"), "No candidates found to failover to" + why)


def test_a_switchover_that_the_cluster_refuses_is_a_failure(cluster):
    cluster["n1"].answers["POST /switchover"] = (412, "no good candidates have been found")
    refused(cluster.ctl("switchover", "--force"),
            "Switchover failed, details: 412, no good candidates have been found")
    cluster["n1"].answers["POST /switchover"] = (503, "Switchover status unknown")
    refused(cluster.ctl("switchover", "--force"), "result unknown")


def test_a_request_that_may_have_been_heard_is_not_sent_twice(cluster):
    cluster["n1"].answers["POST /switchover"] = (None, "")
    refused(cluster.ctl("switchover", "--force"), "Error: ", "no answer")
    assert cluster["n2"].calls() == [] and cluster["n3"].calls() == []


def test_a_request_goes_on_to_another_node_when_the_leaders_is_down(cluster):
    cluster.view["members"][0]["api_url"] = dead_url() + "/patroni"
    cluster["n2"].answers["POST /switchover"] = (200, 'Successfully switched over to "n2"')
    well(cluster.ctl("switchover", "--candidate", "n2", "--force"))
    assert cluster["n2"].calls() == ["POST /switchover"]


def test_a_leader_that_the_others_do_not_hear_is_not_asked(cluster):
    cluster.view["members"][0]["state"] = "unknown"
    cluster["n2"].answers["POST /failover"] = (200, 'Successfully failed over to "n2"')
    well(cluster.ctl("failover", "--candidate", "n2", "--force"))
    assert cluster["n2"].body("POST /failover") == {"candidate": "n2"}


def test_failover_to_an_asynchronous_node_has_to_be_meant(cluster):
    cluster["n1"].answers["POST /failover"] = (200, 'Successfully failed over to "n3"')
    refused(cluster.ctl("failover", "--candidate", "n3", answers="n\n"), "asynchronous", "Aborted!")
    assert cluster["n1"].calls() == []
    well(cluster.ctl("failover", "--candidate", "n3", answers="y\ny\n"))
    assert cluster["n1"].body("POST /failover") == {"candidate": "n3"}


def test_a_failover_in_a_pause_does_not_trust_that_the_primary_runs(cluster):
    """For some seconds a lost primary is listed as it was."""
    cluster.answer_all("POST /failover", 200, "Successfully failed over")
    assert "more WAL" not in well(cluster.ctl("failover", "--candidate", "n3", "--force"))
    cluster.view["pause"] = True
    cluster.answer_all("GET /config", 200, {"pause": True})
    said = well(cluster.ctl("failover", "--candidate", "n3", "--force"))
    assert '"n2" has more WAL than "n3"' in said and "if the primary is still running" in said


def test_the_note_of_an_operation_is_written_again_if_the_node_was_not_ready(cluster):
    note = {"kind": "restore", "node": "n1", "back": "restore --undo"}
    cluster.view["pause"] = True
    cluster.answer_all("POST /failover", 200, "Successfully failed over")
    cluster.answer_all("GET /config", 200, {"pause": True, "pgbaton_operation": note})
    cluster["n1"].answers["PATCH /config"] = [(503, "not known here yet"), (200, {})]
    done = cluster.ctl("failover", "--candidate", "n3", "--force")
    assert "not known here yet" not in done.stderr + well(done)


def test_a_failover_names_a_node_that_has_more(cluster):
    cluster.view["members"][0]["state"] = "unknown"  # The cluster is paused, say.
    cluster.answer_all("POST /failover", 200, "Successfully failed over")
    assert '"n2" has more WAL than "n3"' in well(
        cluster.ctl("failover", "--candidate", "n3", "--force"))
    assert "more WAL" not in well(cluster.ctl("failover", "--candidate", "n2", "--force"))
    for member, lsn in zip(cluster.view["members"][1:], ("0/401D4D8", "0/401D5E0")):
        member.update(lag=0, lsn=lsn)  # Both have more than the primary has last told.
    assert '"n3" has more WAL than "n2"' in well(
        cluster.ctl("failover", "--candidate", "n2", "--force"))
    cluster.view["members"][1].update(state="stopped", lag="unknown")
    for role in ("sync_standby", "replica"):
        cluster.view["members"][1]["role"] = role
        assert '"n2" does not report its WAL position, and may have more WAL than "n3"' in well(
            cluster.ctl("failover", "--candidate", "n3", "--force"))


STREAMING = {"state": "running", "replication_state": "streaming"}


def test_restart_begins_with_replicas_and_waits_until_each_streams(cluster):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    cluster.answer_all("GET /patroni", 200, STREAMING)
    cluster["n2"].answers["GET /patroni"] = [(200, {"state": "running"}), (200, STREAMING)]
    out = well(cluster.ctl("restart", "demo", "--force"))
    assert cluster.changes == ["n2 /restart", "n3 /restart", "n1 /restart"]
    assert cluster["n2"].calls()[:3] == ["POST /restart", "GET /patroni", "GET /patroni"]
    assert out.endswith("Success: restart on member n2\nSuccess: restart on member n3\n"
                        "Success: restart on member n1\n")
    assert cluster["n1"].body("POST /restart") == {}


@pytest.mark.parametrize("words, changes", [
    (["restart"], ["n2 /restart", "n3 /restart", "n1 /restart"]),
    (["restart", "n3"], ["n3 /restart"]),
    (["reload", "n1", "n3"], ["n1 /reload", "n3 /reload"]),
    (["reinit", "n3"], ["n3 /reinitialize"]),
    (["flush", "restart"], ["n3 /restart"]),
    (["flush", "n3", "restart"], ["n3 /restart"]),
])
def test_the_name_of_the_cluster_defaults_to_the_scope(cluster, words, changes):
    for call in ("POST /restart", "POST /reload", "POST /reinitialize", "DELETE /restart"):
        cluster.answer_all(call, 200, "done")
    cluster.answer_all("GET /patroni", 200, STREAMING)
    cluster.view["members"][2]["scheduled_restart"] = {"schedule": "2030-01-01T00:00:00+00:00"}
    well(cluster.ctl(*words, "--force"))
    assert cluster.changes == changes
    for scope, why in (("scope: other\n", 'not "other"'), ("", "cluster")):
        cluster.settings.write_text(f"{scope}ctl:\n  hosts: {cluster['n2'].url}\n")
        result = cluster.ctl(*words, "--force")
        assert result.returncode != 0 and why in result.stderr
    assert cluster.changes == changes


def test_restart_does_not_wait_for_a_replica_that_has_taken_over_meanwhile(cluster):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    cluster.answer_all("GET /patroni", 200, STREAMING)
    cluster["n2"].answers["GET /patroni"] = (200, {"state": "running", "role": "primary"})
    well(cluster.ctl("restart", "demo", "--force"))
    assert cluster.changes == ["n2 /restart", "n3 /restart", "n1 /restart"]


def test_replicas_that_had_to_wait_for_the_leader_are_restarted_again(cluster):
    """max_connections was lowered: a replica takes it only after the primary has it."""
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    cluster.answer_all("GET /patroni", 200, STREAMING)
    cluster["n3"].answers["GET /patroni"] = (200, STREAMING | {"pending_restart": True})
    out = well(cluster.ctl("restart", "demo", "--force"))
    assert cluster.changes == [f"{name} /restart" for name in ("n2", "n3", "n1", "n3")]
    assert "a lower value before the primary did: n3\n" in out
    cluster.view["members"][2]["state"] = "running"  # It had just been restarted.
    assert "a lower value before the primary did: n3\n" in well(
        cluster.ctl("restart", "demo", "--force"))


def test_a_standby_cluster_is_told_that_the_other_site_needs_a_lower_value_first(cluster):
    cluster.view["members"][0]["role"] = "standby_leader"
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    cluster.answer_all("GET /patroni", 200, STREAMING | {"pending_restart": True})
    refused(cluster.ctl("restart", "demo", "--force"), "restart that cluster with this value first")
    assert cluster.changes == [f"{name} /restart" for name in ("n2", "n3", "n1")]


def test_restart_can_switch_over_in_place_of_restarting_the_leader(cluster):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    cluster.answer_all("GET /patroni", 200, STREAMING)
    cluster["n1"].answers["POST /switchover"] = (200, 'Successfully switched over to "n2"')
    cluster["n1"].answers["GET /patroni"] = [(200, {"state": "starting"}), (200, STREAMING)]
    out = well(cluster.ctl("restart", "demo", "--switchover", answers="y\n"))
    assert cluster.changes == ["n2 /restart", "n3 /restart", "n1 /switchover"]
    assert cluster["n1"].body("POST /switchover") == {"leader": "n1", "prewarm": True}
    assert cluster["n1"].calls() == ["POST /switchover", "GET /patroni", "GET /patroni"]
    assert out.endswith("Success: switchover and restart on member n1\n")


def test_restart_with_a_switchover_says_if_a_lower_value_is_still_pending(cluster):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    cluster.answer_all("POST /switchover", 200, "Successfully switched over")
    cluster.answer_all("GET /patroni", 200, STREAMING | {"pending_restart": True})
    refused(cluster.ctl("restart", "demo", "--switchover", "--force"),
            "still pending", "without --switchover")


def test_restart_with_a_switchover_refuses_what_leaves_no_replica(cluster):
    def is_refused(*words):
        refused(cluster.ctl("restart", "demo", "--switchover", "--force"), *words)
        assert cluster.changes == []

    cluster.view["members"][2]["state"] = "running"
    is_refused('member "n3" is not streaming from the primary', "without a replica")
    cluster.view["members"][2]["state"] = "streaming"
    for member in cluster.view["members"][1:]:
        member["cannot_take_over"] = "is tagged nofailover"
    is_refused('no member can take over: "n2" is tagged nofailover; "n3" is tagged nofailover')
    refused(cluster.ctl("restart", "demo", "--switchover", "--pg-version", "16.4", "--force"),
            "--switchover cannot be used with --scheduled or --pg-version")


def test_restart_passes_on_its_conditions(cluster):
    cluster.answer_all("POST /restart", 202, "restart scheduled")
    out = well(cluster.ctl("restart", "demo", "n2", "--scheduled", "2030-01-01T00:00Z",
                           "--pending", "--pg-version", "16.4", "--timeout", "30", "--force"))
    assert "Success: restart scheduled on member n2" in out
    assert cluster["n2"].body("POST /restart") == {
        "restart_pending": True, "postgres_version": "16.4", "timeout": "30",
        "schedule": "2030-01-01T00:00:00+00:00"}
    assert cluster["n1"].calls() == []


def test_restart_narrows_to_pending_roles_and_any(cluster):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    for force in (["--force"], ["--scheduled", "now"]):  # Nothing to do is no failure.
        assert "No member has a pending" in well(
            cluster.ctl("restart", "demo", "--pending", *force))
    cluster.view["members"][2]["pending_restart"] = True
    well(cluster.ctl("restart", "demo", "--pending", "--force"))
    assert [len(cluster[name].calls()) for name in ("n1", "n2", "n3")] == [0, 0, 1]
    well(cluster.ctl("restart", "demo", "-r", "leader", "--force"))
    assert len(cluster["n1"].calls()) == 1
    well(cluster.ctl("restart", "demo", "--any", "--force"))
    assert sum(len(cluster[name].calls()) for name in ("n1", "n2", "n3")) == 3
    refused(cluster.ctl("restart", "demo", "n9", "--force"), '"n9" is not a member')
    refused(cluster.ctl("restart", "demo", "-r", "chief", "--force"), 'unknown role "chief"')


def test_restart_waits_for_members_that_learn_late_that_it_is_pending(cluster):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    early = json.loads(json.dumps(cluster.view))
    cluster.view["members"][2]["pending_restart"] = True
    cluster["n2"].answers["GET /cluster"] = [(200, early), (200, early), (200, cluster.view)]
    well(cluster.ctl("restart", "demo", "--pending", "--force"))
    assert cluster.changes == ["n3 /restart"]


def test_restart_waits_for_members_that_still_reload(cluster):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    early = json.loads(json.dumps(cluster.view))
    early["members"][2]["reloading"] = True
    cluster.view["members"][2]["pending_restart"] = True
    answers = [*[(200, early)] * 5, (200, cluster.view)]
    for node in cluster.nodes.values():
        node.answers["GET /cluster"] = answers
    well(cluster.ctl("restart", "demo", "--pending", "--force"))
    assert cluster.changes == ["n3 /restart"]


def test_restart_with_a_switchover_says_first_that_it_cannot_lower_a_limit(cluster):
    for member in cluster.view["members"]:
        member["pending_restart"] = True
        member["pending_restart_reason"] = {
            "max_connections": {"old_value": "100", "new_value": "90"}}
    refused(cluster.ctl("restart", "demo", "--pending", "--switchover", "--force"),
            "a lower max_connections", "without --switchover")
    assert cluster.changes == []


def test_restart_stops_at_the_first_failure_and_says_what_is_left(cluster):
    cluster["n2"].answers["POST /restart"] = (503, "restart failed")
    refused(cluster.ctl("restart", "demo", "--force"),
            "Failed: restart for member n2, status code=503, (restart failed)",
            "Error: stopped after the first failure; these members were not restarted: n3, n1")
    assert cluster.changes == ["n2 /restart"]


def test_restart_says_why_a_member_takes_long(cluster):
    """The node answers when PostgreSQL has come up, and until then people would see nothing."""
    told = threading.Event()

    def come_up():
        told.wait(20)
        return 200, "restarted successfully"

    def view():
        if cluster["n2"].calls():
            told.set()
        return 200, cluster.view

    cluster["n2"].answers["POST /restart"] = come_up
    for node in cluster.nodes.values():
        node.answers["GET /cluster"] = view
    cluster.view["members"][1]["problem"] = "its PostgreSQL does not start: no space left"
    result = cluster.ctl("restart", "demo", "n2", "--force")
    assert result.stderr == "Waiting for member n2: its PostgreSQL does not start: no space left\n"
    assert result.returncode == 0
    assert "Success: restart on member n2" in result.stdout


def test_a_member_that_needs_no_restart_does_not_stop_the_others(cluster):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    cluster.answer_all("GET /patroni", 200, STREAMING)
    cluster["n2"].answers["POST /restart"] = (503, "server version is not lower than the one given")
    assert "no restart for this PostgreSQL version on member n2" in well(
        cluster.ctl("restart", "demo", "--pg-version", "16.4", "--force"))
    assert len(cluster.changes) == 3


def test_a_scheduled_restart_makes_room_for_a_forced_one(cluster):
    cluster.view["members"][1]["scheduled_restart"] = {"schedule": "2030-01-01T00:00:00+00:00"}
    cluster["n2"].answers["DELETE /restart"] = (200, "deleted")
    cluster["n2"].answers["POST /restart"] = (202, "scheduled")
    well(cluster.ctl("restart", "demo", "n2", "--scheduled", "2030-02-01T00:00Z", "--force"))
    assert cluster["n2"].calls() == ["DELETE /restart", "POST /restart"]


def test_reload_asks_for_confirmation(cluster):
    cluster.answer_all("POST /reload", 202, "reload scheduled")
    out = well(cluster.ctl("reload", "demo", "n1", "n2", answers="yes\n"))
    assert "Are you sure you want to reload members n1, n2? [y/N]: " in out
    assert "Reload request received for member n2" in out
    assert cluster["n3"].calls() == []


@pytest.mark.parametrize("answer, status, words", [
    ("reload failed: ttl is wrong", 1, "Failed: reload for member n2: ttl is wrong\n"),
    ("reload scheduled, but x waits", 0, "for member n2\nWarning: on member n2 x waits\n"),
])
def test_reload_tells_what_a_member_has_not_taken(cluster, answer, status, words):
    cluster.answer_all("POST /reload", 202, "reload scheduled")
    cluster["n2"].answers["POST /reload"] = (202, answer)
    done = cluster.ctl("reload", "demo", "--force")
    assert done.returncode == status and words in done.stdout
    assert "Reload request received for member n3" in done.stdout


def test_reinit_waits_until_the_replica_streams(cluster):
    cluster["n3"].answers["POST /reinitialize"] = (200, "reinitialize started")
    cluster["n3"].answers["GET /patroni"] = [
        *[(200, {"state": "running", "replication_state": "in archive recovery"})] * 3,
        (200, {"state": "running", "replication_state": "streaming"})]
    done = cluster.ctl("reinit", "demo", "n3", "--force", "--wait")
    assert done.returncode == 0 and "is completed" in done.stdout
    assert cluster["n3"].calls().count("GET /patroni") == 4


def test_reinit_does_not_wait_for_the_stream_of_a_replica_that_has_none(cluster):
    cluster.view["members"][2]["tags"] = {"nostream": True}
    cluster["n3"].answers["POST /reinitialize"] = (200, "reinitialize started")
    cluster["n3"].answers["GET /patroni"] = (200, {"state": "running"})
    assert "is completed" in well(cluster.ctl("reinit", "demo", "n3", "--force", "--wait"))


def test_reinit_takes_replicas_only(cluster):
    cluster["n3"].answers["POST /reinitialize"] = (200, "reinitialize started")
    cluster["n3"].answers["GET /patroni"] = [
        (200, {"state": "creating replica"}), (200, {"state": "running"}),
        (200, {"state": "running", "replication_state": "streaming"})]
    out = well(cluster.ctl("reinit", "demo", "n3", "--force", "--wait"))
    assert "Success: reinitialize for member n3\n" in out
    assert "Waiting for reinitialize to complete on: n3\nReinitialize is completed on: n3\n" in out
    assert cluster["n3"].calls().count("GET /patroni") == 3
    assert cluster["n3"].body("POST /reinitialize") == {"force": True, "from_leader": False}
    ended = cluster.ctl("reinit", "demo", "n1", "--force")
    refused(ended, "n1")
    assert ended.stderr.count("Error:") == 1
    assert cluster["n1"].calls() == []


@pytest.mark.parametrize("status, words", [
    ({"state": "stopped", "role": "uninitialized"}, "was not rebuilt"),
    ({"state": "running", "role": "primary"}, "is now the leader"),
], ids=["failed", "promoted"])
def test_reinit_does_not_say_that_it_is_completed_if_it_is_not(cluster, status, words):
    cluster["n3"].answers["POST /reinitialize"] = (200, "reinitialize started")
    cluster["n3"].answers["GET /patroni"] = (200, status)
    ended = cluster.ctl("reinit", "demo", "n3", "--force", "--wait")
    refused(ended, words)
    assert "is completed" not in ended.stdout


def test_reinit_asks_before_it_cancels_what_is_going_on(cluster):
    cluster["n3"].answers["POST /reinitialize"] = [
        (503, "restart already in progress"), (200, "reinitialize started")]
    out = cluster.ctl("reinit", "demo", answers="n3\ny\ny\n")
    assert out.returncode == 0, out.stdout + out.stderr
    assert "cancel it and reinitialize anyway? [y/N]: " in out.stdout
    assert cluster["n3"].body("POST /reinitialize")["force"] is True


def test_a_member_is_removed_and_the_votes_are_shown(cluster):
    cluster.answer_all("GET /state", 200, {"members": [
        {"name": "n1", "in_raft": True, "voter": True, "fresh": True},
        {"name": "n2", "in_raft": True, "voter": True, "witness": True},
        {"name": "n3", "in_raft": True, "voter": False, "fresh": True}]})
    out = well(cluster.ctl("member", "list"))
    assert "1 of 2 voters are reachable, and 2 are needed" in out
    assert "not yet" in out
    cluster.answer_all("DELETE /members/n3", 200, "member removed")
    out = well(cluster.ctl("member", "remove", "n3", "--force"))
    assert "raft.data_dir" in out and "could not check whether n3 runs PgBouncer" in out

    def removal(*poolers):
        """On a slow machine the command may not wait for the configuration."""
        cluster.answer_all("GET /config", 200, {"pgbouncer_nodes": poolers})
        tries = (well(cluster.ctl("member", "remove", "n3", "--force")) for _ in range(50))
        return next(out for out in tries if "could not check" not in out)

    out = removal("n2", "n3")
    assert "pgbouncer disable` there" in out and "from the clients' connection strings" in out
    assert "PgBouncer" not in removal("n2")
    cluster.answer_all("DELETE /members/n1", 412, "it is the primary")
    refused(cluster.ctl("member", "remove", "n1", "--force"), "it is the primary")
    refused(cluster.ctl("member", "remove", "n9"), "n9")


def test_a_site_without_its_first_copy_is_not_promoted(cluster):
    del cluster.view["system_identifier"]
    for member in cluster.view["members"]:
        member["role"] = "replica"
    refused(cluster.ctl("promote-cluster", "--force"), "this cluster cannot be promoted yet")


@pytest.mark.parametrize("state", ["streaming", "running"])
def test_a_promotion_warns_while_the_other_site_sends(cluster, state):
    cluster.view["members"][0].update(role="standby_leader", state=state)
    said = cluster.ctl("promote-cluster", answers="n\n").stdout
    assert ("both will have a primary" in said) == (state == "streaming")


def test_a_demotion_says_what_it_gives_up(cluster):
    done = cluster.ctl("demote-cluster", "--host", "127.0.0.1", "--port", "1", answers="n\n")
    assert "commits that exist only on this cluster are lost" in done.stdout + done.stderr


@pytest.mark.parametrize("name", ["n1", "n2"])
def test_a_restart_of_the_primary_warns_in_an_operation(cluster, name):
    cluster.view["outlook"] = [{"code": "operation_unfinished", "subject": "upgrade"}]
    said = cluster.ctl("restart", "demo", name, answers="now\nn\n").stdout
    assert ("may be lost when the upgrade continues" in said) == (name == "n1")


def test_flush_forgets_schedules(cluster):
    assert "No scheduled switchover" in well(cluster.ctl("flush", "demo", "switchover"))
    assert "No scheduled restart for member n1" in well(
        cluster.ctl("flush", "demo", "restart", "--force"))
    cluster.view["scheduled_switchover"] = {"at": "2030-01-01T00:00:00+00:00"}
    cluster.view["members"][1]["scheduled_restart"] = {"schedule": "2030-01-01T00:00:00+00:00"}
    cluster["n1"].answers["DELETE /switchover"] = (200, "scheduled switchover deleted")
    cluster["n2"].answers["DELETE /restart"] = (200, "deleted")
    well(cluster.ctl("flush", "demo", "switchover"))
    assert "member n2" in well(cluster.ctl("flush", "demo", "n2", "restart", "--force"))
    cluster["n1"].answers["DELETE /switchover"] = (409, "lost the race")
    refused(cluster.ctl("flush", "demo", "switchover"), "Failed: 409")


def test_flush_calls_off_a_switchover_that_is_prepared(cluster):
    cluster.view["members"][0]["preparing"] = "the primary makes checkpoint 1"
    cluster["n1"].answers["DELETE /switchover"] = (200, "Switchover called off")
    assert "Success: Switchover called off" in well(cluster.ctl("flush", "demo", "switchover"))


def test_pause_and_resume_change_the_configuration(cluster):
    cluster["n1"].answers["PATCH /config"] = (200, {})
    assert "management is paused" in well(cluster.ctl("pause"))
    assert cluster["n1"].body("PATCH /config") == {"pause": True}
    cluster.answer_all("GET /config", 503, "does not know it yet")
    refused(cluster.ctl("resume"), "does not know it yet")
    cluster.answer_all("GET /config", 200, {"pause": True})  # It does not know the pause yet.
    assert well(cluster.ctl("resume")) == "Success: cluster management is resumed\n"
    cluster.answer_all("GET /config", 200, {})
    refused(cluster.ctl("resume"), "Cluster is not paused")
    cluster.view["pause"] = True
    cluster.answer_all("GET /config", 200, {"pause": True})
    refused(cluster.ctl("pause", "demo"), "Cluster is already paused")
    cluster.answer_all("GET /config", 200, {})  # It is about to end.
    assert "management is paused" in well(cluster.ctl("pause"))
    assert "resumed\nHowever, the cluster is still paused" in well(cluster.ctl("resume"))
    assert cluster["n1"].body("PATCH /config") == {"pause": None}
    cluster["n1"].answers["PATCH /config"] = (503, "no leader")
    refused(cluster.ctl("resume"), "503")


def test_pause_waits_for_all_members(cluster):
    cluster["n1"].answers["PATCH /config"] = (200, {})
    cluster.answer_all("GET /config", 200, {"loop_wait": 1})
    cluster.answer_all("GET /patroni", 200, {"pause": True})
    cluster["n2"].answers["GET /patroni"] = [(200, {}), (200, {"pause": True})]
    assert "on all members" in well(cluster.ctl("pause", "--wait"))
    cluster["n3"].answers["GET /patroni"] = (200, {})
    cluster["n2"].answers["GET /patroni"] = (401, "no entry")
    last = refused(cluster.ctl("pause", "--wait")).splitlines()[-1]
    assert "n3" in last and "n2 (" in last and "401" in last


CONFIG = {"ttl": 30, "loop_wait": 10, "maximum_lag_on_failover": 1048576,
          "postgresql": {"use_pg_rewind": True, "parameters": {"work_mem": "8MB"}}}


def give_config(cluster, etag='"7"'):
    headers = [("ETag", etag)] if etag else []
    cluster.answer_all("GET /config", 200, CONFIG, *headers)
    cluster.answer_all("PATCH /config", 200, {})


def test_show_config_is_sorted_yaml(cluster):
    give_config(cluster)
    assert well(cluster.ctl("show-config")) == """\
loop_wait: 10
maximum_lag_on_failover: 1048576
postgresql:
  parameters:
    work_mem: 8MB
  use_pg_rewind: true
ttl: 30
"""


def test_lost_fails_while_a_possible_loss_has_no_report(cluster):
    loss = {"epoch": 5, "node": "n3", "state": "possible", "time": "2026-08-01T03:00:00+00:00"}
    events = {"events": [], "losses": [loss], "reports": []}
    cluster.answer_all("GET /events", 200, events)
    cluster.answer_all("GET /lost", 200, [])
    cluster["n3"].answers["GET /lost"] = (None, "")
    result = cluster.ctl("lost", "-f", "json")
    refused(result, '"n3" has not reported what was lost in the change to epoch 5')
    assert result.stdout == "[]\n"
    for time, status in (("2026-07-01T03:00:00+00:00", 1), ("2026-08-01T03:00:09+00:00", 0)):
        cluster["n3"].answers["GET /lost"] = (200, [{"time": time, "transactions": 7}])
        assert cluster.ctl("lost", "-f", "json").returncode == status
    cluster["n3"].answers["GET /lost"] = (None, "")
    events["losses"] = []
    assert cluster.ctl("lost", "-f", "json").returncode == 0


def test_the_steps_of_a_raised_ttl_are_told_and_its_correction_waits_only_for_one(cluster):
    cluster.answer_all("GET /config", 200, {"ttl": 2})
    cluster.answer_all("PATCH /config", 200, {})
    assert "takes effect 23 s after the change. Until then, ttl rises in steps" in well(
        cluster.ctl("edit-config", "-s", "ttl=10", "--force"))
    cluster.answer_all("GET /config", 200, {"ttl": 2000})
    cluster.view["ttl_change"] = {
        "from_ms": 4000, "to_ms": 8000, "within_ms": 8081, "wanted_ms": 2000000}
    assert "to 2000 s in steps. The next step, to 8 s, takes effect within 9 s" in well(
        cluster.ctl("list"))
    assert "takes effect at most 17 s after the change" in well(
        cluster.ctl("edit-config", "-s", "ttl=2", "--force"))


def test_a_ttl_that_is_no_number_gets_no_forecast(cluster):
    cluster.answer_all("GET /config", 200, {"ttl": 10})
    cluster.answer_all("PATCH /config", 400, "ttl: not a number")
    result = cluster.ctl("edit-config", "-s", "ttl=five", "--force")
    assert "was rejected" in result.stderr and "takes effect" not in result.stdout


def test_a_cluster_setting_that_is_rejected_as_a_parameter_gets_the_right_option(cluster):
    cluster.answer_all("GET /config", 200, {"ttl": 10})
    cluster.answer_all("PATCH /config", 400, "unrecognized configuration parameter")
    refused(cluster.ctl("edit-config", "-p", "ttl=5", "--force"), "use: -s ttl=5")
    assert "use: -s" not in refused(cluster.ctl("edit-config", "-p", "work_mme=5", "--force"))


@pytest.mark.parametrize("setting", ["postgresql=[a]", "postgresql.parameters=[a]"])
def test_edit_config_lets_the_cluster_reject_a_list_in_the_place_of_a_map(cluster, setting):
    cluster.answer_all("GET /config", 200, {"ttl": 10})
    cluster.answer_all("PATCH /config", 400, "a list is not valid")
    refused(cluster.ctl("edit-config", "-s", setting, "--force"), "a list is not valid")


def test_edit_config_shows_and_sends_the_difference(cluster):
    give_config(cluster)
    result = cluster.ctl("edit-config", "-s", "ttl=20", "-p", "work_mem=null",
                         "-p", "auto_explain.log_min_duration=3s", "-s", "loop_wait=10",
                         answers="y\n")
    out = well(result)
    assert "-ttl: 30\n+ttl: 20\n" in out
    assert "The new ttl takes effect 31 s after the change" in out
    assert "Apply these changes? [y/N]: " in out
    assert out.endswith("Configuration changed\n")
    assert cluster["n1"].body("PATCH /config") == {
        "ttl": 20, "postgresql": {"parameters": {
            "work_mem": None, "auto_explain.log_min_duration": "3s"}}}
    request = [r for r in cluster["n1"].requests if r["call"] == "PATCH /config"][0]
    assert request["headers"]["If-Match"] == '"7"'
    assert request["headers"]["Content-Type"] == "application/json"


def test_edit_config_without_version_sends_no_condition(cluster):
    give_config(cluster, etag=None)
    well(cluster.ctl("edit-config", "-s", "ttl=20", "--force"))
    request = [r for r in cluster["n1"].requests if r["call"] == "PATCH /config"][0]
    assert "If-Match" not in request["headers"]


def test_edit_config_that_changes_nothing_sends_nothing(cluster):
    give_config(cluster)
    assert well(cluster.ctl("edit-config", "-s", "ttl=30")) == "Not changed\n"
    assert well(cluster.ctl("edit-config", "-s", "none.such=null")) == "Not changed\n"
    assert "PATCH /config" not in cluster["n1"].calls()


def test_edit_config_declined_sends_nothing(cluster):
    give_config(cluster)
    refused(cluster.ctl("edit-config", "-s", "ttl=20", answers="\n"), "Aborted!")
    assert "PATCH /config" not in cluster["n1"].calls()


def test_edit_config_applies_and_replaces_from_files(cluster):
    give_config(cluster)
    part = cluster.folder / "part.yaml"
    part.write_text("ttl: 5\npostgresql:\n  use_pg_rewind: null\n")
    well(cluster.ctl("edit-config", "--apply", str(part), "--force", "-q", "-s", "loop_wait=3"))
    assert cluster["n1"].body("PATCH /config") == {
        "ttl": 5, "loop_wait": 3, "postgresql": {"use_pg_rewind": None}}
    well(cluster.ctl("edit-config", "--replace", "-", "--force", answers="ttl: 30\n"))
    assert cluster["n1"].body("PATCH /config") == {
        "loop_wait": None, "maximum_lag_on_failover": None, "postgresql": None}
    sent = cluster["n1"].calls().count("PATCH /config")
    out = well(cluster.ctl("edit-config", "--apply", "-", answers="ttl: 20\n"))  # A dry run.
    assert "+ttl: 20\n" in out and out.endswith("Use --force option to apply changes\n")
    assert cluster["n1"].calls().count("PATCH /config") == sent
    refused(cluster.ctl("edit-config", "--apply", "/none/such", "--force"), "/none/such")
    part.write_text("- a\n- b\n")
    refused(cluster.ctl("edit-config", "--replace", str(part), "--force"), "expected a YAML map")
    part.write_text("")
    refused(cluster.ctl("edit-config", "--replace", str(part), "--force"), "contains no settings")


def give_state(cluster, cluster_id="5f0000aa01000001", lsn="0/9000148", config_version=1):
    give_config(cluster)
    cluster.answer_all("GET /history", 200,
                       [[3, 25, "n1 was silent", "2026-08-01T03:00:00+00:00", "n2"]])
    cluster.answer_all("GET /state", 200, {
        "time_ms": 1785553200000, "raft": {"cluster_id": cluster_id}, "epoch": {"number": 17},
        "config_version": config_version,
        "members": [{"name": "n1", "position": {"timeline": 4, "lsn": lsn}}]})


@pytest.fixture(name="dump")
def make_dump(cluster):
    """The file of a cluster, in whose place another one is now, which is new and has the data."""
    give_state(cluster, config_version=9)
    path = cluster.folder / "state.yaml"
    path.write_text(well(cluster.ctl("state", "dump")))
    give_state(cluster, "7700000001000001")
    return path


def test_the_state_is_a_text_that_people_can_read(dump):
    text = dump.read_text()
    assert text.startswith("# Cluster state, written by")
    state = yaml.safe_load(text)
    assert state["config"] == CONFIG and state["primary"] == "n1" and state["epoch"] == 17
    assert state["time"].startswith("2026-08-01T03:00:00")
    assert state["position"]["lsn"] == "0/9000148"
    assert [member["name"] for member in state["members"]] == ["n1", "n2", "n3"]
    assert state["history"][0]["New Leader"] == "n2"


def test_the_state_is_loaded_into_a_new_cluster(cluster, dump):
    cluster.answer_all("GET /config", 200, {"ttl": 2, "pause": False})
    cluster.view["members"].pop()
    out = well(cluster.ctl("state", "load", str(dump), answers="y\n"))
    assert "+ttl: 30\n" in out and "sudo pgbatonctl member add n3=10.0.0.3" in out
    assert cluster["n1"].body("PATCH /config") == CONFIG | {"pause": None}


def test_the_state_leaves_a_cluster_its_own_stanza(cluster, dump):
    state = yaml.safe_load(dump.read_text())
    state["config"] = {
        "auto_backup": {"stanza": "production", "directory": "/srv/backup", "keep": 4},
        "postgresql": {"parameters": {"archive_command": "to production", "work_mem": "8MB"}}}
    dump.write_text(yaml.safe_dump(state))
    assert "will archive to the stanza production" in cluster.ctl(
        "state", "load", str(dump), answers="n\n").stdout
    cluster.answer_all("GET /config", 200, {"auto_backup": {"stanza": "staging"}})
    assert "its stanza staging" in well(cluster.ctl("state", "load", "--force", str(dump)))
    assert cluster["n1"].body("PATCH /config") == {
        "auto_backup": {"keep": 4}, "postgresql": {"parameters": {"work_mem": "8MB"}}}


@pytest.mark.parametrize("settings, reach", [
    (["every=12", "full_every=7"], "24.0 s"), (["keep=1"], "7 days"), (["every=12h"], None),
    (["keep=3"], None),
])
def test_edit_config_warns_before_its_question_if_backups_reach_less_far(cluster, settings, reach):
    cluster.answer_all("GET /config", 200, {"auto_backup": {"stanza": "ha", "keep": 2}})
    said = cluster.ctl("edit-config", *(f"--set=auto_backup.{one}" for one in settings),
                       answers="n\n").stdout.partition("Apply these")[0]
    assert f"14 days now, and only up to {reach} after" in said if reach else "Warning" not in said


@pytest.mark.parametrize("new, text", [
    # One node went on alone.
    ({"cluster_id": "5f0000aa02345677"}, "is for a cluster that was rebuilt"),
    ({"config_version": 2}, "this cluster is in use"),
])
def test_the_state_is_not_loaded_into_a_cluster_in_use(cluster, dump, new, text):
    give_state(cluster, **{"cluster_id": "7700000001000001"} | new)
    refused(cluster.ctl("state", "load", "--force", str(dump)), text)
    assert "PATCH /config" not in cluster["n1"].calls()


def test_the_state_of_another_cluster_is_refused(cluster, dump):
    dump.write_text(dump.read_text().replace("scope: demo", "scope: other"))
    refused(cluster.ctl("state", "load", "--force", str(dump)),
            'the file is from cluster "other", but this cluster is "demo"')
    dump.write_text("ttl: 30\n")
    refused(cluster.ctl("state", "load", "--force", str(dump)), f"{dump} is not a file from")


def test_other_data_than_those_of_the_state_have_to_be_meant(cluster, dump):
    give_state(cluster, "7700000001000001", lsn="0/8FFFFFF")
    refused(cluster.ctl("state", "load", str(dump), answers="n\n"),
            "The PostgreSQL data is older than the state file: its WAL ends at 0/8FFFFFF",
            "another node may have newer data")
    cluster.view["system_identifier"] = "1"
    refused(cluster.ctl("state", "load", str(dump), answers="n\n"), "from a different initdb")
    assert "PATCH /config" not in cluster["n1"].calls()


def test_edit_config_runs_the_editor(cluster):
    give_config(cluster)
    result = cluster.ctl("edit-config", answers="y\n",
                         env={"EDITOR": "sed -i s/30/25/", "TMPDIR": str(cluster.folder)})
    assert "+ttl: 25\n" in well(result)
    assert cluster["n1"].body("PATCH /config") == {"ttl": 25}
    refused(cluster.ctl("edit-config", env={"EDITOR": "false"}), "editor failed")
    assert list(cluster.folder.glob("demo-config-*")) == []


def make_editor(cluster, *texts):
    """An editor that saves one text after the other and keeps what it was shown."""
    for number, text in enumerate(texts):
        (cluster.folder / f"text{number}").write_text(text)
    script = cluster.folder / "editor.sh"
    script.write_text(
        f"cd {cluster.folder}; n=$(ls shown* 2>/dev/null | wc -l); cp $1 shown$n\n"
        "if [ -e text$n ]; then cp text$n $1; fi\n")
    return {"EDITOR": f"sh {script}", "TMPDIR": str(cluster.folder)}


def test_the_editor_opens_again_with_what_was_wrong(cluster):
    """First the text is no YAML, then the nodes refuse it, then it is right."""
    give_config(cluster)
    cluster["n1"].answers["PATCH /config"] = [(422, "ttl: 0 is below 1"), (200, {})]
    env = make_editor(cluster, "loop_wait: 10\nttl: [\n", "ttl: 0\n", "ttl: 5\n")
    result = cluster.ctl("edit-config", "--force", env=env)
    assert result.returncode == 0, result.stdout + result.stderr
    second, third = [(cluster.folder / f"shown{n}").read_text().splitlines() for n in (1, 2)]
    assert second[0] == "#! This was not accepted:" and "the edited configuration:" in second[1]
    assert second[3:] == ["loop_wait: 10", "ttl: ["]
    assert "ttl: 0 is below 1" in third[1] and third[3:] == ["ttl: 0"]
    assert cluster["n1"].body("PATCH /config")["ttl"] == 5
    assert list(cluster.folder.glob("demo-config-*")) == []


def test_what_was_typed_is_kept_if_it_is_not_applied(cluster):
    give_config(cluster)
    for text, answers in (("ttl: [\n", ""), ("ttl: 5\n", "n\n")):
        for file in cluster.folder.glob("shown*"):
            file.unlink()
        result = cluster.ctl("edit-config", env=make_editor(cluster, text), answers=answers)
        kept = refused(result, "your edits were saved").split("--replace ")[1].strip()
        assert pathlib.Path(kept).read_text().endswith(text)


@pytest.mark.parametrize("setting", ["ttl", "=1", "ttl.x=1", "a..b=1", "ttl={"])
def test_settings_that_make_no_sense_are_refused(cluster, setting):
    give_config(cluster)
    refused(cluster.ctl("edit-config", "-s", setting, "--force"), "Error: ")
    assert "PATCH /config" not in cluster["n1"].calls()


def test_edit_config_goes_on_if_somebody_has_changed_another_setting(cluster):
    give_config(cluster)
    code, config, *_ = cluster["n1"].answers["GET /config"]
    newest = (code, {**config, "loop_wait": 5}, ("ETag", '"8"'))
    for node in cluster.nodes.values():
        node.answers["GET /config"] = [node.answers["GET /config"], newest]
    cluster["n1"].answers["PATCH /config"] = [(412, "changed meanwhile"), (200, newest[1])]
    refused(cluster.ctl("edit-config", "-s", "loop_wait=7", "--force"), "changed concurrently")
    give_config(cluster)
    for node in cluster.nodes.values():
        node.answers["GET /config"] = [node.answers["GET /config"], newest]
    cluster["n1"].answers["PATCH /config"] = [(412, "changed meanwhile"), (200, newest[1])]
    well(cluster.ctl("edit-config", "-s", "ttl=20", "--force"))
    request = [r for r in cluster["n1"].requests if r["call"] == "PATCH /config"][-1]
    assert request["body"] == {"ttl": 20}
    assert request["headers"]["If-Match"] == '"8"'


@pytest.mark.parametrize("code, text", [
    (409, "changed concurrently"), (412, "changed concurrently"), (422, "ttl: 0 is below 1")])
def test_edit_config_that_is_refused_is_a_failure(cluster, code, text):
    give_config(cluster)
    cluster["n1"].answers["PATCH /config"] = (code, "ttl: 0 is below 1")
    refused(cluster.ctl("edit-config", "-s", "ttl=0", "--force"), text)


def test_credentials_are_sent(cluster):
    cluster.settings.write_text(
        cluster.settings.read_text()
        + "restapi:\n  authentication:\n    username: u\n    password: secret\n")
    give_config(cluster)
    well(cluster.ctl("edit-config", "-s", "ttl=20", "--force"))
    assert cluster["n1"].requests[-1]["headers"]["Authorization"] == "Basic dTpzZWNyZXQ="


@pytest.mark.parametrize("settings, token", [
    ("restapi:\n  auth: 'u:secret'\n", "dTpzZWNyZXQ="),
    ("restapi:\n  auth: 'u:secret'\nctl:\n  auth: 'c:d:e'\n", "YzpkOmU="),
    ("restapi:\n  authentication: {username: u, password: secret}\n"
     "ctl:\n  auth: 'c:d:e'\n", "YzpkOmU="),
])
def test_credentials_may_be_one_text(cluster, settings, token):
    cluster.settings.write_text(settings)
    give_config(cluster)
    hosts = {"PATRONI_RESTAPI_CONNECT_ADDRESS": cluster["n1"].url.removeprefix("http://")}
    well(cluster.ctl("edit-config", "-s", "ttl=20", "--force", env=hosts))
    assert cluster["n1"].requests[-1]["headers"]["Authorization"] == f"Basic {token}"


def test_a_node_that_takes_changes_from_elsewhere_only_is_passed_over(cluster):
    """Without a login the leader refuses what comes from another machine; our own node does not."""
    give_config(cluster)
    cluster["n1"].answers["PATCH /config"] = (403, "changes are taken only from")
    cluster["n2"].answers["PATCH /config"] = (200, {"ttl": 20})
    well(cluster.ctl("edit-config", "-s", "ttl=20", "--force"))
    cluster.answer_all("PATCH /config", 403, "changes are taken only from")
    refused(cluster.ctl("edit-config", "-s", "ttl=20", "--force"), "changes are taken only from")


def test_a_member_that_takes_no_changes_from_here_is_asked_by_our_own_node(cluster):
    cluster["n3"].answers["POST /reload"] = (403, "changes are taken only from")
    cluster["n1"].answers["POST /members/n3/reload"] = (403, "changes are taken only from")
    cluster["n2"].answers["POST /members/n3/reload"] = (202, "reload scheduled")
    assert "Reload request received for member n3" in well(
        cluster.ctl("reload", "demo", "n3", "--force"))


def test_certificates_are_checked_unless_that_is_switched_off(cluster):
    server = make_certificate(cluster.folder, "server")
    other = make_certificate(cluster.folder, "other")
    secure(cluster, server)
    hosts = f"ctl:\n  hosts: {cluster['n1'].url}\n"
    cluster.settings.write_text(hosts)
    refused(cluster.ctl("list"), "Error: ")
    assert well(cluster.ctl("-k", "list")) == TABLE
    cluster.settings.write_text(f"{hosts}  cacert: {other[0]}\n")
    refused(cluster.ctl("list"), "Error: ")
    cluster.settings.write_text(f"{hosts}  cacert: {server[0]}\n")
    assert well(cluster.ctl("list")) == TABLE
    cluster.settings.write_text(f"{hosts}  insecure: on\n")
    assert well(cluster.ctl("list")) == TABLE


def test_check_tells_a_node_that_demands_tls_from_one_that_is_down(cluster):
    cluster.answer_all("GET /cluster", 403, "this call needs TLS (tls.plain_http)")
    said = cluster.ctl("-d", cluster["n1"].url, "check").stdout
    assert "--cacert" in said and "systemctl" not in said


def test_the_option_that_check_advises_makes_a_certificate_trusted(cluster):
    server = make_certificate(cluster.folder, "server")
    secure(cluster, server)
    said = cluster.ctl("-d", cluster["n1"].url, "check").stdout
    assert "--cacert" in said and "systemctl" not in said
    assert well(cluster.ctl("-d", cluster["n1"].url, "--cacert", str(server[0]), "list")) == TABLE


def test_a_certificate_of_our_own_is_shown_to_nodes_that_ask(cluster):
    server = make_certificate(cluster.folder, "server")
    client = make_certificate(cluster.folder, "client")
    secure(cluster, server, client)
    hosts = f"ctl:\n  hosts: {cluster['n1'].url}\n  cacert: {server[0]}\n"
    cluster.settings.write_text(hosts)
    refused(cluster.ctl("list"), "Error: ")
    cluster.settings.write_text(f"{hosts}  certfile: {client[0]}\n  keyfile: {client[1]}\n")
    assert well(cluster.ctl("list")) == TABLE


def test_our_own_certificate_means_that_nodes_speak_tls(cluster):
    server = make_certificate(cluster.folder, "server")
    secure(cluster, server)
    cluster.settings.write_text(
        f"restapi:\n  connect_address: 127.0.0.1:{cluster['n1'].port}\n"
        f"  certfile: {server[0]}\n  cafile: {server[0]}\n")
    assert well(cluster.ctl("list")) == TABLE


def test_upgrade_done_removes_what_is_old(cluster, tmp_path):
    make_upgraded(tmp_path, cluster.settings)
    refused(cluster.ctl("upgrade", "--to", "18", "--done", "--force"),
            "is not running on this node yet")
    (tmp_path / "18/data/pgbaton.record").touch()
    well(cluster.ctl("upgrade", "--to", "18", "--done", "--force"))
    assert not (tmp_path / "15/data").exists() and (tmp_path / "18/data").exists()
    assert yaml.safe_load(cluster.settings.read_text())["postgresql"] == {
        "data_dir": str(tmp_path / "18/data"), "bin_dir": str(tmp_path / "18/bin")}
    assert [path.read_text() for path in (tmp_path / "raft").iterdir()] == ["new"]
    refused(cluster.ctl("upgrade", "--to", "18", "--done"), "no files of an old version are left")


@pytest.mark.parametrize("left", ["global", None])
def test_upgrade_done_goes_on_where_a_power_cut_has_ended_it(cluster, tmp_path, left):
    """Some of the old data are removed, or all, and the old programs too."""
    make_upgraded(tmp_path, cluster.settings)
    (tmp_path / "18/data/pgbaton.record").touch()
    shutil.rmtree(tmp_path / "15")
    if left:
        (tmp_path / "15/data" / left).mkdir(parents=True)
    well(cluster.ctl("upgrade", "--to", "18", "--done", "--force"))
    assert not (tmp_path / "15/data").exists() and (tmp_path / "18/data").exists()
    assert not pathlib.Path(f"{cluster.settings}.before-upgrade").exists()


def take_back(cluster, folder):
    """On a machine without systemd."""
    systemctl.install(folder / "stub", systemctl.NO_SYSTEMD)
    return cluster.ctl("upgrade", "--to", "18", "--back", "--bin-dir", str(folder / "18/bin"),
                       env={"PATH": f"{folder}/stub:{os.environ['PATH']}"})


def stay_behind(folder, settings):
    """The power is lost before the node leaves its old version."""
    make_upgraded(folder, settings)
    for path in (settings, folder / "raft/data.mdb"):
        pathlib.Path(f"{path}.before-upgrade").rename(path)


def take_control_away(folder):
    """As pg_upgrade does before it links the tables."""
    (folder / "15/data/global").mkdir()
    (folder / "15/data/global/pg_control.old").touch()


@pytest.mark.parametrize("has_left", [True, False])
def test_an_upgrade_that_has_stopped_half_way_is_taken_back(cluster, tmp_path, has_left):
    (make_upgraded if has_left else stay_behind)(tmp_path, cluster.settings)
    take_control_away(tmp_path)
    (tmp_path / "18/data.rest").mkdir()
    assert "When every node is back on the old version" in well(take_back(cluster, tmp_path))
    assert (tmp_path / "15/data/global/pg_control").exists() and not (tmp_path / "18/data").exists()
    assert yaml.safe_load(cluster.settings.read_text())["postgresql"]["data_dir"] == str(
        tmp_path / "15/data")
    assert [path.read_text() for path in (tmp_path / "raft").iterdir()] == ["old"]


@pytest.mark.parametrize("file", ["data/pgbaton.record", None])
def test_the_way_back_removes_no_directory_of_others(cluster, tmp_path, file):
    """The new data were elsewhere, and --data-dir is forgotten now. An earlier upgrade may have
    made this directory, or nobody."""
    stay_behind(tmp_path, cluster.settings)
    take_control_away(tmp_path)
    if file:
        (tmp_path / "18/data.rest").mkdir()
        (tmp_path / "18" / file).touch()
    well(take_back(cluster, tmp_path))
    assert (tmp_path / "15/data/global/pg_control").exists() and (tmp_path / "18/data").exists()


def test_a_node_that_has_only_kept_its_settings_loses_no_data(cluster, tmp_path):
    """The power is lost before the new settings are written."""
    stay_behind(tmp_path, cluster.settings)
    os.link(cluster.settings, f"{cluster.settings}.before-upgrade")
    well(take_back(cluster, tmp_path))
    assert (tmp_path / "15/data/PG_VERSION").exists()
    assert not pathlib.Path(f"{cluster.settings}.before-upgrade").exists()


def test_a_node_that_has_met_the_old_cluster_too_early_is_taken_back(cluster, tmp_path):
    """Its new directory has a copy of the old version. Nobody has to follow its old data."""
    make_upgraded(tmp_path, cluster.settings)
    (tmp_path / "18/data/PG_VERSION").write_text("15\n")
    (tmp_path / "18/data/pgbaton.record").touch()
    well(take_back(cluster, tmp_path))
    assert (tmp_path / "15/data").exists() and not (tmp_path / "18/data").exists()


def serve(cluster, version):
    """The primary is n1, and this machine knows it."""
    with cluster.settings.open("a") as file:
        file.write(f"ctl:\n  hosts: {cluster['n1'].url}\n")
    cluster["n1"].answers["OPTIONS /primary"] = (200, "")
    cluster["n1"].answers["GET /patroni"] = (
        200, {"server_version": version, "patroni": {"name": "n1"}})


def test_a_node_does_not_go_back_alone(cluster, tmp_path):
    make_upgraded(tmp_path, cluster.settings)
    serve(cluster, 180001)
    refused(take_back(cluster, tmp_path),
            "n1 is already running PostgreSQL 18. To make this node follow")
    assert (tmp_path / "18/data").exists()


def test_a_node_that_was_away_when_the_others_went_back_follows_them(cluster, tmp_path):
    make_upgraded(tmp_path, cluster.settings)
    (tmp_path / "18/data/pgbaton.record").touch()
    take_control_away(tmp_path)
    serve(cluster, 150001)
    assert "n1 is already running the old version" in well(take_back(cluster, tmp_path))
    assert not (tmp_path / "15/data").exists() and (tmp_path / "18/data").exists()
    assert [path.name for path in (tmp_path / "raft").iterdir()] == ["history.json"]
    assert yaml.safe_load(cluster.settings.read_text())["postgresql"]["data_dir"] == str(
        tmp_path / "15/data")


def test_the_way_back_is_the_same_command_on_a_node_that_has_not_left(cluster, tmp_path):
    stay_behind(tmp_path, cluster.settings)
    assert "This node is on the old version" in well(take_back(cluster, tmp_path))
    assert (tmp_path / "18/data").exists()


def go_on_alone(cluster, config, **n1):
    cluster.answer_all("GET /state", 200, {"name": "n1"})
    cluster.answer_all("POST /recover", 200, "")
    cluster.answer_all("GET /config", 200, config)
    cluster.answer_all("PATCH /config", 200, {})
    if n1:
        cluster.answer_all("GET /cluster", 200, {"members": [{"name": "n1"} | n1]})
    return well(cluster.ctl("recover", "--force"))


def test_a_recovery_succeeds_if_the_cluster_is_quicker_than_its_failover(cluster):
    def refuse():
        cluster.answer_all("GET /cluster", 200, cluster.view)
        return 412, '"n1" is the leader already'

    for node in cluster.nodes.values():
        node.answers["POST /failover"] = refuse
    assert "n1 is the primary" in go_on_alone(cluster, {}, role="replica", state="running")


def test_a_recovery_ends_a_pause(cluster):
    """In a pause nobody would start PostgreSQL on the node that goes on alone."""
    go_on_alone(cluster, {"pause": True})
    assert cluster["n1"].body("PATCH /config") == {"pause": None}


def test_a_person_sees_what_the_node_has_before_it_goes_on_alone(cluster):
    """After a power cut no node knows what the others have."""
    wal = {"wal_epoch": 7, "wal_end": "0/4018340"}
    cluster.answer_all("GET /state", 200, {"name": "n1", "postgresql": wal})
    said = cluster.ctl("recover", answers="n\n").stdout
    assert "The WAL of n1 ends in epoch 7, at 0/4018340." in said


def test_the_second_site_goes_on_with_a_standby_leader(cluster):
    """It streams from the first site, so nobody has to ask for a primary."""
    said = go_on_alone(cluster, {}, role="standby_leader", state="streaming")
    assert "n1 is the standby leader" in said and "All commits wait" not in said


@pytest.mark.parametrize("mode, waits", [(True, True), ("quorum", True), (False, False)])
def test_a_recovery_tells_that_commits_wait_for_a_replica(cluster, mode, waits):
    said = go_on_alone(cluster, {"synchronous_mode": mode, "synchronous_mode_strict": True})
    assert ("All commits wait" in said) == waits
