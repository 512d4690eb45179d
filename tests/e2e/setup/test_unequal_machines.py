"""Machines that differ in their locales, their data or their tags. The tests share a cluster."""

import pytest

import manual
import one_server
import systemctl
from empty_machine import SETTINGS, members, wait_until_whole
from host import OWN_MAJOR, OWN_POSTGRES
from one_server import begin, finish, refuse, sql, succeed
from waiting import wait_for

pytestmark = pytest.mark.rotates

SETUP = manual.here("pgbatonctl setup n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3 --tls --ttl 10")
JOIN = manual.here("pgbatonctl join 10.0.0.1")
START = "systemctl enable --now pgbaton"
DATA = f"/var/lib/postgresql/{OWN_MAJOR}/ha"
GERMAN = ("cp -r /usr/lib/locale /var/lib; cd /var/lib/locale; cp -r C.utf8 de_DE.utf8;"
          " mount --bind . /usr/lib/locale")
ENVIRONMENT = systemctl.answer("show-environment", "LANG=de_DE.utf8 LC_TIME=de_AT.utf8")


@pytest.fixture(name="cluster", scope="module")
def make_cluster():
    with one_server.machines("n1", "n2", "n3") as machines:
        systemctl.install(machines[0].programs, systemctl.DAEMON, ENVIRONMENT)
        succeed(machines[0], f"{GERMAN}; cp -r C.utf8 de_AT.utf8")
        setup, code = begin(machines[0], SETUP)
        for machine in machines[1:]:
            assert "the first node's locale, de_DE.utf8" in refuse(machine, JOIN, code)
            succeed(machine, f"{GERMAN}; {JOIN}", code)
        finish(setup)
        yield wait_until_whole(machines)


def test_the_database_has_the_locale_of_the_first_machine(cluster):
    found = sql(cluster[0], "SHOW lc_collate; SHOW lc_time; SHOW lc_numeric", "postgres")
    assert found.split() == ["de_DE.utf8"] * 3


def test_the_others_hear_that_a_node_has_another_database(cluster):
    *others, odd = cluster
    initdb = " ".join((*one_server.AS_POSTGRES, f"{OWN_POSTGRES}/bin/initdb -N", DATA))
    succeed(odd, f"systemctl stop pgbaton; mv {DATA} {DATA}.own; {initdb}; {START};"
                 " tail --pid=$(cat /run/pgbaton.pid) -f /dev/null")
    assert "nothing was touched" in odd.log()
    for machine in others:
        wait_for(lambda at=machine: members(at)[odd.name]["State"] == "unknown"
                 or "another cluster" in succeed(at, "pgbatonctl list"), "end")
        said = " ".join(succeed(machine, "pgbatonctl list").split())
        assert "its PostgreSQL data directory belongs to another cluster" in said, said
    succeed(odd, f"rm -r {DATA}; mv {DATA}.own {DATA}; {START}")
    wait_until_whole(cluster)


def test_a_replacement_gets_the_tags_that_any_daemon_knows_or_a_warning(cluster):
    def forget(machine):
        succeed(machine, f"kill -9 $(cat /run/pgbaton.pid); {START}")
        for each in (primary, helper):
            own_view = ("pgbatonctl", "-d", each.net.addresses[each.name], "member", "list")
            wait_for(lambda ask=own_view: "2 of 3 voters" in machine.run(*ask)[1], "new daemon")

    def tags_after(options):
        process, code = begin(helper, f"{replace} {options}")
        succeed(new, f"rm -f /{SETTINGS}; PATH=/run:$PATH pgbatonctl join {address}", code)
        finish(process)
        return new.settings().get("tags")

    primary, helper, lost = cluster
    replace, address = f"pgbatonctl member replace {lost.name}", helper.net.addresses[helper.name]
    succeed(lost, f"echo 'tags: {{nofailover: true}}' >>/{SETTINGS};"
                  f" pgbatonctl reload ha {lost.name} --force")
    wait_for(lambda: members(primary)[lost.name].get("Tags"), "tag")
    new = lost.lose()
    succeed(new, "ln -s /bin/true /run/systemctl")  # Its daemon would tell its tags.
    forget(helper)
    assert tags_after("") == {"nofailover": True}
    forget(primary)
    with helper.popen(*replace.split()) as process:
        first = process.stdout.readline()
        process.kill()
    assert "are no longer known, so the new node gets none" in first
    assert "specify a map" in refuse(helper, f"{replace} --tags nofailover")
    assert tags_after('--tags {"nosync":true}') == {"nosync": True}
