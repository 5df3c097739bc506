"""With the guide's upload, Home Assistant's entity is unavailable while its value has ended. A key turns that off."""

import json

from devices import device
from gateways import Broker, Gateway, until
from new_site import example

broker = Broker()
broker.client.subscribe([("homeassistant/#", 1), ("covey-values/#", 1)])
node = device("shed", "mqtt", 'topic = ["shed/sensor/+/state", "shed/status"]', 'decoder = "esphome"')
upload = example("HomeAssistant", '"homeassistant"')
gateway = Gateway("north", broker.toml + node + upload)
broker.wait_for_subscriber("shed/status")


def availability(metric):
    """The payloads of the entity's topics of availability. Home Assistant needs all to be `online`."""
    last = dict(list(broker.messages))
    entities = [json.loads(payload) for topic, payload in last.items() if payload and f"shed_{metric}_" in topic and topic.endswith("/config")]
    return [last.get(each["topic"]) for entity in entities for each in entity["availability"]]


def expect(**entities):
    for metric, is_available in entities.items():
        wanted = ["online", "online", "online" if is_available else "offline"]
        until(f"{metric} has {wanted}", lambda metric=metric, wanted=wanted: availability(metric) == wanted)


def publish(**values):
    for metric, value in values.items():
        broker.client.publish(f"shed/sensor/{metric}/state", value, qos=1)


publish(air="12.5", soil="40")
expect(air=True, soil=True)
publish(air="nan")
expect(air=False, soil=True)
publish(air="13")
expect(air=True, soil=True)
broker.client.publish("shed/status", "offline", qos=1)
expect(air=False, soil=False, status=True)

gateway.stop()
gateway = Gateway("north", broker.toml + node + upload + "show_unavailable = false\n")
until("the entity has only the topics of its gateway and its device", lambda: availability("air") == ["online", "online"])
print("passed")
