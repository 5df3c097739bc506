"""The nightly backup keeps a few files, has the readings only on another disk, and reports a disk that is missing or full."""

import atexit
import subprocess
import tarfile

import webhooks
from devices import covey
from gateways import Gateway, folder, until

notifications = []
port = webhooks.serve(lambda request: notifications.append(request.body.decode()))
north = Gateway("north", f'[[notify]]\nname = "phone"\nurl = "http://127.0.0.1:{port}/"')
north.send("air", t=1)
file, disk = folder / "north.toml", folder / "disk"
original = file.read_text()


def back_up(path):
    file.write_text(original.replace('clock = "always"', f'clock = "always", backup_dir = "{path}"'))
    return covey("backup", "--nightly", "--config", "north.toml")[0]


def faults():
    """The gateway looks at each start, and then once a minute."""
    north.stop()
    north.start()
    north.send("air", t=2)
    return [found["text"] for found in north.get("/v1/status")["conditions"] if found["code"] == "backup-failed"]


def has_readings(path):
    with tarfile.open(path / "north.tar.gz") as archive:
        return any(name.startswith("ring/") for name in archive.getnames())


assert back_up(disk) == 1 and not disk.exists()
assert "its disk is missing" in until("it is a fault", faults)[0]
until("the phone is told", lambda: any("the nightly backup has failed" in text for text in notifications))

disk.mkdir()
assert [back_up(disk) for _ in range(7)] == [0] * 7
assert len(list(disk.iterdir())) == 5 and not has_readings(disk)
assert not faults()

subprocess.run(["mount", "-t", "tmpfs", "-o", "size=90m", "disk", disk], check=True)
atexit.register(subprocess.run, ["umount", disk], check=False)
assert back_up(disk) == 1 and not list(disk.iterdir())
assert "90 MiB free" in until("it is a fault", faults)[0]

subprocess.run(["mount", "-o", "remount,size=200m", disk], check=True)
assert back_up(disk) == 0 and has_readings(disk)
print("passed")
