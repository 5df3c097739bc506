"""The network side of the plant's devices. The plant itself is in the test, which gets a line for each thing that a person could see.

    plant_devices.py sensors ADDRESS PASSWORD PIPE    publishes each line `NAME VALUE QOS` of PIPE, and prints `delivered NAME VALUE`
    plant_devices.py tasmota NAME ADDRESS PASSWORD FLASH DELAY LEVEL
                                                      a relay that starts at LEVEL, keeps its settings in the file FLASH, and reports
                                                      after DELAY ms. It prints `switched NAME on`, and `expired NAME` for its timer.
                                                      SIGUSR1 trips it, and SIGUSR2 makes it try again by itself
    plant_devices.py shelly …                         the same for a Shelly of Gen 2
    plant_devices.py heater HOST PORT                 a Modbus coil; prints `switched heater on`
    plant_devices.py meter HOST PORT FILE             a Modbus register with the number in FILE
    plant_devices.py display ADDRESS PASSWORD TOPIC   prints `total VALUE` for each new value of the topic
    plant_devices.py phone HOST PORT                  prints `phone JSON` for each request, except for those to /readings
"""

import http.server
import json
import pathlib
import queue
import signal
import sys
import threading
import time

import paho.mqtt.client as mqtt


def report(*words):
    sys.stdout.write(" ".join(words) + "\n")


def mqtt_client(name, user, password, topic, on_message):
    """It has the keep-alive that the guide asks for, and a clean session."""
    client = mqtt.Client(name)
    client.username_pw_set(user, password)
    client.reconnect_delay_set(1, 1)
    client.on_connect = lambda *_: client.subscribe(topic)
    client.on_message = lambda _client, _data, message: on_message(message)
    return client


def run_client(client, address):
    client.connect_async(address, keepalive=5)
    client.loop_start()


def sensors(address, password, pipe):
    def on_message(message):
        report("delivered", message.topic.removeprefix("sensors/"), message.payload.decode())

    client = mqtt_client("sensors", "sensor", password, "sensors/#", on_message)
    client.on_subscribe = lambda *_: report("connected", "sensors")
    run_client(client, address)
    with open(pipe) as lines:
        for name, value, qos in map(str.split, lines):
            client.publish("sensors/" + name, value, int(qos))


class Relay:
    """An output with a timer, which each command ends."""

    def __init__(self, name, on_expiry):
        self.name = name
        self.is_on = False
        self.on_expiry = on_expiry
        self.timer = None

    def switch(self, is_on, seconds):
        self.is_on = is_on
        report("switched", self.name, "on" if is_on else "off")
        self.set_timer(seconds if is_on else 0)

    def set_timer(self, seconds):
        if self.timer:
            self.timer.cancel()
        self.timer = threading.Timer(seconds, self.expire)
        if seconds:
            self.timer.start()

    def expire(self):
        if self.is_on:
            self.is_on = False
            report("expired", self.name)
            self.on_expiry()


def late_publisher(client, delay):
    """Returns a function that publishes in order, each message after `delay` ms."""
    waiting = queue.SimpleQueue()

    def run():
        while True:
            due, topic, payload = waiting.get()
            time.sleep(max(0, due - time.monotonic()))
            client.publish(topic, payload)

    threading.Thread(target=run, daemon=True).start()
    return lambda topic, payload: waiting.put((time.monotonic() + int(delay) / 1000, topic, payload))


def run_relay(client, name, address, will, words, on_online=lambda: None):
    def on_subscribe(*_):
        client.publish(will, words[0], retain=True)
        on_online()
        report("connected", name)

    client.will_set(will, words[1], qos=1, retain=True)
    client.on_subscribe = on_subscribe
    run_client(client, address)
    threading.Event().wait()


def tasmota(name, address, password, flash, delay, level):
    flash = pathlib.Path(flash)
    pulse_time = int(flash.read_text()) if flash.exists() else 0
    timed_power = threading.Timer(0, print)

    def seconds():
        return pulse_time / 10 if pulse_time <= 111 else pulse_time - 100

    def word():
        return "ON" if relay.is_on else "OFF"

    def publish_state(topic):
        publish(topic, json.dumps({"POWER": word()}))

    def publish_power():
        publish_state(f"stat/{name}/RESULT")
        publish(f"stat/{name}/POWER", word())

    def on_message(message):
        nonlocal pulse_time, timed_power
        command = message.topic.rpartition("/")[2].upper()
        if command == "PULSETIME1":
            if message.payload:
                if pulse_time != int(message.payload):
                    flash.write_bytes(message.payload)
                pulse_time = int(message.payload)
                relay.set_timer(seconds())
            publish(f"stat/{name}/RESULT", json.dumps({"PulseTime1": {"Set": pulse_time, "Remaining": pulse_time}}))
        elif command == "TIMEDPOWER":
            publish(f"stat/{name}/RESULT", json.dumps({"TimedPower": "Empty"}))
        elif command == "TIMEDPOWER1":
            # No other command ends this timer.
            timed_power.cancel()
            if message.payload:
                timed_power = threading.Timer(int(message.payload) / 1000, relay.expire)
                timed_power.start()
                relay.switch(True, seconds())
                publish_power()
        elif command == "STATE":
            publish_state(f"stat/{name}/RESULT")
        elif command == "POWER":
            # Without a payload, the command only asks for the state.
            if message.payload:
                relay.switch(message.payload.upper() == b"ON", seconds())
            publish_power()

    def trip(*_):
        relay.is_on = False
        publish(f"stat/{name}/WARNING", json.dumps({"Time": "2026-01-01T12:00:00", "MaxPowerReached": 2434}))
        publish_power()

    def start_by_itself(*_):
        relay.is_on = True
        relay.set_timer(seconds())
        publish_power()

    relay = Relay(name, publish_power)
    client = mqtt_client(name, "sensor", password, f"cmnd/{name}/#", on_message)
    publish = late_publisher(client, delay)
    signal.signal(signal.SIGUSR1, trip)
    signal.signal(signal.SIGUSR2, start_by_itself)
    if level == "on":
        start_by_itself()
    run_relay(client, name, address, f"tele/{name}/LWT", ("Online", "Offline"), lambda: publish_state(f"tele/{name}/STATE"))


def shelly(name, address, password, _flash, delay, _level):
    errors = {}

    def status():
        if relay.is_on:
            errors.clear()
        return {"id": 0, "output": relay.is_on, **errors}

    def trip(*_):
        relay.is_on = False
        errors["errors"] = ["overpower"]
        notify()

    def notify():
        frame = {"src": name, "dst": f"{name}/events", "method": "NotifyStatus", "params": {"switch:0": status()}}
        publish(f"{name}/events/rpc", json.dumps(frame))

    def on_message(message):
        request = json.loads(message.payload)
        result = status()
        if request["method"] == "Switch.Set":
            result = {"was_on": relay.is_on}
            relay.switch(request["params"]["on"], request["params"].get("toggle_after", 0))
            # It notifies only of changes.
            if relay.is_on != result["was_on"]:
                notify()
        publish(request["src"] + "/rpc", json.dumps({"id": request["id"], "src": name, "result": result}))

    relay = Relay(name, notify)
    client = mqtt_client(name, "sensor", password, f"{name}/rpc", on_message)
    publish = late_publisher(client, delay)
    signal.signal(signal.SIGUSR1, trip)
    run_relay(client, name, address, f"{name}/online", ("true", "false"))


def display(address, password, topic):
    def on_message(message):
        if not message.retain:
            report("total", message.payload.decode())

    run_client(mqtt_client("display", "operator", password, topic, on_message), address)
    threading.Event().wait()


def serve_modbus(host, port, read=None, write=None):
    from pymodbus.datastore import ModbusSequentialDataBlock, ModbusServerContext, ModbusSlaveContext
    from pymodbus.server import StartTcpServer

    class Block(ModbusSequentialDataBlock):
        def getValues(self, address, count=1):
            return [read()] if read else super().getValues(address, count)

        def setValues(self, address, values):
            super().setValues(address, values)
            write(values[0])

    unit = ModbusSlaveContext(co=Block(0, [False]), hr=Block(0, [0]), zero_mode=True)
    StartTcpServer(context=ModbusServerContext(slaves=unit, single=True), address=(host, int(port)), allow_reuse_address=True)


def heater(host, port):
    serve_modbus(host, port, write=lambda is_on: report("switched", "heater", "on" if is_on else "off"))


def meter(host, port, file):
    serve_modbus(host, port, read=lambda: int(pathlib.Path(file).read_text()))


def phone(host, port):
    class Phone(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            if self.path != "/readings":
                report("phone", body.decode())
            # The receipt of ntfy, which other senders ignore.
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b'{"id":"1","event":"message"}')

        def log_message(self, *_):
            pass

    http.server.ThreadingHTTPServer((host, int(port)), Phone).serve_forever()


{role.__name__: role for role in (sensors, tasmota, shelly, heater, meter, display, phone)}[sys.argv[1]](*sys.argv[2:])
