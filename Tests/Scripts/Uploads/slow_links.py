"""At 20 kbit/s every sink makes progress, an alarm passes the backlog, and only a `timeout` of the user ends a request that moves."""

from gateways import Gateway, until
from uplinks import NOTIFIERS, Uplinks, uploads

uplinks = Uplinks()
uplinks.add_all()
# Each of these has one request of over 30 s.
LARGE = 'metered = true\nonly = ["bed-?", "(alarms)"]\n'
uplinks.add("upload", "large-http", "http://HOST/large", LARGE + 'sink = "http"\ngzip = false')
uplinks.add("upload", "large-postgres", "postgresql://postgres@HOST/postgres", LARGE + 'sink = "postgres"\ntable = "large"')
uplinks.add("upload", "large-mqtt", "mqtt:", LARGE + 'sink = "mqtt"\ntopic = "large"\ngzip = false\nrequire_subscriber = false')
uplinks.add("upload", "limited", "http://HOST/limited", LARGE + 'sink = "http"\ngzip = false\ntimeout = "5 s"')
for link in uplinks.links.values():
    link.rate = 2500
gateway = Gateway("north", uplinks.toml)
# On a busy machine, much of the backlog would be gone before the alarm begins.
HELD = ["http", "influx", "postgres", "mqtt", "thingsboard", "azure", "aws"]
for name in HELD:
    uplinks.links[name].is_open.clear()
for bed in range(100):
    gateway.send(f"bed-{bed}", **{f"m{number}": number for number in range(100)})
until("all are stored", lambda: gateway.get("/v1/status")["ledger"]["stored"] == 10_000)
gateway.send("air", t=1)
until("the alarm is stored", lambda: gateway.get("/v1/status")["ledger"]["stored"] > 10_001)
waiting = {name: uploads(gateway)[name]["pending"] for name in HELD}
assert min(waiting.values()) > 10_000, waiting
for name in HELD:
    uplinks.links[name].is_open.set()


def all_have_the_alarm():
    for name in [name for name in waiting if b"(alarms)" in uplinks.links[name].sent]:
        upload = uploads(gateway)[name]
        assert waiting.pop(name) - upload["pending"] < 7000, upload
    return not waiting


until("all sinks have the alarm", all_have_the_alarm)
until("all notifiers have the alarm", lambda: all(uplinks.has_notified(name, b"ALARM frost") for name in NOTIFIERS))
for name in ["large-http", "large-postgres", "large-mqtt"]:
    until(f"{name} has its request", lambda name=name: uploads(gateway)[name]["pending"] == 0)
    assert uplinks.links[name].sent.count(b"bed-0") == 100 and len(uplinks.links[name].sent) > 30 * 2500, name
assert uplinks.links["limited"].sent.count(b"bed-0") > 100
stuck = {name: upload for name, upload in uploads(gateway).items() if name != "limited" and (upload["failures"] or not upload["uploaded"])}
assert not stuck, stuck
print("passed")
