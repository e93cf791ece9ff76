"""One broker's wrong clock deletes nothing, and is reported."""
import os
import time

import calls
import pytest
import records
from folders import problem_texts, said
from placing import create_on, elect

from cluster import until
from coordinating import Producer, stable_offset
from retention import DAY, set_clock, spawn_with_clock, wait_for_retention

OFTEN = {"storage.retention_check": "50ms"}


def start(new_cluster, *shifts):
    cluster = new_cluster(**OFTEN)
    for node, seconds in zip(cluster, shifts, strict=True):
        spawn_with_clock(node, seconds)
    cluster.wait_brokers()
    return cluster


def test_a_new_machine_that_is_ahead_deletes_nothing(new_cluster):
    cluster = start(new_cluster, 0, 0, 0)
    one, two, _ = cluster
    create_on(one, "t", [1, 2, 3])
    cluster.produce("t", [b"a"])
    one.lose_disk()
    spawn_with_clock(one, 40 * DAY)
    cluster.wait_brokers()
    cluster.wait_in_sync("t")
    one.cli("cluster", "elect", "t", "--partition", 0, "--broker", 1, "--yes")
    cluster.produce("t", [b"b"])
    wait_for_retention(cluster)
    assert [len(node.on_disk("t")) for node in cluster] == [2, 2, 2]
    text, = problem_texts(two, "clock")
    assert "the clock of broker 1 is 40d ahead of" in text
    assert "the clock of broker 1 is" in two.cli(
        "doctor", "--server", two.bootstrap, status=None).stdout
    assert "NTP" in said(one)
    set_clock(one, 0)
    until("the problem is gone", lambda: not problem_texts(two, "clock"))


def test_a_leader_that_falls_behind_stamps_the_true_time(new_cluster):
    cluster = start(new_cluster, 0, 0, 0)
    create_on(cluster[1], "stamped", [1, 2, 3],
              **{"message.timestamp.type": "LogAppendTime"})
    create_on(cluster[1], "plain", [1, 2, 3])
    cluster.wait_in_sync()
    set_clock(cluster[1], -40 * DAY)
    answer = cluster.at_leader("stamped", 0, lambda c: calls.produce(
        c, "stamped", records.batch([b"a"])))
    assert abs(answer["LogAppendTimeMs"] / 1000 - time.time()) < DAY
    cluster.produce("plain", [b"not from the future"])
    wait_for_retention(cluster)
    assert all(node.on_disk("stamped") for node in cluster)


def test_of_two_clocks_the_earlier_one_counts(new_cluster):
    cluster = start(new_cluster, 0, 0, 0)
    one, two, three = cluster
    create_on(one, "t", [1, 2, 3])
    cluster.produce("t", [b"a"])
    for node in three, two, one:
        node.stop()
    (one.data / "wall-clock").unlink(missing_ok=True)
    spawn_with_clock(one, 40 * DAY)
    cluster.start(two)
    wait_for_retention(cluster)
    assert one.on_disk("t") and two.on_disk("t")
    texts = problem_texts(two, "clock")
    assert len(texts) == 2 and all("the earlier time" in t for t in texts)


@pytest.mark.slow
def test_of_two_clocks_the_later_one_stamps_records(new_cluster):
    cluster = start(new_cluster, 0, 0, 0)
    one, _, three = cluster
    create_on(one, "t", [1], **{"message.timestamp.type": "LogAppendTime"})
    three.stop()
    one.stop()
    spawn_with_clock(one, -40 * DAY)
    cluster.wait_brokers()
    answer = cluster.at_leader("t", 0, lambda c: calls.produce(
        c, "t", records.batch([b"a"])))
    assert abs(answer["LogAppendTimeMs"] / 1000 - time.time()) < DAY


@pytest.mark.parametrize("shift", [-40 * DAY, 40 * DAY])
def test_of_two_clocks_neither_refuses_a_true_timestamp(new_cluster, shift):
    cluster = start(new_cluster, 0, 0, 0)
    one, _, three = cluster
    create_on(one, "t", [1], **{"message.timestamp.before.max.ms": DAY * 1000})
    three.stop()
    one.stop()
    spawn_with_clock(one, shift)
    cluster.wait_brokers()
    assert cluster.produce("t", [b"a"], timestamp=int(time.time() * 1000)) == 0


@pytest.mark.parametrize("shifts", [(0, 40 * DAY), (-40 * DAY, 0)])
@pytest.mark.parametrize("topic", ["plain", "orders"])
def test_of_two_clocks_neither_forgets_a_producer(new_cluster, topic, shifts):
    cluster = new_cluster(3, """topics = {
      plain = { partitions = 3, replication_factor = 1 },
      orders = { partitions = 3, replication_factor = 1, partitioner = "stay" },
    }""", **OFTEN)
    (cluster.plugins / "stay.lua").write_text("return function() end")
    cluster.start().wait_in_sync(topic)
    index, = (i for i in range(3) if cluster.leader(topic, i) is cluster[1])
    with cluster[1].connect() as connection:
        batch = records.batch([b"a"],
                              producer=(calls.producer_id(connection), 0, 0))
    cluster[3].stop()
    for shift in shifts:
        cluster[1].stop()
        (cluster[1].data / "wall-clock").unlink(missing_ok=True)
        spawn_with_clock(cluster[1], shift)
        cluster.wait_brokers()
        wait_for_retention(cluster)
        answer = cluster.at_leader(topic, index, lambda c: calls.produce(
            c, topic, batch, partition=index))
        assert (answer["ErrorCode"], answer["BaseOffset"]) == (0, 0)


@pytest.mark.slow
def test_old_file_times_double_no_retry(new_cluster):
    one, _, _ = cluster = start(new_cluster, 0, 0, 0)
    create_on(one, "t", [1, 2, 3])
    cluster.wait_in_sync("t")
    past = int(time.time()) - 2 * DAY
    with one.connect() as connection:
        batch = records.batch([b"a"], timestamp=past * 1000,
                              producer=(calls.producer_id(connection), 0, 0))
        assert calls.produce(connection, "t", batch)["ErrorCode"] == 0
    wait_for_retention(cluster)
    one.kill()
    (one.data / "log/t-0/producer-state").unlink(missing_ok=True)
    for path in one.data.glob("log/t-0/*"):
        os.utime(path, (past, past))
    spawn_with_clock(one, -2 * DAY)
    cluster.wait_brokers()
    cluster.wait_in_sync("t")
    elect(cluster, 1)
    cluster.produce("t", [b"b"])  # makes its retention run
    wait_for_retention(cluster)
    answer = cluster.at_leader("t", 0, lambda c: calls.produce(c, "t", batch))
    assert (answer["ErrorCode"], answer["BaseOffset"]) == (0, 0)


@pytest.mark.slow
def test_of_two_clocks_neither_ends_a_transaction_or_an_offset(new_cluster):
    cluster = start(new_cluster, 0, 0, 0)
    create_on(cluster[1], "t", [1, 2])
    cluster.controller().call(
        "OffsetCommit", 2, GroupId="g", RetentionTimeMs=DAY * 1000,
        Topics=[{"Name": "t", "Partitions": [
            {"PartitionIndex": 0, "CommittedOffset": 5}]}])
    assert stable_offset(cluster) == (0, 5)
    with Producer(cluster) as producer:
        producer.send_offsets("other", {("t", 0): 1})
        cluster[3].stop()

        def takes_over_with_a_fast_clock():
            for node in cluster[2], cluster[1]:
                node.stop()
            spawn_with_clock(cluster[1], 40 * DAY)
            cluster.start(cluster[2])
            return cluster.controller() is cluster[1]
        until("broker 1 is the coordinator", takes_over_with_a_fast_clock)
        assert stable_offset(cluster) == (0, 5)
        producer.commit()


@pytest.mark.slow
def test_a_clock_that_is_minutes_ahead_deletes_nothing(new_cluster):
    cluster = start(new_cluster, 540, 0, 0)
    create_on(cluster[1], "t", [1, 2, 3], **{"retention.ms": 480_000})
    cluster.produce("t", [b"a"])
    wait_for_retention(cluster)
    assert all(node.on_disk("t") for node in cluster)


@pytest.mark.slow
def test_minutes_are_reported_and_seconds_are_not(new_cluster):
    cluster = start(new_cluster, -300, 0, 20)
    until("only broker 1 is named", lambda: [
        text.split(" is ")[0] for text in problem_texts(cluster[3], "clock")
    ] == ["the clock of broker 1"])
    cluster[3].cli("cluster", "status")
