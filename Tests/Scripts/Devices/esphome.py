"""ESPHome nodes work from their factory settings, with their announced units. A further entry with `discover` doubles nothing."""

from gateways import until
from new_site import Greenhouse, example
from products import ESPHome

relay = example("Relays", '"esphome"').replace("fan", "heater") + example("MQTT", '# or "zigbee2mqtt"')
site = Greenhouse(ESPHome, ["shed", "cellar", "attic"], relay)
site.run_until_failure()
series = {f"{node}/{metric}" for node in ("shed", "cellar", "attic", "heater") for metric in ("air", "total", "relay")}
found = {f"{each['device']}/{each['metric']}" for each in site.gateway.get("/v1/latest") if not each["device"].startswith("(")}
assert found - {"heater/status", "heater/switched", "heater/command"} == series, found

site.fail_probe()
until("the value has ended", lambda: site.gateway.latest("shed/air")[0].get("ended_t"))
site.first.has_failed = False
site.wait_for_repair()
print("passed")
