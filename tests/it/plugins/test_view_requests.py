"""How requests other than Fetch, SQL and the command line treat a view."""
import json
import pathlib

import pytest

import acls
import backups
import calls
import secure as secured
import txn
from commands import Cli, on_a_terminal
from launcher import Broker
from records import batch
from views import Site
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

UNKNOWN, DENIED, EXISTS, POLICY_VIOLATION = 3, 29, 36, 44
DEFINITION = {"from": "orders", "on_error": "stop", "tombstones": True,
              "where": {"key": ["eu"]}}
CONFIG = """
coordinator = { initial_rebalance_delay = "0ms" }
topics = { orders = { partitions = 2, config = { ["retention.ms"] = "30d" } },
           grows = {}, goes = {} }
views = { eu = { from = "orders", where = { key = "eu" } },
          us = { from = "orders", where = { key = "us" } },
          grown = { from = "grows" },
          gone1 = { from = "goes" }, gone2 = { from = "goes" } }
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    made = Site(tmp_path_factory.mktemp("views"))
    made.start(lambda **settings: Broker(settings), CONFIG)
    try:
        with Connection(made.broker.bootstrap) as raw:
            calls.append(raw, "orders", batch([b"a", b"b", b"c"]))
        yield made
        assert "Sanitizer" not in made.broker.log()
    finally:
        made.broker.run("rm", made.broker.handle)


@pytest.fixture
def raw(site):
    with Connection(site.broker.bootstrap) as connection:
        yield connection


def described(raw, name):
    return raw.call("Metadata", 12, Topics=[{"Name": name}],
                    AllowAutoTopicCreation=True)["Topics"][0]


def configs(raw, name, keys=None):
    result, = raw.call("DescribeConfigs", 4, Resources=[
        {"ResourceType": 2, "ResourceName": name,
         "ConfigurationKeys": keys}])["Results"]
    assert result["ErrorCode"] == 0, result
    return {c["Name"]: c["Value"] for c in result["Configs"]}


def delete(raw, *names):
    return raw.call("DeleteTopics", 5, TimeoutMs=10000,
                    TopicNames=list(names))["Responses"]


def grow(raw, name, count):
    return raw.call("CreatePartitions", 3, TimeoutMs=10000, Topics=[{
        "Name": name, "Count": count, "Assignments": None}])["Results"][0]


def test_a_view_has_its_own_id_and_the_partitions_of_its_source(raw):
    view, source = described(raw, "eu"), described(raw, "orders")
    assert view["TopicId"] != source["TopicId"]
    assert view["Partitions"] == source["Partitions"]
    assert raw.call("Metadata", 12, Topics=[
        {"Name": None, "TopicId": view["TopicId"]}])["Topics"] == [view]
    assert view in raw.call("Metadata", 12, Topics=None)["Topics"]
    pages = raw.call("DescribeTopicPartitions", 0, ResponsePartitionLimit=9,
                     Topics=[{"Name": "eu"}, {"Name": "orders"}])["Topics"]
    assert pages[0]["TopicId"] == view["TopicId"]
    assert pages[0]["Partitions"] == pages[1]["Partitions"]
    assert [calls.look_up(raw, "eu", at)[0] for at in (-2, -1, 0)] == [0, 3, 0]
    end, = raw.call("OffsetForLeaderEpoch", 3, ReplicaId=-1, Topics=[{
        "Topic": "eu", "Partitions": [{
            "Partition": 0,
            "LeaderEpoch": view["Partitions"][0]["LeaderEpoch"]}]}]
        )["Topics"][0]["Partitions"]
    assert (end["ErrorCode"], end["EndOffset"]) == (0, 3)

    shown = configs(raw, "eu")
    assert json.loads(shown.pop("tidemark.view")) == DEFINITION
    assert shown == configs(raw, "orders")
    assert configs(raw, "orders", ["tidemark.views"]) == {
        "tidemark.views": "eu,us"}


def test_a_view_lists_no_files_and_no_producers(raw):
    calls.append(raw, "orders", batch(
        [b"x"], producer=(calls.producer_id(raw), 0, 0)), partition=1)
    answers = raw.call("DescribeProducers", 0, Topics=[
        {"Name": name, "PartitionIndexes": [1]} for name in ("eu", "orders")])
    assert [(p["ErrorCode"], len(p["ActiveProducers"]))
            for t in answers["Topics"] for p in t["Partitions"]] == [
        (0, 0), (0, 1)]
    for asked in None, [{"Topic": t, "Partitions": [0]}
                        for t in ("eu", "orders")]:
        folder, = raw.call("DescribeLogDirs", 4, Topics=asked)["Results"]
        assert {t["Name"] for t in folder["Topics"]} & {"eu", "orders"} == {
            "orders"}


def test_a_view_refuses_every_change(site, raw):
    config = {"ResourceType": 2, "ResourceName": "eu",
              "Configs": [{"Name": "retention.ms", "Value": "1"}]}
    for answer in (
            calls.produce(raw, "eu", batch([b"x"])),
            grow(raw, "eu", 5),
            raw.call("AlterConfigs", 2, Resources=[config])["Responses"][0],
            raw.call("IncrementalAlterConfigs", 1,
                     Resources=[config])["Responses"][0],
            raw.call("ElectLeaders", 2, TimeoutMs=10000, TopicPartitions=[
                {"Topic": "eu", "Partitions": [0]}]
                )["ReplicaElectionResults"][0]["PartitionResult"][0],
            raw.call("AlterPartitionReassignments", 0, Topics=[{
                "Name": "eu", "Partitions": [
                    {"PartitionIndex": 0, "Replicas": [1]}]}]
                )["Responses"][0]["Partitions"][0]):
        assert answer["ErrorCode"] == POLICY_VIOLATION, answer
        assert "a view" in answer["ErrorMessage"]
        assert "orders" not in answer["ErrorMessage"]
    assert raw.call("DeleteRecords", 2, TimeoutMs=10000, Topics=[{
        "Name": "eu", "Partitions": [{"PartitionIndex": 0, "Offset": 1}]}]
        )["Topics"][0]["Partitions"][0]["ErrorCode"] == POLICY_VIOLATION
    assert raw.call("CreateTopics", 7, timeoutMs=10000, Topics=[{
        "Name": "eu", "NumPartitions": 1, "ReplicationFactor": 1}]
        )["Topics"][0]["ErrorCode"] == EXISTS
    cli = Cli(site.broker.bootstrap)
    assert "is a view" in cli.run("produce", "eu", given="x\n", code=1)
    assert "is a view" in cli.run("topic", "trim", "eu", "--before", "1",
                                  "--yes", code=1)
    assert [calls.look_up(raw, "orders", at)[0] for at in (-2, -1)] == [0, 3]


def test_a_transaction_commits_offsets_of_a_view_but_writes_none(site, raw):
    with txn.Producer(site.broker.bootstrap, "id") as producer:
        producer.init()
        assert producer.add_partitions(("eu", 0)) == [POLICY_VIOLATION]
        producer.send_offsets("in-txn", {("eu", 1): 7})
        producer.commit()
    until(lambda: calls.committed(raw, "in-txn") == {("eu", 1): 7})


def test_groups_have_their_own_offsets_and_lag_in_a_view(site, raw):
    assert calls.commit(raw, "g", "eu", 1) == 0
    assert calls.commit(raw, "g", "orders", 3) == 0
    assert calls.commit(raw, "g", "eu", 0, partition=2) == UNKNOWN
    assert site.rows("select topic, offset, end_offset, lag, behind_ms > 0 "
                     "from lag where group_id = 'g' order by 1") == [
        ("eu", 1, 3, 2, 1), ("orders", 3, 3, 0, 0)]
    site.run("group", "reset", "g", "--topic", "eu", "--to", "end", "--yes")
    assert calls.committed(raw, "g")["eu", 0] == 3
    assert raw.call("OffsetDelete", 0, GroupId="g", Topics=[{
        "Name": "eu", "Partitions": [{"PartitionIndex": p} for p in (0, 1)]}]
        )["Topics"][0]["Partitions"][0]["ErrorCode"] == 0
    assert calls.committed(raw, "g") == {("orders", 0): 3}


def test_a_view_grows_with_its_source(site, raw):
    member = {"GroupId": "follower", "MemberId": "m", "MemberEpoch": 0}

    def assigned(**fields):
        """By the consumer protocol; None if the answer has no assignment."""
        answer = raw.call("ConsumerGroupHeartbeat", 1, **member, **fields)
        assert answer["ErrorCode"] == 0, answer
        member["MemberEpoch"] = answer["MemberEpoch"]
        return answer["Assignment"] and answer["Assignment"]["TopicPartitions"]

    view = {"TopicId": calls.topic_id(raw, "grown")}
    first = assigned(SubscribedTopicNames=["grown"], TopicPartitions=[],
                     RebalanceTimeoutMs=60000) or until(assigned)
    assert first == [{**view, "Partitions": [0]}]
    assert grow(raw, "grows", 3)["ErrorCode"] == 0
    until(lambda: assigned(TopicPartitions=first) == [
        {**view, "Partitions": [0, 1, 2]}])
    assert len(described(raw, "grown")["Partitions"]) == 3
    assert calls.commit(raw, "late", "grown", 0, partition=2) == 0
    assert site.rows("select partitions, view_of from topics "
                     "where name = 'grown'") == [(3, "grows")]


def test_a_source_is_deleted_only_with_its_views(site, raw):
    refused, = delete(raw, "goes")
    assert refused["ErrorCode"] == POLICY_VIOLATION
    assert "has 2 views" in refused["ErrorMessage"]
    for topic in "goes", "gone1":
        assert calls.commit(raw, "leaver", topic, 0) == 0
    calls.delete(raw, "gone1")
    assert calls.committed(raw, "leaver") == {("goes", 0): 0}
    assert [r["ErrorCode"] for r in delete(raw, "goes", "gone2")] == [0, 0]
    calls.create(raw, "other", 2)
    site.apply('views = { goes = { from = "other" } }')
    assert len(described(raw, "goes")["Partitions"]) == 2
    assert not pathlib.Path(site.broker.dir(), "log", "goes-0").exists()


def test_commands_and_sql_tell_a_view_from_a_topic(site):
    cli = Cli(site.broker.bootstrap)
    view, source = map(json.loads, cli.lines(
        "topic", "describe", "eu", "orders", "--json"))
    assert (view["view"], source["views"]) == (DEFINITION, ["eu", "us"])
    assert "bytes" not in view["partitions"][0]
    told = cli.run("topic", "describe", "eu", "orders")
    assert told.startswith('view "eu", id ')
    assert '\n  definition = {"from":"orders",' in told
    assert "\n  views = eu,us\n" in told
    assert [line.split()[-1] for line in cli.lines("topic", "list")
            if line.split()[0] in ("TOPIC", "eu", "orders")] == [
                "TYPE", "view", "topic"]
    assert {row["topic"] for row in map(json.loads, cli.lines(
        "topic", "list", "--json")) if row.get("view")} >= {"eu", "us"}
    assert 'delete view "eu" and its committed offsets' in on_a_terminal(
        cli, "n", "topic", "delete", "eu")[2]

    assert "from records where topic = 'eu'" in site.run(
        "sql", "select * from eu", code=1)
    assert site.rows("select distinct name from topics t join records r "
                     "on r.topic = t.name") == [("orders",)]
    assert site.rows("select 1 from partitions where topic = 'eu'") == []
    assert 'name its source "orders"' in site.run(
        "cluster", "verify", "eu", code=1)
    site.run("cluster", "status")


def test_a_restored_broker_has_the_views_and_their_offsets(site, raw, tmp_path):
    assert calls.commit(raw, "kept", "eu", 2) == 0
    assert calls.commit(raw, "kept", "us", 99) == 0
    site.run("backup", str(tmp_path / "backup"))
    with backups.restored(tmp_path / "backup") as node:
        for _ in range(2):
            with node.connect() as copy:
                assert (described(copy, "eu")["TopicId"] ==
                        described(raw, "eu")["TopicId"])
                assert configs(copy, "eu") == configs(raw, "eu")
                assert calls.committed(copy, "kept") == {
                    ("eu", 0): 2, ("us", 0): 3}
            node.stop()
            node.start()


def test_rights_on_a_view_reveal_nothing_of_its_source(tmp_path):
    (tmp_path / "config.lua").write_text(CONFIG)
    with secured.running() as secure, secure.connect(secured.BOSS) as boss:
        secure.run("apply", "--yes", "--config", tmp_path / "config.lua")
        calls.append(boss, "orders", batch([b"a", b"b"]))
        secure.add_user("ann")
        acls.add_users(boss, "bob")
        acls.create(boss, acls.acl("ann", acls.READ, "eu"),
                    acls.acl("ann", acls.DESCRIBE_CONFIGS, "eu"),
                    acls.acl("ann", acls.READ, "g", acls.GROUP),
                    acls.acl("bob", acls.DESCRIBE_CONFIGS, "orders"),
                    acls.acl("bob", acls.DESCRIBE, "us"))
        with secure.connect("bob") as bob:
            assert configs(bob, "orders", ["tidemark.views"]) == {
                "tidemark.views": "us"}
        with secure.connect("ann") as ann:
            assert [t["Name"] for t in ann.call(
                "Metadata", 12, Topics=None)["Topics"]] == ["eu"]
            assert described(ann, "orders")["ErrorCode"] == DENIED
            assert calls.look_up(ann, "eu", -1)[0] == 2
            assert calls.commit(ann, "g", "eu", 1) == 0
            assert calls.commit(ann, "g", "orders", 1) == DENIED
            assert configs(ann, "eu")["tidemark.view"] == ""
        secure.add_user("del")
        secure.run("acl", "allow", "User:del", "delete", "--topic", "us")
        deleter = secure.remote("del")
        assert deleter.run("topic", "list", code=0)[1].split()[-1] == "view"
        assert "denied DescribeConfigs of User:del" not in secure.broker.log()
        assert deleter.run("topic", "describe", "us", code=0)[1][:4] == "view"
        deleter.run("topic", "delete", "us", "--yes", code=0)
        assert secure.remote("ann").rows(
            "select name, view_of, view_definition, lag, behind_ms > 0 as late,"
            " (select count(*) from config_history) as history "
            "from topics join lag on topic = name") == [
                {"name": "eu", "view_of": "", "view_definition": "", "lag": 1,
                 "late": 1, "history": 0}]
