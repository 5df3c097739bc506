"""A chart, its download, the report and `covey query` all have the true use, for calendar periods and random ranges around a clock change.

The site has a meter in Wh, a replaced meter, a meter with a gap, and a thermometer that changes from °F to °C. SEED chooses the random numbers.
"""

import csv
import datetime
import itertools
import json
import math
import os
import random
import re
import time

from browser import Browser
from gateways import fix_date, until
from greenhouse import DAY, HOUR, Board
from selenium.webdriver import Keys

# The gateway, the command line and the browser inherit the zone. Its clocks change on 29 March.
os.environ["TZ"] = "Europe/Berlin"
time.tzset()
SEED = int(os.environ.get("SEED", "1"))
print(f"SEED={SEED}")
generator = random.Random(SEED)


def local(month, day, hour=0, year=2026):
    return int(datetime.datetime(year, month, day, hour).timestamp())


def is_midnight(t):
    return time.localtime(t)[3:6] == (0, 0, 0)


START, END = local(2, 24), local(4, 8, 9)
TIMES = range(START, END + 1, HOUR // 2)
EXCHANGE, UNIT_CHANGE, GAP = local(3, 17, 11), local(3, 20, 15), range(local(3, 10, 7), local(3, 13, 14))
UNITS = {"mains": "kWh", "flat": "kWh", "well": "m³"}
fix_date(END + 60)
board = Board("north", "", device_keys='rules.total = { kind = "counter" }')
# By device and time: the use that a reading is the first to show, in thousandths of the unit of the chart.
rises = {}


def store_meter(device, unit, dial, usual_rise, times):
    rises[device] = {t: generator.randint(usual_rise, 2 * usual_rise) * (t - before) // TIMES.step for before, t in itertools.pairwise(times)}
    dials = itertools.accumulate(rises[device].values(), initial=dial)
    board.store(device, [("total", unit, value if unit == "Wh" else value / 1000, t) for t, value in zip(times, dials, strict=True)])


def true_use(device, since, end):
    """A rise belongs to the time just before its reading."""
    return sum(rise for t, rise in rises[device].items() if since < t <= end) / 1000


store_meter("mains", "Wh", 32_400_795, 600, TIMES)
store_meter("well", "m³", 211_059, 20, [t for t in TIMES if t not in GAP])
store_meter("old-flat", "kWh", 48_000_000, 200, [t for t in TIMES if t <= EXCHANGE])
store_meter("flat", "kWh", 52_000_000, 200, [t for t in TIMES if t > EXCHANGE])
rises["flat"] |= rises["old-flat"]
for plug, returns in ("a-plug", local(4, 8, 6)), ("b-plug", local(4, 7, 6)):
    store_meter(plug, "kWh", 9000, 20, [t for t in TIMES[-300:] if not returns - 2 * DAY < t < returns])
celsius = {t: generator.randint(20, 80) / 10 for t in TIMES} | {local(3, 5, 4): -1.5, local(3, 25, 14): 12.5}
board.store("air", [("temperature", "°F", round(value * 1.8 + 32, 2), t) for t, value in celsius.items() if t < UNIT_CHANGE])
board.store("air", [("temperature", "°C", value, t) for t, value in celsius.items() if t >= UNIT_CHANGE])
replaced = board.covey("devices", "replace", "old-flat", "flat")
assert replaced.returncode == 0, replaced.stdout
until("the catalogue has the meters", lambda: {entry["device"] for entry in board.get("/v1/catalogue") if entry["is_meter"]} >= UNITS.keys())
reports = [board.get(f"/v1/report?month=2026-{month:02}") for month in (2, 3, 4)]

browser = Browser()
see, use = browser.see, browser.use
browser.driver.get(f"https://127.0.0.1:{board.web_port}/#token={board.web()['token']}")
METERS = "series?device=mains&metric=total&with=" + json.dumps([["flat", "total"], ["well", "total"]])


def download(*choices):
    """Returns the titles and the rows, without the remarks."""
    for control in "Download…", *choices, "Download CSV":
        use(control)
    [file] = until("it is downloaded", lambda: [file for file in browser.downloads.glob("*.csv") if file.stat().st_size])
    titles, *rows = itertools.takewhile(bool, csv.reader(file.read_text("utf-8-sig").splitlines()))
    file.unlink()
    return titles, rows


def queried(aggregate, since, end):
    first, last = (datetime.datetime.fromtimestamp(t, datetime.UTC).isoformat() for t in (since, end))
    answer = board.covey("query", "--since", first, "--until", last, "--every", "1d", "--aggregate", aggregate, "--format", "jsonl")
    assert answer.returncode == 0, answer.stdout
    return [json.loads(line) for line in answer.stdout.splitlines() if line.startswith("{")]


def reported_days(device, title, since, end):
    """Returns one column of the daily tables. A month before the exchange names the old meter."""
    tables = [table for report in reports for table in report["tables"] if table.get("device") in (device, "old-" + device)]
    cells = [(row[0], row[table["columns"].index(title)]) for table in tables for row in table["rows"]]
    return [value for day, value in cells if value is not None and since <= datetime.datetime.fromisoformat(day).timestamp() < end]


def expect_true_use(since, end, *choices):
    """Checks the chart that is open."""
    until("the chart has loaded", lambda: browser.text(".chart[aria-busy=false]"))
    titles, rows = download(*choices)
    windows = queried("increase", since, end)
    for index, (device, unit) in enumerate(UNITS.items()):
        assert titles[index + 1].endswith(f"use ({unit})"), titles
        shown = re.search(rf"Total ([\d,.]+) {unit}", browser.text(f".legend.series-{index} dl"))
        found = {
            "chart": float(shown[1].replace(",", "")) if shown else 0,
            "file": sum(float(row[index + 1] or 0) for row in rows),
            "query": sum(row["increase"] or 0 for row in windows if row.get("device") == device) / (1000 if device == "mains" else 1),
        }
        if is_midnight(since) and is_midnight(end):
            found["report"] = sum(reported_days(device, f"Used ({unit})", since, end))
        truth = true_use(device, since, end)
        assert all(math.isclose(value, truth, abs_tol=1e-6) for value in found.values()), (device, since, end, truth, found)


def shows_the_use_on_home():
    for device, unit in UNITS.items():
        see(f"today {true_use(device, local(4, 8), END):.4g} {unit}", f"[data-key^={device}]")
    see(f"Used yesterday mains {true_use('mains', local(4, 7), local(4, 8)):.4g} kWh well", ".morning")
    assert "flat" in browser.text(".morning") and "plug" not in browser.text(".morning")
    board.put("/v1/page/device%2Fb-plug", '{"favourite": true}')
    see("Used yesterday b-plug, including an earlier gap", ".morning")
    see("today, including an earlier gap", "[data-key^=a-plug]")
    assert "gap" not in browser.text("[data-key^=b-plug]")


def steps_through_the_calendar():
    browser.go(METERS)
    for control, heading, since, end in [
        ("Year", "2026", local(1, 1), local(1, 1, year=2027)),
        ("Month", "April 2026", local(4, 1), local(5, 1)),
        ("Earlier", "March 2026", local(3, 1), local(4, 1)),
        ("Week", "Mar 30 – Apr 5", local(3, 30), local(4, 6)),
        ("Earlier", "Mar 23 – Mar 29", local(3, 23), local(3, 30)),
        ("Day", "Sunday, Mar 29", local(3, 29), local(3, 30)),
        ("Later", "Monday, Mar 30", local(3, 30), local(3, 31)),
    ]:
        use(control)
        see(heading, ".toolbar")
        expect_true_use(since, end)
    browser.go(METERS + "&from=2026-04-01T00:00&to=2026-05-01T00:00")
    use("Earlier")
    see("March 2026", ".toolbar")
    expect_true_use(local(3, 1), local(4, 1), "Hours")


def agrees_on_random_ranges():
    midnights = [t for t in TIMES if is_midnight(t)]
    ranges = [sorted(generator.sample(times, 2)) for times in (midnights, TIMES, range(START, END)) for _ in range(2)]
    # These have bars of five minutes, of hours and of months.
    for reach in 2 * HOUR, DAY:
        ranges.append([local(3, 29, 3) + side * generator.randrange(HOUR, reach) for side in (-1, 1)])
    ranges.append([generator.randrange(START, END), END + 150 * DAY])
    for since, end in ranges:
        browser.go(f"{METERS}&since={since * 1000}&until={end * 1000}")
        expect_true_use(since, end)


def names_bars_and_gaps():
    browser.go("series?device=well&metric=total&period=year")
    see("consumption per month", ".chart[aria-busy=false] + .legends")
    browser.find("Chart").send_keys(Keys.END, Keys.ARROW_LEFT)
    see(f"March 2026 {true_use('well', local(3, 1), local(4, 1)):g} m³", ".readout")
    use("Month")
    see("consumption per day. A pale, dashed bar", ".legend")
    assert browser.evaluate("document.querySelector('.after-gap').getAttribute('d')").count("M") == 1
    browser.find("Chart").send_keys(Keys.HOME, Keys.ARROW_RIGHT * 10)
    see(f"Friday, Mar 13 {true_use('well', local(3, 13), local(3, 14)):g} m³, including an earlier gap", ".readout")


def converts_the_earlier_unit():
    march = local(3, 1), local(4, 1)
    browser.go(f"series?device=air&metric=temperature&period=month&t={UNIT_CHANGE * 1000}")
    see("Lowest -1.5 °C Thu Mar 5, 4:00 AM Highest 12.5 °C Wed Mar 25, 2:00 PM", ".legend")
    titles, rows = download()
    assert titles[1] == "air · Temperature, average (°C)" and all(-1.5 <= float(row[1]) <= 12.5 for row in rows), (titles, rows)
    assert (min(float(row[2]) for row in rows), max(float(row[3]) for row in rows)) == (-1.5, 12.5), titles
    titles, rows = download("Every reading")
    assert [float(row[1]) for row in rows] == [value for t, value in celsius.items() if t in range(*march)], rows
    lowest = [round(row["lowest"], 2) for row in queried("lowest", *march) if row.get("device") == "air"]
    assert lowest == reported_days("air", "Lowest (°C)", *march) and min(lowest) == -1.5, lowest


def begins_the_report_with_the_totals():
    browser.go("report?month=2026-03")
    see("Meters", ".report section")
    for device, unit in UNITS.items():
        shown = re.search(rf" {device}\D+(?:[\d,.]+ )*([\d,.]+) {unit}", browser.text(".report section"))
        assert float(shown[1].replace(",", "")) == true_use(device, local(3, 1), local(4, 1)), shown


shows_the_use_on_home()
steps_through_the_calendar()
agrees_on_random_ranges()
names_bars_and_gaps()
converts_the_earlier_unit()
begins_the_report_with_the_totals()
errors = browser.script_errors()
assert not errors, errors
print("passed")
