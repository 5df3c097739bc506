"""A broker without stamps sends a copy for each matching filter. Each message is stored once, through edits and a restart of the broker."""

import itertools
import signal

from devices import readings
from gateways import Gateway, folder, until
from mosquitto import QUEUES, Mosquitto

broker, numbers, sent = Mosquitto(*QUEUES, "log_type unsubscribe"), itertools.count(), []
gateway = Gateway("north", broker.toml)
settings = folder / "north.toml"
plain = settings.read_text()
DEVICES = {"meters/a": "meter-a", "meters/b": "meter-b", "meters/{device}": "meter-{device}", "+/{device}": "meter-{device}"}


def configure(*topics):
    entries = [f'[[device]]\nid = "{DEVICES[topic]}"\ndriver = "mqtt"\ntopic = "{topic}"\ndecoder = "json"\n' for topic in topics]
    settings.write_text(plain + "".join(entries))


def send(meters):
    for meter in meters:
        sent.append(next(numbers))
        broker.client.publish("meters/" + meter, f'{{"number": {sent[-1]}}}', 1)


def expect_each_once(event):
    def stored():
        return sorted(reading["value"] for reading in readings(gateway, "meter-*"))

    send("abc")
    until("the last message is stored", lambda: sent[-1] in stored())
    assert stored() == sent, f"after {event}: {stored()}"


gateway.stop()
configure("meters/{device}")
gateway.start()
broker.wait_for_subscription("meters/+")

configure("meters/a", "meters/{device}")
gateway.process.send_signal(signal.SIGHUP)
broker.wait_for_subscription("meters/a")
expect_each_once("a reload that adds the first overlap")

for event, topics in [("a narrower filter", list(DEVICES)[:3]), ("a wider filter", DEVICES)]:
    gateway.stop()
    send("abc")
    configure(*topics)
    gateway.start()
    expect_each_once(event + " that is newer than the queue")
broker.wait_for_subscription("+/+")

gateway.stop()
configure(*list(DEVICES)[1:])
gateway.start()
until("the gateway unsubscribes", lambda: "covey-north meters/a" in broker.log.read_text())
expect_each_once("the removal of a filter")
gateway.stop()
send("abc")
configure(*DEVICES)
gateway.start()
expect_each_once("a filter that returns, and is newer than the queue")

gateway.stop()
broker.stop()
broker.start()
send("abc")
gateway.start()
expect_each_once("a restart of the broker")
print("passed")
