"""Rocky Linux 9 with the rpms of the PostgreSQL project, PGDG.

The sources are in the repository pgdg-packaging/pgdg-rpms, below rpm/redhat/main/. Each part names
its files and their commits. Red Hat's own server is on offer too, as on a real machine.
"""

import redhat
import repack
import rocky
from repack import File, Rpm, folder, lines

MAJOR = rocky.Rocky.debian.postgres
BASE = f"/usr/pgsql-{MAJOR}"

# non-common/postgresql-17/main/postgresql-17.spec, 25ed3a30a013
LINKED = ("clusterdb createdb createuser dropdb dropuser pg_basebackup pg_combinebackup "
          "pg_createsubscriber pg_dump pg_dumpall pg_restore pg_walsummary psql reindexdb "
          "vacuumdb").split()
SPLIT = {
    "": f"bin/({'|'.join(LINKED)}|pgbench|pg_config|pg_isready|pg_receivewal|pg_waldump)",
    "-libs": r"lib/libpqwalreceiver\.so",
    "-server": "bin/(initdb|pg_archivecleanup|pg_checksums|pg_controldata|pg_ctl|pg_resetwal"
               "|pg_rewind|pg_test_fsync|pg_test_timing|pg_upgrade|pg_verifybackup|postgres)"
               r"|lib/(dict_.*|.*_and_.*|euc2004_sjis2004|pgoutput|plpgsql)\.so"
               "|share/(extension/plpgsql.*|timezonesets/.*|tsearch_data/.*|[^/]*)",
    "-contrib": ".*",
}
# non-common/postgresql-18/main/: postgresql-18-conf.patch, 9449689d2c95, and
# postgresql-18-var-run-socket.patch, e09b27ef2792. We have no source for those of version 17. The
# real server has the folders of its sockets as a default, and not in the sample.
SAMPLE = {
    "log_destination": "'stderr'", "logging_collector": "on", "log_directory": "'log'",
    "log_filename": "'postgresql-%a.log'", "log_rotation_age": "1d", "log_rotation_size": "0",
    "log_truncate_on_rotation": "on", "log_line_prefix": "'%m [%p] '",
    "unix_socket_directories": "'/run/postgresql, /tmp'",
}


def postgresql(postgres, minor):
    name, version, release = f"postgresql{MAJOR}", f"{MAJOR}.{minor}", "1PGDG.rhel9"
    files, same = postgres.split(minor, SPLIT), f"= {version}-{release}"
    unit, home = f"postgresql-{MAJOR}.service", rocky.Rocky.home
    links = [f"alternatives --quiet --install /usr/bin/{program} pgsql-{program} "
             f"{BASE}/bin/{program} {MAJOR}00" for program in LINKED]
    files["-server"] |= {
        # non-common/postgresql-17/main/postgresql-17.service, 94df55a4c3e3
        f"/usr/lib/systemd/system/{unit}": rocky.unit_file(
            "Type=notify", "User=postgres", "Group=postgres",
            f"Environment=PGDATA={home}/{MAJOR}/data/",
            f"ExecStart={BASE}/bin/postgres -D ${{PGDATA}}", "ExecReload=/bin/kill -HUP $MAINPID",
            "KillMode=mixed", "KillSignal=SIGINT", "Restart=on-failure", "TimeoutStartSec=0"),
        # non-common/postgresql-18/main/postgresql-18-tmpfiles.d, 4b6077b8fab2
        f"/usr/lib/tmpfiles.d/postgresql-{MAJOR}.conf": File(lines(
            "d /run/postgresql 0755 postgres postgres -", f"d {home} 0700 postgres postgres -")),
        "/run/postgresql": folder(0o755, "postgres"),
        "/etc/sysconfig/pgsql": folder(0o755),
        f"{home}/.bash_profile": File(f"export PGDATA={home}/{MAJOR}/data\n", 0o700, "postgres"),
    } | {home + below: folder(0o700, "postgres")
         for below in ("", f"/{MAJOR}", f"/{MAJOR}/data", f"/{MAJOR}/backups")}
    return [
        Rpm(name, version, release,
            lines(f"Requires: {name}-libs {same}", f"Provides: postgresql >= {version}-{release}"),
            lines("%post", *links), files[""]),
        Rpm(f"{name}-libs", version, release, f"Provides: postgresql-libs = {MAJOR}", "",
            files["-libs"]),
        Rpm(f"{name}-server", version, release,
            lines(f"Requires: {name} {same}", "Provides: group(postgres) user(postgres)",
                  f"Provides: postgresql-server >= {version}-{release}"),
            rocky.service_scripts(unit, rocky.ADD_POSTGRES), files["-server"]),
        Rpm(f"{name}-contrib", version, release,
            lines(f"Requires: {name}-server {same}",
                  f"Provides: postgresql-contrib >= {version}-{release}"), "", files["-contrib"]),
    ]


def pgbouncer(debian, release):
    """common/pgbouncer/main/: pgbouncer.spec, ec52b3842229, and pgbouncer.service, 94df55a4c3e3."""
    version, files = repack.unpack(debian, "pgbouncer")
    add_user = ("getent passwd pgbouncer >/dev/null || "
                "useradd --system --user-group --create-home --shell /bin/bash pgbouncer")
    own_folders = lines("mkdir -p -m 700 /var/log/pgbouncer",
                        "chown -R pgbouncer: /var/log/pgbouncer /run/pgbouncer")
    scripts = rocky.service_scripts("pgbouncer.service", add_user, own_folders)
    return Rpm("pgbouncer", version, f"{release}PGDG.rhel9", "", scripts, {
        "/usr/bin/pgbouncer": files["/usr/sbin/pgbouncer"],
        "/etc/pgbouncer": folder(0o755),
        "/etc/pgbouncer/pgbouncer.ini": File(rocky.pgbouncer_ini(files), is_config=True),
        "/run/pgbouncer": folder(0o755, "pgbouncer"),
        "/usr/lib/tmpfiles.d/pgbouncer.conf": File("d /run/pgbouncer 0700 pgbouncer pgbouncer -\n"),
        "/usr/lib/systemd/system/pgbouncer.service": rocky.unit_file(
            "Type=notify", "User=pgbouncer", "Group=pgbouncer",
            "Environment=BOUNCERCONF=/etc/pgbouncer/pgbouncer.ini",
            "ExecStart=/usr/bin/pgbouncer ${BOUNCERCONF}", "ExecReload=/usr/bin/kill -HUP $MAINPID",
            "KillSignal=SIGINT", "Restart=on-failure", "RestartSec=5s", "TimeoutSec=300"),
    })


def rpms(debian):
    places = {part: f"{BASE}/{part}" for part in ("bin", "lib", "share")}
    postgres = repack.Postgres(debian, MAJOR, places, SAMPLE)
    older, newer = postgres.minors()
    pgbackrest = rocky.pgbackrest(debian, "1PGDG.rhel9", "Requires: postgresql-libs")
    return ([*postgresql(postgres, older), pgbouncer(debian, 43), pgbackrest],
            [*postgresql(postgres, newer), pgbouncer(debian, 44)])


SYSTEM = rocky.Rocky("pgdg", f"{BASE}/bin", [f"postgresql{MAJOR}-server"],
                     "RHEL and its rebuilds with PGDG's packages",
                     {"pgdg": rpms, "appstream": redhat.appstream})
