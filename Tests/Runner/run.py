#!/usr/bin/env python3
"""Runs tests as jobs, several at a time. Prints the failures and the slowest jobs, and never repeats a job.

    run.py BUILD-FOLDER LOG-FOLDER [NAME…]     without names: the jobs of `make test`
    run.py --targets NAME…                     prints the targets of Package.swift that these jobs need
    run.py --setup NAME…                       prints the targets of the Makefile that they need

A NAME is a test target or one of its suites (GatewayTests.CrashTests), a folder of Tests/Scripts or one of its scripts (Alarms.frost), or
`long` for the jobs that `make test` leaves out.

Two lanes run side by side. Jobs with real programs mostly wait, and have normal priority, so that their gateways answer in time. The others
compute, at low priority, one on each processor. On a slow machine fewer of the first run at once, as their timeouts would expire.
"""

import collections
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
PROCESSORS = len(os.sched_getaffinity(0))
# It ends a process that hangs where no test's own limit applies. A job of low priority gets twice as long, as it may wait for all the others.
JOB_LIMIT_SECONDS = 1800
# Each suite of these targets is a job of the waiting lane.
WAITING = """
    SiteProcessTests FieldCaseTests CoveyNetworkTests CoveyProcessTests ControlProcessTests IntegrationTests BadInputTests GatewayTests
    GPIOChipTests MQTTLinkTests ClusterLinkTests SinksTests StateRuntimeTests
    """.split()
# The other targets are one job each, except for these.
SPLIT = ["SimulatorTests", "LongSimulationTests"]
# `make test-long` runs these.
LONG = """
    LongSimulationTests CoveyNetworkTests.RandomTroubleTests CoveyNetworkTests.StarvedTests CoveyProcessTests.PortFloodTests LongStorage
    """.split()
# `make drill` runs it without this program, as it takes longer than a job may.
DRILL = "SiteProcessTests.DrillTests"
# The slowest jobs start first, so that none of them runs alone at the end.
FIRST = """
    SimulatorTests.SeedTests GatewayCoreTests SimulatorTests ReplicationTests RingLogTests
    LongStorage SiteProcessTests Storage Page.page CoveyNetworkTests GatewayTests.DiskFaultTests GatewayTests.CrashTests GatewayTests.PowerLossTests
    CoveyProcessTests Alarms Brokers BadInputTests API Queries GPIOChipTests IntegrationTests
    """.split()


@dataclasses.dataclass
class Job:
    name: str
    command: list
    tests: int
    is_waiting: bool
    is_script: bool = False


@dataclasses.dataclass
class Result:
    job: Job
    failed: int
    seconds: float
    processor_seconds: float


class Admission:
    """Within `with`, a job of the waiting lane runs. Beyond a few of them, each waits until the processors keep up."""

    def __init__(self):
        self.turn, self.jobs = threading.Lock(), set()

    def __enter__(self):
        with self.turn:
            while len(self.jobs) > PROCESSORS and runnable_threads() > 4 * PROCESSORS:
                pass
            self.jobs.add(threading.get_ident())

    def __exit__(self, *_):
        self.jobs.remove(threading.get_ident())


def runnable_threads():
    """The mean of one second. The load average would lag by a minute."""
    samples = []
    for _ in range(10):
        time.sleep(0.1)
        samples.append(int(pathlib.Path("/proc/loadavg").read_text().split()[3].split("/")[0]))
    return sum(samples) / len(samples)


def matches(name, prefixes):
    return any(f"{name}.".startswith(f"{prefix}.") for prefix in prefixes)


def scripts():
    """The path of each script, and its arguments after the program. Those of Storage run a selection of their cases, unless they get `*`."""
    paths = sorted(path for path in TESTS.glob("Scripts/*/*.py") if path.parent.name not in ("Support", "Tools"))
    long = {f"LongStorage.{path.stem}": (path, ["*"]) for path in paths if path.parent.name == "Storage"}
    return {f"{path.parent.name}.{path.stem}": (path, []) for path in paths} | long


def target_of(name):
    if any(matches(script, [name]) for script in scripts()):
        return "covey"
    targets = sorted(path.name for path in TESTS.glob("*/*Tests"))
    if name.split(".")[0] not in targets:
        sys.exit(f"there are no tests named {name}. The names are: {' '.join([*targets, *scripts()])}")
    return name.split(".")[0]


def setup_of(target):
    system_tests = re.search(r"let systemTests = \[(.*?)\]", (TESTS.parent / "Package.swift").read_text(), re.DOTALL)[1]
    if target == "GPIOChipTests":
        return "lab-kernel"
    if target == "covey" or f'"{target}"' in system_tests:
        return "lab-python"
    return "setup-test" if any(TESTS.glob(f"*/{target}/System")) else "setup-build"


def find_jobs(build, names):
    def is_wanted(name):
        return name != DRILL and (matches(name, names) if names else not matches(name, LONG))

    python = os.environ["COVEY_LAB_PYTHON"]
    # All cases of a script together keep the processors busy.
    jobs = [
        Job(name, [python, "-Bu", path, build / "covey", *arguments], 1, is_waiting=not arguments, is_script=True)
        for name, (path, arguments) in scripts().items()
        if is_wanted(name)
    ]
    if names and all(target_of(name) == "covey" for name in names):
        return jobs
    program = [build / "coveyPackageTests.xctest", "--testing-library", "swift-testing"]
    listed = [test.split("/")[0] for test in subprocess.check_output([*program, "--list-tests"], text=True).splitlines()]
    for name in names:
        if target_of(name) != "covey" and not any(matches(suite, [name]) for suite in listed):
            sys.exit(f"there is no suite {name}. The suites are: {' '.join(sorted(set(listed)))}")
    suites_by_job = collections.defaultdict(list)
    for suite in filter(is_wanted, listed):
        suites_by_job[suite if matches(suite, WAITING + SPLIT) else suite.split(".")[0]].append(suite)
    for name, suites in suites_by_job.items():
        pattern = f"^({'|'.join(sorted(set(map(re.escape, suites))))})(/|$)"
        jobs.append(Job(name, [*program, "--no-parallel", "--filter", pattern], len(suites), matches(name, WAITING)))
    return jobs


def count_failures(job, exit_code, lines):
    """A job that ends without its closing line, or that has not run all of its tests, has failed too."""
    if job.is_script:
        return int(exit_code != 0 or "passed" not in lines)
    failed = sum(bool(re.match(r"✘ Test (?!run ).* failed after ", line)) for line in lines)
    is_complete = any(re.search(rf"Test run with {job.tests} tests? ", line) for line in lines)
    return failed or int(exit_code != 0 or not is_complete)


def run(job, logs, is_isolated):
    log, start = logs / f"{job.name}.log", time.monotonic()
    command = ["timeout", "-k", "10", str(JOB_LIMIT_SECONDS * (1 if job.is_waiting else 2)), *job.command]
    if is_isolated:
        command = [TESTS / "Runner/isolate.sh", *command]
    if not job.is_waiting:
        command = ["nice", "-n", "19", *command]
    with log.open("w") as output:
        process = subprocess.Popen(["setpriv", "--pdeathsig=TERM", *command], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    lines = log.read_text(errors="replace").splitlines()
    result = Result(job, count_failures(job, process.returncode, lines), time.monotonic() - start, usage.ru_utime + usage.ru_stime)
    if result.failed:
        # The last line names the test that was running when a trap or the limit ended the process.
        ending = [line for line in lines[:-1] if not line.startswith(("◇", "✔"))][-60:] + lines[-1:]
        print("\n".join([f"FAILED: {job.name} (exit {process.returncode}, {result.seconds:.0f} s); {log} ends with:", *ending]), flush=True)
    else:
        print(f"passed: {job.name} ({job.tests} tests, {result.seconds:.0f} s)", flush=True)
    return result


def run_all(jobs, logs):
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    os.chdir(TESTS.parent)
    jobs.sort(key=lambda job: next((rank for rank, name in enumerate(FIRST) if matches(job.name, [name])), len(FIRST)))
    # Tests without root, and those of a machine that has only the build packages, share its network and disk.
    is_isolated = os.geteuid() == 0 and any(setup_of(target_of(job.name)) != "setup-build" for job in jobs)
    admission = Admission()

    def run_when_admitted(job):
        with admission if job.is_waiting else contextlib.nullcontext():
            return run(job, logs, is_isolated)

    with concurrent.futures.ThreadPoolExecutor(PROCESSORS + 5) as waiting, concurrent.futures.ThreadPoolExecutor(PROCESSORS) as computing:
        futures = [(waiting if job.is_waiting else computing).submit(run_when_admitted, job) for job in jobs]
        return [future.result() for future in futures]


def report(results):
    print("\nThe slowest jobs, with their processor time:")
    for result in sorted(results, key=lambda result: -result.seconds)[:40]:
        print(f"{result.seconds:5.0f} s {result.processor_seconds:5.0f} s  {result.job.name}")
    failed = sum(result.failed for result in results)
    if failed:
        print("\nFailed:", *(result.job.name for result in results if result.failed))
    print(f"\n{sum(result.job.tests for result in results) - failed} passed, {failed} failed")
    return 1 if failed or not results else 0


def expand(names):
    return [expanded for name in names for expanded in (LONG if name == "long" else [name])]


def main():
    # Ctrl-C ends this process at once, and the jobs with it.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    match sys.argv[1:]:
        case ["--targets", *names] if names:
            print(*sorted({target_of(name) for name in expand(names)}))
        case ["--setup", *names] if names:
            kernel = {"lab-kernel" for name in names if matches(name, ["GPIO"])}
            adapters = {"lab-adapters" for name in names if matches(name, ["Adapters"])}
            print(*sorted({setup_of(target_of(name)) for name in expand(names)} | kernel | adapters))
        case [build, logs, *names]:
            sys.exit(report(run_all(find_jobs(pathlib.Path(build).resolve(), expand(names)), pathlib.Path(logs).resolve())))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
