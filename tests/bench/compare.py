"""Runs a case on several brokers in turns, and reports their ratios.

Other work on the machine affects all brokers of a turn alike, so figures are
compared only within a turn."""
import statistics
from collections.abc import Callable, Iterator

import warmup
from brokers import Floor, Kafka, Tidemark
from cases import Case, small_batches
from options import LONG_PAIRS, PAIRS, SCALE, SHORT, WITH_KAFKA
from results import Row, progress, short, spread

Turn = dict[str, dict[str, float]]  # figures by broker
FIGURES = {
    "rate": "a second", "cpu_ns": "CPU ns each", "start_ms": "start, ms",
    "median_ms": "median, ms", "p99_ms": "p99, ms", "p999_ms": "p99.9, ms",
    "start_syncs": "syncs of a start", "sync_ms": "one sync of the disk, ms",
    "pause_ms": "until the next write, ms",
    "worst_ms": "longest wait of a producer, ms",
    "of_fetch": "that wait as a share of one cold fetch",
    "of_disk": "the consumer's share of the disk's rate",
    "sudden_ms": "median after a sudden start, ms",
    "gentle_ms": "median after a gentle start, ms",
    "of_gentle": "ratio of sudden to gentle",
    "router_ns": "CPU ns each, beyond no router",
    "of_no_router": "ratio to the CPU time without a router",
    "of_idle": "ratio to the rate beside an idle queue",
    "memory_bytes": "memory, bytes each",
    "peak_mb": "peak memory, MiB",
    "idle_private_mb": "idle memory, private, MiB",
    "idle_rss_mb": "idle memory, resident, MiB",
    "idle_wakeups_s": "idle wake-ups a second"}
BROKERS = {"tidemark": "Tidemark", "kafka": "Kafka",
           "synced": "synced Kafka", "floor": "floor"}


def rows(case: Case, turns: list[Turn], is_warm: bool) -> Iterator[Row]:
    """A row for each figure."""
    is_warm = is_warm and not warmup.is_compiling(
        [turn["kafka"] for turn in turns
         if "compiling" in turn.get("kafka", {})])
    title = case.title + ("" if is_warm else " †")  # see "Machine and method"
    for figure in (name for name in FIGURES if name in turns[0]["tidemark"]):
        runs = {name: [turn[name][figure] for turn in turns if name in turn]
                for name in BROKERS}
        ratios = {name: [turn["tidemark"][figure] / turn[name][figure]
                         for turn in turns if turn.get(name, {}).get(figure)]
                  for name in BROKERS if name != "tidemark"}
        cells = {"work": title, "figure": FIGURES[figure]}
        for name, some in runs.items():
            cells[BROKERS[name]] = (short(statistics.median(some))
                                    if some else "")
        for name, some in ratios.items():
            cells[f"ratio to {BROKERS[name]}"] = spread(some) if some else ""
        row = Row(cells, {"figure": figure, "runs": runs, "ratios": ratios})
        for goal in case.goals:
            if goal.figure == figure:
                row.verdicts += goal.judge(
                    runs, ratios, f"{case.title}: {FIGURES[figure]}"
                    + (f", x {BROKERS[goal.beside]}" if goal.beside else ""))
        if figure == "cpu_ns" and not is_warm:
            row.note = "Kafka was not warm: repeat the case with a higher WARM"
        yield row
        title = ""


class Singles:
    """Cases of one broker. They share a Kafka, which is slow to warm up."""

    def __init__(self, new_tidemark: type[Tidemark] = Tidemark,
                 new_kafka: type[Kafka] = Kafka) -> None:
        self.new_tidemark, self.new_kafka = new_tidemark, new_kafka
        self.kafka: Kafka | None = None

    def start_kafka(self) -> None:
        progress("starting Kafka")
        self.kafka = self.new_kafka()
        self.kafka.start()
        self.kafka.begin()
        warmup.after_start([self.kafka.pid],
                           lambda: small_batches(self.kafka, SCALE))
        self.kafka.end()

    def run(self, case: Case) -> Iterator[Row]:
        def once(broker: Floor | Kafka | Tidemark,
                 run: Callable = case.run) -> dict[str, float]:
            figures = run(broker, SCALE)
            if not case.keeps:
                broker.end()
            return figures

        members = [self.new_tidemark(case.sync),
                   *[Floor(case.sync, case.floor_checks)] * case.floor]
        is_warm, turns = True, []
        try:
            if WITH_KAFKA and case.kafka:
                if not self.kafka:
                    self.start_kafka()
                members += self.kafka.variants()
                is_warm = warmup.before_case(
                    self.kafka.pids, lambda: once(self.kafka, case.warm))
            count = (LONG_PAIRS if case.is_long
                     else PAIRS if SHORT else PAIRS * case.repeats)
            for i in range(count):
                progress(f"turn {i + 1} of {count}")
                turns.append({broker.name: once(broker) for broker in
                              (members if i % 2 else reversed(members))})
        finally:
            for broker in members:
                broker.end()
        return rows(case, turns, is_warm)

    def close(self) -> None:
        if self.kafka:
            self.kafka.close()
            self.kafka = None
