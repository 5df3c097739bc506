"""Devices behind zigbee2mqtt work from its factory settings. A sensor that falls silent stops the heater."""

from new_site import Greenhouse, example
from products import Zigbee

NAMES = [f"0x00158d00012345a{digit}" for digit in range(4)]
# The guide gives these changes in words.
relay = example("Relays", '"heater"', '"tasmota"').replace('"tasmota"', '"zigbee2mqtt"')
relay = relay.replace('"tele/heater/SENSOR"', f'"zigbee2mqtt/{NAMES[3]}"')
site = Greenhouse(Zigbee, NAMES, relay, heater=NAMES[3], max_age="15 s")
site.run_until_failure()

site.fail_probe()
site.first.has_failed = False
site.wait_for_repair()
print("passed")
