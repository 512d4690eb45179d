"""What test_tls.py shares with other tests."""

import contextlib
import http.client
import json
import shutil
import socket
import ssl
import struct

import psycopg2
import yaml

import manual
from empty_machine import SETTINGS, Machine, read_code, wait_until_whole
from lab import PATIENCE, merge
from manual import here
from waiting import wait_for

NAMES = ("n1", "n2", "n3")
VIP = here("10.0.0.50")
SETUP = here("pgbatonctl setup n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3 --vip 10.0.0.50/24")

ENABLE, ENABLE_FROM, AUTHORITY = (here(line) for line in manual.lines(manual.page("tls"))
                                  if "pgbatonctl tls" in line)


def succeed(machine, line, stdin=""):
    status, said = machine.run(*line.split(), stdin=stdin)
    assert status == 0, f"{machine.name}: {line}: {said}"
    return said


def finish(process, stdin=None):
    said, _ = process.communicate(stdin, timeout=PATIENCE)
    assert process.returncode == 0, said
    return said


def address(machine):
    return machine.net.addresses[machine.name]


class Cluster:
    def __init__(self, machines, options=""):
        self.machines, self.names = machines, list(NAMES)
        self.first = machines["n1"]
        self.net, self.ca_file = self.first.net, self.first.root.parent / "ca.crt"
        self.invite(f"{SETUP} {options}", NAMES[1:])
        self.whole()
        succeed(self.first, "pgbatonctl edit-config -s ttl=10 --force")  # No load fails it over.
        self.password = self.first.settings()["postgresql"]["authentication"]["superuser"][
            "password"]

    def invite(self, line, guests):
        inviting = self.first.popen(*line.split())
        code = read_code(inviting)
        for name in guests:
            succeed(self.machines[name], f"pgbatonctl join {address(self.first)}", f"{code}\n")
        finish(inviting)

    @property
    def nodes(self):
        return [self.machines[name] for name in self.names]

    def whole(self):
        return wait_until_whole(self.nodes)

    def change(self, change):
        for node in self.nodes:
            (node.root / SETTINGS).write_text(yaml.safe_dump(merge(node.settings(), change)))
        succeed(self.first, "pgbatonctl reload ha --force")

    def turn_tls_off(self):
        """The cluster is then like one of release 0.7.0."""
        self.change({"tls": {"verify": False}})
        self.change({"tls": None})
        for node in self.nodes:
            self.wait_for_rows(address(node), "SHOW ssl", [("off",)], sslmode="disable")

    def fetch_authority(self):
        self.ca_file.write_text(succeed(self.first, AUTHORITY.split(">")[0]))

    def connect(self, host, **options):
        if "sslmode" not in options:
            options |= {"sslmode": "verify-full", "sslrootcert": self.ca_file}
        with self.net.inside("client"):
            connection = psycopg2.connect(host=host, dbname="postgres", user="postgres",
                                          password=self.password, connect_timeout=10, **options)
        connection.autocommit = True
        return connection

    def ask(self, host, query, **options):
        """The rows, or the text of the error."""
        try:
            with contextlib.closing(self.connect(host, **options)) as connection:
                cursor = connection.cursor()
                cursor.execute(query)
                return cursor.fetchall()
        except psycopg2.Error as error:
            return str(error)

    def wait_for_rows(self, host, query, rows, **options):
        said = []
        try:
            wait_for(lambda: said.append(self.ask(host, query, **options)) or said[-1] == rows,
                     f"answer of {host}")
        finally:
            print(host, query, said[-1:])

    def wait_for_write(self, host=VIP, **options):
        self.wait_for_rows(host, "CREATE TABLE IF NOT EXISTS t (n int);"
                                 "INSERT INTO t VALUES (1) RETURNING n", [(1,)], **options)

    def wait_until_replicas_verify(self):
        for replica in self.whole()[1:]:
            self.wait_for_rows(address(replica), "SELECT conninfo ~ 'sslmode=verify-full' "
                               "FROM pg_stat_wal_receiver WHERE status = 'streaming'", [(True,)])

    def shown(self, machine, port):
        """The verified certificate at this port, or None."""
        context = ssl.create_default_context(cafile=self.ca_file)
        with contextlib.suppress(OSError), self.net.inside("client"), \
                socket.create_connection((address(machine), port), timeout=10) as plain:
            if port != 8008:
                plain.sendall(struct.pack("!II", 8, 80877103))
                plain.recv(1)
            with context.wrap_socket(plain, server_hostname=address(machine)) as secure:
                return secure.getpeercert()
        return None

    def plain_http(self, machine, path, method="GET"):
        with self.net.inside("client"):
            connection = http.client.HTTPConnection(address(machine), 8008, timeout=PATIENCE)
            connection.request(method, path)
        with contextlib.closing(connection):
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def codes(self):
        said = succeed(self.first, "curl -fsS http://localhost:8008/cluster")
        return {finding["code"] for finding in json.loads(said)["findings"]}

    def start_haproxy(self):
        client = Machine(self.net, "client", self.first.root.parent / "client", self.first.programs)
        shutil.copy(self.first.root / "etc/pgbaton/haproxy.cfg", client.root / "etc")
        client.popen("sh", "-c", "exec haproxy -db -f /etc/haproxy.cfg >/var/log/haproxy 2>&1")
