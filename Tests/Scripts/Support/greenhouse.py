"""A nursery for the page's tests and screenshots: three gateways, 40 devices, a heater with setpoints, a pump, and a cold Tuesday night."""

import datetime
import http.client
import json
import math
import socket
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Callable
from typing import Any

from gateways import CONTROL, SECURE, Broker, Gateway, fix_date, folder, free_port, gateway_prefix, now, program, until, wait_until_settled

HOUR, DAY = 3600, 86400
RELAYS = ["heater", "pump", "vent"]
Signal = Callable[[float], float | bool]

# A Thursday morning, and the coldest moment of the night from Tuesday to Wednesday.
TODAY = datetime.datetime(2026, 2, 19, 9, 30).timestamp()
COLDEST, LOWEST = datetime.datetime(2026, 2, 18, 4, 30).timestamp(), 3.4


def daylight(t: float) -> float:
    """From -1 before dawn to 1 in the afternoon."""
    local = time.localtime(t)
    return math.sin((local.tm_hour + local.tm_min / 60 - 8.5) / 24 * 2 * math.pi)


def drift(t: float, seed: float) -> float:
    """A smooth curve between -1 and 1 that does not repeat visibly."""
    return 0.55 * math.sin(t / 97_000 + seed) + 0.3 * math.sin(t / 23_000 + 2 * seed) + 0.15 * math.sin(t / 2900 + 5 * seed)


def wave(mean: float, daily: float, wander: float, seed: float, digits: int = 1) -> Signal:
    return lambda t: round(max(0, mean + daily * daylight(t) + wander * drift(t, seed)), digits)


def with_cold_night(usual: Signal) -> Signal:
    """The heating fails, and is repaired at the coldest moment."""

    def signal(t: float) -> float:
        share = math.exp(-abs(t - COLDEST) / (3 * HOUR if t < COLDEST else HOUR))
        return round(usual(t) * (1 - share) + LOWEST * share, 1)

    return signal


def sensors() -> dict[str, tuple[str, str, dict[str, tuple[str, Signal]]]]:
    """By id: the display name, the group, and the unit and the signal of each metric."""
    found: dict[str, tuple[str, str, dict[str, tuple[str, Signal]]]] = {}
    for house, crop in enumerate(["Tomatoes", "Cucumbers", "Seedlings"], start=1):
        air = wave(19 + house / 2, 3.2, 1.4, house)
        climate = {"temperature": ("°C", with_cold_night(air) if house == 1 else air), "humidity": ("%", wave(72, -9, 6, house + 9, 0))}
        found[f"air-{house}"] = (f"{crop} air", crop, climate)
        found[f"co2-{house}"] = (f"{crop} CO₂", crop, {"co2": ("ppm", wave(640, -130, 70, house + 20, 0))})
        found[f"door-{house}"] = (f"{crop} door", crop, {"open": ("", lambda t, seed=house: daylight(t) > 0.5 and drift(7 * t, seed) > 0.4)})
        for bed in range(1, 8):
            seed = 7 * (house - 1) + bed
            soil = {"moisture": ("%", wave(36 + seed % 9, -2, 5, seed)), "temperature": ("°C", wave(17.5, 1, 1, seed + 40))}
            found[f"soil-{seed}"] = (f"Bed {seed}", crop, {**soil, "battery": ("%", lambda _, seed=seed: 97 - 2 * seed)})
    weather = {"temperature": ("°C", wave(8, 3.5, 3.5, 3)), "wind": ("m/s", wave(3.5, 1, 3, 8)), "light": ("W/m²", wave(0, 420, 40, 4, 0))}
    found["weather"] = ("Weather station", "Yard", weather)
    found["cold-store"] = ("Cold store", "Yard", {"temperature": ("°C", wave(4, 0.3, 0.8, 6))})
    found["meter"] = ("Electricity", "Yard", {"power": ("kW", wave(4.2, -1.6, 1.2, 2, 2)), "current": ("A", wave(6.1, -2.3, 1.7, 2, 3))})
    found["boiler"] = ("Boiler", "Yard", {"flow": ("°C", wave(58, -7, 4, 5)), "return": ("°C", wave(44, -5, 3, 5))})
    found["tank"] = ("Rain tank", "Water", {"level": ("%", lambda t: round(min(96, 17.5 + (now() - t) / HOUR * 0.55 % 80), 1))})
    found["feed"] = ("Feed water", "Water", {"ph": ("", wave(5.9, 0, 0.25, 1, 2)), "conductivity": ("mS/cm", wave(2.4, 0.1, 0.3, 7, 2))})
    found["main-line"] = ("Main line", "Water", {"pressure": ("bar", wave(3.1, -0.2, 0.2, 3, 2))})
    return found


class Relays(Broker):
    """Tasmota relays that confirm each command, except those in `stuck`."""

    stuck: frozenset[str] = frozenset()

    def receive(self, client: Any, _: Any, message: Any) -> None:
        self.messages.append((message.topic, message.payload.decode(errors="replace")))
        kind, device, *_ = message.topic.split("/")
        if kind == "cmnd" and device not in self.stuck:
            client.publish(f"stat/{device}/POWER", message.payload or self.state(device) or "OFF")

    def state(self, device: str) -> str | None:
        return next((payload for topic, payload in reversed(self.messages) if topic == f"cmnd/{device}/POWER" and payload), None)


RULES = """
    [site]
    name = "nursery"
    [[state]]
    name = "setpoints"
    [[state]]
    name = "commands"
    model = "linearizable"
    [[control]]
    name = "heating"
    device = "heater"
    series = "air-1/temperature"
    on_below = "setpoints/heat-on"
    off_above = "setpoints/heat-off"
    max_age = "2 h"
    [[alarm]]
    name = "too-cold"
    series = "air-*/temperature"
    below = 8
    severity = "critical"
    [[alarm]]
    name = "low-water"
    series = "tank/level"
    below = 20
    [[alarm]]
    name = "too-warm"
    series = "cold-store/temperature"
    above = 7
    [[upload]]
    name = "archive"
    sink = "file"
    path = "NAME.jsonl"
    """


class Board(Gateway):
    """A gateway that reads SenML, in which readings have units and times of their own."""

    def __init__(self, name: str, more: str, ring_size: str = "64 MiB", device_keys: str = "", web_host: str = "127.0.0.1") -> None:
        self.name, self.is_secure = name, True
        self.port, self.inlet, self.web_port = free_port(), free_port(), free_port()
        self.socket = str(folder / f"{name}.sock")
        (folder / f"{name}.toml").write_text(f"""
            gateway = {{ name = "{name}", data_dir = "{name}", clock = "always" }}
            storage = {{ ring_size = "{ring_size}", commit_window = "50 ms" }}
            log.level = "error"
            [[device]]
            id = "{{device}}"
            driver = "http"
            decoder = "senml"
            listen = "127.0.0.1:{self.inlet}"
            {device_keys}
            [api]
            socket = "{self.socket}"
            listen = "127.0.0.1:{self.port}"
            web_listen = "{web_host}:{self.web_port}"
            {SECURE}{more}""")
        self.start()

    def post(self, device: str, body: str) -> int:
        connection = http.client.HTTPConnection("127.0.0.1", self.inlet)
        until("it accepts readings", lambda: connection.connect() is None)
        connection.request("POST", "/" + urllib.parse.quote(device, safe=""), body.encode())
        status = connection.getresponse().status
        connection.close()
        return status

    def store(self, device: str, readings: list[tuple[str, str, Any, float]]) -> None:
        """Each reading is a metric, a unit, a value, and a Unix time in seconds or 0 for now."""
        label = {bool: "vb", str: "vs"}
        records = [{"n": metric, label.get(type(value), "v"): value, "t": t} | ({"u": unit} if unit else {}) for metric, unit, value, t in readings]
        for first in range(0, len(records), 3000):
            assert self.post(device, json.dumps(records[first : first + 3000])) == 200

    def lines(self, target: str) -> list[Any]:
        response = self.request("GET", target)
        assert response.status == 200, response.read()
        return [json.loads(line) for line in response if line.strip()]

    def covey(self, *words: str) -> subprocess.CompletedProcess[str]:
        command = [*gateway_prefix(), program, *words, "--socket", self.socket]
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)

    def put(self, target: str, text: str) -> None:
        until(f"{target} is written", lambda: self.request("PUT", target, text.encode(), token=CONTROL).status == 200)

    def web(self, *flags: str) -> dict[str, Any]:
        return json.loads(subprocess.check_output([program, "web", "--json", "--socket", self.socket, *flags]))


class Greenhouse:
    def __init__(self, addresses: list[str] | None = None) -> None:
        """The gateways are at `addresses`, or else on loopback. The browser reaches only loopback, so north serves the web UI there."""
        fix_date(TODAY)
        self.relays, self.sensors = Relays(), sensors()
        ports = [free_port() for _ in range(3)]
        toml = f'{RULES}[[broker]]\nname = "local"\nurl = "mqtt://127.0.0.1:{self.relays.port}"\nshared = true\n'
        for relay in RELAYS:
            toml += f'[[device]]\nid = "{relay}"\ndriver = "mqtt"\ntopic = "tele/{relay}/SENSOR"\ndecoder = "tasmota"\ncommands = "tasmota"\n'
            toml += 'command_timeout = "1 min"\n'
        hosts = addresses or ["127.0.0.1"] * 3
        cluster = f'[cluster]\nseeds = ["{hosts[0]}:{ports[0]}"]\n'
        if addresses:
            subprocess.run([program, "key", "generate", folder / "cluster.key"], check=True, capture_output=True)
            cluster += 'key_file = "cluster.key"\n'
        self.boards = [
            Board(name, f'{cluster}listen = "{host}:{port}"\n' + toml.replace("NAME", name), web_host="127.0.0.1" if name == "north" else host)
            for name, host, port in zip(["north", "south", "shed"], hosts, ports, strict=True)
        ]
        wait_until_settled(self.boards)
        self.boards[0].put("/v1/state/setpoints/heat-on", "16")
        self.boards[0].put("/v1/state/setpoints/heat-off", "18")

    def fill(self, device: str, board: Board, hours: float, step: int = 900, silent_hours: float = 0) -> None:
        """Stores a history that ends with a current reading, or `silent_hours` ago."""
        end = int(now())
        times = list(range(int(end - hours * HOUR) // step * step, int(end - silent_hours * HOUR), step)) + [0] * (not silent_hours)
        metrics = self.sensors[device][2].items()
        board.store(device, [(metric, unit, signal(t or end), t) for t in times for metric, (unit, signal) in metrics])

    def fill_all(self, hours: float) -> None:
        for index, device in enumerate(self.sensors):
            self.fill(device, self.boards[index % 3], hours, silent_hours=5 * (device == "soil-12"))
            # Rules that fall behind skip readings, and nothing shows how far behind they are.
            time.sleep(1)

    def name_devices(self, only: list[str] | None = None) -> None:
        names = {device: (name, group) for device, (name, group, _) in self.sensors.items()}
        names |= {"heater": ("Heater", "Tomatoes"), "vent": ("Roof vent", "Cucumbers"), "pump": ("Irrigation pump", "Water")}
        for device in only or names:
            name, group = names[device]
            entry = {"name": name, "group": group, "favourite": device in ("air-1", "air-2", "weather", "tank", "pump", "heater")}
            self.boards[0].put("/v1/page/" + urllib.parse.quote("device/" + device, safe=""), json.dumps(entry))

    def report_relays(self) -> None:
        for relay in RELAYS:
            self.relays.client.publish(f"stat/{relay}/POWER", self.relays.state(relay) or "OFF")


class Address:
    """Stands for the site's floating address: a port whose connections go to the gateway that holds it."""

    def __init__(self, holder: Board) -> None:
        self.holder = holder
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client, _ = self.listener.accept()
            try:
                server = socket.create_connection(("127.0.0.1", self.holder.web_port))
            except OSError:
                client.close()
                continue
            for ends in (client, server), (server, client):
                ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.forward, args=ends, daemon=True).start()

    @staticmethod
    def forward(source: socket.socket, target: socket.socket) -> None:
        try:
            while data := source.recv(65536):
                target.sendall(data)
        except OSError:
            pass  # The other direction ends by the shutdown below.
        try:
            target.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass  # It has ended already.
