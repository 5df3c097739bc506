"""Each of seven gateways shows the values of all, and whether the site delivers, although it copies only some logs."""

import http.server

from devices import latest
from gateways import Gateway, free_port, until, wait_until_settled
from uplinks import Link, Receiver, in_background, uploads

receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
in_background(receiver.serve_forever)
link = Link(receiver.server_port)
link.is_portal = True
ports = [free_port() for _ in range(7)]
gateways = [
    Gateway(f"board-{number}", f"""
        [cluster]
        listen = "127.0.0.1:{port}"
        seeds = ["127.0.0.1:{ports[0]}"]
        [[upload]]
        name = "cloud"
        sink = "http"
        url = "http://{link.address}/"
        """)
    for number, port in enumerate(ports)
]
wait_until_settled(gateways)


def is_fine(gateway):
    """By its upload and by its health."""
    return {uploads(gateway)["cloud"]["state"] == "ok", gateway.get("/v1/status")["health"] == "ok"}


def all_show(series, value):
    return all(latest(gateway).get(series) == (value, None) for gateway in gateways)


def check_uploads():
    gateways[0].send("tank", level=1)
    until("no gateway calls the upload fine", lambda: all(is_fine(gateway) == {False} for gateway in gateways))
    until("a standby has failed too", lambda: any(uploads(gateway)["cloud"]["failures"] >= 5 for gateway in gateways[1:]))
    link.is_portal = False
    until("all gateways call it fine", lambda: all(is_fine(gateway) == {True} for gateway in gateways))


def check_values():
    # Readings are copied only until they are uploaded.
    link.is_portal = True
    link.forget()
    owner = gateways.pop()
    for level in (1, 2):
        owner.send("well", level=level)
        until("all show the newest value", lambda level=level: all_show("well/level", level))
    owner.send("pond", level=3)
    node = owner.get("/v1/status")["node"]
    until("a peer has a copy", lambda: any(peer.get("/v1/status")["holdings"].get(node, {}).get("readings") == 3 for peer in gateways))
    owner.kill()
    until("all show the last value of the dead gateway", lambda: all_show("pond/level", 3))
    for bed in range(11):
        gateways[0].send(f"bed-{bed}", **{f"m{number}": number for number in range(100)})
    until("all show more series than one answer has", lambda: all(len(peer.get("/v1/catalogue")) == 1103 for peer in gateways))


check_uploads()
check_values()
print("passed")
