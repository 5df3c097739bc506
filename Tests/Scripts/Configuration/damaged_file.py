"""A damaged covey.toml replaces neither the running configuration nor its copy. An edit is not taken for damage."""

import os
import subprocess

from gateways import Gateway, folder, program, until
from unattended import Phone, conditions, reload

(folder / "service").mkdir()
os.environ["STATE_DIRECTORY"] = str(folder / "service")
phone = Phone()
ALARM = '[[alarm]]\nname = "hot"\nseries = "air/t"\nabove = 35\n'
gateway = Gateway("north", phone.toml + "# The alarms\n" + ALARM)
settings, copy = folder / "north.toml", folder / "north/last-configuration.toml"
valid = settings.read_text()
until("the copy is saved", copy.exists)


def is_damaged():
    return "is damaged" in conditions(gateway).get("configuration-refused", "")


def restore():
    assert copy.read_text() == valid
    settings.write_text(valid)
    reload(gateway)
    until("the fault ends", lambda: not conditions(gateway).keys() & {"configuration-refused", "data-lost"})


for damaged in ["", valid[: valid.index("alarms\n")], valid[: -len("5\n")], valid[:100] + "\0" * 100]:
    settings.write_text(damaged)
    reload(gateway)
    until("the reload reports the damage", is_damaged)
    if not damaged:
        phone.wait_for("is damaged")
    gateway.stop()
    gateway.start()
    assert is_damaged(), conditions(gateway)
    restore()

# An editor may leave out the last line break, also after the last entry was deleted.
shortened = valid[: valid.index("\n[[alarm]]")]
settings.write_text(shortened)
reload(gateway)
until("the edit is in use", lambda: copy.read_text() == shortened)
gateway.stop()
settings.write_text(shortened + "\nfault_dely = 1")
result = subprocess.run([program, "run", "--config", settings], cwd=folder, capture_output=True, text=True, timeout=200)
assert result.returncode == 1 and "unknown key `fault_dely`" in result.stderr, result

# The copy in a former data directory is not the last one.
for data_dir in ["service", "ssd"]:
    settings.write_text(valid.replace('data_dir = "north"', f'data_dir = "{data_dir}"'))
    gateway.start()
    until("the copy is saved", (folder / data_dir / copy.name).exists)
    gateway.stop()
settings.write_text("\0" * len(valid))
gateway.start()
assert "ssd/last-configuration.toml" in conditions(gateway)["configuration-refused"], conditions(gateway)

# The folder has moved, and the same edit has a mistake.
gateway.stop()
(folder / "ssd").rename(folder / "larger")
settings.write_text(valid.replace('gateway = { name = "north", data_dir = "north", clock = "always" }', '[gateway]\ndata_dir = "larger"\nhodl = 1\n'))
os.environ["RUNTIME_DIRECTORY"] = str(folder)
(folder / "start-refused").touch()
gateway.start()
assert "hodl" in conditions(gateway)["configuration-refused"], conditions(gateway)
print("passed")
