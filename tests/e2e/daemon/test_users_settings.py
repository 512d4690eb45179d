"""What users have set stays in effect: on the primary, after a promotion, and in a pause."""

import pytest

from lab import ASYNC, BareLab

pytestmark = pytest.mark.rotates

USERS_NAMES = "ANY 1 (*)"
ZURICH = "zürich-1"


@pytest.fixture(name="lab", scope="module")
def lab_with_own_guarantees():
    parameters = {
        "synchronous_standby_names": USERS_NAMES,
        "default_transaction_isolation": "serializable",
    }
    with BareLab(dcs=ASYNC | {"ttl": 5, "postgresql": {"parameters": parameters}}) as lab:
        lab.start()
        lab.wait_until_healthy()
        yield lab


def show(lab, name, parameter):
    return lab.sql(name, f"SHOW {parameter}")[0][0]


def wait_for_names(lab, name, is_right, what):
    lab.wait_for(lambda: is_right(show(lab, name, "synchronous_standby_names")), what)


def set_names(lab, names):
    lab.patch_config({"postgresql": {"parameters": {"synchronous_standby_names": names}}})


def problem(lab, name):
    return lab.members().get(name, {}).get("problem", "")


def test_both_guarantees_hold_from_the_first_transaction_after_a_promotion(lab):
    old, new = lab.primary(), lab.replicas()[0]
    assert show(lab, old, "transaction_isolation") == "serializable"
    assert lab.sql(new, "SELECT current_setting('transaction_isolation')") == [("repeatable read",)]
    # This command runs last before the promotion, and writes down what the files say by then.
    node = lab.nodes[new]
    seen = node.home / "before-promotion.conf"
    lab.patch_config({"postgresql": {"pre_promote": f"cp {node.data}/postgresql.conf {seen}"}})
    lab.wait_for(lambda: "pre_promote" in str(lab.rest(new, "/config")[1]), "the command")
    lab.ctl("switchover", "--candidate", new, "--force")
    lab.wait_until_healthy()
    lab.patch_config({"postgresql": {"pre_promote": None}})
    assert "default_transaction_isolation = 'serializable'" in seen.read_text()
    assert f"synchronous_standby_names = '{USERS_NAMES}'" in seen.read_text()
    assert show(lab, new, "transaction_isolation") == "serializable"
    assert show(lab, new, "synchronous_standby_names") == USERS_NAMES
    lab.sql(new, "CREATE TABLE after_the_promotion ()")
    assert lab.sql(old, "SELECT 1") == [(1,)]


def test_list_says_that_commits_wait_and_the_daemon_still_works(lab):
    new = lab.replicas()[0]
    set_names(lab, "nobody")
    wait_for_names(lab, new, lambda names: names == "nobody", "the names on a replica")
    lab.ctl("switchover", "--candidate", new, "--force")
    lab.wait_for(lambda: "every commit waits" in problem(lab, new), "the problem")
    assert "synchronous_standby_names" in lab.ctl("list").stdout
    set_names(lab, USERS_NAMES)
    lab.wait_for(lambda: "commit" not in problem(lab, new), "its end")
    lab.wait_until_healthy()
    assert "the change is reverted" not in lab.nodes[new].log.read_text()


def test_synchronous_mode_replaces_the_names_while_it_is_on(lab):
    primary = lab.primary()
    lab.patch_config({"synchronous_mode": "quorum"})
    wait_for_names(lab, primary, lambda names: names.startswith('ANY 1 ("n'), "the daemon's names")
    lab.patch_config({"synchronous_mode": "off"})
    for name in lab.nodes:
        wait_for_names(lab, name, lambda names: names == USERS_NAMES, "the user's names")
    lab.sql(primary, "CREATE TABLE after_the_mode ()")


def test_in_a_pause_alter_system_stays(lab):
    primary = lab.primary()
    lab.ctl("pause", "--wait")
    lab.sql(primary, "ALTER SYSTEM SET synchronous_standby_names = ''")
    lab.sql(primary, "SELECT pg_reload_conf()")
    wait_for_names(lab, primary, lambda names: names == "", "the reload")
    # The daemon removes this line in a pause too, which shows that it has looked at the file.
    lab.sql(primary, "ALTER SYSTEM SET recovery_target = 'immediate'")
    auto = lab.nodes[primary].data / "postgresql.auto.conf"
    lab.wait_for(lambda: "recovery_target" not in auto.read_text(), "the daemon's look")
    assert "synchronous_standby_names" in auto.read_text()
    assert show(lab, primary, "synchronous_standby_names") == ""
    lab.ctl("resume", "--wait")
    wait_for_names(lab, primary, lambda names: names == USERS_NAMES, "the names of the settings")
    told = "may be set only in the daemon's settings: synchronous_standby_names = ''"
    lab.wait_for(lambda: told in lab.nodes[primary].log.read_text(), "the line in the log")


def test_a_member_with_any_letters_is_a_synchronous_standby_and_takes_over():
    with BareLab(names=("n1", "n2"), dcs={"ttl": 5, "synchronous_mode": "on"}) as pair:
        pair.nodes["n2"].change_settings(
            {"name": ZURICH, "bootstrap": None, "postgresql": {"basebackup": ["--verbose"]}})
        pair.start()
        pair.wait_for(
            lambda: pair.members().get(ZURICH, {}).get("role") == "sync_standby", "its role")
        pair.sql("n1", "CREATE TABLE confirmed ()")
        pair.ctl("switchover", "--candidate", ZURICH, "--force")
        pair.wait_for(
            lambda: pair.try_sql("n2", "SELECT pg_is_in_recovery()") == [(False,)], "a promotion")
