"""Durations, keywords and values as people type them, and the lines below a table."""

import pytest

from cli_helpers import make_cluster, well  # noqa: F401


@pytest.mark.parametrize("typed, stored", [
    ("%m [%p] ", "%m [%p] "), ('"$user", public', '"$user", public'), ("a: b", "a: b"),
    ("cp %p /a #b", "cp %p /a #b"), ("app ", "app "), ("*", "*"), ("'a b'", "a b"), ("200", 200),
    ("4MB", "4MB")])
def test_a_parameter_that_is_no_yaml_is_text(cluster, typed, stored):
    cluster.answer_all("GET /config", 200, {"ttl": 2})
    cluster.answer_all("PATCH /config", 200, {})
    for option in (("-p", f"app.x={typed}"), ("-s", f"postgresql.parameters.app.x={typed}")):
        well(cluster.ctl("edit-config", "--force", *option))
        assert cluster["n1"].body("PATCH /config") == {
            "postgresql": {"parameters": {"app.x": stored}}}


@pytest.mark.parametrize("typed, sent", [("30m", "1800000ms"), ("1h30m", "5400000ms"),
                                         ("2 hours", "7200000ms"), ("5min", "5min")])
def test_each_option_takes_the_same_durations(cluster, typed, sent):
    cluster.answer_all("POST /restart", 200, "restarted successfully")
    well(cluster.ctl("restart", "demo", "n3", "--force", "--defer", typed, "--timeout", typed))
    assert cluster["n3"].body("POST /restart")["timeout"] == sent


def test_ok_to_stop_takes_them_too(cluster):
    done = cluster.ctl("ok-to-stop", "--wait", "--timeout", "0m .1 Sec", "--defer", "1h30m", "n9")
    assert done.returncode == 1 and "specify seconds" not in done.stderr


def test_keywords_take_any_case(cluster):
    for words in ("list --format JSON", "dsn --role Replica --driver JDBC", "dsn --via PgBouncer"):
        typed, plain = (cluster.ctl(*each.split()) for each in (words, words.lower()))
        assert (typed.returncode, typed.stdout) == (plain.returncode, plain.stdout)
        assert typed.returncode != 2


def test_only_list_has_the_lines_about_finished_backups(cluster):
    cluster.view["backup"] = {"last": "2027-01-01T03:00:00+00:00", "running": True, "windows": [
        {"from": "2026-12-01T03:00:00+00:00", "to": "2027-01-02T03:00:00+00:00", "open": True}]}
    assert "You can restore to any time" in well(cluster.ctl("list"))
    for words in ("switchover", "reinit demo n3", "restart demo n3", "reload demo", "topology"):
        said = cluster.ctl(*words.split()).stdout
        assert "| Member" in said and "A backup is in progress" in said, said
        assert "03:00:00" not in said and "verified" not in said, said
