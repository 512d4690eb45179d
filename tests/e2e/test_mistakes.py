"""A mistake in the settings of PostgreSQL is on all nodes. It must not fail each promotion."""

from lab import Lab


def test_a_recovery_end_command_that_fails_runs_and_does_not_prevent_the_promotion():
    command = "echo %r 100%% '%s' > ended; no_such_program  # PostgreSQL would end at both."
    dcs = {"postgresql": {"recovery_conf": {"recovery_end_command": command}}}
    with Lab(names=("n1", "n2"), dcs=dcs) as lab:
        lab.start()
        lab.wait_until_healthy()
        new = lab.nodes[lab.replicas()[0]]
        lab.ctl("switchover", "--force")
        assert lab.wait_for_primary() == new.name
        segment, *rest = (new.data / "ended").read_text().split()
        assert (len(segment), rest) == (24, ["100%", "%s"])
        assert "no_such_program: " in new.log.read_text()
