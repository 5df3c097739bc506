"""Runs `covey edit` with an editor that saves a given text."""

import os
import pty
import subprocess

from gateways import folder, program

# It shows the text, and saves what `edit` returns.
(folder / "editor").write_text('#!/bin/sh\ncp "$1" opened\necho >editing\ncat saved >"$1"\n')
(folder / "editor").chmod(0o755)
for pipe in "editing", "saved":
    os.mkfifo(folder / pipe)


def edit(gateway, *changes, answers=None, options=()):
    """Each change is a function of the text, for one run of the editor. With `answers` it has a terminal. Returns the exit code and the output."""
    keyboard, terminal = pty.openpty()
    os.write(keyboard, (answers or "").encode())
    process = subprocess.Popen(
        [program, "edit", "--config", f"{gateway.name}.toml", *options], cwd=folder, env=os.environ | {"VISUAL": "./editor"}, text=True,
        stdin=subprocess.DEVNULL if answers is None else terminal, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    for change in changes:
        (folder / "editing").read_text()
        text = change((folder / "opened").read_text())
        (folder / "saved").write_bytes(text.encode() if isinstance(text, str) else text)
    output = process.communicate()[0]
    os.close(keyboard)
    os.close(terminal)
    return process.returncode, output


def succeeds(gateway, *changes, **options):
    code, output = edit(gateway, *changes, **options)
    assert code == 0, output
    return output


def adding(entries):
    return lambda text: text + entries


def replacing(old, new):
    def change(text):
        assert old in text, text
        return text.replace(old, new)

    return change


def alarm(name, more=""):
    return f'\n# About {name}.\n[[alarm]]\nname = "{name}"\nseries = "air/t"\nbelow = 2\n{more}'


def alarm_names(gateway):
    return sorted(each["name"] for each in gateway.get("/v1/rules")["alarms"])
