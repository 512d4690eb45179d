"""Where `admit` puts a rule, what it refuses, and the warnings of `edit-config`."""

import json
import pathlib

import pytest
import yaml

from cli_helpers import dead_url, make_cluster, refused, well  # noqa: F401

SAMPLE = pathlib.Path(__file__).parents[3] / "conf/n1.yaml"
NEAR = "hostssl all all samenet scram-sha-256"
NODES = [f"hostssl {who} 127.0.0.{n}/32 scram-sha-256"
         for n in (1, 2, 3) for who in ("all postgres", "replication replicator")]
USUAL = ["local all all peer", NEAR, *NODES]
BAN = "host all intern all reject"
COPY_BAN = "host replication intern all reject"


class Rules:
    """The configuration of a cluster whose members have addresses of the loopback."""

    def __init__(self, cluster):
        self.cluster, self.lines, self.more = cluster, USUAL, {}
        settings = yaml.safe_load(SAMPLE.read_text()) | yaml.safe_load(cluster.settings.read_text())
        settings["raft"]["partner_addrs"] = ["127.0.0.2:2222", "127.0.0.3:2222"]
        settings["raft"]["self_addr"] = "127.0.0.1:2222"
        settings["restapi"]["connect_address"] = f"127.0.0.1:{cluster['n1'].port}"
        settings["postgresql"]["data_dir"] = str(cluster.folder / "data")
        cluster.settings.write_text(yaml.safe_dump(settings))
        for member in cluster.view["members"]:
            member["host"] = f"127.0.0.{member['name'][1]}"
            member["port"] = int(dead_url().rpartition(":")[2])
        cluster.answer_all("PATCH /config", 200, {})
        self.send_wal_to()

    def send_wal_to(self, *others):
        """What the leader's daemon reports. Its PostgreSQL cannot be asked."""
        clients = [("n2", "127.0.0.2"), ("n3", "127.0.0.3"), *others]
        self.cluster["n1"].answers["GET /patroni"] = (200, {"xlog": {}, "replication": [
            {"application_name": name, "client_addr": address} for name, address in clients]})

    def run(self, *words):
        postgresql = {"pg_hba": self.lines} if self.lines else {}
        self.cluster.answer_all("GET /config", 200, {"postgresql": postgresql | self.more})
        self.cluster.changes.clear()
        done = self.cluster.ctl(*words, "--force")
        for change in self.cluster.changes:
            self.lines = self.cluster[change[:2]].body("PATCH /config")["postgresql"]["pg_hba"]
        return done

    def admit(self, words):
        return well(self.run("admit", *words.split()))

    def refuse(self, words, *texts):
        refused(self.run("admit", *words.split()), *texts)
        assert not self.cluster.changes

    def edit(self, lines):
        return well(self.run("edit-config", "-s", f"postgresql.pg_hba={json.dumps(lines)}"))


@pytest.fixture(name="rules")
def make_rules(cluster):
    return Rules(cluster)


@pytest.mark.parametrize("words, wanted", [
    ("203.0.113.0/25", [*USUAL[:2], "hostssl all all 203.0.113.0/25 scram-sha-256", *NODES]),
    ("--role app --database shop 203.0.113.0/25",
     [*USUAL, "hostssl shop app 203.0.113.0/25 scram-sha-256"]),
    ("--role app 127.0.0.9/32",
     [USUAL[0], "hostssl all app 127.0.0.9/32 scram-sha-256", *USUAL[1:]]),
    ("--database sameuser --role a\"b#c 2001:db8::/64",
     [*USUAL, 'hostssl "sameuser" "a""b#c" 2001:db8::/64 scram-sha-256']),
    ("--reject --role intern", [COPY_BAN, BAN, *USUAL]),
    ("--reject --role intern --database all", [BAN, *USUAL]),
    ("--reject --role intern --database replication", [COPY_BAN, *USUAL]),
    ("--reject 203.0.113.0/25", ["host replication all 203.0.113.0/25 reject",
                                 "host all all 203.0.113.0/25 reject", *USUAL]),
])
def test_a_rule_is_added_once_and_can_be_removed(rules, words, wanted):
    assert "Success" in rules.admit(words) and rules.lines == wanted
    assert "already" in rules.admit(words) and not rules.cluster.changes
    assert "Success" in rules.admit(f"--remove {words}") and rules.lines == USUAL
    rules.refuse(f"--remove {words}", "has no rule that")


def test_a_reject_fails_unless_the_leader_is_known_to_have_no_foreign_standby(rules):
    def status(*more):
        rules.lines = USUAL
        done = rules.run("admit", "--reject", "--role", "intern", *more)
        assert BAN in rules.lines
        return done.returncode

    rules.send_wal_to(("pg_basebackup", "127.0.0.4"), ("local", None))
    assert status() == 0
    for name in ("b1", "n2"):
        rules.send_wal_to((name, "127.0.0.4"))
        assert (status(), status("--this-site")) == (1, 0)
    for answer in ((200, {"state": "starting"}), (None, "")):
        rules.cluster["n1"].answers["GET /patroni"] = answer
        assert status() == 1
    rules.cluster.view["members"][0]["role"] = "replica"
    assert status() == 1


def test_a_hidden_reject_moves_to_the_top(rules):
    rules.lines = [*USUAL, BAN]
    rules.admit("--reject --role intern")
    assert rules.lines == [COPY_BAN, BAN, *USUAL]


@pytest.mark.parametrize("half", [BAN, COPY_BAN])
def test_half_of_a_reject_is_completed_or_removed(rules, half):
    rules.lines = [half, *USUAL]
    rules.admit("--reject --role intern")
    assert set(rules.lines[:2]) == {BAN, COPY_BAN} and rules.lines[2:] == USUAL
    rules.lines = [half, *USUAL]
    rules.admit("--remove --reject --role intern")
    assert rules.lines == USUAL


def test_a_reject_for_the_database_all_says_that_it_spares_replication(rules):
    assert "not reject physical replication" in rules.admit(
        "--reject --role replicator --database all")


@pytest.mark.parametrize("words", ["203.0.113.0/25", "--database shop 203.0.113.0/25"])
def test_a_repeated_allow_names_the_reject_that_hides_a_part_of_it(rules, words):
    rules.admit(words)
    rules.admit("--reject 198.51.100.0/24")
    assert "still reject" not in rules.admit(words)
    rules.admit("--reject --role intern")
    said = rules.admit(words)
    assert "already" in said and not rules.cluster.changes
    assert said.endswith(f"can still reject some of the same logins:\n    {BAN}\n")


def test_an_exception_comes_before_its_reject_and_lifts_no_other_one(rules):
    rules.admit("--reject --role intern")
    rules.admit("--reject 203.0.113.0/24")
    before = rules.lines
    for words in ("203.0.113.5/32", "--role all 203.0.113.5/32"):
        rules.lines = before
        assert f"can still reject some of the same logins:\n    {BAN}\n" in rules.admit(words)
        assert rules.lines == ["host replication all 203.0.113.0/24 reject", BAN,
                               "hostssl all all 203.0.113.5/32 scram-sha-256",
                               "host all all 203.0.113.0/24 reject", COPY_BAN, *USUAL]
        assert "already" in rules.admit(words)
    rules.refuse("203.0.113.0/24", "admit --remove --reject")


def test_a_stricter_method_is_never_bypassed(rules):
    rules.lines = ["hostssl all admin all cert", *USUAL]
    rules.admit("--role admin 203.0.113.0/25")
    assert rules.lines[0] == "hostssl all admin 203.0.113.0/25 cert"
    rules.lines = ["host all all 203.0.113.0/24 reject", "hostssl all admin all cert", *USUAL]
    rules.refuse("--database shop 203.0.113.0/25", 'also override "hostssl all admin all cert"')


def test_a_new_network_does_not_inherit_trust(rules):
    rules.lines = ["host all all samenet trust"]
    rules.admit("--role app 203.0.113.0/25")
    assert rules.lines[1] == "host all app 203.0.113.0/25 scram-sha-256"


@pytest.mark.parametrize("words", [
    "--reject 127.0.0.0/24", "--reject 127.0.0.3/32", "--reject SameNet", "--reject all",
    "--reject --role postgres", "--reject --database postgres", "--reject --database replication",
    "--reject --role replicator", "--reject --role replicator 127.0.0.2/32",
    "--remove --role replicator --database replication 127.0.0.2/32"])
def test_the_members_are_not_locked_out(rules, words):
    rules.refuse(words, "would lock out a member")


def test_a_member_that_is_down_is_not_locked_out(rules):
    del rules.cluster.view["members"][2]["host"]
    rules.refuse("--reject 127.0.0.3/32", "would lock out a member")


def test_the_rule_for_samenet_can_go_if_the_members_have_their_own(rules):
    rules.admit("--remove samenet")
    assert rules.lines == [USUAL[0], *NODES]
    rules.lines = [NEAR]
    rules.refuse("--remove samenet", "would lock out a member")


def test_a_removal_names_what_still_allows_and_one_missing_rule_stops_all(rules):
    rules.admit("203.0.113.0/25")
    rules.admit("--role app 203.0.113.0/25")
    rules.refuse("--remove 203.0.113.0/25 198.51.100.0/24", "from 198.51.100.0/24")
    rules.refuse("--remove --role ap 203.0.113.0/25", 'such as "hostssl all app 203.0.113.0/25')
    said = rules.admit("--remove 203.0.113.0/25")
    assert "still allow some of the same logins:\n    hostssl all app 203.0.113.0/25" in said


def test_thousands_of_rules_are_copied_and_removed(rules):
    many = [*USUAL, *(f"hostssl db{n} app{n} samenet scram-sha-256" for n in range(2000))]
    rules.lines = many
    rules.refuse(" ".join(f"203.0.113.{n}/32" for n in range(30)), "fewer, larger networks")
    rules.admit("203.0.113.0/25")
    assert len(rules.lines) == len(many) + 2001
    rules.admit("--remove 203.0.113.0/25")
    assert rules.lines == many


@pytest.mark.parametrize("words, status, reason", [
    ("--reject --role a --role b", 2, "--role was specified more than once"),
    ("--database a --database b 203.0.113.0/25", 2, "--database was specified more than once"),
    ("--reject --role 10.1.0.0/16", 1, "looks like a network"),
    ("--reject --role 10.1.0.5", 1, "looks like a network"),
    ("--reject --role 10.1/16", 1, "looks like a network"),
    ("--reject --database 2001:db8::/64", 1, "looks like a network"),
    ("", 2, "specify the network to allow"),
    ("--role app", 2, "specify the network to allow"),
    ("--reject", 2, "specify a network, --role or --database"),
    ("--remove --role intern", 2, "add --reject"),
    ("0.0.0.0/0", 1, "matches every address"),
    ("--role app ::/0", 1, "matches every address"),
    ("--reject --role intern 0.0.0.0/0", 1, "omit the network"),
])
def test_a_mistake_is_explained(rules, words, status, reason):
    done = rules.run("admit", *words.split())
    assert done.returncode == status and reason in done.stderr and not rules.cluster.changes


def test_a_name_that_cannot_be_looked_up_is_accepted_with_a_note(rules):
    said = rules.admit("--reject --role 2024.1")
    assert 'could not check whether role "2024.1" exists' in said and "Success" in said


def test_bad_input_changes_nothing(rules):
    rules.refuse("--role a,b 203.0.113.0/25", "specify one name")
    rules.refuse("--reject --role +staff", "specify one name")
    rules.refuse(f"--reject --database {'d' * 64}", "1 to 63 bytes")
    rules.refuse("--role app all", "is not a valid network")
    refused(rules.run("admit", "--reject", "--role", "a\nhost all all all trust"), "control")
    rules.more = {"pg_hba_replica": USUAL}
    rules.refuse("--reject --role intern", "pg_hba_replica would still allow")
    rules.lines, rules.more = None, {}
    rules.refuse("--reject --role intern", "keeps its own pg_hba.conf")


@pytest.mark.parametrize("line, warning", [
    ("hostssl all intern 127.0.0.9/32 reject", "can never match"),
    ("hostssl shop app samenet cert", "can never match"),
    (BAN, "does not apply to the logins"),
    ("host all all 127.0.0.9/32 reject", "does not apply to the logins"),
    ("host all all all reject", None),
    ("host all intern 198.51.100.0/24 reject", None),
    ("hostssl all postgres 127.0.0.4/32 scram-sha-256", None),
    ("host replication intern all reject", None),
])
def test_edit_config_warns_once_of_an_appended_rule_that_is_hidden(rules, line, warning):
    said = rules.edit([*USUAL, line])
    if warning is None:
        assert "Warning" not in said
    else:
        assert f'Warning: the rule "{line}" in pg_hba {warning}' in said and f'"{NEAR}"' in said
    assert "Warning" not in rules.edit(["local replication all peer", *rules.lines, "# The end"])


def test_edit_config_warns_if_a_new_rule_hides_an_old_one_and_shows_no_option(rules):
    rules.lines = [BAN, *USUAL]
    said = rules.edit(["host all intern all ldap ldapbindpasswd=hidden", *rules.lines])
    [warning] = [line for line in said.splitlines() if "never match" in line]
    assert BAN in warning and "hidden" not in warning


def test_the_help_lists_admit_among_the_daily_commands(cluster):
    groups = well(cluster.ctl("--help")).split("\n\n")
    [group] = [group for group in groups if "\n  admit " in group]
    assert "\n  edit-config " in group
