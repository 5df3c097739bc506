"""A session that the broker loses while the gateway is stopped is reported and notified: with its period, and with stamps its count."""

import datetime
import re
import time

from gateways import folder, start, until
from mosquitto import QUEUES, STAMPS, Meters, Mosquitto
from mqtt_client import Client


def loss(gateway):
    return next((found["text"] for found in gateway.get("/v1/status")["conditions"] if found["code"] == "messages-lost"), "")


def expire(meters):
    """A clean connection under the gateway's id ends its session."""
    Client(meters.broker, f"covey-{meters.gateway.name}").close()


def delete_database(meters):
    meters.broker.stop()
    (folder / f"{meters.broker.name}.db").unlink()
    meters.broker.start()
    start("mosquitto_sub", "-p", meters.broker.port, "-t", "phone", stdout=(folder / "phone").open("w"))
    meters.broker.wait_for_subscription("phone")


def lose(meters, cause):
    gateway = meters.gateway
    meters.send([1] * 3)
    meters.expect_each_once()
    assert not loss(gateway)
    gateway.stop()
    first = time.time()
    meters.send([1] * 20)
    cause(meters)
    meters.send([1] * 15)
    last = time.time()
    subscriptions = meters.broker.log.read_text().count("meters/+")
    gateway.start()
    until("it has subscribed", lambda: meters.broker.log.read_text().count("meters/+") > subscriptions)
    meters.send([1])
    until("it has stored a new message", lambda: gateway.get("/v1/status")["ledger"]["stored"] == 4)
    status = gateway.get("/v1/status")
    assert (status["health"], status["brokers"][0]["sessions_forgotten"]) == ("degraded", 1), status["brokers"]
    begin, end = (datetime.datetime.fromisoformat(f"{text}+00:00").timestamp() for text in re.findall(r"(\S+ \S+) UTC", loss(gateway)))
    assert begin <= first and int(last) <= end, loss(gateway)


meters = Meters(Mosquitto(*QUEUES, STAMPS), window="50 ms")
lose(meters, expire)
until("the loss is counted", lambda: "35 messages were lost" in loss(meters.gateway))
meters.gateway.stop()
meters.gateway.start()
assert "35 messages were lost" in loss(meters.gateway)
meters.gateway.kill()

meters = Meters(Mosquitto(*QUEUES), window="50 ms", broker_keys='[[notify]]\nname = "phone"\ntopic = "phone"\nfault_delay = "1 s"\n')
lose(meters, delete_database)
until("the loss is notified", lambda: "may be missing" in (folder / "phone").read_text())
print("passed")
