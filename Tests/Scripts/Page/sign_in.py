"""`covey web` on a cluster: one code for all gateways, through restarts, renewals and absences."""

import hashlib
import http.client
import json
import ssl
import subprocess

from gateways import Gateway, folder, free_port, program, until, wait_until_settled

ports = [free_port() for _ in range(3)]


def gateway(name, port):
    return Gateway(name, f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = ["127.0.0.1:{ports[0]}", "127.0.0.1:{ports[1]}"]')


def web(at, *options):
    return subprocess.check_output([program, "web", "--socket", at.socket, *options], text=True)


def connect(at):
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    connection = http.client.HTTPSConnection("127.0.0.1", at.web, context=context)
    connection.connect()
    return connection


def call(at, token, target, method="GET", body=None):
    connection = connect(at)
    connection.request(method, target, body, {"Authorization": f"Bearer {token}"})
    response = connection.getresponse()
    return response.status, json.load(response)


def role(at, token):
    try:
        return call(at, token, "/v1/session")[1].get("role", "none")
    except ConnectionRefusedError:
        return "closed"


def scanned(text):
    """Draws the code as a dark terminal does, and reads it with zbar."""
    rows = [
        [mark in lit for mark in line for _ in range(4)]
        for line in text.splitlines() if line.startswith("█") for lit in ("█▀", "█▄") for _ in range(4)
    ]
    pixels = bytes(255 * is_light for row in rows for is_light in row)
    (folder / "code.pgm").write_bytes(f"P5 {len(rows[0])} {len(rows)} 255\n".encode() + pixels)
    return subprocess.check_output(["zbarimg", "-q", "--raw", "--nodbus", folder / "code.pgm"], text=True).strip()


north, south = gateway("north", ports[0]), gateway("south", ports[1])
wait_until_settled([north, south])
assert role(north, "any") == role(south, "any") == "closed", "nothing is opened unasked"
assert not list((folder / "north").glob("state/(*")), "an unused page costs no store"

code, guest = json.loads(web(north, "--json")), json.loads(web(north, "--json", "--read-only"))
token = code["token"]
assert scanned(web(north)) == code["link"] == f"https://127.0.0.1:{north.web}/#token={token}"
assert [role(north, each) for each in (token, guest["token"], token[:-1])] == ["control", "read", "none"]
east = gateway("east", ports[2])
for each in north, south, east:
    until("every gateway knows the token", lambda each=each: role(each, token) == "control")
    certificate = connect(each).sock.getpeercert(binary_form=True)
    assert hashlib.sha256(certificate).hexdigest() == code["fingerprint"]
assert json.loads(web(south, "--json"))["token"] == token

# A client that trusts the certificate accepts it for the address.
trusting = ssl.create_default_context(cadata=certificate)
http.client.HTTPSConnection("127.0.0.1", south.web, context=trusting).connect()

# The page's settings are shared, and only the socket shows secrets.
assert call(north, guest["token"], "/v1/page/name%2Fa/b", "PUT", "x")[0] == 403
assert call(north, token, "/v1/page/name%2Fa/b", "PUT", "Kühlhaus".encode())[0] == 200
assert call(north, token, "/v1/page/long", "PUT", "x" * 5000)[0] in (400, 413)
until("a peer has the name", lambda: call(east, token, "/v1/page")[1] == {"name/a/b": "Kühlhaus"})
assert call(north, token, "/v1/web", "POST")[0] == 403
assert call(north, token, "/v1/state/(web)")[0] == 404
assert token not in json.dumps(north.get("/v1/status"))

# Any gateway answers for its peers.
south.send("tank", level=3)
assert [device["id"] for device in call(north, token, "/v1/devices?gateway=south")[1]] == ["tank"]
assert json.loads(call(north, token, "/v1/messages?device=tank&gateway=south")[1][-1]["payload"]) == {"level": 3}
assert call(north, token, "/v1/messages?device=other&gateway=south")[0] == 404
assert {each["name"]: each["web_port"] for each in call(north, token, "/v1/gateways")[1]} == {
    each.name: each.web for each in (north, south, east)
}

# A gateway that starts alone has the token, and loses it once it learns of the renewal.
for each in north, south, east:
    each.kill()
north.start()
until("it has the token from its disk", lambda: role(north, token) == "control")
assert call(north, token, "/v1/page")[1] == {"name/a/b": "Kühlhaus"}
assert call(north, token, "/v1/devices?gateway=south")[0] in (404, 503)
renewed = json.loads(web(north, "--json", "--renew"))["token"]
assert (role(north, token), role(north, renewed)) == ("none", "control")
south.start()
until("the absent gateway follows", lambda: (role(south, token), role(south, renewed)) == ("none", "control"))
assert role(north, token) == "none"

web(south, "--off")
assert role(south, renewed) == "closed"
east.start()
until("the last gateway is back", lambda: [peer["state"] for peer in east.get("/v1/peers")] == ["alive"] * 2)
until("all have closed", lambda: {role(each, token) for each in (north, south, east)} == {"closed"})

# The later order wins, also if its gateway has missed the earlier one.
for each in south, east:
    each.kill()
missed = json.loads(web(north, "--json"))["token"]
north.kill()
south.start()
later = json.loads(web(south, "--json", "--renew"))["token"]
north.start()
until("the missed code is revoked", lambda: (role(north, missed), role(north, later)) == ("none", "control"))
print("passed")
