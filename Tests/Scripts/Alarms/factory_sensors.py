"""Products with their factory settings, and rules without an optional key: wills, answers, replays and former names."""

import json

from gateways import Broker, Gateway, folder, until
from products import ESPHome, Shelly, Tasmota

broker = Broker()
sleeper = {"t": "sleeper", "ft": "%prefix%/%topic%/", "tp": ["cmnd", "stat", "tele"], "mac": "AABBCC001122", "dslp": 1}
broker.client.publish("tasmota/discovery/AABBCC001122/config", json.dumps(sleeper), qos=1, retain=True).wait_for_publish()
broker.client.subscribe([("+/rpc", 1)])
probe = folder / "28-0000071cbc72" / "temperature"
probe.parent.mkdir()
probe.write_text("12000\n")
entries = "".join(
    f'[[device]]\nid = "x-{{device}}"\ndriver = "mqtt"\ndecoder = "{decoder}"\n' for decoder in ["zigbee2mqtt", "esphome", "shelly", "tasmota"]
) + '[[device]]\nid = "y-{device}"\ndriver = "mqtt"\ndiscover = "tasmota"\ndescribe = true\n'
north = Gateway("north", broker.toml + entries + f"""
    [[device]]
    id = "wire"
    driver = "file"
    path = "{probe}"
    interval = "10 min"
    [[control]]
    name = "heating"
    device = "heater"
    series = "x-shelly/temperature:100.tC"
    on_below = 22
    off_above = 24
    [[alarm]]
    name = "node"
    series = "x-node/air"
    below = 2
    [[alarm]]
    name = "plug"
    series = "x-plug/*.Temperature"
    below = 2
    [[alarm]]
    name = "wire"
    series = "wire/temperature"
    below = 2
    """)


def latest(series):
    return {f"{each['device']}/{each['metric']}": each for each in north.get("/v1/latest")}.get(series, {})


def blind_alarms():
    return sorted(each["subject"] for each in north.get("/v1/status")["conditions"] if each["code"] == "alarm-unable")


def switchings():
    states = [text for topic, text in list(broker.messages) if topic == "cmnd/heater/POWER" and text]
    return [state for state, before in zip(states, ["OFF", *states], strict=False) if state != before]


def questions():
    return sum(topic == "shelly/rpc" for topic, _ in list(broker.messages))


def publish(topic, payload):
    broker.client.publish(topic, payload if isinstance(payload, str) else json.dumps(payload), qos=1).wait_for_publish()


def die(product):
    with product.lock:
        product.report = product.client.reconnect = lambda: None
        product.client.socket().shutdown(2)


broker.wait_for_subscriber("+/status", "+/online", "tele/+/LWT", "zigbee2mqtt/+/#")
shelly, node, plug = Shelly(broker.port, "shelly"), ESPHome(broker.port, "node"), Tasmota(broker.port, "plug")
publish("homeassistant/status", "online")
publish("tele/sleeper/SENSOR", {"AM2301": {"Temperature": 15}})
publish("zigbee2mqtt/cellar", {"water_leak": True, "linkquality": 80})
publish("zigbee2mqtt/door", {"contact": True, "linkquality": 90})
until("all have a value", lambda: all(map(latest, ["x-node/air", "x-plug/ENERGY.Power", "x-door/contact", "wire/temperature"])))
until("the heater runs", lambda: switchings() == ["ON"])

# A will needs no topic in the file, and is neither a reading nor a device.
publish("node/status", "online")  # A will soon after its first birth may be a sleep.
publish("tele/sleeper/LWT", "Offline")
die(node)
die(plug)
until("both alarms are blind", lambda: blind_alarms() == ["node", "plug"])
assert latest("x-sleeper/AM2301.Temperature")["state"] == "current" and latest("x-node/air")["state"] == "offline"
assert not [each for each in north.get("/v1/latest") if each["metric"] in ["LWT", "status", "online"]]
assert "x-homeassistant" not in json.dumps(north.get("/v1/status"))

# The bridge repeats its cache after a start. Only a state that differs is a reading.
before = latest("x-door/contact")["t"]
publish("zigbee2mqtt/bridge/state", '{"state":"online"}')
publish("zigbee2mqtt/door", {"contact": True, "linkquality": 90})
publish("zigbee2mqtt/cellar", {"water_leak": True, "linkquality": 81})
until("the other state is stored", lambda: latest("x-cellar/linkquality")["value"] == 81)
assert latest("x-door/contact")["t"] == before
publish("zigbee2mqtt/cellar", "")
until("the former name has no value", lambda: "ended_t" in latest("x-cellar/water_leak"))

# After a restart, the ends still hold, and the steady probe is asked.
north.stop()
configuration = folder / "north.toml"
configuration.write_text(configuration.read_text() + '[[alarm]]\nname = "leak"\nseries = "*/water_leak"\nabove = 0.5\n')
asked = questions()
north.start()
assert all("ended_t" in latest(series) for series in ["x-node/air", "x-cellar/water_leak"])
until("the Shelly is asked", lambda: questions() > asked)
until("the start's wait is over", lambda: north.get("/v1/status")["uptime_s"] > 18)
assert switchings() == ["ON"] and not north.get("/v1/alarms")["alarms"], (switchings(), north.get("/v1/alarms"))
assert not latest("x-shelly/sys.uptime")

# The answer after a will is stored, as the value had ended. It keeps the heater running.
before = latest("x-shelly/temperature:100.tC")["t"]
publish("shelly/online", "false")
until("the answer is stored", lambda: latest("x-shelly/temperature:100.tC")["t"] > before)
assert switchings() == ["ON"], switchings()

# A probe that gives its reset value once is read again, long before its next poll.
north.stop()
probe.write_text("85000\n")
north.start()
until("the value is rejected", lambda: "ended_t" in latest("wire/temperature"))
probe.write_text("12500\n")
until("it is read again", lambda: latest("wire/temperature")["value"] == 12.5)
print("passed")
