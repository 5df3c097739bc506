"""One table of awkward temperatures through every pair of driver and decoder. Each pair must store the same numbers."""

from driver_pairs import Case, check_each_pair

# What the sensor sends, the number that this is, and whether it is stored.
TABLE = [
    ("05", 5, True), ("12.5", 12.5, True), ("09.5", 9.5, True), ("+1.5", 1.5, True), ("-03.0", -3, True), ("1.2E+01", 12, True),
    ("4.5e-03", 0.0045, True), (" 6.25", 6.25, True), ("7,5", 7.5, True), ("\u22122", -2, True), ("10.500000000000002", 10.500000000000002, True),
    ("85", 85, True), ("11.5", 11.5, True), ("-127", -127, False), ("-26240", -26240, False), ("6548.5", 6548.5, False),
    ("70", 70, True), ("84.5", 84.5, True), ("85.0", 85, True),
]
case = Case("temperature", [(text, number) for text, number, _ in TABLE], [number for _, number, is_stored in TABLE if is_stored])
check_each_pair(lambda: case)
print("passed")
