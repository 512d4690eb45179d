"""Orderly stops of five nodes, of two nodes and a witness, and of a standby cluster."""

import pytest

import shipped
from lab import POSTGRES_PORT, TTL, BareLab, dsn
from orderly import (QUORUM, assert_waits_for_others, go_on, no_crash, stop_in_turn, stop_together,
                     wait_for_all_votes, wait_for_words, wait_for_writes, whole)

pytestmark = pytest.mark.rotates

FIVE = ("n1", "n2", "n3", "n4", "n5")


def test_the_fourth_replica_of_five_nodes_gets_the_vote_and_takes_over():
    with BareLab(FIVE, dcs=QUORUM) as lab:
        lab.start()
        primary, *leaving, last = whole(lab)
        with no_crash(lab), lab.probe() as probe:
            stop_in_turn(lab, leaving)
            assert lab.voters() == {primary}
            wait_for_words(lab, last, "list", "the only voter until 3 of the 5 members are running")
            lab.stop_daemon(primary)
            wait_for_writes(lab, probe, last)
            assert lab.voters() == {last}
        lab.assert_nothing_lost(probe)


class Shape(BareLab):
    """A cluster with the table `rows`. Its `servers` are the nodes that have a PostgreSQL."""

    def __init__(self, **options):
        super().__init__(**options)
        self.servers = list(self.nodes)
        self.rows = 0

    def source(self):
        """The node that takes the writes."""
        return self.wait_for_primary()

    def write(self):
        """One more row. Returns when each server that runs has all rows."""
        self.rows += 1
        self.sql(self.source(), "CREATE TABLE IF NOT EXISTS rows (n int)")
        self.sql(self.source(), "INSERT INTO rows VALUES (1)")
        for name in filter(lambda name: self.nodes[name].is_running(), self.servers):
            self.wait_for(lambda name=name: self.count(name) == self.rows, f"all rows on {name}")

    def count(self, name):
        exists = self.try_sql(name, "SELECT 1 FROM pg_tables WHERE tablename = 'rows'")
        return len(exists and self.try_sql(name, "TABLE rows") or ())

    def settle(self):
        """Until all vote, and each server that runs can take over."""
        primary = self.wait_for_primary()
        wait_for_all_votes(self)
        self.write()
        for name in self.servers:
            if name != primary and self.nodes[name].is_running():
                self.wait_for(lambda name=name: self.can_take_over(name), f"{name} to be ready")
        return primary

    def can_take_over(self, name):
        return self.status(name, "/quorum") == 200

    def split(self):
        """The primary, the fewest servers that make a majority with it, and the other nodes."""
        primary = self.settle()
        others = sorted(self.nodes.keys() - {primary}, key=lambda name: name not in self.servers)
        half = len(self.nodes) // 2
        return primary, others[:half], others[half:]


class Five(Shape):
    def __init__(self):
        super().__init__(names=FIVE, dcs=QUORUM)


class Witness(Shape):
    def __init__(self):
        super().__init__(dcs=QUORUM)
        self.nodes["n3"].make_witness()
        self.servers.remove("n3")


class Standby(Shape):
    """It follows the single node "far". Its primary is the standby leader."""

    def __init__(self):
        super().__init__(outsiders=("far",))
        far = self.node("far")
        shipped.set_apart(self, ["far"])
        far.change_settings({"raft": {"partner_addrs": []}})
        remote = {"host": far.address, "port": str(POSTGRES_PORT)}
        for node in self.nodes.values():
            node.change_settings({"bootstrap": {"dcs": {"standby_cluster": remote}}})

    def __enter__(self):
        self.start("far")
        return super().__enter__()

    def source(self):
        self.wait_for(lambda: self.status("far", "/primary") == 200, "the other site")
        return dsn(self.node("far").address)

    def primary(self):
        found = [name for name in self.nodes if self.status(name, "/standby-leader") == 200]
        return found[0] if len(found) == 1 else None

    def can_take_over(self, name):
        return self.status(name, "/replica") == 200


@pytest.fixture(name="shape", params=[Witness, Five, Standby])
def running_shape(request):
    with request.param() as lab:
        lab.start()
        yield lab


def test_a_primary_that_was_alone_needs_a_majority_and_then_any_majority_serves(shape):
    lab = shape
    primary, near, far = lab.split()
    stop_in_turn(lab, [*far, *near])
    assert lab.voters() == {primary}
    lab.wait_while(lambda: lab.primary() == primary, 1.5 * TTL, "the primary serves on")
    lab.write()
    lab.stop_daemon(primary)

    lab.boot(primary)
    assert_waits_for_others(lab, primary)
    lab.boot(*near)
    assert lab.settle() == primary

    for name in near:
        lab.kill_node(name)
    lab.wait_for(lambda: lab.primary() is None, "the primary to give up")
    lab.boot(*far)
    assert lab.settle() == primary


def test_after_a_shutdown_each_majority_serves(shape):
    lab = shape
    old, near, far = lab.split()
    with no_crash(lab):
        # A replica that handles its signal before the primary would go without the last WAL.
        stop_together(lab, [old, *near, *far], pause=0.2)
        lab.boot(*near, *far)
        assert lab.settle() != old
        lab.boot(old)

        old, near, far = lab.split()
        stop_together(lab, lab.nodes)
        lab.boot(old)
        assert_waits_for_others(lab, old)
        lab.boot(*near)
        primary = lab.settle()
    lab.kill_node(primary)
    lab.boot(far[0])
    assert lab.settle() != primary


def test_one_failover_replaces_a_primary_that_was_alone(shape):
    lab = shape
    old, near, far = lab.split()
    stop_in_turn(lab, [*far, *near, old])
    lab.boot(*near, *far)
    candidate = near[-1]
    wait_for_words(lab, candidate, "list", "pgbatonctl failover")
    go_on(lab, "failover", "--candidate", candidate, "--force", "--without-quorum", on=candidate)
    assert lab.wait_for_primary() == candidate
    lab.write()

    lab.net.link_down(old)
    lab.boot(old)
    wait_for_words(lab, old, "list", "pgbatonctl recover")
    lab.net.link_up(old)
    wait_for_all_votes(lab)
    assert lab.wait_for_primary() == candidate


def test_recover_keeps_the_other_one_of_two_nodes_that_are_left_of_five():
    with Five() as lab:
        lab.start()
        primary, (survivor, kept), lost = lab.split()
        for name in (primary, *lost):
            lab.kill_node(name)
        wait_for_words(lab, survivor, "member list",
                       "2 of 5 voters are reachable, and 3 are needed")
        lab.ctl("recover", "--force", on=survivor)
        for name in (primary, *lost):
            lab.dismiss(name)
            lab.servers.remove(name)
        assert lab.settle() == survivor
        assert lab.voters() == {survivor, kept}
