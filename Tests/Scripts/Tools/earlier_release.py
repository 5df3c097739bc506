"""This program takes over a board that an earlier release has used, after a stop and after a kill.

    earlier_release.py PROGRAM EARLIER-PROGRAM

`make test-upgrade` runs it. The board has more than the samples of Tests/Releases/data, such as a rotated key, tokens and uploaded windows.
"""

import functools
import pathlib
import sys

import board_checks
import board_templates
import cases
from board_templates import Template
from gateways import program

if len(sys.argv) != 3:
    sys.exit(__doc__)
earlier = str(pathlib.Path(sys.argv[2]).resolve())


def check_upgrade(kind: str) -> None:
    template = Template(kind, earlier)
    board = template.board()
    board.program = program
    board.start()
    board.send_live_values()
    # 0.4.0 kept the ids of commands to network devices in a bucket. The changelog says that their retries can run again.
    board_checks.expect_behaviour(board, template, excused={"bell"})
    board_checks.expect_no_storage_condition(board)
    board_checks.expect_only_listed_files()


board_templates.make(earlier)
cases.run({f"upgrade:{kind}": functools.partial(check_upgrade, kind) for kind in ["stopped", "killed"]})
print("passed")
