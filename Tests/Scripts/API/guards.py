"""The guards of the listeners, tried on the test's own gateways."""

import http.client
import json
import resource
import socket
import ssl
import subprocess

import webhooks
from gateways import READ, SECURE, Gateway, folder, free_port, program, until

resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
SECRET = "up/0123456789"
(folder / "upload").write_text(SECRET)
(folder / "short").write_text("x")


def echo(request):
    if request.path == "/write":
        return 400, b'{"error":"database is required"}'
    return 500, f"unknown: {request.headers['Authorization']}".replace("/", r"\/").encode()


receiver_port = webhooks.serve(echo)
guarded = free_port()
secure = Gateway("secure", SECURE + f"""
    [[upload]]
    name = "cloud"
    sink = "http"
    url = "http://127.0.0.1:{receiver_port}/"
    token_file = "upload"
    [[device]]
    id = "guarded"
    driver = "http"
    listen = "127.0.0.1:{guarded}"
    token_file = "short"
    allow_browsers = false
    """)
plain = Gateway("plain")


def exchange(port, request):
    """Ends its output after the request, as netcat does."""
    with socket.create_connection(("127.0.0.1", port)) as connection:
        connection.sendall(request.encode())
        connection.shutdown(socket.SHUT_WR)
        return connection.makefile("rb").read().decode()


def status(port, line, *fields, body=""):
    head = "".join(f"{field}\r\n" for field in fields)
    return int(exchange(port, f"{line} HTTP/1.1\r\n{head}Content-Length: {len(body)}\r\n\r\n{body}").split()[1])


def is_open(connection):
    connection.setblocking(False)
    try:
        return connection.recv(1) != b""
    except BlockingIOError:
        return True


def check(text):
    (folder / "check.toml").write_text(text)
    result = subprocess.run([program, "check", "check.toml"], cwd=folder, capture_output=True, text=True, check=False)
    return result.returncode, result.stdout + result.stderr


# Idle connections without a token neither pile up nor lock anybody out.
secure.send("tank", level=1)
idle = [socket.create_connection(("127.0.0.1", secure.port)) for _ in range(700)]
assert secure.request("GET", "/v1/version").status == 200
assert sum(map(is_open, idle)) <= 128
until("it takes readings", lambda: status(guarded, "POST /?token=x", body='{"t":1}') == 200)
idle = [socket.create_connection(("127.0.0.1", guarded)) for _ in range(300)]
assert status(guarded, "POST /?token=x", body='{"t":2}') == 200
del idle

# Plain HTTP at the TLS port.
answer = exchange(secure.port, "GET /?a=b HTTP/1.1\r\nHost: board.local:8470\r\n\r\n")
assert answer.startswith("HTTP/1.1 307") and "location: https://board.local:8470/?a=b\r\n" in answer, answer
assert status(secure.port, "GET /v1/status", "Host: a", f"Authorization: Bearer {READ}") == 400
assert status(secure.port, "GET /", "Host: a/b@c") == 400

# TLS 1.2 needs forward secrecy and authenticated encryption.
for cipher, is_accepted in ("ECDHE-ECDSA-AES128-SHA", False), ("ECDHE-ECDSA-AES128-GCM-SHA256", True):
    context = ssl.create_default_context(cafile=folder / "cert.pem")
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.set_ciphers(cipher)
    try:
        http.client.HTTPSConnection("127.0.0.1", secure.port, context=context).connect()
        assert is_accepted, cipher
    except ssl.SSLError:
        assert not is_accepted, cipher

# Other web sites.
assert [status(plain.port, "GET /v1/version", f"Host: {host}") for host in ("LocalHost:1", "127.0.0.1", "other.example")] == [200, 200, 403]
assert status(guarded, "POST /?token=x", "Origin: http://other.example", body='{"t":3}') == 403
until("it takes readings", lambda: status(plain.inlet, "POST /a", body='{"t":3}') == 200)
assert status(plain.inlet, "POST /a", "Origin: http://other.example", body='{"t":-40}') == 403
assert "x-content-type-options: nosniff" in exchange(plain.port, "GET / HTTP/1.1\r\n\r\n")

# A body that is too large is refused before it is sent.
answer = exchange(plain.port, "PUT /v1/page/a HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 1000000000\r\n\r\n")
assert answer.startswith("HTTP/1.1 413"), answer

assert json.load(plain.request("GET", "/v1/session", token="typo"))["token"] == "wrong"

error = until("the upload fails", lambda: secure.get("/v1/uploads")[0]["last_error"])
assert "unknown: Bearer ***" in error and SECRET[3:] not in json.dumps(secure.get("/v1/status")), error

# covey check finds what would keep the page from opening.
subprocess.run("openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out other.pem".split(), cwd=folder, check=True)
API = '[api]\nlisten = "127.0.0.1:8470"\n'
for text, code, words in [
    (API + SECURE.replace('"read"', '"short"'), 1, "at least 16 characters"),
    (API + SECURE.replace("key.pem", "other.pem"), 1, "is not the key"),
    (API + SECURE.replace('"control"', '"read"'), 0, "also the control token"),
    (API, 0, "set hosts"),
    (API + 'hosts = ["http://localhost"]', 1, "only the name"),
    (API.replace("8470", "8474"), 0, "the port of covey web"),
    ((folder / "secure.toml").read_text(), 0, "short enough to guess"),
]:
    result = check(text)
    assert result[0] == code and words in result[1], result

# covey doctor does not take a URL without a database for one that only dislikes empty batches.
check(f'[api]\nsocket = "none"\n[[upload]]\nname = "db"\nsink = "http"\nurl = "http://127.0.0.1:{receiver_port}/write"')
findings = json.loads(subprocess.run([program, "doctor", "check.toml", "--json"], cwd=folder, capture_output=True, check=False).stdout)
assert [finding["result"] for finding in findings if finding["check"] == "upload db"] == ["problem"], findings
print("passed")
