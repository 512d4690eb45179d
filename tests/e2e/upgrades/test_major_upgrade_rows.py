"""A major upgrade does not spread rows that are in doubt from the primary to the replicas."""

import pytest

from major_upgrade_helpers import new_programs  # noqa: F401
from major_upgrade_helpers import upgrade

pytestmark = pytest.mark.rotates

IS_BARE = True


def doubts(lab):
    return [one for one in lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
            if one["code"] == "rows_in_doubt"]


def all_stream(lab):
    return sum(member["state"] == "streaming" for member in lab.members().values()) == 2


def test_a_primary_with_rows_in_doubt_is_upgraded_only_after_the_finding_is_accepted(lab, programs):
    node = lab.node(lab.replicas()[0])
    lab.stop_daemon(node.name)
    (node.data / "standby.signal").write_text("")
    lab.start(node.name)
    lab.wait_for(lambda: doubts(lab) and all_stream(lab), "a replica with the finding")
    lab.ctl("failover", "--candidate", node.name, "--force")
    lab.wait_for(lambda: lab.primary() == node.name and doubts(lab) and all_stream(lab),
                 "a primary with the finding")

    status, output = upgrade(lab, node.name, programs, "--check")
    assert status == 1 and "add rows_in_doubt to accept_findings" in output, output

    lab.patch_config({"accept_findings": ["rows_in_doubt"]})
    lab.wait_for(lambda: all(one.get("accepted") for one in doubts(lab)), "the acceptance")
    status, output = upgrade(lab, node.name, programs, "--check")
    assert (status, output.splitlines()[-1]) == (0, "The check passed"), output
