"""The requests of transactions on the wire: versions, errors, late requests.

Tests without the mark `ours` also pass against Apache Kafka."""
import time

import pytest

import calls
import clients
import records
import txn
from txn import (CONCURRENT_TRANSACTIONS, INVALID_PRODUCER_EPOCH,
                 INVALID_PRODUCER_ID_MAPPING, INVALID_REQUEST,
                 INVALID_TRANSACTION_TIMEOUT, INVALID_TXN_STATE,
                 OPERATION_NOT_ATTEMPTED, OUT_OF_ORDER_SEQUENCE_NUMBER,
                 PRODUCER_FENCED, TRANSACTION_ABORTABLE,
                 TRANSACTIONAL_ID_NOT_FOUND, UNKNOWN_TOPIC_OR_PARTITION,
                 producer, protocols)  # noqa: F401
from waiting import until

# ruff: noqa: F811
INVALID_REGULAR_EXPRESSION = 128


@pytest.fixture
def topic(topic, create):
    return create(topic, 2)


def markers(raw, topic, partition=0):
    part = calls.fetch(raw, topic, partition=partition)
    return [(txn.marker(b), b.producer_id, b.producer_epoch)
            for b in records.batches(part["Records"]) if txn.marker(b)]


def fenced(version, since):
    """Older versions do not know PRODUCER_FENCED."""
    return PRODUCER_FENCED if version >= since else INVALID_PRODUCER_EPOCH


# Commits and aborts


@protocols
def test_a_commit_shows_its_records_and_an_abort_hides_them(
        new, raw, topic, producer):
    p = producer(new=new)
    p.send(topic, b"a").send(topic, b"b", partition=1)
    assert txn.read(raw, topic) == []
    assert txn.last_stable_offset(raw, topic) == 0
    p.commit().send(topic, b"x").abort().send(topic, b"c").commit()
    p.await_markers()
    assert txn.read(raw, topic) == [b"a", b"c"]
    assert txn.read(raw, topic, 1) == [b"b"]
    assert txn.last_stable_offset(raw, topic) == 6
    assert markers(raw, topic) == [
        ("commit", p.id, new * 1), ("abort", p.id, new * 2),
        ("commit", p.id, new * 3)]


def test_the_new_protocol_is_announced(raw):
    answer = raw.call("ApiVersions", 4, ClientSoftwareName="raw",
                      ClientSoftwareVersion="1")
    assert {"Name": "transaction.version", "MinVersion": 0,
            "MaxVersion": 2} in answer["SupportedFeatures"]
    assert {"Name": "transaction.version", "MinVersionLevel": 2,
            "MaxVersionLevel": 2} in answer["FinalizedFeatures"]
    assert answer["FinalizedFeaturesEpoch"] >= 0


def test_version_3_of_api_versions_lists_no_range_from_0(raw):
    """Java before 3.9 throws at such a range."""
    answer = raw.call("ApiVersions", 3, ClientSoftwareName="raw",
                      ClientSoftwareVersion="1")
    assert all(f["MinVersion"] > 0 for f in answer["SupportedFeatures"])
    assert "transaction.version" in repr(answer["FinalizedFeatures"])


def test_every_version_finds_the_coordinator(raw, producer):
    key = producer().transactional_id
    nodes = {(b["NodeId"], b["Host"], b["Port"])
             for b in raw.call("Metadata", 9, Topics=[])["Brokers"]}
    for version in range(1, 7):
        answer = raw.call("FindCoordinator", version, KeyType=1, Key=key,
                          CoordinatorKeys=[key])
        found = answer if version < 4 else answer["Coordinators"][0]
        assert (found["NodeId"], found["Host"], found["Port"]) in nodes


# InitProducerId


def test_each_init_keeps_the_id_and_raises_the_epoch(producer):
    p = producer()
    first = p.id
    assert p.epoch == 0 and first not in (-1, producer("other").id)
    for version in range(6):
        assert p.init_producer_id(version) == 0
        assert (p.id, p.epoch) == (first, version + 1)


def test_the_time_out_has_bounds(producer):
    p = producer()
    for timeout_ms in -1, 0, 900001:
        assert p.init_producer_id(TransactionTimeoutMs=timeout_ms) == (
            INVALID_TRANSACTION_TIMEOUT)
    assert p.init_producer_id(TransactionTimeoutMs=900000) == 0
    assert p.describe()["TransactionTimeoutMs"] == 900000


def test_an_init_that_names_its_epoch_may_be_repeated(producer):
    p = producer()
    assert p.init_producer_id(ProducerId=p.id) == INVALID_REQUEST
    assert p.init_producer_id(ProducerEpoch=0) == INVALID_REQUEST
    for _ in range(2):
        assert p.init_producer_id(ProducerId=p.id, ProducerEpoch=0) == 0
        assert p.epoch == 1
    p.init()
    for version in 3, 4, 5:
        for id_, epoch in (p.id, 1), (p.id, 3), (p.id + 1, 2):
            assert p.init_producer_id(
                version, ProducerId=id_, ProducerEpoch=epoch) == (
                    fenced(version, 4))


def test_an_unknown_id_may_name_any_producer(producer):
    """The coordinator has forgotten an idle producer, which comes back."""
    p = producer(init=False)
    assert p.settled(p.init_producer_id, ProducerId=1 << 40,
                     ProducerEpoch=9) == 0
    assert p.id != 1 << 40 and p.epoch == 0


@protocols
def test_an_init_aborts_the_open_transaction_and_fences_its_producer(
        new, raw, topic, producer):
    old = producer(new=new).send(topic, b"x")
    successor = producer(new=new)
    assert successor.id == old.id and successor.epoch > old.epoch
    for partition in 0, 1:
        assert old.produce(topic, b"y", partition=partition) == (
            INVALID_PRODUCER_EPOCH)
    assert old.settled(old.end_txn, True) == PRODUCER_FENCED
    successor.send(topic, b"a").commit().await_markers()
    assert txn.read(raw, topic) == [b"a"]


@protocols
def test_a_producer_aborts_its_own_transaction_with_an_init(
        new, raw, topic, producer):
    p = producer(new=new).send(topic, b"x")
    p.succeed(p.init_producer_id, ProducerId=p.id, ProducerEpoch=p.epoch)
    p.send(topic, b"a").commit().await_markers()
    assert txn.read(raw, topic) == [b"a"]


# The adds


def test_adds_and_ends_check_the_id_and_the_epoch(topic, producer):
    p = producer().init()
    requests = [
        (range(4), lambda **f: p.add_partitions((topic, 0), **f)[0]),
        (range(5), lambda **f: p.add_offsets(topic, **f)),
        (range(6), lambda **f: p.end_txn(True, **f))]
    for versions, request in requests:
        for v in versions:
            assert request(version=v, TransactionalId="") == INVALID_REQUEST
            assert request(version=v, TransactionalId=topic + "-unknown") == (
                INVALID_PRODUCER_ID_MAPPING)
            assert request(version=v, ProducerId=p.id + 1) == (
                INVALID_PRODUCER_ID_MAPPING)
            for epoch in (0, 2) if v < 5 else (2,):
                assert request(version=v, ProducerEpoch=epoch) == fenced(v, 2)
    assert p.describe()["TransactionState"] == "Empty"


def test_one_unknown_partition_fails_the_whole_add(topic, producer):
    p = producer()
    for version in range(4):
        assert p.add_partitions(
            (topic, 0), (topic, 2), (topic, -1), (topic + "-unknown", 0),
            version=version) == [OPERATION_NOT_ATTEMPTED] + [
                UNKNOWN_TOPIC_OR_PARTITION] * 3
    assert p.describe()["TransactionState"] == "Empty"


def test_a_partition_may_be_added_again(topic, producer):
    p = producer()
    for version in range(4):
        assert p.add_partitions((topic, 1), (topic, 1), (topic, 0),
                                version=version) == [0, 0, 0]
    assert [(t["Topic"], sorted(t["Partitions"]))
            for t in p.describe()["Topics"]] == [(topic, [0, 1])]


def test_a_partition_without_records_gets_a_marker(raw, topic, producer):
    p = producer()
    p.succeed(p.add_partitions, (topic, 0)).commit().await_markers()
    assert markers(raw, topic) == [("commit", p.id, 0)]


# Produce


def test_an_old_produce_needs_its_partition_added(raw, topic, producer):
    p = producer()
    for opened in False, True:
        if opened:
            p.send(topic, b"a", partition=1)
        for version in 3, 10, 11:
            assert p.produce(topic, b"x", version=version) == (
                INVALID_TXN_STATE if version < 11 else TRANSACTION_ABORTABLE)
    assert calls.look_up(raw, topic, -1)[0] == 0


@protocols
def test_a_produce_needs_the_transactional_id_of_its_producer(
        new, raw, topic, producer):
    p, other = producer(new=new), producer("other", new=new)
    data = p.batch(topic, b"x")
    for name, error in ((None, txn.TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
                        (other.transactional_id, INVALID_PRODUCER_ID_MAPPING),
                        (topic + "-unknown", INVALID_PRODUCER_ID_MAPPING)):
        assert p.produce_batch(topic, data, TransactionalId=name)[
            "ErrorCode"] == error, name
    assert calls.look_up(raw, topic, -1)[0] == 0


@protocols
def test_a_plain_batch_is_refused_inside_a_transaction(new, topic, producer):
    p = producer(new=new).send(topic, b"a")
    assert p.produce(topic, b"x", attributes=0) == INVALID_TXN_STATE


@protocols
def test_a_retry_inside_its_transaction_is_a_duplicate(
        new, raw, topic, producer):
    p = producer(new=new).send(topic, b"a")
    data = p.batch(topic, b"b")
    for _ in range(2):
        part = p.produce_batch(topic, data)
        assert (part["ErrorCode"], part["BaseOffset"]) == (0, 1)
    p.commit().await_markers()
    assert txn.read(raw, topic) == [b"a", b"b"]


# EndTxn

# Kafka 4.4 lacks the fix of KAFKA-20785.
COMMIT_OF_ABORTED = PRODUCER_FENCED if clients.OURS else INVALID_TXN_STATE


@pytest.mark.parametrize("commit", [True, False])
def test_an_old_end_may_be_repeated_but_not_reversed(commit, topic, producer):
    p = producer()
    assert p.end_txn(commit) == INVALID_TXN_STATE
    for version in range(5):
        p.send(topic, b"a")
        assert p.end_txn(commit, version) == 0
        assert p.settled(p.end_txn, not commit, version) == INVALID_TXN_STATE
        assert p.settled(p.end_txn, commit, version) == 0
    assert p.describe()["ProducerEpoch"] == 0


@pytest.mark.parametrize("commit", [True, False])
def test_a_new_end_raises_the_epoch_once(commit, topic, producer):
    p = producer(new=True).send(topic, b"a")
    for _ in range(2):
        assert p.settled(p.end_txn, commit, ProducerEpoch=0) == 0
        assert p.epoch == 1
    assert p.settled(p.end_txn, not commit, ProducerEpoch=0) == (
        INVALID_TXN_STATE if commit else COMMIT_OF_ABORTED)
    p.send(topic, b"b")
    assert p.end_txn(commit, ProducerEpoch=0) == PRODUCER_FENCED
    assert p.describe()["TransactionState"] == "Ongoing"


def test_a_new_end_may_abort_no_transaction_but_not_commit_it(producer):
    p = producer(new=True)
    for epoch in 1, 2:
        assert p.settled(p.end_txn, True) == INVALID_TXN_STATE
        assert p.abort().await_state("CompleteAbort").epoch == epoch


# Time-outs


@protocols
def test_a_time_out_aborts_and_fences(new, raw, topic, producer):
    p = producer(new=new, timeout_ms=300)
    if not new:
        p.succeed(p.add_partitions, (topic, 0))
    # On a slow machine the time-out may come first.
    assert p.produce(topic, b"x") in (
        0, INVALID_PRODUCER_EPOCH, txn.NOT_ENOUGH_REPLICAS)
    p.await_state("CompleteAbort")
    assert markers(raw, topic) == [("abort", p.id, 1)]
    assert p.produce(topic, b"y") == INVALID_PRODUCER_EPOCH
    assert p.end_txn(True) == (COMMIT_OF_ABORTED if new else PRODUCER_FENCED)
    assert txn.read(raw, topic) == []


@protocols
def test_a_producer_goes_on_after_its_time_out(new, topic, producer):
    """Java aborts with the new protocol. With the old one, it asks for a new
    epoch (KIP-360)."""
    p = producer(new=new, timeout_ms=1)
    p.succeed(p.add_partitions, (topic, 0)).await_state("CompleteAbort")
    if new:
        p.abort()
    else:
        p.succeed(p.init_producer_id, ProducerId=p.id, ProducerEpoch=0)
    assert p.epoch == p.describe()["ProducerEpoch"] > 0


# Late and repeated requests


@protocols
def test_a_produce_after_the_end_is_refused(new, raw, topic, producer):
    p = producer(new=new).send(topic, b"a")
    late = p.batch(topic, b"late")
    p.commit().await_markers()
    assert p.produce_batch(topic, late)["ErrorCode"] == (
        INVALID_PRODUCER_EPOCH if new else INVALID_TXN_STATE)
    assert calls.look_up(raw, topic, -1)[0] == 2


def test_an_abandoned_produce_reaches_the_next_transaction(
        raw, topic, producer):
    """Nothing tells the two transactions of an old client apart."""
    p = producer().send(topic, b"x")
    late = p.batch(topic, b"late")
    p.abort().succeed(p.add_partitions, (topic, 0))
    assert p.produce_batch(topic, late)["ErrorCode"] == 0
    p.commit().await_markers()
    assert txn.read(raw, topic) == [b"late"]


def test_a_new_epoch_keeps_an_abandoned_produce_out(raw, topic, producer):
    p = producer().send(topic, b"x")
    late = p.batch(topic, b"late")
    p.abort().succeed(p.init_producer_id, ProducerId=p.id, ProducerEpoch=0)
    p.succeed(p.add_partitions, (topic, 0))
    assert p.produce_batch(topic, late)["ErrorCode"] == INVALID_PRODUCER_EPOCH
    p.send(topic, b"a").commit().await_markers()
    assert txn.read(raw, topic) == [b"a"]


def test_a_late_add_opens_a_transaction(topic, producer):
    """Its time-out then fences the producer, if that stays idle."""
    p = producer().send(topic, b"a").commit()
    p.succeed(p.add_partitions, (topic, 0))
    assert p.describe()["TransactionState"] == "Ongoing"


def test_the_time_out_of_an_empty_transaction_fences(topic, producer):
    p = producer(timeout_ms=1)
    p.succeed(p.add_partitions, (topic, 0)).await_state("CompleteAbort")
    assert p.add_partitions((topic, 0)) == [PRODUCER_FENCED]


@pytest.mark.ours  # Apache Kafka acknowledges the batch and loses it
def test_a_sequence_that_is_reused_after_an_abort_is_refused(topic, producer):
    p = producer().send(topic, b"x").abort()
    p.sequences.clear()
    p.succeed(p.add_partitions, (topic, 0))
    assert p.produce(topic, b"a") == OUT_OF_ORDER_SEQUENCE_NUMBER


def end_from(connection, p, commit):
    return connection.call("EndTxn", 3, **p.identity(),
                           Committed=commit)["ErrorCode"]


@pytest.mark.ours  # Apache Kafka commits the records
def test_a_late_end_on_an_abandoned_connection_ends_nothing(
        raw, topic, producer):
    p = producer().send(topic, b"a")
    with p.coordinator() as abandoned:
        p.connections.clear()
        p.commit().send(topic, b"x")
        assert end_from(abandoned, p, True) == CONCURRENT_TRANSACTIONS
    p.abort().await_markers()
    assert txn.read(raw, topic) == [b"a"]


@pytest.mark.parametrize("software,new", [(None, False), ("raw", True)])
def test_kafkajs_and_new_clients_end_at_once_on_a_new_connection(
        software, new, topic, producer):
    p = producer(software=software, new=new).send(topic, b"a")
    p.close()
    assert p.end_txn(True) == 0


# Descriptions


def test_a_transaction_is_described(raw, topic, producer):
    p = producer()
    expected = {"ErrorCode": 0, **p.identity(), "TransactionState": "Empty",
                "TransactionTimeoutMs": 60000, "TransactionStartTimeMs": -1,
                "Topics": []}
    assert p.describe() == expected
    before_ms = time.time_ns() // 1_000_000
    described = p.send(topic, b"a", partition=1).describe()
    assert described["TransactionStartTimeMs"] >= before_ms
    expected["TransactionStartTimeMs"] = described["TransactionStartTimeMs"]
    assert described == {**expected, "TransactionState": "Ongoing",
                         "Topics": [{"Topic": topic, "Partitions": [1]}]}
    assert p.commit().await_markers().describe() == {
        **expected, "TransactionState": "CompleteCommit"}
    answer = raw.call("DescribeTransactions", 0,
                      TransactionalIds=[topic + "-unknown", ""])
    assert [t["ErrorCode"] for t in answer["TransactionStates"]] == [
        TRANSACTIONAL_ID_NOT_FOUND, INVALID_REQUEST]


def test_the_list_of_transactions_has_filters(raw, topic, producer):
    idle, busy = producer("idle"), producer("busy").send(topic, b"a")

    def listed(version=2, **filters):
        answer = raw.call("ListTransactions", version, **filters)
        assert answer["ErrorCode"] == 0
        return {t["ProducerId"]: t["TransactionState"]
                for t in answer["TransactionStates"]
                if t["TransactionalId"] in (idle.transactional_id,
                                            busy.transactional_id)}

    only_idle, only_busy = {idle.id: "Empty"}, {busy.id: "Ongoing"}
    for version in range(3):
        assert listed(version) == only_idle | only_busy
    assert listed(StateFilters=["Ongoing", "Dead"]) == only_busy
    assert listed(StateFilters=["Empty"]) == only_idle
    assert listed(StateFilters=["ongoing"]) == {}
    assert listed(ProducerIdFilters=[idle.id, -5]) == only_idle
    assert busy.id not in listed(DurationFilter=3_600_000)
    until(lambda: busy.id in listed(DurationFilter=1))
    assert listed(TransactionalIdPattern="") == only_idle | only_busy
    assert listed(TransactionalIdPattern="busy") == {}
    assert listed(TransactionalIdPattern=r".*\d*-(bus[x-z]|lazy)") == only_busy
    answer = raw.call("ListTransactions", 2,
                      StateFilters=["Empty", "Open", "PrepareEpochFence"])
    assert answer["UnknownStateFilters"] == ["Open"]
    assert raw.call("ListTransactions", 2, TransactionalIdPattern="(")[
        "ErrorCode"] == INVALID_REGULAR_EXPRESSION


@protocols
def test_describe_producers_shows_the_open_transaction(
        new, raw, topic, producer):
    def described():
        answer = raw.call("DescribeProducers", 0, Topics=[
            {"Name": topic, "PartitionIndexes": [0]}])
        one, = answer["Topics"][0]["Partitions"][0]["ActiveProducers"]
        assert one["ProducerId"] == p.id and one["LastTimestamp"] > 0
        return (one["ProducerEpoch"], one["LastSequence"],
                one["CurrentTxnStartOffset"], one["CoordinatorEpoch"] >= 0)

    calls.append(raw, topic, records.batch([b"plain"]))
    p = producer(new=new).send(topic, b"a", b"b")
    assert described() == (0, 1, 1, False)
    p.commit().await_markers()
    assert described() == ((1, -1, -1, True) if new else (0, 1, -1, True))


@protocols
def test_a_transaction_ends_although_its_topic_was_deleted(
        new, raw, topic, create, producer):
    kept = create(topic + "-kept")
    p = producer(new=new).send(topic, b"x").send(kept, b"a")
    calls.delete(raw, topic)
    p.commit().await_markers()
    assert txn.read(raw, kept) == [b"a"]
