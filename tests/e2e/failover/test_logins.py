"""Log-ins fail or hang, and the daemon acts only on what it has seen."""

import contextlib
import os
import pathlib
import re
import socket
import subprocess
import threading

import psycopg2
import pytest

from lab import BareLab, dsn

pytestmark = pytest.mark.rotates

# Without a line for the socket the daemon logs in by TCP.
ONLY_TCP = ["host all all all scram-sha-256", "host replication all all scram-sha-256"]


def problem(lab):
    return str(lab.rest("n1", "/cluster"))


def prlimit(node, *options):
    return subprocess.check_output(["prlimit", f"--pid={node.postmaster()}", *options],
                                   user="postgres", group="postgres", text=True).strip()


def test_sound_libraries_stay_if_logins_fail_for_another_reason():
    with BareLab(names=("n1",), dcs={"ttl": 10, "postgresql": {"pg_hba": ONLY_TCP}}) as lab:
        lab.start()
        lab.wait_until_healthy()
        node = lab.nodes["n1"]
        auto = node.data / "postgresql.auto.conf"
        admin = lab.connect("n1")
        run = admin.cursor().execute
        run("ALTER SYSTEM SET session_preload_libraries = auto_explain, plpgsql")

        def is_told_and_kept(words):
            run("SELECT pg_reload_conf()")
            lab.wait_for(lambda: words in problem(lab) or "auto_explain" not in auto.read_text(),
                         words)
            assert "auto_explain" in auto.read_text()

        # The postmaster cannot fork. By TCP libpq does not pass its words on.
        limit = prlimit(node, "--nproc", "--output=SOFT", "--noheadings")
        prlimit(node, "--nproc=1:")
        is_told_and_kept("TasksMax")
        prlimit(node, f"--nproc={limit}:")

        run("ALTER ROLE ALL SET local_preload_libraries = nowhere")
        is_told_and_kept("fix session_preload_libraries")

        run("ALTER ROLE ALL RESET local_preload_libraries")
        run("ALTER SYSTEM SET session_preload_libraries = auto_explain, 'not here'")
        run("SELECT pg_reload_conf()")
        lab.wait_for(lambda: "auto_explain" not in auto.read_text(), "the libraries are taken back")


def make_it_log_in(session):
    """After a reload the daemon tries a log-in at once."""
    session.cursor().execute("SELECT pg_reload_conf()")


def refuse_logins(lab, name):
    """Returns a session from before, with which the limit of processes was reached."""
    session = lab.connect(name)
    prlimit(lab.nodes[name], "--nproc=1:")
    make_it_log_in(session)
    return session


IMPATIENT = {"ttl": 10, "primary_probe_timeout": 2}


def test_a_primary_that_lets_nobody_in_is_replaced_but_only_once():
    with BareLab(dcs=IMPATIENT) as lab:
        lab.start()
        lab.wait_until_healthy()
        old = lab.primary()
        refuse_logins(lab, old)
        new = lab.wait_for_another_primary(old)
        lab.wait_until_healthy()
        assert "all logins fail: could not fork" in lab.nodes[old].log.read_text()
        # Its old sessions could write all the time, so the refusals are no part of the outage.
        lab.wait_for(lambda: re.search(r"not serve new sessions for its last .*could not fork",
                                       lab.ctl("why").stdout), "the cause")

        epoch = lab.epoch()
        session = refuse_logins(lab, new)
        lab.wait_for(lambda: "possibly for the same cause" in lab.nodes[new].log.read_text()
                     or lab.epoch() != epoch, "a decision")
        assert (lab.epoch(), lab.status(new, "/primary")) == (epoch, 200)
        session.cursor().execute("CREATE TABLE still_served ()")


def test_a_replica_that_lets_nobody_in_takes_no_reads_and_is_restarted_if_that_helps():
    with BareLab(names=("n1", "n2"), dcs=IMPATIENT) as lab:
        lab.start()
        lab.wait_until_healthy()
        name, = lab.replicas()
        node = lab.nodes[name]
        postmaster = node.postmaster()
        limit = prlimit(node, "--nproc", "--output=SOFT", "--noheadings")
        with lab.undisturbed():
            session = refuse_logins(lab, name)
            lab.wait_for(lambda: lab.status(name, "/replica") == 503, "no more reads")
            prlimit(node, f"--nproc={limit}:")
            lab.wait_for(lambda: lab.status(name, "/replica") == 200, "reads again")
            assert node.postmaster() == postmaster

            # What RemoveIPC does. From version 15 on each log-in needs the statistics in there.
            if session.server_version < 150000:
                return
            maps = "".join(pathlib.Path(f"/proc/{pid}/maps").read_text()
                           for pid in (postmaster, session.get_backend_pid()))
            for path in set(re.findall(r"/dev/shm/PostgreSQL\.\d+$", maps, re.MULTILINE)):
                os.unlink(path)
            make_it_log_in(session)
            lab.wait_for(lambda: "RemoveIPC" in node.log.read_text(), "the cause is named")
            lab.wait_for(lambda: lab.try_sql(name, "SELECT 1"), "a log-in")
            assert node.postmaster() != postmaster
            lab.wait_until_healthy()


def test_failed_logins_of_the_daemon_do_not_count_while_clients_get_in():
    # A file of the node names a library that is not there, and the clients ask for none.
    with BareLab(names=("n1",), dcs=IMPATIENT) as lab:
        node = lab.nodes["n1"]
        lab.start()
        lab.wait_until_healthy()
        sessions = [lab.connect("n1")]
        without_libraries = f"{dsn(node.address)} options=-csession_preload_libraries="
        with open(node.data / "postgresql.base.conf", "a") as file:
            file.write("session_preload_libraries = nowhere\n")
        make_it_log_in(sessions[0])

        def is_refusing():
            return "all logins fail" in node.log.read_text()

        def clients_come():
            sessions[:] = [sessions[-1], lab.connect(without_libraries)]
            return not is_refusing()

        lab.wait_while(clients_come, 12, "clients get in")
        lab.wait_for(is_refusing, "the verdict, once no client shows the opposite")


def test_a_server_whose_connections_are_all_in_use_is_fit():
    dcs = {**IMPATIENT, "postgresql": {"parameters": {"max_connections": 25}}}
    with BareLab(names=("n1",), dcs=dcs) as lab:
        lab.start()
        lab.wait_until_healthy()
        sessions = []
        with pytest.raises(psycopg2.OperationalError, match="too many clients"):
            for _ in range(26):
                sessions.append(lab.connect("n1"))
        make_it_log_in(sessions[0])
        lab.wait_while(lambda: "cannot serve" not in lab.nodes["n1"].log.read_text(), 12, "fit")


@contextlib.contextmanager
def ldap_server(lab):
    """Takes every password on the loopback of n1. After the event is set it answers no more."""
    success = bytes.fromhex("300c 020101 6107 0a0100 0400 0400")
    hangs = threading.Event()
    with lab.net.inside("n1"):
        listener = socket.create_server(("127.0.0.1", 3890))

    def serve():
        with contextlib.suppress(OSError), contextlib.ExitStack() as callers:
            while True:
                caller = callers.enter_context(listener.accept()[0])
                if not hangs.is_set() and caller.recv(1000):
                    caller.sendall(success)

    thread = threading.Thread(target=serve)
    thread.start()
    with listener:
        try:
            yield hangs
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()


@contextlib.contextmanager
def logging_in_by_ldap():
    """The daemon is refused at the socket. The clients of the lab need no LDAP."""
    ldap = "host all all 127.0.0.1/32 ldap ldapserver=127.0.0.1 ldapport=3890 ldapprefix=cn="
    dcs = {"ttl": 10, "postgresql": {"pg_hba": [ldap, *ONLY_TCP],
                                     "parameters": {"authentication_timeout": 600}}}
    with BareLab(names=("n1",), dcs=dcs) as lab, ldap_server(lab) as hangs:
        lab.start()
        lab.wait_until_healthy()
        end_sessions(lab)
        lab.wait_for(lambda: ways(lab) == {"tcp"}, "the daemon has logged in by TCP")
        yield lab, hangs


def end_sessions(lab):
    lab.sql("n1", "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                  " WHERE application_name = 'pgbaton'")


def ways(lab):
    rows = lab.sql("n1", "SELECT client_addr FROM pg_stat_activity"
                         " WHERE application_name = 'pgbaton'")
    return {"socket" if address is None else "tcp" for address, in rows}


def test_the_daemon_tries_its_socket_again_if_a_login_by_tcp_hangs():
    with logging_in_by_ldap() as (lab, hangs), lab.undisturbed():
        hangs.set()
        end_sessions(lab)
        lab.wait_for(lambda: "socket" in ways(lab), "the daemon has logged in at the socket")
        lab.wait_until_healthy()


def test_a_primary_is_not_given_up_because_ldap_holds_up_its_probe():
    with logging_in_by_ldap() as (lab, hangs):
        log = lab.nodes["n1"].log
        epoch = lab.epoch()
        hangs.set()
        lab.wait_for(lambda: "cannot serve" in log.read_text(), "the probe hangs")
        lab.wait_for(lambda: "is serving again" in log.read_text() or lab.epoch() != epoch,
                     "its end")
        assert (lab.wait_for_primary(), lab.epoch()) == ("n1", epoch)
