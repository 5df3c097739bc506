#!/usr/bin/env python3
"""Measures the CPU time of many alarms that begin together, until a webhook has got them all, and then that of a second while they last."""

import argparse
import contextlib
import tempfile
import time

import webhooks
from footprint import unpack
from launcher import until
from setups import Gateways, Load
from usage import Usage

QUIET_SECONDS = 5


class AlarmedGateway(Gateways):
    """Each of its sensors has an alarm."""

    notified = 0

    def job(self) -> str:
        notifier = f'[[notify]]\nname = "hook"\nurl = "http://127.0.0.1:{self.receiver_port}/hook"\n'
        return super().job() + notifier + '[[alarm]]\nname = "frost"\nseries = "*/BME280.Temperature"\nbelow = 2\n'

    def receive(self, request: webhooks.Request) -> None:
        super().receive(request)
        self.notified += request.path == "/hook" and b'"frost"' in request.body


def measure(program: str, count: int) -> tuple[float, float]:
    """Returns milliseconds."""
    with contextlib.ExitStack() as stack:
        gateway = AlarmedGateway(program, Load(sensors=count, values_per_message=1, has_stamps=True), stack)
        gateway.publish_until(count)
        gateway.verify()
        gateway.tenths = [[0]] * count
        burst = Usage(gateway.pids)
        gateway.publish_until(2 * count)
        until(f"{program} has notified {count} alarms", lambda: gateway.notified >= count)
        burst.sample()
        lasting = Usage(gateway.pids)
        time.sleep(QUIET_SECONDS)
        lasting.sample()
    return burst.cpu_per_sample() / 1000, lasting.cpu()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", help="programs with stamps.so beside them, or Debian packages")
    paths = parser.parse_args().programs
    print("| program | alarms | until all are notified, ms | while they last, ms/s |\n|---|---:|---:|---:|")
    with tempfile.TemporaryDirectory(prefix="covey-packages-", dir="/var/tmp") as folder:
        for number, path in enumerate(paths):
            program = unpack(path, f"{folder}/{number}")
            for count in (100, 1000):
                burst, lasting = measure(program, count)
                print(f"| {path} | {count:,} | {burst:,.0f} | {lasting:.1f} |", flush=True)


if __name__ == "__main__":
    main()
