"""What test_settings.py shares with other tests."""

from lab import POSTGRES_PROGRAMS, ROOT

PLACEHOLDER = "change-me-to-a-long-random-text"


def sample(name):
    """A shipped sample as somebody has it who has done what it says."""
    text = (ROOT / f"conf/{name}.yaml").read_text()
    assert PLACEHOLDER in text
    text = text.replace("/usr/lib/postgresql/15/bin", str(POSTGRES_PROGRAMS))
    text = text.replace(PLACEHOLDER, "8c2f51d07be94a3617f0d2c95be8a640")
    return text.replace("change-me", "5d1e0b7a94c3")


SAMPLE = sample("n1")
