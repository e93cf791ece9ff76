"""How much later a waiting consumer gets a record from a follower than from
the leader. The time runs from before the Produce to the Fetch's answer."""
import socket
import statistics
import struct
import time
from collections.abc import Iterator

import ask
from options import PAIRS, SCALE
from results import Row, expect, spread
from trios import TidemarkTrio
from verdicts import at_most

FETCH = 1
LEADER, FOLLOWER = 1, 2
RECORDS = 300
MORE_MS_MAX = 2


def fetch_frame(topic: str, offset: int, rack: str) -> bytes:
    """Version 11, without a session; it waits for one byte."""
    body = struct.pack(">hhih", FETCH, 11, 1, -1)
    body += struct.pack(">iiiibiii", -1, 10_000, 1, 1 << 20, 0, 0, -1, 1)
    body += ask.text(topic)
    body += struct.pack(">iiiqqii", 1, 0, -1, offset, -1, 1 << 20, 0)
    body += ask.text(rack)
    return struct.pack(">i", len(body)) + body


def median_ms(trio: TidemarkTrio, node: int) -> float:
    first = ask.record_count(trio.port, trio.topic, (0,))
    times = []
    with socket.create_connection(("127.0.0.1", trio.ports[node]), 60) as s, \
            s.makefile("rb") as answers:
        for offset in range(first, first + max(int(RECORDS * SCALE), 1)):
            s.sendall(fetch_frame(trio.topic, offset, f"r{node}"))
            time.sleep(0.002)  # for the fetch to begin its wait
            began = time.monotonic()
            ask.produce_to_all(trio.port, trio.topic, 1)
            answer = answers.read(int.from_bytes(answers.read(4), "big"))
            times.append((time.monotonic() - began) * 1e3)
            expect(answer[-len(ask.BATCH):][:8], struct.pack(">q", offset),
                   f"the offset from broker {node}")
    return statistics.median(times)


def run() -> Iterator[Row]:
    trio = TidemarkTrio()
    try:
        trio.prepare()
        for node, command in trio.commands.items():
            command.extend(("--set", f"node.rack=r{node}"))
        trio.start()
        trio.wait_serving()
        trio.begin_at(LEADER)
        turns = [(median_ms(trio, LEADER), median_ms(trio, FOLLOWER))
                 for _ in range(PAIRS)]
    finally:
        trio.close()
    more = [follower - leader for leader, follower in turns]
    yield Row({"ms at the leader": spread([turn[0] for turn in turns]),
               "ms at the follower": spread([turn[1] for turn in turns]),
               "difference": spread(more)}, turns,
              at_most(statistics.median(more), MORE_MS_MAX, "added ms"))
