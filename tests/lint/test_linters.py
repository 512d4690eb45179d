"""The linters and the limit of size, each on a small clone with a planted fault."""

import pathlib
import shutil
import subprocess
import sys

import pytest

import tool_versions

HERE = pathlib.Path(__file__).resolve().parent
UNTIDY_PYTHON = "import os\n" + "".join(f"VALUE_{n} = {n}\n" for n in range(20))
UNTIDY_C = "static inline int sign(int a)\n{\n    if (a < 0) return -1;\n    return 1;\n}\n"
UNTYPED = "def double(number):\n    return 2 * number\n"

PROGRAMS = {"clang": ["clang"], "clang-tidy": ["clang-tidy"],
            "flake8": [sys.executable, "-m", "flake8"],
            "mypy": [sys.executable, "-m", "mypy"], "shellcheck": ["shellcheck"]}


def skip_for_another_version(*linters):
    for linter in linters:
        if why := tool_versions.reason_to_skip(linter, PROGRAMS.get(linter)):
            pytest.skip(why)


class Clone:
    """Its first commit has the tag `released`, and files that no linter would accept."""

    def __init__(self, folder):
        self.folder = folder
        self.git("init", "--quiet")
        self.write({"old.py": UNTIDY_PYTHON, "old.h": UNTIDY_C, ".gitignore": "/build/\n"})
        self.commit()
        self.git("tag", "released")

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@pgbaton.invalid",
                        *arguments], cwd=self.folder, check=True)

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message=step")

    def run(self, *command):
        """The exit status and the output."""
        result = subprocess.run(command, cwd=self.folder, stdout=subprocess.PIPE, text=True)
        return result.returncode, result.stdout

    def lint(self, *options, since="released"):
        return self.run(sys.executable, "-B", HERE / "linters.py", f"--since={since}", *options)

    def sizes(self):
        return self.run(HERE / "sizes.sh")


@pytest.fixture(name="clone")
def make_clone(tmp_path, tmp_path_factory, monkeypatch):
    monkeypatch.setenv("CHECK_CACHE", str(tmp_path_factory.mktemp("cache")))
    return Clone(tmp_path)


@pytest.mark.parametrize("linter, name, text, words", [
    ("clang-tidy", "tests/unit/test_new.c", UNTIDY_C, "readability-braces-around-statements"),
    ("clang-tidy", "new.h", UNTIDY_C, "readability-braces-around-statements"),
    ("clang-tidy", "new.cpp", UNTIDY_C, "readability-braces-around-statements"),
    ("flake8", "tests/e2e/test new.py", "import os\n", "F401"),
    ("flake8", "tests/e2e/run", "#!/usr/bin/env python3\nimport os\n", "F401"),
    ("mypy", "docs/generate.py", UNTYPED, "no-untyped-def"),
    ("mypy", "tests/lint/tool", '#!/usr/bin/python3\nCOUNT: int = "1"\n', "[assignment]"),
    ("shellcheck", "new.sh", "#!/bin/sh\nrm $1\n", "SC2086"),
    ("shellcheck", "debian/new.postinst", "#!/bin/sh -e\nrm $1\n", "SC2086"),
    ("shellcheck", "hook", "#!/usr/bin/env bash\nrm $1\n", "SC2086"),
    ("eslint", "web/page.js", "const unused = 1;\nexport const used = 2;\n", "no-unused-vars"),
    ("tsc", "web/page.js", "export const size = document.title.lenght;\n", "TS2551"),
])
def test_a_fault_in_a_new_file_is_found(clone, linter, name, text, words):
    skip_for_another_version(linter)
    clone.write({name: text})
    status, said = clone.lint()
    assert status == 1 and f"FAILED  {linter}\n" in said and words in said, said
    # A Python file has two linters, and the other one may have another version.
    assert said.endswith(f" passed, 1 failed, {said.count(' has version ')} skipped\n"), said


def test_new_files_without_faults_pass_beside_old_ones_with_faults(clone):
    skip_for_another_version(*PROGRAMS)
    clone.write({
        "new.c": '#include "old.h"\nint main(void)\n{\n    return sign(1);\n}\n',
        "new.py": "import old\nCOUNT: int = old.VALUE_1\n",
        "tests/e2e/helper.py": UNTYPED,
        "new.sh": '#!/bin/sh\nrm "$1"\n',
        "web/text.js": "/** @param {Element | null} item */\n"
                       'export const text = (item) => item?.textContent ?? "";\n',
        "web/page.js": 'import { text } from "./text.js";\ndocument.title = text(document.body);\n',
        "build/ignored.py": UNTIDY_PYTHON,
        "old.py": UNTIDY_PYTHON + "import sys\n"})
    clone.commit()
    status, said = clone.lint()
    assert status == 0 and said.endswith("6 passed, 0 failed, 0 skipped\n"), said


@pytest.mark.parametrize("linter, name", [
    ("clang-tidy", "new.c"), ("clang-tidy", "new.h"), ("clang", "old.c")])
def test_a_warning_of_clang_is_found_in_new_and_in_old_files(clone, linter, name):
    skip_for_another_version("clang", "clang-tidy")
    function = "{}int second(int a)\n{{\n    return {};\n}}\n"
    before = "static inline " if name.endswith(".h") else "int second(int a);\n"
    clone.write({"old.c": "int first(void);\n"})
    clone.commit()
    clone.git("tag", "--force", "released")
    option = f"--warnings={HERE / 'warnings.txt'}"

    clone.write({name: function.format(before, "a")})
    status, said = clone.lint(option)
    assert status == 0 and f"ok      {linter}\n" in said, said

    clone.write({name: function.format(before, "a = a, a")})
    status, said = clone.lint(option)
    assert status == 1 and f"FAILED  {linter}\n" in said and "comma" in said, said


def test_a_moved_file_stays_old_however_much_it_changes_later(clone):
    nothing_to_read = (0, "0 passed, 0 failed, 0 skipped\n")
    (clone.folder / "old.py").rename(clone.folder / "moved.py")
    assert clone.lint() == nothing_to_read
    clone.commit()
    clone.write({"moved.py": "import sys\n"})
    clone.commit()
    clone.git("mv", "moved.py", "moved again.py")
    assert clone.lint() == nothing_to_read


def test_a_copy_of_an_old_file_is_new_and_stays_so_when_it_moves(clone):
    skip_for_another_version("flake8")
    clone.write({"tests/e2e/copy.py": UNTIDY_PYTHON})
    clone.commit()
    clone.git("mv", "tests/e2e/copy.py", "tests/e2e/moved.py")
    clone.commit()
    status, said = clone.lint()
    assert status == 1 and "moved.py:1:1: F401" in said and "old.py" not in said, said


def test_what_changed_is_all_own_work_and_then_the_newest_commits(clone):
    skip_for_another_version("shellcheck")

    def read(number):
        status, said = clone.lint(f"--changed={number}")
        assert status == 1, said
        return "".join(name for name in "abcde" if f"In ./{name}.sh" in said)

    untidy = "#!/bin/sh\nrm $1\n"
    for name in ("a.sh", "b.sh", "c.sh", "notes.md"):
        clone.write({name: untidy if name.endswith(".sh") else "", "old.py": f"# {name}\n"})
        clone.commit()
    assert read(1) == "c"
    clone.git("update-ref", "refs/remotes/origin/main", "HEAD")
    assert read(2) == "bc"
    clone.write({"d.sh": untidy})
    clone.commit()
    clone.write({"e.sh": untidy, "a.sh": untidy + "rm $2\n"})
    assert read(1) == "ade"
    assert read(4) == "acde"


@pytest.mark.parametrize("programs", [(), ("npm", "node")], ids=["none", "old"])
def test_only_the_short_run_may_do_without_node_26(clone, monkeypatch, capfd, programs):
    clone.write({"page.js": "export const used = 2;\n"})
    (clone.folder / "build").mkdir()
    (clone.folder / "build/git").symlink_to(shutil.which("git"))
    for name in programs:
        (clone.folder / "build" / name).write_text("#!/bin/sh\necho v24.1.0\n")
        (clone.folder / "build" / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(clone.folder / "build"))
    status, said = clone.lint("--changed=1")
    assert status == 0 and "eslint needs npm" in said and said.endswith(" 2 skipped\n"), said
    assert clone.lint()[0] == 1
    assert "Node.js 26" in capfd.readouterr().err


def test_without_the_history_the_checks_say_that_they_are_skipped(clone):
    clone.write({"new.py": UNTIDY_PYTHON})
    shallow = clone.lint(since="0123abc")
    (clone.folder / ".git").rename(clone.folder / "gone")
    for status, said in (shallow, clone.lint(), clone.sizes()):
        assert status == 0 and said.startswith("skipped: "), said
        assert said.endswith("0 passed, 0 failed, 1 skipped\n"), said


def test_a_tracked_file_over_one_megabyte_is_refused(clone):
    clone.write({"largest": "x" * 1_000_000})
    clone.commit()
    clone.write({"a dump": "x" * 1_000_001})
    assert clone.sizes() == (0, "1 passed, 0 failed, 0 skipped\n")

    clone.git("add", "a dump")
    (clone.folder / "a dump").unlink()
    clone.write({"largest": "x" * 1_000_002})
    status, said = clone.sizes()
    assert status == 1 and "a dump has 1000001 bytes" in said, said
    assert "largest has 1000002 bytes" in said and said.endswith("0 passed, 1 failed, 0 skipped\n")
