"""A Tasmota sensor `greenhouse` and the Tasmota relays `heater` and `lamp`, with QoS 0, last wills and a keep-alive of 5 s.

They use the broker and the login in /dev/shm/login. The sensor sends the number in /dev/shm/temperature once a second. Each message has
a counter, which is printed like each change of a relay.
"""

import itertools
import json
import pathlib
import time

import paho.mqtt.client as mqtt

power = {"heater": "OFF", "lamp": "OFF"}
timer_ends: dict[str, float] = {}


def log(text: str) -> None:
    print(f"{time.time():.1f} {text}", flush=True)


def switch(name: str, wanted: str) -> None:
    if wanted in ("ON", "OFF") and wanted != power[name]:
        power[name] = wanted
        log(f"{name} {wanted}")


def announce(client: mqtt.Client, name: str, *_: object) -> None:
    client.subscribe(f"cmnd/{name}/#")
    client.publish(f"tele/{name}/LWT", "Online", retain=True)


def obey(client: mqtt.Client, name: str, message: mqtt.MQTTMessage) -> None:
    wanted = message.payload.decode().upper()
    if message.topic.endswith("/POWER"):
        switch(name, wanted)
        client.publish(f"stat/{name}/POWER", power[name])
    elif message.topic.endswith("/TimedPower1"):
        timer_ends.pop(name, None)
        if wanted:
            timer_ends[name] = time.monotonic() + int(wanted) / 1000
            switch(name, "ON")
    client.publish(f"stat/{name}/RESULT", json.dumps({"POWER": power.get(name)}))


def connect(name: str, login: list[str]) -> mqtt.Client:
    client = mqtt.Client(name, userdata=name)
    client.username_pw_set(*login[1:])
    client.will_set(f"tele/{name}/LWT", "Offline", retain=True)
    client.reconnect_delay_set(1, 2)
    client.on_connect = announce
    client.on_message = obey
    client.connect_async(login[0], keepalive=5)
    client.loop_start()
    return client


login: list[str] = []
clients: list[mqtt.Client] = []
for number in itertools.count(1):
    if (entered := pathlib.Path("/dev/shm/login").read_text().split()) != login:
        login = entered
        for old in clients:
            old.disconnect()
        clients = [connect("heater", login), connect("greenhouse", login), connect("lamp", login)]
    for name, end in list(timer_ends.items()):
        if end <= time.monotonic() and timer_ends.pop(name, None):
            switch(name, "OFF")
    temperature = float(pathlib.Path("/dev/shm/temperature").read_text())
    values = {"AM2301": {"Temperature": temperature}, "Counter": {"C1": number}, "TempUnit": "C"}
    clients[1].publish("tele/greenhouse/SENSOR", json.dumps(values))
    log(f"sent {number}")
    time.sleep(1)
