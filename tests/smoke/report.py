"""The text that a user pastes into a bug."""

import re
from typing import NamedTuple

OUTPUT_LINES = 40
HIDDEN = "[hidden]"
NOT_TRIED = (
    "the installation itself, with the scripts of the package",
    "the unit under systemd: its sandbox, its cgroup, and what SELinux allows a service",
    "`setup` and `join`, a second machine, and so the firewall",
    "the virtual IP, the watchdog, PgBouncer, and a shared volume for the backups",
)


class Result(NamedTuple):
    step: str
    verdict: str  # ok, FAILED, STOPPED or not run
    seconds: float = 0
    what: str = ""


class Report:
    def __init__(self) -> None:
        self.facts: dict[str, str] = {}
        self.results: list[Result] = []
        self.logs: dict[str, str] = {}
        self.secrets: set[str] = set()

    def has_passed(self) -> bool:
        return all(result.verdict == "ok" for result in self.results)

    def bad_steps(self) -> list[str]:
        return [result.step for result in self.results if result.verdict in ("FAILED", "STOPPED")]

    def hide_secrets(self, text: str) -> str:
        """The address of a proxy or of a package server may have a login too."""
        for secret in self.secrets:
            text = text.replace(secret, HIDDEN)
        return re.sub(r"(?<=://)[^\s/]+(?=@)", HIDDEN, text)

    def text(self) -> str:
        lines = ["```text", "Report of `make smoke`", ""]
        lines += [f"{name:<11} {value}" for name, value in self.facts.items()] + [""]
        for step, verdict, seconds, what in self.results:
            lines.append(f"{verdict:<8}{step:<12}" + (f"{seconds:4.0f} s  {what}" if what else ""))
        for name, log in self.logs.items():
            if log:
                lines += ["", f"--- The end of {name}:", *log.splitlines()[-OUTPUT_LINES:]]
        lines += ["", "Not tried:", *(f"- {what}" for what in NOT_TRIED), ""]
        lines.append("All steps have passed." if self.has_passed()
                     else f"Not passed: {', '.join(self.bad_steps())}.")
        return self.hide_secrets("\n".join(line.rstrip() for line in lines) + "\n```")
