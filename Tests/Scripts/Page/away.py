"""A grower with a phone of her own, behind the shipped configuration of nginx: the morning, limits, times, a new alarm, a sensor that is replaced.
Then the board that the proxy prefers dies, and she does it all again. The script prints the taps that each task takes from Home."""

import contextlib
import csv
import datetime
import json
import os
import pathlib
import subprocess

import webhooks
from browser import Browser
from gateways import checkout, fix_date, folder, free_port, now, start, until, wait_until_settled
from greenhouse import DAY, HOUR, TODAY, Board, Relays
from selenium.webdriver import Keys
from selenium.webdriver.support.select import Select

messages = []


def receive(request):
    messages.append(request.json()["message"])
    return 200, b'{"id": "1", "event": "message"}'


fix_date(TODAY)
ntfy_port = webhooks.serve(receive)
relays, ports, proxy = Relays(), [free_port(), free_port()], free_port()
SITE = f"""
    [site]
    name = "farm"
    public_url = "https://127.0.0.1:{proxy}/farm"
    [[broker]]
    name = "local"
    url = "mqtt://127.0.0.1:{relays.port}"
    [[device]]
    id = "valve"
    driver = "mqtt"
    topic = "tele/valve/SENSOR"
    decoder = "tasmota"
    commands = "tasmota"
    [[device]]
    id = "meter"
    driver = "mqtt"
    topic = "meter/events/rpc"
    decoder = "shelly"
    [[device]]
    id = "{{device}}-z"
    driver = "mqtt"
    topic = "zigbee2mqtt/{{device}}"
    decoder = "zigbee2mqtt"
    [[control]]
    name = "watering"
    device = "valve"
    schedule = "06:00-06:30"
    adjust_daily = ["10 min", "2 h"]
    [[alarm]]
    name = "frost"
    series = "air/temperature"
    below = 2
    [[notify]]
    name = "phone"
    service = "ntfy"
    url = "http://127.0.0.1:{ntfy_port}/farm-alarms"
    faults = false
    """
(folder / "site.toml").write_text(SITE)
north, south = boards = [
    Board(name, f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = ["127.0.0.1:{ports[0]}"]')
    for name, port in zip(["north", "south"], ports, strict=True)
]
wait_until_settled(boards)
applied = north.covey("site", "apply", folder / "site.toml")
assert applied.returncode == 0, applied.stdout
code = north.web("--phone", "Anna")
other = north.web("--phone", "Ben", "--read-only")
assert north.covey("web", "--list").stdout == "Anna (control)\nBen (read)\n"

(folder / "covey.pem").write_text(north.covey("web", "--certificate").stdout)
subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=farm -keyout proxy.key -out proxy.pem 2>&-", shell=True, cwd=folder, check=True)
text = (checkout / "Deploy/proxy/nginx.conf").read_text()
for shipped, here in {
    "10.77.0.2:8474": f"127.0.0.1:{north.web_port}", "10.77.0.3:8474": f"127.0.0.1:{south.web_port}", "443": f"127.0.0.1:{proxy}",
    "/etc/letsencrypt/live/farm.example/fullchain": f"{folder}/proxy", "/etc/letsencrypt/live/farm.example/privkey.pem": f"{folder}/proxy.key",
    "/etc/nginx/covey-farm": f"{folder}/covey", "location / ": "location /farm/ ",
}.items():
    assert f" {shipped}" in text, shipped
    text = text.replace(f" {shipped}", f" {here}")
paths = "".join(f"{kind}_temp_path {folder}/nginx;" for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
settings = f"daemon off; master_process off; pid {folder}/nginx.pid; events {{}} http {{ access_log off; {paths}\n{text} }}"
(folder / "nginx.conf").write_text(settings)
start("/usr/sbin/nginx", "-e", "stderr", "-c", folder / "nginx.conf")

midnight = datetime.datetime.fromtimestamp(TODAY).replace(hour=0, minute=0).timestamp()
times = [midnight - DAY + step * HOUR / 2 for step in range(-2, 66)]
north.store("air", [("temperature", "°C", 3.5 if t == midnight + 4 * HOUR else 9, t) for t in [*times, 0]])
north.store("water", [("total", "m3", 100 + (t - times[0]) / DAY * 3, t) for t in times])
for kind in "probe", "stick":
    north.store(f"old-{kind}", [("moisture", "%", 30, now() - 8 * HOUR)])
    north.store(f"new-{kind}", [("moisture", "%", 33, 0)])
phases = {f"{phase}_{name}": value for phase in "abc" for name, value in dict(act_power=700, current=3, voltage=230).items()}
meter = {"method": "NotifyStatus", "params": {"em:0": phases | {"id": 0, "total_act_power": 2100}}}
relays.client.publish("meter/events/rpc", json.dumps(meter))
relays.client.publish("zigbee2mqtt/gate", json.dumps(dict(contact=True, battery=4, linkquality=80)))
relays.client.publish("stat/valve/POWER", "OFF")
for value in 1, 8:
    north.store("air", [("temperature", "°C", value, 0)])
    until("the phone is told", lambda value=value: any(f"is {value} " in message for message in messages))

browser = Browser()
see, use = browser.see, browser.use
browser.driver.get(code["link"])


def photograph(name):
    if "PICTURES" in os.environ:
        browser.settle()
        browser.photograph(pathlib.Path(os.environ["PICTURES"], name + ".png"))


def choose(name, words):
    browser.taps += 2
    Select(browser.evaluate("document.querySelector(`select[name=${arguments[0]}]`)", name)).select_by_visible_text(words)


def set_time(name, value):
    browser.taps += 2
    browser.evaluate("arguments[0].value = arguments[1]", browser.find(name), value)


@contextlib.contextmanager
def task(name):
    use("Home")
    browser.taps = 0
    yield
    print(f"{name}: {browser.taps} taps")


def sees_the_morning():
    see("1 alarm ended since you last looked Frost: air")
    see("Last night air 3.5 to 9 °C", ".morning")
    see("Used yesterday water 3 m", ".morning")
    see("Next on the schedule Watering Fri", ".morning")
    see("gate-z needs a new battery")
    see("gate-z Door Closed", ".sections")
    see("meter Total power 2,100 W", ".sections")
    photograph("morning")
    for is_wet in True, False:
        relays.client.publish("zigbee2mqtt/floor", json.dumps(dict(water_leak=is_wet, power_outage_count=3)))
        until("the leak is shown while it lasts", lambda is_wet=is_wet: ("floor-z reports water" in browser.text()) == is_wet)
    until("its own counts are no values", lambda: "outage" not in browser.text())
    use("Seen")
    until("it has gone", lambda: "ended since you last looked" not in browser.text())


def can_install_the_page():
    manifest = browser.command("Page.getAppManifest")
    assert not manifest["errors"] and json.loads(manifest["data"])["display"] == "standalone", manifest


def sees_the_consumption():
    for span, bar in ("Month", "day"), ("Year", "month"):
        with task(f"use by {bar}"):
            use("water, Water today")
            use(span)
            see(f"consumption per {bar}", ".legend")
            photograph(f"use-by-{bar}")


def changes_the_watering(start_time, end_time, state):
    with task("a watering time"):
        use("Adjust Watering")
        set_time("From 1", start_time)
        set_time("To 1", end_time)
        photograph("adjust")
        use("Save")
    until("the valve follows", lambda: (relays.state("valve") or "OFF") == state)
    see(f"{start_time}–{end_time}", "[data-key^=valve]")
    photograph("cards")


def is_stopped_at_slips():
    use("Home")
    use("Adjust Watering")
    set_time("To 1", "23:00")
    use("Save")
    see("and may have 10 min to 2 h", "dialog")
    use("Close")
    browser.go("limits")
    use("Adjust Frost")
    browser.type("Below", "9" + Keys.ENTER)
    see("so the alarm would begin", "dialog")
    use("Close")


def changes_a_limit(limit):
    with task("a limit"):
        use("More")
        use("Limits and times")
        use("Adjust Frost")
        browser.type("Below", limit.replace(".", ","))
        use("Save")
    see(f"Below {limit} °C Changed by Anna")
    until("south has it", lambda: f"alarm frost: below = {limit}, where the file has" in south.covey("site").stdout)


def adds_an_alarm(name, limit, temperature):
    with task("a new alarm"):
        use("More")
        use("Limits and times")
        use("New alarm")
        browser.type("Name", name)
        choose("series", f"air · Temperature ({temperature}\u00a0°C)")
        choose("hold_s", "At once")
        browser.type("Above", limit)
        photograph("new-alarm")
        use("Save")
    see(f"Above {limit} °C Created by Anna")
    photograph("limits")


def replaces_a_sensor(kind):
    with task("replacing a sensor"):
        use(f"old-{kind}")
        use("Retire or replace")
        choose("successor", f"new-{kind}")
        photograph("replace")
        use("Replace it")
    until("it is replaced", lambda: f"new-{kind}" in [each["successor"] for each in south.get("/v1/retired")])


def chooses_a_value():
    browser.go("device?id=meter")
    use("Name and values")
    use("Show Power A on Home")
    photograph("values")
    use("Save")
    see("Saved for everyone")
    use("Home")
    see("Power A 700 W", ".sections")


def tests_the_notifier():
    earlier = len(messages)
    with task("how to subscribe, and a test"):
        use("More")
        see("Signed in as Anna")
        use("Notifications")
        see("/farm-alarms")
        use("Send a test to phone")
    until("the test arrives", lambda: any("this is a test" in message for message in messages[earlier:]))
    see("A test was sent")
    photograph("notifiers")


def prints_the_report(alarm):
    until("the report has the alarm", lambda: alarm in south.covey("report", "--month", "2026-02", "--format", "csv").stdout)
    with task("this month's report"):
        use("More")
        use("Monthly report")
        see("report for 2026-01")
        choose("month", "February 2026")
        see(alarm, ".report")
        see("2026-02-18 3 0", ".report")
        photograph("report")
        use("Download CSV")
    [file] = until("it is downloaded", lambda: list(browser.downloads.glob("*.csv")))
    rows = list(csv.reader(file.read_text("utf-8-sig").splitlines()))
    assert ["2026-02-18", "3", "0"] in rows, rows
    file.unlink()


sees_the_morning()
can_install_the_page()
sees_the_consumption()
is_stopped_at_slips()
changes_the_watering("09:00", "10:00", "ON")
changes_a_limit("3.5")
see("The installer has set: Below 2 °C")
adds_an_alarm("Too <warm>", "30", 8)
replaces_a_sensor("probe")
chooses_a_value()
tests_the_notifier()
prints_the_report("frost")

(folder / "site.toml").write_text(SITE.replace("below = 2", "below = 1"))
applied = north.covey("site", "apply", folder / "site.toml")
assert applied.returncode == 0, applied.stdout
browser.go("limits")
see("Below 1 °C Adjust")
until("the edit has ended her adjustment", lambda: "alarm frost:" not in south.covey("site").stdout)

north.kill()
use("Home")
see("Gateway north is dead")
assert "Open " not in browser.text("main") and "copies" not in browser.text(".problem summary")
south.store("air", [("temperature", "°C", 35, 0)])
until("the new alarm is told", lambda: any("ALARM Too-warm" in message for message in messages))
use("Acknowledge Too warm")
until("the history has her name", lambda: south.get("/v1/alarms/history")["events"][-1]["text"].endswith(", by Anna"))

print("after the death of north")
browser.driver.refresh()
can_install_the_page()
sees_the_consumption()
changes_the_watering("09:00", "10:30", "ON")
changes_a_limit("3")
adds_an_alarm("Hot", "40", 35)
replaces_a_sensor("stick")
tests_the_notifier()
prints_the_report("by Anna")
use("Home")

# No moment of a start has the values of the file.
told, commands = len(messages), len(relays.messages)
south.stop()
see("No connection")
south.start()
see("need attention", "h1")
changes_the_watering("11:00", "11:30", "OFF")
assert [text for topic, text in relays.messages[commands:] if topic == "cmnd/valve/POWER"].count("OFF") == 1, relays.messages[commands:]
assert not messages[told:], messages[told:]
browser.go("limits")
use("Undo Frost")
see("Below 1 °C Adjust")
assert south.covey("site", "undo", "alarm", "Too-warm").returncode == 0

signed_out = south.covey("web", "--revoke", "Anna").stdout
assert "still in force: control watering: 11:00-11:30" in signed_out, signed_out
assert any("still in force: the replacement of old-" in line and line.endswith(", by Anna") for line in signed_out.splitlines()), signed_out
see("Sign in", "h1")
browser.driver.get("about:blank")
browser.driver.get(other["link"])
see("View only", "header")
renewed = south.web("--renew", "--keep-certificate")
see("Sign in", "h1")
assert renewed["fingerprint"] == code["fingerprint"]
errors = browser.script_errors()
assert not errors, errors
print("passed")
