"""`covey tail` has the readings of all gateways, each once, and names a gateway that does not answer."""

import itertools
import json
import signal
import subprocess

from gateways import Gateway, free_port, program, start, until, wait_until_settled

ports = [free_port(), free_port()]
seeds = json.dumps([f"127.0.0.1:{port}" for port in ports])
clusters = [f'[cluster]\nlisten = "127.0.0.1:{port}"\nseeds = {seeds}\n' for port in ports]
north, south = Gateway("north", clusters[0]), Gateway("south", clusters[1])
wait_until_settled([north, south])
south.send("pump", flow=-1)
output, notes = (north.socket + suffix for suffix in (".lines", ".notes"))
with open(output, "w") as lines, open(notes, "w") as errors:
    start(program, "tail", "pump", "--format", "jsonl", "--socket", north.socket, stdout=lines, stderr=errors, stdin=subprocess.DEVNULL)


def printed():
    with open(output) as lines:
        return [(line["gateway"], line["value"]) for line in map(json.loads, lines)]


probes = itertools.count(1000)
until("it follows the peer", lambda: south.send("pump", flow=next(probes)) or printed())
for number in range(20):
    for gateway in north, south:
        gateway.send("pump", flow=number)
        gateway.send("door", open=True)
until("it has the last of both", lambda: {("north", 19), ("south", 19)} <= set(printed()))
assert sorted(line for line in printed() if line[1] < 1000) == [(name, number) for name in ("north", "south") for number in range(20)]

south.process.send_signal(signal.SIGSTOP)
with open(notes) as errors:
    until("it names the silent gateway", lambda: "gateway south does not answer" in errors.read())
print("passed")
