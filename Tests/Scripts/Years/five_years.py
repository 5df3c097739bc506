"""The tutorial's board for five years, two months for each start, with passing cars, alarms, corrections and crashes."""

import json
import pathlib

from devices import covey, latest
from gateways import Gateway, fix_date, folder, until
from greenhouse import DAY, HOUR, TODAY
from mosquitto import QUEUES, Mosquitto
from unattended import Phone, RetainedTopics, conditions, device_ids, owner_status, send_cars

RUNS, RUN, CARS_A_RUN = 31, 59 * DAY, 59 * 12
START = int(TODAY) // DAY * DAY
# Documentation/Reference/Guarantees.md states the limits from which these follow.
DEVICES, STREAMS, SERIES_OF_A_CAR = 4096, 5120, 3
BYTES_BESIDE_RING, MEMORY_BYTES = 100 << 20, 256 << 20

fix_date(START)
broker, phone = Mosquitto(*QUEUES), Phone()
retained = RetainedTopics(broker, "covey/#")
gateway = Gateway("north", f"""{broker.toml}
    [[device]]
    id = "radio-{{device}}"
    driver = "mqtt"
    decoder = "rtl_433"
    [[device]]
    id = "house-{{device}}"
    driver = "mqtt"
    topic = "houses/{{device}}"
    decoder = "senml"
    [[alarm]]
    name = "frost"
    series = "house-*/temperature"
    below = 2
    [[upload]]
    name = "tutorial"
    sink = "file"
    path = "north/tutorial.jsonl"
    keep_files = 1
    rotate_at = "1 MiB"
    {phone.toml}""")
broker.wait_for_subscription("houses/+")


def command(*words):
    code, text = covey(*words, "--socket", gateway.socket)
    assert code == 0, text
    return text


def send(house, records):
    broker.client.publish(f"houses/{house}", json.dumps(records), qos=1)


def send_readings(start):
    for day in range(start, start + RUN, DAY):
        hours = range(day, day + DAY, HOUR)
        send("one", [{"n": "temperature", "u": "Cel", "v": 12 + time // HOUR % 11, "t": time} for time in hours])
        send("meter", [{"n": "energy", "u": "kWh", "v": (time - START) // HOUR * 2, "t": time} for time in hours])


def raise_and_end_alarm():
    for value, state in [(-5, "active"), (9, "cleared")]:
        told = phone.count('"frost"', f'"{state}"')
        send("two", [{"n": "temperature", "u": "Cel", "v": value}])
        until(f"the alarm is {state}", lambda told=told, state=state: phone.count('"frost"', f'"{state}"') > told)


def correct_and_undo(start, count):
    for number in range(count):
        since = (start + number * HOUR) * 1000
        target = f"/v1/corrections?series=house-one/temperature&action=leave-out&since={since}&until={since + 2 * HOUR * 1000}"
        made = json.load(gateway.request("POST", target, is_local=True))
        assert "id" in made, made
        response = gateway.request("DELETE", f"/v1/corrections/{made['id']}", is_local=True)
        assert response.status == 200, (number, response.read())


def first_month():
    target = f"/v1/query?glob=house-one&glob=house-meter&every=1d&time_zone=UTC&since={START * 1000}&until={(START + 31 * DAY) * 1000}"
    return [json.loads(line) for line in gateway.request("GET", target) if line.strip()]


def peak_memory():
    lines = pathlib.Path(f"/proc/{gateway.process.pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) << 10 for line in lines if line.startswith("VmHWM"))


def check_bounds():
    until("the table has its size", lambda: len(device_ids(gateway)) <= DEVICES)
    # A restart would forget the deletions that still wait.
    cars = {device for device in device_ids(gateway) if device.startswith("radio-")}
    until("only these cars have topics", lambda: {topic.split("/")[2] for topic in retained.containing("/radio-")} == cars)
    assert len(retained.topics) <= DEVICES * SERIES_OF_A_CAR + 16
    until("the upload is done", lambda: gateway.get("/v1/uploads")[0]["pending"] == 0)
    ledger = owner_status(gateway)["ledger"]
    assert ledger["balanced"] and len(ledger["streams"]) <= STREAMS + CARS_A_RUN, len(ledger["streams"])
    beside_ring = sum(path.stat().st_size for path in (folder / "north").rglob("*") if path.name != "ring" and path.is_file())
    assert len(list(folder.glob("north/tutorial.jsonl*"))) <= 2
    assert beside_ring <= BYTES_BESIDE_RING and peak_memory() <= MEMORY_BYTES, (beside_ring, peak_memory())
    return f"{beside_ring >> 20} MiB beside the ring, {peak_memory() >> 20} MiB of memory, {len(retained.topics)} topics, {ledger['stored']} readings"


command("web")
renewals = []
for run in range(RUNS):
    if run % 3 == 2:
        gateway.kill()
    else:
        gateway.stop()
    fix_date(START + (run + 1) * RUN)
    gateway.start()
    send_readings(START + run * RUN)
    raise_and_end_alarm()
    if run == 0:
        tables = first_month()
        assert len([row for row in tables if "t" in row]) == 2 * 31, tables
    # The first ones fill their bucket.
    correct_and_undo(START + run * RUN, 1 if run else 800)
    cars = range(run * CARS_A_RUN, (run + 1) * CARS_A_RUN)
    send_cars(broker.client, cars)
    until("the last car is stored", lambda cars=cars: gateway.get(f"/v1/latest?glob=*{cars[-1]:06}/*"))
    print(f"day {(run + 1) * RUN // DAY}: {check_bounds()}")
    if "certificate-expiring" in conditions(gateway):
        renewals.append(run + 1)
        until("the phone knows", lambda: phone.count("the certificate of the web UI expires", "covey web --renew") >= len(renewals))
        command("web", "--renew")
        until("the fault ends", lambda: phone.count('"cleared"', "certificate-expiring") == len(renewals))

assert renewals == [13, 26], renewals
send("new", [{"n": "temperature", "u": "Cel", "v": -5}])
phone.wait_for('"frost"', "house-new")
assert first_month() == tables and latest(gateway)["house-two/temperature"][0] == 9
assert gateway.get("/v1/status")["health"] == "ok", conditions(gateway)
assert b'"t"' in gateway.request("GET", "/v1/query?glob=*000000/*&every=1d").read(), "the first car has lost its history"
print("passed")
