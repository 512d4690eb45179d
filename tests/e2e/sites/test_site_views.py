"""`setup` makes a cluster in several sites, and each view says what the loss of one would do."""

import json

import pytest

import net
from browser import Browser
from empty_machine import SETTINGS, empty_machines, members
from lab import PATIENCE, REST_PORT
from waiting import wait_for

SITES = {"n1": "dc1", "n2": "dc2", "n3": "dc3"}
CODE = ("--code-file", "/run/code")


@pytest.fixture(name="machines", scope="module")
def machines_with_a_code():
    with empty_machines([*SITES, "spare"]) as machines:
        for machine in machines.values():
            (machine.root / "run/code").write_text("k3mzp7wq9xw2vtnck3mzp7wq")
        yield machines


def said_by(machine, *words):
    return machine.run("pgbatonctl", *words)[1]


def finish(*commands):
    for command in commands:
        said, _ = command.communicate(timeout=PATIENCE)
        assert command.returncode == 0, said


def site_lines(machine):
    return [line for line in json.loads(said_by(machine, "check", "-f", "json"))
            if line["Check"] == "site"]


@pytest.mark.rotates
def test_the_views_follow_the_sites_of_setup_and_of_a_reload(machines):
    first = machines["n1"]
    nodes = [f"{name}={first.net.addresses[name]}@{site}" for name, site in SITES.items()]
    partial = said_by(first, "setup", *CODE, *nodes[:2], nodes[2].partition("@")[0])
    assert "but n3 does not" in partial and not (first.root / SETTINGS).exists()

    commands = [first.popen("pgbatonctl", "setup", *CODE, "--witness", "n3", *nodes)]
    commands += [machines[name].popen("pgbatonctl", "join", *CODE, f"{net.SUBNET}1")
                 for name in ("n2", "n3")]
    finish(*commands)
    wait_for(lambda: {name: row.get("Site") for name, row in members(first).items()} == SITES,
             "sites")
    wait_for(lambda: [line["State"] for line in site_lines(first)] == ["ok"] * 3, "good sites")
    [primary] = [name for name, row in members(first).items() if row["Role"] == "Leader"]
    [replica] = {"n1", "n2"} - {primary}
    promise = f"If {SITES[primary]} is lost now, {replica} takes over, and no commit is lost."
    wait_for(lambda: promise in said_by(first, "list", "-f", "json"), "promise")

    with Browser(first.net) as page:
        page.open(f"http://{net.SUBNET}1:{REST_PORT}/ui")
        page.see(f"[data-site={SITES[primary]}]", promise)
        page.see("[data-site=dc3] [data-name=n3]", "votes")

        settings = machines["n3"].root / SETTINGS
        settings.write_text(settings.read_text().replace("site: dc3", "site: dc1"))
        assert first.run("pgbatonctl", "reload", "ha", "n3", "--force")[0] == 0
        page.see("[data-site=dc1]", "1 of 3 votes is left")
        assert not page.complaints
    [warning] = [line for line in site_lines(first) if line["State"] == "warning"]
    assert "dc1 has 2 of the 3 votes" in warning["Text"] and "three sites" in warning["Help"]


@pytest.mark.rotates
def test_a_machine_at_another_address_gets_the_site_of_the_one_that_it_replaces(machines):
    """This goes on with the cluster of the test before, in which n3 has moved to dc1."""
    giver, spare = machines["n2"], machines["spare"]
    machines["n3"].cut_power()
    wait_for(lambda: members(giver)["n3"]["State"] != "running", "loss of n3")
    finish(giver.popen("pgbatonctl", "member", "replace", f"n3={spare.net.addresses['spare']}",
                       "--force", *CODE),
           spare.popen("pgbatonctl", "join", *CODE, giver.net.addresses["n2"]))
    assert spare.settings()["site"] == "dc1"
