"""The stamp of a retained message tells a value from before a broker's rollback from one that no gateway has stored."""

import signal

from gateways import Gateway, folder, until
from mosquitto import STAMPS, Mosquitto

broker = Mosquitto("persistence true", STAMPS)
gateway = Gateway("north", broker.toml + """
    [[device]]
    id = "{device}-node"
    driver = "mqtt"
    decoder = "esphome"
    """)


def send(name, state):
    broker.client.publish(f"cold/binary_sensor/{name}/state", state, retain=True)
    broker.client.sync()


def shown(name):
    return [(row["value"], row["quality"]) for row in gateway.get("/v1/latest") if row["metric"] == name]


broker.wait_for_subscription("+/binary_sensor/+/state")
for name, state in ("door", "ON"), ("leak", "OFF"):
    send(name, state)
until("both are stored", lambda: shown("door") and shown("leak"))
broker.process.send_signal(signal.SIGUSR1)
until("the broker has saved", lambda: b"leak/state" in (folder / f"{broker.name}.db").read_bytes())
send("door", "OFF")
until("the door is closed", lambda: shown("door") == [(False, "good")])
gateway.stop()
broker.process.kill()
broker.process.wait()
broker.start()
send("leak", "ON")
gateway.start()
until("the later value is shown", lambda: shown("leak") == [(True, "stale")])
assert shown("door") == [(False, "good")], shown("door")
print("passed")
