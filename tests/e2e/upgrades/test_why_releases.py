"""Events and the forecast while nodes of a release that has neither are members too."""

import json

import pytest

from release import LEVEL_5, upgrade


@pytest.mark.long
def test_one_new_node_explains_a_failover_among_old_ones():
    with LEVEL_5.lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        old = lab.primary()
        new, other = lab.replicas()
        assert "no node that answers keeps events" in lab.ctl("why", check=False).stderr
        upgrade(lab, new)
        lab.wait_for(lambda: lab.rest(new, "/forecast")[1]["successor"], "a forecast")

        lab.wait_until_replicated()
        lab.kill_postmaster(old)
        lab.wait_for(lambda: lab.epoch() > 1 and lab.is_healthy(), "the next epoch")

        def explained():
            """The change is read anew each time, because what nodes tell later completes it."""
            change = json.loads(lab.ctl("why", "-f", "json").stdout)
            facts = (change.get("from"), change.get("cause"), change.get("loss", {}).get("state"))
            return facts == (old, "died", "none") and change

        lab.wait_for(explained, "the cause and the loss")
        upgrade(lab, other)
        lab.wait_for(lambda: explained() in lab.rest(other, "/events")[1]["events"],
                     "the same event")
