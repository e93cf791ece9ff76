"""Kafka's requests at each broker of a cluster."""
import pytest

import calls
import network
from cluster import RETRIABLE, SECRET, until
from placing import create_on, elect_leaders, moves, reassign
from records import batch
from wire import Connection

UNKNOWN, NO_LEADER, NOT_LEADER, TIMED_OUT = 3, 5, 6, 7
BAD_FACTOR, BAD_ASSIGNMENT, NOT_CONTROLLER = 38, 39, 41
NO_PREFERRED, NO_ELIGIBLE, NOT_NEEDED, NOT_MOVING = 80, 83, 84, 85


def address(broker):
    return f"{broker['Host']}:{broker['Port']}"


def folders(node, prefix=""):
    return sorted(p.name for p in (node.data / "log").glob(prefix + "*")
                  if p.is_dir())


def quorum(node):
    return node.call("DescribeQuorum", 2, Topics=[{
        "TopicName": "__cluster_metadata",
        "Partitions": [{"PartitionIndex": 0}]}])["Topics"][0]["Partitions"][0]


def test_every_broker_describes_the_same_cluster(shared):
    addresses = {n.id: n.bootstrap for n in shared}
    for node in shared:
        for answer, key in ((node.metadata(), "NodeId"),
                            (node.call("DescribeCluster", 2), "BrokerId")):
            assert {b[key]: address(b) for b in answer["Brokers"]} == addresses
            assert answer["ClusterId"] == shared[1].metadata()["ClusterId"]
        until("all name the same controller", lambda n=node: (
            n.call("DescribeCluster", 2)["ControllerId"] ==
            quorum(n)["LeaderId"] == shared.controller().id))
        until("three voters have caught up", lambda n=node: (
            (q := quorum(n))["ErrorCode"] == 0 and
            {v["ReplicaId"]: v["LogEndOffset"] for v in q["CurrentVoters"]} ==
            dict.fromkeys(addresses, q["HighWatermark"])))


def test_every_broker_describes_its_own_settings(shared):
    for node in shared:
        result = node.call("DescribeConfigs", 4, Resources=[{
            "ResourceType": 4, "ResourceName": str(node.id),
            "ConfigurationKeys": None}])["Results"][0]
        values = {c["Name"]: c["Value"] for c in result["Configs"]}
        assert values["node.id"] == str(node.id)
        assert values["default.replication.factor"] == "3"
        assert SECRET not in str(result)


@pytest.mark.parametrize("through", [1, 2, 3])
def test_a_change_through_one_broker_holds_at_once_at_the_others(
        shared, through):
    for other in shared.others(shared[through]):
        topic = f"at-once-{through}"
        with other.connect() as there, shared[through].connect() as here:
            create_on(here, topic, [other.id, through])
            part = calls.produce(there, topic, batch([b"a"]))
            assert (part["ErrorCode"], part["BaseOffset"]) == (0, 0)
            calls.delete(here, topic)
            assert calls.fetch(there, topic)["ErrorCode"] == UNKNOWN
            assert folders(other, topic) == []


def test_any_broker_creates_a_topic_that_a_client_asks_for(shared):
    for node in shared:
        topic = f"asked-{node.id}"
        found = node.call("Metadata", 4, AllowAutoTopicCreation=True,
                          Topics=[{"Name": topic}])["Topics"][0]
        partition = found["Partitions"][0]
        assert sorted(partition["ReplicaNodes"]) == [1, 2, 3]
        calls.append(shared[partition["LeaderId"]], topic, batch([b"a"]))


def test_producer_ids_differ_over_all_brokers(shared):
    assert len({calls.producer_id(n) for n in shared for _ in range(3)}) == 9


def test_only_the_leader_serves_and_the_others_point_to_it(shared):
    topic_id = create_on(shared[1], "led", [2, 3])
    shared.produce("led", [b"a"])
    hint = {"LeaderId": 2,
            "LeaderEpoch": shared.partition("led")["LeaderEpoch"]}
    for node in shared[1], shared[3]:
        produced = node.call("Produce", 11,
                             **calls.to_produce("led", batch([b"b"])))
        fetched = node.call("Fetch", 16, Topics=[{
            "TopicId": topic_id, "Partitions": [{"Partition": 0}]}])
        for answer, key in ((produced, "PartitionResponses"),
                            (fetched, "Partitions")):
            part = answer["Responses"][0][key][0]
            assert part["ErrorCode"] == NOT_LEADER
            assert part["CurrentLeader"] == hint
            assert [(e["NodeId"], address(e)) for e in
                    answer["NodeEndpoints"]] == [(2, shared[2].bootstrap)]
        named = {"Name": "led", "Partitions": [{"PartitionIndex": 0}]}
        for name, version, topic in (
                ("ListOffsets", 5, named), ("DeleteRecords", 2, named),
                ("OffsetForLeaderEpoch", 3,
                 {"Topic": "led", "Partitions": [{"Partition": 0}]}),
                ("DescribeProducers", 0,
                 {"Name": "led", "PartitionIndexes": [0]})):
            answer = node.call(name, version, Topics=[topic])["Topics"][0]
            assert answer["Partitions"][0]["ErrorCode"] == NOT_LEADER, name
    assert shared.read("led") == [(0, b"a")]


def test_a_partition_moves_with_its_records(shared):
    def sizes():
        return {n.id: t["Partitions"][0]["PartitionSize"] for n in shared
                for t in n.call("DescribeLogDirs", 4, Topics=None)[
                    "Results"][0]["Topics"] if t["Name"] == "moved"}

    create_on(shared[3], "moved", [1, 2])
    shared.produce("moved", [b"a", b"b"])
    size = len(batch([b"a", b"b"]))
    assert sizes() == {1: size, 2: size}
    assert folders(shared[3], "moved") == []
    with shared[1].connect() as waiting:
        waiting.send("Fetch", 11,
                     **calls.to_fetch("moved", 2, wait=120_000, low=1))
        assert reassign(shared[2], "moved", [3, 2]) == 0
        part = waiting.receive("Fetch", 11)["Responses"][0]["Partitions"][0]
        assert part["ErrorCode"] == NOT_LEADER
    until("the old copy is gone", lambda: folders(shared[1], "moved") == [])
    assert sizes() == {2: size, 3: size}
    assert shared.read("moved") == [(0, b"a"), (1, b"b")]


def test_bad_moves_are_refused_one_by_one(shared):
    node = shared.others(shared.controller())[0]
    create_on(node, "stays", [1, 2])
    cases = [(1, [1], UNKNOWN), (0, [], BAD_ASSIGNMENT),
             (0, [1, 1], BAD_ASSIGNMENT), (0, [1, 2], 0),
             (0, [1, 9], BAD_ASSIGNMENT), (0, [1, -1], BAD_ASSIGNMENT),
             (0, None, NOT_MOVING), (0, [1], BAD_FACTOR)]
    answer = node.call(
        "AlterPartitionReassignments", 1, AllowReplicationFactorChange=False,
        Topics=[{"Name": "stays", "Partitions": [
            {"PartitionIndex": i, "Replicas": r} for i, r, _ in cases]}])
    assert [p["ErrorCode"] for p in answer["Responses"][0]["Partitions"]] == [
        error for _, _, error in cases]
    assert reassign(node, "missing", [1]) == UNKNOWN
    assert shared.partition("stays")["ReplicaNodes"] == [1, 2]


def test_the_preferred_replica_is_elected(shared):
    create_on(shared[1], "elected", [1, 2, 3])
    assert elect_leaders(shared[3], "elected")["ErrorCode"] == NOT_NEEDED
    for first, topics in ((2, [{"Topic": "elected", "Partitions": [0]}]),
                          (3, None)):
        assert reassign(shared[1], "elected", [first, 5 - first, 1]) == 0
        answer = shared[first].call("ElectLeaders", 2, TopicPartitions=topics)
        assert answer["ErrorCode"] == 0
        assert {shared.partition("elected", 0, n)["LeaderId"]
                for n in shared} == {first}


def test_a_broker_is_down_and_comes_back(cluster):
    node = cluster.controller()
    down, third = cluster.others(node)
    for topic in "kept", "moved", "deleted", "again":
        create_on(node, topic, [down.id, node.id, third.id])
        cluster.produce(topic, [b"old"])
    create_on(node, "alone", [down.id])
    create_on(node, "waits", [node.id])
    down.stop()
    cluster.wait_brokers()

    for asked in node, third:
        check_descriptions_without(asked, down)
    assert elect_leaders(third, "kept")["ErrorCode"] == NO_PREFERRED
    unclean = elect_leaders(third, "alone", kind=1)
    assert unclean["ErrorCode"] == NO_ELIGIBLE
    assert "tidemark cluster elect" in unclean["ErrorMessage"]

    assert reassign(third, "waits", [down.id]) == 0
    for topics in None, [{"Name": "waits", "PartitionIndexes": [0, 0, 7]}]:
        assert moves(node, topics) == [
            ("waits", [down.id, node.id], [down.id], [node.id])]
    assert reassign(node, "waits", None) == 0
    assert moves(third) == []
    assert cluster.partition("waits")["ReplicaNodes"] == [node.id]

    assert reassign(node, "moved", [node.id, third.id]) == 0
    calls.delete(node, "deleted")
    calls.delete(node, "again")
    create_on(node, "again", [node.id, down.id])
    cluster.start().wait_in_sync()
    assert folders(down) == ["again-0", "alone-0", "kept-0"]
    assert down.on_disk("again") == []


def check_descriptions_without(node, down):
    page = node.call("DescribeTopicPartitions", 0,
                     Topics=[{"Name": "alone"}, {"Name": "kept"}])
    for answer in node.metadata("alone", "kept"), page:
        alone, kept = (t["Partitions"][0] for t in answer["Topics"])
        assert (alone["ErrorCode"], alone["LeaderId"]) == (NO_LEADER, -1)
        assert kept["OfflineReplicas"] == [down.id]
        assert set(kept["IsrNodes"]) == {1, 2, 3} - {down.id}
    assert alone["EligibleLeaderReplicas"] == [down.id]
    assert len(node.call("DescribeCluster", 2)["Brokers"]) == 2
    brokers = node.call("DescribeCluster", 2,
                        IncludeFencedBrokers=True)["Brokers"]
    assert [b["BrokerId"] for b in brokers if b["IsFenced"]] == [down.id]


def test_a_clients_fetch_is_never_a_followers(cluster):
    leader = cluster.controller()
    follower = cluster.others(leader)[0]
    create_on(leader, "t", [leader.id, follower.id],
              **{"min.insync.replicas": 2})
    cluster.produce("t", [b"safe"])
    follower.kill()
    assert calls.produce(leader, "t", batch([b"one copy"]),
                         acks=1)["BaseOffset"] == 1
    for replica_id in follower.id, -2, -1:
        for offset in 2, 1:
            part = leader.call("Fetch", 11, **{
                **calls.to_fetch("t", offset), "ReplicaId": replica_id})[
                "Responses"][0]["Partitions"][0]
            assert part["ErrorCode"] == (NOT_LEADER if replica_id > 0 else 0)
            assert calls.offsets(part) == []
    assert calls.look_up(leader, "t", -1)[0] == 1


def test_a_broker_that_is_cut_off_sends_its_clients_away(new_cluster):
    cluster = new_cluster(network=network.cuttable).start()
    node = cluster.others(cluster.controller())[0]
    create_on(node, "t", [node.id, *(n.id for n in cluster.others(node))])
    cluster.produce("t", [b"a"])
    cluster.network.isolate(node)
    with node.connect() as admin, node.connect() as producer:
        admin.send("DeleteTopics", 5, TopicNames=["other"])
        producer.send("InitProducerId", 4, TransactionalId=None)
        answer = node.call("Produce", 9, **calls.to_produce(
            "t", batch([b"lost"]), timeout_ms=120_000))
        assert answer["Responses"][0]["PartitionResponses"][0][
            "ErrorCode"] == NOT_LEADER
        assert cluster.partition("t", 0, node)["LeaderId"] == -1
        assert calls.fetch(node, "t")["ErrorCode"] == NOT_LEADER
        assert admin.receive("DeleteTopics", 5)["Responses"][0][
            "ErrorCode"] in (NOT_CONTROLLER, TIMED_OUT)
        assert producer.receive("InitProducerId", 4)["ErrorCode"] in RETRIABLE
    cluster.produce("t", [b"b"])
    cluster.network.heal()
    cluster.wait_in_sync()
    assert cluster.read("t") == [(0, b"a"), (1, b"b")]


def test_a_client_gets_the_addresses_of_its_own_listener(new_cluster):
    cluster = new_cluster()
    office = {i: cluster.network.address() for i in (1, 2)}
    for i, bind in office.items():
        cluster[i].settings |= {
            "listeners.2.name": "OFFICE", "listeners.2.bind": bind,
            "listeners.2.advertise": f"b{i}.example:9092"}
    create_on(cluster.start()[1], "t", [3])
    with Connection(office[1]) as connection:
        answer = connection.call("Metadata", 12, Topics=None)
    assert list(map(address, answer["Brokers"])) == [
        "b1.example:9092", "b2.example:9092"]
    assert answer["Topics"][0]["Partitions"][0]["ErrorCode"] == NO_LEADER
    assert ",".join(map(address, cluster[1].metadata()["Brokers"])) == (
        cluster.bootstrap)


def test_the_logs_of_a_running_broker_follow_a_snapshot(cluster):
    node = cluster.controller()
    late, third = cluster.others(node)
    for topic in "kept", "moved", "deleted", "again":
        create_on(node, topic, [late.id, node.id, third.id])
        cluster.produce(topic, [b"old"])
    late.pause()
    cluster.wait_brokers()
    assert reassign(node, "moved", [node.id, third.id]) == 0
    for topic in "deleted", "again":
        calls.delete(node, topic)
    for topic in "again", "new":
        create_on(node, topic, [node.id, late.id])
    megabyte = [{"Name": "kept", "Partitions": [
        {"PartitionIndex": 0, "CommittedMetadata": "x" * 4000}] * 260}]
    for _ in range(100):  # the quorum keeps 64 MiB below a checkpoint
        until("a commit", lambda: cluster.controller().call(
            "OffsetCommit", 7, GroupId="g", Topics=megabyte)[
                "Topics"][0]["Partitions"][0]["ErrorCode"] == 0)
    late.resume()
    until("a snapshot", lambda: "installed a snapshot" in late.log.read_text())
    cluster.wait_in_sync()
    until("the old folders are gone",
          lambda: folders(late) == ["again-0", "kept-0", "new-0"])
    assert late.on_disk("again") == []
    assert late.on_disk("kept") == node.on_disk("kept")
