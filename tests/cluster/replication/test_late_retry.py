"""A retry that arrives behind more than five later batches of its producer.

Only the Java producer sends one: it writes to a new leader while a batch still
waits for the answer of the old leader."""
import queue
import threading

import pytest

import calls
import records
from cluster import until
from proxy import Cut, Proxy
from sifting import write_plugins
from writer_process import WriterProcess

CONFIG = """
topics = { plain = { partitions = 2 }, other = { partitions = 1 },
           moved = { partitions = 2, partitioner = "by-key" } }
"""
BY_KEY = "return function(key) return tonumber(key) end"
NOT_LEADER, OUT_OF_ORDER, DUPLICATE = 6, 45, 46
STAYS, MOVES = b"0", b"1"  # keys, for records that are sent to partition 0
LATER = 6  # batches


def start(new_cluster, count):
    cluster = new_cluster(count, CONFIG)
    write_plugins(cluster.plugins, **{"by-key": BY_KEY})
    cluster.start().wait_in_sync()
    return cluster


class TwoLeaders:
    """Shows one broker as two. The old one leads `topic` until it hangs with
    an answer; the new one leads everything else."""
    OLD, NEW = 101, 102

    def __init__(self, bootstrap, topic):
        self.topic = topic
        self.hangs, self.is_cut = threading.Event(), threading.Event()
        self.has_moved = False
        self.codes = []  # of the new leader's answers
        self.old = Proxy(bootstrap, answers={"Metadata": self.describe,
                                             "Produce": self.hang})
        self.new = Proxy(bootstrap, answers={"Metadata": self.describe,
                                             "Produce": self.note})

    def describe(self, answer):
        answer["Brokers"] = [
            {"NodeId": node, "Host": "127.0.0.1", "Port": proxy.port}
            for node, proxy in ((self.OLD, self.old), (self.NEW, self.new))]
        for topic in answer["Topics"]:
            is_old = topic["Name"] == self.topic and not self.hangs.is_set()
            for partition in topic["Partitions"]:
                partition["LeaderId"] = self.OLD if is_old else self.NEW
        self.has_moved = self.hangs.is_set()

    def hang(self, _):
        self.hangs.set()
        self.is_cut.wait()
        raise Cut

    def note(self, answer):
        part = answer["Responses"][0]["PartitionResponses"][0]
        if self.hangs.is_set() and not self.has_moved:
            part["ErrorCode"] = NOT_LEADER  # the client asks for the leaders
        self.codes.append(part["ErrorCode"])


def retry_late_with_java(cluster, bootstrap, topic, key):
    """Returns the answer to the retry of record 1, and its delivery report."""
    leaders, reports = TwoLeaders(bootstrap, topic), queue.Queue()

    def deliver(number, to):
        java.send(number, to, 0, key.decode())
        assert reports.get(timeout=60) == (number, None)

    with leaders.old, leaders.new:
        java = WriterProcess(cluster, "java", "j", lambda *r: reports.put(r),
                             600_000, leaders.new.bootstrap)
        try:
            deliver(0, "other")
            java.send(1, topic, 0, key.decode())
            assert leaders.hangs.wait(60)
            deliver(2, "other")
            for number in range(3, 3 + LATER):
                deliver(number, topic)
            leaders.codes.clear()
            leaders.is_cut.set()
            until("the retry is answered", lambda: leaders.codes)
            code = leaders.codes[0]
            return code, code != OUT_OF_ORDER and reports.get(timeout=60)
        finally:
            leaders.is_cut.set()
            java.kill()


@pytest.mark.parametrize("topic, key, home", [
    ("plain", STAYS, 0),
    pytest.param("moved", STAYS, 0, marks=pytest.mark.slow),
    pytest.param("moved", MOVES, 1, marks=pytest.mark.slow)])
def test_java_learns_that_its_batch_is_stored(new_cluster, topic, key, home):
    cluster = start(new_cluster, 1)
    assert retry_late_with_java(cluster, cluster.bootstrap, topic, key) == (
        DUPLICATE, (1, None))
    assert [value for _, value in cluster.read(topic, home)] == [
        b"j %d" % number for number in (1, *range(3, 3 + LATER))]


class Sender:
    """Sends batches of one record to partition 0, as the client `software`."""

    def __init__(self, cluster, topic, keys):
        self.cluster, self.topic, self.keys = cluster, topic, keys
        with cluster.running()[0].connect() as connection:
            self.id = calls.producer_id(connection)

    def send(self, sequence, software="apache-kafka-java", epoch=0):
        data = records.batch([b"%d" % sequence],
                             key=self.keys[sequence % len(self.keys)],
                             producer=(self.id, epoch, sequence))

        def ask(connection):
            connection.call("ApiVersions", 3, ClientSoftwareName=software,
                            ClientSoftwareVersion="1")
            code = calls.produce(connection, self.topic, data)["ErrorCode"]
            if software == "librdkafka":  # it hears of a gap at its retry
                assert code != OUT_OF_ORDER
                code = calls.produce(connection, self.topic, data)["ErrorCode"]
            is_final = code in (OUT_OF_ORDER, DUPLICATE)
            return {"ErrorCode": 0 if is_final else code, "code": code}
        return self.cluster.at_leader(self.topic, 0, ask)["code"]

    def fill(self, sequences, **how):
        assert {self.send(sequence, **how) for sequence in sequences} == {0}


def senders(cluster):
    return [Sender(cluster, "plain", [STAYS]), *(
        Sender(cluster, "moved", keys)
        for keys in ([STAYS], [MOVES], [STAYS, MOVES], [MOVES, STAYS, STAYS]))]


def test_only_stored_batches_are_duplicates_on_each_leader(new_cluster):
    """The producers begin with sequence 10, so 9 is not stored."""
    def check(last):
        for sender in everyone:
            assert [sender.send(n) for n in (9, 10, 14, last + 2)] == [
                OUT_OF_ORDER, DUPLICATE, DUPLICATE, OUT_OF_ORDER], sender.keys
            assert sender.send(10, "librdkafka") == OUT_OF_ORDER
            sender.fill([last + 1])

    cluster = start(new_cluster, 3)
    everyone = senders(cluster)
    for one in everyone:
        one.fill(range(10, 20))
    check(19)
    for last, topic in ((20, "plain"), (21, "moved")):
        leader = cluster.leader(topic)
        leader.stop()
        check(last)
        cluster.start(leader).wait_in_sync()
    for node in cluster:
        node.kill()
    cluster.start()
    check(22)
    assert sum(len(cluster.read(topic, index)) for index in (0, 1)
               for topic in ("plain", "moved")) == 14 * len(everyone)


def test_a_new_epoch_has_no_duplicates_of_the_old_one(new_cluster):
    for sender in senders(start(new_cluster, 1)):
        sender.fill(range(12))
        sender.fill([0], epoch=1)
        assert sender.send(3, epoch=1) == OUT_OF_ORDER
