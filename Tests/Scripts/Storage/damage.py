"""Each file of a board that has used every feature is damaged. The board then behaves as before, or notifies exactly what it has lost.

    damage.py PROGRAM [PATTERN…]      a case is named TEMPLATE:FILE:DAMAGE; '*' selects all

| DAMAGE | what happens |
|---|---|
| `remove`, `empty`, `truncate`, `zero-…`, `flip-…` | to this one file |
| `both-remove`, `both-zero-first` | to the file and to its copy |
| `in-turn` | the file is emptied, the board runs, and then the copy is emptied |
"""

import functools
import sys

import board_checks
import board_templates
import board_view
import cards
import cases
import data_files
from board_templates import Template
from cases import wait_for, wait_for_none

SHORT = """
    list stopped:site/versions/2-*:flip-1 stopped:state/(adjusted)*:zero-1 stopped:site/rules:both-remove stopped:statistics.db:zero-1
    stopped:ring:remove killed:state/(web)*-wal:truncate stopped:covey.db:in-turn
    """.split()
# These have no copy.
LARGE = ["ring", "statistics.db"]
# Their damage needs no warning. The board makes them again, or never reads them.
UNCHECKED = ["lock", "index/*", "set-aside/*"]
# Only an overlay, a repair, a restore, a failed backup, a move to another site or a data_dir elsewhere makes these.
ABSENT = ["data-dir-*", "ring.in-memory", "ring.set-aside-*", "site.left-*", "before-restore-*", "restored", "backup-failure"]
OF_THE_SITE = [
    "site file", "versions", "passwords", "rules", "adjustments", "alarms", "silences", "relays", "budget", "total", *board_view.BUCKETS,
    "notification", "announcement", "bell", "windows",
]
# What may differ after the notified loss of a file. Nothing may after that of any other file.
CONTENTS = {
    "ring": ["latest", "readings", "consumption", "total", "devices", "windows"],
    "statistics.db": ["consumption"],
    "covey.db": ["devices", "budget"],
    "cluster.key": ["key"],
    "announced-*.json": ["announcement"],
    "site/versions/1-*": ["versions"],
    "site/versions/2-*": OF_THE_SITE,
    "site/rules": ["alarms", "silences", "relays", "total"],
    "state/(adjusted).*": ["rules", "adjustments", "relays"],
    "state/(acknowledged).*": [],
    "state/(page).*": ["names"],
    "state/(probes).*": ["probes"],
    "state/(retired).*": ["retired"],
    "state/(web).*": ["web", "phones"],
    "state/(windows).*": ["windows"],
    "state/claims.db": ["gate", "bell"],
    "state/commands.*": [],
    **{f"state/{bucket}.*": [bucket] for bucket in board_view.BUCKETS},
}


def is_among(path, patterns):
    return any(data_files.matches(pattern, path) for pattern in patterns)


def check_list():
    listed = data_files.patterns()
    for template in templates.values():
        unlisted = data_files.unlisted(template.data, listed)
        assert not unlisted, f"covey reference files does not list {unlisted}"
        # A file belongs to the first pattern that matches it.
        present = {next(each for each in listed if data_files.matches(each, data_files.original(path))) for path in data_files.paths(template.data)}
        assert set(listed) - present == set(ABSENT), f"the template lacks {set(listed) - present}, but should lack {ABSENT}"
    assert any(path.endswith("-wal") for path in data_files.paths(templates["killed"].data)), "SIGKILL has left no write-ahead log"


def losses(board, file):
    """Returns the conditions that report a loss of the file."""
    found = board.conditions().items()
    return {key: each for key, each in found if key == ("data-lost", file) or file == "ring" and key[0] == "ring-damaged"}


def subject_of(file):
    """The name of a secret is the hash of a password, so the status has only its folder."""
    return "site/secrets" if file and file.startswith("site/secrets/") else file


def expect_only(board, file, codes):
    """Neither the status nor the phone has a fault or a warning of the storage, except for `codes` about this file."""
    def is_expected(code, subject):
        return code in codes and (subject == subject_of(file) or code != "data-lost" and code != "file-repaired")

    for (code, subject), condition in board.conditions().items():
        if code in board_checks.STORAGE_CODES or not codes & {"data-lost"} and condition["severity"] != "warning":
            assert is_expected(code, subject), f"the status has {code} for {subject}: {condition['text']}"
    for code, subject in board.phone.faults():
        assert code != "file-repaired" and is_expected(code, subject), f"the phone has got {code} for {subject}"


def start(board, template):
    board.start()
    board_checks.expect_true_numbers(board, template)
    board.send_live_values()


def expect_no_loss(board, template, file, needs_warning, with_windows):
    file = subject_of(file)
    board_checks.expect_behaviour(board, template)
    if with_windows:
        # A window takes longer than a fault does, so the phone would have one by now.
        board.upload_a_window()
        board_checks.expect_windows_once(board, template)
    if needs_warning:
        wait_for(f"the status has file-repaired for {file}", lambda: ("file-repaired", file) in board.conditions())
        assert board.conditions()["file-repaired", file]["severity"] == "warning"
    expect_only(board, file, {"file-repaired"})


def expect_loss(board, template, file):
    excused = next((names for pattern, names in CONTENTS.items() if data_files.matches(pattern, file)), [])
    reported = losses(board, file)
    if "notification" not in excused:
        wait_for(f"the phone has got {list(reported)}", lambda: reported.keys() <= board.phone.faults())
    board_checks.expect_behaviour(board, template, excused)
    if file == "statistics.db":
        board_checks.expect_recent_day(board)
    board_checks.expect_true_numbers(board, template)
    expect_only(board, file, {"data-lost", "file-repaired", *(["ring-damaged", "readings-damaged"] if file == "ring" else [])})
    if loss := reported.get(("data-lost", file)):
        assert loss["severity"] == "degraded" and file in loss["text"], loss
        board.stop()
        start(board, template)
        wait_for("data-lost has survived a restart", lambda: ("data-lost", file) in board.conditions())
    return "; ".join(condition["text"] for condition in reported.values())


def expect_loss_or_none(board, template, file):
    """Some damage is found only when the view reads the place."""
    def silent_differences():
        found = board_view.look(board, template.tokens)
        wrong = board_view.wrong_numbers(template.view, found)
        assert not wrong, "\n".join(wrong)
        return [] if losses(board, file) else [f"no loss is reported, but {each}" for each in board_view.differences(template.view, found)]

    wait_for_none(silent_differences)
    if not losses(board, file):
        board_checks.expect_behaviour(board, template)
    if losses(board, file):
        return expect_loss(board, template, file)
    if file.startswith("state/(windows)"):
        board.upload_a_window()
        board_checks.expect_windows_once(board, template)
    expect_only(board, file, {"file-repaired", *(["statistics-failing"] if file == "statistics.db" else [])})
    return "nothing is lost"


def is_noticeable(template, path, kind):
    if is_among(data_files.original(path), UNCHECKED) or path.endswith("-wal"):
        return False
    # A write-ahead log may have a newer version of the damaged page.
    return kind in ("remove", "empty") or not (template.data / f"{path}-wal").exists()


def damage_one(template, path, kind):
    board = template.board()
    file = data_files.original(path)
    if place := data_files.damage(cards.DATA / path, kind):
        cases.note(f"the damage is {place}")
    start(board, template)
    remark = None
    if file in LARGE:
        remark = expect_loss_or_none(board, template, file)
    else:
        expect_no_loss(board, template, file, is_noticeable(template, path, kind), with_windows=file.startswith("state/(windows)"))
    board_checks.expect_only_listed_files()
    return remark


def damage_both(template, file, kind):
    board = template.board()
    for path in data_files.paths(cards.DATA):
        if data_files.original(path) == file:
            data_files.damage(cards.DATA / path, kind if (cards.DATA / path).stat().st_size else "remove")
    start(board, template)
    if is_among(file, CONTENTS):
        wait_for(f"the status has data-lost for {file}", lambda: losses(board, file))
    remark = expect_loss_or_none(board, template, file)
    board_checks.expect_only_listed_files()
    return remark


def damage_in_turn(template, file):
    """The second start shows that the first one has repaired the file."""
    board = template.board()
    data_files.damage(cards.DATA / file, "empty")
    start(board, template)
    wait_for(f"the status has file-repaired for {file}", lambda: ("file-repaired", file) in board.conditions())
    board.stop()
    assert (cards.DATA / f"{file}.copy").exists(), f"{file} has no copy"
    data_files.damage(cards.DATA / f"{file}.copy", "empty")
    start(board, template)
    expect_no_loss(board, template, file, needs_warning=True, with_windows=True)


def damage_nothing(template):
    board = template.board()
    start(board, template)
    expect_no_loss(board, template, None, needs_warning=False, with_windows=True)


def cases_of(name, template):
    yield f"{name}:nothing", functools.partial(damage_nothing, template)
    for path in data_files.paths(template.data):
        # Most small files are the same after SIGKILL and after a stop.
        twin = templates["stopped"].data / path
        if name == "killed" and twin.exists() and twin.read_bytes() == (template.data / path).read_bytes():
            continue
        for kind in data_files.kinds_of_damage(template.data / path):
            yield f"{name}:{path}:{kind}", functools.partial(damage_one, template, path, kind)
        if path != data_files.original(path) or is_among(path, LARGE + UNCHECKED):
            continue
        for kind in "remove", "zero-first":
            yield f"{name}:{path}:both-{kind}", functools.partial(damage_both, template, path, kind)
        # The site file is the copy of its secrets.
        if name == "stopped" and not is_among(path, ["site/secrets/*"]):
            yield f"{name}:{path}:in-turn", functools.partial(damage_in_turn, template, path)


board_templates.make()
templates = {name: Template(name) for name in ["stopped", "killed"]}
all_cases = {"list": check_list} | {case: function for name, template in templates.items() for case, function in cases_of(name, template)}
cases.run(cases.select(all_cases, sys.argv[2:], SHORT))
print("passed")
