"""Compares DSMR with dsmr-parser, and value templates with Jinja2 and the filters of Home Assistant."""

import json
import os

import jinja2
from devices import device, expect, folder, latest, serial_port, state
from dsmr_parser import obis_references, telegram_specifications
from dsmr_parser.parsers import TelegramParser
from gateways import Broker, Gateway, until
from homeassistant.helpers import template as helpers

TEMPLATES = [
    "value_json.a.b if value_json.a is defined and value_json.a.b is defined else 0", "value_json.n / 1000", "value_json.n // 7 % 5",
    "(value_json.n / 2.55) | round(0)", "float(value_json.text) * 0.01 | is_defined", "value_json.text | is_defined | float > 0",
    "(float(value_json.text | float) * 3.6) | round(2)", "((float(value_json.f) * 99) | round(0)) + 1", "value_json.text | int + 1",
    "{0: 'off', 1: 'heat'}[value_json.mode] | default('none of them')", "'low' if value_json.mode == 0 else 'high'", "-value_json.f | abs",
    "value_json.word if value_json.word in ['Eco', 'Auto'] else 'other'", "value_json.word | lower ~ '-' ~ value_json.mode", "2 ** value_json.mode",
    "value_json.list[-1] - value_json.list.0", "value_json.list | max", "value_json.list | length + value_json.n", "value_json.flag | bool",
    "value_json.word.replace('E', 'x').upper()", "value_json.csv.split(',')[1] | trim | float / 4", "value_json.n | bitwise_and(6)",
    "iif(value_json.flag, 'yes it is', 'no it is not')", "value_json.get('n', 0) + 0.5", "value_json.text | multiply(0.1) | round(1, 'floor')",
    "value_json.hex | int(base=16) * 1", "value_json.mode is number and 'word' in value_json and not value_json.flag", "0 < value_json.mode <= 1",
]
SOURCES = ["{{ " + text + " }}" for text in TEMPLATES] + [
    "{% set names = {None: None, 1: 'heating'} %}{{ names[value_json.mode] }}",
    "{% if int(value_json.n, default=0) <= 0 %}0{% elif value_json.n | int > 100 %}100{% else %}{{ value_json.n }}{% endif %}",
    "{% if value_json.f > 0.02 -%} above {% else %} below {%- endif %} {# a remark #}it",
]
STATE = {
    "a": {"b": -3.5}, "n": 1234, "f": 0.37, "text": "42.23", "mode": 1, "word": "Eco", "list": [3, 9, 4], "flag": True, "csv": "a, 7", "hex": "1F",
}
TELEGRAM = """/XYZ5 METER

1-3:0.2.8(50)
0-0:1.0.0(261025023010W)
1-0:1.8.1(001234.567*kWh)
1-0:1.8.2(000765.432*kWh)
1-0:2.8.1(000012.001*kWh)
0-0:96.14.0(0002)
1-0:1.7.0(01.193*kW)
0-0:96.7.21(00004)
1-0:99.97.0(1)(0-0:96.7.19)(250101120000W)(0000000240*s)
1-0:52.32.0(00003)
0-0:96.13.0()
1-0:72.7.0(229.4*V)
1-0:51.7.0(002*A)
1-0:42.7.0(00.250*kW)
0-1:24.1.0(003)
0-1:96.1.0(4142)
0-1:24.2.1(261025023000S)(00987.654*m3)
!""".replace("\n", "\r\n")
OBJECTS = {
    "energy_import_t1": "ELECTRICITY_USED_TARIFF_1", "energy_import_t2": "ELECTRICITY_USED_TARIFF_2", "tariff": "ELECTRICITY_ACTIVE_TARIFF",
    "energy_export_t1": "ELECTRICITY_DELIVERED_TARIFF_1", "power_import": "CURRENT_ELECTRICITY_USAGE", "sags_l2": "VOLTAGE_SAG_L2_COUNT",
    "power_failures": "SHORT_POWER_FAILURE_COUNT", "voltage_l3": "INSTANTANEOUS_VOLTAGE_L3", "current_l2": "INSTANTANEOUS_CURRENT_L2",
    "power_export_l2": "INSTANTANEOUS_ACTIVE_POWER_L2_NEGATIVE", "gas_1": "MBUS_METER_READING",
}

broker, meter = Broker(), serial_port("p1")
for index, source in enumerate(SOURCES):
    announcement = {"name": f"t{index}", "stat_t": "box/state", "val_tpl": source, "dev": {"name": "box"}}
    broker.client.publish(f"homeassistant/sensor/t{index}/config", json.dumps(announcement), qos=1, retain=True).wait_for_publish()
gateway = Gateway("north", broker.toml + "".join([
    device("ha-{device}", "mqtt", 'discover = "home-assistant"'), device("p1", "lines", f'serial = "{folder}/p1"', 'decoder = "dsmr"'),
]))

jinja = jinja2.Environment()
functions = {"float": helpers.forgiving_float, "int": helpers.forgiving_int, "iif": helpers.iif}
jinja.globals.update(functions)
jinja.filters.update(
    float=helpers.forgiving_float_filter, int=helpers.forgiving_int_filter, round=helpers.forgiving_round, multiply=helpers.multiply,
    bool=helpers.forgiving_boolean, is_defined=helpers.fail_when_undefined, bitwise_and=helpers.bitwise_and,
)


def has_all():
    broker.client.publish("box/state", json.dumps(STATE))
    return sum(name.startswith("ha-box/") for name in latest(gateway)) + sum(state(gateway, "ha-box").get("rejected", {}).values()) >= len(SOURCES)


until("each template has a result", has_all)
found = latest(gateway)
for index, source in enumerate(SOURCES):
    value, text = found.get(f"ha-box/t{index}", [None])[0], jinja.from_string(source).render(value_json=STATE).strip()
    assert value == text if isinstance(value, str) else abs(value - float(text)) < 1e-9, (source, value, text)

telegram = f"{TELEGRAM}{TelegramParser.crc16(TELEGRAM):04X}\r\n"
parsed = TelegramParser(telegram_specifications.V5).parse(telegram)
until("a telegram is read", lambda: os.write(meter, telegram.encode()) and "p1/gas_1" in latest(gateway))
objects = {name: parsed[getattr(obis_references, reference)] for name, reference in OBJECTS.items()}
expect(gateway, {f"p1/{name}": (float(it.value), it.unit and it.unit.replace("3", "³")) for name, it in objects.items()})
assert sum(name.startswith("p1/") for name in latest(gateway)) == len(OBJECTS)
os.write(meter, telegram.replace("1234.567", "1284.567").encode())
until("a damaged one is rejected", lambda: "checksum" in (state(gateway, "p1")["last_error"] or ""))
expect(gateway, {"p1/energy_import_t1": (1234.567, "kWh")})
print("passed")
