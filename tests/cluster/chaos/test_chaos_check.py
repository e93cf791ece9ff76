"""The checker of `make chaos` finds planted faults, and nothing else."""
import dataclasses
import itertools

import pytest

import chaos_jobs
import chaos_ledger
import chaos_order
import chaos_progress
import chaos_sum
import chaos_views
import eras
from chaos_topics import BOOKED, ROUTED
from eras import Era, Rule
from reader_check import (DROPPED, REJECTED, Ledger, Sent, Stored, check,
                          check_kept, check_processed, summary)
from share import ACCEPT, REJECT, RELEASE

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


def test_a_subject_keeps_its_order_across_lanes():
    first = sent(0, OTHER, subject="ada")
    assert found([first, later := sent(1, OTHER, lane=OTHER, subject="ada")],
                 stored(later, first)) == [("out of order", 0, 1)]
    assert found([first, other := sent(1, OTHER, lane=OTHER, subject="bob")],
                 stored(other, first)) == []


def test_a_ledger_knows_the_rule_and_excuses_only_failed_records():
    ledger = Ledger("t", lambda key, _: key % 2)
    kept, failed = (ledger.add("p", n, b"%d" % n) for n in range(2))
    failed.error = "timed out"
    ledger.assert_exact(stored(kept), may_fail=True)
    assert summary(ledger.problems(stored(kept))) == "1 failed"
    assert summary(ledger.problems(stored(failed, failed), may_fail=True)) == (
        "1 lost, 1 stored twice")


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


# Customer 3 moves from partition 1 to 0 and back, and customer 0 stays.
CARTS = [sent(number, LANE, key=customer, subject=customer)
         for number, customer in enumerate((3, 3, 3, 3, 0))]
PLACES = [(1, 0), (1, 1), (0, 0), (1, 2), (0, 1)]  # partition and offset
ERAS = [Era(Rule(2)), Era(Rule(3), [0, 2]), Era(Rule(3, active=2), [1, 2, 0])]


def carts(places=PLACES):
    return [Stored(("t", index), offset, r.key_bytes, r.values[0])
            for r, (index, offset) in zip(CARTS, places, strict=False)]


def values(numbers):
    return [b"p %d" % number for number in numbers]


def named(problems):
    return [(p.kind, *(r.number for r in p.records)) for p in problems]


@pytest.mark.parametrize("numbers, problems", (
    ((4, 0, 1, 2, 3), []),
    ((0, 1, 2, 0, 1, 2, 3, 4), []),  # it repeats records after a failover
    ((0, 2, 1, 3, 4), [("processed out of order", 1, 2)]),
    ((0, 2, 1, 2, 3, 4), [("processed out of order", 1, 2)]),
    ((0, 1, 3, 4), [("skipped", 2)]),
    ((0, 1, 2, 3, 4, 9), [("unknown value b'p 9'",)])))
def test_a_reader_processes_each_subject_in_order(numbers, problems):
    assert named(check_processed(CARTS, values(numbers))) == problems


def test_a_reader_owes_no_order_between_producers_and_no_failed_record():
    other = sent(7, LANE, producer="q", subject=3)
    failed = sent(8, LANE, error="timed out")
    assert check_processed([CARTS[0], other, failed], [b"q 7", b"p 0"]) == []


@pytest.mark.parametrize("places, problems", (
    (PLACES, []),
    (PLACES[:4], [("lost", 4)]),
    ([*PLACES[:2], (1, 2), (1, 3), (0, 1)], []),  # sent after both switches
    ([*PLACES[:3], (0, 2), (0, 1)], [("misplaced", 3)]),  # by the older rule
    ([(1, 0), (0, 0), (1, 1), *PLACES[3:]], [("stored out of order", 1, 2)])))
def test_a_record_lies_where_the_rule_of_its_era_puts_it(places, problems):
    assert named(eras.check_stored(CARTS, carts(places), ERAS)) == problems


def test_a_record_in_two_eras_is_stored_twice():
    again = carts()[0]._replace(offset=3)
    assert ("stored twice", 0) in named(
        eras.check_stored(CARTS, [*carts(), again], ERAS))


@pytest.mark.parametrize("numbers, expired, kinds", (
    ((0, 2, 1, 3, 4), (), ["processed out of order"]),
    ((0, 2, 1, 3, 4), (1,), []),
    ((0, 2, 1, 3, 4), (2,), ["processed out of order"]),
    ((0, 3, 1, 2, 4), (2,), ["processed out of order"]),
    ((1, 0, 2, 3, 4), (1, 2), ["processed out of order"]),
    ((0, 1, 3, 4), (1, 2), ["skipped"])))
def test_an_expired_barrier_excuses_only_swaps_across_it(numbers, expired,
                                                         kinds):
    history = [era._replace(is_guarded=number not in expired)
               for number, era in enumerate(ERAS)]
    assert [problem.kind for problem in eras.check_reader(
        CARTS, carts(), history, values(numbers))] == kinds


def state(phase, switch, active=None):
    """A row for a change that begins just before its switch."""
    return {"phase": phase, "change": switch - 1, "log_index": switch + 1,
            "switch": switch, "partitions": 3, "options": '{"large":-1}',
            "active_partitions": active}


def test_only_a_change_that_was_seen_done_guards_its_era():
    history, switches = chaos_order.History(), [(10, "[0,2]"), (20, "[1,2,0]")]
    assert history.note(state("drain", 10)) is None
    assert history.note(state("done", 10)) == Rule(3)
    unseen = history.eras(switches, carts())[2]
    assert (unseen.rule.home(3), unseen.is_guarded) == (1, False)
    history.note(state("expired", 20, active=2))
    assert history.eras(switches, carts()) == [
        *ERAS[:2], ERAS[2]._replace(is_guarded=False)]
    with pytest.raises(AssertionError, match="without a barrier"):
        history.note(state("expired", 20))


INPUTS = [sent(key, ("payments", 0), ("payments", 0)) for key in (1, 4, 5, 11)]
OUTCOMES = {"w.1": None, "w.2": [1, 4, 5, 11]}


def output(key, mark="w.2", offset=0):
    home, _ = ROUTED.outcome(0, key, b"")
    return Stored(home, offset, b"%d" % key, f"p {key} {mark}".encode())


@pytest.mark.parametrize("copies, outcomes, problems", (
    ([output(1), output(4), output(5)], OUTCOMES, []),
    ([output(1), output(4)], {}, ["the sum is 5, not 10", "missing"]),
    ([output(1), output(4)], OUTCOMES,
     ["the sum is 5, not 10", "missing", "w.2 was committed"]),
    ([output(1), output(4), output(5), output(11)._replace(partition=LANE)], {},
     ["garbled or misplaced"]),
    ([output(1), output(1), output(4), output(5)], {},
     ["the sum is 11, not 10", "stored twice"]),
    ([output(4), output(1), output(5)], {}, ["out of order"]),
    ([output(1), output(4), output(5, "w.1")], OUTCOMES,
     ["w.1 was aborted", "w.2 was committed"]),
    ([output(1), output(4), output(5), output(1)._replace(partition=LANE)], {},
     ["garbled or misplaced"])))
def test_the_verdict_on_a_pipeline(copies, outcomes, problems):
    lines = chaos_sum.check(ROUTED, INPUTS, copies, outcomes)
    assert len(lines) == len(problems), lines
    assert all(map(str.startswith, lines, problems)), lines


@pytest.mark.parametrize("marks, problems", (
    (["w.2"], []),
    ([], ["missing", "w.2 was committed"]),  # offsets without their record
    (["w.0", "w.2"], ["stored twice"]),  # a record without its offsets
    (["w.1", "w.2"], ["stored twice", "w.1 was aborted"])))
def test_the_verdict_without_plugins_needs_no_amount(marks, problems):
    copies = [Stored(("booked", 0), offset, b"0", f"p 0 {mark}".encode())
              for offset, mark in enumerate(marks)]
    lines = chaos_sum.check(BOOKED, [sent(0, ("payments", 0), ("payments", 0))],
                            copies, {"w.1": None, "w.2": [0]})
    assert len(lines) == len(problems), lines
    assert all(map(str.startswith, lines, problems)), lines


def test_each_worker_must_commit_and_abort():
    assert chaos_sum.check_worker("w", OUTCOMES) == []
    assert chaos_sum.check_worker("v", OUTCOMES | {"v.1": None}) == [
        "v has never committed"]


def test_compaction_keeps_the_latest_committed_value_of_each_key():
    old, new = output(1), output(31)
    assert chaos_sum.check_compacted([old, new], [new]) == []
    assert chaos_sum.check_compacted([old, new], [old])
    assert chaos_sum.check_compacted([old, new], [output(1, "w.1"), new])


def test_a_view_shows_exactly_the_matching_records():
    source = {n: Stored(LANE, n, b"%d" % n, b"v") for n in range(20)}

    def kinds(view):
        return [(p.kind, p.copies[0].offset)
                for p in chaos_views.check(source, view, 14)]

    right = {n: source[n] for n in (0, 7)}
    assert kinds(right) == []
    assert kinds({0: source[0]}) == [("skipped by a view", 7)]
    assert kinds(right | {3: source[3]}) == [("revealed by a view", 3)]
    assert kinds(right | {7: source[7]._replace(value=b"w")}) == [
        ("revealed by a view", 7)]


def ledger(amounts):
    """The balances, reminders and state after these payments to account 0."""
    def copies(pairs):
        return [Stored(LANE, at, *pair) for at, pair in enumerate(pairs)]

    sums = list(itertools.accumulate(amounts))
    return {"balances": copies((b"0", b"p %d %d" % pair)
                               for pair in zip(amounts, sums, strict=True)),
            "reminders": copies((b"%d" % n, b"p %d" % n) for n in amounts),
            "state": copies([*((b"0", b"%d" % total) for total in sums),
                             (b"p 5", b"5"), (b"p 5", None)])}


LEDGER = ledger([5, 10])


@pytest.mark.parametrize("planted, kinds", (
    ({}, []),
    ({"balances": ledger([5])["balances"]}, ["missing balance"]),
    ({"balances": ledger([5, 10, 10])["balances"]}, ["surplus balance"]),
    (ledger([10, 5]), ["out of order"]),
    ({"balances": ledger([5])["balances"] + ledger([10])["balances"]},
     ["wrong sum"]),
    ({"reminders": LEDGER["reminders"][1:]}, ["missing reminder"]),
    ({"reminders": ledger([5, 5, 10])["reminders"]}, ["surplus reminder"]),
    ({"state": ledger([5])["state"]}, ["missing state", "surplus state"]),
    ({"state": LEDGER["state"][:-1]}, ["surplus state"])))
def test_a_planted_fault_of_the_lua_pipeline_is_found(planted, kinds):
    problems = chaos_ledger.check([sent(5, LANE), sent(10, LANE)],
                                  **LEDGER | planted)
    assert [line.split(":")[0] for line in problems] == kinds


def delivery(began, offset, kind=ACCEPT, is_confirmed=True):
    return chaos_jobs.Delivery(began, began + 1, 0, offset, b"k", b"v", kind,
                               is_confirmed)


def test_wrong_deliveries_of_a_queue_are_found():
    def found(*deliveries, is_by_key=True):
        return [problem.partition(":")[0] for problem in
                chaos_jobs.check_order(deliveries, is_by_key, -1)]

    assert not found(delivery(0, 7, RELEASE), delivery(2, 7), delivery(4, 8),
                     delivery(4, 7, is_confirmed=False))
    assert not found(delivery(0, 8), delivery(0.5, 7), is_by_key=False)
    assert found(delivery(0, 7), delivery(0.5, 8)) == ["held twice"]
    assert found(delivery(0, 8), delivery(2, 7)) == ["out of order"]
    assert found(delivery(0, 7, RELEASE), delivery(1, 7)) == ["too early"]
    assert found(delivery(0, 7), delivery(2, 7)) == [
        "delivered after its acknowledgement"]


def test_wrongly_finished_records_of_a_queue_are_found():
    def found(kind, *letters):
        return [problem.partition(":")[0] for problem in
                chaos_jobs.check_finished([Stored(LANE, 7, b"k", b"v")],
                                          [delivery(0, 7, kind)], letters)]

    assert found(ACCEPT) == found(REJECT, b"v") == []
    assert found(RELEASE) == ["finished without an acknowledgement"]
    assert found(REJECT) == ["no letter"]
    assert found(ACCEPT, b"v") == ["wrong letter"]


def standstills(*records, read=ALL):
    """Producer p owes a record to two partitions, from time 5 on."""
    return chaos_progress.check({("p", LANE), ("p", OTHER)}, records, 5,
                                {record.values[0] for record in read})


NEW_A, NEW_B, NEW_C = (dataclasses.replace(r, sent_at=6) for r in (A, B, C))


def test_one_record_in_each_partition_is_progress():
    assert standstills(A, NEW_B, NEW_C) == {}
    assert standstills(NEW_A, NEW_B, NEW_C, read=[B, C]) == {}


@pytest.mark.parametrize("change", (
    {"reported_at": None}, {"error": "timed out"}, {"sent_at": 4},
    {"producer": "q"}, {"home": LANE}, {"home": DROPPED}))
def test_a_planted_standstill_of_a_producer_is_found(change):
    assert standstills(dataclasses.replace(NEW_A, **change), NEW_B) == {
        ("p", OTHER): "no acknowledgement"}


def test_a_planted_standstill_of_the_reader_is_found():
    assert standstills(NEW_A, NEW_B, read=[A]) == {
        ("p", LANE): "acknowledged, but not read"}


def test_only_partitions_with_enough_healthy_replicas_owe_progress():
    replicas = {("plain", 0): [1, 2, 3], ("plain", 1): [1, 2],
                ("fragile", 0): [1, 2], ("fragile", 1): [2, 3]}
    assert chaos_progress.writable(replicas, 1) == {("plain", 0)}
    assert chaos_progress.writable(replicas, 4) == set(replicas)
