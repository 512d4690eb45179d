"""Four programs from Debian that keep their data in PostgreSQL, and a user for each of them.

Each one makes its tables with its own migrations, and keeps its defaults. It gets the place of its
database, a place for its files and its log, and what docs/clients.md says that it needs. It runs as
`nobody` on the host of the clients, from which only the nodes can be reached.
"""

import abc
import base64
import collections
import contextlib
import dataclasses
import http.client
import ipaddress
import itertools
import json
import os
import pathlib
import shutil
import socket
import struct
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

import yaml

import manual
from lab import PATIENCE, Lab, dsn, files_below, now

PASSWORD = "choose-your-own"
AS_NOBODY = ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--")

# Each of the four drivers is built on libpq, which begins the message of a failed login like this.
FAILED_LOGIN = "connection to server at "

_ports = itertools.count(9000)


class Refusal(Exception):
    """The program has answered, and has not done what its user asked for."""


@dataclasses.dataclass(frozen=True)
class Request:
    name: str
    sent: float
    error: str | None


class Program(abc.ABC):
    """One installation, with a role and a database of its own, which it reaches at `host`."""

    pause = 0.1  # Seconds between two requests of its user.
    stored_query: str  # The names of all that it has stored for its user.

    def __init__(self, lab: Lab, way: str, host: str, port: int) -> None:
        self.lab, self.host, self.port = lab, host, port
        self.name = f"{type(self).__name__.lower()}_{way}"
        self.own_port = next(_ports)
        self.folder = lab.dir / self.name
        self.folder.mkdir()
        shutil.chown(self.folder, "nobody")
        self.log = self.folder / "output.log"
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "LANG": "C.UTF-8"}
        self.servers: list[subprocess.Popen[bytes]] = []
        self.requests: list[Request] = []

    @abc.abstractmethod
    def install(self) -> None:
        """Writes its settings, and lets it make its tables."""

    @abc.abstractmethod
    def start(self) -> None:
        """Starts its servers, which the lab kills at its end."""

    @abc.abstractmethod
    def store(self, number: int) -> str:
        """Does what a user does, and returns the name of what the program has acknowledged."""

    def command(self, *words: str) -> list[str]:
        return [*AS_NOBODY, *words]

    def popen(self, *words: str) -> "subprocess.Popen[bytes]":
        with self.log.open("a") as log:
            process: subprocess.Popen[bytes] = self.lab.net.popen(
                "client", self.command(*words), cwd=self.folder, env=self.environment,
                stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT)
        return process

    def run(self, *words: str) -> None:
        assert self.popen(*words).wait(10 * PATIENCE) == 0, f"{words}: {self.said()[-3000:]}"

    def serve(self, *words: str) -> None:
        self.servers.append(self.popen(*words))

    def has_ended(self) -> bool:
        return any(server.poll() is not None for server in self.servers)

    def said(self) -> str:
        """Its output, and the logs that it writes itself."""
        return "".join(log.read_text(errors="replace") for log in files_below(self.folder, "*.log"))

    def failed_logins(self) -> collections.Counter[str]:
        lines = self.said().splitlines()
        return collections.Counter(line for line in lines if FAILED_LOGIN in line)

    def sql(self, query: str) -> list[Any]:
        """The first column, directly from the primary."""
        primary = self.lab.node(self.lab.wait_for_primary())
        rows = self.lab.sql(f"{dsn(primary.address)} dbname={self.name}", query)
        return [row[0] for row in rows]

    def post(self, path: str, body: object, login: str = "") -> None:
        headers = {"Content-Type": "application/json"}
        if login:
            headers["Authorization"] = f"Basic {base64.b64encode(login.encode()).decode()}"
        server = http.client.HTTPConnection("127.0.0.1", self.own_port, timeout=PATIENCE)
        with contextlib.closing(server):
            with self.lab.net.inside("client"):
                server.connect()
            server.request("POST", path, json.dumps(body), headers)
            answer = server.getresponse()
            answer.read()
        if answer.status not in (200, 201):
            raise Refusal(f"{answer.status} {answer.reason}")

    def wait_until_ready(self) -> None:
        self.lab.wait_for(lambda: self.has_ended() or self.is_ready(), self.name)
        assert not self.has_ended(), self.said()[-3000:]

    def is_ready(self) -> bool:
        with self.lab.net.inside("client"), socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.own_port)) == 0

    @contextlib.contextmanager
    def in_use(self) -> Iterator[None]:
        """One user sends one request after the other, until the end of the block."""
        def use() -> None:
            while not is_over.wait(self.pause):
                sent = now()
                try:
                    self.requests.append(Request(self.store(len(self.requests)), sent, None))
                except (Refusal, OSError, http.client.HTTPException) as error:
                    self.requests.append(Request("", sent, repr(error)))

        is_over = threading.Event()
        user = threading.Thread(target=use, daemon=True)
        user.start()
        try:
            yield
        finally:
            is_over.set()
            user.join()

    def acknowledged(self, since: float = 0.0) -> list[str]:
        return [each.name for each in self.requests if each.sent > since and not each.error]

    def errors(self) -> list[str]:
        return [each.error for each in self.requests if each.error]

    def has_worked_since(self, moment: float) -> bool:
        return len(self.acknowledged(moment)) >= 3

    def lost(self) -> set[str]:
        acknowledged = set(self.acknowledged())
        return acknowledged - set(self.sql(self.stored_query))


class Graphite(Program):
    """Graphite's web application is built on Django, and logs in for each request."""

    pause = 0.03
    stored_query = "SELECT what FROM events_event"

    def install(self) -> None:
        settings = {
            "SECRET_KEY": "of-the-lab",
            "STORAGE_DIR": str(self.folder), "LOG_DIR": str(self.folder),
            "DATABASES": {"default": {
                "ENGINE": "django.db.backends.postgresql", "HOST": self.host, "PORT": self.port,
                "NAME": self.name, "USER": self.name, "PASSWORD": PASSWORD}},
        }
        (self.folder / "lab_settings.py").write_text(
            "".join(f"{key} = {value!r}\n" for key, value in settings.items()))
        self.environment |= {"PYTHONPATH": str(self.folder),
                             "GRAPHITE_SETTINGS_MODULE": "lab_settings"}
        self.run("graphite-manage", "migrate")

    def start(self) -> None:
        self.serve("graphite-manage", "runserver", "--noreload", f"127.0.0.1:{self.own_port}")
        self.wait_until_ready()

    def store(self, number: int) -> str:
        self.post("/events/", {"what": f"event {number}", "tags": ["deploy"]})
        return f"event {number}"


class Redmine(Program):
    """Redmine tracks issues. It is built on Rails, which keeps a pool of sessions."""

    pause = 0.5
    stored_query = "SELECT subject FROM issues"
    LOGIN = "admin:admin"

    def command(self, *words: str) -> list[str]:
        """Debian's Redmine has its instances at a fixed place, where it sees our folder."""
        mount = 'mount --bind "$HOME" /var/lib/redmine && cd /usr/share/redmine && exec "$@"'
        return ["unshare", "--mount", "sh", "-c", mount, "sh", *super().command(*words)]

    def install(self) -> None:
        self.run("mkdir", "-p", *(f"/var/lib/redmine/default/{each}"
                                  for each in ("config", "files", "log", "public", "tmp")))
        instance = self.folder / "default"
        (instance / "config/secret_key.txt").write_text("of-the-lab")
        (instance / "config/database.yml").write_text(yaml.safe_dump({"production": {
            "adapter": "postgresql", "encoding": "utf8", "host": self.host, "port": self.port,
            "database": self.name, "username": self.name, "password": PASSWORD}}))
        gems = self.folder / "Gemfile"  # Redmine leaves the choice of a web server to its user.
        gems.write_text('eval_gemfile "/usr/share/redmine/Gemfile"\ngem "webrick"\n')
        self.environment |= {"BUNDLE_GEMFILE": str(gems), "RAILS_ENV": "production",
                             "REDMINE_LANG": "en", "SCHEMA": "/dev/null"}
        self.run("bundle", "install", "--local", "--quiet")
        self.run("bundle", "exec", "rake", "db:migrate")
        self.run("bundle", "exec", "rake", "redmine:load_default_data")
        # What its administrator does in the browser at the first login.
        self.sql("UPDATE users SET must_change_passwd = false;"
                 "INSERT INTO settings (name, value) VALUES ('rest_api_enabled', '1')")

    def start(self) -> None:
        self.serve("bundle", "exec", "rackup", "--server=webrick", "--env=production",
                   "--host=127.0.0.1", f"--port={self.own_port}")
        self.wait_until_ready()
        self.post("/projects.json", {"project": {"name": "Lab", "identifier": "lab"}}, self.LOGIN)

    def store(self, number: int) -> str:
        issue = {"project_id": "lab", "subject": f"issue {number}"}
        self.post("/issues.json", {"issue": issue}, self.LOGIN)
        return issue["subject"]


class Minion(Program):
    """Minion is a job queue in Perl, with DBD::Pg. Its worker waits for jobs with LISTEN."""

    pause = 0.3
    stored_query = "SELECT args ->> 0 FROM minion_jobs"
    # The lab has no systemd. This is the unit of the manual, which starts the worker again.
    RESTARTING = 'for _ in $(seq 1000); do "$@"; echo "The worker has ended."; sleep 1; done'

    def install(self) -> None:
        shutil.copy(pathlib.Path(__file__).with_name("jobs.pl"), self.folder)
        url = f"postgresql://{self.name}:{PASSWORD}@{self.host}:{self.port}/{self.name}"
        self.environment |= {"MOJO_MODE": "production", "DATABASE_URL": url}
        self.run("perl", "jobs.pl", "minion", "job", "--stats")  # Its first query migrates.

    def start(self) -> None:
        self.serve("perl", "jobs.pl", "daemon", "--listen", f"http://127.0.0.1:{self.own_port}")
        self.serve("sh", "-c", self.RESTARTING, "sh", "perl", "jobs.pl", "minion", "worker")
        self.wait_until_ready()

    def store(self, number: int) -> str:
        self.post("/jobs", {"name": f"job {number}"})
        return f"job {number}"

    def has_worked_since(self, moment: float) -> bool:
        """The worker must also have done one of the new jobs."""
        return super().has_worked_since(moment) and not set(self.acknowledged(moment)).isdisjoint(
            self.sql(f"{self.stored_query} WHERE state = 'finished'"))


class Kea(Program):
    """Kea is a DHCP server in C++, with libpq. Its user is a relay, behind which machines boot."""

    stored_query = "SELECT encode(hwaddr, 'hex') || ' ' || ('0.0.0.0'::inet + address) FROM lease4"
    RELAY = "127.0.0.2"
    DISCOVER, OFFER, REQUEST, ACK = 1, 2, 3, 5
    # RFC 2131: op, htype, hlen, hops, xid, yiaddr, giaddr, chaddr and the magic cookie.
    HEADER = struct.Struct("!4BI8x4s4x4s16s192x4s")
    MESSAGE_TYPE, REQUESTED_ADDRESS, SERVER_ID, END = 53, 50, 54, 255

    def needs(self) -> dict[str, Any]:
        [sample] = manual.blocks(manual.page("clients"), "json")
        database: dict[str, Any] = json.loads(f"{{{sample}}}")["lease-database"]
        return database

    def install(self) -> None:
        (self.folder / "kea.conf").write_text(json.dumps({"Dhcp4": {
            "interfaces-config": {"interfaces": ["lo/127.0.0.1"], "dhcp-socket-type": "udp"},
            "lease-database": self.needs() | {
                "host": self.host, "port": self.port, "name": self.name, "user": self.name,
                "password": PASSWORD},
            "subnet4": [{"id": 1, "subnet": "10.200.0.0/16",
                         "relay": {"ip-addresses": [self.RELAY]},
                         "pools": [{"pool": "10.200.0.1 - 10.200.255.254"}]}],
            "loggers": [{"name": "kea-dhcp4", "severity": "INFO",
                         "output_options": [{"output": "stdout"}]}],
        }}))
        self.environment |= {"KEA_PIDFILE_DIR": str(self.folder), "KEA_LOCKFILE_DIR": "none"}
        self.run("kea-admin", "db-init", "pgsql", "-h", self.host, "-P", str(self.port),
                 "-u", self.name, "-p", PASSWORD, "-n", self.name)

    def start(self) -> None:
        port = str(self.own_port)
        self.serve("kea-dhcp4", "-c", "kea.conf", "-p", port, "-P", port)
        self.wait_until_ready()

    def is_ready(self) -> bool:
        return "DHCP4_STARTED" in self.said()

    def store(self, number: int) -> str:
        machine = b"\x02\x00" + number.to_bytes(4, "big")
        with self.lab.net.inside("client"):
            relay = socket.socket(type=socket.SOCK_DGRAM)
        with relay:
            relay.bind((self.RELAY, self.own_port))
            relay.connect(("127.0.0.1", self.own_port))
            relay.settimeout(1)
            offered = self._ask(relay, machine, self.DISCOVER, b"", self.OFFER)
            wish = bytes([self.REQUESTED_ADDRESS, 4, *offered, self.SERVER_ID, 4, 127, 0, 0, 1])
            leased = self._ask(relay, machine, self.REQUEST, wish, self.ACK)
        return f"{machine.hex()} {ipaddress.ip_interface(leased)}"

    def _ask(self, relay: socket.socket, machine: bytes, kind: int, options: bytes,
             expected: int) -> bytes:
        """The address in the answer. Like any client of DHCP, it asks again if none comes."""
        transaction = int.from_bytes(bytes([kind]) + machine[3:], "big")
        header = self.HEADER.pack(1, 1, 6, 1, transaction, bytes(4), socket.inet_aton(self.RELAY),
                                  machine, b"\x63\x82\x53\x63")
        for _ in range(int(PATIENCE)):
            relay.send(header + bytes([self.MESSAGE_TYPE, 1, kind, *options, self.END]))
            with contextlib.suppress(TimeoutError):
                while self.HEADER.unpack_from(answer := relay.recv(1500))[4] != transaction:
                    continue  # That was a late answer to an earlier question.
                # Kea puts the type of a message before its other options.
                if not answer.startswith(bytes([self.MESSAGE_TYPE, 1, expected]), self.HEADER.size):
                    raise Refusal(f"DHCP options {answer[self.HEADER.size:].hex()}")
                return bytes(self.HEADER.unpack_from(answer)[5])
        raise TimeoutError("Kea does not answer")


PROGRAMS: tuple[type[Program], ...] = (Redmine, Graphite, Minion, Kea)
