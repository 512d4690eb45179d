"""The daemon cannot log in for a reason of its own, while clients can."""

import pytest

from lab import Lab


@pytest.mark.rotates
def test_a_primary_stays_if_only_the_daemon_lacks_its_root_certificate():
    dcs = {"ttl": 10, "primary_probe_timeout": 2}
    with Lab(names=("n1",), dcs=dcs) as lab:
        node = lab.node("n1")
        lab.start()
        lab.wait_until_healthy()
        root = node.home / "root.crt"
        root.write_text(lab.ctl("tls", "authority", on="n1").stdout)
        lab.stop_daemon("n1")
        node.change_settings({"postgresql": {
            "parameters": {"unix_socket_directories": ""},
            "authentication": {"superuser": {"sslmode": "verify-ca", "sslrootcert": str(root)}}}})
        lab.start("n1")
        lab.wait_until_healthy()
        root.unlink()
        lab.sql("n1", "SELECT pg_reload_conf()")  # The daemon tries a log-in at once.
        lab.wait_for(lambda: "daemon_locked_out" in str(lab.rest("n1", "/cluster")), "the warning")
        lab.wait_while(lambda: "cannot serve" not in node.log.read_text(), 12, "a fit primary")
        assert lab.sql("n1", "SELECT 1") == [(1,)]
