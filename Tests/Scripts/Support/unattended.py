"""A phone, and the views of a board that the tests of unattended operation share."""

import json
import signal

import webhooks
from gateways import until
from launcher import local_connection


class Phone:
    def __init__(self):
        self.posts = []
        port = webhooks.serve(lambda request: self.posts.append(request.body.decode()))
        self.toml = f'[[notify]]\nname = "phone"\nurl = "http://127.0.0.1:{port}/"\nfault_delay = "1 s"\n'

    def count(self, *words):
        return sum(all(word in post for word in words) for post in self.posts)

    def wait_for(self, *words):
        until(f"the phone has got {words}", lambda: self.count(*words))


def owner_status(gateway):
    connection = local_connection(gateway.socket)
    connection.request("GET", "/v1/status")
    return json.load(connection.getresponse())


def conditions(gateway):
    return {found["code"]: found["text"] for found in owner_status(gateway)["conditions"]}


def reload(gateway):
    gateway.process.send_signal(signal.SIGHUP)


def device_ids(gateway):
    """A busy gateway may refuse to list thousands of devices in time."""
    def answer():
        response = gateway.request("GET", "/v1/devices")
        return response.status == 200 and response.read()

    return {found["id"] for found in json.loads(until("it lists its devices", answer))}


def send_cars(client, numbers):
    """Each is a tyre sensor that rtl_433 hears once."""
    for number in numbers:
        message = {"model": "Toyota", "id": f"{number:06}", "type": "TPMS", "status": 128, "pressure_PSI": 33.5, "temperature_C": 14.0}
        client.publish("rtl_433/roof/events", json.dumps(message), qos=1)


class RetainedTopics:
    """Follows a broker's retained topics, where all messages that match `filters` are retained ones."""

    def __init__(self, broker, *filters):
        import paho.mqtt.client

        self.topics = set()
        self.client = paho.mqtt.client.Client()
        self.client.on_message = lambda _client, _data, message: (self.topics.add if message.payload else self.topics.discard)(message.topic)
        self.client.connect(broker.host, broker.port, keepalive=3600)
        self.client.subscribe([(topic, 0) for topic in filters])
        self.client.loop_start()

    def containing(self, text):
        return [topic for topic in self.topics.copy() if text in topic]
