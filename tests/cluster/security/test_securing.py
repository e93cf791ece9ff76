"""The steps of "Securing a live cluster" in core/docs/audit.md, under load."""
import itertools
import json

import confluent_kafka
import pytest

import calls
from cluster import until
from records import batch
from secure import PASSWORD
from securing import add_secure_listener
from workload import Worker

TOPIC = "orders"
TOPIC_DENIED = 29


class Application(Worker):
    """An idempotent producer and a member of a group."""
    INTERVAL = 0.02

    def __init__(self, name, settings):
        self.values = (f"{name} {n}".encode() for n in itertools.count())
        self.acked, self.failed, self.read = [], [], set()
        settings = {**settings, "log_level": 0,
                    "reconnect.backoff.max.ms": 200,
                    "retry.backoff.max.ms": 200}
        self.producer = confluent_kafka.Producer({
            **settings, "enable.idempotence": True, "on_delivery": self.report})
        self.consumer = confluent_kafka.Consumer({
            **settings, "group.id": name, "auto.offset.reset": "earliest",
            "auto.commit.interval.ms": 200})
        self.consumer.subscribe([TOPIC])
        super().__init__(name)

    def report(self, error, record):
        (self.failed if error else self.acked).append(error or record.value())

    def step(self):
        value = next(self.values)
        self.producer.produce(TOPIC, value, value)
        self.producer.poll(0)
        for record in self.consumer.consume(1000, 0):
            if not record.error():
                self.read.add(record.value())
            elif "AUTHORIZATION" in record.error().name():
                self.failed.append(record.error())

    def wait_progress(self):
        """Until it has written 20 more records, and read all so far."""
        goal = len(self.acked) + 20
        until(f"{self.name} writes and reads", lambda: self.error or (
            len(self.acked) > goal and self.read >= set(self.acked[:goal])), 90)
        assert not self.error and not self.failed

    def close(self):
        self.finish()
        assert self.producer.flush(60) == 0
        self.consumer.close()
        assert not self.failed


def restart_each(cluster, change, application):
    for node in cluster:
        node.stop()
        change(node)
        node.spawn()
        until("the broker is back", lambda n=node: is_in_sync(n), 90)
        application.wait_progress()


def is_in_sync(node):
    return node.cli(
        "sql", "--csv", "select count(*) from partitions where topic = "
        f"'{TOPIC}' and json_array_length(isr) = 3",
        status=None).stdout.split()[1:] == ["3"]


def stored(node):
    done = node.cli("sql", "--json", "select value from records "
                    f"where topic = '{TOPIC}'", status=None)
    return sorted(json.loads(line)["value"].encode()
                  for line in done.stdout.splitlines())


def keep_only_secure_listener(node):
    node.settings = {key.replace("listeners.2", "listeners.1"): value
                     for key, value in node.settings.items()
                     if not key.startswith("listeners.1")}


def test_from_insecure_to_enforce_without_a_failed_record(cluster, request):
    node = cluster[1]
    cluster.create(TOPIC, 3)
    cluster.wait_in_sync(TOPIC)
    old = Application("old", {"bootstrap.servers": cluster.bootstrap})
    request.addfinalizer(old.ended.set)
    old.wait_progress()

    cluster.configure('security = { mode = "audit" }')
    restart_each(cluster, add_secure_listener, old)
    node.cli("user", "add", "shop", "--password-file", "-", data=PASSWORD)
    new = Application("new", {
        "bootstrap.servers": ",".join(n.secure for n in cluster),
        "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512",
        "ssl.ca.location": str(node.data / "ca.crt"),
        "sasl.username": "shop", "sasl.password": PASSWORD})
    request.addfinalizer(new.ended.set)
    new.wait_progress()
    old.close()

    lua = node.cli("acl", "suggest", "User:shop").stdout
    cluster.configure(f'security = {{ mode = "enforce",\n{lua}}}')
    node.cli("apply", "--yes")
    assert node.sql("select resource, operation from acls order by 1, 2") == [
        ("new", "read"), (TOPIC, "read"), (TOPIC, "write")]
    new.wait_progress()
    until("broker 2 enforces", lambda: cluster[2].sql(
        "select 1 from security where mode = 'enforce'"))
    with cluster[2].connect() as connection:
        assert calls.produce(connection, TOPIC, batch([b"x"]))[
            "ErrorCode"] == TOPIC_DENIED

    restart_each(cluster, keep_only_secure_listener, new)
    new.close()
    until("each record is stored once",
          lambda: stored(node) == sorted(old.acked + new.acked))
    assert node.cli("sql", "--csv", "select distinct principal from audit "
                    "where event = 'denied'").stdout.split() == [
        "principal", "User:ANONYMOUS"]


@pytest.mark.slow
def test_elections_and_moves_are_changes(new_cluster):
    cluster = new_cluster(config='security = { mode = "audit" }')
    cluster.start()
    node = cluster[1]
    until("the mode is stored", lambda: node.sql(
        "select 1 from security where mode = 'audit'"))
    cluster.create(TOPIC, 1)
    cluster.wait_in_sync(TOPIC)
    first, *others = cluster.partition(TOPIC)["ReplicaNodes"]
    node.call("AlterPartitionReassignments", 0, TimeoutMs=30000, Topics=[{
        "Name": TOPIC, "Partitions": [{"Replicas": [*others, first]}]}])
    node.call("ElectLeaders", 2, TimeoutMs=30000, TopicPartitions=[{
        "Topic": TOPIC, "Partitions": [0]}])
    node.cli("cluster", "leave", 3, "--yes", status=None)
    found = node.cli("sql", "--csv", "select principal = 'User:ANONYMOUS', "
                     "reason from audit where event = 'change'").stdout
    assert {"1,move a partition", "1,elect the leader of a partition",
            "0,let broker 3 leave"} <= set(found.splitlines())
