"""A ctl.certfile that nodes may refuse for its purposes gets a warning before it is used."""

import subprocess

import pytest
import yaml

from lab import BUILD, PATIENCE, clean_environment
from settings_helpers import SAMPLE

WARNING = "ctl.certfile: the certificate lacks the clientAuth purpose"


def run(*words):
    return subprocess.run(
        [str(word) for word in words], env=clean_environment(), capture_output=True, text=True,
        timeout=PATIENCE, check=False)


@pytest.mark.parametrize("purpose, address, warns", [
    ("clientAuth", "10.0.0.9", False),
    ("serverAuth", "10.0.0.1", False),
    ("serverAuth", "10.0.0.9", True),
    ("codeSigning", "10.0.0.1", True),
])
def test_a_certificate_that_other_nodes_refuse_gets_a_warning(tmp_path, purpose, address, warns):
    cert, key, file = (tmp_path / name for name in ("node.crt", "node.key", "n1.yaml"))
    made = run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
               "-nodes", "-subj", "/CN=n1", "-addext", f"subjectAltName=IP:{address}",
               "-addext", f"extendedKeyUsage={purpose}", "-keyout", key, "-out", cert)
    assert made.returncode == 0, made.stderr
    settings = yaml.safe_load(SAMPLE)
    settings["ctl"] = {"certfile": str(cert), "keyfile": str(key)}
    settings["restapi"].update(settings["ctl"], cafile=str(cert), verify_client="optional")
    file.touch(0o600)
    file.write_text(yaml.safe_dump(settings))
    done = run(BUILD / "pgbaton", "--validate-config", file)
    assert (done.returncode, WARNING in done.stderr) == (0, warns), done.stderr

    # A machine that is no node has no server certificate of a member.
    file.write_text(yaml.safe_dump({"ctl": settings["ctl"] | {"hosts": "127.0.0.1:1"}}))
    said = run(BUILD / "pgbatonctl", "-c", file, "check").stdout
    assert (WARNING in said) == (purpose != "clientAuth"), said
