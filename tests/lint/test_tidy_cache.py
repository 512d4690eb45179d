"""clang-tidy reads a file again exactly if its verdict may have changed."""

import pathlib
import shutil

import pytest

import linters
import tidy_cache

FILES = {
    "a.c": '#include "a.h"\nint main(void)\n{\n    return VALUE;\n}\n',
    "a.h": '#include "deep one.h"\n',
    "deep one.h": "#define VALUE 0\n",
    "unused.h": "",
    "rules": "Checks: '-*,readability-braces-around-statements'\nWarningsAsErrors: '*'\n",
    "tidy": '#!/bin/sh\ntouch has-run\n[ ! -e edit ] || mv edit a.c\nexec clang-tidy "$@"\n',
}
UNTIDY = "int sign(int a)\n{\n    if (a < 0) return -1;\n    return 1;\n}\n"


@pytest.fixture(name="tree", autouse=True)
def make_tree(tmp_path, monkeypatch):
    tree = tmp_path / "tree"
    tree.mkdir()
    for name, text in FILES.items():
        (tree / name).write_text(text)
    (tree / "tidy").chmod(0o755)
    (tree / "clang").symlink_to(shutil.which("clang"))
    monkeypatch.chdir(tree)
    monkeypatch.setenv("CHECK_CACHE", str(tmp_path / "cache"))
    return tree


def lint(*flags):
    tidy_cache.identity.cache_clear()  # Each call stands for a new `make lint`.
    tidy_cache.list_inputs.cache_clear()
    here = pathlib.Path.cwd()
    (here / "has-run").unlink(missing_ok=True)
    command = [f"{here}/tidy", f"--config-file={here}/rules", "./a.c", "--", "-I.", *flags]
    if linters.complaint(linters.Run("clang-tidy", command)):
        return "refused"
    return "read" if (here / "has-run").exists() else "cached"


@pytest.mark.parametrize("name", FILES)
def test_a_change_of_any_input_has_the_file_read_again(tree, name):
    assert [lint(), lint()] == ["read", "cached"]
    (tree / name).write_text(FILES[name] + "\n")
    assert lint() == ("cached" if name == "unused.h" else "read")


def test_other_flags_have_the_file_read_again():
    assert [lint(), lint("-DOTHER")] == ["read", "read"]


def test_a_clone_in_another_folder_shares_the_cache(tree, monkeypatch):
    assert lint() == "read"
    monkeypatch.chdir(tree.rename(tree.with_name("other")))
    assert lint() == "cached"


@pytest.mark.parametrize("text", [UNTIDY, '#include "missing.h"\n'])
def test_a_fault_is_reported_each_time(tree, text):
    (tree / "a.c").write_text(text)
    assert [lint(), lint()] == ["refused", "refused"]


def test_a_file_that_is_edited_meanwhile_gets_no_entry(tree):
    (tree / "a.c").write_text(UNTIDY)
    (tree / "edit").write_text(FILES["a.c"])
    assert lint() == "read"
    (tree / "a.c").write_text(UNTIDY)
    assert lint() == "refused"


def test_a_cache_that_cannot_be_written_fails_nothing(tmp_path, capsys):
    (tmp_path / "cache").touch()
    assert [lint(), lint()] == ["read", "read"]
    assert "is not kept" in capsys.readouterr().err
