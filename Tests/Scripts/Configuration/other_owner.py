"""After a start as root, the service leaves root's files alone, and has all its data again after chown."""

import os
import shutil
import subprocess

import gateways
from devices import covey, readings
from gateways import Gateway, folder, until
from unattended import Phone, conditions

NOBODY = 65534
assert os.geteuid() == 0, "this test needs root"
phone = Phone()
gateway = Gateway("north", phone.toml + '[[alarm]]\nname = "hot"\nseries = "air/t"\nabove = 35\n')
data = folder / "north"
gateway.send("air", t=20)
assert covey("alarms", "silence", "hot", "--for", "1h", "--socket", gateway.socket)[0] == 0
gateway.stop()
# The other user may be unable to reach the build folder.
gateway.program = shutil.copy(gateway.program, folder)


def give_to_service():
    subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", folder], check=True)


give_to_service()
settings = folder / "north.toml"
settings.write_text(settings.read_text().replace('log.level = "error"', 'log.level = "warning"'))
as_root = gateways.start(gateway.program, "run", "--config", "north.toml", stderr=subprocess.PIPE, text=True)
until("it answers", lambda: gateway.get("/v1/version"))
as_root.terminate()
assert "belongs to user nobody" in as_root.communicate()[1]
gateways.gateway_prefix = lambda: ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]

for pattern in ["site/rules*", "covey.db*", "ring", "files.json*"]:
    give_to_service()
    forbidden = list(data.glob(pattern))
    for path in forbidden:
        os.chown(path, 0, 0)
        path.chmod(0o600)
    before = {path: path.read_bytes() for path in forbidden}
    phone.posts.clear()
    gateway.start()
    phone.wait_for("sudo chown -R")
    assert "data-lost" not in conditions(gateway), conditions(gateway)
    gateway.stop()
    assert {path: path.read_bytes() for path in data.glob(pattern)} == before, pattern

give_to_service()
gateway.start()
assert [silence["pattern"] for silence in gateway.get("/v1/alarms")["silences"]] == ["hot"]
assert [reading["value"] for reading in readings(gateway, "air/*")] == [20]
assert not conditions(gateway).keys() & {"data-lost", "save-failing", "disk-not-writable"}, conditions(gateway)
print("passed")
