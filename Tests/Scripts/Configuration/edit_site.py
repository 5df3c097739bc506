"""In a site, `covey edit` shows one text, and puts each new entry where it belongs."""

import signal

import webhooks
from devices import covey
from editing import adding, alarm, alarm_names, edit, replacing, succeeds
from gateways import Gateway, folder, free_port, until, wait_until_settled

ports, phone_port, tokens = [free_port(), free_port()], free_port(), []
webhooks.serve(lambda request: tokens.append(request.headers["Authorization"]), port=phone_port)
north, south = (
    Gateway(name, f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = ["127.0.0.1:{ports[0]}"]\n')
    for name, port in zip(["north", "south"], ports, strict=True)
)
wait_until_settled([north, south])
(folder / "site.toml").write_text('[site]\nname = "north"\n[[state]]\nname = "modes"\n')
assert covey("site", "apply", "site.toml", "--socket", north.socket)[0] == 0
board = folder / "north.toml"


def site():
    return covey("site", "show", "--socket", south.socket)[1]


def above_divider(entries):
    return replacing("\n#### SITE FILE", entries + "\n#### SITE FILE")


def token_of_test(notifier="phone"):
    assert covey("notify", "test", notifier, "--socket", south.socket)[0] == 0
    return tokens[-1]


def conditions():
    return [each["code"] for each in north.get("/v1/status")["conditions"]]


# 0.0.0.0 reaches this machine, and is no loopback address.
PHONE = f'\n[[notify]]\nname = "phone"\nurl = "http://0.0.0.0:{phone_port}/"\ntoken_file = "{folder}/phone.token"\n'
WIRED = '\n# The clock.\n[[device]]\nid = "wired"\ndriver = "exec"\ncommand = ["/bin/date", "+%s"]\ndecoder = "number"\ninterval = "1 s"\n'
code, output = edit(north, adding(PHONE))
assert code == 1 and "phone.token" in output and "phone" not in site()
(folder / "phone.token").write_text("first\n")
output = succeeds(north, lambda text: above_divider(alarm("frost"))(text) + WIRED + PHONE)
assert "# About frost." in site() and "wired" not in site() and "# The clock." in board.read_text() and "frost" not in board.read_text()
assert "the token is sent unencrypted" in output and "site file:" not in output
assert "device wired runs only on this board" in output and alarm_names(south) == ["frost"] and token_of_test() == "Bearer first"

# The line of a mistake is that of the text, although its entry has moved.
code, output = edit(north, above_divider(alarm("ice", "notify = ['nobody']\n")))
line = (folder / "north.draft.toml").read_text().split("\n").index("notify = ['nobody']") + 1
assert code == 1 and f"north.draft.toml:{line}:" in output
code, output = edit(north, replacing("#### SITE FILE", "#"))
assert code == 1 and "needs one line" in output

# A new token in the file that the owner knows.
(folder / "phone.token").write_text("second\n")
north.process.send_signal(signal.SIGHUP)
until("the status names the file", lambda: "file-unshared" in conditions())
succeeds(north, lambda text: text)
assert token_of_test() == "Bearer second" and "file-unshared" not in conditions()
# It is no new one once the site has a newer.
(folder / "copy").mkdir()
(folder / "copy/phone.token").write_text("third\n")
(folder / "copy/site.toml").write_text(site())
assert covey("site", "apply", "copy/site.toml", "--socket", south.socket)[0] == 0
(folder / "phone.token").write_text("second\n")
succeeds(north, lambda text: text.replace("\n", "\r\n"))
assert token_of_test() == "Bearer third" and "file-unshared" not in conditions()

# An entry from another editor keeps the phone when the board gets a notifier, and can then move while it is active.
board.write_text(board.read_text() + alarm("own"))
output = succeeds(north, adding('\n[[notify]]\nname = "node-red"\nurl = "http://127.0.0.1:9/"\n'))
assert 'notify = ["node-red", "phone"]' in board.read_text() and "only this board has these" in output
assert 'notify = ["phone", "node-red"]' in site()
north.send("air", t=0)
active = until("both are active", lambda: len(alarms := north.get("/v1/status")["alarms"]) == 2 and alarms)
succeeds(north, lambda text: text, answers="\n")
assert alarm_names(south) == ["frost", "own"] and "own" not in board.read_text() and north.get("/v1/status")["alarms"] == active


def meanwhile(text):
    assert covey("site", "rollback", "--socket", south.socket)[0] == 0
    return text + alarm("late")


code, output = edit(north, meanwhile)
assert code == 1 and "meanwhile" in output and "late" in (folder / "north.draft.toml").read_text() and "late" not in site()

# The gateway refuses the site's part, so the board's part is undone too.
before = board.read_text()
code, output = edit(north, lambda text: text.replace("The clock", "A clock").partition("[[state]]")[0])
assert code != 0 and "--force" in output and board.read_text() == before and alarm_names(north) == ["frost"]

# Another secret of the same name, in a folder of its own.
(folder / "chat").mkdir()
(folder / "chat/phone.token").write_text("of-chat\n")
CHAT = PHONE.replace('"phone"', '"chat"').replace("/phone.token", "/chat/phone.token")
board.write_text(board.read_text() + CHAT)
assert covey("site", "move", "--config", board)[0] == 0
(folder / "chat/phone.token").write_text("renewed\n")
succeeds(north, lambda text: text)
assert (token_of_test("chat"), token_of_test()) == ("Bearer renewed", "Bearer third")
succeeds(north, lambda text: text[:text.index('[[notify]]\nname = "chat"')])

# A relay of the site gets a control, and a further entry of it cannot use the board's broker.
RELAY = '\n[[device]]\nid = "heater"\ndriver = "mqtt"\nbroker = "nas"\ntopic = "tele/heater/SENSOR"\ndecoder = "tasmota"\n'
succeeds(north, adding('\n[[broker]]\nname = "nas"\nurl = "mqtt://0.0.0.0:9"\n' + RELAY + 'commands = "tasmota"\n'))
succeeds(north, above_divider('[[control]]\nname = "heating"\ndevice = "heater"\nseries = "air/t"\non_below = 1\noff_above = 2\n'))
assert "heating" in site()
code, output = edit(north, adding('\n[[broker]]\nname = "own"\nurl = "mqtt://127.0.0.1:9"\n' + RELAY.replace("nas", "own")))
assert code == 1 and "only this one has broker own" in output, output

# A change that south refuses, and one that south could not know to be the newest.
succeeds(south, adding(WIRED.replace("wired", "probe")))
code, output = edit(north, adding(RELAY.replace("heater", "probe")))
assert code == 1 and "undone, as south cannot use it" in output and "probe" not in site(), output
south.stop()
code, output = edit(south, adding(alarm("door")))
assert code != 0 and "needs a running gateway" in output, output
print("passed")
