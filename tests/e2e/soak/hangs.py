"""Power cuts and hung daemons after which no request hangs; see `make hangs`.

The cluster is the shipped one. A client logs in at the virtual IP for each request, with the
defaults of its driver and kernel: no timeout, and the first keepalive after two hours. CUTS and
HANGS say how many faults there are. The lost primary stays away until each request from before its
loss has ended. One that has not ended after LIMIT_SECONDS counts as hung.
"""

import contextlib
import os
import random
import signal
import threading
import time
from collections.abc import Callable, Iterator

import psycopg2

from lab import Lab, dsn
from shipped import VIP

CUTS = int(os.environ.get("CUTS") or 30)
HANGS = int(os.environ.get("HANGS") or 10)
LOGINS_A_SECOND = 15
QUERY = "SELECT pg_sleep(0.1)"
ANSWERS = 30  # Before each fault.
LIMIT_SECONDS = 60


class Client:
    """Each request has its own thread, so one that hangs delays no other."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.requests: list[threading.Thread] = []
        self.answers: list[None] = []
        self.stop = threading.Event()

    def run(self) -> None:
        while not self.stop.wait(-time.monotonic() % (1 / LOGINS_A_SECOND)):
            request = threading.Thread(target=self._request, daemon=True)
            request.start()
            self.requests.append(request)

    def _request(self) -> None:
        # An error is what a fault should cause.
        with contextlib.suppress(psycopg2.Error):
            with contextlib.closing(self.lab.connect(dsn(VIP), patience=0)) as session:
                session.cursor().execute(QUERY)
                self.answers.append(None)

    def wait_for_answers(self) -> None:
        wanted = len(self.answers) + ANSWERS
        self.lab.wait_for(lambda: len(self.answers) >= wanted, "answers at the virtual IP")


@contextlib.contextmanager
def power_cut(lab: Lab, name: str) -> Iterator[None]:
    """No answer and no report leaves after the first step, so the cut has a single moment."""
    lab.net.cut_out(name)
    lab.net.cut_in(name)
    lab.kill_node(name)
    yield


@contextlib.contextmanager
def hung_daemon(lab: Lab, name: str) -> Iterator[None]:
    lab.signal_daemon(name, signal.SIGSTOP)
    try:
        yield
    finally:
        lab.signal_daemon(name, signal.SIGCONT)


def count_hung(requests: list[threading.Thread], end: float) -> int:
    for request in requests:
        request.join(max(0.0, end - time.monotonic()))
    return sum(request.is_alive() for request in requests)


def test_no_request_hangs() -> None:
    faults: list[Callable[[Lab, str], contextlib.AbstractContextManager[None]]]
    faults = [power_cut] * CUTS + [hung_daemon] * HANGS
    random.Random(0).shuffle(faults)
    hung = counted = 0
    with Lab() as lab:
        lab.start()
        lab.wait_until_healthy()
        client = Client(lab)
        threading.Thread(target=client.run, daemon=True).start()
        try:
            for number, fault in enumerate(faults, 1):
                client.wait_for_answers()
                lab.wait_until_synchronous()
                old, began = lab.wait_for_primary(), time.monotonic()
                with fault(lab, old):
                    lab.wait_for_another_primary(old)
                    requests = client.requests[counted:]
                    count = count_hung(requests, time.monotonic() + LIMIT_SECONDS)
                print(f"{number}. {fault.__name__}: {count} of {len(requests)} requests hang, "
                      f"{time.monotonic() - began:.1f} s after the fault", flush=True)
                hung, counted = hung + count, counted + len(requests)
                lab.recover()
        finally:
            client.stop.set()
    print(f"{CUTS} power cuts and {HANGS} hung daemons: {hung} of {counted} requests hang")
    assert hung == 0
