"""covey-adapter bacnet, with devices of bacpypes3: alone, and in a site of two gateways."""

import signal

from adapters import PATIENT, Adapter, Server, check_missing_library, current, failure, has_condition, kill_reader, run, start_site, table
from devices import expect
from gateways import folder, free_port, until

host = f"127.0.0.1:{free_port()}"
server = Server("bacnet", "bacnet_devices.py", host)

assert (listed := table("bacnet", host)) == {
    "accumulator-1": ["1234.5", "kWh", "good", "accumulator:1", "Heat"],
    "analog-input-1": ["21.3", "°C", "good", "analog-input:1", "Supply Air"],
    "analog-input-2": ["180.0", "Pa", "bad", "analog-input:2", "Duct Pressure"],
    "analog-input-3": ["4.5", "°C", "bad", "analog-input:3", "Outside Air"],
    "analog-value-1": ["-", "%", "bad", "analog-value:1", "Efficiency"],
    "binary-input-1": ["true", "good", "binary-input:1", "Fan"],
    "multi-state-value-1": ["2", "good", "multi-state-value:1", "Mode"],
}, listed

# The printed file is a selection. A bad point costs only itself, and a change of the file needs no restart.
points = folder / "ahu.points"
points.write_text(run("bacnet", host, "--print-points", *PATIENT)[1] + "gone = analog-input:9\r\ntypo = analog-inptu:1\n")
adapter = Adapter("bacnet", host, "--points", points, *PATIENT)
read = adapter.points()
assert read["supply_air"] == {"value": 21.3, "unit": "°C", "quality": "good"}, read
assert read["heat"]["kind"] == "counter" and read["efficiency"] == {"value": None, "unit": "%", "quality": "bad"}, read
assert "has no analog-input 9" in read["gone"]["error"] and "write it like" in read["typo"]["error"], read
points.with_suffix(".new").write_text("fan = binary-input:1\n")
points.with_suffix(".new").rename(points)
until("the new selection is read", lambda: adapter.points().keys() == {"fan"})

# Behind the router, beside that adapter: 206 bytes without segmentation, no ReadPropertyMultiple, and large requests that are dropped.
small = table("bacnet", host, "--station", "2001:5")
assert len(small) == 60 and small["analog-value-159"][::4] == ["25.9", "Temperature of the room 59 on the third floor"], small
assert [row[0] for row in table("bacnet", host, "--station", "2001:6").values()] == ["20.0", "20.1", "20.2", "20.3", "20.4"]
adapter.stop()
selection = [f"--point=room{number}=analog-value:{100 + number}" for number in range(31)]
adapter = Adapter("bacnet", host, "--station", "2001:7", "--timeout", "2", *selection)
read = adapter.points()
assert [point.get("value") for point in read.values()] == [20 + number / 10 for number in range(30)] + [None], read
adapter.stop()
adapter = Adapter("bacnet", host, "--station", "2001:6", "--timeout", "1", "--point=mute=analog-value:666", selection[0])
until("a silent point costs only itself", lambda: (found := adapter.points())["room0"].get("value") == 20 and "no-response" in found["mute"]["error"])
adapter.stop()
assert "network number" in failure("bacnet", host, "--station", "2001:9", "--timeout", "0.3")

# Two adapters on one port would get each other's answers.
port = free_port()
adapter = Adapter("bacnet", host, "--local-port", port, *PATIENT)
adapter.points()
assert f"cannot open UDP port {port}" in failure("bacnet", host, "--local-port", port)
adapter.stop()

check_missing_library("bacnet", host)

gateway = kill_reader(start_site("ahu", "bacnet", host, "--timeout", "1"), "ahu/analog-input-1")
expect(gateway, {"ahu/analog-input-1": (21.3, "°C"), "ahu/binary-input-1": True, "ahu/accumulator-1": (1234.5, "kWh")})
server.process.send_signal(signal.SIGUSR1)
until("the broken sensor is bad", lambda: current(gateway, "ahu/analog-input-1").get("quality") == "bad")
server.kill()
until("the silence is a condition", lambda: has_condition(gateway, f"no answer from the BACnet device {host}"))
server = Server("bacnet", "bacnet_devices.py", host)
until("the device is read again", lambda: current(gateway, "ahu/analog-input-1").get("quality") == "good")
until("the condition ends", lambda: not has_condition(gateway, "no answer from the BACnet device"))
gateway.stop()
print("passed")
