"""`make check-release` reaches every test."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests"))

import check_release  # noqa: E402
import rotation  # noqa: E402

COLLECTED = ("tests/e2e/*/test_*.py", "tests/lint/test_*.py", "tests/vm/test_*.py")
CALLERS = ("tests/scenarios.mk", "tests/run-check.sh", "tests/portable/run.sh")
HAS_TESTS = re.compile(r"^(\s*def test_|from test_\w+ import)", re.MULTILINE)


def test_each_file_with_tests_is_collected_or_named_by_a_target():
    collected = {path for pattern in COLLECTED for path in ROOT.glob(pattern)}
    callers = "".join((ROOT / name).read_text() for name in CALLERS)
    named = set(re.findall(r"(\w+)\.py", callers))
    named.update(*re.findall(r"(\w+),(\w+)\)\.py", callers))
    others = [path for path in ROOT.glob("tests/**/*.py")
              if path not in collected and HAS_TESTS.search(path.read_text())]
    assert others
    assert not [str(path.relative_to(ROOT)) for path in others if path.stem not in named]


def test_the_release_runs_each_target_with_clusters():
    targets = re.findall(r"^([a-z][a-z0-9-]*):", (ROOT / "tests/scenarios.mk").read_text(),
                         re.MULTILINE)
    assert set(targets) - {command.split()[0] for command in check_release.COMMANDS} == {"picture"}


def test_no_two_modules_of_the_cluster_tests_have_the_same_name():
    names = [path.name for path in ROOT.glob("tests/e2e/*/*.py")]
    assert not {name for name in names if names.count(name) > 1}


def test_the_durations_name_no_file_that_is_gone():
    assert not [part for part in rotation.read_durations()
                if not (ROOT / rotation.file_of(part)).exists()]
