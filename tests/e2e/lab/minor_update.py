"""A minor update of PostgreSQL under running servers, without a second package.

The newer version is a copy with another number, in which one symbol of the WAL receiver has another
name. So an old server fails to load the new library, as it does after a real update.
"""

import re
import shutil
import struct
import subprocess

import pytest

from host import POSTGRES_PROGRAMS

SYMBOLS = b"WalReceiverFunctions", b"WalReceiverFunctiooR"  # Both have the same GNU hash.


def pg_config(option):
    return subprocess.check_output([POSTGRES_PROGRAMS / "pg_config", option], text=True).strip()


class Installation:
    """A copy of PostgreSQL below `root`."""

    def __init__(self, root):
        self.bin, self.lib, _ = (
            shutil.copytree(source, root / source[1:], dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns("bitcode", "man"))
            for source in map(pg_config, ("--bindir", "--pkglibdir", "--sharedir")))
        said = subprocess.check_output([self.bin / "postgres", "--version"], text=True)
        self.major, self.minor = map(int, re.search(r"(\d+)\.(\d+)", said).groups())
        self.symbols = SYMBOLS

    @property
    def number(self):
        return self.major * 10000 + self.minor

    def _marks(self):
        # server_version_num has its number as the default, the least and the greatest value.
        return (f"{self.major}.{self.minor}".encode(), struct.pack("i", self.number) * 3,
                self.symbols[0])

    def update(self):
        """Replaces each file by a rename, as dpkg does."""
        if self.minor == 9:
            pytest.skip("the next minor version has more digits, which do not fit into the files")
        before = self._marks()
        self.minor += 1
        self.symbols = self.symbols[::-1]
        for file in (self.lib / "libpqwalreceiver.so", *self.bin.iterdir()):
            content = file.read_bytes()
            for old, new in zip(before, self._marks()):
                content = content.replace(old, new)
            made = file.with_suffix(".new")
            made.write_bytes(content)
            made.chmod(0o755)
            made.rename(file)
