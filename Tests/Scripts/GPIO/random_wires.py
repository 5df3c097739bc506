"""Pulses and levels come between edits, reloads, restarts and kills. Total, consumption, run time and alarms agree with a model of the wires.

COVEY_WIRES_SEED selects another order.
"""

import os
import random
import signal
import time

from launcher import until
from simulated_chip import run_in_guest
from wired_board import WiredBoard

FLOAT, PUMP = 0, 1
SETTINGS = """
[[device]]
id = "meter{name}"
driver = "gpio"
line = {line}
mode = "count"
bias = "pull-up"
edge = "falling"
debounce = "5 ms"
interval = "100 ms"
rules.count = {{ rename = "water", scale = {scale}, offset = {offset}, unit = "L" }}
[[device]]
id = "float"
driver = "gpio"
line = 0
debounce = "20 ms"
[[device]]
id = "pump"
driver = "gpio"
line = 1
mode = "output"
[[control]]
name = "drain"
device = "pump"
series = "float/level"
on_above = 0.5
off_below = 0.5
[[alarm]]
name = "flood"
series = "float/level"
above = 0.5
[[alarm]]
name = "leak"
series = "*/water"
window = "1 h"
aggregate = "increase"
above = 2000
"""


class Shed:
    """Does each step on the board and in the model."""

    def __init__(self, dice):
        self.dice = dice
        self.meter = {"name": 0, "line": 2, "scale": 10, "offset": 0}
        self.pulses = 0
        self.consumption = 0
        self.is_flooded = False
        # Each switching lies between the time of its cause and the time at which it was seen, which bounds the run time.
        self.starts = []
        self.ends = []
        self.board = WiredBoard(SETTINGS.format(**self.meter))
        self.board.start_outputs()
        self.start()

    def expect_total(self, since=0):
        self.board.wait_for(f"meter{self.meter['name']}/water", self.pulses * self.meter["scale"] + self.meter["offset"], since)

    def expect_pump(self, since):
        until("the pump follows the float", lambda: self.board.is_high(PUMP) == self.is_flooded)
        self.board.wait_for("pump/level", self.is_flooded, since)
        until("the alarm follows the float", lambda: ("flood" in self.board.alarms()) == self.is_flooded)

    def draw_water(self):
        for _ in range(self.dice.randint(1, 4)):
            self.board.pulse(self.meter["line"])
            self.pulses += 1
            self.consumption += self.meter["scale"]
        self.expect_total()

    def move_float(self):
        before = time.time()
        self.is_flooded = not self.is_flooded
        self.board.pull(FLOAT, self.is_flooded)
        self.expect_pump(before)
        (self.starts if self.is_flooded else self.ends).append((before, time.time()))

    def start(self):
        before = time.time()
        self.board.start()
        self.expect_total(before)
        self.board.wait_for("float/level", self.is_flooded, before)
        self.expect_pump(before)
        if self.is_flooded:
            self.starts.append((before, time.time()))

    def stop(self, way):
        until("all is durable", lambda: self.board.status()["ledger"]["waiting"] == 0)
        before = time.time()
        if way == "power":
            # The time after the last reading is unknown.
            before = max(row["t"] for row in self.board.rows("*")) / 1000
            self.board.gateway.send_signal(signal.SIGSTOP)
            self.board.outputs.kill()
            self.board.outputs.wait()
            self.board.start_outputs()
        self.board.stop(signal.SIGTERM if way == "restart" else signal.SIGKILL)
        until("the pump is off", lambda: not self.board.is_high(PUMP))
        if self.is_flooded:
            self.ends.append((before, time.time()))
        # No gateway counts these.
        for _ in range(3):
            self.board.pulse(self.meter["line"])

    def edit(self, key, way):
        old = self.meter[key]
        choices = {"name": [old + 1], "line": [2, 3, 4], "scale": [0.5, 1, 10], "offset": [old + 100, max(old - 30, 0), 5000, 482310]}
        self.meter[key] = self.dice.choice([new for new in choices[key] if new != old])
        print(way, self.meter)
        self.board.write(SETTINGS.format(**self.meter))
        if way == "reload":
            before = time.time()
            self.board.reload()
            self.expect_total(before)
        else:
            self.stop(way)
            self.start()

    def check_consumption(self):
        found = self.board.total("meter*/water", "increase")
        assert found == self.consumption, (found, self.consumption, [row["value"] for row in self.board.rows("meter*/water")])

    def check_runs(self):
        """Stored times have whole milliseconds, and come from two clocks."""
        levels = self.board.rows("pump/level")
        changes = [new["t"] / 1000 for old, new in zip(levels, levels[1:], strict=False) if old["value"] != new["value"]]
        for change, (earliest, latest) in zip(changes, sorted(self.starts + self.ends, key=lambda span: span[1]), strict=True):
            assert earliest - 0.1 <= change <= latest + 0.1, (earliest, change, latest)
        assert abs(self.board.total("pump/level", "time_on") - (sum(changes[1::2]) - sum(changes[::2]))) < 1


def in_guest():
    dice = random.Random(int(os.environ.get("COVEY_WIRES_SEED", "1")))
    shed = Shed(dice)
    edits = [(key, way) for key in shed.meter for way in ("reload", "restart", "kill", "power")]
    dice.shuffle(edits)
    for key, way in edits:
        # The pump runs during each edit of the offset, and so through each kind of stop.
        if shed.is_flooded != (key == "offset" or dice.random() < 0.5):
            shed.move_float()
        if dice.random() < 0.8 or not shed.pulses:
            shed.draw_water()
        shed.edit(key, way)
        shed.check_consumption()
    if shed.is_flooded:
        shed.move_float()
    shed.check_runs()
    assert not [row for row in shed.board.rows("*") if "leak" in row["metric"] and row["value"]]

    shed.meter["scale"] = 500
    shed.edit("offset", "reload")
    for _ in range(6):
        shed.draw_water()
    until("a real leak is an alarm", lambda: "leak" in shed.board.alarms())
    shed.check_consumption()
    print("passed")


run_in_guest(in_guest)
