"""A batch is not begun unless all its targets take writes, and a stop finishes
the open batches first. So no batch is left half stored."""
import contextlib
import itertools
import threading
import time

import confluent_kafka
import kafka
import pytest

import ask
import calls
import reader_check
import records
from cluster import until
from partitioning import reassign, write_plugin
from placing import create_on

TOPIC, PARTITIONS = "orders", 6
CONFIG = """topics = { orders = { partitions = 6, replication_factor = %d,
                                  partitioner = "placed" } }"""
BY_KEY = "return function(key, all) return tonumber(key) % #all end\n"
NOT_ENOUGH_REPLICAS = 19


class Load:
    """confluent-kafka. Sends ten records every few milliseconds."""

    def __init__(self, cluster, settings):
        self.ledger = reader_check.Ledger(
            TOPIC, lambda key, _: int(key) % PARTITIONS)
        self.delivered = self.failed = 0
        self.is_over = threading.Event()
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": cluster.bootstrap, "log_level": 0, **settings})

    def report(self, record, error):
        record.error = error and str(error)
        self.failed += bool(error)
        self.delivered += not error

    def run(self):
        for number in itertools.count():
            key, value = b"%d" % (number % 97), b"%d" % number
            record = self.ledger.add("p", key, value)
            self.producer.produce(
                TOPIC, value, key,
                on_delivery=lambda error, _, r=record: self.report(r, error))
            self.producer.poll(0)
            if number % 10 == 0 and self.is_over.wait(0.005):
                return

    def wait_delivered(self):
        count = len(self.ledger.sent)
        until("new records are delivered",
              lambda: self.delivered + self.failed > count + 200)


@contextlib.contextmanager
def loading(cluster, settings):
    load = Load(cluster, settings)
    thread = threading.Thread(target=load.run)
    thread.start()
    try:
        load.wait_delivered()
        yield load
    finally:
        load.is_over.set()
        thread.join()
    assert load.producer.flush(60) == 0


def start(new_cluster, copies):
    cluster = write_plugin(new_cluster(3, CONFIG % copies), BY_KEY).start()
    cluster.wait_in_sync(TOPIC, copies=copies)
    return cluster


def read(cluster):
    return [reader_check.Stored((TOPIC, index), offset,
                                b"%d" % (int(value) % 97), value)
            for index in range(PARTITIONS)
            for offset, value in cluster.read(TOPIC, index)]


@pytest.mark.parametrize("copies", (2, pytest.param(1, marks=pytest.mark.slow)))
def test_an_outage_beyond_the_delivery_timeout_doubles_nothing(new_cluster,
                                                               copies):
    cluster = start(new_cluster, copies)
    with loading(cluster, {"enable.idempotence": True,
                           "delivery.timeout.ms": 3000,
                           "request.timeout.ms": 1000}) as load:
        cluster[3].stop()
        count = len(load.ledger.sent)
        until("later records have timed out too", lambda: any(
            record.error for record in load.ledger.sent[count + 2000:]))
        cluster.start(cluster[3]).wait_in_sync(TOPIC)
        load.wait_delivered()
    load.ledger.assert_exact(read(cluster), may_fail=True)


def test_a_stop_doubles_nothing_without_idempotence(new_cluster):
    cluster = start(new_cluster, 3)
    with loading(cluster, {"linger.ms": 0}) as load:
        cluster[1].stop()
        load.wait_delivered()
    load.ledger.assert_exact(read(cluster))


def split(value, producer):
    return records.batch([value] * 2, key=[b"0", b"1"],
                         producer=(producer, 0, 0))


@pytest.mark.slow
def test_a_stop_waits_for_the_open_batch_of_another_broker(new_cluster):
    """A paused follower delays the receipt, for less than a stop waits. The
    batch that comes meanwhile is not begun."""
    cluster = start(new_cluster, 1)
    lane = cluster.controller()
    home, follower = cluster.others(lane)
    reassign(cluster, [lane.id], [home.id])
    reassign(cluster, [lane.id, follower.id])
    cluster.produce(TOPIC, [b"0"], key=b"0")
    journal = "__lanes." + TOPIC
    with lane.connect() as first, lane.connect() as second:
        follower.pause()
        ask.send(first, TOPIC, split(b"open", 7))
        until("the receipt is written", lambda: lane.on_disk(journal))
        home.process.terminate()
        time.sleep(0.3)  # a stop that does not wait would be over
        ask.send(second, TOPIC, split(b"late", 8))
        follower.resume()
        assert [ask.receive(one)["ErrorCode"] for one in (first, second)] == [
            0, NOT_ENOUGH_REPLICAS]
    assert home.ended() == 0
    cluster.start()
    assert [[value for _, value in cluster.read(TOPIC, index)]
            for index in (0, 1)] == [[b"0", b"open"], [b"open"]]


def start_with_a_full_home(new_cluster):
    """The metadata does not show it, so the first batch is always begun."""
    cluster = write_plugin(new_cluster(3, CONFIG % 1), BY_KEY)
    for node in cluster:
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=64 << 20)
    cluster.wait_brokers()
    lane = cluster.leader(TOPIC, 0)
    home = next(n for n in cluster.others(lane)
                if n is not cluster.controller())
    reassign(cluster, [lane.id], [home.id])
    cluster.produce(TOPIC, [b"open"], key=b"1")
    cluster.produce(TOPIC, [b"open"], index=1, key=b"1")
    filler = home.disk / "filler"
    filler.write_bytes(b"x" * (64 << 20))
    with home.connect() as connection:
        until("the disk is full", lambda: calls.produce(
            connection, TOPIC, records.batch([b"x"], key=b"1"),
            partition=1)["ErrorCode"])
    return cluster, lane, filler


def test_a_home_with_a_full_disk_gets_no_further_batches(new_cluster):
    cluster, lane, filler = start_with_a_full_home(new_cluster)
    with lane.connect() as waiting, lane.connect() as other:
        waiting.send("Produce", 9, **calls.to_produce(
            TOPIC, split(b"first", 7), timeout_ms=120_000))
        until("half of it is stored", lambda: cluster.read(TOPIC, 0))
        ids = itertools.count(8)

        def find_refused():
            producer = next(ids)
            topic, = other.call("Produce", 9, **calls.to_produce(
                TOPIC, split(b"%d" % producer, producer),
                timeout_ms=1))["Responses"]
            code = topic["PartitionResponses"][0]["ErrorCode"]
            return code == NOT_ENOUGH_REPLICAS and producer

        refused = until("a batch is refused", find_refused)
        assert b"%d" % refused not in dict(cluster.read(TOPIC, 0)).values()
        filler.unlink()
        topic, = waiting.receive("Produce", 9, 1)["Responses"]
        assert topic["PartitionResponses"][0]["ErrorCode"] == 0
    cluster.produce(TOPIC, [b"last"], key=b"1")


def test_a_begun_batch_does_not_hold_up_the_other_topics_of_its_producer(
        new_cluster):
    """The client puts both topics into one request, which has one answer."""
    cluster, lane, filler = start_with_a_full_home(new_cluster)
    create_on(lane, "other", [lane.id])
    producer = kafka.KafkaProducer(
        bootstrap_servers=lane.bootstrap, enable_idempotence=True,
        request_timeout_ms=3000, linger_ms=200)
    with contextlib.closing(producer):
        begun = [producer.send(TOPIC, b"begun", key, partition=0)
                 for key in (b"0", b"1")]
        try:
            for _ in range(3):
                producer.send("other", b"passes").get(60)
            assert not begun[1].is_done
            assert cluster.read(TOPIC, 0) == [(0, b"begun")]
        finally:
            filler.unlink()
        for record in begun:
            record.get(60)
    for index in 0, 1:
        assert [value for _, value in cluster.read(TOPIC, index)].count(
            b"begun") == 1
