"""Programs of other people meet each planned change and each fault; see `make e2e-apps`.

Each program runs twice on the cluster of the quick start: at the floating address, and through
HAProxy. All of them meet each event together.
"""

import concurrent.futures
import contextlib

import pytest

import disturbances
import manual
import net
import shipped
from debian_programs import PASSWORD, PROGRAMS, Kea
from lab import POSTGRES_PORT, WRITE_PORT, dsn, now
from quick_start import QuickStartLab

TTL = 5  # The manual's value for virtual machines. The programs take the nodes' processors.
CALM_SECONDS = 60  # A finding about clients appears after about 35 s.
WAYS = {"vip": (shipped.VIP, POSTGRES_PORT), "haproxy": ("127.0.0.1", WRITE_PORT)}


@pytest.fixture(name="whole_lab", scope="module")
def cluster_of_the_quick_start():
    with QuickStartLab() as lab:
        lab.set_up("--ttl", str(TTL))
        lab.ctl("edit-config", "--force", "-s", f"accept_findings={disturbances.OF_THE_MACHINE}")
        yield lab


def set_the_kernel_of_the_clients(lab):
    """As the manual asks for a program that logs in for each request."""
    [settings] = manual.blocks(manual.section("clients", "Detect a lost node"), "text")
    net.run("ip", "netns", "exec", f"{lab.net.prefix}client", "sysctl", "-w",
            *settings.replace(" = ", "=").split())


def install_and_start(program):
    """With a role and a database as in the quick start."""
    program.lab.sql(None, f"CREATE ROLE {program.name} LOGIN PASSWORD %s", PASSWORD)
    program.lab.sql(None, f"CREATE DATABASE {program.name} OWNER {program.name}")
    program.install()
    program.start()


@pytest.fixture(name="programs", scope="module")
def programs_in_use(whole_lab):
    lab = whole_lab
    set_the_kernel_of_the_clients(lab)
    programs = [kind(lab, way, *place) for kind in PROGRAMS for way, place in WAYS.items()]
    with lab.haproxy(), contextlib.ExitStack() as users:
        for place in WAYS.values():
            lab.wait_for(lambda: lab.try_sql(dsn(*place), "SELECT 1"), f"the primary at {place}")
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(install_and_start, programs))
        for program in programs:
            users.enter_context(program.in_use())
        wait_until_they_work(lab, programs)
        yield programs


def wait_until_they_work(lab, programs):
    moment = now()
    for program in programs:
        lab.wait_for(lambda: program.has_ended() or program.has_worked_since(moment),
                     f"the work of {program.name}")
        assert not program.has_ended(), f"{program.name} has ended"


def alarms_about_clients(lab):
    return [each for name in lab.nodes for each in lab.rest(name, "/cluster")[1]["findings"]
            if each["topic"] == "effects" and each["level"] != "note"]


def meet(lab, programs, event):
    """Returns the failed logins and the failed requests that the event has cost each program."""
    lab.wait_until_archived()
    wait_until_they_work(lab, programs)
    before = {each: (each.failed_logins(), each.errors()) for each in programs}
    event(lab, lab.wait_for_primary())
    wait_until_they_work(lab, programs)  # A lost node is still away.
    lab.recover()
    wait_until_they_work(lab, programs)
    assert not alarms_about_clients(lab)
    disturbances.wait_until_ok(lab)
    assert not {each.name: lost for each in programs if (lost := each.lost())}
    logins = {each.name: each.failed_logins() - before[each][0] for each in programs}
    errors = {each.name: each.errors()[len(before[each][1]):] for each in programs}
    print(f"\n{event.__name__}: failed requests, and lines about failed logins")
    for name in logins:
        print(f"  {name:16} {len(errors[name]):3} {logins[name].total():3}",
              *sorted(set(errors[name])))
    return logins, errors


def switchover(lab, _):
    lab.ctl("switchover", "--candidate", lab.replicas()[0], "--force")


def restart_of_the_primary(lab, primary):
    old = lab.node(primary).postmaster()
    lab.ctl("restart", "demo", primary, "--force")
    assert lab.node(primary).postmaster() != old


def stop_of_its_service(lab, primary):
    lab.stop_daemon(primary)
    lab.wait_for_another_primary(primary)


def killed_postmaster(lab, _):
    disturbances.kill_the_primarys_postmaster(lab, None)


def killed_child(lab, _):
    disturbances.kill_a_backend_of_the_primary(lab, None)


def killed_daemon(lab, primary):
    lab.kill_daemon(primary)
    lab.wait_for_another_primary(primary)


def power_cut(lab, primary):
    lab.kill_node(primary)
    lab.wait_for_another_primary(primary)


def cut_link(lab, _):
    disturbances.cut_off_the_primary(lab, None)


def assert_no_alarm(lab, programs):
    wait_until_they_work(lab, programs)
    errors = [each.errors() for each in programs]
    lab.wait_while(lambda: not alarms_about_clients(lab), CALM_SECONDS, "an alarm about clients")
    assert [each.errors() for each in programs] == errors
    disturbances.wait_until_ok(lab)
    for name in lab.nodes:
        said = lab.ctl("check", on=name, check=False).stdout
        rows = [line.split() for line in said.splitlines()[1:]]
        # No systemd gives the daemons of a lab the cgroup that a suspension needs.
        warnings = [row for row in rows if row[0] not in ("ok", "note") and row[1] != "suspension"]
        assert rows and not warnings, said


def test_their_usual_work_raises_no_alarm(lab, programs):
    assert_no_alarm(lab, programs)
    assert not {each.name: each.errors() for each in programs if each.errors()}


@pytest.mark.parametrize("change", [switchover, restart_of_the_primary, stop_of_its_service])
def test_a_planned_change_fails_no_login_and_one_request_at_most(lab, programs, change):
    logins, errors = meet(lab, programs, change)
    assert not any(logins.values()), "\n".join(
        f"{name}: {line}" for name, lines in logins.items() for line in lines)
    assert not {name: failed for name, failed in errors.items() if len(failed) > 1}


@pytest.mark.parametrize("fault",
                         [killed_postmaster, killed_child, killed_daemon, power_cut, cut_link])
def test_they_go_on_after_a_fault_and_lose_nothing(lab, programs, fault):
    _, errors = meet(lab, programs, fault)
    assert not [name for name, failed in errors.items() if "TimeoutError" in str(failed)], "it hung"


def test_no_alarm_follows_all_that(lab, programs):
    assert_no_alarm(lab, programs)


def test_a_failed_login_shows_in_the_log_of_each_program(lab, programs):
    """Without that, the tests of the planned changes could not fail."""
    before = {each: each.failed_logins() for each in programs}
    for each in programs:
        lab.sql(None, f"ALTER ROLE {each.name} NOLOGIN")
        lab.sql(None, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = %s",
                each.name)
    for each in programs:
        lab.wait_for(lambda: each.failed_logins() != before[each], f"a refusal of {each.name}")
        lab.sql(None, f"ALTER ROLE {each.name} LOGIN")
    wait_until_they_work(lab, programs)


class PlainKea(Kea):
    def needs(self):
        return {"type": "postgresql"}


def test_kea_ends_in_a_switchover_without_the_settings_of_the_manual(lab):
    kea = PlainKea(lab, "vip", *WAYS["vip"])
    install_and_start(kea)
    kea.store(1)
    switchover(lab, None)
    lab.wait_for(kea.has_ended, "the end of Kea")  # It looks for expired leases every ten seconds.
    assert "DHCP4_DB_RECONNECT_DISABLED" in kea.said()
