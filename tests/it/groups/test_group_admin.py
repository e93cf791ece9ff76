"""What operators ask about groups, and groups and offsets that they delete."""
import pytest

import calls
from group_calls import (NON_EMPTY, NOT_FOUND, SUBSCRIBED, delete_groups,
                         delete_offsets, describe, enter, leave, listed, reads,
                         settle, subscription, sync)
from wire import Connection

UNKNOWN_TOPIC = 3
READ, DELETE, DESCRIBE = 3, 6, 8  # numbers of operations


def test_a_group_from_its_first_member_to_its_last(raw, topic):
    states = []

    def look():
        described, found = describe(raw, topic), listed(raw, topic)
        assert described["GroupState"] == found["GroupState"]
        assert described["ProtocolType"] == found["ProtocolType"]
        states.append(described["GroupState"])
        return described

    joined = enter(raw, topic, **reads("a"))
    member, = look()["Members"]
    assert (member["MemberMetadata"], member["MemberAssignment"]) == (b"", b"")
    sync(raw, topic, joined, [(joined["MemberId"], b"all")])
    stable = look()
    member, = stable["Members"]
    assert (stable["ErrorCode"], stable["ProtocolType"],
            stable["ProtocolData"]) == (0, "consumer", "range")
    assert member == {
        "MemberId": joined["MemberId"], "GroupInstanceId": None,
        "ClientId": "raw", "ClientHost": "/127.0.0.1",
        "MemberMetadata": subscription("a"), "MemberAssignment": b"all"}
    leave(raw, topic, joined)
    empty = look()
    assert (empty["Members"], empty["ProtocolData"]) == ([], "")
    assert states == ["CompletingRebalance", "Stable", "Empty"]


@pytest.mark.parametrize("version", range(7))
def test_a_group_that_is_not_there_is_dead(version, raw, topic):
    dead = describe(raw, topic, version)
    assert dead["GroupState"] == "Dead" and dead["Members"] == []
    assert dead["ErrorCode"] == (0 if version < 6 else NOT_FOUND)
    assert version < 6 or topic in dead["ErrorMessage"]


def test_operations_are_told_to_clients_that_ask(raw, topic, create):
    create(topic)
    assert calls.commit(raw, topic, topic, 1) == 0
    assert describe(raw, topic)["AuthorizedOperations"] == -2**31
    told = describe(raw, topic, IncludeAuthorizedOperations=True)
    for operation in READ, DELETE, DESCRIBE:
        assert told["AuthorizedOperations"] >> operation & 1
    for version, operations in (5, told["AuthorizedOperations"]), (6, -2**31):
        unknown = describe(raw, topic + "-unknown", version,
                           IncludeAuthorizedOperations=True)
        assert unknown["AuthorizedOperations"] == operations


@pytest.mark.ours
def test_the_reason_of_a_rebalance_is_told_to_clients_that_ask(
        bootstrap, raw, topic):
    settle(raw, topic)
    assert describe(raw, topic)["RebalanceReason"] is None
    for version in 5, 6:
        assert describe(raw, topic, version, IncludeRebalanceReason=True)[
            "RebalanceReason"] == "a member joined"


def test_groups_are_listed_by_state_and_type(raw, topic, create):
    """Neither filter looks at case; what it does not know lists nothing."""
    create(topic)
    assert calls.commit(raw, topic, topic, 1) == 0
    expected = {"GroupId": topic, "ProtocolType": ""}
    for version in range(4):
        assert listed(raw, topic, version) == expected
    expected["GroupState"] = "Empty"
    assert listed(raw, topic, 4) == expected
    expected["GroupType"] = "classic"
    for filters in ({}, {"StatesFilter": ["Stable", " eMPTy "]},
                    {"TypesFilter": ["Classic"]},
                    {"StatesFilter": ["Empty"], "TypesFilter": ["x", "classic"]
                     }):
        assert listed(raw, topic, **filters) == expected, filters
    for filters in ({"StatesFilter": ["Stable"]}, {"StatesFilter": ["x"]},
                    {"TypesFilter": ["consumer"]}, {"TypesFilter": ["x"]}):
        assert listed(raw, topic, **filters) is None, filters


@pytest.mark.parametrize("version", range(3))
def test_only_groups_without_members_are_deleted(version, raw, topic, create):
    create(topic)
    assert calls.commit(raw, topic + "-simple", topic, 1) == 0
    joined = settle(raw, topic, **reads(topic))
    member = {"GenerationIdOrMemberEpoch": joined["GenerationId"],
              "MemberId": joined["MemberId"]}
    assert calls.commit(raw, topic, topic, 1, **member) == 0
    assert delete_groups(raw, topic, topic + "-simple", topic + "-not", topic,
                         version=version) == {
        topic: NON_EMPTY, topic + "-simple": 0, topic + "-not": NOT_FOUND}
    assert calls.committed(raw, topic) == {(topic, 0): 1}
    assert calls.committed(raw, topic + "-simple") == {}

    leave(raw, topic, joined)
    assert delete_groups(raw, topic, version=version) == {topic: 0}
    assert calls.committed(raw, topic) == {}
    assert listed(raw, topic) is None
    assert delete_groups(raw, topic, version=version) == {topic: NOT_FOUND}
    assert settle(raw, topic)["GenerationId"] == 1, "nothing is left of it"


def test_offsets_of_topics_that_members_read_stay(raw, topic, create):
    other, gone = topic + "-other", topic + "-gone"
    create(topic, 2)
    create(other)
    joined = settle(raw, topic, **reads(topic))
    member = {"GenerationIdOrMemberEpoch": joined["GenerationId"],
              "MemberId": joined["MemberId"]}
    for name in topic, other:
        assert calls.commit(raw, topic, name, 5, **member) == 0
    assert delete_offsets(raw, topic, **{
        topic: [0, 1], other: [0, 7], gone: [0]}) == ({
            (topic, 0): SUBSCRIBED, (topic, 1): SUBSCRIBED, (other, 0): 0,
            (other, 7): UNKNOWN_TOPIC, (gone, 0): UNKNOWN_TOPIC}, 0)
    assert calls.committed(raw, topic) == {(topic, 0): 5}

    leave(raw, topic, joined)
    assert delete_offsets(raw, topic, **{topic: [0, 1]}) == (
        {(topic, 0): 0, (topic, 1): 0}, 0)
    assert calls.committed(raw, topic) == {}
    assert delete_offsets(raw, topic + "-not", **{topic: [0]}) == (
        {}, NOT_FOUND)


def test_a_member_whose_topics_cannot_be_read_may_read_any(
        bootstrap, raw, topic, create):
    create(topic)
    settle(raw, topic, Protocols=[{"Name": "range", "Metadata": b"?"}])
    assert delete_offsets(raw, topic, **{topic: [0]}) == (
        {(topic, 0): SUBSCRIBED}, 0)
    with Connection(bootstrap) as other:
        enter(other, topic + "-connect", ProtocolType="connect")
        assert delete_offsets(raw, topic + "-connect", **{topic: [0]}) == (
            {}, NON_EMPTY)


@pytest.mark.clients(groups=True)
def test_clients_list_change_and_delete_groups(
        client, bootstrap, topic, raw, create):
    create(topic)
    assert calls.commit(raw, topic, topic, 5) == 0
    assert [topic] in client.run("groups", bootstrap, "list")
    state, members = client.run("groups", bootstrap, "describe", topic)[0]
    assert (state.lower(), members) == ("empty", "0")
    assert client.run("groups", bootstrap, "offsets", topic) == [
        [topic, "0", "5"]]
    client.run("groups", bootstrap, "set", topic, topic, 3)
    assert calls.committed(raw, topic) == {(topic, 0): 3}
    client.run("groups", bootstrap, "delete", topic)
    assert listed(raw, topic) is None
