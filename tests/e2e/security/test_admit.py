"""`admit`, `query` and `--take` with real servers."""

import psycopg2
import pytest

import net
import unlike
from lab import dsn

pytestmark = pytest.mark.rotates

RULES = ["local all all trust", "host all all samenet scram-sha-256",
         "host replication replicator samenet scram-sha-256"]
DCS = {"ttl": 10, "postgresql": {"pg_hba": RULES}}


def await_answers(lab, role, word, more=""):
    """Nobody knows a password of the role, so "password" means that a rule allows it."""
    def answer(node):
        try:
            lab.connect(f"{dsn(node.address)} user={role} password=wrong {more}").close()
        except psycopg2.OperationalError as error:
            return str(error)
        return "trusted"

    lab.wait_for(lambda: all(word in answer(node) for node in lab.nodes.values()),
                 f"{word} for {role}")


def rules(lab):
    return lab.rest("n1", "/config")[1]["postgresql"]["pg_hba"]


def test_a_reject_and_its_exception_take_effect_on_each_node(lab):
    def admit(*words, check=True):
        done = lab.ctl("admit", "--force", *words, on="n1", check=check)
        lab.wait_until_applied()
        return done

    client = f"{lab.net.addresses['client']}/32"
    await_answers(lab, "intern", "password")
    admit("--reject", "--role", "intern")
    await_answers(lab, "intern", "rejects")
    await_answers(lab, "app", "password")
    admit("--role", "intern", "--database", "postgres", client)
    await_answers(lab, "intern", "password")
    admit("--remove", "--role", "intern", "--database", "postgres", client)
    await_answers(lab, "intern", "rejects")
    admit("--remove", "--reject", "--role", "intern")
    await_answers(lab, "intern", "password")
    assert "lock out a member" in admit("--reject", f"{net.SUBNET}0/24", check=False).stderr
    assert rules(lab) == RULES


def test_a_rejected_network_cannot_replicate_but_the_members_can(lab):
    client = f"{lab.net.addresses['client']}/32"
    await_answers(lab, "replicator", "password", "replication=true")
    lab.ctl("admit", "--force", "--reject", client, on="n1")
    lab.wait_until_applied()
    await_answers(lab, "replicator", "rejects replication", "replication=true")
    primary = lab.wait_for_primary()
    senders = "SELECT pid FROM pg_stat_replication WHERE state = 'streaming'"
    old = set(lab.sql(primary, senders, where=primary))
    lab.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication", where=primary)
    lab.wait_for(lambda: len(set(lab.sql(primary, senders, where=primary)) - old) == 2,
                 "the replicas to reconnect")
    lab.ctl("admit", "--force", "--remove", "--reject", client, on="n1")
    lab.wait_until_applied()
    await_answers(lab, "replicator", "password", "replication=true")
    assert rules(lab) == RULES


def test_a_role_or_database_that_does_not_exist_gets_a_warning(lab):
    def check(role, database):
        return lab.ctl("admit", "--check", "--role", role, "--database", database, "192.0.2.0/24",
                       on="n1").stdout

    said = check("Replicator", "o'\\shop")
    assert 'role "Replicator" does not exist' in said and 'Did you mean "replicator"?' in said
    assert 'database "o\'\\shop" does not exist' in said and "will be added" in said
    for names in (("replicator", "template1"), ("all", "replication")):
        assert "exist" not in check(*names)


def test_query_on_a_node_logs_in_with_the_settings(lab):
    sql = ("-c", "SELECT current_user, pg_is_in_recovery()")
    assert "postgres\tFalse" in lab.ctl("query", *sql, on="n1").stdout
    assert "postgres\tTrue" in lab.ctl("query", "--role", "replica", *sql, on="n1").stdout
    assert "requires a password" in lab.ctl("query", "-U", "app", *sql, on="n1", check=False).stderr


def test_take_reads_a_file_with_comments_in_latin_1(lab):
    file = lab.nodes["n1"].data / "pg_hba.conf"
    sound = file.read_bytes()

    def take(lines):
        file.write_bytes(lines.encode("latin-1") + sound)
        lab.sql("n1", "SELECT pg_reload_conf()")
        unlike.wait_for(lab, "hba_edited", "n1")
        return lab.ctl("edit-config", "--force", "--take", "n1:pg_hba", on="n1", check=False)

    said = take("# Büro\nhost all müller 192.0.2.0/24 reject\n").stderr
    assert "line 2: this rule is not valid UTF-8" in said and rules(lab) == RULES
    done = take("# Büro\nhost all a 192.0.2.0/24 md5 # Müller\n")
    assert done.returncode == 0, done
    assert rules(lab) == ["host all a 192.0.2.0/24 md5", *RULES]
    lab.patch_config({"postgresql": {"pg_hba": RULES}})
