#!/usr/bin/env python3
"""Measures the CPU time of a message beside a mosquitto bridge and collectd. 1,000 sensors report one value each with QoS 1.

Even messages reach all programs at the same time, so that the ratios hold on a busy machine. At saturation, the programs take turns.
"""

import argparse
import contextlib
import dataclasses
import tempfile
import threading

from footprint import drive, unpack
from launcher import until
from setups import COLLECTD, MOSQUITTO, Bridge, Collectd, Gateways, Load, Setup
from usage import Usage

LOAD = Load(sensors=1000, values_per_message=1, rate=1000, has_stamps=True)
VARIANTS = {
    "defaults": LOAD,
    "`publish = false`": dataclasses.replace(LOAD, publishes=False),
    "each board of a pair": dataclasses.replace(LOAD, gateways=2),
}
PEERS: dict[str, tuple[type[Setup], str, Load]] = {"mosquitto bridge": (Bridge, MOSQUITTO, LOAD), "collectd": (Collectd, COLLECTD, LOAD)}


def measure_even(setups: list[Setup], seconds: int, warm_up: int) -> list[Usage]:
    drive(setups, warm_up, [])
    usages = [Usage(setup.pids) for setup in setups]
    drive(setups, seconds, usages)
    for setup in setups:
        setup.verify()
    return usages


def measure_saturated(setup: Setup, count: int) -> float:
    """Returns µs for each message. The packets are made first, as the sender would set the pace otherwise."""
    packets = setup.packets_until(setup.sent + count)
    usage = Usage(setup.pids)
    threading.Thread(target=lambda: list(iter(lambda: setup.publisher.recv(65_536), b"")), daemon=True).start()
    setup.publisher.sendall(packets)
    until(f"{setup.program} has uploaded the burst", setup.has_uploaded_all)
    usage.sample()
    return usage.cpu_per_sample() / count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", help="programs with stamps.so beside them, or Debian packages")
    parser.add_argument("--seconds", type=int, default=30, help="the measured time of even messages")
    parser.add_argument("--warm-up", type=int, default=65, help="seconds of load before that time; a pair is busier in its first minute")
    parser.add_argument("--burst", type=int, default=60_000, help="the number of messages at saturation")
    options = parser.parse_args()
    if min(options.seconds, options.warm_up, options.burst) < 1:
        parser.error("times and counts must be at least 1")
    with tempfile.TemporaryDirectory(prefix="covey-packages-", dir="/var/tmp") as folder, contextlib.ExitStack() as stack:
        rows = dict(PEERS)
        for number, path in enumerate(options.programs):
            program = unpack(path, f"{folder}/{number}")
            rows |= {f"{path}: {title}": (Gateways, program, load) for title, load in VARIANTS.items()}
        setups = [kind(program, load, stack) for kind, program, load in rows.values()]
        usages = measure_even(setups, options.seconds, options.warm_up)
        even = [usage.cpu_per_sample() / LOAD.rate for usage in usages]
        saturated = [measure_saturated(setup, options.burst) for setup in setups]
        print("| program | even, µs (to the bridge) | wake-ups/s | private MiB | saturated, µs |\n|---|---:|---:|---:|---:|")
        for title, usage, paced, full in zip(rows, usages, even, saturated, strict=True):
            cells = [f"{paced:.1f} ({paced / even[0]:.2f})", f"{usage.wakeups():,.0f}", f"{usage.private():.1f}"]
            print(f"| {title} | " + " | ".join(cells) + f" | {full:.1f} ({full / saturated[0]:.2f}) |")


if __name__ == "__main__":
    main()
