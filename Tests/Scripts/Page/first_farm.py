"""From `covey init` to a small farm in a phone's browser, without an editor: a heater, a pump with a float, a cold room's door, a phone, a database.

Then a second board joins, and the first one dies. The script prints the taps of each step."""

import contextlib
import http.client
import json
import os
import pathlib
import socket
import ssl
import urllib.parse

import webhooks
from browser import Browser
from devices import covey
from editing import succeeds
from gateways import folder, free_port, gateway_prefix, start_gateway, until
from launcher import local_connection
from mosquitto import Mosquitto
from products import ESPHome, Shelly, Tasmota
from uplinks import psql, start_postgres

# The job's own address, which the other board reaches too.
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
    probe.connect(("198.18.0.1", 9))
    HOST = probe.getsockname()[0]
PASSWORD = 'p"a\\ss #word'
messages = []


def receive(request):
    messages.append(request.json())
    return 200, b'{"id": "1", "event": "message"}'


def succeed(*words):
    code, output = covey(*words)
    assert code == 0, output
    return output


class Board:
    """Only the places of its files and ports differ from those of the package."""

    def __init__(self, name, text):
        self.name, self.socket, self.web_port = name, folder / f"{name}.sock", free_port()
        self.file = folder / f"{name}.toml"
        places = f'\n[api]\nsocket = "{self.socket}"\nweb_listen = "127.0.0.1:{self.web_port}"\n[storage]\nring_size = "32 MiB"\n'
        self.file.write_text(text.replace("[gateway]\n", f'[gateway]\ndata_dir = "{name}"\nclock = "always"\n') + places)

    def start(self):
        self.process = start_gateway(self.file, gateway_prefix())
        until("it answers", lambda: self.get("/v1/version"))

    def get(self, target):
        connection = local_connection(self.socket)
        connection.request("GET", target)
        return json.load(connection.getresponse())

    def covey(self, *words):
        return succeed(*words, "--socket", self.socket)

    def status_of(self, method, target, token):
        connection = http.client.HTTPSConnection("127.0.0.1", self.web_port, context=ssl._create_unverified_context())
        connection.request(method, target, "{}" if method == "PUT" else None, {"Authorization": f"Bearer {token}"})
        return connection.getresponse().status


def report_contact(name, is_closed):
    broker.client.publish(f"zigbee2mqtt/{name}", json.dumps({"contact": is_closed, "battery": 97, "linkquality": 80}), 1)


def choose(key, words):
    """Opens a list, and taps the choice that begins with these words."""
    script = """
        const menu = document.querySelector(`select[name=${arguments[0]}]`);
        const option = [...menu?.options ?? []].find(option => option.text.startsWith(arguments[1]));
        if (!option) return false;
        option.selected = true;
        return menu.dispatchEvent(new Event("change"));
        """
    browser.taps += 2
    until(f"{key} offers {words}", lambda: browser.driver.execute_script(script, key, words))
    browser.settle()


def photograph(name):
    if "PICTURES" in os.environ:
        browser.settle()
        browser.photograph(pathlib.Path(os.environ["PICTURES"], name + ".png"))


@contextlib.contextmanager
def step(name, result="is saved"):
    before = browser.taps
    yield
    photograph(name.replace(" ", "-"))
    use("Save")
    see(result)
    print(f"{name}: {browser.taps - before} taps")


def notified(*words):
    return until(f"the phone gets {words}", lambda: [each for each in messages if all(word in each["title"] + each["message"] for word in words)])


ntfy_port, database = webhooks.serve(receive), start_postgres()
broker = Mosquitto(f"listener {(shared_port := free_port())} {HOST}")
succeed("init", "--yes", "--name", "north", "--broker", f"mqtt://{HOST}:{shared_port}", "--wait", "1s", "--output", folder / "north.toml")
north = Board("north", (folder / "north.toml").read_text())
board_file = north.file.read_text()
north.start()
broker.wait_for_subscription("tele/+/SENSOR")
air, heater, pump, yard = Tasmota(broker.port, "air"), Tasmota(broker.port, "heater"), Shelly(broker.port, "pump"), ESPHome(broker.port, "yard")
heater.publish("stat/heater/POWER", "OFF")
for contact in "door", "float":
    report_contact(contact, True)

code = json.loads(north.covey("web", "--setup", "--json"))
browser = Browser()
see, use = browser.see, browser.use
browser.driver.get(code["link"])
see("1. Sensors Done")
photograph("checklist")

with step("naming the door", "Saved for everyone"):
    use("Change door")
    browser.type("Name", "Cold room door")
with step("the phone", "Has it arrived?"):
    use("Add: The ntfy app")
    browser.type("Address", f"http://127.0.0.1:{ntfy_port}/farm-alarms")
notified("this is a test")
photograph("phone-test")
use("It has arrived")
with step("the frost alarm", "Yard too cold is saved"):
    use("Add: Too high or too low")
    choose("series", "yard · Air")
    browser.type("Alarm below", "2,5")
with step("the door alarm", "Cold room door open is saved"):
    use("Add: A door, float or leak")
    choose("series", "Cold room door")
    choose("is", "Open")
for relay in "heater", "pump":
    with step(f"the {relay}", f"{relay.title()} is saved"):
        use("Add: A relay")
        choose("id", relay)
with step("the thermostat", "Heating is saved"):
    use("Add: Heat, or raise a value")
    choose("device", "heater")
    choose("series", "air · Temperature")
    browser.type("On below", "18")
    browser.type("Off above", "16")
    use("Save")
    see("“Off above”", "dialog .error")
    photograph("slip")
    browser.type("On below", "16")
    browser.type("Off above", "18")
with step("the tank", "Filling is saved"):
    use("Add: By a float or contact")
    choose("device", "pump")
    choose("series", "float")
    choose("on_when", "Open")
with step("a database with a slip", "does not exist"):
    use("Add: PostgreSQL")
    browser.type("Database", f"postgresql://postgres@127.0.0.1:{database}/none")
    browser.type("Password", PASSWORD)
with step("the database", "The test has passed"):
    use("Change it")
    browser.type("Database", f"postgresql://postgres@127.0.0.1:{database}/postgres")
    browser.type("Password", PASSWORD)
use("Done")
photograph("checklist-done")
print(f"in all: {browser.taps} taps")


def try_the_farm(temperature):
    """Each value is new, so that the database shows which board has stored it."""
    told = len(messages)
    for sensor_value, is_on in (temperature, True), (temperature + 5, False):
        air.temperature = sensor_value
        until(f"the heater is on: {is_on}", lambda is_on=is_on: heater.is_on == is_on)
    for is_full in False, True:
        report_contact("float", is_full)
        until(f"the pump is off: {is_full}", lambda is_full=is_full: pump.is_on != is_full)
    yard.temperature = temperature - 14
    notified("yard", f"is {yard.temperature} °C")
    yard.temperature = temperature - 5
    notified("yard", f"is {yard.temperature} °C")
    assert len([each for each in messages[told:] if "yard" in each["title"]]) == 2, messages[told:]
    rows = f"SELECT count(*) FROM readings WHERE device = 'air' AND value = {temperature + 5}"
    until("the database has the rows", lambda: psql(database, rows) != ["0"])


try_the_farm(15.5)
report_contact("door", False)
[opened] = notified("Cold room door", "is open")
[action] = opened["actions"]
assert code["token"] not in json.dumps(messages) and code["setup_token"] not in json.dumps(messages)
browser.driver.get(action["url"])
photograph("acknowledge")
use("Acknowledge")
until("it is acknowledged", lambda: "acknowledged" in json.dumps(north.get("/v1/alarms/history")["events"][-1]))
report_contact("door", True)
notified("Cold room door", "is closed")
assert (heater.switchings, pump.switchings) == ([True, False], [True, False])
until("all is well", lambda: north.get("/v1/status")["conditions"] == [])
assert north.file.read_text() == board_file

version = urllib.parse.quote(north.get("/v1/setup")["version"])
routes = [
    ("GET", "/v1/setup"), ("POST", "/v1/setup/undo"), ("POST", "/v1/setup/upload/database/test"),
    ("PUT", f"/v1/setup/alarm/yard-too-cold?form=limit-alarm&version={version}"), ("DELETE", f"/v1/setup/alarm/yard-too-cold?version={version}"),
]
for token in code["token"], json.loads(north.covey("web", "--read-only", "--json"))["token"]:
    assert [north.status_of(*route, token) for route in routes] == [403] * len(routes)
assert north.status_of("GET", "/v1/site/file", code["setup_token"]) == 403
assert "ss #word" not in json.dumps(north.get("/v1/setup"))

shown = []
succeeds(north, lambda text: shown.append(text) or text.replace("[[control]]", "# From the installer.\n[[control]]", 1))
entries = " ".join(shown[0].split())
assert '[[control]] name = "heating" device = "heater" series = "air/DS18B20-1.Temperature" on_below = 16 off_above = 18' in entries
assert 'series = "door/contact" is = "open"' in entries and 'on_when = "open"' in entries and "ss #word" not in entries
browser.driver.get(code["link"])
with step("changing the thermostat", "Heating is saved"):
    use("Change Heating")
    browser.type("Off above", "19")
assert "# From the installer." in north.covey("site", "show")


def limits():
    return [limit["value"] for limit in north.get("/v1/rules")["controls"][0]["limits"]]


assert north.status_of("PUT", "/v1/rules/control/heating?on_below=17", code["token"]) == 200
browser.driver.refresh()
see("on below 17")
with step("a longest run", "Heating is saved"):
    use("Change Heating")
    choose("max_on", "2 h")
use("Undo the last change")
see("is undone")
assert "max_on" not in north.covey("site", "show") and limits() == [17, 19], limits()

# A value that a device does not repeat after its last will must not keep it offline.
air.publish("tele/air/SENSOR", {"Switch1": "ON"})
until("the switch is stored", lambda: any(each["metric"] == "Switch1" for each in north.get("/v1/latest")))
air.reboot()
until("its value has ended", lambda: any(each["metric"] == "Switch1" and each["state"] == "offline" for each in north.get("/v1/latest")))
air.temperature = 23.4
browser.go("overview")
see("23.4")
assert "offline" not in browser.text().lower(), browser.text()

north.process.terminate()
north.process.wait()
succeed("invite", "--config", north.file)
north.start()
until("the site file is in use", lambda: not north.get("/v1/site").get("on_trial"))
assert north.status_of("GET", "/v1/setup", code["setup_token"]) == 401
(folder / "south.toml").write_text('[gateway]\nname = "south"\ndata_dir = "south"\n')
succeed("init", "--join", succeed("invite", "--config", north.file).split("--join")[1].split()[0], "--output", folder / "south.toml")
joined = (folder / "south.toml").read_text().replace('data_dir = "south"', "")
south = Board("south", joined.replace("[cluster]", f'[cluster]\nlisten = "{HOST}:{free_port()}"'))
south.start()
until("south has the rules", lambda: len(south.get("/v1/rules")["controls"]) == 2 and not south.get("/v1/status")["conditions"])
# The site file arrives before the readings and the names.
until("south has the door's readings", lambda: any(each["device"] == "door" for each in south.get("/v1/latest")))
until("south has its name", lambda: "Cold room door" in json.dumps(south.get("/v1/page")))
north.process.kill()
try_the_farm(14.5)
until("south has missed north", lambda: south.get("/v1/peers")[0]["state"] == "dead")
browser.driver.get(f"https://127.0.0.1:{south.web_port}/#token={json.loads(south.covey('web', '--json'))['token']}")
see("Cold room door")
see("ateway north")
assert "Its gateway is down" not in browser.text(), browser.text()
errors = browser.script_errors()
assert not errors, errors
print("passed")
