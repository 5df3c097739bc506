"""A board that joins or returns acts on what the site has learned without it: that a sensor is dead, and that a limit was adjusted."""

import json

import webhooks
from gateways import Broker, Gateway, folder, free_port, until, wait_until_settled

ports, broker, phone = [free_port(), free_port()], Broker(), []
ENTRIES = broker.toml.replace("exclusive = true", "").replace("shared = false", "").replace('"1 min"', '"1 s"') + f"""
    [[device]]
    id = "air"
    driver = "mqtt"
    topic = ["tele/air/SENSOR", "tele/air/LWT"]
    decoder = "tasmota"
    [[control]]
    name = "heating"
    series = "air/AM2301.Temperature"
    device = "heater"
    on_below = 16
    off_above = 18
    [[alarm]]
    name = "flood"
    series = "*/depth"
    above = 30
    [[notify]]
    name = "phone"
    url = "http://127.0.0.1:{webhooks.serve(lambda request: phone.append(request.json()))}"
    fault_delay = "1 s"
    """
WIRED = '[[device]]\nid = "well"\ndriver = "exec"\ncommand = ["/bin/cat", "well.json"]\ndecoder = "json"\ninterval = "200 ms"\n'


def site(port):
    return f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = ["127.0.0.1:{ports[0]}"]\n[site]\nname = "farm"\n'


def state(gateway, series):
    return next((each["state"] for each in gateway.get("/v1/latest") if f"{each['device']}/{each['metric']}" == series), None)


def is_stopped(gateway):
    return any(each["code"] == "control-unable" and "no usable value" in each["text"] for each in gateway.get("/v1/status")["conditions"])


def switchings():
    return [text for topic, text in list(broker.messages) if topic == "cmnd/heater/POWER" and text]


def floods():
    return [each["text"] for each in list(phone) if each["state"] == "active" and "flood" in each["text"]]


def set_depth(depth):
    (folder / "new.json").write_text(json.dumps({"depth": depth}))
    (folder / "new.json").replace(folder / "well.json")


def wait_for_readings(gateway, count):
    def newest():
        return max((each["offset"] for each in gateway.get("/v1/latest") if each["device"] == "well"), default=0)

    first = until("the well is read", newest)
    until(f"it has {count} more readings", lambda: newest() >= first + count)


set_depth(20)
north = Gateway("north", ENTRIES + WIRED + site(ports[0]))
broker.wait_for_subscriber("tele/air/SENSOR", "tele/air/LWT")
broker.client.publish("tele/air/SENSOR", json.dumps({"AM2301": {"Temperature": 10}}), qos=1)
until("the heater runs", lambda: "ON" in switchings())
until("the value is stored", lambda: state(north, "air/AM2301.Temperature") == "current")
broker.client.publish("tele/air/LWT", "Offline", qos=1, retain=True)
until("the heater stops", lambda: switchings()[-1] == "OFF")
until("the phone is told", lambda: any("air" in each["text"] for each in phone))
count = len(switchings())
north.stop()
north.start()
until("the fault outlasts the restart", lambda: is_stopped(north))
south = Gateway("south", ENTRIES + site(ports[1]))
wait_until_settled([north, south])
until("the new board shows the sensor as offline", lambda: state(south, "air/AM2301.Temperature") == "offline")
north.kill()
until("the survivor has the heater", lambda: south.get("/v1/relays")["relays"][0]["gateway"] == "south")
until("it reports the stopped control", lambda: is_stopped(south))
assert "ON" not in switchings()[count:] and south.get("/v1/relays")["relays"][0]["wanted"] == "off", switchings()

assert south.request("PUT", "/v1/rules/alarm/flood?above=40", is_local=True).status == 200
set_depth(35)
north.start()
wait_until_settled([north, south])
wait_for_readings(north, 25)
set_depth(45)
until("the flood is notified", lambda: any("45" in text for text in floods()))
assert len(floods()) == 1, floods()
print("passed")
