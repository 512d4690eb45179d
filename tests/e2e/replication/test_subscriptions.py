"""A cluster in a synchronous mode makes the commits of its subscriptions wait for replicas."""

import pytest

from lab import dsn

pytestmark = pytest.mark.rotates


def subscribe(lab, name, options="", database="postgres"):
    lab.sql(f"{dsn(lab.node(lab.primary()).address)} dbname={database}",
            f"CREATE SUBSCRIPTION {name} CONNECTION 'host=/nowhere' PUBLICATION p"
            f" WITH (connect = false{options})")


def value(lab, name):
    return dict(lab.sql(lab.primary(), "SELECT subname, subsynccommit FROM pg_subscription"))[name]


def configure(lab, setting):
    lab.ctl("edit-config", "--force", "-s", setting)


def test_off_becomes_on_in_each_database_and_local_stays(lab):
    primary = lab.primary()
    lab.sql(primary, "CREATE DATABASE shop")
    subscribe(lab, "chosen", ", synchronous_commit = local")
    lab.sql(primary, "ALTER SUBSCRIPTION chosen ENABLE")
    subscribe(lab, '"Odd ""name"', database="shop")
    subscribe(lab, "plain")
    lab.wait_for(lambda: value(lab, 'Odd "name') == value(lab, "plain") == "on", "the change")
    assert value(lab, "chosen") == "local"
    lab.wait_for(lambda: 'subscription "plain"' in lab.ctl("why").stdout, "the event")


def test_a_database_that_takes_no_logins_holds_up_no_other_subscription(lab):
    primary = lab.primary()
    lab.sql(primary, "CREATE DATABASE closed")
    lab.ctl("pause", "--wait")
    subscribe(lab, "locked_away", database="closed")
    subscribe(lab, "behind")
    lab.sql(primary, "ALTER SUBSCRIPTION behind ENABLE")
    lab.sql(primary, "ALTER DATABASE closed ALLOW_CONNECTIONS false")
    lab.wait_while(lambda: value(lab, "behind") == "off", 3, "no change in a pause")
    lab.ctl("resume", "--wait")
    lab.wait_for(lambda: value(lab, "behind") == "on", "the later subscription")
    assert 'subscription in the database "closed"' in lab.node(primary).log.read_text()
    lab.sql(primary, "ALTER DATABASE closed ALLOW_CONNECTIONS true")
    lab.wait_for(lambda: value(lab, "locked_away") == "on", "another try")


@pytest.mark.parametrize("name, setting, back", [
    ("accepted", "accept_findings=[some_commits_async]", "accept_findings=null"),
    ("asynchronous", "synchronous_mode=false", "synchronous_mode=quorum")])
def test_off_stays_while_the_cluster_accepts_such_a_loss(lab, name, setting, back):
    configure(lab, setting)
    subscribe(lab, name)
    lab.sql(lab.primary(), f"ALTER SUBSCRIPTION {name} ENABLE")
    lab.wait_while(lambda: value(lab, name) == "off", 4, "no change")
    configure(lab, back)
    lab.wait_for(lambda: value(lab, name) == "on", "the change")
