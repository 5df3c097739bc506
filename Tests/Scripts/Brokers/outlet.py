"""A broker on another machine that only an upload uses gets nothing else, and gives no commands."""

import json

from gateways import Broker, Gateway, folder, until

local, supplier = Broker(), Broker()
supplier.client.subscribe("#", 1)
# This address leads to the same machine, but is no loopback address.
north = Gateway("north", local.toml.replace('exclusive = true', 'exclusive = true\nbroker = "local"') + f"""
    [[broker]]
    name = "supplier"
    url = "mqtt://0.0.0.0:{supplier.port}"
    publish = true
    [[upload]]
    name = "tank"
    sink = "mqtt"
    broker = "supplier"
    topic = "tanks/north"
    only = "tank"
    linger = "0 s"
    """)
north.send("door", open=True)
until("the values are published", lambda: ("covey/north/door/open", "true") in supplier.messages)
until("it takes commands", lambda: "covey-set/north/#" in supplier.log.read_text())

north.stop()
file = folder / "north.toml"
file.write_text(file.read_text().replace("publish = true", ""))
until("it has left", lambda: ("covey/north/status", "offline") in supplier.messages)
supplier.messages.clear()
north.start()
until("the retained topics are deleted", lambda: {("covey/north/door/open", ""), ("covey/north/status", "")} <= set(supplier.messages))
north.send("door", open=False)
supplier.client.publish("covey-set/north/heater", "on", qos=1).wait_for_publish()
north.send("tank", level=7)
until("the upload works", lambda: any(topic == "tanks/north" for topic, _ in list(supplier.messages)))
assert {topic for topic, payload in supplier.messages if payload} == {"tanks/north", "covey-set/north/heater"}, supplier.messages
assert supplier.log.read_text().count("covey-set/north/#") == 1
assert json.load(north.request("POST", "/v1/command?device=heater&verb=off", is_local=True))["state"] == "done"
assert ("cmnd/heater/POWER", "on") not in [(topic, payload.lower()) for topic, payload in local.messages]
print("passed")
