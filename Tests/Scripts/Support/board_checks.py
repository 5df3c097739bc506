"""Expectations for a board that has started from a template of board_templates.py."""

import collections

import board_view
import cards
import data_files
import histories
from cases import wait_for, wait_for_none
from gateways import now
from greenhouse import DAY

STORAGE_CODES = {"data-lost", "file-repaired", "ring-damaged", "save-failing"}


def expect_view(board, view, tokens, aspects=None):
    """Waits until each aspect has been equal. It looks again only at those that differ."""
    waiting = set(aspects or view)

    def differences():
        found = board_view.look(board, tokens, waiting)
        waiting.difference_update(aspect for aspect in found if found[aspect] == view[aspect])
        return board_view.differences(view, found)

    wait_for_none(differences)


def expect_true_numbers(board, template):
    wrong = board_view.wrong_numbers(template.view, board_view.look(board, template.tokens, board_view.NUMBERS))
    assert not wrong, "\n".join(wrong)


def expect_no_storage_condition(board):
    found = [condition["text"] for (code, _), condition in board.conditions().items() if code in STORAGE_CODES]
    assert not found, f"the status has conditions: {found}"


def expect_only_listed_files():
    unlisted = data_files.unlisted(cards.DATA, data_files.patterns())
    assert not unlisted, f"covey reference files does not list {unlisted}"


def expect_notification(board):
    """The phone accepts only the token of the site file."""
    board.measure("probe/level", 1)
    wait_for("a new alarm reaches the phone", lambda: "probe" in board.phone.alarms())


def expect_announced_device(board):
    """The broker is new, so only the board has the announcement."""
    def is_read():
        board.relays.client.publish("garden/bed", "42", qos=1)
        return board.latest("found-*").get("value") == 42

    wait_for("the announced device is read", is_read)


def expect_command_once(board, device):
    relays = board.own_relays if device == "gate" else board.relays

    def outcome():
        return board.call("POST", f"/v1/command?device={device}&verb=on&id=first-{device}")[1]

    wait_for_none(lambda: [] if '"done"' in (text := outcome()) else [f"the repeated command to the {device} has the outcome {text}"])
    assert relays.state(device) is None, f"the command to the {device} has run again"


def expect_total_goes_on(board, total):
    begin = now() * 1000
    board.measure("oven/power", 0, "W")
    wait_for("the energy total goes on", lambda: board.latest("derived/used").get("t", 0) > begin)
    assert (found := board.latest("derived/used")["value"]) == total, f"wrong number: the energy total goes on with {found}, and not {total}"


def expect_recent_day(board):
    """The ring has this day's readings, so its consumption is known whatever the statistics have lost."""
    since = min(histories.RECENT_READINGS) + DAY
    target = f"/v1/query?glob=meter&every=1d&time_zone=UTC&aggregate=increase&since={since * 1000}&until={(since + DAY) * 1000}"
    wanted = [histories.consumption(since, since + DAY)]
    wait_for("a day that the ring has is shown", lambda: [row["increase"] for row in board.lines(target) if "increase" in row] == wanted)


def expect_valve_stayed_shut(board):
    assert ("cmnd/valve/POWER", "ON") not in board.relays.messages, "the valve has opened in spite of its override"


def expect_windows_once(board, template):
    counts = collections.Counter(map(tuple, (template.windows | board.windows()).values()))
    twice = [t for (t, _), count in counts.items() if count > 1]
    assert not twice, f"{len(twice)} windows were uploaded more than once: {twice[:8]}"


def expect_behaviour(board, template, excused=()):
    """Compares the view, and tries what the view cannot show. `excused` has names of aspects and of these trials."""
    trials = {
        "notification": lambda: expect_notification(board),
        "announcement": lambda: expect_announced_device(board),
        "bell": lambda: expect_command_once(board, "bell"),
        "gate": lambda: expect_command_once(board, "gate"),
        "total": lambda: expect_total_goes_on(board, template.view["total"]),
        "view": lambda: expect_view(board, template.view, template.tokens, template.view.keys() - excused),
        "relays": lambda: expect_valve_stayed_shut(board),
    }
    for name, trial in trials.items():
        if name not in excused:
            trial()
