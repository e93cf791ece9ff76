"""What administrators ask about brokers, partitions and their logs."""
import time

import pytest

from calls import append, fetch, look_up, offsets, producer_id, trim
from records import batch
from wire import Connection

EARLIEST, LATEST = -2, -1


def errors_of(topics, name="Partitions"):
    return [p["ErrorCode"] for t in topics for p in t[name]]


@pytest.mark.parametrize("version", range(3))
def test_the_cluster_is_described_as_in_metadata(version, raw):
    answer = raw.call("DescribeCluster", version,
                      IncludeClusterAuthorizedOperations=True)
    known = raw.call("Metadata", 9, Topics=[])
    assert answer["ErrorCode"] == 0
    assert answer["ClusterId"] == known["ClusterId"]
    assert answer["ClusterAuthorizedOperations"] == 8096
    assert [(b["BrokerId"], b["Host"], b["Port"])
            for b in answer["Brokers"]] == [
        (b["NodeId"], b["Host"], b["Port"]) for b in known["Brokers"]]
    assert answer["ControllerId"] in [b["BrokerId"] for b in answer["Brokers"]]


@pytest.mark.parametrize("kind,error", [(1, 0), (2, 114), (0, 115), (3, 115)])
def test_a_broker_answers_for_brokers_alone(kind, error, raw):
    answer = raw.call("DescribeCluster", 1, EndpointType=kind)
    assert answer["ErrorCode"] == error
    assert bool(answer["ErrorMessage"]) == bool(error)
    assert len(answer["Brokers"]) == (0 if error else 1)


def page(raw, names, limit=2000, cursor=None):
    """[(topic, error, [partition])] and the next cursor."""
    answer = raw.call("DescribeTopicPartitions", 0, Topics=[
        {"Name": n} for n in names], ResponsePartitionLimit=limit,
        Cursor=cursor and {"TopicName": cursor[0],
                           "PartitionIndex": cursor[1]})
    following = answer["NextCursor"]
    return [(t["Name"], t["ErrorCode"],
             [p["PartitionIndex"] for p in t["Partitions"]])
            for t in answer["Topics"]], following and (
                following["TopicName"], following["PartitionIndex"])


def test_partitions_are_described_in_pages(raw, topic, create):
    one, other, absent = (topic + end for end in "acb")
    create(one, 5)
    create(other, 2)
    names = [other, absent, one, one]
    assert page(raw, names) == (
        [(one, 0, [0, 1, 2, 3, 4]), (absent, 3, []), (other, 0, [0, 1])], None)
    seen, cursor = [], None
    while True:
        topics, cursor = page(raw, names, 3, cursor)
        seen.append(topics)
        if cursor is None:
            break
    assert seen == [[(one, 0, [0, 1, 2])],
                    [(one, 0, [3, 4]), (absent, 3, []), (other, 0, [0])],
                    [(other, 0, [1])]]
    # A page that is full where a topic ends goes on with the next one.
    assert page(raw, names, 5)[1] == (absent, 0)
    # Any limit allows one partition.
    assert page(raw, [one], 0) == ([(one, 0, [0])], (one, 1))


def test_all_topics_come_in_pages_in_the_order_of_their_names(
        raw, topic, create):
    names = [create(f"{topic}-{i}", 2) for i in range(3)]
    # A cursor need not name a topic that is there still.
    topics, _ = page(raw, [], cursor=(topic, 1))
    assert [t for t in topics if t[0].startswith(topic)] == [
        (n, 0, [0, 1]) for n in names]
    assert [t[0] for t in topics] == sorted(t[0] for t in topics)
    topics, cursor = page(raw, [], 3, (names[0], 1))
    assert topics == [(names[0], 0, [1]), (names[1], 0, [0, 1])]
    assert cursor == (names[2], 0)


def test_a_cursor_that_nobody_gave_out_is_refused(raw, topic, create):
    create(topic)
    for cursor in (topic, -1), (topic + "-not", 0), ("", 0):
        assert page(raw, [topic], cursor=cursor) == ([(topic, 42, [])], None)
    assert page(raw, [topic], cursor=(topic, 9)) == ([(topic, 0, [])], None)


def test_described_partitions_say_what_metadata_says(raw, topic, create):
    create(topic, 2)
    described = raw.call("DescribeTopicPartitions", 0,
                         Topics=[{"Name": topic}])["Topics"][0]
    known = raw.call("Metadata", 12, Topics=[{"Name": topic}])["Topics"][0]
    assert described["TopicId"] == known["TopicId"]
    for ours, theirs in zip(described["Partitions"], known["Partitions"],
                            strict=True):
        assert ours["EligibleLeaderReplicas"] == ours["LastKnownElr"] == []
        assert {n: ours[n] for n in theirs} == theirs


@pytest.mark.parametrize("version", range(1, 6))
def test_log_dirs_tell_what_a_partition_takes(
        version, raw, topic, create, log_dir):
    create(topic, 2)
    append(raw, topic, batch([b"x" * 1000] * 3), partition=1)
    answer = raw.call("DescribeLogDirs", version, Topics=[
        {"Topic": topic, "Partitions": [0, 1, 1, 7]},
        {"Topic": topic + "-not", "Partitions": [0]}])
    found = answer["Results"][0]
    size = (log_dir / f"{topic}-1" / f"{0:020}.log").stat().st_size
    assert size > 3000
    assert found["LogDir"] == str(log_dir.resolve())
    assert [t["Name"] for t in found["Topics"]] == [topic]
    assert {p["PartitionIndex"]: p["PartitionSize"]
            for p in found["Topics"][0]["Partitions"]} == {0: 0, 1: size}
    if version >= 4:
        assert 0 < found["UsableBytes"] < found["TotalBytes"]


def test_log_dirs_without_topics_mean_all_or_none(raw, topic, create):
    create(topic)
    every = raw.call("DescribeLogDirs", 4, Topics=None)["Results"][0]
    assert topic in [t["Name"] for t in every["Topics"]]
    none = raw.call("DescribeLogDirs", 4, Topics=[])["Results"][0]
    assert none["Topics"] == []


@pytest.mark.parametrize("version", [1, 2])
def test_a_replica_can_only_stay_in_its_folder(raw, topic, create, version):
    def move(*paths):
        answer = raw.call("AlterReplicaLogDirs", version, Dirs=[
            {"Path": path, "Topics": [{"Name": topic, "Partitions": [0, 0, 5]}]}
            for path in paths])
        return sorted((t["TopicName"], p["PartitionIndex"], p["ErrorCode"])
                      for t in answer["Results"] for p in t["Partitions"])

    create(topic)
    append(raw, topic, batch([b"x"]))
    own = raw.call("DescribeLogDirs", 4, Topics=None)["Results"][0]["LogDir"]
    assert move(own) == [(topic, 0, 0), (topic, 5, 3)]
    assert move("/x") == move(own, "/x") == [(topic, 0, 57), (topic, 5, 57)]


@pytest.mark.parametrize("version", [0, 1, 2])
def test_features_are_updated_all_or_none(raw, version):
    def update(*levels, **how):
        answer = raw.call("UpdateFeatures", version, FeatureUpdates=[
            {"Feature": name, "MaxVersionLevel": level, **how}
            for name, level in levels])
        if answer["ErrorCode"]:
            assert levels[-1][0] in answer["ErrorMessage"]
        return answer["ErrorCode"], [
            (r["Feature"], r["ErrorCode"]) for r in answer.get("Results", [])]

    same = ("group.version", 1)
    assert update(same) == (0, [("group.version", 0)] * (version < 2))
    assert update(same, ("unknown", 1)) == update(("unknown", 0)) == (95, [])
    assert update(("group.version", 0)) == (95, [])
    assert version == 0 or update(same, UpgradeType=0) == (95, [])


@pytest.mark.ours
def test_web_uis_find_a_version_among_the_configs_of_a_broker(raw):
    result, = raw.call("DescribeConfigs", 4, Resources=[{
        "ResourceType": 4, "ResourceName": "1",
        "ConfigurationKeys": None}])["Results"]
    assert [(c["Value"], c["ReadOnly"]) for c in result["Configs"]
            if c["Name"] == "inter.broker.protocol.version"] == [
        ("4.3-IV0", True)]


def test_records_are_deleted_up_to_an_offset(raw, topic, create):
    create(topic)
    append(raw, topic, batch([b"x"] * 6), batch([b"y"] * 4))
    for version, offset in enumerate((0, 3, 7)):
        assert trim(raw, topic, offset, version) == (offset, 0)
        assert look_up(raw, topic, EARLIEST)[0] == offset
    assert fetch(raw, topic, 6)["ErrorCode"] == 1
    assert 7 in offsets(fetch(raw, topic, 7))
    assert trim(raw, topic, 2) == (7, 0), "what is gone stays gone"
    for offset in 11, -2:
        assert trim(raw, topic, offset) == (-1, 1)
    assert trim(raw, topic, -1) == (10, 0)
    append(raw, topic, batch([b"z"]))
    assert offsets(fetch(raw, topic, 10)) == [10]


def test_records_of_a_compacted_topic_are_deleted_by_policy_alone(
        raw, topic, create):
    create(topic, **{"cleanup.policy": "compact"})
    create(topic + "-both", **{"cleanup.policy": "compact,delete"})
    assert trim(raw, topic, 0) == (-1, 44)
    assert trim(raw, topic + "-both", 0) == (0, 0)


def test_deleting_records_names_what_is_wrong(raw, topic, create):
    create(topic)
    assert trim(raw, topic, 0, partition=1) == (-1, 3)
    for name in topic + "-not", "a/b", "", "__cluster_metadata":
        assert trim(raw, name, 0) == (-1, 3)
    assert raw.call("DeleteRecords", 2, Topics=[])["Topics"] == []


@pytest.mark.ours
def test_deleted_records_stay_deleted_after_a_kill(start_broker):
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        raw.call("CreateTopics", 7, timeoutMs=10000, Topics=[
            {"Name": "t", "NumPartitions": 1, "ReplicationFactor": 1}])
        append(raw, "t", batch([b"x"] * 10))
        assert trim(raw, "t", 4) == (4, 0)
    broker.kill()
    broker.restart()
    with Connection(broker.bootstrap) as raw:
        assert look_up(raw, "t", EARLIEST)[0] == 4
        assert look_up(raw, "t", LATEST)[0] == 10


def test_producers_of_a_partition_are_described(raw, topic, create):
    create(topic, 2)
    producer = producer_id(raw)
    now = int(time.time() * 1000)
    append(raw, topic, batch([b"x"] * 3, producer=(producer, 0, 0)),
           batch([b"x"] * 2, producer=(producer, 0, 3), timestamp=now),
           batch([b"not idempotent"]))
    answer = raw.call("DescribeProducers", 0, Topics=[
        {"Name": topic, "PartitionIndexes": [0, 1, 2]},
        {"Name": topic + "-not", "PartitionIndexes": [0]},
        {"Name": "a/b", "PartitionIndexes": [0]}])["Topics"]
    assert errors_of(answer) == [0, 0, 3, 3, 17]
    assert [p["ActiveProducers"] for p in answer[0]["Partitions"]] == [[{
        "ProducerId": producer, "ProducerEpoch": 0, "LastSequence": 4,
        "LastTimestamp": now, "CoordinatorEpoch": -1,
        "CurrentTxnStartOffset": -1}], [], []]


@pytest.mark.parametrize("version", range(3))
def test_the_quorum_is_described(version, raw, create, topic):
    def ask(*partitions):
        return raw.call("DescribeQuorum", version, Topics=[
            {"TopicName": name, "Partitions": [{"PartitionIndex": p}]}
            for name, p in partitions])["Topics"]
    metadata = "__cluster_metadata"
    before = ask((metadata, 0))[0]["Partitions"][0]
    voter = before["CurrentVoters"][0]
    assert before["ErrorCode"] == 0 and before["LeaderEpoch"] > 0
    assert [v["ReplicaId"] for v in before["CurrentVoters"]] == [
        before["LeaderId"]]
    assert voter["LogEndOffset"] >= before["HighWatermark"] > 0
    if version >= 1:
        assert abs(voter["LastCaughtUpTimestamp"] / 1000 - time.time()) < 600
    create(topic)
    after = ask((metadata, 0))[0]["Partitions"][0]
    assert after["HighWatermark"] > before["HighWatermark"]
    assert errors_of(ask((metadata, 1))) == [3]
    assert errors_of(ask((topic, 0))) == [3]
    assert errors_of(ask((metadata, 0), (topic, 0))) == [3, 3]


def test_no_reassignment_is_under_way(raw, topic, create):
    create(topic)
    for topics in None, [], [{"Name": topic, "PartitionIndexes": [0, 9]}]:
        answer = raw.call("ListPartitionReassignments", 0, Topics=topics)
        assert (answer["ErrorCode"], answer["Topics"]) == (0, [])


@pytest.mark.parametrize("version", range(3))
def test_an_election_is_not_needed(version, raw, topic, create):
    create(topic, 2)

    def elect(topics, kind=0):
        answer = raw.call("ElectLeaders", version, TopicPartitions=topics, **(
            {"ElectionType": kind} if version else {}))
        return answer.get("ErrorCode", 0), errors_of(
            answer["ReplicaElectionResults"], "PartitionResult")
    ours = {"Topic": topic, "Partitions": [0, 1, 2]}
    other = {"Topic": topic + "-not", "Partitions": [0]}
    assert elect([ours, other]) == (0, [84, 84, 3, 3])
    assert elect(None) == elect([]) == (0, [])
    if version:
        assert elect([ours], 1) == (0, [84, 84, 3])
        assert elect([other], 2) == (42, [42])
