"""Alarms that continue from the ring after a crash, a dead zigbee2mqtt, and the advice of `covey doctor`."""

import json
import subprocess
import time

from gateways import Broker, Gateway, folder, program, until

broker = Broker()
gateway = Gateway("north", broker.toml + """
    [[device]]
    id = "z-{device}"
    driver = "mqtt"
    decoder = "zigbee2mqtt"
    rules.volume = { kind = "counter" }
    rules.level = { deadband = 1 }
    [[device]]
    id = "logger"
    driver = "mqtt"
    topic = "logger"
    decoder = "senml"
    [[alarm]]
    name = "door"
    series = "z-door/contact"
    below = 1
    hold = "10 s"
    [[alarm]]
    name = "leak"
    series = "z-main/volume"
    window = "1 h"
    aggregate = "increase"
    above = 500
    [[alarm]]
    name = "full"
    series = "z-tank/level"
    above = 8
    [[alarm]]
    name = "frost"
    series = "logger/air"
    below = 2
    silent = "30 min"
    [[control]]
    name = "heating"
    device = "heater"
    series = "logger/air"
    on_below = 4
    off_above = 6
    [[notify]]
    name = "phone"
    topic = "site/alarms"
    fault_delay = "1 s"
    """)


def store(device, metric, value):
    def has_it():
        return any((row["device"], row["value"]) == ("z-" + device, value) for row in gateway.get("/v1/latest"))

    broker.client.publish("zigbee2mqtt/" + device, json.dumps({metric: value}), 1)
    until(f"{device} has {value}", has_it)


def texts(alarm, state="active"):
    messages = [json.loads(payload) for topic, payload in broker.messages if topic == "site/alarms"]
    return [message["text"] for message in messages if (message["alarm"], message["state"]) == (alarm, state)]


broker.wait_for_subscriber("zigbee2mqtt/+/#")
broker.client.publish("zigbee2mqtt/bridge/state", '{"state":"offline"}', 1, retain=True)
for litres in range(1000, 1500, 100):
    store("main", "volume", litres)
store("door", "contact", False)
gateway.kill()
gateway.start()
for litres in range(1500, 1900, 100):
    store("main", "volume", litres)
until("the leak has added up", lambda: texts("leak"))
until("the door's alarm comes without another reading", lambda: texts("door"))
assert "(measured" in texts("door")[0], texts("door")

until("the bridge is a fault", lambda: any("zigbee2mqtt (device z-bridge) is offline" in text for text in texts("(faults)")))
assert gateway.get("/v1/status")["health"] == "degraded"
broker.client.publish("zigbee2mqtt/bridge/state", '{"state":"online"}', 1, retain=True)
until("the bridge is back", lambda: any("z-bridge) was offline" in text for text in texts("(faults)", "cleared")))

store("tank", "level", 7.5)
until("a value within the deadband raises the alarm", lambda: broker.client.publish("zigbee2mqtt/tank", '{"level":8.4}') and texts("full"))
assert "is 8.4, above 8" in texts("full")[0], texts("full")

broker.client.publish("logger", json.dumps([{"n": "air", "v": 9, "t": int(time.time()) - hours * 3600} for hours in range(12, 0, -2)]), 1)
until("the logger's readings are stored", lambda: any(row["device"] == "logger" for row in gateway.get("/v1/latest")))
output = subprocess.run([program, "doctor", "--json", "north.toml"], cwd=folder, capture_output=True, text=True).stdout
advice = {finding["check"]: finding for finding in json.loads(output)}
assert advice["alarm frost"]["remedy"] == 'set silent = "6 h"', advice
assert advice["control heating"]["remedy"].endswith('max_age = "4 h"'), advice
assert "alarm full" not in advice and "alarm door" not in advice, advice
assert {advice[check]["result"] for check in ["alarm frost", "control heating"]} == {"warning"}
print("passed")
