"""At the broker of a single board, a batch is uploaded if a client may read it, has a session for it, or a bridge forwards it."""

import itertools
import signal
import subprocess

from boards import METER, OUTSIDE, OWN_BROKER, PASSWORD, Board
from gateways import Broker, start, until
from subscribers import TOPIC, UPLOAD, Subscriber, upload_of

board = Board(OWN_BROKER + METER + UPLOAD + 'linger = "0 s"\n', window="50 ms").set_up()
files = board.root / "etc/mosquitto"
for user in "display", "plant":
    subprocess.run(["mosquitto_passwd", "-b", files / "covey-sensors.passwd", user, PASSWORD], check=True)
with (files / "covey-sensors.acl").open("a") as access_list:
    access_list.write("user display\ntopic read sensors/#\ntopic write plant/#\npattern read %u/#\n")
board.services["mosquitto"].send_signal(signal.SIGHUP)
numbers = itertools.count(1)


def send():
    sensor = until("the broker runs", lambda: board.connect("sensor"))
    sensor.publish("sensors/meter", number := next(numbers), qos=1)
    sensor.close()
    until("it is stored", lambda: number in board.stored())
    return number


def wait_until_uploaded():
    until("all are uploaded", lambda: upload_of(board)["pending"] == 0)


def subscribe(user, topic, **options):
    client = board.connect(user, f"{user}-client", **options)
    client.subscribe(topic)
    return client


blind = [subscribe("sensor", "#"), subscribe("display", TOPIC)]
first = send()
until("the broker has answered", lambda: "no subscriber" in (upload_of(board).get("last_error") or "") or upload_of(board)["uploaded"])
assert upload_of(board)["uploaded"] == 0, upload_of(board)

with Subscriber(board.host, "plant") as subscriber:
    until("a client that may read the topic gets the batch", lambda: first in subscriber.values())
    wait_until_uploaded()

subscribe("operator", TOPIC, is_persistent=True).close()
queued = send()
wait_until_uploaded()
with Subscriber(board.host, "operator", "-c", "-i", "operator-client") as subscriber:
    until("the session has kept the batch", lambda: queued in subscriber.values())
board.connect("operator", "operator-client").close()

centre = Broker(host="0.0.0.0")
centre.client.subscribe("north/#", 1)
(files / "conf.d/bridge.conf").write_text(f"connection centre\naddress {OUTSIDE}:{centre.port}\ntopic batches out 1 plant/ north/\n")
board.stop("mosquitto")
board.start("mosquitto")
board.wait_for_broker()
blind = [subscribe("sensor", "#")]
send()
wait_until_uploaded()
until("the bridge forwards the batch", lambda: "north/batches" in dict(centre.messages))

# Debian starts mosquitto as root, so it can read a file that its plugin cannot.
(files / "conf.d/bridge.conf").chmod(0o600)
board.stop("mosquitto")
board.services["mosquitto"] = start(*board.enter, "/usr/sbin/mosquitto", "-c", "/etc/mosquitto/mosquitto.conf", stderr=subprocess.DEVNULL)
board.wait_for_broker()
blind = [subscribe("sensor", "#")]
send()
wait_until_uploaded()
print("passed")
