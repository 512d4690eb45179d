"""The releases, what was recorded of them, and the steps of an upgrade."""

import dataclasses
import json
import pathlib
import re
import subprocess
from typing import Any

import pytest

from lab import BUILD, PATIENCE, ROOT, AlwaysBareLab, Lab, clean_environment

FOLDER = ROOT / "tests/releases"

# A daemon has half of ttl to come back, on a machine that others use as well.
DCS = {"ttl": 8}

# The recordings have the certificate that follows from this key. Only labs trust it.
AUTHORITY_SECRET = (
    "MHgCAQEEIQDIsB3A2HhFkblSbgbXNdMM7qfnfrMZw9kcGkFFUw6u8aAKBggqhkjOPQMBB6FEA0IABDzx6qdlE6/6"
    "RWVfimNTR6y2jB8YvVU2bSOLec7TYsAmv7zWAFBISpvOLDV0esYaJ51Tigp9w+91R8GkWBWN5cc="
)


@dataclasses.dataclass(frozen=True)
class Release:
    revision: str

    def __str__(self) -> str:
        return self.revision

    @property
    def folder(self) -> pathlib.Path:
        return FOLDER / self.revision

    def recorded(self, name: str) -> Any:
        return json.loads((self.folder / f"{name}.json").read_text())

    def is_since(self, revision: str) -> bool:
        return RELEASES.index(self) >= RELEASES.index(Release(revision))

    def programs(self) -> pathlib.Path:
        """Their folder. The first call builds them."""
        return self._build().parent

    def source(self) -> pathlib.Path:
        return self.programs().parents[1]

    def package(self) -> pathlib.Path:
        [path] = self._build("--package").glob("pgbaton_*.deb")
        return path

    def lab(self, dcs: dict[str, Any] | None = None, **options: Any) -> Lab:
        """One whose nodes run this release when they are started."""
        daemon = (str(self.programs() / "pgbaton"),)
        return AlwaysBareLab(daemon=daemon, dcs=DCS | (dcs or {}), **options)

    def _build(self, *options: str) -> pathlib.Path:
        command = [str(ROOT / "tests/build-old.sh"), *options, self.revision]
        built = subprocess.run(command, capture_output=True, text=True)
        assert built.returncode == 0, built.stderr
        if not built.stdout:
            pytest.skip(built.stderr)
        return pathlib.Path(built.stdout.strip())


RELEASES = [Release(revision) for revision in (FOLDER / "list.txt").read_text().split()]
NEWEST = RELEASES[-1]
# These have TLS, backups, restores, tuning, findings and on_event.
WITH_BACKUPS = [release for release in RELEASES if release.is_since("dccefd6d")]
# The first one with `setup --from-server`, notes in its backups, and journals that name their step.
FIRST_WITH_SOURCES = "63fb905d"
WITH_SOURCES = [release for release in RELEASES if release.is_since(FIRST_WITH_SOURCES)]
# The first one with `pgbouncer enable`, `secrets rotate`, `settings set` and `backup test`.
FIRST_WITH_CHORES = "3e6ab38b"
WITH_CHORES = [release for release in RELEASES if release.is_since(FIRST_WITH_CHORES)]


def cluster_level(source: pathlib.Path) -> int:
    [path] = (source / "ha").rglob("cluster.h")
    [level] = re.findall(r"#define CLUSTER_LEVEL +(\d+)", path.read_text())
    return int(level)


def rotating_but_newest(releases: list[Release]) -> list[Any]:
    """Parameters of a test. Each older release is a rotating part, because it needs a build."""
    return [pytest.param(each, marks=() if each == NEWEST else pytest.mark.rotates(str(each)))
            for each in releases]


def run(
    lab: Lab, *command: Any, environment: dict[str, str] | None = None, where: str = "client"
) -> subprocess.CompletedProcess[str]:
    """A program on a host of the lab, where it can reach nothing else."""
    with lab.net.inside(where):
        return subprocess.run(
            [str(word) for word in command],
            cwd=lab.dir,
            env=clean_environment() | (environment or {}),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE,
        )


def install(lab: Lab, name: str) -> None:
    """The next start of the node runs this build. Like the package, it checks the settings."""
    node = lab.nodes[name]
    checked = run(lab, BUILD / "pgbaton", "--validate-config", node.settings_file)
    assert checked.returncode == 0, checked.stdout + checked.stderr
    node.command = (str(BUILD / "pgbaton"),)


def replace_daemon(lab: Lab, name: str) -> None:
    """PostgreSQL runs on, and nobody else becomes primary."""
    node = lab.nodes[name]
    epoch, postmaster = lab.epoch(), node.postmaster()
    lab.kill_daemon(name)
    lab.start(name)
    lab.wait_for(lambda: not node.is_running() or lab.is_healthy(), f"{name} to come back")
    assert node.is_running()
    assert (lab.epoch(), node.postmaster()) == (epoch, postmaster)


def upgrade(lab: Lab, name: str) -> None:
    """As the manual says."""
    install(lab, name)
    replace_daemon(lab, name)


def primary_last(lab: Lab) -> list[str]:
    primary = lab.wait_for_primary()
    return sorted(lab.nodes, key=lambda name: name == primary)


def upgrade_stopped(lab: Lab) -> None:
    """All nodes stop, and start with this build. A release before the last one has no other way."""
    for name in primary_last(lab):
        lab.stop_daemon(name)
        install(lab, name)
    lab.start()
    lab.wait_until_healthy()
    lab.wait_for(lambda: lab.voters() == set(lab.nodes), "a vote for every node")


def switch(lab: Lab, candidate: str) -> None:
    body = {"leader": lab.wait_for_primary(), "candidate": candidate}
    status, text = lab.rest(body["leader"], "/switchover", "POST", body)
    assert status == 200, text
    lab.wait_until_healthy()
    assert lab.primary() == candidate
