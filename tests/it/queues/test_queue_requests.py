"""ShareFetch and ShareAcknowledge: sessions, limits and errors."""
import contextlib
import os
import uuid

import pytest

import calls
import records
import share
import txn
import viewing
from queueing import FOREVER, errors, got, new
from share import (ACCEPT, GAP, INVALID_RECORD_STATE, INVALID_SESSION_EPOCH,
                   REJECT, RELEASE, RENEW, SESSION_NOT_FOUND)
from waiting import until
from wire import Connection

UNKNOWN_PARTITION, INVALID_REQUEST, UNKNOWN_TOPIC_ID = 3, 42, 100
SESSION_LIMIT_REACHED = 133
OPEN, CLOSE = {"ShareSessionEpoch": 0}, {"ShareSessionEpoch": -1}


class Queue:
    """A partition with three batches of ten records. The session `first` holds
    the offsets 0 to 4."""

    def __init__(self, stack, bootstrap, raw, topic):
        self.stack, self.bootstrap, self.group = stack, bootstrap, topic
        viewing.put(raw, topic, *[[b"job"] * 10] * 3)
        share.configure(raw, topic, start="earliest")
        self.member = stack.enter_context(share.Member(bootstrap, topic, topic))
        self.where, = self.member.assigned
        self.first = self.session(self.member.id)
        assert self.take(self.first, 5) == new(5)

    def session(self, member_id=None):
        return share.Session(self.stack.enter_context(
            Connection(self.bootstrap)), self.group, member_id)

    def take(self, session, count=500, **fields):
        """The first answer that has records."""
        return until(lambda: got(
            session.fetch({self.where: ()}, count, 200, **fields)))

    def acknowledge(self, *ranges, session=None, **fields):
        """The error of the partition."""
        return errors((session or self.first).acknowledge(
            {self.where: ranges}, **fields))[self.where]

    def accept_the_rest(self):
        assert self.take(self.first) == new(5, 30)
        assert self.acknowledge((5, 29, ACCEPT)) == 0


@pytest.fixture
def queue(bootstrap, raw, topic, create):
    with contextlib.ExitStack() as stack:
        yield Queue(stack, bootstrap, raw, create(topic))


# Sessions


def test_a_refused_request_leaves_the_session_as_it_was(queue):
    first, acks = queue.first, {queue.where: [(0, 4, ACCEPT)]}
    for request in first.fetch, first.acknowledge:
        for epoch in first.epoch + 1, -2:
            assert request(acks, ShareSessionEpoch=epoch)[
                "ErrorCode"] == INVALID_SESSION_EPOCH
        for epoch in first.epoch, -1:
            assert request(acks, ShareSessionEpoch=epoch, MemberId="other")[
                "ErrorCode"] == SESSION_NOT_FOUND
        for wrong in {"GroupId": None}, {"MemberId": None}, {"MemberId": ""}:
            assert request(acks, ShareSessionEpoch=first.epoch, **wrong)[
                "ErrorCode"] == INVALID_REQUEST
    assert first.fetch(acks, **OPEN)["ErrorCode"] == INVALID_REQUEST
    assert first.acknowledge(acks, **OPEN)["ErrorCode"] == INVALID_SESSION_EPOCH
    assert queue.acknowledge((1, 4, ACCEPT)) == 0
    assert got(first.fetch({}, 1, FOREVER)) == new(5, 6)


@pytest.mark.parametrize("request_name", ["fetch", "acknowledge"])
def test_the_last_request_acknowledges_and_releases_the_rest(
        queue, request_name):
    queue.accept_the_rest()
    answer = getattr(queue.first, request_name)(
        {queue.where: [(0, 2, ACCEPT)]}, **CLOSE)
    assert errors(answer) == {queue.where: 0}
    assert queue.first.fetch({})["ErrorCode"] == SESSION_NOT_FOUND
    assert queue.take(queue.session()) == [(3, 2), (4, 2)]


def test_the_end_of_the_connection_ends_the_session(queue):
    queue.accept_the_rest()
    queue.first.connection.close()
    assert queue.take(queue.session()) == [(n, 2) for n in range(5)]
    answer = queue.session(queue.member.id).fetch(
        {}, ShareSessionEpoch=queue.first.epoch)
    assert answer["ErrorCode"] == SESSION_NOT_FOUND


def test_locks_survive_a_new_session_and_the_old_connection(queue):
    second = queue.session(queue.member.id)
    assert queue.take(second, 1) == new(5, 6)
    queue.first.connection.close()
    assert queue.take(queue.session(), 1) == new(6, 7)
    assert queue.acknowledge((0, 5, ACCEPT), session=second) == 0


def test_a_second_connection_may_acknowledge(queue):
    second = queue.session(queue.member.id)
    second.epoch = queue.first.epoch
    assert queue.acknowledge((0, 1, ACCEPT), session=second) == 0
    second.connection.close()
    queue.first.epoch = second.epoch
    assert queue.take(queue.session(), 1) == new(5, 6)
    assert queue.acknowledge((2, 4, ACCEPT)) == 0


def test_a_forgotten_partition_gives_no_records_and_keeps_its_locks(queue):
    answer = queue.first.fetch({queue.where: [(0, 0, ACCEPT)]},
                               forget=[queue.where])
    assert errors(answer, "AcknowledgeErrorCode") == {queue.where: 0}
    assert got(answer) == []
    assert queue.acknowledge((1, 2, ACCEPT)) == 0
    assert got(queue.first.fetch({}, wait=50)) == []
    assert queue.take(queue.first, 1) == new(5, 6)
    assert queue.acknowledge((3, 5, ACCEPT)) == 0


def test_unknown_partitions_fail_alone(queue):
    wanted = {(queue.where[0], 9): UNKNOWN_PARTITION,
              (uuid.uuid4(), 0): UNKNOWN_TOPIC_ID}
    acks = {where: [(0, 0, ACCEPT)] for where in wanted}
    assert errors(queue.first.acknowledge(acks)) == wanted
    answer = queue.first.fetch(acks, wait=FOREVER)
    assert got(answer) == new(5, 30)
    for field in "ErrorCode", "AcknowledgeErrorCode":
        assert errors(answer, field) == {**wanted, queue.where: 0}


@pytest.mark.ours
def test_a_connection_has_at_most_16_sessions(queue):
    def open_another():
        return share.Session(queue.first.connection, queue.group).fetch(
            {queue.where: ()}, 1)["ErrorCode"]

    assert [open_another() for _ in range(16)] == (
        [0] * 15 + [SESSION_LIMIT_REACHED])
    queue.first.acknowledge({}, **CLOSE)
    assert open_another() == 0


# Fetches


def test_only_the_batch_mode_exceeds_max_records(queue):
    assert queue.take(queue.first, 7) == new(5, 12)
    assert queue.take(queue.first, 2, ShareAcquireMode=0) == new(12, 20)
    queue.first.version = 1
    assert queue.take(queue.first, 1) == new(20, 30)


def test_the_first_batch_may_exceed_max_bytes(queue):
    assert queue.take(queue.first, MaxBytes=1) == new(5, 10)
    assert queue.take(queue.session()) == new(10, 30)


def test_a_fetch_for_no_records_does_not_wait(queue):
    answer = queue.first.fetch({queue.where: [(0, 4, ACCEPT)]}, 0, FOREVER)
    assert got(answer) == []
    assert answer["AcquisitionLockTimeoutMs"] == 30_000


@pytest.mark.ours
def test_new_and_released_records_end_a_wait(queue, raw, topic):
    """With Kafka, the fetch may go on waiting after a release."""
    queue.accept_the_rest()
    waiting = queue.session()
    waiting.start_fetch({queue.where: ()}, wait=FOREVER)
    viewing.put(raw, topic, [b"late"])
    assert got(waiting.finish_fetch()) == new(30, 31)
    assert queue.acknowledge((30, 30, ACCEPT), session=waiting) == 0
    waiting.start_fetch({}, wait=FOREVER)
    assert queue.acknowledge((2, 2, RELEASE)) == 0
    assert got(waiting.finish_fetch()) == [(2, 2)]


@pytest.mark.ours
def test_the_wait_of_a_member_that_holds_records_ends_early(queue):
    queue.accept_the_rest()
    assert got(queue.first.fetch({}, wait=FOREVER)) == []


@pytest.mark.ours
def test_a_large_batch_is_cut_for_a_few_records(queue, raw, topic):
    queue.accept_the_rest()
    viewing.put(raw, topic, [os.urandom(1000) for _ in range(100)])
    assert queue.take(queue.first, 2) == new(30, 32)
    assert queue.first.connection.size < 3000


@pytest.mark.ours
def test_markers_are_not_acquired(queue, bootstrap, raw, topic):
    queue.accept_the_rest()
    with txn.Producer(bootstrap, topic) as producer:
        producer.init()
        producer.send(topic, b"a")
        producer.commit()
        producer.await_markers()
    calls.append(raw, topic, records.batch([b"b"]))
    assert [queue.take(queue.first, 1) for _ in "ab"] == [[(30, 1)], [(32, 1)]]


@pytest.mark.ours
def test_a_record_is_alone_in_its_last_delivery(queue):
    queue.accept_the_rest()
    for count in 2, 3, 4:
        assert queue.acknowledge((0, 4, RELEASE)) == 0
        assert queue.take(queue.first) == [(n, count) for n in range(5)]
    assert queue.acknowledge((0, 4, RELEASE)) == 0
    for offset in range(5):
        assert queue.take(queue.first) == [(offset, 5)]
        assert queue.acknowledge((offset, offset, ACCEPT)) == 0


# Acknowledgements


def test_each_record_may_have_its_own_type(queue):
    assert queue.acknowledge((0, 4, GAP, RELEASE, ACCEPT, RELEASE, REJECT)) == 0
    assert queue.take(queue.first, 3) == [(1, 2), (3, 2), (5, 1)]


def test_a_record_that_is_not_held_fails_its_whole_partition(queue):
    other = queue.session()
    assert queue.take(other, 1) == new(5, 6)
    assert queue.acknowledge((3, 3, ACCEPT)) == 0
    for offset in 3, 5, 6:  # finished, another member's, new
        assert queue.acknowledge(
            (1, 2, ACCEPT), (offset, offset, ACCEPT)) == INVALID_RECORD_STATE
    answer = queue.first.fetch({queue.where: [(1, 3, ACCEPT)]}, 1, FOREVER)
    assert errors(answer, "AcknowledgeErrorCode") == {
        queue.where: INVALID_RECORD_STATE}
    assert got(answer) == new(6, 7)
    assert queue.acknowledge((1, 2, ACCEPT)) == 0


def test_malformed_acknowledgements_change_nothing(queue):
    for wrong in ((3, 2, ACCEPT), (2, 2), (2, 4, ACCEPT, ACCEPT), (2, 2, 5),
                  (2, 2, -1)):
        assert queue.acknowledge((1, 1, ACCEPT), wrong) == INVALID_REQUEST
    for wrong in (2, 4, ACCEPT), (4, 2**63 - 1, ACCEPT):
        assert queue.acknowledge((1, 3, ACCEPT), wrong) in (
            INVALID_REQUEST, INVALID_RECORD_STATE)
    assert queue.acknowledge((1, 4, ACCEPT)) == 0


@pytest.mark.ours
def test_acknowledgements_may_come_in_any_order(queue):
    assert queue.acknowledge((3, 4, RELEASE), (0, 0, RELEASE)) == 0
    assert queue.take(queue.first, 3) == [(0, 2), (3, 2), (4, 2)]


def test_a_renewal_needs_version_2_and_fetches_nothing(queue):
    first, acks = queue.first, {queue.where: [(0, 0, RENEW)]}
    assert queue.acknowledge((0, 1, RENEW, ACCEPT), IsRenewAck=True) == 0
    answer = first.fetch(acks, 0, MinBytes=0, MaxBytes=0, IsRenewAck=True)
    assert errors(answer, "AcknowledgeErrorCode") == {queue.where: 0}
    assert got(answer) == []
    assert first.fetch(acks, IsRenewAck=True, ShareSessionEpoch=first.epoch)[
        "ErrorCode"] == INVALID_REQUEST
    first.version = 1
    assert queue.acknowledge((0, 0, RENEW)) == INVALID_REQUEST
    assert queue.acknowledge((0, 0, ACCEPT)) == 0
