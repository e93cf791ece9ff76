"""The memory of a broker whose partitioner splits every batch widely."""
import concurrent.futures

import pytest

from calls import append, producer_id
from launcher import Process
from records import batch
from serving import serving

pytestmark = pytest.mark.ours

PARTITIONS, LANES, REQUESTS = 200, 20, 60
SPREAD = "return function(key, all, available, r) return tonumber(r.value) end"
VALUES = [b"%d" % home for home in range(PARTITIONS)]


@pytest.fixture
def spreading(tmp_path):
    with serving(tmp_path, {"spread": SPREAD}) as one:
        one.declare("t", "", f'partitions = {PARTITIONS}, '
                             'partitioner = "spread"')
        yield one


def is_sanitized(process):
    return "san.so" in (process.folder / "maps").read_text()


def test_pipelined_requests_wait_while_many_parts_are_open(spreading):
    """All at once, the 240,000 parts would need about 200 MiB."""
    data = batch(VALUES)

    def send(connection, count):
        for number in range(count):
            first = number * LANES % PARTITIONS
            connection.send("Produce", 9, Acks=-1, TimeoutMs=120_000,
                            TopicData=[{"Name": "t", "PartitionData": [
                                {"Index": first + i, "Records": data}
                                for i in range(LANES)]}])

    process = Process(spreading.broker)
    before = process.peak_mib()
    with (spreading.connect() as connection,
          concurrent.futures.ThreadPoolExecutor() as threads):
        threads.submit(send, connection, REQUESTS)
        for number in range(1, REQUESTS + 1):
            topic, = connection.receive("Produce", 9, number)["Responses"]
            assert {part["ErrorCode"]
                    for part in topic["PartitionResponses"]} == {0}
    assert is_sanitized(process) or process.peak_mib() - before < 48


def test_a_pair_of_partitions_costs_a_producer_under_400_bytes(spreading):
    """As plugins/REFERENCE.md states for the first 1,000 busy pairs. Each
    producer sends more batches than a partition remembers; the first one also
    opens the logs and journals."""
    def use_all_pairs(connection):
        producer = producer_id(connection)
        for turn in range(6):
            data = batch(VALUES, producer=(producer, 0, turn * PARTITIONS))
            for lane in range(PARTITIONS):
                append(connection, "t", data, partition=lane)

    process = Process(spreading.broker)
    with spreading.connect() as connection:
        use_all_pairs(connection)
        before = process.peak_mib()
        use_all_pairs(connection)
    pair_bytes = (process.peak_mib() - before) * 2**20 / PARTITIONS**2
    assert is_sanitized(process) or pair_bytes < 400
