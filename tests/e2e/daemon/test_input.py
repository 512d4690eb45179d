"""Files and settings as people make them."""

import re
import subprocess

import pytest

from lab import ROOT, BareLab, own_by_postgres

BOM = "\ufeff"
RAFT_PASSWORD = "lab-raft-password-of-some-length"


def give_password_file(node, text):
    path = node.home / "raft.password"
    path.touch(mode=0o600)
    path.write_bytes(text.encode())
    own_by_postgres(path)
    node.change_settings({"raft": {"password": None, "password_file": str(path)}})


@pytest.fixture(name="pair", scope="module")
def two_nodes_with_one_password_in_two_forms():
    with BareLab(names=("n1", "n2"), dcs={"ttl": 8}) as lab:
        give_password_file(lab.node("n2"), f"{BOM}{RAFT_PASSWORD}\r\n")
        lab.start()
        yield lab


def test_a_byte_order_mark_is_no_part_of_a_password(pair):
    pair.wait_until_healthy()


def test_a_section_site_of_ones_own_does_not_make_a_reload_fail(pair):
    pair.wait_until_healthy()
    pair.node("n1").change_settings({"site": {"city": "Bern"}})
    assert "failed" not in pair.ctl("reload", "--force").stdout
    assert "site" not in pair.members()["n1"]


def test_programs_of_another_major_version_are_named_as_such(pair):
    found = subprocess.run(
        [ROOT / "tests/get-postgres.sh", "18"], capture_output=True, text=True, check=True)
    if not found.stdout:
        pytest.skip(found.stderr)
    pair.wait_until_healthy()
    [name] = pair.replicas()
    node = pair.node(name)
    version = (node.data / "PG_VERSION").read_text().strip()
    settings = node.settings_file.read_text()
    if version == "18":
        pytest.skip("the cluster has this version itself")
    pair.stop_daemon(name)
    node.change_settings({"postgresql": {"bin_dir": f"{found.stdout.strip()}/bin"}})
    pair.start(name)
    both = f"the data directory is from PostgreSQL {version}, but the binaries are version 18"
    pair.wait_for(lambda: both in pair.ctl("list").stdout, both)
    pair.wait_for(lambda: f"initialized by PostgreSQL version {version}" in node.log.read_text(),
                  "both versions in the words of PostgreSQL")
    assert "wrong checksum" not in node.log.read_text()

    node.settings_file.write_text(settings)
    pair.ctl("reload", "--force")
    pair.wait_until_healthy()


def test_the_image_needs_nothing_that_only_buildkit_has():
    """No engine runs here. These are the forms that Docker's older builder refuses."""
    forms = r"^(?:COPY|ADD|RUN) .*(?:--(?:chmod|link|mount|network|parents|exclude)\b|<<)"
    assert re.findall(forms, (ROOT / "Containerfile").read_text(), re.M) == []
