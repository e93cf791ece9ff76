"""No final error follows a retriable one on a connection: confluent-kafka
would store records twice, or end with a fatal error."""
import contextlib
import subprocess

import confluent_kafka
import pytest

import calls
import records
from cluster import until
from proxy import Proxy
from sifting import OBEY, write_plugins

TOPIC = "t"
CONFIG = """
topics = { t = { partitions = 2, replication_factor = 1,
                 partitioner = "by-key", serializers = { "obey" } } }
"""
BY_KEY = "return function(key) return tonumber(key) end"
TIMED_OUT = 7


class Producer:
    """Sends batches of two records."""

    def __init__(self, bootstrap, **settings):
        self.failed = []
        self.inner = confluent_kafka.Producer({
            "bootstrap.servers": bootstrap, "enable.idempotence": True,
            "batch.num.messages": 2, "linger.ms": 1000, "log_level": 0,
            **settings})

    def send(self, values, keys=b"00", topic=TOPIC, partition=0):
        for value, key in zip(values.split(), keys.decode(), strict=True):
            self.inner.produce(
                topic, value, key, partition=partition,
                on_delivery=lambda error, _, value=value: (
                    error and self.failed.append(value)))

    def finish(self):
        """The values that were not delivered. A fatal error raises."""
        assert self.inner.flush(120) == 0
        self.inner.poll(0)
        return sorted(self.failed)


class Watcher(Proxy):
    """Counts Produce requests and lists the errors of their answers. Each
    hook in `hooks` gets one answer before the client does."""

    def __init__(self, bootstrap):
        super().__init__(bootstrap, answers={"Produce": self.note_answer})
        self.sent = 0
        self.codes = []
        self.hooks = []

    def redirect(self, answer):
        """Names only this broker, and as the leader of all partitions. Or the
        client would keep asking, which takes up its five requests in flight."""
        own, = (one for one in answer["Brokers"]
                if one["Port"] == self.broker[1])
        answer["Brokers"] = [own]
        for topic in answer["Topics"]:
            for partition in topic["Partitions"]:
                partition["LeaderId"] = own["NodeId"]
        super().redirect(answer)

    def pass_request(self, frame, broker, asked):
        super().pass_request(frame, broker, asked)
        self.sent += frame.startswith(b"\0\0")

    def note_answer(self, answer):
        for topic in answer["Responses"]:
            for part in topic["PartitionResponses"]:
                self.codes.append(part["ErrorCode"])
                if self.hooks:
                    self.hooks.pop(0)(part)

    def wait_sent(self, count):
        until(f"{count} batches were sent", lambda: self.sent >= count)


def read(cluster, index, topic=TOPIC):
    return b" ".join(value for _, value in cluster.read(topic, index))


@pytest.fixture
def cluster(new_cluster):
    """Partitions 0 and 1 have different leaders."""
    one = new_cluster(3, CONFIG)
    write_plugins(one.plugins, obey=OBEY, **{"by-key": BY_KEY})
    one.start()
    assert one.leader(TOPIC, 0) is not one.leader(TOPIC, 1)
    return one


@contextlib.contextmanager
def producing(cluster, timeout_ms):
    """A proxy before the lane, and a producer that has stored a and b."""
    with Watcher(cluster.leader(TOPIC, 0).bootstrap) as proxy:
        producer = Producer(proxy.bootstrap,
                            **{"request.timeout.ms": timeout_ms})
        producer.send(b"a b", b"01")
        assert producer.finish() == []
        proxy.sent = 0
        proxy.codes.clear()
        yield proxy, producer


def test_a_rejection_behind_a_split_batch_doubles_nothing(cluster):
    home = cluster.leader(TOPIC, 1)
    with producing(cluster, 500) as (proxy, producer):
        home.pause()
        proxy.hooks = [lambda _: proxy.wait_sent(3)]
        producer.send(b"c d", b"01")
        producer.send(b"bad e")
        producer.send(b"f g", b"01")
        until("the split batch is repeated", lambda: len(proxy.codes) > 3)
        home.resume()
        assert producer.finish() == [b"bad", b"e"]
    assert (read(cluster, 0), read(cluster, 1)) == (b"a c f", b"b d g")


def test_a_batch_behind_a_timed_out_one_doubles_nothing(cluster):
    """The second batch is sent while the time-out is on its way. After a
    sequence error for it, librdkafka 2.16 sends the first batch again in a new
    epoch, and librdkafka 2.0 ends with a fatal error."""
    home = cluster.leader(TOPIC, 1)
    with producing(cluster, 500) as (proxy, producer):
        home.pause()
        proxy.hooks = [lambda _: (producer.send(b"e f", b"01"),
                                  proxy.wait_sent(2))]
        producer.send(b"c d", b"01")
        until("both batches are answered", lambda: len(proxy.codes) > 1)
        home.resume()
        assert producer.finish() == []
    assert (read(cluster, 0), read(cluster, 1)) == (b"a c e", b"b d f")


def test_a_rejected_retry_does_not_end_kcat(cluster):
    """The librdkafka of kcat counts timed-out batches as acknowledged. A
    sequence error for one of them would be fatal."""
    def time_out(part):
        proxy.wait_sent(3)
        part["ErrorCode"] = TIMED_OUT

    with Watcher(cluster.leader(TOPIC, 0).bootstrap) as proxy:
        proxy.hooks = [*[time_out] * 3, lambda _: proxy.wait_sent(6)]
        done = subprocess.run(
            ["kcat", "-P", "-b", proxy.bootstrap, "-t", TOPIC, "-p0", "-K:",
             "-Xenable.idempotence=true", "-Xbatch.num.messages=1"],
            input="0:bad\n1:a\n1:b\n", text=True, capture_output=True,
            timeout=120, check=False)
    assert read(cluster, 1) == b"a b", done.stderr


def set_min_insync(node, topic, count):
    answer = node.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": 2, "ResourceName": topic, "Configs": [{
            "Name": "min.insync.replicas", "ConfigOperation": 0,
            "Value": str(count)}]}])
    return answer["Responses"][0]["ErrorCode"] == 0


def test_a_waiting_lane_doubles_nothing_in_a_topic_without_plugins(cluster):
    """While a split batch waits for its home, the client hears no later answer
    and sends on. One plain batch is stored with an unknown outcome, the next is
    refused, and the third finds a gap. A new epoch would double the first."""
    lane, home = cluster.leader(TOPIC, 0), cluster.leader(TOPIC, 1)
    cluster.create("plain", 3, 3, **{"min.insync.replicas": 3})
    cluster.wait_in_sync("plain")
    index, = (i for i in range(3) if cluster.leader("plain", i) is lane)
    with producing(cluster, 60_000) as (proxy, producer):
        def send_plain(values):
            count = proxy.sent + 1
            producer.send(values, topic="plain", partition=index)
            proxy.wait_sent(count)

        send_plain(b"1 2")
        assert producer.finish() == []
        home.pause()
        producer.send(b"c d", b"01")
        proxy.wait_sent(2)
        send_plain(b"3 4")
        until("the paused broker is out of sync", lambda: len(
            cluster.partition("plain", index, lane)["IsrNodes"]) < 3)
        send_plain(b"5 6")
        until("two copies are enough", lambda: set_min_insync(lane, "plain", 2))
        cluster.produce("plain", [b"-"], index)
        send_plain(b"7 8")
        home.resume()
        assert producer.finish() == []
    assert read(cluster, index, "plain").replace(b" -", b"") == (
        b"1 2 3 4 5 6 7 8"), proxy.codes
    assert (read(cluster, 0), read(cluster, 1)) == (b"a c", b"b d")


def test_a_success_behind_a_timed_out_batch_does_not_end_the_producer(cluster):
    """librdkafka would take the second batch's success as proof of the first.
    The third is then the oldest batch, for which a sequence error is fatal."""
    home = cluster.leader(TOPIC, 1)
    with producing(cluster, 500) as (proxy, producer):
        home.pause()
        proxy.hooks = [lambda _: (proxy.wait_sent(2), producer.send(b"g h"),
                                  proxy.wait_sent(3))]
        producer.send(b"c d", b"01")
        producer.send(b"e f")
        until("all batches are answered", lambda: len(proxy.codes) > 2)
        home.resume()
        assert producer.finish() == []
    assert (read(cluster, 0), read(cluster, 1)) == (b"a c e f g h", b"b d")


@pytest.mark.slow
def test_a_client_hangs_up_while_its_errors_wait_for_their_turn(cluster):
    """The broker ends those requests, and stops in order."""
    lane = cluster.leader(TOPIC, 0)
    cluster.leader(TOPIC, 1).stop()
    with lane.connect() as connection:
        producer_id = calls.producer_id(connection)
        for index, value in enumerate([b"a", b"bad", b"b"]):
            data = records.batch([value] * 2, key=[b"0", b"1"],
                                 producer=(producer_id, 0, 2 * index))
            connection.send("Produce", 9, **calls.to_produce(
                TOPIC, data, timeout_ms=3000))
        until("the bad batch is rejected", lambda: "it is bad" in lane.told())
    lane.stop()
    assert lane.process.returncode == 0
