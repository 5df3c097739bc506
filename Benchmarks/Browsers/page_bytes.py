#!/usr/bin/python3
"""page_bytes.py PROGRAM: the bytes of IP packets, with TLS, for a first visit, a later one, and an open hour with 20 sensors that report each minute.

It needs root and a network of its own: run it with Tests/Runner/isolate.sh. The hour is scaled from eleven minutes.
"""

import importlib
import pathlib
import re
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Tests/Scripts/Support"))
SENSORS, MINUTES = 20, 11
board = importlib.import_module("greenhouse").Board("north", '[[alarm]]\nname = "frost"\nseries = "*/temperature"\nbelow = 2')
browser = importlib.import_module("browser").Browser()


def report(sensor: int, times: list[float]) -> None:
    metrics = [("temperature", "°C"), ("humidity", "%"), ("battery", "%")]
    board.store(f"sensor-{sensor}", [(metric, unit, round(20 + (t or time.time()) / 7 % 9, 1), t) for t in times for metric, unit in metrics])


def kilobytes() -> float:
    return sum(map(int, re.findall(r"bytes (\d+)", subprocess.check_output(["nft", "list", "ruleset"], text=True)))) / 1000


for number in range(SENSORS):
    report(number, [time.time() - 60 * age for age in reversed(range(30))])
link = f"https://127.0.0.1:{board.web_port}/#token={board.web()['token']}"
rules = "".join(f"tcp {side} {board.web_port} counter; " for side in ["sport", "dport"])
subprocess.run(["ip", "link", "set", "lo", "mtu", "1500", "gso_max_size", "1500"], check=True)
subprocess.run(["nft", f"table ip page {{ chain out {{ type filter hook output priority 0; {rules}}}; }}"], check=True)
for visit in "first", "later":
    browser.driver.get("about:blank")
    before = kilobytes()
    browser.driver.get(link)
    browser.see("sensor-19")
    time.sleep(3)
    print(f"{visit} visit: {kilobytes() - before:.0f} kB")
before = kilobytes()
for turn in range(MINUTES * SENSORS):
    report(turn % SENSORS, [0])
    time.sleep(60 / SENSORS)
print(f"an open hour: {(kilobytes() - before) * 60 / MINUTES:.0f} kB")
