"""Makes a board use every feature, and keeps its card as a template: once after SIGKILL, and once after a stop.

COVEY_TEMPLATES names a folder in which the templates stay for the next run with the same program. Scripts may share it.
"""

import base64
import fcntl
import json
import os
import pathlib
import random
import shutil
import tempfile

import board_view
import cards
import cases
from cases import wait_for, wait_for_none
from gateways import folder, now, program
from greenhouse import DAY, TODAY
from histories import MOTOR_READINGS, OLD_READINGS, RECENT_READINGS
from used_board import LIVE_SENSORS, QUIET_SENSORS, Phone, UsedBoard, preloading, site_file

temporary = tempfile.TemporaryDirectory(prefix="covey-templates-")
TEMPLATES = pathlib.Path(os.environ.get("COVEY_TEMPLATES", temporary.name))
ANNOUNCEMENT = {"name": "Moisture", "state_topic": "garden/bed", "unit_of_measurement": "%", "unique_id": "bed-moisture",
                "device": {"identifiers": ["bed"], "name": "bed"}}


def folder_of(kind, builder):
    return TEMPLATES / (kind if builder == program else f"earlier-{kind}")


class Template:
    """`kind` is `stopped` or `killed`. `view` is what the board showed, and `tokens` has those of the phones."""

    def __init__(self, kind, builder=program):
        self.folder = folder_of(kind, builder)
        self.data = self.folder / "data"
        record = json.loads((self.folder / "record.json").read_text())
        self.date, self.view, self.tokens, self.windows = (record[key] for key in ["date", "view", "tokens", "windows"])

    def board(self):
        """Returns a stopped board with a copy of the card. Its clock goes on from the template's."""
        return UsedBoard(self.date + 5, self.folder)


def make(builder=program):
    TEMPLATES.mkdir(parents=True, exist_ok=True)
    with (TEMPLATES / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder_of("stopped", builder) / "record.json").exists():
            cases.run({"the templates": lambda: build(builder)})


def fill_segments(board):
    """Stores 13 MiB of old readings that cannot be compressed. Earlier ones can then expire, as their merged segment is full."""
    chance = random.Random(82)
    for first in range(0, 66_000, 750):
        texts = [base64.b64encode(chance.randbytes(192)).decode() for _ in range(750)]
        board.store("camera", [("frame", "", text, TODAY - 20 * DAY + first + place) for place, text in enumerate(texts)])


def apply_site_file(board, frost):
    (folder / "site.toml").write_text(site_file(frost))
    board.output("site", "apply", "site.toml")


def set_up(board):
    board.output("key", "generate", "cluster.key")
    board.start([*preloading("fatal_text"), "SWIFT_BACKTRACE=enable=no"])
    peer = board.start_peer()
    board.output("key", "rotate")
    board.output("leave", "--socket", peer.socket)
    peer.stop()
    wait_for("the board is single again", lambda: board.run("forget", "south") and not board.get("/v1/peers"))
    (folder / "phone.token").write_text(Phone.TOKEN + "\n")
    apply_site_file(board, frost=-2)


def store_old_history(board):
    board.store("meter", [("energy", "kWh", value, t) for t, value in OLD_READINGS.items()])
    fill_segments(board)


def store_recent_history(board):
    board.store("meter", [("energy", "kWh", value, t) for t, value in RECENT_READINGS.items()])
    board.store("motor", [("speed", "", value, t) for t, value in MOTOR_READINGS.items()])
    wait_for("the index has a file", lambda: board.get("/v1/ring")["index"]["files"])


def use_devices(board):
    def is_announced():
        board.relays.client.publish("homeassistant/sensor/bed/config", json.dumps(ANNOUNCEMENT), qos=1)
        board.relays.client.publish("garden/bed", "41", qos=1)
        return board.latest("found-*")

    wait_for("the announced device is read", is_announced)
    board.own_relays.client.publish("tele/gate/SENSOR", json.dumps({"DS18B20": {"Id": "0316A2794FFF", "Temperature": 5}}), qos=1)
    if board_view.knows_probes(board):
        wait_for("the probe has its series", lambda: board.get("/v1/probes"))
    for series, (value, unit) in (LIVE_SENSORS | QUIET_SENSORS).items():
        board.measure(series, value, unit)
    board.measure("oven/power", 3_600_000, "W")
    wait_for("the total grows", lambda: board.latest("derived/used").get("value"))
    board.measure("oven/power", 0, "W")
    off = board.latest("oven/power")["t"]
    wait_for("the total rests", lambda: board.latest("derived/used")["t"] > off + 1000)


def decide(board):
    """Returns the tokens of the phones."""
    board.order("PUT", "/v1/rules/control/heating?on_below=12")
    board.order("PUT", "/v1/rules/alarm/frost?below=3")
    board.order("PUT", "/v1/rules/alarm/low-tank?series=tank/level&below=15&notify=phone")
    board.order("PUT", "/v1/page/device%2Ffridge", json.dumps({"name": "Milk"}))
    board.output("devices", "retire", "old-probe")
    board.output("override", "valve", "off", "--for", "7d")
    wait_for("both alarms are notified", lambda: {"too-warm", "damp"} <= set(board.phone.alarms()))
    board.output("alarms", "ack", "too-warm")
    board.output("alarms", "silence", "frost", "--for", "7d")
    for bucket in board_view.BUCKETS:
        board.output("state", "put", bucket, "first", f"first of {bucket}")
    for device in "bell", "gate":
        board.output("command", device, "on", "--id", f"first-{device}")
    tokens = {name: json.loads(board.output("web", "--json", "--phone", name))["token"] for name in ["Anna", "Ben"]}
    board.output("web", "--revoke", "Ben")
    return tokens


def crash(board):
    """The library fatal_text.c ends the gateway while it reads this message."""
    def has_crashed():
        board.own_relays.client.publish("tele/gate/SENSOR", json.dumps({"note": "this text ends the process"}))
        return board.process.poll() is not None

    wait_for("the gateway crashes", has_crashed)


def keep(board, kind, view, tokens):
    target = folder_of(kind, board.program)
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(parents=True)
    cards.copy(cards.DATA, target / "data")
    shutil.copy(folder / "cluster.key", target)
    (target / "record.json").write_text(json.dumps(dict(date=now(), view=view, tokens=tokens, windows=board.windows())))


def build(builder):
    board = UsedBoard(TODAY)
    board.program = builder
    # A merged block expires with its newest reading, which may be an event of the set-up.
    board.configure(keep="1 s")
    set_up(board)
    store_old_history(board)
    wait_for("the old readings have expired", lambda: not board.readings("meter"))
    # Queries show an expiry before it is on the card. The commit of this reading has it at the latest.
    board.store("camera", [("frame", "", "last", TODAY - 19 * DAY)])
    crash(board)
    board.configure()
    board.start()
    # It comes after the crash, as a gateway gives up a new site file at its third crash.
    apply_site_file(board, frost=2)
    store_recent_history(board)
    use_devices(board)
    tokens = decide(board)
    board.upload_a_window()
    wait_for_none(lambda: board_view.missing_features(board_view.look(board, tokens)))
    # The gateway saves the budget's count in the background.
    wait_for("the budget's count is on the card", lambda: any(b"upload-month/" in path.read_bytes() for path in cards.DATA.glob("covey.db*")))
    view = board_view.look(board, tokens)
    board.kill()
    keep(board, "killed", view, tokens)
    board.start()
    wait_for_none(lambda: board_view.differences(view, board_view.look(board, tokens)))
    board.stop()
    keep(board, "stopped", view, tokens)
