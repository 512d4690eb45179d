"""The places in which test_secrets.py searches. Each search returns the bytes of its places."""

import contextlib
import gzip
import http.client
import pathlib
import re
import socket
import struct
import threading

import net
from lab import PATIENCE, REST_PORT

ROUTES_FILE = pathlib.Path(__file__).parents[3] / "api/route.c"
AS_A_STRANGER = ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups")

ETH_P_ALL = 3
SO_RCVBUFFORCE = 33
SOL_PACKET, PACKET_STATISTICS = 263, 6
ADDRESSES = slice(26, 34)  # The source and the destination, in a frame with IPv4.


def routes(lab):
    """The answers to a client without a login, and to another user of a node."""
    paths = ["/", *(f"/{name}" for name in re.findall(r'"GET", +"(\w+)"', ROUTES_FILE.read_text()))]
    assert {"/config", "/events", "/metrics"} <= {*paths}
    found = {}
    for name, node in lab.nodes.items():
        if node.is_running():
            for path in paths:
                with contextlib.closing(lab.http(name)) as connection:
                    connection.request("GET", path)
                    found[f"{path} of {name}"] = connection.getresponse().read()
            urls = [f"http://127.0.0.1:{REST_PORT}{path}" for path in paths]
            status, said = node.machine.run(*AS_A_STRANGER, "curl", "-sS", *urls)
            assert status == 0, said
            found[f"the routes of {name}, for another user"] = said.encode()
    return found


def files(lab):
    """What another user can read on each machine, and the command lines of its servers."""
    found = {}
    for name, node in lab.nodes.items():
        _, said = node.machine.run(
            *AS_A_STRANGER, "find", "/etc", "/run", "/var/lib", "/var/log", "/srv",
            "!", "-readable", "-prune", "-o", "-type", "f", "-print")
        for path in (line for line in said.splitlines() if line.startswith("/")):
            with contextlib.suppress(FileNotFoundError):  # It was a temporary one.
                content = pathlib.Path(f"/proc/{node.machine.holder.pid}/root{path}").read_bytes()
                found[f"{path} of {name}"] = (
                    gzip.decompress(content) if path.endswith(".gz") else content)
        for pid in (node.daemon.pid, node.guard(), node.postmaster()):
            found[f"process {pid} of {name}"] = pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
    return found


@contextlib.contextmanager
def traffic(lab, is_of_interest):
    """Yields a map. After the block it has the packets of interest between the nodes."""
    nodes = {socket.inet_aton(node.address): name for name, node in lab.nodes.items()}
    ways = {one + other: f"{nodes[one]} to {nodes[other]}" for one in nodes for other in nodes}
    found = {}
    ended = threading.Event()

    def listen():
        while True:
            try:
                packet = tap.recv(1 << 17)
            except TimeoutError:
                if ended.is_set():
                    return
                continue
            if (way := ways.get(packet[ADDRESSES])) and is_of_interest(packet):
                ports = struct.unpack_from("!HH", packet, ADDRESSES.stop)
                found[f"packet {len(found)} from {way}, ports {ports}"] = packet

    with lab.net.inside(net.SWITCH):
        tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
    with tap:
        tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 28)
        tap.settimeout(0.02)
        listener = threading.Thread(target=listen)
        listener.start()
        try:
            yield found
        finally:
            ended.set()
            listener.join()
        _, dropped = struct.unpack("II", tap.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))
        assert dropped == 0, "the search has missed packets"


def send_in_the_clear(lab, text):
    """From one node to the health check of another."""
    first, second, *_ = lab.nodes.values()
    connection = http.client.HTTPConnection(second.address, REST_PORT, timeout=PATIENCE)
    with lab.net.inside(first.name), contextlib.closing(connection):
        connection.request("OPTIONS", f"/health?{text}")
        connection.getresponse()
