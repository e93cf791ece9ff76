"""A replica with an uncommitted record where the others have another one."""
import calls
import records
from cluster import until
from damage import MIB
from folders import wait_equal
from placing import create_on, elect
from recovery import save


def write_ahead_on_follower(cluster, value):
    """Writes to "t" and to many other topics, all led by broker 2, until broker
    1 has used its write-ahead log for "t". Gives the values of "t"."""
    others = [f"u{number}" for number in range(24)]
    for topic in others:
        create_on(cluster[1], topic, [2, 1])
    cluster.wait_in_sync()
    written = []

    def is_written_ahead():
        answers = cluster[2].call(
            "Produce", 9, Acks=-1, TimeoutMs=30000, TopicData=[
                calls.to_produce(topic, records.batch(
                    [value if topic == "t" else b"x"]))["TopicData"][0]
                for topic in (*others, "t")])["Responses"]
        assert not any(a["PartitionResponses"][0]["ErrorCode"] for a in answers)
        written.append(value)
        return any(value in path.read_bytes()
                   for path in cluster[1].data.glob("log/*.wal"))
    until("the write-ahead log has the value", is_written_ahead)
    return written


def try_to_elect(node):
    return node.cli("cluster", "elect", "t", "--partition", 0, "--broker",
                    node.id, "--yes", status=None).returncode == 0


def fork_on_three(cluster, before, after):
    """Broker 3 has an uncommitted record behind `before`, where the others have
    `after`. All are stopped, and broker 2 has led last. Its folder from before
    the fork is saved."""
    one, two, three = cluster
    create_on(one, "t", [3, 1, 2], **{"segment.bytes": MIB})
    for value in before:
        cluster.produce("t", [value])
    wait_equal(cluster, "t")
    with three.connect() as connection:
        one.pause()
        two.pause()
        calls.produce(connection, "t", records.batch([b"fork"]), acks=1)
    for node in cluster:
        node.kill()
    save(two, "t-0")
    cluster.start(one, two)
    for value in after:
        cluster.produce("t", [value])
    elect(cluster, 2)
    one.stop()
    two.stop()


BIG = bytes(700_000)  # a segment holds one
FORKS = {"first": (0, [b"a"], [b"b", BIG, BIG]),
         "middle": (1, [BIG, BIG], [b"b", b"c", BIG]),
         "last": (1, [BIG, BIG], [b"b"]),
         "only": (0, [b"a"], [b"b"])}
