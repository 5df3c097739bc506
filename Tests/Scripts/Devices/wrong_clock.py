"""Tasmotas whose clocks are an hour wrong send during a restart of the gateway. The broker has no stamps."""

import json
import time

from devices import device, readings
from gateways import Gateway, until
from mosquitto import QUEUES, Mosquitto

OFFSETS = dict(behind=-3600, ahead=3600)
broker = Mosquitto(*QUEUES)
plugs = device("plug-{device}", "mqtt", 'topic = "tele/{device}/SENSOR"', 'decoder = "tasmota"', 'time_zone = "UTC"')
gateway = Gateway("north", broker.toml + plugs)
broker.wait_for_subscription("tele/+/SENSOR")


def send(number):
    for name, offset in OFFSETS.items():
        clock = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + offset))
        broker.client.publish(f"tele/{name}/SENSOR", json.dumps(dict(Time=clock, n=number)), qos=1)


def stored():
    return gateway.get("/v1/status")["ledger"]["stored"]


began = time.time()
send(1)
until("the live messages are stored", lambda: stored() == 2)
gateway.stop()
send(2)
gateway.start()
until("the queued messages are stored", lambda: stored() == 4)
found = readings(gateway, "plug-*")
assert len(found) == 4 and all(began - 2 < each["t"] / 1000 < time.time() and each["quality"] == "good" for each in found), found
print("passed")
