"""No edit of a device or a broker makes a gateway store a stamped message again, or lose a queued one.

A second argument is the program of an earlier version, which the gateways run until the edit."""

import collections
import json
import os
import signal
import subprocess
import sys
import time

from gateways import folder, program, until
from stamped_site import Site

FIRST_DEVICE = '[[device]]\n            id = "mqtt-{device}"'


def added(name, topic, decoding='decoder = "number"'):
    return (FIRST_DEVICE, f'[[device]]\nid = "{name}"\ndriver = "mqtt"\ntopic = "{topic}"\n{decoding}\n{FIRST_DEVICE}')


# They build on each other.
EDITS = {
    "an added device that takes a topic over": [added("mqtt-meter1", "sensors/meter1")],
    "id": [('id = "mqtt-meter1"', 'id = "new-meter1"'), ('id = "mqtt-{device}"', 'id = "new-{device}"')],
    "topic": [('"sensors/{device}"', '"+/{device}"')],
    "device_path": [('device_path = "id"', 'device_path = "name"')],
    "name of the broker": [('name = "local"', 'name = "cellar"')],
    "name and url of the broker": [('name = "cellar"', 'name = "attic"'), ("mqtt://127.0.0.1", "mqtt://localhost")],
    "shared": [('name = "attic"', 'name = "attic"\nshared = false')],
    "client_id": [('name = "attic"', 'name = "attic"\nclient_id = "other"')],
}


def edit(gateway, replacements):
    settings = folder / f"{gateway.name}.toml"
    for old, new in replacements:
        assert old in settings.read_text(), old
        settings.write_text(settings.read_text().replace(old, new))


def received(site):
    return collections.Counter((reading["device"].split("-")[1], reading["value"]) for reading in site.readings())


def expect_each_once(site):
    until("all messages have arrived", lambda: not site.sent - received(site))
    site.wait_until_stored()
    assert received(site) == site.sent, received(site) - site.sent
    for gateway in site.running():
        assert "messages-lost" not in [condition["code"] for condition in gateway.get("/v1/status")["conditions"]]


def start(gateway, path):
    gateway.program = path
    gateway.start()


def queue_that_comes_again(site, replacements):
    """The broker returns to a save with stored messages, and then queues further ones."""
    gateway, database = site.gateways[0], folder / f"{site.broker.name}.db"
    gateway.stop()
    site.send(24)
    site.broker.client.publish("radio", json.dumps({"id": "a", "name": "a", "n": site.counter}), qos=1)
    site.sent["a", site.counter] += 1
    queued_at = time.monotonic()
    site.broker.stop()
    saved = database.read_bytes()
    site.broker.start()
    gateway.start()
    until("the queue is stored", lambda: not site.sent - received(site))
    gateway.stop()
    site.broker.stop()
    database.write_bytes(saved)
    site.broker.start()
    site.send(12)
    edit(gateway, replacements)
    # A message that is younger than a second counts as live, and an added device gets all live messages.
    until("the saved messages count as queued", lambda: time.monotonic() > queued_at + 1.5)
    start(gateway, program)
    expect_each_once(site)


def lone_gateway(edits):
    site = Site(1, window="50 ms", path=sys.argv[-1])
    edit(site.gateways[0], [added("radio-{device}", "radio", 'decoder = "json"\ndevice_path = "id"\npaths = ["n"]')])
    site.gateways[0].process.send_signal(signal.SIGHUP)
    site.broker.wait_for_subscription("radio")
    for name, replacements in edits.items():
        print(name)
        queue_that_comes_again(site, replacements)
    site.end()


def new_session_by_reload():
    site = Site(1, window="50 ms")
    with site.load(rate=100):
        edit(site.gateways[0], [('name = "local"', 'name = "barn"\nclient_id = "other"')])
        site.gateways[0].process.send_signal(signal.SIGHUP)
        site.broker.wait_for_subscription("other")
    expect_each_once(site)
    site.end()


def freeze(process):
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED)


def stop_before_first_stamp_is_verified():
    """The broker hangs while the gateway asks for the plugin's notice, and later sends the message again."""
    site = Site(1, window="50 ms")
    gateway, broker = site.gateways[0], site.broker
    freeze(gateway.process)
    site.send(1)
    broker.client.sync()
    broker.process.send_signal(signal.SIGUSR1)
    until("the broker has saved the message", (folder / f"{broker.name}.db").exists)
    freeze(broker.process)
    gateway.process.send_signal(signal.SIGCONT)
    listener = ["ss", "-Hltn", f"sport = {broker.port}"]
    until("a connection waits for the broker", lambda: int(subprocess.check_output(listener).split()[1]))
    gateway.stop()
    site.cut_broker()
    broker.start()
    gateway.start()
    expect_each_once(site)
    site.end()


def board_away(has_edit):
    site = Site(2, window="200 ms", path=sys.argv[-1])
    stays, away = site.gateways
    replacements = [EDITS["id"][1], *EDITS["topic"], *EDITS["name of the broker"]]
    site.send(12)
    expect_each_once(site)
    away.stop()
    site.send(60)
    expect_each_once(site)
    if stays.program != program:
        stays.stop()
        start(stays, program)
    edit(stays, replacements)
    stays.process.send_signal(signal.SIGHUP)
    site.broker.wait_for_subscription("+/+")
    site.send(60)
    expect_each_once(site)
    if has_edit:
        edit(away, replacements)
    start(away, program)
    site.send(24)
    expect_each_once(site)
    site.end()


lone_gateway(EDITS)
if len(sys.argv) > 2:
    lone_gateway({"all of them with the upgrade": [pair for pairs in list(EDITS.values())[:-1] for pair in pairs]})
new_session_by_reload()
stop_before_first_stamp_is_verified()
for has_edit in [True, False]:
    print("a board returns", "with" if has_edit else "without", "the edit")
    board_away(has_edit)
print("passed")
