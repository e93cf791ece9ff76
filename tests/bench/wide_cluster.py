"""Three brokers with 1,000 and with 10,000 written partitions: how the times
grow, and whether the load causes elections.

A topic is created, gets a record in each partition, and gets a second one. Then
all brokers are stopped and started."""
import contextlib
import dataclasses
import pathlib
import time
from collections.abc import Callable, Iterator

import ask
import layout
from options import SHRINK
from partitions import write_to_all
from results import Row, expect, progress, short
from trios import NODES, TidemarkTrio
from verdicts import Verdict, at_most

SIZES = (1000 // SHRINK, 10_000 // SHRINK)
RATIO_MAX = 15
STOP_LIMIT_S = 300


@dataclasses.dataclass
class Step:
    seconds: float
    # None if the step itself makes leaders change.
    terms: int | None = None
    leader_changes: int | None = None


def count_elections(trio: TidemarkTrio) -> tuple[int, int]:
    """The controller's term, and the sum of the partitions' leader epochs."""
    _, term = ask.wait_for("a controller",
                           lambda: ask.describe_quorum(trio.port))
    return term, sum(partition.epoch for partition in
                     layout.partitions(trio.port, trio.topic))


def timed(work: Callable[[], None]) -> Step:
    began = time.monotonic()
    work()
    return Step(time.monotonic() - began)


def write(trio: TidemarkTrio) -> Step:
    """Also counts the elections until all replicas are in sync again."""
    terms, epochs = count_elections(trio)
    step = timed(lambda: write_to_all(trio.port, trio.topic))
    layout.wait_ready(trio.port, trio.topic)
    terms_after, epochs_after = count_elections(trio)
    return Step(step.seconds, terms_after - terms, epochs_after - epochs)


def stop(trio: TidemarkTrio) -> None:
    for child in trio.children:
        child.terminate()
    for child in trio.children:
        child.wait(STOP_LIMIT_S)


def incomplete_stops(trio: TidemarkTrio) -> Iterator[str]:
    """A stop that gives up at its deadline would hide how its time grows."""
    for node, child in zip(NODES, trio.children, strict=True):
        log = pathlib.Path(trio.dir, f"{node}.log").read_text()
        if child.returncode or "not sealed" in log:
            yield f"broker {node}: {log.splitlines()[-1]}"


def start(trio: TidemarkTrio) -> None:
    trio.start()
    trio.wait_serving()
    layout.wait_ready(trio.port, trio.topic)


def measure(size: int) -> tuple[dict[str, Step], list[Verdict]]:
    """Returns the steps, and the verdict on whether the stop was complete."""
    progress(f"{size:,} partitions")
    with contextlib.closing(TidemarkTrio()) as trio:
        trio.prepare()
        trio.start()
        trio.wait_serving()
        trio.begin(size)
        layout.wait_ready(trio.port, trio.topic)
        steps = {"a first record to each partition": write(trio),
                 "a second record to each partition": write(trio)}
        stored = layout.record_count(trio.port, trio.topic)
        # The retry of a write without a producer id may store it twice.
        expect(stored >= 2 * size, True, "whether all records are stored")
        steps["an orderly stop of all brokers"] = timed(lambda: stop(trio))
        incomplete = list(incomplete_stops(trio))
        for line in incomplete:
            progress(line)
        steps["a start, until all replicas are in sync"] = timed(
            lambda: start(trio))
        expect(layout.record_count(trio.port, trio.topic), stored,
               "records after the start")
    return steps, at_most(len(incomplete), 0,
                          f"incomplete stops with {size:,} partitions")


def run() -> Iterator[Row]:
    (usual, stops), (large, large_stops) = map(measure, SIZES)
    stops += large_stops
    for title in usual:
        steps = usual[title], large[title]
        ratio = steps[1].seconds / steps[0].seconds
        row = Row({"work": title, **{
            f"{size:,} partitions, seconds": short(step.seconds)
            for size, step in zip(SIZES, steps, strict=True)},
            "ratio": short(ratio)}, list(map(dataclasses.asdict, steps)),
            stops + at_most(ratio, RATIO_MAX, f"{title}: ratio"))
        stops = []
        for what, counts in (
                ("controller elections", [s.terms for s in steps]),
                ("leader changes", [s.leader_changes for s in steps])):
            row.cells[what] = "" if None in counts else f"{sum(counts):,}"
            if None not in counts:
                row.verdicts += at_most(sum(counts), 0, f"{title}: {what}")
        yield row
