"""One broker on a disk like a rented volume, beside Kafka with its defaults and
with a sync before each answer. tests/crash/slow_shim.c adds the delays."""
import concurrent.futures
import contextlib
import pathlib
import sys
import tempfile
import time

import ask
import brokers
import compare
import partitions
import produce
from cases import Goal, confluent, python_clients
from options import ROOT, TMP
from results import expect

sys.path.append(str(ROOT / "tests/crash"))
import slow  # noqa: E402

SYNC_MS, READ_MB = 2, 125
PROBE_MS = 200  # far more than a real sync takes
Figures = dict[str, float]


def new_disk() -> slow.SlowDisk:
    return slow.SlowDisk(tempfile.mkdtemp(dir=TMP), SYNC_MS, logs=False)


def on_disk(disk: slow.SlowDisk, command: list[str]) -> list[str]:
    return ["env", f"LD_PRELOAD={ROOT}/build/crash/slow_shim.so",
            f"SLOW_PROGRAM={pathlib.Path(command[0]).name}",
            *(f"{name}={value}" for name, value in disk.env.items()), *command]


@contextlib.contextmanager
def speed(disk: slow.SlowDisk, sync_ms: int = SYNC_MS, read_mb: int = 0):
    disk.set(sync_ms, read_mb)
    try:
        yield
    finally:
        disk.set(SYNC_MS)


def check_syncs(broker: "Tidemark | Kafka") -> None:
    """Fails unless the broker's answer waits for a sync of the shim. The first
    append also syncs new files, so it proves nothing."""
    producer = produce.Producer(broker.port)
    with producer.socket:
        producer.append(broker.topic, produce.batch(b"x"))
        with speed(broker.disk, PROBE_MS):
            before = broker.disk.sync_count()
            wait_ms = producer.append(broker.topic, produce.batch(b"x"))
    expect(wait_ms >= PROBE_MS and broker.disk.sync_count() > before, True,
           f"the shim delays the syncs of {compare.BROKERS[broker.name]}")


class Tidemark(brokers.Tidemark):
    def command(self) -> list[str]:
        self.disk = new_disk()
        return on_disk(self.disk, super().command())

    def make_topic(self) -> None:
        super().make_topic()
        check_syncs(self)


class Kafka(brokers.Kafka):
    def command(self) -> list[str]:
        self.disk = new_disk()
        return on_disk(self.disk, super().command())

    def variants(self) -> list[brokers.Kafka]:
        return [self, SyncedKafka(self)]


class SyncedKafka(Kafka):
    """The process of another Kafka, with topics of its own."""
    name = "synced"

    def __init__(self, kafka: Kafka) -> None:
        vars(self).update(vars(kafka), topic=None)

    def begin(self, partitions: int) -> None:
        super().begin({"flush.messages": "1"}, partitions)
        check_syncs(self)


class JavaStream(partitions.JavaStream):
    goals = (Goal("rate", "synced", least=3),)


class Bursts(partitions.Bursts):
    floor = False
    goals = ()

    def __init__(self, partitions: int, count: int) -> None:
        super().__init__(partitions, count)
        self.title = f"librdkafka, {partitions} partitions"


class Cold(partitions.WideCase):
    """A consumer reads a backlog that is not cached, while producers write to
    another topic."""
    title = "a cold consumer beside producers"
    goals = (Goal("of_fetch", None, most=0.2), Goal("of_disk", None, least=0.5))
    PARTITIONS, BATCHES, VALUE_BYTES = 50, 320, 16_000
    FETCH_BYTES = 50 << 20  # the default of fetch.max.bytes
    PRODUCERS = 3  # one for each of Kafka's network threads

    def __init__(self) -> None:
        super().__init__(1)
        self.filled: set[int] = set()  # process ids

    def fill(self, broker: Tidemark | Kafka, batches: int) -> None:
        python_clients()  # installs them before any wait is measured
        ask.create_topic(broker.port, "old", {}, self.PARTITIONS)
        ask.wait_for_leader(broker.port, "old", self.PARTITIONS)
        data = produce.batch(bytes(self.VALUE_BYTES))
        producer = produce.Producer(broker.port)
        with producer.socket:
            for _ in range(batches):
                producer.send("old", data, range(self.PARTITIONS))
                producer.receive()
        time.sleep(2)  # Tidemark assumes that fresh records are cached
        self.filled.add(broker.pid)

    def read(self, broker: Tidemark | Kafka, count: int) -> Figures:
        """The consumer's figures, and the longest wait of a producer."""
        data, waits = produce.batch(bytes(100)), []
        with contextlib.ExitStack() as stack:
            producers = [produce.Producer(broker.port)
                         for _ in range(self.PRODUCERS)]
            for producer in producers:
                stack.enter_context(producer.socket)
                producer.append(broker.topic, data)
            pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor())
            reading = pool.submit(confluent, broker, "backlog", count,
                                  topic="old", prints="seconds")
            while not reading.done():
                for producer in producers:
                    waits.append(producer.append(broker.topic, data))
                    time.sleep(0.005)
        return {**reading.result(), "worst_ms": max(waits)}

    def run(self, broker: Tidemark | Kafka, scale: float) -> Figures:
        batches = int(self.BATCHES * scale)
        size = batches * self.PARTITIONS * self.VALUE_BYTES
        self.prepare(broker)
        if broker.pid not in self.filled:
            self.fill(broker, batches)
        slow.evict(pathlib.Path(broker.dir).glob("*/old-*/*.log"))
        before = broker.disk.cold_bytes()
        with speed(broker.disk, read_mb=READ_MB):
            figures = self.read(broker, batches * self.PARTITIONS)
        cold, seconds = broker.disk.cold_bytes() - before, figures["seconds"]
        expect(min(cold, seconds * READ_MB * 1e6) >= 0.95 * size, True,
               f"the shim delays the reads of {compare.BROKERS[broker.name]} "
               f"({cold} of {size} bytes in {seconds:.2f} s)")
        fetch_ms = 1e3 * seconds * self.FETCH_BYTES / size
        return {**figures, "of_fetch": figures["worst_ms"] / fetch_ms,
                "of_disk": size / seconds / (READ_MB * 1e6)}


class Sudden(partitions.WideCase):
    """The same load on quiet partitions, and after a few slow requests."""
    kafka = False
    is_long = True
    goals = (Goal("of_gentle", None, most=3),)
    RATE, VALUE_BYTES, SECONDS = 8000, 200, 6
    QUIET_S = 13  # the write-ahead log turns off within ten seconds

    def __init__(self, sync_ms: int) -> None:
        super().__init__(100)
        self.sync_ms, self.title = sync_ms, f"syncs of {sync_ms} ms"

    def median_ms(self, broker: Tidemark, scale: float) -> float:
        count = int(self.RATE * self.SECONDS * scale)
        with partitions.storing(broker, count):
            return confluent(broker, "steady", count, self.RATE,
                             self.VALUE_BYTES, prints="ms")["ms"]

    def run(self, broker: Tidemark, scale: float) -> Figures:
        self.prepare(broker)
        time.sleep(self.QUIET_S)
        with speed(broker.disk, self.sync_ms):
            sudden_ms = self.median_ms(broker, scale)
            for _ in range(8):
                partitions.write_to_all(broker.port, broker.topic)
            gentle_ms = self.median_ms(broker, scale)
        return {"sudden_ms": sudden_ms, "gentle_ms": gentle_ms,
                "of_gentle": sudden_ms / gentle_ms}


CASES = {
    "slow_sudden2": Sudden(SYNC_MS),
    "slow_sudden10": Sudden(10),
    "slow_java100": JavaStream(100, 1_200_000),
    "slow_partitions100": Bursts(100, 200_000),
    "slow_cold": Cold(),
}
