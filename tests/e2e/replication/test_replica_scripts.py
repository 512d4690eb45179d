"""Replica methods that lie in the daemon's working directory, as users of each release wrote them.

These tests ask nothing of the daemon but a replica, so they run with any build (PGBATON_BUILD).
"""

import contextlib

import pytest

from lab import POSTGRES_PROGRAMS, BareLab, own_by_postgres

BEGINNING = """
for word; do
    case $word in
    --datadir=*) datadir=${word#*=} ;;
    --connstring=*) source=${word#*=} ;;
    esac
done
. settings/clone.env
copy() { "$programs/pg_basebackup" -N -c fast -d "$source" -D "$1"; }
"""

MAKES_IT = 'set -e\nmkdir -m 700 "$datadir"\ncopy "$datadir"\ntouch "$datadir/by_script"'
MOVES_IT = 'set -e\nnew=$datadir.new\ncopy "$new"\ntouch "$new/by_script"\nmv "$new" "$datadir"'
ENTERS_IT = 'cd "$datadir"\nrm -rf ./*/ ./*\ncopy . && touch by_script'

# The releases with which each script works.
SCRIPTS = {
    "makes the directory": (MAKES_IT, {"8b6b8be8", "dccefd6d", "63fb905d", "3e6ab38b"}),
    "moves onto the directory": (MOVES_IT, {"8b6b8be8", "dccefd6d", "63fb905d", "3e6ab38b"}),
    "ignores that cd fails": (
        ENTERS_IT, {"8dcf003", "be2ee98", "fcc3b0b5", "dccefd6d", "63fb905d", "3e6ab38b"}),
}


def put_script(node, text):
    (node.dir / "settings").mkdir(exist_ok=True)
    (node.dir / "settings/clone.env").write_text(f"programs={POSTGRES_PROGRAMS}\n")
    (node.dir / "clone.sh").write_text(f"{BEGINNING}{text}\n")


@contextlib.contextmanager
def cloned_by(text, lab):
    """Gives the replica, which `sh clone.sh` has made."""
    with lab:
        for node in lab.nodes.values():
            put_script(node, text)
            node.change_settings({"postgresql": {
                "create_replica_methods": ["own"], "own": {"command": "sh clone.sh"}}})
        lab.start()
        lab.wait_until_healthy()
        node = lab.node(lab.replicas()[0])
        assert (node.data / "by_script").exists()
        yield node


def reinit_by_script(lab, node):
    (node.data / "by_script").unlink()
    assert lab.rest(node.name, "/reinitialize", "POST", {"force": True})[0] == 200
    lab.wait_for((node.data / "by_script").exists, "a new copy")
    lab.wait_until_healthy()


@pytest.mark.parametrize("script", [
    pytest.param(name, marks=() if text == MAKES_IT else pytest.mark.long)
    for name, (text, _) in SCRIPTS.items()
])
def test_a_script_in_the_working_directory_makes_a_replica(script):
    lab = BareLab(names=("n1", "n2"))
    with cloned_by(SCRIPTS[script][0], lab) as node:
        reinit_by_script(lab, node)


def test_a_careless_script_that_fails_removes_nothing_in_the_working_directory():
    lab = BareLab(names=("n1", "n2"))
    with cloned_by(ENTERS_IT, lab) as node:
        put_script(node, ENTERS_IT.replace("copy .", "false"))
        kept = [node.dir / name for name in ("clone.sh", "settings/clone.env", "postgres/kept")]
        kept[-1].touch()
        for path in (node.dir, node.dir / "settings", *kept):
            own_by_postgres(path)
        assert lab.rest(node.name, "/reinitialize", "POST", {"force": True})[0] == 200
        lab.wait_for(lambda: "clone failed" in node.log.read_text(), "the failure")
        assert all(path.exists() for path in kept)
