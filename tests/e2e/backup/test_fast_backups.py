"""A new setup's backups use zstd, and restores more processes, unless the user says otherwise."""

import re

import pytest

from lab import Lab
from pgbackrest import back_up

OPTIONS = "[global]\nrepo1-bundle=y\n"


@pytest.fixture(name="lab", scope="module")
def one_node():
    with Lab(["n1"]) as lab:
        (lab.nodes["n1"].dir / "pgbackrest.conf").write_text(OPTIONS)
        lab.start()
        lab.wait_until_archived()
        yield lab


def option(lab, command, name):
    """As pgBackRest has logged it for its last call; None stands for its default."""
    log = (lab.nodes["n1"].home / f"demo-{command}.log").read_text()
    found = re.search(rf"--{name}=(\S+)", re.findall(f"{command} command begin.*", log)[-1])
    return found and found[1]


@pytest.mark.rotates
def test_the_daemon_compresses_with_zstd(lab):
    assert option(lab, "backup", "compress-type") == "zst"
    assert option(lab, "backup", "compress-level") == "1"


@pytest.mark.rotates
@pytest.mark.parametrize("own", ["", "[demo:restore]\nprocess-max=1\n"])
def test_such_a_backup_is_restored_by_several_processes(lab, own):
    node = lab.nodes["n1"]
    copy = str(node.home / f"copy-{len(own)}")
    (node.dir / "pgbackrest.conf").write_text(OPTIONS + own)
    lab.ctl("restore", "--to", "latest", "--into", copy, "--port", "15432", on="n1")
    lab.run_program("n1", "pg_ctl", "-D", copy, "-m", "immediate", "stop")
    processors = lab.rest("n1", "/config")[1]["tuned_for"]["processors"]
    assert (int(option(lab, "restore", "process-max") or 1) > 1) == (processors > 1 and not own)


@pytest.mark.rotates
@pytest.mark.parametrize("fast, own, expected", [
    (True, "", "zst"),
    (True, "compress-type=lz4\n", "lz4"),
    (True, "compress-level=1\n", None),
    (None, "", None),
])
def test_own_options_win_and_an_older_stanza_keeps_its_form(lab, fast, own, expected):
    (lab.nodes["n1"].dir / "pgbackrest.conf").write_text(OPTIONS + own)
    lab.patch_config({"auto_backup": {"fast": fast}})
    back_up(lab)
    assert option(lab, "backup", "compress-type") == expected
