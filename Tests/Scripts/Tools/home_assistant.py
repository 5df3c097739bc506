"""Compares averages and increases of random series with the functions of Home Assistant's recorder. `make test-statistics` runs it."""

import datetime
import random
from types import SimpleNamespace

from gateways import fix_date, now
from greenhouse import DAY, HOUR, TODAY, Board
from homeassistant.components.sensor import recorder

SERIES, DAYS = 40, 4
fix_date(TODAY)
START = (int(now()) // DAY - DAYS) * DAY
END = START + DAYS * DAY
chance = random.Random(63)
# Home Assistant holds a value for ever.
board = Board("north", "", device_keys='rules."*" = { max_hold = "30 d" }')
# It only logs dips and negative values, with the help of a running server.
recorder.warn_dip = recorder.warn_negative = lambda *_: None


def moment(seconds):
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC)


def random_times():
    """From bursts of seconds to pauses of hours."""
    times = [START]
    while (time := times[-1] + chance.randint(1, chance.choice([5, 300, 300, 300, 1200, 5 * HOUR]))) < END:
        times.append(time)
    return times


def states(readings, start, end):
    """As the recorder loads them: with the last one before the window."""
    chosen = [reading for reading in readings if reading[0] < start][-1:] + [reading for reading in readings if start <= reading[0] < end]
    return [(value, SimpleNamespace(last_updated=moment(time), last_updated_timestamp=time)) for time, value in chosen]


def average(readings, start, end):
    return recorder._time_weighted_arithmetic_mean(states(readings, start, end), moment(start), moment(end))


def direction(readings, start, end):
    return recorder._time_weighted_circular_mean(states(readings, start, end), moment(start), moment(end))[0]


def increase(readings, start, end):
    """The recorder's loop for `total_increasing` needs its database, so only the decision is its own."""
    values = [value for value, _ in states(readings, start, end)]
    total = 0
    for before, value in zip(values, values[1:], strict=False):
        total += value if recorder.reset_detected(None, "sensor.meter", value, before, None) else value - before
    return total


def counter(count, resets_in):
    """A clean reset begins again near zero, from a value that is many steps high."""
    values = [chance.uniform(1000, 50_000)]
    while len(values) < count:
        step = chance.uniform(0.5, 2)
        values.append(chance.choice([0, step]) if values[-1] > 50 and chance.randrange(resets_in) == 0 else values[-1] + step)
    return [round(value, 3) for value in values]


METRICS = [
    ("power", "W", "average", average, lambda count: [chance.choice([0, round(chance.uniform(-900, 3000), 1)]) for _ in range(count)]),
    ("wind_direction", "°", "average", direction, lambda count: [round(chance.gauss(0, 50), 1) % 360 for _ in range(count)]),
    ("energy", "kWh", "increase", increase, lambda count: counter(count, resets_in=40)),
    ("energy_today", "kWh", "increase", increase, lambda count: counter(count, resets_in=10)),
]
compared = 0
for device in (f"d{number}" for number in range(SERIES)):
    for metric, unit, aggregate, oracle, values in METRICS:
        times = random_times()
        readings = list(zip(times, values(len(times)), strict=True))
        board.store(device, [(metric, unit, value, time) for time, value in readings])
        for every, length in ("5min", 300), ("1h", HOUR), ("1d", DAY):
            rows = board.lines(f"/v1/query?glob={device}/{metric}&every={every}&aggregate={aggregate}&time_zone=UTC&since={START}000&until={END}000")
            assert len(rows) == DAYS * DAY // length, (device, metric, every, len(rows))
            for row in rows:
                difference = row[aggregate] - oracle(readings, row["t"] // 1000, row["end_t"] // 1000)
                assert abs((difference + 180) % 360 - 180 if unit == "°" else difference) < 1e-5, (row, difference)
            compared += len(rows)
print(f"passed: {compared} windows are equal")
