"""A partition continues without records that its readers have passed. They go
back, and get every record that reuses those offsets."""
import contextlib
import json
import shutil
import signal
import subprocess

import confluent_kafka
import pytest

import backups
import calls
import clients
import share
import txn
from cluster import until
from mirror_round import commit, stored
from node import Node
from placing import create_on, reassign
from recovery import FIRST, LATER, OTHER, conflicts, fork

CONFIG = """coordinator = { initial_rebalance_delay = 0 }
topics = { t = { partitions = 1, replication_factor = 2,
                 config = { ["min.insync.replicas"] = 1 } } }
views = { v = { from = "t", where = { key = { exists = false } } } }"""
KEPT, LOST = [b"kept"] * 4, [b"lost"] * 4
NEW = [b"new %d" % n for n in range(6)]
BUSY_MEMBER = """
import kafka, sys
consumer = kafka.KafkaConsumer(
    "t", bootstrap_servers=sys.argv[1], group_id="g", enable_auto_commit=False,
    heartbeat_interval_ms=100, consumer_timeout_ms=60000)
for record in consumer:
    print(record.value.decode(), flush=True)
    if record.offset == 9:
        break
    if record.offset == 7 and record.value == b"lost":
        input()
"""


def write_beyond_a_replica(new_cluster):
    """Gives the cluster, the broker with all records, and the stopped one."""
    cluster = new_cluster(3, CONFIG).start()
    ahead, behind = cluster.others(cluster.controller())
    until("the topic", lambda: reassign(ahead, "t", [ahead.id, behind.id]) == 0)
    until("the move", lambda: ahead.sql(
        "select json_array_length(replicas) from partitions") == [(2,)])
    cluster.wait_in_sync("t")
    cluster.produce("t", KEPT)
    behind.stop()
    cluster.produce("t", LOST)
    return cluster, ahead, behind


def lose_the_tail(cluster, ahead, behind):
    ahead.stop()
    cluster.start(behind)
    until("no leader", lambda: cluster.partition("t")["LeaderId"] < 0)


def elect(node, *more):
    return node.cli("cluster", "elect", "t", "--partition", 0, "--broker",
                    node.id, *more)


def lowered(done):
    rows = map(json.loads, done.stdout.splitlines())
    return [(r["group"], r["topic"], r["reader"], r["to"], r["records"])
            for r in rows if r.get("kind") == "offset"]


def read(node, group, topic="t"):
    """The values that a new consumer of the group gets."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": node.bootstrap, "group.id": group,
        "enable.partition.eof": True, "enable.auto.commit": False})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0)])
    values = []
    while not (record := until("a record", lambda: [
            r for r in [consumer.poll(0.2)] if r is not None])[0]).error():
        values.append(record.value())
    consumer.close()
    return values


def test_an_election_lowers_all_positions_beyond_the_cut(new_cluster):
    cluster, ahead, behind = write_beyond_a_replica(new_cluster)
    boss = cluster.controller()
    for group, topic, offset in (
            ("g", "t", 8), ("slow", "t", 3), ("tx", "t", 1), ("g", "v", 7),
            ("epoch", "t", 8)):
        commit(boss, group, topic, offset, epoch=-1)
    with boss.connect() as raw:
        share.configure(raw, "q", start="earliest")
    with share.Member(boss.bootstrap, "q", "t") as worker:
        worker.acknowledge(worker.take(8)[1:])
    with txn.Producer(boss.bootstrap, "id") as producer:
        producer.init().send_offsets("tx", {("t", 0): 6})
        lose_the_tail(cluster, ahead, behind)
        told = " ".join(elect(behind, "--dry-run").stderr.split())
        assert "g t 0 8 4 4 group" in told and "slow" not in told
        assert lowered(elect(behind, "--yes", "--json")) == [
            ("epoch", "t", "group", 4, 4), ("g", "t", "group", 4, 4),
            ("g", "v", "group", 4, 3), ("q", "t", "queue", 4, 4),
            ("tx", "t", "transaction", 4, 2)]
        producer.commit()
    cluster.produce("t", NEW)
    behind.stop()  # the marks are stored, and are part of the digest
    cluster.start(behind)

    # Consumers without a membership commit their old positions again.
    boss = cluster.controller()
    commit(boss, "g", "t", 8, epoch=-1)
    commit(boss, "epoch", "t", 7, epoch=0)
    with txn.Producer(boss.bootstrap, "id") as producer:
        producer.init().send_offsets("g", {("v", 0): 7})
        producer.commit()
    for group, topic in ("g", "t"), ("g", "v"), ("epoch", "t"), ("tx", "t"):
        assert read(behind, group, topic) == NEW
    assert read(behind, "slow") == KEPT[3:] + NEW
    with share.Member(boss.bootstrap, "q", "t") as worker:
        assert sorted(share.offsets(worker.take(7))) == [0, *range(4, 10)]
    for offset in 5, 8:
        commit(boss, "g", "t", offset, epoch=-1)
    assert stored(boss, "g", "t")[0] == 8


@pytest.mark.parametrize("client", [
    one if one is clients.KAFKA_PYTHON_2
    else pytest.param(one, marks=pytest.mark.slow)
    for one in clients.ALL
    if one not in (clients.KCAT, clients.FRANZ, clients.PLATFORMATIC)],
    ids=lambda one: one.name)
def test_a_running_member_reads_the_new_records(new_cluster, client):
    """The driver of franz-go stops when its client reports the loss.
    Platformatic commits leader epochs, but does not check them."""
    cluster, ahead, behind = write_beyond_a_replica(new_cluster)
    boss = cluster.controller()
    with clients.Member(client, boss.bootstrap, "t", "g") as member:
        until("it has committed", lambda: stored(boss, "g", "t")[0] == 8)
        lose_the_tail(cluster, ahead, behind)
        member.process.send_signal(signal.SIGSTOP)
        elect(behind, "--yes")
        cluster.produce("t", NEW)
        member.process.send_signal(signal.SIGCONT)
        member.wait("all new records", lambda: set(NEW) <= {
            value for _, _, value in member.records}, 60)
        until("it commits again", lambda: stored(
            cluster.controller(), "g", "t")[0] == 10)


def test_a_member_that_has_not_committed_the_lost_records(new_cluster):
    """Its client has no leader epochs, and its stored offset is valid."""
    cluster, ahead, behind = write_beyond_a_replica(new_cluster)
    boss = cluster.controller()
    commit(boss, "g", "t", len(KEPT), epoch=-1)
    python = clients.KAFKA_PYTHON_2.command[0]
    with subprocess.Popen([python, "-c", BUSY_MEMBER, boss.bootstrap],
                          stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as member:
        assert [member.stdout.readline().strip() for _ in LOST] == LOST
        lose_the_tail(cluster, ahead, behind)
        assert lowered(elect(behind, "--yes", "--json")) == []
        cluster.produce("t", NEW)
        behind.stop()  # the mark is stored, and is part of the digest
        cluster.start(behind)
        assert set(member.communicate(b"\n")[0].splitlines()) == set(NEW)


def test_a_second_election_keeps_valid_commits_valid(new_cluster):
    """The group has not run between the two elections."""
    cluster, ahead, behind = write_beyond_a_replica(new_cluster)
    boss = cluster.controller()
    lost_epoch = cluster.partition("t")["LeaderEpoch"]
    commit(boss, "g", "t", 8, epoch=lost_epoch)
    lose_the_tail(cluster, ahead, behind)
    elect(behind, "--yes")
    cluster.start(ahead).wait_in_sync("t")
    cluster.produce("t", NEW)
    new_epoch = cluster.partition("t")["LeaderEpoch"]
    ahead.stop()
    cluster.produce("t", LOST)
    lose_the_tail(cluster, behind, ahead)
    elect(ahead, "--yes")
    for epoch, offset in (lost_epoch, 4), (new_epoch, 8):
        commit(cluster.controller(), "g", "t", 8, epoch=epoch)
        assert stored(cluster.controller(), "g", "t")[0] == offset
    cluster.controller().wait_says('ignored a commit of group "g"')


@pytest.mark.slow
def test_the_old_offset_becomes_valid_again(new_cluster):
    cluster, ahead, behind = write_beyond_a_replica(new_cluster)
    boss = cluster.controller()
    commit(boss, "g", "t", 8, epoch=-1)
    lose_the_tail(cluster, ahead, behind)
    elect(behind, "--yes")
    cluster.produce("t", LOST)

    def is_stored():
        commit(boss, "g", "t", 8, epoch=-1)
        return stored(boss, "g", "t")[0] == 8
    until("the commit counts", is_stored, 120, pause=2)


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_member_cannot_commit_its_old_position(new_cluster, protocol):
    cluster, ahead, behind = write_beyond_a_replica(new_cluster)
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.controller().bootstrap, "group.id": "g",
        "group.protocol": protocol, "auto.offset.reset": "earliest",
        "enable.auto.commit": False})
    old = [confluent_kafka.TopicPartition("t", 0, 8)]  # without an epoch
    consumer.subscribe(["t"])
    assert len(consumer.consume(8, 60)) == 8
    consumer.commit(offsets=old, asynchronous=False)
    lose_the_tail(cluster, ahead, behind)
    elect(behind, "--yes")
    cluster.controller().wait_says('group "g" must join again')
    cluster.produce("t", NEW)
    with contextlib.suppress(confluent_kafka.KafkaException):
        consumer.commit(offsets=old, asynchronous=False)
    assert read(behind, "g") == NEW
    assert [record.value() for record in consumer.consume(6, 60)] == NEW
    consumer.close()


@pytest.mark.parametrize("winner", [3, pytest.param(1, marks=pytest.mark.slow)])
def test_readers_of_the_dropped_history_go_back_to_the_fork(cluster, winner):
    fork(cluster)
    until("the conflict", lambda: conflicts(cluster[2]))
    boss = cluster.controller()
    for group, node in ("of 1", cluster[1]), ("of 3", cluster[3]):
        commit(boss, group, "t", 5, epoch=node.on_disk("t")[1][1])
    commit(boss, "unknown", "t", 5, epoch=-1)
    loser = f"of {4 - winner}"
    assert lowered(elect(cluster[winner], "--yes", "--json")) == [
        (group, "t", "group", len(FIRST), 2) for group in (loser, "unknown")]
    kept = OTHER if winner == 1 else [*LATER, b"last"]
    assert read(boss, loser) == kept
    assert read(boss, f"of {winner}") == kept[2:]
    commit(boss, loser, "t", 4, epoch=cluster[winner].on_disk("t")[1][1])
    assert stored(boss, loser, "t")[0] == 4


def test_an_automatic_election_of_empty_replicas(cluster):
    boss = cluster.controller()
    holders = cluster.others(boss)
    create_on(boss, "t", [node.id for node in holders])
    cluster.wait_in_sync("t")
    cluster.produce("t", LOST)
    commit(boss, "g", "t", 4, epoch=-1)
    for node in holders:
        node.stop()
        shutil.rmtree(node.data / "log/t-0")
    cluster.start().produce("t", NEW)
    assert read(boss, "g") == NEW


@pytest.mark.slow
def test_a_recovery_lowers_them_too(new_cluster):
    cluster, ahead, behind = write_beyond_a_replica(new_cluster)
    commit(cluster.controller(), "g", "v", 8, epoch=-1)
    lose_the_tail(cluster, ahead, behind)
    until("it has the offset", lambda: behind.sql("select 1 from offsets"))
    for node in cluster.running():
        node.stop()
    assert lowered(behind.cli("cluster", "recover", "--yes", "--json", "--data",
                              behind.data)) == [("g", "v", "group", 4, 4)]
    behind.start()
    with behind.connect() as raw:
        until("it leads", lambda: calls.led(raw, "t", 1))
    cluster.produce("t", NEW)
    commit(behind, "g", "v", 8, epoch=-1)
    assert read(behind, "g", "v") == NEW


def test_a_restore_counts_the_records_of_each_group(tmp_path):
    with Node() as old, Node() as new:
        with old.start().connect() as raw:
            calls.create(raw, "t")
        backups.write(old, "t", *KEPT)
        for group, offset in ("ahead", 6), ("behind", 1), ("even", 4):
            commit(old, group, "t", offset, epoch=-1)
        backups.backup(old, tmp_path / "backup")
        told = backups.run("restore", tmp_path / "backup", "--data",
                           new.data).stderr
        assert "ahead: it has passed 2 records of t-0 " in told
        assert "may read up to 3 records again" in told and "even" not in told
        backups.write(new.start(), "t", *NEW)
        assert read(new, "ahead") == NEW
        assert read(new, "behind") == KEPT[1:] + NEW
