"""What a shipped cluster promises of its backups, and whether a restore keeps that."""

import shutil
import subprocess
import time
from typing import Any

from lab import POSTGRES_PROGRAMS, Lab
from repository import AS_POSTGRES, archive_a_segment


def promise(lab: Lab) -> dict[str, Any]:
    return dict(lab.rest(lab.wait_for_primary(), "/cluster")[1].get("backup", {}))


def warnings(lab: Lab) -> dict[str, str]:
    told = lab.rest(lab.wait_for_primary(), "/cluster")[1]["findings"]
    return {
        one["code"]: str(one)
        for one in told
        if one["code"].startswith(("backup_", "archive_")) and one["level"] == "warning"
    }


def look(lab: Lab) -> None:
    """Spares the ten minutes until the daemon looks by itself."""
    lab.ctl("reload", "demo", "--force")


def wait_for_warning(lab: Lab, code: str) -> str:
    return str(lab.wait_for(lambda: warnings(lab).get(code), code))


def wait_for_calm(lab: Lab) -> None:
    lab.wait_for(lambda: not warnings(lab) and not promise(lab)["running"], "no warning")


def wait_for_windows(lab: Lab, count: int) -> list[dict[str, Any]]:
    """The last one is open."""

    def windows() -> list[dict[str, Any]]:
        found = promise(lab).get("windows", [])
        return found if len(found) == count and found[-1]["open"] else []

    return list(lab.wait_for(windows, f"{count} windows"))


def commit(lab: Lab, number: int) -> str:
    """Writes this row in a second and in a segment of its own, and returns that segment."""
    second = int(time.time())
    lab.wait_for(lambda: time.time() > second + 1, "the next second")
    lab.sql(None, f"CREATE TABLE IF NOT EXISTS marks (n int); INSERT INTO marks VALUES ({number})")
    return str(archive_a_segment(lab, lab.repository))


def restore(lab: Lab, moment: str, query: str = "SELECT max(n) FROM marks") -> str:
    """What a copy of that moment answers."""
    name = lab.wait_for_primary()
    copy = lab.nodes[name].home / "copy"
    lab.ctl("restore", "--to", moment, "--into", str(copy), "--port", "15432", on=name)
    psql = [POSTGRES_PROGRAMS / "psql", "-XAt", "-h", copy, "-p", "15432", "-c", query]
    said = subprocess.check_output([*AS_POSTGRES, *psql], text=True, cwd="/")
    lab.run_program(name, "pg_ctl", "-D", copy, "-m", "immediate", "stop")
    shutil.rmtree(copy)
    return said.strip()
