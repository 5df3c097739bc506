"""Three gateways take turns at a PostgreSQL with two connections, a replaced token needs no reload, and certificates are watched."""

import subprocess

from gateways import Gateway, folder, program, until
from mosquitto import Mosquitto
from uplinks import psql, start_postgres, uploads

port = start_postgres()
psql(port, "CREATE ROLE covey LOGIN CONNECTION LIMIT 2; GRANT ALL ON SCHEMA public TO covey")
for name in ["north", "south", "east"]:
    gateway = Gateway(name, f'[[upload]]\nname = "db"\nsink = "postgres"\nurl = "postgresql://covey@127.0.0.1:{port}/postgres"')
    gateway.send("air", t=1)
    until(f"{name} has uploaded", lambda gateway=gateway: uploads(gateway)["db"]["uploaded"])

# The broker knows no user, so it refuses each token.
(folder / "users").write_text("")
broker = Mosquitto()
broker.stop()
configuration = folder / f"{broker.name}.conf"
configuration.write_text(configuration.read_text() + "password_file users\n")
broker.start()
(folder / "token").write_text("north old\nwest old\n")
subprocess.run(
    "openssl req -days 2 -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=west -keyout west.key -out west.crt".split(),
    cwd=folder, check=True, capture_output=True,
)
gateway = Gateway("west", f"""
    [[upload]]
    name = "board"
    sink = "thingsboard"
    url = "mqtt://127.0.0.1:{broker.port}"
    token_file = "token"
    [[upload]]
    name = "cloud"
    sink = "http"
    url = "https://127.0.0.1:1/"
    cert_file = "west.crt"
    key_file = "west.key"
    """)
gateway.send("air", t=1)
until("the login is refused", lambda: "refuses the login" in (uploads(gateway)["board"]["last_error"] or ""))
(folder / "token").write_text("north old\nsouth old\n")
until("the file is read again", lambda: "has no line `west TOKEN`" in uploads(gateway)["board"]["last_error"])

until("the status warns", lambda: "west.crt expires on" in str(gateway.get("/v1/status")["conditions"]))
for command in ["check", "doctor"]:
    output = subprocess.run([program, command, "west.toml"], cwd=folder, capture_output=True, text=True).stdout
    assert "west.crt expires on" in " ".join(output.split()), output
print("passed")
