"""Encodes packets of MQTT 3.1.1."""

import struct

CONNECT, PUBLISH, PUBACK, SUBSCRIBE, PINGREQ, PINGRESP = 0x10, 0x30, 0x40, 0x82, 0xC0, 0xD0


def string(text: str) -> bytes:
    return struct.pack(">H", len(text)) + text.encode()


def packet(kind: int, body: bytes) -> bytes:
    header, rest = [kind], len(body)
    while rest >= 128:
        header.append(rest % 128 + 128)
        rest //= 128
    return bytes([*header, rest]) + body
