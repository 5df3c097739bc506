"""The guide's recipes for devices work as printed."""

import json
import re

from devices import device, readings
from gateways import checkout, until
from new_site import NewGateway, examples

section = (checkout / "Documentation/Guides/MQTT.md").read_text().split("## Recipes for devices")[1].split("\n## ")[0]
gateway = NewGateway()
broker = gateway.broker


def publish(topic, *payloads, retain=False):
    for payload in payloads:
        broker.client.publish(topic, json.dumps(payload), qos=1, retain=retain)


def exposing(name, unit):
    return {"friendly_name": name, "type": "EndDevice", "definition": {"exposes": [{"property": "voltage", "unit": unit}]}}


publish("zigbee2mqtt/bridge/devices", [exposing("air", "mV"), exposing("plug", "V")], retain=True)
lines = re.findall(r"\| `(\w+)` \| `(.*)` \|", section)
entries = [device("{device}", "mqtt", f'decoder = "{kind}"', *(line for each, line in lines if each == kind)) for kind in dict(lines)]
gateway.start("\n".join(['[gateway]\nname = "north"', broker.toml, *entries, *(block for block in examples("MQTT") if block in section)]))
broker.wait_for_subscription("zigbee2mqtt/bridge/devices")
broker.wait_for_subscription("v3/+/devices/+/up")

publish("shed/sensor/fridge_temperature/state", 4.2, 85.0, 4.3)
publish("zigbee2mqtt/air", dict(temperature=19.3, humidity=51), dict(temperature=-100, humidity=654.36), dict(temperature=19.4, voltage=2995))
publish("zigbee2mqtt/plug", dict(voltage=231))
inverters = {"1/0/power": 410.5, "1/0/yieldtotal": 912, "1/0/yieldday": 1200, "1/1/power": 215, "1/status/reachable": 1, "2/0/power": 380}
for topic, value in inverters.items():
    publish(f"solar/11410000000{topic}", value)
publish("tele/meter/SENSOR", {"Power": {"Total_in": 8100.1, "Power_curr": 420}})
for day, value in enumerate([1.03, 2.5]):
    publish(f"N/c0ffee/solarcharger/279/History/Daily/{day}/Yield", dict(value=value))
uplink = {"end_device_ids": {"device_id": "freezer"}, "uplink_message": {"f_port": 2, "f_cnt": 1, "decoded_payload": {"TempC_DS": -18.5}}}
publish("v3/farm@ttn/devices/freezer/up", uplink)

for series, value, unit, kind in [
    ("shed/fridge_temperature", 4.3, None, "sample"),
    ("air/voltage", 2995, "mV", "sample"),
    ("plug/voltage", 231, "V", "sample"),
    ("114100000001/power", 410.5, "W", "sample"),
    ("114100000001/yieldtotal", 912, "kWh", "counter"),
    ("114100000001/yieldday", 1200, "Wh", "resetting-counter"),
    ("114100000001/reachable", 1, None, "sample"),
    ("114100000002/power", 380, "W", "sample"),
    ("meter/Power.Total_in", 8100.1, "kWh", "counter"),
    ("meter/Power.Power_curr", 420, "W", "sample"),
    ("c0ffee/solarcharger/279/History.Daily.0.Yield", 1.03, "kWh", "resetting-counter"),
    ("c0ffee/solarcharger/279/History.Daily.1.Yield", 2.5, "kWh", "held"),
    ("freezer/TempC_DS", -18.5, "°C", "sample"),
]:
    gateway.wait_for(series, value, unit)
    until(f"{series} is a {kind}", lambda series=series, kind=kind: gateway.kinds()[series] == kind)
for series, values in {"shed/fridge_temperature": [4.2, 4.3], "air/temperature": [19.3, 19.4], "air/humidity": [51]}.items():
    assert [each["value"] for each in readings(gateway, series)] == values, series
print("passed")
