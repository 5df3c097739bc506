"""On a single board, `covey edit` applies a valid text, and keeps any other without changing the gateway."""

from devices import covey
from editing import adding, alarm, alarm_names, edit, replacing, succeeds
from gateways import Gateway, folder

north = Gateway("north")
path, draft = folder / "north.toml", folder / "north.draft.toml"
path.write_text(path.read_text() + "\n")
before = path.read_text()

succeeds(north, adding(alarm("frost")))
assert alarm_names(north) == ["frost"] and path.read_text() == before + alarm("frost") and not draft.exists()

# A mistake, which the owner corrects at once.
output = succeeds(north, adding(alarm("ice", "hlod = '1 min'\n")), replacing("hlod", "hold"), answers="\n")
assert f"north.draft.toml:{path.read_text().count(chr(10))}:1: unknown key `hlod`" in output and alarm_names(north) == ["frost", "ice"]

# One that waits until the next day.
before = path.read_text()
code, output = edit(north, adding(alarm("snow", "notify = ['nobody']\n")))
assert code == 1 and "nobody" in output and path.read_text() == before and "snow" in draft.read_text()
succeeds(north, replacing("notify = ['nobody']\n", ""), answers="\n")
assert alarm_names(north) == ["frost", "ice", "snow"]


def meanwhile(text):
    code, output = covey("edit", "--config", path)
    assert code != 0 and "another covey edit" in output, output
    path.write_text(text + alarm("theirs"))
    return text + alarm("ours")


code, output = edit(north, meanwhile)
assert code == 1 and "meanwhile" in output and "theirs" in path.read_text() and "ours" not in path.read_text()
output = succeeds(north, lambda text: text, answers="")
assert "ours" in (folder / "north.draft.toml.old").read_text() and "north.draft.toml.old" in output and "theirs" in alarm_names(north)

code, output = edit(north, lambda text: (text + "# Gewächshaus\n").encode("latin-1"))
assert code != 0 and "not UTF-8" in output and b"Gew\xe4chshaus" in draft.read_bytes()
code, output = edit(north, lambda text: "")
assert code != 0 and "empty" in output and "theirs" in path.read_text()
assert "need a restart" in succeeds(north, replacing('"32 MiB"', '"48 MiB"'))

# A file that keeps the gateway from starting.
north.stop()
path.write_text(path.read_text() + "[[alarm]\n")
assert "does not run" in succeeds(north, replacing("[[alarm]\n", ""))
north.start()
print("passed")
