"""Committed readers on brokers that do not lead, and after a failover."""
import calls
import txn
from cluster import until
from placing import place
from reports import QUICK, rows, sql
from viewing import shown

KEY = "tidemark.committed.only"


def test_every_broker_hides_aborted_and_open_records(new_cluster):
    cluster = new_cluster(**QUICK).start()
    outside = cluster.controller()
    leader, follower = cluster.others(outside)
    # Below this minimum, the next leader's high watermark would not move.
    place(cluster, "t", [leader.id, follower.id],
          **{"min.insync.replicas": "1"})
    query = "select value from records where topic = 't'"
    with txn.Producer(outside.bootstrap, "id", timeout_ms=600_000).init() as p:
        p.send("t", b"yes").commit()
        p.send("t", b"no").abort().await_markers()
        outside.call("OffsetCommit", 7, GroupId="g", Topics=[{
            "Name": "t", "Partitions": [
                {"PartitionIndex": 0, "CommittedOffset": 1}]}])
        for node in cluster:
            until("the lag is 0", lambda node=node: sql(
                node, "select lag from lag") == [(0,)])
        p.send("t", b"open")
        for node in cluster:
            assert sql(node, query) == [("yes",)]
    leader.stop()
    until("the follower leads", lambda: sql(
        follower, "select leader, high_watermark from partitions"
        " where topic = 't'") == [(follower.id, 5)])
    assert [r["value"] for r in rows(follower, "consume", "t", "--to", "end")
            ] == ["yes"]
    assert sql(follower, query) == [("yes",)]


def test_committed_only_replicates_all_and_holds_after_a_failover(new_cluster):
    cluster = new_cluster(**QUICK).start()
    cluster.create("t", **{KEY: "true"})
    cluster.wait_in_sync("t")
    leader = cluster.leader("t")
    with txn.Producer(leader.bootstrap, "id", timeout_ms=600_000).init() as p:
        p.send("t", b"no").abort().send("t", b"yes").commit().send("t", b"open")
    until("all copies have the open record", lambda: all(
        len(node.on_disk("t")) == 5 for node in cluster))

    def read():
        return shown(cluster.at_leader("t", 0, lambda c: calls.fetch(c, "t")))

    assert read() == [(2, b"yes")]
    leader.kill()
    assert read() == [(2, b"yes")]


def test_committed_only_needs_level_9(new_cluster):
    cluster = new_cluster(**{"cluster.max_feature_level": 8}).start()
    cluster.create("old")
    for words in ("create", "new"), ("alter", "old"):
        assert f"{KEY} needs feature level 9" in cluster[1].cli(
            "topic", *words, "--config", f"{KEY}=true",
            "--server", cluster[1].bootstrap, status=1).stderr
