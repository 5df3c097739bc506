"""Three Modbus units on one serial port. The answers of one are late, damaged or missing at random.

    noisy_bus.py PROGRAM [SECONDS]      without a time, it ends after 20 faults of each kind
"""

import collections
import os
import queue
import random
import struct
import sys
import threading
import time

from devices import device, folder, readings, serial_port, state
from gateways import Gateway, until
from pymodbus.utilities import computeCRC

TIMEOUT, FAULTY = 0.05, 2
# Blocks of equal lengths, whose answers look alike.
ADDRESSES = [0, 1, 100, 101, 200, 201, 300, 400]
port, chance, faults = serial_port("bus"), random.Random(1), collections.Counter()
waiting = {unit: queue.Queue() for unit in (1, 2, 3)}


def listen():
    data = b""
    while True:
        data += os.read(port, 256)
        while len(data) >= 8:
            waiting[data[0]].put(struct.unpack(">BHH", data[1:6]))
            data = data[8:]


def answer(unit):
    while True:
        function, start, count = waiting[unit].get()
        frame = struct.pack(f">BBB{count}H", unit, function, 2 * count, *range(unit * 1000 + start, unit * 1000 + start + count))
        frame = bytearray(frame + struct.pack(">H", computeCRC(frame)))
        fault = chance.choice(["late", "damaged", "missing"] + [None] * 12) if unit == FAULTY else None
        faults[fault] += 1
        if fault == "late":
            time.sleep(TIMEOUT * chance.uniform(1, 8))
        if fault == "damaged":
            frame[chance.randrange(len(frame))] ^= 1 << chance.randrange(8)
        if fault != "missing":
            os.write(port, frame)


for target, arguments in [(listen, ())] + [(answer, (unit,)) for unit in waiting]:
    threading.Thread(target=target, args=arguments, daemon=True).start()
(folder / "alias").symlink_to(folder / "bus")
registers = [f"registers.r{address} = {{ address = {address} }}" for address in ADDRESSES]
gateway = Gateway("north", "".join(
    device(
        f"u{unit}", "modbus", f'serial = "{folder / ("alias" if unit == 3 else "bus")}"', f"unit_id = {unit}", 'interval = "200 ms"',
        f'timeout = "{TIMEOUT if unit == FAULTY else 10} s"', *registers,
    )
    for unit in waiting
))
if len(sys.argv) > 2:
    time.sleep(float(sys.argv[2]))
until("there have been faults", lambda: min(faults[kind] for kind in ("late", "damaged", "missing")) >= 20)
for unit in waiting:
    found = readings(gateway, f"u{unit}")
    wrong = [reading for reading in found if reading["value"] != unit * 1000 + int(reading["metric"][1:])]
    counts, rejected = collections.Counter(reading["metric"] for reading in found), state(gateway, f"u{unit}")["rejected"]
    print(f"unit {unit}: {len(found)} values, {len(wrong)} wrong, rejected {rejected}")
    assert not wrong and len(counts) == len(ADDRESSES), wrong[:5]
    assert unit == FAULTY or not rejected and len(set(counts.values())) == 1, counts
print(dict(faults))
print("passed")
