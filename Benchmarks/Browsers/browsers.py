#!/usr/bin/python3
"""browsers.py PROGRAM [BROWSERS] [RUNS]: the ingest of a gateway that many browsers watch, next to one that none watches.

Each browser is a visible page of chromium-headless-shell with its own connections. They run at the lowest priority, and slow down both
gateways alike: the ratio shows whether serving them holds up ingest within a gateway.
"""

import http.client
import json
import pathlib
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Tests/Scripts/Support"))
from gateways import Gateway, folder, free_port, start, until

BROWSERS = int(sys.argv[2]) if len(sys.argv) > 2 else 200
RUNS = int(sys.argv[3]) if len(sys.argv) > 3 else 21
DEVICES, MESSAGES = 10, 5000


class Site:
    """A gateway with its broker."""

    def __init__(self, name):
        self.port, self.rates = free_port(), []
        (folder / f"{name}.conf").write_text(f"listener {self.port} 127.0.0.1\nallow_anonymous true\nlog_dest none\nuser root\nmax_queued_messages 0\n")
        start("/usr/sbin/mosquitto", "-c", f"{name}.conf")
        self.gateway = Gateway(name, f"""
            [[broker]]
            name = "local"
            url = "mqtt://127.0.0.1:{self.port}"
            [[device]]
            id = "meter-{{device}}"
            driver = "mqtt"
            topic = "meters/{{device}}"
            decoder = "number"
            [[alarm]]
            name = "finished"
            series = "benchmark/finished"
            above = 0
            """)
        until("it has subscribed", lambda: subprocess.run(self.publisher(0) + ["-m", "0"], capture_output=True) and self.stored())

    def publisher(self, device):
        return ["mosquitto_pub", "-h", "127.0.0.1", "-p", str(self.port), "-q", "1", "-t", f"meters/{device}"]

    def stored(self):
        return self.gateway.get("/v1/status")["ledger"]["stored"]

    def ingest(self):
        total, began = self.stored() + DEVICES * MESSAGES, time.monotonic()
        publishers = []
        for device in range(DEVICES):
            with open(folder / "values") as values:
                publishers.append(start(*self.publisher(device), "-l", stdin=values))
        until("all is stored", lambda: self.stored() == total)
        self.rates.append(DEVICES * MESSAGES / (time.monotonic() - began))
        for publisher in publishers:
            publisher.wait()

    def connections(self):
        return len(subprocess.check_output(["ss", "-Htn", "state", "established", f"sport = :{self.gateway.port}"]).splitlines())

    def resident_mib(self):
        return int(pathlib.Path(f"/proc/{self.gateway.process.pid}/status").read_text().split("VmRSS:")[1].split()[0]) / 1024


def devtools(method, target):
    connection = http.client.HTTPConnection("127.0.0.1", devtools_port)
    connection.request(method, "/json/" + target)
    return json.load(connection.getresponse())


def see(text, pages):
    """The title of a page has the status from its stream."""
    until(f"{pages} pages show {text}", lambda: sum(text in page["title"] for page in devtools("GET", "list")) == pages)


def spread(numbers, digits=0):
    return "{1:,.{0}f} ({2:,.{0}f}–{3:,.{0}f})".format(digits, statistics.median(numbers), min(numbers), max(numbers))


(folder / "values").write_text("".join(f"{value}\n" for value in range(MESSAGES)))
alone, watched = Site("alone"), Site("watched")
devtools_port = free_port()
# The script in /usr/bin would leave Chromium running when it is killed.
start(
    "chrt", "--idle", "0", "/usr/lib/chromium/chromium-headless-shell",
    "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-proxy-server", "--window-size=360,200",
    "--disable-site-isolation-trials", "--renderer-process-limit=8", "--host-resolver-rules=MAP *.localhost 127.0.0.1, MAP * ~NOTFOUND",
    f"--remote-debugging-port={devtools_port}", "about:blank", stderr=subprocess.DEVNULL,
)
until("Chromium runs", lambda: devtools("GET", "version"))
for number in range(BROWSERS):
    # Chromium opens at most six connections to each host name.
    devtools("PUT", f"new?http://browser-{number}.localhost:{watched.gateway.port}/%23devices")
see("All is well", BROWSERS)
print(f"{BROWSERS} pages are open", file=sys.stderr)
for run in range(RUNS):
    for site in (alone, watched)[:: 1 if run % 2 else -1]:
        site.ingest()
    assert watched.connections() >= BROWSERS, "a browser has lost its connection"
    print(f"run {run + 1}: {alone.rates[-1]:.0f} and {watched.rates[-1]:.0f} messages/s", file=sys.stderr)
watched.gateway.send("benchmark", finished=1)
began = time.monotonic()
see("attention", BROWSERS)
print(f"all pages show an alarm after {time.monotonic() - began:.0f} s", file=sys.stderr)

print("| browsers | messages/s | ratio, run by run | RSS, MiB |\n|---|---:|---:|---:|")
print(f"| 0 | {spread(alone.rates)} | | {alone.resident_mib():.1f} |")
ratios = [one / other for one, other in zip(watched.rates, alone.rates)]
print(f"| {BROWSERS} | {spread(watched.rates)} | {spread(ratios, 2)} | {watched.resident_mib():.1f} |")
