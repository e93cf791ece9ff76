"""The metadata is equal on all brokers, and the controller looks after it."""
import contextlib
import json
import sqlite3

import calls
import records
from cluster import until
from folders import follow_remedy
from metadata import equal_tables

REMEDY = "Keep log/"


def edit(node, script):
    with contextlib.closing(sqlite3.connect(node.data / "meta.db")) as db:
        db.executescript(script)


def test_tables_are_equal_and_leaders_return_after_a_failure(cluster):
    for node in cluster:
        cluster.create(f"from{node.id}", 3, node=node, **{"retention.ms": -1})

    def commit():
        with cluster.controller().connect() as connection:
            return calls.commit(connection, "g", "from1", 5) == 0
    until("an offset is committed", commit)

    down = cluster.controller()
    down.kill()
    cluster.wait_brokers()
    cluster.create("late", 3)
    for index in range(3):
        cluster.produce("late", [b"x"], index)
        partition = cluster.partition("late", index)
        assert sorted(partition["ReplicaNodes"]) == [1, 2, 3]
        assert down.id not in partition["IsrNodes"]

    cluster.start()
    until("preferred replicas lead", lambda: [
        leader == json.loads(replicas)[0] for leader, replicas in down.sql(
            "select leader, replicas from partitions")] == [True] * 12)
    found = equal_tables(cluster)
    assert [len(found[name]) for name in (
        "brokers", "partitions", "offsets", "digest")] == [3, 12, 1, 1]


def test_a_controller_that_differs_stops_and_the_remedy_works(cluster):
    odd, second, behind = cluster
    behind.stop()
    cluster.create("t")
    cluster.produce("t", [b"before"])
    equal_tables(cluster)
    odd.kill()
    second.kill()

    edit(odd, "insert into topic_configs values ('t', 'segment.ms', '99999')")
    odd.spawn()
    assert odd.ended(60) > 0
    assert "was edited or damaged" in odd.told() and REMEDY in odd.told()

    # Now only other brokers can tell. Its longer log makes it the controller,
    # and one broker against one decides nothing.
    edit(odd, "delete from digest")
    cluster.start(odd, behind)
    until("a warning", lambda: "of broker 1 differs" in behind.log.read_text())
    second.start()
    assert odd.ended(60) > 0
    assert f"differs from that of 2 other brokers\n{REMEDY}" in odd.told()
    assert len(cluster.running()) == 2
    # Both replicas of "t" have crashed, so it may wait for the other one.
    cluster.produce(cluster.create("other"), [b"meanwhile"])

    follow_remedy(odd)
    cluster.start().produce("t", [b"after"])
    cluster.wait_in_sync("t", copies=3)
    assert equal_tables(cluster)["topic_configs"] == []
    assert {value for _, value in cluster.read("t")} == {b"before", b"after"}


def test_copies_grow_to_three_and_no_write_is_refused(new_cluster):
    cluster = new_cluster()
    first = cluster[1]
    cluster.configure(peers=[])
    cluster.start(first)
    cluster.create("follows")
    cluster.create("single", factor=1)
    errors = set()

    def write_and_look():
        with first.connect() as connection:
            errors.add(calls.produce(connection, "follows", records.batch(
                [b"x"]))["ErrorCode"])
        return first.sql("select json_array_length(isr), min_insync, adding "
                         "from partitions order by topic") == [
                             (3, 2, "[]"), (1, 1, "[]")]

    write_and_look()
    cluster.configure()
    first.reload()
    cluster[2].spawn()
    cluster[3].spawn()
    until("the topic has three copies", write_and_look)
    assert errors == {0}
    until("the copies are equal", lambda: all(
        node.on_disk("follows") == first.on_disk("follows")
        for node in cluster))
