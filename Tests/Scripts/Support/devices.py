"""What the scripts with devices share."""

import json
import os
import pty
import subprocess
import tty

from gateways import folder, program, until


def device(name, driver, *keys):
    return "\n".join(["", "[[device]]", f'id = "{name}"', f'driver = "{driver}"', *keys, ""])


def serial_port(name):
    """Returns the descriptor of the far end of the port `folder/name`."""
    far, near = pty.openpty()
    tty.setraw(near)
    (folder / name).symlink_to(os.ttyname(near))
    return far


def latest(gateway):
    return {f"{found['device']}/{found['metric']}": (found["value"], found.get("unit")) for found in gateway.get("/v1/latest")}


def expect(gateway, values):
    """`values` has a value, or a value and its unit, for each series."""
    def wrong():
        found = latest(gateway)
        return {name: found.get(name) for name, value in values.items() if found.get(name) != (value if isinstance(value, tuple) else (value, None))}

    try:
        until("the values are stored", lambda: not wrong())
    except TimeoutError as error:
        raise AssertionError(wrong()) from error


def readings(gateway, pattern):
    # A slow query sends empty lines to keep its connection.
    lines = [json.loads(line) for line in gateway.request("GET", f"/v1/query?glob={pattern}") if line.strip()]
    return [line for line in lines if "value" in line]


def state(gateway, name):
    return next((found for found in gateway.get("/v1/devices") if found["id"] == name), {})


def covey(*arguments):
    done = subprocess.run([program, *map(str, arguments)], capture_output=True, text=True, cwd=folder)
    return done.returncode, done.stdout + done.stderr
