"""The package of this system. It is built, judged and unpacked, and never installed."""

import os
import pathlib
import re
import shutil
from typing import Optional

from commands import Failure
from scratch import Scratch

PROGRAMS = ("pgbaton", "pgbaton-guard", "pgbatonctl")
BUILD_SECONDS = 3 * 3600


class Package:
    def __init__(self, scratch: Scratch, installer: str) -> None:
        self.scratch, self.installer = scratch, installer
        self.file: Optional[pathlib.Path] = None
        self.programs = scratch.path / "unpacked/usr/bin"

    def take(self, file: pathlib.Path) -> str:
        if file.suffix not in (".deb", ".rpm") or not file.is_file():
            raise Failure(f"PACKAGE must be an existing .deb or .rpm file, and {file} is not")
        self.file = self.scratch.path / file.name
        shutil.copyfile(file, self.file)
        return f"{file.name}, which was not built here"

    def build(self) -> str:
        """It leaves half of the processors to whatever runs here."""
        if self.installer not in ("apt", "dnf"):
            raise Failure("this machine runs neither a Debian nor a RHEL derivative, so there is "
                          "no package for it. Try `make demo DEPS=skip BIN_DIR=DIRECTORY`")
        script, made = (("debian/build.sh", "build/deb/pgbaton_*.deb") if self.installer == "apt"
                        else ("rpm/build.sh", "build/rpm/pgbaton-[0-9]*.rpm"))
        processors = sorted(os.sched_getaffinity(0))
        half = ",".join(map(str, processors[len(processors) // 2:]))
        try:
            self.scratch.own.run("nice", "taskset", "--cpu-list", half,
                                 self.scratch.source / script, seconds=BUILD_SECONDS)
        finally:
            # A package of which only lintian complains can still be tried.
            self.file = next(self.scratch.source.glob(made), None)
        if self.file is None:
            raise Failure(f"{script} did not create {made}")
        return self.file.name

    def ask_installer(self) -> str:
        """Neither question changes anything or needs the network, which one to dnf would."""
        assert self.file
        if self.file.suffix == ".rpm":
            self.scratch.own.run("rpm", "--upgrade", "--test", "--replacepkgs", "--oldpackage",
                                 self.file)
            return "rpm could install it"
        said = self.scratch.guest.run("apt-get", "install", "--simulate", "--no-remove",
                                      "--reinstall", "--allow-downgrades", self.file)
        names = re.findall(r"^Inst (\S+)", said, re.MULTILINE)
        if "pgbaton" not in names:
            raise Failure("apt would not install it", said)
        return f"apt would install {' '.join(names)}"

    def unpack(self) -> str:
        assert self.file
        folder = self.programs.parents[1]
        folder.mkdir()
        if self.file.suffix == ".deb":
            self.scratch.own.run("dpkg-deb", "--extract", self.file, folder)
        else:
            self.scratch.own.run(
                "sh", "-ec", 'rpm2cpio "$1" >files.cpio; cd "$2"; cpio -idm --quiet <../files.cpio',
                "unpack", self.file, folder)
        self.scratch.own.run("chmod", "-R", "a+rX", folder)
        said = [self.scratch.guest.run(self.programs / name, "--version") for name in PROGRAMS]
        versions = {text.split()[-1] for text in said}
        if len(versions) != 1:
            raise Failure("the programs have different versions", "\n".join(said))
        return f"all three programs start, and have the version {versions.pop()}"
