"""A small farm for the page's tests and screenshots: a heated greenhouse, a pump with a float, a cold room with a door, and two meters."""

import datetime
import json
import math
import urllib.parse

from gateways import fix_date, now, until
from greenhouse import DAY, HOUR, TODAY, Board, Relays, wave

MINUTE = 60
MIDNIGHT = datetime.datetime.fromtimestamp(TODAY).replace(hour=0, minute=0).timestamp()
LONG_NAME = "shellypro3em-a8032ab12345"
RULES = """
    [[control]]
    name = "heating"
    device = "heater"
    series = "air/temperature"
    on_below = 16
    off_above = 18
    adjust_range = [10, 22]
    max_age = "2 h"
    [[control]]
    name = "filling"
    device = "pump"
    series = "float/contact"
    on_below = 0.5
    off_above = 0.5
    [[alarm]]
    name = "frost"
    series = "yard/temperature"
    below = 2
    [[alarm]]
    name = "door"
    series = "door/contact"
    below = 1
    [[alarm]]
    name = "too-warm"
    series = "cold-room/temperature"
    above = 7
    [[device]]
    id = "bridge"
    driver = "mqtt"
    topic = "zigbee2mqtt/bridge/state"
    decoder = "zigbee2mqtt"
    """
NAMES = {
    "air": ("Tomato house", "Greenhouse"), "heater": ("Heater", "Greenhouse"), "yard": ("Outside", "Greenhouse"),
    "float": ("Tank float", "Pump house"), "pump": ("Well pump", "Pump house"), "mains": ("Main meter", "Pump house"),
    "door": ("Cold room door", "Cold room"), "cold-room": ("Cold room", "Cold room"),
}


class Farm:
    """The heater has run for `heated` seconds in the last day, and the door was open for 30 minutes yesterday."""

    def __init__(self) -> None:
        fix_date(TODAY)
        self.relays = Relays()
        broker = f'[[broker]]\nname = "local"\nurl = "mqtt://127.0.0.1:{self.relays.port}"\n'
        self.store_history(Board("farm", broker))
        for relay in "heater", "pump":
            broker += f'[[device]]\nid = "{relay}"\ndriver = "mqtt"\ntopic = "tele/{relay}/SENSOR"\ndecoder = "tasmota"\ncommands = "tasmota"\n'
        self.board = board = Board("farm", broker + RULES)
        for device, (name, place) in NAMES.items():
            board.put("/v1/page/" + urllib.parse.quote("device/" + device, safe=""), json.dumps({"name": name, "group": place}))
        for device, value in {"air": 15.9, "cold-room": 3.6, "yard": 7.6}.items():
            board.store(device, [("temperature", "°C", value, 0)])
        for device in "door", "float":
            board.store(device, [("contact", "", True, 0)])
        self.relays.client.publish("zigbee2mqtt/bridge/state", '{"state": "online"}', retain=True)
        until("the relays follow", lambda: [relay["reported"] for relay in board.get("/v1/relays")["relays"]] == ["on", "off"])

    def store_history(self, board: Board) -> None:
        """The gateway has no relays yet, so that their past states can be stored like any other readings."""
        times = range(int(TODAY - 2 * DAY), int(now()), 5 * MINUTE)
        air, is_heating, temperatures, runs, self.heated = 17.0, False, [], [("switched", "", False, times[0])], 0
        for t in times:
            if air > 18 if is_heating else air < 16:
                is_heating = not is_heating
                runs.append(("switched", "", is_heating, t))
            temperatures.append(("temperature", "°C", round(air, 1), t))
            outside = 12.5 + 9 * math.sin((t - MIDNIGHT - 8 * HOUR) / DAY * 2 * math.pi)
            air += 0.016 * (outside - air) + 0.42 * is_heating
            self.heated += times.step * (is_heating and t >= TODAY - DAY)
        board.store("air", temperatures + [("humidity", "%", wave(72, -9, 6, 1, 0)(t), t) for t in times])
        board.store("heater", runs)
        fills = [(t + length, length > 0) for t in range(times[0] + HOUR, times[-1] - HOUR, 7 * HOUR) for length in (0, 40 * MINUTE)]
        board.store("float", [("contact", "", is_full, t) for t, is_full in fills])
        board.store("pump", [("switched", "", not is_full, t) for t, is_full in fills])
        opened = MIDNIGHT - 10 * HOUR
        board.store("door", [("contact", "", t != opened, t) for t in (times[0], opened, opened + 30 * MINUTE)])
        cold = wave(3.6, 0.2, 0.6, 6)
        board.store("cold-room", [("temperature", "°C", round(cold(t) + 2.5 * math.exp(-abs(t - opened - 1800) / 1500), 1), t) for t in times])
        board.store("yard", [("temperature", "°C", wave(7, 3, 1, 3)(t), t) for t in times])
        # Both meters use 2.4 kWh in the first tariff today. That of the second has rested for three days at `mains`, and is 12 kWh at the other.
        hours = [MIDNIGHT + hour * HOUR for hour in range(-5 * 24, 10)]
        for meter in "mains", LONG_NAME:
            board.store(meter, [("energy_t1", "kWh", round(8037 + 0.3 * min(8, (t - MIDNIGHT) / HOUR), 1), t) for t in hours])
            second = [t for t in hours if meter != "mains" or t < MIDNIGHT - 3 * DAY]
            board.store(meter, [("energy_t2", "kWh", 5000 + 1.5 * min(8, (t - MIDNIGHT) / HOUR), t) for t in second])
        board.stop()
