"""Loggers' batches that overlap in time: long answers are whole in each format, and one alarm fills the windows of all its sensors."""

import csv
import io
import json

from gateways import folder, now, until
from greenhouse import HOUR, Board
from launcher import local_connection

LOGGERS, COUNT = 30, 2500
START = int(now()) - 4 * HOUR
# A line of it would pass for a note, if a row of CSV could have several lines.
TEXT = 'a,"b"\n{"note":"c"}\n\n=d'
board = Board("north", "")
for logger in range(LOGGERS):
    board.store(f"d{logger}", [("t", "Cel", logger + number / 8, START + 5 * number) for number in range(COUNT)])
board.store("door", [("text", "", TEXT, START), ("open", "", True, START)])


def table(*options):
    result = board.covey("query", "--format", "csv", *options)
    assert result.returncode == 0 and not result.stderr, result.stderr
    return list(csv.DictReader(io.StringIO(result.stdout)))


readings = board.lines("/v1/query?glob=d*/t")
expected = [((START + 5 * number) * 1000, f"d{logger}", logger + number / 8) for number in range(COUNT) for logger in range(LOGGERS)]
assert [(row["t"], row["device"], row["value"]) for row in readings] == expected
rows = table()
assert [(int(row["t"]), row["device"], float(row["value"])) for row in rows if row["metric"] == "t"] == expected
assert {row["metric"]: row["value"] for row in rows if row["device"] == "door"} == {"text": TEXT, "open": "true"}
assert all(str(value) == rows[-1][name] for name, value in readings[-1].items() if name in rows[-1]), rows[-1]
assert [row["last"] for row in table("door", "--every", "1h", "--aggregate", "last")] == ["true", TEXT]
assert sum(int(row["count"]) for row in table("d*/t", "--every", "1h")) == LOGGERS * COUNT

# This client stops within a large page, whose memory the query for windows needs.
slow = local_connection(board.socket)
slow.request("GET", "/v1/query?glob=d*/t")
response = slow.getresponse()
begun = [response.readline() for _ in range(10_000)]
assert sum(row["count"] for row in board.lines("/v1/query?glob=d*/t&every=1s&aggregate=count,first")) == LOGGERS * COUNT
assert [json.loads(line) for line in begun + response.readlines() if line.strip()] == readings

# Only the stored readings bring a window above the limit.
with (folder / "north.toml").open("a") as file:
    for aggregate in ("mean", "average"):
        file.write(f'\n[[alarm]]\nname = "{aggregate}"\nseries = "d*/t"\nwindow = "3 h"\naggregate = "{aggregate}"\nabove = 100\n')
board.stop()
board.start()


def are_all_active():
    for logger in range(LOGGERS):
        board.store(f"d{logger}", [("t", "Cel", 0, 0)])
    return len(board.get("/v1/alarms")["alarms"]) == 2 * LOGGERS


until("each logger has both alarms", are_all_active)
print("passed")
