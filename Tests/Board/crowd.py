"""crowd.py HOST PASSWORD COUNT: connects so many Tasmota sensors. Then all send their first message at once."""

import pathlib
import resource
import socket
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Scripts/Support"))
from mqtt_packets import CONNECT, PUBACK, PUBLISH, packet, string

host, password, count = sys.argv[1], sys.argv[2], int(sys.argv[3])
resource.setrlimit(resource.RLIMIT_NOFILE, (2 * count, 2 * count))
clients = []
for number in range(count):
    client = socket.create_connection((host, 1883), timeout=200)
    client.sendall(packet(CONNECT, string("MQTT") + bytes([4, 0xC2, 0, 0]) + b"".join(map(string, [f"crowd{number}", "sensor", password]))))
    assert client.recv(4) == b"\x20\x02\0\0", f"the broker refuses sensor {number + 1}"
    clients.append(client)
for number, client in enumerate(clients):
    client.sendall(packet(PUBLISH | 2, string(f"tele/crowd{number}/SENSOR") + b'\0\1{"AM2301":{"Temperature":20.5,"Humidity":60}}'))
assert all(client.recv(4)[0] == PUBACK for client in clients)
