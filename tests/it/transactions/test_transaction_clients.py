"""Each client commits, aborts, is fenced, times out and sends offsets.

The errors in the tables are those that applications get from Apache Kafka."""
import contextlib
import itertools
import random
import time
import uuid
from unittest.mock import ANY

import pytest

import calls
import clients
import records
import txn
from calls import led
from launcher import Broker
from proxy import Cut, Proxy
from transactor import Transactor
from waiting import until
from wire import Connection

MINUTE = 60000
WHOLE = 1 << 20  # a fetch size for the whole log

# An application has lost its transaction, and goes on with "commit" or "send".
# Each row has the result of that call, the result of the abort that follows,
# and whether the same producer can then commit a new transaction. ANY: the
# result depends on a race inside the client.
FENCED = {
    "java": {
        "commit": ("ProducerFencedException", "ProducerFencedException", False),
        "send": ("InvalidProducerEpochException", "ProducerFencedException",
                 False)},
    "confluent-kafka": {
        "commit": ("_FENCED fatal", "_FENCED fatal", False),
        "send": ("_FENCED fatal", "_FENCED fatal", False)},
    # Each transaction is a new process.
    "kcat": {"commit": ("failed", "failed", True)},
    "kafka-python-3": {
        "commit": ("ProducerFencedError", "KafkaError", False),
        "send": ("InvalidProducerEpochError", ANY, False)},
    "aiokafka": {
        "commit": ("ProducerFenced", "AssertionError", False),
        "send": ("ProducerFenced", "ProducerFenced", False)},
    "kafkajs": {
        "commit": ("INVALID_PRODUCER_EPOCH", "KafkaJSNonRetriableError", False),
        "send": ("INVALID_PRODUCER_EPOCH", "INVALID_PRODUCER_EPOCH", False)},
    "platformatic": {
        "commit": ("PRODUCER_FENCED", "PRODUCER_FENCED", False),
        "send": ("INVALID_PRODUCER_EPOCH", "PRODUCER_FENCED", False)},
    "franz-go": {
        "commit": ("PRODUCER_FENCED", "PRODUCER_FENCED", False),
        "send": ("INVALID_PRODUCER_EPOCH", "PRODUCER_FENCED", False)},
    "sarama": {
        "commit": ("code 90 fatal", "code 90 fatal", False),
        "send": ("code 47 abortable", "code 90 fatal", False)},
}
# Java and franz-go get another error from Kafka 4.4, which lacks the fix of
# KAFKA-20785.
TIMED_OUT = {
    **FENCED,
    "java": {
        "commit": FENCED["java"]["commit"] if clients.OURS else (
            "InvalidTxnStateException",
            "KafkaException from InvalidTxnStateException", False),
        "send": ("InvalidProducerEpochException", "ok", True)},
    "kafka-python-3": {
        "commit": ("ProducerFencedError", "KafkaError", False),
        "send": ("InvalidProducerEpochError", ANY, ANY)},
    "franz-go": {
        "commit": FENCED["franz-go"]["commit"] if clients.OURS else (
            "INVALID_TXN_STATE", "INVALID_TXN_STATE", False),
        "send": ("INVALID_PRODUCER_EPOCH", "ok", True)},
}


@pytest.fixture(scope="module")
def address(bootstrap, tmp_path_factory):
    """A broker whose groups start at once. Its topics `lanes-CLIENT` move all
    records to partition 0."""
    if not clients.OURS:
        yield bootstrap
        return
    folder = tmp_path_factory.mktemp("transactions")
    (folder / "plugins").mkdir()
    (folder / "plugins/first.lua").write_text("return function() return 0 end")
    (folder / "config.lua").write_text("topics = {}\n" + "".join(
        f'topics["lanes-{c.name}"] = '
        '{ partitions = 4, partitioner = "first" }\n'
        for c in clients.ALL))
    broker = Broker({"CONFIG": str(folder / "config.lua"), "LIFE": "1800",
                     "coordinator.initial_rebalance_delay": "0s"})
    yield broker.bootstrap
    told = broker.log()
    broker.run("rm", broker.handle)
    assert "Sanitizer" not in told, told


class Scene:
    """One client's driver, and a raw connection that watches the broker."""

    def __init__(self, driver, address, raw, proxies):
        self.driver, self.address, self.raw = driver, address, raw
        self.proxies = proxies  # an ExitStack that outlives the driver
        self.client, self.do, self.attempt = (
            driver.client, driver.do, driver.attempt)

    def name(self):
        return f"{self.client.name}-{uuid.uuid4().hex[:8]}"

    def topic(self, partitions=1):
        topic = self.name()
        calls.create(self.raw, topic, partitions)
        until(lambda: led(self.raw, topic, partitions))
        return topic

    def producer(self, transactional_id=None, timeout_ms=MINUTE, address=None):
        name = self.name()
        self.do("open", name, address or self.address,
                transactional_id or name, timeout_ms)
        return name

    def log(self, topic):
        """The values and markers of partition 0, committed or not."""
        found = []
        for batch in records.batches(
                calls.fetch(self.raw, topic)["Records"] or b""):
            found += ([txn.marker(batch)] if txn.marker(batch) else
                      [value.decode() for _, _, value in batch.records()])
        return found

    def send(self, producer, topic, value, partition=0):
        self.do("send", producer, topic, partition, value)
        if self.client is clients.KCAT:  # it reports no acknowledgement
            until(lambda: value in self.log(topic))

    def committed(self, topic, partition=0):
        """The committed values, once no transaction is open."""
        def stable():
            part = txn.fetch(self.raw, topic, partition=partition)
            return part["LastStableOffset"] == part["HighWatermark"]

        until(stable)
        return [v.decode() for v in txn.read(self.raw, topic, partition)]


def commits_and_aborts_two_partitions_together(scene):
    topic, producer = scene.topic(2), scene.producer()
    partitions = (0,) if scene.client is clients.KCAT else (0, 1)
    for value, end in ("a", "commit"), ("b", "abort"), ("c", "commit"):
        scene.do("begin", producer)
        for partition in partitions:
            scene.send(producer, topic, value, partition)
        assert value.encode() not in txn.read(scene.raw, topic)
        scene.do(end, producer)
    for partition in partitions:
        assert scene.committed(topic, partition) == ["a", "c"]


def commits_offsets_with_its_records(scene):
    if scene.client is clients.KCAT:
        return  # it cannot send offsets
    source, target, group = scene.topic(), scene.topic(), scene.name()
    calls.append(scene.raw, source, records.batch([b"a", b"b", b"c"]))
    producer = scene.producer()
    for value, end, offset in (
            ("a", "abort", -1), ("a", "commit", 1), ("b", "commit", 2)):
        scene.do("begin", producer)
        assert scene.do("take", producer, scene.address, group, source) == [
            value]
        scene.send(producer, target, value)
        scene.do(end, producer)
        until(lambda: txn.stable_offset(scene.raw, group, source)[0] == 0)
        assert txn.stable_offset(scene.raw, group, source) == (0, offset)
    assert scene.committed(target) == ["a", "b"]


def go_on(scene, producer, topic, first):
    """A row of the tables: what an application sees that notices nothing."""
    late = ("send", producer, topic, 0, "late")
    seen = (scene.attempt(*(late if first == "send" else (first, producer))),
            scene.attempt("abort", producer))
    return (*seen, all(scene.attempt(*step) == "ok" for step in (
        ("begin", producer), ("send", producer, topic, 0, "again"),
        ("commit", producer))))


def fenced(scene, first):
    topic, transactional_id = scene.topic(), scene.name()
    old = scene.producer(transactional_id)
    scene.do("begin", old)
    scene.send(old, topic, "old")
    new = scene.producer(transactional_id)
    scene.do("begin", new)
    scene.send(new, topic, "new")
    scene.do("commit", new)
    seen = go_on(scene, old, topic, first)
    assert scene.committed(topic) == ["new"] + ["again"] * seen[2]
    assert "late" not in scene.log(topic)
    return seen


def timed_out(scene, first, timeout_ms):
    """None if the record was not stored before the time-out."""
    topic, producer = scene.topic(), scene.producer(timeout_ms=timeout_ms)
    if (scene.attempt("begin", producer) != "ok" or
            scene.attempt("send", producer, topic, 0, "slow") != "ok"):
        return None
    deadline = time.monotonic() + timeout_ms / 1000
    if until(lambda: scene.log(topic) or (
            time.monotonic() > deadline and [None]))[0] != "slow":
        return None
    until(lambda: "abort" in scene.log(topic))
    seen = go_on(scene, producer, topic, first)
    assert scene.committed(topic) == ["again"] * seen[2]
    assert "late" not in scene.log(topic)
    return seen


def is_fenced(scene):
    for first, wanted in FENCED[scene.client.name].items():
        assert fenced(scene, first) == wanted, scene.driver.told()


def times_out(scene):
    """On a busy machine, the steps that should succeed can run into a short
    time-out too. They then get a longer one."""
    for first, wanted in TIMED_OUT[scene.client.name].items():
        for timeout_ms in 1000, 4000, 16000:
            if (seen := timed_out(scene, first, timeout_ms)) == wanted:
                break
        assert seen == wanted, scene.driver.told()


def loses_the_answer_to_a_commit(scene):
    """The commit happens, so the application must not hear of an abort."""
    lost = []

    def lose_once(answer):
        if not lost and answer["ErrorCode"] == 0:
            lost.append(answer)
            raise Cut

    proxy = scene.proxies.enter_context(
        Proxy(scene.address, answers={"EndTxn": lose_once}))
    topic, producer = scene.topic(), scene.producer(address=proxy.bootstrap)
    scene.do("begin", producer)
    scene.send(producer, topic, "once")
    if scene.client is clients.KAFKAJS:  # it never repeats EndTxn
        assert scene.attempt("commit", producer) == (
            "KafkaJSConnectionClosedError")
        assert scene.attempt("abort", producer) == "KafkaJSNonRetriableError"
    else:
        scene.do("commit", producer)
        scene.do("begin", producer)
        scene.send(producer, topic, "aborted")
        scene.do("abort", producer)
    assert lost
    assert scene.committed(topic) == ["once"]


def interleave(scene, topic, partitions):
    """Three producers commit and abort at random, between plain records. The
    values of partition 0 that a committed reader must get, in order."""
    dice, numbers = random.Random(7), map(str, itertools.count())
    pending = {txn.Producer(scene.address, scene.name(), new=new).init(): []
               for new in (False, True, False)}
    sent, aborted = [], set()

    def end(producer, commit):
        aborted.update(() if commit else pending[producer])
        producer.succeed(producer.end_txn, commit)
        pending[producer].clear()

    for _ in range(90):
        producer, roll = dice.choice(list(pending)), dice.random()
        if roll < 0.3 and pending[producer]:
            end(producer, roll < 0.15)
            continue
        values = list(itertools.islice(numbers, dice.randint(1, 3)))
        sent += values
        if roll < 0.9:
            pending[producer] += values
            producer.send(topic, *map(str.encode, values),
                          partition=dice.randrange(partitions))
        else:
            calls.append(scene.raw, topic,
                         records.batch([v.encode() for v in values]))
    for producer in pending:
        with producer:
            if pending[producer]:
                end(producer, False)
    calls.append(scene.raw, topic, records.batch([b"last"]))
    return [value for value in sent if value not in aborted] + ["last"]


def reads_only_committed_records(scene):
    if scene.client is clients.KAFKAJS and not clients.OURS:
        return  # with Kafka's order of the aborted list, it shows aborted ones
    topic = scene.topic()
    wanted = interleave(scene, topic, 1)
    for fetch_bytes in WHOLE, 1000, 300:
        assert scene.do("read", scene.address, topic, fetch_bytes,
                        "last") == wanted, fetch_bytes


def writes_and_reads_through_a_partitioner(scene):
    """Consumers see a producer for each lane, and a marker for each."""
    if not clients.OURS:
        return
    topic, producer = f"lanes-{scene.client.name}", scene.producer()
    lanes = (1,) if scene.client is clients.KCAT else (1, 0, 2, 3)
    for end in "abort", "commit":
        scene.do("begin", producer)
        for lane in lanes:
            scene.send(producer, topic, f"{end} {lane}", lane)
        scene.do(end, producer)
    wanted = [f"commit {lane}" for lane in lanes] + interleave(scene, topic, 4)
    for fetch_bytes in WHOLE, 1000, 300:
        assert scene.do("read", scene.address, topic, fetch_bytes,
                        "last") == wanted, fetch_bytes


@pytest.mark.clients(transactions=True)
def test_transactions_work_as_with_kafka(client, address):
    """All scenarios share one process, because a client's start costs more
    than they do."""
    with contextlib.ExitStack() as proxies, Transactor(client) as driver, \
            Connection(address) as raw:
        scene = Scene(driver, address, raw, proxies)
        commits_and_aborts_two_partitions_together(scene)
        commits_offsets_with_its_records(scene)
        is_fenced(scene)
        times_out(scene)
        loses_the_answer_to_a_commit(scene)
        reads_only_committed_records(scene)
        writes_and_reads_through_a_partitioner(scene)
