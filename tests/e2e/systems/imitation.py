"""Three servers of a system that we imitate; see `make e2e-systems` and docs/dev/lab.md.

SYSTEM chooses the systems. PACKAGE names packages that are built already, an rpm, a deb or both.
"""

import contextlib
import importlib
import os
import pathlib
import shutil

from debian_site import NAMES, Servers, at_once, say
from host import ROOT
from whole_machine import BOOT_ID

SYSTEMS = ("pgdg", "redhat", "ubuntu22")
CHOSEN = os.environ.get("SYSTEM", "").split() or SYSTEMS
PORTS = (2222, 2223, 5432, 8008)  # Those that the quick start names.
PACKAGES = {path.suffix: path for path in map(pathlib.Path, os.environ.get("PACKAGE", "").split())}


class Imitation(Servers):
    def __init__(self, system):
        super().__init__(system.debian, system.root())
        self.system = system
        self.package = None  # Our package, on this machine.
        units = self.folder / "boot-id/etc/systemd/system"
        (units / "multi-user.target.wants").mkdir(parents=True)
        (units / "boot-id.service").write_text(BOOT_ID)
        (units / "multi-user.target.wants/boot-id.service").symlink_to("../boot-id.service")
        self.root = f"{self.folder}/boot-id:{self.root}"

    def psql(self):
        return f"{self.system.programs}/psql"

    def find_package(self):
        """Systems with the same kind of package share one build."""
        suffix = self.system.package_suffix
        if suffix not in PACKAGES:
            say(f"the package for {self.system.name} is being built")
            built = self.system.build_package(self.folder / "builder")
            PACKAGES[suffix] = pathlib.Path(shutil.copy(built, results()))
        self.package = PACKAGES[suffix].resolve()

    def install_pgbaton(self):
        """The first step of the quick start, on each machine. The firewall stays closed."""
        def install_on(name):
            shutil.copy(self.package, self.path(name, "/srv"))
            self.system.install_pgbaton(self.machines[name], f"/srv/{self.package.name}")
            self.type(name, "chown postgres: /srv/backup")

        at_once(install_on)

    def keep_the_journals(self):
        for name, machine in self.machines.items():
            logs = machine.run("journalctl", "--merge", ok=None) + machine.run(
                "find", self.system.home, "-path", "*/log/*.log", "-exec", "tail", "-vn+1", "{}",
                "+", ok=None)
            (results() / f"{self.system.name}-{name}.log").write_text(logs)
        say(f"the journals are in {results()}")


def results():
    folder = ROOT / "build/e2e-systems"
    folder.mkdir(parents=True, exist_ok=True)
    return folder


@contextlib.contextmanager
def servers(name):
    """An Imitation whose machines have booted. They have no PostgreSQL and no pgbaton yet."""
    assert name in SYSTEMS, f"SYSTEM is one of {', '.join(SYSTEMS)}, and not {name}"
    for suffix, path in PACKAGES.items():
        assert suffix in (".rpm", ".deb") and path.is_file(), f"PACKAGE names no package: {path}"
    with contextlib.closing(Imitation(importlib.import_module(name).SYSTEM)) as site:
        site.find_package()
        try:
            at_once(site.switch_on, NAMES)
            yield site
        finally:
            site.keep_the_journals()
