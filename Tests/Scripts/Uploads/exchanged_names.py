"""Two uploads exchange their names and drop a series while one receiver is away. It gets the readings that waited for it."""

from gateways import now, until
from receivers import EditedBoard, Receiver, expect
from uplinks import uploads

present, away = Receiver(), Receiver()
away.is_away = True


def named(*names):
    return [dict(name=name, sink="http", url=receiver.url("")) for name, receiver in zip(names, [present, away], strict=True)]


START = int(now()) - 60
board = EditedBoard("north", named("a", "b"))
board.store("air", [("t", "°C", second, START + second) for second in range(5)])
until("one receiver has all", lambda: uploads(board)["a"]["uploaded"] == 5)
board.stop()
board.configure([keys | dict(only=["soil"]) for keys in named("b", "a")])
away.is_away = False
board.start()
expect("the other has them too", lambda: away.newest("", "air", "t"), {(START + second) * 1000: second for second in range(5)})
print("passed")
