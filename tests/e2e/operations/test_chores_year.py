"""The chores of a year by commands alone, and rotations that meet a failover or a second site."""

import json
import signal

import pytest

import manual
import net
import shipped
import standby_cluster_helpers as sites
from chores_lab import TESTER, TTL, ChoresLab, QuickChoresLab, finish

pytestmark = pytest.mark.rotates
NEW_VIP = f"{net.SUBNET}51"


def lines_of(page, heading):
    return [manual.here(line) for line in manual.lines(manual.section(page, heading))]


def type_everywhere(lab, line):
    for node in lab.nodes.values():
        status, said = node.machine.run("sh", "-c", f"cd {lab.dir} && {line}")
        assert status == 0, said


def verifies(lab, authority):
    (lab.dir / "client.crt").write_text(authority)
    return lab.try_sql(f"host={NEW_VIP} {TESTER} sslmode=verify-full"
                       f" sslrootcert={lab.dir}/client.crt", "SELECT 1") is not None


def replace_the_authority(lab):
    old = lab.ctl("tls", "authority").stdout
    (lab.dir / "new-ca").write_text(lab.ctl("tls", "new-secret").stdout)
    for line in lines_of("tls", "Who holds the key of the authority"):
        type_everywhere(lab, line)
        type_everywhere(lab, line)  # Each step can be repeated.
        shipped.trust(lab, lab.ctl("tls", "authority").stdout)
        lab.assert_streams_begin_anew()
    assert verifies(lab, lab.ctl("tls", "authority").stdout) and not verifies(lab, old)


def test_a_year_needs_no_editor_ends_no_session_and_loses_no_row():
    with QuickChoresLab() as lab:
        lab.set_up("--ttl", str(TTL))
        lab.add_tester()
        primary = lab.wait_for_primary()
        add, remove = lines_of("floating-address", "Change the virtual IP")
        with lab.one_session(shipped.VIP) as early_rows:
            lab.everywhere("settings", "set", "site=dc1", "on_event=true", "tls.names=db.example")
            [login] = manual.blocks(manual.section("security", "Logins for HTTP"), "yaml")
            for name in lab.nodes:
                lab.ctl("settings", "set", "--apply", "-", on=name, typed=manual.here(login))
            type_everywhere(lab, add)
        with lab.one_session(NEW_VIP) as late_rows:
            type_everywhere(lab, f"{remove} --force")
            assert shipped.VIP not in lab.node(primary).machine.run("ip", "addr")[1]
            old = lab.secrets(primary)
            print(lab.rotate(primary))
            lab.assert_rotated(primary, old)
            replace_the_authority(lab)
            lab.sql(primary, "ALTER ROLE postgres PASSWORD 'mine'")
            lab.do(primary, "secrets", "repair")
        lab.wait_until_synchronous()
        lab.kill_node(primary)
        lab.wait_for_another_primary(primary)
        lab.recover()
        assert early_rows | late_rows <= set(
            lab.sql(f"host={NEW_VIP} {TESTER}", "SELECT id FROM chores"))
        print(lab.files()[primary])


def unfinished(lab):
    findings = lab.rest(lab.wait_for_primary(), "/cluster")[1].get("findings", [])
    return {one["member"] for one in findings if one["code"] == "rotation_unfinished"}


@pytest.mark.parametrize("step", ["store", "alter"])
def test_a_node_is_rewound_and_cloned_in_the_middle_of_a_rotation(step):
    with ChoresLab() as lab:
        lab.set_up()
        primary = lab.wait_for_primary()
        old, variables = lab.secrets(primary), {primary: {"PGBATONCTL_KILL_AT": f"after:{step}"}}
        with lab.rotating(primary, variables=variables) as running:
            finish(running[primary], -signal.SIGKILL)
        assert "rotation is in progress" in lab.do(primary, "secrets", "repair", status=1)
        lab.wait_for(lambda: unfinished(lab) == set(lab.nodes), "the note on each node")
        rows = json.loads(lab.ctl("check", "-f", "json", on=primary, check=False).stdout)
        assert {row["State"] for row in rows if row["Check"] == "login"} == {"ok"}, rows
        assert any(row["Check"] == "database" for row in rows), rows
        lab.wait_until_synchronous()
        lab.wait_until_replicated()
        lab.net.cut(primary)
        lab.sql(primary, "SET synchronous_commit = local; CREATE TABLE lost ()", where=primary)
        lab.kill_node(primary)
        successor = lab.wait_for_another_primary(primary)
        lab.recover()
        assert lab.sql(primary, "SELECT to_regclass('lost')") == [(None,)]
        lab.do(successor, "reinit", "--force", "--wait", "demo", primary)
        assert "was started earlier" in lab.rotate(successor)[successor]
        lab.assert_rotated(successor, old)
        lab.wait_for(lambda: not unfinished(lab), "the end of the notes")


def test_a_standby_cluster_gets_the_passwords_of_the_roles():
    with ChoresLab(names=sites.SITE_A, outsiders=sites.SITE_B) as lab:
        sites.join(lab, sites.SITE_B, {"bootstrap": {"dcs": {
            "standby_cluster": sites.follow(lab, sites.SITE_A), "synchronous_mode": False}}})
        lab.set_up()
        sites.start_other_site(lab)
        sites.go_to_other_site(lab)
        primary = lab.wait_for_primary()
        old, before = lab.secrets(primary), lab.files()
        first, second = (f"--standby={lab.node(name).address}" for name in sites.SITE_B)
        assert "--standby" in lab.do(primary, "secrets", "rotate", status=1)
        assert "its source" in lab.do("b1", "secrets", "rotate", "superuser", status=1)
        lab.patch_config({"slots": {"cluster_b": {"type": "physical"}}})
        lab.wait_until_applied()
        assert "slot cluster_b" in lab.do(primary, "secrets", "rotate", "superuser", status=1)
        with lab.rotating(primary, "superuser", first) as running:
            assert "b2 is not included" in finish(running["b1"], 1)
        assert lab.files() == before
        lab.rotate(primary, first, second)
        lab.assert_rotated(primary, old)
        for name in sites.SITE_B:
            assert lab.secrets(name) == lab.secrets(primary) | {
                "raft": old["raft"], "api": old["api"]}
        lab.assert_streams_begin_anew()
