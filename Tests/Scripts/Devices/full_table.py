"""Passing cars fill the table of devices of a site. The longest silent give way on both boards, unless a rule watches them."""

import json

from devices import covey, latest, readings
from gateways import Gateway, folder, free_port, until, wait_until_settled
from mosquitto import QUEUES, Mosquitto
from unattended import Phone, RetainedTopics, conditions, device_ids, reload, send_cars

LIMIT = 4096
broker, phone, ports = Mosquitto(*QUEUES), Phone(), [free_port(), free_port()]
retained = RetainedTopics(broker, "covey/#", "covey-values/#", "homeassistant/#")
DEVICES = f"""{broker.toml}shared = false
    [[device]]
    id = "radio-{{device}}"
    driver = "mqtt"
    decoder = "rtl_433"
    [[device]]
    id = "room-{{device}}"
    driver = "mqtt"
    topic = "rooms/{{device}}"
    decoder = "json"
    [[alarm]]
    name = "frost"
    series = "room-*/temperature"
    below = 0
    [[alarm]]
    name = "flood"
    series = "room-sump/leak"
    above = 0
    [[alarm]]
    name = "empty"
    series = "room-*/level"
    below = 10
    [[upload]]
    name = "home"
    sink = "homeassistant"
    only = ["*00000?/*"]
    {phone.toml}"""
broker.client.publish("rooms/tank", '{"level": 50}', qos=1, retain=True)
DOOR = '[[alarm]]\nname = "door"\nseries = "room-shed/open"\nabove = 5\n'
north, south = boards = [
    Gateway(name, f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = ["127.0.0.1:{ports[0]}"]\n[site]\n{more}')
    for name, port, more in zip(["north", "south"], ports, [DEVICES, DOOR], strict=True)
]
wait_until_settled(boards)
broker.wait_for_subscription("rooms/+")


def send(room, **values):
    broker.client.publish(f"rooms/{room}", json.dumps(values), qos=1)


def has(board, text):
    return any(text in name for name in latest(board))


send("cellar", temperature=8)
send("shed", open=0)
send("sump", battery=90)
send("attic", humidity=40)
send_cars(broker.client, range(1))
until("the first car is published", lambda: retained.containing("covey/north/radio") and len(retained.containing("000000")) > 6)
until("south has the attic", lambda: has(south, "room-attic"))
first_car = next(name for name in device_ids(north) if name.startswith("radio"))
send_cars(broker.client, range(1, 4200))
until("the table has its size", lambda: has(north, "004199") and len(device_ids(north)) == LIMIT)
rooms = {name for name in device_ids(north) if name.startswith("room")}
assert rooms == {"room-cellar", "room-shed", "room-sump", "room-tank"}, rooms
until("their values and topics are gone", lambda: not any(has(board, "room-attic") for board in boards) and not retained.containing("000000"))
assert readings(north, f"{first_car}/*") and "device-limit" not in conditions(north), conditions(north)

send("new", temperature=-5)
phone.wait_for("frost", "room-new")
send("attic", humidity=41)
until("the attic has returned", lambda: "room-attic" in device_ids(north) and retained.containing("room-attic"))
until("it is saved", lambda: '"room-attic"' in json.dumps(north.get("/v1/status")["tree"]))
north.stop()
north.start()
until("a restart changes nothing", lambda: len(device_ids(north)) == LIMIT and not has(north, first_car))

# Now no device can give way, until one is retired.
settings = folder / "north.toml"
settings.write_text(settings.read_text() + '[[alarm]]\nname = "flat"\nseries = "radio-*/pressure*"\nbelow = 1\n')
settings.write_text(settings.read_text() + '[[alarm]]\nname = "damp"\nseries = "room-*/humidity"\nabove = 99\n')
reload(north)
phone.wait_for("new devices are refused")
send("late", temperature=5)
until("it is refused", lambda: "too-many-devices" in json.dumps(north.get("/v1/status")["ledger"]))
assert covey("devices", "retire", "room-attic", "--socket", north.socket)[0] == 0
until("the retired device has given way", lambda: send("late", temperature=5) or {"room-late", "room-attic"} & device_ids(north) == {"room-late"})
assert phone.count("new devices are refused") == 1 and north.get("/v1/status")["ledger"]["balanced"], phone.posts
print("passed")
