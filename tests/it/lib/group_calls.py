"""Single requests of the classic group protocol, and of a group's operator."""
import struct

MEMBER_ID_REQUIRED = 79
PROTOCOLS = [{"Name": "range", "Metadata": b"hello"}]

NON_EMPTY, NOT_FOUND, SUBSCRIBED = 68, 69, 86


def to_join(group, member="", **values):
    """The fields of a JoinGroup request."""
    return {"GroupId": group, "SessionTimeoutMs": 10000,
            "RebalanceTimeoutMs": 10000, "MemberId": member,
            "ProtocolType": "consumer", "Protocols": PROTOCOLS, **values}


def join(connection, group, version=7, member="", **values):
    return connection.call("JoinGroup", version,
                           **to_join(group, member, **values))


def sync(connection, group, joined, assignments=(), version=5):
    return connection.call(
        "SyncGroup", version, GroupId=group,
        GenerationId=joined["GenerationId"], MemberId=joined["MemberId"],
        ProtocolType="consumer", ProtocolName="range",
        Assignments=[{"MemberId": m, "Assignment": a}
                     for m, a in assignments])


def beat(connection, group, joined, **values):
    return connection.call("Heartbeat", 4, **{
        "GroupId": group, "GenerationId": joined["GenerationId"],
        "MemberId": joined["MemberId"], **values})["ErrorCode"]


def enter(connection, group, **values):
    """Joins as a new member, in the two steps that it takes."""
    asked = join(connection, group, **values)
    assert asked["ErrorCode"] == MEMBER_ID_REQUIRED and asked["MemberId"]
    joined = join(connection, group, member=asked["MemberId"], **values)
    assert joined["ErrorCode"] == 0, joined
    return joined


def subscription(*topics):
    """What a consumer says when it joins, in version 1 of its protocol."""
    names = b"".join(struct.pack(">h", len(t)) + t.encode() for t in topics)
    return (struct.pack(">hi", 1, len(topics)) + names +
            struct.pack(">ii", -1, 0))


def reads(*topics):
    return {"Protocols": [{"Name": "range",
                           "Metadata": subscription(*topics)}]}


def settle(connection, group, **values):
    """A stable group of one member."""
    joined = enter(connection, group, **values)
    answer = sync(connection, group, joined, [(joined["MemberId"], b"all")])
    assert answer["ErrorCode"] == 0
    return joined


def leave(connection, group, joined):
    assert connection.call("LeaveGroup", 2, GroupId=group,
                           MemberId=joined["MemberId"])["ErrorCode"] == 0


def describe(connection, group, version=6, **values):
    described, = connection.call("DescribeGroups", version, Groups=[group],
                                 **values)["Groups"]
    return described


def listed(connection, group, version=5, **filters):
    """The group as it is listed; None: it is not."""
    answer = connection.call("ListGroups", version, **filters)
    assert answer["ErrorCode"] == 0
    found = [g for g in answer["Groups"] if g["GroupId"] == group]
    assert len(found) <= 1
    return found[0] if found else None


def delete_groups(connection, *groups, version=2):
    answer = connection.call("DeleteGroups", version, GroupsNames=groups)
    return {r["GroupId"]: r["ErrorCode"] for r in answer["Results"]}


def delete_offsets(connection, group, **partitions):
    """Names of topics with their partitions -> ({(topic, partition): error},
    the group's error)."""
    answer = connection.call("OffsetDelete", 0, GroupId=group, Topics=[
        {"Name": t, "Partitions": [{"PartitionIndex": p} for p in ps]}
        for t, ps in partitions.items()])
    return {(t["Name"], p["PartitionIndex"]): p["ErrorCode"]
            for t in answer["Topics"]
            for p in t["Partitions"]}, answer["ErrorCode"]
