"""The board's own broker gets all values, although only an upload uses it, and its URL has the board's name or a late address."""

import socket
import subprocess

from gateways import Broker, Gateway, folder, until

LATE = "10.9.0.2"
(folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
subprocess.run(["mount", "--bind", folder / "hosts", "/etc/hosts"], check=True)
broker = Broker(host="0.0.0.0")
broker.client.subscribe("covey/#", 1)


def start(name, host):
    Gateway(name, f"""
        [[broker]]
        name = "own"
        url = "mqtt://{host}:{broker.port}"
        [[upload]]
        name = "tank"
        sink = "mqtt"
        topic = "tanks/{name}"
        """).send("door", open=True)


def expect_values(name):
    until(f"{name} publishes its values", lambda: (f"covey/{name}/door/open", "true") in broker.messages)


start("named", socket.gethostname())
expect_values("named")

# DHCP answers after the start.
start("late", LATE)
subprocess.run(["ip", "address", "add", LATE + "/24", "dev", "eth0"], check=True)
expect_values("late")
print("passed")
