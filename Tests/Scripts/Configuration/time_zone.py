"""A schedule follows a change of the board's time zone. An edit that nobody has applied stays without effect."""

import ctypes
import os
import shutil
import signal
import subprocess
import time

from gateways import Gateway, folder, until

CLONE_NEWNS = 0x20000
assert ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0, "only root can give the gateway its own time zone"
subprocess.run(["mount", "--make-rprivate", "/"], check=True)
zone = folder / "localtime"
shutil.copyfile("/usr/share/zoneinfo/UTC", zone)
subprocess.run(["mount", "--bind", zone, "/etc/localtime"], check=True)
os.environ.pop("TZ", None)

hour = time.gmtime().tm_hour
gateway = Gateway("north", f"""
    [[alarm]]
    name = "night-flow"
    series = "water/flow"
    above = 1
    schedule = "{(hour + 10) % 24:02}:30-{(hour + 14) % 24:02}:30"
    """)
settings = folder / "north.toml"
settings.write_text(settings.read_text().replace("above = 1", "above = 100"))


def is_active(alarm="night-flow"):
    gateway.send("water", flow=5)
    return any(reading["metric"].startswith(alarm) and reading["value"] for reading in gateway.get("/v1/latest"))


assert not is_active()
shutil.copyfile("/usr/share/zoneinfo/Etc/GMT-12", zone)
until("the schedule has begun", is_active)

# A file that cannot be read is no change to UTC.
zone.write_bytes(b"")
settings.write_text(settings.read_text().replace("above = 100", "above = 1").replace("night-flow", "renamed"))
gateway.process.send_signal(signal.SIGHUP)
until("the new alarm is within its schedule", lambda: is_active("renamed"))
print("passed")
