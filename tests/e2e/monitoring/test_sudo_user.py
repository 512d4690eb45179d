"""The events name the person behind sudo."""

import pytest

pytestmark = pytest.mark.rotates

IS_BARE = True


def events(lab):
    return lab.ctl("why", "--all").stdout


def test_a_pause_names_the_user_of_sudo_unless_that_is_no_name(lab, monkeypatch):
    monkeypatch.setenv("SUDO_USER", "alice.b@example")
    lab.ctl("pause", "--wait")
    lab.wait_for(lambda: "the cluster was paused by alice.b@example (sudo) at" in events(lab),
                 "the event of the pause")
    monkeypatch.setenv("SUDO_USER", "two words\n")
    lab.ctl("resume", "--wait")
    lab.wait_for(lambda: "the cluster was resumed by a caller at" in events(lab),
                 "the event of its end")
