"""A gateway with most of a day of history, and the broker and the receiver to which it can send."""

import concurrent.futures
import ctypes
import datetime
import http.client
import http.server
import pathlib
import random
import resource
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from typing import NamedTuple

import yardsticks
from launcher import Daemon, free_port, spawn, until

HOUR = 3_600_000
HOURS = 20
METRICS = [f"v{number}" for number in range(5)]


class Cost(NamedTuple):
    milliseconds: float
    peak_mib: float


class Shape(NamedTuple):
    devices: int
    readings_per_hour: int
    # Each logger sends so many hours at once. With all of them, all blocks of the ring overlap in time.
    hours_per_batch: int


class Receiver(http.server.ThreadingHTTPServer):
    """Counts the readings of HTTP uploads."""

    class Handler(http.server.BaseHTTPRequestHandler):
        server: "Receiver"

        def do_POST(self) -> None:
            self.server.counts.append(self.rfile.read(int(self.headers["Content-Length"])).count(b'"metric":"m.v'))
            self.send_response_only(204)
            self.end_headers()

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.counts: list[int] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()


class LoggerSite:
    def __init__(self, program: str, shape: Shape, folder: pathlib.Path) -> None:
        self.program = program
        self.folder = folder
        self.devices = shape.devices
        self.readings_per_hour = shape.readings_per_hour
        self.receiver = Receiver()
        self.end = int(time.time() * 1000) // HOUR * HOUR
        self.start = self.end - HOURS * HOUR
        self.port, self.broker_port = free_port(), free_port()
        spawn("/usr/sbin/mosquitto", "-p", self.broker_port, stderr=subprocess.DEVNULL)
        self.gateway = Daemon(folder, f"""
            storage = {{ ring_size = "256 MiB", commit_window = "5 ms" }}
            [[device]]
            id = "{{device}}"
            driver = "http"
            decoder = "line"
            listen = "127.0.0.1:{self.port}"
            """)
        self.settings = self.gateway.configuration.read_text()
        self.gateway.start(program, port=self.port)
        length = shape.hours_per_batch * HOUR
        parts = [(device, range(start, start + length)) for start in range(self.start, self.end, length) for device in range(self.devices)]
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            batches = list(pool.map(lambda part: self.send_batch(*part), parts))
        self.sqlite = yardsticks.make_sqlite(folder / "peer.db", (row for batch in batches for row in batch))
        until("all readings are summarized", lambda: not self.gateway.get("/v1/ring")["statistics"]["backlog"])
        self.restart()

    def send_batch(self, device: int, times: range) -> list[yardsticks.Row]:
        """Random walks of temperatures, at the logger's own times."""
        dice, tenths = random.Random(device + times.start), [200] * len(METRICS)
        interval = HOUR // self.readings_per_hour
        lines: list[str] = []
        rows: list[yardsticks.Row] = []
        for moment in range(times.start + random.Random(device).randrange(interval), times.stop, interval):
            tenths = [value + dice.randint(-3, 3) for value in tenths]
            values = {metric: value / 10 for metric, value in zip(METRICS, tenths, strict=True)}
            lines.append("m " + ",".join(f"{metric}={value}" for metric, value in values.items()) + f" {moment}000000\n")
            rows += [(f"d{device}", f"m.{metric}", moment, value) for metric, value in values.items()]
        self.post(device, "".join(lines))
        return rows

    def post(self, device: int, body: str) -> None:
        connection = http.client.HTTPConnection("127.0.0.1", self.port)
        connection.request("POST", f"/d{device}", body.encode())
        assert connection.getresponse().status == 200

    @staticmethod
    def iso(milliseconds: int) -> str:
        return datetime.datetime.fromtimestamp(milliseconds / 1000, datetime.UTC).strftime("%Y-%m-%dT%H:%MZ")

    def command(self, *arguments: str) -> bytes:
        return self.run(*arguments, "--socket", str(self.gateway.socket))

    def run(self, *arguments: str) -> bytes:
        result = subprocess.run([self.program, *arguments], capture_output=True)
        assert result.stdout or result.returncode == 0, result.stderr
        return result.stdout

    def export_file(self) -> bytes:
        return self.run("ring", "export", "--format", "csv", "--data-dir", str(self.gateway.data))

    def reload(self, entries: str) -> None:
        """The entries replace those of the last call."""
        self.gateway.configuration.write_text(self.settings + "\n" + entries)
        self.gateway.process.send_signal(signal.SIGHUP)
        self.wait_until_quiet()

    def subscribe(self, topic: str) -> pathlib.Path:
        """Returns a file that gets the topic of each message."""
        path = self.folder / f"messages-{time.monotonic_ns()}"
        with path.open("wb") as file:
            spawn("mosquitto_sub", "-p", self.broker_port, "-t", topic, "-t", "ready", "-F", "%t", stdout=file)

        def is_subscribed() -> bytes:
            subprocess.run(["mosquitto_pub", "-p", str(self.broker_port), "-t", "ready", "-n"], check=True)
            return path.read_bytes()

        until("the subscriber is ready", is_subscribed)
        return path

    def restart(self) -> None:
        self.gateway.stop()
        self.gateway.start(self.program, port=self.port)
        self.wait_until_quiet()

    def gateway_milliseconds(self) -> float:
        clock = ctypes.c_int()
        assert ctypes.CDLL(None).clock_getcpuclockid(self.gateway.process.pid, ctypes.byref(clock)) == 0
        return time.clock_gettime(clock.value) * 1000

    def wait_until_quiet(self) -> None:
        """Until the gateway has used less than a fifth of a processor for half a second."""
        def is_quiet() -> bool:
            before = self.gateway_milliseconds()
            time.sleep(0.5)
            return self.gateway_milliseconds() - before < 100

        until("the gateway is idle", is_quiet)

    def cost_of(self, operation: "Callable[[LoggerSite], bytes]") -> tuple[Cost, bytes]:
        """The CPU time of the gateway and of commands together. A gateway that stops becomes a child that has ended."""
        def milliseconds() -> float:
            ended = resource.getrusage(resource.RUSAGE_CHILDREN)
            return (ended.ru_utime + ended.ru_stime) * 1000 + self.gateway_milliseconds()

        pathlib.Path(f"/proc/{self.gateway.process.pid}/clear_refs").write_text("5")
        before = milliseconds()
        answer = operation(self)
        used = milliseconds() - before
        status = pathlib.Path(f"/proc/{self.gateway.process.pid}/status").read_text()
        return Cost(used, int(status.split("VmHWM:")[1].split()[0]) / 1024), answer
