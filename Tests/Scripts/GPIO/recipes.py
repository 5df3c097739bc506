"""The guide's door, float and pulse meter work as printed, with a shorter hold. Lines that become free are used again."""

import pathlib
import re

from launcher import spawn, until
from simulated_chip import run_in_guest
from wired_board import WiredBoard

GUIDE = (pathlib.Path(__file__).resolve().parents[3] / "Documentation/Guides/WiredSensors.md").read_text()
DOOR, FLOAT, METER = (block for block in re.findall(r"```toml\n(.*?)```", GUIDE, re.DOTALL) if '"gpio"' in block)
RECIPES = DOOR.replace('"10 min"', '"1 s"') + FLOAT + METER


def try_recipes(board):
    assert "/level" not in board.check()
    until("the open door is an alarm", lambda: "door-open" in board.alarms())
    board.pull(27, False)
    until("the alarm ends", lambda: not board.alarms())

    board.wait_for("float/level", False)
    assert not board.is_high(24)
    board.pull(23, False)
    until("the pump starts", lambda: board.is_high(24))
    board.pull(23, True)
    until("the pump stops", lambda: not board.is_high(24))

    board.wait_for("well/water", 0)
    for _ in range(30):
        board.pulse(17)
    board.wait_for("well/water", 300)
    board.write(RECIPES.replace("offset = 0", "offset = 482310"))
    board.reload()
    board.wait_for("well/water", 482610)
    assert board.total("well/water", "increase") == 300


def turn_last_output_into_input(board):
    board.stop()
    board.write(DOOR.replace("27", "24"))
    board.start()
    board.wait_for("door/level", True)


def wait_for_busy_lines(board):
    def hold(line):
        file = pathlib.Path(f"/run/other-{line}.toml")
        file.write_text(f'api.socket = "/run/other-{line}"\ndevice = [{{ id = "o", driver = "gpio", line = {line}, mode = "output", safe = "on" }}]')
        holder = spawn(board.program, "outputs", "--config", file)
        until("another program has the line", lambda: board.is_high(line))
        return holder

    holders = [hold(5), hold(6)]
    board.write("".join(f'[[device]]\nid = "in{line}"\ndriver = "gpio"\nline = {line}\n' for line in (5, 6)))
    board.reload()
    until("both inputs are paused", lambda: all(f"in{line}: quarantined" in board.log.read_text() for line in (5, 6)))
    holders[0].kill()
    until("the first line is read without a reload", lambda: board.rows("in5/level"))
    holders[1].kill()
    holders[1].wait()
    board.reload()
    assert not [reason for reason in board.status()["reasons"] if "quarantined" in reason]
    until("the second line is read", lambda: board.rows("in6/level"))


def in_guest():
    board = WiredBoard(RECIPES)
    board.start_outputs()
    board.start()
    try_recipes(board)
    turn_last_output_into_input(board)
    wait_for_busy_lines(board)
    print("passed")


run_in_guest(in_guest)
