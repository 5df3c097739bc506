#!/usr/bin/env python3
"""Times operations on a site and on one of ten times the size, and prints the ratios, worst first. Each answer is checked."""

import argparse
import csv
import dataclasses
import io
import json
import pathlib
import tempfile
import time
from collections.abc import Callable

import first_messages
import yardsticks
from launcher import until
from logger_site import HOUR, HOURS, METRICS, Cost, LoggerSite, Shape

RAW_HOURS = 6
REPORTED_SERIES = 250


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


def is_any(_: LoggerSite, answer: bytes) -> bool:
    """For operations that wait until their result is right."""
    return bool(answer)


def counting_readings(word: bytes, hours: int) -> Callable[[LoggerSite, bytes], bool]:
    return lambda site, answer: counting(word, SERIES * hours * site.readings_per_hour)(site, answer)


def first_view(site: LoggerSite) -> bytes:
    """The requests of the web UI until it shows all cards with their trends."""
    targets = ["status", "latest?history=1", "catalogue", "alarms", "page", "devices", "latest?history=24"]
    return b"".join(site.gateway.read(f"/v1/{target}") for target in targets)


def upload(name: str, options: str, per_series: Callable[[LoggerSite], int]) -> Callable[[LoggerSite], bytes]:
    def run(site: LoggerSite) -> bytes:
        site.receiver.counts.clear()
        site.reload(f'[[upload]]\nname = "{name}"\nsink = "http"\nurl = "http://127.0.0.1:{site.receiver.server_port}/{name}"\n{options}\n')
        until("the receiver has all", lambda: sum(site.receiver.counts) >= site.devices * SERIES * per_series(site))
        site.wait_until_quiet()
        return b"done"
    return run


def broker(site: LoggerSite) -> str:
    return f'[[broker]]\nname = "local"\nurl = "mqtt://127.0.0.1:{site.broker_port}"\npublish = true\n'


def publish(topic: str, word: bytes, entry: str) -> Callable[[LoggerSite], bytes]:
    """Returns the topics that a subscriber has got, once each series has one with this word."""
    def run(site: LoggerSite) -> bytes:
        messages = site.subscribe(topic)
        site.reload(broker(site) + entry)
        until("the subscriber has all series", lambda: messages.read_bytes().count(word) >= SERIES * site.devices)
        site.wait_until_quiet()
        return messages.read_bytes()
    return run


def backup(site: LoggerSite) -> bytes:
    path = site.folder / f"backup-{time.monotonic_ns()}.tar"
    site.run("backup", str(path), "--config", str(site.gateway.configuration))
    return path.read_bytes()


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
    return broker(site) + "".join(f'[[device]]\nid = "meter-{number}"\ndriver = "mqtt"\ndecoder = "json"\ntopic = "meters/{number}"\n'
                                  for number in range(2 * site.devices))


def reload_entries(site: LoggerSite) -> bytes:
    site.reload(entries(site))
    return site.command("devices", "--format", "csv")


SERIES = len(METRICS)
WINDOWS = "`query --every 1h` as CSV"
READINGS = "`query` as CSV"
OF_HISTORY = [
    Operation(WINDOWS, lambda site: query(site, HOURS, "--every", "1h", "--format", "csv"), are_windows),
    Operation("`query --every 15min` as CSV", lambda site: query(site, RAW_HOURS, "--every", "15min", "--format", "csv"),
              counting(b",m.v", SERIES * RAW_HOURS * 4)),
    Operation(READINGS, lambda site: query(site, RAW_HOURS, "--format", "csv"), are_readings),
    Operation("`/v1/query`", lambda site: site.gateway.read(f"/v1/query?since={site.end - RAW_HOURS * HOUR}"),
              counting_readings(b'"m.v', RAW_HOURS)),
    Operation("`ring export`", lambda site: site.command("ring", "export", "--format", "csv"), counting_readings(b",m.v", HOURS)),
    Operation("`ring export` from the file", lambda site: site.export_file(), counting_readings(b",m.v", HOURS), repeats=1),
    Operation("a chart of the web UI",
              lambda site: site.gateway.read(f"/v1/series?device=d7&metric=m.v0&since={site.start}&until={site.end}&points={HOURS}"),
              lambda site, answer: answer.count(b'"count":%d' % site.readings_per_hour) == HOURS),
    Operation("`report`", lambda site: site.command("report", "d*", "--month", site.iso(site.end - 1)[:7], "--time-zone", "UTC"),
              lambda site, answer: answer.count(b"<h2>d") == min(REPORTED_SERIES, SERIES * site.devices)),
    Operation("`backup`", backup, lambda _, answer: len(answer) > 10_000, repeats=1),
    Operation("a start with this history", restart, counting(b",m.v", SERIES), repeats=1),
    Operation("the backlog of an HTTP upload", upload("all", "", lambda site: HOURS * site.readings_per_hour), is_any, repeats=1),
    Operation("the same with `every`", upload("hourly", 'every = "1 h"', lambda _: HOURS - 2), is_any, repeats=1),
    Operation("filling the windows of a `mean` alarm", add_alarm("mean"), is_any, repeats=1),
    Operation("filling the windows of an `average` alarm", add_alarm("average"), is_any, repeats=1),
]
OF_SERIES = [
    Operation("`query --every 1h` without `--since`", lambda site: site.command("query", "--every", "1h", "--format", "csv"), are_windows),
    Operation("`query --every 1h` as JSON", lambda site: query(site, HOURS, "--every", "1h", "--format", "jsonl"),
              counting(b'"average"', SERIES * HOURS)),
    Operation("`query --every 1d` as a table", lambda site: query(site, HOURS, "--every", "1d"), counting(b"m.v", SERIES)),
    Operation("`latest`", lambda site: site.command("latest"), counting(b"m.v", SERIES)),
    Operation("`latest DEVICE`", lambda site: site.command("latest", "d7"), lambda _, answer: answer.count(b"m.v") == SERIES),
    Operation("`devices`", lambda site: site.command("devices"), counting(b"\nd", 1)),
    Operation("`status`", lambda site: site.command("status", "--json"), lambda _, answer: "ring" in json.loads(answer)),
    Operation("`/metrics`", lambda site: site.gateway.read("/metrics"), lambda _, answer: b"covey_" in answer),
    Operation("`/v1/catalogue`", lambda site: site.gateway.read("/v1/catalogue"), counting(b'"m.v', SERIES)),
    Operation("the first view of the web UI", first_view, counting(b'"m.v', 3 * SERIES)),
]
# These change the configuration, and come last.
OF_ENTRIES = [
    Operation("the retained values at a new broker", publish("covey/#", b"/m.v", ""), counting(b"/m.v", SERIES), repeats=1),
    Operation("the announcements to Home Assistant",
              publish("homeassistant/#", b"/sensor/", '[[upload]]\nname = "home"\nsink = "homeassistant"\n'),
              lambda site, answer: answer.count(b"/sensor/") < 2 * SERIES * site.devices, repeats=1),
    Operation("a reload that adds two entries for each logger", reload_entries, counting(b"meter-", 2), repeats=1),
    Operation("a reload of these entries", reload_entries, counting(b"meter-", 2), repeats=1),
    Operation("`check` of these entries", lambda site: site.run("check", "--config", str(site.gateway.configuration)), is_any),
    Operation("a start with these entries", restart, counting(b",m.v", SERIES), repeats=1),
]


def measure(program: str, shape: Shape, operations: list[Operation]) -> tuple[dict[str, Cost], dict[str, dict[str, float]]]:
    """Returns the least cost of each operation, and the milliseconds of the databases."""
    costs: dict[str, Cost] = {}
    with tempfile.TemporaryDirectory(prefix="covey-growth-", dir="/var/tmp") as folder:
        site = LoggerSite(program, shape, pathlib.Path(folder))
        for operation in operations:
            runs = [site.cost_of(operation.run) for _ in range(operation.repeats)]
            assert operation.is_right(site, runs[0][1]), f"{operation.name} is wrong for {shape}: {runs[0][1][-900:]!r}"
            costs[operation.name] = min(cost for cost, _ in runs)
        site.gateway.stop()
        statements = {WINDOWS: yardsticks.windows(site.start), READINGS: yardsticks.readings(site.end - RAW_HOURS * HOUR)}
        return costs, yardsticks.measure(site.sqlite, statements, pathlib.Path(folder))


def compare(program: str, title: str, shapes: tuple[Shape, Shape], operations: list[Operation]) -> None:
    small, _ = measure(program, shapes[0], operations)
    large, databases = measure(program, shapes[1], operations)
    print(f"| {title}: CPU time, ms | usual | ten times | ratio | gateway's peak, MiB |\n|---|---:|---:|---:|---:|")
    for name in sorted(small, key=lambda name: small[name].milliseconds / large[name].milliseconds):
        one, ten = small[name].milliseconds, large[name].milliseconds
        print(f"| {name} | {one:,.0f} | {ten:,.0f} | {ten / one:.1f} | {large[name].peak_mib:.0f} |")
    print("\n| the larger site, ms | Covey | SQLite | DuckDB | Covey to SQLite |\n|---|---:|---:|---:|---:|")
    for name in sorted(databases.keys() & large.keys()):
        own, sqlite, duck = large[name].milliseconds, databases[name]["SQLite"], databases[name]["DuckDB"]
        print(f"| {name} | {own:,.0f} | {sqlite:,.0f} | {duck:,.0f} | {own / sqlite:.2f} |")
    print(flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--loggers", type=int, default=176, help=f"of the smaller site, each with {SERIES} series")
    parser.add_argument("--only", default="", help="a part of the names of the operations")
    options = parser.parse_args()
    began = time.monotonic()
    sites = {
        "more loggers": ((Shape(options.loggers, 4, HOURS), Shape(10 * options.loggers, 4, HOURS)), OF_SERIES + OF_HISTORY + OF_ENTRIES),
        "more readings": ((Shape(40, 12, 1), Shape(40, 120, 1)), OF_HISTORY),
    }
    for title, (shapes, operations) in sites.items():
        if chosen := [operation for operation in operations if options.only in operation.name]:
            compare(options.program, title, shapes, chosen)
    if options.only in first_messages.TITLE:
        first_messages.compare(options.program)
    print(f"The run took {time.monotonic() - began:.0f} s.")


if __name__ == "__main__":
    main()
