"""Each sink behind its own link of 20 kbit/s and 600 ms, which returns while 20,000 readings wait. Prints a table.

    slow_link.py PROGRAM MINUTES [EARLIER-PROGRAM]

A sensor sends each second. After a third of the time a critical alarm begins, whose webhook shares the link.
"""

import contextlib
import ctypes
import fcntl
import os
import queue
import struct
import subprocess
import sys
import threading
import time

from gateways import Gateway, checkout, folder, program, start, until
from uplinks import Link, Uplinks, in_background, uploads

SECONDS, BACKLOG, TUNSETIFF, CLONE_NEWNET = float(sys.argv[2]) * 60, 20_000, 0x400454CA, 0x40000000
programs = dict(now=program, **(dict(earlier=sys.argv[3]) if len(sys.argv) > 3 else {}))
ports = Uplinks().ports
kafka = start(sys.executable, "-Bu", checkout / "Tests/Counterparts/kafka.py", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
ports["kafka"] = int(kafka.stdout.readline().split(":")[-1])
SINKS = dict(
    http=("http", 'url = "http://HOST/"'),
    influx=("http", 'url = "http://HOST/write?db=site"'),
    prometheus=("http", 'url = "http://HOST/api/v1/write"'),
    postgres=("postgresql", 'url = "postgresql://postgres@HOST/postgres"\ntable = "NAME"'),
    kafka=("kafka", f'servers = "127.0.0.1:{ports["kafka"]}"'),
    mqtt=("mqtt", 'topic = "up"\nrequire_subscriber = false'),
    thingsboard=("mqtt", 'url = "mqtt://HOST"\ntoken_file = "secret"'),
    azure=("mqtt", 'url = "mqtt://HOST"\npassword_file = "NAME.secret"'),
    aws=("mqtt", 'url = "mqtt://HOST"'),
    homeassistant=("mqtt", ""),
    sparkplug=("mqtt", "require_subscriber = false"),
)
cases = [(sink, version) for sink in SINKS for version in programs]
loading, loaded, results = threading.Lock(), threading.Barrier(len(cases)), {}


def shell(text):
    subprocess.run(["sh", "-ec", text], check=True)


def open_tunnel(name, own, other):
    descriptor = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH", name.encode(), 0x1001))
    shell(f"ip address add {own} peer {other} dev {name}; ip link set {name} up; tc qdisc add dev {name} root tbf rate 20kbit burst 1600 latency 4s")
    return descriptor


class Cable:
    """One direction. It drops all packets until `is_open`."""

    def __init__(self, source, destination):
        self.bytes, self.is_open, self.packets = 0, False, queue.SimpleQueue()
        in_background(self.read, source)
        in_background(self.write, destination)

    def read(self, source):
        while packet := os.read(source, 2000):
            if self.is_open:
                self.bytes += len(packet)
                self.packets.put((time.monotonic() + 0.3, packet))

    def write(self, destination):
        while True:
            due, packet = self.packets.get()
            time.sleep(max(0, due - time.monotonic()))
            with contextlib.suppress(OSError):
                os.write(destination, packet)


def run(number, sink, version):
    name, here, there = f"{sink}_{version}", f"10.9.{number}.2", f"10.9.{number}.1"
    outer = open_tunnel(f"site{number}", there, here)
    link, phone = Link(ports[SINKS[sink][0]], there), Link(ports["http"], there)
    assert ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0
    shell("ip link set lo up")
    inner = open_tunnel("uplink", here, there)
    cables = [Cable(inner, outer), Cable(outer, inner)]
    if sink == "kafka":
        # Its clients go to the address that the broker names.
        shell(f"""echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet; nft 'table ip nat {{
            chain out {{ type nat hook output priority -100; tcp dport {ports["kafka"]} dnat to {link.address}; }}
            chain post {{ type nat hook postrouting priority 100; oifname uplink masquerade; }}
        }}'""")
    (folder / f"{name}.secret").write_text(f"HostName=h;DeviceId={name};SharedAccessKey=MDEy\n")
    keys = SINKS[sink][1].replace("HOST", link.address).replace("NAME", name)
    broker = "" if "HOST" in SINKS[sink][1] or sink == "kafka" else f'[[broker]]\nname = "b"\nurl = "mqtt://{link.address}"\npublish = false'
    with loading:
        gateway = Gateway(name, f"""
            {broker}
            [[upload]]
            name = "u"
            sink = "{sink}"
            {keys}
            [[notify]]
            name = "phone"
            url = "http://{phone.address}/"
            faults = false
            [[alarm]]
            name = "frost"
            series = "air/t"
            below = 2
            severity = "critical"
            """, path=programs[version])
        for turn in range(BACKLOG // 100):
            gateway.send(f"bed-{turn % 5}", **{f"m{metric}": turn + metric / 10 for metric in range(100)})
    loaded.wait()
    for cable in cables:
        cable.is_open = True
    began, arrivals, alarm_at = time.monotonic(), {}, None
    while (now := time.monotonic()) < began + SECONDS:
        alarm_at = alarm_at or (now if now > began + SECONDS / 3 else None)
        gateway.send("air", t=1 if alarm_at else 5)
        for place, seen in dict(phone=b"ALARM frost" in phone.sent, sink=b"frost" in link.sent).items():
            if seen:
                arrivals.setdefault(place, f"{now - alarm_at:.0f} s")
        time.sleep(1)
    upload = until("it answers", lambda: uploads(gateway))["u"]
    count, sent = upload["uploaded"], cables[0].bytes
    results[sink, version] = [count, sent // 1000, sent // count if count else "", *map(arrivals.get, ["phone", "sink"]), link.connections]


threads = [threading.Thread(target=run, args=(number, *case), daemon=True) for number, case in enumerate(cases)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
print("| sink | program | readings | kB sent | bytes for a reading | alarm at the phone | at the sink | connections |\n|" + "---|" * 8)
for case in cases:
    print("|", " | ".join(str("never" if cell is None else cell) for cell in [*case, *results[case]]), "|")
