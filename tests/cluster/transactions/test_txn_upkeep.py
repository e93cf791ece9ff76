"""Repairs, fresh copies, compaction and recoveries keep the outcomes of
transactions, and the operator's commands work on any broker."""
import json
import shutil

import pytest

import power_cuts
import records
import txn
from cluster import until
from coordinating import Producer
from damage import MIB, overwrite, problems, restart, segments, wait_whole
from placing import create_on
from recovery import recover


def read(cluster, topic):
    with cluster.leader(topic).connect() as connection:
        return txn.read(connection, topic, until=2)


def markers(node, topic):
    return [txn.marker(b) for b in records.on_disk(node.data / "log", topic)
            if txn.marker(b)]


def damage_abort_marker(node, topic):
    (path,) = segments(node, topic)
    first = list(records.batches(path.read_bytes()))[:4]
    assert txn.marker(first[-1]) == "abort"
    overwrite(path, sum(b.size for b in first) - 1, 1)


def test_aborts_survive_repairs_and_a_recovery(cluster):
    one, two, three = cluster
    create_on(one, "t", [1, 2, 3])
    with Producer(cluster) as producer:
        producer.send("t", b"a").commit().send("t", b"aborted")
        other = cluster.others(cluster.controller())[0]
        (row,) = map(json.loads, other.cli(
            "transaction", "list", "--json").stdout.splitlines())
        other.cli("transaction", "abort", row["transactional_id"], "--yes")
        producer.init().send("t", b"b").commit().await_markers()
    (index,) = (one.data / "log/t-0").glob("*.txnindex")
    entries = index.read_bytes()

    overwrite(index, 17, 1)  # the first offset
    assert "txnindex" in one.cli("cluster", "verify").stdout
    assert index.read_bytes() == entries

    def damage():
        damage_abort_marker(one, "t")
        index.unlink()
        three.lose_disk()
    restart(cluster, damage)
    wait_whole(cluster, "t")
    until("all copies list the abort", lambda: entries * 3 == b"".join(
        path.read_bytes() for node in cluster
        for path in (node.data / "log/t-0").glob("*.txnindex")))
    assert read(cluster, "t") == [b"a", b"b"]

    with Producer(cluster) as producer:
        producer.send("t", b"open")
        until("broker 3 knows the transaction", lambda: three.sql(
            "select * from transaction_partitions"))
        for node in cluster:
            node.kill()
        recover(three, "--yes")
        cluster.start(three)
        producer.close()
        assert producer.settled(producer.end_txn, True) != 0
        producer.init().send("t", b"c").commit()
    with three.connect() as connection:
        assert txn.read(connection, "t", until=3) == [b"a", b"b", b"c"]


@pytest.mark.slow
@pytest.mark.parametrize("cuts_power", [False, True])
def test_a_recovered_commit_leaves_out_the_next_transaction(
        new_cluster, tmp_path, cuts_power):
    """The copy of "t" is ahead of its broker's metadata. After the power cut,
    only the write-ahead log has its last batch."""
    cluster = new_cluster(**{"limits.loops": 1}).start()
    one, two, three = cluster
    create_on(one, "t", [3])
    create_on(one, "late", [2])
    with Producer(cluster) as producer:
        producer.send("t", b"a").send("late", b"a")
        two.stop()
        producer.commit()
        until("broker 3 knows the decision", lambda: three.sql(
            "select state from transactions") == [("PrepareCommit",)])
        three.stop()
        old = shutil.copytree(three.data, tmp_path / "old",
                              ignore=shutil.ignore_patterns("log"))
        three.spawn(journal=True)
        cluster.start()
        producer.await_markers()
        if cuts_power:
            power_cuts.create(cluster, [3]).fill_wal(three)
        producer.send("t", b"never committed")
    for node in cluster:
        node.kill()
    if cuts_power:
        power_cuts.cut_power(three)
    (three.data / "log").rename(three.disk / "log")
    shutil.rmtree(three.data)
    shutil.copytree(old, three.data)
    (three.disk / "log").rename(three.data / "log")
    recover(three, "--yes")
    cluster.start(three)
    cluster.produce("t", [b"b"])
    assert read(cluster, "t") == [b"a", b"b"]


@pytest.mark.slow
def test_an_empty_copy_starts_inside_open_transactions(cluster):
    one, _, three = cluster
    create_on(one, "t", [1, 2, 3])
    with Producer(cluster) as good, Producer(cluster) as bad:
        good.send("t", b"old").commit().await_markers()
        for value in b"deleted", b"kept":
            good.send("t", value)
            bad.send("t", b"aborted")
        assert one.call("DeleteRecords", 1, TimeoutMs=30000, Topics=[{
            "Name": "t", "Partitions": [{"PartitionIndex": 0, "Offset": 4}]}]
            )["Topics"][0]["Partitions"][0]["ErrorCode"] == 0
        restart(cluster, three.lose_disk)
        cluster.wait_in_sync("t", copies=3)
        until("broker 3 has the records", lambda: len(three.on_disk("t")) == 2)
        one.cli("cluster", "elect", "t", "--partition", 0, "--broker", 3,
                "--yes")
        bad.abort()
        good.send("t", b"last").commit()
    with cluster.leader("t").connect() as connection:
        assert txn.read(connection, "t", offset=4, until=2) == [
            b"kept", b"last"]
    assert len({path.read_bytes() for node in cluster for path in (
        node.data / "log/t-0").glob("*.txnindex")}) == 1
    one.cli("cluster", "verify")


@pytest.mark.slow
def test_all_copies_hide_transactions_whose_outcome_is_lost(new_cluster):
    """Two transactions are open, and only the abort of one is lost."""
    cluster = new_cluster().start()
    one = cluster[1]
    create_on(one, "t", [1, 2, 3])
    with (txn.Producer(one.bootstrap, "first") as first,
          txn.Producer(one.bootstrap, "second") as second):
        first.init().send("t", b"unknown")
        second.init().send("t", b"aborted").abort().await_markers()
        first.commit().await_markers()
        second.send("t", b"unknown").commit().await_markers()
        second.send("t", b"a", b"b").commit().await_markers()

    def damage():
        for node in cluster:
            (path,) = segments(node, "t")
            first = list(records.batches(path.read_bytes()))[:3]
            overwrite(path, sum(b.size for b in first) - 1, 1)
            path.with_suffix(".txnindex").unlink()
    restart(cluster, damage)
    until("the offset is lost", lambda: len(problems(one, "lost")) == 3)
    done = one.cli("cluster", "accept-loss", "t", "--yes")
    assert "may also skip committed records" in done.stderr
    assert "outcome is lost too: 2." in done.stdout
    assert "the last one at offset 5." in done.stdout
    wait_whole(cluster, "t")
    assert read(cluster, "t") == [b"a", b"b"]
    for node in cluster:
        assert markers(node, "t") == ["abort", "commit", "abort", "commit"]
        node.wait_says("aborts now: 1, the last one at offset 5")
    one.cli("cluster", "verify")
    assert "their outcome is lost too: 2" in cluster.told()


@pytest.mark.slow
def test_markers_stay_while_a_replica_is_absent(new_cluster):
    cluster = new_cluster(3, **{"storage.retention_check": "50ms"}).start()
    one, _, three = cluster
    create_on(one, "t", [1, 2, 3], **{
        "cleanup.policy": "compact", "delete.retention.ms": 0,
        "min.cleanable.dirty.ratio": 0, "segment.bytes": MIB})

    def compact():
        """Rolls the log, and waits until the closed segments are compacted."""
        cluster.produce("t", [bytes(MIB * 2 // 3)], key=b"padding")
        base, path = segments(one, "t")[-1].stem, one.data / "log/t-0/compacted"
        until("the log is compacted", lambda: int(base) == 0 or (
            path.exists() and int(path.read_text().split()[-1]) >= int(base)))

    with Producer(cluster) as producer:
        producer.send("t", b"aborted", key=b"k")
        three.stop()
        producer.abort()
        for number in range(20):
            producer.send("t", b"%d" % number, key=b"k").commit()
        producer.await_markers()
    for _ in range(4):
        compact()
    assert len(markers(one, "t")) == 21
    cluster.start().wait_in_sync("t")
    until("the markers are gone", lambda: compact() or all(
        markers(node, "t") == ["commit"] for node in cluster))
    assert read(cluster, "t")[0] == b"19"
    one.cli("cluster", "verify")
