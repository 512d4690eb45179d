"""The port and the locale that `setup` writes into the settings."""

import pytest

import manual
import systemctl
from empty_machine import SETTINGS, empty_machines
from one_server import refuse, succeed

pytestmark = pytest.mark.rotates

SETUP = manual.here("pgbatonctl setup n1=10.0.0.1")


@pytest.fixture(name="machine")
def machine_without_a_daemon():
    with empty_machines(["n1"], starts_daemons=False) as machines:
        yield machines["n1"]


def test_a_port_is_checked_and_reaches_the_settings_and_the_proxies(machine):
    for port in ("0", "65536", "-1", "05433", "x", "''"):
        assert "specify a number" in refuse(machine, f"{SETUP} --port {port}")
    for port in ("80", "2222", "8008", "6432 --pgbouncer"):
        assert "this port is reserved for" in refuse(machine, f"{SETUP} --port {port}")
    assert not (machine.root / SETTINGS).exists()
    succeed(machine, f"{SETUP} --port 5433")
    assert machine.settings()["postgresql"]["listen"] == "*:5433"
    assert ":5433 check" in (machine.root / "etc/pgbaton/haproxy.cfg").read_text()
    assert "differs from what this command requests" in refuse(machine, f"{SETUP} --port 5434")


@pytest.mark.parametrize("of_systemd, of_unit, locale", [
    ("LANG=C.utf8 LC_TIME=POSIX", "", "C.utf8"),
    ("LANG=POSIX", "A=1 LANG=C.utf8", "C.utf8"),
    ("LC_ALL=C.utf8 LANG=POSIX", "", "C.utf8"),
    ("LANG=xx_XX", "", "C"),
    ("PATH=/bin", "", "C"),
])
def test_all_categories_get_one_locale(machine, of_systemd, of_unit, locale):
    systemctl.install(machine.programs, systemctl.answer("show-environment", *of_systemd.split()),
                      systemctl.answer("*Environment *", of_unit))
    said = succeed(machine, SETUP)
    options = machine.settings()["bootstrap"]["initdb"][2:]
    assert [name for option in options for name in option.values()] == [locale] * 6
    assert f"The database will use the locale {locale}.\n" in said
