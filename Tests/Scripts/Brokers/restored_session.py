"""A restore states its gap itself, so the session that a new broker lacks is no fault. A later loss is one."""

import shutil

from devices import covey
from gateways import folder, until
from mosquitto import QUEUES, STAMPS, Meters, Mosquitto
from mqtt_client import Client

meters = Meters(Mosquitto(*QUEUES, STAMPS), window="50 ms")
gateway = meters.gateway
configuration = f"{gateway.name}.toml"


def start_without_session():
    """Returns the gateway's conditions once it has stored a new message."""
    Client(meters.broker, f"covey-{gateway.name}").close()
    meters.send([1] * 5)
    subscriptions = meters.broker.log.read_text().count("meters/+")
    gateway.start()
    until("it has subscribed", lambda: meters.broker.log.read_text().count("meters/+") > subscriptions)
    stored = gateway.get("/v1/status")["ledger"]["stored"]
    meters.send([1])
    until("it has stored a new message", lambda: gateway.get("/v1/status")["ledger"]["stored"] > stored)
    return [condition["code"] for condition in gateway.get("/v1/status")["conditions"]]


meters.send([1] * 3)
meters.expect_each_once()
code, output = covey("backup", "backup", "--config", configuration)
assert code == 0, output
gateway.stop()
shutil.rmtree(folder / gateway.name)
(folder / configuration).unlink()
code, output = covey("restore", "--from", "backup", "--alone", "--output", configuration)
assert code == 0 and "readings from after the backup are missing" in output, output
assert "messages-lost" not in start_without_session()
gateway.stop()
assert "messages-lost" in start_without_session()
print("passed")
