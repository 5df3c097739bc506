#!/usr/bin/python3
"""Loads years of meters and temperatures through a ring that wraps, and measures the hourly statistics. It needs faketime."""

import argparse
import http.client
import json
import os
import pathlib
import random
import socket
import statistics
import subprocess
import tempfile
import time
from typing import Any

DAY, YEAR = 86_400, 360 * 86_400
# A device has two meters, and temperatures.
METRICS = ["energy_in", "energy_out", *(f"t{number}" for number in range(8))]

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("program")
parser.add_argument("--years", type=int, default=10)
parser.add_argument("--series", type=int, default=100)
parser.add_argument("--interval", type=int, default=1200, help="seconds between the readings of a series")
options = parser.parse_args()
temporary = tempfile.TemporaryDirectory(prefix="covey-years-", dir="/var/tmp")
folder = pathlib.Path(temporary.name)
with socket.create_server(("127.0.0.1", 0)) as unused:
    port = unused.getsockname()[1]
(folder / "covey.toml").write_text(f"""
    gateway = {{ name = "bench", data_dir = "data", clock = "always" }}
    storage = {{ ring_size = "32 MiB", commit_window = "5 ms" }}
    api.socket = "{folder}/socket"
    log.level = "error"
    [[device]]
    id = "{{device}}"
    driver = "http"
    decoder = "line"
    listen = "127.0.0.1:{port}"
    """)
chance = random.Random(1)
# In watt-hours and in tenths of a degree.
values = [[5_000_000, 1_000_000, *[200] * 8] for _ in range(options.series // len(METRICS))]


def get(target: str) -> bytes:
    connection = http.client.HTTPConnection("covey")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect(f"{folder}/socket")
    connection.request("GET", target)
    response = connection.getresponse()
    assert response.status == 200, response.read()
    return response.read()


def start(years_ago: int) -> subprocess.Popen[bytes]:
    """Readings that are more than a year old would get the time of their arrival, so each year has its own clock."""
    library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketime.so.1"))
    clock = {"LD_PRELOAD": str(library), "FAKETIME": f"-{years_ago * YEAR}", "FAKETIME_DONT_FAKE_MONOTONIC": "1"} if years_ago else {}
    command = ["setpriv", "--pdeathsig=KILL", str(pathlib.Path(options.program).resolve()), "run", "--config", "covey.toml"]
    process = subprocess.Popen(command, cwd=folder, env=os.environ | clock)
    while process.poll() is None:
        time.sleep(0.2)
        try:
            socket.create_connection(("127.0.0.1", port)).close()
            get("/v1/version")
        except OSError:
            continue
        return process
    raise SystemExit("the gateway does not start")


def line(device: list[int], second: int) -> str:
    """Times jitter by up to two seconds, as those of real sensors do."""
    for index in range(len(METRICS)):
        device[index] += int(chance.random() * 400) if index < 2 else int(chance.random() * 7) - 3
    fields = ",".join(f"{name}={value / (1000 if name.startswith('energy') else 10)}" for name, value in zip(METRICS, device, strict=True))
    return f"m {fields} {second * 1000 + int(chance.random() * 2000)}000000\n"


def state() -> dict[str, Any]:
    document: dict[str, Any] = json.loads(get("/v1/ring"))["statistics"]
    return document


def load(times: range) -> list[int]:
    """The devices take turns. Returns the bytes of the values of each save."""
    lines, written = min(max(24, 4000 // len(values)), 400), [0]
    for first in range(0, len(times), lines):
        for number, device in enumerate(values):
            connection = http.client.HTTPConnection("127.0.0.1", port)
            connection.request("POST", f"/d{number}", "".join(line(device, second) for second in times[first : first + lines]).encode())
            assert connection.getresponse().status == 200
        while (now := state())["backlog"] > 200_000:
            time.sleep(0.1)
        written.append(now["written_bytes"])
    assert state()["missed"] == 0
    return [later - earlier for earlier, later in zip(written, written[1:], strict=False) if later > earlier]


def milliseconds(target: str) -> float:
    """The median of 15 runs."""
    runs = []
    for _ in range(15):
        began = time.perf_counter()
        get(target)
        runs.append((time.perf_counter() - began) * 1000)
    return statistics.median(runs)


end = int(time.time()) - 60
saves: list[int] = []
for years_ago in reversed(range(options.years)):
    gateway = start(years_ago)
    saves += load(range(end - (years_ago + 1) * YEAR, end - years_ago * YEAR, options.interval))
    if years_ago:
        gateway.terminate()
        gateway.wait()
while state()["backlog"]:
    time.sleep(1)

monthly = "/v1/query?glob=d0/m.energy_in&every=1month&aggregate=increase&time_zone=Europe/Berlin"
total = sum(json.loads(row)["increase"] for row in get(monthly).splitlines() if row)
assert 0 <= values[0][0] / 1000 - 5000 - total < 0.41, "only the step before the first reading may be missing"
charts = {days: f"/v1/series?device=d0&metric=m.t0&since={(end - days * DAY) * 1000}&until={end * 1000}" for days in (60, options.years * 360)}
print(f"Monthly consumption of {options.years} years: {milliseconds(monthly):.1f} ms")
for days, target in charts.items():
    print(f"300 points of {days} days: {milliseconds(target):.1f} ms")
file_bytes = sum(path.stat().st_size for path in (folder / "data").glob("statistics.db*"))
print(f"The file has {file_bytes / options.years / 1e6:.1f} MB for each year, and a save writes {statistics.mean(saves) / 1e6:.2f} MB of values.")
print(next(row for row in pathlib.Path(f"/proc/{gateway.pid}/status").read_text().splitlines() if row.startswith("VmHWM")))
gateway.terminate()
gateway.wait()
