"""A configuration that was saved without a login is put back."""

import base64
import contextlib
import json
import re

from lab import API_PASSWORD, API_USER, Lab

KEY = "postgresql.parameters.app.jwt_secret"
LDAP = "host ldap ldap 192.0.2.0/24 ldap ldapserver=a ldapbasedn=b ldapbinddn=c ldapbindpasswd=one"


def secret(value):
    return {"postgresql": {"parameters": {"app.jwt_secret": value}}}


def send(lab, name, method, config):
    token = base64.b64encode(f"{API_USER}:{API_PASSWORD}".encode()).decode()
    with contextlib.closing(lab.http(name)) as connection:
        connection.request(method, "/config", json.dumps(config),
                           {"Authorization": f"Basic {token}"})
        answer = connection.getresponse()
        return answer.status, answer.getheader("Pgbaton-Kept"), answer.read().decode()


def test_a_saved_mask_keeps_only_the_value_for_which_it_stood():
    with Lab(dcs={"ttl": 10} | secret("good")) as lab:
        def change(patch):
            lab.patch_config(patch)
            lab.wait_until_applied()
            return lab.rest(primary, "/config")[1]

        lab.start()
        lab.wait_until_synchronous()
        primary, (first, second) = lab.wait_for_primary(), lab.replicas()
        rules = lab.rest(primary, "/config")[1]["postgresql"]["pg_hba"]
        good = change({"postgresql": {"pg_hba": [*rules, LDAP]}})
        saved = lab.rest(first, "/config", auth=False)[1]
        file = lab.dir / "saved.json"
        file.write_text(json.dumps(saved))

        with lab.probe() as probe:
            bad = change(secret("bad") | {"retry_timeout": 3})
            for method in ("PUT", "PATCH"):
                status, _, said = send(lab, second, method, saved)
                assert status == 400 and said.startswith(f"{KEY}: "), said
            for option in ("--replace", "--apply"):
                done = lab.ctl("edit-config", option, str(file), "--force", check=False)
                assert done.returncode == 1 and KEY in done.stderr
            assert lab.rest(primary, "/config")[1] == bad

            change(secret("good"))
            lab.kill_daemon(second)
            lab.recover()
            status, kept, body = send(lab, second, "PUT", saved)
            assert status == 200 and json.loads(body) == good
            assert {KEY, f"postgresql.pg_hba[{len(rules)}]"} <= set(kept.split(", "))
            change({"retry_timeout": 3})
            said = lab.ctl("edit-config", "--replace", str(file), "--force").stdout
            assert KEY in said
            changes = [line for line in said.splitlines() if re.match(r"[-+](?![-+]{2})", line)]
            assert changes and all("retry_timeout" in line for line in changes), said
            lab.wait_for(lambda: lab.rest(primary, "/config")[1] == good, "the saved configuration")
        lab.assert_nothing_lost(probe)
