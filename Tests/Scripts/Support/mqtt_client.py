"""A client that sends and reads single packets of MQTT 3.1.1. It needs only the standard library."""

import socket

from mqtt_packets import CONNECT, PINGREQ, PINGRESP, PUBACK, PUBLISH, SUBSCRIBE, packet, string


class Client:
    """It never acknowledges a message."""

    def __init__(self, broker, name, is_persistent=False, login=(), timeout=200):
        self.socket = socket.create_connection((broker.host, broker.port), timeout=timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        flags = (0 if is_persistent else 2) | (0xC0 if login else 0)
        self.send(CONNECT, string("MQTT") + bytes([4, flags, 0, 255]) + b"".join(map(string, [name, *login])))
        assert self.read()[1][1] == 0

    def send(self, kind, body=b""):
        self.socket.sendall(packet(kind, body))

    def read(self):
        kind, length = self.input.read(2)
        assert length < 128
        return kind, self.input.read(length)

    def publish(self, topic, payload, qos=0, retain=False):
        self.send(PUBLISH | qos << 1 | retain, string(topic) + b"\0\1" * qos + str(payload).encode())
        assert qos == 0 or self.read()[0] == PUBACK

    def subscribe(self, topic):
        self.send(SUBSCRIBE, b"\0\1" + string(topic) + b"\1")
        self.read()

    def sync(self):
        """Returns the payloads that arrive until the broker has handled all packets of this client."""
        self.send(PINGREQ)
        payloads = []
        while (answer := self.read())[0] != PINGRESP:
            kind, body = answer
            payloads.append(body[2 + body[1] + (2 if kind & 6 else 0) :].decode())
        return payloads

    def close(self):
        """Returns when the broker has noticed it."""
        self.socket.shutdown(socket.SHUT_WR)
        self.input.read()
