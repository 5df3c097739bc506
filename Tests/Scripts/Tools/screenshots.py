"""Photographs a small farm, and each view of a nursery with a month of readings, into .build/screenshots. Some become the manual's images.

It adds addresses to the loopback device, so run it in a network of its own.
"""

import json
import subprocess

from browser import Browser
from farm import Farm
from gateways import checkout, now
from greenhouse import DAY, HOUR, Greenhouse, wave

MANUAL = {
    "home-phone-light": "page-home", "night-phone-light": "page-chart", "place-phone-dark": "page-relays", "failover-desktop-light": "page-site",
    "meter-phone-light": "page-meter", "farm-desktop-light": "page-places",
}
shots = checkout / ".build/screenshots"


def photograph(name: str, fragment: str | None, *texts: str) -> None:
    if fragment:
        browser.go(fragment)
    for text in texts:
        browser.see(text)
    for size, scheme in ("narrow", "light"), ("desktop", "dark"), ("desktop", "light"), ("phone", "dark"), ("phone", "light"):
        browser.emulate(size, scheme)
        browser.settle()
        browser.photograph(shots / f"{name}-{size}-{scheme}.png")


farm, browser = Farm(), Browser()
browser.driver.get(f"https://127.0.0.1:{farm.board.web_port}/#token={farm.board.web()['token']}")
photograph("farm", None, "Heater ran", "Ran yesterday Heater 4")
photograph("place", "overview?group=Greenhouse", "Heater ran")
photograph("charts", "series", "Heater ran")
photograph("control", "series?device=air&metric=temperature", "Lowest", "Heater ran")
farm.board.stop()

ADDRESSES = ["192.168.1.11", "192.168.1.12", "192.168.1.13"]
for address in ADDRESSES:
    subprocess.run(["ip", "address", "add", f"{address}/32", "dev", "lo"], check=True)
site = Greenhouse(ADDRESSES)
north = site.boards[0]
site.fill_all(hours=30 * 24 + 2)
flow, dial, readings = wave(0.06, 0.05, 0.03, 2, 3), 211.0, []
for t in range(int(now() - 52 * DAY) // HOUR * HOUR, int(now()), HOUR):
    dial += flow(t)
    if not 31.2 * DAY < now() - t < 33.6 * DAY:
        readings.append(("water_total", "m³", round(dial, 3), t))
north.store("Well", readings)
site.name_devices()
site.report_relays()
browser.driver.get(f"https://127.0.0.1:{north.web_port}/#token={north.web()['token']}")
browser.see("Bed 12 has been silent")
photograph("home", "overview", "Low water", "Tomatoes air")
photograph("group", "overview?group=Cucumbers", "Silent for")
browser.go("series?device=air-1&metric=temperature&with=" + json.dumps([["air-2", "temperature"]]))
browser.use("Other…")
photograph("days", None, "A night is")
browser.use("Tuesday night")
browser.see("Tuesday night", ".toolbar")
browser.see("Wed", ".legend")
browser.touch("touchStart", browser.point("Chart", 0.77))
browser.touch("touchEnd")
browser.evaluate("scrollTo(0, 0)")
photograph("night", None, "Lowest")
others = json.dumps([["air-1", "humidity"], ["door-1", "open"]])
photograph("month", "series?device=air-1&metric=temperature&hours=720&with=" + others, "door", "Lowest")
browser.go("series?device=Well&metric=water_total&period=month")
browser.use("Earlier")
photograph("meter", None, "January 2026", "dashed bar")
photograph("site", "gateways", "History on its card")
photograph("limits", "limits", "Too cold")
photograph("report", "report?month=2026-02&id=cold-store", "Above 7")
views = {"alarms": "Began", "devices": "Reporting", "more": "Your access", "uploads": "archive", "system": "devices/", "control": "heat-on"}
for view, text in views.items():
    photograph(view, view, text)
browser.go("overview")
browser.use("switch Irrigation pump")
photograph("switch", None, "Switch on for")
browser.use("Close")
browser.evaluate("scrollTo(0, 0)")
site.boards[1].kill()
photograph("failover", "gateways", "2 of 3 gateways running", "Down")
north.post("soil-1", '[{"n": "moisture", "v":')
photograph("device", "device?id=soil-1", "Rejected: unreadable")
browser.go("overview")
north.kill()
photograph("lost", None, "No connection to north")
(checkout / "Documentation/Images").mkdir(exist_ok=True)
for shot, image in MANUAL.items():
    target = checkout / f"Documentation/Images/{image}.png"
    subprocess.run(["pngquant", "--force", "--strip", "128", "--output", target, shots / f"{shot}.png"], check=True)
print("passed")
