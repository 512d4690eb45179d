"""`check` logs in at the other members as their daemons do."""

import pytest

pytestmark = pytest.mark.rotates


def test_check_does_not_log_in_at_a_server_without_tls(lab):
    primary, replica = lab.primary(), lab.replicas()[0]
    said = lab.ctl("check", on=primary, check=False).stdout
    assert "from this node" in said and "SSL" not in said, said
    lab.sql(replica, "ALTER SYSTEM SET ssl = off")
    lab.sql(replica, "SELECT pg_reload_conf()")

    def is_refused():
        words = lab.ctl("check", on=primary, check=False).stdout.split()
        return "server does not support SSL" in " ".join(words)

    lab.wait_for(is_refused, "the refusal of the login")
