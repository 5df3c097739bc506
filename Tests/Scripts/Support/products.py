"""Four products with their factory settings, as MQTT clients. Each has a temperature, an energy meter and a relay.

The topics, retained flags, last wills and payloads follow the sources of Tasmota and ESPHome, and the manuals of Shelly and zigbee2mqtt.
Only the intervals are shorter.
"""

import json
import socket
import threading
import time
import zlib

import paho.mqtt.client as mqtt


class Product:
    """It sends its periodic messages twice a second. `energy` is in Wh, and grows with each of them while `is_loaded`."""

    will = None

    def __init__(self, port, name):
        self.port, self.name = port, name
        self.temperature, self.energy, self.used = 20.0, 5000, 0
        self.is_on = self.has_failed = self.is_loaded = False
        self.switchings, self.periods = [], 0
        self.lock = threading.RLock()
        self.connect()
        threading.Thread(target=self.run, daemon=True).start()

    def connect(self):
        self.client = mqtt.Client(self.name)
        if self.will:
            self.client.will_set(self.will[0].format(self.name), self.will[2], qos=1, retain=True)
        self.client.on_message = lambda _client, _data, message: self.receive(message.topic, message.payload.decode())
        self.client.connect("127.0.0.1", self.port)
        self.client.subscribe(self.commands.format(self.name))
        self.client.loop_start()
        if self.will:
            self.publish(self.will[0].format(self.name), self.will[1], retain=True)
        self.greet()

    def reboot(self):
        """Loses the power, so that the broker publishes the last will."""
        with self.lock:
            self.client.reconnect = lambda: None
            self.client.socket().shutdown(socket.SHUT_RDWR)
            self.client.loop_stop()
            self.forget()
            self.connect()

    def run(self):
        while True:
            with self.lock:
                self.energy += self.is_loaded
                self.used += self.is_loaded
                self.report()
                self.periods += 1
            time.sleep(0.5)

    def publish(self, topic, payload, retain=False):
        self.client.publish(topic, payload if isinstance(payload, str) else json.dumps(payload), retain=retain)

    def switch(self, is_on):
        if is_on != self.is_on:
            self.switchings.append(is_on)
        self.is_on = is_on

    def greet(self):
        """Sends the messages of a new connection."""

    def forget(self):
        """Loses what the device does not keep in its flash."""

    def fail(self):
        """Breaks the probe."""
        self.has_failed = True


class Tasmota(Product):
    """The first of its three DS18B20 has the temperature. The others are on a hot pipe."""

    will, commands = ("tele/{}/LWT", "Online", "Offline"), "cmnd/{}/#"
    probe, meter, unit = "DS18B20-1.Temperature", "ENERGY.Total", "kWh"

    def report(self):
        temperatures = list(enumerate([self.temperature, 45.0, 46.0]))[self.has_failed :]
        probes = {
            f"DS18B20-{place + 1}": {"Id": f"{zlib.crc32(self.name.encode()):08X}000{serial}", "Temperature": value}
            for place, (serial, value) in enumerate(temperatures)
        }
        self.publish(f"tele/{self.name}/SENSOR", {**probes, "ENERGY": {"Total": self.energy / 1000, "Power": 60}, "TempUnit": "C"})

    def fail(self):
        """It numbers its probes when it starts."""
        with self.lock:
            self.has_failed = True
            self.reboot()

    def receive(self, topic, payload):
        if topic.endswith("/POWER") and payload:
            self.switch(payload == "ON")
        self.publish(f"stat/{self.name}/RESULT", {"POWER": "ON" if self.is_on else "OFF"})


class Shelly(Product):
    """A Plus 1PM with an add-on. It reports its meter periodically, and the probe only when that changes."""

    will, commands = ("{}/online", "true", "false"), "{}/rpc"
    probe, meter, unit = "temperature:100.tC", "switch:0.aenergy.total", "Wh"

    def notify(self, components, method="NotifyStatus"):
        self.publish(f"{self.name}/events/rpc", {"src": self.name, "dst": f"{self.name}/events", "method": method, "params": components})

    def add_on(self):
        if self.has_failed:
            return {"id": 100, "tC": None, "tF": None, "errors": ["read"]}
        return {"id": 100, "tC": self.temperature, "tF": round(self.temperature * 1.8 + 32, 1)}

    def greet(self):
        self.reported = self.add_on()
        self.notify({"switch:0": {"id": 0, "output": self.is_on}, "temperature:100": self.reported}, "NotifyFullStatus")

    def report(self):
        if self.reported != self.add_on():
            self.reported = self.add_on()
            self.notify({"temperature:100": self.reported})
        self.notify({"switch:0": {"id": 0, "aenergy": {"total": self.energy, "by_minute": [0, 0, 0]}}})

    def receive(self, _topic, payload):
        request = json.loads(payload)
        result = {"id": 0, "output": self.is_on}
        if request["method"] == "Shelly.GetStatus":
            result = {"switch:0": result, "temperature:100": self.add_on(), "sys": {"uptime": self.periods}}
        elif request["method"] == "Switch.Set":
            result = {"was_on": self.is_on}
            self.switch(request["params"]["on"])
            if self.is_on != result["was_on"]:
                self.notify({"switch:0": {"id": 0, "output": self.is_on}})
        self.publish(request["src"] + "/rpc", {"id": request["id"], "src": self.name, "result": result})


class ESPHome(Product):
    """It retains all states, and has units only in its announcements. Its total is not saved."""

    will, commands = ("{}/status", "online", "offline"), "{}/switch/relay/command"
    probe, meter, unit = "air", "total", "kWh"

    def announce(self, component, name, **keys):
        entity = {"name": name.title(), "stat_t": f"{self.name}/{component}/{name}/state", "avty_t": f"{self.name}/status"}
        device = {"uniq_id": f"ESP{component}{name}", "dev": {"ids": f"{zlib.crc32(self.name.encode()):012x}", "name": f"Node {self.name}"}}
        self.publish(f"homeassistant/{component}/{self.name}/{name}/config", entity | keys | device, retain=True)

    def greet(self):
        self.announce("sensor", "air", dev_cla="temperature", unit_of_meas="°C", stat_cla="measurement")
        self.announce("sensor", "total", dev_cla="energy", unit_of_meas="kWh", stat_cla="total_increasing")
        self.announce("switch", "relay", cmd_t=f"{self.name}/switch/relay/command")
        self.publish(f"{self.name}/switch/relay/state", "ON" if self.is_on else "OFF", retain=True)

    def forget(self):
        self.energy = 0

    def report(self):
        self.publish(f"{self.name}/sensor/air/state", "nan" if self.has_failed else f"{self.temperature:.1f}", retain=True)
        self.publish(f"{self.name}/sensor/total/state", f"{self.energy / 1000:.3f}", retain=True)

    def receive(self, _topic, payload):
        self.switch(payload == "ON")
        self.publish(f"{self.name}/switch/relay/state", "ON" if self.is_on else "OFF", retain=True)


class Zigbee(Product):
    """A device behind zigbee2mqtt, whose reboot is that of the bridge. Without `availability`, a dead device only falls silent."""

    will, commands = ("zigbee2mqtt/bridge/state", '{"state":"online"}', '{"state":"offline"}'), "zigbee2mqtt/{}/+"
    probe, meter, unit = "temperature", "energy", "kWh"

    def report(self):
        if not self.has_failed:
            state = {"temperature": self.temperature, "energy": self.energy / 1000, "state": "ON" if self.is_on else "OFF", "linkquality": 120}
            self.publish(f"zigbee2mqtt/{self.name}", state)

    def receive(self, topic, payload):
        if topic.endswith("/set"):
            self.switch(json.loads(payload)["state"] == "ON")
        self.report()
