"""Fills partitions, damages their segments, and watches the repair."""
import json

import confluent_kafka

import calls
import records
from cluster import until
from placing import create_on

COUNT = 350  # records of 10 KB: four segments
MIB = 1 << 20

SMALL = {"segment.bytes": MIB}


def value(number):
    return b"<%d>" % number + bytes(10_000)


ALL = [(n, value(n)) for n in range(COUNT)]


def fill(cluster, topic, replicas=(1, 2, 3), **configs):
    """Batches of ten records; the first replica leads."""
    create_on(cluster[replicas[0]], topic, list(replicas),
              **{"segment.bytes": MIB, **configs})
    for first in range(0, COUNT, 10):
        numbers = range(first, first + 10)
        cluster.produce(topic, [value(n) for n in numbers],
                        key=[b"%d" % n for n in numbers])


def segments(node, topic):
    return sorted((node.data / f"log/{topic}-0").glob("*.log"))


def overwrite(path, at, mask):
    with path.open("r+b") as file:
        file.seek(at)
        old = file.read(1)[0]
        file.seek(at)
        file.write(bytes([old ^ mask]))


def flip(node, topic, number):
    """Changes one bit in the value of that record."""
    path = next(p for p in segments(node, topic)
                if value(number) in p.read_bytes())
    overwrite(path, path.read_bytes().index(value(number)) + 100, 1)


def problems(node, kind):
    """(broker, topic, first offset, last offset) of all running brokers."""
    rows = calls.ask(node.data / "admin.sock",
                     {"verb": "live.problems", "broker": "all"})
    return sorted((r.get("broker", 1), r["topic"], r["first_offset"],
                   r["last_offset"]) for r in rows if r.get("problem") == kind)


def stored(node, topic):
    return [(b.base, b.epoch, b.crc, b.intact)
            for b in records.on_disk(node.data / "log", topic)]


def wait_whole(cluster, topic, nodes=None):
    """Until the copies are equal and intact, and nobody reports damage."""
    def is_whole():
        first, *others = (stored(n, topic) for n in nodes or cluster)
        return (all(other == first for other in others) and
                all(intact for *_, intact in first) and
                not problems(cluster.running()[0], "damaged") and
                not problems(cluster.running()[0], "lost"))
    until(f"the copies of {topic} are whole", is_whole)
    cluster.wait_in_sync(topic.removeprefix("__lanes."))
    until("no replica is marked", lambda: not cluster.running()[0].sql(
        "select * from partitions where damaged != '[]'"))


def restart(cluster, damage, *nodes):
    """Stops these brokers, or all, calls damage(), and starts them. The first
    one stops last, so it stays the leader if all stop."""
    for node in reversed(nodes or cluster.nodes):
        node.stop()
    damage()
    cluster.start()


def consume(cluster, topic, count):
    """(offset, value) of the first records, as confluent-kafka reads them."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.bootstrap, "group.id": "g",
        "auto.offset.reset": "earliest"})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    found = []

    def has_all():
        found.extend((m.offset(), m.value()) for m in consumer.consume(
            count - len(found), 0.1) if not m.error())
        return len(found) == count
    try:
        until(f"{count} records are read", has_all)
    finally:
        consumer.close()
    return found


def delete_files(node, *patterns):
    for pattern in patterns:
        for path in node.data.glob(f"log/t-0/{pattern}"):
            path.unlink()


def verify(node, *args, status=0):
    """The findings, and the summary."""
    done = node.cli("cluster", "verify", "--json", "--data", node.data, *args,
                    status=status)
    *found, summary = [row for row in map(json.loads, done.stdout.splitlines())
                       if row["kind"] != "progress"]
    return found, summary


def brief(found):
    return [(f["kind"], f["brokers"], f.get("first_offset"),
             f.get("last_offset")) for f in found]


def fill_segments(cluster, topic, replicas=(1, 2, 3), letter=b"v", **configs):
    """Segments at the offsets 0, 15 and 30, with five records in a batch."""
    create_on(cluster.running()[0], topic, list(replicas), **SMALL, **configs)
    batch = records.batch([letter * 60000] * 5, key=[b"%d" % i for i in
                                                     range(5)])
    for _ in range(8):
        cluster.at_leader(topic, 0, lambda c: calls.produce(c, topic, batch))
    until("all copies are complete", lambda: all(
        sum(p.stat().st_size for p in segment_files(cluster[i], topic)) ==
        8 * len(batch) for i in replicas))


def folder(node, topic):
    return node.data / "log" / f"{topic}-0"


def segment_files(node, topic, suffix="log"):
    return sorted(folder(node, topic).glob(f"*.{suffix}"))
