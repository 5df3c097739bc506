"""The page in Chromium, used with the keyboard alone, on a site of three gateways. Screenshots go to .build/screenshots."""

import atexit
import urllib.parse

from gateways import CONTROL, SECURE, Broker, Gateway, checkout, folder, free_port, until
from selenium import webdriver
from selenium.webdriver import Keys
from selenium.webdriver.chrome.service import Service

ports, broker = [free_port() for _ in range(3)], Broker()
north, south, east = (
    Gateway(name, SECURE + f"""
        [cluster]
        listen = "127.0.0.1:{port}"
        seeds = ["127.0.0.1:{ports[0]}"]
        [[device]]
        id = "air-{name}"
        driver = "simulated"
        metric = "temperature"
        unit = "°C"
        mean = 21
        period = "8 s"
        interval = "500 ms"
        [[upload]]
        name = "archive"
        sink = "file"
        path = "{name}.jsonl"
        [[state]]
        name = "setpoints"
        [[alarm]]
        name = "low-water"
        series = "tank/level"
        below = 20
        """ + broker.toml * (name == "north"))
    for name, port in zip(["north", "south", "east"], ports)
)
options = webdriver.ChromeOptions()
options.accept_insecure_certs = True
options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
for flag in "headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "no-proxy-server", "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1":
    options.add_argument("--" + flag)
browser = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
atexit.register(browser.quit)


def page(expression):
    return browser.execute_script("return " + expression)


def see(text):
    until(f"the page shows {text}", lambda: text in page("document.body.innerText"))


def use(name, *keys):
    """Tabs to the control that a screen reader calls `name`, types, and presses Enter."""
    for _ in range(60):
        if browser.switch_to.active_element.accessible_name == name:
            return webdriver.ActionChains(browser).send_keys(*keys, Keys.ENTER).perform()
        webdriver.ActionChains(browser).send_keys(Keys.TAB).perform()
    raise AssertionError(f"the keyboard does not reach {name}")


def photograph(name, variants=(("phone", "dark"), ("desktop", "light"))):
    for size, scheme in variants:
        width = 360 if size == "phone" else 1100
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", dict(width=width, height=720, deviceScaleFactor=1, mobile=False))
        browser.execute_cdp_cmd("Emulation.setEmulatedMedia", dict(features=[dict(name="prefers-color-scheme", value=scheme)]))
        assert page("document.documentElement.scrollWidth") <= width, f"{name} is too wide for a {size}"
        (checkout / ".build/screenshots").mkdir(parents=True, exist_ok=True)
        assert browser.save_screenshot(f"{checkout}/.build/screenshots/{name}-{size}-{scheme}.png")


ALL = [(size, scheme) for size in ("phone", "desktop") for scheme in ("dark", "light")]
size = len(north.request("GET", "/", token=None).read())
assert size <= 150_000
browser.get(f"https://127.0.0.1:{north.port}/")
see("Sign in")
paint = until("it is painted", lambda: page("performance.getEntriesByName('first-contentful-paint')[0]?.startTime"))
print(f"{size} bytes, first paint after {paint:.0f} ms")
use("Token", "wrong")
see("This token is wrong")
use("Token", Keys.BACKSPACE * 5, CONTROL)
see("3 of 3")
see('series "tank/level" matches no stored series')
south.send("tank", level=50)
see("All is well")
photograph("healthy", ALL)

use("Devices")
see("air-east / temperature")
markup = "<img src=x onerror=alert(1)>"
south.send(urllib.parse.quote(markup), note="<b>bold</b>")
see(markup + " / note")
assert page("document.querySelectorAll('main img, main b').length") == 0
photograph("devices")
use("Device, metric or gateway", "east")
until("it filters", lambda: "air-north" not in page("document.body.innerText"))
use("air-east / temperature")
see("30 days")
use("3 min")
until("there is a chart", lambda: page("document.querySelector('figure svg')?.ariaLabel"))
photograph("series")
for view, text in ("Uploads", "archive"), ("System", "devices/air-north"), ("Control", "No values"):
    use(view)
    see(text)
    photograph(view.lower())
use("Key", "night/t", Keys.TAB, "17.5")
see("night/t\t17.5")
use("Device", "heater", Keys.TAB, "on")
see("heater on: done")

use("Overview")
south.send("tank", level=12)
east.kill()
see("Alarm low-water: tank/level")
see("Gateway east is dead")
photograph("unhealthy", ALL)
use("Gateways")
see("Copies wanted")
see("dead")
photograph("gateways")
north.kill()
see("No connection")
with open(folder / "north.toml", "a") as configuration:
    configuration.write('expected_interval = "1 s"\n')
north.start()
use("Overview")
see("No recent readings from heater")
errors = [entry for entry in browser.get_log("browser") if entry["source"] != "network"]
assert not errors, errors
print("passed")
