"""`setup --from-backup` with the backups of a Patroni that archived by its own command."""

import pytest

from interrupted_helpers import needs_patroni
from machines import MAJOR, Machines

TOOL = ("pgbackrest --stanza=demo --repo1-path=/srv/shared --log-level-file=off"
        f" --pg1-path=/var/lib/postgresql/{MAJOR}/demo")

DATA, ETC = f"/var/lib/postgresql/{MAJOR}/demo", f"/etc/postgresql/{MAJOR}/demo"


def lay_out_as_debian(machine):
    """Only the files in /etc have pg_hba and lock_timeout."""
    lines = "\n".join(machine.settings["bootstrap"]["dcs"]["postgresql"].pop("pg_hba"))
    machine.shell(f"""pg_createcluster {MAJOR} demo -o lock_timeout=9min -o ssl=off -- -N
        rm -r {DATA}
        printf '%s\\n' 'host all all 127.0.0.1/32 trust' '{lines}' \
            'host shop guest all reject' >{ETC}/pg_hba.conf""")
    machine.change({"postgresql": {"config_dir": ETC}})


@needs_patroni
@pytest.mark.rotates
@pytest.mark.parametrize("has_config_dir", [False, True])
def test_a_paused_cluster_of_patroni_is_lost_and_its_stanza_goes_on(has_config_dir):
    with Machines(("n1",), outsiders=("new",)) as lab:
        old, new = lab["n1"], lab["new"]
        for machine in (old, new):
            (machine.root / "pgbackrest.conf").write_text(
                "[global]\ncompress-level=1\nrepo1-bundle=y\nlock-path=/run/postgresql\n")
        old.change({
            "bootstrap": {"dcs": {"postgresql": {
                "parameters": {"archive_mode": "on", "archive_command": f"{TOOL} archive-push %p"},
                "recovery_conf": {"restore_command": f"{TOOL} archive-get %f %p"}}}},
            "postgresql": {"parameters": {"shared_preload_libraries": "pg_stat_statements"}}})
        if has_config_dir:
            lay_out_as_debian(old)
        lab.start_patroni()
        lab.sql("n1", "CREATE EXTENSION pg_stat_statements")
        assert lab.rest("n1", "/config", "PATCH", {"pause": True})[0] == 200
        stored = old.path(f"/var/lib/postgresql/{MAJOR}/demo/patroni.dynamic.json")
        lab.wait_for(lambda: "pause" in stored.read_text(), "the stored pause")
        if has_config_dir:  # Patroni writes these copies there, but Debian's build does not.
            old.shell(f"cd {DATA}; rm postgresql.conf pg_*.conf; cp {ETC}/*.conf.backup .")
        old.shell(f"{TOOL} stanza-create; {TOOL} --start-fast backup")
        lab.net.kill_all("n1")

        said = new.run("pgbatonctl", "setup", f"new={new.address}", "--cluster", "demo",
                       "--from-backup", "/srv/shared", "--lost", "--force")
        for name in ("pause", "recovery_conf", "archive_command"):
            assert f"{name} is omitted" in said, said
        lab.wait_for(lambda: new.popen("pgbatonctl", "backup", "now").wait() == 0, "a new backup")
        assert new.shell("pgbackrest --repo1-path=/srv/shared info").count(" backup: ") >= 2
        login = f"host={new.address} user=tester password=tester dbname=postgres"
        assert lab.sql(login, "SHOW work_mem") == [("5MB",)]
        assert lab.sql(login, "SELECT FROM pg_stat_statements WHERE query ~ 'ALTER ROLE'") == []
        if has_config_dir:
            assert lab.sql(login, "SHOW lock_timeout") == [("9min",)]
            assert "host shop guest all reject" in new.run("pgbatonctl", "show-config")
            assert '"conf.d" is not in the backup' in said, said
