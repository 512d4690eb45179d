"""Each operation is killed after each of its steps, and then both goes on and goes back."""

import importlib
import pathlib
import re

import pytest

from lab import ROOT
from operation_driver import Driver

MODULES = [importlib.import_module(path.stem)
           for path in sorted(pathlib.Path(__file__).parent.glob("driver_*.py"))]
KINDS = [each for module in MODULES for each in vars(module).values()
         if isinstance(each, type) and issubclass(each, Driver)
         and each.__module__ == module.__name__]
CASES = [pytest.param(kind, step, way, id=f"{kind.__name__}-{step}-{way}",
                      marks=pytest.mark.rotates(kind.__name__))
         for kind in KINDS for step in kind.steps for way in sorted(kind.ways)]


def test_each_table_of_steps_is_read_by_a_test():
    """The sources of `setup` have their kills beside their other tests."""
    tests = "".join(path.read_text() for path in (ROOT / "tests/e2e").rglob("*.py"))
    calls = [f'steps_of("{path.relative_to(ROOT)}", "{table}")'
             for path in (ROOT / "cli").rglob("*.c")
             for table in re.findall(r"struct operation_step (\w+)\[\]", path.read_text())]
    assert calls and not [call for call in calls if call not in tests]


@pytest.fixture(name="kept", scope="module")
def driver_of_the_last_case():
    kept = []
    yield kept
    for driver in kept:
        driver.close()


@pytest.mark.parametrize("kind, step, way", CASES)
def test_an_operation_that_was_killed_goes_on_and_goes_back(kept, kind, step, way):
    if kept and kept[0].__class__ is not kind:
        kept.pop().close()
    driver = kept.pop() if kept else kind()
    try:
        driver.break_off(step, {"PGBATONCTL_KILL_AT": f"after:{step}"})
        (driver.go_on if way == "on" else driver.go_back)(step)
    except BaseException:
        with driver:  # Its lab sees the failure, and keeps the logs.
            raise
    kept.append(driver)
