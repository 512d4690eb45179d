"""Ordinary chores around the repository of a shipped node, with each version of pgBackRest.

The tests of one version are one story.
"""

import os
import re
import shutil
import subprocess
import time

import pytest

from damage_helpers import back_up_fully, fulls, hurried
from lab import ROOT, Lab
from windows import commit, look, promise, restore, wait_for_calm, wait_for_windows, warnings

pytestmark = pytest.mark.rotates

VERSIONS = [
    pytest.param(None, id="installed"),
    pytest.param("pgbackrest-13", id="debian-13", marks=pytest.mark.rotates("debian-13")),
    pytest.param("pgbackrest", id="newest", marks=pytest.mark.rotates("newest")),
]


@pytest.fixture(name="whole_lab", scope="module", params=VERSIONS)
def node_with_a_wrong_option(request):
    with pytest.MonkeyPatch.context() as patch:
        if request.param:
            folder = subprocess.check_output([ROOT / "tests/get-program.sh", request.param])
            patch.setenv("PATH", folder.decode().strip(), prepend=os.pathsep)
        with Lab(("n1",)) as lab:
            options(lab).write_text(f"{options(lab).read_text()}repo1-retention-incr=6\n")
            lab.recover()
            lab.wait_for(lambda: "verified" in promise(lab), "the first verification")
            yield lab


def options(lab):
    return lab.nodes["n1"].dir / "pgbackrest.conf"


def finding(lab, code):
    told = lab.rest("n1", "/cluster")[1]["findings"]
    return next((one for one in told if one["code"] == code), None)


def remedy(lab, code):
    """The words of the command that this finding names."""
    found = lab.wait_for(lambda: finding(lab, code), code)
    return re.search("`pgbatonctl ([^`]+)`", str(found))[1].split()


def run_when_unlocked(lab, *words):
    lab.wait_for(lambda: lab.ctl(*words, on="n1", check=False).returncode == 0, " ".join(words))


def expiries(lab):
    return [one["text"] for one in lab.rest("n1", "/events")[1]["events"]
            if one["kind"] == "expiry"]


def test_an_option_of_which_pgbackrest_only_warns_spoils_no_call(lab):
    commit(lab, 1)
    assert restore(lab, "latest") == "1"
    assert "invalid option 'repo1-retention-incr'" in lab.ctl("check", on="n1", check=False).stdout
    assert finding(lab, "backup_option_ignored")["level"] == "note"
    assert not warnings(lab)


def test_full_backups_by_hand_keep_the_reach_and_an_expiry_is_an_event(lab):
    [first], [window] = fulls(lab), wait_for_windows(lab, 1)
    log = lab.nodes["n1"].home / "demo-expire.log"
    back_up_fully(lab)
    back_up_fully(lab)
    count = log.read_text().count("expire command end")
    with hurried(lab):
        lab.wait_for(lambda: log.read_text().count("expire command end") > count, "an expiry")
        assert len(fulls(lab)) == 3 and not expiries(lab)
        assert wait_for_windows(lab, 1)[0]["from"] == window["from"]
        lab.patch_config({"auto_backup": {"keep_days": None}})
        [event] = lab.wait_for(lambda: expiries(lab), "the event")
    assert f"backup {first} has expired" in event and first not in fulls(lab)
    assert f"{first} has expired" in lab.ctl("why", "--all").stdout


def test_a_full_backup_is_made_although_cron_has_served_its_slot(lab):
    lab.patch_config({"pause": True})
    wait_for_calm(lab)
    last, slot = fulls(lab)[-1], (time.time() // 60 + 1) * 60
    lab.patch_config({"auto_backup": {"at": time.strftime("%H:%M", time.gmtime(slot)),
                                      "full_every": 0}})
    lab.wait_while(lambda: fulls(lab)[-1] == last, slot - time.time(), "no backup in a pause")
    run_when_unlocked(lab, "pgbackrest", "--type=incr", "--start-fast", "backup")
    lab.patch_config({"pause": None})
    lab.wait_for(lambda: fulls(lab)[-1] != last, "the full backup")
    lab.patch_config({"auto_backup": {"full_every": None}})


def test_verify_names_a_backup_whose_folder_is_gone(lab):
    lab.patch_config({"pause": True})
    back_up_fully(lab)
    oldest = fulls(lab)[0]
    shutil.rmtree(lab.repository.path / "backup/demo" / oldest)
    done = lab.ctl("backup", "verify", on="n1", check=False)
    lab.patch_config({"pause": None})
    assert done.returncode == 1 and oldest in done.stdout, done.stdout + done.stderr


def test_a_stanza_without_archive_info_names_a_way_on_that_works(lab):
    for file in lab.repository.path.glob("archive/demo/archive.info*"):
        file.unlink()
    look(lab)
    words = remedy(lab, "backup_stanza_broken")
    assert "You can restore to any time" not in lab.ctl("list").stdout
    lab.ctl(*words, on="n1")
    lab.repository.stanza = "NEW"
    lab.wait_for(lab.repository.labels, "a backup in the new stanza")
    commit(lab, 2)
    assert restore(lab, "latest") == "2"
    wait_for_calm(lab)
