"""Settings files that a release takes, and what a build says to them.

There are three kinds. Samples are the files that came with the release. Values are those that its
list of keys names: defaults, examples, choices and the ends of ranges. Files are those of
tests/releases/settings.yaml, with which nodes really run.
"""

import ast
import contextlib
import json
import pathlib
import re
import subprocess
from typing import Any, Iterator

import yaml

from lab import AlwaysBareLab, Lab, merge
from release import AUTHORITY_SECRET, DCS, run

# The lists of conf/keys.h, and the places of their keys in a file.
PLACES = {
    "KEYS_LOCAL": ("",),
    "KEYS_POSTGRESQL_LOCAL": ("postgresql.",),
    "KEYS_POSTGRESQL_BOTH": ("postgresql.", "bootstrap.dcs.postgresql."),
    "KEYS_DYNAMIC": ("bootstrap.dcs.",),
}


def read_keys(source: pathlib.Path, name: str) -> list[tuple[Any, ...]]:
    program = (
        "#include <conf/keys.h>\n#define NULL None\n"
        "#define X(path, env, type, field, range, fallback, example, ...)"
        f" (path, env, #type, range, fallback, example),\n[{name}(X)]\n"
    )
    command = ["cc", "-E", "-P", "-I", str(source), "-"]
    return ast.literal_eval(subprocess.check_output(command, input=program, text=True).strip())


def read_value(kind: str, text: str) -> Any:
    is_text = kind in ("TEXT", "SECRET", "ADDRESS", "LISTEN", "MODE") or text.startswith("%")
    return text if is_text else yaml.safe_load(text)


def find_values(source: pathlib.Path) -> Iterator[dict[str, Any]]:
    for name, places in PLACES.items():
        for path, variable, kind, limits, fallback, example in read_keys(source, name):
            if path.endswith("authority_secret"):
                example = AUTHORITY_SECRET  # The list has only a word in the place of a key.
            texts = [fallback, example, *limits.replace("..", "|").split("|")]
            if kind == "BOOL":
                texts += ["true", "false"]
            for place in places:
                for text in filter(None, dict.fromkeys(texts)):
                    yield {"key": place + path, "value": read_value(kind, text)}
            for prefix in ("PGBATON_", "PATRONI_") if variable and (example or fallback) else ():
                key = places[0] + path
                yield {"key": key, "value": example or fallback, "variable": prefix + variable}


def with_own_passwords(settings: Any) -> Any:
    """The manual says to replace the passwords of the samples, and a new cluster insists on it."""
    samples = r'change-me|(?<=password: )secret\b|(?<=[":])secret(?=")'
    return json.loads(re.sub(samples, "5d1e0b7a94c3", json.dumps(settings)))


def nest(key: str, value: Any) -> Any:
    for word in reversed(key.split(".")):
        value = {word: value}
    return value


def validate(
    lab: Lab, programs: pathlib.Path, text: str, *options: str, **variables: str
) -> subprocess.CompletedProcess[str]:
    path = lab.dir / "validated.yaml"
    path.touch(mode=0o600)
    path.write_text(text)
    command = (programs / "pgbaton", "--validate-config", *options, path)
    return run(lab, *command, environment=variables)


def validate_value(
    lab: Lab, programs: pathlib.Path, base: dict[str, Any], case: dict[str, Any], *options: str
) -> subprocess.CompletedProcess[str]:
    """A value that comes from the environment is not in the file."""
    variables = {case["variable"]: case["value"]} if "variable" in case else {}
    settings = merge(base, nest(case["key"], case["value"]))
    if variables:
        settings = merge(settings, nest(case["key"], None))
    return validate(lab, programs, yaml.safe_dump(settings), *options, **variables)


@contextlib.contextmanager
def running(programs: pathlib.Path, case: dict[str, Any]) -> Iterator[Lab]:
    """A new cluster whose nodes have the settings of the case."""
    names = [f"n{number + 1}" for number in range(case.get("nodes", 1))]
    daemon = (str(programs / "pgbaton"),)
    with AlwaysBareLab(names, DCS | case.get("dcs", {}), daemon=daemon) as lab:
        for node in lab.nodes.values():
            node.change_settings(case.get("file", {}))
            node.settings_file.chmod(int(case.get("mode", "600"), 8))
        lab.start()
        yield lab


def is_serving(lab: Lab) -> bool:
    """False if a daemon has refused to run."""

    def has_ended() -> bool:
        return not all(node.is_running() for node in lab.nodes.values())

    def is_whole() -> bool:
        return all(lab.status(name, "/read-only") == 200 for name in lab.nodes) and lab.primary()

    lab.wait_for(lambda: has_ended() or is_whole(), "a cluster that serves")
    return not has_ended()


def effects(lab: Lab, case: dict[str, Any]) -> dict[str, Any]:
    """What the primary has made of the settings."""
    primary = lab.wait_for_primary()
    config = lab.rest(primary, "/config")[1]
    found = {key: config.get(key) for key in case.get("dcs", {}) if key != "postgresql"}
    found |= {name: lab.sql(primary, f"SHOW {name}")[0][0] for name in case.get("show", [])}
    return found | {"members": sorted(lab.members())}
