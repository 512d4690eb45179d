"""The cluster knows of the operation that holds its pause."""

import pytest
import yaml

pytestmark = pytest.mark.rotates

NOTE = {"kind": "restore", "node": "n1", "back": "restore --undo"}


def await_config(lab, pause, note):
    def is_known(name):
        config = lab.rest(name, "/config")[1]
        return (config.get("pause"), config.get("pgbaton_operation")) == (pause, note)

    lab.wait_for(lambda: all(map(is_known, lab.nodes)), f"the pause {pause} with the note {note}")


def hold(lab):
    lab.patch_config({"pause": True, "pgbaton_operation": NOTE})
    await_config(lab, True, NOTE)


def test_resume_and_a_second_operation_name_the_ways_out_and_a_dump_has_no_note(lab):
    hold(lab)
    for words in (["resume"], ["upgrade", "--to", "99"]):
        done = lab.ctl(*words, check=False)
        assert done.returncode == 1 and "`restore` on n1 paused the cluster" in done.stderr
        assert "same command there again" in done.stderr and "restore --undo" in done.stderr
    await_config(lab, True, NOTE)
    assert "pgbaton_operation" not in yaml.safe_load(lab.ctl("state", "dump").stdout)["config"]
    lab.ctl("resume", "--force")
    await_config(lab, None, None)


@pytest.mark.parametrize("method", ["PATCH", "PUT"])
def test_the_note_ends_with_its_pause_and_a_later_pause_does_not_revive_it(lab, method):
    hold(lab)
    body = {"pause": False}
    if method == "PUT":
        body = lab.rest("n1", "/config")[1] | body
    assert lab.rest("n1", "/config", method, body)[0] == 200
    await_config(lab, False, None)
    lab.patch_config({"pause": True})
    await_config(lab, True, None)
    lab.ctl("resume")


def test_after_the_loss_of_its_node_a_failover_and_resume_end_an_operation(lab):
    primary, candidate = lab.primary(), lab.replicas()[0]
    hold(lab)
    lab.wait_for(lambda: lab.rest(primary, "/patroni")[1].get("pause"), "the pause")
    lab.wait_until_replicated()
    lab.kill_node(primary)
    words = ("failover", "--candidate", candidate, "--force")
    lab.wait_for(lambda: lab.ctl(*words, check=False).returncode == 0, "the failover")
    lab.ctl("resume")
    assert lab.wait_for_primary() == candidate
