#!/usr/bin/env python3
"""Times operations on a site of loggers and on one of ten times the size, and prints the ratios, worst first. Each answer is checked."""

import argparse
import csv
import dataclasses
import io
import json
import pathlib
import tempfile
import time
from collections.abc import Callable

import yardsticks
from launcher import until
from logger_site import HOUR, HOURS, METRICS, Cost, LoggerSite

RAW_HOURS = 6


@dataclasses.dataclass(frozen=True)
class Operation:
    name: str
    run: Callable[[LoggerSite], bytes]
    is_right: Callable[[LoggerSite, bytes], bool]
    repeats: int = 3


def rows(answer: bytes, *columns: str) -> list[yardsticks.Row]:
    return [(int(row["t"]), row["device"], row["metric"], *(float(row[name]) for name in columns))
            for row in csv.DictReader(io.StringIO(answer.decode()))]


def query(site: LoggerSite, hours: int, *options: str) -> bytes:
    return site.command("query", "--since", site.iso(site.end - hours * HOUR), *options)


def are_windows(site: LoggerSite, answer: bytes) -> bool:
    return yardsticks.agree(rows(answer, "mean", "min", "max", "count"), site.sqlite.execute(yardsticks.windows(site.start)))


def are_readings(site: LoggerSite, answer: bytes) -> bool:
    found = rows(answer, "value")
    expected = site.sqlite.execute(yardsticks.readings(site.end - RAW_HOURS * HOUR))
    return [row[0] for row in found] == sorted(row[0] for row in found) and yardsticks.agree(sorted(found), sorted(expected))


def counting(word: bytes, per_device: int) -> Callable[[LoggerSite, bytes], bool]:
    return lambda site, answer: answer.count(word) >= per_device * site.devices


def add_alarm(aggregate: str) -> Callable[[LoggerSite], bytes]:
    """Only the stored readings can bring the window beyond its limit."""
    def run(site: LoggerSite) -> bytes:
        site.reload(f'[[alarm]]\nname = "{aggregate}"\nseries = "*/m.v0"\nwindow = "6h"\naggregate = "{aggregate}"\nabove = 10\n')
        site.post(site.devices - 1, "m v0=0\n")
        return until("the alarm begins", lambda: b"".join(
            line for line in site.command("alarms").splitlines() if line.startswith(aggregate.encode()) and b"/m.v0" in line))
    return run


def restart(site: LoggerSite) -> bytes:
    site.restart()
    return site.command("latest", "--format", "csv")


def entries(site: LoggerSite) -> str:
    broker = f'[[broker]]\nname = "local"\nurl = "mqtt://127.0.0.1:{site.broker_port}"\n'
    return broker + "".join(f'[[device]]\nid = "meter-{number}"\ndriver = "mqtt"\ndecoder = "json"\ntopic = "meters/{number}"\n'
                            for number in range(2 * site.devices))


def reload_entries(site: LoggerSite) -> bytes:
    site.reload(entries(site))
    return site.command("devices", "--format", "csv")


SERIES = len(METRICS)
WINDOWS = "`query --every 1h` as CSV"
READINGS = "`query` of batches as CSV"
OPERATIONS = [
    Operation(WINDOWS, lambda site: query(site, HOURS, "--every", "1h", "--format", "csv"), are_windows),
    Operation("the same without `--since`", lambda site: site.command("query", "--every", "1h", "--format", "csv"), are_windows),
    Operation("`query --every 1h` as JSON", lambda site: query(site, HOURS, "--every", "1h", "--format", "jsonl"),
              counting(b'"average"', SERIES * HOURS)),
    Operation("`query --every 1d` as a table", lambda site: query(site, HOURS, "--every", "1d"), counting(b"m.v", SERIES)),
    Operation(READINGS, lambda site: query(site, RAW_HOURS, "--format", "csv"), are_readings),
    Operation("`/v1/query` of batches", lambda site: site.gateway.read(f"/v1/query?since={site.end - RAW_HOURS * HOUR}"),
              counting(b'"m.v', SERIES * RAW_HOURS * 4)),
    Operation("`ring export`", lambda site: site.command("ring", "export", "--format", "csv"), counting(b",m.v", SERIES * HOURS * 4)),
    Operation("`ring export` from the file", lambda site: site.export_file(), counting(b",m.v", SERIES * HOURS * 4), repeats=1),
    Operation("`latest`", lambda site: site.command("latest"), counting(b"m.v", SERIES)),
    Operation("`latest DEVICE`", lambda site: site.command("latest", "d7"), lambda _, answer: answer.count(b"m.v") == SERIES),
    Operation("`devices`", lambda site: site.command("devices"), counting(b"\nd", 1)),
    Operation("`status`", lambda site: site.command("status", "--json"), lambda _, answer: "ring" in json.loads(answer)),
    Operation("`/metrics`", lambda site: site.gateway.read("/metrics"), lambda _, answer: b"covey_" in answer),
    Operation("`/v1/catalogue`", lambda site: site.gateway.read("/v1/catalogue"), counting(b'"m.v', SERIES)),
    Operation("`/v1/series` of one series",
              lambda site: site.gateway.read(f"/v1/series?device=d7&metric=m.v0&since={site.start}&until={site.end}&points={HOURS}"),
              lambda _, answer: answer.count(b'"count":4') == HOURS),
    Operation("a start with this history", restart, counting(b",m.v", SERIES), repeats=1),
    Operation("filling the windows of a `mean` alarm", add_alarm("mean"), lambda _, answer: bool(answer), repeats=1),
    Operation("filling the windows of an `average` alarm", add_alarm("average"), lambda _, answer: bool(answer), repeats=1),
    Operation("a reload that adds two entries for each logger", reload_entries, counting(b"meter-", 2), repeats=1),
    Operation("a reload of these entries", reload_entries, counting(b"meter-", 2), repeats=1),
    Operation("a start with these entries", restart, counting(b",m.v", SERIES), repeats=1),
]


def measure(program: str, devices: int, operations: list[Operation]) -> tuple[dict[str, Cost], dict[str, dict[str, float]]]:
    """Returns the least cost of each operation, and the milliseconds of the databases."""
    costs: dict[str, Cost] = {}
    with tempfile.TemporaryDirectory(prefix="covey-growth-", dir="/var/tmp") as folder:
        site = LoggerSite(program, devices, pathlib.Path(folder))
        for operation in operations:
            runs = [site.cost_of(operation.run) for _ in range(operation.repeats)]
            assert operation.is_right(site, runs[0][1]), f"{operation.name} is wrong for {devices} loggers: {runs[0][1][:500]!r}"
            costs[operation.name] = min(cost for cost, _ in runs)
        site.gateway.stop()
        statements = {WINDOWS: yardsticks.windows(site.start), READINGS: yardsticks.readings(site.end - RAW_HOURS * HOUR)}
        return costs, yardsticks.measure(site.sqlite, statements, pathlib.Path(folder))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--loggers", type=int, default=176, help=f"of the smaller site, each with {SERIES} series")
    parser.add_argument("--only", default="", help="a part of the names of the operations")
    options = parser.parse_args()
    operations = [operation for operation in OPERATIONS if options.only in operation.name]
    began = time.monotonic()
    small, _ = measure(options.program, options.loggers, operations)
    large, databases = measure(options.program, 10 * options.loggers, operations)
    print(f"| CPU time, ms | {options.loggers * SERIES:,} series | ten times | ratio | gateway's peak, MiB |\n|---|---:|---:|---:|---:|")
    for name in sorted(small, key=lambda name: small[name].milliseconds / large[name].milliseconds):
        one, ten = small[name].milliseconds, large[name].milliseconds
        print(f"| {name} | {one:,.0f} | {ten:,.0f} | {ten / one:.1f} | {large[name].peak_mib:.0f} |")
    print("\n| the larger site, ms | Covey | SQLite | DuckDB | Covey to SQLite |\n|---|---:|---:|---:|---:|")
    for name in sorted(databases.keys() & large.keys()):
        own, sqlite, duck = large[name].milliseconds, databases[name]["SQLite"], databases[name]["DuckDB"]
        print(f"| {name} | {own:,.0f} | {sqlite:,.0f} | {duck:,.0f} | {own / sqlite:.2f} |")
    print(f"\nThe run took {time.monotonic() - began:.0f} s.")


if __name__ == "__main__":
    main()
