"""A power cut does not erase the run of a pump on a board that stores no other reading."""

import pathlib
import signal
import subprocess
import time

from launcher import until
from simulated_chip import run_in_guest
from wired_board import SOCKET, WiredBoard


def has_saved_the_time():
    """The store's copy is written after its original."""
    return sum(b"sign-of-life" in file.read_bytes() for file in pathlib.Path("/run/covey").glob("covey.db*")) >= 2


def in_guest():
    board = WiredBoard('device = [{ id = "pump", driver = "gpio", line = 1, mode = "output" }]')
    board.start_outputs()
    board.start()
    board.wait_for("pump/level", False)
    subprocess.check_call([board.program, "command", "pump", "on", "--socket", SOCKET])
    until("the gateway has saved a sign of life", has_saved_the_time)
    board.stop(signal.SIGKILL)
    board.outputs.kill()
    board.outputs.wait()
    cut = time.time()
    board.start_outputs()
    board.start()
    board.wait_for("pump/level", False, cut)
    _, start, end, _ = board.rows("pump/level")
    assert end["quality"] == "bad" and start["t"] + 60_000 <= end["t"] <= cut * 1000 + 100, (start, end, cut)
    print("passed")


run_in_guest(in_guest)
