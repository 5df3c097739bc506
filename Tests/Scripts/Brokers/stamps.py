"""With Covey's plugin, a message is stored once and at its time, and a loss is counted. A publisher's own stamp counts for nothing."""

import json
import signal
import subprocess
import time

from devices import readings
from gateways import Gateway, folder, free_port, program, start, until
from mosquitto import QUEUES, STAMPS, Mosquitto
from mqtt_client import Client
from stamped_site import Site

METERS = '[[device]]\nid = "meter-{device}"\ndriver = "mqtt"\ntopic = "meters/{device}"\ndecoder = "number"\n'


def has_all(site):
    until("all messages have arrived", lambda: site.compare()[0] == 0)
    site.wait_until_stored()
    assert site.compare() == (0, 0, 0), site.compare()


def conditions(gateway):
    return [condition["code"] for condition in gateway.get("/v1/status")["conditions"]]


def save_and_forget(site, gateway):
    """The gateway reads its backlog, and the broker then returns to its autosave from before that."""
    site.broker.process.send_signal(signal.SIGUSR1)
    until("the broker has saved", (folder / f"{site.broker.name}.db").exists)
    site.broker.client.sync()
    gateway.start()
    has_all(site)
    site.cut_broker(gateway)
    site.broker.start()
    gateway.start()


def lone_gateway():
    site = Site(1)
    gateway = site.gateways[0]
    site.send(12)
    has_all(site)
    assert site.status(gateway)["stamps"] == {"state": "used", "waiting_for": [], "missing": 0}
    gateway.stop()
    begin = time.time() * 1000
    site.send(300)
    site.send(60, qos=0)
    end = time.time() * 1000
    save_and_forget(site, gateway)
    site.send(12)
    has_all(site)
    queued = sorted(site.readings(), key=lambda reading: reading["t"])[12:-12]
    # The times of a fast topic run ahead by a millisecond for each message.
    assert all(begin - 1 <= reading["t"] <= end + 30 and reading["quality"] == "good" for reading in queued), (begin, end, queued)
    assert gateway.get("/v1/status")["ledger"]["duplicate"] >= 360
    site.end()


def full_queue():
    site = Site(1, ["max_queued_messages 24", STAMPS])
    gateway = site.gateways[0]
    site.send(12)
    has_all(site)
    gateway.stop()
    site.send(60)
    gateway.start()
    until("the queue is read", lambda: site.compare()[0] == 36)
    site.send(12)
    until("the loss is counted", lambda: site.status(gateway)["stamps"]["missing"])
    assert site.status(gateway)["stamps"]["missing"] == 36 and "messages-lost" in conditions(gateway)
    site.end()


def cluster():
    site = Site(2, window="200 ms")
    stays, away = site.gateways
    site.send(24)
    has_all(site)
    away.stop()
    site.send(600)
    has_all(site)
    stays.kill()
    stays.start()
    site.wait_until_shared()
    save_and_forget(site, away)
    site.send(24)
    has_all(site)
    site.end()


def superseded_frost():
    broker = Mosquitto(*QUEUES, STAMPS)
    gateway = Gateway("frost", f"""{broker.toml}{METERS}
        [[alarm]]
        name = "frost"
        series = "meter-air/value"
        below = 2
        """)
    broker.wait_for_subscription("meters/+")
    gateway.stop()
    for value in [1, 31]:
        broker.client.publish("meters/air", value, qos=1)
        # A message counts as queued once it is a second old.
        time.sleep(1.5)
    gateway.start()
    words = [program, "alarms", "history", "--socket", gateway.socket]
    history = until("the frost is reported", lambda: "frost" in (text := subprocess.check_output(words, text=True)) and text)
    assert "ALARM" not in history and not readings(gateway, "(alarms)"), history
    gateway.kill()


def copies_in_queries():
    """Two gateways store the same messages, and only then become a cluster."""
    broker, ports = Mosquitto(*QUEUES, STAMPS), [free_port(), free_port()]
    gateways = [Gateway(f"apart-{port}", broker.toml + METERS) for port in ports]
    until("both have subscribed", lambda: broker.log.read_text().count("meters/+") == 2)
    for value in range(6):
        broker.client.publish("meters/rain", value, qos=1)
    for gateway, port in zip(gateways, ports, strict=True):
        until("it has all", lambda gateway=gateway: len(readings(gateway, "meter-rain")) == 6)
        gateway.stop()
        with (folder / f"{gateway.name}.toml").open("a") as settings:
            settings.write(f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = {json.dumps([f"127.0.0.1:{other}" for other in ports])}\n')
        gateway.start()
    until("it has the other's readings", lambda: gateways[0].get("/v1/ring")["copies"] >= 6)
    until("it knows that they share the broker", lambda: len(readings(gateways[0], "meter-rain")) == 6)
    for limit, values in [("", range(6)), ("&limit=4", range(2, 6)), ("&limit=6", range(6)), ("&limit=9", range(6))]:
        lines = gateways[0].request("GET", f"/v1/query?glob=meter-rain{limit}").read().split()
        assert [json.loads(line)["value"] for line in lines] == list(values), (limit, lines)
    for gateway in gateways:
        gateway.kill()


def client(site, program, *words):
    return [program, "-p", str(site.broker.port), "-V", "5", *words]


def genuine_stamp(site):
    site.broker.client.sync()
    subprocess.run(client(site, "mosquitto_pub", "-t", "sensors/door", "-m", "1", "-r", "-q", "1"), check=True)
    found = subprocess.run(client(site, "mosquitto_sub", "-t", "sensors/door", "-C", "1", "-F", "%P"), check=True, capture_output=True, text=True)
    return found.stdout.strip().removeprefix("covey:")


def forged_stamps():
    site = Site(1, [*QUEUES, STAMPS])
    gateway = site.gateways[0]
    stamp = genuine_stamp(site)

    def values(count):
        return until(f"{count} readings are stored", lambda: len(found := readings(gateway, "mqtt-door/*")) >= count and found)

    def replay():
        forged = ["-D", "publish", "user-property", "covey", stamp]
        subprocess.run(client(site, "mosquitto_pub", "-t", "sensors/door", "-m", "1", "-q", "1", *forged), check=True)

    replay()
    values(2)
    # A will bypasses the plugin. It claims the number of the topic's next message.
    epoch, _, rest = stamp.split(":", 2)
    will = ["--will-topic", "sensors/door", "--will-payload", "2", "--will-qos", "1", "-D", "will", "user-property", "covey", f"{epoch}:3:{rest}"]
    sensor = start(*client(site, "mosquitto_sub", "-t", "will/set", *will))
    site.broker.wait_for_subscription("will/set")
    gateway.stop()
    sensor.kill()
    sensor.wait()
    # The broker has handled the end of that connection when it answers a later one.
    Client(site.broker, "later").publish("sensors/door", 3, qos=1)
    gateway.start()
    assert [reading["value"] for reading in values(4)] == [1, 1, 2, 3]
    assert json.loads(gateway.request("GET", "/v1/latest?glob=mqtt-door/*").read())[0]["value"] == 3

    site.broker.stop()
    settings = folder / f"{site.broker.name}.conf"
    settings.write_text(settings.read_text().replace(STAMPS, ""))
    site.broker.start()
    replay()
    replay()
    assert [reading["value"] for reading in values(6)] == [1, 1, 2, 3, 1, 1]
    assert site.status(gateway)["stamps"]["state"] == "unverified" and "stamps-unverified" in conditions(gateway)
    site.end()


for case in [lone_gateway, full_queue, forged_stamps, superseded_frost, copies_in_queries, cluster]:
    print(case.__name__)
    case()
print("passed")
