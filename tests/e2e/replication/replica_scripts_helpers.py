"""What test_replica_scripts.py shares with other tests."""

import contextlib

from lab import POSTGRES_PROGRAMS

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

SCRIPTS = {
    "makes the directory": MAKES_IT,
    "moves onto the directory": MOVES_IT,
    "ignores that cd fails": ENTERS_IT,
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
