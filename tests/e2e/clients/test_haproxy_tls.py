"""HAProxies that check the nodes over TLS resume their sessions, which spares the daemons."""

import contextlib
import pathlib
import re
import subprocess

import pytest

import net
from haproxy_helpers import SHIPPED, servers
from lab import AlwaysBareLab, Lab, now, open_to_the_network

PROXIES = 4
SECONDS = 10


def processor_seconds(pid: int) -> float:
    tasks = pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")
    return sum(int(path.read_text().split()[0]) for path in tasks) / 1e9


def file_with_tls(certificate: pathlib.Path, shift: int) -> str:
    """The shipped one, as the manual changes it."""
    text = re.sub(r"10\.0\.0\.(?=\d+:)", net.SUBNET, open_to_the_network(SHIPPED.read_text()))
    text = re.sub(r"(?<=bind \*:)\d+", lambda port: str(int(port[0]) + shift), text)
    text = text.replace("stats enable", "stats enable\n    stats show-modules")
    return text.replace(" port 8008\n", f" port 8008 check-ssl ca-file {certificate}\n")


def count_handshakes(lab: Lab, name: str) -> tuple[int, int]:
    """The full ones and the resumed ones, of all HAProxies with this node."""
    rows = [row for number in range(PROXIES) for row in servers(lab, 10 * number).values()
            if row["svname"] == name]
    full, resumed = (sum(int(row[name] or 0) for row in rows)
                     for name in ("ssl_sess", "ssl_reused_sess"))
    return full, resumed


@pytest.mark.rotates
def test_four_haproxies_resume_their_sessions_with_a_key_of_rsa_4096() -> None:
    """It also prints what their checks cost the primary's daemon."""
    with AlwaysBareLab(dcs={"ttl": 10}) as lab, contextlib.ExitStack() as proxies:
        certificate, key = lab.dir / "api.crt", lab.dir / "api.key"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "rsa:4096", "-nodes", "-subj", "/CN=nodes",
             "-keyout", str(key), "-out", str(certificate)], check=True, capture_output=True)
        for node in lab.nodes.values():
            node.change_settings({"restapi": {"certfile": str(certificate), "keyfile": str(key)}})
        lab.start()
        for number in range(PROXIES):
            file = lab.dir / f"haproxy{number}.cfg"
            file.write_text(file_with_tls(certificate, 10 * number))
            proxies.enter_context(lab.running(
                "client", ["haproxy", "-db", "-f", str(file)],
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

        def find_primary() -> str | None:
            names = [name for (backend, name), row in servers(lab).items()
                     if backend == "serving" and row["check_status"].endswith("L7OK")]
            return names[0] if names else None

        primary = lab.wait_for(find_primary, "a primary in HAProxy")
        pid = lab.nodes[primary].daemon.pid
        before, began, used = count_handshakes(lab, primary), now(), processor_seconds(pid)
        lab.wait_for(lambda: now() > began + SECONDS, "the end of the measurement")
        used, seconds = processor_seconds(pid) - used, now() - began
        after = count_handshakes(lab, primary)
        full, resumed = after[0] - before[0], after[1] - before[1]
        print(f"\nthe primary's daemon: {100 * used / seconds:.1f} % of a core, and "
              f"{1000 * used / (full + resumed):.2f} ms for each handshake. It had "
              f"{full / seconds:.0f} full and {resumed / seconds:.0f} resumed ones a second")
        assert resumed > 3 * full  # A check that times out loses its session.
