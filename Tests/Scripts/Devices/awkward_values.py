"""One table of awkward temperatures through every pair of driver and decoder. Each pair must store the same numbers."""

import http.client
import json
import os
import re
import struct
import threading
import urllib.parse

import sources
from devices import covey, device, readings, state
from gateways import Broker, Gateway, folder, free_port, until

# What the sensor sends, the number that this is, and whether it is stored.
TABLE = [
    ("05", 5, True), ("12.5", 12.5, True), ("09.5", 9.5, True), ("+1.5", 1.5, True), ("-03.0", -3, True), ("1.2E+01", 12, True),
    ("4.5e-03", 0.0045, True), (" 6.25", 6.25, True), ("7,5", 7.5, True), ("\u22122", -2, True), ("10.500000000000002", 10.500000000000002, True),
    ("85", 85, False), ("11.5", 11.5, True), ("-127", -127, False), ("-26240", -26240, False), ("6548.5", 6548.5, False),
    ("70", 70, True), ("84.5", 84.5, True), ("85.0", 85, True),
]
STORED = [number for _, number, is_stored in TABLE if is_stored]


def dumps(document):
    return json.dumps(document, ensure_ascii=False).encode()


def plain(text, _):
    return text.encode()


def spelled(text, number):
    """For formats in which commas and spaces have other meanings."""
    return (text if re.fullmatch(r"[-+\d.eE]+", text) else str(number)).encode()


def sparkplug(_, number):
    metric = b"\x0a\x0btemperature\x20\x0a\x69" + struct.pack("<d", number)
    return b"\x12" + bytes([len(metric)]) + metric


# By decoder: its message for a text and its number, its further keys, and the end of its topic if it needs one.
FORMATS = {
    "json": (lambda text, _: dumps({"temperature": text}), [], None),
    "number": (plain, ['metric = "temperature"'], None),
    "columns": (lambda text, _: f"1;{text}".encode(), ['columns = ["", "temperature"]'], None),
    "form": (lambda text, _: urllib.parse.urlencode({"temperature": text}).encode(), [], None),
    "line": (lambda *value: b"air temperature=" + spelled(*value), [], None),
    "dsmr": (lambda *value: sources.telegram(b"1-0:96.5.1(" + spelled(*value) + b"*C)"), [], None),
    "senml": (lambda _, number: dumps([{"n": "air", "u": "Cel", "v": number}]), [], None),
    "points": (lambda _, number: dumps({"points": [{"name": "air", "unit": "°C", "value": number}]}), [], None),
    "wmbusmeters": (lambda _, number: dumps({"meter": "lansenth", "id": "1", "current_temperature_c": number}), [], None),
    "rtl_433": (lambda text, _: dumps({"model": "X", "temperature_C": text}), [], None),
    "chirpstack": (lambda text, _: dumps({"deviceName": "x", "object": {"temperature": text}}), [], None),
    "ttn": (lambda text, _: dumps({"end_device_ids": {"device_id": "x"}, "uplink_message": {"decoded_payload": {"temperature": text}}}), [], None),
    "tasmota": (lambda text, _: dumps({"AM2301": {"Temperature": text}, "TempUnit": "C"}), [], None),
    "zigbee2mqtt": (lambda text, _: dumps({"temperature": text}), ['base_topic = "mqtt-zigbee2mqtt"'], "/air"),
    "shelly": (lambda text, _: dumps({"tC": text}), [], "/status/temperature:0"),
    "esphome": (plain, [], "/sensor/temperature/state"),
    "victron": (lambda text, _: dumps({"value": text}), [], "/N/portal/temperature/1/Temperature"),
    "sparkplug": (sparkplug, [], "/NBIRTH/node"),
}
# It stores every payload as it is.
FORMATS["text"] = (plain, [], None)
(folder / "unknown.toml").write_text('[[device]]\nid = "x"\ndriver = "mqtt"\ntopic = "x"\ndecoder = "?"\n')
assert f"(have: {', '.join(sorted(FORMATS))})" in covey("check", "unknown.toml")[1], "each decoder needs a row"

broker, toml, senders = Broker(), "", {}
OFTEN = 'interval = "100 ms"'


def post(port, messages):
    for message in messages:
        connection = http.client.HTTPConnection("127.0.0.1", port)
        until("it accepts readings", lambda connection=connection: connection.connect() is None)
        connection.request("POST", "/", message)
        connection.getresponse()


def publish(topic, messages):
    broker.wait_for_subscriber(topic)
    for message in messages:
        broker.client.publish(topic, message, qos=1).wait_for_publish()


def add(driver, decoder, *keys, send=lambda: None):
    global toml
    senders[f"{driver}-{decoder}"] = send
    toml += device(f"{driver}-{decoder}", driver, *keys)


for decoder, (encode, keys, topic_end) in FORMATS.items():
    messages = [encode(text, number) for text, number, _ in TABLE]
    keys = [f'decoder = "{decoder}"', *keys]
    topic = ("spBv1.0/group" if decoder == "sparkplug" else f"mqtt-{decoder}") + (topic_end or "")
    add("mqtt", decoder, *keys, f'topic = "{topic}"', send=lambda topic=topic, messages=messages: publish(topic, messages))
    if decoder == "shelly" or not topic_end:
        add("url", decoder, *keys, OFTEN, f'url = "{sources.pages(list(messages))}/rpc/Temperature.GetStatus?id=0"')
    if topic_end:
        continue
    port = free_port()
    add("http", decoder, *keys, f'listen = "127.0.0.1:{port}"', send=lambda port=port, messages=messages: post(port, messages))
    add("lines", decoder, *keys, f'host = "{sources.lines(b"".join(message + bytes([10]) for message in messages))}"')
    # Each line of a program is a message, so it cannot print telegrams.
    if decoder != "dsmr":
        (folder / decoder).write_bytes(b"\n".join(messages) + b"\n")
        add("exec", decoder, *keys, f'command = ["tail", "-n", "+1", "-f", "{folder / decoder}"]')

numbers = [struct.pack(">d", number) for _, number, _ in TABLE]
host = sources.modbus(lambda *_: numbers.pop(0) if numbers else None)
add("modbus", "registers", OFTEN, f'host = "{host}"', 'registers.air = { address = 0, type = "f64", unit = "°C" }')


def fill_file():
    """A pipe gives each text to one reading. The next pipe takes its name before this one is closed."""
    for text, _, _ in TABLE:
        with open(folder / "temperature", "w") as pipe:
            os.mkfifo(folder / "next")
            os.rename(folder / "next", folder / "temperature")
            pipe.write(text)
    (folder / "next").write_text("")
    os.rename(folder / "next", folder / "temperature")


os.mkfifo(folder / "temperature")
threading.Thread(target=fill_file, daemon=True).start()
add("file", "number", OFTEN, f'path = "{folder}/temperature"')

gateway = Gateway("north", broker.toml + toml)
for send in senders.values():
    send()
for name in senders:
    expected = [text.strip() for text, _, _ in TABLE] if name.endswith("-text") else STORED

    def stored(name=name):
        return [found["value"] for found in readings(gateway, name) if found["metric"] != "online"]

    until(f"{name} has its last value", lambda stored=stored, expected=expected: stored()[-2:] == expected[-2:])
    assert stored() == expected, (name, stored(), state(gateway, name))
print(len(senders), "pairs")
print("passed")
