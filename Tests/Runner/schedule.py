"""Decides when a job starts, by the times that it took in an earlier run.

The longest jobs start first, so that none of them runs alone at the end. A simulation needs a whole processor, and a gateway that waits for
its timers needs a small share of one. Jobs start while the running ones leave a part of the processors free, so the machine is neither
idle nor overloaded. All have the same priority: with a lower one, other work on the machine would starve the simulations.
"""

import dataclasses
import pathlib

RECORDS = pathlib.Path(__file__).with_name("times")
# The share of the processors from which no further job starts.
FULL = 0.8
# A job that mostly waits still has busy moments, such as the start of its gateways.
SMALLEST_SHARE = 0.15
# Some jobs need several hundred MiB for their disks, browsers and databases.
MOST_JOBS = 16


@dataclasses.dataclass(frozen=True)
class Times:
    seconds: float
    processor_seconds: float

    @property
    def share(self):
        """The number of processors that the job keeps busy."""
        return max(self.processor_seconds / max(self.seconds, 1), SMALLEST_SHARE)


# A job without a record may be long and busy.
UNKNOWN = Times(seconds=360, processor_seconds=360)


def format_times(times_by_name):
    lines = [f"{times.seconds:6.1f} {times.processor_seconds:6.1f}  {name}\n" for name, times in sorted(times_by_name.items())]
    return "# seconds, processor seconds, job\n" + "".join(lines)


def recorded_times(is_system):
    """Each set has its own record, as a suite can have tests in both."""
    path = RECORDS / ("system.txt" if is_system else "portable.txt")
    rows = [line.split() for line in path.read_text().splitlines() if not line.startswith("#")]
    return {name: Times(float(seconds), float(processor_seconds)) for seconds, processor_seconds, name in rows}


def has_room(running, processors):
    """`running` has the expected times of the running jobs."""
    return len(running) < MOST_JOBS and sum(times.share for times in running) < FULL * processors
