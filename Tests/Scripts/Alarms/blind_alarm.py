"""Probes that break in four ways, from their messages to the notifier and the terminal, and through a restart."""

import json
import os
import pty
import subprocess

from gateways import Broker, Gateway, program, until

BROKEN = {"bed-1": -127, "bed-2": None, "bed-3": 99, "bed-4": "error"}
broker = Broker()
gateway = Gateway("north", broker.toml + """
    [[device]]
    id = "bed-{device}"
    driver = "mqtt"
    topic = "beds/{device}"
    decoder = "json"
    units = { temperature = "°C" }
    rules.temperature = { min = -40, max = 60 }
    [[alarm]]
    name = "frost"
    series = "*/temperature"
    below = 2
    max_age = "5 s"
    [[notify]]
    name = "phone"
    topic = "site/alarms"
    fault_delay = "1 s"
    """)


def send(values):
    for bed, value in values.items():
        broker.client.publish("beds/" + bed[-1], json.dumps({"temperature": value}), 1)


def texts(state):
    messages = [json.loads(payload) for topic, payload in broker.messages if topic == "site/alarms"]
    return " ".join(message["text"].split("Still wrong")[0] for message in messages if message["state"] == state)


def status_in_terminal():
    screen, terminal = pty.openpty()
    assert subprocess.run([program, "status", "--socket", gateway.socket], stdout=terminal).returncode == 1
    return os.read(screen, 65536).decode().splitlines()


broker.wait_for_subscriber("beds/+")
send(dict.fromkeys(BROKEN, 9))
until("all have a value", lambda: len(gateway.get("/v1/latest")) == len(BROKEN))
for pair in [["bed-1", "bed-2"], ["bed-3", "bed-4"]]:
    send({bed: BROKEN[bed] for bed in pair})
    until(f"{pair} are notified", lambda pair=pair: all(f"sensor {bed}/temperature has no usable value" in texts("active") for bed in pair))
lines = status_in_terminal()
assert len(lines) < 24 and "sensor bed-1/temperature" in lines[0] and any("so: alarm frost" in line for line in lines), lines
gateway.stop()
gateway.start()
until("one repair is notified", lambda: send({"bed-2": 9}) or "bed-2" in texts("cleared"))
assert texts("cleared").count("sensor") == 1 and gateway.get("/v1/status")["health"] == "degraded", texts("cleared")
send(dict.fromkeys(BROKEN, 9))
until("all is well", lambda: texts("cleared").count("sensor") == len(BROKEN) and gateway.get("/v1/status")["health"] == "ok")
print("passed")
