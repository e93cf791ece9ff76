"""After a crash, a leader compares its log before it takes a write, because it
may have lost records without any sign."""
import injuries
import pytest
import records
from folders import problem_texts, said, values, wait_equal
from lanes import TOPIC
from placing import create_on
from wide import wal_files, wal_records

from cluster import until
from coordinating import Producer, await_committed
from partitioning import start_by_key
from power_cuts import check, create, cut_power, start
from producers import NOT_ENOUGH_REPLICAS, Client, write_error
from recovery import roll_back, save


def flip_the_last_record(path, _):
    *_, last = wal_records(path)
    data = bytearray(path.read_bytes())
    data[last.at + last.size // 2] ^= 1
    path.write_bytes(data)


def cut_in_half(path, _):
    found = list(wal_records(path))
    path.write_bytes(path.read_bytes()[:found[len(found) // 2].at])


@pytest.mark.parametrize("injure", [
    flip_the_last_record, pytest.param(cut_in_half, marks=pytest.mark.slow),
    pytest.param(injuries.delete, marks=pytest.mark.slow)])
def test_a_damaged_write_ahead_file_loses_nothing(new_cluster, injure):
    cluster = start(new_cluster)
    one, two, three = cluster
    wide = create(cluster, [1, 2, 3])
    wide.run(one, 1)
    until("broker 3's records are in the segments", lambda: not wal_files(one))
    three.stop()
    wide.fill_wal(one)
    cut_power(one, two)
    for path in wal_files(one):
        if any(wal_records(path)):
            injure(path, None)
    cluster.start(one, three)
    for p in wide.partitions:
        assert write_error(one, "wide", p) == NOT_ENOUGH_REPLICAS
    assert len(problem_texts(three, "unconfirmed")) == len(wide.partitions)
    check(cluster.start(), wide)
    assert not problem_texts(three, "unconfirmed")


def lose_a_record(cluster, write=None):
    """Only broker 2, which stays down, has the second record of "t"."""
    one, two, three = cluster
    create_on(one, "t", [1, 2, 3])
    cluster.produce("t", [b"a"])
    three.stop()
    save(one, "t-0")
    (write or (lambda: cluster.produce("t", [b"b"])))()
    one.kill()
    two.kill()
    roll_back(one, "t-0")
    cluster.start(one, three)
    assert write_error(one, "t") == NOT_ENOUGH_REPLICAS


@pytest.mark.slow
def test_a_clean_restart_does_not_end_the_wait(cluster):
    lose_a_record(cluster)
    cluster[1].stop()
    cluster.start(cluster[1])
    assert write_error(cluster[1], "t") == NOT_ENOUGH_REPLICAS
    cluster[1].wait_says("takes no writes until")
    wait_equal(cluster.start(), "t")
    assert values(cluster, "t") == [b"a", b"b"]


@pytest.mark.slow
def test_a_marker_waits_too(cluster):
    with Producer(cluster) as producer:
        lose_a_record(cluster, lambda: producer.send("t", b"b"))
        producer.commit()
        cluster[1].wait_says("takes no writes until")
        await_committed(cluster.start(), "t", [b"a", b"b"])


def test_an_operator_goes_on_without_the_other_replica(cluster):
    lose_a_record(cluster)
    remedy = "cluster elect t --partition 0 --broker 1"
    status = " ".join(
        cluster[3].cli("cluster", "status", status=1).stdout.split())
    assert remedy in status
    assert "cluster leave" not in status
    assert "start broker 2 instead" in cluster[3].cli(
        *remedy.split(), "--yes").stderr
    assert cluster.produce("t", [b"c"]) == 1
    wait_equal(cluster.start(), "t")
    cut, = cluster[2].data.glob("log/t-0/*.cut")
    assert cut.name in said(cluster[2])
    assert [value for batch in records.batches(cut.read_bytes())
            for *_, value in batch.records()] == [b"b"]


@pytest.mark.slow
def test_a_new_disk_for_the_other_replica_ends_the_wait(cluster):
    lose_a_record(cluster)
    cluster[2].lose_disk()
    assert cluster.start().produce("t", [b"c"]) == 1


@pytest.mark.slow
def test_one_has_the_longer_log_and_the_other_the_longer_journal(new_cluster):
    cluster = start_by_key(new_cluster)
    client, leader = Client(cluster), cluster.leader(TOPIC)
    follower, absent = cluster.others(leader)
    shorter = {leader: f"{TOPIC}-0", follower: f"__lanes.{TOPIC}-0"}
    absent.stop()
    client.send((b"0", b"a"), (b"1", b"b"))
    for node, name in shorter.items():
        save(node, name)
    client.send((b"0", b"c"), (b"1", b"d"))
    for node in shorter:
        node.pause()
    for node, name in shorter.items():
        node.kill()
        roll_back(node, name)
    cluster.start()
    client.send((b"0", b"e"), (b"1", b"f"))
    assert values(cluster, TOPIC) == [b"a", b"c", b"e"]


@pytest.mark.parametrize("absent", [1, *(
    pytest.param(n, marks=pytest.mark.slow) for n in (2, 3))])
def test_two_brokers_go_on_if_all_were_in_sync_at_the_crash(new_cluster,
                                                            absent):
    cluster = start_by_key(new_cluster)
    Client(cluster).send((b"0", b"a"), (b"1", b"b"))
    cluster.produce(cluster.create("t", 3), [b"a"])
    cluster.wait_in_sync(copies=3)
    for node in cluster:
        node.pause()
    for node in cluster:
        node.kill()
    cluster.start(*(node for node in cluster if node.id != absent))
    assert [cluster.produce("t", [b"b"], p) for p in range(3)] == [1, 0, 0]
    Client(cluster).send((b"0", b"c"), (b"1", b"d"))
