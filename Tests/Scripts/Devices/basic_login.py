"""Over http://, a device gets the password only once it has asked for it, and never with `digest = true`."""

import base64
import collections
import http.server

from devices import device, expect
from gateways import Gateway, folder, until
from uplinks import in_background

LOGIN = "Basic " + base64.b64encode(b"admin:right").decode()
logins = collections.defaultdict(list)


class Meter(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        login = self.headers["Authorization"]
        logins[self.path].append(login)
        self.send_response_only(200 if login == LOGIN or self.path == "/open" else 401)
        self.send_header("WWW-Authenticate", 'Basic realm="meter"')
        self.send_header("Content-Length", "8")
        self.end_headers()
        self.wfile.write(b'{"w": 7}')


def meter(name, *keys):
    url = f'url = "http://127.0.0.1:{server.server_port}/{name}"'
    return device(name, "url", url, 'interval = "1 s"', 'username = "admin"', 'password_file = "password"', *keys)


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Meter)
in_background(server.serve_forever)
(folder / "password").write_text("right\n")
north = Gateway("north", meter("asking") + meter("open") + meter("strict", "digest = true"))
expect(north, {"asking/w": 7, "open/w": 7})
until("the strict one has been read again", lambda: len(logins["/strict"]) > 1)
assert logins["/asking"][0] is None
assert set(logins["/open"] + logins["/strict"]) == {None}
print("passed")
