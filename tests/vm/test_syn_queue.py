"""The queue in which logins wait, with Debian's own kernel. `make vm` runs this.

That kernel loads the parts of nftables as modules, and has its native way into a queue. The kernel
below the other tests may have only that of iptables.
"""

import os
import pathlib
import re
import shutil
import subprocess

HERE = pathlib.Path(__file__).parent
BUILD = pathlib.Path(os.environ["PGBATON_BUILD"])
MODULES = ("nf_tables", "nft_queue", "nfnetlink", "nfnetlink_queue", "libcrc32c", "crc32c_generic")


def test_a_connection_of_each_family_waits_and_goes_on(kernel, tmp_path):
    root = tmp_path / "root"
    modules = root / "lib/modules" / kernel.name.removeprefix("vmlinuz-")
    for folder in (root / "bin", root / "proc", modules):
        folder.mkdir(parents=True)
    for program in (shutil.which("busybox"), BUILD / "tests/vm/syn_queue"):
        shutil.copy(program, root / "bin")
    libraries = subprocess.check_output(["ldd", root / "bin/syn_queue"], text=True)
    for library in re.findall(r"/\S+", libraries):
        (root / library[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(library, root / library[1:])
    for name in MODULES:
        for module in kernel.parents[1].rglob(f"{name}.ko*"):  # Some may be built in.
            shutil.copy(module, modules)
    shutil.copy(HERE / "syn_queue_init", root / "init")
    (root / "init").chmod(0o755)
    names = "\n".join(str(path.relative_to(root)) for path in root.rglob("*"))
    with open(tmp_path / "root.cpio", "wb") as image:
        subprocess.run(["cpio", "--quiet", "-o", "-H", "newc"], cwd=root, input=names.encode(),
                       stdout=image, check=True)
    said = subprocess.run(
        ["qemu-system-x86_64", "-accel", "tcg", "-cpu", "max", "-m", "256", "-display", "none",
         "-nic", "none", "-no-reboot", "-serial", "stdio", "-kernel", kernel,
         "-initrd", tmp_path / "root.cpio", "-append", "console=ttyS0 quiet panic=-1"],
        stdin=subprocess.DEVNULL, capture_output=True, check=True, timeout=600,
    ).stdout.decode(errors="replace")
    assert "127.0.0.50 has waited" in said and "fd00::50 has waited" in said, said
    assert "nft_queue" in said
