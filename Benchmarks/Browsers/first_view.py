#!/usr/bin/python3
"""first_view.py PROGRAM: the time from opening the page until it shows its verdict and its first card, with three values for each device."""

import importlib
import pathlib
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Tests/Scripts/Support"))
board = importlib.import_module("greenhouse").Board("north", "")
browser = importlib.import_module("browser").Browser()

WATCHER = """
    new MutationObserver((_, observer) => {
      if (!document.querySelector("h1.verdict:not(.dim)") || !document.querySelector(".headline")) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => window.firstView = performance.now()));
    }).observe(document, { childList: true, subtree: true });
    """
browser.command("Page.addScriptToEvaluateOnNewDocument", source=WATCHER)
link, stored = f"https://127.0.0.1:{board.web_port}/#token={board.web()['token']}", 0
print("| devices | first view, ms |\n|---:|---:|")
for devices in 40, 1000, 4000:
    for number in range(stored, devices):
        times = [time.time() - 900 * age for age in reversed(range(24))]
        board.store(f"sensor-{number}", [(metric, "%", round(t / 7 % 50, 1), t) for t in times for metric in ("moisture", "humidity", "battery")])
    stored, results = devices, []
    for _ in range(5):
        browser.driver.get("about:blank")
        browser.driver.get(link)
        results.append(importlib.import_module("gateways").until("the first view is painted", lambda: browser.evaluate("window.firstView")))
    print(f"| {devices:,} | {statistics.median(results):,.0f} ({min(results):,.0f}–{max(results):,.0f}) |")
