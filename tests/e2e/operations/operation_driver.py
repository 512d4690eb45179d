"""What test_killed.py must know of an operation. Each driver_*.py has subclasses of `Driver`."""

import abc
import contextlib
import re

from lab import ROOT


def steps_of(source: str, table: str) -> tuple[str, ...]:
    """The names in a table of steps of this C file, so that a new step is tested by itself."""
    rows = (ROOT / source).read_text().split(f" {table}[] = {{")[1].split("};")[0]
    return tuple(re.findall(r'\{\s*(?:\.name = )?"([^"]+)"', rows))


class Driver(contextlib.ExitStack, abc.ABC):
    """Enters its lab with `enter_context()`. All cases share one driver, until one fails."""

    steps: tuple[str, ...] = ()
    ways: tuple[str, ...] = ("on", "back")

    @abc.abstractmethod
    def break_off(self, step: str, variables: dict[str, str]) -> None:
        """Begins a new operation with these variables, and asserts that they have killed it."""

    @abc.abstractmethod
    def go_on(self, step: str) -> None:
        """Runs the same command again, and asserts that the operation is complete."""

    @abc.abstractmethod
    def go_back(self, step: str) -> None:
        """Takes the way back of the manual, and asserts that all is as before."""
