"""Many compacted partitions become due together, on several loops."""
import contextlib

from calls import create, delete, produce
from records import batch
from waiting import until
from wide import metric, serve_metrics

PARTITIONS = 12
WAITING = "tidemark_compaction_waiting_partitions"
CONFIGS = {"cleanup.policy": "compact", "segment.bytes": str(1 << 20)}


def fill(connection, topic):
    """Each partition gets a closed segment, and an active one."""
    create(connection, topic, PARTITIONS, **CONFIGS)
    for p in range(PARTITIONS):
        for values in ([bytes(300_000)] * 2, [bytes(600_000)]):
            assert produce(connection, topic, batch(values, key=b"k"),
                           partition=p)["ErrorCode"] == 0


def compacted(node, topic):
    with contextlib.suppress(FileNotFoundError):
        return sum((node.data / f"log/{topic}-{p}/{0:020}.log").stat().st_size
                   < 400_000 for p in range(PARTITIONS))


def test_the_backlog_is_visible_and_drains(node):
    node.settings |= {"limits.loops": 3, "storage.retention_check": "1h"}
    with serve_metrics(node).start().connect() as connection:
        fill(connection, "gone")
        fill(connection, "t")
    node.stop()
    node.settings["storage.retention_check"] = "100ms"
    slow = {"FAULT_PATHS": ".log.cleaned", "FAULT_CALLS": "sync",
            "FAULT_HOW": "slow", "FAULT_MS": 1000, "FAULT_AT": 1,
            "FAULT_TIMES": 1000}
    with node.start(**slow).connect() as connection:
        until(lambda: metric(node, WAITING) > PARTITIONS)
        delete(connection, "gone")
        until(lambda: metric(node, WAITING) <= PARTITIONS)
    node.stop()  # with waiting logs
    node.start()
    until(lambda: compacted(node, "t") == PARTITIONS)
    until(lambda: metric(node, WAITING) == 0)
