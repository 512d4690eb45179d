"""The alerts and the dashboard, with Prometheus's own promtool and without servers."""

import json
import re
import subprocess

import yaml

import manual
from lab import ROOT
from manual import generate

ALERTS = ROOT / "conf/alerts.yaml"
RULES = {rule["alert"]: rule
         for group in yaml.safe_load(ALERTS.read_text())["groups"] for rule in group["rules"]}
METRICS = {name for name, _, _ in generate.metrics()}
NODES = ("n1", "n2", "n3")

# A metric of a node, or of each node, has this value. All others are 0.
WELL = {
    "up": 1, "pgbaton_members": 3, "pgbaton_ttl_seconds": 2, "pgbaton_round_age_seconds": 0.1,
    "pgbaton_failover_possible": 1, "pgbaton_guard_rings": 2, "pgbaton_member_heard": 1,
    "patroni_replica": 1, "patroni_postgres_streaming": 1, "patroni_xlog_replayed_location": 9e9,
    "n1 patroni_primary": 1, "n1 pgbaton_lease": 1, "n1 patroni_xlog_location": 9e9,
    "n1 patroni_replica": 0, "n1 patroni_postgres_streaming": 0, "n1 pgbaton_guard_rings": 3,
    "n1 patroni_xlog_replayed_location": 0, "pgbaton_repository_up": 1,
}
OVERDUE = "RestoreTestIsOverdue"  # It needs weeks, and so has its own test.
GONE = "_"
# n1 leads a standby cluster. Its guard has no watchdog then.
DEMOTED = {
    "n1 patroni_primary": 0, "n1 patroni_standby_leader": 1, "n1 patroni_xlog_location": 0,
    "n1 patroni_xlog_replayed_location": 9e9, "n1 patroni_postgres_streaming": 1,
    "n1 pgbaton_guard_rings": 2,
}

# What changes in the tenth minute and stays so; a later minute; all the alerts that fire then.
CASES = [
    ({}, 20, []),
    ({"n1 patroni_primary": 0}, 12, ["NoPrimary"]),
    (DEMOTED, 30, []),
    ({**DEMOTED, "n1 patroni_postgres_streaming": 0}, 16, ["ReplicaDoesNotFollow n1"]),
    ({**DEMOTED, "n3 patroni_xlog_replayed_location": 8e9}, 16, ["ReplicaIsBehind n3"]),
    ({"n2 patroni_primary": 1}, 12, ["TwoPrimaries"]),
    ({**dict.fromkeys(METRICS, GONE), "up": 0}, 20, ["NoNodeAnswers"]),
    ({"n1 pgbaton_commits_wait": 1}, 12, ["CommitsWait n1"]),
    ({"n1 pgbaton_commits_wait": 1, "pgbaton_verdict": 2}, 12, ["CommitsWait n1"]),
    ({"pgbaton_verdict": 2}, 12, ["ClientsAreNotServed n1"]),
    ({"pgbaton_verdict": 1}, 12, []),
    ({"pgbaton_failover_flawed": 1}, 12, ["FailoverWouldKeepClientsOut n1"]),
    ({"pgbaton_losses_certain": 1}, 12, ["CommitsWereLost"]),
    ({"pgbaton_losses_possible": 1}, 12, ["CommitsMayBeLost"]),
    # Both replicas are 45 MB behind, which is too much for a failover.
    ({"n1 patroni_xlog_location": 9.045e9, "pgbaton_failover_possible": 0}, 12,
     ["FailoverIsImpossible n1"]),
    ({"pgbaton_members": 1, "pgbaton_failover_possible": 0}, 30, []),
    ({**{f"n3 {name}": GONE for name in METRICS}, "n3 up": 0, "n1 pgbaton_member_heard": 0},
     80, ["NodeIsMissing n1"]),
    ({"pgbaton_member_heard": GONE, "pgbaton_members": 2}, 20, []),  # A member was removed.
    ({"n2 pgbaton_problem": 1}, 12, []),
    ({"n2 pgbaton_problem": 1}, 16, ["NodeHasAProblem n2"]),
    ({"finding wraparound_near": 1}, 16, ["DataAreInDanger"]),  # All nodes tell it, and one fires.
    ({"finding certificate_expires": 1}, 26, ["DiskOrCertificateRunsOut"]),
    ({"finding disk_low note accepted": 1, "finding wraparound_near note accepted": 1}, 26, []),
    ({"finding clock_not_kept": 1}, 30, []),
    ({"finding backup_overdue warning": 1}, 16, ["BackupNeedsAttention"]),
    ({"finding backup_test_failed warning": 1}, 16, ["BackupNeedsAttention"]),
    ({"finding backup_test_refused": 1}, 16, []),
    ({"finding backup_test_overdue warning": 1}, 16, ["RestoreTestsAreRefused"]),
    ({"pgbaton_repository_up": 0}, 26, ["BackupRepositoryIsUnreachable"]),
    ({"pgbaton_repository_up": 0}, 20, []),
    ({"pgbaton_backup_windows": 2}, 66, ["RestoresHaveANewGap"]),
    ({"pgbaton_backup_windows": 2}, 80, []),
    ({"pgbaton_backup_windows": 1}, 66, []),
    ({"finding archive_overdue warning": 1}, 16, ["BackupNeedsAttention"]),
    ({"finding backup_overdue": 1}, 16, []),  # It is accepted, and so a note.
    ({"n1 pgbaton_suspensions_resumed": 1}, 12, ["PrimaryWasSuspended n1"]),
    ({"n1 pgbaton_suspensions_killed": 1}, 12, ["PrimaryWasSuspended n1"]),
    ({"n1 pgbaton_suspensions_resumed": 1}, 30, []),
    ({"n2 patroni_postgres_streaming": 0}, 16, ["ReplicaDoesNotFollow n2"]),
    ({"n2 patroni_postgres_streaming": 0, "n2 patroni_postgres_in_archive_recovery": 1}, 16, []),
    ({"n3 patroni_xlog_replayed_location": 8e9}, 16, ["ReplicaIsBehind n3"]),
    ({"n3 pgbaton_replay_seconds": 44, "patroni_failover_priority": 1}, 12,
     ["PromotionWouldBeSlow n3"]),
    ({"n3 pgbaton_replay_seconds": 44}, 12, []),  # It has the tag nofailover.
    ({"n1 pgbaton_no_synchronous_replica": 1}, 12, ["NoSynchronousReplica n1"]),
    ({"n1 pgbaton_unconfirmed_commits": 4}, 12, ["CommitsDidNotWait n1"]),
    ({"pgbaton_round_age_seconds": 0.9}, 12, ["LeaseIsRenewedSlowly n1"]),
    ({"pgbaton_round_age_seconds": 0.9, "pgbaton_ttl_seconds": 10}, 12, []),
    ({"n2 pgbaton_store_commit_max_seconds": 3}, 12, ["RaftDiskStalls n2"]),
    ({"n1 pgbaton_guard_rings": 2}, 30, ["GuardIsWeaker n1"]),
    ({"n1 pgbaton_guard_rings": 2, "n1 pgbaton_lease": 0}, 30, []),  # A replica has no watchdog.
    ({"n2 pgbaton_watchdog_failed": 1}, 12, ["WatchdogFailed n2"]),
    ({"n2 pgbaton_slots_unready": 1}, 16, ["LogicalSlotNotReady n2"]),
    ({"finding slot_consumer_stuck warning": 1}, 16, ["LogicalConsumerIsStuck"]),
    ({"finding slot_consumer_stuck note accepted": 1}, 16, []),
    ({"finding slot_retains_wal warning": 1}, 12, ["SlotEndangersTheDisk"]),
    ({"finding slot_dropped_for_space warning": 1}, 12, ["LogicalSlotWasDropped"]),
    ({"patroni_is_paused": 1, "pgbaton_failover_possible": 0, "pgbaton_guard_rings": 2}, 30, []),
    ({"n1 patroni_is_paused": 1}, 731, ["StillPaused n1"]),
    ({"n3 pgbaton_log_lines_lost": 7}, 12, ["LogLinesLost n3"]),
]


def promtool(*arguments):
    result = subprocess.run(["promtool", *arguments], capture_output=True, text=True, timeout=600)
    assert result.returncode == 0, result.stdout + result.stderr


def metrics_in(expressions):
    return set(re.findall(r"\b(?:patroni|pgbaton)_\w+", " ".join(expressions)))


def finding(node, member, code, level, values, metric="pgbaton_finding"):
    labels = f'scope="ha", name="{node}", member="{member}", code="{code}", level="{level}"'
    return {"series": f"{metric}{{{labels}}}", "values": values}


def series(change, minute):
    for key in (key for key in change if key.startswith("finding ")):
        code, level = f"{key} note".split()[1:3]
        yield from (finding(node, "n1", code, level, f"_x10 1x{minute - 9}") for node in NODES)
        if key.endswith(" accepted"):
            yield from (finding(node, "n1", code, level, f"_x10 1x{minute - 9}",
                                "pgbaton_finding_accepted") for node in NODES)
    for name in sorted(metrics_in(rule["expr"] for rule in RULES.values()) | {"up"}):
        for node in NODES:
            before = WELL.get(f"{node} {name}", WELL.get(name, 0))
            after = change.get(f"{node} {name}", change.get(name, before))
            labels = f'job="pgbaton", instance="{node}"'
            labels += "" if name == "up" else f', scope="ha", name="{node}"'
            yield {"series": f"{name}{{{labels}}}", "values": f"{before}x9 {after}x{minute - 9}"}


def promtool_test(change, minute, alerts):
    firing = [{"labels": f'{{alertname="{alert}", name="{node}"}}' if node else
               f'{{alertname="{alert}"}}', "value": 1}
              for alert, _, node in (each.partition(" ") for each in alerts)]
    query = 'count by (alertname, name) (ALERTS{alertstate="firing"})'
    return {"name": str(alerts), "interval": "1m", "input_series": list(series(change, minute)),
            "promql_expr_test": [{"expr": query, "eval_time": f"{minute}m", "exp_samples": firing}]}


def test_a_restore_test_is_overdue_only_where_one_has_passed_long_ago(tmp_path):
    passed = [("never", "n1", 0), ("old", "n1", 60), ("new", "n1", 60), ("new", "n2", 7 * 86400)]
    test = {"interval": "1d", "input_series": [
        {"series": f'pgbaton_backup_tested_timestamp_seconds{{scope="{scope}", name="{name}"}}',
         "values": f"{seconds}x16"} for scope, name, seconds in passed]}
    test["promql_expr_test"] = [
        {"expr": f"count by (scope) ({RULES[OVERDUE]['expr']})", "eval_time": day,
         "exp_samples": firing}
        for day, firing in (("15d", []), ("16d", [{"labels": '{scope="old"}', "value": 1}]))]
    (tmp_path / "test.yaml").write_text(
        yaml.safe_dump({"evaluation_interval": "1d", "tests": [test]}))
    promtool("test", "rules", tmp_path / "test.yaml")


def test_each_alert_fires_for_its_cause_and_no_other_one_does(tmp_path):
    covered = {alert.split()[0] for _, _, alerts in CASES for alert in alerts}
    assert covered == set(RULES) - {OVERDUE}
    file = tmp_path / "tests.yaml"
    file.write_text(json.dumps({"rule_files": [str(ALERTS)], "evaluation_interval": "1m",
                                "tests": [promtool_test(*case) for case in CASES]}))
    promtool("test", "rules", file)


def test_an_alert_names_the_codes_of_its_node(tmp_path):
    rule = RULES["NodeHasAProblem"]
    inputs = [{"series": 'pgbaton_problem{scope="ha", name="n.1"}', "values": "1x9"},
              *(finding("n.1", *each, "1x9") for each in (
                  ("n.1", "fsync_off", "warning"), ("n.1", "clock_not_kept", "note"),
                  ("", "two_clusters", "wrong"), ("n21", "disk_full", "wrong")))]
    alert = {"exp_labels": {"scope": "ha", "name": "n.1", **rule["labels"]}, "exp_annotations": {
        "summary": rule["annotations"]["summary"].replace("{{ $labels.name }}", "n.1"),
        "findings": "fsync_off two_clusters "}}
    file = tmp_path / "tests.yaml"
    file.write_text(json.dumps({"rule_files": [str(ALERTS)], "tests": [{
        "interval": "1m", "input_series": inputs, "alert_rule_test": [
            {"eval_time": "8m", "alertname": "NodeHasAProblem", "exp_alerts": [alert]}]}]}))
    promtool("test", "rules", file)


def test_the_alerts_ask_for_codes_that_exist():
    table = "".join(path.read_text() for path in (ROOT / "findings").glob("table*.h"))
    codes = "|".join(re.findall(r'code=~"(.*?)"', ALERTS.read_text())).split("|")
    rows = [name.lower() for name in re.findall(r"^(?:ROW|SHARED)\((\w+),", table, re.M)]
    assert len(codes) > 1
    assert [code for code in codes if not any(re.fullmatch(code, row) for row in rows)] == []


def test_each_alert_has_a_severity_and_a_paragraph_that_names_it():
    told = re.findall(r"^\*\*`(\w+)`\*\* \((\w+)\)", manual.section("monitoring", "Alerts"), re.M)
    assert told == [(name, rule["labels"]["severity"]) for name, rule in RULES.items()]
    assert metrics_in(rule["expr"] for rule in RULES.values()) <= METRICS


def test_the_dashboard_tells_a_witness_from_a_node_whose_postgresql_is_down(tmp_path):
    panels = json.loads((ROOT / "conf/grafana.json").read_text())["panels"]
    [roles] = [panel for panel in panels if panel["title"] == "Roles"]
    query = roles["targets"][0]["expr"].replace("$scope", "ha")
    inputs = [{"series": f'{metric}{{scope="ha", name="{node}"}}',
               "values": str(int((node, metric) == ("n1", "pgbaton_witness")))}
              for metric in metrics_in([query]) for node in NODES
              if (node, metric) != ("n3", "pgbaton_witness")]  # It has an older version.
    colours = {role["color"]: int(value) for value, role
               in roles["fieldConfig"]["defaults"]["mappings"][0]["options"].items()}
    samples = [{"labels": f'{{scope="ha", name="{node}"}}', "value": colours[colour]}
               for node, colour in zip(NODES, ("light-blue", "red", "red"))]
    file = tmp_path / "tests.yaml"
    file.write_text(json.dumps({"tests": [{
        "interval": "1m", "input_series": inputs,
        "promql_expr_test": [{"expr": query, "eval_time": "0m", "exp_samples": samples}]}]}))
    promtool("test", "rules", file)


def test_the_dashboard_shows_the_lag_in_a_standby_cluster(tmp_path):
    panels = json.loads((ROOT / "conf/grafana.json").read_text())["panels"]
    queries = [panel["targets"][0]["expr"].replace("$scope", "ha")
               for panel in panels if panel["title"].startswith("Lag of")]
    values = {"patroni_standby_leader": (1, 0), "patroni_replica": (0, 1),
              "patroni_xlog_location": (0, 0), "patroni_xlog_received_location": (900, 700),
              "patroni_xlog_replayed_location": (900, 700)}
    inputs = [{"series": f'{metric}{{scope="ha", name="{node}"}}', "values": str(value)}
              for metric, pair in values.items() for node, value in zip(NODES, pair)]
    samples = [{"labels": '{scope="ha", name="n2"}', "value": 200}]
    file = tmp_path / "tests.yaml"
    file.write_text(json.dumps({"tests": [{
        "interval": "1m", "input_series": inputs,
        "promql_expr_test": [{"expr": query, "eval_time": "0m", "exp_samples": samples}
                             for query in queries]}]}))
    assert len(queries) == 2
    promtool("test", "rules", file)


def test_the_queries_of_the_dashboard_are_valid_and_ask_for_metrics_that_exist(tmp_path):
    text = (ROOT / "conf/grafana.json").read_text()
    dashboard = json.loads(text)
    targets = [target for panel in dashboard["panels"] for target in panel["targets"]]
    queries = [each["expr"].replace("$__rate_interval", "1m")
               for each in targets + dashboard["annotations"]["list"]]
    assert len(queries) > 10 and metrics_in([text]) <= METRICS
    for query in queries:  # Without it, a panel would mix the clusters.
        assert not re.search(r'\b(patroni|pgbaton)_\w+\b(?!\{scope="\$scope"[,}])', query), query
    file = tmp_path / "rules.yaml"
    rules = [{"record": f"query{number}", "expr": query} for number, query in enumerate(queries)]
    file.write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
    promtool("check", "rules", file)
