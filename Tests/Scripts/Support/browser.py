"""Chromium as a phone or a desktop, used by touch or by keyboard. Controls are found by the names that a screen reader says."""

import atexit
import pathlib
import time
from typing import Any

from gateways import folder, now, until
from selenium import webdriver
from selenium.common import JavascriptException, TimeoutException
from selenium.webdriver import Keys
from selenium.webdriver.chrome.service import Service

SIZES = {"phone": (390, 844, 2), "narrow": (320, 640, 1), "desktop": (1440, 900, 1)}
FIND = """
    const scope = document.querySelector("dialog[open]") ?? document;
    const nameOf = node => (node.ariaLabel ?? (node.labels?.[0] ?? node).innerText).replace(/\\s+/g, " ").trim();
    const nodes = [...scope.querySelectorAll("a, button, input, summary, [tabindex='0']")].filter(node => !node.hidden), wanted = arguments[0];
    return nodes.find(node => nameOf(node) === wanted)
        ?? nodes.find(node => `${node.role === "switch" ? "switch " : ""}${nameOf(node)}`.startsWith(wanted) && !node.closest("nav"));
    """
# Answers may move a control between aiming and tapping. Such a tap has no effect, and is repeated.
AIM = f"""
    const find = () => {{ {FIND} }};
    window.hasMissed = false;
    window.aim?.abort();
    window.aim = new AbortController();
    addEventListener("click", event => {{
        const node = find();
        window.hasMissed = !node?.contains(event.target) && !node?.labels?.[0]?.contains(event.target);
        if (!window.hasMissed) return;
        event.preventDefault();
        event.stopPropagation();
    }}, {{ capture: true, once: true, signal: window.aim.signal }});
    """


class Browser:
    def __init__(self) -> None:
        options = webdriver.ChromeOptions()
        options.accept_insecure_certs = True
        options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
        for flag in "headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "no-proxy-server", "hide-scrollbars":
            options.add_argument("--" + flag)
        options.add_argument("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
        self.driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
        atexit.register(self.driver.quit)
        self.downloads = folder / "downloads"
        self.command("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(self.downloads))
        # The browser has the date of the gateways.
        shift = f"{{ const real = Date.now; Date.now = () => real() + {round(now() - time.time()) * 1000}; }}"
        self.command("Page.addScriptToEvaluateOnNewDocument", source=shift)
        self.uses_keyboard = False
        self.taps = 0
        self.emulate("phone")

    def command(self, name: str, **parameters: Any) -> Any:
        return self.driver.execute_cdp_cmd(name, parameters)

    def emulate(self, size: str, scheme: str = "light") -> None:
        self.width, height, scale = SIZES[size]
        self.command("Emulation.setDeviceMetricsOverride", width=self.width, height=height, deviceScaleFactor=scale, mobile=False)
        self.command("Emulation.setTouchEmulationEnabled", enabled=size != "desktop", maxTouchPoints=2)
        self.command("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def evaluate(self, expression: str, *arguments: Any) -> Any:
        return self.driver.execute_script("return " + expression, *arguments)

    def text(self, selector: str = "body") -> str:
        return " ".join(self.evaluate("document.querySelector(arguments[0])?.innerText ?? ''", selector).split())

    def see(self, text: str, selector: str = "body") -> None:
        try:
            until(f"the page shows {text}", lambda: text in self.text(selector))
        except TimeoutError as error:
            raise AssertionError(f"{text} is not in: {self.text()[:3000]}") from error

    def go(self, fragment: str) -> None:
        self.evaluate("location.hash = arguments[0]", fragment)
        self.settle()

    def find(self, name: str) -> Any:
        return until(f"there is a control named {name}", lambda: self.driver.execute_script(FIND, name))

    def touch(self, kind: str, *points: tuple[float, float]) -> None:
        self.command("Input.dispatchTouchEvent", type=kind, touchPoints=[{"x": x, "y": y, "id": index} for index, (x, y) in enumerate(points)])

    def point(self, name: str, share: float = 0.5) -> tuple[float, float]:
        """Scrolls to a control, and returns a point on it that nothing covers."""
        script = f"const node = (() => {{ {FIND} }})();" + """
            const share = arguments[1];
            if (!node) return null;
            node.scrollIntoView({ block: "center", inline: "nearest" });
            const box = node.getClientRects()[0], point = [box.left + share * box.width, box.top + box.height / 2];
            return node.contains(document.elementFromPoint(...point)) && point;
            """
        x, y = until(f"a finger reaches {name}", lambda: self.driver.execute_script(script, name, share))
        return x, y

    def press(self, *keys: str) -> None:
        webdriver.ActionChains(self.driver, duration=0).send_keys(*keys).perform()

    def hits(self, name: str) -> bool:
        point = self.point(name)
        self.driver.execute_script(AIM, name)
        self.touch("touchStart", point)
        self.touch("touchEnd")
        self.settle()
        return not self.evaluate("(window.aim?.abort(), window.hasMissed)")

    def focus(self, name: str) -> None:
        """Tabs to a control, or taps it."""
        if not self.uses_keyboard:
            self.taps += 1
            until(f"a tap hits {name}", lambda: self.hits(name))
            return
        target = self.find(name)
        for _ in range(300):
            # 0 if it has the focus, and 2 if it comes before the element that has it.
            position = self.evaluate("document.activeElement.compareDocumentPosition(arguments[0])", target)
            if not position:
                assert target.accessible_name, name
                return
            for kind in "rawKeyDown", "keyUp":
                self.command("Input.dispatchKeyEvent", type=kind, key="Tab", windowsVirtualKeyCode=9, modifiers=8 * bool(position & 2))
        raise AssertionError(f"the keyboard does not reach {name}")

    def use(self, name: str) -> None:
        self.focus(name)
        if self.uses_keyboard:
            self.press(Keys.ENTER)
            self.settle()

    def settle(self) -> None:
        """Waits until the page has handled the input, which may be a change of its address."""
        try:
            self.driver.execute_async_script("requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(arguments[0], 20)))")
        except (JavascriptException, TimeoutException):
            pass  # The input has opened another document.

    def type(self, name: str, text: str) -> None:
        """Replaces the text of a field."""
        self.focus(name)
        until(f"{name} has the focus", lambda: self.driver.switch_to.active_element == self.find(name))
        self.press(Keys.END, Keys.BACKSPACE * len(self.find(name).get_property("value")), text)

    def photograph(self, path: pathlib.Path) -> None:
        assert self.evaluate("document.documentElement.scrollWidth") <= self.width, f"{path.stem} is too wide"
        path.parent.mkdir(parents=True, exist_ok=True)
        assert self.driver.save_screenshot(str(path))

    def script_errors(self) -> list[Any]:
        return [entry for entry in self.driver.get_log("browser") if entry["source"] != "network"]
