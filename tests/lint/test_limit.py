"""tests/limit.py ends what hangs, and nothing else."""

import importlib.util
import os
import pathlib
import subprocess
import types

import pytest

LIMIT = pathlib.Path(__file__).resolve().parents[1] / "limit.py"


@pytest.mark.parametrize("options, script, status", [
    (["600"], "exit 3", 3),
    (["600"], "kill -KILL $$", 137),
    (["600"], "kill -TERM $PPID; exec sleep 600", 130),
    (["--humbly-while=/", "600"], 'exit "$(nice)"', 19),
    (["1"], "sleep 600", 124),
    (["1"], "kill -STOP $$", 124),
    (["1"], "ulimit -t 600; while :; do :; done", 124),
    (["--progress=^ok", "1"], "for _ in $(seq 3000); do echo again; sleep 0.2; done", 124),
])
def test_the_exit_status_tells_how_the_command_has_ended(tmp_path, options, script, status):
    log = tmp_path / "log"
    assert subprocess.run([LIMIT, *options, log, "sh", "-c", script]).returncode == status
    assert ("the command hung" in log.read_text()) == (status == 124)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may raise a priority")
def test_a_humble_command_gets_the_usual_priority_when_its_file_is_gone(tmp_path):
    (tmp_path / "humble").touch()
    script = 'nice; rm humble; while [ "$(nice)" = 19 ]; do sleep 0.1; done'
    subprocess.run([LIMIT, "--humbly-while=humble", "90", "log", "sh", "-c", script], cwd=tmp_path,
                   preexec_fn=lambda: os.setpriority(os.PRIO_PROCESS, 0, 0), check=True)
    assert (tmp_path / "log").read_text() == "19\n"


@pytest.mark.parametrize("state, share, prints_every, ended_after", [
    ("S", 0.0, 1000, 10),
    ("S", 0.0, 9, None),
    ("R", 1.0, 1000, 10),
    ("R", 2.0, 1000, 10),
    ("R", 0.25, 1000, 40),
    ("R", 0.0, 1000, None),
])
def test_neither_progress_nor_waiting_for_a_processor_counts(
        tmp_path, monkeypatch, state, share, prints_every, ended_after):
    """A simulated command needs 100 s, has this share of a processor, and has a limit of 10 s."""
    spec = importlib.util.spec_from_file_location("limit", LIMIT)
    limit = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(limit)
    run = types.SimpleNamespace(seconds=0, ended=None)

    def has_ended(process, _):
        process.wait()
        run.seconds += 1
        with open(tmp_path / "log", "a") as log:
            log.write("." * (run.seconds % prints_every == 0))
        return run.seconds == 100

    def stat(_):
        ticks = int(run.seconds * share * os.sysconf("SC_CLK_TCK"))
        return f"1 (a) b) {state} {'7 ' * 10}{ticks} 0 0 0 20".encode()

    limit.has_ended, limit.read, limit.family = has_ended, stat, lambda pid: [pid]
    limit.end = lambda _: setattr(run, "ended", run.seconds)
    monkeypatch.setattr("signal.signal", lambda *_: None)
    monkeypatch.setattr("sys.argv", ["limit.py", "10", str(tmp_path / "log"), "true"])
    assert (limit.main(), run.ended) == (124 if ended_after else 0, ended_after)
