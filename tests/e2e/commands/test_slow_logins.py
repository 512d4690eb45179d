"""`check` tells a server that is slow from one that is silent."""

import json

import pytest


@pytest.mark.long
@pytest.mark.parametrize("seconds, wanted", [
    (3, [("warning", "server_slow")]),
    (7, [("wrong", "server_unreachable")]),
])
def test_only_a_login_that_does_not_come_back_is_wrong(lab, seconds, wanted):
    primary, replica = lab.primary(), lab.replicas()[0]
    session = lab.connect(replica)

    def alter_system(words):
        with session.cursor() as cursor:
            cursor.execute(f"ALTER SYSTEM {words}")
            cursor.execute("SELECT pg_reload_conf()")

    def logins():
        rows = json.loads(lab.ctl("check", "-f", "json", on=primary, check=False).stdout)
        return [(row["State"], row.get("Code")) for row in rows
                if row["Check"] == "login" and row["Member"] == replica]

    try:
        alter_system(f"SET pre_auth_delay = {seconds}")
        lab.wait_for(lambda: logins() == wanted, f"the lines {wanted}")
    finally:
        alter_system("RESET pre_auth_delay")
        session.close()
    lab.wait_for(lambda: logins() == [("ok", None)] * 2, "quick logins")
