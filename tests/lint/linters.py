"""Runs the linters on the files that a revision does not have: `make lint`.

Clang's warnings come from clang-tidy for those files, and from Clang's parser for the older ones.
It works on the tree in the current folder, with the rules of the tree that it is part of. The last
line counts the linters that had files to read.
"""

import argparse
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable
from concurrent import futures
from typing import NamedTuple

import history
import tidy_cache
import tool_versions

ROOT = pathlib.Path(__file__).resolve().parents[2]
NODE_SOURCE = ROOT / "tests/lint/javascript"
NODE_FOLDER = ROOT / "build/javascript"
NODE_MAJOR = 26  # package.json has it too.
NODE_NEEDED = f"npm and Node.js {NODE_MAJOR} or later"

SUFFIXES = {".c": "c", ".h": "c", ".cpp": "c++", ".py": "python", ".sh": "shell", ".bash": "shell",
            ".js": "javascript", ".mjs": "javascript", ".cjs": "javascript"}
INTERPRETERS = {rb"(ba|da|k)?sh": "shell", rb"python[0-9.]*": "python", rb"node(js)?": "javascript"}
# The Python in these folders of tests/ is tools. All other Python in tests/ is tests.
TOOL_FOLDERS = ("tests", "tests/bench", "tests/lint", "tests/smoke")
# A header that is read by itself uses nothing of what it defines, and may have only macros.
NOT_FOR_HEADERS = ["-Wno-unused-function", "-Wno-unused-const-variable",
                   "-Wno-empty-translation-unit"]


class Run(NamedTuple):
    linter: str
    command: list[str]


def language(path: pathlib.Path) -> str | None:
    if path.resolve().parent == NODE_SOURCE:
        return None  # The settings of ESLint, whose imports exist only in NODE_FOLDER.
    if path.suffix == ".h" and any(path.parent.glob("*.cpp")):
        return "c++"
    if path.suffix in SUFFIXES:
        return SUFFIXES[path.suffix]
    with path.open("rb") as file:
        line = file.readline(200)
    for interpreter, name in INTERPRETERS.items():
        if re.match(rb"#!(.*[/ ])?" + interpreter + rb"(\s|$)", line):
            return name
    return None


def is_test(path: pathlib.Path) -> bool:
    return path.name.startswith("test_") or (
        path.parts[0] == "tests" and str(path.parent) not in TOOL_FOLDERS)


def has_node() -> bool:
    """True if npm is installed, and a Node.js of at least NODE_MAJOR."""
    if not (shutil.which("npm") and shutil.which("node")):
        return False
    version = subprocess.check_output(["node", "--version"], text=True)
    return int(version.removeprefix("v").split(".")[0]) >= NODE_MAJOR


def install_node_linters() -> None:
    """In build/, once for each state of the lock file."""
    lock = (NODE_SOURCE / "package-lock.json").read_bytes()
    installed = NODE_FOLDER / "installed.json"
    shutil.copytree(NODE_SOURCE, NODE_FOLDER, dirs_exist_ok=True)
    if not installed.exists() or installed.read_bytes() != lock:
        subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund",
                        "--prefer-offline", "--loglevel=error"], cwd=NODE_FOLDER, check=True)
        installed.write_bytes(lock)


def read_warnings(path: pathlib.Path) -> list[str]:
    """The file has GCC's flags too."""
    return [*re.sub("#.*", "", path.read_text()).split(), "-Wno-unknown-warning-option"]


def plan_warnings(names: list[str], flags: list[str]) -> list[Run]:
    """For C files that clang-tidy does not read. Clang generates no code for them."""
    return [Run("clang", ["clang", "-fsyntax-only", "-Werror", "-std=c2x", "-I.", *flags, name])
            for name in names if name.endswith(".c") and os.path.isfile(name)]


def plan(files: list[pathlib.Path], clang_tidy: str, cflags: list[str],
         warnings: list[str]) -> list[Run]:
    languages = {path: language(path) for path in files}

    def written_in(name: str, wanted: Callable[[pathlib.Path], bool] = bool) -> list[str]:
        return [f"./{path}" for path in files if languages[path] == name and wanted(path)]

    # A new header is read by itself, so no header is judged through the file that includes it.
    tidy = [clang_tidy, "--quiet", f"--config-file={ROOT}/.clang-tidy", "--header-filter=^$"]
    # Nine tenths of the time would go into the analyzer's longest paths. `make tidy` follows them.
    tidy += [f"--extra-arg={word}"
             for word in ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=25000")]
    runs = []
    for file in written_in("c"):
        exempt = NOT_FOR_HEADERS if file.endswith(".h") else []
        checks = ["--checks=clang-diagnostic-*"] if warnings else []
        runs.append(Run("clang-tidy", [*tidy, *checks, file, "--", "-x", "c", "-std=c2x", "-I.",
                                       *cflags, *warnings, *exempt]))
    # clang-tidy 14 crashes on the headers of C++23, so it reads the model as C++20.
    runs += [Run("clang-tidy", [*tidy, file, "--", "-x", "c++", "-std=c++20", "-I.", *cflags])
             for file in written_in("c++")]
    if python := written_in("python"):
        runs.append(Run("flake8", [sys.executable, "-m", "flake8", "--jobs=1",
                                   f"--config={ROOT}/.flake8", *python]))
    # One by one, because two scripts may have the same name. They may call old code without types.
    runs += [Run("mypy", [sys.executable, "-m", "mypy", "--strict", "--allow-untyped-calls",
                          "--follow-imports=silent", "--ignore-missing-imports",
                          f"--cache-dir={ROOT}/build/mypy", file])
             for file in written_in("python", lambda path: not is_test(path))]
    if shell := written_in("shell"):
        runs.append(Run("shellcheck", ["shellcheck", "--external-sources", *shell]))
    if javascript := written_in("javascript"):
        programs = NODE_FOLDER / "node_modules/.bin"
        runs.append(Run("eslint", [f"{programs}/eslint", "--max-warnings=0", "--config",
                                   f"{NODE_FOLDER}/eslint.config.mjs", *javascript]))
        runs.append(Run("tsc", [f"{programs}/tsc", "--allowJs", "--checkJs", "--noEmit", "--strict",
                                "--skipLibCheck", "--target", "es2022", "--module", "es2022",
                                "--moduleResolution", "bundler", *javascript]))
    return runs


def complaint(run: Run) -> str:
    """Empty if the linter is content."""
    key = tidy_cache.key(run.command) if run.linter == "clang-tidy" else None
    if key and tidy_cache.has(key):
        return ""
    try:
        result = subprocess.run(run.command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                text=True, errors="replace")
    except FileNotFoundError:
        return f'there is no program {run.command[0]}; run "make deps"\n'
    if result.returncode == 0:
        if key:
            tidy_cache.add(key, run.command)
        return ""
    return result.stdout or f"{shlex.join(run.command)} ended with {result.returncode}\n"


def reason_to_skip(run: Run, may_lack_npm: bool) -> str:
    if run.linter in ("eslint", "tsc") and may_lack_npm and not has_node():
        return f"{run.linter} needs {NODE_NEEDED}"
    program = run.command[:3] if run.command[0] == sys.executable else run.command[:1]
    return tool_versions.reason_to_skip(run.linter, program)


def lint(runs: list[Run], jobs: int, may_lack_npm: bool) -> bool:
    one_of_each = {run.linter: run for run in runs}
    skipped = {linter: why for linter, run in one_of_each.items()
               if (why := reason_to_skip(run, may_lack_npm))}
    for why in skipped.values():
        print(f"skipped: {why}")
    runs = [run for run in runs if run.linter not in skipped]
    if any(run.linter == "eslint" for run in runs):
        if not has_node():
            sys.exit(f"ESLint and tsc need {NODE_NEEDED}; install them, and put them on the PATH")
        try:
            install_node_linters()
        except (OSError, subprocess.CalledProcessError) as error:
            sys.exit(f"npm cannot install ESLint and tsc: {error}")
    complaints = {run.linter: "" for run in runs}
    with futures.ThreadPoolExecutor(jobs) as pool:
        for done, (run, text) in enumerate(zip(runs, pool.map(complaint, runs)), 1):
            complaints[run.linter] += text
            if done % 20 == 0:  # tests/limit.py takes a silent step for one that hangs.
                print(f"{done} of {len(runs)} runs have ended", flush=True)
    for linter, text in complaints.items():
        print(f"FAILED  {linter}\n{text}" if text else f"ok      {linter}")
    failed = sum(map(bool, complaints.values()))
    print(f"{len(complaints) - failed} passed, {failed} failed, {len(skipped)} skipped")
    return failed == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--since", required=True, metavar="REVISION")
    parser.add_argument("--clang-tidy", default="clang-tidy", metavar="PROGRAM")
    parser.add_argument("--cflags", default="", help="what the C files need beside -I.")
    parser.add_argument("--warnings", type=pathlib.Path, metavar="FILE",
                        help="the flags of the warnings that no C file may get from Clang")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)))
    parser.add_argument("--changed", type=int, metavar="NUMBER",
                        help="only your changes, and the newest others up to this number of files")
    parser.add_argument("files", nargs="*", type=pathlib.Path, help="only these, new or not")
    options = parser.parse_args()

    for path in options.files:
        if not path.is_file() or path.is_absolute():
            parser.error(f"{path} is no file of this tree; name it from the top of the tree")
    if not options.files and not history.has(options.since):
        print(f"skipped: there is no git history with {options.since}, which tells new files from "
              "old ones\n0 passed, 0 failed, 1 skipped")
        return 0
    files = options.files or [pathlib.Path(name) for name in history.new_files(options.since)]
    only_changed = options.changed is not None and not options.files
    if only_changed:
        sources = {str(path) for path in files if language(path)}
        names = history.changed(sources, options.since, options.changed)
        print(f"{len(names)} of {len(sources)} files have changed last: {shlex.join(names)}")
        files = [pathlib.Path(name) for name in names]
    cflags = shlex.split(options.cflags)
    warnings = read_warnings(options.warnings) if options.warnings else []
    runs = plan(files, options.clang_tidy, cflags, warnings)
    if warnings and not options.files and not only_changed:
        older = set(history.git("ls-files", "-z")) - set(map(str, files))
        runs += plan_warnings(sorted(older), [*cflags, *warnings])
    return 0 if lint(runs, options.jobs, may_lack_npm=only_changed) else 1


if __name__ == "__main__":
    sys.exit(main())
