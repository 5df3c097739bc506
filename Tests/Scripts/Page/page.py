"""A grower's morning in Chromium at a phone's size: by touch and by keyboard, and again after the gateway with the address has died."""

import csv
import json

from browser import Browser
from gateways import until
from greenhouse import LOWEST, Address, Greenhouse
from selenium.webdriver import Keys

site = Greenhouse()
north, south, shed = site.boards
for sensor in "air-1", "air-2":
    site.fill(sensor, north, hours=10 * 24, step=1800)
site.fill("soil-12", south, hours=8, silent_hours=5)
site.fill("soil-2", south, hours=1)
site.fill("door-1", south, hours=30, silent_hours=26)
site.name_devices(["air-1", "air-2", "soil-12", "tank", "pump", "heater"])
site.report_relays()
address, browser = Address(north), Browser()
origin, control, read = f"https://127.0.0.1:{address.port}/", north.web()["token"], north.web("--read-only")["token"]
see, use = browser.see, browser.use


def signs_in():
    browser.driver.get(origin)
    browser.type("Token or link", "wrong" + Keys.ENTER)
    see("This token is not valid")
    browser.type("Token or link", f"{origin}#token={read}" + Keys.ENTER)
    see("View only", "header")
    use("switch Irrigation pump")
    see("Sign in to make changes")
    browser.driver.get("about:blank")
    browser.driver.get(f"{origin}#token={control}")
    see("Can control", "header")
    assert control not in str([entry["url"] for entry in browser.command("Page.getNavigationHistory")["entries"]])
    # A wrong token does not replace the right one, and a phone with a wrong clock shows true ages.
    browser.command("Page.addScriptToEvaluateOnNewDocument", source="{ const real = Date.now; Date.now = () => real() + 3 * 864e5; }")
    browser.driver.get("about:blank")
    browser.driver.get(origin + "#token=0123456789abcdef0")
    see("The link did not sign you in")
    see("Can control", "header")
    browser.driver.refresh()
    see("Bed 12 has been silent for 5 h")
    assert browser.find("Bed 12, Moisture").accessible_name.endswith("not current")
    for current in "soil-2, Moisture", "door-1, State":
        assert "not current" not in browser.find(current).accessible_name


def finds_the_coldest_moment():
    use("Home")
    use("Tomatoes air, Temperature")
    use("Other…")
    use("Tuesday night")
    see("Tuesday night", ".toolbar")
    use("Earlier")
    see("Monday night", ".toolbar")
    use("Later")
    see(f"Lowest {LOWEST} °C Wed", ".legend")
    see("4:30", ".legend")
    see("Too cold: below 8", ".legend")


def compares_two_sensors():
    use("Compare")
    browser.type("Search values", "cucumbers temp")
    use("Cucumbers air · Temperature")
    see("Cucumbers air · Temperature Lowest", ".legends")
    if browser.uses_keyboard:
        browser.focus("Chart")
        browser.press(Keys.END, Keys.ARROW_LEFT * 6)
    else:
        box = browser.find("Chart").rect
        x, y = browser.point("Chart", (44 + 0.75 * (box["width"] - 50)) / box["width"])
        browser.touch("touchStart", (x, y))
        browser.touch("touchEnd")
    see(f"Tomatoes air · Temperature {LOWEST} °C Cucumbers air · Temperature 1", ".readout")
    if browser.uses_keyboard:
        browser.press("+")
    else:
        browser.touch("touchStart", (x - 60, y), (x - 20, y))
        for spread in 10, 20, 30:
            browser.touch("touchMove", (x - 60 - spread, y), (x - 20 + spread, y))
        browser.touch("touchEnd")
    until("it has zoomed", lambda: "night" not in browser.text(".toolbar"))


def acknowledges_an_alarm(gateway):
    use("Home")
    gateway.store("tank", [("level", "%", 12, 0)])
    see("Now 12 %, limit 20 %")
    use("Acknowledge Low water: Rain tank")
    until("it is acknowledged", lambda: gateway.get("/v1/alarms")["alarms"][0]["acknowledged_t"])
    see("acknowledged", ".alarm")


def switches_the_pump(verb):
    use("switch Irrigation pump")
    use(f"{verb.capitalize()} for 1 hour")
    see(f"{verb.capitalize()} Held {verb} until", "[data-key^=pump]")
    assert site.relays.state("pump") == verb.upper()
    assert browser.find("switch Irrigation pump").get_attribute("aria-checked") == json.dumps(verb == "on")


def changes_a_setpoint(gateway, value):
    use("Adjust Heating")
    browser.type("On below (", str(value))
    use("Save")
    see(f"Saved: on below {value} °C")
    see(f"On below {value} °C, off above 18 °C Tomatoes air ", "[data-key^=heater]")
    until("the site has it", lambda: gateway.get("/v1/state/setpoints/heat-on")["value"] == str(value))


def morning(gateway, uses_keyboard, setpoint):
    browser.uses_keyboard = uses_keyboard
    finds_the_coldest_moment()
    compares_two_sensors()
    gateway.store("tank", [("level", "%", 50, 0)])
    see("Alarms Charts", "nav")
    acknowledges_an_alarm(gateway)
    switches_the_pump("off" if uses_keyboard else "on")
    changes_a_setpoint(gateway, setpoint)
    browser.uses_keyboard = False


def refuses_mistakes():
    use("Adjust Heating")
    browser.type("On below (", "25" + Keys.ENTER)
    see("must be lower than")
    browser.type("On below (", "15,5")
    for typed, answer in ("1.000", "as a plain number"), ("185", "far from 18"), ("18,5", "Saved: on below 15.5 °C, off above 18.5"):
        browser.type("Off above", typed + Keys.ENTER)
        see(answer)
    use("Adjust Heating")
    browser.type("Off above", "18" + Keys.ENTER)
    see("Saved: on below 15.5 °C, off above 18 ")
    browser.go("control")
    browser.type("Key", "heat-on" + Keys.ENTER)
    see("Make heat-on empty?")
    browser.go("series?device=air-1&metric=temperature&from=2026-02-02T10:00&to=2026-02-01T10:00")
    see("its start must be before its end")
    assert south.get("/v1/state/setpoints/heat-on")["value"] == "15.5"


def keeps_text_as_text():
    markup, formula = "<img src=x onerror=alert(1)>&#?", '=1+1;"x"'
    south.store(markup, [("note", "", formula, 0), ("current", "A", -0.261, 0)])
    south.store("__proto__", [("constructor", "", 1, 0)])
    south.put("/v1/page/device%2F__proto__", '{"name": 7, "group": {}, "labels": "x"}')
    south.post(markup, "<b>bold</b>")
    browser.go("overview")
    see("__proto__ Constructor 1")
    browser.type("Search", "img / note")
    until("it filters", lambda: "Tomatoes air" not in browser.text(".sections"))
    use(markup)
    see("<b>bold</b> Rejected: unreadable")
    use("Name and values")
    browser.type("Name", "@<b>x" + Keys.ENTER)
    until("the site has the name", lambda: "@<b>x" in str(shed.get("/v1/page")))
    use("@<b>x, Note")
    see(formula, "table")
    use("Compare")
    use("@<b>x · Current")
    see("Lowest -0.261 A")
    assert not browser.evaluate("document.querySelector('img, b')")
    use("Download…")
    use("21,5")
    use("Download CSV")
    [file] = until("it is downloaded", lambda: list(browser.downloads.glob("*.csv")))
    assert file.read_bytes().startswith(b"\xef\xbb\xbf")
    titles, row = csv.reader(file.read_text("utf-8-sig").splitlines(), delimiter=";")
    assert (titles[1:], row[1:]) == (["'@<b>x · Note", "'@<b>x · Current (A)"], ["'" + formula, "-0,261"]), (titles, row)


def shows_the_other_views():
    south.store("leak", [("device_temperature", "°C", 24, 0), ("water_leak", "", False, 0), ("availability", "", False, 0)])
    browser.go("overview?filter=leak")
    see("Water leak", ".headline.stale")
    see("Offline", ".device footer")
    for number in range(1, 61):
        shed.store(f"probe-{number}", [("depth", "cm", number, 0)])
    views = {"devices?filter=probe": "1–50 of 60", "uploads": "archive", "system": "devices/heater", "control": "heat-off 18"}
    for fragment, text in (views | {"alarms": "Acknowledged", "gateways": "History on its card"}).items():
        browser.go(fragment)
        see(text, "main")
    browser.go("devices?filter=probe")
    use("Next")
    see("probe-51", "tbody tr")
    browser.go("alarms")
    use("Silence Low water")
    use("For 8 hours")
    use("End silence of Low water")
    see("The silence has ended")


def survives_its_gateway():
    use("Home")
    north.kill()
    see("No connection to north")
    see("Low water: Rain tank", ".alarm.dim")
    assert browser.find("Tomatoes air, Temperature").accessible_name.endswith("not current")
    assert browser.find("Open shed").get_attribute("href") == f"https://127.0.0.1:{shed.web_port}/"
    address.holder = south
    see("Gateway north is dead")
    until("a survivor switches the relays", lambda: sum(relay["gateway"] != "north" for relay in south.get("/v1/relays")["relays"]) == 3)
    site.report_relays()


def moves_to_another_gateway():
    use("Site")
    use("Open shed")
    until("it has moved", lambda: browser.driver.current_url == f"https://127.0.0.1:{shed.web_port}/")
    see("Can control", "header")
    use("More")
    use("Sign out")
    see("Sign in", "h1")
    assert not browser.evaluate("localStorage.length")


signs_in()
morning(north, uses_keyboard=False, setpoint=15)
morning(north, uses_keyboard=True, setpoint=15.5)
refuses_mistakes()
keeps_text_as_text()
shows_the_other_views()
survives_its_gateway()
morning(south, uses_keyboard=False, setpoint=14)
morning(south, uses_keyboard=True, setpoint=14.5)
moves_to_another_gateway()
errors = browser.script_errors()
assert not errors, errors
print("passed")
