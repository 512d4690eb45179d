"""A name server for a lab, and nodes that know each other only by name."""

import contextlib
import ipaddress
import pathlib
import socket
import struct
import threading
from typing import Any

DOMAIN = "lab.test"
TYPE_A, TYPE_PTR = 1, 12
NO_SUCH_NAME, REFUSED = 3, 5


class NameServer:
    """Runs on the client of the lab. `mode` is "answers", "refuses" or "silent".

    The daemons get a mount namespace of their own, in which this is the only name server.
    """

    def __init__(self, lab: Any) -> None:
        self.mode = "answers"
        self.addresses = {f"{name}.{DOMAIN}": node.address for name, node in lab.nodes.items()}
        address = lab.net.addresses["client"]
        with lab.net.inside("client"):
            self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((address, 53))
        self.socket.settimeout(0.1)
        self.is_closed = False
        self.thread = threading.Thread(target=self._serve, daemon=True)
        self.thread.start()
        self.enter = self._confine(lab.dir, address)
        for node in lab.nodes.values():
            node.command = (*self.enter, *node.command)

    @staticmethod
    def _confine(folder: pathlib.Path, address: str) -> tuple[str, ...]:
        """What stands before a command. A look-up without an answer hangs for 150 seconds."""
        (folder / "resolv.conf").write_text(
            f"nameserver {address}\noptions timeout:30 attempts:5\n"
        )
        script = f'mount --bind {folder}/resolv.conf /etc/resolv.conf && exec "$@"'
        return ("unshare", "--mount", "--propagation", "private", "sh", "-c", script, "sh")

    def close(self) -> None:
        self.is_closed = True
        self.thread.join()
        self.socket.close()

    def _serve(self) -> None:
        while not self.is_closed:
            with contextlib.suppress(TimeoutError):
                query, sender = self.socket.recvfrom(512)
                if self.mode != "silent":
                    self.socket.sendto(self._answer(query), sender)

    def _find(self, asked: str) -> dict[int, bytes]:
        for name, address in self.addresses.items():
            if asked == name:
                return {TYPE_A: socket.inet_aton(address)}
            if asked == ipaddress.ip_address(address).reverse_pointer:
                labels = [*name.encode().split(b"."), b""]
                return {TYPE_PTR: b"".join(bytes([len(label)]) + label for label in labels)}
        return {}

    def _answer(self, query: bytes) -> bytes:
        labels, at = [], 12
        while query[at] != 0:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += 1 + query[at]
        kind = int.from_bytes(query[at + 1:at + 3], "big")
        records = self._find(".".join(labels).lower())
        code = REFUSED if self.mode == "refuses" else 0 if records else NO_SUCH_NAME
        data = records.get(kind, b"") if code == 0 else b""
        record = data and struct.pack("!HHHIH", 0xC00C, kind, 1, 0, len(data)) + data
        head = struct.pack("!HHHHH", 0x8180 | code, 1, 1 if record else 0, 0, 0)
        return query[:2] + head + query[12:at + 5] + record
