"""The access list of a board closes the topics of uploads, but cuts off neither a device nor the receiver of an earlier version."""

from boards import METER, OWN_BROKER, Board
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
assert "topics-open" not in board.conditions()

# An earlier version has closed too much for one upload, and nothing for the two others.
earlier = "user sensor\ntopic deny covey/#\ntopic deny sensors/+\ntopic readwrite #\nuser operator\ntopic readwrite #\n"
own_part = "# Covey keeps the lines from here to the next such comment up to date.\n{}# Your own lines may follow.\n"
(board.root / "etc/mosquitto/covey-sensors.acl").write_text(own_part.format(earlier))
restart(METER + uploads)
expect(["sensors/meter", "board1/readings", "plant/board1"], ["sensors/board1", "covey/door"])
until("the gateway warns", lambda: "topics-open" in board.conditions())

restart(METER + uploads + upload("later", "later/readings"))
expect(["plant/board1"], ["later/readings"])

(board.root / "var/lib/covey-setup/open-topics").unlink()
restart(METER + uploads)
expect(["sensors/meter"], ["board1/readings", "plant/board1"])

for sections, warning in [
    (METER + upload("logs", "sensors/{log}"), "sensors can read and forge"),
    (device("siren", "covey-alarms/siren"), "is reserved for Covey"),
    (device("echo", "board1/readings") + uploads, "readings would loop"),
]:
    board.configure(OWN_BROKER + sections)
    assert warning in " ".join(board.run(f"{program} check /etc/covey/covey.toml 2>&1").split()), warning
print("passed")
