"""The network side of the plant's devices. The plant itself is in the test, which gets a line for each thing that a person could see.

    plant_devices.py sensors ADDRESS PASSWORD PIPE    publishes each line `NAME VALUE QOS` of PIPE, and prints `delivered NAME VALUE`
    plant_devices.py pump ADDRESS PASSWORD            a Tasmota relay with PowerOnState 0; prints `switched pump on`
    plant_devices.py heater HOST PORT                 a Modbus coil; prints `switched heater on`
    plant_devices.py meter HOST PORT FILE             a Modbus register with the number in FILE
    plant_devices.py display ADDRESS PASSWORD TOPIC   prints `total VALUE` for each new value of the topic
    plant_devices.py phone HOST PORT                  prints `phone JSON` for each request, except for those to /readings
"""

import http.server
import json
import pathlib
import sys
import threading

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

    client = mqtt_client("sensors", "sensor", password, "sensors/+", on_message)
    client.on_subscribe = lambda *_: report("connected", "sensors")
    run_client(client, address)
    with open(pipe) as lines:
        for name, value, qos in map(str.split, lines):
            client.publish("sensors/" + name, value, int(qos))


def pump(address, password):
    state = {"POWER": "OFF"}

    def on_message(message):
        # Without a payload, the command only asks for the state.
        if message.payload:
            state["POWER"] = message.payload.decode().upper()
            report("switched", "pump", state["POWER"].lower())
        client.publish("stat/pump/RESULT", json.dumps(state))
        client.publish("stat/pump/POWER", state["POWER"])

    def on_subscribe(*_):
        client.publish("tele/pump/LWT", "Online", retain=True)
        client.publish("tele/pump/STATE", json.dumps(state))
        report("connected", "pump")

    client = mqtt_client("pump", "sensor", password, "cmnd/pump/POWER", on_message)
    client.will_set("tele/pump/LWT", "Offline", qos=1, retain=True)
    client.on_subscribe = on_subscribe
    run_client(client, address)
    threading.Event().wait()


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
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    http.server.ThreadingHTTPServer((host, int(port)), Phone).serve_forever()


{role.__name__: role for role in (sensors, pump, heater, meter, display, phone)}[sys.argv[1]](*sys.argv[2:])
