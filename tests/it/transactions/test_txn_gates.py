"""Which transactional batches a partition takes, and the markers it writes."""
import pathlib

import pytest

import calls
import records
import txn
from waiting import until
from wire import Connection

producer = txn.producer
versions = pytest.mark.parametrize("version", [3, 10, 11, 12])


def stored(raw, topic, partition=0):
    """The marker's kind, or the first value, of each batch."""
    part = calls.fetch(raw, topic, partition=partition)
    return [txn.marker(b) or next(b.records())[2]
            for b in records.batches(part["Records"] or b"")]


@versions
def test_a_batch_needs_the_id_that_owns_its_producer(raw, topic, create,
                                                     producer, version):
    create(topic, 2)
    p, other = producer(new=version >= 12), producer("other")
    for name, error in [
            (None, txn.TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
            ("", txn.INVALID_REQUEST),
            (topic, txn.INVALID_PRODUCER_ID_MAPPING),
            (other.transactional_id, txn.INVALID_PRODUCER_ID_MAPPING)]:
        assert p.produce_batch(topic, p.batch(topic, b"x"), 0, version,
                               TransactionalId=name)["ErrorCode"] == error
    assert stored(raw, topic) == []


@pytest.mark.ours
def test_an_open_gate_is_only_for_its_transactional_id(raw, topic, create,
                                                       producer):
    create(topic)
    p, other = producer().send(topic, b"a"), producer("other")
    assert other.produce_batch(topic, p.batch(topic, b"x"))[
        "ErrorCode"] == txn.INVALID_PRODUCER_ID_MAPPING
    assert stored(raw, topic) == [b"a"]


@versions
def test_batches_outside_the_open_transaction(raw, topic, create, producer,
                                              version):
    create(topic, 2)
    p = producer(new=version >= 12).send(topic, b"a")
    outside = (txn.TRANSACTION_ABORTABLE if version >= 11
               else txn.INVALID_TXN_STATE)

    def error(epoch, sequence, partition=0, **options):
        return p.settled(p.produce, topic, b"x", partition=partition,
                         version=version, producer=(p.id, epoch, sequence),
                         **options)

    first = p.epoch
    assert error(first, 1, attributes=0) == txn.INVALID_TXN_STATE
    assert error(first + 1, 0) == txn.INVALID_PRODUCER_EPOCH
    if p.new:
        assert error(first, 5, 1) == txn.OUT_OF_ORDER_SEQUENCE_NUMBER
    else:
        assert error(first, 0, 1) == outside
    p.commit().await_markers()
    assert error(first, 1) == (txn.INVALID_PRODUCER_EPOCH if p.new else outside)
    p.init().send(topic, b"b")
    assert error(first, 1) == txn.INVALID_PRODUCER_EPOCH
    assert error(first, 0, 1) == txn.INVALID_PRODUCER_EPOCH
    assert error(first, 1, attributes=0) == txn.INVALID_PRODUCER_EPOCH
    p.abort().await_markers()
    assert stored(raw, topic) == [b"a", "commit", b"b", "abort"]


def test_a_joined_partition_without_records_gets_a_marker(raw, topic, create,
                                                          producer):
    create(topic)
    p = producer()
    p.succeed(p.add_partitions, (topic, 0)).commit().await_markers()
    assert stored(raw, topic) == ["commit"]


@pytest.mark.ours
def test_held_batches_keep_their_order(raw, topic, create, producer):
    """Each transaction's batches wait for its Join, with any acks."""
    create(topic)
    p, wanted = producer(new=True), []
    for acks in -1, 1, 0:
        values = [b"%d %d" % (acks, i) for i in range(5)]
        connection = p.leader(topic)
        sent = [connection.send(
            "Produce", 12, TransactionalId=p.transactional_id,
            **calls.to_produce(topic, p.batch(
                topic, value, producer=(p.id, p.epoch, i)), acks=acks))
            for i, value in enumerate(values)]
        for number in sent if acks else []:
            answer = connection.receive("Produce", 12, number)
            assert answer["Responses"][0]["PartitionResponses"][0][
                "ErrorCode"] == 0
        wanted += values
        until(lambda all_=wanted: stored(raw, topic) == all_)
        p.commit().await_markers()
        wanted.append("commit")
    assert stored(raw, topic) == wanted


@pytest.mark.ours
def test_batches_that_no_client_may_write(raw, topic, create, producer):
    create(topic)
    p = producer().send(topic, b"a")
    for options in [{"attributes": records.TRANSACTIONAL | txn.CONTROL},
                    {"producer": (1 << 42 | p.id, p.epoch, 0)},
                    {"producer": (-1, -1, -1)}]:
        assert p.produce(topic, b"x", **options) == txn.INVALID_RECORD
    assert stored(raw, topic) == [b"a"]


@pytest.mark.ours
def test_a_start_aborts_only_transactions_that_nobody_knows(start_broker):
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t")
    with txn.Producer(broker.bootstrap, "id").init() as p:
        p.send("t", b"a").close()
        broker.kill()
        segment, = pathlib.Path(broker.dir(), "log", "t-0").glob("*.log")
        with segment.open("ab") as file:
            file.write(records.batch([b"orphan"], base=1, producer=(777, 3, 0),
                                     attributes=records.TRANSACTIONAL))
        broker.restart()
        p.send("t", b"b").commit().await_markers()
    with Connection(broker.bootstrap) as raw:
        assert stored(raw, "t") == [b"a", b"orphan", "abort", b"b", "commit"]
        assert txn.read(raw, "t") == [b"a", b"b"]
    assert ("t-0: aborting the open transaction of producer 777 from offset 1"
            in broker.log())
