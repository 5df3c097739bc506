"""Calls each operation of openapi.yaml with its examples, and compares roles, status codes and answers."""

import json
import urllib.parse

import jsonschema
import yaml
from gateways import CONTROL, READ, SECURE, Broker, Gateway, checkout, free_port, until, wait_until_settled

description = yaml.safe_load((checkout / "Documentation/Reference/openapi.yaml").read_text())
# Clients must accept further members, but this version must describe all that it writes. Windows and steps have one for each aggregate.
for name, schema in description["components"]["schemas"].items():
    schema["additionalProperties"] = name in ("Step", "Window")
resolver = jsonschema.RefResolver.from_schema(description)
seed = f"127.0.0.1:{free_port()}"
peer = Gateway("south", f'[cluster]\nlisten = "{seed}"')
gateway = Gateway("north", SECURE + Broker().toml + f"""
    [cluster]
    listen = "127.0.0.1:{free_port()}"
    seeds = ["{seed}"]
    [[upload]]
    name = "archive"
    sink = "file"
    path = "archive.jsonl"
    [[state]]
    name = "setpoints"
    [[notify]]
    name = "topic"
    topic = "site/alarms"
    [[alarm]]
    name = "full"
    series = "tank"
    above = 0
    """)
for level in 1, 2, 6:
    gateway.send("tank", level=level)
wait_until_settled([gateway, peer])
gateway.send("probe", level=1, DS18B20={"Id": "0316A2794FFF", "Temperature": 5})
until("a device is retired", lambda: gateway.request("PUT", "/v1/retired/probe", token=CONTROL).status == 200)
assert gateway.request("POST", "/v1/corrections?series=probe/level&action=leave-out&since=0", token=CONTROL).status == 200
until("it has an alarm", lambda: gateway.get("/v1/status")["alarms"])
assert gateway.get("/v1/series?device=tank&metric=level&since=0&until=9000000000000&points=1").items() >= dict(t=0, min=1, max=6, mean=3, count=3).items()


def resolved(part):
    return resolver.resolve(part["$ref"])[1] if "$ref" in part else part


def check(operation, response):
    content = resolved(operation["responses"].get(str(response.status)) or operation["responses"]["default"])["content"]
    kind = response.getheader("content-type").split(";")[0]
    schema = content[kind].get("schema", {})
    if kind == "application/x-ndjson":
        gateway.send("tank", level=1)
        jsonschema.validate(json.loads(next(line for line in response if line.strip())), schema, resolver=resolver)
    elif kind == "application/json":
        answer = json.load(response)
        assert answer != [], "an empty array proves nothing"
        jsonschema.validate(answer, schema, resolver=resolver)
    response.close()
    return response.status


for path, item in description["paths"].items():
    shared = item.pop("parameters", [])
    for method, operation in item.items():
        parameters = [resolved(parameter) for parameter in shared + operation.get("parameters", [])]
        examples = {part["name"]: part["example"] for part in parameters if "example" in part}
        if path == "/v1/join":
            examples["address"] = seed
        if path == "/v1/corrections/{id}":
            examples["id"] = json.load(gateway.request("GET", "/v1/corrections", token=CONTROL))[-1]["id"]
        query = urllib.parse.urlencode({name: value for name, value in examples.items() if "{" + name + "}" not in path})
        call = method.upper(), path.format(**examples) + "?" + query, "21.5" if "requestBody" in operation else None
        role = operation["tags"][0]
        is_privileged = role in ("setup", "socket")
        print(*call[:2])
        refused = {None: 401, READ[:-1]: 401} | {"read": {}, "control": {READ: 403}}.get(role, {READ: 403, CONTROL: 403})
        for token, status in refused.items():
            assert check(operation, gateway.request(*call, token=token)) == status
        status = check(operation, gateway.request(*call, token=READ if role == "read" else CONTROL, is_local=is_privileged))
        assert status == 200 or is_privileged and str(status) in operation["responses"], status
print("passed")
