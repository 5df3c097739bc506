"""Sensors that send only when they are asked keep their relays running: through a reconnection, a restart and beyond `max_age`."""

import json

from gateways import Broker, Gateway, until

broker = Broker()
broker.client.subscribe([("R/#", 1)])
reply = broker.client.on_message


def answer(client, data, message):
    reply(client, data, message)
    if message.topic == "cmnd/air/TelePeriod" and not message.payload:
        client.publish("tele/air/SENSOR", json.dumps({"AM2301": {"Temperature": 15}}))
    elif message.topic == "R/c0ffee/tank/20/Level":
        client.publish("N/c0ffee/tank/20/Level", '{"value": 80}')


def count(topic):
    return sum(each == topic for each, _ in list(broker.messages))


def switchings():
    states = [text for topic, text in list(broker.messages) if topic == "cmnd/heater/POWER" and text]
    return [state for state, before in zip(states, ["OFF", *states], strict=False) if state != before]


def is_asked_again():
    for topic in "cmnd/air/TelePeriod", "R/c0ffee/tank/20/Level":
        before = count(topic)
        until(f"{topic} gets two questions", lambda topic=topic, before=before: count(topic) >= before + 2)


broker.client.on_message = answer
north = Gateway("north", broker.toml + """
    requires = "gx-c0ffee/tank/20/Level > 20"
    max_age = "20 s"
    [[device]]
    id = "shed-{device}"
    driver = "mqtt"
    topic = ["tele/{device}/SENSOR", "tele/{device}/LWT"]
    decoder = "tasmota"
    [[device]]
    id = "gx-{device}"
    driver = "mqtt"
    decoder = "victron"
    [[control]]
    name = "heating"
    device = "heater"
    series = "shed-air/AM2301.Temperature"
    on_below = 16
    off_above = 18
    max_age = "20 s"
    """)
until("the heater runs", lambda: switchings() == ["ON"])
is_asked_again()
for word in "Offline", "Online":
    broker.client.publish("tele/air/LWT", word, qos=1).wait_for_publish()
is_asked_again()
north.stop()
north.start()
is_asked_again()
assert switchings() == ["ON"], switchings()

# Changes may have been lost while the connection was down.
broker.client.publish("N/c0ffee/system/0/Serial", '{"value": "c0ffee"}', qos=1, retain=True)
until("all values are requested", lambda: ("R/c0ffee/keepalive", "") in broker.messages)
thief = type(broker.client)("covey-north-discovery")
thief.connect("127.0.0.1", broker.port)
until("they are requested again", lambda: broker.messages.count(("R/c0ffee/keepalive", "")) == 2)
print("passed")
