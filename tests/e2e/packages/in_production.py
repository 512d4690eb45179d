"""From the quick start to production, on three machines with systemd and real pgBackRest.

One cluster gets TLS, backups and tuning from the one line of `setup`. Another one is made by the
last release, and gets them while it serves. Both then go through the same days.

`make e2e-install` runs this after appliance.py.
"""

import contextlib
import json
import re
import ssl
import threading
import urllib.request
from concurrent import futures

import pytest
import yaml

import authority
import net
from appliance import SECONDS, VIP, Appliance, command, prepare
from install import NAMES, PACKAGES, SETTINGS, find_package, install
from release import NEWEST

CERTIFICATE = "/var/lib/pgbaton/tls-node.pem"
COPY = "/var/lib/postgresql/copy"
AS_POSTGRES = ("runuser", "-u", "postgres", "--", "env", "-C", "/")


class Site(Appliance):
    def __init__(self, folder, is_from_setup):
        super().__init__(folder)
        self.is_from_setup = is_from_setup
        self.authority = folder / "authority.crt"
        self.before_drop = None
        self.restorer = None  # The machine that keeps the data from before the restore.

    def any(self):
        return self[min(self.machines)]

    def primary(self):
        return self[self.leader(self.any().name)]

    def whole(self):
        self.wait_until_whole(self.any().name)

    def verified(self, *commands):
        return self.sql(*commands, PGSSLMODE="verify-full", PGSSLROOTCERT=str(self.authority))

    def expect(self, query, answer):
        self.any().wait_for(lambda: self.verified(query) == f"{answer}\n", SECONDS,
                            f"{answer} for {query}")

    def local(self, machine, query, *options):
        return machine.run(*AS_POSTGRES, "psql", "-XAtqc", query, *options, ok=None).strip()

    def expect_on_all(self, query, answer):
        for machine in self.machines.values():
            machine.wait_for(lambda: self.local(machine, query) == answer, SECONDS,
                             f"{answer} for {query}")

    def cluster(self):
        """GET /cluster, from another machine that verifies the certificate."""
        url = f"https://{self.net.addresses[self.any().name]}:8008/cluster"
        context = ssl.create_default_context(cafile=self.authority)
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
        with self.net.inside("client"), opener.open(url, timeout=SECONDS) as answer:
            return json.load(answer)

    def invite(self, name, words, guests, guest_words):
        """One command shows a code for those on the guests. Returns what it says afterwards."""
        process, code = self.begin(name, *words)
        with futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda guest: self[guest].run(*guest_words, typed=f"{code}\n"), guests))
        said = process.stdout.read()
        assert process.wait(timeout=SECONDS) == 0, said
        return said

    def begin_cluster(self, package, *options):
        with futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda machine: prepare(machine, package),
                          [self.add(name) for name in NAMES]))
        nodes = [f"{name}={self.net.addresses[name]}" for name in NAMES]
        said = self.invite("n1", ["pgbatonctl", "setup", *nodes, "--vip", f"{VIP}/24", *options],
                           NAMES[1:], command("pgbatonctl join").split())
        self.whole()
        # Whatever else the machine does shall cause no failover.
        self.any().run("pgbatonctl", "edit-config", "--force", "-s", "ttl=8")
        self.any().wait_for(lambda: self.sql("CREATE TABLE orders (n int)") is not None, SECONDS,
                            "primary")
        return said

    def assert_sound(self):
        """These machines have no watchdog and no time service, and may have little space."""
        def complaints():
            lines = json.loads(self.any().run("pgbatonctl", "check", "-f", "json", ok=None))
            return [line for line in lines if line["State"] == "wrong" or line["State"] == "warning"
                    and not re.search("watchdog|time service|disk|space", line["Check"])]

        with contextlib.suppress(AssertionError):
            self.any().wait_for(lambda: not complaints(), SECONDS, "sound cluster")
        assert not complaints()


@contextlib.contextmanager
def orders(site):
    """A client logs in and writes, again and again. None of its orders may fail."""
    done, answers = threading.Event(), []

    def order():
        while not done.wait(0.2):
            answers.append(site.sql("INSERT INTO orders VALUES (0)"))

    with futures.ThreadPoolExecutor() as pool:
        client = pool.submit(order)
        try:
            yield
        finally:
            done.set()
        client.result()
    assert answers and None not in answers


@pytest.fixture(name="site", scope="module", params=["setup", "later"])
def make_site(request, tmp_path_factory):
    site = Site(tmp_path_factory.mktemp("machines"), request.param == "setup")
    try:
        yield site
    finally:
        for machine in site.machines.values():
            print(machine.run("journalctl", "--unit=pgbaton", "--lines=60", ok=None))
        site.close()


def add_the_parts(site):
    with orders(site):
        for name in NAMES:
            install(site[name], find_package(PACKAGES))
            site.whole()
        site.invite("n1", ["pgbatonctl", "tls", "enable"], NAMES[1:],
                    ["pgbatonctl", "tls", "enable", "--from", f"{net.SUBNET}1"])
        said = [site[name].run("pgbatonctl", "tune", "--force") for name in NAMES]
    for name in NAMES:  # The last one restarts PostgreSQL, for archive_mode and shared_buffers.
        site[name].run("pgbatonctl", "backup", "enable", "/srv/backup", "--restart")
    return said[0]


def test_the_cluster_gets_tls_backups_and_tuning(site):
    if site.is_from_setup:
        options = command("pgbatonctl setup").split(f"{VIP}/24")[1].split()
        assert options == ["--tls", "--backup", "/srv/backup", "--tune"]
        said = site.begin_cluster(find_package(PACKAGES), *options)
    else:
        site.begin_cluster(NEWEST.package())
        said = add_the_parts(site)
    site.whole()
    site.authority.write_text(site.any().run("pgbatonctl", "tls", "authority"))
    site.expect_on_all("SHOW shared_buffers",
                       re.search(r"shared_buffers +(\d+[MG]B) +a quarter", said)[1])
    site.any().wait_for(lambda: site.cluster().get("backup", {}).get("last"), 3 * SECONDS,
                        "first backup")
    site.assert_sound()


def test_clients_and_replicas_verify_the_certificates(site):
    site.expect("INSERT INTO orders VALUES (1) RETURNING n", 1)
    site.expect("SELECT count(*) FROM pg_stat_ssl JOIN pg_stat_replication USING (pid) WHERE ssl",
                2)
    for name in site.machines.keys() - {site.primary().name}:
        assert "sslmode=verify-full" in site.local(site[name], "SHOW primary_conninfo").replace("'",
                                                                                                "")
    assert site.sql("SELECT 1", PGSSLMODE="verify-full",
                    PGSSLROOTCERT="/etc/ssl/certs/ca-certificates.crt") is None
    assert (site.sql("SELECT 1", PGSSLMODE="disable") is None) == site.is_from_setup


def test_after_a_failover_clients_verify_the_new_primary_and_it_archives(site):
    site.machines.pop(site.primary().name).stop()
    site.expect("INSERT INTO orders VALUES (2) RETURNING n", 2)
    segment = site.verified("SELECT pg_walfile_name(pg_switch_wal())").strip()
    site.any().wait_for(lambda: list(site.folder.glob(f"backup/archive/ha/*/*/{segment}*")),
                        SECONDS, segment)


def test_a_new_node_gets_all_parts(site):
    [burnt] = set(NAMES) - set(site.machines)
    helper = site.any()
    if site.is_from_setup:
        helper.wait_for(lambda: site.members(helper.name)[burnt]["State"] == "unknown", SECONDS,
                        "loss")
        helper.run("pgbatonctl", "member", "remove", "--force", burnt)
        new, words = "n4", ["add", f"n4={site.net.addresses['n4']}"]
    else:
        new, words = burnt, ["replace", burnt]
    prepare(site.add(new))
    site.invite(helper.name, ["pgbatonctl", "member", *words], [new],
                ["pgbatonctl", "join", site.net.addresses[helper.name]])
    site.whole()
    site.expect_on_all("SHOW shared_buffers", site.local(helper, "SHOW shared_buffers"))
    helper.run("pgbatonctl", "switchover", "--force", "--candidate", new)
    site.expect("SELECT count(*) FROM orders WHERE n = 1", 1)
    site.whole()
    assert site.primary().name == new
    site.assert_sound()


def served(site):
    """The certificate that a client gets at the floating address."""
    words = ["openssl", "s_client", "-starttls", "postgres", "-connect", f"{VIP}:5432"]
    return re.search("-BEGIN CERTIFICATE-+(.*?)-+END", site.any().run(*words, typed="\n", ok=None),
                     re.DOTALL)[1]


def test_each_node_renews_its_certificate_and_no_client_notices(site):
    before = served(site)
    with orders(site):
        for machine in site.machines.values():
            secret = yaml.safe_load(machine.run("cat", SETTINGS))["tls"]["authority_secret"]
            aged = authority.aged(secret, machine.run("cat", CERTIFICATE))
            machine.run(*AS_POSTGRES, "sh", "-ec", 'umask 077; cat >"$0.aged"; mv "$0.aged" "$0"',
                        CERTIFICATE,
                        typed=aged)
            machine.wait_for(lambda: machine.run("cat", CERTIFICATE) != aged, SECONDS,
                             "new certificate")
        site.any().wait_for(lambda: served(site) != before, SECONDS, "new certificate in effect")
    assert served(site) in site.primary().run("cat", CERTIFICATE)
    site.expect("INSERT INTO orders VALUES (3) RETURNING n", 3)


def test_a_dropped_table_comes_back_in_a_copy(site):
    assert site.verified("CREATE TABLE dear AS SELECT 42 AS n") == ""
    site.before_drop = site.verified("SELECT now()").strip()
    assert site.verified("DROP TABLE dear", "CREATE TABLE later AS SELECT 7 AS n") == ""
    machine = site[min(site.machines.keys() - {site.primary().name})]
    machine.run("pgbatonctl", "restore", "--to", site.before_drop, "--into", COPY, "--port",
                "15432")
    assert site.local(machine, "TABLE dear", "-h", COPY, "-p", "15432") == "42"
    machine.run(*AS_POSTGRES, "/usr/lib/postgresql/15/bin/pg_ctl", "-D", COPY, "stop")
    site.expect("SELECT to_regclass('dear') IS NULL, n FROM later", "t|7")
    site.whole()


def test_the_whole_cluster_goes_back(site):
    members = set(site.members(site.any().name))
    site.restorer = site.primary()
    site.restorer.run("pgbatonctl", "restore", "--to", site.before_drop, "--force")
    site.whole()
    site.expect("INSERT INTO dear VALUES (43) RETURNING to_regclass('later') IS NULL", "t")
    site.expect_on_all("SELECT max(n) FROM dear", "43")
    assert set(site.members(site.any().name)) == members
    site.assert_sound()


def test_one_command_undoes_that(site):
    site.restorer.run("pgbatonctl", "restore", "--undo", "--force")
    site.whole()
    site.expect("INSERT INTO later VALUES (8) RETURNING to_regclass('dear') IS NULL", "t")
    site.expect_on_all("SELECT min(n), max(n) FROM later", "7|8")
    site.restorer.run("pgbatonctl", "restore", "--done", "--force")
    site.assert_sound()
