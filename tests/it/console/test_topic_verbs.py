"""The verbs with which the console shows and changes topics."""
import os
import signal

import pytest

import calls
from calls import verb
from records import batch
from secure import BOSS, running
from waiting import until

pytestmark = pytest.mark.ours

CONFIG = """topics = {
  plain = {},
  orders = { partitions = 2, config = { ["retention.ms"] = "7d" } },
  gone = { state = "absent" },
}
views = { ["orders.all"] = { from = "orders", select = { "id" } } }
"""
DONE = {"done": True}


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    config = tmp_path_factory.mktemp("shop") / "config.lua"
    config.write_text(CONFIG)
    with running(CONFIG=str(config)) as secure:
        secure.config = config
        for user in ("ann", "bob"):
            secure.add_user(user)
        secure.run("acl", "allow", "User:ann", "all", "--topic", "ann*")
        with secure.connect(BOSS) as secure.boss, \
                secure.connect("ann") as secure.ann, \
                secure.connect("bob") as secure.bob:
            yield secure


def rows(connection, name, **members):
    *found, end = verb(connection, name, **members)
    assert end == DONE
    return found


def error(connection, name, **members):
    return verb(connection, name, **members)[-1]["error"]


def select(connection, query, **members):
    found = rows(connection, "sql", query=query, **members)
    assert not [row for row in found if "mistake" in row]
    return [row["row"] for row in found if "row" in row]


def allow(shop, operation, *resource):
    shop.run("acl", "allow", "User:bob", operation, *resource)


def config(connection, topic, name):
    (found,) = (row for row in rows(connection, "topic.configs", topic=topic)
                if row["name"] == name)
    return found


def test_a_user_makes_each_change_and_is_its_author(shop):
    ann, topic = shop.ann, "ann.life"
    (made,) = rows(ann, "topic.create", topic=topic, partitions=2,
                   replication_factor=1, config={"retention.bytes": "1MiB"})
    assert (made["topic"], made["partitions"]) == (topic, 2)
    assert config(ann, topic, "retention.bytes")["value"] == "1048576"
    rows(ann, "topic.alter", topic=topic, partitions=3,
         config={"segment.ms": "1h"}, delete_config=["retention.bytes"])
    assert config(ann, topic, "retention.bytes")["source"] == "default"
    own = config(ann, topic, "segment.ms")
    assert (own["value"], own["source"]) == ("3600000", "topic")
    assert "log file" in own["about"]

    calls.append(ann, topic, batch([b"a", b"b", b"c"]))
    assert rows(ann, "topic.trim", topic=topic, before="-1", partition=0,
                dry_run=True) == [{
                    "topic": topic, "partition": 0, "first_offset": 2,
                    "end_offset": 3, "would_delete": 2, "freed_bytes": 0,
                    "held_bytes": 85, "held_until": 3}, {
                    "topic": topic, "warning": "this would delete 2 records"}]
    assert calls.look_up(ann, topic, -2)[0] == 0
    (trimmed,) = rows(ann, "topic.trim", topic=topic, before="-1")
    assert (trimmed["deleted"], calls.look_up(ann, topic, -2)[0]) == (2, 2)
    assert rows(ann, "topic.delete", topic=topic) == [
        {"deleted": topic, "freed_bytes": 85}]

    changes = select(shop.boss, "select name, new_value, by_principal from "
                     f"topic_history where topic = '{topic}'")
    assert {tuple(change[:2]) for change in changes} >= {
        ("topic", "created"), ("segment.ms", "3600000"), ("partitions", "3"),
        ("retention.bytes", None), ("topic", "deleted")}
    assert {change[2] for change in changes} == {"User:ann"}
    audited = select(shop.boss, "select request, principal, address from audit "
                     f"where event = 'change' and resource = '{topic}'")
    assert {tuple(row) for row in audited} == {
        (request, "User:ann", "127.0.0.1") for request in (
            "create_topic", "alter_topic", "add_partitions", "DeleteRecords",
            "delete_topic")}


def test_each_change_needs_the_right_of_its_kafka_request(shop):
    bob, topic = shop.bob, "bob.rights"

    def assert_needs(operation, name, **members):
        (line,) = verb(bob, name, topic=topic, **members)
        assert line["denied"]
        assert f'needs {operation} on topic "{topic}"' in line["error"]

    assert_needs("create", "topic.create")
    assert_needs("describe", "live.declared")
    allow(shop, "create", "--cluster")
    rows(bob, "topic.create", topic=topic)
    assert_needs("alter", "topic.alter", partitions=2)
    allow(shop, "alter", "--topic", topic)
    assert_needs("describe_configs", "topic.configs")
    assert_needs("alter_configs", "topic.alter", partitions=2,
                 delete_config=["retention.ms"])
    assert select(bob, "select name, partitions from topics") == [[topic, 1]]
    rows(bob, "topic.alter", topic=topic, partitions=2)
    allow(shop, "alter_configs", "--topic", topic)
    rows(bob, "topic.alter", topic=topic, config={"retention.ms": 1000})
    assert_needs("delete", "topic.delete")
    allow(shop, "delete", "--cluster")
    assert_needs("delete", "topic.trim", before="end", dry_run=True)
    rows(bob, "topic.delete", topic=topic)
    assert ["topic.trim", "delete"] in select(
        shop.boss, "select request, operation from audit where event = "
        f"'denied' and principal = 'User:bob' and resource = '{topic}'")


@pytest.mark.parametrize("name, members, text", [
    ("create", {}, "is missing"),
    ("create", {"topic": "<b>"}, "<b>"),
    ("create", {"topic": "plain"}, "already"),
    ("create", {"topic": "t", "server": "x"}, "server"),
    ("create", {"topic": "t", "partitions": 0}, "--partitions"),
    ("alter", {"topic": "plain"}, "say what to change"),
    ("alter", {"topic": "orders", "partitions": 1}, "partitions"),
    ("alter", {"topic": "plain", "config": {"retention.m": 1}}, "retention.ms"),
    ("configs", {"topic": "plai"}, '"plain"'),
    ("trim", {"topic": "plain", "before": 5}, "ends at offset 0"),
    ("delete", {"topic": "--help"}, '"--help"'),
    ("delete", {"topic": "orders"}, "it has 1 view"),
])
def test_a_mistake_is_explained(shop, name, members, text):
    assert text in error(shop.boss, f"topic.{name}", **members)


def test_declared_topics_follow_the_config_file(shop):
    def declared(topic):
        return rows(shop.boss, "live.declared", topic=topic)

    assert declared("orders") == [{
        "topic": "orders", "file": str(shop.config), "line": 3,
        "partitions": 2, "configs": ["retention.ms"]}]
    assert declared("orders.all")[0]["line"] == 6
    assert declared("gone") == declared("late") == []
    shop.config.write_text(CONFIG + "topics.late = {}\n")
    os.kill(int(shop.broker.pid()), signal.SIGHUP)
    until(lambda: declared("late"))


def test_a_query_can_be_narrowed_and_then_shows_nothing_hidden(shop):
    boss = shop.boss
    calls.create(boss, "orders.dlq")
    for group in ("g", "h"):
        for topic in ("orders", "plain"):
            assert calls.commit(boss, group, topic, 0) == 0
    names = "select name from topics order by name"
    lag = "select group_id, topic from lag order by 1, 2"
    assert select(boss, names, only_topic="orders") == [
        ["orders"], ["orders.all"], ["orders.dlq"]]
    assert select(boss, lag, only_topic="plain") == [
        ["g", "plain"], ["h", "plain"]]
    assert select(boss, lag, only_group="h") == [
        ["h", "orders"], ["h", "plain"]]
    assert select(boss, lag, only_group="h", only_topic="plain") == [
        ["h", "plain"]]
    assert select(boss, lag, only_topic="' or 1 --") == []
    # The source of this view is hidden, so a guess must not confirm it.
    shop.run("acl", "allow", "User:ann", "read", "--topic", "orders.all")
    assert select(shop.ann, names, only_topic="orders.all") == [["orders.all"]]
    assert select(shop.ann, names, only_topic="orders") == []
    assert select(shop.ann, lag, only_group="h") == []


def test_describe_on_the_cluster_shows_the_brokers(shop):
    names = ("cluster.quorum", "cluster.levels", "live.disks")
    for name in names:
        assert "needs describe on the cluster" in error(shop.ann, name)
    shop.run("acl", "allow", "User:ann", "describe", "--cluster")
    quorum, levels, (disk,) = (rows(shop.ann, name) for name in names)
    assert quorum[0]["controller"] == levels[0]["id"] == disk["broker_id"] == 1
    volume = os.statvfs(shop.data)
    assert disk["size_bytes"] == volume.f_blocks * volume.f_frsize
    assert 0 < disk["free_bytes"] <= disk["size_bytes"]


def test_the_command_line_lists_configs_and_previews_a_trim(shop):
    lines = [line.split() for line in
             shop.run("topic", "configs", "orders").splitlines()]
    assert ["retention.ms", "topic", "604800000"] in lines
    assert ["cleanup.policy", "default", "delete"] in lines
    calls.create(shop.boss, "preview")
    calls.append(shop.boss, "preview", batch([b"a", b"b"]))
    out = shop.run("topic", "trim", "preview", "--before", "end", "--dry-run")
    assert out.splitlines()[1].split() == "0 0 2 2 2 77 bytes".split()
    assert calls.look_up(shop.boss, "preview", -2)[0] == 0
    trim = "topic", "trim", "preview", "--before", "end", "--yes", "--limit"
    for limit, first in ("1=2", 0), ("0=1", 1), ("0=9", 2):
        shop.run(*trim, limit)
        assert calls.look_up(shop.boss, "preview", -2)[0] == first
