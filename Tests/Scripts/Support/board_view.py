"""What a user sees of the board of used_board.py. A *view* has a JSON value for each *aspect*."""

import json

from gateways import program
from histories import CONSUMPTION, MOTOR_READINGS, READINGS, RECENT_READINGS

BUCKETS = ["modes", "recipes", "locks"]
MOTOR_START = min(MOTOR_READINGS) + 20_000


def pick(document, *keys):
    return {key: document.get(key) for key in keys}


def printed(board, *words):
    result = board.run(*words)
    return result.stdout if result.returncode == 0 else f"exit code {result.returncode}: {result.stderr}"


def bucket_values(board, bucket):
    entries = board.get(f"/v1/state/{bucket}")
    return {entry["key"]: entry["value"] for entry in entries} if isinstance(entries, list) else {}


def latest_values(board):
    readings = {f"{each['device']}/{each['metric']}": [each["t"], each["value"]] for each in board.get("/v1/latest")}
    return {series: readings[series] for series in ["fridge/temperature", "shed/temperature", "meter/energy"] if series in readings}


def consumption(board):
    """Returns the months that are shown without a remark."""
    _, text = board.call("GET", "/v1/query?glob=meter&every=1month&time_zone=UTC&aggregate=increase&since=0")
    rows = [json.loads(line) for line in text.splitlines() if line.strip()]
    if any("note" in row or "error" in row for row in rows):
        return {}
    return {str(row["t"]): row["increase"] for row in rows if row["increase"] is not None and not row.get("approximate")}


def recent_readings(board):
    """The motor's readings come from the index."""
    found = {"meter": board.readings("meter"), "motor": board.readings("motor", MOTOR_START, MOTOR_START + 200)}
    return {f"{device} {t}": value for device, readings in found.items() for t, value in readings.items()}


def rules(board):
    document = board.get("/v1/rules")
    alarms = {alarm["name"]: pick(alarm, "series", "above", "below") for alarm in document["alarms"]}
    controls = {control["name"]: {limit["name"]: limit["value"] for limit in control["limits"]} for control in document["controls"]}
    return alarms | controls


def active_alarms(board):
    alarms = board.get("/v1/alarms")["alarms"]
    return {alarm["alarm"]: pick(alarm, "since_t", "acknowledged_t") for alarm in alarms if alarm["alarm"] != "probe"}


def relays(board):
    found = [relay for relay in board.get("/v1/relays")["relays"] if relay["device"] in ("heater", "valve", "fan")]
    return {relay["device"]: pick(relay, "wanted", "override_until_t") | {"real": board.relays.state(relay["device"])} for relay in found}


def knows_probes(board):
    """Only an earlier release may lack them."""
    return board.program == program or board.call("GET", "/v1/probes")[0].status != 404


def look(board, tokens, aspects=None):
    """Returns the view, or only its `aspects`. `tokens` has the token of each phone."""
    finders = {
        "node": lambda: board.get("/v1/ring")["node"],
        "key": lambda: printed(board, "key", "rotate", "--status"),
        "passwords": lambda: [printed(board, "site", "password", user, "--config", "north.toml") for user in ["sensor", "operator"]],
        "site file": lambda: json.loads(board.call("GET", "/v1/site/file")[1]),
        "versions": lambda: [version["version"] for version in board.get("/v1/site")["versions"]],
        "rules": lambda: rules(board),
        "adjustments": lambda: sorted(each["key"] for each in board.get("/v1/rules")["adjustments"]),
        "alarms": lambda: active_alarms(board),
        "silences": lambda: {silence["pattern"]: silence["until_t"] for silence in board.get("/v1/alarms")["silences"]},
        "relays": lambda: relays(board),
        "names": lambda: board.get("/v1/page"),
        "probes": lambda: {each["series"]: each["id"] for each in board.order("GET", "/v1/probes")},
        "retired": lambda: {each["device"]: each["t"] for each in board.order("GET", "/v1/retired")},
        "web": lambda: json.loads(board.call("GET", "/v1/web")[1]),
        "phones": lambda: {name: board.role(token) for name, token in tokens.items()},
        **{bucket: lambda bucket=bucket: bucket_values(board, bucket) for bucket in BUCKETS},
        "devices": lambda: sorted({device["id"] for device in board.get("/v1/devices")} & {"fridge", "shed", "meter"}),
        "budget": lambda: any(upload["bytes_this_month"] for upload in board.get("/v1/uploads")),
        "latest": lambda: latest_values(board),
        "total": lambda: board.latest("derived/used").get("value"),
        "consumption": lambda: consumption(board),
        "readings": lambda: recent_readings(board),
    }
    if not knows_probes(board):
        del finders["probes"]
    return {aspect: find() for aspect, find in finders.items() if aspects is None or aspect in aspects}


def differences(wanted, found):
    """Returns a sentence for each aspect of `found` that differs."""
    sentences = []
    for aspect, value in found.items():
        true_value = wanted[aspect]
        if value == true_value:
            continue
        if isinstance(value, dict) and isinstance(true_value, dict):
            keys = [key for key in true_value | value if true_value.get(key) != value.get(key)]
            value, true_value = pick(value, *keys[:5]), pick(true_value, *keys[:5])
        sentences.append(f"{aspect}: the board shows {str(value)[:300]} in place of {str(true_value)[:300]}")
    return sentences


NUMBERS = ["latest", "total", "consumption", "readings", *BUCKETS]


def wrong_numbers(wanted, found):
    """Returns a sentence for each value in the `NUMBERS` of `found` that was never true. A missing value is not wrong."""
    def is_true(aspect, key, value):
        if (aspect, key) == ("latest", "meter/energy"):
            return READINGS.get(value[0] // 1000) == value[1]
        if aspect == "readings" and key.startswith("meter "):
            # Damage may bring back expired readings.
            return READINGS.get(int(key.split()[1])) == value
        return wanted[aspect].get(key) == value

    wrong = [f"wrong number: {aspect} of {key} is {value}, and not {wanted[aspect].get(key)}"
             for aspect in NUMBERS if aspect != "total" for key, value in found.get(aspect, {}).items() if not is_true(aspect, key, value)]
    if found.get("total") not in (None, wanted["total"]):
        wrong.append(f"wrong number: the energy total is {found['total']}, and not {wanted['total']}")
    return wrong[:8]


def missing_features(view):
    """Compares the template's view with what its builder has done, so that no aspect is empty."""
    facts = {
        "key": "set by change 1" in view["key"],
        "passwords": all(len(password.split()) == 1 for password in view["passwords"]),
        "site file": "below = 2 " in view["site file"]["text"],
        "versions": len(view["versions"]) == 2,
        "rules": view["rules"]["heating"]["on_below"] == 12 and view["rules"]["frost"]["below"] == 3 and "low-tank" in view["rules"],
        "adjustments": len(view["adjustments"]) == 3,
        "alarms": {name: bool(alarm["acknowledged_t"]) for name, alarm in view["alarms"].items()} == {"too-warm": True, "damp": False},
        "silences": list(view["silences"]) == ["frost"],
        "relays": {name: relay["real"] for name, relay in view["relays"].items()} == {"heater": "ON", "fan": "ON", "valve": "OFF"},
        "names": "Milk" in str(view["names"]),
        "retired": list(view["retired"]) == ["old-probe"],
        "web": view["web"]["open"],
        "phones": view["phones"] == {"Anna": "control", "Ben": "none"},
        **{bucket: view[bucket] == {"first": f"first of {bucket}"} for bucket in BUCKETS},
        "devices": len(view["devices"]) == 3,
        "latest": len(view["latest"]) == 3,
        "budget": view["budget"],
        "total": view["total"],
        "consumption": view["consumption"] == CONSUMPTION,
        "readings": len(view["readings"]) == len(RECENT_READINGS) + 200,
    }
    return [f"the template's {aspect} is {str(view[aspect])[:300]}" for aspect, holds in facts.items() if not holds]
