"""Scripts that run in the lab's kernel, which has a simulated GPIO chip. Each gets the program as its argument."""

import os
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable


def until(what: str, condition: Callable[[], object]) -> None:
    """The limit only ends a hang."""
    end = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < end, f"waited too long until {what}"
        time.sleep(0.2)


def make_chip(lines: int) -> pathlib.Path:
    """Returns the folder of its lines."""
    chip = pathlib.Path("/sys/kernel/config/gpio-sim/chip")
    (chip / "bank").mkdir(parents=True)
    (chip / "bank/num_lines").write_text(str(lines))
    (chip / "live").write_text("1")
    return pathlib.Path("/sys/devices/platform", (chip / "dev_name").read_text().strip(), "gpiochip0")


def run_in_guest(test: Callable[[], None]) -> None:
    """Boots the kernel and starts the script again in it, where it calls the test."""
    if sys.argv[2:] == ["--in-guest"]:
        test()
        return
    support = pathlib.Path(__file__).resolve().parent
    script, program = map(os.path.abspath, sys.argv[:2])
    with tempfile.TemporaryDirectory() as folder:
        seeds = [f"{name}={value}" for name, value in os.environ.items() if name.endswith("_SEED")]
        python = ["/usr/bin/env", f"PYTHONPATH={support}", *seeds, sys.executable, "-Bu"]
        command = [str(support.parents[1] / "Lab/run-in-guest.sh"), folder, *python, script, program, "--in-guest"]
        code = subprocess.call(command, env={**os.environ, "COVEY_LAB_TIMEOUT": "540"})
        print(pathlib.Path(folder, "output").read_text())
    sys.exit(code)
