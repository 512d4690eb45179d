"""The cluster's own certificate authority: from `setup --tls`, and for a cluster that serves."""

import contextlib
import shutil

import pytest
import yaml

import authority
import manual
import net
from empty_machine import SETTINGS, empty_machines, members, read_code
from lab import merge
from manual import here
from tls_helpers import ENABLE, ENABLE_FROM, NAMES, SETUP, VIP, Cluster, address, finish, succeed
from waiting import wait_for

pytestmark = pytest.mark.rotates

NODE_FILE = "var/lib/pgbaton/tls-node.pem"
AS_POSTGRES = ("setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups")


def age(machine, days):
    file = machine.root / NODE_FILE
    secret = machine.settings()["tls"]["authority_secret"]
    new = file.with_name("aged")
    new.write_text(authority.aged(secret, file.read_text(), days))
    new.chmod(0o600)
    shutil.chown(new, "postgres")
    new.rename(file)


class TestANewCluster:
    @pytest.fixture(name="cluster", scope="class")
    def cluster_with_tls(self):
        with empty_machines([*NAMES, "n4"]) as machines:
            cluster = Cluster(machines, "--tls --tls-name db.example.com --pgbouncer")
            cluster.fetch_authority()
            for node in cluster.nodes:
                folder = node.root / "etc/pgbouncer"
                folder.mkdir()
                (folder / "userlist.txt").write_text(f'"postgres" "{cluster.password}"\n')
                (folder / "ini").write_text(
                    (cluster.first.root / "etc/pgbaton/pgbouncer.ini").read_text())
                wait_for((node.root / "var/lib/postgresql/databases.ini").exists, "databases")
                node.popen(*AS_POSTGRES, "pgbouncer", "-q", "/etc/pgbouncer/ini")
            yield cluster

    def test_clients_and_replicas_verify_it_in_each_way(self, cluster):
        cluster.start_haproxy()
        cluster.wait_for_write()
        cluster.wait_for_write("db.example.com", hostaddr=VIP)
        cluster.wait_for_write(VIP, port=6432)
        cluster.wait_for_write("localhost", port=5000)
        cluster.wait_until_replicas_verify()
        assert "does not match" in cluster.ask("other.example.com", "SELECT", hostaddr=VIP)
        assert "no encryption" in cluster.ask(VIP, "SELECT", sslmode="disable")
        assert "SSL required" in cluster.ask(VIP, "SELECT", port=6432, sslmode="disable")
        for node in cluster.nodes:
            assert succeed(node, "pgbatonctl tls authority") == cluster.ca_file.read_text()
            # These machines have no watchdog, which is a warning.
            wait_for(lambda: node.run("pgbatonctl", "check")[0] in (0, 1), "check")

    def test_other_machines_get_only_health_checks_without_tls(self, cluster):
        primary = cluster.whole()[0]
        for path in ("/primary", "/liveness", "/readiness", "/patroni"):
            wait_for(lambda: cluster.plain_http(primary, path)[0] == 200, path)
        for method, path in (("GET", "/config"), ("GET", "/ui"), ("POST", "/reload")):
            status, said = cluster.plain_http(primary, path, method)
            assert status == 403 and "use https://" in said
        for host in ("localhost", address(primary)):
            succeed(primary, f"curl -fsS http://{host}:8008/config")

    def test_the_command_line_refuses_a_node_of_another_authority(self, cluster):
        stranger = cluster.machines["n4"]
        secret = succeed(stranger, "pgbatonctl tls new-secret").strip()
        other = merge(cluster.first.settings(), {"raft": {"data_dir": "/var/log"},
                                                 "tls": {"authority_secret": secret}})
        (stranger.root / "etc/other.yaml").write_text(yaml.safe_dump(other))
        trusted = stranger.root / "var/log/tls-ca.crt"
        trusted.write_text(succeed(stranger, "pgbatonctl -c /etc/other.yaml tls authority"))
        status, said = stranger.run("pgbatonctl", "-c", "/etc/other.yaml", "list")
        assert status == 1 and "certificate" in said
        shutil.copy(cluster.ca_file, trusted)
        succeed(stranger, "pgbatonctl -c /etc/other.yaml list")

    def test_a_wrong_secret_is_refused_and_not_shown(self, cluster):
        file = cluster.first.root / SETTINGS
        before = file.read_text()
        secret = cluster.first.settings()["tls"]["authority_secret"]
        assert secret not in succeed(cluster.first, f"pgbaton --validate-config -p /{SETTINGS}")
        file.write_text(before.replace(secret, secret[:-8]))
        try:
            status, said = cluster.first.run("pgbatonctl", "reload", "ha", "n1", "--force")
        finally:
            file.write_text(before)
        assert status == 1 and "tls.authority_secret: is not a valid CA key" in said
        assert "the old settings remain" in said and secret[:40] not in said
        succeed(cluster.first, "pgbatonctl reload ha n1 --force")

    def test_a_renewal_that_fails_and_a_member_without_tls_are_findings(self, cluster):
        codes = {"certificate_not_renewed", "member_without_tls"}
        assert not codes & cluster.codes()
        node = cluster.machines["n2"]
        file, obstacle = node.root / SETTINGS, node.root / f"{NODE_FILE}.new"
        before = file.read_text()
        obstacle.mkdir()
        file.write_text(yaml.safe_dump(
            merge(node.settings(), {"tls": {"names": ["new.example"], "plain_http": "all"}})))
        try:
            status, said = node.run("pgbatonctl", "reload", "ha", "n2", "--force")
            assert status == 1 and "could not write" in said
            wait_for(lambda: codes <= cluster.codes(), "findings")
            assert cluster.shown(node, 5432) and cluster.shown(node, 8008)
        finally:
            obstacle.rmdir()
            file.write_text(before)
        succeed(node, "pgbatonctl reload ha n2 --force")
        wait_for(lambda: "certificate_not_renewed" not in cluster.codes(), "end of the finding")

    def test_a_renewed_certificate_is_in_effect_everywhere_and_sessions_stay(self, cluster):
        primary = cluster.whole()[0]
        ports = (5432, 6432, 8008)
        before = cluster.shown(primary, 5432)["serialNumber"]
        with contextlib.closing(cluster.connect(VIP)) as session:
            age(primary, 100)
            for port in ports:
                wait_for(lambda: (cluster.shown(primary, port) or {}).get("serialNumber", before)
                         != before, f"new certificate at port {port}")
            session.cursor().execute("SELECT")
        wait_for(lambda: "was due for renewal" in (primary.root / "var/log/pgbaton").read_text(),
                 "line in the log")

    def test_a_node_whose_certificate_has_expired_meanwhile_comes_back(self, cluster):
        """It is rewound, and the last machine is cloned. Both need the verified logins."""
        lost, *others = cluster.whole()
        for node in others:
            cluster.net.cut_port(lost.name, node.name, 5432)
        cluster.wait_for_rows(address(lost), "SET synchronous_commit = local; CREATE TABLE "
                              "IF NOT EXISTS lost (); SELECT 1", [(1,)])
        lost.cut_power()
        net.run("ip", "-n", cluster.net.prefix + lost.name, "addr", "flush", "to", f"{VIP}/32")
        cluster.wait_for_write()
        cluster.net.heal()  # Any earlier, the kernel could still deliver the last WAL.
        age(lost, -1)
        lost.boot()
        succeed(lost, "systemctl enable --now pgbaton")
        cluster.whole()
        cluster.invite(here("pgbatonctl member add n4=10.0.0.4"), ["n4"])
        cluster.names.append("n4")
        cluster.wait_until_replicas_verify()
        assert 'action="rewind" done' in (lost.root / "var/log/pgbaton").read_text()
        for node in cluster.nodes:
            assert cluster.shown(node, 5432)["subject"] == ((("commonName", node.name),),)

    def test_the_authority_is_replaced_as_the_manual_says(self, cluster):
        old = cluster.first.settings()["tls"]["authority_secret"]
        new = succeed(cluster.first, "pgbatonctl tls new-secret").strip()
        old_file = shutil.copy(cluster.ca_file, cluster.ca_file.with_name("old.crt"))
        for first, other in ((old, new), (new, old), (new, None)):
            cluster.change({"tls": {"authority_secret": first, "other_authority_secret": other}})
            cluster.fetch_authority()
            cluster.wait_for_rows(VIP, "SELECT count(pg_terminate_backend(pid)) > 0 "
                                       "FROM pg_stat_replication", [(True,)])
            cluster.wait_until_replicas_verify()
            cluster.wait_for_write()
            cluster.wait_for_write(VIP, port=6432)
        assert "verify failed" in cluster.ask(VIP, "SELECT", sslmode="verify-full",
                                              sslrootcert=old_file)

    def test_a_burnt_machine_is_replaced(self, cluster):
        name = next(node.name for node in cluster.whole()[1:] if node is not cluster.first)
        cluster.machines[name] = cluster.machines[name].lose()
        wait_for(lambda: members(cluster.first).get(name, {}).get("State") == "unknown", "loss")
        cluster.invite(f"pgbatonctl member replace {name}", [name])
        cluster.wait_until_replicas_verify()

    def test_a_node_that_is_undone_keeps_no_key(self, cluster):
        node = cluster.nodes[-1]
        secret = node.settings()["tls"]["authority_secret"]
        succeed(node, "pgbatonctl setup --undo --force")
        [kept] = (node.root / "etc/pgbaton").glob("pgbaton.yaml.undone-*")
        assert "plain_http" in kept.read_text() and secret not in kept.read_text()
        assert [file.name for file in node.root.glob("var/lib/pgbaton*/tls-*")] == ["tls-ca.crt"]


def enable_everywhere(cluster, first):
    """`first` runs on n1, and waits for the others."""
    code = read_code(first)
    others = [node.popen(*ENABLE_FROM.split()) for node in cluster.nodes[1:]]
    for process in others:
        process.stdin.write(f"{code}\n")
        process.stdin.flush()
    for process in (*others, first):
        assert "verifies the certificates of all members" in finish(process)
    cluster.fetch_authority()
    cluster.wait_until_replicas_verify()
    cluster.wait_for_write()


class TestAClusterThatServes:
    @pytest.fixture(name="plain", scope="class")
    def cluster_of_a_plain_setup(self):
        with empty_machines(NAMES) as machines:
            yield Cluster(machines)

    @pytest.fixture(name="cluster", scope="class")
    def cluster_without_tls(self, plain):
        plain.turn_tls_off()
        return plain

    def refuse(self, cluster, line, reason, machine=None):
        machine = machine or cluster.first
        before = (machine.root / SETTINGS).read_text()
        status, said = machine.run(*line.split())
        assert status == 1 and reason in said, said
        assert (machine.root / SETTINGS).read_text() == before

    def test_without_the_option_it_encrypts_and_demands_nothing(self, plain):
        streams = "SELECT ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)"
        plain.wait_for_rows(VIP, streams, [(True,), (True,)], sslmode="disable")
        own = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
        assert plain.ask(VIP, own, sslmode="prefer") == [(True,)]
        plain.fetch_authority()
        plain.wait_for_write()
        assert plain.plain_http(plain.first, "/cluster")[0] == 200
        self.refuse(plain, f"{SETUP} --tls", "Require TLS")
        self.refuse(plain, f"{ENABLE} --name db.example.com", "settings set tls.names")
        plain.wait_until_replicas_verify()
        plain.change({"tls": {"verify": False}})  # As release 0.8.0 made it.
        wait_for(lambda: "tls_not_verified" in plain.codes(), "note")
        for node in plain.nodes:
            assert "verifies the certificates of all members" in succeed(node, ENABLE)
        plain.wait_until_replicas_verify()
        plain.ca_file.unlink()  # A later test makes an authority of the user's there.

    def test_without_the_section_there_is_no_tls(self, cluster):
        assert "does not support SSL" in cluster.ask(address(cluster.first), "", sslmode="require")
        self.refuse(cluster, "pgbatonctl tls authority", "tls enable")
        self.refuse(cluster, f"{SETUP} --tls", "tls enable")

    def test_a_file_that_cannot_take_the_secret_stays_as_it_is(self, cluster):
        file = cluster.first.root / SETTINGS
        self.refuse(cluster, f"{ENABLE} --name db:5432", "without a port")
        file.with_name("link.yaml").symlink_to(file.name)
        self.refuse(cluster, "pgbatonctl -c /etc/pgbaton/link.yaml tls enable",
                    "not a regular file")
        file.chmod(0o644)
        self.refuse(cluster, ENABLE, "chmod o-rwx")
        file.chmod(0o600)

    def test_certificates_of_the_user_are_not_replaced(self, cluster):
        node = cluster.machines["n2"]
        manual.make_certificate(node)
        file = node.root / SETTINGS
        before = file.read_text()
        for own, reason in (({"restapi": {"certfile": "/etc/pgbaton/node.crt"}}, "restapi.certf"),
                            ({"postgresql": {"parameters": {"ssl_key_file": "k"}}}, "ssl_key_f")):
            file.write_text(yaml.safe_dump(merge(yaml.safe_load(before), own)))
            self.refuse(cluster, ENABLE, reason, node)
        file.write_text(before)

        base = node.root / node.settings()["postgresql"]["data_dir"][1:] / "postgresql.base.conf"
        with base.open("a") as lines:
            lines.write("ssl = on\nssl_cert_file = '/etc/pgbaton/node.crt'\n"
                        "ssl_key_file = '/etc/pgbaton/node.key'\n")
        succeed(node, "pgbatonctl reload ha n2 --force")
        cluster.wait_for_rows(address(node), "SELECT 1", [(1,)], sslmode="require")
        self.refuse(cluster, ENABLE, "PostgreSQL on n2 already has a certificate")

    def test_it_gets_tls_and_nobody_notices(self, cluster):
        file = cluster.first.root / SETTINGS
        before = file.read_text() + "# A comment without a line feed"
        file.write_text(before)
        file.chmod(0o640)
        last = cluster.machines["n3"]
        (last.root / SETTINGS).write_text(yaml.safe_dump(last.settings(), default_flow_style=True))
        cluster.start_haproxy()
        cluster.wait_for_write("localhost", port=5000, sslmode="disable")
        session = cluster.connect("localhost", port=5000, sslmode="disable")

        interrupted = cluster.first.popen(*ENABLE.split(), "--force", "--name", "db.example.com")
        read_code(interrupted)
        interrupted.kill()
        interrupted.wait()
        assert cluster.first.settings()["tls"]["verify"] is False
        wait_for(lambda: "tls_not_verified" in cluster.codes(), "note")
        self.refuse(cluster, ENABLE, "only one CA", cluster.machines["n3"])
        cluster.whole()
        enable_everywhere(cluster, cluster.first.popen(*ENABLE.split()))

        with contextlib.closing(session):
            session.cursor().execute("INSERT INTO t VALUES (2)")
        cluster.wait_for_write("localhost", port=5000, sslmode="disable")
        cluster.wait_for_write("db.example.com", hostaddr=VIP)
        assert file.read_text().startswith(before)
        assert (file.owner(), file.stat().st_mode & 0o777) == ("postgres", 0o640)
        for node in cluster.nodes:
            status, said = cluster.plain_http(node, "/cluster")
            assert status == 200 and "https:" not in said
            said = succeed(node, "env PGBATON_LOG_LEVEL=DEBUG pgbatonctl list")
            assert "GET https://" in said and "GET http://" not in said
        settings = file.read_text()
        succeed(cluster.first, ENABLE)
        assert file.read_text() == settings

    def test_it_is_turned_off_again_as_the_manual_says(self, cluster):
        cluster.change({"tls": {"verify": False}})
        cluster.change({"tls": None})
        cluster.wait_for_rows(address(cluster.first), "SHOW ssl", [("off",)], sslmode="disable")
        assert cluster.shown(cluster.first, 8008) is None
        cluster.whole()
        cluster.wait_for_write(sslmode="disable")
