"""Three brokers beside three of Apache Kafka: start, memory, the cost of three
copies, and how long writes pause when a leader fails."""
import os
import signal
import time
from collections.abc import Iterator

import ask
import brokers
import compare
import partitions
import transactions
import warmup
from ask import wait_for
from cases import IDEMPOTENT, Case, Goal, load, storing
from options import PAIRS, SCALE, WITH_KAFKA
from results import Row, progress
from trios import NODES, KafkaTrio, TidemarkTrio, Trio

Figures = dict[str, float]


class Start(Case):
    """From exec on empty folders until each broker knows all three; then their
    memory with one topic. It is measured once, when the brokers start."""
    title = "start on empty folders"
    goals = (Goal("start_ms", None, most=3000),
             Goal("idle_private_mb", None, most=30))

    def run(self, trio: TidemarkTrio | KafkaTrio) -> Figures:
        trio.prepare()
        began = time.monotonic()
        trio.start()
        trio.wait_serving()
        start_ms = (time.monotonic() - began) * 1e3
        trio.begin_at(leader=1)
        write(trio, asked=1)
        memory = brokers.idle_memory(trio.pids)
        trio.end()
        return {"start_ms": start_ms, **memory}


class Produce(Case):
    """100 B, idempotent, acks=all; the CPU time is that of all three."""
    goals = (Goal("cpu_ns", "kafka", most=1 / 3),)
    title = "produce 100 B, synced"

    def run(self, trio: Trio, scale: float) -> Figures:
        count = int(1_000_000 * scale)
        trio.begin_at(leader=1)
        brokers.touch_memory(len(NODES) * 150 * count)
        with storing(trio, count):
            figures = load(trio, "produce", count, 100, *IDEMPOTENT)
        trio.end()
        return figures


def write(trio: Trio, asked: int, failed: int | None = None) -> None:
    """Asks a broker for the leader until a write with acks=all succeeds there,
    each time on new connections."""
    def attempt() -> bool:
        leader, _ = ask.leader_and_in_sync(trio.ports[asked], trio.topic)
        if leader in (-1, failed):
            return False
        ask.produce_to_all(trio.ports[leader], trio.topic, 1)
        return True
    wait_for("an acknowledged write", attempt)


class Failure(Case):
    """From a signal to the leader until the next acknowledged write."""

    def __init__(self, how: int, is_controller: bool, most_ms: int) -> None:
        self.how, self.is_controller = how, is_controller
        self.goals = (Goal("pause_ms", None, most=most_ms),)
        self.title = (f"{signal.Signals(how).name} to the leader"
                      + ", which is also the controller" * is_controller)

    def run(self, trio: Trio, _scale: float) -> Figures:
        controller, _ = ask.describe_quorum(trio.ports[1])
        other, asked = (node for node in NODES if node != controller)
        leader = controller if self.is_controller else other
        trio.begin_at(leader)
        write(trio, asked)
        began = time.monotonic()
        os.kill(trio.running[leader], self.how)
        write(trio, asked, failed=leader)
        pause_ms = (time.monotonic() - began) * 1e3
        if self.how == signal.SIGSTOP:
            os.kill(trio.running[leader], signal.SIGCONT)
        else:
            trio.spawn(leader)
        trio.wait_serving()
        trio.wait_in_sync()
        trio.end()
        return {"pause_ms": pause_ms}


CASES = {
    "cluster_start": Start(),
    "cluster_produce": Produce(),
    **partitions.TRIO_CASES,
    **transactions.TRIO_CASES,
    "cluster_kill": Failure(signal.SIGKILL, False, 1000),
    "cluster_kill_controller": Failure(signal.SIGKILL, True, 4000),
    "cluster_silent": Failure(signal.SIGSTOP, True, 5000),
}


class Trios:
    """Cases of three brokers. They share the brokers."""

    def __init__(self) -> None:
        self.trios: list[Trio] = []
        self.started: compare.Turn = {}
        self.had_small_batches = False

    def start(self) -> None:
        for kind in (TidemarkTrio, *[KafkaTrio] * WITH_KAFKA):
            progress(f"starting three brokers of {compare.BROKERS[kind.name]}")
            self.trios.append(kind())
            self.started[kind.name] = Start().run(self.trios[-1])

    def warm_kafka(self, case: Case) -> bool:
        kafka = self.trios[1]
        if not self.had_small_batches:
            self.had_small_batches = True
            # With many partitions, each broker both leads and follows.
            kafka.begin(partitions=12)
            partitions.open_topic(kafka)
            warmup.after_start(kafka.pids, lambda: load(
                kafka, "bursts", int(100_000 * SCALE), 100, *IDEMPOTENT,
                "compression.type=lz4", "batch.num.messages=20"))
            kafka.end()
        return warmup.before_case(kafka.pids, lambda: case.warm(kafka, SCALE))

    def run(self, case: Case) -> Iterator[Row]:
        if not self.trios:
            self.start()
        if isinstance(case, Start):
            return compare.rows(case, [self.started], is_warm=True)
        fails = isinstance(case, Failure)
        is_warm = fails or not WITH_KAFKA or self.warm_kafka(case)
        turns = []
        for i in range(PAIRS):
            progress(f"turn {i + 1} of {PAIRS}")
            # Kafka needs half a minute to recover from a failure, and its
            # pause is a fixed time-out, so it fails only in the last turn.
            trios = self.trios[:1] if fails and i + 1 < PAIRS else self.trios
            turns.append({trio.name: case.run(trio, SCALE) for trio in trios})
        for trio in self.trios:
            trio.end()
        return compare.rows(case, turns, is_warm)

    def close(self) -> None:
        while self.trios:
            self.trios.pop().close()
        self.had_small_batches = False
