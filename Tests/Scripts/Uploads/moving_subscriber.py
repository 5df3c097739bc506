"""The subscriber of an upload at the virtual IP misses nothing while it is away, hangs, or the address moves."""

import signal

from boards import ADDRESS, Endpoint, Meter, cut_power, new_site
from gateways import until
from subscribers import UPLOAD, Subscriber, upload_of

boards = new_site(2, UPLOAD)
subscriber = Subscriber(ADDRESS, "operator", "-c", "-i", "plant")


def expect_all(event):
    """A power cut may lose the last numbers before any board has stored them."""
    meter.wait_until_read(boards[0])
    stored = boards[0].stored()
    until(f"the subscriber has all numbers after {event}", lambda: stored <= set(subscriber.values()))
    print(f"{event}: it has all {len(stored)} numbers")


def move_address():
    cut_power(boards[0])
    boards.reverse()
    until("the address has moved", boards[0].has_address)


def power_on():
    boards[1].power_on()
    until("the board has its peer", lambda: boards[1].get("/v1/site")["address_holders"] == [boards[0].name])
    until("both read both brokers", lambda: all(each["state"] == "connected" for board in boards for each in board.get("/v1/status")["brokers"]))


with Meter(Endpoint(ADDRESS)) as meter:
    with subscriber:
        expect_all("the start")

    first = meter.acknowledged[-1]
    meter.wait_for(150)
    assert sum(upload_of(board)["pending"] for board in boards) >= 100, "the batches wait in the ring"
    assert any("waiting for the subscriber" in (upload_of(board)["reason"] or "") for board in boards)
    assert all(upload_of(board)["state"] == "ok" and "sink-unavailable" not in board.conditions() for board in boards)
    with subscriber:
        expect_all("an absence")
    assert max(subscriber.values().count(number) for number in range(first, first + 150)) <= 4, "the retries are not queued"

    meter.wait_for(50)
    move_address()
    meter.wait_for(20)
    with subscriber:
        expect_all("an absence with a move")
        power_on()
        # The broker cannot tell it from a subscriber that reads.
        subscriber.process.send_signal(signal.SIGSTOP)
        meter.wait_for(50)
        move_address()
    with subscriber:
        expect_all("a hang with a move")
print("passed")
