"""The runner of the cluster tests: what a slice takes, what is repeated, and how it continues."""

import pathlib
import random
import shutil
import subprocess
import sys

import pytest

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path.append(str(TESTS))

import rotation  # noqa: E402

CONFTEST = f"""
import sys
sys.path += ["tests", "{TESTS}/e2e/lab"]
import parts
pytest_addoption = parts.add_options

def pytest_configure(config):
    config.addinivalue_line("markers", "rotates: in its turn")
    config.pluginmanager.register(parts.Parts(config))
"""
PRELUDE = """
import os, pathlib, pytest
from waiting import Timeout

def ran(name):
    with open("ran", "a") as file:
        print(name, file=file)
    return pathlib.Path("ran").read_text().split().count(name)
"""


class Tree:
    def __init__(self, root):
        self.root = root
        self.durations = root / "tests/e2e/durations.tsv"
        (root / "tests/e2e/subject").mkdir(parents=True)
        (root / "tests/e2e/conftest.py").write_text(CONFTEST)
        (root / "ran").touch()
        self.durations.touch()
        for name in ("rotation.py", "run_e2e.py"):
            shutil.copy(TESTS / name, root / "tests")

    def add(self, name, text):
        (self.root / f"tests/e2e/subject/test_{name}.py").write_text(PRELUDE + text)

    def run(self, *arguments):
        """The last line."""
        done = subprocess.run([sys.executable, "-B", "tests/run_e2e.py", "--workers=1", *arguments],
                              cwd=self.root, stdout=subprocess.PIPE, text=True, timeout=600)
        self.output = done.stdout
        last = done.stdout.splitlines()[-1]
        assert (done.returncode == 0) == (", 0 failed" in last), done.stdout
        return last

    def ran(self):
        return sorted((self.root / "ran").read_text().split())


@pytest.fixture(name="tree")
def empty_tree(tmp_path):
    return Tree(tmp_path)


def test_a_slice_has_the_fixed_tests_its_own_parts_and_new_ones(tree):
    tree.add("a", """
def test_fixed(): ran("fixed")
@pytest.mark.rotates
def test_waits(): ran("waits")
@pytest.mark.rotates("x")
def test_chosen(): ran("chosen")
@pytest.mark.rotates("y")
def test_new(): ran("new")
def test_skipped(): pytest.skip()
""")
    table = "subject/test_a+\t5\nsubject/test_a+x\t5\nsubject/test_gone+\t5\n"
    tree.durations.write_text(table)
    assert tree.run("--slice=subject/test_a+x") == "3 passed, 0 failed, 1 skipped"
    assert (tree.ran(), tree.durations.read_text()) == (["chosen", "fixed", "new"], table)
    assert tree.run() == "4 passed, 0 failed, 1 skipped"
    assert list(rotation.read_durations(tree.durations)) == [
        f"subject/test_a{suffix}" for suffix in ("", "+", "+x", "+y")]


def test_a_rotation_prints_the_slice_that_repeats_it(tree):
    for name in "abc":
        tree.add(name, f'@pytest.mark.rotates\ndef test_{name}(): ran("{name}")')
    tree.durations.write_text("".join(f"subject/test_{name}+\t30\n" for name in "abc"))
    assert tree.run("--rotate=1") == "2 passed, 0 failed, 0 skipped"
    tree.run("--slice=" + tree.output.splitlines()[0].partition("SLICE=")[2])
    assert tree.ran() == ["a", "a", "b", "b"]


def test_a_timeout_is_repeated_once_and_listed(tree):
    tree.add("slow", 'def test_a():\n    if ran("slow") == 1: raise Timeout()\n')
    tree.add("stuck", 'def test_b():\n    ran("stuck")\n    raise Timeout()\n')
    assert tree.run() == "1 passed, 1 failed, 0 skipped"
    assert tree.ran() == ["slow", "slow", "stuck", "stuck"]
    assert [line.rpartition("/")[2] for line in tree.output.splitlines()
            if line.startswith("note: ")] == ["test_slow.py::test_a"]


@pytest.mark.parametrize("text", [
    'def test_a(): assert ran("once") > 1',
    'def test_a(): raise Timeout()\ndef test_b(): assert ran("once") > 1',
    '@pytest.fixture\ndef daemon():\n    yield\n    pytest.fail("assertion failed")\n'
    'def test_a(daemon):\n    ran("once")\n    raise Timeout()',
    'def test_a():\n    ran("once")\n    os._exit(1)',
], ids=["assertion", "beside a timeout", "in the teardown", "crash"])
def test_any_other_failure_is_not_repeated(tree, text):
    tree.add("a", text)
    assert tree.run().startswith("0 passed") and tree.ran() == ["once"]


def test_a_file_that_cannot_be_imported_fails_although_the_rest_passes_when_repeated(tree):
    tree.add("slow", 'def test_a():\n    if ran("slow") == 1: raise Timeout()\n')
    tree.add("broken", "import no_such_module")
    assert ", 0 failed" not in tree.run()


def test_no_tests_are_a_failure(tree):
    assert tree.run() == "0 passed, 1 failed, 0 skipped"


def test_a_run_continues_with_the_files_that_have_not_passed_completely(tree):
    tree.add("good", 'def test_a(): ran("good")')
    tree.add("halted", 'def test_a(): ran("first")\ndef test_b():\n'
             '    if ran("second") == 1: raise KeyboardInterrupt')
    assert ", 0 failed" not in tree.run()
    assert tree.run("--resume") == "3 passed, 0 failed, 0 skipped"
    assert tree.run("--resume") == "3 passed, 0 failed, 0 skipped"
    assert tree.ran() == ["first", "first", "good", "second", "second"]


@pytest.mark.parametrize("seed", range(20))
def test_successive_slices_reach_every_part_whatever_has_changed(seed):
    rng = random.Random(seed)
    durations = {f"s/test_{n}+": rng.choice([1, 20, 90, 700]) for n in range(60)}
    changed = [rotation.file_of(part) for part in rng.sample(sorted(durations), 30)]
    turns = range(seed, seed + sum(durations.values()) // 300 + 1)
    slices = [rotation.choose(durations | {"s/test_fixed": 9}, 600, changed, n) for n in turns]
    assert set().union(*slices) == set(durations)
    assert all(sum(map(durations.get, each)) < 600 + 700 for each in slices)


@pytest.mark.parametrize("changed", ["tests/e2e/z/test_slots.py", "pgctl/local/slot_copy_uv.c"])
def test_a_changed_subject_is_in_every_slice(changed):
    durations = {f"a/test_{n}+": 10 for n in range(50)} | {"z/test_slots+": 10}
    assert all("z/test_slots+" in rotation.choose(durations, 40, [changed], n) for n in range(30))
