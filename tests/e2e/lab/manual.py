"""The pages for users, for the tests that do what they say."""

import re
import shutil
import sys

import yaml

import net
from host import ROOT

sys.path.insert(0, str(ROOT / "docs/reference"))
import generate  # noqa: E402, F401

PAGES = [*sorted((ROOT / "docs").glob("*.md")), ROOT / "docs/reference/rest.md",
         ROOT / "CHANGELOG.md"]
ADDRESSES = yaml.safe_load((ROOT / "tests/releases/addresses.yaml").read_text())


def page(name):
    return (ROOT / f"docs/{name}.md").read_text()


def section(name, heading):
    return page(name).split(f"\n## {heading}\n")[1].split("\n## ")[0]


def missing_words(address, text):
    """What a release has sent its users to this page for, and the text lacks."""
    return [words for words in ADDRESSES[address] if words not in " ".join(text.split())]


def blocks(text, kind):
    return re.findall(rf"^```{kind}\n(.*?)^```", text, re.DOTALL | re.MULTILINE)


def lines(text):
    """The commands of its blocks for the shell."""
    return [line for block in blocks(text, "sh") for line in block.splitlines()]


def here(text):
    """With the addresses of the tests, and as root."""
    text = text.replace("(umask 077; sudo ", "(umask 077; ")
    return text.replace("10.0.0.", net.SUBNET).removeprefix("sudo ")


def without_machine_options(line):
    """The `setup` of the quick start, for machines that share /srv and the memory of this one.

    After shipped.prepare_machine() the whole line works.
    """
    return line.replace(" --backup /srv/backup --tune", "")


def make_certificate(machine, *more_addresses):
    """For its address, in the places that certificates.md names."""
    authority, folder = machine.root.parent / "ca", machine.root / "etc/pgbaton"
    new = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
           "-nodes")
    addresses = (machine.net.addresses[machine.name], *more_addresses)
    folder.mkdir(mode=0o700, exist_ok=True)  # As the package does.
    shutil.chown(folder, "postgres", "postgres")
    if not authority.with_suffix(".crt").exists():
        net.run(*new, "-subj", "/CN=ca", "-keyout", f"{authority}.key", "-out", f"{authority}.crt")
    net.run(*new, "-subj", f"/CN={machine.name}", "-CA", f"{authority}.crt",
            "-CAkey", f"{authority}.key", "-addext", "basicConstraints=CA:FALSE",
            "-addext", "subjectAltName=" + ",".join(f"IP:{address}" for address in addresses),
            "-keyout", f"{folder}/node.key", "-out", f"{folder}/node.crt")
    shutil.copy(f"{authority}.crt", folder)
    shutil.chown(folder / "node.key", "postgres")
