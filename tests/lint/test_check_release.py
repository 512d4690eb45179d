"""`make check-release` continues where it has stopped, and reports each result in the table."""

import pathlib
import subprocess
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path.append(str(TESTS))

import check_release  # noqa: E402

HEAD = "| command | revision | result |\n|---|---|---|\n"
MAKEFILE = """
a: ; @echo a >>ran; echo 'note: passed only when repeated: x'; echo '7 passed, 1 skipped in 2s'
b: ; @echo b >>ran; echo '3 passed, 0 failed'; test -e fixed
c: ; @echo c >>ran
"""


def test_only_what_has_not_passed_runs_again_until_all_has_passed(tmp_path):
    page = tmp_path / "docs/dev/testing.md"
    page.parent.mkdir(parents=True)
    page.write_text(f"before\n\n{HEAD}| `make b N=1` | old | 1 passed |\n\nafter\n")
    (tmp_path / "Makefile").write_text(MAKEFILE)
    subprocess.run("git init -q && git -c user.name=a -c user.email=a commit -qm a --allow-empty",
                   shell=True, cwd=tmp_path, check=True)
    commands = ["a", "b N=1", "c"]

    def results():
        return [row.split(" | ")[::2] for row in page.read_text().splitlines() if "make" in row]

    assert check_release.run(tmp_path, commands, commands) == 1
    assert results() == [["| `make a`", "7 passed, 1 skipped; 1 passed only when repeated |"],
                         ["| `make b N=1`", "failed after 3 passed, 0 failed |"],
                         ["| `make c`", "passed |"]]
    (tmp_path / "fixed").touch()
    assert check_release.run(tmp_path, commands, commands) == 0
    assert results()[1][1] == "3 passed, 0 failed |"
    assert check_release.run(tmp_path, ["c"], commands) == 0
    assert (tmp_path / "ran").read_text().split() == ["a", "b", "c", "b", "c"]
    assert page.read_text().startswith("before\n") and page.read_text().endswith("|\n\nafter\n")


def test_the_table_has_only_rows_that_the_release_rewrites():
    table = check_release.TABLE.search((TESTS.parent / "docs/dev/testing.md").read_text())[0]
    commands = {row.split("`")[1].removeprefix("make ") for row in table.splitlines()}
    assert commands and commands <= set(check_release.COMMANDS)
