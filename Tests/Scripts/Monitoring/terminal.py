"""covey top on a pseudo-terminal, and covey plot."""

import os
import subprocess
import termios

from gateways import Gateway, program, start

gateway = Gateway("north")
for level in 10, 30:
    gateway.send("tank", level=f"{level} cm")
chart = subprocess.check_output([program, "plot", "tank/level", "--socket", gateway.socket], text=True).splitlines()
assert chart[0] == "tank/level in cm (north)" and chart[1].split()[0] == "30.0" and chart[12].split()[0] == "10.0", chart
assert set(chart[1]) & set("▀█") and set(chart[12]) & set("▄█"), chart
for words in ["plot", "tnak"], ["top"]:
    assert subprocess.run([program, *words, "--socket", gateway.socket], capture_output=True).returncode == 2

keyboard, terminal = os.openpty()
settings = termios.tcgetattr(terminal)


def see(text, after=""):
    os.write(keyboard, after.encode())
    screen = b""
    while text.encode() not in screen:
        screen += os.read(keyboard, 4096)


top = start(program, "top", "--socket", gateway.socket, stdin=terminal, stdout=terminal)
see("30 cm")
gateway.send("tank", level="31 cm", **{f"v{number}": 1 for number in range(10, 50)})
see("31 cm")
see("v49", after="\x1b[6~\x1b[6~")
see("http", after="2")
gateway.kill()
see("north.sock")
gateway.start()
see("[3 peers]", after="\t")
see("\x1b[?1049l", after="q")
assert top.wait() == 0 and termios.tcgetattr(terminal) == settings
print("passed")
