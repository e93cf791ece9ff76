"""Feature levels: when they rise, and how operators see them. upgrade.py has
the tests with the released program."""
import re
import subprocess

import calls
import records
import txn
from clients import java
from cluster import until
from coordinating import Producer, await_committed
from heartbeats import Member, settle
from metadata import LIMIT, level, stored_levels, wait_holds
from reports import status
from wire import Connection


def check_transactions_are_refused(node):
    """Each client must give up at once. librdkafka would search on after any
    error but the one for missing rights."""
    with Connection(node.bootstrap) as raw:
        for name, error in ("apache-kafka-java", 35), ("librdkafka", 53):
            raw.call("ApiVersions", 3, ClientSoftwareName=name,
                     ClientSoftwareVersion="1")
            found = raw.call("FindCoordinator", 3, KeyType=1, Key="t")
            assert (found["ErrorCode"], found["NodeId"]) == (error, -1)
            assert "until all its brokers are upgraded" in found["ErrorMessage"]
        assert raw.call("InitProducerId", 4, TransactionalId="t",
                        TransactionTimeoutMs=1000)["ErrorCode"] == 53
        assert raw.call("EndTxn", 5, TransactionalId="t")["ErrorCode"] == 53
        listed = raw.call("ListTransactions", 0)
        assert (listed["ErrorCode"], listed["TransactionStates"]) == (0, [])


def check_a_transactional_batch_must_be_repeated(cluster):
    """Only a coordinator at level 8 gives a client its producer id. So a leader
    that gets such a batch has not applied the migration yet."""
    batch = records.batch([b"x"], attributes=records.TRANSACTIONAL,
                          producer=(0, 0, 0))
    with cluster.leader("t").connect() as raw:
        part = calls.produce(raw, "t", batch, 9, TransactionalId="t")
    assert part["ErrorCode"] == txn.NOT_ENOUGH_REPLICAS
    assert "transactions need feature level 8" in part["ErrorMessage"]


def check_consumer_groups_are_not_offered(node):
    """Then franz-go falls back to the classic protocol."""
    with Connection(node.bootstrap) as raw:
        keys = {k["ApiKey"] for k in raw.call("ApiVersions", 0)["ApiKeys"]}
        assert not keys & {68, 69}
        answer = Member(raw, "g", ["t"]).ask()
    assert answer["ErrorCode"] == txn.COORDINATOR_NOT_AVAILABLE
    assert "needs feature level 8" in answer["ErrorMessage"]


def test_a_new_cluster_serves_at_the_highest_level(cluster):
    assert [level(node) for node in cluster] == [12, 12, 12]
    version = cluster[1].cli("--version").stdout.split()[1]
    until("the status shows each broker's level", lambda: [
        (row["supported_level"], row["version"])
        for row in status(cluster[2])["broker"]] == [(12, version)] * 3)
    text = cluster[2].cli("cluster", "status").stdout
    assert "3 brokers, 0 partitions, feature level 12\n" in text
    assert re.search(r"LEADERS +LEVEL +VERSION\n", text)
    assert "stays at" not in text


def test_a_setting_or_a_broker_that_is_down_holds_the_level(new_cluster):
    cluster = new_cluster()
    one, two, three = cluster
    three.settings[LIMIT] = 7
    cluster.start()
    wait_holds(one, {3: "setting"})
    cluster.produce(cluster.create("t"), [b"a"])
    assert status(one)["cluster"][0]["feature_level"] == 7
    described = subprocess.run(
        java("org.apache.kafka.tools.FeatureCommand", "--bootstrap-server",
             one.bootstrap, "describe"),
        text=True, capture_output=True, timeout=120, check=True).stdout
    assert re.search(
        r"Feature: tidemark.level\s+SupportedMinVersion: 7\s+"
        r"SupportedMaxVersion: 12\s+FinalizedVersionLevel: 7\s", described)
    assert "transaction.version" not in described
    check_transactions_are_refused(one)
    check_consumer_groups_are_not_offered(cluster.controller())
    check_a_transactional_batch_must_be_repeated(cluster)

    # Broker 2 has announced level 12, but it may return with any program.
    two.kill()
    three.stop()
    del three.settings[LIMIT]
    cluster.start(three)
    wait_holds(one, {2: "absent"})
    assert ("The feature level stays at 7, because broker 2 is not running"
            in one.cli("cluster", "status", status=None).stdout)
    assert stored_levels(cluster.running()) == {7}

    cluster.start(two)
    until("the level rises", lambda: stored_levels(cluster) == {12})
    one.wait_says("the cluster's feature level is now 12")
    assert cluster.read("t") == [(0, b"a")]
    until("all brokers announce it", lambda: {*map(level, cluster)} == {12})
    with Producer(cluster, new=True) as p:
        p.send("t", b"b").abort().send("t", b"c").commit()
    await_committed(cluster, "t", [b"a", b"c"])
    with Connection(cluster.controller().bootstrap) as raw:
        settle([Member(raw, "g", ["t"])], 1)


def test_a_single_broker_rises_at_its_start_and_never_falls(new_cluster):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    node = cluster[1]
    for limit, wanted in ((7, 7), (8, 8), (0, 12), (7, 12)):
        node.settings[LIMIT] = limit
        assert level(node.start()) == wanted
        node.stop()


def test_request_percentage_needs_level_9_and_survives_restarts(new_cluster):
    def alter(node, **values):
        return node.call("AlterClientQuotas", 1, Entries=[{
            "Entity": [{"EntityType": "user", "EntityName": "ada"}],
            "Ops": [{"Key": key, "Value": value or 0, "Remove": value is None}
                    for key, value in values.items()]}])["Entries"][0]

    def values(node):
        return [v["Value"] for e in node.call(
            "DescribeClientQuotas", 1)["Entries"] for v in e["Values"]]

    cluster = new_cluster()
    one, two, three = cluster
    three.settings[LIMIT] = 8
    cluster.start()
    until("a rate is stored", lambda: alter(
        one, producer_byte_rate=5, request_percentage=None)["ErrorCode"] == 0)
    assert "feature level 9" in alter(one, request_percentage=1)["ErrorMessage"]
    three.stop()
    del three.settings[LIMIT]
    cluster.start(three)
    until("the percentage is stored", lambda: alter(
        three, request_percentage=1 / 3)["ErrorCode"] == 0)
    until("it is on disk", lambda: stored_levels([two]) == {12} and two.sql(
        "select request_percentage from quotas")[0][0] == 1 / 3)
    two.stop()
    cluster.start(two)
    until("all have it", lambda: all(values(n) == [1 / 3, 5] for n in cluster))
