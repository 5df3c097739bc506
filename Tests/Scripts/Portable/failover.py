"""Two gateways share a mosquitto. One is killed and loses its card; the other uploads all readings, sends an alarm and switches a relay.

The scripts of this folder are part of `make test`, so they use only mosquitto and Python's standard library, and need no privileges.
"""

import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import types

import webhooks
from launcher import Daemon, free_port, spawn, until
from mqtt_client import Client

program = sys.argv[1]
temporary = tempfile.TemporaryDirectory(prefix="covey-failover-")
folder = pathlib.Path(temporary.name)
uplink = threading.Event()
uploaded = {}
notifications = []
commands = []


def receive_batch(request):
    if not uplink.is_set():
        return 503
    batch = request.json()
    for reading in batch["readings"]:
        uploaded[batch["node"], batch["log"], reading["offset"]] = reading | {"gateway": batch["gateway"]}
    return 200


def covey(gateway, *words):
    return json.loads(subprocess.check_output([program, *words, "--socket", gateway.socket]))


def start_broker():
    broker = types.SimpleNamespace(host="127.0.0.1", port=free_port(), log=folder / "mosquitto.log")
    # Only root changes its user.
    (folder / "mosquitto.conf").write_text(f"listener {broker.port} {broker.host}\nallow_anonymous true\nuser root\nlog_type subscribe\n")
    with broker.log.open("w") as log:
        spawn("/usr/sbin/mosquitto", "-c", folder / "mosquitto.conf", stderr=log)
    until("the broker runs", lambda: Client(broker, "probe"))
    return broker


def start_gateway(name, port, own_devices=""):
    gateway = Daemon(folder, name=name, settings=f"""
        storage = {{ ring_size = "32 MiB", commit_window = "50 ms" }}
        cluster = {{ listen = "127.0.0.1:{port}", seeds = ["127.0.0.1:{ports[0]}"] }}
        [[broker]]
        name = "site"
        url = "mqtt://127.0.0.1:{broker.port}"
        shared = true
        [[device]]
        id = "air"
        driver = "mqtt"
        topic = "air"
        decoder = "number"
        [[device]]
        id = "heater"
        driver = "mqtt"
        topic = "tele/heater/SENSOR"
        decoder = "tasmota"
        commands = "tasmota"
        [[upload]]
        name = "cloud"
        sink = "http"
        url = "http://127.0.0.1:{cloud}/"
        gzip = false
        [[notify]]
        name = "phone"
        url = "http://127.0.0.1:{phone}/"
        [[alarm]]
        name = "frost"
        series = "air/*"
        below = 2
        command = ["heater", "on"]
        clear_command = ["heater", "off"]
        {own_devices}""")
    gateway.start(program)
    return gateway


def stored(gateway, device):
    return [reading["value"] for reading in covey(gateway, "query", device, "--since", "1d", "--format", "json")]


def sent(device):
    return sorted((reading["gateway"], reading["value"]) for reading in list(uploaded.values()) if reading["device"] == device)


def reacts_to(temperature, state, command):
    """Plays the sensor and a Tasmota relay for one round."""
    sensors.publish("air", temperature, qos=1)
    for received in relay.sync():
        # An empty command only asks for the state.
        commands.extend([received] if received else [])
        sensors.publish("stat/heater/POWER", commands[-1] if commands else "OFF", qos=1)
    states = [notification["state"] for notification in notifications if notification["alarm"] == "frost"]
    return states[-1:] == [state] and commands[-1:] == [command]


broker = start_broker()
cloud = webhooks.serve(receive_batch)
phone = webhooks.serve(lambda request: notifications.append(request.json()))
ports = [free_port(), free_port()]
sensors = Client(broker, "sensors")
relay = Client(broker, "relay")
relay.subscribe("cmnd/heater/POWER")
north = start_gateway("north", ports[0], '[[device]]\nid = "meter"\ndriver = "mqtt"\ntopic = "meter"\ndecoder = "number"')
south = start_gateway("south", ports[1])
until("north reads the meter", lambda: " meter\n" in broker.log.read_text())

LITRES = list(range(200))
for litres in LITRES:
    sensors.publish("meter", litres, qos=1)
node = north.get("/v1/status")["node"]
until("north has stored them", lambda: north.get("/v1/status")["ledger"]["stored"] >= len(LITRES))
assert stored(north, "meter") == LITRES
held = north.get("/v1/status")["holdings"][node]["readings"]
until("south has copies", lambda: south.get("/v1/status")["holdings"].get(node, {}).get("readings", 0) >= held)

north.process.kill()
north.process.wait()
shutil.rmtree(north.data)
uplink.set()
until("south has uploaded the readings of north", lambda: sent("meter") == [("north", litres) for litres in LITRES])
until("south shows them", lambda: stored(south, "meter") == LITRES)

until("frost is notified, and the heater runs", lambda: reacts_to(1, "active", "ON"))
until("the alarm has ended, and the heater is off", lambda: reacts_to(8, "cleared", "OFF"))
assert [notification["state"] for notification in notifications if notification["alarm"] == "frost"] == ["active", "cleared"]
south.stop()
assert south.process.returncode == 0
print("passed")
