"""Two boards have a backlog of 20,000 readings for a sink that accepts one request a second. One board dies, and all readings arrive."""

import http.server
import json
import threading
import time

import stamped_site
from gateways import until

BACKLOG = 20_000


class Limited(stamped_site.Receiver.Handler):
    """It is down until `opened`, and then answers as nginx does with `limit_req rate=1r/s`."""

    lock, opened, admitted = threading.Lock(), threading.Event(), [0.0]

    def do_POST(self):
        with self.lock:
            if is_admitted := self.opened.is_set() and time.monotonic() - self.admitted[-1] >= 1:
                self.admitted.append(time.monotonic())
        if is_admitted:
            return super().do_POST()
        json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(http.HTTPStatus.SERVICE_UNAVAILABLE if self.opened.is_set() else http.HTTPStatus.BAD_GATEWAY)
        return self.end_headers()


stamped_site.Receiver.Handler = Limited
site = stamped_site.Site(count=2)
site.send(BACKLOG)
for gateway in site.gateways:
    until("both boards have all readings", lambda gateway=gateway: gateway.request("GET", "/v1/query").read().count(b"\n") >= BACKLOG)
Limited.opened.set()
began = time.monotonic()
with site.load(rate=40):
    until("the sink has accepted five requests", lambda: len(Limited.admitted) > 5)
    site.gateways[0].kill()
    until("the backlog has arrived", lambda: len(site.readings()) >= BACKLOG or len(Limited.admitted) > 120)
until("all have arrived", lambda: site.compare()[0] == 0 or len(Limited.admitted) > 120)
missing = site.compare()[0]
print(f"{site.sent.total()} readings, {missing} missing after {len(Limited.admitted) - 1} requests and {time.monotonic() - began:.0f} s")
assert missing == 0
print("passed")
