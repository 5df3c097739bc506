#!/usr/bin/env python3
"""Runs tests as jobs, several at a time. Prints the failures and the slowest jobs, and never repeats a job.

    run.py BUILD-FOLDER LOG-FOLDER NAME…
    run.py --targets NAME…                   prints the targets of Package.swift that these jobs need
    run.py --setup NAME…                     prints the targets of the Makefile that they need
    run.py --build NAME…                     prints `optimized` if they need that build

A NAME is a test target or one of its suites (GatewayTests.CrashTests), a folder of Tests/Scripts or one of its scripts (Alarms.frost), or
one of the sets of jobs.py: `portable`, `system` or `long`.

The log folder gets the output of each job, the names of all tests in tests.txt, and the jobs' times in times.txt.
"""

import concurrent.futures
import dataclasses
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

import schedule
from jobs import LONG, TESTS, Job, find_jobs, needs_optimized_build, setup_of, target_of
from schedule import Times

# A limit ends a process that hangs where no test's own limit applies. It is ten times the job's usual time, but at least this.
SHORTEST_LIMIT_SECONDS = 1800


@dataclasses.dataclass
class Result:
    job: Job
    failed: int
    times: Times
    last_line: str


def count_failures(job, exit_code, lines):
    """A job that ends without its closing line, or that has not run all of its tests, has failed too."""
    if job.is_script:
        return int(exit_code != 0 or "passed" not in lines)
    failed = sum(bool(re.match(r"✘ Test (?!run ).* failed after ", line)) for line in lines)
    is_complete = any(re.search(rf"Test run with {len(job.tests)} tests? ", line) for line in lines)
    return failed or int(exit_code != 0 or not is_complete)


def run(job, expected, logs):
    log = logs / f"{job.name}.log"
    start = time.monotonic()
    command = ["timeout", "-k", "10", str(max(SHORTEST_LIMIT_SECONDS, 10 * expected.seconds)), *job.command]
    # Portable jobs share the machine's network and disk, also under root. So they run alike everywhere.
    if job.is_system and os.geteuid() == 0:
        command = [TESTS / "Runner/isolate.sh", *command]
    with log.open("w") as output:
        process = subprocess.Popen(["setpriv", "--pdeathsig=TERM", *command], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    lines = log.read_text(encoding="utf-8", errors="replace").splitlines()
    times = Times(time.monotonic() - start, usage.ru_utime + usage.ru_stime)
    result = Result(job, count_failures(job, process.returncode, lines), times, "".join(lines[-1:]))
    if result.failed:
        # The last line names the test that was running when a trap or the limit ended the process.
        ending = [line for line in lines[:-1] if not line.startswith(("◇", "✔"))][-60:] + lines[-1:]
        print("\n".join([f"FAILED: {job.name} (exit {process.returncode}, {times.seconds:.0f} s); {log} ends with:", *ending]), flush=True)
    else:
        print(f"passed: {job.name} ({len(job.tests)} tests, {times.seconds:.0f} s)", flush=True)
    return result


def prepare_environment(logs):
    """Keeps the user's settings from the jobs. A proxy would get their requests, and the socket is that of a real gateway."""
    for name in [name for name in os.environ if name.lower().endswith("_proxy") or name == "COVEY_SOCKET"]:
        del os.environ[name]
    os.environ["TZ"] = "UTC"
    os.umask(0o022)
    os.chdir(TESTS.parent)
    # The scripts of Storage share their templates. These end with the logs, so they never are those of an older program.
    os.environ.setdefault("COVEY_TEMPLATES", str(logs / "templates"))


def run_all(jobs, logs):
    processors = len(os.sched_getaffinity(0))
    expected = {job.name: schedule.recorded_times(job.is_system).get(job.name, schedule.UNKNOWN) for job in jobs}
    futures = []
    running = {}
    with concurrent.futures.ThreadPoolExecutor(schedule.MOST_JOBS) as threads:
        for job in sorted(jobs, key=lambda job: -expected[job.name].seconds):
            while not schedule.has_room(running.values(), processors):
                for ended in concurrent.futures.wait(running, return_when=concurrent.futures.FIRST_COMPLETED).done:
                    del running[ended]
            futures.append(threads.submit(run, job, expected[job.name], logs))
            running[futures[-1]] = expected[job.name]
    return [future.result() for future in futures]


def report(results, logs):
    (logs / "times.txt").write_text(schedule.format_times({result.job.name: result.times for result in results}))
    (logs / "tests.txt").write_text("".join(sorted(f"{test}\n" for result in results for test in result.job.tests)), encoding="utf-8")
    print("\nThe slowest jobs, with their processor time:")
    for result in sorted(results, key=lambda result: -result.times.seconds)[:10]:
        print(f"{result.times.seconds:5.0f} s {result.times.processor_seconds:5.0f} s  {result.job.name}")
    failed = sum(result.failed for result in results)
    if failed:
        print("\nFailed:", *(f"{result.job.name}: {result.last_line[:300]}" for result in results if result.failed), sep="\n  ")
    print(f"\n{sum(len(result.job.tests) for result in results) - failed} passed, {failed} failed")
    return 1 if failed or not results else 0


def run_selection(build, logs, selection):
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    prepare_environment(logs)
    return report(run_all(find_jobs(build, selection), logs), logs)


def expand(names):
    return [expanded for name in names for expanded in (LONG if name == "long" else [name])]


def main():
    # Ctrl-C ends this process at once, and the jobs with it.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    match sys.argv[1:]:
        case ["--targets", *names] if names:
            print(*sorted({target_of(name) for name in expand(names)}))
        case ["--setup", *names] if names:
            print(*sorted({setup for name in expand(names) for setup in setup_of(name)}))
        case ["--build", *names]:
            print("optimized" if any(map(needs_optimized_build, expand(names))) else "")
        case [build, logs, *names] if names:
            sys.exit(run_selection(pathlib.Path(build).resolve(), pathlib.Path(logs).resolve(), names))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
