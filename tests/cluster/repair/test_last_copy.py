"""The last eligible copy of a partition, or its only copy, loses files while
its broker is stopped."""
import os
import shutil

import pytest
from cluster import until
from damage import ALL, COUNT, consume, fill, problems, restart, segments, value
from partitioning import BY_KEY, BY_NUMBER
from placing import create_on

ALONE = {"min.insync.replicas": 1}
ASYNC = {**ALONE, "tidemark.flush": "async"}


def cut_short(node, topic):
    os.truncate(segments(node, topic)[-1], 150_000)


def delete_segments(node, topic):
    for path in segments(node, topic):
        path.unlink()


def delete_folder(node, topic):
    shutil.rmtree(node.data / f"log/{topic}-0")


def status(node, code):
    return node.cli("cluster", "status", status=code).stdout


def test_the_last_eligible_copy_leads_and_is_repaired(cluster):
    one, two, three = cluster
    for topic in "short", "bare", "ahead", "folder":
        fill(cluster, topic, (1, 2), **ALONE)
    fill(cluster, "async", (1, 2), **ASYNC)
    two.stop()
    cluster.produce("ahead", [value(COUNT)])

    def damage():
        for topic in "short", "async", "ahead":
            cut_short(one, topic)
        delete_segments(one, "bare")
        delete_folder(one, "folder")
    restart(cluster, damage, one, three)
    for topic in "short", "bare", "async":
        wait_whole_copies(cluster, topic)
    until("only the last record is lost",
          lambda: problems(one, "lost") == [(1, "ahead", COUNT, COUNT)])
    one.cli("cluster", "accept-loss", "ahead", "--yes")
    assert cluster.produce("ahead", [b"next"]) == COUNT + 1
    assert consume(cluster, "ahead", COUNT + 1) == [*ALL, (COUNT + 1, b"next")]

    assert cluster.partition("folder")["LeaderId"] == -1
    said = status(one, 1)
    assert "folder-0 is offline, and its copy on broker 1 is empty" in said
    assert "its copy on broker 2 ends with offset 349, of leader epoch" in said


def wait_whole_copies(cluster, topic):
    until(f"{topic} is repaired", lambda: cluster[1].on_disk(topic) ==
          cluster[2].on_disk(topic))
    cluster.wait_in_sync(topic)
    assert cluster.read(topic) == ALL


@pytest.mark.slow
@pytest.mark.parametrize("level", [7, 8])
def test_a_copy_that_cannot_be_repaired_in_place_does_not_lead(
        new_cluster, level):
    """At level 8, only the crash with flush = "async" hides the copy's end."""
    cluster = new_cluster(**{"cluster.max_feature_level": level}).start()
    one, two, _ = cluster
    fill(cluster, "commit", (1, 2), **ALONE)
    fill(cluster, "async", (1, 2), **ASYNC)
    two.stop()
    for topic in "commit", "async":
        cluster.produce(topic, [value(COUNT)])
    one.kill()
    for topic in "commit", "async":
        delete_segments(one, topic)
    cluster.start()
    assert cluster.partition("async", node=one)["LeaderId"] == -1
    assert len(two.on_disk("async")) == len(two.on_disk("commit")) == 35
    if level == 7:
        assert cluster.partition("commit", node=one)["LeaderId"] == -1
    else:
        until("only the last record is lost",
              lambda: problems(one, "lost") == [(1, "commit", COUNT, COUNT)])


def commit(node, topic, offset):
    until("a commit", lambda: node.call("OffsetCommit", 7, GroupId="g", Topics=[
        {"Name": topic, "Partitions": [
            {"PartitionIndex": 0, "CommittedOffset": offset}]}])["Topics"][0][
                "Partitions"][0]["ErrorCode"] == 0)


def test_a_single_broker_reports_deleted_folders(new_cluster):
    cluster = new_cluster(1)
    cluster.configure(BY_KEY, peers=[])
    (cluster.plugins / "by-number.lua").write_text(BY_NUMBER)
    node = cluster.start()[1]
    for topic in "read", "found", "new", "deleted":
        cluster.create(topic)
    cluster.create("async", **ASYNC)
    for topic in "read", "found", "async", "deleted":
        cluster.produce(topic, [b"a", b"b", b"c"])
    cluster.produce("orders", [b"a", b"b"], key=[b"0", b"1"], producer=(
        node.call("InitProducerId", 1, TransactionalId=None)["ProducerId"],
        0, 0))
    commit(node, "read", 2)
    commit(node, "new", 2)
    markers = node.data / "has-records"
    count = len(list(markers.glob("*")))
    node.call("DeleteTopics", 5, TopicNames=["deleted"], TimeoutMs=15000)
    until("the deleted topic has no marker",
          lambda: len(list(markers.glob("*"))) == max(count - 1, 0))
    node.kill()
    found = node.data / "log/found-0"
    found.rename(node.disk / "kept")
    for topic in "read", "async", "new", "__lanes.orders":
        delete_folder(node, topic)
    lost = [(1, "__lanes.orders", None, None), (1, "async", None, None),
            (1, "found", None, None), (1, "read", 0, 1)]
    cluster.start()
    assert problems(node, "lost") == lost
    node.wait_says("warn  all records of read-0 before 20")
    assert "`tidemark cluster accept-loss orders --partition 0`" in status(
        node, 1)
    assert cluster.produce("read", [b"again"]) == 0
    node.kill()
    assert problems(cluster.start()[1], "lost") == lost

    node.stop()
    shutil.rmtree(found)
    (node.disk / "kept").rename(found)
    cluster.start()
    for topic in "read", "async", "orders":
        node.cli("cluster", "accept-loss", topic, "--yes")
    status(node, 0)
    restart(cluster, lambda: None)
    status(node, 0)
    assert len(cluster.read("found")) == 3
    assert cluster.read("read") == [(0, b"again")]


@pytest.mark.slow
@pytest.mark.parametrize("level", [7, 8])
def test_the_only_replica_in_a_cluster_reports_its_folder(new_cluster, level):
    cluster = new_cluster(**{"cluster.max_feature_level": level}).start()
    one, two, _ = cluster
    create_on(one, "t", [1])
    cluster.produce("t", [b"a"])
    restart(cluster, lambda: delete_folder(one, "t"), one)
    assert problems(two, "lost") == [(1, "t", None, None)]
    assert cluster.produce("t", [b"b"]) == 0
    two.cli("cluster", "accept-loss", "t", "--yes")
    assert problems(two, "lost") == []


@pytest.mark.slow
def test_a_copy_that_is_known_to_be_complete_leads(new_cluster):
    """The paused leader never learns that it is the only in-sync replica."""
    cluster = new_cluster(5).start()
    controller = cluster.controller()
    leader, follower, *_ = cluster.others(controller)
    create_on(leader, "t", [leader.id, follower.id], **ALONE)
    cluster.wait_in_sync()
    cluster.produce("t", [b"a", b"b"])
    leader.pause()
    follower.kill()
    until("the follower has left", lambda: cluster.partition(
        "t", node=controller)["IsrNodes"] == [leader.id])
    leader.kill()
    delete_folder(leader, "t")
    cluster.start().wait_in_sync()
    assert cluster.read("t") == [(0, b"a"), (1, b"b")]
    assert leader.on_disk("t") == follower.on_disk("t")


@pytest.mark.slow
@pytest.mark.parametrize("level", [7, 8])
def test_a_folder_that_is_deleted_on_all_replicas_is_reported(
        new_cluster, level):
    cluster = new_cluster(**{"cluster.max_feature_level": level}).start()
    one, two, three = cluster
    for topic in "gone", "found", "partly", "new", "late":
        create_on(one, topic, [3, 2, 1] if topic == "late" else [1, 2, 3])
    for topic in "gone", "found", "partly":
        cluster.produce(topic, [b"a", b"b"])
    commit(cluster.controller(), "gone", 2)
    three.stop()
    cluster.produce("late", [b"a"])

    def damage():
        shutil.copytree(one.data / "log/found-0", one.disk / "kept")
        for node in cluster:
            for topic in "gone", "found", "new", "late":
                delete_folder(node, topic)
        delete_folder(three, "partly")

    def lost():
        return sorted(row[1] for row in problems(one, "lost"))

    def put_back():
        for node in cluster:
            delete_folder(node, "found")
            shutil.copytree(one.disk / "kept", node.data / "log/found-0")
    restart(cluster, damage, one, two)
    cluster.wait_in_sync()
    assert lost() == ["found", "gone", "late"]
    assert "accept-loss gone --partition 0" in status(two, 1)
    assert cluster.produce("gone", [b"again"]) == 0
    restart(cluster, put_back)
    cluster.wait_in_sync()
    assert lost() == ["gone", "late"]
    assert len(cluster.read("found")) == len(cluster.read("partly")) == 2
    for topic in "gone", "late":
        two.cli("cluster", "accept-loss", topic, "--yes")
    restart(cluster, lambda: None)
    cluster.wait_in_sync()
    assert lost() == []
