"""The manual's recipes for on_event, against a web server and a mail server on each loopback."""

import contextlib
import email
import http.server
import json
import pathlib
import socketserver
import threading

import pytest
import yaml

import manual
from lab import BareLab

pytestmark = pytest.mark.rotates

WEB_PORT = 8080
MAIL_PORT = 2525
WEBHOOK, MAIL = (
    yaml.safe_load(text)["on_event"]
    .replace("https://hooks.example.org", f"http://127.0.0.1:{WEB_PORT}")
    .replace("mail.example.org", f"127.0.0.1:{MAIL_PORT}")
    for text in manual.blocks(manual.page("notifications"), "yaml"))


class Inbox:
    """What the servers of all nodes have taken."""

    def __init__(self):
        self.posts = []
        self.mails = []
        self.refuses = False

    def find(self, **fields):
        return [post for post in self.posts if fields.items() <= post.items()]


class Web(http.server.BaseHTTPRequestHandler):
    def do_POST(self):  # noqa: N802
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        refuses = self.server.inbox.refuses
        if not refuses:
            self.server.inbox.posts.append(body)
        self.send_response(503 if refuses else 204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Mail(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 ready\r\n")
        for line in self.rfile:
            if line == b"DATA\r\n":
                self.wfile.write(b"354 go on\r\n")
                lines = []
                while (line := self.rfile.readline()) not in (b".\r\n", b""):
                    lines.append(line)
                self.server.inbox.mails.append(email.message_from_bytes(b"".join(lines)))
            self.wfile.write(b"221 bye\r\n" if line == b"QUIT\r\n" else b"250 ok\r\n")


@contextlib.contextmanager
def serving(lab, name, port, handler, inbox):
    with lab.net.inside(name):
        server = socketserver.ThreadingTCPServer(("127.0.0.1", port), handler)
    server.inbox = inbox
    threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
    with server:
        try:
            yield
        finally:
            server.shutdown()


def set_command(lab, command):
    for node in lab.nodes.values():
        node.change_settings({"on_event": command, "on_event_delay": 2})
        if node.is_running():
            assert lab.rest(node.name, "/reload", "POST")[0] == 202


@contextlib.contextmanager
def listening(lab):
    inbox = Inbox()
    with contextlib.ExitStack() as servers:
        for name in lab.nodes:
            servers.enter_context(serving(lab, name, WEB_PORT, Web, inbox))
            servers.enter_context(serving(lab, name, MAIL_PORT, Mail, inbox))
        yield inbox


def codes(answer):
    return {finding["code"] for finding in answer["findings"]}


def test_the_recipes_tell_of_a_failover_and_of_a_cluster_without_a_quorum():
    with BareLab(dcs={"synchronous_mode": "quorum"}) as lab, listening(lab) as inbox:
        set_command(lab, WEBHOOK)
        lab.start()
        lab.wait_until_synchronous()
        old = lab.wait_for_primary()
        epoch = lab.epoch()
        inbox.refuses = True
        lab.net.cut(old)
        lab.kill_node(old)
        new = lab.wait_for_another_primary(old)
        lab.wait_for(lambda: "on_event_failed" in codes(lab.rest(new, "/cluster")[1]), "a failure")
        inbox.refuses = False

        def find_failover():
            return [post for post in inbox.find(kind="change")
                    if post["change"]["from_epoch"] == epoch]

        post = lab.wait_for(find_failover, "the failover")[0]
        assert (post["change"]["cause"], post["change"]["loss"]["state"]) == ("silent", "none")
        assert post["subject"] == f"pgbaton demo: Failover from {old} to {new}, nothing was lost"
        assert f"Cause: {old}: no other node could reach it" in post["text"]
        lab.wait_for(lambda: [finding for post in inbox.find(kind="verdict", level="warning")
                              for finding in post["findings"] if finding.get("member") == old],
                     "the warning")

        set_command(lab, MAIL)
        [last] = set(lab.nodes) - {old, new}
        lab.kill_node(new)
        subject = f"pgbaton demo: Clients are not served, as seen by {last}"
        mail = lab.wait_for(
            lambda: [mail for mail in inbox.mails if mail["Subject"] == subject], "the mail")[0]
        assert mail["To"] == "dba@example.org" and "\nwrong: " in mail.get_payload()


def test_a_command_that_hangs_holds_nothing_up_and_a_witness_tells_the_rest():
    def has_command(name):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return any(pathlib.Path(f"/proc/{pid}/comm").read_text() == "sleep\n"
                       for pid in lab.net.pids(name))
        return False

    with BareLab() as lab, listening(lab) as inbox:
        witness = lab.nodes["n3"]
        witness.make_witness()
        set_command(lab, "false")
        for name in ("n1", "n2"):
            lab.nodes[name].change_settings({"on_event": "exec sleep 3600"})
        lab.start()
        lab.wait_for(lambda: lab.ctl("switchover", "--force", check=False).returncode == 0, "a way")
        teller = lab.wait_for(lambda: next(filter(has_command, ("n1", "n2")), None), "a run")
        [other] = {"n1", "n2"} - {teller}
        lab.stop_daemon(teller)
        assert "on_event failed" not in lab.nodes[teller].log.read_text()  # By its time limit.
        assert not has_command(teller)
        lab.kill_node(other)
        set_command(lab, WEBHOOK)
        lab.wait_for(lambda: inbox.find(kind="verdict", level="wrong", node="n3"), "the verdict")
        lab.wait_for(lambda: inbox.find(kind="change", node="n3"), "the switchover")


def test_a_removed_node_that_boots_reports_no_outage():
    with BareLab() as lab, listening(lab) as inbox:
        lab.start()
        lab.wait_until_healthy()
        primary, name = lab.wait_for_primary(), lab.replicas()[0]
        lab.ctl("member", "remove", name, "--force", on=primary)
        lab.stop_daemon(name)
        set_command(lab, WEBHOOK)
        lab.start(name)
        lab.wait_for(lambda: lab.status(name, "/cluster") == 503, "that it knows of its removal")
        lab.wait_while(lambda: not inbox.find(node=name), 20, "its silence")
        for member in lab.nodes.keys() - {name}:
            lab.kill_node(member)
        lab.wait_while(lambda: not inbox.find(node=name), 15, "its silence without any member")
