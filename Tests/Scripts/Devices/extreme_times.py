"""No time in a message ends the gateway, whether the message is live or was queued."""

import json

from devices import device, readings
from gateways import Gateway, until
from mosquitto import QUEUES, Mosquitto

TIMES = ["0001-01-01T00:00:00Z", "1601-01-01T00:00:00Z", "1734-01-01T00:00:00Z", "9999-12-31T23:59:59Z", 0, -(2**63), 2**63 - 1, 1e300]
broker = Mosquitto(*QUEUES)
zigbee = device("z-{device}", "mqtt", 'topic = "zigbee2mqtt/{device}"', 'decoder = "zigbee2mqtt"', 'expected_interval = "1 h"')
gateway = Gateway("north", broker.toml + zigbee + '[[alarm]]\nname = "frost"\nseries = "*/temperature"\nbelow = 2\nsilent = "1 h"')
broker.wait_for_subscription("zigbee2mqtt/")


def send():
    for number, time in enumerate(TIMES):
        broker.client.publish(f"zigbee2mqtt/air{number}", json.dumps({"temperature": 1, "last_seen": time}), qos=1)


def expect(count):
    until("all are stored", lambda: gateway.process.poll() or len(readings(gateway, "z-*/temperature")) == count)
    assert gateway.process.poll() is None, "the gateway has crashed"
    for target in "/v1/status", "/v1/devices", "/v1/latest", "/v1/alarms", "/metrics":
        assert gateway.request("GET", target).status == 200


send()
expect(len(TIMES))
assert readings(gateway, "z-air0/temperature")[0]["quality"] == "stale"
gateway.stop()
send()
gateway.start()
expect(2 * len(TIMES))
print("passed")
