"""An archive_command of the user's, whose pg1-path fits only some of the nodes."""

import re

import pytest

import manual
import one_server
import repository as repositories
from host import OWN_MAJOR
from lab import Lab
from one_server import DATA, ETC, begin, finish, refuse, sql, succeed

pytestmark = pytest.mark.rotates

PUSH = "pgbackrest --stanza=demo archive-push %p"


def blamed(lab):
    found = lab.rest("n1", "/cluster")[1]["findings"]
    return {each["member"]: each for each in found if each["code"].endswith("_path_wrong")}


def set_path(lab, name, line):
    (lab.node(name).dir / "pgbackrest.conf").write_text(
        f"{repositories.OPTIONS}repo1-path={lab.repository.path}\n[demo]\n{line}\n")


def set_command(lab, command):
    lab.patch_config({"postgresql": {"parameters": {"archive_command": command}}})


def test_a_replica_names_the_path_and_archives_after_the_remedy():
    with Lab() as lab:
        lab.node("n3").make_witness()
        lab.start()
        lab.dismiss("n3")
        primary, [replica] = lab.wait_for_primary(), lab.replicas()
        lab.wait_for(lambda: lab.status(replica, "/quorum") == 200, "a synchronous replica")
        lab.wait_until_archived()
        link = lab.node(primary).home / ("a long link " * 9).strip()
        link.symlink_to(lab.node(primary).data)
        for name in lab.nodes:
            set_path(lab, name, f"pg1-path={link}/")
        set_command(lab, PUSH)
        finding = lab.wait_for(lambda: blamed(lab).get(replica), "the finding")
        assert finding["code"] == "archive_path_wrong" and str(link) in finding["text"]
        repositories.archive_a_segment(lab, lab.repository)
        assert set(blamed(lab)) == {replica}
        lab.wait_for(
            lambda: "could not archive WAL" in lab.ctl("ok-to-stop", primary, check=False).stdout,
            "a no for the primary")

        set_path(lab, replica, re.search(r"pg1-path=\S+", finding["remedy"])[0])
        lab.wait_for(lambda: not blamed(lab), "the end of the finding")
        lab.ctl("switchover", "--force")
        assert lab.wait_for_another_primary(primary) == replica
        repositories.archive_a_segment(lab, lab.repository)

        set_command(lab, f"{PUSH} --pg1-path={lab.node(replica).data}")
        finding = lab.wait_for(lambda: blamed(lab).get(primary), "the finding about the command")
        assert finding["code"] == "archive_command_path_wrong"
        set_command(lab, f"{PUSH} " + re.search(r"--pg1-path=\S+", finding["remedy"])[0])
        lab.wait_for(lambda: not blamed(lab), "the end of the finding")
        repositories.archive_a_segment(lab, lab.repository)


def test_join_and_backup_enable_name_the_path_of_a_converted_server():
    """Debian's cluster is in the way on n2 and n4, so they get another data directory."""
    def set_line(machine, line):
        succeed(machine, f"sed -i 's|^pg1-path.*|{line}|' /etc/pgbackrest.conf")

    repositories.skip_unless_it_knows_postgresql()
    with one_server.machines("n1", "n2", "n3", "n4") as (n1, n2, n3, n4):
        for machine in (n1, n2, n3, n4):
            succeed(machine, "cat >>/etc/pgbackrest.conf",
                    f"repo1-path=/srv/backup\n[demo]\npg1-path={DATA}\n")
            if machine is not n3:
                one_server.install_postgresql(machine)
        succeed(n1, f"cat >>{ETC}/postgresql.conf; pg_ctlcluster {OWN_MAJOR} main start",
                f"ssl = off\narchive_mode = on\narchive_command = '{PUSH}'\n")
        succeed(n1, " ".join(one_server.AS_POSTGRES) + " pgbackrest --stanza=demo stanza-create")
        setup, code = begin(n1, manual.here(
            "pgbatonctl setup n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3 --from-server --force --ttl 10"))
        join = manual.here("pgbatonctl join 10.0.0.1")
        remedy = re.search(r"Warning: .* set (pg1-path=\S+) in ", succeed(n2, join, code))[1]
        assert "pg1-path" not in succeed(n3, join, code)
        finish(setup)
        one_server.wait_for_role([n1, n2, n3], "Leader")

        enable = "pgbatonctl backup enable --stanza demo"
        assert remedy in refuse(n2, enable)
        set_line(n2, remedy)
        assert "Success" in [succeed(machine, enable) for machine in (n1, n2, n3)][-1]
        succeed(n1, "pgbatonctl ok-to-stop --wait; pgbatonctl switchover --candidate n2 --force")
        segment = sql(n2, "SELECT pg_walfile_name(pg_switch_wal())", "postgres")
        archive = n2.root.parent / "repository/archive"
        one_server.wait_for(lambda: list(archive.glob(f"*/*/*/{segment}*")), "segment of n2")

        adding, code = begin(n1, manual.here("pgbatonctl member add n4=10.0.0.4"))
        assert remedy in succeed(n4, join, code)
        finish(adding)
