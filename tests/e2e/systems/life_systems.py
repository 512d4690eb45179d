"""The life of a cluster in an imitation of another system; see `make e2e-systems`.

The cluster is that of the quick start, with TLS, backups, quorum and the floating address. Each
change of the primary is judged as in life_debian.py. STEPS chooses steps after the quick start.
"""

import json
import os
import re
import shutil

import pytest

import debian_steps
import imitation
import life_debian
import manual
from debian_application import poolers_of
from debian_site import NAMES, Dialogue, at_once, eventually, line_of, say

POOLER_PORT = 6432
STEPS = {}


def step(take):
    STEPS[take.__name__.replace("_", "-")] = take
    return take


class Life(life_debian.Life):
    def __init__(self, site):
        super().__init__(site)
        self.system = site.system
        self.has_old_pooler = self.system.has_old_pooler

    def at_home(self, said):
        """Returns what pgbaton has said, which must have no advice for another system."""
        found = re.search(self.system.foreign_advice, said)
        assert not found, f"{found[0]} is nothing for a user of {self.system.name}:\n{said}"
        return said

    def type(self, name, line, secret=None, ok=(0,)):
        return self.at_home(Dialogue(self.site.machines[name], line, secret).finish(ok))

    def assert_sound(self):
        """`check` has no warning, and its notes fit this system."""
        eventually(super().assert_sound)
        for machine in self.site.machines.values():
            self.at_home(machine.run("pgbatonctl", "check", ok=None))

    # --- The quick start. ---

    def commands_for_the_firewall(self, said):
        """pgbaton must have named this system's firewall, and have printed commands for it."""
        commands = re.findall(rf"(?m)^ +sudo ({self.system.firewall_program} .*)", said)
        assert self.system.firewall in said and commands, f"this names no firewall:\n{said}"
        return commands

    def open_as_printed(self, name, said):
        for command in self.commands_for_the_firewall(said):
            self.site.type(name, command)

    def open_as_check_says(self, name):
        def remedies():
            rows = json.loads(machine.run("pgbatonctl", "check", "-f", "json", ok=None))
            found = [row["Help"] for row in rows if row.get("Code") == "firewall_closed"]
            assert len(found) == len(NAMES) - 1, rows
            return found

        machine = self.site.machines[name]
        for command in re.findall("`([^`]+)`", " ".join(eventually(remedies))):
            self.site.type(name, manual.here(command))

    def make_the_cluster(self):
        """The user has not thought of the firewall, so the first `join` fails.

        Then n1 is opened as `setup` says, n2 as `join` says, and n3 as `check` says.
        """
        site, line = self.site, line_of("quickstart", "pgbatonctl setup")
        if self.has_old_pooler:
            line += " --pgbouncer"
        setup = Dialogue(site.machines["n1"], line)
        code, join = setup.code(), line_of("quickstart", "pgbatonctl join")
        self.commands_for_the_firewall(self.type("n2", join, code, ok=(1,)))
        self.open_as_printed("n1", setup.said)
        second, _ = at_once(lambda name: self.type(name, join, code), ["n2", "n3"])
        self.open_as_printed("n2", second)
        self.open_as_check_says("n3")
        self.at_home(setup.finish())
        site.primary()

    def follow_the_quick_start(self):
        site = self.site
        site.install_pgbaton()
        servers = site.machines["n1"].run("find", "/usr", "-type", "f", "-name", "postgres").split()
        assert servers == [f"{self.system.programs}/postgres"], "our package brings a second server"
        self.make_the_cluster()
        assert site.sql("n1", "SHOW data_directory").startswith(f"{self.system.home}/")
        self.type("n1", f"pgbatonctl edit-config {life_debian.SMALL}")
        debian_steps.restart_what_is_pending(self)
        at_once(lambda name: self.system.open_firewall(site.machines[name], 5432))  # For clients.
        self.type("n1", line_of("quickstart", "psql -h"), debian_steps.password_of_postgres(site))
        self.type("n1", line_of("quickstart", "tls authority"))
        shutil.copy(site.path("n1", "/ca.crt"), self.application.authority)
        if self.has_old_pooler:
            add_the_poolers(self)  # The manual has that right after `setup --pgbouncer`.


@step
def failover(life):
    with life.application.running():
        life.change_the_primary(["power cut"])
    assert "Failover from" in life.type("n1", line_of("quickstart", "pgbatonctl why"))


@step
def restore(life):
    """The rows come from a backup and from the WAL after it."""
    def holds_the_rows():
        assert ask("SELECT count(*), sum(id) FROM stock") == [(2000, 2001000)]

    def has_its_first_backup():
        machine = site.machines[primary]
        assert "full backup:" in machine.run("pgbatonctl", "pgbackrest", "info")
        assert "backup is in progress" not in machine.run("pgbatonctl", "list")

    site, ask, primary = life.site, life.application.ask, life.site.primary()
    eventually(has_its_first_backup)  # Until then the daemon has pgBackRest's lock.
    eventually(lambda: ask("CREATE TABLE stock AS SELECT generate_series(1, 1000) AS id"))
    life.type(primary, line_of("backup", "backup now"))
    ask("INSERT INTO stock SELECT generate_series(1001, 2000)")
    [(time,)] = ask("SELECT clock_timestamp()::text")
    ask("DROP TABLE stock")
    life.type(primary, re.sub("'.*'", f"'{time}'", line_of("restore", "restore --to '")))
    eventually(holds_the_rows)
    for name in site.others(site.primary()):
        assert site.sql(name, "SELECT count(*) FROM stock", "app") == "2000"
    life.type(primary, line_of("restore", "restore --done"))

    replica = site.others(primary)[0]
    site.path(replica, "/srv/stock.sql").write_text("SELECT count(*) = 2000 FROM stock;\n")
    test = line_of("backup-test", "backup test")
    life.type(replica, f"{test} --sql /srv/stock.sql --database app")
    ask("DROP TABLE stock")


def add_the_poolers(life):
    site, system = life.site, life.system
    at_once(lambda name: system.install(site.machines[name], "pgbouncer"))
    if life.has_old_pooler:
        assert "1.24" in life.type("n1", line_of("pgbouncer", "pgbouncer enable"), ok=(1,))
        life.add_the_poolers()
    else:
        for name in NAMES:
            life.type(name, line_of("pgbouncer", "pgbouncer enable"))
    at_once(lambda name: system.open_firewall(site.machines[name], POOLER_PORT))
    life.application.has_poolers = True


@step
def pgbouncer(life):
    if not life.application.has_poolers:
        add_the_poolers(life)
    life.type("n1", "systemctl reload pgbouncer")  # The manual asks for it after a new certificate.
    with life.application.running():
        life.change_the_primary(["switchover"])


@step
def patch_day(life):
    """The packages of all nodes, the restart of the manual, and then a reboot of each node."""
    def minors():
        return {int(site.sql(name, "SHOW server_version_num")) for name in NAMES}

    site, system, application = life.site, life.system, life.application
    [before] = minors()
    with application.running():
        with application.undisturbed():
            say("    all machines install their updates")
            at_once(lambda name: system.offer_update(site.machines[name]))
            at_once(lambda name: system.update(site.machines[name]))
        life.at_home(str(life.named("postgresql_update_pending", NAMES)))
        life.type("n1", line_of("upgrades", "restart --switchover"))
        primary = site.primary()
        assert min(minors()) > before
        life.named("postgresql_update_pending", [])
        application.assert_served()
        for name in site.others(primary):
            life.type(name, line_of("reboot", "ok-to-stop"))
            site.reboot(name)
            assert site.primary() == primary
        life.change_the_primary(["reboot"])


@step
def no_pgbouncer(life):
    """It gives the package's unit back as it was."""
    site, application = life.site, life.application
    if life.has_old_pooler:
        say("    LEFT OUT: `pgbouncer enable` does not take the PgBouncer of this system")
        return
    if not application.has_poolers:
        add_the_poolers(life)
    for name in NAMES:
        life.type(name, "pgbatonctl pgbouncer disable")
        assert application.refusal(poolers_of(name)), f"{name} still has a pooler"
        assert not site.machines[name].service("DropInPaths", "pgbouncer")
    life.type("n1", "systemctl restart pgbouncer && systemctl stop pgbouncer")
    application.has_poolers = False
    with application.running():
        life.change_the_primary(["switchover"])


@pytest.mark.parametrize("system", imitation.CHOSEN)
def test_a_first_user_succeeds_and_the_cluster_lives_on(system):
    names = os.environ.get("STEPS", "").split() or STEPS
    assert set(names) <= STEPS.keys(), f"STEPS takes: {' '.join(STEPS)}"
    with imitation.servers(system) as site:
        life = Life(site)
        say(f"{system}: the quick start")
        life.follow_the_quick_start()
        life.assert_sound()
        for name in names:
            say(f"{system}: {name}, while {site.primary()} is the primary")
            STEPS[name](life)
            life.assert_sound()
