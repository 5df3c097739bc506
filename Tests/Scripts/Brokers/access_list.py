"""The access list of a board closes the topics of uploads and the commands of relays to sensors, but cuts off no device."""

import re
import signal
import subprocess

from boards import METER, OWN_BROKER, PASSWORD, Board
from gateways import program, until


def upload(name, topic):
    return f'[[upload]]\nname = "{name}"\nsink = "mqtt"\ntopic = "{topic}"\n'


def device(name, topic):
    return f'[[device]]\nid = "{name}"\ndriver = "mqtt"\ntopic = "{topic}"\ndecoder = "number"\n'


def expect(opened, closed):
    sensor = until("the broker runs", lambda: board.connect("sensor"))
    for topic in opened + closed:
        sensor.subscribe(topic)
        sensor.publish(topic, "probe")
        assert ("probe" in sensor.sync()) == (topic in opened), topic
    sensor.close()


def restart(sections):
    board.stop("covey")
    board.stop("mosquitto")
    (board.root / "run/covey/setup-request").unlink(missing_ok=True)
    board.configure(OWN_BROKER + sections)
    board.set_up()


uploads = upload("beside", "sensors/{gateway}") + upload("named", "{site}/readings") + upload("apart", "plant/{gateway}")
board = Board(OWN_BROKER + METER + device("door", "covey/door") + uploads).set_up()
expect(["sensors/meter", "covey/door"], ["sensors/board1", "board1/readings", "plant/peer", "covey/board1/a/b", "covey-set/board1/a"])

# An earlier version has closed too much for one upload, and nothing for the two others.
earlier = "user sensor\ntopic deny covey/#\ntopic deny sensors/+\ntopic readwrite #\nuser operator\ntopic readwrite #\n"
own_part = "# Covey keeps the lines from here to the next such comment up to date.\n{}# Your own lines may follow.\n"
(board.root / "etc/mosquitto/covey-sensors.acl").write_text(own_part.format(earlier))
restart(METER + uploads)
expect(["sensors/meter"], ["sensors/board1", "covey/door", "board1/readings", "plant/board1"])

# A reload of both programs closes the commands of a relay that has got a protection.
RELAY = '[[device]]\nid = "{0}"\ndriver = "mqtt"\ntopic = "tele/{0}/SENSOR"\ndecoder = "tasmota"\ncommands = "tasmota"\n'
board.configure(OWN_BROKER + METER + RELAY.format("lamp") + RELAY.format("pump") + 'min_off = "1 min"\n')
(board.root / "run/covey/setup-request").unlink(missing_ok=True)
board.services["covey"].send_signal(signal.SIGHUP)
board.follow_request()
board.services["mosquitto"].send_signal(signal.SIGHUP)
plug = board.connect("sensor", "plug")
plug.subscribe("cmnd/#")


def arrives(user, topic, payload="probe"):
    client = board.connect(user, "button")
    client.publish(topic, payload)
    client.sync()
    client.close()
    return payload in plug.sync()


until("the plugin has the limits", lambda: not arrives("sensor", "cmnd/pump/POWER"))
assert not any(arrives("sensor", f"cmnd/{topic}") for topic in ["pump/Backlog", "tasmotas/POWER", "DVES_00A1B2_fb/POWER"])
assert arrives("sensor", "cmnd/lamp/POWER") and arrives("operator", "cmnd/pump/POWER") and arrives("sensor", "cmnd/pump/POWER", "")
assert not arrives("sensor", "cmnd/pump/TimedPower1", "") and not arrives("sensor", "cmnd/tasmotas/Restart", "")
until("the gateway names the client", lambda: not arrives("sensor", "cmnd/pump/POWER") and "clients-refused" in board.conditions())
will = ["--will-topic", "cmnd/pump/POWER", "--will-payload", "ON", "-t", "cmnd/lamp/POWER", "-l", "-i", "dying"]
with subprocess.Popen(["mosquitto_pub", "-h", board.host, "-u", "sensor", "-P", PASSWORD, *will], stdin=subprocess.PIPE, bufsize=0) as dying:
    until("it is connected", lambda: dying.stdin.write(b"here\n") and "here" in plug.sync())
    dying.kill()
until("the broker has noticed its death", lambda: re.search("[Cc]lient dying.*(closed|disconnect)", (board.card / "mosquitto.log").read_text()))
assert "ON" not in plug.sync(), "a last will is a command too"
for name, status in [("covey-board1", 5), ("covey-board1-publish", 5), ("covey-board12", 0)]:
    login = ["-h", board.host, "-u", "sensor", "-P", PASSWORD, "-i", name]
    assert subprocess.run(["mosquitto_pub", *login, "-t", "a", "-m", "1"], capture_output=True, check=False).returncode == status, name

for sections, warning in [
    (METER + upload("logs", "sensors/{log}"), "sensors can read and forge"),
    (device("siren", "covey-alarms/siren"), "is reserved for Covey"),
    (device("echo", "board1/readings") + uploads, "readings would loop"),
]:
    board.configure(OWN_BROKER + sections)
    assert warning in " ".join(board.run(f"{program} check /etc/covey/covey.toml 2>&1 || true").split()), warning
print("passed")
