"""Warms Apache Kafka up until its CPU time for a record is steady.

A JVM that is still compiling needs several times as much, and can do so evenly
for many runs. So the figure must have stopped falling, and the threads of the
compiler must be nearly idle."""
import contextlib
import os
import pathlib
import statistics
import time
from collections.abc import Callable

from brokers import BROKER_CPU, CPUS
from options import WARM_S
from results import progress, short

WINDOW = 3  # runs
TOLERANCE = 0.05
COMPILER = "CompilerThre"  # the kernel shortens the names of threads
Run = Callable[[], dict[str, float]]


def threads(pids: list[int], name: str = "") -> list[pathlib.Path]:
    """The folders in /proc of the threads that have this in their name."""
    found = []
    for pid in pids:
        for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if name in (thread / "comm").read_text():
                    found.append(thread)
    return found


def compiler_s(pid: int) -> float:
    """CPU time of the JIT compiler; 0 for a process that is not a JVM."""
    total_ns = 0
    for thread in threads([pid], COMPILER):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            total_ns += int((thread / "schedstat").read_text().split()[0])
    return total_ns / 1e9


def is_compiling(runs: list[dict[str, float]]) -> bool:
    return bool(runs) and statistics.median(
        run["compiling"] for run in runs) > TOLERANCE


def is_steady(runs: list[dict[str, float]]) -> bool:
    if len(runs) < 2 * WINDOW:
        return False
    earlier, latest = runs[-2 * WINDOW:-WINDOW], runs[-WINDOW:]

    def median(some: list[dict[str, float]], figure: str) -> float:
        return statistics.median(run[figure] for run in some)

    return (not is_compiling(latest)
            and median(latest, "cpu_ns")
            >= (1 - TOLERANCE) * median(earlier, "cpu_ns"))


def set_cores(some: list[pathlib.Path], cores: set[int]) -> None:
    for thread in some:
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread.name), cores)


def repeat(what: str, run: Run, limit_s: float) -> bool:
    """Returns whether the runs became steady in time."""
    deadline = time.monotonic() + limit_s
    runs = []
    while True:
        runs.append(run())
        progress(f"warming Kafka up, {what}: {short(runs[-1]['cpu_ns'])} ns "
                 f"each, {runs[-1]['compiling']:.0%} of it for compiling")
        if is_steady(runs) or time.monotonic() > deadline:
            return is_steady(runs)


def after_start(pids: list[int], run: Run) -> None:
    """The first warm-up compiles most of the code, so it may use all cores and
    take twice as long."""
    set_cores(threads(pids), CPUS)
    repeat("small batches", run, 2 * WARM_S)
    set_cores(threads(pids), {int(BROKER_CPU)})


def before_case(pids: list[int], run: Run) -> bool:
    """Returns whether Kafka became steady. Only the compiler may use all cores,
    so that the other threads cost what they do in the measured turns."""
    set_cores(threads(pids, COMPILER), CPUS)
    is_warm = repeat("this case", run, WARM_S)
    set_cores(threads(pids), {int(BROKER_CPU)})
    return is_warm
