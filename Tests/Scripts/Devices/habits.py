"""Habits of real devices that once gave wrong values: lists that change, endpoints, prefixes, units in texts, and fields that nobody reads."""

import datetime
import json

import sources
from devices import device, expect, latest, readings
from gateways import Broker, Gateway, until

OFTEN = 'interval = "100 ms"'
FROST = 'registers.air = { address = 0, scale = 0.1, unit = "°C"'
broker, soil = Broker(), []


def polled(name, *answers, keys=(), path=""):
    url = sources.pages([json.dumps(answer).encode() for answer in answers])
    return device(name, "url", f'url = "{url}{path}"', OFTEN, *keys)


def probes(*channels):
    # A name with an escape names no series.
    elements = [{"channel": str(channel), "name": f"Süd {channel}", "humidity": f"{value}%"} for channel, value in channels]
    return json.dumps({"soil": elements}).encode()


def values(series):
    return [found["value"] for found in readings(gateway, series)]


def publish(topic, *payloads):
    for payload in payloads:
        broker.client.publish(topic, payload if isinstance(payload, str | bytes) else json.dumps(payload), qos=1)


def conditions(code):
    return [found["text"] for found in gateway.get("/v1/status")["conditions"] if found["code"] == code]


def zigbee(endpoint, **members):
    return {"ZbReceived": {"0x1A2B": {"Device": "0x1A2B", **members, "Endpoint": endpoint}}}


IDS = {"probes": [{"id": 1, "t": 11}, {"id": 2, "t": 22}]}
inverter = dict(enumerate([0x5375, 0x6E53, 101, 50, 40, 40, 0x8000, 0x8000, 0xFFFF, 2300, *[0xFFFF] * 6, 3600], start=4096))
meter = sources.telegram(b"0-0:1.0.0(260701120000W)", b"1-0:1.8.0(000250.500*kWh)", b"0-0:96.13.0(" + b"\xff" * 16 + b")")
gateway = Gateway("north", broker.toml + "".join([
    device("soil", "url", f'url = "{sources.pages(soil)}"', OFTEN),
    polled("numbered", IDS, keys=['paths = { one = "probes.1.t" }']),
    polled("selected", IDS, keys=['paths = { one = "probes.id=1.t", two = "probes.id=2.t", first = "probes.#0.t" }']),
    polled("texts", {"abs": "29.50 inHg", "rate": "1.2 mm/Hr", "rain": "0.10 in", "icon": "10d", "serial": "1234", "card": "0012345678"}),
    polled("beside", {"AC": {"v": 310, "u": "W"}, "PAC": {"Unit": "W", "Values": {"1": 5}}, "in": [{"temp": "21.5", "unit": "C", "n": 2}]}),
    device("meter", "lines", f'host = "{sources.lines(meter)}"', 'decoder = "dsmr"', 'time_zone = "Europe/Stockholm"'),
    device("inverter", "modbus", f'host = "{sources.registers(inverter)}"', OFTEN, 'template = "sunspec"', "base_address = 4096"),
    device("frost", "modbus", f'host = "{sources.registers({0: 0xFFCE})}"', OFTEN, FROST + ', type = "u16" }'),
    device("cold", "modbus", f'host = "{sources.registers({0: 0xFFCE})}"', OFTEN, FROST + ' }'),
    device("bridge", "mqtt", 'topic = "tele/bridge/SENSOR"', 'decoder = "tasmota"'),
    device("blind", "mqtt", 'topic = "shellies/office/#"', 'decoder = "shelly"'),
    device("node", "mqtt", 'topic = "spBv1.0/g/#"', 'decoder = "sparkplug"'),
]))
broker.wait_for_subscriber("tele/bridge/SENSOR", "shellies/office/#", "spBv1.0/g/#")

# A probe keeps its series when another leaves the list, also after a restart. So does an endpoint.
soil += [probes((1, 20), (2, 60)), probes((2, 61))]
publish("tele/bridge/SENSOR", zigbee(1, Power=1), zigbee(2, Power=0), zigbee(1, Dimmer=10))
publish("tele/bridge/SENSOR", {"DS18B20": {"Temperature": 84.9}, "t": "12", "TempUnit": "C"})
expect(gateway, {"bridge/t": 12})
expect(gateway, {"soil/soil.1.humidity": (61, "%"), "bridge/ZbReceived.0x1A2B.Power": 1, "bridge/ZbReceived.0x1A2B.Power2": 0})

expect(gateway, {"numbered/one": 22, "selected/one": 11, "selected/two": 22, "selected/first": 11})
[text] = until("the path is questioned", lambda: conditions("path-ambiguous"))
assert "probes.1.t reads probes.id=2.t, but may mean probes.id=1.t" in text and "probes.#1.t" in text, text

expect(gateway, {"texts/abs": (29.5, "inHg"), "texts/rate": (1.2, "mm/h"), "texts/rain": (0.1, "in"), "texts/icon": "10d"})
expect(gateway, {"texts/serial": "1234", "texts/card": "0012345678"})
expect(gateway, {"beside/AC.v": (310, "W"), "beside/PAC.Values.1": (5, "W"), "beside/in.0.temp": (21.5, "°C"), "beside/in.0.n": 2})
assert sum(name.startswith("beside/") for name in latest(gateway)) == 4

expect(gateway, {"meter/energy_import": (250.5, "kWh")})
[found] = readings(gateway, "meter")
assert found["device_t"] == datetime.datetime(2026, 7, 1, 11, tzinfo=datetime.UTC).timestamp() * 1000, found

expect(gateway, {"inverter/current_l1": (4, "A"), "inverter/voltage_l1_l2": (230, "V"), "inverter/power": (3600, "W")})
assert "inverter/current_l2" not in latest(gateway)
inverter[4096 + 16] = 0x8000
until("the power has ended", lambda: any(found["metric"] == "power" and found.get("ended_t") for found in gateway.get("/v1/latest")))

until("the frost is refused", lambda: any('6548.6 °C is not a possible temperature' in text for text in conditions("device-unreadable")))
assert not values("frost")
expect(gateway, {"cold/air": (-5, "°C")})

publish("shellies/office/blind/left/roller/0", "open", "stop", "close")
until("the roller has stopped", lambda: len(values("blind")) == 3)
assert values("blind") == ["open", "stop", "close"]

publish("spBv1.0/g/NBIRTH/n", bytes.fromhex("120b0a05626453657120085800120e0a0176200a69000000000000f83f1800"))
publish("spBv1.0/g/NDEATH/n", bytes.fromhex("0880cc8584ab34"))
expect(gateway, {"node/online": False})

gateway.stop()
gateway.start()
soil += [probes((2, 62)), probes((3, 90), (1, 21))]
publish("tele/bridge/SENSOR", zigbee(2, Power=1, Dimmer=20), zigbee(1, Power=0))
publish("tele/bridge/SENSOR", {"DS18B20": {"Temperature": 85}, "t": "05", "TempUnit": "C"})
expect(gateway, {"bridge/DS18B20.Temperature": (85, "°C"), "bridge/t": 5, "bridge/ZbReceived.0x1A2B.Dimmer2": 20})
expect(gateway, {"soil/soil.0.humidity": (21, "%"), "bridge/ZbReceived.0x1A2B.Power": 0, "bridge/ZbReceived.0x1A2B.Power2": 1})
assert [values(f"soil/soil.{place}.humidity") for place in range(3)] == [[20, 21], [60, 61, 62], [90]]
assert values("bridge/*.Power") == [1, 0]
print("passed")
