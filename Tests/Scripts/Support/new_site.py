"""A gateway that `covey init` has set up, and the way from there to the guides' thermostat, alarm and consumption."""

import json
import re
import signal

import webhooks
from devices import covey
from gateways import checkout, fix_date, folder, gateway_prefix, start_gateway, until
from launcher import local_connection
from mosquitto import Mosquitto


def examples(guide):
    return re.findall(r"```toml\n(.*?)```", (checkout / f"Documentation/Guides/{guide}.md").read_text(), re.DOTALL)


def example(guide, *parts):
    """The first TOML block of a guide that has these parts."""
    return next(block for block in examples(guide) if all(part in block for part in parts))


class NewGateway:
    """Its phone gets every notification."""

    def __init__(self):
        # At noon, so that all consumption belongs to one day.
        fix_date(1798372800)
        self.broker, self.file, self.phone = Mosquitto(), folder / "covey.toml", []
        self.socket = folder / "covey.sock"
        self.phone_port = webhooks.serve(lambda request: self.phone.append(request.json()))

    def initialize(self):
        url = f"mqtt://127.0.0.1:{self.broker.port}"
        code, output = covey("init", "--yes", "--name", "north", "--broker", url, "--wait", "2s", "--output", self.file)
        assert code == 0, output
        return self.file.read_text()

    def start(self, text):
        settings = f'''
            [api]
            socket = "{self.socket}"
            [storage]
            ring_size = "32 MiB"
            [[notify]]
            name = "phone"
            url = "http://127.0.0.1:{self.phone_port}"
            fault_delay = "1 s"
            '''
        self.file.write_text(text.replace("[gateway]\n", '[gateway]\ndata_dir = "data"\nclock = "always"\n') + settings)
        code, output = covey("check", self.file)
        warnings = [line for line in output.splitlines() if line.startswith("covey: ") and "[[upload]]" not in line]
        assert code == 0 and not warnings, output
        self.launch()

    def launch(self):
        self.process = start_gateway(self.file, gateway_prefix())
        until("it answers", lambda: self.get("/v1/version"))
        self.broker.wait_for_subscription("tele/+/SENSOR")

    def restart(self):
        self.process.terminate()
        assert self.process.wait() == 0
        self.launch()

    def reload(self):
        self.process.send_signal(signal.SIGHUP)

    def request(self, method, target):
        connection = local_connection(self.socket)
        connection.request(method, target)
        return connection.getresponse()

    def get(self, target):
        return json.load(self.request("GET", target))

    def json(self, *words):
        code, output = covey(*words, "--socket", self.socket, "--format", "json")
        assert code == 0, output
        return json.JSONDecoder().raw_decode(output)[0]

    def latest(self, series):
        """The entries of `covey latest` for one name."""
        return [each for each in self.get("/v1/latest") if f"{each['device']}/{each['metric']}" == series]

    def wait_for(self, series, value, unit):
        until(f"{series} is {value}", lambda: any(each["value"] == value and each["quality"] == "good" for each in self.latest(series)))
        assert [each.get("unit") for each in self.latest(series)] == [unit], self.latest(series)

    def kinds(self):
        return {f"{each['device']}/{each['metric']}": each["kind"] for each in self.get("/v1/catalogue")}

    def codes(self):
        return [condition["code"] for condition in self.get("/v1/status")["conditions"]]

    def texts(self, state):
        return [message["text"] for message in self.phone if message["state"] == state]


def wait_periods(device, count):
    end = device.periods + count
    until(f"{device.name} has sent {count} more messages", lambda: device.periods >= end)


class Greenhouse:
    """The first sensor has the thermostat, and the second the frost alarm. `relay` is the guide's entry for the heater."""

    def __init__(self, product, names, relay, heater="heater", max_age="10 min"):
        self.gateway = gateway = NewGateway()
        self.product, self.later_name = product, names[2]
        self.first, self.second, self.heater = (product(gateway.broker.port, name) for name in (names[0], names[1], heater))
        self.sensors = [self.first, self.second]
        guides = "greenhouse/AM2301.Temperature"
        thermostat = example("Relays", 'name      = "heating"').replace(guides, self.probe(self.first)) + f'max_age = "{max_age}"\n'
        alarm = example("Alarms", '"frost"').split("[[notify]]")[0].replace(guides, self.probe(self.second))
        gateway.start("\n".join([gateway.initialize(), relay, thermostat, alarm]))

    def probe(self, sensor):
        return f"{sensor.name}/{self.product.probe}"

    def set(self, sensor, temperature):
        sensor.temperature = temperature
        self.gateway.wait_for(self.probe(sensor), temperature, "°C")

    def run_until_failure(self):
        """It ends with a running heater."""
        self.set(self.first, 19.5)
        self.set(self.second, 12.5)
        self.sensors.append(self.product(self.gateway.broker.port, self.later_name))
        self.set(self.sensors[2], 7.5)
        self.try_rules()
        self.try_meters()
        self.set(self.first, 15.4)
        until("the heater runs again", lambda: self.heater.switchings == [True, False, True])
        assert len(self.gateway.phone) == 2, self.gateway.phone
        assert not self.gateway.codes(), self.gateway.codes()

    def try_rules(self):
        self.set(self.first, 15.5)
        until("the heater runs", lambda: self.heater.switchings == [True])
        self.set(self.second, -3.5)
        [text] = until("the frost is notified", lambda: self.gateway.texts("active"))
        assert "frost" in text and "-3.5 °C" in text, text
        self.set(self.second, 5.5)
        until("its end is notified", lambda: self.gateway.texts("cleared"))
        self.set(self.first, 18.5)
        until("the heater stops", lambda: self.heater.switchings == [True, False])

    def try_meters(self):
        """The first device reboots between two periods of consumption."""
        for is_first_period in True, False:
            for sensor in self.sensors:
                sensor.is_loaded = True
            wait_periods(self.first, 8)
            for sensor in self.sensors:
                sensor.is_loaded = False
            wait_periods(self.first, 3)
            if is_first_period:
                self.first.reboot()
                wait_periods(self.first, 3)
        for sensor in self.sensors:
            series, factor = f"{sensor.name}/{self.product.meter}", 1000 if self.product.unit == "kWh" else 1
            self.gateway.wait_for(series, sensor.energy / factor, self.product.unit)
            until("it is a counter", lambda series=series: self.gateway.kinds()[series] == "counter")
            [day] = self.gateway.json("query", series, "--every", "1d")
            assert (round(day["increase"] * factor), day["unit"]) == (sensor.used, self.product.unit), (day, sensor.used)

    def fail_probe(self, *words):
        """The phone must get the sensor, the stopped control, and these words."""
        self.first.fail()
        until("the heater stops", lambda: not self.heater.is_on)
        words = [self.first.name, "heating", *words]
        until(f"{words} are notified", lambda: all(word in " ".join(self.gateway.texts("active")[1:]) for word in words))

    def wait_for_repair(self):
        until("the heater runs after the repair", lambda: self.heater.is_on)
        until("the repair is notified", lambda: self.gateway.texts("cleared")[1:])
