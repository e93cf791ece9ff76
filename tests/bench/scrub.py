"""What the background scan costs a busy producer, at its default rate.

Each run starts a broker, stores records for the scan to read, and measures an
idempotent producer. The scan does not pause between its rounds."""
import http.client
import statistics
import time
from collections.abc import Iterator

import ask
import brokers
from cases import IDEMPOTENT, load, storing
from options import PAIRS, SCALE
from results import Row, expect, progress, spread
from verdicts import Guard, at_least

SIZE = 1024
RECORDS = 600_000
STORED = 100_000
RATE_MIB = 8  # the default of storage.scan_rate
RATE_RATIO = Guard(0.924, allowance=1.1)


class Broker(brokers.Tidemark):
    """A broker that scans all the time, or never."""

    def __init__(self, scans: bool) -> None:
        super().__init__(sync=True)
        self.setting = "scan_pause=10ms" if scans else "scan_rate=0"
        self.pages = f"127.0.0.1:{brokers.free_port()}"

    def command(self) -> list[str]:
        settings = (f"storage.{self.setting}", f"listeners.2.bind={self.pages}",
                    "listeners.2.name=ADMIN", "listeners.2.http=true")
        return [*super().command(),
                *(word for text in settings for word in ("--set", text))]

    def scanned_mib(self) -> float:
        connection = http.client.HTTPConnection(self.pages, timeout=60)
        connection.request("GET", "/metrics")
        lines = connection.getresponse().read().decode().splitlines()
        connection.close()
        return next(float(line.split()[1]) for line in lines if line.startswith(
            "tidemark_scan_read_bytes_total ")) / 2**20


def measure(scans: bool) -> dict[str, float]:
    broker, count = Broker(scans), int(RECORDS * SCALE)
    try:
        broker.begin()
        load(broker, "produce", STORED, SIZE, *IDEMPOTENT)
        if scans:
            ask.wait_for("the scan reads", lambda: broker.scanned_mib() > 1)
        brokers.touch_memory(1.5 * SIZE * count)
        began, before = time.monotonic(), broker.scanned_mib()
        with storing(broker, count):
            run = load(broker, "produce", count, SIZE, *IDEMPOTENT)
        scanned = (broker.scanned_mib() - before) / (time.monotonic() - began)
        # A short run may fall between two reads of the scan.
        expect(broker.scanned_mib() > 0, scans, "whether the scan ran")
    finally:
        broker.end()
    return {**run, "scanned": scanned}


def run() -> Iterator[Row]:
    turns = []
    for turn in range(PAIRS):
        progress(f"turn {turn + 1} of {PAIRS}")
        order = (False, True) if turn % 2 else (True, False)
        turns.append({scans: measure(scans) for scans in order})
    rates, cpu = ([turn[True][name] / turn[False][name] for turn in turns]
                  for name in ("rate", "cpu_ns"))
    scanned = [turn[True]["scanned"] for turn in turns]
    verdicts = at_least(statistics.median(rates), RATE_RATIO, "rate, x no scan")
    verdicts += at_least(statistics.median(scanned), RATE_MIB / 2,
                         "MiB a second scanned")
    yield Row({"producer": f"{SIZE} B, idempotent, synced",
               "records a second without the scan":
                   spread([turn[False]["rate"] for turn in turns]),
               "ratio with the scan": spread(rates),
               "ratio of the broker's CPU time": spread(cpu),
               "MiB a second scanned": spread(scanned)},
              [list(turn.items()) for turn in turns], verdicts)
