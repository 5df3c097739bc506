"""The first restored board of a site raises no alarm from its own stored value if a peer has stored a later one."""

import shutil

from devices import covey, readings
from gateways import Broker, Gateway, folder, free_port, until, wait_until_settled

assert covey("key", "generate", "cluster.key")[0] == 0
# Each has its own broker, so that the test chooses which of them stores a reading.
ports, brokers = [free_port(), free_port()], {"north": Broker(), "south": Broker()}
north, south = (
    Gateway(name, f"""
        [cluster]
        listen = "127.0.0.1:{port}"
        seeds = ["127.0.0.1:{ports[0]}"]
        key_file = "cluster.key"
        [site]
        name = "farm"
        [[broker]]
        name = "site"
        url = "mqtt://127.0.0.1:{brokers[name].port}"
        shared = true
        [[device]]
        id = "site-{{device}}"
        driver = "mqtt"
        topic = "air/{{device}}"
        decoder = "number"
        """)
    for name, port in zip(brokers, ports, strict=True)
)
wait_until_settled([north, south])


def store(gateway, place, value):
    broker = brokers[gateway.name]
    broker.wait_for_subscriber("air/+")
    broker.client.publish(f"air/{place}", value, qos=1)
    until(f"{place} has {value}", lambda: value in [reading["value"] for reading in readings(gateway, f"site-{place}/*")])


def active_alarms():
    return [alarm["series"] for alarm in north.get("/v1/alarms")["alarms"]]


store(north, "greenhouse", -3)
store(north, "cellar", -3)
store(south, "greenhouse", 8)
node = south.get("/v1/status")["node"]
until("north has the copy", lambda: north.get("/v1/status")["holdings"].get(node, {}).get("readings"))
code, output = covey("backup", "backup", "--config", "north.toml")
assert code == 0, output

south.kill()
north.kill()
shutil.rmtree(folder / "north")
code, output = covey("restore", "--from", "backup", "--alone", "--force", "--output", "north.toml")
assert code == 0, output
# An alarm that the backup has as active would return at once, and not show when the stored values are compared.
with open(folder / "north.toml", "a") as configuration:
    configuration.write('\n[[alarm]]\nname = "frost"\nseries = "site-*/*"\nbelow = 2\n')
north.start()
until("the frost that has not ended is an alarm", active_alarms)
assert active_alarms() == ["site-cellar/value"], active_alarms()
print("passed")
