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


def token_of_test():
    assert covey("notify", "test", "phone", "--socket", south.socket)[0] == 0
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
succeeds(north, lambda text: text.replace("\n", "\r\n"))
assert token_of_test() == "Bearer third" and "file-unshared" not in conditions()

# An entry from another editor keeps the phone when the board gets a notifier, and can then move while it is active.
board.write_text(board.read_text() + alarm("own"))
output = succeeds(north, adding('\n[[notify]]\nname = "node-red"\nurl = "http://127.0.0.1:9/"\n'))
assert 'notify = ["node-red", "phone"]' in board.read_text() and "only this board has these" in output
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
print("passed")
