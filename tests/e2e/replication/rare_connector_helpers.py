"""A connector that runs now and then. Like Debezium, it creates its slot if that is missing."""

import re
import subprocess

from lab import PATIENCE, POSTGRES_PROGRAMS, dsn


def run_connector(lab, name, slot, programs=POSTGRES_PROGRAMS):
    """Reads from this node up to the present. Returns the new ids of `changes`, or None for an
    error. The primary writes WAL meanwhile, which a new slot on a replica waits for.
    """
    [(end, is_modern)] = lab.sql(None, "SELECT pg_current_wal_lsn(),"
                                       " current_setting('server_version_num') >= '16'")
    out = lab.dir / f"{slot}.changes"
    out.unlink(missing_ok=True)
    command = [programs / "pg_recvlogical", "--create-slot", "--if-not-exists", "--start",
               "--no-loop", "-S", slot, "--endpos", end, "-f", out,
               "-d", dsn(lab.nodes[name].address)]
    write = "SELECT pg_current_xact_id()" + (", pg_log_standby_snapshot()" if is_modern else "")
    with lab.net.popen("client", list(map(str, command)), stdin=subprocess.DEVNULL,
                       stderr=subprocess.PIPE, text=True) as process:
        try:
            lab.wait_for(lambda: lab.sql(None, write) and process.poll() is not None,
                         "the end of the connector")
        finally:
            process.kill()
        said = process.communicate(timeout=PATIENCE)[1]
    if process.returncode != 0:
        assert "replication slot" in said, said
        return None
    changes = out.read_text() if out.exists() else ""
    return list(map(int, re.findall(r"public\.changes: INSERT: id\[integer\]:(\d+)", changes)))


def slot_kinds(lab, name):
    """Without the slots of the members."""
    query = "SELECT slot_name, slot_type FROM pg_replication_slots WHERE slot_name !~ '^n[0-9]$'"
    rows = lab.try_sql(name, query)
    return None if rows is None else dict(rows)


def subjects(lab, name, code):
    findings = lab.rest(name, "/cluster")[1]["findings"]
    return sorted(one["subject"] for one in findings if one["code"] == code)
