"""Offsets in transactions, on the wire: members, RequireStable, and what wins.

Tests without the mark `ours` also pass against Apache Kafka."""
import pytest

import calls
import txn
from commands import Groups
from group_calls import enter, join, sync
from txn import (FENCED_INSTANCE_ID, ILLEGAL_GENERATION,
                 INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING,
                 INVALID_TXN_STATE, OFFSET_METADATA_TOO_LARGE,
                 TRANSACTION_ABORTABLE, UNKNOWN_MEMBER_ID,
                 UNKNOWN_TOPIC_OR_PARTITION, UNSTABLE_OFFSET_COMMIT,
                 producer, protocols)  # noqa: F401
from waiting import until

# ruff: noqa: F811
UNSTABLE = (UNSTABLE_OFFSET_COMMIT, -1)


@pytest.fixture
def topic(topic, create):
    """The group has the same name."""
    return create(topic, 2)


@pytest.fixture
def stable(raw, topic):
    return lambda partition=0: txn.stable_offset(raw, topic, topic, partition)


def pend(p, topic, offset):
    return p.send_offsets(topic, {(topic, 0): offset})


def commit_plainly(raw, topic, offset, partition=0):
    until(lambda: calls.commit(raw, topic, topic, offset, partition) == 0)


@protocols
def test_offsets_are_pending_until_the_transaction_ends(
        new, raw, topic, producer, stable):
    commit_plainly(raw, topic, 1)
    commit_plainly(raw, topic, 2, partition=1)
    p = pend(producer(new=new), topic, 5)
    assert (stable(), stable(1)) == (UNSTABLE, (0, 2))
    assert calls.committed(raw, topic) == {(topic, 0): 1, (topic, 1): 2}
    p.abort().await_markers()
    assert stable() == (0, 1)
    pend(pend(p, topic, 9), topic, 7).commit().await_markers()
    assert stable() == (0, 7)


@pytest.mark.ours  # in Apache Kafka they follow with the marker
@protocols
def test_offsets_are_committed_when_the_end_is_answered(
        new, topic, producer, stable):
    p = producer(new=new)
    for offset in range(5):
        pend(p.send(topic, b"a"), topic, offset).commit()
        assert stable() == (0, offset)


def test_every_version_commits_offset_epoch_and_text(raw, topic, producer):
    p = producer()
    for version in range(6):
        p.succeed(p.add_offsets, topic, version=min(version, 4))
        answer = raw.call(
            "TxnOffsetCommit", version, **p.identity(), GroupId=topic, Topics=[
                {"Name": topic, "Partitions": [{
                    "PartitionIndex": 1, "CommittedOffset": version,
                    "CommittedLeaderEpoch": 3, "CommittedMetadata": "é"}]}])
        assert answer["Topics"] == [{"Name": topic, "Partitions": [
            {"PartitionIndex": 1, "ErrorCode": 0}]}]
        p.commit().await_markers()
        assert raw.call("OffsetFetch", 7, GroupId=topic, Topics=None)[
            "Topics"][0]["Partitions"] == [{
                "PartitionIndex": 1, "CommittedOffset": version,
                "CommittedLeaderEpoch": 3 if version >= 2 else -1,
                "Metadata": "é", "ErrorCode": 0}]


def test_a_fetch_of_all_topics_shows_which_are_unstable(raw, topic, producer):
    """A partition that has only a pending offset is not listed."""
    commit_plainly(raw, topic, 1)
    producer().send_offsets(topic, {(topic, 0): 5, (topic, 1): 5})
    for version in range(7, 11):
        answer = raw.call(
            "OffsetFetch", version, RequireStable=True, GroupId=topic,
            Topics=None, Groups=[{"GroupId": topic, "Topics": None}])
        group = answer if version < 8 else answer["Groups"][0]
        assert [(p["PartitionIndex"], p["ErrorCode"], p["CommittedOffset"])
                for p in group["Topics"][0]["Partitions"]] == [(0, *UNSTABLE)]


def test_other_groups_stay_stable(raw, topic, producer):
    pend(producer(), topic, 5)
    assert txn.stable_offset(raw, topic + "-other", topic) == (0, -1)


@protocols
def test_partitions_fail_one_by_one(new, raw, topic, producer):
    p = producer(new=new)
    pend(p, topic, 1)
    assert p.offset_commit(topic, {
        (topic, 1): 2, (topic, 2): 3, (topic + "-unknown", 0): 4}) == [
            0, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_OR_PARTITION]
    assert p.offset_commit(topic, {(topic, 0): 5}, metadata="x" * 4097) == [
        OFFSET_METADATA_TOO_LARGE]
    p.commit().await_markers()
    assert calls.committed(raw, topic) == {(topic, 0): 1, (topic, 1): 2}


def test_old_versions_need_an_open_transaction(topic, producer, stable):
    p = producer()
    for version in range(5):
        assert p.settled(p.offset_commit, topic, {(topic, 0): 5}, version) == [
            INVALID_TXN_STATE if version < 4 else TRANSACTION_ABORTABLE]
    assert stable() == (0, -1)


def test_the_id_and_the_epoch_are_checked(topic, producer, stable):
    p = producer().init()
    p.succeed(p.add_offsets, topic)
    for version in range(6):
        for fields, error in (
                ({"ProducerEpoch": 0}, INVALID_PRODUCER_EPOCH),
                ({"ProducerId": p.id + 1}, INVALID_PRODUCER_ID_MAPPING),
                ({"TransactionalId": topic + "-unknown"},
                 INVALID_PRODUCER_ID_MAPPING)):
            assert p.settled(p.offset_commit, topic, {(topic, 0): 5}, version,
                             **fields) == [error], (version, fields)
    assert stable() == (0, -1)


def test_a_member_is_checked_only_if_it_is_named(raw, topic, producer):
    p = producer()
    p.succeed(p.add_offsets, topic)

    def error(**member):
        return p.settled(p.offset_commit, topic, {(topic, 0): 5}, **member)[0]

    assert error(GenerationId=1, MemberId="m") == (
        ILLEGAL_GENERATION)
    joined = join(raw, topic, GroupInstanceId="static")
    member = {"GenerationId": joined["GenerationId"],
              "MemberId": joined["MemberId"], "GroupInstanceId": "static"}
    for synced in False, True:
        if synced:
            assert sync(raw, topic, joined)["ErrorCode"] == 0
        assert error() == error(**member) == 0
        assert error(**{**member, "GenerationId": 7}) == (
            ILLEGAL_GENERATION)
        assert error(**{**member, "MemberId": "m"}) == FENCED_INSTANCE_ID
        assert error(GenerationId=1, MemberId="m") == (
            UNKNOWN_MEMBER_ID)


def test_offsets_commit_after_their_member_has_left(
        raw, topic, producer, stable):
    joined = enter(raw, topic)
    p = producer().send_offsets(
        topic, {(topic, 0): 5}, MemberId=joined["MemberId"],
        GenerationId=joined["GenerationId"])
    raw.call("LeaveGroup", 2, GroupId=topic, MemberId=joined["MemberId"])
    assert stable() == UNSTABLE
    p.commit().await_markers()
    assert stable() == (0, 5)


@protocols
def test_fencing_drops_pending_offsets(new, topic, producer, stable):
    pend(producer(new=new), topic, 5)
    producer(new=new)
    assert stable() == (0, -1)


def test_a_time_out_drops_pending_offsets(topic, producer, stable):
    p = producer(new=True, timeout_ms=200)
    pend(p, topic, 5).await_state("CompleteAbort")
    assert stable() == (0, -1)


def test_a_late_commit_of_an_old_client_reaches_the_next_transaction(
        topic, producer, stable):
    p = pend(producer(), topic, 5).abort().await_markers()
    assert p.offset_commit(topic, {(topic, 0): 5}) == [INVALID_TXN_STATE]
    p.succeed(p.add_offsets, topic)
    assert p.offset_commit(topic, {(topic, 0): 5}) == [0]
    p.commit().await_markers()
    assert stable() == (0, 5)


def test_a_late_commit_of_a_new_client_is_refused(topic, producer, stable):
    p = pend(producer(new=True), topic, 5).abort()
    pend(p, topic, 3)
    assert p.offset_commit(topic, {(topic, 0): 5}, ProducerEpoch=0) == [
        INVALID_PRODUCER_EPOCH]
    p.commit().await_markers()
    assert stable() == (0, 3)


# The offset that was stored last wins.


def test_a_later_plain_commit_wins(raw, topic, producer, stable):
    p = producer().send_offsets(topic, {(topic, 0): 5, (topic, 1): 6})
    commit_plainly(raw, topic, 2)
    assert stable() == UNSTABLE
    p.commit().await_markers()
    assert (stable(), stable(1)) == ((0, 2), (0, 6))


def test_a_pending_offset_that_is_sent_again_wins_again(
        raw, topic, producer, stable):
    p = pend(producer(), topic, 5)
    commit_plainly(raw, topic, 2)
    pend(p, topic, 5).commit().await_markers()
    assert stable() == (0, 5)


@pytest.mark.parametrize("order", [(0, 1), (1, 0)])
def test_the_later_of_two_transactions_wins(order, topic, producer, stable):
    both = [pend(producer("first"), topic, 9), pend(producer(), topic, 5)]
    for index in order:
        assert stable() == UNSTABLE
        both[index].commit().await_markers()
    assert stable() == (0, 5)


def test_an_aborted_later_offset_does_not_win(topic, producer, stable):
    first = pend(producer("first"), topic, 9)
    pend(producer(), topic, 5).abort().await_markers()
    first.commit().await_markers()
    assert stable() == (0, 9)


@pytest.mark.parametrize("committed", [True, False])
def test_deleting_an_offset_wins(committed, raw, topic, producer, stable):
    commit_plainly(raw, topic, 1, partition=0 if committed else 1)
    p = producer().send_offsets(topic, {(topic, 0): 5, (topic, 1): 6})
    answer = raw.call("OffsetDelete", 0, GroupId=topic, Topics=[
        {"Name": topic, "Partitions": [{"PartitionIndex": 0}]}])
    assert answer["Topics"][0]["Partitions"][0]["ErrorCode"] == 0
    assert stable() == (0, -1)
    p.commit().await_markers()
    assert (stable(), stable(1)) == ((0, -1), (0, 6))


@pytest.mark.parametrize("committed", [True, False])
def test_deleting_the_group_wins(committed, raw, topic, producer, stable):
    if committed:
        commit_plainly(raw, topic, 1, partition=1)
    p = pend(producer(), topic, 5)
    answer = raw.call("DeleteGroups", 2, GroupsNames=[topic])
    assert answer["Results"][0]["ErrorCode"] == 0
    assert stable() == (0, -1)
    p.commit().await_markers()
    assert calls.committed(raw, topic) == {}


@pytest.mark.ours
@pytest.mark.parametrize("verb,offset", [
    (("reset", "--to", "earliest"), 0), (("delete",), -1)])
def test_the_commands_for_groups_win(
        verb, offset, raw, data_dir, topic, producer, stable):
    commit_plainly(raw, topic, 1)
    p = pend(producer(), topic, 5)
    Groups(data_dir).change(verb[0], topic, *verb[1:])
    p.commit()
    assert stable() == (0, offset)


def test_the_expiry_of_an_older_offset_does_not_win(
        raw, topic, producer, stable):
    raw.call("OffsetCommit", 2, GroupId=topic, RetentionTimeMs=1, Topics=[
        {"Name": topic, "Partitions": [{"CommittedOffset": 1}]}])
    p = pend(producer(), topic, 5)
    assert stable() == UNSTABLE
    p.commit().await_markers()
    assert stable() == (0, 5)


def test_a_topic_that_is_created_again_gets_no_pending_offset(
        raw, topic, create, producer, stable):
    p = pend(producer(), topic, 5)
    calls.delete(raw, topic)
    until(lambda: stable() == (0, -1))
    create(topic)
    p.commit().await_markers()
    assert stable() == (0, -1) and calls.committed(raw, topic) == {}
