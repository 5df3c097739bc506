#!/usr/bin/env python3
"""Counts the instructions and allocations for each message, by stage, beside released programs. Unlike times, these hardly depend on the load
of the machine. The kernel's work is not included.

Released programs have no symbols, so each stage adds one feature to the configuration, and its cost is the difference.
"""

import argparse
import contextlib
import dataclasses
import pathlib
import re
import subprocess
import tempfile
import time

from footprint import unpack
from launcher import Daemon, until
from setups import Gateways, Load, upload
from usage import Usage

LOAD = Load(sensors=1000, values_per_message=1)
STAGES = ["receive, decode and store", "upload over HTTP", "publish the newest value", "compare with an alarm's limit"]
ALLOCATORS = re.compile(r"^cfn=(?:malloc|calloc|realloc|posix_memalign|aligned_alloc)\b.*\ncalls=(\d+)", re.MULTILINE)
# A round is over once the gateway has used less than this many ms/s for longer than a commit window and the linger of an upload.
IDLE_CPU = 100
IDLE_SECONDS = 1.5


@dataclasses.dataclass(frozen=True)
class Counts:
    instructions: float = 0
    allocations: float = 0

    def __sub__(self, other: "Counts") -> "Counts":
        return Counts(self.instructions - other.instructions, self.allocations - other.allocations)

    def __str__(self) -> str:
        return f"{self.instructions:,.0f}; {self.allocations:.1f}"


class CountedGateway(Gateways):
    """A gateway under callgrind, with the stages up to `last_stage`."""

    def __init__(self, program: str, last_stage: int, stack: contextlib.ExitStack) -> None:
        self.last_stage = last_stage
        super().__init__(program, LOAD, stack)

    def start(self) -> None:
        self.profile = self.folder / "callgrind.out"
        self.daemon = Daemon(self.folder, 'storage.ring_size = "64 MiB"\n' + self.job())
        options = ["--quiet", "--tool=callgrind", "--instr-atstart=no", "--compress-strings=no", f"--callgrind-out-file={self.profile}"]
        self.daemon.start(self.program, ["valgrind", *options])
        self.stack.callback(self.daemon.stop)
        self.pids.append(self.daemon.process.pid)

    def job(self) -> str:
        text = f"""
            [[broker]]
            name = "hub"
            url = "mqtt://127.0.0.1:{self.broker_port}"
            publish = {str(self.last_stage >= 2).lower()}
            [[device]]
            id = "{{device}}"
            driver = "mqtt"
            topic = "tele/{{device}}/SENSOR"
            decoder = "tasmota"
            """
        if self.last_stage >= 1:
            text += upload(self.receiver_port)
        if self.last_stage >= 3:
            text += '[[alarm]]\nname = "frost"\nseries = "*/BME280.Temperature"\nbelow = 2\n'
        return text

    def send_round(self) -> None:
        """Lets each sensor report, and returns when the gateway has nothing left to do."""
        def is_idle() -> bool:
            usage = Usage(self.pids)
            time.sleep(IDLE_SECONDS)
            usage.sample()
            return usage.cpu() < IDLE_CPU

        self.publish_until(self.sent + LOAD.sensors)
        until("the gateway is idle", is_idle)

    def control(self, option: str) -> None:
        subprocess.run(["callgrind_control", option, str(self.pids[0])], check=True, capture_output=True)

    def count(self, rounds: int) -> Counts:
        """The first rounds make the devices and their series, and do not count."""
        self.send_round()
        self.send_round()
        self.control("--instr=on")
        for _ in range(rounds):
            self.send_round()
        self.control("--dump")
        self.verify()
        text = pathlib.Path(f"{self.profile}.1").read_text()
        instructions = int(re.findall(r"^totals: (\d+)", text, re.MULTILINE)[0])
        messages = rounds * LOAD.sensors
        return Counts(instructions / messages, sum(map(int, ALLOCATORS.findall(text))) / messages)

    def verify(self) -> None:
        stored = self.daemon.get("/v1/status")["ledger"]["stored"]
        assert stored == self.sent, f"{self.program} has stored {stored} of {self.sent} messages"
        assert self.last_stage < 1 or self.uploaded >= self.sent, f"{self.program} has uploaded {self.uploaded} of {self.sent} messages"


def measure(program: str, last_stage: int, rounds: int) -> Counts:
    with contextlib.ExitStack() as stack:
        counts = CountedGateway(program, last_stage, stack).count(rounds)
    return counts


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", help="programs or Debian packages")
    parser.add_argument("--rounds", type=int, default=20, help="how often each of the 1,000 sensors reports while it is counted")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    with tempfile.TemporaryDirectory(prefix="covey-packages-", dir="/var/tmp") as folder:
        programs = [unpack(path, f"{folder}/{number}") for number, path in enumerate(options.programs)]
        print("| instructions; allocations for each message | " + " | ".join(options.programs) + " |\n|---|" + "---:|" * len(programs))
        totals = [Counts() for _ in programs]
        for stage, title in enumerate(STAGES):
            earlier, totals = totals, [measure(program, stage, options.rounds) for program in programs]
            print(f"| {title} | " + " | ".join(str(total - before) for total, before in zip(totals, earlier, strict=True)) + " |", flush=True)
        print("| all stages | " + " | ".join(map(str, totals)) + " |")


if __name__ == "__main__":
    main()
