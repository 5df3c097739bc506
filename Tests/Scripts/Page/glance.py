"""A small farm at a glance: each place has a chart, relays and doors are described in words, and the main figures are on the screen."""

import re

from browser import Browser
from farm import LONG_NAME, MIDNIGHT, Farm
from gateways import now, until

farm, browser = Farm(), Browser()
board, see, use = farm.board, browser.see, browser.use
browser.driver.get(f"https://127.0.0.1:{board.web_port}/#token={board.web()['token']}")


def box(selector):
    return until(f"there is {selector}", lambda: browser.evaluate("document.querySelector(arguments[0])?.getBoundingClientRect().toJSON()", selector))


def report(device, metric, unit, value, alarms):
    board.store(device, [(metric, unit, value, 0)])
    until(f"{alarms} alarms are active", lambda: len(board.get("/v1/alarms")["alarms"]) == alarms)


def shows_limits_and_runs():
    charts = {"overview": "[data-key=Greenhouse] .glance", "series": ".glance[href*=air]", "series?device=air&metric=temperature": ".chart"}
    for view, chart in charts.items():
        browser.go(view)
        for text in "On below 16", "Off above 18", "Heater ran":
            see(text, chart)
        hours, minutes = re.search(r"Heater ran (\d+) h(?: (\d+) min)?", browser.text(chart)).groups("0")
        assert abs(3600 * int(hours) + 60 * int(minutes) - farm.heated) < 600, (hours, minutes, farm.heated)
        assert box(chart + " .runs")["width"] > 100
    browser.go("overview")
    see("Cold room · Temperature 3.6 °C", "[data-key='Cold room'] .glance")
    see("Well pump ran", "[data-key='Pump house'] .glance")


def describes_relays_in_words():
    browser.go("overview")
    see("Well pump Off Automatic On when Tank float is open Now closed", "[data-key^=pump]")
    see("Heater On Automatic On below 16 °C, off above 18 °C Tomato house is 15.9 °C", "[data-key^=heater]")
    assert not re.search(r"Control |0\.5|bridge", browser.text(".sections")), browser.text(".sections")


def overrides_for_five_minutes():
    browser.go("overview")
    use("switch Well pump")
    use("On for 5 minutes")
    see("On Held on until", "[data-key^=pump]")
    assert 0 < board.get("/v1/relays")["relays"][1]["override_until_t"] / 1000 - now() <= 300


def totals_the_open_time():
    browser.go(f"series?device=door&metric=contact&period=day&t={round(MIDNIGHT - 1) * 1000}")
    see("Time open 30 min", ".legend")
    see("Door: when open", ".legend")


def adds_a_resting_tariff():
    browser.go("overview")
    see("Energy today 2.4 kWh", "[data-key^=mains] .headline:not(.stale)")


def adds_the_tariffs_of_a_chart():
    browser.go("overview")
    use(f"{LONG_NAME}, Energy today: 14.4 kWh")
    see("Total of all tariffs 14.4 kWh", ".chart")


def shows_the_use_in_the_report():
    browser.go("report?month=2026-02")
    see(LONG_NAME, ".report section")
    unit = "[...document.querySelectorAll('.report th')].find(cell => cell.innerText === 'Used').nextSibling"
    used = browser.evaluate(unit + ".getBoundingClientRect().right")
    assert used <= browser.width, used


def gives_the_extreme_of_an_alarm():
    browser.go("overview")
    for value, alarms in (1.9, 1), (-6.5, 1), (1, 1), (4, 0):
        report("yard", "temperature", "°C", value, alarms)
    see("Temperature fell to -6.5 °C, below 2", ".notices")


def names_the_state_of_an_alarm():
    browser.go("overview")
    for is_closed in False, True:
        report("door", "contact", "", is_closed, alarms=int(not is_closed))
    see("Door was open", ".notices")


def leaves_room_for_a_card():
    browser.go("overview")
    report("door", "contact", "", False, alarms=1)
    report("cold-room", "temperature", "°C", 9, alarms=2)
    report("yard", "temperature", "°C", 0, alarms=3)
    see("3 things need attention")
    browser.evaluate("scrollTo(0, 0)")
    assert box(".cards > .card")["bottom"] <= box("nav")["top"]


def uses_the_width_of_a_desktop():
    browser.emulate("desktop")
    browser.go("overview")
    places = [box(f"section[data-key='{place}']") for place in ("Cold room", "Greenhouse", "Pump house")]
    assert len({place["top"] for place in places}) == 1 and places[-1]["right"] > 0.95 * browser.width, places


shows_limits_and_runs()
describes_relays_in_words()
overrides_for_five_minutes()
totals_the_open_time()
adds_a_resting_tariff()
adds_the_tariffs_of_a_chart()
shows_the_use_in_the_report()
gives_the_extreme_of_an_alarm()
names_the_state_of_an_alarm()
leaves_room_for_a_card()
uses_the_width_of_a_desktop()
errors = browser.script_errors()
assert not errors, errors
print("passed")
