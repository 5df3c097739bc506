"""The page is compressed and may be kept, and its stream has only changes. The stream of other clients stays as it is."""

import gzip
import http.client
import json
import zlib

from gateways import Gateway

gateway = Gateway("north", '[[alarm]]\nname = "frost"\nseries = "air/t"\nbelow = 2')


def get(target, **fields):
    connection = http.client.HTTPConnection("127.0.0.1", gateway.port, timeout=200)
    connection.request("GET", target, headers={"Accept-Encoding": "br, gzip"} | {name.replace("_", "-"): text for name, text in fields.items()})
    return connection.getresponse()


page, plain = get("/"), get("/", Accept_Encoding="gzip;q=0")
packed = page.read()
assert gzip.decompress(packed) == plain.read() and len(packed) < 55_000, len(packed)
kept = get("/", If_None_Match=page.getheader("etag"))
assert (kept.status, kept.read(), kept.getheader("content-security-policy")) == (304, b"", page.getheader("content-security-policy"))
assert json.loads(gzip.decompress(get("/manifest.json").read()))["start_url"] == "."
gateway.send("air", t=5)
assert json.loads(gzip.decompress(get("/v1/status").read()))["gateway"] == "north"
assert json.loads(gzip.decompress(get("/v1/query").read()))["value"] == 5

old = get("/v1/events?latest")
assert (old.getheader("content-encoding"), old.getheader("x-accel-buffering"), old.readline()) == (None, "no", b"event: reset\n")
stream, inflater = get("/v1/events?latest=changes"), zlib.decompressobj(31)


def read_until(text):
    """Each chunk can be read without the next."""
    events = ""
    while text not in events:
        events += inflater.decompress(stream.read1()).decode()
    return events


read_until("event: status")
events = ""
for value in range(6, 12):
    gateway.send("air", t=value)
    events += read_until(f'"value":{value}')
assert events.count("event: status") < 6, "a reading is no news of the status"
gateway.send("air", t=1)
assert "data: alarms" in read_until('"alarm-active"')
print("passed")
