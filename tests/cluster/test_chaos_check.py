"""The checker of `make chaos` finds planted faults, and nothing else."""
import dataclasses

import pytest

from chaos_check import DROPPED, REJECTED, Sent, Stored, check, check_kept

LANE, OTHER, DLQ = ("t", 0), ("t", 1), ("t.dlq", 0)


def sent(number, home, lane=LANE, producer="p", **report):
    value = f"{producer} {number}".encode()
    return dataclasses.replace(
        Sent(producer, number, lane, number, home, (value, value + b" a"),
             reported_at=1), **report)


def stored(*records):
    """Each record at its home, in this order."""
    return [Stored(r.home, offset, b"%d" % r.key, r.values[0])
            for offset, r in enumerate(records)]


def found(*args):
    return [(p.kind, *(r.number for r in p.records)) for p in check(*args)]


A, B, C, D = ALL = [sent(0, OTHER), sent(1, LANE), sent(2, OTHER), sent(3, DLQ)]


def test_a_correct_history_has_no_problem():
    assert found([*ALL, sent(4, DROPPED)], stored(B, A, C, D)) == []


@pytest.mark.parametrize("records, problem", (
    ((B, C, D), ("lost", 0)),
    ((A, B, C), ("lost", 3)),
    ((A, B, C, A, D), ("stored twice", 0)),
    ((C, A, B, D), ("out of order", 0, 2)),
    ((sent(0, LANE), B, C, D), ("misplaced", 0)),
    ((A, B, C, sent(3, LANE)), ("misplaced", 3)),
    ((*ALL, sent(9, LANE)), ("garbled",))))
def test_a_planted_fault_is_found(records, problem):
    assert found(ALL, stored(*records)) == [problem]


def test_a_record_may_have_any_of_its_values_but_only_its_key():
    copy, = stored(A)
    assert found([A], [copy._replace(value=b"p 0 a")]) == []
    assert ("garbled", 0) in found([A], [copy._replace(key=b"1")])


def test_a_dropped_record_must_not_be_stored():
    assert found([sent(0, DROPPED)], stored(A)) == [("misplaced", 0)]


def test_other_lanes_and_producers_have_an_order_of_their_own():
    others = sent(5, OTHER, lane=OTHER), sent(6, OTHER, producer="q")
    assert found([A, *others], stored(*others[::-1], A)) == []


def test_unread_offsets_excuse_only_as_many_records_of_their_partition():
    assert found(ALL, stored(B, D), {OTHER: 2}) == []
    assert found(ALL, stored(B, D), {OTHER: 1, LANE: 5}) == [
        ("lost, except any 1 that expired", number) for number in (0, 2)]


def test_each_record_needs_a_report_of_success():
    assert found([sent(0, LANE, reported_at=None),
                  sent(1, LANE, error="OUT_OF_ORDER_SEQUENCE_NUMBER"),
                  sent(2, LANE, error="INVALID_RECORD")], []) == [
        ("stuck", 0), ("failed", 1), ("failed", 2)]


def test_a_rejection_fails_its_batch_and_stores_nothing():
    bad = sent(0, REJECTED, error="InvalidRecordException")
    beside = sent(1, LANE, error="INVALID_RECORD")
    assert found([bad, beside], []) == []
    assert found([bad, beside], stored(beside)) == [("rejected, but stored", 1)]
    assert found([sent(0, REJECTED)], []) == [("delivered, but invalid", 0)]


def test_a_second_read_may_lack_only_deleted_records():
    first, second = stored(A, C)
    seen = {0: first, 1: second}
    assert check_kept(seen, 1, {1: second}) == []
    assert [p.copies for p in check_kept(seen, 0, {1: second})] == [[first]]
    assert [p.copies for p in check_kept(seen, 1, {1: first})] == [
        [second, first]]
