#!/usr/bin/env python3
"""Plants each bug of planted/*.toml alone. A seed or a test has to notice it.

A bug replaces pieces of text in one file of a copy of the tree, in build/mutants. It is caught if a
test fails with it and passes without it. The last line is "N passed, N failed".

make builds only the tree without bugs, into out/. For a bug, make's own commands compile the
changed file into bug/, and link it there ahead of the libraries.
"""

import argparse
import collections
import contextlib
import functools
import math
import os
import pathlib
import re
import resource
import shlex
import shutil
import signal
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parent.parent
TREE = ROOT / "build/mutants/tree"
LOGS = ROOT / "build/mutants/logs"
RESULTS = ROOT / "build/mutants/results.tsv"
NEW_RUN = "A whole run begins.\n"
UNIT_TEST = re.compile(r"^TEST(?:_WITH)?\(\s*(\w+)", re.MULTILINE)

PROGRAMS = ["pgbaton", "pgbaton-guard", "pgbatonctl"]
# Optimizing pays only for the code in which the tests spend their time.
MAKE = ["make", "-r", "--no-print-directory", "MODE=debug", "--eval=CFLAGS = -O0 -g1",
        *(f"--eval=out/{folder}/%.o: CFLAGS = -g1"
          for folder in "base raft ha node findings tests/lib tests/fake tests/sim".split()),
        "--eval=LDFLAGS = -Wl,-S", "--eval=%/pgbaton-sim: LDFLAGS += $(TEST_LINKER)"]

LIKELY_TESTS = 150  # The others come when all bugs have had these.
# Seconds of processor time after which a test hangs, however busy the machine is.
TEST_SECONDS = 20
PROGRAM_SECONDS = 300
WALL_SECONDS = 7200  # Ends any command, and then decides nothing about the bug.


class RunnerError(Exception):
    """This run says nothing about the bug."""


class Bug(NamedTuple):
    name: str
    what: str
    path: str
    changes: tuple[str, ...]


class Test(NamedTuple):
    level: str  # sim, years, unit, io or e2e
    name: str  # A seed, a program, or a file of pytest.
    part: str = ""  # A number of years, one test of a unit program, or words for pytest's -k.

    def __str__(self) -> str:
        return f"{self.level}: {self.name} {self.part}".rstrip()

    def exists(self) -> bool:
        if self.level in ("sim", "years"):
            return self.name.isdigit()
        pattern = f"*/{self.name}" if self.level == "e2e" else f"{self.name}.c"
        return any(self.level != "unit" or not self.part
                   or self.part in UNIT_TEST.findall(path.read_text())
                   for path in ROOT.glob(f"tests/{self.level}/{pattern}"))

    def programs(self) -> list[str]:
        return {"sim": ["pgbaton-sim"], "years": ["pgbaton-years"],
                "unit": [f"tests/unit/{self.name}"],
                "io": [f"tests/io/{self.name}", *PROGRAMS], "e2e": PROGRAMS}[self.level]


def read_lists() -> tuple[dict[str, Bug], dict[str, Test]]:
    """All bugs by their names, and the tests that some of them name."""
    bugs: list[Bug] = []
    tests: dict[str, Test] = {}
    for file in sorted(ROOT.glob("tests/planted/*.toml")):
        for name, keys in tomllib.loads(file.read_text()).items():
            if keys.keys() - {"test"} != {"what", "file", "changes"}:
                sys.exit(f"{file}: {name} needs what, file and changes, and may have test")
            bugs.append(Bug(name, keys["what"], keys["file"], tuple(keys["changes"])))
            if "test" in keys:
                tests[name] = Test(*keys["test"])
    counts = collections.Counter(bug.name for bug in bugs)
    if twice := [name for name, count in counts.items() if count > 1]:
        sys.exit(f"two bugs have the same name: {' '.join(twice)}")
    return {bug.name: bug for bug in bugs}, tests


BUGS, NAMED_TESTS = read_lists()


def run(command: list[str], **variables: str) -> tuple[int, str]:
    """The exit status and the output. No command gets SIGKILL: a test must end its servers."""
    with subprocess.Popen(command, cwd=TREE, env={**os.environ, "MAKEFLAGS": "", **variables},
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace") as process:
        try:
            output, _ = process.communicate(timeout=WALL_SECONDS)
        except subprocess.TimeoutExpired as error:
            process.terminate()
            process.communicate()
            raise RunnerError(f"{command[0]} has not ended after {WALL_SECONDS} s") from error
    return process.returncode, output


def output_of(command: list[str]) -> str:
    status, output = run(command)
    if status != 0:
        raise RunnerError(f"{command[0]} has failed: {output[-600:]}")
    return output


def processor_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def files_of(root: pathlib.Path) -> set[pathlib.Path]:
    tops = [top for top in ROOT.iterdir() if top.name != "build" and not top.name.startswith(".")]
    return {path.relative_to(root) for top in tops
            for path in [root / top.name, *(root / top.name).rglob("*")] if path.is_file()}


def copy_tree() -> None:
    """Writes only what differs, so that make builds only that anew."""
    wanted = files_of(ROOT)
    for name in files_of(TREE) - wanted:
        (TREE / name).unlink()
    for name in wanted:
        target = TREE / name
        if not target.exists() or target.read_bytes() != (ROOT / name).read_bytes():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, target)
    if not (TREE / "build").is_symlink():  # Tests share the old releases and other PostgreSQLs.
        shutil.rmtree(TREE / "build", ignore_errors=True)
        (TREE / "build").symlink_to("../..")


def with_bug(bug: Bug, text: str) -> str:
    for old, new in zip(bug.changes[::2], bug.changes[1::2], strict=True):
        if text.count(old) != 1:
            raise RunnerError(f"{bug.path}: found {text.count(old)} times: {old!r}")
        text = text.replace(old, new)
    return text


@contextlib.contextmanager
def planted(bug: Bug) -> Iterator[None]:
    """Afterwards the file has its old time, so make does not see that it was changed."""
    shutil.rmtree(TREE / "bug", ignore_errors=True)
    path = TREE / bug.path
    text, before = path.read_text(), path.stat()
    try:
        path.write_text(with_bug(bug, text))
        yield
    finally:
        path.write_text(text)
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


@functools.cache
def recipes() -> dict[str, list[str]]:
    """The command for each object and program. Nothing is built in plan/, so make names all."""
    lines = output_of([*MAKE, "-n", "V=1", "OUT=plan", "build-all"]).splitlines()
    return {found[1]: shlex.split(line) for line in lines
            if (found := re.search(r" -o plan/(\S+)", line))}


@functools.cache
def symbols(file: str) -> set[str]:
    return set(output_of(["nm", "-gj", "--defined-only", f"out/{file}"]).split()) - {"main"}


def is_linked(member: str, program: str) -> bool:
    """The linker takes a member of a library whole. One common name says nothing, because the guard
    and the commands use some of the same."""
    return bool(symbols(member)) and symbols(member) <= symbols(program)


@functools.cache
def changed_objects(program: str, path: str) -> list[str]:
    """The objects of the program that are made from the file."""
    objects = [path.removesuffix(".c") + ".o"] if path.endswith(".c") else []
    if path.endswith(".h"):
        objects = [str(file.relative_to(TREE / "out").with_suffix(".o"))
                   for file in TREE.glob("out/**/*.d") if f"\n{path}:" in file.read_text()]
    return [each for each in objects if each in recipes()
            and (f"plan/{each}" in recipes()[program] or is_linked(each, program))]


def build_with_bug(target: str, objects: list[str]) -> None:
    """Makes the target in bug/. These objects are made there too, and the rest comes from out/."""
    if (TREE / "bug" / target).exists():
        return
    for each in objects:
        build_with_bug(each, [])
    replaced = [f"plan/{each}" for each in objects]
    words = [re.sub("^plan/", "out/", word) for word in recipes()[target] if word not in replaced]
    at = words.index("-o")
    words[at:at + 2] = ["-w", "-o", *(f"bug/{each}" for each in [target, *objects])]
    (TREE / "bug" / target).parent.mkdir(parents=True, exist_ok=True)
    output_of(words)


def failure(test: Test, folder: str) -> str | None:
    """What the test says if it fails with the programs of the folder. A test that has not run, or
    that something else has ended, has noticed nothing."""
    program = f"{folder}/{test.programs()[0]}"
    seconds = TEST_SECONDS if test.part or test.level == "sim" else PROGRAM_SECONDS
    limited = ["prlimit", f"--cpu={seconds}:", "--core=0", program]
    build = str(TREE / folder)
    if test.level == "sim":
        status, output = run([*limited, f"--seed={test.name}", "--quiet"])
        has_run = re.search(r"^(1 passed, 0|0 passed, 1) failed$", output, re.MULTILINE)
    elif test.level == "years":
        status, output = run([*limited, f"--seed={test.name}", f"--years={test.part}", "--stop"])
        has_run = re.search(r"^\d+ passed, [01] failed$", output, re.MULTILINE)
    elif test.level == "unit":
        status, output = run(limited, CMOCKA_TEST_ABORT="1", TEST_ONLY=test.part or "*")
        has_run = re.search(r"^\[=+\] Running ", output, re.MULTILINE)
    elif test.level == "io":
        status, output = run(["tests/run-tests.sh", str(WALL_SECONDS), program],
                             PGBATON_BUILD=build)
        has_run = re.search(r"^1\.\.\d", (TREE / f"{program}.log").read_text(errors="replace"),
                            re.MULTILINE)
    else:
        status, output = run([sys.executable, "-m", "pytest", "-q", "-x", "-k", test.part,
                              *map(str, TREE.glob(f"tests/e2e/*/{test.name}"))],
                             PGBATON_BUILD=build, GIT_WORK_TREE=str(TREE))
        has_run = re.search(r"^1 failed" if status else r"^\d+ passed", output, re.MULTILINE)
    if not has_run or -status in (signal.SIGINT, signal.SIGTERM, signal.SIGKILL):
        raise RunnerError(f"{test} has not run to its end: {output[-600:]}")
    return output if status != 0 else None


def words_of(text: str) -> set[str]:
    """Only their beginnings, so that the forms of a word are equal."""
    return {word[:5] for word in re.findall("[a-z]{3,}", text.lower())}


def unit_tests() -> dict[Test, tuple[set[str], set[str]]]:
    """Each test of each unit program, with the words of its name and those of its code."""
    return {Test("unit", path.stem, found[1]): (words_of(f"{path.stem} {found[1]}"), words_of(code))
            for path in sorted(TREE.glob("tests/unit/test_*.c"))
            for code in path.read_text().split("\n}\n")
            if (found := UNIT_TEST.search(code))}


class Search:
    """Finds a test that notices a bug. What it guesses and learns only changes their order."""

    def __init__(self, seeds: int) -> None:
        self.seeds = [Test("sim", str(seed)) for seed in range(1, seeds + 1)]
        self.units = unit_tests()
        counts = collections.Counter(word for name, code in self.units.values()
                                     for word in name | code)
        self.rarity = {word: math.log(len(self.units) / count) for word, count in counts.items()}
        self.noticed: dict[Test, set[Bug]] = collections.defaultdict(set)
        self.seconds: dict[Test, float] = collections.defaultdict(lambda: 0.1)
        self.tried: dict[Bug, set[Test]] = collections.defaultdict(set)
        self.built: set[str] = set()
        self.passes: dict[Test, bool] = {}

    def tests(self, bug: Bug, likely: bool) -> list[Test]:
        """The likely tests, or all that the bug has not had. The best chance per second leads."""
        if bug.name in NAMED_TESTS:
            return [NAMED_TESTS[bug.name]]
        words = words_of(" ".join([bug.name, bug.what, bug.path, *bug.changes]))
        folder = "test_guard_" if "/guard/" in bug.path else f"test_{bug.path.split('/')[0]}_"

        def likeness(test: Test) -> float:
            name, code = self.units[test]
            return sum(self.rarity[word] * (3 if word in name else 1)
                       for word in words & (name | code))

        units = sorted((test for test in self.units if test.name.startswith(folder) or not likely),
                       key=likeness, reverse=True)
        chances = {test: 1 / rank for tests in (units, self.seeds)
                   for rank, test in enumerate(tests, 2)}
        for test, others in self.noticed.items():
            if test in self.units or test in chances:
                chances[test] = chances.get(test, 0) + sum(
                    1000 if other == bug else 0.2 if other.path == bug.path else 0.001
                    for other in others)
        tests = sorted(chances, key=lambda test: self.seconds[test] / chances[test])
        # Some tests need those before them, so at last each program runs as a whole.
        tests += sorted({Test("unit", test.name) for test in units})
        return [test for test in tests if test not in self.tried[bug]][
            :LIKELY_TESTS if likely else None]

    def first_failure(self, bug: Bug, tests: Iterator[Test]) -> Test | None:
        with planted(bug):
            for test in tests:
                objects = {each: changed_objects(each, bug.path) for each in test.programs()}
                if bug.name not in NAMED_TESTS and not any(objects.values()):
                    continue
                for program, changed in objects.items():
                    build_with_bug(program, changed)
                begun = processor_seconds()
                if output := failure(test, "bug"):
                    (LOGS / f"{bug.name}.log").write_text(output)
                    return test
                self.seconds[test] = processor_seconds() - begun + 0.02
        return None

    def who_notices(self, bug: Bug, likely: bool) -> Test | None:
        tests = self.tests(bug, likely)
        self.tried[bug].update(tests)
        if missing := {program for test in tests for program in test.programs()} - self.built:
            output_of([*MAKE, f"-j{len(os.sched_getaffinity(0))}", "OUT=out",
                       *(f"out/{program}" for program in sorted(missing))])
            self.built |= missing
        rest = (test for test in tests if self.passes.get(test, True))
        while test := self.first_failure(bug, rest):
            if test not in self.passes and (output := failure(test, "out")):
                if test not in self.units:
                    (LOGS / f"{bug.name}.log").write_text(output)
                    raise RunnerError(f"{test} fails without the bug")
                self.passes[test] = False  # It may need the tests before it.
                continue
            self.passes[test] = True
            self.noticed[test].add(bug)
            return test
        return None


def read_results(search: Search) -> dict[str, str]:
    """Teaches the search all earlier results. Returns the level that has caught each bug since the
    newest whole run began."""
    levels: dict[str, str] = {}
    for line in RESULTS.read_text().splitlines(keepends=True):
        if line == NEW_RUN:
            levels.clear()
            continue
        verdict, name, _, *test = line.rstrip("\n").split("\t")
        levels[name] = test[0] if verdict == "caught" else ""
        if test and name in BUGS:
            search.noticed[Test(*test)].add(BUGS[name])
    return levels


def try_bug(search: Search, bug: Bug, likely: bool) -> str | None:
    """Tells the result. Returns the level that has noticed, "" for none, or None to go on later."""
    begun = processor_seconds()
    try:
        test = search.who_notices(bug, likely)
        verdict = "caught" if test else "later" if likely else "MISSED"
        text = f"{bug.what} ({test})" if test else bug.what
    except RunnerError as error:
        test, verdict, text = None, "ERROR", str(error)
    print(f"{verdict:7} {bug.name}: {text}", flush=True)
    with RESULTS.open("a") as file:
        print(verdict, bug.name, f"{processor_seconds() - begun:.1f}", *(test or ()), sep="\t",
              file=file)
    return None if verdict == "later" else test.level if test else ""


def plant_all(bugs: list[Bug], seeds: int, resume: bool) -> int:
    copy_tree()
    LOGS.mkdir(exist_ok=True)
    with RESULTS.open("a") as file:
        file.write(NEW_RUN if len(bugs) == len(BUGS) and not resume else "")
    search = Search(seeds)
    earlier = read_results(search)
    levels: dict[Bug, str | None] = {
        bug: earlier[bug.name] for bug in bugs if resume and earlier.get(bug.name)}
    cheap = [bug for bug in bugs if bug.name not in NAMED_TESTS]
    named = [bug for level in ("sim", "years", "unit", "io", "e2e") for bug in bugs
             if bug.name in NAMED_TESTS and NAMED_TESTS[bug.name].level == level]
    for likely, group in ((True, cheap), (False, cheap), (False, named)):
        for bug in group:
            if levels.get(bug) is None:
                levels[bug] = try_bug(search, bug, likely)
    count = collections.Counter(levels.values())
    print(f"noticed by the simulator {count['sim']}, by the years {count['years']}, "
          f"by a unit test {count['unit']}, "
          f"by an io test {count['io']}, by an end-to-end test {count['e2e']}")
    print(f"{len(bugs) - count['']} passed, {count['']} failed")
    return 1 if count[""] else 0


def find_texts(bugs: list[Bug]) -> int:
    lost = 0
    for bug in bugs:
        try:
            with_bug(bug, (ROOT / bug.path).read_text())
        except (RunnerError, OSError) as error:
            lost += 1
            print(f"{bug.name}: {error}")
        if bug.name in NAMED_TESTS and not NAMED_TESTS[bug.name].exists():
            lost += 1
            print(f"{bug.name}: there is no test {NAMED_TESTS[bug.name]}")
    return 1 if lost else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=400, help="how many seeds a bug may need")
    parser.add_argument("--find-only", action="store_true",
                        help="only check that each file has each text exactly once")
    parser.add_argument("--resume", action="store_true",
                        help="leave out the bugs that were caught since the last whole run began")
    parser.add_argument("names", nargs="*", help="plant only these bugs")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in BUGS]:
        parser.error(f"not in the list: {' '.join(unknown)}")
    bugs = [bug for name, bug in BUGS.items() if not options.names or name in options.names]
    return find_texts(bugs) if options.find_only else plant_all(bugs, options.seeds, options.resume)


if __name__ == "__main__":
    sys.exit(main())
