"""The scripts of a primary that is cut off hear of it before those of its successor."""

import pytest

import net
from lab import ASYNC, BareLab, own_by_postgres

pytestmark = pytest.mark.rotates


def test_to_scripts_a_freeze_is_a_stop_and_a_thaw_is_a_start():
    with BareLab(dcs=ASYNC | {"retry_timeout": 300}) as lab:
        heard = lab.node("n1").home / "heard"
        heard.touch()
        own_by_postgres(heard)
        for node in lab.nodes.values():
            command = f"echo >>{heard} {node.name}"
            node.change_settings({"postgresql": {"callbacks": dict.fromkeys(
                ("on_start", "on_stop", "on_role_change"), command)}})

        def calls():
            return [line.rsplit(" ", 1)[0] for line in heard.read_text().splitlines()]

        lab.start()
        lab.wait_until_healthy()
        old, replicas = lab.primary(), lab.replicas()
        stop, start = f"{old} on_stop primary", f"{old} on_start primary"
        lab.wait_for(lambda: len(calls()) >= 3, "the callbacks of the start")
        heard.write_text("")

        lab.net.cut(*replicas)
        for name in replicas:
            lab.net.cut(old, name)
        lab.wait_for(lambda: stop in calls(), "on_stop beside the frozen server")
        postmaster = lab.node(old).postmaster()
        net.run("ip", "netns", "exec", lab.net.prefix + old, "iptables", "-w", "-F")
        lab.wait_for(lambda: start in calls(), "on_start")
        assert lab.node(old).postmaster() == postmaster
        lab.recover()
        heard.write_text("")

        for name in replicas:
            lab.net.cut(old, name)
        promoted = f"{lab.wait_for_another_primary(old)} on_role_change primary"
        lab.wait_for(lambda: promoted in calls(), "the callback of the successor")
        lab.recover()
        demoted = f"{old} on_role_change replica"
        lab.wait_for(lambda: demoted in calls(), "the callback of the new replica")
        assert [call for call in calls() if call.startswith(old) or call == promoted] == [
            stop, promoted, demoted]
