"""A running Home Assistant finds a gateway's sensors, relays and limits, and changes them. `make test-statistics` runs it."""

import asyncio
import json
import logging

from gateways import folder, until
from greenhouse import Board, Relays
from homeassistant import bootstrap, config_entries, core, loader
from homeassistant.helpers import device_registry, entity_registry
from homeassistant.setup import async_setup_component

relays = Relays()
devices = "".join(
    f'[[device]]\nid = "{name}"\ndriver = "mqtt"\ntopic = "tele/{name}/SENSOR"\ndecoder = "tasmota"\ncommands = "tasmota"\n'
    for name in ("heater", "lamp"))
board = Board("north", f"""
    [[broker]]
    name = "local"
    url = "mqtt://127.0.0.1:{relays.port}"
    {devices}
    [[control]]
    name = "heating"
    device = "heater"
    series = "air/temperature"
    on_below = 16
    off_above = 18
    adjust_range = [10, 22]
    [[alarm]]
    name = "frost"
    series = "air/temperature"
    below = 2
    [[upload]]
    name = "home"
    sink = "homeassistant"
    broker = "local"
    """)
board.store("air", [("temperature", "°C", 19, 0), ("battery", "%", 80, 0)])
board.put("/v1/page/device%2Fair", json.dumps({"name": "Tomato house"}))
relays.client.publish("stat/lamp/POWER", "OFF")
complaints = []


class Complaints(logging.Handler):
    def emit(self, record):
        if "mqtt" in record.name:
            complaints.append(record.getMessage())


async def wait(what, condition):
    return await asyncio.to_thread(until, what, condition)


async def start():
    hass = core.HomeAssistant(str(folder / "home"))
    (folder / "home").mkdir()
    (folder / "home/configuration.yaml").touch()
    hass.config.skip_pip = True
    loader.async_setup(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await loader.async_get_custom_components(hass)
    await bootstrap.async_load_base_functionality(hass)
    # Only its dialogs need a web server.
    hass.config.components.update(["http", "file_upload", "websocket_api"])
    assert await async_setup_component(hass, "homeassistant", {})
    await hass.async_start()
    await hass.config_entries.async_add(config_entries.ConfigEntry(
        domain="mqtt", title="local", data={"broker": "127.0.0.1", "port": relays.port, "protocol": "5"}, options={}, source="user", version=2,
        minor_version=1, unique_id=None, discovery_keys={}, subentries_data=[]))
    return hass


async def main():
    logging.getLogger().addHandler(Complaints(logging.WARNING))
    logging.getLogger().addHandler(logging.lastResort)
    hass = await start()

    def has(entity, state):
        return wait(f"{entity} is {state}", lambda: hass.states.is_state(entity, state))

    async def call(entity, service, **data):
        await hass.services.async_call(entity.split(".")[0], service, {"entity_id": entity, **data}, blocking=True)

    await has("switch.lamp_relay", "off")
    for state in "on", "off":
        await call("switch.lamp_relay", "turn_" + state)
        await has("switch.lamp_relay", state)
        assert relays.state("lamp") == state.upper()

    assert board.covey("override", "lamp", "on", "--for", "1h").returncode == 0
    await has("select.lamp_mode", "on")
    await call("select.lamp_mode", "select_option", option="auto")
    await has("switch.lamp_relay", "off")

    await has("select.heater_mode", "auto")
    for mode, state in ("on", "ON"), ("auto", "OFF"):
        await call("select.heater_mode", "select_option", option=mode)
        await has("select.heater_mode", mode)
        await wait(f"the heater is {state}", lambda state=state: relays.state("heater") == state)

    for key, value in ("off_above", 21), ("on_below", 19.5):
        await call(f"number.heater_heating_{key}", "set_value", value=value)
        await has(f"number.heater_heating_{key}", str(value))
    await wait("the heater follows its new limit", lambda: relays.state("heater") == "ON")
    assert len(hass.states.async_entity_ids("number")) == 2, "the alarm has no adjust_range"

    air = next(device for device in device_registry.async_get(hass).devices if device.name == "Tomato house")
    entities = entity_registry.async_entries_for_device(entity_registry.async_get(hass), air.id)
    assert {each.original_device_class: each.entity_category for each in entities} == {"temperature": None, "battery": "diagnostic"}, entities
    assert not complaints, complaints
    await hass.async_stop()
    print("passed")


asyncio.run(main())
