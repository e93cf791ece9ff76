"""The memory of a broker whose partitioner splits every batch widely."""
import concurrent.futures

import pytest

from records import batch
from serving import serving
from test_plugin_attacks import Process

pytestmark = pytest.mark.ours

PARTITIONS, LANES, REQUESTS = 200, 20, 60
SPREAD = "return function(key, all, available, r) return tonumber(r.value) end"


def test_pipelined_requests_wait_while_many_parts_are_open(tmp_path):
    """All at once, the 240,000 parts would need about 200 MiB."""
    data = batch([b"%d" % home for home in range(PARTITIONS)])

    def send(connection, count):
        for number in range(count):
            first = number * LANES % PARTITIONS
            connection.send("Produce", 9, Acks=-1, TimeoutMs=120_000,
                            TopicData=[{"Name": "t", "PartitionData": [
                                {"Index": first + i, "Records": data}
                                for i in range(LANES)]}])

    with serving(tmp_path, {"spread": SPREAD}) as one:
        one.declare("t", "", f'partitions = {PARTITIONS}, '
                             'partitioner = "spread"')
        process = Process(one.broker)
        before = process.peak_mib()
        with (one.connect() as connection,
              concurrent.futures.ThreadPoolExecutor() as threads):
            threads.submit(send, connection, REQUESTS)
            for number in range(1, REQUESTS + 1):
                topic, = connection.receive("Produce", 9, number)["Responses"]
                assert {part["ErrorCode"]
                        for part in topic["PartitionResponses"]} == {0}
        is_sanitized = "san.so" in (process.folder / "maps").read_text()
        assert is_sanitized or process.peak_mib() - before < 48
