"""The application that judges life_debian.py. It has an ordinary role, and its own networks."""

import contextlib
import itertools
import threading
from concurrent import futures

import psycopg2

import net
from debian_site import NAMES, VIP, eventually

PAUSE_SECONDS = 0.25
LOGIN = ("user=app password=choose-your-own sslmode=verify-full connect_timeout=10 "
         "keepalives_idle=2 keepalives_interval=2 tcp_user_timeout=10000")
DIRECT = f"host={VIP}"
POOLED = "port=6432 host=" + ",".join(f"{net.SUBNET}{name[1:]}" for name in NAMES)

# These tell which node answers, and whether it has been restarted since an update.
OF_ONE_NODE = {"primary_slot_name", "synchronous_standby_names", "synchronized_standby_slots",
               "server_version", "server_version_num"}


class Application:
    def __init__(self, site):
        self.site = site
        self.authority = site.folder / "ca.crt"
        self.networks = []  # Those that somebody has let in.
        self.numbers = itertools.count(1)
        self.orders = {DIRECT: [], POOLED: []}  # Those whose commit was acknowledged.

    def next_network(self):
        high, low = divmod(len(self.networks), 256)
        return f"10.{101 + high}.{low}.0/24"

    def move_to(self, network):
        """New connections come from there."""
        address = network.replace(".0/24", ".100")
        self.site.ip("client", f"address replace {address}/32 dev eth0")
        self.site.ip("client", f"route replace {net.SUBNET}0/24 dev eth0 src {address}")

    def connect(self, way):
        with self.site.net.inside("client"):
            session = psycopg2.connect(f"{LOGIN} sslrootcert={self.authority} {way}")
        session.autocommit = True
        return contextlib.closing(session)

    def ask(self, query, way=DIRECT):
        """The rows, from a new session."""
        try:
            with self.connect(way) as session, session.cursor() as cursor:
                cursor.execute(query)
                return cursor.fetchall() if cursor.description else []
        except psycopg2.Error as error:
            raise AssertionError(f"the application, with {way}: {error}") from None

    def refusal(self, way=DIRECT):
        """Why a login fails, or "" if it works."""
        try:
            with self.connect(way):
                return ""
        except psycopg2.OperationalError as error:
            return str(error)

    def parameters(self):
        rows = eventually(lambda: self.ask("SELECT name, current_setting(name) FROM pg_settings"))
        return {name: value for name, value in rows if name not in OF_ONE_NODE}

    @contextlib.contextmanager
    def undisturbed(self):
        """A session outlives the block."""
        with self.connect(DIRECT) as session:
            yield
            session.cursor().execute("INSERT INTO orders VALUES (%s)", [next(self.numbers)])

    @contextlib.contextmanager
    def running(self):
        """It takes orders on both ways. A session may hang, so a failed block waits for none."""
        self.ask("CREATE TABLE orders (id bigint PRIMARY KEY)")
        over, pool = threading.Event(), futures.ThreadPoolExecutor()
        writers = [pool.submit(self._write, way, over) for way in self.orders]
        try:
            yield
        finally:
            over.set()
            pool.shutdown(wait=False)
        for writer in writers:
            writer.result(timeout=60)

    def _write(self, way, over):
        while not over.wait(1):
            with contextlib.suppress(psycopg2.Error), self.connect(way) as session:
                while not over.wait(PAUSE_SECONDS):
                    number = next(self.numbers)
                    session.cursor().execute("INSERT INTO orders VALUES (%s)", [number])
                    if session.notices:  # A cancelled wait for the replicas ends in a warning.
                        break
                    self.orders[way].append(number)

    def acknowledged(self):
        return set(self.orders[DIRECT] + self.orders[POOLED])

    def assert_served(self):
        """It writes on both ways, logs in from each network at each entry, and lacks no order."""
        counts = {way: len(orders) for way, orders in self.orders.items()}

        def writes():
            for way, orders in self.orders.items():
                assert len(orders) > counts[way], f"no order with {way}: {self.refusal(way)}"

        eventually(writes)
        poolers = [f"port=6432 host={self.site.net.addresses[name]}" for name in self.site.machines]
        for network in self.networks:
            self.move_to(network)
            assert self.ask(f"SELECT inet_client_addr() << '{network}'") == [(True,)]
            for way in poolers:
                assert eventually(lambda: self.ask("SELECT pg_is_in_recovery()", way)) == [(False,)]
        lost = self.acknowledged() - {number for number, in self.ask("TABLE orders")}
        assert not lost, f"{len(lost)} orders are lost, such as {min(lost)}"
