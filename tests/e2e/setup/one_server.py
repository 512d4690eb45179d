"""A PostgreSQL as people have it on Debian, and what the tests of setup's sources do with it."""

import contextlib
import shutil
import subprocess
from collections.abc import Iterator

import manual
import net
import shipped
from empty_machine import Machine, empty_machines, members, read_code
from host import OWN_MAJOR, OWN_POSTGRES, PATIENCE
from waiting import wait_for

DATA = f"/var/lib/postgresql/{OWN_MAJOR}/main"
ETC = f"/etc/postgresql/{OWN_MAJOR}/main"
AS_POSTGRES = ("setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups",
               "env", "-C", "/", "HOME=/var/lib/postgresql")
PSQL = (f"{OWN_POSTGRES}/bin/psql", "-XAtq", "-v", "ON_ERROR_STOP=1")
CERTIFICATE = "/etc/ssl/certs/ssl-cert-snakeoil.pem"
KEY = "/etc/ssl/private/ssl-cert-snakeoil.key"

CONFIGURE = f"""
cat >{ETC}/conf.d/shop.conf <<END
shared_preload_libraries = 'pg_stat_statements'
max_connections = 130
work_mem = 7MB
password_encryption = md5
log_statement = ddl
log_file_mode = 0640
shop.greeting = 'it''s # on'
ssl = on
ssl_cert_file = '{CERTIFICATE}'
ssl_key_file = '{KEY}'
END
echo "listen_addresses = '*'" >>{ETC}/postgresql.conf
echo 'host shop app samenet md5  # The web servers.' >>{ETC}/pg_hba.conf
sed -i '1i local shop app peer map=jobs' {ETC}/pg_hba.conf
echo 'jobs root app' >>{ETC}/pg_ident.conf
install -d -o postgres /var/lib/fast
pg_ctlcluster {OWN_MAJOR} main start
"""

FILL = r"""
ALTER SYSTEM SET work_mem = '9MB';
SELECT pg_reload_conf();
CREATE ROLE app LOGIN PASSWORD 'old';
CREATE TABLESPACE fast LOCATION '/var/lib/fast';
CREATE DATABASE shop OWNER app;
SELECT pg_create_physical_replication_slot('barman', true);
\c shop
CREATE EXTENSION hstore;
CREATE TABLE goods TABLESPACE fast AS SELECT i, hstore('n', i::text) FROM generate_series(1, 999) i;
CREATE UNLOGGED TABLE carts AS SELECT 7 AS id;
SET ROLE app;
CREATE TABLE orders (id serial);
"""

CONTENT = """
SELECT * FROM goods ORDER BY i;
SELECT rolname, rolpassword FROM pg_authid WHERE rolname !~ '^pgbaton' ORDER BY 1;
"""

WRITER = """
import select, sys, psycopg2
cursor = None
while not select.select([sys.stdin], [], [], 0.05)[0]:
    try:
        cursor = cursor or psycopg2.connect(sys.argv[1]).cursor()
        cursor.execute("INSERT INTO orders DEFAULT VALUES RETURNING id")
        cursor.connection.commit()
        print(cursor.fetchone()[0], flush=True)
    except psycopg2.Error:
        if cursor:
            print("broken", flush=True)
        cursor = None
"""


def succeed(machine: Machine, line: str, stdin: str = "") -> str:
    status, said = machine.run("sh", "-ec", line, stdin=stdin)
    assert status == 0, f"{machine.name}: {line}: {said}"
    return said


def refuse(machine: Machine, line: str, stdin: str = "") -> str:
    status, said = machine.run("sh", "-ec", line, stdin=stdin)
    assert status == 1, f"{machine.name}: {line}: {said}"
    return said


def sql(machine: Machine, text: str, database: str = "shop") -> str:
    return succeed(machine, " ".join((*AS_POSTGRES, *PSQL, f"'{database}'")), text).strip()


def parameters(machine: Machine) -> dict[str, str]:
    rows = sql(machine, """SELECT name, setting FROM pg_settings;
                           SELECT 'greeting', current_setting('shop.greeting')""").splitlines()
    return dict(row.split("|", 1) for row in rows)


def differences(before: dict[str, str], machine: Machine) -> set[str]:
    return {name for name, _ in before.items() ^ parameters(machine).items()}


def line_of(page: str, part: str) -> str:
    """The last such command of a page. The second site has the addresses from 4 on."""
    line = [line for line in manual.lines(manual.page(page)) if part in line][-1]
    for theirs, ours in (("10.1.0.", ""), ("10.2.0.50", "51"), ("10.2.0.1", "4"),
                         ("10.2.0.2", "5"), ("10.2.0.3", "6")):
        line = line.replace(theirs, net.SUBNET + ours)
    return manual.here(line)


@contextlib.contextmanager
def machines(*names: str) -> Iterator[list[Machine]]:
    with empty_machines(names) as made:
        for machine in made.values():
            shipped.prepare_machine(machine)
        yield list(made.values())


def install_postgresql(machine: Machine) -> None:
    """What Debian's packages leave, with a server that does not run."""
    shutil.copytree("/etc/postgresql-common", machine.root / "etc/postgresql-common")
    succeed(machine, f"pg_createcluster --locale C.UTF-8 {OWN_MAJOR} main -- --no-sync")


def make_certificate(machine: Machine) -> None:
    succeed(machine, "mkdir -p /etc/ssl/certs /etc/ssl/private; openssl req -x509 -config /dev/null"
            " -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=db"
            f" -keyout {KEY} -out {CERTIFICATE}; chown postgres {KEY}")


def make_shop(machine: Machine) -> None:
    make_certificate(machine)
    succeed(machine, CONFIGURE)
    sql(machine, FILL, "postgres")


def begin(machine: Machine, line: str, typed: str = "") -> tuple[subprocess.Popen, str]:
    """Runs a command until it shows its code."""
    process = machine.popen(*line.split())
    process.stdin.write(typed)
    process.stdin.flush()
    return process, f"{read_code(process)}\n"


def finish(process: subprocess.Popen) -> str:
    said = process.communicate(timeout=PATIENCE)[0]
    assert process.returncode == 0, said
    return said


def wait_for_role(machines_left: list[Machine], role: str) -> Machine:
    """The machine that has this role, as soon as all others stream."""
    def find() -> Machine | None:
        rows = members(machines_left[0])
        leaders = [each for each in machines_left if rows.get(each.name, {}).get("Role") == role]
        is_well = all(rows.get(each.name, {}).get("State") == (
            "running" if each in leaders and role == "Leader" else "streaming")
            for each in machines_left)
        return leaders[0] if leaders and is_well else None

    return wait_for(find, role)


@contextlib.contextmanager
def writing(network: net.Net, target: str) -> Iterator[list[str]]:
    """Afterwards the list has each acknowledged id, and "broken" for each lost session."""
    dsn = f"{target} dbname=shop user=app password=old connect_timeout=2 tcp_user_timeout=5000"
    with network.popen("client", ["/usr/bin/python3", "-c", WRITER, dsn], text=True,
                       stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        written = []
        yield written
        written += finish(process).split()


def wait_for_an_order(machine: Machine) -> None:
    before = orders(machine)
    wait_for(lambda: orders(machine) - before, "new order")


def orders(machine: Machine, database: str = "shop") -> set[str]:
    return set(sql(machine, "SELECT id FROM orders", database).split())


def wait_for_a_backup(machine: Machine) -> None:
    wait_for(lambda: "full backup:" in machine.run("pgbatonctl", "pgbackrest", "info")[1], "backup")


def check_a_restore(primary: Machine) -> None:
    wait_for_a_backup(primary)
    before = sql(primary, CONTENT), orders(primary)
    moment = sql(primary, "SELECT clock_timestamp() FROM pg_sleep(1.1)")  # Backups tell seconds.
    sql(primary, "DROP TABLE orders")
    succeed(primary, f"pgbatonctl restore --to '{moment}' --into /var/lib/postgresql/copy")
    copy = "host=/var/lib/postgresql/copy port=15432 dbname=shop"
    assert (sql(primary, CONTENT, copy), orders(primary, copy)) == before
