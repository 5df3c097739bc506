"""Each key of an upload's identity is edited while the receiver and a board are away. What waited arrives, and nothing under two keys."""

import json

from gateways import Broker, free_port, now, program, until, wait_until_settled
from receivers import FIRST_PROGRAM, EditedBoard, Receiver, expect

receiver, broker, ports = Receiver(), Broker(), [free_port(), free_port()]
receiver.is_away = True
broker.client.subscribe("batches", 1)
WINDOWS = dict(every="4 s", aggregates=["count"])
# By the name of each upload: its keys, and those that the edit changes.
CASES = {
    "aggregates": (WINDOWS, dict(aggregates=["max"])),
    "every": (WINDOWS, dict(every="8 s")),
    "no-every": (dict(every="2 s", aggregates=["count"]), dict(every=None, aggregates=None)),
    "new-every": ({}, WINDOWS),
    "sink": (WINDOWS, dict(sink="mqtt", url=None, topic="batches")),
}
for kind, keys in [("readings", {}), ("windows", WINDOWS)]:
    CASES |= {
        f"name-{kind}": (keys, dict(name=f"other-{kind}")),
        f"url-{kind}": (keys | dict(url=receiver.url(f"former-{kind}")), dict(url=receiver.url(f"url-{kind}"))),
        f"only-{kind}": (keys | dict(only=["old-*"]), dict(only=["new-*"])),
        f"name-and-only-{kind}": (keys, dict(name=f"narrow-{kind}", only=["new-*"])),
        f"except-{kind}": (keys, {"except": ["*-air"]}),
        f"since-{kind}": (keys, dict(since="2020-01-01")),
    }
BEFORE = {name: dict(name=name, sink="http", url=receiver.url(name)) | keys for name, (keys, _) in CASES.items()}
AFTER = [BEFORE[name] | changes for name, (_, changes) in CASES.items()]
START = int(now()) // 8 * 8 - 32


def end(length):
    """That of the window which was open at the edit."""
    return (EDITED // length + 1) * length


def arrived(name, metric):
    batches = [json.loads(text) for topic, text in broker.messages if topic == "batches"]
    receiver.paths["sink"] = {(batch["log"], each["offset"]): each for batch in batches for each in batch["readings"]}
    return receiver.newest(name, "old-air", metric)


north, south = boards = [
    EditedBoard(name, [], f"""
        site.name = "farm"
        cluster = {{ listen = "127.0.0.1:{port}", seeds = ["127.0.0.1:{ports[0]}"] }}
        broker = [{{ name = "cloud", url = "mqtt://127.0.0.1:{broker.port}", publish = false }}]
        """, device="old-{device}")
    for name, port in zip(["north", "south"], ports, strict=True)
]
wait_until_settled(boards)
for board in boards:
    board.reload(BEFORE.values(), device="old-{device}")
north.store("air", [("t", "°C", second, START + second) for second in range(0, 16, 2)])
for metric in ["t@2s.count", "t@4s.count"]:
    north.wait_for_window("old-air", metric, START + 12)

# Only south has these readings when it goes away.
north.stop()
if program != FIRST_PROGRAM:
    south.stop()
    south.start()
south.store("air", [("t", "°C", second, START + second) for second in (1, 9)])
south.stop()
north.start()
north.store("air", [("t", "°C", 30, 0)])
EDITED = int(now())
north.reload(AFTER, device="new-{device}")
receiver.is_away = False
expect("the waiting windows arrive", lambda: arrived("aggregates", "t@4s.count"), {(START + second) * 1000: 2 for second in range(0, 16, 4)})

south.configure(AFTER, device="new-{device}")
south.start()
readings = until("north has all", lambda: len(found := [each for each in north.lines("/v1/query?glob=old-air") if "t" in each]) == 11 and found)
until("the windows of the edit have ended", lambda: now() > end(8))
for name, keys in BEFORE.items():
    if every := keys.get("every", "").replace(" ", ""):
        metric, wanted = f"t@{every}.count", north.windows("old-air", every, "count", end(int(every[:-1])))
    else:
        metric, wanted = "t", {each["t"]: each["value"] for each in readings}
    expect(name, lambda name=name, metric=metric: arrived(name, metric), wanted)
    found = receiver.readings(name, "old-air", metric)
    assert len({(each["t"], each["value"]) for each in found}) == len(found), f"{name} has doubled some: {found}"
    assert {each.get("site") for each in found} == {"farm"}, f"{name} has lost the site's name: {found}"
expect("the new aggregate", lambda: arrived("aggregates", "t@4s.max"), north.windows("old-air", "4s", "max", end(4)))
expect("the new length", lambda: arrived("every", "t@8s.count"), north.windows("old-air", "8s", "count", end(8)))

for device in ["air", "soil"]:
    north.store(device, [("t", "°C", 1, 0)])
until("the new selection holds", lambda: receiver.readings("except-readings", "new-soil", "t") and receiver.readings("only-readings", "new-air", "t"))
assert not receiver.readings("except-readings", "new-air", "t")
print("passed")
