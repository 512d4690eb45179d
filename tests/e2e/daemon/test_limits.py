"""A cluster with as much in its settings as users bring, and with one member more than it takes."""

import pytest

import net
from lab import RAFT_PORT, BareLab

LINES = [f"host db_{i:04} user_{i:04} 10.{i // 256}.{i % 256}.0/24 scram-sha-256"
         for i in range(2000)]
LINES += [
    "local all all peer",
    f"host replication replicator {net.SUBNET}0/24 scram-sha-256",
    f"host all all {net.SUBNET}0/24 scram-sha-256",
]
PARAMETERS = {f"app.setting_{i:03}": i for i in range(1000)}
PENDING = {
    "autovacuum_freeze_max_age": 300000000, "autovacuum_multixact_freeze_max_age": 500000000,
    "bonjour_name": "b", "event_source": "e", "huge_pages": "off", "logging_collector": "on",
    "max_files_per_process": 900, "max_logical_replication_workers": 5, "jit_provider": "j",
    "max_pred_locks_per_transaction": 70, "superuser_reserved_connections": 4, "wal_buffers": "3MB",
    "track_activity_query_size": 2048, "unix_socket_permissions": "0770", "archive_mode": "always",
}
SLOTS = {f"permanent_{i:053}": {"type": "physical"} for i in range(256)}
TAGS = {"note": "x" * 4000}


def member(lab, asked, name):
    return next(one for one in lab.rest(asked, "/cluster")[1]["members"] if one["name"] == name)


def pending(lab, asked, name):
    return set(member(lab, asked, name).get("pending_restart_reason", ()))


def test_large_settings_arrive_whole():
    postgresql = {"pg_hba": LINES, "parameters": {"max_replication_slots": 300}}
    dcs = {"ttl": 10, "slots": SLOTS, "postgresql": postgresql}
    with BareLab(names=("n1", "n2"), dcs=dcs) as lab:
        for node in lab.nodes.values():
            node.change_settings({"tags": TAGS})
        lab.start()
        lab.wait_until_healthy()
        [replica] = lab.replicas()
        primary = lab.primary()
        assert lab.sql(replica, "SELECT count(*) FROM pg_hba_file_rules") == [(len(LINES),)]
        assert member(lab, primary, replica)["tags"] == TAGS
        assert TAGS["note"] in lab.ctl("list", "-f", "tsv").stdout

        change = {"postgresql": {"parameters": PARAMETERS}}
        code, said = lab.rest(replica, "/config", "PATCH", change)
        assert code == 400
        assert "postgresql.parameters: is too large; the limit is 1000" in str(said)

        fitting = dict(list(PARAMETERS.items())[len(PENDING) + 2:]) | PENDING
        lab.patch_config({"postgresql": {"parameters": fitting}})
        lab.wait_for(lambda: pending(lab, primary, replica) == set(PENDING), "each pending setting")
        assert lab.sql(replica, "SHOW app.setting_999") == [("999",)]
        count = "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'permanent%%'"
        lab.wait_for(lambda: lab.sql(replica, count) == [(len(SLOTS),)], "each slot")


@pytest.mark.rotates
def test_a_seventeenth_member_is_told_that_the_cluster_is_full():
    names = [f"n{i}" for i in range(1, 17)]
    with BareLab(names=names, outsiders=("n17",), dcs={"ttl": 20}) as lab:
        newcomer = lab.outsiders["n17"]
        for node in [*list(lab.nodes.values())[1:], newcomer]:
            node.make_witness()
        partners = [f"{lab.nodes[name].address}:{RAFT_PORT}" for name in names[:15]]
        newcomer.change_settings({"raft": {"partner_addrs": partners}})
        lab.start()
        lab.wait_for(lambda: lab.primary() and len(lab.members()) == 16, "sixteen members")
        added = lab.ctl("member", "add", f"n17={newcomer.address}", check=False)
        assert "at most 16 members" in added.stderr
        lab.start("n17")
        words = "the cluster refuses this node: a cluster has at most 16 members; remove"
        lab.wait_for(lambda: words in newcomer.log.read_text(), "a word in its log")
        assert words in lab.rest("n17", "/cluster")[1]["problem"]
