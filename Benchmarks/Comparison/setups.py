"""Gateways and their peers at the same job: they read sensors from MQTT, and upload to HTTP. Each setup has its own broker and receiver."""

import abc
import contextlib
import dataclasses
import json
import pathlib
import random
import socket
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any

import webhooks
from launcher import Daemon, free_port, spawn, until
from mqtt_packets import CONNECT, PUBLISH, SUBSCRIBE, packet, string

COLLECTD = "/usr/sbin/collectd"
MOSQUITTO = "/usr/sbin/mosquitto"
METRICS = ["Temperature", "Humidity", "Pressure"]


@dataclasses.dataclass(frozen=True)
class Load:
    """Each sensor reports once at the start. After that the sensors take turns, with `rate` messages per second in all."""

    sensors: int = 30
    values_per_message: int = 3
    rate: int = 0
    alarms: int = 0
    thermostats: int = 0
    gateways: int = 1
    publishes: bool = True
    has_stamps: bool = False

    @property
    def suits_collectd(self) -> bool:
        return self.gateways == 1 and not self.alarms


def upload(port: int) -> str:
    return f'[[upload]]\nname = "cloud"\nsink = "http"\nurl = "http://127.0.0.1:{port}/readings"\n'


class Setup(abc.ABC):
    """One program under one load. Its processes and files end with `stack`."""

    def __init__(self, program: str, load: Load, stack: contextlib.ExitStack) -> None:
        self.program = program
        self.load = load
        self.stack = stack
        self.folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="covey-footprint-", dir="/var/tmp")))
        self.pids: list[int] = []
        self.sent = 0
        self.uploaded = 0
        self.dice = random.Random(1)
        self.metrics = METRICS[: load.values_per_message]
        self.tenths = [[200, 500, 10_000][: len(self.metrics)] for _ in range(load.sensors)]
        self.receiver_port = webhooks.serve(self.receive, keeps_alive=True)
        self.broker_port = free_port()
        self.start_broker()
        self.start()
        if load.sensors:
            until(f"{program} subscribes", self.is_subscribed)

    def is_subscribed(self) -> bool:
        return "tele/" in (self.folder / "broker.log").read_text()

    def broker_options(self) -> str:
        """Returns further lines for mosquitto."""
        return ""

    @abc.abstractmethod
    def start(self) -> None:
        """Starts the measured processes, and adds them to `pids`."""

    @abc.abstractmethod
    def message(self, sensor: int, values: list[float]) -> bytes:
        """Returns the packet with which a sensor reports."""

    @abc.abstractmethod
    def receive(self, request: webhooks.Request) -> None:
        """Adds the values of an upload to `uploaded`."""

    def verify(self) -> None:
        """A program that did not do its job would look cheap."""
        until(f"{self.program} has uploaded all values of {self.load}", self.has_uploaded_all)

    def has_uploaded_all(self) -> bool:
        return self.uploaded >= self.sent * len(self.metrics)

    def spawn(self, *command: object, **options: Any) -> subprocess.Popen[Any]:
        process = self.stack.enter_context(spawn(*command, cwd=self.folder, **options))
        self.stack.callback(process.kill)
        return process

    def start_broker(self) -> None:
        self.broker = self.run_mosquitto("broker", self.broker_port, self.broker_options())
        self.publisher = self.connect("sensors")

    def run_mosquitto(self, name: str, port: int, options: str = "") -> subprocess.Popen[Any]:
        (self.folder / f"{name}.conf").write_text(
            f"listener {port} 127.0.0.1\nallow_anonymous true\nuser root\nset_tcp_nodelay true\n"
            f"max_queued_messages 0\nmax_inflight_messages 4096\nlog_type subscribe\n{options}"
        )
        with (self.folder / f"{name}.log").open("w") as log:
            return self.spawn(MOSQUITTO, "-c", f"{name}.conf", stderr=log)

    def connect(self, name: str, port: int | None = None) -> socket.socket:
        address = ("127.0.0.1", port or self.broker_port)
        client = self.stack.enter_context(until("the broker runs", lambda: socket.create_connection(address)))
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client.sendall(packet(CONNECT, string("MQTT") + bytes([4, 2, 0, 0]) + string(name)))
        return client

    def packets_until(self, total: int) -> bytes:
        """Makes messages until there have been `total`. The values are random walks."""
        packets = []
        while self.sent < total:
            sensor = self.sent % self.load.sensors
            self.tenths[sensor] = [value + self.dice.randint(-1, 1) for value in self.tenths[sensor]]
            packets.append(self.message(sensor, [value / 10 for value in self.tenths[sensor]]))
            self.sent += 1
        return b"".join(packets)

    def publish_until(self, total: int) -> None:
        if packets := self.packets_until(total):
            self.publisher.sendall(packets)
            # The acknowledgements would fill the socket.
            with contextlib.suppress(BlockingIOError):
                self.publisher.recv(4096, socket.MSG_DONTWAIT)


def publication(topic: str, payload: str) -> bytes:
    """A packet with QoS 1."""
    return packet(PUBLISH | 2, string(topic) + b"\0\1" + payload.encode())


def tasmota_report(sensor: int, values: dict[str, float]) -> bytes:
    return publication(f"tele/sensor-{sensor}/SENSOR", json.dumps({"BME280": values, "TempUnit": "C"}))


def run_relays(client: socket.socket) -> None:
    """Answers each command on `cmnd/N` with the same state on `stat/N`."""
    client.sendall(packet(SUBSCRIBE, b"\0\1" + string("cmnd/+") + b"\0"))
    with contextlib.suppress(OSError), client.makefile("rb") as packets:
        while header := packets.read(2):
            body = packets.read(header[1])
            if header[0] == PUBLISH:
                client.sendall(packet(PUBLISH, body.replace(b"cmnd/", b"stat/")))


class Gateways(Setup):
    """Gateways without sensors have a network namespace, so that their bytes can be counted."""

    def broker_options(self) -> str:
        """The plugin of a package is not beside its program."""
        if not self.load.has_stamps:
            return ""
        folder = pathlib.Path(self.program).parent
        return f"plugin {folder / 'stamps.so' if (folder / 'stamps.so').exists() else folder.parent / 'lib/covey/stamps.so'}\n"

    def start(self) -> None:
        prefix = [] if self.load.sensors else self.make_network()
        ports = [free_port() for _ in range(self.load.gateways)]
        subprocess.run([self.program, "key", "generate", self.folder / "cluster.key"], check=True, capture_output=True)
        self.daemons: list[Daemon] = []
        for number, port in enumerate(ports):
            settings = 'storage.ring_size = "64 MiB"\n'
            if len(ports) > 1:
                settings += f'cluster = {{ listen = "127.0.0.1:{port}", seeds = ["127.0.0.1:{ports[0]}"], key_file = "cluster.key" }}\n'
            else:
                settings += self.job()
            daemon = Daemon(self.folder, settings, f"board-{number}")
            daemon.start(self.program, prefix)
            self.stack.callback(daemon.stop)
            self.daemons.append(daemon)
            self.pids.append(daemon.process.pid)
        until("the gateways see each other", self.are_all_alive)
        if len(ports) > 1 and self.load.sensors:
            self.apply_site()

    def make_network(self) -> list[str]:
        """Returns the command that enters it."""
        holder = self.spawn("unshare", "--net", "sh", "-c", "ip link set lo up && echo && exec sleep infinity", stdout=subprocess.PIPE)
        assert holder.stdout and holder.stdout.readline(), "a network namespace needs root"
        return ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]

    def are_all_alive(self) -> bool:
        return all([member["state"] for member in daemon.get("/v1/gateways")] == ["alive"] * self.load.gateways for daemon in self.daemons)

    def apply_site(self) -> None:
        threading.Thread(target=run_relays, args=[self.connect("relays")], daemon=True).start()
        (self.folder / "site.toml").write_text('site.name = "farm"\n' + self.job())
        command = [self.program, "site", "apply", "site.toml", "--socket", str(self.daemons[0].socket)]
        applied = subprocess.run(command, cwd=self.folder, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert applied.returncode == 0, applied.stdout + applied.stderr
        until("all gateways run the site file", lambda: all(daemon.get("/v1/status")["uploads"] for daemon in self.daemons))

    def job(self) -> str:
        text = upload(self.receiver_port) + f"""
            [[broker]]
            name = "hub"
            url = "mqtt://127.0.0.1:{self.broker_port}"
            publish = {str(self.load.publishes).lower()}
            [[device]]
            id = "{{device}}"
            driver = "mqtt"
            topic = "tele/{{device}}/SENSOR"
            decoder = "tasmota"
            """
        if self.load.alarms:
            text += f'[[notify]]\nname = "phone"\nurl = "http://127.0.0.1:{self.receiver_port}/phone"\n'
        for number in range(self.load.alarms):
            text += f'[[alarm]]\nname = "frost-{number}"\nseries = "sensor-{number % self.load.sensors}/BME280.Temperature"\nbelow = 2\n'
        for number in range(self.load.thermostats):
            text += f"""
                [[device]]
                id = "heater-{number}"
                driver = "mqtt"
                topic = "stat/{number}"
                decoder = "text"
                commands = "template"
                command_topic = "cmnd/{number}"
                state_topic = "stat/{number}"
                verbs = {{ on = "ON", off = "OFF" }}
                [[control]]
                name = "heating-{number}"
                device = "heater-{number}"
                series = "sensor-{number}/BME280.Temperature"
                on_below = 16
                off_above = 18
                """
        return text

    def message(self, sensor: int, values: list[float]) -> bytes:
        return tasmota_report(sensor, dict(zip(self.metrics, values, strict=True)))

    def receive(self, request: webhooks.Request) -> None:
        if request.path == "/readings":
            self.uploaded += request.body.count(b'"BME280.')

    def verify(self) -> None:
        assert self.are_all_alive(), f"a gateway of {self.program} has left its cluster"
        try:
            super().verify()
        finally:
            for daemon in self.daemons:
                for reason in daemon.get("/v1/status")["reasons"]:
                    print(f"{self.program} reports under {self.load}: {reason}", file=sys.stderr)


class Bridge(Setup):
    """The sensors' own broker forwards their messages to a second one. It stores nothing and parses no JSON."""

    def broker_options(self) -> str:
        port = free_port()
        self.run_mosquitto("target", port)
        client = self.connect("receiver", port)
        client.sendall(packet(SUBSCRIBE, b"\0\1" + string("tele/#") + b"\0"))
        threading.Thread(target=self.count_messages, args=[client], daemon=True).start()
        return f"connection cloud\naddress 127.0.0.1:{port}\ntopic tele/# out 1\ncleansession false\nnotifications false\n"

    def count_messages(self, client: socket.socket) -> None:
        """Each message has one comma. A word could be split between two reads."""
        with contextlib.suppress(OSError):
            while data := client.recv(65_536):
                self.uploaded += data.count(b",")
                time.sleep(0.05 if len(data) < 4096 else 0)

    def is_subscribed(self) -> bool:
        return "tele/" in (self.folder / "target.log").read_text()

    def start(self) -> None:
        self.pids.append(self.broker.pid)

    def message(self, sensor: int, values: list[float]) -> bytes:
        return tasmota_report(sensor, dict(zip(self.metrics, values, strict=True)))

    def receive(self, request: webhooks.Request) -> None:
        raise AssertionError(f"a bridge has sent the request {request.path}")


class Collectd(Setup):
    """It stores nothing and parses no JSON, so its figures are a lower limit."""

    def start(self) -> None:
        (self.folder / "types.db").write_text("climate " + ", ".join(f"{metric}:GAUGE:U:U" for metric in self.metrics) + "\n")
        (self.folder / "collectd.conf").write_text(f"""
            Hostname "bench"
            BaseDir "{self.folder}"
            TypesDB "{self.folder}/types.db"
            LoadPlugin mqtt
            <LoadPlugin write_http>
                FlushInterval 10
            </LoadPlugin>
            <Plugin mqtt>
                <Subscribe "hub">
                    Host "127.0.0.1"
                    Port {self.broker_port}
                    Topic "tele/#"
                    QoS 1
                </Subscribe>
            </Plugin>
            <Plugin write_http>
                <Node "cloud">
                    URL "http://127.0.0.1:{self.receiver_port}/readings"
                    Format "JSON"
                </Node>
            </Plugin>\n""")
        self.pids.append(self.spawn(self.program, "-f", "-C", "collectd.conf", stderr=subprocess.DEVNULL).pid)

    def message(self, sensor: int, values: list[float]) -> bytes:
        return publication(f"tele/sensor-{sensor}/bme280/climate", ":".join(map(str, ["N", *values])))

    def receive(self, request: webhooks.Request) -> None:
        self.uploaded += request.body.count(b'"climate"') * len(self.metrics)
