"""A shared program in a site of two: the duty goes to the board where it works, and a failure on both is a lasting condition."""

from devices import device, expect
from gateways import Gateway, folder, free_port, until, wait_until_settled

ports = {"north": free_port(), "south": free_port()}


def set_program(name, text):
    (folder / "next").write_text(text)
    (folder / "next").rename(folder / f"{name}.sh")


def conditions(board):
    return [found["text"] for found in board.get("/v1/status")["conditions"] if found["code"] == "device-unreadable"]


boards = []
for name, port in ports.items():
    set_program(name, "echo no power >&2; exit 1")
    cluster = f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = ["127.0.0.1:{ports["north"]}"]\n[site]\nname = "plant"\n'
    boards.append(Gateway(name, cluster + device("x", "exec", f'command = ["sh", "{folder}/{name}.sh"]', 'decoder = "number"', "shared = true")))
wait_until_settled(boards)
until("both say why it fails", lambda: all("no power" in str(conditions(board)) for board in boards))

for value, (bad, good) in enumerate([("north", "south"), ("south", "north")]):
    set_program(good, f"echo {value}; sleep 0.5; exec sh {folder}/{good}.sh")
    set_program(bad, f"echo garbage; sleep 0.5; exec sh {folder}/{bad}.sh")
    expect(boards[0], {"x/value": value})
    until("the condition has ended", lambda: not any(map(conditions, boards)))
print("passed")
