"""A mistake in covey.toml fails a start. The next attempt of the service uses the last valid file, as nobody may be there to correct it."""

import os
import subprocess

from gateways import Gateway, folder, program, until
from unattended import owner_status


def conditions():
    return {found["code"]: found["text"] for found in owner_status(gateway)["conditions"]}


def expect_refusal():
    result = subprocess.run([program, "run", "--config", settings], cwd=folder, capture_output=True, text=True, timeout=200)
    assert result.returncode == 1 and "unknown key `hodl`" in result.stderr, result


os.environ["STATE_DIRECTORY"] = str(folder / "north")
gateway = Gateway("north")
settings = folder / "north.toml"
valid = settings.read_text()
until("the copy is saved", (folder / "north/last-configuration.toml").exists)
gateway.stop()
settings.write_text(valid + "hodl = 1\n")

# Outside of a service, every start fails.
expect_refusal()
expect_refusal()

os.environ["RUNTIME_DIRECTORY"] = str(folder)
for _ in range(2):
    expect_refusal()
    gateway.start()
    assert "unknown key `hodl`" in conditions()["configuration-refused"] and "data-lost" not in conditions(), conditions()
    gateway.stop()

expect_refusal()
settings.write_text(valid)
gateway.start()
assert "configuration-refused" not in conditions(), conditions()
gateway.stop()
settings.write_text(valid + "hodl = 1\n")
expect_refusal()
print("passed")
