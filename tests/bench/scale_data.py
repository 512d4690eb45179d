"""The data directories of scale.py. Each is built once, and kept for later runs."""

import contextlib
import dataclasses
import pathlib
import shutil
import subprocess

import psycopg2

import lab

DATABASE = "shop"  # It has all the tables, which is the worst case for a query of the catalog.
TABLES_PER_COMMIT = 500  # Each table takes a lock until then.


@dataclasses.dataclass(frozen=True)
class Size:
    databases: int
    tables: int
    sessions: int
    slots: int


def database_names(size: Size) -> list[str]:
    return [DATABASE, *(f"tenant{number}" for number in range(1, size.databases))]


def as_postgres(folder: pathlib.Path, program: str, *words: str) -> None:
    subprocess.run([lab.POSTGRES_PROGRAMS / program, *words], check=True, cwd=folder,
                   user="postgres", group="postgres", env=lab.environment_of_postgres(),
                   stdout=subprocess.DEVNULL)


def fill(folder: pathlib.Path, size: Size) -> None:
    def run(database: str, statements: list[str]) -> None:
        with contextlib.closing(
                psycopg2.connect(host=str(folder), user=lab.USER, dbname=database)) as session:
            session.autocommit = True
            for statement in statements:
                session.cursor().execute(statement)

    run("postgres", [
        f"ALTER ROLE {lab.USER} PASSWORD '{lab.PASSWORD}'",
        "CREATE ROLE replicator LOGIN REPLICATION PASSWORD 'lab-replication'",
        *(f"CREATE DATABASE {name} STRATEGY FILE_COPY" for name in database_names(size))])
    run(DATABASE, [
        *(";".join(f"CREATE TABLE t{number} (id int)"
                   for number in range(first, min(first + TABLES_PER_COMMIT, size.tables)))
          for first in range(0, size.tables, TABLES_PER_COMMIT)),
        "VACUUM (ANALYZE, FREEZE) pg_class, pg_attribute, pg_type, pg_depend"])


def build(store: pathlib.Path, size: Size) -> pathlib.Path:
    """Returns a folder that has `data`, of a server that was shut down."""
    name = f"{lab.POSTGRES_PROGRAMS.parent.name}-{size.databases}-{size.tables}"
    done, folder = store / name, store / f"{name}.new"
    if done.exists():
        return done
    print(f"building {done}", flush=True)
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    lab.own_by_postgres(folder)
    as_postgres(folder, "initdb", "-D", "data", "--no-sync", "--data-checksums", "-E", "UTF8",
                "--locale=C.UTF-8", "--auth-local=trust", "--auth-host=scram-sha-256")
    as_postgres(folder, "pg_ctl", "-D", "data", "-l", "build.log", "-o",
                f"-k {folder} -h '' -c fsync=off -c autovacuum=off -c max_wal_size=128MB", "start")
    try:
        fill(folder, size)
    finally:
        as_postgres(folder, "pg_ctl", "-D", "data", "-t", "600", "stop")
    return folder.rename(done)
