"""What test_routine.py shares with other tests."""

import re

# These are about the machine of the test, and true.
OF_THE_MACHINE = re.compile(
    "the loop was busy|could not set a real-time priority|could not lock memory|"
    "could not exempt the guard from the OOM killer|an earlier guard had left frozen")
