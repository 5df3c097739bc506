"""The uplink is dead, and a board without the modem dies: the frost arrives as one SMS, through the real ModemManager."""

import os
import signal
import subprocess
import sys
import threading

from gateways import Gateway, checkout, folder, free_port, program, start, until, wait_until_settled

bus = start("dbus-daemon", "--session", "--nofork", "--print-address", f"--address=unix:path={folder}/bus", stdout=subprocess.PIPE, text=True)
address = bus.stdout.readline().strip()
modem = start(sys.executable, "-B", checkout / "Tests/Counterparts/modem.py", f"abstract:modem-{os.getpid()}", stdout=subprocess.PIPE, text=True)
assert modem.stdout.readline() == "ready\n"
messages = []
threading.Thread(target=lambda: [messages.append(line.strip()) for line in modem.stdout], daemon=True).start()
options = ["--test-session", "--test-enable", "--no-auto-scan", "--test-no-udev", f"--log-file={folder}/modem.log"]
start("env", f"DBUS_SESSION_BUS_ADDRESS={address}", "/usr/sbin/ModemManager", *options)


def call(path, interface, *words):
    command = ["busctl", f"--address={address}", "call", "org.freedesktop.ModemManager1", f"/org/freedesktop/ModemManager1{path}"]
    return subprocess.run([*command, f"org.freedesktop.ModemManager1.{interface}", *words], capture_output=True, text=True)


until("the modem is added", lambda: call("", "Test", "SetProfile", "ssas", "t", "generic", "1", f"abstract:modem-{os.getpid()}").returncode == 0)

ports, gateways = [free_port() for _ in range(3)], {}
for name, port in zip(["north", "south", "east"], ports, strict=True):
    os.environ["DBUS_SYSTEM_BUS_ADDRESS"] = address if name == "east" else f"unix:path={folder}/none"
    gateways[name] = Gateway(name, f"""
        [cluster]
        listen = "127.0.0.1:{port}"
        seeds = ["127.0.0.1:{ports[0]}"]
        [site]
        name = "farm"
        [[notify]]
        name = "phone"
        service = "ntfy"
        url = "http://127.0.0.1:1/farm"
        faults = false
        [[notify]]
        name = "sms"
        sms = "modemmanager"
        to = "+4915112345678"
        fallback_for = "phone"
        fallback_after = "3 s"
        budget = "10/d"
        [[alarm]]
        name = "frost"
        series = "air/t"
        below = 2
        severity = "critical"
        """)
north, south, east = gateways.values()
wait_until_settled(gateways.values())


def holders():
    return [duty["holders"] for duty in east.get("/v1/site")["duties"] if duty["name"] == "notify sms"][0]


until("the board with the modem has the notifier", lambda: holders() == ["east"])
refused = subprocess.run([program, "notify", "test", "sms", "--socket", north.socket], capture_output=True, text=True)
assert refused.returncode == 1 and "D-Bus" in refused.stdout, refused
north.send("air", t=-1)
until("the alarm is known", lambda: east.get("/v1/status")["alarms"])
north.kill()
until("the SMS is sent", lambda: messages)
assert subprocess.run([program, "notify", "test", "sms", "--socket", east.socket]).returncode == 0
until("the test has arrived", lambda: "this is a test" in messages[-1])
assert messages[:-1] == ["+4915112345678 farm: ALARM frost: air/t is -1, below 2"], messages
until("no message stays in the modem", lambda: call("/Modem/0", "Modem.Messaging", "List").stdout == "ao 0\n")
south.kill()
east.stop()
modem.send_signal(signal.SIGUSR1)
east.start()
until("an expired SIM card is reported", lambda: "the mobile network refuses the modem" in str(east.get("/v1/status")["reasons"]))
print("passed")
