"""A stopped cluster of any release starts whole with this build, even if a member never returns.

A member that is too old for a rolling upgrade is reported.
"""

import re
import subprocess

import pytest

import systemctl
from lab import ROOT
from release import (
    NEWEST, RELEASES, cluster_level, install, rotating_but_newest, primary_last, upgrade_stopped)

each_release = pytest.mark.parametrize("release", rotating_but_newest(RELEASES), ids=str)
LAG = 7654321
TOO_OLD = [RELEASES[0], RELEASES[-2]]  # The first and the last that cannot run beside this build.


def version_of(release):
    return release.recorded("stored")["states"]["n1"]["version"]


def defined(header, name):
    [value] = re.findall(rf'#define {name} "(.*)"', (ROOT / header).read_text())
    return value


def codes(lab, member):
    findings = lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
    return {finding["code"] for finding in findings if finding.get("member") == member}


def fill(lab):
    lab.start()
    lab.wait_until_healthy()
    lab.patch_config({"maximum_lag_on_failover": LAG})
    lab.sql(lab.primary(), "CREATE TABLE kept AS SELECT generate_series(1, 1000)")
    lab.wait_until_replicated()


def assert_whole(lab, names):
    primary = lab.wait_for_primary()
    assert lab.rest(primary, "/config")[1]["maximum_lag_on_failover"] == LAG
    lab.sql(primary, "INSERT INTO kept VALUES (0)")
    for name in names:
        lab.wait_for(lambda n=name: lab.try_sql(n, "SELECT count(*) FROM kept") == [(1001,)],
                     f"all rows on {name}")


@each_release
def test_a_stopped_cluster_starts_whole(release):
    with release.lab() as lab:
        fill(lab)
        upgrade_stopped(lab)
        assert_whole(lab, lab.nodes)


@each_release
@pytest.mark.parametrize("role", ["replica", "primary"])
def test_a_stopped_cluster_starts_whole_without_a_member(release, role):
    with release.lab() as lab:
        fill(lab)
        others = primary_last(lab)
        lost = others.pop(-1 if role == "primary" else 0)
        if role == "primary":
            lab.kill_all_nodes()
        else:
            lab.kill_node(lost)
            for name in others:
                lab.stop_daemon(name)
        for name in others:
            install(lab, name)
        lab.start(*others)
        assert_whole(lab, others)

        # Its old level holds back no earlier feature, and the remedy for the rest is reported.
        lab.patch_config({"synchronous_mode": "quorum"})
        primary = lab.wait_for_primary()
        lab.wait_for(lambda: lab.sql(primary, "SELECT sync_state FROM pg_stat_replication")
                     == [("quorum",)], "synchronous commits")
        if release.recorded("stored")["level"] < cluster_level(ROOT):
            lab.wait_for(lambda: "upgrade_awaits_member" in codes(lab, lost), "the remedy")
        else:
            assert "upgrade_awaits_member" not in codes(lab, lost)
        assert "version_too_old" not in codes(lab, lost)

        lab.patch_config({"postgresql": {"parameters": {"app.jwt_secret": "open"}}})
        lab.ctl("member", "remove", lost, "--force")
        lab.wait_for(lambda: lab.rest(primary, "/config", auth=False)[1]["postgresql"]
                     ["parameters"]["app.jwt_secret"].startswith("*****("),
                     "a feature of this release")


@pytest.mark.rotates
@pytest.mark.parametrize("release", TOO_OLD, ids=str)
def test_a_member_that_returns_with_its_old_program_is_reported(release):
    with release.lab() as lab:
        fill(lab)
        old, *others = primary_last(lab)
        for name in (old, *others):
            lab.stop_daemon(name)
        for name in others:
            install(lab, name)
        lab.start(*others)
        primary = lab.wait_for_primary()
        lab.start(old)
        lab.wait_for(lambda: "version_too_old" in codes(lab, old), "the finding")
        assert f'"{old}" runs pgbaton {version_of(release)}' in lab.nodes[primary].log.read_text()

        lab.stop_daemon(old)
        install(lab, old)
        lab.start(old)
        lab.wait_until_healthy()
        assert_whole(lab, lab.nodes)
        assert "version_too_old" not in codes(lab, old)


def previous_version():
    versions = map(version_of, reversed(RELEASES))
    return next(one for one in versions if one != defined("base/name.h", "PRODUCT_VERSION"))


def test_the_programs_know_which_release_is_the_previous_one():
    assert defined("base/revision.h", "PRODUCT_PREVIOUS_VERSION") == previous_version()


@pytest.mark.parametrize("is_active", [True, False])
@pytest.mark.parametrize("release", [*TOO_OLD, NEWEST], ids=str)
def test_the_package_is_not_unpacked_over_a_running_daemon_that_is_too_old(
        tmp_path, release, is_active):
    version = version_of(release)
    (tmp_path / "pgbaton").write_text(f"#!/bin/sh\necho pgbaton {version}+1a2b3c4\n")
    (tmp_path / "pgbaton").chmod(0o755)
    systemctl.install(tmp_path, systemctl.answer("*is-active*", status=0 if is_active else 3))
    is_refused = is_active and release in TOO_OLD
    result = subprocess.run(["/bin/sh", ROOT / "debian/pgbaton.preinst", "upgrade", version],
                            env={"PATH": str(tmp_path)}, capture_output=True, text=True)
    assert (result.returncode, previous_version() in result.stderr) == (is_refused, is_refused)
