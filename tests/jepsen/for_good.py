"""Nodes go down and come back in any order, and in the end a minority stays off.

Then a majority with the last primary runs, so somebody must serve without an operator. That is not
promised if a node dies while votes move. So stops and starts come at any time, but deaths only
while the votes rest.
"""

import contextlib
import pathlib
import re
import signal
import threading
import time

from lab import PATIENCE, POLL_SECONDS, Lab

REST_SECONDS = 15  # A majority without the last primary may never serve.


class LabWithGaps(Lab):
    """Nodes that are `off` stay members, but what is said of "all nodes" does not mean them."""

    def __init__(self, names, **options):
        super().__init__(names, **options)
        self.size = len(names)
        self.off = set()
        self.notes = None  # Of the present run.
        self.ttl = None  # In seconds, as the cluster has stored it.
        self.consumers = None  # See logical.py.

    def begin(self):
        self.start()
        self.wait_until_healthy()

    def path_on(self, name, path):
        """Where the drill finds a file that this node names."""
        return pathlib.Path(path)

    def leave_off(self, name):
        self.dismiss(name)
        self.off.add(name)

    def bring_back(self):
        while self.off:
            self.admit(self.off.pop())
        self.nodes = dict(sorted(self.nodes.items()))

    def members(self):
        return {name: member for name, member in super().members().items() if name not in self.off}

    def wait_until_replayed(self):
        """Unlike wait_until_replicated(), it does not take a logical consumer for a replica."""
        [(lsn,)] = self.sql(None, "SELECT pg_current_wal_lsn()")
        query = "SELECT pg_last_wal_replay_lsn() >= %s OR NOT pg_is_in_recovery()"
        for name in self.nodes:
            self.wait_for(lambda: self.try_sql(name, query, lsn) == [(True,)], f"{lsn} on {name}")

    def all_vote(self):
        return self.voters() == self.nodes.keys() | self.off


def wait_for_a_commit(lab, name=None):
    """A primary whose commits wait for a node that is off does not serve."""
    with contextlib.closing(lab.connect(name)) as connection:
        limit = threading.Timer(PATIENCE, connection.cancel)
        limit.start()
        try:
            connection.cursor().execute("CREATE TABLE served (); DROP TABLE served")
        finally:
            limit.cancel()
        assert not connection.notices, f"no commit without {lab.off}: {connection.notices}"


def running(lab):
    return [name for name, node in lab.nodes.items() if node.is_running()]


def last_primaries(lab):
    """The node that has served last, and the one that was named last. The logs know them even when
    no daemon runs."""
    text = "".join(node.log.read_text(errors="replace") for node in lab.all_nodes())
    patterns = (r'epoch (\d+): primary is serving: "(\w+)"',
                r'epoch (\d+): (?:primary role assigned|new grant): to "(\w+)"')  # Older releases.
    return {max(re.findall(p, text), key=lambda found: int(found[0]))[1] for p in patterns}


def let_votes_rest(lab):
    """No daemon is being stopped now. So votes move only if a majority runs, and not all vote."""
    end = time.monotonic() + REST_SECONDS
    while len(running(lab)) * 2 > lab.size and not lab.all_vote() and time.monotonic() < end:
        time.sleep(POLL_SECONDS)
    time.sleep(0.5)  # The primary shows a vote before the others have stored it.


class Steps:
    """Each step is noted as a fault, so that the history of a run tells the sequence."""

    def __init__(self, lab, rng, cut_power):
        self.lab, self.rng, self.cut_power = lab, rng, cut_power

    def note(self, step, name):
        role = "primary" if name in last_primaries(self.lab) else "standby"
        self.lab.notes.add(step, on=name, role=role)

    def stop(self, *names):
        for name in names:
            self.note("stop", name)
            self.lab.signal_daemon(name, signal.SIGTERM)
            time.sleep(self.rng.choice([0, 0.05, 0.5, 2.5]))
        for name in names:
            assert self.lab.nodes[name].daemon.wait(PATIENCE) == 0, f"{name} has ended badly"

    def stop_with_others(self, name):
        others = [other for other in running(self.lab) if other != name]
        self.stop(name, *self.rng.sample(others, self.rng.randint(len(others) // 2, len(others))))

    def restart_the_service(self, name):
        self.stop(name)
        self.note("start", name)
        self.lab.start(name)

    def replace_the_daemon(self, name):
        let_votes_rest(self.lab)
        self.note("replace-the-daemon", name)
        self.lab.kill_daemon(name)
        self.lab.start(name)
        self.wait_for_answer(name)

    def die(self, name):
        let_votes_rest(self.lab)
        self.note("die", name)
        self.cut_power(self.lab, name)

    def boot(self, name):
        self.note("boot", name)
        self.lab.boot(name)

    def wait_for_answer(self, name):
        """A daemon that is younger has no handler for SIGTERM yet."""
        self.lab.wait_for(lambda: self.lab.state(name), f"an answer of {name}")

    def take_one(self):
        name = self.rng.choice(list(self.lab.nodes))
        steps = [self.stop, self.stop, self.stop_with_others, self.restart_the_service,
                 self.replace_the_daemon, self.die, self.die]
        (self.rng.choice(steps) if self.lab.nodes[name].is_running() else self.boot)(name)
        if self.lab.nodes[name].is_running():
            self.wait_for_answer(name)
        time.sleep(self.rng.choice([0, 0, 0.3, 2, 4]))


def leave_a_minority_off(lab, rng, cut_power):
    """If nodes are off already, the others take the steps."""
    steps = Steps(lab, rng, cut_power)
    room = (lab.size - 1) // 2 - len(lab.off)
    for _ in range(rng.randint(2, 2 * lab.size + 1)):
        steps.take_one()
    spare = sorted(lab.nodes.keys() - last_primaries(lab))
    if room > 0 and spare and set(spare) <= set(running(lab)):
        rng.choice([steps.stop, steps.die])(rng.choice(spare))
    down = sorted(lab.nodes.keys() - running(lab) - last_primaries(lab))
    for name in rng.sample(down, min(room, len(down))):
        steps.note("stay-off", name)
        lab.leave_off(name)
    for name in rng.sample(list(lab.nodes), len(lab.nodes)):
        if not lab.nodes[name].is_running():
            steps.boot(name)
            time.sleep(rng.choice([0, 0.5, 3]))
