"""A leak that begins while the gateway restarts, at a broker that queues nothing. Later the sensor is retired."""

import json

from devices import covey, readings
from gateways import Broker, Gateway, until

broker = Broker()
gateway = Gateway("north", broker.toml + """
    [[device]]
    id = "{device}-node"
    driver = "mqtt"
    decoder = "esphome"
    [[alarm]]
    name = "leak"
    series = "cellar-node/leak"
    above = 0
    [[notify]]
    name = "phone"
    topic = "site/alarms"
    """)
TOPIC = "cellar/binary_sensor/leak/state"
VALUE_TOPIC = "covey/north/cellar-node/leak"


def shown():
    return [(row["value"], row["quality"]) for row in gateway.get("/v1/latest") if row["metric"] == "leak"]


def states():
    return [json.loads(payload)["state"] for topic, payload in broker.messages if topic == "site/alarms"]


def has_later_reading():
    broker.client.publish("cellar/binary_sensor/door/state", "ON")
    return readings(gateway, "cellar-node/door")


broker.client.subscribe(VALUE_TOPIC)
until("the sensor is dry", lambda: broker.client.publish(TOPIC, "OFF", retain=True) and shown() == [(False, "good")])
gateway.stop()
broker.client.publish(TOPIC, "ON", retain=True).wait_for_publish()
gateway.start()
until("the retained value is shown", lambda: shown() == [(True, "stale")])
until("the phone knows", lambda: states() == ["active"])

# The broker goes on retaining the old value.
broker.client.publish(TOPIC, "OFF")
until("a reading ends the alarm", lambda: states() == ["active", "cleared"])
gateway.stop()
gateway.start()
until("the retained messages are read", has_later_reading)
assert shown() == [(False, "good")], shown()
assert not any(reading["value"] for reading in readings(gateway, "cellar-node/leak"))

assert covey("devices", "retire", "cellar-node", "--socket", gateway.socket)[0] == 0
until("its topic is cleared", lambda: dict(broker.messages)[VALUE_TOPIC] == "")
print("passed")
