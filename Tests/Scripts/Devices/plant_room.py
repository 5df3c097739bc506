"""A Shelly with a password, columns, fields of registers, current loops with a pump, and meters behind wmbusmeters."""

import hashlib
import http.server
import json
import re

import sources
from devices import covey, device, expect, latest, readings, state
from gateways import Broker, Gateway, folder, until

OFTEN = 'interval = "100 ms"'
logins = []
SWITCH = {"id": 0, "output": True, "apower": 812.4, "aenergy": {"total": 1200.5, "by_minute": [1, 2, 3]}}
ANSWERS = {
    "/rpc/Shelly.GetStatus": {"switch:0": SWITCH, "wifi": {"rssi": -60}}, "/rpc/Switch.GetStatus?id=0": SWITCH,
    "/status": {"wifi_sta": {"rssi": -61}, "meters": [{"power": 70, "total": 600}], "emeters": [{"total": 9}], "ext_temperature": {"0": {"tC": 999}}},
}


def sha256(*parts):
    return hashlib.sha256(":".join(parts).encode()).hexdigest()


class Shelly(http.server.BaseHTTPRequestHandler):
    """RFC 7616 with SHA-256, as Shelly's documentation of authentication has it."""

    def do_GET(self):
        login = self.headers["Authorization"] or ""
        logins.append((self.path, login.split(" ")[0]))
        given = {name: quoted or bare for name, quoted, bare in re.findall(r'(\w+)=(?:"([^"]*)"|([^,]*))', login)}
        parts = [sha256("admin", "shelly", "right"), "60dc59c6", given.get("nc", ""), given.get("cnonce", ""), "auth", sha256("GET", self.path)]
        is_right = given.get("response") == sha256(*parts)
        body = json.dumps(ANSWERS[self.path]).encode() if is_right else b"refused"
        self.send_response_only(200 if is_right else 401)
        self.send_header("WWW-Authenticate", 'Digest qop="auth", realm="shelly", nonce="60dc59c6", algorithm=SHA-256')
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def shelly(name, path, password, *keys):
    (folder / password).write_text(password + "\n")
    login = ['username = "admin"', f'password_file = "{password}"']
    return device(name, "url", f'url = "http://127.0.0.1:{port}{path}"', 'decoder = "shelly"', OFTEN, *login, *keys)


def heater_is(wanted):
    until(f"the heater is {wanted}", lambda: [text for topic, text in broker.messages if topic == "cmnd/heater/POWER" and text][-1:] == [wanted])


def failed_loops():
    return [found["text"] for found in gateway.get("/v1/status")["conditions"] if found["code"] == "loop-failed"]


def set_input(millivolts):
    (folder / "next").write_text(f"{millivolts * 2}\n")
    (folder / "next").rename(folder / "in_voltage0_raw")


port, broker, words = sources.serve(Shelly), Broker(), {0: 0xFB2A, 1: 2, 2: 7, 3: 12_000}
(folder / "in_voltage_scale").write_text("0.5\n")
set_input(1200)
rows = b"Temperature,Humidity,State\n21.5,55,on\n21,5\n"
gateway = Gateway("north", broker.toml + "".join([
    shelly("plug", "/rpc/Shelly.GetStatus", "right"), shelly("one", "/rpc/Switch.GetStatus?id=0", "right", "digest = true"),
    shelly("old", "/status", "right"), shelly("locked", "/status", "wrong"),
    device("logger", "lines", f'host = "{sources.lines(rows)}"', 'columns = ["air", "", "fan"]', 'units = { air = "°C" }'),
    device(
        "boiler", "modbus", f'host = "{sources.registers(words)}"', OFTEN, 'registers.outside = { address = 0, type = "i16", byte = "high" }',
        'registers.load = { address = 0, byte = "low" }', "registers.stage = { address = 0, bits = [3, 5] }",
        'registers.mode = { address = 1, names = { 0 = "off", 2 = "heating" } }', 'registers.fault = { address = 2, names = { 0 = "none" } }',
        'registers.pressure = { address = 3, scale = 0.001, unit = "mA" }', 'rules.pressure = { current_loop = [0, 10], unit = "bar" }',
    ),
    device(
        "pipe", "file", f'path = "{folder}/in_voltage0_raw"', OFTEN,
        'rules.voltage0 = { rename = "flow", current_loop = [-50, 150], shunt = 150, unit = "°C", min = -20, min_interval = "1 h" }',
    ),
    device("m-{device}", "mqtt", 'decoder = "wmbusmeters"'),
    '[[notify]]\nname = "phone"\ntopic = "site/faults"\nfault_delay = "1 s"\n',
    '[[control]]\nname = "tracing"\ndevice = "heater"\nseries = "pipe/flow"\non_below = 3\noff_above = 5\nmax_age = "2 h"\n',
]))

expect(gateway, {"plug/switch:0.apower": (812.4, "W"), "one/switch:0.aenergy.total": (1200.5, "Wh"), "one/switch:0.output": True})
expect(gateway, {"old/meters.0.power": (70, "W"), "old/meters.0.total": (600, "Wmin"), "old/emeters.0.total": (9, "Wh")})
assert "old/ext_temperature.0.tC" not in latest(gateway)
assert "Basic" not in [scheme for _, scheme in logins]
until("the wrong password is named", lambda: "check the login: username and password_file" in str(state(gateway, "locked")))

expect(gateway, {"logger/air": (21.5, "°C"), "logger/fan": True})
until("the short row is refused", lambda: "has 2 columns, but `columns` has 3" in str(state(gateway, "logger")))
assert len(readings(gateway, "logger")) == 2

expect(gateway, {"boiler/outside": -5, "boiler/load": 42, "boiler/stage": 5, "boiler/mode": "heating", "boiler/fault": "code 7"})
expect(gateway, {"boiler/pressure": (5, "bar"), "pipe/flow": (0, "°C")})
words[3] = 22_000
until("the short circuit is stored", lambda: readings(gateway, "boiler/pressure")[-1].get("quality") == "bad")
until("the phone is told", lambda: any("at 22.0 mA the loop is shorted" in text for topic, text in broker.messages if topic == "site/faults"))
assert failed_loops()
words[3] = 12_000
until("the condition has ended", lambda: not failed_loops())

# Neither `min`, `min_interval` nor `max_age` may delay the reaction to a broken wire, or to a value below `min`.
heater_is("ON")
for millivolts in 0, 700:
    set_input(millivolts)
    heater_is("OFF")
    set_input(1200)
    heater_is("ON")
until("all is stored", lambda: [found["quality"] for found in readings(gateway, "pipe")] == ["good", "bad", "good", "bad", "good"])

TELEGRAM = {
    "_": "telegram", "media": "cold water", "meter": "kamwater", "name": "well", "id": "01234567", "total_m3": 6.5, "target_m3": 6.25,
    "flow_temperature_c": 127, "external_temperature_c": 19, "max_flow_m3h": 0.5, "status": "DRY", "target_date": "2026-01-31",
    "timestamp": "2026-02-19T09:30:00Z", "device": "im871a[12345678]", "rssi_dbm": -77,
}
broker.wait_for_subscriber("wmbusmeters/+")
broker.client.publish("wmbusmeters/01234567", json.dumps(TELEGRAM), qos=1)
wanted = {"total_m3": (6.5, "m³"), "target_m3": (6.25, "m³"), "external_temperature_c": (19, "°C"), "max_flow_m3h": (0.5, "m³/h")}
wanted |= {"status": ("DRY", None), "rssi_dbm": (-77, "dBm")}
expect(gateway, {"m-well/" + name: value for name, value in wanted.items()})
assert sum(name.startswith("m-well/") for name in latest(gateway)) == len(wanted)


def kinds():
    return {found["metric"]: (found["kind"], found.get("quantity")) for found in gateway.get("/v1/catalogue?glob=m-well")}


until("the total is the only counter", lambda: (kinds()["total_m3"], kinds()["target_m3"][0]) == (("counter", "water"), "held"))

# The check sends no request.
for digest, is_plain in [("true", False), ("false", True)]:
    login = ['username = "admin"', 'password_file = "right"', f"digest = {digest}"]
    (folder / "login.toml").write_text(device("plug", "url", 'url = "http://plug.example/status"', *login))
    assert ("is sent unencrypted" in covey("check", folder / "login.toml")[1]) == is_plain

for words, keys, wanted in [
    ("", [], 'write decoder = "points"'), (', "--list"', ['decoder = "points"'], "has --list"),
    ("", ['decoder = "points"', 'interval = "5 s"'], "cannot be used with an adapter"),
]:
    (folder / "adapter.toml").write_text(device("ahu", "exec", f'command = ["covey-adapter", "bacnet", "127.0.0.1"{words}]', *keys))
    code, output = covey("check", folder / "adapter.toml")
    assert code == 1 and wanted in output, output
print("passed")
