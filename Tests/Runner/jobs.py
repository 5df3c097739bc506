"""Finds the tests, and divides them into jobs. A job is one process.

`portable` is the set of `make test`. `system` has the tests that need root, other programs or features of the kernel: the targets in `systemTests` of
Package.swift, the folders `System` of other targets, and all scripts outside of `Portable`. It also has the folders `Optimized`, which are too slow
in the quick build. `long` is for `make test-long`.
"""

import collections
import dataclasses
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

TESTS = pathlib.Path(__file__).resolve().parents[1]
SYSTEM_TARGETS = re.findall(r"\w+", re.search(r"let systemTests = \[(.*?)\]", (TESTS.parent / "Package.swift").read_text(), re.DOTALL)[1])
# Each system suite is a job. So is each suite of these targets, whereas the portable tests of any other target are one job.
SPLIT = ["CaseTests", "SimulatorTests", "LongSimulationTests"]
LONG = """
    LongSimulationTests CoveyNetworkTests.RandomTroubleTests CoveyNetworkTests.StarvedTests CoveyProcessTests.PortFloodTests LongStorage
    Years Devices.full_table LiveCaseTests
    """.split()
# `make drill` runs it without the runner, as it takes longer than a job may.
DRILL = "SiteProcessTests.DrillTests"


@dataclasses.dataclass
class Job:
    name: str
    command: list
    tests: list
    is_system: bool
    is_script: bool = False


@dataclasses.dataclass
class SwiftTest:
    """`name` is TARGET.SUITE/FUNCTION."""

    name: str
    is_system: bool

    @property
    def suite(self):
        return self.name.split("/")[0]

    @property
    def job(self):
        return self.suite if self.is_system or matches(self.suite, SPLIT) else self.suite.split(".")[0]


def matches(name, prefixes):
    return any(f"{name}.".startswith(f"{prefix}.") for prefix in prefixes)


def is_selected(name, is_system, selection):
    """`name` is that of a suite or a script."""
    usual_set = "system" if is_system else "portable"
    return name != DRILL and (matches(name, selection) or ("long" if matches(name, LONG) else usual_set) in selection)


def scripts():
    """The path of each script, and its arguments after the program. Those of Storage run a selection of their cases, unless they get `*`."""
    paths = sorted(path for path in TESTS.glob("Scripts/*/*.py") if path.parent.name not in ("Support", "Tools"))
    long = {f"LongStorage.{path.stem}": (path, ["*"]) for path in paths if path.parent.name == "Storage"}
    return {f"{path.parent.name}.{path.stem}": (path, []) for path in paths} | long


def is_script(name):
    return any(matches(script, [name]) for script in scripts())


def target_of(name):
    """Returns the target of Package.swift that these tests need."""
    if is_script(name):
        return "covey"
    targets = sorted(path.name for path in TESTS.glob("*/*Tests"))
    if name.split(".")[0] not in targets:
        sys.exit(f"there are no tests named {name}. The names are: {' '.join([*targets, *scripts()])}")
    return name.split(".")[0]


def setup_of(name):
    """Returns the targets of the Makefile that these tests need."""
    target = target_of(name)
    if matches(name, ["Portable"]):
        return ["setup-portable"]
    if matches(name, ["GPIO", "GPIOChipTests"]):
        return ["lab-kernel", "lab-python"]
    if matches(name, ["Adapters"]):
        return ["lab-adapters", "lab-python"]
    if target == "covey" or target in SYSTEM_TARGETS:
        return ["lab-python"]
    return ["setup-test" if any(TESTS.glob(f"*/{target}/System")) else "setup-portable"]


def needs_optimized_build(name):
    if is_script(name):
        return not matches(name, ["Portable"])
    target = name.split(".")[0]
    return target in SYSTEM_TARGETS or target in LONG or any(TESTS.glob(f"*/{target}/Optimized"))


def script_jobs(build, selection):
    jobs = []
    for name, (path, arguments) in scripts().items():
        is_system = path.parent.name != "Portable"
        if is_selected(name, is_system, selection):
            python = os.environ["COVEY_LAB_PYTHON"] if is_system else sys.executable
            jobs.append(Job(name, [python, "-Bu", path, build / "covey", *arguments], [name], is_system, is_script=True))
    return jobs


def list_swift_tests(program):
    """Only the event stream has the file of each test."""
    with tempfile.NamedTemporaryFile("r", encoding="utf-8") as events:
        listing = ["--list-tests", "--event-stream-version", "0", "--event-stream-output-path", events.name]
        subprocess.run([*program, *listing], stdout=subprocess.DEVNULL, check=True)
        records = [json.loads(line) for line in events]
    system_files = {f"{path.parts[-3]}/{path.name}" for folder in ("System", "Optimized") for path in TESTS.glob(f"*/*Tests/{folder}/*.swift")}
    tests = []
    for test in (record["payload"] for record in records if record["kind"] == "test" and record["payload"]["kind"] == "function"):
        file = test["sourceLocation"]["fileID"]
        name = test["id"].rsplit("/", 1)[0]
        tests.append(SwiftTest(name, is_system=file in system_files or file.split("/")[0] in SYSTEM_TARGETS))
    return sorted(tests, key=lambda test: test.name)


def swift_jobs(build, selection):
    program = [build / "coveyPackageTests.xctest", "--testing-library", "swift-testing"]
    listed = list_swift_tests(program)
    suite_sizes = collections.Counter(test.suite for test in listed)
    for name in selection:
        if "." in name and not is_script(name) and not any(matches(suite, [name]) for suite in suite_sizes):
            sys.exit(f"there is no suite {name}. The suites are: {' '.join(suite_sizes)}")
    tests_by_job = collections.defaultdict(list)
    for test in listed:
        if is_selected(test.suite, test.is_system, selection):
            tests_by_job[test.job].append(test)
    jobs = []
    for name, tests in tests_by_job.items():
        # The filter names whole suites where it can, as a long one is slow.
        sizes = collections.Counter(test.suite for test in tests)
        parts = {test.suite if sizes[test.suite] == suite_sizes[test.suite] else test.name for test in tests}
        pattern = f"^({'|'.join(sorted(map(re.escape, parts)))})(/|$)"
        jobs.append(Job(name, [*program, "--no-parallel", "--filter", pattern], [test.name for test in tests], any(test.is_system for test in tests)))
    return jobs


def find_jobs(build, selection):
    """`selection` has names of sets, targets, suites, scripts or their folders. Scripts alone need no test program."""
    return script_jobs(build, selection) + ([] if all(map(is_script, selection)) else swift_jobs(build, selection))
