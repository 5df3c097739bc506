"""Weather stations, webhooks, pages that are polled, lines of serial ports and servers, and watching their messages."""

import gzip
import http.server
import os
import socket
import subprocess
import threading

from devices import device, expect, folder, latest, readings, serial_port, state
from gateways import READ, Gateway, free_port, program, start, until

paths = []


class Pages(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        paths.append(self.path)
        body = {"/status": b'{"power":310}', "/large": b" " * 300_000 + b"1"}.get(self.path, b"")
        self.send_response_only(200 if body else 302)
        self.send_header("Location", "/elsewhere")
        self.end_headers()
        self.wfile.write(body)


class Quiet(http.server.ThreadingHTTPServer):
    def handle_error(self, *_):
        """The gateway hangs up on the large page."""


pages = Quiet(("127.0.0.1", 0), Pages)
threading.Thread(target=pages.serve_forever, daemon=True).start()
server, tty, influx = socket.create_server(("127.0.0.1", 0)), serial_port("tty"), free_port()
gateway = Gateway("north", "".join([
    *(device(name, "url", f'url = "http://127.0.0.1:{pages.server_port}/{name}"', 'interval = "200 ms"') for name in ("status", "large", "moved")),
    device("scale", "lines", f'serial = "{folder}/tty"', 'decoder = "number"'),
    device("net-{device}", "lines", f'host = "127.0.0.1:{server.getsockname()[1]}"', 'device_path = "node"'),
    device("telegraf", "http", f'listen = "127.0.0.1:{influx}"', 'decoder = "line"', "answer_status = 204", 'token_file = "read"'),
]))
gateway.send("first", t=1)


def request(head, body=b"", port=gateway.inlet, end=socket.socket.close):
    connection = socket.create_connection(("127.0.0.1", port))
    connection.sendall(f"{head}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
    if end:
        end(connection)
    return connection


def status(*arguments, **options):
    return int(request(*arguments, end=None, **options).recv(1000).split()[1])


for number in range(20):
    request("POST /gone HTTP/1.1", b"%d" % number)
    assert b" 200 " in request("POST /half HTTP/1.1", b"%d" % number, end=lambda it: it.shutdown(socket.SHUT_WR)).recv(1000)
until("clients that hung up have lost nothing", lambda: len(readings(gateway, "gone")) == len(readings(gateway, "half")) == 20)

waiting = socket.create_connection(("127.0.0.1", gateway.inlet))
waiting.sendall(b"POST /patient HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n")
assert waiting.recv(1000).startswith(b"HTTP/1.1 100")
waiting.sendall(b"7")
assert status("POST /data/report/ HTTP/1.1", b"PASSKEY=0A1B2C3D&stationtype=GW&tempf=41.5") == 200
assert status("GET /wu.phpID=roof&PASSWORD=hunter2&dateutc=2026-12-26 04:00:00&baromin=29.9 HTTP/1.0") == 200
assert status("GET /ambient?MAC=94:3C\n&stationtype=A&humidity=52 HTTP/1.1") == 200
assert status("GET /ht/?hum=45&id=shellyht-1 HTTP/1.1") == status("GET /ht/?hum=88&id=shellyht-2 HTTP/1.1") == 200
assert status("GET /favicon.ico HTTP/1.1") == 405
assert status("POST /bomb HTTP/1.1\r\nContent-Encoding: gzip", gzip.compress(b" " * 50_000_000)) == 400
lines = "\n".join(f"cpu,n={number} load=1" for number in range(2000)).encode()
head = "POST /api/v2/write HTTP/1.1\r\nContent-Encoding: gzip\r\nAuthorization: Token "
until("it listens", lambda: status(head + "wrong", gzip.compress(lines), port=influx) == 401)
assert status(head + READ, gzip.compress(lines), port=influx) == 204 and len(readings(gateway, "telegraf")) == 2000
assert [found["rejected"] for found in gateway.get("/v1/messages?device=(unrouted)")] == [{"too-large": 1}, {"malformed": 1}]

for _ in range(2):
    with server.accept()[0] as client:
        client.sendall(b'{"node":"a","t":4}\r\n{"node":"b","t":5}\n')
until("the port is open", lambda: os.write(tty, b"21.5 kg\r\n") and "scale/value" in latest(gateway))
expect(gateway, {
    "patient/value": 7, "data/report/tempf": (41.5, "°F"), "wu.php/baromin": (29.9, "inHg"), "ambient/humidity": (52, "%"), "ht/hum": 45,
    "ht@shellyht-2/hum": 88, "status/power": 310, "scale/value": (21.5, "kg"), "net-a/t": 4, "net-b/t": 5,
})
for name, text in [("large", "more than 262144 bytes"), ("moved", "redirects are not followed")]:
    until(text, lambda name=name, text=text: text in (state(gateway, name).get("last_error") or ""))
assert "/elsewhere" not in paths

watch = start(program, "devices", "--watch", "wu.php", "--socket", gateway.socket, stdout=subprocess.PIPE, text=True)
shown = [watch.stdout.readline() for _ in range(3)]
status("GET /wu.php?ID=roof&PASSWORD=hunter2&baromin=30&baromin=x&dateutc=now HTTP/1.0")
shown += [watch.stdout.readline() for _ in range(5)]
watch.kill()
assert "PASSWORD=***" in shown[1] and shown[5] == "  stored baromin = 30 inHg\n" and "two fields" in shown[7], shown
assert "hunter2" not in str([shown, latest(gateway)]) and "0A1B2C3D" not in str([gateway.get("/v1/messages?device=data/report"), latest(gateway)])

gateway.process.terminate()
gateway.process.wait()
gateway.start()
until("it listens again", lambda: status("GET /ht/?hum=46&id=shellyht-1 HTTP/1.1") == 200)
expect(gateway, {"ht@shellyht-1/hum": 46})
print("passed")
