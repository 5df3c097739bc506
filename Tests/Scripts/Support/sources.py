"""Devices that answer each poll with their next message: pages, Modbus registers, and a server of lines."""

import http.server
import socketserver
import struct
import threading

from gateways import free_port


def serve(handler):
    """Returns the port."""
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    server = socketserver.ThreadingTCPServer(("127.0.0.1", free_port()), handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_address[1]


def pages(answers):
    """`answers` is a list of bodies. While it is empty, the page has the status 503."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = answers.pop(0) if answers else None
            self.send_response_only(503 if body is None else 200)
            self.end_headers()
            self.wfile.write(body or b"")

    return f"http://127.0.0.1:{serve(Handler)}"


def modbus(read):
    """`read` gets an address and a count, and returns the bytes of those registers, or None for a busy device."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            while len(request := self.rfile.read(12)) == 12:
                data = read(*struct.unpack(">HH", request[8:]))
                answer = bytes([request[7] | 0x80, 6]) if data is None else bytes([request[7], len(data)]) + data
                self.wfile.write(request[:4] + struct.pack(">H", len(answer) + 1) + request[6:7] + answer)

    return f"127.0.0.1:{serve(Handler)}"


def registers(words):
    """`words` has the content of each address that is not 0, and may change."""
    return modbus(lambda address, count: b"".join(struct.pack(">H", words.get(address + index, 0)) for index in range(count)))


def lines(text):
    """The first connection gets the text, and is closed. Later ones stay silent."""
    texts = [text]

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            if texts:
                self.wfile.write(texts.pop())
            else:
                self.rfile.read()

    return f"127.0.0.1:{serve(Handler)}"


def telegram(*rows):
    """Of a smart meter's P1 port, with its checksum."""
    text, checksum = b"/ABC5METER\r\n\r\n" + b"".join(row + b"\r\n" for row in rows) + b"!", 0
    for byte in text:
        checksum ^= byte
        for _ in range(8):
            checksum = checksum >> 1 ^ 0xA001 * (checksum & 1)
    return text + b"%04X\r\n" % checksum
