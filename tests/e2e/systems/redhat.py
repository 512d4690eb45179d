"""Rocky Linux 9 with Red Hat's own PostgreSQL in /usr/bin, and PgBouncer and pgBackRest of EPEL.

Each part names its sources, as repository, path and commit.
"""

import repack
import rocky
from repack import File, Rpm, folder

MAJOR = rocky.Rocky.debian.postgres

# openela-main/postgresql, SPECS/postgresql.spec, dc1ec233a966. That is version 15, so we leave out
# the programs that came later. pg_config is in a package for developers.
PLACES = {"bin": "/usr/bin", "lib": "/usr/lib64/pgsql", "share": "/usr/share/pgsql"}
SPLIT = {
    "": "bin/(clusterdb|createdb|createuser|dropdb|dropuser|pg_dump|pg_dumpall|pg_isready"
        "|pg_restore|pg_upgrade|psql|reindexdb|vacuumdb)",
    "-server": "bin/(initdb|pg_basebackup|pg_checksums|pg_controldata|pg_ctl|pg_receivewal"
               "|pg_recvlogical|pg_resetwal|pg_rewind|pg_verifybackup|postgres)"
               "|lib/(.*_and_.*|dict_snowball|euc2004_sjis2004|libpqwalreceiver|pg_prewarm"
               r"|pgoutput|plpgsql)\.so"
               "|share/(extension/plpgsql.*|timezonesets/.*|tsearch_data/.*|[^/]*)",
    "-contrib": "bin/(oid2name|pg_amcheck|pg_archivecleanup|pg_test_fsync|pg_test_timing"
                "|pg_waldump|pgbench|vacuumlo)|lib/.*|share/.*",
}
# ciq-rocky-lts/postgresql, SOURCES/postgresql-logging.patch, 8aab7241834a. We have no source for
# postgresql-var-run-socket.patch, and take the folders of the sockets from PGDG's.
SAMPLE = {
    "logging_collector": "on", "log_filename": "'postgresql-%a.log'", "log_rotation_age": "1d",
    "log_rotation_size": "0", "log_truncate_on_rotation": "on",
    "unix_socket_directories": "'/var/run/postgresql, /tmp'",
}
# This module and the package epel-release are empty. They only let dnf take the manual's lines.
MODULE = """document: modulemd
version: 2
data:
  name: postgresql
  stream: "16"
  version: 1
  context: rhel9
  arch: noarch
  summary: An imitation
  description: An imitation
  license: {module: [PostgreSQL]}
"""


def postgresql(postgres, minor):
    version, release, home = f"{MAJOR}.{minor}", "1.el9", rocky.Rocky.home
    files, client = postgres.split(minor, SPLIT), f"Requires: postgresql = {version}-{release}"
    files["-server"] |= {
        # The spec names these three files, but we have no source for what they hold today. So they
        # are like PGDG's, with the paths of the spec.
        "/usr/lib/systemd/system/postgresql.service": rocky.unit_file(
            "Type=notify", "User=postgres", "Group=postgres", f"Environment=PGDATA={home}/data",
            "ExecStart=/usr/bin/postgres -D ${PGDATA}", "ExecReload=/bin/kill -HUP $MAINPID",
            "KillMode=mixed", "KillSignal=SIGINT", "TimeoutStartSec=0"),
        "/usr/lib/tmpfiles.d/postgresql.conf": File("d /run/postgresql 0755 postgres postgres -\n"),
        f"{home}/.bash_profile": File(f"export PGDATA={home}/data\n", 0o644, "postgres", True),
        "/run/postgresql": folder(0o755, "postgres"),
    } | {home + below: folder(0o700, "postgres") for below in ("", "/data", "/backups")}
    return [
        Rpm("postgresql", version, release, files=files[""]),
        Rpm("postgresql-server", version, release, client,
            rocky.service_scripts("postgresql.service", rocky.ADD_POSTGRES), files["-server"]),
        Rpm("postgresql-contrib", version, release, client, files=files["-contrib"]),
    ]


def appstream(debian):
    postgres = repack.Postgres(debian, MAJOR, PLACES, SAMPLE)
    older, newer = (postgresql(postgres, minor) for minor in postgres.minors())
    return [*older, Rpm("epel-release", "9", "1.el9")], newer, MODULE


def pgbouncer(debian, release):
    """Fedora's package, from which EPEL's is built.

    major/fedora-rpm-specs, pgbouncer.spec, 4e1c6b2af363. The only source for its unit is an older
    copy: kb2000/pgbouncer, pgbouncer.service, f63ad4df39fa.
    """
    version, files = repack.unpack(debian, "pgbouncer")
    add_user = ("getent passwd pgbouncer >/dev/null || useradd --system --user-group "
                "--no-create-home --home-dir / --shell /sbin/nologin pgbouncer")
    users = files["/usr/share/doc/pgbouncer/examples/userlist.txt"].content
    scripts = rocky.service_scripts("pgbouncer.service", add_user)
    return Rpm("pgbouncer", version, f"{release}.el9", "", scripts, {
        "/usr/bin/pgbouncer": files["/usr/sbin/pgbouncer"],
        "/etc/pgbouncer": folder(0o755),
        "/etc/pgbouncer/pgbouncer.ini": File(rocky.pgbouncer_ini(files), 0o600, "pgbouncer", True),
        "/etc/pgbouncer/userlist.txt": File(users, 0o600, "pgbouncer", True),
        "/var/log/pgbouncer": folder(0o700, "pgbouncer"),
        "/run/pgbouncer": folder(0o755, "pgbouncer"),
        "/usr/lib/tmpfiles.d/pgbouncer.conf": File("d /run/pgbouncer 0755 pgbouncer pgbouncer -\n"),
        "/usr/lib/systemd/system/pgbouncer.service": rocky.unit_file(
            "Type=notify", "RemainAfterExit=yes", "User=pgbouncer", "Group=pgbouncer",
            "Environment=BOUNCERCONF=/etc/pgbouncer/pgbouncer.ini",
            "ExecStart=/usr/bin/pgbouncer -q ${BOUNCERCONF}",
            "ExecReload=/usr/bin/pgbouncer -R -q ${BOUNCERCONF}", "TimeoutSec=300"),
    })


def epel(debian):
    """We have no source for EPEL's pgBackRest, so it has the files of PGDG's."""
    return [pgbouncer(debian, 1), rocky.pgbackrest(debian, "1.el9")], [pgbouncer(debian, 2)]


SYSTEM = rocky.Rocky("redhat", PLACES["bin"], ["postgresql-server", "postgresql-contrib"],
                     "RHEL and its rebuilds with their own PostgreSQL",
                     {"appstream": appstream, "epel": epel})
