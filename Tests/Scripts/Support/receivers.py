"""A receiver of batches that can be away, and gateways whose uploads are edited."""

import http.server
import json
import os
import runpy
import signal

from gateways import Gateway, checkout, folder, free_port, program, until
from greenhouse import Board
from uplinks import in_background

# With EARLIER, that program runs until the first edit or late reading, so that its windows wait during an upgrade.
FIRST_PROGRAM = os.environ.get("EARLIER") or program
readings_of = runpy.run_path(str(checkout / "Examples/Receiver/receiver.py"))["readings"]


class Receiver(http.server.ThreadingHTTPServer):
    """Keeps one reading for each key, by the path of the request."""

    request_queue_size = 128

    def __init__(self, port=0):
        self.is_away, self.paths = False, {}
        super().__init__(("127.0.0.1", port), Handler)
        in_background(self.serve_forever)

    def url(self, path):
        return f"http://127.0.0.1:{self.server_port}/{path}"

    def readings(self, path, device, metric):
        return [each for each in list(self.paths.get(path, {}).values()) if (each["device"], each["metric"]) == (device, metric)]

    def newest(self, path, device, metric):
        """The value of the highest revision, by time."""
        return {each["t"]: each["value"] for each in sorted(self.readings(path, device, metric), key=lambda each: each.get("revision", 0))}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        batch = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_away = self.server.is_away
        for reading in [] if is_away else readings_of(batch):
            self.server.paths.setdefault(self.path[1:], {})[batch["node"], batch["log"], reading["offset"]] = reading
        self.send_response(503 if is_away else 200)
        self.send_header("Retry-After", "1")
        self.end_headers()

    def log_message(self, *_):
        pass


class EditedBoard(Board):
    """It reads SenML, and `uploads` has the keys of each upload."""

    def __init__(self, name, uploads, more="", device="{device}"):
        self.name, self.is_secure, self.program, self.more = name, False, FIRST_PROGRAM, more
        self.port, self.inlet, self.socket = free_port(), free_port(), str(folder / f"{name}.sock")
        self.configure(uploads, device=device)
        Gateway.start(self)

    def configure(self, uploads, gateway=None, device="{device}"):
        tables = "".join("\n[[upload]]\n" + "\n".join(f"{key} = {json.dumps(value)}" for key, value in keys.items() if value) for keys in uploads)
        (folder / f"{self.name}.toml").write_text(f"""
            gateway = {{ name = "{gateway or self.name}", data_dir = "{self.name}", clock = "always" }}
            storage = {{ ring_size = "32 MiB", commit_window = "50 ms" }}
            log.level = "error"
            api = {{ socket = "{self.socket}", listen = "127.0.0.1:{self.port}" }}
            device = [{{ id = "{device}", driver = "http", decoder = "senml", listen = "127.0.0.1:{self.inlet}" }}]
            {self.more}{tables}
            """)

    def reload(self, uploads, **keys):
        """One of the uploads must have a new name."""
        self.configure(uploads, **keys)
        self.process.send_signal(signal.SIGHUP)
        until("it has reloaded", lambda: {each["name"] for each in self.get("/v1/status")["uploads"]} == {each["name"] for each in uploads})

    def start(self):
        self.program = program
        super().start()

    def windows(self, device, every, aggregate, end):
        """What `covey query` says of the windows before `end`, in seconds."""
        rows = self.lines(f"/v1/query?glob={device}&every={every}&aggregate={aggregate}&until={end * 1000}")
        return {row["t"]: row[aggregate] for row in rows if row.get(aggregate) is not None}

    def wait_for_window(self, device, metric, start):
        target = f"/v1/query?glob={device}/(window)%20{metric}&since={start * 1000}"
        until(f"{device}/{metric} is stored", lambda: any("value" in line for line in self.lines(target)))


def expect(what, find, wanted):
    """Waits until `find()` has the wanted values for their times."""
    assert wanted, what
    try:
        until(what, lambda: wanted.items() <= find().items())
    except TimeoutError:
        found = find()
        wrong = [(t, value, found.get(t)) for t, value in wanted.items() if found.get(t) != value]
        raise AssertionError(f"{what}: the times, wanted and found values are {wrong}") from None
