"""Runs the cases of a script side by side, and reports all that fail. It needs root.

Each case is a process with a network, a `gateways.folder` and a /var/lib of its own. So all cases can use the same ports and paths.

Patterns after the program select cases, as in `damage.py PROGRAM 'stopped:site/rules:*'`. Without any, the short selection runs.
COVEY_CASES_AT_ONCE changes how many run at a time, and COVEY_CASE_PATIENCE the seconds that a case waits for each result.
"""

import ctypes
import fnmatch
import multiprocessing
import multiprocessing.connection
import os
import signal
import subprocess
import sys
import time
import traceback

from gateways import folder

AT_ONCE = int(os.environ.get("COVEY_CASES_AT_ONCE", 12))
PATIENCE = float(os.environ.get("COVEY_CASE_PATIENCE", 120))
CLONE_NEWNS, CLONE_NEWNET, PR_SET_PDEATHSIG = 0x20000, 0x40000000, 1
libc = ctypes.CDLL(None, use_errno=True)
notes = []


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


def note(sentence):
    """Adds a sentence to the report of this case, if it fails."""
    notes.append(sentence)


def wait_for_none(find_faults):
    """Waits until `find_faults` returns no sentence. Otherwise the failure has the last sentences that it returned."""
    end = time.monotonic() + PATIENCE
    pause = 0.2
    while faults := find_faults():
        assert time.monotonic() < end, "\n".join(faults)
        time.sleep(pause)
        pause = min(1.5 * pause, 2)


def wait_for(what, condition):
    wait_for_none(lambda: [] if condition() else [f"waited too long until {what}"])


def isolate():
    libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    if libc.unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "a case needs root for its namespaces")
    shell(f"mount --make-rprivate /; mount -t tmpfs case {folder}; mount -t tmpfs case /var/lib; ip link set lo up")


def report(text):
    """One write keeps the lines of different cases apart."""
    print(text + "\n", end="", flush=True)


def perform(name, case):
    began = time.monotonic()
    try:
        isolate()
        remark = case()
    except Exception as error:
        reason = str(error) if isinstance(error, AssertionError) and error.args else traceback.format_exc()
        logs = [line for path in folder.glob("gateway.log") for line in path.read_text(errors="replace").splitlines()[-6:]]
        lines = [*reason.splitlines(), *notes, *(f"log: {line}" for line in logs)]
        report("\n    ".join([f"FAILED: {name}", *(line[:700] for line in lines)]))
        sys.exit(1)
    report(f"ok: {name} ({time.monotonic() - began:.0f} s){f': {remark}' if remark else ''}")


def failures_of(cases):
    """`cases` has a function for each name. The calling process must have no threads, as it forks."""
    waiting = list(cases.items())
    running = {}
    failed = []
    while waiting or running:
        while waiting and len(running) < AT_ONCE:
            name, case = waiting.pop(0)
            process = multiprocessing.get_context("fork").Process(target=perform, args=(name, case), name=name)
            process.start()
            running[process.sentinel] = process
        for sentinel in multiprocessing.connection.wait(running):
            process = running.pop(sentinel)
            process.join()
            if process.exitcode != 0:
                failed.append(process.name)
    return failed


def select(cases, patterns, short):
    """Returns all cases that match `patterns`. Without patterns, it returns the first case that matches each one of `short`."""
    names = []
    for pattern in patterns or short:
        found = fnmatch.filter(cases, pattern)
        if not found:
            sys.exit(f"no case matches {pattern}. The cases are: {' '.join(cases)}")
        names += found if patterns else found[:1]
    return {name: cases[name] for name in names}


def run(cases):
    """Ends the script if a case fails."""
    if failed := failures_of(cases):
        sys.exit("\n    ".join([f"{len(failed)} of {len(cases)} cases have failed:", *sorted(failed)]))
