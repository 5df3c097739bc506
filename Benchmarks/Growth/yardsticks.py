"""The same queries in SQLite and DuckDB. Each reads a file and writes CSV, on one thread."""

import csv
import math
import pathlib
import sqlite3
import time
from collections.abc import Callable, Iterable
from typing import Any

import duckdb  # type: ignore

Row = tuple[Any, ...]


def make_sqlite(path: pathlib.Path, rows: Iterable[Row]) -> sqlite3.Connection:
    """The table is clustered by series and time."""
    database = sqlite3.connect(path)
    database.execute("CREATE TABLE r (device TEXT, metric TEXT, t INTEGER, value REAL, PRIMARY KEY (device, metric, t)) WITHOUT ROWID")
    database.executemany("INSERT INTO r VALUES (?, ?, ?, ?)", rows)
    database.commit()
    return database


def windows(since: int) -> str:
    return f"""SELECT t - t % 3600000 AS hour, device, metric, avg(value), min(value), max(value), count(*)
        FROM r WHERE t >= {since} GROUP BY hour, device, metric ORDER BY hour, device, metric"""


def readings(since: int) -> str:
    return f"SELECT t, device, metric, value FROM r WHERE t >= {since} ORDER BY t"


def agree(found: list[Row], expected: Iterable[Row]) -> bool:
    return all(one[:3] == other[:3] and all(math.isclose(a, b, abs_tol=1e-9) for a, b in zip(one[3:], other[3:], strict=True))
               for one, other in zip(found, expected, strict=True))


def milliseconds(run: Callable[[str], object], statement: str) -> float:
    """The least CPU time of three runs."""
    times = []
    for _ in range(3):
        began = time.process_time()
        run(statement)
        times.append((time.process_time() - began) * 1000)
    return min(times)


def measure(sqlite: sqlite3.Connection, statements: dict[str, str], folder: pathlib.Path) -> dict[str, dict[str, float]]:
    target = folder / "answer.csv"

    def with_sqlite(statement: str) -> None:
        with target.open("w", newline="") as file:
            csv.writer(file).writerows(sqlite.execute(statement))

    with_sqlite("SELECT * FROM r")
    with duckdb.connect(folder / "peer.duckdb", config={"threads": 1}) as duck:
        duck.execute(f"CREATE TABLE r AS FROM read_csv('{target}', header = false, names = ['device', 'metric', 't', 'value'])")
        duck.execute("CHECKPOINT")
        programs: dict[str, Callable[[str], object]] = {
            "SQLite": with_sqlite, "DuckDB": lambda statement: duck.execute(f"COPY ({statement}) TO '{target}'")}
        return {name: {peer: milliseconds(run, statement) for peer, run in programs.items()} for name, statement in statements.items()}
