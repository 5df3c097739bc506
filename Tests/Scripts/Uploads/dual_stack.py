"""A PostgreSQL in the local network needs no TLS although it also has a public address, and that address gets nothing."""

import select
import socket
import subprocess

from gateways import Gateway, folder, until
from uplinks import start_postgres, uploads

PRIVATE, PUBLIC = "10.9.0.2", "2001:db8::2"
subprocess.run(["ip", "address", "add", PRIVATE + "/24", "dev", "eth0"], check=True)
subprocess.run(["ip", "address", "add", PUBLIC + "/64", "dev", "eth0", "nodad"], check=True)
(folder / "hosts").write_text(f"127.0.0.1 localhost\n{PUBLIC} nas.test\n{PRIVATE} nas.test\n")
subprocess.run(["mount", "--bind", folder / "hosts", "/etc/hosts"], check=True)

port = start_postgres(hosts=f"127.0.0.1,{PRIVATE}")
assert socket.getaddrinfo("nas.test", port)[0][4][0] == PUBLIC, "libpq would try the public address first"
with socket.create_server((PUBLIC, port), family=socket.AF_INET6) as public:

    def has_public_connection():
        return select.select([public], [], [], 0)[0]

    north = Gateway("north", f'[[upload]]\nname = "db"\nsink = "postgres"\nurl = "postgresql://postgres@nas.test:{port}/postgres"')
    north.send("air", t=1)
    until("it has connected", lambda: uploads(north)["db"]["uploaded"] or has_public_connection())
    assert not has_public_connection()
print("passed")
