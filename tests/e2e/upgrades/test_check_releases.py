"""`check` of this version and of 0.3.0 judge alike, whichever version the daemons have."""

import json

import pytest

import lab as lab_module
from lab import BUILD, AlwaysBareLab
from release import Release

MEANT = {"database_closed", "password_expired"}


@pytest.mark.long
@pytest.mark.parametrize("has_old_daemons", [True, False])
def test_only_what_may_be_meant_has_become_a_note(
        has_old_daemons: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    old = Release("fcc3b0b5").programs()
    with AlwaysBareLab(daemon=(str((old if has_old_daemons else BUILD) / "pgbaton"),),
                       dcs={"synchronous_mode_strict": True}) as lab:
        lab.start()
        lab.wait_until_healthy()
        lab.patch_config({"synchronous_mode": None})  # Only then is the strict mode a mistake.
        primary, replica = lab.primary(), lab.replicas()[0]
        lab.sql(primary, "CREATE DATABASE shop CONNECTION LIMIT 0")
        lab.sql(primary, "CREATE ROLE gone LOGIN PASSWORD 'x' VALID UNTIL '2001-01-01'")
        lab.sql(replica, "SELECT pg_wal_replay_pause()")

        def agree() -> bool:
            lines = {}
            for programs in (old, BUILD):
                monkeypatch.setattr(lab_module, "BUILD", programs)
                rows = json.loads(lab.ctl("check", "-f", "json", on=primary, check=False).stdout)
                lines[programs] = {(row["State"], row["Check"], row.get("Member"))
                                   for row in rows if row["State"] != "ok"}
            return (MEANT <= {row.get("Code") for row in rows}
                    and ("warning", "member", replica) in lines[BUILD]
                    and lines[old] ^ lines[BUILD] == {("warning", "database", primary)})

        lab.wait_for(agree, "the same lines")
