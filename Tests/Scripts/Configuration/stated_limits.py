"""`covey doctor` and the status name what would be lost unnoticed, before it happens."""

import json

from devices import covey
from gateways import Gateway, free_port, until, wait_until_settled
from mosquitto import QUEUES, STAMPS, Meters, Mosquitto


def findings(gateway):
    return [f"{found['result']} {found['text']}" for found in json.loads(covey("doctor", f"{gateway.name}.toml", "--json")[1])]


def has_finding(gateway, beginning):
    return any(finding.startswith(beginning) for finding in findings(gateway))


UPLOAD = '[[upload]]\nname = "batches"\nsink = "mqtt"\ntopic = "batches"\n'
for settings, state in ([], "absent"), ([STAMPS], "used"):
    meters = Meters(Mosquitto(*QUEUES, *settings), window="50 ms", broker_keys=UPLOAD)
    meters.send([1])
    gateway = meters.gateway
    until(f"stamps are {state}", lambda gateway=gateway, state=state: gateway.get("/v1/status")["brokers"][0]["stamps"]["state"] == state)
    assert has_finding(gateway, "warning it has no stamps") == (state == "absent"), findings(gateway)
    assert has_finding(gateway, "ok mind that mosquitto queues only 1,000 batches"), findings(gateway)
    gateway.kill()

seed = free_port()
gateways = []


def add_gateway(name):
    """Returns whether the first gateway warns about its bucket then."""
    cluster = f'[cluster]\nlisten = "127.0.0.1:{free_port() if gateways else seed}"\nseeds = ["127.0.0.1:{seed}"]\n'
    gateways.append(Gateway(name, f'{cluster}[[state]]\nname = "locks"\nmodel = "linearizable"\nvoters = ["north"]\n'))
    wait_until_settled(gateways)
    return has_single_voter()


def has_single_voter():
    return any(condition["code"] == "bucket-single-voter" for condition in gateways[0].get("/v1/status")["conditions"])


assert [add_gateway(name) for name in ["north", "south", "east"]] == [False, False, True]
for voter in "south", "east":
    code, output = covey("state", "voters", "locks", "add", voter, "--socket", gateways[0].socket)
    assert code == 0, output
assert not has_single_voter()
print("passed")
