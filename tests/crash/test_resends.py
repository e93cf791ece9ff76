"""A real producer sends a half-stored batch again in a new epoch."""
import json
import signal

import confluent_kafka

import lanes
from lanes import TOPIC, read_homes
from node import Node
from waiting import until

SCRIPT = """return function(_, _, _, record)
  return record.value == "bad" and tm.reject() or tonumber(record.value) % 3
end"""
VALUES = [b"1", b"2", b"4", b"5"]


def test_a_rejection_and_a_kill_store_no_record_twice(node: Node) -> None:
    arm = node.folder / "arm"
    lanes.configure(node, SCRIPT)
    node.start(FAULT_PATHS=f"/log/{TOPIC}-2/", FAULT_CALLS="write",
               FAULT_HOW="kill", FAULT_AT=1, FAULT_ARM=arm)
    reports: dict[bytes, object] = {}
    stats: list[dict] = []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": node.bootstrap, "enable.idempotence": True,
        "linger.ms": 100, "statistics.interval.ms": 20,
        "reconnect.backoff.max.ms": 200,
        "stats_cb": lambda text: stats.append(json.loads(text)),
        "on_delivery": lambda error, one: reports.update({one.value(): error})})
    sent: list[bytes] = []

    def send(partition: int, *values: bytes) -> None:
        """Returns when the batch has left the client."""
        sent.extend(values)
        for value in values:
            producer.produce(TOPIC, value, partition=partition)
        until(lambda: producer.poll(0.02) and stats[-1]["txmsgs"] >= len(sent))

    # The lane and its homes are open afterwards.
    send(0, b"7", b"8")
    assert producer.flush(60) == 0
    arm.touch()
    # The rejection makes the client renumber the batch that is in flight.
    node.process.send_signal(signal.SIGSTOP)
    send(3, b"bad")
    send(0, *VALUES)
    node.process.send_signal(signal.SIGCONT)
    assert node.ended() == -9
    node.start()
    assert producer.flush(60) == 0
    assert reports.pop(b"bad") is not None
    assert reports == dict.fromkeys([b"7", b"8", *VALUES])
    with node.connect() as connection:
        assert read_homes(connection) == [
            [], [b"7", b"1", b"4"], [b"8", b"2", b"5"], []]
