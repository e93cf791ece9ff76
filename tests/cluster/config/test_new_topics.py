"""A declared topic never exists without its partitioner."""
import concurrent.futures
import itertools

import calls
import pytest
import records

from cluster import until
from declaring import reload
from folders import said
from recovery import values

LAST = "partitions = 2, partitioner = inline 'return function() return 1 end'"
CONFIG = f"topics = {{ t = {{ {LAST} }} }}"
SLOW = {"FAULT_CALLS": "sync", "FAULT_HOW": "slow", "FAULT_MS": 30,
        "FAULT_PATHS": "/quorum/", "FAULT_AT": 1, "FAULT_TIMES": 10**9}


def ask_for_topic(node):
    node.call("Metadata", 12, AllowAutoTopicCreation=True,
              Topics=[{"Name": "t"}])


def delete_topic(cluster, by_client=False):
    """A client's deletion keeps the partitioner, and that of an apply not."""
    if by_client:
        cluster[1].call("DeleteTopics", 5, TopicNames=["t"], TimeoutMs=30000)
    else:
        absent = cluster[1].folder / "absent.lua"
        absent.write_text("topics = { t = { state = 'absent' } }")
        cluster[1].cli("apply", "--yes", "--allow-delete", "--force",
                       "--config", absent, "--data", cluster[1].data)
    until("all know it", lambda: not any(
        cluster.partition("t", node=node) for node in cluster))


def write_once(node):
    with node.connect() as connection:
        return calls.produce(connection, "t", records.batch([b"first"]),
                             acks=1)["ErrorCode"] == 0


def assert_placed(cluster):
    until("the record is visible",
          lambda: values(cluster, "t", 0) or values(cluster, "t", 1))
    assert not values(cluster, "t", 0)


OCCASIONS = {"apply": lambda node: node.cli("apply", "--yes"),
             "sighup": reload,
             "auto": ask_for_topic,
             "start": lambda node: node.start(**SLOW)}


@pytest.mark.parametrize("occasion", OCCASIONS)
def test_the_first_record_meets_the_partitioner(new_cluster, occasion):
    cluster = new_cluster(3, CONFIG if occasion == "auto" else "")
    for node in cluster:
        node.spawn(**SLOW)
    assert all(node.serves(60) for node in cluster)
    cluster.wait_brokers()
    if occasion == "auto":
        delete_topic(cluster)
    if occasion == "start":
        cluster[1].stop()
    cluster.configure(CONFIG)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        created = pool.submit(OCCASIONS[occasion], cluster[1])
        nodes = itertools.cycle(cluster)
        until("a record is stored", lambda: write_once(next(nodes)),
              pause=0.002)
        created.result()
    assert_placed(cluster)
    created, attached = (cluster[1].sql(
        "select max(log_index) from topic_history where name = ?", name)
        for name in ("topic", "partitioner"))
    assert created == attached


def test_a_kill_at_any_step_of_an_apply(new_cluster):
    """The broker's own config does not declare the topic."""
    survivors = 0
    for at in itertools.count(1):
        node, = cluster = new_cluster(1)
        arm = node.folder / "arm"
        node.start(FAULT_HOW="kill", FAULT_CALLS="sync", FAULT_AT=at,
                   FAULT_PATHS="/quorum/", FAULT_ARM=arm)
        cluster.configure(CONFIG)
        arm.touch()
        is_done = node.cli("apply", "--yes", status=None).returncode == 0
        node.kill()
        cluster.configure()
        node.start().stop()  # the next start loads the topic from meta.db
        if cluster.start().partition("t"):
            cluster.produce("t", [b"first"])
            assert_placed(cluster)
            survivors += 1
        node.kill()
        if is_done:
            break
    assert survivors > 1


def test_a_kill_at_any_step_of_a_growth(new_cluster):
    """The topic takes records with its old count and rule, or the new ones."""
    grown = CONFIG.replace("= 2", "= 3").replace("return 1", "return 2")
    node, = cluster = new_cluster(1, CONFIG).start()
    cluster.configure()
    arm = node.folder / "arm"
    for at in itertools.count(1):
        node.stop()
        node.start(FAULT_HOW="kill", FAULT_CALLS="sync", FAULT_AT=at,
                   FAULT_PATHS="/quorum/", FAULT_ARM=arm)
        cluster.configure(grown)
        arm.touch()
        is_done = node.cli("apply", "--yes", status=None).returncode == 0
        node.kill()
        arm.unlink()
        cluster.configure()
        cluster.start()
        [(count,)] = node.sql("select partitions from topics where name = 't'")
        cluster.produce("t", [b"%d" % at])
        assert values(cluster, "t", count - 1)[-1] == b"%d" % at
        if is_done:
            break
    assert at > 1
    assert count == 3


def test_a_partitioner_outlives_a_deletion_on_every_broker(new_cluster):
    cluster = new_cluster(3).start()
    cluster.configure(CONFIG)
    cluster[1].cli("apply", "--yes")
    cluster.configure()
    delete_topic(cluster, by_client=True)
    cluster.controller().kill()
    cluster.start().wait_in_sync()
    cluster.create("t", 2)
    cluster.produce("t", [b"first"])
    assert_placed(cluster)


@pytest.mark.parametrize("level", [9, 10])
def test_the_creating_client_needs_no_retry(new_cluster, level):
    node, = cluster = new_cluster(
        1, CONFIG, **{"cluster.max_feature_level": level})
    node.start(**SLOW)
    assert 'topic "t" has the partitioner' in said(node)
    delete_topic(cluster)
    ask_for_topic(node)
    assert write_once(node)
    assert_placed(cluster)


def test_create_topics_waits_for_the_partitioner(new_cluster) -> None:
    cluster = new_cluster(3, CONFIG)
    for node in cluster:
        node.spawn(**SLOW)
    assert all(node.serves(60) for node in cluster)
    cluster.wait_brokers()
    delete_topic(cluster)
    with cluster[2].connect() as connection:
        calls.create(connection, "t", 2)
    until("it is written", lambda: any(map(write_once, cluster)))
    assert_placed(cluster)


@pytest.mark.parametrize(("limit", "more"), [
    (3, ""), (5, "on_error = 'dead_letter'")])
def test_no_topic_is_created_without_room_for_its_lanes(new_cluster, limit,
                                                        more):
    node, = cluster = new_cluster(1, **{"limits.partitions": limit}).start()
    (cluster.plugins / "last.lua").write_text("return function() return 1 end")
    cluster.configure("topics = { t = { partitions = 2, "
                      f"partitioner = {{ 'last', {more} }} }} }}")
    reload(node)
    assert "limits.partitions" in said(node) and "internal topics" in said(node)
    assert not cluster.partition("t")


def test_new_topics_share_one_generation_of_a_plugin(new_cluster):
    cluster = new_cluster(3, """topics = {}
for i = 1, 8 do
  topics["t" .. i] = { partitions = 2,
                       partitioner = { "last", on_error = "dead_letter" } }
end""")
    (cluster.plugins / "last.lua").write_text("return function() return 1 end")
    cluster.start().produce("t8", [b"a"])
    assert values(cluster, "t8", 1) == [b"a"] and cluster.leader("t8.dlq")
    assert cluster[2].sql("select generation from plugins") == [(1,)]
    assert "not applied" not in cluster.told()


def test_the_audit_log_names_the_partitioner(new_cluster):
    node, = cluster = new_cluster(1, **{"security.mode": "audit"}).start()
    cluster.configure(CONFIG)
    node.cli("apply", "--yes")
    until("it has the row", lambda: "change the partitioner" in node.cli(
        "sql", "select reason from audit where resource = 't'").stdout)
