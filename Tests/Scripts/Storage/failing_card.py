"""A board that has used every feature has a full or a read-only card. Orders work, and are saved once the card has recovered.

    failing_card.py PROGRAM [PATTERN…]      a case is named FAULT:BEGINNING:SUBJECT; '*' selects all
"""

import functools
import itertools
import json
import re
import signal
import sys

import board_checks
import board_templates
import board_view
import cards
import cases
from board_templates import Template
from cases import wait_for, wait_for_none
from gateways import folder
from greenhouse import TODAY
from histories import CONSUMPTION, OLD_READINGS
from used_board import UsedBoard, site_file

SHORT = ["full:running:http", "read-only:start:commands", "read-only:running:refusals", "full:start:windows"]
FAULTS = {"full": cards.FullCard, "read-only": cards.ReadOnlyCard}
DECISIONS = ["site file", "rules", "adjustments", "alarms", "silences", "relays", "names", "retired", "web", "phones", "modes", "recipes"]
NAMES_THE_CARD = re.compile(r"disk|card|space|read-only|readonly|not permitted|save", re.IGNORECASE)


def start_failing(fault, beginning):
    """Returns the running board and its card."""
    board = template.board()
    card = FAULTS[fault]()
    if beginning == "start":
        card.fail(is_in_use=False)
    board.start()
    board.send_live_values()
    board_checks.expect_view(board, template.view, template.tokens, [*DECISIONS, "node", "key", "passwords", "consumption"])
    board_checks.expect_valve_stayed_shut(board)
    # A linearizable bucket may refuse to answer without its disk, but must not seem empty.
    response, text = board.call("GET", "/v1/state/locks/first")
    assert "first of locks" in text or response.status >= 500 and NAMES_THE_CARD.search(text), f"locks answers with {response.status}: {text}"
    if beginning == "running":
        board_checks.expect_no_storage_condition(board)
        card.fail(is_in_use=True)
    return board, card


def codes(pairs):
    return {code for code, _ in pairs}


def recover(board, card):
    """Ends the gateway with SIGKILL as soon as it reports no failing save, and starts it again."""
    card.recover()
    wait_for("the conditions of the card have ended", lambda: not codes(board.conditions()) & {"save-failing", "disk-not-writable"})
    board.kill()
    board.start()
    board.send_live_values()


def order_by_http(board, tokens):
    """Yields a sentence for each wrong answer."""
    for method, target, body in [
        ("PUT", "rules/control/heating?on_below=6&off_above=9", None),
        ("PUT", "rules/alarm/cold-shed?series=shed/temperature&below=20&notify=phone", None),
        ("DELETE", "rules/alarm/frost", None),
        ("PUT", "page/device%2Fshed", json.dumps({"name": "Tools"})),
        ("PUT", "retired/motor", None),
        ("POST", "web?phone=Cleo", None),
        ("DELETE", "web?phone=Anna", None),
        ("POST", "override?device=fan&verb=off&for=1d", None),
        ("POST", "override?device=valve&verb=end", None),
        ("POST", "alarms/silence?alarm=too-warm&for=1d", None),
        ("POST", "alarms/ack?alarm=damp", None),
        ("PUT", "state/modes/second", "2"),
        ("PUT", "state/recipes/second", "2"),
    ]:
        response, text = board.call(method, f"/v1/{target}", body)
        if response.status != 200:
            yield f"{method} {target} is refused with {response.status}: {text}"
            continue
        answer = json.loads(text)
        if not response.getheader("Covey-Unsaved") or not answer.get("unsaved"):
            yield f"the answer to {method} {target} lacks the header Covey-Unsaved or the member unsaved"
        if "phone=Cleo" in target:
            tokens["Cleo"] = answer["phone_token"]


def order_by_commands(board, tokens):
    """Yields a sentence for each wrong answer."""
    (folder / "site.toml").write_text(site_file(frost=1))
    for command in [
        "site undo alarm frost", "site apply site.toml", "devices retire motor", "web --json --phone Cleo", "web --revoke Anna",
        "override fan off --for 1d", "override valve end", "alarms silence too-warm --for 1d", "alarms ack damp",
        "state put modes second 2", "state put recipes second 2",
    ]:
        result = board.run(*command.split())
        if result.returncode != 0:
            yield f"covey {command} exits with {result.returncode}: {result.stderr}"
            continue
        if "not saved yet" not in " ".join(result.stderr.split()):
            yield f"covey {command} does not say that it is not saved yet: {result.stderr}"
        if "Cleo" in command:
            tokens["Cleo"] = json.loads(result.stdout)["token"]


def missing_effects(board, tokens, way):
    view = board_view.look(board, tokens, DECISIONS)
    relays = {name: relay["real"] for name, relay in view["relays"].items()}
    effects = {
        "the adjustment of frost is undone": view["rules"]["frost"]["below"] == (2 if way == "http" else 1),
        "the motor is retired": "motor" in view["retired"],
        "Cleo's phone has access": view["phones"].get("Cleo") == "control",
        "Anna's phone has no access": view["phones"]["Anna"] == "none",
        "the override holds the fan off": relays["fan"] == "OFF",
        "the valve opens after its override": relays["valve"] == "ON",
        "too-warm is silenced": "too-warm" in view["silences"],
        "damp is acknowledged": view["alarms"].get("damp", {}).get("acknowledged_t"),
        **{f"{bucket} has the value": view[bucket].get("second") == "2" for bucket in ["modes", "recipes"]},
    }
    if way == "http":
        board.measure("shed/temperature", 14.5, "°C")
        effects |= {
            "the heater follows its new limit": relays["heater"] == "OFF",
            "the new alarm is notified": "cold-shed" in board.phone.alarms(),
            "the shed has its name": "Tools" in str(view["names"]),
        }
    return [f"not in effect: {effect}" for effect, holds in effects.items() if not holds]


def give_orders(board, way):
    """Returns the tokens of the phones, and the view with the orders in effect."""
    tokens = dict(template.tokens)
    wrong_answers = list((order_by_http if way == "http" else order_by_commands)(board, tokens))
    for sentence in wrong_answers:
        cases.note(sentence)
    board.send_live_values()
    wait_for_none(lambda: missing_effects(board, tokens, way))
    assert not wrong_answers, "the orders work, but their answers are wrong"
    return tokens, board_view.look(board, tokens, DECISIONS)


def expect_orders_hold(board, tokens, view):
    board_checks.expect_view(board, view | {"locks": template.view["locks"]}, tokens)
    board_checks.expect_no_storage_condition(board)
    board_checks.expect_only_listed_files()
    response, text = board.call("PUT", "/v1/state/modes/third", "3")
    assert response.status == 200 and not response.getheader("Covey-Unsaved") and "unsaved" not in text, f"the card works, but the answer is {text}"


def check_orders(fault, beginning, way):
    board, card = start_failing(fault, beginning)
    tokens, view = give_orders(board, way)
    wait_for("the phone has got save-failing", lambda: "save-failing" in codes(board.phone.faults()))
    assert {each["severity"] for (code, _), each in board.conditions().items() if code == "save-failing"} == {"degraded"}
    assert "data-lost" not in codes(board.conditions()), "the status reports a loss"
    backup = board.run("backup", "unsaved.tar.gz", "--config", "north.toml")
    assert backup.returncode == 1 and "only in its memory" in " ".join(backup.stderr.split()), f"the backup hides what it lacks: {backup.stderr}"
    recover(board, card)
    expect_orders_hold(board, tokens, view)


def check_stop(fault, beginning):
    """The gateway is stopped before it has repeated its saves."""
    board, card = start_failing(fault, beginning)
    tokens, view = give_orders(board, "http")
    board.process.send_signal(signal.SIGSTOP)
    card.recover()
    board.process.terminate()
    board.process.send_signal(signal.SIGCONT)
    assert board.process.wait() == 0, "the stop has failed"
    board.start()
    board.send_live_values()
    expect_orders_hold(board, tokens, view)


def wrong_refusal(board, command):
    result = board.run(*command.split())
    text = " ".join((result.stdout + result.stderr).split())
    if result.returncode != 0 and NAMES_THE_CARD.search(text) and "not saved yet" not in text:
        return []
    return [f"covey {command} is not refused clearly: exit code {result.returncode}: {text}"]


def check_refusals(fault, beginning):
    board, card = start_failing(fault, beginning)
    (folder / "phone.token").write_text("a-new-token-of-the-phone\n")
    (folder / "site.toml").write_text(site_file(frost=1))
    commands = ["command bell off", "command gate off", "state put locks first changed", "site apply site.toml"]
    wrong = [sentence for command in commands for sentence in wrong_refusal(board, f"{command}{' --expires 10s' * command.startswith('command')}")]
    assert not wrong, "\n".join(wrong)
    recover(board, card)
    board_checks.expect_behaviour(board, template)
    board_checks.expect_no_storage_condition(board)


def check_key_rotation(fault):
    board = UsedBoard(TODAY)
    board.output("key", "generate", "cluster.key")
    board.start()
    board.start_peer()
    card = FAULTS[fault]()
    key = board.output("key", "rotate", "--status")
    card.fail(is_in_use=True)
    wrong = wrong_refusal(board, "key rotate")
    assert not wrong, wrong[0]
    card.recover()
    board.kill()
    board.start()
    wait_for_none(lambda: [] if (found := board.run("key", "rotate", "--status").stdout) == key else [f"the key has changed: {found}"])


def fill_windows(board):
    """Returns the starts of at least five windows that have got a reading."""
    times = set()

    def has_readings_in_five_windows():
        board.measure("pump/power", 750, "W")
        times.add(board.latest("pump/power")["t"] // 2000 * 2000)
        # A gateway makes its first windows after 15 s.
        return len(times) >= 5 and board.get("/v1/status")["uptime_s"] > 20

    wait_for("five windows have readings", has_readings_in_five_windows)
    return times


def expect_uploaded(board, times):
    def missing_windows():
        missing = times - {t for t, _ in board.windows().values()}
        return [f"{len(missing)} of {len(times)} windows with acknowledged readings are not uploaded"] if missing else []

    wait_for_none(missing_windows)


def check_windows(fault, beginning):
    board, card = start_failing(fault, beginning)
    times = fill_windows(board)
    # Windows are made from the ring, which only a full card still writes.
    if fault == "full":
        expect_uploaded(board, times)
    recover(board, card)
    board.upload_a_window()
    board_checks.expect_windows_once(board, template)


def check_expiry():
    """Only a full card still has a ring that can be written."""
    board = UsedBoard(TODAY)
    board.configure(keep="1 s")
    board.output("key", "generate", "cluster.key")
    board.start()
    card = cards.FullCard()
    card.fail(is_in_use=True)
    board_templates.store_old_history(board)
    wait_for("the status reports the failure", lambda: codes(board.conditions()) & {"save-failing", "statistics-failing"})
    # The gateway looks for expired readings every second. Its uptime shows that it has had five chances.
    chances = board.get("/v1/status")["uptime_s"] + 5
    wait_for("readings could have expired", lambda: board.get("/v1/status")["uptime_s"] > chances)
    assert board.readings("meter") == OLD_READINGS, "readings have expired although their hours are not saved"
    card.recover()
    wait_for("the readings expire once their hours are saved", lambda: not board.readings("meter"))
    board.kill()
    board.start()
    months = dict(list(CONSUMPTION.items())[:-1])
    wait_for_none(lambda: [] if months.items() <= (found := board_view.consumption(board)).items() else [f"the months are {found}, not {months}"])


all_cases = {"full:running:expiry": check_expiry}
for fault, beginning in itertools.product(FAULTS, ["running", "start"]):
    for way in "http", "commands":
        all_cases[f"{fault}:{beginning}:{way}"] = functools.partial(check_orders, fault, beginning, way)
    for subject, check in {"stop": check_stop, "refusals": check_refusals, "windows": check_windows}.items():
        all_cases[f"{fault}:{beginning}:{subject}"] = functools.partial(check, fault, beginning)
    all_cases[f"{fault}:running:key"] = functools.partial(check_key_rotation, fault)
selected = cases.select(all_cases, sys.argv[2:], SHORT)
board_templates.make()
template = Template("stopped")
cases.run(selected)
print("passed")
