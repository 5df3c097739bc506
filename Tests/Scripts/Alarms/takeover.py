"""Two gateways share a broker. The survivor ends an alarm that the other raised, and each Sparkplug node has only its own sensors."""

import json

from gateways import Broker, Gateway, free_port, until, wait_until_settled

ports, broker = [free_port(), free_port()], Broker()
gateways = {
    name: Gateway(name, f"""
        [cluster]
        listen = "127.0.0.1:{port}"
        seeds = ["127.0.0.1:{ports[0]}"]
        [[broker]]
        name = "site"
        url = "mqtt://127.0.0.1:{broker.port}"
        shared = true
        [[device]]
        id = "tank"
        driver = "mqtt"
        topic = "tank"
        decoder = "number"
        [[upload]]
        name = "scada"
        sink = "sparkplug"
        required = true
        [[notify]]
        name = "topic"
        topic = "site/alarms"
        [[alarm]]
        name = "low-water"
        series = "tank/*"
        below = 20
        """)
    for name, port in zip(["north", "south"], ports)
}
north, south = gateways.values()
wait_until_settled([north, south])
north.send("door", open=True)
node = north.get("/v1/status")["node"]
until("both sinks have had it", lambda: south.get("/v1/status")["holdings"].get(node) == dict(readings=1, pending=0))
south.send("window", open=True)
until("it is published", lambda: "spBv1.0/covey/DDATA/south/window" in dict(broker.messages))
assert {topic.split("/")[3] for topic, _ in broker.messages if topic.endswith("/door")} == {"north"}


def reporters(state, level):
    """Publishes the level. Returns the gateways that have notified this state."""
    broker.client.publish("tank", level, qos=1)
    notifications = [json.loads(payload) for topic, payload in broker.messages if topic == "site/alarms"]
    # The survivor repeats a message, with its id, if the sender has died before it could report the delivery.
    return list({each["id"]: each["gateway"] for each in notifications if each["state"] == state}.values())


until("they share the broker", lambda: all(each.get("/v1/status")["brokers"][0]["shared"]["state"] == "shares" for each in gateways.values()))
reader = until("the alarm is raised", lambda: reporters("active", 12))[0]
until("both show it", lambda: north.get("/v1/status")["alarms"] and south.get("/v1/status")["alarms"])
gateways.pop(reader).kill()
[survivor] = gateways.values()
until("the survivor ends it", lambda: survivor.name in reporters("cleared", 50))
assert reporters("active", 50) == [reader]
until("it is no longer shown", lambda: not survivor.get("/v1/status")["alarms"])
print("passed")
