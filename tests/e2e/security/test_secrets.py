"""A marked secret goes into each place that can hold one, and a marked value into a row. After a
failed statement, a failover, a backup and a restore, none is where a stranger could find it.

Each search must find CONTROL, which is no secret and is put where that search looks.
"""

import gzip
import json
import re
import shutil

import psycopg2
import pytest

import planted
import shipped
from quick_start import QuickStartLab, finish

MARK = "planted0"
CONTROL = f"{MARK}control"
ROW = f"{MARK}row"
NOTICES = "/var/lib/postgresql/notices"
LOG_DIR = "/var/log/daemon"

SETTINGS = {
    "tags": {"colour": CONTROL},
    "log": {"dir": LOG_DIR, "level": "DEBUG"},
    "on_event": f"sed s/^/{CONTROL}/ >>{NOTICES} # https://hooks.example/{MARK}webhook",
    "ctl": {"keyfile_password": f"{MARK}keyfile"},
    "postgresql": {
        "environment": {"STORAGE_ACCESS": f"{MARK}variable"},
        "parameters": {"app.local": f"{MARK}local"},
    },
}
LINES = [
    "host staff all 127.0.0.9/32 ldap ldapserver=127.0.0.1 ldapbasedn=dc=a ldapbinddn=cn=b"
    f" ldapbindpasswd={MARK}ldap",
    f"host guests all 127.0.0.9/32 radius radiusservers=127.0.0.1 radiussecrets={MARK}radius",
]
# PostgreSQL quotes what it refuses, such as the second word of a password without quotes.
BAD_LINES = [f"{LINES[0]} {MARK}unquoted", f"host all all all ldapbindpasswd={MARK}early"]


class PlantedLab(QuickStartLab):
    def _write_the_labs_password(self):
        super()._write_the_labs_password()
        for node in self.nodes.values():
            node.change_settings(SETTINGS)
            self.outside(node.name, LOG_DIR).mkdir()
            shutil.chown(self.outside(node.name, LOG_DIR), "postgres")

    def set_up_plain(self):
        """Of the quick start's options only the repository stays."""
        first, *others = self.nodes
        members = [f"{name}={node.address}" for name, node in self.nodes.items()]
        options = ["--backup", shipped.BACKUP, "--cluster", "demo"]
        setup = self.invite(first, ["pgbatonctl", "setup", *members, *options], others)
        self._write_the_labs_password()
        self.start()
        finish(setup)
        self.wait_until_synchronous()


def passwords(settings):
    """Those that `setup` has made."""
    roles = settings["postgresql"]["authentication"].values()
    made = [settings["raft"]["password"], settings.get("tls", {}).get("authority_secret")]
    return [secret for secret in made + [role.get("password") for role in roles] if secret]


def plant_in_the_configuration(lab):
    """On a replica, whose command first goes to the primary."""
    on = lab.replicas()[0]
    stored = json.loads(lab.node(on).machine.run("curl", "-sS", "localhost:8008/config")[1])
    [(archive_command,)] = lab.sql(on, "SHOW archive_command")
    change = {
        "our_tool": {"webhook": f"https://hooks.example/{MARK}unknown"},
        "postgresql": {
            "pg_hba": LINES + stored["postgresql"]["pg_hba"],
            "parameters": {
                "app.jwt_secret": f"{MARK}jwt",
                "app.signing": f"{MARK}signing",
                "archive_command": f"STORAGE={MARK}archive {archive_command}",
                "ssl_passphrase_command": f"echo {MARK}passphrase",
            },
            "recovery_conf": {"restore_command": f"false {MARK}restore %f %p"},
            "callbacks": {"on_role_change": f"false {MARK}callback"},
            "pre_promote": f"true {MARK}promote",
            "own_method": {"command": f"fetch {MARK}method", "key_id": f"{MARK}option"},
        },
    }
    lab.ctl("edit-config", "--apply", "-", "--force", on=on, typed=json.dumps(change))
    for name in lab.nodes:
        lab.wait_for(lambda: lab.sql(name, "SELECT current_setting('app.signing', true)")
                     == [(f"{MARK}signing",)], "the parameter")
    lab.sql(on, f"ALTER SYSTEM SET archive_cleanup_command = 'true {MARK}altered'")
    lab.sql(on, "SELECT pg_reload_conf()")


def plant_in_a_row(lab):
    lab.sql(None, f"CREATE ROLE app PASSWORD '{MARK}role'")
    lab.sql(None, f"CREATE TABLE cards AS SELECT '{ROW}'::text AS number")
    lab.sql(None, "ALTER TABLE cards ADD PRIMARY KEY (number)")


def fail_statements(lab):
    for statement in ("SELECT number::int FROM cards", f"INSERT INTO cards\nVALUES ('{ROW}')",
                      "DO $$BEGIN RAISE 'no card %', (SELECT number FROM cards); END$$"):
        with pytest.raises(psycopg2.Error):
            lab.sql(None, statement)


def plant_in_a_mistake(lab, name):
    lab.node(name).change_settings({"postgresql": {"pg_hba": BAD_LINES}})
    lab.ctl("reload", "demo", name, "--force", on=name, check=False)
    lab.wait_for(lambda: "pg_hba, line 2" in str(lab.rest(name, "/cluster")), "the finding")


def support(lab, name, *options):
    """The lab has the output of the service in a file, so that stands in for the journal."""
    journalctl = lab.programs / "journalctl"
    journalctl.write_text(
        f"#!/bin/sh\ncase $* in *pgbaton) sed 's/^/now pgbaton[1]: /' {lab.node(name).log}; esac\n")
    journalctl.chmod(0o755)
    path = f"/var/log/support{len(options)}"
    lab.ctl("support", "--output", path, *options, on=name)
    return {f"support on {name}": lab.outside(name, path).read_bytes()}


def notices(lab):
    files = [lab.outside(name, NOTICES) for name in lab.nodes]
    return {str(file): file.read_bytes() for file in files if file.exists()}


def assert_masks_are_safe(lab):
    """Root sees the secrets on each node, others see masks, and sending those back keeps them."""
    primary, replica = lab.wait_for_primary(), lab.replicas()[0]
    whole = lab.ctl("show-config", on=replica).stdout
    assert f"{MARK}ldap" in whole and f"{MARK}jwt" in lab.ctl("state", "dump", on=replica).stdout

    def stranger(*words):
        return lab.node(replica).machine.run(
            *planted.AS_A_STRANGER, "pgbatonctl", "-d", "127.0.0.1", *words)

    masked = lab.rest(primary, "/config")[1]
    assert re.fullmatch(
        r"\*{5}\([0-9a-f]{8}\)", masked["postgresql"]["parameters"]["app.jwt_secret"])
    masked["postgresql"]["pg_hba"].insert(0, "host all banned all reject")
    assert lab.node(primary).machine.run(
        "curl", "-fsS", "-o", "/dev/null", "-X", "PUT", "-d", json.dumps(masked),
        "localhost:8008/config") == (0, "")
    now = lab.ctl("show-config", on=primary).stdout
    assert [line for line in now.splitlines() if "banned" not in line] == whole.splitlines() != (
        now.splitlines())
    if not lab.tls:  # A stranger cannot read the authority, which the other nodes would ask for.
        status, said = stranger("show-config")
        assert status == 0 and "masks a value" in said and MARK not in said
        status, said = stranger("state", "dump")
        assert status == 1 and "run the command as root on a node" in said


@pytest.mark.parametrize("set_up", [PlantedLab.set_up_plain, PlantedLab.set_up],
                         ids=["plain", "quick-start"])
def test_no_planted_secret_can_be_found(set_up):
    with PlantedLab() as lab:
        set_up(lab)
        secrets = [secret.encode() for secret in passwords(lab.node("n1").read_settings())]
        marks = re.compile(b"|".join([MARK.encode() + b"[a-z]+", *map(re.escape, secrets)]))
        places = {"routes": {}}

        def ask_the_routes(when):
            places["routes"] |= {f"{at}, {when}": body for at, body in planted.routes(lab).items()}

        def is_marked(packet):
            return any(secret in packet for secret in (MARK.encode(), *secrets))

        with planted.traffic(lab, is_marked) as places["traffic"]:
            planted.send_in_the_clear(lab, CONTROL)
            plant_in_the_configuration(lab)
            plant_in_a_row(lab)
            fail_statements(lab)
            old = lab.wait_for_primary()
            lab.kill_node(old)
            new = lab.wait_for_another_primary(old)
            lab.wait_for(lambda: b'"change"' in b"".join(notices(lab).values()), "a notification")
            ask_the_routes("after the failover")
            lab.start(old)
            lab.wait_until_synchronous()
            lab.wait_for(lambda: lab.ctl("backup", "now", on=new, check=False).returncode == 0,
                         "a backup between those of the daemon")
            [(position,)] = lab.sql(new, "SELECT pg_current_wal_insert_lsn()")
            lab.sql(new, "DROP TABLE cards")
            lab.ctl("restore", "--to", position, "--force", on=new)
            lab.wait_until_synchronous()
            assert lab.sql(None, "SELECT number FROM cards") == [(ROW,)]
            plant_in_a_mistake(lab, old)
            ask_the_routes("after the restore")
            places["support"] = support(lab, old) | support(lab, new)

        lab.outside(new, "/var/lib/control.gz").write_bytes(gzip.compress(CONTROL.encode()))
        places["files"] = planted.files(lab)
        assert f"{LOG_DIR}/pgbaton.log of {new}" in places["files"]
        places["notifications"] = notices(lab)
        found = {kind: {} for kind in places}
        for kind, contents in places.items():
            for place, content in contents.items():
                for mark in marks.findall(content):
                    found[kind].setdefault(mark.decode(), place)
        leaks = [f"{mark} is in {place}" for kind in found for mark, place in found[kind].items()
                 if mark != CONTROL]
        assert not leaks, "\n".join(leaks)
        assert [kind for kind in found if CONTROL not in found[kind]] == []
        assert ROW.encode() in b"".join(support(lab, old, "--full-logs").values())
        assert_masks_are_safe(lab)
