"""A restore starts no relay that was held off, repeats no run, and brings the alarm history back."""

import json
import shutil

from devices import covey
from gateways import Broker, Gateway, folder, until

broker = Broker()
north = Gateway("north", broker.toml + """
    [[device]]
    id = "fan"
    driver = "mqtt"
    topic = "tele/fan/SENSOR"
    decoder = "tasmota"
    commands = "tasmota"
    [[control]]
    name = "heating"
    device = "heater"
    series = "air/t"
    on_below = 16
    off_above = 18
    [[alarm]]
    name = "frost"
    series = "air/t"
    below = 2
    """)


def relays():
    return {relay["device"]: (relay["wanted"], relay["reason"]) for relay in north.get("/v1/relays")["relays"]}


def history():
    return covey("alarms", "history", "--socket", north.socket)[1]


until("it has the relays", lambda: len(relays()) == 2)
north.send("air", t=0)
north.send("air", t=20)
for device, verb in [("heater", "off"), ("fan", "on")]:
    assert json.load(north.request("POST", f"/v1/override?device={device}&verb={verb}&for=14d", is_local=True))["relays"]
until("the alarm is in the history", lambda: "frost" in history())
north.stop()
assert covey("backup", "north.tar.gz", "--config", "north.toml")[0] == 0
shutil.rmtree(folder / "north")
code, text = covey("restore", "--output", "north.toml", "--force", "--from", "north.tar.gz")
assert code == 0, text

broker.messages.clear()
north.start()
north.send("air", t=10)
until("the control has its reading", lambda: any(found["value"] == 10 for relay in north.get("/v1/relays")["relays"] for found in relay["inputs"]))
assert relays() == {"heater": ("off", "an override"), "fan": (None, None)}, relays()
assert "ON" not in [payload for _, payload in broker.messages]
assert "frost" in history()
print("passed")
