"""No sink and no notifier loses anything at a captive portal, or keeps using a connection that a router has forgotten."""

from gateways import Gateway, until
from uplinks import NOTIFIERS, Uplinks, uploads

uplinks = Uplinks()
uplinks.add_all()
for link in uplinks.links.values():
    link.is_portal = True
gateway = Gateway("north", uplinks.toml)


def failing():
    codes = ["notifier-failing", "notifier-unconfirmed"]
    return {condition["subject"] for condition in gateway.get("/v1/status")["conditions"] if condition["code"] in codes}


def wait_for_all(word):
    until(f"all notifiers have sent {word}", lambda: all(uplinks.has_notified(name, word) for name in NOTIFIERS) and not failing())
    until("all is uploaded", lambda: all(upload["pending"] == 0 for upload in uploads(gateway).values()))


gateway.send("air", t=1)
until("each upload has failed", lambda: all(upload["failures"] for upload in uploads(gateway).values()))
until("each notifier has failed", lambda: failing() >= set(NOTIFIERS) - {"mail"})
assert not any(upload["uploaded"] or upload["refused"] for upload in uploads(gateway).values()), uploads(gateway)
for link in uplinks.links.values():
    link.is_portal = False
wait_for_all(b"ALARM frost")

uplinks.clear()
for link in uplinks.links.values():
    link.forget()
gateway.send("air", t=5)
wait_for_all(b"cleared frost")
silent = [name for name, link in uplinks.links.items() if link.connections == link.forgotten or not link.sent]
assert not silent, silent
print("passed")
