"""mosquitto loses its power, and returns with the retained messages that it saved earlier. The gateways correct them."""

import json
import signal

from gateways import Gateway, folder, free_port, until, wait_until_settled
from mosquitto import QUEUES, Mosquitto
from paho.mqtt.client import Client

broker, ports = Mosquitto(*QUEUES), [free_port(), free_port()]
east, west = [
    Gateway(name, f"""
        [cluster]
        listen = "127.0.0.1:{port}"
        seeds = ["127.0.0.1:{ports[0]}"]
        [site]
        name = "farm"
        health = true
        {broker.toml}
        [[device]]
        id = "meter"
        driver = "mqtt"
        topic = "meter"
        decoder = "json"
        units = {{ energy = "kWh" }}
        [[upload]]
        name = "home"
        sink = "homeassistant"
        [[state]]
        name = "modes"
        model = "causal"
        [[alarm]]
        name = "high"
        series = "meter/energy"
        above = 1.5
        """)
    for name, port in zip(["east", "west"], ports, strict=True)
]
shed = Gateway("shed", broker.toml)
wait_until_settled([east, west])


def retained():
    topics, answers, client = {}, [], Client()
    client.on_message = lambda _, __, message: topics.update({message.topic: message.payload.decode()})
    client.on_unsubscribe = lambda *_: answers.append(True)
    client.connect("127.0.0.1", broker.port)
    client.subscribe("#")
    # Its answer follows the retained messages.
    client.unsubscribe("#")
    while not answers:
        assert client.loop() == 0
    client.disconnect()
    return topics


def summary():
    topics = retained()
    return dict(
        site=topics.get("covey/farm/meter/energy"), board=topics.get("covey/shed/door/count"),
        home=topics.get("covey-values/meter_energy_a7a76364"), state=topics.get("covey-state/modes/night"),
        alarms=len(json.loads(topics.get("covey/farm/alarms", "[]"))), health="covey/farm/health" in topics,
        east=topics.get("covey/east/status"), home_east=topics.get("covey-values/east/status"), west=topics.get("covey/west/status"),
    )


def expect(**wanted):
    try:
        until("the broker has the current topics", lambda: wanted.items() <= summary().items())
    except TimeoutError as error:
        raise AssertionError(f"{summary()} in place of {wanted}") from error


def send(number, mode):
    until("the gateways read the broker", lambda: broker.log.read_text().count(" meter\n") >= 2)
    until("they accept writes", lambda: broker.log.read_text().count("covey-state-set") >= 2)
    broker.client.publish("meter", json.dumps(dict(energy=number)), qos=1)
    broker.client.publish("covey-state-set/modes/night", mode)
    shed.send("door", count=number)


def cut_power(*gateways):
    broker.process.kill()
    broker.process.wait()
    for gateway in gateways:
        gateway.kill()
    broker.start()


send(1, mode="on")
expect(site="1", board="1", home="1", state="on", alarms=0, health=True, east="online", home_east="online")
publisher = Client()
publisher.connect("127.0.0.1", broker.port)
publisher.publish("covey/farm/health", "", retain=True)
expect(health=False)
database = folder / f"{broker.name}.db"
broker.process.send_signal(signal.SIGUSR1)
until("the broker has saved", database.exists)
send(2, mode="")
current = dict(site="2", board="2", state=None, alarms=1, west="online")
expect(**current, home="2")

print("the broker alone")
cut_power()
expect(**current, home="2", health=True, east="online")

print("all, and one gateway stays dead")
cut_power(east, west, shed)
shed.start()
west.start()
expect(**current, health=True, east="offline", home_east="offline")

print("a living gateway corrects a peer that takes it for dead")
publisher.reconnect()
publisher.publish("covey/west/status", "offline", retain=True)
publisher.publish("covey/farm/meter/energy", "marker", retain=True)
expect(site="marker", west="online")
print("passed")
