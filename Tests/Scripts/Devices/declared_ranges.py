"""Through each driver and decoder, a number within its declared range is stored, at any scale and under any ordinary name."""

import os
import random
from decimal import Decimal

from driver_pairs import Case, check_each_pair

NAMES = "temperature temp_hw tank_temperature Temp_Channel2 exhausttemp humidity HUMID rh level power GRID bypass".split()
SCALES = "1 1 0.1 0.01 0.001 0.5 0.0625 10 -1 1.02".split()
# Each has been taken for a failure. 999 is missing, as it is the sign of Shelly's format for no value.
SUSPECTS = "-127 -196.6 -242 -253 -273.15 -327.68 -999 -26240 -1 85 126.4 327.67 655.35 999.9 3276.7 6548.5 6553.5".split()
generator = random.Random(int(os.environ.get("SEED", 1)))


def make_case():
    scale, offset = Decimal(generator.choice(SCALES)), Decimal(generator.choice(["0", "0", "-0.5", "2"]))
    suspects = [Decimal(text) for text in generator.sample(SUSPECTS, 12)]
    # Half of them are suspect as they are sent, and half after the scale.
    sent = suspects[:6] + [round(number / scale, 4).normalize() for number in suspects[6:]] + [Decimal(20), Decimal(21)]
    stored = [float(number * scale + offset) for number in sent]
    rule = f'rules."*" = {{ scale = {scale}, offset = {offset}, min = {min(stored)}, max = {max(stored)} }}'
    return Case(generator.choice(NAMES), [(f"{number:f}", float(number)) for number in sent], stored, (rule,))


check_each_pair(make_case)
print("passed")
