"""A queued message has the time of its stamp also with per_listener_settings, with which mosquitto 2.0.11 gives plugins no ticks."""

import time

from devices import readings
from gateways import folder, until
from mosquitto import QUEUES, STAMPS, Meters, Mosquitto

broker = Mosquitto(*QUEUES, STAMPS)
broker.stop()
settings = folder / f"{broker.name}.conf"
settings.write_text("per_listener_settings true\n" + settings.read_text())
broker.start()
meters = Meters(broker)
# Later versions queue with this setting only for a session from their database, which was connected when they saved it.
broker.stop()
meters.gateway.stop()
broker.start()
before = time.time()
meters.send([1])
after = time.time()
until("the message is older than the tolerance between clocks", lambda: time.time() > after + 3)
meters.gateway.start()
meters.expect_each_once()
[reading] = readings(meters.gateway, "meter-*")
assert before - 0.01 <= reading["t"] / 1000 <= after + 0.01, f"its time is {reading['t'] / 1000 - after:.1f} s late"
print("passed")
