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
assert "<b>" not in report() and "=&#60;b&#62;Cellar: Temperature" in report()
_, _, store, meter, meters, extremes = [list(csv.reader(part.splitlines())) for part in report("--format", "csv").split("\n\n")]
assert store[:2] == [["'=<b>Cellar: temperature"], ["Day", "Lowest (°C)", "Average (°C)", "Highest (°C)", "Above 8 (min)", "No data (min)"]], store
days = {row[0]: row[1:] for row in store[2:]}
assert len(days) == 32 and days["2026-03-01"] == ["", "", "", "", "1440"], days
assert days["2026-03-28"] == ["2", "4", "10", "360", "0"], days
assert days["2026-03-29"] == ["2", "2", "2", "0", "0"], days
assert int(days["2026-03-30"][-1]) > 12 * 60 and days["Month"][2:4] == ["10", "360"], days
assert [row[1] for row in meter[-5:-1]] == ["24", "23", "24", "24"], meter
assert meters[2][:3] == ["meter: Energy", "119", "kWh"] and extremes[2][1:7] == ["2", "2026-03-27", "10", "2026-03-28", "°C", "360"]
assert report().index("<h2>Meters") < report().index("<h2>Alarms") < report().index("<h2>Extremes") < report().index("2026-03-01</td>")
assert "\n2026-03-28;2;4;10;360;0" in report("--format", "csv", "--locale", "de")
assert "Cellar" not in report("meter")
assert "No value matches" in report("typo")
assert board.covey("devices", "retire", "store").returncode == 0
assert "2026-03-28,2,4,10,360,0" in report("--format", "csv"), "a retired sensor keeps its record"
for month in "2026-05", "2026-13", "March":
    assert "such as 2026-03" in board.covey("report", "--month", month).stdout

# No meter gives way to the many thermometers before it in the alphabet.
for number in range(45):
    board.store(f"air-{number}", [("temperature", "°C", 5, at(28))])
for device, metric, unit in ("well", "total", "m³"), ("grid", "net_energy", "Wh"), ("solar", "yield_today", "kWh"):
    board.store(device, [(metric, unit, 10 * hour, at(28, hour)) for hour in range(6, 12)])
board.store("meter", [("energy_l1", "kWh", hour, at(28, hour)) for hour in range(6, 12)])
document = board.get("/v1/report?time_zone=Europe/Berlin")
assert "energy_l1" in [table.get("metric") for table in document["tables"]], "a phase has its days, but no row among the totals"
totals = [row[:3] for row in document["summary"][0]["rows"]]
assert totals == [["grid: Net energy", 0.05, "kWh"], ["meter: Energy", 119, "kWh"], ["solar: Yield today", 50, "kWh"], ["well: Volume", 50, "m³"]]
assert [table["columns"] for table in document["tables"] if table.get("device") == "grid"] == [["Day", "Used (Wh)", "No data (min)", "Used (kWh)"]]

# The time after a retirement is no gap, and a successor inherits the limits of the alarms.
board.store("tenant", [("energy", "kWh", hour, at(1) + hour * HOUR) for hour in range(25)])
assert board.covey("devices", "retire", "tenant", "--at", "2026-03-01T23:00Z").returncode == 0
assert "tenant: Energy,24,kWh,0,see the notes" in report("--format", "csv")
board.store("probe", [("temperature", "°C", 3, 0)])
assert board.covey("devices", "replace", "store", "probe").returncode == 0
assert "2026-03-28,2,4,10,360,0" in report("probe", "--format", "csv")

# Scripts find a table and its columns by their titles, so only people get the plain words.
board.store("shed", [("contact", None, True, at(28)), ("emdata:0.total_act", "Wh", 5, at(28))])
door, energy = board.get("/v1/report?glob=shed")["tables"][1:]
assert (door["title"], energy["title"]) == ("shed: contact", "shed: emdata:0.total_act"), (door, energy)
assert door["columns"] == ["Day", "True (min)", "Became true", "No data (min)", "Open (min)"], door
assert "shed: contact\nDay,True (min),Became true,No data (min),Open (min)\n" in report("shed", "--format", "csv")
for text in report("shed"), report("shed", "--format", "csv", "--locale", "en"):
    assert "Times closed" in text and "Became true" not in text and "emdata" not in text, text
print("passed")
