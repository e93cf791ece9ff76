"""What Schema Registry and Debezium ask a broker for at their start, as their
public sources and documentation have it."""
import time

import pytest

import calls
from calls import fetch, led, look_up, produce
from clients import OURS
from config_calls import describe
from group_calls import to_join
from records import batch, batches
from wire import Connection

EXISTS, INCONSISTENT, MEMBER_ID_REQUIRED = 36, 23, 79
COMPACT = {"cleanup.policy": "compact"}
FOREVER = str((1 << 63) - 1)


def make(raw, topic, partitions, replicas, configs):
    """Creates a topic as Kafka's admin client does; the error."""
    answer = raw.call("CreateTopics", 7, timeoutMs=30000, Topics=[{
        "Name": topic, "NumPartitions": partitions,
        "ReplicationFactor": replicas, "Configs": [
            {"Name": n, "Value": v} for n, v in configs.items()]}])
    error = answer["Topics"][0]["ErrorCode"]
    while not OURS and error == 0 and not led(raw, topic, partitions):
        time.sleep(0.05)
    return error


def elect(connection, group, metadata):
    """Joins a group of registries, which take no partitions: the members
    choose a leader. Returns the answer when the group is complete."""
    registry = {"ProtocolType": "sr", "Protocols": [
        {"Name": "v0", "Metadata": metadata}]}
    asked = connection.call("JoinGroup", 9, **to_join(group, **registry))
    assert asked["ErrorCode"] == MEMBER_ID_REQUIRED
    joined = connection.call("JoinGroup", 9, **to_join(
        group, asked["MemberId"], **registry))
    assert joined["ErrorCode"] == 0, joined
    return joined


def test_schema_registry_makes_and_checks_its_topic(raw, topic):
    cluster = raw.call("DescribeCluster", 1, EndpointType=1)
    assert cluster["ErrorCode"] == 0 and len(cluster["Brokers"]) == 1
    assert make(raw, topic, 1, 1, COMPACT) == 0
    # A second registry that starts at the same time takes this for success.
    assert make(raw, topic, 1, 1, COMPACT) == EXISTS
    # It does not start where the policy is any other word.
    assert describe(raw, topic)["cleanup.policy"]["Value"] == "compact"
    found = raw.call("DescribeTopicPartitions", 0, Topics=[{"Name": topic}],
                     ResponsePartitionLimit=2000, Cursor=None)["Topics"][0]
    assert [(p["PartitionIndex"], len(p["ReplicaNodes"]))
            for p in found["Partitions"]] == [(0, 1)]


def test_schema_registry_finds_the_end_of_its_topic(raw, topic, create):
    """It writes a key without a value and reads until it sees it."""
    create(topic, **COMPACT)
    noop, producer = b'{"keytype":"NOOP","magic":0}', calls.producer_id(raw)
    for i in range(3):
        part = produce(raw, topic, batch(
            [None], key=noop, producer=(producer, 0, i)))
        assert (part["ErrorCode"], part["BaseOffset"]) == (0, i)
    read = batches(fetch(raw, topic)["Records"])
    assert [r for b in read for r in b.records()][-1] == (2, noop, None)


def test_schema_registries_elect_a_leader(bootstrap, raw, topic):
    url = b'{"host":"a","port":8081,"master_eligibility":true,"version":1}'
    joined = elect(raw, topic, url)
    assert joined["ProtocolType"] == "sr" and joined["ProtocolName"] == "v0"
    assert [m["Metadata"] for m in joined["Members"]] == [url]
    synced = raw.call(
        "SyncGroup", 5, GroupId=topic, GenerationId=joined["GenerationId"],
        MemberId=joined["MemberId"], ProtocolType="sr", ProtocolName="v0",
        Assignments=[{"MemberId": joined["MemberId"], "Assignment": url}])
    assert (synced["ErrorCode"], synced["Assignment"]) == (0, url)
    with Connection(bootstrap) as other:
        refused = other.call("JoinGroup", 9, **to_join(topic))
        assert refused["ErrorCode"] == INCONSISTENT


def test_debezium_keeps_its_schema_history_forever(raw, topic):
    configs = {"cleanup.policy": "delete", "retention.ms": FOREVER,
               "retention.bytes": "-1"}
    assert make(raw, topic, 1, -1, configs) == 0
    shown = describe(raw, topic)
    assert {n: shown[n]["Value"] for n in configs} == configs
    part = produce(raw, topic, batch([b'{"ddl":"CREATE TABLE t"}']))
    assert part["ErrorCode"] == 0
    assert (look_up(raw, topic, -2)[0], look_up(raw, topic, -1)[0]) == (0, 1)


def test_debezium_asks_how_many_replicas_a_topic_has(raw):
    node = raw.call("DescribeCluster", 1, EndpointType=1)["Brokers"][0]
    shown = describe(raw, str(node["BrokerId"]), kind=4)
    assert shown["default.replication.factor"]["Value"] == "1"


@pytest.mark.parametrize("configs", (
    {"cleanup.policy": "compact", "compression.type": "lz4"},
    {"cleanup.policy": "delete", "retention.ms": "7776000000",
     "compression.type": "producer"},
    {"cleanup.policy": "compact", "delete.retention.ms": "7776000000"},
    {"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000",
     "segment.ms": "86400000", "max.message.bytes": "10485760"},
    {"cleanup.policy": "compact,delete", "retention.ms": "-1"},
), ids=lambda configs: "-".join(configs))
def test_debezium_makes_topics_of_tables(configs, raw, topic):
    assert make(raw, topic, 3, -1, configs) == 0
    shown = describe(raw, topic, *configs)
    assert {n: (c["Value"], c["ConfigSource"]) for n, c in shown.items()} == {
        n: (v, 1) for n, v in configs.items()}
    part = produce(raw, topic, batch([b"row", None], key=b'{"id":1}'))
    assert part["ErrorCode"] == 0
