"""Edits pg_hba.conf, and shows whom a node admits."""

import psycopg2

from lab import dsn

REJECT = "host all banned all reject"


def hba(lab, name):
    return lab.nodes[name].data / "pg_hba.conf"


def answer(lab, name, role):
    """Nobody knows a password of these roles, so "password" means that a rule admits the role."""
    try:
        lab.connect(f"{dsn(lab.nodes[name].address)} user={role} password=wrong").close()
    except psycopg2.OperationalError as error:
        return next((word for word in ("rejects", "password") if word in str(error)), str(error))
    return "trusted"


def await_answer(lab, name, role, word):
    lab.wait_for(lambda: answer(lab, name, role) == word, f"{word} for {role} on {name}")


def await_all(lab, role, word):
    for name in lab.nodes:
        await_answer(lab, name, role, word)


def delete_line(lab, name, beginning):
    lines = hba(lab, name).read_text().splitlines(keepends=True)
    hba(lab, name).write_text("".join(line for line in lines if not line.startswith(beginning)))
    lab.sql(name, "SELECT pg_reload_conf()")


def settings(lab):
    return lab.rest(lab.wait_for_primary(), "/config")[1]


def switch_to(lab, name):
    lab.ctl("switchover", "--candidate", name, "--force")
    lab.wait_until_healthy()
