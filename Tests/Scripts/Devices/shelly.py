"""Shellies work from their factory settings. A steady probe keeps the heater running, and a failed one stops it."""

from new_site import Greenhouse, example, wait_periods
from products import Shelly

NAMES = [f"shellyplus1pm-a8032ab1234{digit}" for digit in range(4)]
# The guide gives these changes in words.
relay = example("Relays", '"heater"', '"tasmota"').replace('"tasmota"', '"shelly"')
relay = relay.replace("tele/heater/SENSOR", f"{NAMES[3]}/events/rpc")
site = Greenhouse(Shelly, NAMES, relay, heater=NAMES[3], max_age="15 s")
site.run_until_failure()

# These periods are longer than `max_age`.
wait_periods(site.first, 40)
assert site.heater.switchings == [True, False, True]
site.fail_probe()
site.first.has_failed = False
site.wait_for_repair()
print("passed")
