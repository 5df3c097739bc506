"""After a connection, Home Assistant gets its first device before the last one is announced. That matters on a slow link."""

from gateways import Broker, Gateway, until
from uplinks import uploads

broker = Broker()
gateway = Gateway("north", f'{broker.toml}\n[[upload]]\nname = "home"\nsink = "homeassistant"\n')
for device in ["first", "last"]:
    gateway.send(device, **{f"m{number}": number for number in range(40)})
until("all are published", lambda: uploads(gateway)["home"]["uploaded"] == 80)
gateway.stop()

broker.client.subscribe([("homeassistant/#", 1), ("covey-values/#", 1)])
broker.client.publish("site/begin", qos=1)
until("the retained messages have arrived", lambda: ("site/begin", "") in broker.messages)
broker.messages.clear()
gateway.start()


def places(device, ending):
    return [place for place, (topic, _) in enumerate(list(broker.messages)) if device in topic and topic.endswith(ending)]


until("the last device is available", lambda: places("last", "available"))
assert places("first", "available")[0] < places("last", "config")[0], broker.messages
print("passed")
