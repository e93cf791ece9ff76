"""What a repair leaves in the files of a copy: no deleted key comes back to a
compacted topic, and Kafka's dump tool reads the result."""
import re
import subprocess

import pytest
import records
from clients import java
from cluster import until
from damage import fill, flip, problems, restart, segments, wait_whole
from placing import create_on

CHECK = "storage.retention_check"


def latest(node):
    """The value of each key that is not deleted; None: a batch is damaged."""
    try:
        batches = records.on_disk(node.data / "log", "t")
    except FileNotFoundError:  # a swap has renamed a segment
        return None
    if not all(batch.intact for batch in batches):
        return None
    return {key: value for batch in batches
            for _, key, value in batch.records()}


def roll(cluster):
    cluster.produce("t", [bytes(600_000)], key=b"often")


def flip_key(node, key):
    """Changes one bit in the first record of that key. Without its index, the
    next start reads the segment."""
    path = next(p for p in segments(node, "t") if key in p.read_bytes())
    data = bytearray(path.read_bytes())
    data[data.index(key)] ^= 1
    path.write_bytes(data)
    path.with_suffix(".index").unlink()


@pytest.mark.slow
@pytest.mark.parametrize("compacting", [(2, 3), (1,)], ids=["source", "target"])
def test_a_deleted_key_does_not_come_back(new_cluster, compacting):
    """Only some brokers compact. Broker 1 loses either the tombstone, or the
    place of the value."""
    cluster = new_cluster(**{CHECK: "1h"}).start()
    one = cluster[1]
    create_on(one, "t", [1, 2, 3], **{
        "segment.bytes": 1 << 20, "cleanup.policy": "compact",
        "delete.retention.ms": 0, "min.cleanable.dirty.ratio": 0})
    cluster.produce("t", [b"1", b"2"], key=[b"deleted", b"beside-value"])
    roll(cluster)
    roll(cluster)
    cluster.produce("t", [b"3"], key=b"between")
    roll(cluster)
    cluster.produce("t", [None, b"4"], key=[b"deleted", b"beside-tombstone"])
    for node_id in compacting:
        cluster[node_id].settings[CHECK] = "100ms"
    restart(cluster, lambda: None, *(cluster[n] for n in compacting))

    def is_purged():
        roll(cluster)
        return all(b"deleted" not in (latest(cluster[n]) or [b"deleted"])
                   for n in compacting)
    until("the tombstone is dropped", is_purged)
    one.settings[CHECK] = "1h"
    lost = b"beside-value" if compacting == (1,) else b"beside-tombstone"
    restart(cluster, lambda: flip_key(one, lost), one)
    until("broker 1 is repaired", lambda: latest(one) and not problems(
        one, "damaged"))
    assert {k: v for k, v in latest(one).items()
            if v is not None and k != b"often"} == {
        b"beside-value": b"2", b"between": b"3", b"beside-tombstone": b"4"}


@pytest.mark.slow
def test_kafkas_dump_tool_reads_a_repaired_range_and_a_gap(cluster):
    fill(cluster, "t")
    one = cluster[1]

    def damage():
        segments(one, "t")[2].unlink()
        for node in cluster:
            flip(node, "t", 125)
            segments(node, "t")[1].with_suffix(".index").unlink()
    restart(cluster, damage)
    until("a range is lost", lambda: [
        row[2:] for row in problems(one, "lost")] == [(120, 129)] * 3)
    one.cli("cluster", "accept-loss", "t", "--yes")
    wait_whole(cluster, "t")
    one.stop()
    files = [path.with_suffix(suffix) for path in segments(one, "t")
             for suffix in (".log", ".index", ".timeindex")]
    out = subprocess.run(
        java("org.apache.kafka.tools.DumpLogSegments", "--deep-iteration",
             "--files", ",".join(map(str, files))),
        text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        timeout=120, check=True).stdout
    assert not re.search("mismatch|corrupt|invalid|isvalid: false|exception",
                         out, re.IGNORECASE), out
    assert out.count("| offset: ") == 340
    # Any broker may lead after the restart. The others copy the leader's gap.
    leader, = (node for node in cluster
               if "accepted the loss" in node.log.read_text())
    assert len(list(leader.data.glob("log/t-0/*.cut"))) == 1
