"""`make layers` on small programs, each of which has one fault or none."""

import pathlib
import subprocess
import sys

import pytest

LAYERS = pathlib.Path(__file__).with_name("layers.py")


def check(tree, files):
    """`files` says for each "folder/x" which functions it calls. It defines the function x."""
    for path, callees in files.items():
        source = tree / f"{path}.c"
        source.parent.mkdir(parents=True, exist_ok=True)
        body = "".join(f"void {callee}(void); {callee}();" for callee in callees.split())
        source.write_text(f"void {source.stem}(void) {{ {body} }}\n")
        subprocess.run(["cc", "-c", source, "-o", source.with_suffix(".o")], check=True)
    return run(tree, [f"{path}.c" for path in files])


def run(tree, sources):
    return subprocess.run([sys.executable, LAYERS, ".", *sources], cwd=tree, capture_output=True,
                          text=True)


@pytest.mark.parametrize("files, said", [
    ({"x/a": "b of_a_library", "y/b": "c", "x/c": ""}, "There is no circle."),
    ({"x/a": "b", "x/b": "a c", "y/c": ""}, "The largest circle has 2 files: x/a.c x/b.c"),
    ({"pgctl/local/a": "b d", "pgctl/local/monitor/b": "c", "pgctl/local/slots/c": "d",
      "pgctl/local/core/d": "e", "base/e": "", "daemon/f": "a"}, "There is no circle."),
])
def test_calls_may_go_down_and_around_within_a_folder(tmp_path, files, said):
    done = check(tmp_path, files)
    assert (done.returncode, done.stdout) == (0, f"{said}\n")


@pytest.mark.parametrize("files, faults", [
    ({"x/a": "b c", "y/b": "d", "y/c": "d", "z/d": "a"},
     ["z/d.c calls a of x/a.c, in a circle across folders: x/a.c > y/b.c > z/d.c > x/a.c"]),
    ({"x/a": "b", "x/y/b": "a", "v/c": "d", "w/d": "c"},
     ["v/c.c calls d of w/d.c, in a circle across folders: v/c.c > w/d.c > v/c.c",
      "x/a.c calls b of x/y/b.c, in a circle across folders: x/a.c > x/y/b.c > x/a.c"]),
    ({"pgctl/local/core/a": "b", "pgctl/local/service/b": ""},
     ["pgctl/local/core/a.c calls b of pgctl/local/service/b.c, up from layer 1 to 2"]),
    ({"pgctl/local/a": "b", "pgctl/local/action/b": "a"},
     ["pgctl/local/action/b.c calls a of pgctl/local/a.c, up from layer 5 to 6"]),
    ({"pgctl/local/slots/a": "b", "pgctl/local/monitor/b": "a"},
     ["pgctl/local/monitor/b.c calls a of pgctl/local/slots/a.c, in a circle across folders: "
      "pgctl/local/monitor/b.c > pgctl/local/slots/a.c > pgctl/local/monitor/b.c"]),
    ({"pgctl/local/new/a": ""},
     ["pgctl/local/new has no layer: give it one in tests/lint/layers.py"]),
])
def test_each_fault_is_named_once(tmp_path, files, faults):
    done = check(tmp_path, files)
    assert (done.returncode, done.stdout.splitlines()[:-1]) == (1, faults)


def test_a_missing_object_fails(tmp_path):
    done = run(tmp_path, ["x/a.c"])
    assert done.returncode == 1
    assert "build them first" in done.stderr
