"""A mosquitto that can be restarted, and a gateway with two meters."""

import collections
import pathlib

from devices import readings
from gateways import Gateway, folder, free_port, program, start, until
from mqtt_client import Client

# Settings with which the queues lose nothing.
QUEUES = ["persistence true", "max_queued_messages 0", "queue_qos0_messages true"]
UPGRADE = "upgrade_outgoing_qos true"
STAMPS = f"plugin {pathlib.Path(program).with_name('stamps.so')}"


class Mosquitto:
    host = "127.0.0.1"

    def __init__(self, *settings):
        self.port = free_port()
        self.name = f"broker-{self.port}"
        lines = [f"listener {self.port} 127.0.0.1", "allow_anonymous true", "user root", "set_tcp_nodelay true", f"persistence_file {self.name}.db"]
        (folder / f"{self.name}.conf").write_text("\n".join([*lines, "log_type subscribe", *settings, ""]))
        self.toml = f'[[broker]]\nname = "local"\nurl = "mqtt://127.0.0.1:{self.port}"\n'
        self.log = folder / f"{self.name}.log"
        self.start()

    def start(self):
        with self.log.open("w") as log:
            self.process = start("/usr/sbin/mosquitto", "-c", f"{self.name}.conf", stderr=log)
        self.client = until("the broker runs", lambda: Client(self, "sensors"))

    def stop(self):
        self.client.sync()
        self.process.terminate()
        self.process.wait()

    def wait_for_subscription(self, topic):
        until(f"the gateway subscribes to {topic}", lambda: topic in self.log.read_text())


class Meters:
    """A gateway with two meters, which send rising numbers with QoS 0 and QoS 1."""

    def __init__(self, broker, window="1 s", broker_keys=""):
        self.broker, self.sent = broker, 0
        self.gateway = Gateway(f"gateway-{broker.port}", f"""{broker.toml}{broker_keys}
            [[device]]
            id = "meter-{{device}}"
            driver = "mqtt"
            topic = "meters/{{device}}"
            decoder = "number"
            commit_window = "{window}"
            """)
        broker.wait_for_subscription("meters/+")

    def send(self, qos_levels):
        for qos in qos_levels:
            self.broker.client.publish(f"meters/qos{qos}", self.sent, qos)
            self.sent += 1
        self.broker.client.sync()

    def expect_each_once(self):
        def stored():
            return self.gateway.get("/v1/status")["ledger"]["stored"]

        try:
            until("all are stored", lambda: stored() >= self.sent)
        except TimeoutError as error:
            raise AssertionError(f"{stored()} of {self.sent} messages are stored") from error
        counts = collections.Counter(reading["value"] for reading in readings(self.gateway, "meter-*"))
        wrong = {number: counts[number] for number in range(self.sent) if counts[number] != 1}
        assert not wrong, f"{len(wrong)} of {self.sent} are not stored once: {list(wrong.items())[:20]}"
        print(f"{self.sent} of {self.sent} stored once")
