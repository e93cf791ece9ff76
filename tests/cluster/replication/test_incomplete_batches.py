"""librdkafka takes the success of a batch as proof of all earlier ones. So a
batch must not succeed while an earlier one lacks a part."""
import time

import confluent_kafka
import pytest

import ask
import calls
import placing
import records
from cluster import until
from partitioning import reassign, write_plugin

TOPIC = "orders"
CONFIG = 'topics = { orders = { partitions = 3, partitioner = "placed" } }'
BY_KEY = "return function(key) return tonumber(key) end\n"
TO_ONE = "return function() return 1 end\n"
UNKNOWN_TOPIC, NOT_LEADER, TIMED_OUT = 3, 6, 7


class Sender:
    """confluent-kafka. Sends each record to lane 0 in a batch of its own."""

    def __init__(self, cluster):
        self.reports = {}
        self.errors = []
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": cluster.bootstrap, "enable.idempotence": True,
            "batch.num.messages": 1, "request.timeout.ms": 1000,
            "error_cb": self.errors.append, "log_level": 0})

    def send(self, value, home):
        self.producer.produce(
            TOPIC, value, key=str(home), partition=0,
            on_delivery=lambda error, _: self.reports.update({value: error}))

    def poll(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.producer.poll(0.05)

    def finish(self):
        assert self.producer.flush(60) == 0
        assert not [error for error in self.errors if error.fatal()]
        assert set(self.reports.values()) == {None}


def stored(cluster, index):
    return [value for _, value in cluster.read(TOPIC, index)]


@pytest.mark.parametrize("new_leader", (False, True))
def test_no_batch_succeeds_behind_one_whose_home_is_down(new_cluster,
                                                         new_leader):
    cluster = write_plugin(new_cluster(3, CONFIG), BY_KEY).start()
    lane = cluster.controller()
    home, spare = cluster.others(lane)
    reassign(cluster, [lane.id], [home.id], [lane.id])
    sender = Sender(cluster)
    sender.send(b"first", 1)
    sender.finish()
    home.pause()  # the metadata does not show it yet, so both batches begin
    sender.send(b"A", 1)
    sender.send(b"B", 0)
    until("B is stored", lambda: stored(cluster, 0) == [b"B"])
    home.kill()
    if new_leader:
        reassign(cluster, [spare.id])
    sender.poll(3)  # requests time out, and are repeated
    assert list(sender.reports) == [b"first"]
    cluster.start(home)
    sender.send(b"C", 1)
    sender.finish()
    assert stored(cluster, 0) == [b"B"]
    assert stored(cluster, 1) == [b"first", b"A", b"C"]


def test_a_new_leader_asks_the_homes_for_acknowledged_batches(new_cluster):
    """No client repeats them, and the next batch must not wait for ever."""
    cluster = write_plugin(new_cluster(3, CONFIG), BY_KEY).start()
    reassign(cluster, [1], [2], [3])
    sender = Sender(cluster)
    for leader in (2, 3, 1):
        for home in (1, 2):
            sender.send(b"%d-%d" % (leader, home), home)
        sender.finish()
        reassign(cluster, [leader])
    sender.send(b"last", 0)
    sender.finish()
    assert [stored(cluster, home) for home in range(3)] == [
        [b"last"], [b"2-1", b"3-1", b"1-1"], [b"2-2", b"3-2", b"1-2"]]


def test_no_success_directly_follows_a_retriable_error(new_cluster):
    """The connection cannot know whether the lane has seen the first batch."""
    cluster = write_plugin(new_cluster(3, CONFIG), TO_ONE).start()
    lane = cluster.controller()
    home = cluster.others(lane)[0]
    reassign(cluster, [lane.id], [home.id])
    with lane.connect() as connection:
        producer = calls.producer_id(connection)

        def batch(sequence):
            return records.batch([b"%d" % sequence],
                                 producer=(producer, 0, sequence))

        def send(sequence, timeout_ms=20000):
            answer = connection.call("Produce", 9, **calls.to_produce(
                TOPIC, batch(sequence), timeout_ms=timeout_ms))
            return answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"]

        until("the lane has begun", lambda: send(0) == 0)
        home.pause()
        assert send(1, timeout_ms=1) == TIMED_OUT
        home.kill()
        cluster.start(home)
        cluster.at_leader(TOPIC, 0,
                          lambda other: calls.produce(other, TOPIC, batch(1)))
        assert [send(2), send(2)] == [TIMED_OUT, 0]
    assert stored(cluster, 1) == [b"0", b"1", b"2"]


def test_a_second_batch_does_not_overtake_a_refused_first_one(new_cluster):
    """On a plain topic. The refusal waits behind another answer, so the client
    goes on sending, and the partition does not know the producer yet."""
    cluster = write_plugin(new_cluster(3, CONFIG), TO_ONE).start()
    lane = cluster.controller()
    home = cluster.others(lane)[0]
    reassign(cluster, [lane.id], [home.id])
    placing.create_on(lane, "marks", [lane.id])
    with lane.connect() as connection:
        producer = calls.producer_id(connection)
        first, second = (records.batch([b"%d" % n], producer=(producer, 0, n))
                         for n in range(2))

        def send_and_wait(data):
            marks = len(cluster.read("marks"))
            sent.append(ask.send(connection, "late", data))
            sent.append(ask.send(connection, "marks", records.batch([b"m"])))
            until("the broker has read it",
                  lambda: len(cluster.read("marks")) > marks)

        home.pause()
        sent = [ask.send(connection, TOPIC, records.batch([b"x"]),
                         timeout_ms=120000)]
        send_and_wait(first)
        placing.create_on(lane, "late", [lane.id])
        cluster.produce("late", [b"open"])
        send_and_wait(second)
        home.resume()
        assert [ask.receive(connection, one)["ErrorCode"] for one in sent] == [
            0, UNKNOWN_TOPIC, 0, NOT_LEADER, 0]
        calls.append(connection, "late", first, second)
    assert [value for _, value in cluster.read("late")] == [b"open", b"0", b"1"]
