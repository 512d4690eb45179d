"""Generates the pages in this directory from the programs. `make docs` runs it.

The commands and the settings are what the programs print. The routes and the metrics come from
their tables in api/, and the findings from findings/table.h.
rest.toml describes each route, and must match that table.
"""

import itertools
import os
import pathlib
import re
import subprocess
import tomllib
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD = pathlib.Path(os.environ.get("PGBATON_BUILD", ROOT / "build/debug"))
NOTICE = "<!-- `make docs` writes this page, see docs/reference/generate.py. Do not edit it. -->"


def output(program: str, *arguments: str) -> str:
    return subprocess.run([BUILD / program, *arguments], check=True, text=True,
                          stdout=subprocess.PIPE).stdout


def prose(text: str) -> str:
    """Markdown would treat <data_dir> as a tag."""
    return text.replace("<", "&lt;")


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [head, ["---"] * len(head), *rows]
    cells = ([cell.replace("|", "\\|") for cell in line] for line in lines)
    return "\n".join(f"| {' | '.join(line)} |" for line in cells)


def block(text: str) -> str:
    return f"```text\n{text.strip()}\n```"


def page(title: str, parts: Iterable[str]) -> str:
    return "\n\n".join([f"# {title}", NOTICE, *(part.strip() for part in parts)]) + "\n"


# --- Commands ---

CLI_HEAD = """
`pgbatonctl` talks to the nodes over HTTP. On a node it needs no options, but it must be able to
read the settings file, so use `sudo`. `CLUSTER` is the `scope` setting, which `setup` sets to `ha`.

It exits with status 0 on success, 1 if the request failed or was refused, and 2 if the command line
is invalid. `check` exits with 0 if everything is ok, 1 if there are warnings, and 2 if something is
wrong. `PGBATONCTL_CONFIG_FILE` is equivalent to `--config-file`, and `LOGLEVEL=DEBUG` prints each
request. It never sends a change twice: if the response is lost, it reports `no answer` and exits
with status 1.
"""

DAEMON_TAIL = """
SIGHUP reloads the settings. SIGTERM and SIGINT hand over the primary role, stop PostgreSQL, and
stop the daemon. After SIGKILL, PostgreSQL keeps running, and the next daemon takes control of it.
SIGUSR2 replaces the running daemon with the installed program, unless that program cannot run or
cannot load the settings.
"""


def commands() -> dict[str, str]:
    """The purpose of each command of pgbatonctl."""
    listed = output("pgbatonctl", "--help").split("\nCommands:\n")[1]
    return dict(re.findall(r"^  ([a-z-]+) +(.+)$", listed, re.MULTILINE))


def cli_page() -> str:
    purposes = commands()
    parts = [CLI_HEAD, block(output("pgbatonctl", "--help").split("\nCommands:\n")[0])]
    parts.append(table(["command", "purpose"],
                       ([f"[`{name}`](#{name})", text] for name, text in purposes.items())))
    for name in purposes:
        parts += [f"## {name}", block(output("pgbatonctl", name, "--help"))]
    parts += ["## The daemon", block(output("pgbaton", "--help")), DAEMON_TAIL]
    return page("Commands", parts)


# --- Settings ---

SETTINGS_HEAD = """
A node's settings are in `/etc/pgbaton/pgbaton.yaml`. Each dot in a key is one level of YAML
nesting. [`pgbaton.yaml`](../../conf/pgbaton.yaml) has the same keys with examples. Times are in
seconds and sizes in bytes, unless you specify a unit, as in `500ms` or `16MB`.

Depending on the key, a change takes effect after a
[reload](../configure.md#the-settings-of-a-node), after a
[restart of the daemon](../restart.md#restart-only-the-daemon), or only in a new cluster.

Each password can be [read from a file](../passwords.md#passwords-in-files): append `_file` to its
key, or `_FILE` to its environment variable.
"""

CLUSTER_HEAD = """
All nodes share these settings. Change them with `pgbatonctl edit-config`. A new cluster takes its
initial values from `bootstrap.dcs` in the settings file.
"""

CLUSTER_PREFIX = "bootstrap.dcs."
NO_EFFECT = "no effect"


class Setting(NamedTuple):
    path: str
    sentence: str
    allowed: str
    default: str
    when: str


def read_setting(path: str, comment: str) -> Setting:
    """The comment is "Sentence. (allowed; default VALUE; when)", or has fewer parts."""
    sentence, _, brackets = comment.removesuffix(")").rpartition(". (")
    if not sentence:
        raise ValueError(f"the sample has no valid comment for {path}: {comment}")
    *facts, when = brackets.split("; ")
    defaults = [fact for fact in facts if re.match("default (?!port )", fact)]
    allowed = ", ".join(fact for fact in facts if fact not in defaults).replace("|", ", ")
    default = "".join(f"`{fact.removeprefix('default ')}`" for fact in defaults)
    return Setting(path, prose(f"{sentence}."), allowed, default, when)


def settings() -> Iterator[Setting]:
    """In the sample each key has one line of comment before it, and a section has none."""
    sections: list[str] = []
    comment = ""
    for line in output("pgbaton", "--generate-sample-config").splitlines():
        if match := re.fullmatch(r"( *)#?(\w+):( .*)?", line):
            sections[len(match[1]) // 2:] = [match[2]]
            if match[3]:
                yield read_setting(".".join(sections), comment)
        comment = line.strip().removeprefix("# ")


def section_of(setting: Setting) -> str:
    section, dot, _ = setting.path.partition(".")
    return section if dot else "General"


def settings_table(chosen: Iterable[Setting]) -> str:
    return table(["key", "what it does", "values", "default", "takes effect"],
                 ([f"`{path.removeprefix(CLUSTER_PREFIX)}`", *rest] for path, *rest in chosen))


def settings_page() -> str:
    every = list(settings())
    effective = [one for one in every if one.when != NO_EFFECT]
    shared = [one for one in effective if one.path.startswith(CLUSTER_PREFIX)]
    local = [one for one in effective if one not in shared]
    parts = [SETTINGS_HEAD, "## The configuration of the cluster", CLUSTER_HEAD,
             settings_table(one._replace(when="edit-config") for one in shared),
             "## The settings of a node"]
    for section in dict.fromkeys(map(section_of, local)):
        parts += [f"### {section}",
                  settings_table(one for one in local if section_of(one) == section)]
    parts += ["## Settings without an effect",
              "You can leave these Patroni settings in your files.",
              table(["key", "why"], ([f"`{one.path.removeprefix(CLUSTER_PREFIX)}`", one.sentence]
                                     for one in every if one.when == NO_EFFECT))]
    return page("Settings", parts)


# --- Metrics ---

METRICS_HEAD = """
Each node serves these metrics at `GET /metrics`, with the labels `scope` and `name`. Those that
start with `patroni_` are the same as Patroni's. Those that start with `pgbaton_repository_` exist
only if there are several backup repositories. [Monitoring](../monitoring.md#alerts) explains the
alerts.
"""


def metrics() -> Iterator[tuple[str, str, str]]:
    """The name, the type and the help of each."""
    source = (ROOT / "api/metrics.c").read_text()
    for prefix, array in (("pgbaton", "own"), ("pgbaton", "of_repositories"),
                          ("pgbaton", "of_slots"), ("patroni", "known")):
        entries = source.split(f" {array}[] = {{")[1].split("\n};")[0]
        for kind, name, text in re.findall(r'(GAUGE|COUNTER)\(\s*(\w+),((?:\s*"[^"]*")+)', entries):
            yield f"{prefix}_{name}", kind.lower(), "".join(re.findall('"([^"]*)"', text))


def metrics_page() -> str:
    rows = ([f"`{name}`", kind, prose(text)] for name, kind, text in metrics())
    return page("Metrics", [METRICS_HEAD, table(["metric", "type", "meaning"], rows)])


# --- Findings ---

FINDINGS_HEAD = """
A finding is a problem or a notable condition on a node or in the cluster. `list`, `check`, the
status page, `GET /cluster` and the metric `pgbaton_finding` all report it with the same code. A
code keeps its meaning in later versions, but its message and its section may change. In the tables,
words in capitals are placeholders, and the one in bold is the finding's subject. Words in italics
describe text that varies from case to case. Some findings add a clause, such as the last change
before the problem started.

A `note` is advice, or a state that may be intentional. It affects neither the verdict nor the exit
status. A `warning` needs attention, and a finding of level `wrong` needs it immediately. The
verdict is `wrong` only if clients are not being served. A node lists at most five findings with the
same code, and counts the rest.

If a condition is intentional, accept the finding. It is then shown as accepted, and counts as a
note:

```text
pgbatonctl edit-config -s 'accept_findings=[fsync_off@n3, "slot_not_copied:debug"]'
```

Each entry is a code, optionally followed by `@MEMBER`, `:SUBJECT`, or both. Accepting a finding
does not change which replica takes over. You cannot accept a finding that there is no primary, or
that a node is down.
"""

STRINGS = r'(?:\s*(?:"(?:[^"\\]|\\.)*"|[A-Z_()]))+?'

# Some arguments are clauses, and not values. The reference shows one form that a user would see.
CLAUSES = {
    "{standbys_lack_wal_or_are_behind}":
        "too few synchronous standbys are receiving WAL, or because they are {size} behind",
    "{repair_or_wait}": "fix a standby that is not receiving WAL; for one that is behind, wait, "
                        "or slow down the bulk write",
    "{with_little_lag}": "", "{last_change}": "", "{more}": "", "{outlook}": "",
    "stop it{how}": "stop it", "{first}put": "put", "{first}`": "`", "{in}": " in ",
    "{of_role}": ' of the role "{role}"', "locale{name}": 'locale "{name}"',
    "{pause}": "the cluster is paused, and its", "{begin_or_end}": "begin",
    "repo{*number}": "repo2", "repo{number}": "repo2",
    "{ended_or_failed_to_start}": "failed to start, or exited several times",
    "{advice_that_fits_the_blocker}":
        "for a session: check pg_stat_activity, and terminate that transaction if it is not needed",
    "{alternative}": "start a node that can take over", "{reload}": "systemctl reload pgbaton",
}


def show_arguments(text: str) -> str:
    for argument, clause in CLAUSES.items():
        text = text.replace(argument, clause)
    if re.search(r"[\w}]\{|\}\w", text):
        raise ValueError(f"an argument touches a word, so CLAUSES needs its text: {text}")
    if whole := re.fullmatch(r"\{(\w+)\}", text):
        return f"*{whole[1].replace('_', ' ')}*"
    return re.sub(r"\{(\*?)(\w+)\}", lambda m: m[1] * 2 + m[2].upper() + m[1] * 2, text)


def words_of(source: str) -> str:
    """The text of adjacent C strings and macros."""
    macros = dict(re.findall(r'#define (\w+) +"(.*)"', "".join(
        (ROOT / file).read_text() for file in ("base/words.h", "findings/render.c"))))
    macros |= {"CTL_NAME": "pgbatonctl", "PRODUCT_NAME": "pgbaton"}
    source = re.sub(r'CTL\("([^"]*)"\)', r'"`pgbatonctl \1`"', source.split("PRIVATE(")[0])
    text = "".join(macros[name] if name else re.sub(r"\\(.)", r"\1", string) for string, name
                   in re.findall(r'"((?:[^"\\]|\\.)*)"|(\w+)', source))
    return show_arguments(prose(text).removesuffix(";"))


def level_of(level: str, traits: str) -> str:
    more = [("OUTAGE|SHUTS_OUT", "wrong on the primary"),
            ("STATE|CAUSE", "wrong while the node is not serving")] if level != "WRONG" else []
    more.append(("RANKS_LAST|WRONG_ROWS", "an otherwise equal replica is promoted first"))
    more.append(("WRONG_ROWS", "`/replica` returns 503"))
    return "; ".join([level.lower(), *(text for names, text in more if re.search(names, traits))])


def findings_page() -> str:
    source = re.sub(r'#include "(.*)"', lambda m: (ROOT / m[1]).read_text(),
                    (ROOT / "findings/table.h").read_text())
    shared = re.compile(r'^SHARED\((\w+), (\w+), (\w+), (\w+), "[^"]*",', re.MULTILINE)
    in_check = {code: f"; {own.lower()} in `check`"
                for code, _, level, own in shared.findall(source) if own != level}
    # See pgctl/effects/tell.c.
    in_check["TRANSACTIONS_FAIL"] = "; note if the only errors are duplicate keys"
    source = shared.sub(r"ROW(\1, \2, \3,", source)
    rows = re.findall(rf"^ROW\((\w+), (\w+), (\w+), ([\w |]+),({STRINGS}),({STRINGS})\)$(?!\n )",
                      source, re.MULTILINE)
    if len(rows) != source.count("\nROW("):
        raise ValueError("a row of findings/table.h is not in the expected form")
    parts = [FINDINGS_HEAD]
    for topic, title in re.findall(r'^TOPIC\((\w+), "(.*)"\)', source, re.MULTILINE):
        parts += [f"## {title}", table(["code", "level", "message", "what to do"], (
            [f"`{code.lower()}`", level_of(level, traits) + in_check.get(code, ""),
             words_of(sentence), words_of(remedy)]
            for code, of, level, traits, sentence, remedy in rows if of == topic))]
    return page("Findings", parts)


# --- HTTP ---

def rest() -> dict[str, Any]:
    return tomllib.loads((HERE / "rest.toml").read_text())


def routes() -> dict[str, str]:
    """For each "METHOD /path", whether it has a body: none, optional or required."""
    found = re.findall(r'\{"([A-Z]+)", +"(\w+)", +ROUTE_(\w+), +ROUTE_BODY_(\w+),',
                       (ROOT / "api/route.c").read_text())
    return {f"{method} /{segment}": body.lower()
            for method, segment, kind, body in found if kind != "UNKNOWN"}


def route_of(call: dict[str, Any]) -> str:
    """Only the first segment of a path chooses the route."""
    return "/".join(call["request"].split("/")[:2])


def require_same(what: str, program: set[str], described: set[str]) -> None:
    if program != described:
        raise ValueError(f"docs/reference/rest.toml omits the {what} {sorted(program - described)},"
                         f" and has unknown ones: {sorted(described - program)}")


def check_rest(text: dict[str, Any]) -> None:
    require_same("routes", set(routes()), {route_of(call) for call in text["call"]})
    checks = re.findall(r'\{"/?([\w-]+)", +HEALTH_', (ROOT / "api/health.c").read_text())
    # health.c finds the last three without its tables.
    require_same("health checks", {*checks, "", "read-only", "health"},
                 set(re.findall(r"`/([\w-]*)`", " ".join(text["health"]))))
    fields = re.findall(r'(?:(?:field_text|read_flag)\(\s*body|text_equal\(field->key), "([\w-]+)"',
                        (ROOT / "api/request.c").read_text())
    described = itertools.chain.from_iterable(call.get("fields", {}) for call in text["call"])
    require_same("fields", set(fields), set(described))


def describe_call(call: dict[str, Any]) -> Iterator[str]:
    yield f"### {call['request']}"
    body = routes()[route_of(call)]
    yield call["text"].strip() + ("" if body == "none" else f" The body is {body}.")
    if "fields" in call:
        yield table(["field", "meaning"],
                    ([f"`{name}`", text] for name, text in call["fields"].items()))
    if "status" in call:
        yield block(f"> {call['request']} {call.get('body', '')}".rstrip() +
                    f"\n< {call['status']} {call.get('answer', '').strip()}")


def rest_page() -> str:
    text = rest()
    check_rest(text)
    parts = [text["head"], "## Health checks", text["health_head"],
             table(["path", "returns 200 if"], text["health"].items()), "## Calls"]
    for call in text["call"]:
        parts += describe_call(call)
    return page("HTTP", parts)


PAGES = {"cli.md": cli_page, "settings.md": settings_page, "metrics.md": metrics_page,
         "findings.md": findings_page, "rest.md": rest_page}

if __name__ == "__main__":
    for file, make in PAGES.items():
        (HERE / file).write_text(make())
