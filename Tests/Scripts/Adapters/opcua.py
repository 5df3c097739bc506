"""covey-adapter opcua, with a server of asyncua: alone, and in a site of two gateways."""

import hashlib
import signal

from adapters import LIBRARIES, PATIENT, Adapter, Server, check_missing_library, current, failure, has_condition, kill_reader, start_site, table
from devices import expect
from gateways import folder, free_port, until

url = f"opc.tcp://127.0.0.1:{free_port()}"
(folder / "accepted").write_text("right secret")
password = folder / "password"
password.write_text("wrong secret\n")
server = Server("opcua", "opcua_server.py", url, folder)
fingerprint = hashlib.sha256((folder / "server.der").read_bytes()).hexdigest()
login = ["--user", "covey", "--password-file", password]

listed = table("opcua", url)
assert "not unique" in listed.pop("Pumps.Speed")[-1]
assert listed == {
    "Boiler.Burner": ["true", "good", "nsu=urn:plant;s=Boiler.Burner"],
    "Boiler.Flow": ["71.3", "°C", "good", "nsu=urn:plant;s=Boiler.Flow"],
    "Boiler.Pressure": ["1.8", "bar", "stale", "nsu=urn:plant;s=Boiler.Pressure"],
    "Boiler.Return": ["55.0", "°C", "bad", "nsu=urn:plant;s=Boiler.Return"],
    "Boiler.State": ["heating", "good", "nsu=urn:plant;s=Boiler.State"],
    "Pumps.Head": ["3.25", "good", "i=50041"],
}, listed
assert "has no name" in failure("opcua", url, "--point", "nsu=urn:plant;s=Boiler.Flow")
assert "no point can be read" in failure("opcua", url, "--point", "gone=nsu=urn:plant;s=Gone")

# No password goes to a server that the user has not named as trusted.
assert f"add --trust {fingerprint}" in failure("opcua", url, *login, *PATIENT)
assert "another certificate" in failure("opcua", url, *login, *PATIENT, "--trust", "0" * 64)
assert "login covey" not in server.lines()
assert "hunter2" not in failure("opcua", "opc.tcp://covey:hunter2@127.0.0.1") + failure("opcua", url, "--password", "hunter2")

# A wrong password is sent once, and a corrected one at once.
selection = {"flow": "nsu=urn:plant;s=Boiler.Flow", "gone": "nsu=urn:plant;i=9999", "curve": "nsu=urn:plant;s=Boiler.Curve", "index": "ns=2;s=Boiler"}
adapter = Adapter("opcua", url, *login, *PATIENT, "--trust", fingerprint, *(f"--point={name}={address}" for name, address in selection.items()))
for _ in range(3):
    line = adapter.line()
    assert line["reached"] is False and "refuses the login of covey" in line["error"] and "wrong secret" not in line["error"], line
assert server.lines().count("login covey") == 1
password.write_text("right secret\r\n")
read = adapter.points()
assert read["flow"] == {"value": 71.3, "unit": "°C", "quality": "good", "time": "2026-03-01T08:00:00.000Z"}, read
assert "no such node" in read["gone"]["error"] and "no single number" in read["curve"]["error"], read
assert "write nsu=urn:plant;s=Boiler" in read["index"]["error"], read
closed = server.lines().count("closed")
adapter.stop()
until("the session is closed", lambda: server.lines().count("closed") > closed)

check_missing_library("opcua", url, *login, "--allow-plain-password", "--below", "Boiler")

gateway = kill_reader(start_site("plc", "opcua", url, *login, *PATIENT, "--trust", fingerprint), "plc/Boiler.Flow")
expect(gateway, {"plc/Boiler.Flow": (71.3, "°C"), "plc/Boiler.Burner": True, "plc/Boiler.State": "heating"})
assert not current(gateway, "plc/Pumps.Speed").get("value")
server.process.send_signal(signal.SIGUSR1)
until("the broken sensor is not good", lambda: current(gateway, "plc/Boiler.Flow").get("quality") != "good")
server.kill()
until("the lost server is a condition", lambda: has_condition(gateway, f"no connection to the OPC UA server {url}"))

# After its restart the server has other indexes of namespaces, and accepts only this board's certificate.
server = Server("opcua", "opcua_server.py", url, folder, "--shifted", "--trust", LIBRARIES / "opcua-client.der")
until("the server is read again", lambda: current(gateway, "plc/Boiler.Flow").get("quality") == "good")
until("the condition ends", lambda: not has_condition(gateway, "the OPC UA server"))
gateway.stop()
other = ["--certificate", folder / "server.der", "--key", folder / "server.pem"]
assert "refuses this board's certificate" in failure("opcua", url, *PATIENT, "--trust", fingerprint, *other)
print("passed")
