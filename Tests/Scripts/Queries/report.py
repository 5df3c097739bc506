"""The monthly report of a cold store, across a change of the clocks: extremes, time above the limit, a gap, consumption, and names as text."""

import csv
import datetime
import zoneinfo

from gateways import fix_date, until
from greenhouse import HOUR, Board

zone = zoneinfo.ZoneInfo("Europe/Berlin")


def at(day, hour=0, month=3):
    return datetime.datetime(2026, month, day, hour, tzinfo=zone).timestamp()


fix_date(at(2, 12, month=4))
board = Board("north", '[[alarm]]\nname = "warm"\nseries = "store/temperature"\nabove = 8')
times = [t for t in range(int(at(27)), int(at(2, month=4)), 600) if not at(30) <= t < at(31)]
board.store("store", [("temperature", "°C", 10 if at(28, 6) <= t < at(28, 12) else 2, t) for t in times])
board.store("meter", [("energy", "kWh", (t - at(27)) / HOUR, t) for t in range(int(at(27)), int(at(2, month=4)), 600)])
board.put("/v1/page/device%2Fstore", '{"name": "=<b>Cellar"}')


def report(*options):
    result = board.covey("report", "--time-zone", "Europe/Berlin", *options)
    assert result.returncode == 0, result.stdout
    return result.stdout


until("the name is known", lambda: "Cellar" in report())
assert "<b>" not in report() and "=&#60;b&#62;Cellar: temperature" in report()
_, _, store, meter = [list(csv.reader(part.splitlines())) for part in report("--format", "csv").split("\n\n")]
assert store[:2] == [["'=<b>Cellar: temperature"], ["Day", "Lowest (°C)", "Average (°C)", "Highest (°C)", "Above 8 (min)", "No data (min)"]], store
days = {row[0]: row[1:] for row in store[2:]}
assert len(days) == 32 and days["2026-03-01"] == ["", "", "", "", "1440"], days
assert days["2026-03-28"] == ["2", "4", "10", "360", "0"], days
assert days["2026-03-29"] == ["2", "2", "2", "0", "0"], days
assert int(days["2026-03-30"][-1]) > 12 * 60 and days["Month"][2:4] == ["10", "360"], days
assert [row[1] for row in meter[-5:-1]] == ["24", "23", "24", "24"], meter
assert "Cellar" not in report("meter")
assert "No value matches" in report("typo")
assert board.covey("devices", "retire", "store").returncode == 0
assert "2026-03-28,2,4,10,360,0" in report("--format", "csv"), "a retired sensor keeps its record"
for month in "2026-05", "2026-13", "March":
    assert "such as 2026-03" in board.covey("report", "--month", month).stdout
print("passed")
