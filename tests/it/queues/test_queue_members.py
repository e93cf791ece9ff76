"""The members and offsets of share groups, and the tools that show them.
Each group is named like its topic."""
import json
import re

import pytest

import acls
import calls
import heartbeats
import records
import share
from commands import Cli
from group_calls import delete_groups, delete_offsets, listed
from kafka_tools import tool
from secure import BOSS, secure  # noqa: F401
from share_calls import alter, beat, delete, describe, starts
from sql_command import wait_tuples
from txn import producer  # noqa: F401
from waiting import BEFORE_TIMERS, until
from wire import Connection

# ruff: noqa: F811
UNKNOWN_TOPIC, LOADING, INCONSISTENT, INVALID_ID = 3, 14, 23, 24
UNKNOWN_MEMBER, TOPIC_DENIED, INVALID_REQUEST = 25, 29, 42
NON_EMPTY, NOT_FOUND, FENCED = 68, 69, 110


@pytest.fixture
def group(raw, create, topic):
    """Its topic has one partition with five records."""
    name = create("members-" + topic)
    calls.append(raw, name, records.batch([b"job"] * 5))
    until(lambda: raw.call("FindCoordinator", 3, Key=name)["ErrorCode"] == 0
          and describe(raw, name)["ErrorCode"] == NOT_FOUND)
    return name


@pytest.fixture
def worked(raw, bootstrap, group):
    """The group has finished the records 0, 2 and 3, and has no member."""
    assert alter(raw, group, 0) == 0
    with share.Member(bootstrap, group, group) as member:
        jobs = member.take(5)
        member.acknowledge([jobs[0], *jobs[2:4]])
    return group


def test_members_share_a_partition_and_are_described(raw, bootstrap, group):
    with (share.Member(bootstrap, group, group) as one,
          share.Member(bootstrap, group, group) as two):
        told = describe(raw, group)
        assert (told["GroupState"], told["AssignorName"]) == (
            "Stable", "simple")
        assert {m["MemberId"] for m in told["Members"]} == {one.id, two.id}
        for member in told["Members"]:
            assigned, = member["Assignment"]["TopicPartitions"]
            assert member["SubscribedTopicNames"] == [assigned["TopicName"]]
            assert (member["ClientId"], assigned["Partitions"]) == ("raw", [0])
        assert listed(raw, group, TypesFilter=["Share"]) == {
            "GroupId": group, "GroupState": "Stable", "GroupType": "share",
            "ProtocolType": "share"}
        assert delete_groups(raw, group) == {group: NON_EMPTY}
        assert alter(raw, group, 0) == delete(raw, group) == NON_EMPTY
    assert describe(raw, group)["GroupState"] == "Empty"
    assert listed(raw, group)["GroupType"] == "share"
    assert delete_groups(raw, group) == {group: 0}
    assert heartbeats.Member(raw, group, [group]).error() == 0


def test_a_member_gets_new_partitions(raw, bootstrap, group):
    with share.Member(bootstrap, group, group) as member:
        raw.call("CreatePartitions", 2, TimeoutMs=10000, Topics=[
            {"Name": group, "Count": 3, "Assignments": None}])
        until(lambda: member.heartbeat() == 0 and len(member.assigned) == 3)


def test_wrong_heartbeats_are_refused(raw, group):
    epoch = beat(raw, group)["MemberEpoch"]
    for changed, error in (
            ({"GroupId": ""}, INVALID_REQUEST),
            ({"MemberId": ""}, INVALID_REQUEST),
            ({"RackId": ""}, INVALID_REQUEST),
            ({"SubscribedTopicNames": None}, INVALID_REQUEST),
            ({"SubscribedTopicNames": []}, INVALID_REQUEST),
            ({"epoch": -2}, INVALID_REQUEST),
            ({"epoch": epoch, "MemberId": "other"}, UNKNOWN_MEMBER),
            ({"epoch": epoch, "MemberId": "other"}, UNKNOWN_MEMBER),
            ({"epoch": epoch + 9}, FENCED)):
        answer = beat(raw, group, **changed)
        assert answer["ErrorCode"] == error, (changed, answer)


@pytest.mark.parametrize("is_empty", [False, True])
def test_a_share_group_refuses_consumers(raw, group, producer, is_empty):
    assert beat(raw, group)["ErrorCode"] == 0
    assert not is_empty or beat(raw, group, -1)["MemberEpoch"] == -1
    assert heartbeats.Member(raw, group, [group]).error() == NOT_FOUND
    assert raw.call(
        "JoinGroup", 3, GroupId=group, SessionTimeoutMs=10000,
        ProtocolType="consumer",
        Protocols=[{"Name": "range"}])["ErrorCode"] == INCONSISTENT
    for name in "Heartbeat", "SyncGroup", "LeaveGroup":
        assert raw.call(name, 1, GroupId=group,
                        MemberId="m")["ErrorCode"] == UNKNOWN_MEMBER
    for answer in (raw.call("DescribeGroups", 6, Groups=[group]),
                   raw.call("ConsumerGroupDescribe", 1, GroupIds=[group])):
        assert answer["Groups"][0]["ErrorCode"] == NOT_FOUND
    assert calls.commit(raw, group, group, 1) == NOT_FOUND
    assert delete_offsets(raw, group, **{group: [0]})[1] == NOT_FOUND
    p = producer()
    p.succeed(p.add_offsets, group)
    assert p.offset_commit(group, {(group, 0): 1}) == [NOT_FOUND]


def test_a_consumer_group_refuses_share_requests(raw, group):
    assert calls.commit(raw, group, group, 1) == 0
    assert alter(raw, group, 0) == delete(raw, group) == NOT_FOUND
    heartbeats.Member(raw, group, [group]).beat()
    assert beat(raw, group)["ErrorCode"] == NOT_FOUND
    assert describe(raw, group)["ErrorCode"] == NOT_FOUND
    assert starts(raw, group) == {}


@pytest.mark.ours
def test_an_empty_group_is_converted_after_its_transactions(
        raw, group, producer):
    heartbeats.Member(raw, group, [group]).beat().leave()
    p = producer().send_offsets(group, {(group, 0): 3})
    assert beat(raw, group)["ErrorCode"] == LOADING
    p.commit()
    assigned, = until(lambda: beat(raw, group)["Assignment"])["TopicPartitions"]
    assert assigned["Partitions"] == [0]
    assert starts(raw, group) == {0: (3, 2)}
    assert calls.committed(raw, group) == {(group, 0): 3}


@pytest.mark.ours
def test_the_group_of_a_pipeline_never_becomes_a_share_group(raw, group):
    assert beat(raw, "tidemark.pipeline.p")["ErrorCode"] == NOT_FOUND
    assert alter(raw, "tidemark.pipeline.p", 0, topic=group) == NOT_FOUND


def test_offsets_are_set_described_and_deleted(raw, group):
    named = [{"TopicName": group, "Partitions": [0]}]
    assert delete(raw, group) == NOT_FOUND
    assert starts(raw, group, named) == {0: (-1, -1)}
    assert alter(raw, "", 0, topic=group) == INVALID_ID
    assert alter(raw, group, 2) == 0
    assert describe(raw, group)["GroupState"] == "Empty"
    assert starts(raw, group) == starts(raw, group, named) == {0: (2, 3)}
    assert alter(raw, group, 0, partition=9) == UNKNOWN_TOPIC
    assert alter(raw, group, 0, topic=group + "x") == UNKNOWN_TOPIC
    assert alter(raw, group, -1) == 0
    assert starts(raw, group) == {0: (-1, -1)}
    assert [delete(raw, group), delete(raw, group)] == [0, UNKNOWN_TOPIC]
    assert starts(raw, group) == {}


def test_finished_records_are_not_lag_until_a_reset(raw, bootstrap, worked):
    until(lambda: starts(raw, worked)[0][1] == 2)
    assert alter(raw, worked, 1) == 0
    with share.Member(bootstrap, worked, worked) as member:
        assert [(job.offset, job.deliveries) for job in member.take(4)] == [
            (1, 1), (2, 1), (3, 1), (4, 1)]


@pytest.mark.ours
def test_tidemark_group_shows_resets_and_deletes(raw, bootstrap, worked):
    def run(*args):
        return Cli(bootstrap).run("group", *args)

    beat(raw, worked)
    assert re.search(rf"{worked} +Stable +share +1 +2 +share", run("list"))
    text = run("describe", worked)
    assert re.search(rf"protocol: share.*{worked} +0 +1 +5 +2 +any .* m .*SQL",
                     text, re.DOTALL), text
    assert json.loads(run("describe", worked, "--json"))["type"] == "share"
    beat(raw, worked, -1)
    assert "at most 1 record skipped, at most 3 records read again" in run(
        "reset", worked, "--shift", "1", "--dry-run")
    assert "forgets its acknowledgements" in run(
        "reset", worked, "--to", "1", "--yes")
    assert starts(raw, worked) == {0: (1, 4)}
    run("delete", worked, "--yes")
    assert listed(raw, worked) is None
    run("undo", worked, "--yes")
    beat(raw, worked)
    assert starts(raw, worked) == {0: (1, 4)}


@pytest.mark.ours
def test_a_group_that_was_converted_by_mistake_comes_back(
        raw, bootstrap, group):
    assert calls.commit(raw, group, group, 2) == 0
    with share.Member(bootstrap, group, group) as member:
        member.take(3)
    for verb in "delete", "undo":
        Cli(bootstrap).run("group", verb, group, "--yes")
    assert calls.committed(raw, group) == {(group, 0): 2}
    assert heartbeats.Member(raw, group, [group]).error() == 0


@pytest.mark.ours
def test_new_records_are_lag_after_a_trim(raw, bootstrap, worked):
    calls.append(raw, worked, records.batch([b"new"] * 10))
    Cli(bootstrap).run("topic", "trim", worked, "--before", "5", "--yes")
    assert starts(raw, worked)[0][1] >= 10


@pytest.mark.ours
def test_sql_shows_members_and_rebalances(raw, data_dir, group):
    beat(raw, group)
    wait_tuples(data_dir, "select type, member_id, epoch, reason, "
                f"json_extract(assignment, '$.\"{group}\"[0]') from members "
                "join groups using (group_id) join rebalances using (group_id) "
                f"where group_id = '{group}'",
                ("share", "m", 2, "a member joined", 0))


@pytest.mark.ours
def test_a_group_has_its_own_session_and_interval(raw, group):
    share.configure(raw, group, **{"share.session.timeout.ms": 1000,
                                   "share.heartbeat.interval.ms": 200})
    joined = beat(raw, group)
    assert joined["HeartbeatIntervalMs"] == 200
    until(lambda: describe(raw, group)["GroupState"] == "Empty", BEFORE_TIMERS)
    assert beat(raw, group, 2)["ErrorCode"] == UNKNOWN_MEMBER


@pytest.mark.ours
def test_a_restart_and_the_limit_of_groups_lose_no_queue(start_broker):
    broker = start_broker(**{"limits.groups": 2})
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "idle")
        assert alter(raw, "idle", 0) == 0
        epoch = beat(raw, "busy")["MemberEpoch"]
    broker.kill()
    broker.restart()
    with Connection(broker.bootstrap) as raw:
        until(lambda: beat(raw, "busy", epoch)["MemberEpoch"] == epoch)
        assert beat(raw, "new")["ErrorCode"] == heartbeats.NOT_AVAILABLE
        beat(raw, "busy", -1)
        until(lambda: beat(raw, "new")["ErrorCode"] == 0)
        assert starts(raw, "idle") == {0: (0, 0)}


@pytest.mark.ours
def test_descriptions_hide_topics(secure):
    with secure.connect(BOSS) as boss:
        calls.create(boss, "g")
        assert alter(boss, "g", 0) == beat(boss, "g")["ErrorCode"] == 0
        acls.add_users(boss, "ann")
        acls.create(boss, acls.acl("ann", acls.DESCRIBE, "g", acls.GROUP))
    with secure.connect("ann") as ann:
        assert describe(ann, "g")["ErrorCode"] == TOPIC_DENIED
        assert starts(ann, "g") == {}
        assert starts(ann, "g", [{"TopicName": "g", "Partitions": [0]}]) == {
            0: (-1, -1)}


@pytest.mark.slow
def test_kafka_share_groups(raw, bootstrap, group):
    def run(*args, name="consumer.group.ShareGroupCommand"):
        return tool(name, "--bootstrap-server", bootstrap, *args)

    def shown(*args):
        return run("--describe", "--group", group, *args)

    queue = "--group", group, "--topic", group
    run("--reset-offsets", *queue, "--to-earliest", "--execute")
    assert re.search(rf"{group} +0 +0 +5\s", shown("--offsets"))
    assert group in run("--list")
    assert re.search(rf"{group} +Share +share",
                     run("--list", name="GroupsCommand"))
    with share.Member(bootstrap, group, group) as member:
        assert re.search(rf"{member.id} .* {group}:0", shown("--members"))
        member.heartbeat()
        assert re.search(r"Stable +1", shown("--state"))
    assert "Successful" in run("--delete-offsets", *queue)
    assert "was successful" in run("--delete", "--group", group)
