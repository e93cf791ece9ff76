"""The transaction coordinator over restarts, at its limits and in SQL."""
import contextlib
import sqlite3

import pytest

import calls
import txn
from commands import doctor
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

POLICY_VIOLATION, INVALID_COMMIT_OFFSET_SIZE = 44, 28
COORDINATOR_NOT_AVAILABLE = 15


def rows(broker, query):
    calls.ask(f"{broker.dir()}/admin.sock", {"verb": "sync"})
    with contextlib.closing(sqlite3.connect(
            f"file:{broker.dir()}/meta.db?mode=ro", uri=True)) as db:
        return db.execute(query).fetchall()


@pytest.fixture
def site(start_broker):
    """Starts a broker with the topic "t". Gives it, and a maker of producers.
    """
    with contextlib.ExitStack() as stack:
        def start(**settings):
            broker = start_broker(**settings)
            with Connection(broker.bootstrap) as raw:
                calls.create(raw, "t", 4)
            return broker, lambda name, **options: stack.enter_context(
                txn.Producer(broker.bootstrap, name, **options))
        yield start


@pytest.mark.parametrize("new, is_killed", [
    (False, True), pytest.param(True, True, marks=pytest.mark.slow),
    pytest.param(True, False, marks=pytest.mark.slow)])
def test_a_restart_keeps_transactions_in_each_state(site, new, is_killed):
    broker, make = site()
    names = ["open", "committed", "aborted", "fenced"]
    empty = make("empty", new=new).init()
    every = [make(name, new=new, timeout_ms=600000).init() for name in names]
    still_open, committed, aborted, fenced = every
    for index, p in enumerate(every):
        p.send("t", b"a", partition=index)
        p.send_offsets("g", {("t", index): 7})
    make("fenced").init()
    before = {"ProducerId": committed.id, "ProducerEpoch": committed.epoch}
    aborted.abort()
    committed.commit()
    if is_killed:
        broker.kill()
    broker.restart()
    for p in empty, *every:
        p.close()

    with Connection(broker.bootstrap) as raw:
        assert committed.settled(committed.end_txn, True, **before) == 0
        assert fenced.settled(fenced.end_txn, True) == txn.PRODUCER_FENCED
        assert [txn.stable_offset(raw, "g", "t", i) for i in range(4)] == [
            (txn.UNSTABLE_OFFSET_COMMIT, -1), (0, 7), (0, -1), (0, -1)]
        assert txn.read(raw, "t", 0) == []
        still_open.send("t", b"b").commit()
        assert txn.stable_offset(raw, "g", "t", 0) == (0, 7)
        for index in range(4):
            empty.send("t", b"z", partition=index)
        empty.commit()
        for index, values in enumerate([[b"a", b"b"], [b"a"], [], []]):
            assert txn.read(raw, "t", index, until=len(values) + 1) == [
                *values, b"z"]
    ids = {p.id for p in (empty, *every, make("later").init())}
    assert len(ids) == 6


def test_limits_are_named_in_the_log_and_sql_shows_what_passed(site):
    broker, make = site(**{
        "limits.transactional_ids": 2, "limits.transactional_id_length": 8,
        "limits.transaction_partitions": 1, "limits.transaction_offsets": 1,
        "coordinator.transaction_timeout_max": "10m"})
    with Connection(broker.bootstrap) as raw:
        shown = raw.call("DescribeConfigs", 4, Resources=[{
            "ResourceType": 4, "ResourceName": "1",
            "ConfigurationKeys": ["transaction.max.timeout.ms"]}])
    assert [c["Value"] for c in shown["Results"][0]["Configs"]] == ["600000"]
    p = make("one", timeout_ms=600000).init()
    doctor(broker.bootstrap, broker.dir(), code=0)
    make("two", timeout_ms=600000).init().send("t", b"a", partition=3)
    assert "fill 100% of limits.transactional_ids (2)" in str(
        doctor(broker.bootstrap, broker.dir()))
    p.send("t", b"a").send_offsets("g", {("t", 1): 5})
    for setting, request, error in [
        ("limits.transactional_ids (2)", make("three").init_producer_id,
         COORDINATOR_NOT_AVAILABLE),
        ("limits.transactional_id_length", make("x" * 9).init_producer_id,
         txn.INVALID_REQUEST),
        ("coordinator.transaction_timeout_max",
         make("two", timeout_ms=600001).init_producer_id,
         txn.INVALID_TRANSACTION_TIMEOUT),
        ("limits.transaction_partitions (1)",
         lambda: p.add_partitions(("t", 1))[0], POLICY_VIOLATION),
        ("limits.transaction_offsets (1)",
         lambda: p.offset_commit("g", {("t", 2): 5})[0],
         INVALID_COMMIT_OFFSET_SIZE),
    ]:
        assert request() == error
        until(lambda setting=setting: setting in broker.log())

    until(lambda: rows(broker, """
        select transactional_id, state, p.topic, p.partition, group_id, "offset"
        from transactions join transaction_partitions p using (transactional_id)
        join transaction_offsets using (transactional_id)""") == [
            ("one", "Ongoing", "t", 0, "g", 5)])
    p.commit()
    make("two").init()
    until(lambda: rows(broker, """
        select state, serial, (select count(*) from transaction_partitions),
            (select count(*) from transaction_offsets),
            (select "offset" from offsets)
        from transactions where transactional_id = 'one'""") == [
            ("CompleteCommit", 1, 0, 0, 5)])


def test_a_full_table_forgets_the_id_that_was_idle_longest(site):
    """Flink takes a new id for each checkpoint, and repeats its last commit
    after a restore."""
    broker, make = site(**{"limits.transactional_ids": 4})
    still_open = make("open", timeout_ms=600000).init().send("t", b"open")
    jobs = []
    for number in range(5):
        jobs.append(make(f"job-{9 - number}").init().send("t", b"a"))
        jobs[-1].commit()
        if number == 3:
            broker.restart()
            for p in still_open, *jobs:
                p.close()
    assert rows(
        broker, "select transactional_id from transactions order by 1") == [
        ("job-5",), ("job-6",), ("job-7",), ("open",)]
    assert jobs[3].settled(jobs[3].end_txn, True) == 0
    assert make("job-9").init().id != jobs[0].id
    assert jobs[0].add_partitions(("t", 0)) == [txn.INVALID_PRODUCER_ID_MAPPING]
    still_open.commit()
    with Connection(broker.bootstrap) as raw:
        assert txn.read(raw, "t", 0, until=6) == [b"open"] + [b"a"] * 5


def test_a_fenced_producer_stays_fenced_when_its_id_is_forgotten(site):
    broker, make = site(**{"limits.transactional_ids": 1})
    zombie = make("x").init()
    make("x").init()
    make("other").init()
    broker.restart()
    with Connection(broker.bootstrap) as raw:
        until(lambda: raw.call(
            "InitProducerId", 4, TransactionalId="x", ProducerId=zombie.id,
            ProducerEpoch=zombie.epoch,
            TransactionTimeoutMs=60000)["ErrorCode"] == txn.PRODUCER_FENCED)
    assert rows(broker,
                "select transactional_id from transactions") == [("other",)]


def test_groups_with_pending_offsets_count_towards_the_limit(site):
    broker, make = site(**{"limits.groups": 2})
    p, place = make("id", new=True, timeout_ms=600000).init(), {("t", 0): 1}
    p.send_offsets("stored", place).commit()
    p.send_offsets("stored", place).send_offsets("pending", place)
    assert p.offset_commit("third", place) == [txn.COORDINATOR_NOT_AVAILABLE]
    assert p.offset_commit("pending", {("t", 1): 1}) == [0]
    p.abort().send_offsets("third", place).commit()


def test_a_long_list_of_ids_is_whole_or_refused_for_memory(site):
    broker, make = site(**{"limits.memory": "16MiB",
                           "limits.transactional_id_length": 30000})
    names = [f"{i:03}".ljust(30000, "x") for i in range(160)]
    with Connection(broker.bootstrap) as raw:
        one = make("id")

        def add(some):
            for one.transactional_id in some:
                one.init()

        def listed(**filters):
            answer = raw.call("ListTransactions", 2, **filters)
            return answer["ErrorCode"], sorted(
                t["TransactionalId"] for t in answer["TransactionStates"])

        add(names[:100])
        assert listed() == (0, names[:100])
        add(names[100:])
        assert listed() == (-1, [])
        assert listed(TransactionalIdPattern="15.*") == (0, names[150:])
        assert listed(StateFilters=["Ongoing"]) == (0, [])


def test_an_abandoned_transaction_times_out_and_its_id_is_forgotten(site):
    broker, make = site(**{"coordinator.transactional_id_expiration": "2s"})
    p = make("gone", timeout_ms=50)
    until(lambda: p.init().add_partitions(("t", 0)) == [0])
    broker.kill()
    broker.restart()
    p.close()
    until(lambda: p.describe()["ErrorCode"] ==
          txn.TRANSACTIONAL_ID_NOT_FOUND)
    until(lambda: rows(broker, "select * from transactions") == [])
    assert p.end_txn(True) == txn.INVALID_PRODUCER_ID_MAPPING
    before = p.id
    assert p.init().id > before


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_producer_goes_on_when_its_epochs_are_used_up(site):
    broker, make = site()
    p = make("busy", new=True).init()
    first = p.id
    while p.epoch < 32766:
        p.abort()
    p.send("t", b"a").commit()
    assert (p.id > first, p.epoch) == (True, 0)
    assert p.end_txn(True, ProducerId=first, ProducerEpoch=32766) == 0
    p.send("t", b"b").abort().send("t", b"c").commit()
    with Connection(broker.bootstrap) as raw:
        assert txn.read(raw, "t", until=2) == [b"a", b"c"]
