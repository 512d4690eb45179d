"""Replicas that would serve wrong or old rows fail the health checks, on the shipped cluster."""

import psycopg2
import pytest

from lab import READ_PORT, Lab, dsn


def expect(lab, name, status, path="/replica"):
    lab.wait_for(lambda: lab.status(name, path) == status, f"{status} for {path} on {name}")


def change(lab, name, settings):
    lab.node(name).change_settings(settings)
    lab.ctl("reload", "demo", name, "--force")


def test_a_delayed_replica_takes_reads_only_if_its_tag_says_so(lab):
    delayed, other = lab.replicas()
    change(lab, delayed, {"postgresql": {"recovery_conf": {"recovery_min_apply_delay": "1h"}}})
    expect(lab, delayed, 503)
    assert lab.status(delayed, "/read-only") == lab.status(delayed, "/quorum") == 503
    assert lab.status(other, "/replica") == 200
    lab.wait_for(lambda: "tags.noloadbalance=false" in str(lab.rest(other, "/cluster")[1]),
                 "the note that says why")
    change(lab, delayed, {"tags": {"noloadbalance": False}})
    expect(lab, delayed, 200)
    change(lab, delayed, {"tags": {"noloadbalance": None}})
    expect(lab, delayed, 503)
    change(lab, delayed, {"postgresql": {"recovery_conf": None}})
    expect(lab, delayed, 200)


def test_a_replica_with_a_damaged_page_takes_no_reads_and_takes_over_last(lab):
    primary = lab.primary()
    damaged, sound = lab.replicas()
    lab.sql(primary, "CREATE TABLE pages AS SELECT generate_series(1, 100)")
    ((file,),) = lab.sql(primary, "SELECT pg_relation_filepath('pages')")
    lab.sql(primary, "VACUUM (FREEZE, ANALYZE) pages")  # No later WAL replaces the page.
    lab.sql(primary, "CHECKPOINT")
    lab.sql(primary, "CREATE TABLE after_the_checkpoint ()")
    lab.wait_until_replicated(replayed=True)
    lab.stop_daemon(damaged)
    with (lab.node(damaged).data / file).open("r+b") as table:
        table.seek(4000)
        table.write(b"damage")
    lab.node(damaged).change_settings({"tags": {"failover_priority": 9}})
    lab.recover()
    with pytest.raises(psycopg2.errors.DataCorrupted):
        lab.sql(damaged, "SELECT count(*) FROM pages")
    expect(lab, damaged, 503)
    lab.wait_for(
        lambda: "damaged pages" in lab.members_seen_by(damaged)[damaged].get("problem", ""),
        "the reason")

    lab.ctl("switchover", "--force")
    assert lab.wait_for_another_primary(primary) == sound
    lab.wait_for(lambda: lab.members()[damaged]["state"] == "streaming", "its new stream")
    assert lab.status(damaged, "/replica") == 503
    lab.ctl("edit-config", "--force", "-s", f"accept_findings=[pages_damaged@{damaged}]")
    expect(lab, damaged, 200)

    lab.ctl("reinit", damaged, "--force", "--wait")
    lab.ctl("edit-config", "--force", "-s", "accept_findings=null")
    lab.wait_until_healthy()
    assert lab.sql(damaged, "SELECT sum(checksum_failures) FROM pg_stat_database") == [(0,)]


@pytest.mark.rotates
def test_an_isolated_replica_gets_reads_only_as_the_last_survivor():
    with Lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        primary = lab.primary()
        isolated, other = lab.replicas()
        balancer = dsn(lab.net.addresses["client"], READ_PORT)

        def reaches(name):
            return all(lab.try_sql(balancer, "SELECT host(inet_server_addr())")
                       == [(lab.node(name).address,)] for _ in range(4))

        with lab.haproxy():
            for name in (primary, other):
                lab.net.cut(isolated, name)
            lab.wait_while(lambda: lab.status(isolated, "/replica") == 200, 10, "reads at first")
            expect(lab, isolated, 503)
            assert lab.status(isolated, "/replica?allow_isolated=true") == 200
            lab.wait_for(lambda: reaches(other), "reads at the other replica")
            lab.kill_node(other)
            lab.kill_node(primary)
            lab.wait_for(lambda: reaches(isolated), "reads at the survivor")
            assert lab.status(isolated, "/replica") == 503
