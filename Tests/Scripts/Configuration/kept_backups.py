"""A backup never replaces one that has more, and the kept ones have a limit."""

import shutil

from devices import covey
from gateways import Gateway, folder

gateway = Gateway("north")
gateway.send("air", t=20)
backup = folder / "north.tar.gz"


def back_up(*options):
    code, text = covey("backup", *options, backup, "--config", "north.toml")
    assert code == 0, text
    return backup.read_bytes()


def kept():
    return [path.read_bytes() for path in folder.glob("north.tar.gz.*")]


back_up()
with_history = back_up()
assert not kept()
back_up("--no-readings")
back_up("--no-readings")
assert kept() == [with_history]

# The card is lost. The backups of its successor push each other out, but not the only one of the old card.
gateway.kill()
shutil.rmtree(folder / "north")
gateway.start()
gateway.send("air", t=21)
for _ in range(6):
    newest = back_up()
    back_up("--no-readings")
assert len(kept()) == 4 and with_history in kept() and newest in kept()
print("passed")
