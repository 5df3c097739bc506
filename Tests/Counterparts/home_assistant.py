"""Home Assistant with only its MQTT integration. Prints each change of an entity.

    home_assistant.py BROKER-PORT FOLDER
"""

import asyncio
import importlib
import sys
import tempfile

from homeassistant import bootstrap, config_entries, core, loader


async def main(port, folder):
    folder = tempfile.mkdtemp(dir=folder)
    open(folder + "/configuration.yaml", "w").close()
    hass = core.HomeAssistant(folder)
    hass.config.skip_pip = True
    loader.async_setup(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await bootstrap.async_load_base_functionality(hass)
    # The web server is not needed, nor are the cameras and images that use it.
    mqtt = importlib.import_module("homeassistant.components.mqtt")
    mqtt.PLATFORMS[:] = [name for name in mqtt.PLATFORMS if name not in ("camera", "image")]
    hass.config.components.update({"http", "file_upload"})

    @core.callback
    def show(event):
        if state := event.data["new_state"]:
            more = [state.attributes.get(name, "-") for name in ("unit_of_measurement", "device_class", "state_class")]
            print(state.entity_id, "=", state.state, *more, flush=True)

    hass.bus.async_listen("state_changed", show)
    await hass.async_start()
    broker = {"broker": "127.0.0.1", "port": int(port)}
    await hass.config_entries.async_add(
        config_entries.ConfigEntry(version=1, minor_version=1, domain="mqtt", title="site", data=broker, source="user")
    )
    await asyncio.Event().wait()


asyncio.run(main(*sys.argv[1:]))
