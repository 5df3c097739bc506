"""An edit of a meter's scale or offset is no consumption and no leak. Tariffs add up, and totals show their arithmetic."""

import signal
import time

from devices import covey
from gateways import Gateway, folder, until

gateway = Gateway("north", """
    [[alarm]]
    name = "leak"
    series = "well/total"
    window = "1 h"
    aggregate = "increase"
    above = 500
    [[derived]]
    name = "garden"
    function = "difference"
    series = ["well/total", "house/total"]
    interval = "1 s"
    """)
file = folder / "north.toml"
original = file.read_text()
RANGE = f"since={int(time.time() - 86400) * 1000}&until={int(time.time() + 86400) * 1000}"


def calibrate(keys):
    rules = f'rules.total = {{ kind = "counter", unit = "L", {keys} }}\nrules."energy_*" = {{ unit = "kWh" }}'
    file.write_text(original.replace('driver = "http"', f'driver = "http"\n{rules}'))


def latest(device, metric="total"):
    return [row["value"] for row in gateway.get("/v1/latest") if (row["device"], row["metric"]) == (device, metric)]


def send(values, shown):
    for value in values:
        gateway.send("well", total=value)
    until(f"the dial shows {shown}", lambda: latest("well") == [shown])


def trace(device, metric):
    return gateway.get(f"/v1/chart?device={device}&metric={metric}&{RANGE}")["traces"][0]


def edits():
    return [found for found in gateway.get("/v1/corrections") if found["device"] == "well"]


gateway.stop()
calibrate("scale = 10")
gateway.start()
send([0, 10, 20, 30], 300)
calibrate("scale = 10, offset = 482310")
gateway.process.send_signal(signal.SIGHUP)
until("the edit is recorded", edits)
send([30, 35, 40], 482710)
assert (trace("well", "total")["total"], trace("well", "total")["account"]) == (400, {"first": 0, "last": 482710, "added": 0, "left_out": 482310})

gateway.stop()
calibrate("scale = 10, offset = 490000")
gateway.start()
until("an edit during a stop is recorded", lambda: len(edits()) == 2)
send([40, 41, 42], 490420)
assert trace("well", "total")["total"] == 420, trace("well", "total")
assert not gateway.get("/v1/status")["alarms"]
assert [found["metric"] for found in gateway.get("/v1/corrections") if found["device"] == "derived"] == ["garden"] * 2
assert "choose the aggregate increase" in covey("query", "well", "--every", "1d", "--format", "csv", "--socket", gateway.socket)[1]

# The series has had no unit, and gets one.
gateway.send("cellar", level=7)
until("it is stored", lambda: latest("cellar", "level"))
file.write_text(file.read_text().replace('driver = "http"', 'driver = "http"\nrules.level = { unit = "cm" }'))
gateway.process.send_signal(signal.SIGHUP)
until("it has both units", lambda: gateway.send("cellar", level=8) or 8 in latest("cellar", "level") and "cm" in str(gateway.get("/v1/latest")))
code, output = covey("devices", "correct", "cellar/level", "--leave-out", "--since", "1h", "--socket", gateway.socket)
assert code == 0, output
assert "listed here as they were stored" in covey("query", "cellar", "--format", "csv", "--socket", gateway.socket)[1]

for day, night in (100, 200), (101, 200), (102, 203):
    gateway.send("house", energy_import_t1=day, energy_import_t2=night)
until("they are stored", lambda: latest("house", "energy_import_t2") == [203])
meters = gateway.get(f"/v1/report?glob=house&month={time.strftime('%Y-%m')}")["summary"][0]["rows"]
assert [row[:2] + row[5:] for row in meters][-1] == ["house: Energy import, all tariffs", 5, 300, 305, 0, 0], meters
print("passed")
