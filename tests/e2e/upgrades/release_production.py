"""A cluster with TLS, a repository of pgBackRest and on_event, of a release or of this build."""

import contextlib
import pathlib
from typing import Iterator

import repository as repositories
from lab import AlwaysBareLab, Lab, own_by_postgres
from release import AUTHORITY_SECRET, DCS


@contextlib.contextmanager
def production_lab(programs: pathlib.Path) -> Iterator[tuple[Lab, repositories.Repository]]:
    """No daemon runs yet, and backups are off. Each node appends its notices to `notices`."""
    repositories.skip_unless_it_knows_postgresql()
    dcs = DCS | {"synchronous_mode": "quorum"}
    with AlwaysBareLab(dcs=dcs, daemon=(str(programs / "pgbaton"),)) as lab:
        repositories.equip(lab)
        for node in lab.nodes.values():
            own_by_postgres(node.raft)  # PostgreSQL reads its key from there.
            node.change_settings({
                "tls": {"authority_secret": AUTHORITY_SECRET, "names": ["db.example.org"]},
                "on_event": f"cat >>{node.home}/notices",
                "on_event_delay": 1,
            })
        yield lab, repositories.Repository(lab.dir / "backup", "demo")
