"""Transactions through partitioners and serializers, on the wire."""
import uuid

import confluent_kafka
import pytest

import calls
import clients
import records
import txn
from backups import restored, run
from serving import serving
from sifting import stored_batches
from transactor import Transactor
from txn import protocols
from txn_lanes import HOMES, PLUGINS, SETTINGS, committed, mixed, placed
from waiting import until

pytestmark = pytest.mark.ours

LANE_ID_SHIFT = 42
POLICY_VIOLATION = 44


class Shop:
    """The broker, and the declared topics of all tests."""

    def __init__(self, served):
        self.served, self.topics = served, {}

    def declare(self, topic, settings=SETTINGS):
        self.topics[topic] = settings
        declared = ", ".join(
            f"{name} = {{ {text} }}" for name, text in self.topics.items())
        self.served.config(f"topics = {{ {declared} }}")
        self.served.run("apply", "--yes")
        return topic

    def committed(self, topic):
        with self.served.connect() as raw:
            return committed(lambda *_: raw, topic)

    def kill(self, *producers):
        self.served.broker.kill()
        self.served.broker.restart()
        for one in producers:
            one.close()


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("txn-lanes"), PLUGINS,
                 **{"limits.transaction_partitions": 6}) as served:
        yield Shop(served)


@pytest.fixture
def topic(shop):
    return shop.declare("t" + uuid.uuid4().hex[:8])


@pytest.fixture
def producer(shop):
    made = []

    def make(name=None, **options):
        made.append(txn.Producer(shop.served.broker.bootstrap,
                                 name or uuid.uuid4().hex, **options))
        return made[-1].init()

    yield make
    for one in made:
        one.close()


def repeat(p, topic, data):
    """The error of a batch that is sent once more."""
    return p.settled(lambda: p.produce_batch(topic, data)["ErrorCode"])


@protocols
def test_an_abort_hides_and_a_commit_shows_once(shop, topic, producer, new):
    p, shown = producer(new=new), []
    for n, commits in enumerate((False, True, True, False, False, True)):
        batches = [(0, mixed(n)), (0, [b"keep 0 whole", b"change 0 whole"]),
                   (0, [b"drop 0 all"]), (0, mixed(-n)),
                   (2, [b"keep 1 from-two"]), (1, [b"keep 1 whole"])]
        for lane, values in batches:
            p.send(topic, *values, partition=lane)
        assert shop.committed(topic) == placed(shown)
        if commits:
            shown += [value for _, values in batches for value in values]
        (p.commit() if commits else p.abort()).await_markers()
        assert shop.committed(topic) == placed(shown)


def test_a_home_gets_a_marker_for_each_lane(shop, topic, producer):
    p = producer().init()
    for _ in range(2):
        for lane in range(HOMES):
            p.send(topic, b"keep 1 a", partition=lane)
        p.commit().await_markers()
    with shop.served.connect() as raw:
        batches = stored_batches(raw, topic, 1)
    ids = [p.id | 1 << LANE_ID_SHIFT, p.id, p.id | 3 << LANE_ID_SHIFT]
    assert [(b.producer_id, txn.marker(b)) for b in batches] == 2 * [
        (one, kind) for kind in (None, "commit") for one in ids]
    assert all(b.attributes & records.TRANSACTIONAL for b in batches)
    assert {b.producer_epoch for b in batches} == {p.epoch} != {0}
    assert [b.sequence for b in batches if not txn.marker(b)] == [
        0, 0, 0, 0, 1, 0]


@pytest.mark.parametrize("settings, home", [
    ("partitions = 1", 0), (SETTINGS, 0), (SETTINGS, 1)],
    ids=["plain", "whole", "moved"])
def test_an_abandoned_batch_does_not_pass_for_its_successor(shop, producer,
                                                            settings, home):
    """After an abort, kafkajs and librdkafka use the sequence of a batch that
    they gave up for other records. That batch may still arrive, and first."""
    topic = shop.declare("t" + uuid.uuid4().hex[:8], settings)
    p = producer()
    late, real, restamped = (
        p.batch(topic, b"keep %d %s" % (home, tag), timestamp=timestamp)
        for tag, timestamp in ((b"late", 1), (b"real", 1), (b"late", 2)))
    p.succeed(p.add_partitions, (topic, 0))
    p.abort().succeed(p.add_partitions, (topic, 0))
    p.commit().await_markers()
    p.succeed(p.add_partitions, (topic, 0))
    assert repeat(p, topic, late) == 0
    for restarts in False, True:
        if restarts:
            shop.kill(p)
        assert repeat(p, topic, real) == txn.OUT_OF_ORDER_SEQUENCE_NUMBER
        assert repeat(p, topic, restamped) == 0

    # In a new epoch, a retry may be encoded differently.
    p.abort().init().succeed(p.add_partitions, (topic, 0))
    for gzipped in False, True:
        assert repeat(p, topic, p.batch(topic, b"keep %d retried" % home,
                                        gzipped=gzipped)) == 0
    p.commit().await_markers()
    with shop.served.connect() as raw:
        assert txn.read(raw, topic, home) == [b"keep %d retried" % home]


@pytest.mark.slow
@pytest.mark.parametrize("settings", ["partitions = 1", SETTINGS],
                         ids=["plain", "plugins"])
@pytest.mark.parametrize("count", [1, 2], ids=["duplicate", "overlap"])
def test_librdkafka_goes_on_after_a_late_batch(shop, settings, count):
    """OUT_OF_ORDER_SEQUENCE_NUMBER would end its producer."""
    topic = shop.declare("t" + uuid.uuid4().hex[:8], settings)
    bootstrap = shop.served.broker.bootstrap
    p = confluent_kafka.Producer({"bootstrap.servers": bootstrap,
                                  "transactional.id": topic})
    p.init_transactions(60)
    p.begin_transaction()
    p.produce(topic, b"keep 0 aborted", partition=0)
    assert p.flush(60) == 0
    p.abort_transaction(60)
    with txn.Producer(bootstrap, topic) as abandoned:
        described = abandoned.describe()
        abandoned.id = described["ProducerId"]
        abandoned.epoch = described["ProducerEpoch"]
        abandoned.sequences[topic, 0] = 1
        abandoned.send(topic, *count * [b"keep 0 late"])

    p.begin_transaction()
    p.produce(topic, b"keep 0 refused", partition=0)
    with pytest.raises(confluent_kafka.KafkaException) as raised:
        p.commit_transaction(60)
    assert raised.value.args[0].txn_requires_abort(), raised.value
    p.abort_transaction(60)
    p.begin_transaction()
    p.produce(topic, b"keep 0 real", partition=0)
    p.commit_transaction(60)
    with shop.served.connect() as raw:
        assert txn.read(raw, topic, until=1) == [b"keep 0 real"]


def test_a_retry_is_a_duplicate_only_in_its_transaction(shop, topic, producer):
    p = producer()
    data = p.batch(topic, *mixed("a"))
    p.send(topic, *mixed("a"))
    assert repeat(p, topic, data) == 0
    p.commit()
    assert repeat(p, topic, data) == txn.INVALID_TXN_STATE
    p.succeed(p.add_partitions, (topic, 0))
    assert repeat(p, topic, data) == txn.OUT_OF_ORDER_SEQUENCE_NUMBER
    p.send(topic, b"drop 0 all").commit().await_markers()
    assert shop.committed(topic) == placed(mixed("a"))


def test_earlier_parts_of_the_same_id_are_not_duplicates(shop, topic, producer):
    p = producer()
    data = p.batch(topic, *mixed("a"), attributes=0)
    assert p.produce_batch(topic, data, TransactionalId=None)["ErrorCode"] == 0
    p.sequences[topic, 0] += len(mixed("a"))
    p.send(topic, *mixed("b")).commit().await_markers()
    assert shop.committed(topic) == placed(mixed("a") + mixed("b"))


@protocols
def test_a_rejected_or_fenced_batch_writes_nothing(shop, topic, producer, new):
    p = producer(new=new).send(topic, *mixed("a"))
    assert p.produce(topic, b"keep 1 b", b"bad 1 b") == txn.INVALID_RECORD
    p.abort().send(topic, *mixed("c"))
    successor = producer(p.transactional_id, new=new)
    assert p.produce(topic, *mixed("d")) == txn.INVALID_PRODUCER_EPOCH
    successor.send(topic, *mixed("e")).commit().await_markers()
    assert shop.committed(topic) == placed(mixed("e"))


@protocols
def test_a_transaction_goes_on_after_a_kill(shop, topic, producer, new):
    p = producer(new=new)
    p.send(topic, *mixed("a")).send(topic, b"keep 0 a").abort().await_markers()
    shop.kill(p)
    sent = []
    for values in (mixed("b"), [b"keep 0 b"]):
        sent.append(p.batch(topic, *values))
        p.send(topic, *values)
    shop.kill(p)
    p.send(topic, *mixed("c"))
    assert [repeat(p, topic, data) for data in sent] == [0, 0]
    p.commit().await_markers()
    assert shop.committed(topic) == placed(
        [*mixed("b"), b"keep 0 b", *mixed("c")])


@pytest.mark.parametrize("commits", [False, True])
def test_plugins_change_in_a_transaction(shop, producer, commits):
    topic = shop.declare(f"changing{commits}", "partitions = 3")
    p = producer()
    steps = [
        (None, [b"keep 1 plain"]),
        (SETTINGS, mixed("attached")),
        (SETTINGS.replace('"obey"', '{ "obey", on_error = "dead_letter" }'),
         [b"bad 1 replaced", b"keep 2 replaced"]),
        ('partitions = 3, serializers = { "msgpack" }',
         [b'"coded"']),
        ("partitions = 3", [b"keep 1 detached"])]
    sent = []
    for settings, values in steps:
        if settings:
            shop.declare(topic, settings)
        assert not any(repeat(p, topic, data) for data in sent)
        sent.append(p.batch(topic, *values))
        p.send(topic, *values)
    (p.commit() if commits else p.abort()).await_markers()
    assert shop.committed(topic) == ([
        [b"keep 1 plain", b"keep 0 attached", b'"coded"', b"keep 1 detached"],
        [b"keep 1 attached", b"CHANGE 1 ATTACHED"],
        [b"keep 2 attached", b"keep 2 replaced"],
        [b"dead 1 attached", b"bad 1 replaced"]] if commits else placed([]))


@pytest.mark.parametrize("kills", [
    False, pytest.param(True, marks=pytest.mark.slow)])
def test_dead_letters_are_discarded_in_a_transaction(shop, topic, producer,
                                                     kills):
    p = producer()
    p.send(topic, *mixed("a"))
    with shop.served.connect() as raw:
        calls.delete(raw, topic + ".dlq")
    if kills:
        shop.kill(p)
    p.send(topic, *mixed("b")).commit().await_markers()
    *homes, letters = shop.committed(topic)
    assert homes == placed(mixed("a") + mixed("b"))[:HOMES]
    assert letters == [b"dead 1 b"]


def test_an_abort_overtakes_batches_at_the_plugin(shop, topic, producer):
    p = producer().send(topic, *mixed("a"))
    with shop.served.connect() as raw:
        frames, values = [], 1000 * mixed("b")
        for _ in range(4):
            frames.append(raw.frame(
                "Produce", 9, TransactionalId=p.transactional_id,
                **calls.to_produce(topic, p.batch(topic, *values))))
            p.sequences[topic, 0] += len(values)
        raw.socket.sendall(b"".join(frames))
        p.abort()
        errors = [raw.receive("Produce", 9, raw.correlation - n)["Responses"][
            0]["PartitionResponses"][0]["ErrorCode"] for n in (3, 2, 1, 0)]
    assert set(errors) <= {0, txn.INVALID_TXN_STATE}
    p.init().send(topic, *mixed("c")).commit().await_markers()
    assert shop.committed(topic) == placed(mixed("c"))


def test_a_home_counts_towards_the_limit_of_partitions(shop, topic, producer):
    other = shop.declare("six", "partitions = 6")
    p = producer()
    p.succeed(p.add_partitions, (topic, 0), *((other, n) for n in range(5)))
    part = p.produce_batch(topic, p.batch(topic, b"keep 0 a", b"keep 1 a"))
    assert part["ErrorCode"] == POLICY_VIOLATION
    assert part["ErrorMessage"] == (
        f"partition 1 of {topic} cannot take records of this transaction "
        "(limits.transaction_partitions is reached): abort the transaction")
    p.abort().init().send(topic, *mixed("b")).commit().await_markers()
    assert shop.committed(topic) == placed(mixed("b"))


@pytest.mark.parametrize("client", [
    clients.CONFLUENT, pytest.param(clients.JAVA, marks=pytest.mark.slow)],
    ids=lambda client: client.name)
def test_a_rejection_makes_a_client_abort(shop, topic, client):
    def send(tag):
        driver.do("begin", "p")
        for value in mixed(tag):
            driver.do("send", "p", topic, 0, value.decode())

    with Transactor(client) as driver:
        driver.do("open", "p", shop.served.broker.bootstrap, topic, 60000)
        send("a")
        assert "invalid" in driver.attempt(
            "send", "p", topic, 0, "bad 1 a").lower()
        assert driver.attempt("commit", "p") != "ok"
        driver.do("abort", "p")
        if client is clients.CONFLUENT:
            # It skips the rejected numbers, and only then takes a new epoch.
            driver.do("begin", "p")
            assert driver.attempt("send", "p", topic, 0, "keep 1 a") != "ok"
            driver.do("abort", "p")
        for tag, verb in (("b", "commit"), ("c", "abort"), ("d", "commit")):
            send(tag)
            driver.do(verb, "p")
    until(lambda: shop.committed(topic) == placed(mixed("b") + mixed("d")))


@pytest.mark.slow
@protocols
def test_a_restore_aborts_the_parts_of_an_open_transaction(
        shop, topic, producer, tmp_path, new):
    def send(tag):
        for lane in range(HOMES):
            p.send(topic, *mixed(f"{tag}{lane}"), partition=lane)
        return p

    p = producer(new=new, timeout_ms=600000)
    send("a").commit()
    send("b").abort()
    send("c")
    run("backup", tmp_path / "backup", "--data", shop.served.broker.dir())
    p.commit().close()
    with restored(tmp_path / "backup") as copy, copy.connect() as raw:
        p.bootstrap = copy.bootstrap
        p.init()
        send("d").commit().await_markers()
        *homes, letters = committed(lambda *_: raw, topic)
        assert [*homes, sorted(letters)] == placed([
            value for tag in "ad" for lane in range(HOMES)
            for value in mixed(f"{tag}{lane}")])
        run("log", "check", copy.data)
