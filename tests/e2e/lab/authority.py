"""Lets time pass for a certificate of the cluster's own authority."""

import base64
import pathlib
import subprocess
import tempfile

from lab import BUILD


def aged(secret: str, pem: str, days: int = 1) -> str:
    """The text of a node's tls-node.pem, with a certificate that ends in this many days."""
    with tempfile.TemporaryDirectory() as folder:
        def openssl(*words: str) -> str:
            return subprocess.run(["openssl", *words], cwd=folder, check=True, text=True,
                                  capture_output=True).stdout

        pathlib.Path(folder, "key").write_bytes(base64.b64decode(secret))
        pathlib.Path(folder, "node").write_text(pem)
        pathlib.Path(folder, "ca").write_bytes(subprocess.check_output(
            [BUILD / "pgbatonctl", "-c", "/dev/null", "tls", "authority"],
            env={"PGBATON_TLS_AUTHORITY_SECRET": secret}))
        openssl("x509", "-x509toreq", "-in", "node", "-key", "node", "-copy_extensions", "copy",
                "-out", "request")
        return (openssl("x509", "-req", "-in", "request", "-copy_extensions", "copy", "-CA", "ca",
                        "-CAkey", "key", "-days", str(days))
                + pem[pem.index("-----BEGIN PRIVATE KEY"):])
