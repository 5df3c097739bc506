"""On a small card, `covey check` estimates the covered outage from the ring that the gateway really makes."""

import re
import subprocess

from devices import covey
from gateways import folder, start_gateway, until

card = folder / "card"
card.mkdir()
subprocess.run(["sh", "-ec", "mkfs.ext4 -q card.img 330M; mount -o loop card.img card"], cwd=folder, check=True)
(folder / "covey.toml").write_text(f'gateway = {{ name = "north", data_dir = "{card}/covey" }}\napi.socket = "{folder}/covey.sock"\n')


def estimated_mebibytes():
    code, output = covey("check", "covey.toml")
    assert code == 0 and (size := re.search(r"a ring of (\d+) MiB", output)), output
    return int(size[1])


try:
    before = estimated_mebibytes()
    gateway = start_gateway("covey.toml")
    until("it answers", (folder / "covey.sock").exists)
    gateway.terminate()
    gateway.wait()
    made = (card / "covey/ring").stat().st_size >> 20
    assert 64 <= made <= 110 and abs(before - made) <= 4 and estimated_mebibytes() == made, (before, made)
finally:
    subprocess.run(["umount", "--lazy", card], check=True)
print("passed")
