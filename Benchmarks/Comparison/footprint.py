#!/usr/bin/env python3
"""Measures what a program costs beside released programs and collectd. All run at the same time, so that the ratios hold on a busy machine.

The exit code is 1 if the private memory of the first program grows with its commits. The measure `cluster` needs root.
"""

import argparse
import contextlib
import os
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Tests/Scripts/Support"))
import commits
from setups import COLLECTD, Collectd, Gateways, Load, Setup
from usage import Usage

LOADS = {
    "idle": Load(),
    "series": Load(sensors=300),
    "alarms": Load(alarms=100),
    "ordinary": Load(rate=1),
    "site": Load(rate=1, alarms=10, thermostats=2, gateways=3),
    "cluster": Load(sensors=0, gateways=10),
}
# The loads of a phase are light enough to run together.
PHASES = [["idle", "series", "alarms", "ordinary"], ["site", "cluster"]]
MEASURES = [*LOADS, "size", "commits"]
ROWS: list[tuple[str, str, Callable[[Usage], float]]] = [
    ("idle", "idle wake-ups/s", Usage.wakeups),
    ("idle", "idle CPU with 90 series, ms/s", Usage.cpu),
    ("series", "idle CPU with 900 series, ms/s", Usage.cpu),
    ("alarms", "idle CPU with 100 alarms, ms/s", Usage.cpu),
    ("ordinary", "wake-ups/s at the ordinary load", Usage.wakeups),
    ("ordinary", "CPU at the ordinary load, ms/s", Usage.cpu),
    ("ordinary", "private memory at the ordinary load, MiB", Usage.private),
    ("site", "wake-ups/s on a site's board", Usage.wakeups),
    ("site", "CPU on a site's board, ms/s", Usage.cpu),
    ("cluster", "idle bytes/s of each of ten gateways", Usage.sent_bytes),
]
# Real sensors are independent, so each message has a tick of its own.
TICKS_PER_SECOND = 1000


def print_row(title: str, values: list[float]) -> None:
    """The second value is that of the first released program."""
    cells = [f"{value:,.2f}" + (f" ({value / values[1]:.2f})" if values[1] else "") for value in values]
    print(f"| {title} | " + " | ".join(cells) + " |", flush=True)


def drive(setups: list[Setup], seconds: int, usages: list[Usage]) -> None:
    """Publishes each setup's load, and samples the usages each second."""
    began = time.monotonic()
    sent_before = {setup: setup.sent for setup in setups}
    for tick in range(1, seconds * TICKS_PER_SECOND + 1):
        time.sleep(max(began + tick / TICKS_PER_SECOND - time.monotonic(), 0))
        for setup in setups:
            setup.publish_until(sent_before[setup] + tick * setup.load.rate // TICKS_PER_SECOND)
        if tick % TICKS_PER_SECOND == 0:
            for usage in usages:
                usage.sample()
    if time.monotonic() - began > seconds * 1.05:
        print("The machine was too busy to keep the rate of messages.", file=sys.stderr)


def measure_phase(names: list[str], programs: list[str], seconds: int, warm_up: int) -> None:
    with contextlib.ExitStack() as stack:
        setups: list[Setup] = []
        for load in (LOADS[name] for name in names):
            setups += [Gateways(program, load, stack) for program in programs]
            if load.suits_collectd:
                setups.append(Collectd(COLLECTD, load, stack))
        for setup in setups:
            setup.publish_until(setup.load.sensors)
        drive(setups, warm_up, [])
        usages = {setup: Usage(setup.pids) for setup in setups}
        drive(setups, seconds, list(usages.values()))
        for setup in setups:
            setup.verify()
        for name, title, value in ROWS:
            if name in names:
                print_row(title, [value(usage) for setup, usage in usages.items() if setup.load is LOADS[name]])


def measure_commits(program: str, count: int) -> None:
    """The released programs are left out: this measure needs no ratio, and keeps a processor busy for minutes."""
    memory = commits.memory_by_interval(program, count)
    growth = commits.growth(memory)
    print(f"\nPrivate memory over {count:,} commits, MiB: " + ", ".join(f"{value:.1f}" for value in memory))
    print(f"Its growth after the warm-up is {growth:.1f} MiB, and the limit is {commits.TOLERANCE_MIB} MiB.", flush=True)
    if growth > commits.TOLERANCE_MIB:
        sys.exit("Private memory is not flat.")


def unpack(path: str, folder: str) -> str:
    """Returns the program of a Debian package, or the path itself if it is a program."""
    if not path.endswith(".deb"):
        return os.path.abspath(path)
    subprocess.run(["dpkg", "-x", path, folder], check=True)
    return f"{folder}/usr/bin/covey"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="a program or a Debian package")
    parser.add_argument("earlier", nargs="+", help="released programs or packages; the ratios are to the first")
    parser.add_argument("--measures", nargs="+", choices=MEASURES, default=MEASURES)
    parser.add_argument("--seconds", type=int, default=40, help="the measured time of each phase")
    parser.add_argument("--warm-up", type=int, default=65, help="seconds of load before that time; a site is busier in its first minute")
    parser.add_argument("--commits", type=int, default=100_000)
    options = parser.parse_args()
    if options.seconds < 1 or options.warm_up < 1 or options.commits < 10_000:
        parser.error("times must be at least 1 s, and --commits at least 10000")
    paths = [options.program, *options.earlier]
    with tempfile.TemporaryDirectory(prefix="covey-packages-", dir="/var/tmp") as folder:
        programs = [unpack(path, f"{folder}/{number}") for number, path in enumerate(paths)]
        print("| measure (ratio) | " + " | ".join(paths) + " | collectd |\n|---|" + "---:|" * (len(paths) + 1), flush=True)
        for phase in PHASES:
            if names := [name for name in phase if name in options.measures]:
                measure_phase(names, programs, options.seconds, options.warm_up)
        if "size" in options.measures:
            print_row("size of the program, MB", [os.path.getsize(program) / 1e6 for program in programs])
        if "commits" in options.measures:
            measure_commits(programs[0], options.commits)


if __name__ == "__main__":
    main()
