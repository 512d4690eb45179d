"""Two sites with two nodes each, and a witness in a third: where the primary and its commits go."""

import pytest

from lab import BareLab, now

pytestmark = pytest.mark.rotates

SITES = {"a1": "dc1", "a2": "dc1", "b1": "dc2", "b2": "dc2", "w": "dc3"}
DCS = {"synchronous_mode": True, "synchronous_cross_site": "prefer_remote"}


def count_streaming(lab):
    return sum(member["state"] == "streaming" for member in lab.members().values())


def synchronous_sites(lab):
    names = lab.try_sql(
        lab.primary(), "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'"
    )
    return [SITES[name] for name, in names or []]


def test_the_primary_moves_between_sites_and_outlasts_the_loss_of_one():
    with BareLab(names=tuple(SITES), dcs=DCS) as lab:
        for name, node in lab.nodes.items():
            node.change_settings({"site": SITES[name]})
        lab.nodes["w"].make_witness()
        lab.start()
        lab.wait_for(lambda: count_streaming(lab) == 3, "three replicas")
        here = SITES[lab.wait_for_primary()]
        there = "dc2" if here == "dc1" else "dc1"
        lab.wait_for(lambda: synchronous_sites(lab) == [there], "a replica in the other site")

        for words, said in (
            (("switchover", "--site", "dc9"), 'no member is in the site "dc9": a1 is in dc1'),
            (("switchover", "--site", "dc3"), "is a witness"),
            (("switchover", "--site", there, "--candidate", "a1"), "cannot be used together"),
            (("edit-config", "-s", "synchronous_cross_site=remote"), "prefer_remote"),
        ):
            done = lab.ctl(*words, "--force", check=False)
            assert done.returncode != 0 and said in done.stderr, done.stdout + done.stderr

        lab.ctl("switchover", "--site", there, "--force")
        assert SITES[lab.wait_for_primary()] == there
        lab.wait_for(lambda: count_streaming(lab) == 3, "three replicas")
        lab.wait_for(lambda: synchronous_sites(lab) == [here], "a replica in the first site")
        lab.wait_for(
            lambda: "no commit is lost" in lab.ctl("check", check=False).stdout, "a safe failover"
        )

        with lab.probe() as probe:
            old = lab.wait_for_primary()
            for name in sorted(SITES, key=lambda name: name != old):
                if SITES[name] == there:
                    lab.kill_node(name)
            assert SITES[lab.wait_for_another_primary(old)] == here
            done = now()
            lab.wait_for(lambda: probe.wrote_since(done), "writes in the site that is left")
        lab.assert_nothing_lost(probe)
