"""The tables `lag` and `groups`, and the other places that show lag."""
import json
import time

import pytest

from calls import append, commit, create
from commands import Cli, Groups, command, doctor
from consumers import assignment
from group_calls import join, sync, to_join
from http_clients import LISTENER, Pages, value
from lag_samples import query
from records import batch
from sql_command import QUESTIONS, rows, tuples, wait_rows, wait_tuples
from txn import Producer
from wire import Connection

pytestmark = pytest.mark.ours

QUICK = {"coordinator.initial_rebalance_delay": "0s"}
PATIENT = {"SessionTimeoutMs": 300000, "RebalanceTimeoutMs": 300000}


def enter(raw, group, assigned):
    """The only member of a group; what its commits must name."""
    joined = join(raw, group, version=3, **PATIENT)
    synced = sync(raw, group, joined, [(joined["MemberId"], assigned)])
    assert synced["ErrorCode"] == 0, synced
    return {"MemberId": joined["MemberId"],
            "GenerationIdOrMemberEpoch": joined["GenerationId"]}


def leave(raw, group, member):
    assert raw.call("LeaveGroup", 1, GroupId=group,
                    MemberId=member["MemberId"])["ErrorCode"] == 0


def test_assigned_partitions_without_a_commit_have_lag(start_broker):
    broker = start_broker(**QUICK, **LISTENER)
    cli = Cli(broker.bootstrap)
    with Connection(broker.bootstrap) as raw:
        create(raw, "a", 2)
        create(raw, "b")
        for topic in "ab":
            append(raw, topic, batch([b"x"] * 300))
        cli.run("topic", "trim", "b", "--before", "100", "--yes")
        never = enter(raw, "never", assignment(
            {"a": [0, 1, 1, 2, -1], "unknown": [0]}))
        half = enter(raw, "half", assignment({"a": [0], "b": [0]}))
        enter(raw, "garbled", b"\0\1\xff")
        assert commit(raw, "half", "a", 290, **half) == 0
        assert tuples(broker, "select group_id, topic, partition, offset, lag,"
                      " lost, committed_at is null, behind_ms is null from lag"
                      " order by 1, 2, 3") == [
            ("half", "a", 0, 290, 10, 0, 0, 0),
            ("half", "a", 1, None, 0, 0, 1, 0),
            ("half", "b", 0, None, 200, 0, 1, 0),
            ("never", "a", 0, None, 300, 0, 1, 0),
            ("never", "a", 1, None, 0, 0, 1, 0)]
        assert tuples(broker, "select count(*) from lag where lag > '30'"
                      " and partition = '0'") == [(2,)]
        assert tuples(broker, "select distinct owner from lag"
                      " where group_id = 'half' and partition = 0") == [
            (half["MemberId"],)]
        metrics = Pages(broker).metrics()
        assert [value(metrics, "group_lag_records", group=group, topic=topic)
                for group, topic in (("half", "a"), ("half", "b"),
                                     ("never", "a"))] == [10, 200, 300]
        assert [line.split() for line in cli.lines("group", "list")] == [
            ["GROUP", "STATE", "TYPE", "MEMBERS", "LAG", "PROTOCOL"],
            ["garbled", "Stable", "consumer", "1", "-", "classic"],
            ["half", "Stable", "consumer", "1", "210", "classic"],
            ["never", "Stable", "consumer", "1", "300", "classic"]]
        half = json.loads(cli.run("group", "describe", "half", "--json"))
        assert [(p["committed_offset"], p["lag"])
                for p in half["partitions"]] == [
                    (290, 10), (None, 0), (None, 200)]
        leave(raw, "never", never)
        wait_rows(broker.dir(), "select 1 where not exists "
                  "(select 1 from lag where group_id = 'never')")


def test_a_stopped_group_lags_in_all_partitions_of_its_topics(start_broker):
    """A group without members chooses its partitions, so others don't count."""
    broker = start_broker(**QUICK, **LISTENER)
    cli, groups = Cli(broker.bootstrap), Groups(broker.dir())
    with Connection(broker.bootstrap) as raw:
        create(raw, "t", 2)
        create(raw, "unread")
        member = enter(raw, "stopped", assignment({"t": [0, 1], "unread": [0]}))
        assert commit(raw, "stopped", "t", 4, **member) == 0
        leave(raw, "stopped", member)
        assert commit(raw, "assigns", "t", 4) == 0
        # The stopped group gets the offset 0 in the new partition.
        cli.run("topic", "alter", "t", "--partitions", "3", "--yes")
        for partition in range(3):
            append(raw, "t", batch([b"x"] * 10), partition=partition)
    wait_tuples(broker.dir(), "select group_id, topic, partition, offset, lag"
                " from lag order by 1, 3", ("assigns", "t", 0, 4, 6),
                ("stopped", "t", 0, 4, 6), ("stopped", "t", 1, None, 10),
                ("stopped", "t", 2, 0, 10))
    assert cli.run("sql", "select * from lag", "--csv").count("\n") == 5
    metrics = Pages(broker).metrics()
    assert [value(metrics, "group_lag_records", group=group, topic="t")
            for group in ("assigns", "stopped")] == [6, 26]
    assert [line.split()[4] for line in cli.lines("group", "list")[1:]] == [
        "6", "26"]
    assert "markers" not in cli.run("group", "describe", "stopped")

    query = "select group_id, topic, partition, {} as offset from lag"
    assert "add `where offset is not null`" in groups.run(
        "reset", "--from-sql", query.format("null"), "--dry-run", code=1)
    earlier = query.format("max(offset - 1, 0)")
    assert groups.change("reset", "--from-sql", earlier) == {
        ("assigns", 0): (4, 3), ("stopped", 0): (4, 3), ("stopped", 2): (0, 0)}


def test_commands_and_sql_tell_when_lag_counts_markers(start_broker):
    broker = start_broker()
    cli = Cli(broker.bootstrap)
    with (Connection(broker.bootstrap) as raw,
          Producer(broker.bootstrap, "id") as producer):
        create(raw, "t")
        producer.init()
        for _ in range(30):
            producer.send("t", b"x")
            producer.commit()
        producer.await_markers()
        append(raw, "t", batch([b"x"]))
        for group, offset, warns in (("after", 60, False), ("before", 0, True)):
            assert commit(raw, group, "t", offset) == 0
            listed = command("group", "list", "--server", broker.bootstrap)
            assert ("markers" in listed.stderr) == warns
    assert "markers" in cli.lines("group", "describe", "before")[-1]
    assert "markers" not in cli.run("group", "describe", "after")
    for column, group, warns in (("lag", "before", True),
                                 ("lag", "after", False),
                                 ("offset", "before", False)):
        _, said = query(broker.dir(),
                        f"select {column} from lag where group_id = '{group}'")
        assert ("markers" in said) == warns


def test_records_that_were_deleted_unread_are_lost(start_broker):
    broker = start_broker(**LISTENER)
    cli = Cli(broker.bootstrap)
    lag = "select group_id, lag, lost, catch_up_ms from lag order by 1"
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 120))
        assert commit(raw, "late", "t", 20) == 0
        assert commit(raw, "prompt", "t", 120) == 0
    cli.run("topic", "trim", "t", "--before", "120", "--yes")
    assert tuples(broker, lag) == [("late", 100, 100, 0), ("prompt", 0, 0, 0)]
    metrics = Pages(broker).metrics()
    assert [value(metrics, "group_lost_records", group=group, topic="t")
            for group in ("late", "prompt")] == [100, 0]
    found = doctor(broker.bootstrap, broker.dir(), code=1)
    assert [row[2] for row in found if row[1] == "problem"] == [
        'group "late" is behind the first record of topic "t": 100 records '
        "were deleted before the group read them"]
    cli.run("group", "reset", "late", "--topic", "t", "--shift", "0", "--yes",
            "--data", broker.dir())
    assert tuples(broker, lag)[0] == ("late", 0, 0, 0)
    doctor(broker.bootstrap, broker.dir(), code=0)


def test_every_listed_group_has_a_state(start_broker):
    broker = start_broker(**QUICK)
    with (Connection(broker.bootstrap) as raw,
          Connection(broker.bootstrap) as other):
        create(raw, "t")
        assert commit(raw, "commits", "t", 0) == 0
        leave(raw, "left", enter(raw, "left", b""))
        enter(raw, "stable", b"")
        join(raw, "new", version=3, **PATIENT)
        enter(raw, "waits", b"")
        other.send("JoinGroup", 3, **to_join("waits", "", **PATIENT))
        wait_rows(broker.dir(), "select 1 from groups"
                  " where state = 'PreparingRebalance'")
        states = tuples(broker, "select group_id, state from groups order by 1")
        assert states == [
            ("commits", "Empty"), ("left", "Empty"),
            ("new", "CompletingRebalance"), ("stable", "Stable"),
            ("waits", "PreparingRebalance")]
        assert states == [(g["group"], g["state"]) for g in map(
            json.loads, Cli(broker.bootstrap).lines("group", "list", "--json"))]
    assert list(rows(broker.dir(), "select * from groups")[0]) == [
        "group_id", "generation", "protocol_type", "protocol", "leader",
        "saved_at", "state", "type", "topics_digest", "assignor_digest"]


def test_one_query_tells_whether_lag_grows_and_when_it_ends(start_broker):
    """Each round adds 10 records; one group reads 1, and the other 100."""
    broker = start_broker(**QUICK)
    question = QUESTIONS["Is lag growing, and when will it be gone?"]
    rates = ("select consumed_per_second, catch_up_ms from lag"
             " where group_id = 'fast'")
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", *[batch([b""] * 20000, gzipped=True)] * 5)
        fast = enter(raw, "fast", assignment({"t": [0]}))
        for turn in range(1000):
            append(raw, "t", batch([b"x"] * 10))
            assert commit(raw, "slow", "t", turn) == 0
            assert commit(raw, "fast", "t", 100 * turn, **fast) == 0
            time.sleep(0.1)
            found = {row["group_id"]: row for row in rows(
                broker.dir(), question)} if turn % 5 == 4 else None
            if (found and found["fast"]["gone_at"]
                    and (found["slow"]["growth_per_second"] or 0) > 0):
                break
        else:
            pytest.fail("the rates never showed")
        assert found["fast"]["growth_per_second"] < 0
        assert found["slow"]["gone_at"] is None
        leave(raw, "fast", fast)
    wait_rows(broker.dir(), "select 1 from main.groups where leader is null")
    assert tuples(broker, rates) == [(0, None)]
    Cli(broker.bootstrap).run("group", "reset", "slow", "--to", "50000",
                              "--yes", "--data", broker.dir())
    no_speed = ("select count(*) from lag where catch_up_ms is null"
                " and ifnull(consumed_per_second, 0) = 0")
    assert tuples(broker, no_speed) == [(2,)]
    broker.kill()
    broker.restart()
    assert tuples(broker, no_speed) == [(2,)]
    wait_rows(broker.dir(), "select 1 from lag where produced_per_second = 0")


def test_the_growth_of_a_new_group_counts_partitions_it_has_not_read(
        start_broker):
    """The group reads 1 record of partition 0 a round, and partition 1, for
    which it has no consumed rate yet, gets 100."""
    broker = start_broker(**QUICK)
    question = QUESTIONS["Is lag growing, and when will it be gone?"]
    with Connection(broker.bootstrap) as raw:
        create(raw, "t", 2)
        append(raw, "t", batch([b""] * 2000))
        new = enter(raw, "new", assignment({"t": [0, 1]}))
        (first,) = rows(broker.dir(), question)
        assert (first["records"], first["gone_at"]) == (2000, None)
        for turn in range(1000):
            append(raw, "t", batch([b""] * 100), partition=1)
            assert commit(raw, "new", "t", turn, **new) == 0
            time.sleep(0.1)
            (found,) = rows(broker.dir(), question)
            if (found["growth_per_second"] or 0) > 0:
                break
        else:
            pytest.fail("the lag never grew")
    assert found["gone_at"] is None


def test_group_list_asks_for_many_groups_at_once(start_broker):
    """More groups than one request takes, on 40 topics."""
    broker = start_broker(**LISTENER)
    groups, topics = 1100, 40

    def requests():
        return sum(count for key, count in Pages(broker).metrics().items()
                   if key[0] == "tidemark_requests_total")

    with Connection(broker.bootstrap) as raw:
        for n in range(topics):
            create(raw, f"t{n}", 2)
            append(raw, f"t{n}", batch([b"x"] * (10 + n)), partition=1)
        for first in range(0, groups, 100):
            for n in range(first, first + 100):
                raw.send("OffsetCommit", 7, GroupId=f"g{n:04}", Topics=[{
                    "Name": f"t{n % topics}", "Partitions": [
                        {"PartitionIndex": 1, "CommittedOffset": n % 7}]}])
            for _ in range(100):
                raw.receive_frame()
    before = requests()
    listed = map(json.loads,
                 Cli(broker.bootstrap).lines("group", "list", "--json"))
    assert [(g["group"], g["members"], g["lag"]) for g in listed] == [
        (f"g{n:04}", 0, 10 + n % topics - n % 7) for n in range(groups)]
    assert 0 < requests() - before < 30
