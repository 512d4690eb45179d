"""What is edited by hand in a generated pg_hba.conf stays in force."""

import json

import pytest

import unlike
from hba_helpers import (REJECT, answer, await_all, await_answer, delete_line, hba, settings,
                         switch_to)
from lab import dsn

DCS = {"ttl": 10}


def put_on_top(lab, name, *lines):
    """It saves the file as an editor of Windows does."""
    text = "\n".join((*lines, hba(lab, name).read_text())).rstrip()
    hba(lab, name).write_bytes(text.replace("\n", "\r\n").encode())


def restart_daemon(lab, name):
    """Returns when the new daemon has written the files."""
    with open(lab.nodes[name].data / "postgresql.conf", "r+") as file:
        text = file.read()
        file.seek(0)
        file.write(text.replace("\ncluster_name", "\n# Stale\ncluster_name"))
    lab.kill_daemon(name)
    lab.start(name)
    lab.wait_for(lambda: "# Stale" not in (lab.nodes[name].data / "postgresql.conf").read_text(),
                 "new files")


@pytest.fixture(name="lab")
def discard_edits_afterwards(lab):
    yield lab
    for name in lab.nodes:
        hba(lab, name).unlink()
    lab.patch_config({"manual_rejects": None})
    for name in lab.nodes:
        lab.ctl("reload", name, "--force")
        await_answer(lab, name, "banned", "password")
    unlike.wait_for_none(lab)


def test_a_reject_survives_a_new_daemon_a_failover_and_a_clone(lab):
    old = lab.wait_for_primary()
    for name in lab.nodes:
        # The second line would also keep out the replicas.
        put_on_top(lab, name, REJECT, "host replication all all reject")
        lab.sql(name, "SELECT pg_reload_conf()")
    replica = lab.replicas()[0]
    restart_daemon(lab, replica)
    assert REJECT in hba(lab, replica).read_text()
    lab.kill_node(old)
    new = lab.wait_for_another_primary(old)
    lab.boot(old)
    lab.wait_until_healthy()
    own = "host all guest all reject"
    put_on_top(lab, old, own)
    lab.ctl("reinit", old, "--force", "--wait")
    lab.wait_until_healthy()
    assert [answer(lab, name, "banned") for name in lab.nodes] == ["rejects"] * 3
    assert [answer(lab, name, "guest") for name in (old, new)] == ["rejects", "password"]


def test_a_reject_on_the_primary_spreads_and_so_does_its_removal(lab):
    old, (new, other) = lab.wait_for_primary(), lab.replicas()
    probe = lab.probe()
    reader = lab.connect(dsn(lab.nodes[other].address))
    lab.sql(old, "CREATE ROLE staff; CREATE ROLE temp; CREATE ROLE temps ROLE temp;"
                 " GRANT staff TO replicator")
    put_on_top(lab, old, REJECT, "host all guest all reject", "host all all 192.0.2.0/24 reject")
    lab.sql(old, "SELECT pg_reload_conf()")
    switch_to(lab, new)
    await_all(lab, "banned", "rejects")
    assert [name for name in lab.nodes if "192.0.2." in hba(lab, name).read_text()] == [old]
    lab.wait_for(lambda: "[hba_edited]" in lab.ctl("list").stdout, "the edit in the list")

    # A tool replaces the cluster's list, and a replica loses the line before it takes over.
    rules = settings(lab)["postgresql"]["pg_hba"]
    lab.patch_config({"postgresql": {"pg_hba": ["local all nobody reject", *rules]}})
    lab.wait_for(lambda: "nobody" in hba(lab, old).read_text(), "the new list")
    delete_line(lab, old, REJECT)
    switch_to(lab, old)
    await_all(lab, "banned", "rejects")

    # Neither an older file nor `admit` lifts a ban.
    config = settings(lab)
    older = {key: value for key, value in config.items() if key != "manual_rejects"}
    assert lab.rest(old, "/config", "PUT", older)[0] == 200
    older["manual_rejects"] = config["manual_rejects"][:-1]
    (lab.dir / "older.json").write_text(json.dumps(older))
    for option in ("--replace", "--apply"):
        lab.ctl("edit-config", "--force", option, str(lab.dir / "older.json"))
    for words in (["192.0.2.0/24"], ["--reject", "--remove"]):
        refusal = lab.ctl("admit", "--force", "--role", "banned", *words, check=False)
        assert refusal.returncode == 1 and REJECT in refusal.stderr
    assert settings(lab) == config

    delete_line(lab, old, "host all guest")
    await_all(lab, "guest", "password")
    # An older file does not bring a ban back.
    lifted = settings(lab)
    assert lab.rest(old, "/config", "PUT", config) == (200, lifted)
    (lab.dir / "older.json").write_text(json.dumps(config))
    for option in ("--replace", "--apply"):
        lab.ctl("edit-config", "--force", option, str(lab.dir / "older.json"))
    assert settings(lab) == lifted
    put_on_top(lab, old, "host all +temps all reject", "host replication +staff all reject")
    lab.ctl("reload", old, "--force")
    await_all(lab, "temp", "rejects")
    assert unlike.wait_for(lab, "hba_reject_local", old)["subject"] == "+staff"
    assert {line.split()[2] for line in settings(lab)["manual_rejects"]} == {"+temps", "banned"}
    assert not reader.closed and reader.cursor().execute("SELECT 1") is None
    reader.close()
    probe.stop()
    assert not lab.lost(probe)
    lab.patch_config({"postgresql": {"pg_hba": rules}})


def test_a_reject_of_a_replica_stays_local_when_it_becomes_the_primary(lab):
    old, new = lab.wait_for_primary(), lab.replicas()[0]
    put_on_top(lab, new, REJECT)
    lab.sql(new, "SELECT pg_reload_conf()")
    switch_to(lab, new)
    assert unlike.wait_for(lab, "hba_reject_local", new)["subject"] == "banned"
    restart_daemon(lab, new)
    lab.wait_until_healthy()
    put_on_top(lab, new, "host all guest all reject")
    lab.sql(new, "SELECT pg_reload_conf()")
    await_all(lab, "guest", "rejects")
    assert [answer(lab, name, "banned") for name in (old, new)] == ["password", "rejects"]

    # The same line is a ban if it is added on the primary.
    delete_line(lab, new, REJECT)
    lab.wait_for(lambda: all(each["code"] != "hba_reject_local"
                             for each in unlike.seen_by(lab, new)), "no local reject")
    put_on_top(lab, new, REJECT)
    lab.sql(new, "SELECT pg_reload_conf()")
    await_all(lab, "banned", "rejects")


def test_a_script_that_pauses_loses_no_rule_and_holds_up_no_switchover(lab):
    name = lab.replicas()[0]
    rules = settings(lab)["postgresql"]["pg_hba"]
    own = "host all all 192.0.2.0/24 scram-sha-256"
    with open(hba(lab, name), "w") as script:
        print(*rules, sep="\n", file=script, flush=True)
        lab.patch_config({"postgresql": {"pg_hba": [REJECT, *rules]}})
        await_answer(lab, lab.wait_for_primary(), "banned", "rejects")
        switch_to(lab, name)
        print(own, file=script)
    await_answer(lab, name, "banned", "rejects")
    assert own in hba(lab, name).read_text()
    lab.patch_config({"postgresql": {"pg_hba": rules}})


def test_the_file_of_a_tool_stays_as_the_tool_has_written_it(lab):
    name = lab.replicas()[0]
    text = "\n".join(("# Managed by a tool.", REJECT, *settings(lab)["postgresql"]["pg_hba"], ""))
    hba(lab, name).write_text(text)
    lab.sql(name, "SELECT pg_reload_conf()")
    lab.wait_for(lambda: any("Managed by" in copy.read_text() for copy in
                             lab.nodes[name].raft.glob("pg_hba.conf.edited-????????")), "its copy")
    restart_daemon(lab, name)
    unlike.wait_for(lab, "hba_edited", name)
    assert hba(lab, name).read_text() == text


def test_edit_config_closes_a_hole_that_an_edit_has_opened(lab):
    name = lab.wait_for_primary()
    lab.sql(name, "CREATE ROLE visitor LOGIN; CREATE ROLE friend LOGIN")
    put_on_top(lab, name, "host all visitor,friend all trust")
    lab.ctl("reload", name, "--force")
    await_answer(lab, name, "visitor", "trusted")
    first, *rest = lab.rest(name, "/config")[1]["postgresql"]["pg_hba"]
    lab.patch_config({"postgresql": {"pg_hba": [first, "host all visitor all reject", *rest]}})
    await_answer(lab, name, "visitor", "rejects")
    assert answer(lab, name, "friend") == "trusted"


def test_a_typo_is_named_and_spares_the_lines_above_it(lab):
    name = lab.replicas()[0]
    put_on_top(lab, name, "host all guest all scram-sha-256", "host all guest,banned all reject",
               "host all visitor 192.0.2.4 reject")
    unlike.wait_for(lab, "hba_edited", name)
    told = lab.ctl("edit-config", "-p", "geqo=off", typed="n\n", check=False).stdout
    assert "The edit is kept unless it has an error" in told
    lab.ctl("reload", name, "--force")
    await_answer(lab, name, "banned", "rejects")
    assert answer(lab, name, "guest") == "password"
    assert 'line 3: "192.0.2.4" needs a mask' in lab.nodes[name].log.read_text()
    assert "pgbaton 0.8.0 and later keep your edits" in hba(lab, name).read_text()


def test_a_mistake_that_only_the_server_finds_prevents_no_start(lab):
    name = lab.replicas()[0]
    lab.stop_daemon(name)
    put_on_top(lab, name, REJECT, "host all guest all ldap")
    lab.start(name)
    lab.wait_until_healthy()
    finding = unlike.wait_for(lab, "hba_edit_set_aside", name)
    assert answer(lab, name, "banned") == "rejects"

    file = hba(lab, name)
    file.write_text(file.read_text().replace("# Set aside by pgbaton: host all guest all ldap",
                                             "host all guest all reject"))
    unlike.follow(lab, finding)
    await_answer(lab, name, "guest", "rejects")
    unlike.wait_for(lab, "hba_edited", name)


@pytest.mark.rotates
def test_a_file_that_is_replaced_whole_is_an_edit_and_its_mistake_blocks_no_reload(lab):
    name = lab.replicas()[1]  # After its failed starts above, the first one is restarted once more.
    rules = lab.rest(name, "/config")[1]["postgresql"]["pg_hba"]
    hba(lab, name).write_text("\n".join((REJECT, *rules, "host all guest all ldap")))

    def is_in_force():
        lab.ctl("reload", name, "--force")
        return answer(lab, name, "banned") == "rejects"
    lab.wait_for(is_in_force, "the valid reject")
    unlike.wait_for(lab, "hba_edit_set_aside", name)
