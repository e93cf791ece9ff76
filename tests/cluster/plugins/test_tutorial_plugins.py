"""The tutorial's partitioner and validator on three brokers that are killed."""
import json
import os
import subprocess

from clients import BUILD, ROOT
from cluster import until
from pages import Reader, section
from tutorial import Program

HOMES = {"DE": 0, "FR": 1}
EACH = 700  # users between two kills: more than the producer can print ahead
STEPS = ("Validate records", "Set bad records aside", "Fix and replay them")


def use(reader, node):
    """The reader's commands go to this broker."""
    reader.broker = node
    (reader.path / "data").unlink(missing_ok=True)
    (reader.path / "data").symlink_to(node.data)
    return reader


def start_producer(cluster, count):
    """It prints each user into a small pipe, so it advances only as fast as
    the test reads."""
    return subprocess.Popen(
        [BUILD / "new/bin/python", ROOT / "core/docs/tutorial/producer.py",
         str(count)], stdout=subprocess.PIPE, bufsize=0, pipesize=4096,
        env={**os.environ, "BROKER": cluster.bootstrap})


def test_each_user_and_payment_is_stored_once_where_the_plugins_say(
        new_cluster, tmp_path, request):
    cluster = new_cluster(3, "topics = { users = { partitions = 4 } }").start()
    cluster.wait_in_sync("users", copies=3)
    reader = use(Reader(tmp_path), cluster[1])
    reader.follow(section("Partition with Lua"))
    until("all brokers have the partitioner", lambda: all(
        node.sql("select 1 from plugin_attachments") for node in cluster))
    producer = start_producer(cluster, 4 * EACH)
    request.addfinalizer(producer.kill)
    printed = []
    with Program(cluster.bootstrap, "consumer.py", "crew") as consumer:
        # kafka-python does not retry its first lookup of the topic.
        until("the consumer has started", consumer.names)
        for node, step in zip(cluster, STEPS, strict=True):
            printed += [producer.stdout.readline() for _ in range(EACH)]
            assert producer.poll() is None
            node.kill()
            reader.warning = f"warning: broker {node.id} is down .*\n"
            use(reader, cluster.controller()).follow(section(step))
            cluster.start().wait_in_sync()
        printed += producer.communicate(timeout=120)[0].splitlines()
        assert producer.returncode == 0
        sent = [line.decode().removeprefix("registered ").strip()
                for line in printed]
        until("the group has read all users",
              lambda: set(consumer.names()) == set(sent))

    stored = [(index, json.loads(value)) for index in range(4)
              for _, value in cluster.read("users", index)]
    assert len(sent) == 4 * EACH
    assert sorted(user["name"] for _, user in stored) == sorted(sent)
    assert [(index, user) for index, user in stored
            if HOMES.get(user["address"]["country"], index) != index] == []
    assert [json.loads(value) for _, value in cluster.read("payments")] == [
        {"amount": 5, "currency": "USD"}, {"amount": 5, "currency": "USD"},
        {"amount": 7, "currency": "EUR"}]
    assert cluster.read("payments.dlq") == [(0, b'{"amount": 7}')]
