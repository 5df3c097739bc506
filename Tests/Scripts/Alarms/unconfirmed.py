"""An alarm that a captive portal has answered arrives after a restart, and a kept alarm is never the last word after its end."""

import http.server
import json

from gateways import Gateway, until
from uplinks import in_background

is_portal, at_portal, at_receiver = True, [], []


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body):
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(body)

    def do_OPTIONS(self):
        self.answer(200 if is_portal else 404, b"")

    def do_POST(self):
        """The receiver has a page of its own for the beginning of an alarm."""
        state = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["state"]
        (at_portal if is_portal else at_receiver).append(state)
        self.answer(200, b"<html>" if state == "active" else b"")


server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
in_background(server.serve_forever)
gateway = Gateway("north", f"""
    [[notify]]
    name = "phone"
    url = "http://127.0.0.1:{server.server_port}/"
    faults = false
    [[alarm]]
    name = "frost"
    series = "air/t"
    below = 2
    """)


def is_unconfirmed():
    return any(condition["code"] == "notifier-unconfirmed" for condition in gateway.get("/v1/status")["conditions"])


gateway.send("air", t=1)
until("the repeats are used up", lambda: len(at_portal) >= 3 and is_unconfirmed())
gateway.stop()
is_portal = False
gateway.start()
until("the receiver has the alarm", lambda: at_receiver)
gateway.send("air", t=9)
until("nothing is kept", lambda: at_receiver.count("cleared") > 1 and not is_unconfirmed())
assert at_receiver[-1] == "cleared", at_receiver
print("passed")
