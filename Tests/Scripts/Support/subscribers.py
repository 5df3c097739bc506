"""A subscriber of an MQTT upload, and the upload."""

import json
import subprocess

from boards import PASSWORD
from gateways import folder, start

TOPIC = "plant/batches"
UPLOAD = f'[[upload]]\nname = "plant"\nsink = "mqtt"\ntopic = "{TOPIC}"\n'


class Subscriber:
    """Within `with`, it is connected. `options` are those of mosquitto_sub."""

    def __init__(self, host, user, *options, topic=TOPIC):
        self.file = folder / f"subscriber-{id(self)}"
        self.file.touch()
        self.command = ["mosquitto_sub", "-h", host, "-u", user, "-P", PASSWORD, "-q", "1", "-t", topic, *options]

    def __enter__(self):
        with self.file.open("a") as output:
            self.process = start(*self.command, stdout=output, stderr=subprocess.DEVNULL)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def values(self):
        """The meter's numbers, with their repetitions."""
        batches = [json.loads(line) for line in self.file.read_text().split("\n")[:-1] if line.startswith('{"v":1')]
        return [reading["value"] for batch in batches for reading in batch["readings"] if reading["device"] == "meter"]


def upload_of(board):
    return board.get("/v1/status")["uploads"][0]
