"""Measures the first messages of many MQTT devices, each with its own connection, and the alarm of another sensor behind them."""

import ctypes
import json
import pathlib
import resource
import socket
import subprocess
import tempfile
import time
from typing import NamedTuple

from launcher import Daemon, free_port, spawn, until
from mqtt_packets import CONNECT, PUBLISH, packet, string

TITLE = "the first messages of MQTT devices"
VALUES = 8
PAYLOAD = json.dumps({f"v{number}": 20.5 + number for number in range(VALUES)}).encode()


class Result(NamedTuple):
    cpu: float
    stored_after: float
    alarm_after: float
    reconnections: int


def connect(port: int, name: str) -> socket.socket:
    client = socket.create_connection(("127.0.0.1", port))
    client.sendall(packet(CONNECT, string("MQTT") + bytes([4, 2, 0, 0]) + string(name)))
    assert client.recv(4)[3] == 0
    return client


def cpu_seconds(gateway: Daemon) -> float:
    clock = ctypes.c_int()
    assert ctypes.CDLL(None).clock_getcpuclockid(gateway.process.pid, ctypes.byref(clock)) == 0
    return time.clock_gettime(clock.value)


def wait_until_quiet(gateway: Daemon) -> None:
    """Some work waits for a second or two after a change."""
    def is_quiet() -> bool:
        before = cpu_seconds(gateway)
        time.sleep(3)
        return cpu_seconds(gateway) - before < 0.03

    until("the gateway is idle", is_quiet)


def measure(program: str, devices: int, prefix: list[str], settings: str = "") -> Result:
    """The times are seconds. It watches through the broker, as a status of thousands of devices would be part of the cost."""
    with tempfile.TemporaryDirectory(prefix="covey-growth-", dir="/var/tmp") as name:
        folder, port = pathlib.Path(name), free_port()
        plugin = pathlib.Path(program).resolve().with_name("stamps.so")
        (folder / "broker.conf").write_text(
            f"listener {port} 127.0.0.1\nallow_anonymous true\nuser root\nmax_inflight_messages 4096\nmax_queued_messages 100000\nplugin {plugin}\n")
        broker = spawn("/usr/sbin/mosquitto", "-c", folder / "broker.conf", stderr=subprocess.DEVNULL)
        freezer = until("the broker runs", lambda: connect(port, "freezer"))
        gateway = Daemon(folder, f"""
            storage.ring_size = "32 MiB"
            {settings}
            broker = [{{ name = "local", url = "mqtt://127.0.0.1:{port}", keep_alive = "10 s" }}]
            device = [{{ id = "{{device}}", driver = "mqtt", topic = "sensors/{{device}}", decoder = "json" }}]
            upload = [{{ name = "all", sink = "file", path = "{folder}/readings.jsonl" }}]
            notify = [{{ name = "phone", topic = "phone" }}]
            alarm = [{{ name = "warm", series = "freezer/t", above = 0 }}]
            """)
        phone = spawn("mosquitto_sub", "-p", port, "-t", "phone", "-C", "1", stdout=subprocess.PIPE)
        gateway.start(program, prefix)

        def is_reading() -> bool:
            freezer.sendall(packet(PUBLISH, string("sensors/freezer") + b'{"t":-18}'))
            return bool(gateway.get("/v1/latest"))

        until("it reads the broker", is_reading)
        clients = [connect(port, f"d{number}") for number in range(devices)]
        wait_until_quiet(gateway)
        cpu, began = cpu_seconds(gateway), time.monotonic()
        for number, client in enumerate(clients):
            client.sendall(packet(PUBLISH, string(f"sensors/d{number}") + PAYLOAD))
        time.sleep(0.2)
        freezer.sendall(packet(PUBLISH, string("sensors/freezer") + b'{"t":5}'))
        alarm_after = stored_after = 0.0
        while not (alarm_after and stored_after):
            time.sleep(0.05)
            assert time.monotonic() - began < 900, "the readings or the alarm have not come"
            if not alarm_after and phone.poll() is not None:
                alarm_after = time.monotonic() - began
            if not stored_after and (folder / "readings.jsonl").read_bytes().count(b'"metric":"v') >= devices * VALUES:
                stored_after = time.monotonic() - began
        wait_until_quiet(gateway)
        result = Result(cpu_seconds(gateway) - cpu, stored_after, alarm_after, gateway.get("/v1/status")["brokers"][0]["connects"] - 1)
        gateway.stop()
        broker.kill()
        return result


def compare(program: str, prefix: list[str] | None = None) -> None:
    """`prefix` is a command that runs the gateway, for example with a CPU quota."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (16384, 16384))
    print(f"| {TITLE} | CPU time, s | to a tenth of the devices | all uploaded after, s | alarm after, s | reconnections |")
    print("|---|---:|---:|---:|---:|---:|")
    # Hourly statistics begin at once for many readings, and only after a minute for few. That is after the measurement.
    for title, settings in {"devices": "", "devices, without statistics": 'storage.statistics_keep = "off"'}.items():
        few, many = (measure(program, devices, prefix or [], settings) for devices in (400, 4000))
        for name, result, ratio in (("400", few, ""), ("4,000", many, f"{many.cpu / few.cpu:.1f}")):
            times = f"{result.stored_after:.1f} | {result.alarm_after:.1f}"
            print(f"| {name} {title} | {result.cpu:.2f} | {ratio} | {times} | {result.reconnections} |", flush=True)
    print()
