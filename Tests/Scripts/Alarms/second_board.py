"""A site has the name of its first board. Values, entities and commands keep their topics, also when that board dies."""

import json
import re

import paho.mqtt.client
from gateways import Broker, Gateway, folder, free_port, until, wait_until_settled

ports, broker = [free_port(), free_port()], Broker()
broker.client.subscribe([("covey/#", 1), ("covey-result/#", 1), ("covey-values/#", 1), ("blind/#", 1)])
ENTRIES = broker.toml.replace("exclusive = true", "").replace("shared = false", "").replace('"1 min"', '"1 s"') + """
    [[device]]
    id = "tank"
    driver = "mqtt"
    topic = "tank"
    decoder = "number"
    [[device]]
    id = "blind"
    driver = "mqtt"
    topic = "blind/state"
    decoder = "number"
    commands = "template"
    command_topic = "blind/set"
    state_topic = "blind/state"
    command_timeout = "1 s"
    verbs = { set = "{arg}" }
    [[device]]
    id = "wired"
    driver = "exec"
    command = ["/bin/date", "+%s%3N"]
    decoder = "number"
    interval = "200 ms"
    [[derived]]
    name = "copy"
    function = "sum"
    series = "tank/value"
    interval = "1 s"
    [[upload]]
    name = "home"
    sink = "homeassistant"
    discovery_prefix = "site/ha"
    """


def site(name, port):
    return f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = ["127.0.0.1:{ports[0]}"]\n[site]\nname = "{name}"\n'


def received(topic):
    return [text for each, text in list(broker.messages) if each == topic]


def entities():
    return {topic for topic, text in list(broker.messages) if topic.startswith("site/ha/") and text}


def send_level(level, name="north"):
    until("the level is published", lambda: broker.client.publish("tank", level, qos=1) and str(level) in received(f"covey/{name}/tank/value"))


def command(device, key, *words):
    """Repeats it until a gateway answers."""
    def answers():
        return [each for each in map(json.loads, received(f"covey-result/north/{device}")) if each["id"] == key]

    count = len(answers())
    payload = json.dumps(dict(zip(["verb", "argument"], words, strict=False), id=key))
    until("it is answered", lambda: answers()[count:] or not broker.client.publish(f"covey-set/north/{device}", payload, qos=1))
    return answers()[count]["state"]


def retained():
    topics, client = set(), paho.mqtt.client.Client()
    client.on_message = lambda _, __, message: topics.add(message.topic) if message.retain else None
    client.on_unsubscribe = lambda *_: client.disconnect()
    client.connect("127.0.0.1", broker.port)
    client.subscribe("covey/#")
    client.unsubscribe("covey/#")
    client.loop_forever()
    return topics


north = Gateway("north", ENTRIES)
send_level(1)
WORDS = "tank", "wired", "copy", "heater__relay"
alone = until("Home Assistant has all entities", lambda: all(word in str(entities()) for word in WORDS) and entities())
north.stop()
path = folder / "north.toml"
path.write_text(path.read_text() + site("north", ports[0]))
north.start()
south = Gateway("south", ENTRIES.replace('id = "wired"', 'id = "other"') + site("north", ports[1]))
wait_until_settled([north, south])
send_level(2)
count = len(broker.messages)
until("the wired sensor goes on", lambda: any("wired" in topic and topic.startswith("covey-values/") for topic, _ in broker.messages[count:]))
until("the derived series goes on", lambda: any(re.match("covey-values/.*copy", topic) and text == "2" for topic, text in broker.messages[:]))
assert {topic for topic in entities() if any(word in topic for word in WORDS)} == alone, (entities(), alone)
assert command("heater", "first", "on") == "done"
assert command("blind", "half", "set", "50") == "unknown"

north.kill()
send_level(3)
assert command("heater", "second", "off") == "done"
assert command("heater", "first", "on") in ("done", "unknown") and command("blind", "half", "set", "50") == "unknown"
assert command("blind", "open", "set", "0") == "unknown"
assert [text for text in received("cmnd/heater/POWER") if text] == ["ON", "OFF"] and received("blind/set") == ["50", "0"]
until("the site is online for Home Assistant", lambda: received("covey-values/north/status")[-1] == "online")

south.stop()
path = folder / "south.toml"
path.write_text(path.read_text().replace('name = "north"', 'name = "farm"'))
south.start()
send_level(4, "farm")
until("the topics have moved", lambda: "covey/north/tank/value" not in retained())
assert {"covey/north/wired/value", "covey/north/status", "covey/farm/tank/value"} <= retained()
print("passed")
