"""Makes the binary requests of sinks readable, so that their times can be masked."""

import io
import struct


def varint(stream):
    byte = stream.read(1)[0]
    return byte if byte < 0x80 else byte & 0x7F | varint(stream) << 7


def unsnappy(data):
    stream, output = io.BytesIO(data), bytearray()
    size = varint(stream)
    while len(output) < size:
        count, kind = divmod(stream.read(1)[0], 4)
        assert kind == 2 or kind == 0 and count < 60, "Covey writes only short literals, and copies with two bytes of distance"
        if kind == 0:
            output += stream.read(count + 1)
            continue
        distance = int.from_bytes(stream.read(2), "little")
        for _ in range(count + 1):
            output.append(output[-distance])
    return bytes(output)


def protobuf(data):
    """The values of each field, by its number. Bytes without control characters are a text, and others a message."""
    stream, fields = io.BytesIO(data), {}
    while stream.tell() < len(data):
        number, kind = divmod(varint(stream), 8)
        value = struct.unpack("<d", stream.read(8))[0] if kind == 1 else varint(stream)
        if kind == 2:
            content = stream.read(value)
            value = content.decode() if min(content, default=0x20) >= 0x20 else protobuf(content)
        fields.setdefault(str(number), []).append(value)
    return fields
