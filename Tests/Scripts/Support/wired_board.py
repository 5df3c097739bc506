"""A gateway and its output service on the simulated chip of the lab's kernel."""

import atexit
import json
import pathlib
import signal
import subprocess
import sys
import time

from launcher import launch, local_connection, spawn, until
from simulated_chip import make_chip

SOCKET = "/run/covey/covey.sock"
HEAD = f"""
gateway = {{ name = "shed", data_dir = "/run/covey", clock = "always" }}
storage = {{ ring_size = "32 MiB", commit_window = "50 ms" }}
api.socket = "{SOCKET}"
"""


class WiredBoard:
    def __init__(self, settings):
        self.program = str(pathlib.Path(sys.argv[1]).resolve())
        self.lines = make_chip(28)
        self.file = pathlib.Path("/run/covey.toml")
        self.log = pathlib.Path("/run/covey.log")
        atexit.register(lambda: print(self.log.read_text()))
        pathlib.Path("/run/covey").mkdir()
        self.write(settings)

    def write(self, settings):
        self.file.write_text(HEAD + settings)

    def start_outputs(self):
        self.outputs = spawn(self.program, "outputs", "--config", self.file)

    def start(self):
        with self.log.open("a") as log:
            self.gateway = launch(self.program, self.file, stderr=log)
        until("the gateway answers", lambda: self.read("/v1/version"))

    def stop(self, number=signal.SIGTERM):
        self.gateway.send_signal(number)
        self.gateway.wait()

    def reload(self):
        before = self.log.read_text().count("reload: done")
        self.gateway.send_signal(signal.SIGHUP)
        until("the reload is done", lambda: self.log.read_text().count("reload: done") > before)

    def check(self):
        return subprocess.check_output([self.program, "check", self.file], stderr=subprocess.STDOUT, text=True)

    def read(self, target):
        connection = local_connection(SOCKET)
        connection.request("GET", target)
        return connection.getresponse().read()

    def status(self):
        return json.loads(self.read("/v1/status"))

    def alarms(self):
        return " ".join(alarm["name"] for alarm in self.status()["alarms"])

    def rows(self, series, options=""):
        rows = [json.loads(line) for line in self.read(f"/v1/query?glob={series}{options}").splitlines() if line]
        return [row for row in rows if "t" in row]

    def total(self, series, aggregate):
        return sum(row.get(aggregate) or 0 for row in self.rows(series, f"&every=1h&aggregate={aggregate}"))

    def wait_for(self, series, value, since=0):
        """Waits until the newest reading has this value, and is later than the Unix time `since`."""
        until(f"{series} is {value}", lambda: any(row["value"] == value and row["t"] > since * 1000 for row in self.rows(series)[-1:]))

    def pull(self, line, is_high):
        (self.lines / f"sim_gpio{line}/pull").write_text("pull-up" if is_high else "pull-down")

    def is_high(self, line):
        return (self.lines / f"sim_gpio{line}/value").read_text().strip() == "1"

    def pulse(self, line):
        """Closes a reed contact once. Each level lasts far longer than its debounce."""
        for is_high in False, True:
            self.pull(line, is_high)
            # On a busy host, one long sleep can end before the guest has raised the interrupt.
            for _ in range(8):
                time.sleep(0.01)
