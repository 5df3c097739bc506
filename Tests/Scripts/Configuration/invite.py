"""`covey invite` makes a single board a site without an edit, and `covey init` then adds sensors to that site."""

import json
import re
import subprocess

from devices import covey
from editing import alarm, alarm_names
from gateways import Broker, Gateway, folder, until

# 0.0.0.0 reaches this machine, and is no loopback address.
broker = Broker(host="0.0.0.0")
broker.client.subscribe("covey/#")
(folder / "phone.token").write_text("secret\n")
north = Gateway("north", f"""
[site]
public_url = "https://farm.example"   # The proxy.
[[broker]]
name = "nas"
url = "mqtt://0.0.0.0:{broker.port}"
[[device]]
id = "air"
driver = "mqtt"
topic = "air"
decoder = "json"
[[notify]]
name = "phone"
url = "https://ntfy.invalid/farm"
token_file = "phone.token"
{alarm("frost")}""")


def succeed(*arguments):
    code, output = covey(*arguments)
    assert code == 0, output
    return output


def is_published(topic, message, series, value):
    return broker.client.publish(topic, message, qos=1) and (f"covey/north/{series}", value) in broker.messages


def page_answers(token):
    command = ["curl", "-skf", "-H", f"Authorization: Bearer {token}", f"https://127.0.0.1:{north.web}/v1/latest"]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


until("it is published", lambda: is_published("air", '{"t": 1}', "air/t", "1"))
active = until("the alarm is active", lambda: north.get("/v1/status")["alarms"])
link = succeed("web", "--socket", north.socket)
token = re.search(r"#\w+=(\S+)", link)[1]
until("the phone is signed in", lambda: page_answers(token))

code, output = covey("invite", "--config", "north.toml", "--address", "farm")
assert code != 0 and "not an IPv4 address" in output and "cluster" not in (folder / "north.toml").read_text(), output
north.stop()
output = succeed("invite", "--config", "north.toml")
assert "moved to the site file: broker nas, device air, notify phone, alarm frost" in output, output
path = folder / "north.toml"
path.write_text(path.read_text().replace('"{device}"', '"http-{device}"') + 'listen = "127.0.0.1:8472"\n')
north.start()
until("the site file is in use", lambda: not north.get("/v1/site").get("on_trial"))
site = succeed("site", "show", "--socket", north.socket)
assert 'name = "north"' in site and "# The proxy." in site and "shared_backend" not in site, site
assert alarm_names(north) == ["frost"] and north.get("/v1/status")["alarms"] == active
until("the topic continues", lambda: is_published("air", '{"t": 0}', "air/t", "0"))
until("the phone is still signed in", lambda: page_answers(token))
assert "covey init --join" in succeed("invite", "--config", "north.toml")

broker.client.publish("tele/shed/SENSOR", json.dumps({"AM2301": {"Temperature": 7}}), retain=True, qos=1).wait_for_publish()
broker.client.publish("cellar/climate", '{"humidity": 80}', retain=True, qos=1).wait_for_publish()
output = succeed("init", "--output", "north.toml", "--wait", "1")
assert "cellar" in succeed("site", "show", "--socket", north.socket) and "cellar" not in path.read_text(), output
assert "nothing to add" in succeed("init", "--output", "north.toml", "--wait", "1")
until("the new sensor is read", lambda: is_published("tele/shed/SENSOR", '{"AM2301": {"Temperature": 8}}', "shed/AM2301.Temperature", "8"))
# Its entry has the id of the one for Tasmota.
broker.client.publish("zigbee2mqtt/door", '{"contact": true, "linkquality": 80}', retain=True, qos=1).wait_for_publish()
succeed("init", "--output", "north.toml", "--wait", "1")
site = succeed("site", "show", "--socket", north.socket)
assert 'decoder = "tasmota"' in site and 'decoder = "zigbee2mqtt"' in site, site
print("passed")
