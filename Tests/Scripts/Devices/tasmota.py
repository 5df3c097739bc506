"""Tasmotas work from their factory settings. A probe that takes the name of a failed one is not believed, also after a restart."""

from devices import readings
from gateways import until
from new_site import Greenhouse, example, wait_periods
from products import Tasmota

site = Greenhouse(Tasmota, ["tasmota_A1B2C3", "tasmota_D4E5F6", "tasmota_0A0B0C"], example("Relays", '"heater"', '"tasmota"'))
gateway, probe = site.gateway, site.probe(site.first)
site.run_until_failure()

site.fail_probe("renumbered")
with site.first.lock:
    gateway.restart()
    until("the fault is back without a further message", lambda: "probes-renumbered" in gateway.codes())
wait_periods(site.first, 4)
assert max(each["value"] for each in readings(gateway, probe)) < 45 and not site.heater.is_on

site.first.has_failed = False
site.first.reboot()
site.wait_for_repair()

site.first.fail()
until("the probes are renumbered again", lambda: "probes-renumbered" in gateway.codes())
gateway.reload()
gateway.wait_for(probe, 45, "°C")
until("the new probe is notified", lambda: any("continues the series" in text for text in gateway.texts("active")))
assert not {"probes-renumbered", "senders-mixed"} & set(gateway.codes())
print("passed")
