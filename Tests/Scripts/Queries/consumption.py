"""Small rings wrap three times, and one board is replaced. Each gateway still knows the consumption of each day."""

import base64
import random
import signal

from gateways import fix_date, folder, free_port, now, until, wait_until_settled
from greenhouse import DAY, TODAY, Board

DAYS, RING_BYTES = 24, 32 << 20
fix_date(TODAY)
START = (int(now()) // DAY - DAYS) * DAY
chance = random.Random(63)
ports = [free_port() for _ in range(4)]


def new_board(name, port):
    seeds = ", ".join(f'"127.0.0.1:{seed}"' for seed in ports[:2])
    return Board(name, f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = [{seeds}]\n[site]\nname = "farm"\n', ring_size="32 MiB")


class Meter:
    """It is read every ten minutes. It has false zeros and spikes, and is reset once."""

    def __init__(self):
        self.total = 48_000
        self.days = []

    def next_day(self):
        day, readings, litres = len(self.days), [], 0
        for step in range(144):
            amount = chance.randrange(5, 40) if day or step else 0
            self.total = amount + (0 if (day, step) == (9, 70) else self.total)
            litres += amount
            shown = {30: 0, 31: 0, 100: 65_535_000}.get(step, self.total) if day % 3 == 1 else self.total
            readings.append(("water", "L", shown, START + day * DAY + step * 600 + 1))
        self.days.append(litres)
        return readings


def consumption(board):
    times = f"since={START * 1000}&until={(START + DAYS * DAY) * 1000}"
    rows = board.lines(f"/v1/query?glob=meter&every=1d&time_zone=UTC&aggregate=increase&{times}")
    assert not any(row.get("approximate") for row in rows), rows
    return [row["increase"] for row in rows if "note" not in row]


def fill(board, day):
    """Stores a seventh of a ring that cannot be compressed."""
    texts = [base64.b64encode(chance.randbytes(192)).decode() for _ in range(RING_BYTES // 7 // 192)]
    readings = [("frame", "", text, START + day * DAY + second) for second, text in enumerate(texts)]
    for first in range(0, len(readings), 800):
        board.store("camera", readings[first : first + 800])


def knows_alone(board):
    """While its peers answer, it may use their readings."""
    peers = [other.process for other in boards if other is not board]
    for peer in peers:
        peer.send_signal(signal.SIGSTOP)
    days = consumption(board)
    for peer in peers:
        peer.send_signal(signal.SIGCONT)
    return days[: len(meter.days)] == meter.days or wait_until_settled(boards)


boards = [new_board(name, port) for name, port in zip(["north", "south", "shed"], ports[:3], strict=True)]
wait_until_settled(boards)
meter = Meter()
for day in range(DAYS):
    if day == 16:
        # Full rings copy only a part of this flood, so shed's days may reach its peers only with its statistics.
        until("north has shed's days", lambda: knows_alone(boards[0]))
        boards.pop().kill()
        until("shed is forgotten", lambda: boards[0].covey("forget", "shed").returncode == 0)
        boards.append(new_board("barn", ports[3]))
        wait_until_settled(boards)
    boards[day % 3].store("meter", meter.next_day())
    fill(boards[day % 3], day)

for board in boards:
    until(f"{board.name} knows each day", lambda board=board: consumption(board) == meter.days)
    assert board.get("/v1/ring")["statistics"]["missed"] == 0
    oldest = board.lines("/v1/query?glob=meter&limit=1&since=0")[0]["t"] / 1000
    assert oldest >= START + DAYS * 2 // 3 * DAY, f"the rings have readings of day {(oldest - START) // DAY}"
    assert (folder / board.name / "statistics.db").exists()

until("barn needs no peer", lambda: knows_alone(boards[2]))
for board in boards:
    board.kill()
boards[2].start()
until("barn has the days on its card", lambda: consumption(boards[2]) == meter.days)
print("passed")
