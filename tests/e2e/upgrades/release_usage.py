"""What the programs of users do: commands and requests, and what they rely on in the answers.

record_release.py keeps the steps of tests/releases/usage.yaml that a release can do, each with the
facts of its answer. A later build must give the same status and at least the same facts.
"""

import base64
import contextlib
import datetime
import http.client
import json
import pathlib
import re
import shlex
import time
from typing import Any, Iterator

import yaml

from lab import API_PASSWORD, API_USER, PASSWORD, PATIENCE, REST_PORT, Lab
from release import run

Step = dict[str, Any]
Answer = dict[str, Any]

# Programs compare these fields with words, so their values count as well as their types.
COMPARED = {"role", "state", "replication_state", "scope", "cluster", "pause", "phase"}
COMPARED_METRICS = re.compile(r"patroni_(primary|master|replica|postgres_running|is_paused)$")


def tree_facts(value: Any, path: str = "", with_values: bool = False) -> Iterator[str]:
    if isinstance(value, dict):
        for key, child in value.items():
            yield from tree_facts(child, f"{path}.{key}", with_values)
    elif isinstance(value, list):
        for place, child in enumerate(value):
            # A row of /history has its fields by their places.
            is_row = path.endswith("[]")
            yield from tree_facts(child, f"{path}[{place if is_row else ''}]", with_values)
    elif with_values or path.rpartition(".")[2].lower() in COMPARED:
        yield f"{path} = {json.dumps(value)}"
    elif value is not None:
        yield f"{path}: {type(value).__name__}"


def metrics_facts(text: str) -> Iterator[str]:
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", text, re.M):
        yield f"{name}: {kind}"
    for name, labels, value in re.findall(r"^(\w+)(\{.*\})? (\S+)$", text, re.M):
        yield name + "{" + ",".join(sorted(re.findall(r'(\w+)="', labels))) + "}"
        if COMPARED_METRICS.match(name):
            yield f"{name} = {value}"


def column_facts(text: str) -> Iterator[str]:
    """Of a table for people, or one with tabs. cut and awk count the columns."""
    head = re.search(r"^\|.*|^.*\t.*", text, re.M)
    for place, name in enumerate(re.split(r"[|\t]", head[0].strip("|")) if head else [], 1):
        yield f"column {place}: {name.strip()}"


def facts(step: Step, text: str) -> set[str]:
    form = step.get("read")
    if form is None:
        return set()
    if form == "metrics":
        return set(metrics_facts(text))
    if form == "columns":
        return set(column_facts(text))
    if form == "words":
        return set(re.findall(step["pattern"], text, re.M))
    tree = json.loads(text) if form == "json" else yaml.load(text, yaml.SafeLoader)
    return set(tree_facts(tree, with_values=step.get("values", False)))


def request(lab: Lab, name: str, line: str, body: str | None) -> tuple[int, str, set[str]]:
    """The status, the body, and the facts of the head."""
    method, path = line.split()
    token = base64.b64encode(f"{API_USER}:{API_PASSWORD}".encode()).decode()
    connection = http.client.HTTPConnection(lab.nodes[name].address, REST_PORT, timeout=PATIENCE)
    with lab.net.inside("client"), contextlib.closing(connection):
        connection.request(method, path, body, {"Authorization": f"Basic {token}"})
        answer = connection.getresponse()
        text = answer.read().decode()
    head = {f"Pgbaton-Answer: {code}" for code in answer.headers.get_all("Pgbaton-Answer", [])}
    if text:
        head.add(f"Content-Type: {answer.headers.get_content_type()}")
    return answer.status, text, head


def first_notice(lab: Lab, kind: str) -> str | None:
    """Of those that on_event has written into the files of release_production.py."""
    files = lab.dir.glob("*/postgres/notices")
    lines = [line for file in files for line in file.read_text().split("\n")[:-1]]
    found = [line for line in lines if json.loads(line)["kind"] == kind]
    return min(found, key=lambda line: json.loads(line)["time"], default=None)


def wait_for_a_backup(lab: Lab) -> dict[str, Any]:
    """Until a restore to the present can take the last one. Returns `backup` of GET /cluster."""
    primary = lab.wait_for_primary()

    def told() -> dict[str, Any] | None:
        backup = lab.rest(primary, "/cluster")[1].get("backup", {})
        return backup if backup.get("last") and not backup.get("running") else None

    backup = lab.wait_for(told, "a backup")
    usable = int(time.time()) + 2  # pgBackRest notes the end of a backup in whole seconds.
    lab.wait_for(lambda: time.time() > usable, "a time after the backup")
    return backup


def agree_on_scheduled_restarts(lab: Lab) -> bool:
    """`flush` trusts the node that it asks, which hears of another node's plan a moment later."""
    views = [lab.members_seen_by(name) or {} for name in lab.nodes]
    plans = [{name: one.get("scheduled_restart") for name, one in view.items()} for view in views]
    return all(plan == plans[0] for plan in plans)


class User:
    """Takes steps in a healthy lab, with the pgbatonctl of a folder."""

    def __init__(self, lab: Lab, programs: pathlib.Path) -> None:
        self.lab = lab
        self.ctl = (programs / "pgbatonctl", "-c", lab.nodes["n1"].settings_file)
        self.text = ""  # Of the last answer, for the report of a test that failed.

    def take(self, step: Step) -> Answer:
        lab = self.lab
        lab.wait_until_healthy()
        lab.wait_for(lambda: agree_on_scheduled_restarts(lab), "one view of the scheduled restarts")
        names = {"primary": lab.wait_for_primary(), "replica": lab.replicas()[0]}
        postmaster = lab.nodes[names["replica"]].postmaster()
        moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
        values = names | {"folder": str(lab.dir), "now": moment}

        def fill(text: str) -> str:
            return re.sub(r"\$(\w+)", lambda found: values[found[1]], text)

        found: set[str] = set()
        if "command" in step:
            words = shlex.split(fill(step["command"]))
            where = names.get(step["at"], step["at"]) if "at" in step else "client"
            ctl = (*self.ctl[:2], lab.nodes[where].settings_file) if "at" in step else self.ctl
            done = run(lab, *ctl, *words, environment={"PGPASSWORD": PASSWORD}, where=where)
            status, text, self.text = done.returncode, done.stdout, done.stdout + done.stderr
            is_good = status == 0
        elif "notice" in step:
            self.text = text = lab.wait_for(lambda: first_notice(lab, step["notice"]), "a notice")
            status, is_good = 0, True
        else:
            body = fill(json.dumps(step["body"])) if "body" in step else None
            status, text, found = request(lab, names[step["to"]], fill(step["request"]), body)
            self.text, is_good = text, status < 300
        if is_good:
            passing = tuple(step.get("without", "").split())
            found |= {one for one in facts(step, text) if not one.startswith(passing)}
        if is_good and step.get("then") == "the replica is the primary":
            lab.wait_for(lambda: lab.primary() == names["replica"], step["then"])
        if is_good and step.get("then") == "the replica has restarted":
            replica = lab.nodes[names["replica"]]
            lab.wait_for(lambda: replica.postmaster() not in (None, postmaster), step["then"])
        if is_good and step.get("then") == "there is a backup":
            wait_for_a_backup(lab)
        if is_good and step.get("then") == "the backups are verified":
            lab.wait_for(lambda: wait_for_a_backup(lab).get("verified"), step["then"])
        if is_good and step.get("then") == "the cluster tells of the test":
            lab.wait_for(lambda: wait_for_a_backup(lab).get("tested"), step["then"])
        return {"status": status, "facts": sorted(found)}

    def find_options(self) -> list[str]:
        """For each option that the programs have, a command line that shows the help if they do."""
        daemon = self.ctl[0].with_name("pgbaton")
        overview = run(self.lab, *self.ctl, "--help").stdout
        commands = re.findall(r"^  ([a-z][-a-z]+) ", overview, re.M)
        lines = []
        for begin in ("pgbaton", "pgbatonctl", *(f"pgbatonctl {command}" for command in commands)):
            words = (daemon,) if begin == "pgbaton" else (*self.ctl, *begin.split()[1:])
            # The empty name begins every long option, so getopt lists them, the hidden ones too.
            names = re.findall(r"'(--[a-z][-a-z0-9]*)'", run(self.lab, *words, "--=").stderr)
            letters = re.findall(r"[ \[(](-[a-zA-Z])\b", run(self.lab, *words, "--help").stdout)
            lines.append(f"{begin} --help")
            for name in sorted(set(names) - {"--help"}):
                forms = [f"{begin} {name}{value} --help" for value in ("=1", "", "={}")]
                lines.append(next(form for form in forms if self.knows(form)))
            lines += filter(self.knows, [f"{begin} {x} 1 --help" for x in sorted(set(letters))])
        return lines

    def knows(self, line: str) -> bool:
        program, *words = line.split()
        begin = self.ctl if program == "pgbatonctl" else (self.ctl[0].with_name(program),)
        return run(self.lab, *begin, *words).returncode == 0


REMOVED = {".auto_backup.require_mark: bool"}  # `backup enable` no longer stores this key.


def differences(recorded: Answer, answer: Answer) -> list[str]:
    if answer["status"] != recorded["status"]:
        return [f"the status is {answer['status']}, and was {recorded['status']}"]
    return [f"it lacks {fact}" for fact in recorded["facts"]
            if fact not in answer["facts"] and fact not in REMOVED]
