"""A backup carries the files of adapters and libraries, a restore rewrites their paths, and the backup names what it lacks."""

import pathlib
import shutil
import tarfile
import tomllib
import urllib.parse

from devices import covey, device
from gateways import folder

etc, outside, new = (folder / name for name in ("etc", "outside", "new"))
for made in etc, outside, new, folder / "data":
    made.mkdir()
FILES = [etc / "ups.points", *(outside / name for name in ("community", "opcua-client.der", "opcua-client.key", "own.der", "pg.pem", "kafka.pem"))]
for path in *FILES, outside / "sensor.py":
    path.write_text(f"contents of {path.name}\n")


def adapter(name, *words):
    return device(name, "exec", 'decoder = "points"', f"command = {['env', f'COVEY_ADAPTER_LIBRARIES={outside}', 'covey-adapter', *words]}")


(etc / "covey.toml").write_text(
    f'gateway = {{ name = "north", data_dir = "{folder}/data" }}\napi.socket = "{folder}/socket"\n'
    + adapter("ups", "snmp", "127.0.0.1", "--points", f"{etc}/ups.points", f"--community-file={outside}/community")
    + adapter("opcua", "opcua", "127.0.0.1", "--below", "Kühlung", "--trust", "ab" * 32)
    + adapter("own", "opcua", "127.0.0.1", "--certificate", f"{outside}/own.der", "--trust", "ab" * 32)
    + adapter("lost", "bacnet", "127.0.0.1", "--points", f"{etc}/lost.points")
    + device("script", "exec", f'command = ["python3", "{outside}/sensor.py"]')
    + f'[[upload]]\nname = "pg"\nsink = "postgres"\nurl = "postgresql://127.0.0.1/site?sslrootcert={outside}/pg.pem&sslmode=require"\n'
    + f'[[upload]]\nname = "kafka"\nsink = "kafka"\nservers = "127.0.0.1:9092"\nproperties = {{ "ssl.ca.location" = "{outside}/kafka.pem" }}\n'
)
code, text = covey("check", etc / "covey.toml")
assert code == 0 and text.count("which does not exist") == 1 and f"needs {etc}/lost.points" in text, text

code, text = covey("backup", "north.tar.gz", "--no-readings", "--config", etc / "covey.toml")
assert code == 0 and f"lacks {outside}/sensor.py" in text and f"lacks {etc}/lost.points: it does not exist" in text, text
shutil.rmtree(etc)
shutil.rmtree(outside)
code, text = covey("restore", "--from", "north.tar.gz", "--output", new / "covey.toml")
assert code == 0 and not outside.exists(), text

restored = tomllib.loads((new / "covey.toml").read_text())
commands = {entry["id"]: [part for word in entry["command"] for part in word.split("=")] for entry in restored["device"]}


def option(name, word):
    assert commands[name].count(word) == 1, commands
    return commands[name][commands[name].index(word) + 1]


postgres, kafka = restored["upload"]
paths = [
    option("ups", "--points"), option("ups", "--community-file"), option("opcua", "--certificate"), option("opcua", "--key"),
    option("own", "--certificate"), urllib.parse.parse_qs(postgres["url"].partition("?")[2])["sslrootcert"][0],
    kafka["properties"]["ssl.ca.location"],
]
assert [pathlib.Path(path).read_text() for path in paths] == [f"contents of {path.name}\n" for path in FILES]
assert option("own", "--key") == option("opcua", "--key")

TEMPLATE = b"registers.power = { address = 4 }\n"
(new / "meter.toml").write_bytes(TEMPLATE)
with (new / "covey.toml").open("a") as file:
    file.write(device("meter", "modbus", 'host = "127.0.0.1"', 'template = "meter.toml"'))
assert covey("backup", "north.tar.gz", "--no-readings", "--config", new / "covey.toml")[0] == 0
with tarfile.open(folder / "north.tar.gz") as archive:
    assert TEMPLATE in [archive.extractfile(member).read() for member in archive]
print("passed")
