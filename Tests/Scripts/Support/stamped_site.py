"""Gateways that share a mosquitto with Covey's plugin, its sensors, and a receiver that counts readings by their keys."""

import collections
import contextlib
import http.server
import itertools
import json
import signal
import threading
import time

from gateways import Gateway, free_port, program, until
from mosquitto import STAMPS, Mosquitto
from mqtt_client import Client

# Those of `covey init --site`.
SITE_SETTINGS = ["persistence true", "queue_qos0_messages true", "max_queued_messages 100000", "max_inflight_messages 4096", STAMPS]
numbers = itertools.count()


class Receiver(http.server.ThreadingHTTPServer):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            with contextlib.suppress(ValueError, OSError):
                batch = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                self.server.readings.update({(batch["node"], batch["log"], reading["offset"]): reading for reading in batch["readings"]})
                self.send_response(204)
                self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.readings = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Site:
    """Six meters send rising numbers, and six rain gauges always send 1."""

    def __init__(self, count=3, settings=SITE_SETTINGS, window="1 s", path=program):
        self.broker, self.receiver = Mosquitto(*settings), Receiver()
        self.sent, self.doubtful, self.counter = collections.Counter(), collections.Counter(), 0
        self.ports = [free_port() for _ in range(count)]
        seeds = json.dumps([f"127.0.0.1:{port}" for port in self.ports])
        self.gateways = [Gateway(f"gateway-{next(numbers)}", f"""{self.broker.toml}
            [[device]]
            id = "mqtt-{{device}}"
            driver = "mqtt"
            topic = "sensors/{{device}}"
            decoder = "number"
            commit_window = "{window}"
            [[upload]]
            name = "receiver"
            sink = "http"
            url = "http://127.0.0.1:{self.receiver.server_port}"
            linger = "200 ms"
            """ + (f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = {seeds}\n' if count > 1 else ""), path=path) for port in self.ports]
        until("all have subscribed", lambda: self.broker.log.read_text().count("sensors/+") >= count)
        if count > 1:
            self.wait_until_shared()

    @staticmethod
    def status(gateway):
        return gateway.get("/v1/status")["brokers"][0]

    def running(self):
        return [gateway for gateway in self.gateways if gateway.process.poll() is None]

    def wait_until_shared(self):
        def shares(gateway):
            shared = self.status(gateway)["shared"]
            return shared["state"] in ("shares", "alone") and len(shared["others"]) == len(self.running()) - 1

        until("the gateways share the broker", lambda: all(map(shares, self.running())))

    def send(self, count, qos=1):
        """A message counts as sent when the broker has confirmed it."""
        for _ in range(count):
            self.counter += 1
            sensor = self.counter % 12
            message = (f"meter{sensor}", self.counter) if sensor < 6 else (f"gauge{sensor}", 1)
            try:
                self.broker.client.publish(f"sensors/{message[0]}", message[1], qos)
                if qos == 0:
                    self.broker.client.sync()
                self.sent[message] += 1
            except (OSError, ValueError):
                self.doubtful[message] += 1
                self.broker.client = until("the broker runs", lambda: Client(self.broker, "sensors"))

    @contextlib.contextmanager
    def load(self, rate=36, qos=1):
        ended = threading.Event()

        def run():
            while not ended.wait(1 / rate):
                self.send(1, qos)

        sender = threading.Thread(target=run, daemon=True)
        sender.start()
        yield
        ended.set()
        sender.join()

    def cut_broker(self, *gateways):
        for process in [self.broker.process, *(gateway.process for gateway in gateways)]:
            process.send_signal(signal.SIGKILL)
            process.wait()

    def readings(self):
        return list(self.receiver.readings.copy().values())

    def compare(self):
        """Returns the numbers of missing messages, of copies, and of those copies that their times do not give away."""
        readings = [(reading["device"].removeprefix("mqtt-"), reading["value"], reading["t"]) for reading in self.readings()]
        distinct = collections.Counter(reading[:2] for reading in set(readings))
        hidden = (distinct - self.sent - self.doubtful).total()
        return (self.sent - distinct).total(), len(readings) - len(set(readings)) + hidden, hidden

    def wait_until_stored(self, gateways=None):
        """Returns when they have read the broker to its end, hold no message, and have uploaded all."""
        for gateway in gateways or self.running():
            def is_idle(gateway=gateway):
                before = self.status(gateway)
                time.sleep(1.5)
                status = gateway.get("/v1/status")
                broker = status["brokers"][0]
                is_read = broker["state"] == "connected" and broker["received"] == before["received"]
                return is_read and not (broker["shared"] or {}).get("waiting") and not any(upload["pending"] for upload in status["uploads"])

            until(f"{gateway.name} is idle", is_idle)

    def end(self):
        for gateway in self.gateways:
            gateway.kill()
        self.cut_broker()
