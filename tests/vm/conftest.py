"""What the tests of `make vm` share."""

import pathlib
import re
import shutil
import subprocess

import pytest

KERNEL = pathlib.Path(__file__).parents[2] / "build/vm-kernel"


@pytest.fixture(name="kernel", scope="session")
def get_kernel():
    """The image in the files of Debian's package, which is downloaded once."""
    def run(*command, **options):
        return subprocess.run(
            command, check=True, capture_output=True, timeout=600, **options).stdout

    if not KERNEL.exists():
        depends = run("apt-cache", "depends", "linux-image-cloud-amd64", text=True)
        new = KERNEL.with_suffix(".new")
        shutil.rmtree(new, ignore_errors=True)
        new.mkdir(parents=True)
        run("apt-get", "-o", "APT::Sandbox::User=root", "download",
            re.search(r"Depends: (\S+)", depends)[1], cwd=new)
        run("dpkg-deb", "-x", next(new.glob("*.deb")), new)
        new.rename(KERNEL)
    return next(KERNEL.glob("boot/vmlinuz-*"))
