"""Corrections that have used up their space leave room for retiring a device."""

import json

from gateways import now, until
from receivers import EditedBoard

COUNT = 1000
START = int(now()) - 2 * COUNT
north = EditedBoard("north", [])
north.store("tank", [("level", "%", 50, START + second) for second in range(COUNT)])


def correct(second):
    period = f"since={(START + second) * 1000}&until={(START + second) * 1000 + 500}"
    return north.request("POST", f"/v1/corrections?series=tank/level&action=leave-out&{period}&reason={'x' * 200}", is_local=True)


until("the readings are stored", lambda: north.get("/v1/status")["ledger"]["stored"] >= COUNT)
refusal = next(answer for answer in map(correct, range(COUNT)) if answer.status != 200)
assert "no space for more corrections" in json.load(refusal)["error"]
for number in range(20):
    north.store(f"spare{number}", [("level", "%", 50, START)])
    result = north.covey("devices", "retire", f"spare{number}")
    assert result.returncode == 0, result.stdout
print("passed")
