"""`covey init` offers to listen for longer if no new sensor has sent, and then finds one."""

import os
import pty
import subprocess

from gateways import folder, program, until
from mosquitto import Mosquitto

broker, file, transcript = Mosquitto(), folder / "covey.toml", folder / "transcript"
keyboard, terminal = pty.openpty()
with transcript.open("w") as output:
    process = subprocess.Popen(
        [program, "init", "--broker", f"mqtt://127.0.0.1:{broker.port}", "--output", file], stdin=terminal, stdout=output, stderr=output)
until("it asks", lambda: "No new sensor was found" in transcript.read_text())
os.write(keyboard, b"soon\n")
until("it names the limits", lambda: "from 1s to 10min" in transcript.read_text())
broker.client.publish("farm/pond", '{"oxygen": 7.5}', 1, retain=True)
os.write(keyboard, b"1s\n" + b"\n" * 8)
assert process.wait() == 0, transcript.read_text()
assert transcript.read_text().count("No new sensor was found") == 2, transcript.read_text()
assert "farm/pond" in file.read_text()
print("passed")
