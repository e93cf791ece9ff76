"""Consumers read and commit on when the controller, their coordinator, goes."""
import contextlib
import subprocess
import time

import calls
import clients
import pytest
from clients import KAFKAJS, PLATFORMATIC, Member, Record
from placing import create_on
from workload import Worker

from cluster import until

NODE = (KAFKAJS, PLATFORMATIC)
OTHERS = [client for client in clients.ALL if client not in NODE]
NOT_LEADER = 6
PARTITIONS = range(3)


class Feeder(Worker):
    """Writes to each partition, and notes the longest pause of each member."""

    def __init__(self, cluster, members):
        self.cluster = cluster
        self.ends = [0 for _ in PARTITIONS]
        self.seen = dict.fromkeys(members, (0, 0))  # records, and when
        self.pauses = dict.fromkeys(members, 0)
        super().__init__()

    def step(self):
        for index in PARTITIONS:
            self.ends[index] = self.cluster.produce("t", [b"v"], index) + 1
        now = time.monotonic()
        for member, (count, since) in self.seen.items():
            if len(member.records) > count:
                self.seen[member] = len(member.records), now
                self.pauses[member] = max(self.pauses[member],
                                          now - (since or now))


def create(cluster, leaders):
    ids = [node.id for node in cluster]
    made = cluster[1].call("CreateTopics", 7, timeoutMs=15000, Topics=[{
        "Name": "t", "NumPartitions": -1, "ReplicationFactor": -1,
        "Assignments": [{"PartitionIndex": index, "BrokerIds": sorted(
            ids, key=leaders[index % len(leaders)].id.__ne__)}
            for index in PARTITIONS]}])
    assert made["Topics"][0]["ErrorCode"] == 0, made
    cluster.wait_in_sync("t")


def member_ids(cluster, group):
    found = cluster.controller().call(
        "DescribeGroups", 5, Groups=[group])["Groups"][0]
    return found["GroupState"] == "Stable" and {
        member["MemberId"] for member in found["Members"]}


def wait_commits(cluster, members, ends):
    """Until the group of each member has committed these offsets or more."""
    def has_committed(member):
        assert member.process.poll() is None, member.errors
        found = calls.committed(cluster.controller(), member.client.name)
        return all(found.get(("t", i), -1) >= ends[i] for i in PARTITIONS)

    for member in members:
        until(f"{member.client.name} commits",
              lambda m=member: has_committed(m), 90)


def go_on(cluster, end, consumers, leads):
    """Ends the controller under one group for each kind of consumer. leads:
    which partitions it leads. If any, it is the Node clients' first address."""
    old = cluster.controller()
    others = cluster.others(old)
    leaders = {"all": [old], "one": [old, *others], "none": others}[leads]
    bootstrap = ",".join(n.bootstrap for n in dict.fromkeys(leaders + others))
    create(cluster, leaders)
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(
            Member(client, bootstrap, "t", client.name, auto=1)
            if client in NODE else
            Member(client, others[0].bootstrap, "t", client.name))
            for client in consumers]
        feeder = Feeder(cluster, members)
        stack.callback(feeder.finish)
        until("all consumers read", lambda: all(m.records for m in members),
              120)
        wait_commits(cluster, members, [1 for _ in PARTITIONS])
        before = {c.name: until("a stable group", lambda c=c: member_ids(
            cluster, c.name)) for c in consumers}
        feeder.pauses = dict.fromkeys(members, 0)
        end(cluster, old)
        cluster.wait_brokers()
        wait_commits(cluster, members, [end + 10 for end in feeder.ends])
        print("longest pauses:", *(f"{m.client.name} {pause:.1f} s,"
                                   for m, pause in feeder.pauses.items()))
        assert before == {name: until("a stable group", lambda n=name: (
            member_ids(cluster, n))) for name in before}
    return old


def kill(_, node):
    node.kill()


def stop(_, node):
    node.stop()


def leave(cluster, node):
    cluster.others(node)[0].cli("cluster", "leave", node.id, "--force",
                                "--yes")
    node.ended(60)


@pytest.mark.parametrize(("end", "leads"), [
    (kill, "all"), (stop, "none"),
    *(pytest.param(*case, marks=pytest.mark.slow) for case in (
        (kill, "one"), (kill, "none"), (stop, "all"), (stop, "one")))])
def test_node_consumers_keep_their_membership(cluster, end, leads):
    go_on(cluster, end, NODE, leads)


@pytest.mark.slow
def test_node_consumers_go_on_when_the_controller_leaves(cluster):
    go_on(cluster, leave, NODE, leads="one")


@pytest.mark.slow
def test_two_members_of_each_node_client_go_on(cluster):
    go_on(cluster, kill, NODE * 2, leads="one")


@pytest.mark.slow
@pytest.mark.parametrize("end", [kill, stop])
def test_other_consumers_keep_their_membership(cluster, end):
    go_on(cluster, end, OTHERS, leads="one")


@pytest.mark.slow
@pytest.mark.parametrize("end", [kill, stop])
@pytest.mark.parametrize("some", [clients.ALL[:5], clients.ALL[5:]],
                         ids=["first", "rest"])
def test_producers_and_admins_work_just_after_it(cluster, end, some):
    end(cluster, cluster.controller())
    cluster.wait_brokers()
    node = cluster.controller()
    cluster.create("t", 3, factor=2)
    for client in some:
        client.produce(node.bootstrap, "t", [Record(b"k", b"v", [])] * 6,
                       acks="all")
        if client.admin:
            assert ["t"] in client.run("admin", node.bootstrap, "list")
        if client.groups:
            client.run("groups", node.bootstrap, "list")
    assert 6 * len(some) == sum(
        calls.fetch(cluster.leader("t", i), "t", partition=i)["HighWatermark"]
        for i in PARTITIONS)


@pytest.mark.slow
def test_tools_work_just_after_it(cluster):
    cluster.create("t")
    cluster.controller().kill()
    cluster.wait_brokers()
    node = cluster.controller()
    assert calls.commit(node, "g", "t", 0) == 0
    for args in (("topic", "describe", "t"), ("group", "list")):
        assert node.cli(*args, "--server", node.bootstrap).stderr == ""
    for tool, *args in (("TopicCommand", "--describe"),
                        ("consumer.group.ConsumerGroupCommand", "--list"),
                        ("LogDirsCommand", "--describe")):
        done = subprocess.run(
            clients.java(f"org.apache.kafka.tools.{tool}", "--bootstrap-server",
                         node.bootstrap, *args),
            text=True, capture_output=True, timeout=120, check=True)
        assert "could not be established" not in done.stderr


def listed(connection, version=12, topics=("t",)):
    answer = connection.call("Metadata", version,
                             Topics=[{"Name": name} for name in topics])
    return {broker["NodeId"] for broker in answer["Brokers"]}


def fetch_errors(connection, version=11):
    return [calls.fetch(connection, "t", version=version)["ErrorCode"]
            for _ in range(3)]


@contextlib.contextmanager
def announced(node, name, version="2.15.0"):
    with node.connect() as connection:
        connection.call("ApiVersions", 3, ClientSoftwareName=name,
                        ClientSoftwareVersion=version)
        yield connection


def test_only_the_node_clients_get_other_answers(cluster):
    old = cluster.controller()
    node, third = cluster.others(old)
    live = {node.id, third.id}
    create_on(node, "t", [node.id, third.id, old.id])
    cluster.produce("t", [b"v"])
    with node.connect() as kafkajs:
        assert fetch_errors(kafkajs) == [0, 0, 0]
        old.kill()
        cluster.wait_brokers()
        until("a coordinator", lambda: node.call(
            "FindCoordinator", 3, Key="g")["NodeId"] in live)
        assert fetch_errors(kafkajs) == [NOT_LEADER, 0, 0]
    with node.connect() as new, node.connect() as other:
        assert fetch_errors(new) == [0, NOT_LEADER, 0]
        assert fetch_errors(other, 10) == [0, 0, 0]
        assert listed(new) == {*live, old.id}
        assert listed(new, 6) == listed(new, topics=()) == live
    with announced(node, "platformatic-kafka") as connection:
        assert listed(connection) == {*live, old.id}
    for client in (("librdkafka",), ("platformatic-kafka", "1.35.0")):
        with announced(node, *client) as connection:
            assert listed(connection) == live
            assert fetch_errors(connection) == [0, 0, 0]
    answer = node.metadata("t")
    assert answer["ControllerId"] in live
    assert answer["Topics"][0]["Partitions"][0]["OfflineReplicas"] == [old.id]
    assert len(node.call("DescribeCluster", 2)["Brokers"]) == len(live)


@pytest.mark.slow
def test_the_other_answers_end(cluster):
    cluster.create("t")
    old = cluster.controller()
    old.kill()
    cluster.produce("t", [b"v"])
    node = cluster.leader("t")
    until("it is no longer listed", lambda: old.id not in listed(node), 180)
    with node.connect() as connection:
        assert fetch_errors(connection) == [0, 0, 0]
