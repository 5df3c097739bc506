"""A modem for the real ModemManager, on an abstract Unix socket. Usage: modem.py NAME

Prints `NUMBER TEXT` for each SMS, which must be in the GSM alphabet and of one part. The commands are those of 3GPP TS 27.005 and 27.007.
SIGUSR1 makes the network deny its registration.
"""

import signal
import socket
import sys

ANSWERS = {
    "AT+GCAP": "+GCAP: +CGSM",
    "AT+CGMI": "Covey",
    "AT+CGMM": "Scripted",
    "AT+CGMR": "1",
    "AT+CGSN": "123456789012345",
    "AT+CPIN?": "+CPIN: READY",
    "AT+CIMI": "001010123456789",
    "AT+CFUN?": "+CFUN: 1",
    "AT+WS46=?": "+WS46: (12,22,25)",
    "AT+CSCS=?": '+CSCS: ("GSM","IRA")',
    "AT+CSCS?": '+CSCS: "IRA"',
    "AT+CREG?": '+CREG: 2,1,"1234","001122BB"',
    "AT+COPS?": '+COPS: 0,2,"00101",2',
    "AT+CSQ": "+CSQ: 17,99",
    "AT+CNMI=?": "+CNMI: (0-2),(0-3),(0,2),(0-2),(0,1)",
    "AT+CMGF=?": "+CMGF: (0)",
    "AT+CPMS=?": '+CPMS: ("SM"),("SM"),("SM")',
    "AT+CPMS?": '+CPMS: "SM",0,20,"SM",0,20,"SM",0,20',
}
ACCEPTED = (
    "ATE", "ATV", "ATZ", "ATX", "AT&", "AT+CMEE", "AT+CFUN=", "AT+CSCS=", "AT+CREG=", "AT+COPS=", "AT+CNMI=", "AT+CMGF=", "AT+CPMS=", "AT+CMGL",
)


def decode(pdu):
    """Returns the number and the text of an SMS-SUBMIT."""
    kind, _, digits, number_type, *rest = pdu[pdu[0] + 1 :]
    length = (digits + 1) // 2
    number = "".join(f"{byte:02x}"[::-1] for byte in rest[:length])[:digits]
    _, coding, *rest = rest[length:]
    count, *data = rest[1:] if kind & 0x18 else rest
    assert coding == 0 and not kind & 0x40, "not one part in the GSM alphabet"
    bits = int.from_bytes(bytes(data), "little")
    return "+" * (number_type == 0x91) + number, "".join(chr(bits >> 7 * place & 0x7F) for place in range(count))


def serve(port):
    def deny(*_):
        ANSWERS["AT+CREG?"] = "+CREG: 2,3"
        port.sendall(b"\r\n+CREG: 3\r\n")

    signal.signal(signal.SIGUSR1, deny)

    def read(end):
        text = b""
        while (byte := port.recv(1)) != end:
            if not byte:
                raise EOFError
            text += byte
        return text.decode().strip()

    while True:
        command = read(b"\r")
        if command.startswith("AT+CMGS="):
            port.sendall(b"\r\n> ")
            print(*decode(bytes.fromhex(read(b"\x1a"))), flush=True)
            port.sendall(b"\r\n+CMGS: 1\r\n\r\nOK\r\n")
        elif command in ANSWERS:
            port.sendall(f"\r\n{ANSWERS[command]}\r\n\r\nOK\r\n".encode())
        elif command:
            is_known = command == "AT" or command.startswith(ACCEPTED) and not command.endswith("?")
            port.sendall(b"\r\nOK\r\n" if is_known else b"\r\nERROR\r\n")


listener = socket.socket(socket.AF_UNIX)
listener.bind("\0" + sys.argv[1])
listener.listen()
print("ready", flush=True)
while True:
    with listener.accept()[0] as connection:
        try:
            serve(connection)
        except (EOFError, ConnectionError):
            continue
