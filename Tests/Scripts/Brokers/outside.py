"""A broker outside the local network gets no values and gives no commands by default, although its sensors and relays work."""

import json
import subprocess

from gateways import Broker, Gateway, folder, until

# The addresses of this network lead to this machine, but are not those of an interface.
subprocess.run("ip route add local 203.0.113.0/24 dev lo src 127.0.0.1".split(), check=True)
subprocess.run("ip route add local 10.9.0.0/24 dev lo src 127.0.0.1".split(), check=True)
hosts = folder / "hosts"
hosts.write_text("127.0.0.1 localhost\n10.9.0.7 neighbour\n")
subprocess.run(["mount", "--bind", hosts, "/etc/hosts"], check=True)
broker = Broker(host="0.0.0.0")
broker.client.subscribe("#", 1)
MORE = '[[state]]\nname = "limits"\n[[upload]]\nname = "home"\nsink = "homeassistant"\n'
north = Gateway("north", broker.toml.replace("127.0.0.1", "neighbour") + MORE)


def restart():
    north.stop()
    until("it has left", lambda: ("covey/north/status", "offline") in broker.messages)
    broker.messages.clear()
    north.start()


def switches():
    """The payloads that Home Assistant's switch has had."""
    return [payload for topic, payload in broker.messages if topic.startswith("homeassistant/switch/")]


def expect_open():
    until("Home Assistant has a switch", lambda: any(switches()))
    north.send("door", open=True)
    until("the values are published", lambda: ("covey/north/door/open", "true") in broker.messages)
    until("it takes commands", lambda: broker.client.publish("covey-set/north/heater", "on") and ("cmnd/heater/POWER", "ON") in broker.messages)


expect_open()

hosts.write_text("127.0.0.1 localhost\n203.0.113.7 neighbour\n")
restart()
until("the retained topics are deleted or renewed", lambda: {("covey/north/status", ""), ("covey/north/status", "online")} & set(broker.messages))
assert ("covey/north/status", "online") not in broker.messages
until("the switch is deleted, as it would do nothing", lambda: switches() == [""])
north.send("door", open=False)
assert north.request("PUT", "/v1/state/limits/low", "2", is_local=True).status == 200
broker.client.publish("covey-set/north/heater", "on", qos=1).wait_for_publish()
broker.client.publish("tele/heater/SENSOR", json.dumps({"ENERGY": {"Power": 7}}), qos=1)
until("its sensor is read", lambda: any(each["value"] == 7 for each in north.get("/v1/latest")))
assert json.load(north.request("POST", "/v1/command?device=heater&verb=off", is_local=True))["state"] == "done"
assert ("cmnd/heater/POWER", "ON") not in broker.messages
own_topics = {topic for topic, payload in broker.messages if payload and topic.startswith(("covey/", "covey-s"))}
assert own_topics == {"covey-set/north/heater"}, broker.messages

north.stop()
file = folder / "north.toml"
file.write_text(file.read_text().replace("shared = false", "shared = false\npublish = true"))
north.start()
expect_open()
print("passed")
