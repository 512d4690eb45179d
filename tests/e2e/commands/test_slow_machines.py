"""A slow machine is not taken for a broken one, and does not fill the logs."""

import json
import os
import shutil
import subprocess

import pytest

from cli_helpers import CTL, TABLE, Cluster, make_certificate, secure, well
from lab import PATIENCE, clean_environment, files_below

IS_BARE = True


@pytest.mark.rotates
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


@pytest.mark.rotates
def test_the_authorities_of_the_system_are_read_only_if_they_are_needed(tmp_path):
    """On a slow machine that takes longer than a connection may. Here it would never end."""
    server, other = make_certificate(tmp_path, "server"), make_certificate(tmp_path, "other")
    system = tmp_path / "system"
    system.mkdir()
    cluster = Cluster(tmp_path)

    def run_list(cacert):
        cluster.settings.write_text(f"ctl:\n  hosts: {cluster['n1'].url}\n  cacert: {cacert}\n")
        return subprocess.run(
            ["unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/ssl/certs; exec "$@"',
             system, CTL, "-c", cluster.settings, "list"],
            env=clean_environment(), capture_output=True, text=True, timeout=PATIENCE, check=False)

    try:
        secure(cluster, server)
        shutil.copy(server[0], system / "server.pem")
        assert well(run_list(other[0])) == TABLE
        os.mkfifo(tmp_path / "pipe")
        (system / "endless.pem").symlink_to(tmp_path / "pipe")
        assert well(run_list(server[0])) == TABLE
    finally:
        for node in cluster.nodes.values():
            node.close()


@pytest.mark.rotates
def test_a_cancelled_look_of_the_daemon_is_logged_without_its_long_query(lab):
    primary = lab.primary()
    session = lab.connect(primary)

    def logs():
        return "".join(path.read_text() for path in files_below(lab.nodes[primary].dir, "*.log"))

    try:
        with session.cursor() as cursor:
            cursor.execute("BEGIN; ALTER VIEW pg_prepared_xacts OWNER TO CURRENT_USER")
        lab.wait_for(lambda: "due to lock timeout" in logs(), "a cancelled query")
    finally:
        session.close()
    assert "SET LOCAL lock_timeout" not in logs()
