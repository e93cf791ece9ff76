"""Replicas delete records only below the start that the metadata has."""
import calls
import pytest
from folders import said, wait_equal
from lanes import TOPIC
from placing import create_on, moves, reassign

from cluster import until
from damage import ALL, MIB, delete_files, fill, restart, segments, wait_whole
from metadata import LIMIT
from partitioning import start_by_key
from retention import OFTEN, trim


def agreed(node, topic="t"):
    return node.sql("select agreed_start from partitions where topic = ? and "
                    "partition = 0", topic)[0][0]


def wait_first_segments(nodes, base):
    until(f"the files begin at {base}", lambda: {
        int(segments(node, "t")[0].stem) for node in nodes} == {base})


def alter(node, config):
    node.cli("topic", "alter", "t", "--config", config, "--allow-delete",
             "--server", node.bootstrap)


def test_retention_goes_on_while_a_broker_is_down(new_cluster):
    one, two, three = cluster = new_cluster(**OFTEN).start()
    fill(cluster, "t")
    wait_equal(cluster, "t")
    three.stop()
    alter(one, f"retention.bytes={MIB}")
    wait_first_segments([one, two], 200)
    assert agreed(two) == 200
    wait_first_segments(cluster.start(), 200)
    assert cluster.read("t", offset=200) == ALL[200:]
    assert "damage" not in cluster.told()


def test_a_leader_that_has_lost_every_hint_is_repaired(cluster):
    fill(cluster, "t")
    assert trim(cluster, "t", 0, 42) == agreed(cluster[1]) == 42
    restart(cluster, lambda: delete_files(
        cluster[1], "0" * 18 + "*", "segments", "log-start"))
    assert cluster.read("t", offset=42) == ALL[42:]
    until("the leader has them again", lambda: any(
        base == 40 for base, *_ in cluster[1].on_disk("t")))
    assert agreed(cluster[1]) == 42


@pytest.mark.slow
def test_a_wrong_log_start_deletes_nothing(cluster):
    fill(cluster, "t")
    fill(cluster, "other")
    trim(cluster, "other", 0, 250)
    logs = cluster[1].data / "log"
    restart(cluster, lambda: (logs / "t-0/log-start").write_bytes(
        (logs / "other-0/log-start").read_bytes()))
    wait_whole(cluster, "t")
    assert cluster.read("t") == ALL


@pytest.mark.slow
def test_a_leader_that_commits_alone_deletes_alone(new_cluster):
    one, two, _ = cluster = new_cluster(**OFTEN).start()
    fill(cluster, "t", [1, 2], **{"min.insync.replicas": 1})
    until("there is a start", lambda: agreed(one) == 0)
    two.stop()
    alter(one, f"retention.bytes={MIB}")
    wait_first_segments([one], 200)


@pytest.mark.slow
def test_only_a_partition_with_copies_has_one(cluster):
    one = cluster[1]
    fill(cluster, "t", [1])
    assert (trim(cluster, "t", 0, 150), agreed(one)) == (150, None)
    for replicas, start in ([1, 2], 150), ([2], None):
        assert reassign(one, "t", replicas) == 0
        until("the move is complete",
              lambda s=start: not moves(one) and agreed(one) == s)
    assert cluster.read("t", offset=150) == ALL[150:]


@pytest.mark.slow
def test_an_elected_replica_that_ends_below_it_goes_on_there(cluster):
    one, two, _ = cluster
    create_on(one, "t", [1, 2], **{"min.insync.replicas": 1})
    cluster.produce("t", [b"a"])
    two.stop()
    cluster.produce("t", [b"b", b"c"])
    assert trim(cluster, "t", 0) == 3
    one.stop()
    cluster.start(two)
    two.cli("cluster", "elect", "t", "--partition", 0, "--broker", 2, "--yes")
    assert cluster.produce("t", [b"d"]) == 3
    cluster.start().wait_in_sync("t")
    assert cluster.read("t", offset=3) == [(3, b"d")]


@pytest.mark.slow
def test_the_first_one_is_the_start_before_the_upgrade(new_cluster):
    one, two, three = cluster = new_cluster()
    three.settings[LIMIT] = 8
    fill(cluster.start(), "t")
    trim(cluster, "t", 0, 150)
    assert "deleting offsets 0 to 149, because broker 1 has" in said(two)
    restart(cluster, lambda: three.settings.pop(LIMIT), three)
    one.wait_says("feature level is now 9")
    until("there is a start", lambda: agreed(one) == 150)
    restart(cluster, lambda: None)
    assert cluster.read("t", offset=150) == ALL[150:]
    assert "damage" not in cluster.told()


@pytest.mark.slow
@pytest.mark.parametrize("by_trim", [False, True])
def test_full_disks_are_freed(new_cluster, by_trim):
    cluster = new_cluster(**OFTEN)
    for node in cluster:
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=64 * MIB)
    cluster.wait_brokers()
    fill(cluster, "t")
    wait_equal(cluster, "t")
    for node in cluster:  # another program takes all that is left
        (node.disk / "other").write_bytes(bytes(64 * MIB - sum(
            path.stat().st_size for path in node.disk.rglob("*")
            if path.is_file())))
    if by_trim:
        trim(cluster, "t", 0, 200)
    else:
        alter(cluster[1], f"retention.bytes={MIB}")
    wait_first_segments(cluster, 200)


@pytest.mark.slow
def test_a_hundred_partitions_expire(new_cluster):
    cluster = new_cluster(**OFTEN).start()
    cluster.create("t", 100)
    for index in range(100):
        cluster.produce("t", [b"old"], index, timestamp=1000)
    until("all are empty", lambda: not any(
        node.on_disk("t", index) for node in cluster for index in range(100)))
    assert cluster[1].sql("select distinct agreed_start from partitions") == [
        (1,)]


@pytest.mark.slow
def test_a_journal_is_trimmed_by_agreement(new_cluster):
    cluster = start_by_key(new_cluster)
    with cluster[1].connect() as connection:
        producer = calls.producer_id(connection)
    sequences = iter(range(0, 1 << 30, 40_000))

    def is_trimmed():
        cluster.produce(TOPIC, [b""] * 40_000, key=[b"0", b"1"] * 20_000,
                        producer=(producer, 0, next(sequences)))
        return agreed(cluster[1], f"__lanes.{TOPIC}") > 0

    until("the journal's start rises", is_trimmed, 150)
