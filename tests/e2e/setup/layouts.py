"""Clusters as people have them. test_layouts.py takes each of them through its life."""

import pathlib
import subprocess

import yaml

from machines import FAST, MAJOR, NETWORK

DATA = f"/var/lib/postgresql/{MAJOR}/demo"


def parameters(**values):
    """Cluster-wide ones."""
    return {"bootstrap": {"dcs": {"postgresql": {"parameters": values}}}}


class Layout:
    superuser = "postgres"
    files = ()  # Of each machine. They do not change. A path begins at the data directory.
    gone = ()  # Parameters that the new version does not have.
    keeps_tables = True  # One replica does so in an upgrade.

    def configure(self, machine):
        """Before Patroni starts."""

    def fill(self, lab):
        """While Patroni runs."""

    def check(self, lab):
        """After each step."""


class Volumes(Layout):
    """The WAL has a volume of its own, and there is a tablespace. The group may read the data."""

    keeps_tables = False

    def configure(self, machine):
        machine.change({
            "bootstrap": {"initdb": [{"waldir": "/srv/wal"}, {"wal-segsize": "4"}, {"locale": "C"},
                                     {"encoding": "LATIN1"}, "allow-group-access", "no-sync"]},
            "postgresql": {"basebackup": [{"waldir": "/srv/wal"}, {"checkpoint": "fast"}]},
        })
        machine.shell("mkdir /srv/space")

    def fill(self, lab):
        lab.sql(lab.primary(), "CREATE TABLESPACE space LOCATION '/srv/space'")
        lab.sql(lab.primary(), "ALTER TABLE kept SET TABLESPACE space")


class Tls(Layout):
    """Each node has a key and more files of its own in its data directory. WAL is in a folder."""

    files = ("server.crt", "server.key", "conf.d/own.conf", "admins", "linked.conf", "notes.txt")
    gone = ("vacuum_defer_cleanup_age",)

    def configure(self, machine):
        wal = f"/srv/wal/{MAJOR}/demo"
        machine.change({
            "bootstrap": {"initdb": [{"waldir": wal}, "no-sync"]},
            "postgresql": {"basebackup": {"waldir": wal, "checkpoint": "fast"}},
        })

    def fill(self, lab):
        for number, name in enumerate(lab.nodes):
            lab[name].shell(f"""
                cd {DATA}; umask 077; mkdir conf.d
                openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes \\
                    -subj /CN={name} -keyout server.key -out server.crt
                echo "temp_buffers = {2000 + number}" >conf.d/own.conf
                echo "lock_timeout = {60000 + number}" >/srv/outside.conf
                ln -s /srv/outside.conf linked.conf
                echo tester >admins; echo {name} >notes.txt
                printf '%s\\n' "include_dir 'conf.d'" "include '{DATA}/linked.conf'" \\
                    "ssl_key_file = '{DATA}/server.key'" "vacuum_defer_cleanup_age = 1" \\
                    >>postgresql.base.conf""")
            lab.sql(name, f"ALTER SYSTEM SET geqo_effort = {number + 1}")
        hba = ["local all all trust", "local replication all trust", "hostssl all @admins all md5",
               "hostssl all postgres all md5", "host all postgres 127.0.0.1/32 md5",
               "hostssl replication all all md5", "host replication all 127.0.0.1/32 md5"]
        lab.patch_config({"postgresql": {"parameters": {"ssl": "on"}, "pg_hba": hba}})
        for name in lab.nodes:
            lab.wait_for(lambda name=name: lab.try_sql(name, "SHOW ssl") == [("on",)], "TLS")


class Debian(Layout):
    """The file that Debian's package of Patroni ships."""

    files = (f"/etc/postgresql/{MAJOR}/demo/conf.d/own.conf",)
    keeps_tables = False  # Its superuser may not log in on the primary.

    def configure(self, machine):
        text = pathlib.Path("/etc/patroni/config.yml.in").read_text()
        for name, value in {
            "VERSION": MAJOR, "CLUSTER": "demo", "HOSTNAME": machine.name, "DCS_CONFIG": "",
            "HOSTIP": machine.address, "API_PORT": "8008", "PORT": "5432", "NETWORK": NETWORK,
            "DATADIR_BASE": "/var/lib/postgresql",
        }.items():
            text = text.replace(f"@{name}@", value)
        settings = yaml.safe_load(text)
        settings["bootstrap"]["dcs"]["postgresql"]["pg_hba"].append("host all tester all md5")
        machine.settings = settings | {key: machine.settings[key] for key in ("etcd3", "watchdog")}
        machine.change({"bootstrap": {"dcs": FAST}})
        machine.change(parameters(shared_buffers="16MB", checkpoint_completion_target=0))

    def fill(self, lab):
        for number, name in enumerate(lab.nodes):
            lab[name].shell(f"echo 'temp_buffers = {2000 + number}' >{self.files[0]}")


class Roles(Layout):
    """No role has its usual name, and a library insists on being preloaded."""

    superuser = "admin"
    library = "/srv/shared/insist.so"

    def configure(self, machine):
        built = machine.lab.dir / "shared/insist.so"
        source = pathlib.Path(__file__).with_name("insist.c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", built, source], check=True)
        machine.change({"postgresql": {"authentication": {
            "superuser": {"username": "admin"},
            "replication": {"username": "standby"},
            "rewind": {"username": "rewinder", "password": "rewind"},
        }}})
        # The samples of Patroni have such a directory. It would make the data directory too open.
        machine.shell(f"mkdir -p -m 700 {DATA}")
        sockets = {"unix_socket_directories": "..,/run/postgresql"}
        machine.change({"postgresql": {"parameters": sockets}})
        machine.change(parameters(shared_preload_libraries=f"pg_stat_statements,{self.library}",
                                  **{"pg_stat_statements.max": 1234}))

    def fill(self, lab):
        lab.sql(lab.primary(), "CREATE EXTENSION pg_stat_statements")
        lab.sql(lab.primary(),
                f"CREATE FUNCTION answer() RETURNS int LANGUAGE c AS '{self.library}'")
        lab.sql(lab.primary(), "GRANT EXECUTE ON FUNCTION"
                " pg_logical_emit_message(boolean, text, text) TO standby")

    def check(self, lab):
        for name in lab.nodes:
            rows = lab.sql(name, "SELECT answer(), count(*) > 0 FROM pg_stat_statements")
            assert rows == [(42, True)]


class Names(Layout):
    """Hosts have names, the service has the passwords, and both versions share a plain archive."""

    def configure(self, machine):
        host = f"{machine.name}.example"
        machine.change({
            "restapi": {"connect_address": f"{host}:8008"},
            "postgresql": {
                "connect_address": f"{host}:5432",
                "authentication": {"superuser": {"password": None},
                                   "replication": {"password": None}},
                "recovery_conf": {"restore_command": "cp /srv/shared/%f %p"},
            },
        })
        machine.change(parameters(
            archive_mode="on", archive_command="test ! -f /srv/shared/%f && cp %p /srv/shared/%f"))
        machine.variables = {"PATRONI_SUPERUSER_PASSWORD": "super",
                             "PATRONI_REPLICATION_PASSWORD": "repl"}

    def check(self, lab):
        archive_a_segment(lab)


class Backrest(Layout):
    """pgBackRest archives and makes replicas. Its own file names the data directory."""

    def configure(self, machine):
        (machine.root / "pgbackrest.conf").write_text(
            "[global]\nrepo1-path=/srv/shared\nstart-fast=y\ncompress-type=none\n"
            "log-path=/var/log/postgresql\nlock-path=/run/postgresql\n"
            f"[main]\npg1-path={DATA}\npg1-socket-path=/run/postgresql\n")
        machine.change(parameters(
            archive_mode="on", archive_command="pgbackrest --stanza=main archive-push %p"))
        machine.change({"postgresql": {
            "recovery_conf": {"restore_command": 'pgbackrest --stanza=main archive-get %f "%p"'},
            "create_replica_methods": ["pgbackrest", "basebackup"],
            "pgbackrest": {"command": "pgbackrest --stanza=main --delta restore", "keep_data": True,
                           "no_params": True},
        }})

    def fill(self, lab):
        lab[lab.primary()].shell(
            "pgbackrest --stanza=main stanza-create; pgbackrest --stanza=main backup")

    def check(self, lab):
        """Debian's pgBackRest does not know the new version."""
        if lab.sql(lab.primary(), "SHOW server_version")[0][0].startswith(MAJOR):
            archive_a_segment(lab)


def archive_a_segment(lab):
    primary = lab.primary()
    lab.sql(primary, "SELECT pg_logical_emit_message(true, 'test', '')")
    [[segment]] = lab.sql(primary, "SELECT pg_walfile_name(pg_switch_wal())")
    query = "SELECT 1 FROM pg_stat_archiver WHERE last_archived_wal >= %s"
    lab.wait_for(lambda: lab.sql(primary, query, segment), f"{segment} in the archive")
