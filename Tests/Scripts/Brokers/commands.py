"""A relay with a persistent QoS 1 subscription gets no command twice, and none after its expiry."""

import concurrent.futures
import json

from gateways import Gateway, until
from mosquitto import QUEUES, UPGRADE, Mosquitto
from mqtt_client import Client


class Pump:
    def __init__(self, *settings):
        self.broker = Mosquitto(*settings)
        self.gateway = Gateway(f"gateway-{self.broker.port}", self.broker.toml + """
            [[device]]
            id = "pump"
            driver = "mqtt"
            topic = "tele/pump/SENSOR"
            decoder = "tasmota"
            commands = "tasmota"
            command_timeout = "5 s"
            """)
        self.connect().subscribe("cmnd/pump/POWER")
        self.broker.wait_for_subscription("stat/pump/")
        until("it accepts commands", lambda: b"accepts no commands" not in self.gateway.request("GET", "/healthz").read())

    def connect(self):
        self.relay = Client(self.broker, "relay", is_persistent=True)
        return self.relay

    def command(self, verb):
        """Returns when the command has timed out, as the relay never answers."""
        outcome = json.load(self.gateway.request("POST", f"/v1/command?device=pump&verb={verb}", is_local=True))
        assert outcome["state"] == "unknown", outcome


pump = Pump(*QUEUES)
with concurrent.futures.ThreadPoolExecutor() as pool:
    outcome = pool.submit(pump.command, "on")
    assert until("the command arrives", pump.relay.sync) == ["ON"]
    pump.relay.close()
    assert pump.connect().sync() == [], "the command came twice"
    outcome.result()
pump.relay.close()
pump.command("off")
assert pump.connect().sync() == [], "the command came after its expiry"

# This is why `covey init` does not write the setting: the broker repeats a QoS 0 message if the relay's PUBACK is lost.
broker = Mosquitto(*QUEUES, UPGRADE)
relay = Client(broker, "relay", is_persistent=True)
relay.subscribe("cmnd/pump/POWER")
broker.client.publish("cmnd/pump/POWER", "ON")
assert until("the command arrives", relay.sync) == ["ON"]
relay.close()
assert Client(broker, "relay", is_persistent=True).sync() == ["ON"]
print("passed")
