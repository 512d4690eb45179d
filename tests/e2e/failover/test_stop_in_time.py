"""Replicas with cold caches and slow disks: the warming keeps within the time of the caller."""

import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from lab import BareLab
from prepare_helpers import log_from_now, preparing
from stop_in_time_helpers import DEADLINE, make_replicas_cold, stop_with_a_deadline, with_disks

pytestmark = pytest.mark.rotates

CUT_SHORT = "ran out of time"


@pytest.fixture(scope="module")
def whole_lab():
    with with_disks(BareLab()) as lab:
        yield lab


def test_a_stop_hands_over_before_its_deadline(lab):
    assert CUT_SHORT in stop_with_a_deadline(lab)


def test_a_client_of_the_api_gets_its_answer_in_time(lab):
    old = make_replicas_cold(lab)
    log = log_from_now(lab, old)
    status, text = lab.rest(old, "/switchover", "POST", {"leader": old}, timeout=DEADLINE)
    assert status == 200, text
    assert CUT_SHORT in log()


def test_a_prewarm_timeout_of_the_user_holds_until_a_second_signal(lab):
    old = make_replicas_cold(lab)
    node = lab.nodes[old]
    ran = node.home / "before_stop_ran"
    log = log_from_now(lab, old)
    node.change_settings({"postgresql": {"before_stop": f"touch {ran}"}})
    lab.rest(old, "/reload", "POST")
    lab.wait_for(lambda: 'action="reload" done' in log(), "the reload")
    lab.patch_config({"prewarm_timeout": 600})
    try:
        lab.wait_for(lambda: "prewarm_timeout" in lab.rest(old, "/config")[1], "the setting")
        lab.signal_daemon(old, signal.SIGTERM)
        lab.wait_for(lambda: "is prewarming its cache" in preparing(lab, old), "the warming")
        lab.wait_while(lambda: lab.status(old, "/primary") == 200, 6, "the primary serves")
        lab.signal_daemon(old, signal.SIGTERM)
        assert node.daemon.wait(timeout=DEADLINE) == 0
        assert ran.exists() and "into its cache" not in log()
    finally:
        lab.wait_for_another_primary(old)
        lab.patch_config({"prewarm_timeout": None})


def test_the_command_keeps_the_whole_warming(lab):
    old, (candidate, other) = make_replicas_cold(lab), lab.replicas()
    log = log_from_now(lab, old)
    with ThreadPoolExecutor() as pool:
        done = pool.submit(lab.ctl, "switchover", "--force", "--candidate", candidate, on=other)
        lab.wait_for(lambda: "is prewarming its cache" in preparing(lab, old), "the warming")
        lab.wait_while(lambda: "into its cache" not in log(), 13, "the warming goes on")
        lab.nodes[candidate].disk.limit("read", 0)
        done.result()
    assert "has what the primary has cached" in log()
