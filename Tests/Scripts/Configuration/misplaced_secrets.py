"""A secret in the wrong place of covey.toml reaches neither guests nor the phone. The owner sees the whole error."""

from gateways import SECURE, Gateway, folder, free_port, until
from unattended import Phone, conditions, reload

SECRET = "tk_s3cr3t0123456789"
GUEST_ROUTES = ["/v1/status", "/v1/uploads", "/v1/devices", "/v1/site", "/v1/alarms", "/v1/alarms/history", "/healthz", "/metrics"]
UPLOAD = f'[[upload]]\nname = "cloud"\nsink = "http"\nurl = "http://127.0.0.1:{free_port()}/"\ntoken_file = "{SECRET}"\n'
OTHER_FILES = f"""
    [[notify]]
    name = "second"
    service = "ntfy"
    url = "http://127.0.0.1:{free_port()}/alarms"
    token_file = "{SECRET}"
    fault_delay = "1 s"
    [[broker]]
    name = "local"
    url = "mqtt://127.0.0.1:{free_port()}"
    username = "covey"
    password_file = "{SECRET}"
    [[device]]
    id = "door"
    driver = "mqtt"
    topic = "door"
    decoder = "text"
    [[device]]
    id = "scale"
    driver = "http"
    listen = "127.0.0.1:{free_port()}"
    token_file = "{SECRET}"
    """
phone = Phone()
gateway = Gateway("north", SECURE + phone.toml)
settings = folder / "north.toml"
valid = settings.read_text()


def expect_no_leak():
    for route in GUEST_ROUTES:
        assert SECRET not in (text := gateway.request("GET", route).read().decode()), f"{route}: {text}"
    assert not phone.count(SECRET), phone.posts


for mistake, hint in [(UPLOAD, "token_file"), (f'[[notify]]\nname = "second"\nservice = "ntfy"\nurl = "ntfy.example/{SECRET}"\n', "`url`")]:
    settings.write_text(valid + mistake)
    reload(gateway)
    until("the owner sees the error", lambda hint=hint: hint in conditions(gateway).get("configuration-refused", ""))
    assert "in line" in gateway.get("/v1/status")["configuration"]["faults"][0]
    phone.wait_for("the new configuration is not used")
    expect_no_leak()

# A start accepts a missing file, and the connectors report it.
gateway.stop()
settings.write_text(valid + UPLOAD + OTHER_FILES)
gateway.start()
gateway.send("air", t=1)
until("the connectors have failed", lambda: conditions(gateway).keys() >= {"sink-unavailable", "broker-unavailable", "notifier-failing"})
phone.wait_for("broker")
expect_no_leak()
print("passed")
