"""A real server for S3, on a machine of a lab, whose network leads nowhere else."""

import json
import pathlib
import shutil
import subprocess

import pytest

import net

GET_PROGRAM = pathlib.Path(__file__).parents[2] / "get-program.sh"
HOST, PORT, BUCKET, SECRET = "s3.test", 8443, "backups", "the-secret-of-this-test"
PASSPHRASE = "the-passphrase-of-this-test"
RIGHTS = {"writer": ["Admin"], "reader": ["Read", "List"]}


class S3:
    def __init__(self, network, name, address, folder):
        if not shutil.which("micromamba"):
            pytest.skip("the server for S3 needs micromamba")
        self.address, self.folder = address, folder
        weed = f"{net.run(str(GET_PROGRAM), 'seaweedfs').strip()}/weed"
        folder.mkdir()
        net.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                "-nodes", "-subj", f"/CN={HOST}", "-addext", f"subjectAltName=DNS:{HOST}",
                "-keyout", f"{folder}/key", "-out", f"{folder}/certificate")
        (folder / "users").write_text(json.dumps({"identities": [
            {"name": key, "actions": actions,
             "credentials": [{"accessKey": key, "secretKey": SECRET}]}
            for key, actions in RIGHTS.items()]}))
        with (folder / "log").open("w") as log:
            network.popen(name, [
                weed, "server", f"-dir={folder}", f"-ip={address}", "-master.telemetry=false",
                "-master.volumeSizeLimitMB=64", "-volume.max=50", "-s3", f"-s3.port.https={PORT}",
                f"-s3.config={folder}/users", f"-s3.key.file={folder}/key",
                f"-s3.cert.file={folder}/certificate", f"-s3.localSocket={folder}/s3.socket",
                f"-filer.localSocket={folder}/filer.socket"], stdout=log, stderr=log, cwd=folder)
        self.curl = lambda *words: network.popen(
            name, ["curl", "-fsS", "--noproxy", "*", "--retry", "120", "--retry-delay", "1",
                   "--retry-connrefused", "--aws-sigv4", "aws:amz:test:s3", "--user",
                   f"writer:{SECRET}", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", *words],
            stdout=subprocess.PIPE)
        self.request("", "-X", "PUT")

    def request(self, path, *words):
        process = self.curl(*words, f"http://{self.address}:8333/{BUCKET}{path}")
        answer = process.communicate()[0]
        assert process.returncode == 0, (self.folder / "log").read_text()[-3000:]
        return answer

    def configure(self, machine, **changes):
        """Writes the machine's pgbackrest.conf. Each keyword is an option of repo1, or None."""
        options = {
            "type": "s3", "path": "/ha", "s3_bucket": BUCKET, "s3_endpoint": f"{HOST}:{PORT}",
            "s3_region": "test", "s3_key": "writer", "s3_key_secret": SECRET,
            "s3_uri_style": "path", "storage_ca_file": self.folder / "certificate", "bundle": "y",
            "cipher_type": "aes-256-cbc", "cipher_pass": PASSPHRASE} | changes
        (machine.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n{self.address} {HOST}\n")
        (machine.root / "etc/pgbackrest.conf").write_text(
            "[global]\nlock-path=/run/postgresql\nlog-level-file=off\ncompress-level=1\n" + "".join(
                f"repo1-{key.replace('_', '-')}={value}\n"
                for key, value in options.items() if value))
