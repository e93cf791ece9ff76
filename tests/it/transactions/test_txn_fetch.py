"""Fetch and ListOffsets with read_committed, on the wire."""
import time

import pytest

import calls
import records
import txn
from records import batch
from txn import producer  # noqa: F401
from wire import Connection

LATEST, MAX_TIMESTAMP = -1, -3
TIME = int(time.time()) * 1000 - 3_600_000


def look_up(raw, topic, when, isolation=1):
    answer = raw.call(
        "ListOffsets", 7, ReplicaId=-1, IsolationLevel=isolation, Topics=[{
            "Name": topic, "Partitions": [
                {"PartitionIndex": 0, "Timestamp": when}]}])
    part = answer["Topics"][0]["Partitions"][0]
    assert part["ErrorCode"] == 0, part
    return part["Offset"]


def ends(part):
    return part["LastStableOffset"], part["HighWatermark"]


def listed(part):
    return [(a["ProducerId"], a["FirstOffset"])
            for a in part["AbortedTransactions"]]


def test_an_open_transaction_holds_back_all_later_records(
        raw, topic, create, producer):  # noqa: F811
    create(topic)
    calls.append(raw, topic, batch([b"before"], timestamp=TIME))
    p = producer().send(topic, b"a", b"b", timestamp=TIME + 1000)
    calls.append(raw, topic, batch([b"after"], timestamp=TIME + 2000))
    part = txn.fetch(raw, topic)
    assert (calls.offsets(part), ends(part), listed(part)) == ([0], (1, 4), [])
    for offset in 1, 3, 4:
        part = txn.fetch(raw, topic, offset)
        assert (part["ErrorCode"], calls.offsets(part)) == (0, [])
    part = calls.fetch(raw, topic)
    assert (calls.offsets(part), ends(part)) == ([0, 1, 2, 3], (1, 4))
    assert part["AbortedTransactions"] is None
    times = LATEST, MAX_TIMESTAMP, TIME, TIME + 1500
    assert [look_up(raw, topic, t) for t in times] == [1, -1, 0, -1]
    assert [look_up(raw, topic, t, 0) for t in times] == [4, 3, 0, 3]

    p.commit().await_markers()
    assert txn.read(raw, topic) == [b"before", b"a", b"b", b"after"]
    # The marker has the largest timestamp.
    assert [look_up(raw, topic, t) for t in times] == [5, 4, 0, 3]


def test_a_fetch_waits_for_the_last_stable_offset(
        bootstrap, raw, topic, create, producer):  # noqa: F811
    create(topic)
    p = producer().send(topic, b"a")
    with Connection(bootstrap) as waiting:
        waiting.send("Fetch", 11, IsolationLevel=1,
                     **calls.to_fetch(topic, wait=100_000, low=1))
        calls.append(raw, topic, batch([b"plain"]), batch([b"plain"]))
        p.commit()
        part = waiting.receive("Fetch", 11)["Responses"][0]["Partitions"][0]
    assert (calls.offsets(part), ends(part)) == ([0, 1, 2, 3], (4, 4))


def test_the_list_has_the_aborts_that_overlap_the_answer(
        raw, topic, create, producer):  # noqa: F811
    create(topic)
    p = producer()
    p.send(topic, b"no").send(topic, b"no").abort()
    p.send(topic, b"yes").commit()
    p.send(topic, b"no").abort().await_markers()
    assert txn.read(raw, topic) == [b"yes"]
    assert listed(txn.fetch(raw, topic, 1)) == [(p.id, 0), (p.id, 5)]
    assert listed(txn.fetch(raw, topic, 3)) == [(p.id, 5)]
    assert (p.id, 0) in listed(txn.fetch(raw, topic, 1, part_high=1))
    assert listed(txn.fetch(raw, topic, 7)) == []


@pytest.mark.ours
def test_aborts_are_listed_by_their_first_batch_in_the_answer(
        raw, topic, create, producer):  # noqa: F811
    create(topic)
    a, b, c, d = (producer(name).send(topic, b"no") for name in "abcd")
    c.send(topic, b"no" * 5000)
    d.abort().await_markers()  # only its marker is in the answer
    b.send(topic, b"no")
    for one in a, b, c:
        one.abort().await_markers()
    assert listed(txn.fetch(raw, topic, 4)) == [
        (c.id, 2), (d.id, 3), (b.id, 1), (a.id, 0)]
    first, *others = listed(txn.fetch(raw, topic, 4, part_high=1))
    assert (first, len(others)) == ((c.id, 2), 3)


def delete_records(raw, topic, offset):
    answer = raw.call("DeleteRecords", 2, TimeoutMs=10000, Topics=[{
        "Name": topic,
        "Partitions": [{"PartitionIndex": 0, "Offset": offset}]}])
    assert answer["Topics"][0]["Partitions"][0]["ErrorCode"] == 0, answer


@pytest.mark.ours
def test_delete_records_may_pass_an_open_transaction(
        raw, topic, create, producer):  # noqa: F811
    create(topic)
    p = producer().send(topic, b"no").send(topic, b"no")
    delete_records(raw, topic, 1)
    part = txn.fetch(raw, topic, 1)
    assert (calls.offsets(part), ends(part)) == ([], (1, 2))
    assert look_up(raw, topic, LATEST) == 1
    p.abort().send(topic, b"yes").commit().await_markers()
    assert txn.read(raw, topic, offset=1) == [b"yes"]


def test_a_session_tells_when_the_last_stable_offset_moves(
        raw, topic, create, producer):  # noqa: F811
    create(topic)
    p = producer().send(topic, b"a")
    first = raw.call("Fetch", 11, IsolationLevel=1, SessionEpoch=0,
                     **calls.to_fetch(topic))
    assert ends(first["Responses"][0]["Partitions"][0]) == (0, 1)

    def again(epoch):
        return raw.call(
            "Fetch", 11, ReplicaId=-1, IsolationLevel=1, MaxBytes=1 << 20,
            SessionId=first["SessionId"], SessionEpoch=epoch)["Responses"]

    assert again(1) == []
    p.abort().await_markers()
    part = again(2)[0]["Partitions"][0]
    assert (ends(part), listed(part)) == ((2, 2), [(p.id, 0)])
    assert [txn.marker(b) for b in records.batches(part["Records"])] == [
        None, "abort"]


def test_a_session_tells_the_ends_to_a_reader_that_gets_no_records(
        raw, topic, create, producer):  # noqa: F811
    create(topic)
    older, younger = (producer(name).send(topic, b"v") for name in "ab")
    first = raw.call("Fetch", 11, IsolationLevel=1, SessionEpoch=0,
                     **calls.to_fetch(topic, 2))

    def again(epoch):
        return [(ends(part), calls.offsets(part)) for one in raw.call(
            "Fetch", 11, ReplicaId=-1, IsolationLevel=1, MaxBytes=1 << 20,
            SessionId=first["SessionId"], SessionEpoch=epoch)["Responses"]
                for part in one["Partitions"]]

    older.commit().await_markers()
    assert [again(1), again(2)] == [[((1, 3), [])], []]
    younger.commit().await_markers()
    assert again(3) == [((4, 4), [2, 3])]
