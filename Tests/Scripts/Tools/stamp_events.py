"""Ordinary outages with three real gateways on a mosquitto with stamps. `make stamp-events` runs it.

    stamp_events.py PROGRAM [SHARE [EVENT…]]

With a SHARE below 1, each gateway and the broker run for only that part of every 100 ms.
"""

import signal
import subprocess
import sys
import threading
import time

from gateways import until
from stamped_site import Site

share = float(sys.argv[2]) if len(sys.argv) > 2 else 1
suspended = set()


def throttle(site, ended):
    while not ended.is_set():
        for number, seconds in [(signal.SIGSTOP, 0.1 * (1 - share)), (signal.SIGCONT, 0.1 * share)]:
            for process in {site.broker.process, *(gateway.process for gateway in site.gateways)} - suspended:
                process.send_signal(number)
            time.sleep(seconds)


def restart_in_turn(site, gateways):
    for gateway in gateways:
        gateway.stop()
        gateway.start()
        site.wait_until_shared()


def rolling_restarts(site):
    with site.load():
        restart_in_turn(site, site.gateways * 2)


def six_kills(site):
    with site.load():
        for gateway in site.gateways * 2:
            time.sleep(3)
            gateway.kill()
            time.sleep(1)
            gateway.start()


def broker_restarts(site):
    """With QoS 0. mosquitto does not send what it has queued for a connected client when it stops, so the sensors pause for that."""
    for _ in range(4):
        with site.load(qos=0):
            time.sleep(5)
        site.broker.stop()
        site.broker.start()


def absence(site, count, qos=1):
    site.gateways[0].kill()
    site.send(count, qos)
    until("the others have stored all", lambda: site.compare()[0] == 0)


def backlog_with_qos_0(site):
    absence(site, 5040, qos=0)
    site.gateways[0].start()
    site.send(300)


def power_cut_during_absence(site):
    absence(site, 3000)
    for gateway in site.gateways[1:]:
        gateway.kill()
    for gateway in [*site.gateways[1:], site.gateways[0]]:
        gateway.start()


def restarts_during_long_absence(site):
    absence(site, 30_000)
    restart_in_turn(site, site.gateways[1:])
    site.gateways[0].start()


def restored_queue(site):
    absence(site, 3000)
    site.broker.process.send_signal(signal.SIGUSR1)
    site.gateways[0].start()
    site.wait_until_shared()
    site.wait_until_stored()
    site.cut_broker(site.gateways[0])
    site.broker.start()
    site.gateways[0].start()


def hangs(site):
    with site.load():
        for gateway in site.gateways:
            suspended.add(gateway.process)
            gateway.process.send_signal(signal.SIGSTOP)
            time.sleep(20)
            suspended.clear()
            gateway.process.send_signal(signal.SIGCONT)
            site.wait_until_shared()
            time.sleep(3)


def power_cuts_of_broker_and_gateway(site):
    """The sensors wait until the gateways are connected again: a broker that has lost its sessions keeps nothing for them."""
    for gateway in site.gateways:
        with site.load():
            time.sleep(4)
        # The other gateways get a moment to read their sockets.
        time.sleep(0.2 / share)
        site.cut_broker(gateway)
        site.broker.start()
        time.sleep(12)
        gateway.start()
        until("all have subscribed", lambda: site.broker.log.read_text().count("sensors/+") >= 3)


def partition(site):
    # Connections begin at any port, so it separates each gateway from both others.
    rule = f"meta l4proto {{ tcp, udp }} th dport {{ {', '.join(map(str, site.ports))} }} drop"
    rules = f"table inet split {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}"
    with site.load():
        subprocess.run(["nft", rules], check=True)
        time.sleep(30)
        subprocess.run(["nft", "delete table inet split"], check=True)
        site.wait_until_shared()


EVENTS = [
    rolling_restarts, six_kills, broker_restarts, backlog_with_qos_0, power_cut_during_absence, restarts_during_long_absence, restored_queue,
    hangs, power_cuts_of_broker_and_gateway, partition,
]
# A gateway may stop between its commit and its report in these.
MAY_COPY = [hangs, power_cuts_of_broker_and_gateway, partition]


def run(event):
    site, ended = Site(), threading.Event()
    site.send(12)
    site.wait_until_stored()
    if share < 1:
        threading.Thread(target=throttle, args=(site, ended), daemon=True).start()
    event(site)
    site.wait_until_shared()
    site.send(12)
    site.wait_until_stored()
    site.wait_until_stored()
    missing, copies, hidden = site.compare()
    counted = max(site.status(gateway)["stamps"]["missing"] for gateway in site.gateways)
    in_query = sum(1 for line in site.gateways[0].request("GET", "/v1/query?glob=mqtt-*") if b'"value"' in line)
    print(f"| {event.__name__.replace('_', ' ')} | {site.sent.total()} | {missing} | {copies} | {hidden} | {counted} | {in_query} |")
    ended.set()
    site.end()
    return missing == 0 and hidden == 0 and (copies == 0 or event in MAY_COPY)


print("| event | sent | missing | twice | of these with another time | counted as missing | in a query |")
sys.exit(0 if all([run(event) for event in EVENTS if event.__name__ in sys.argv[3:] or not sys.argv[3:]]) else 1)
