"""The controller coordinates all groups, and its successor continues."""
import calls
import network
from cluster import until
from coordinating import ask, coordinator

NOT_AVAILABLE, NOT_COORDINATOR, REBALANCING = 15, 16, 27


def check_committed(cluster, offset):
    found = ask(cluster, "OffsetFetch", 7, GroupId="g", Topics=None)["Topics"]
    assert found[0]["Partitions"][0]["CommittedOffset"] == offset


def to_join(group):
    return {"GroupId": group, "SessionTimeoutMs": 300_000,
            "RebalanceTimeoutMs": 300_000, "ProtocolType": "test",
            "Protocols": [{"Name": "p", "Metadata": b""}]}


def stable_member(node, group):
    """The fields by which the group's only member identifies itself."""
    joined = node.call("JoinGroup", 3, **to_join(group))
    member = {key: joined[key] for key in ("MemberId", "GenerationId")}
    synced = node.call("SyncGroup", 3, GroupId=group, **member, Assignments=[
        {"MemberId": member["MemberId"], "Assignment": b"all"}])
    assert synced["ErrorCode"] == 0, (joined, synced)
    return member


def heartbeat(node, group, member):
    return node.call("Heartbeat", 3, GroupId=group, **member)["ErrorCode"]


def commit(node, group, member, offset):
    return calls.commit(node, group, "t", offset, MemberId=member["MemberId"],
                        GenerationIdOrMemberEpoch=member["GenerationId"])


def listed(cluster):
    return sorted(group["GroupId"] for node in cluster.running()
                  for group in node.call("ListGroups", 4)["Groups"])


def members_in_memory(node):
    return calls.ask(node.data / "admin.sock", {"verb": "live.members"})


def test_only_the_controller_serves_and_lists_groups(cluster):
    cluster.create("t")
    node = coordinator(cluster)
    assert node is cluster.controller()
    member = stable_member(node, "g")
    assert calls.commit(node, "simple", "t", 1) == 0
    for other in cluster.others(node):
        found = other.call("FindCoordinator", 0, Key="any")
        assert f"{found['Host']}:{found['Port']}" == node.bootstrap
        assert heartbeat(other, "g", member) == NOT_COORDINATOR
        assert commit(other, "g", member, 1) == NOT_COORDINATOR
        answers = [
            other.call("JoinGroup", 3, **to_join("g")),
            other.call("LeaveGroup", 1, GroupId="g", MemberId="m"),
            other.call("OffsetFetch", 7, GroupId="g", Topics=None),
            other.call("OffsetDelete", 0, GroupId="simple", Topics=[]),
            other.call("DescribeGroups", 5, Groups=["g"])["Groups"][0],
            other.call("DeleteGroups", 2, GroupsNames=["g"])["Results"][0]]
        assert {a["ErrorCode"] for a in answers} == {NOT_COORDINATOR}
    assert listed(cluster) == ["g", "simple"]


def test_each_successor_continues_without_a_rebalance(cluster):
    cluster.create("t")
    member = stable_member(coordinator(cluster), "g")
    for offset, end in enumerate(("kill", "stop", "kill")):
        until("the commit", lambda at=offset: commit(
            coordinator(cluster), "g", member, at) == 0)
        getattr(coordinator(cluster), end)()
        assert ask(cluster, "Heartbeat", 3, GroupId="g",
                   **member)["ErrorCode"] == 0
        check_committed(cluster, offset)
        assert ask(cluster, "SyncGroup", 3, GroupId="g", **member,
                   Assignments=[])["Assignment"] == b"all"
        cluster.start()
        until("the group is listed once", lambda: listed(cluster) == ["g"])


def test_a_coordinator_that_is_cut_off_lets_its_groups_go(new_cluster):
    cluster = new_cluster(network=network.cuttable).start()
    cluster.create("t")
    old = coordinator(cluster)
    member = stable_member(old, "g")
    assert commit(old, "g", member, 1) == 0
    assert member["MemberId"] in str(members_in_memory(old))
    joined = old.call("JoinGroup", 3, **to_join("unsaved"))
    with old.connect() as parked, old.connect() as saving:
        parked.send("JoinGroup", 3, **to_join("g"))
        until("the join is parked",
              lambda: heartbeat(old, "g", member) == REBALANCING)
        cluster.network.isolate(old)
        saving.send("SyncGroup", 3, GroupId="unsaved", Assignments=[],
                    MemberId=joined["MemberId"], GenerationId=1)
        assert commit(old, "g", member, 2) in (NOT_COORDINATOR, NOT_AVAILABLE)
        assert parked.receive("JoinGroup", 3)["ErrorCode"] == NOT_COORDINATOR
        assert saving.receive("SyncGroup", 3)["ErrorCode"] in (
            NOT_COORDINATOR, NOT_AVAILABLE)
    assert member["MemberId"] not in str(members_in_memory(old))
    assert old.call("FindCoordinator", 3, Key="g")["ErrorCode"] == NOT_AVAILABLE
    assert ask(cluster, "Heartbeat", 3, GroupId="g", **member)["ErrorCode"] == 0
    cluster.network.heal()
    check_committed(cluster, 1)


def test_a_deposed_coordinator_serves_no_old_offset(new_cluster):
    cluster = new_cluster(network=network.cuttable).start()
    cluster.create("t")
    old = coordinator(cluster)
    with old.connect() as connection:
        assert calls.commit(connection, "g", "t", 1) == 0
        old.pause()
        cluster.network.isolate(old)  # it wakes up without hearing the news
        assert calls.commit(coordinator(cluster), "g", "t", 2) == 0
        connection.send("OffsetFetch", 7, GroupId="g", Topics=None)
        old.resume()
        answer = connection.receive("OffsetFetch", 7)
    assert (answer["ErrorCode"], answer["Topics"]) == (NOT_COORDINATOR, [])
