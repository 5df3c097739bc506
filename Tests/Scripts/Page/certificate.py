"""The end of the web UI's certificate is notified in time, with its remedy. The gateway never replaces it unasked."""

from devices import covey
from gateways import Gateway, fix_date, until
from greenhouse import DAY, TODAY
from unattended import Phone, conditions

fix_date(TODAY)
phone = Phone()
gateway = Gateway("north", phone.toml)


def web(*options):
    code, text = covey("web", *options, "--socket", gateway.socket)
    assert code == 0, text
    return text


def restart_on(day):
    gateway.stop()
    fix_date(TODAY + day * DAY)
    gateway.start()


web()
certificate = web("--certificate")
restart_on(760)
web()
assert "certificate-expiring" not in conditions(gateway)
restart_on(770)
phone.wait_for("the certificate of the web UI expires on 2028-05-2", "sudo covey web --renew")
restart_on(830)
until("it has expired", lambda: "has expired" in conditions(gateway).get("certificate-expiring", ""))
assert web("--certificate") == certificate
web("--renew")
phone.wait_for('"cleared"', "certificate-expiring")
restart_on(1600)
phone.wait_for("the certificate of the web UI expires on 2030")
print("passed")
