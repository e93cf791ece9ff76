"""Copies of records: what followers store, and what leaders wait for."""
import re
import shutil
import time

import calls
import records
from cluster import until
from placing import create_on, reassign

NOT_LEADER, NOT_ENOUGH_REPLICAS = 6, 19
QUICK_RETENTION = {"storage.retention_check": "50ms"}
MIB = 1 << 20


def create(cluster, topic, replicas, **configs):
    """One partition on these brokers; the first one leads."""
    create_on(cluster[replicas[0]], topic, replicas,
              **{n.replace("_", "."): v for n, v in configs.items()})
    cluster.leader(topic)


def wait_isr(cluster, topic, ids):
    until(f"the ISR of {topic} is {ids}", lambda: all(
        set(cluster.partition(topic, 0, n)["IsrNodes"]) == ids
        for n in cluster.running()))


def wait_equal(cluster, topic, index=0):
    """The batches, once all running brokers store the same ones."""
    def same():
        first, *others = (n.on_disk(topic, index) for n in cluster.running())
        return all(other == first for other in others) and first
    return until(f"the copies of {topic}-{index} are equal", same)


def values(cluster, topic, offset=0):
    return [value for _, value in cluster.read(topic, offset=offset)]


def delete_records(cluster, topic, offset):
    return cluster.at_leader(topic, 0, lambda c: c.call(
        "DeleteRecords", 2, TimeoutMs=15000, Topics=[{
            "Name": topic,
            "Partitions": [{"PartitionIndex": 0, "Offset": offset}]}]
    )["Topics"][0]["Partitions"][0])["LowWatermark"]


def stored_start(node, topic):
    return int((node.data / f"log/{topic}-0/log-start").read_text().split()[-1])


def failing(topic, kinds, how, **more):
    """For spawn(): these calls go wrong on the first segment of the topics
    whose names end with `topic`."""
    return {"FAULT_PATHS": f"{topic}-0/{0:020}.log", "FAULT_CALLS": kinds,
            "FAULT_HOW": how, "FAULT_AT": 1, "FAULT_TIMES": 10**9, **more}


def start_with(cluster, **faults):
    """Starts all brokers; n2=failing(...) is for broker 2."""
    for node in cluster:
        node.spawn(**faults.get(f"n{node.id}", {}))
    return cluster.start()


def test_an_acknowledged_batch_is_on_every_in_sync_replica(shared):
    for flush in ("commit", "async"):
        create(shared, flush, [1, 2, 3], tidemark_flush=flush)
        for _ in range(5):
            isr = set(shared.partition(flush)["IsrNodes"])
            offset = shared.produce(flush, [b"a", b"b"])
            has = {n.id for n in shared
                   if offset in [base for base, _, _ in n.on_disk(flush)]}
            assert len(has) >= 2
            assert has >= isr & set(shared.partition(flush)["IsrNodes"])
        assert len(wait_equal(shared, flush)) >= 5


def test_a_batch_larger_than_a_fetch_is_copied(shared):
    create(shared, "huge", [2, 3, 1], max_message_bytes=8 * MIB)
    for size in (10, 3 * MIB, 10):
        shared.produce("huge", [bytes(size)])
    assert len(wait_equal(shared, "huge")) >= 3


def test_delete_records_waits_for_the_followers(shared):
    create(shared, "trimmed", [3, 1, 2], min_insync_replicas=3)
    shared.produce("trimmed", [b"x"] * 10)
    assert delete_records(shared, "trimmed", 4) == 4
    assert [stored_start(n, "trimmed") for n in shared] == [4, 4, 4]


def test_a_move_keeps_to_its_traffic_limit(shared):
    create(shared, "moved", [1])
    for _ in range(40):
        shared.produce("moved", [bytes(50000)])
    socket = shared[1].data / "admin.sock"
    topic_id = (shared[1].data / "log/moved-0/partition.metadata").read_text()
    began = time.monotonic()
    answer = calls.ask(socket, {
        "verb": "cluster.move", "rate": 1_000_000, "partitions": [{
            "topic_id": topic_id.split()[-1], "partition": 0, "from": [1],
            "to": [2]}]})
    assert answer == [{"done": True}]
    wait_isr(shared, "moved", {2})
    assert time.monotonic() - began > 1.5  # for 2 MB
    assert len(values(shared, "moved")) >= 40


def test_brokers_may_differ_in_their_number_of_loops(new_cluster):
    cluster = new_cluster()
    for node in cluster:
        node.settings["limits.loops"] = node.id
    cluster.start().create("t", 18, 3, **{"min.insync.replicas": 3})
    for index in range(18):
        cluster.produce("t", [b"x"], index)
        assert all(n.on_disk("t", index) for n in cluster)
    for node in cluster:
        node.stop()


def test_a_retry_is_recognised_by_the_next_leader(cluster):
    create(cluster, "t", [1, 2, 3])
    with cluster[1].connect() as connection:
        producer = calls.producer_id(connection)

    def send(count):
        return [cluster.produce("t", [b"%d" % i], producer=(producer, 0, i))
                for i in range(count)]
    assert send(5) == [0, 1, 2, 3, 4]
    cluster.leader("t").kill()
    seen = cluster.at_leader("t", 0, lambda c: calls.fetch(c, "t", 5))
    assert seen["HighWatermark"] == 5
    assert send(6) == [0, 1, 2, 3, 4, 5]
    assert len(values(cluster, "t")) == 6


def test_a_deposed_leader_fails_its_appends_and_cuts_them(new_cluster):
    cluster = new_cluster(**{"cluster.replica_lag": "1h"})
    full = failing("t", "write", "enospc", FAULT_AT=2)
    start_with(cluster, n2=full, n3=full)
    create(cluster, "t", [1, 2, 3])
    cluster.produce("t", [b"kept"])
    with cluster[1].connect(timeout=60) as waiting:
        waiting.send("Produce", 9, **calls.to_produce(
            "t", records.batch([b"lost"] * 3), timeout_ms=60000))
        until("the leader has it", lambda: len(cluster[1].on_disk("t")) == 2)
        assert values(cluster, "t") == [b"kept"]
        assert reassign(cluster[1], "t", [2, 3, 1]) == 0
        cluster[1].call("ElectLeaders", 2, TimeoutMs=15000, TopicPartitions=[
            {"Topic": "t", "Partitions": [0]}])
        answer = waiting.receive("Produce", 9)["Responses"][0]
    assert answer["PartitionResponses"][0]["ErrorCode"] == NOT_LEADER
    assert len(wait_equal(cluster, "t")) == 1


def test_a_returning_leader_cuts_by_epoch_not_by_length(new_cluster):
    cluster = new_cluster(**{"cluster.replica_lag": "1h"})
    full = failing("t", "write", "enospc", FAULT_AT=2)
    start_with(cluster, n2=full, n3=full)
    create(cluster, "t", [1, 2, 3])
    cluster.produce("t", [b"kept"])
    cluster.at_leader("t", 0, lambda c: calls.produce(
        c, "t", records.batch([b"lost"]), acks=1))
    for node in cluster:
        node.kill()
    cluster.start(cluster[2], cluster[3])
    assert cluster.produce("t", [b"new"]) == 1
    cluster.produce("t", [b"newer"])
    cluster.start().wait_in_sync()
    wait_equal(cluster, "t")
    assert set(values(cluster, "t")) == {b"kept", b"new", b"newer"}


def test_replicas_with_bad_disks_leave_the_isr_and_return(new_cluster):
    cluster = new_cluster(**{"cluster.replica_lag": "300ms"})
    start_with(cluster, n1=failing("slow", "sync", "slow", FAULT_MS=600000),
               n2=failing("full", "write", "enospc"))
    cases = {"follower.slow": ([3, 2, 1], {2, 3}),
             "leader.slow": ([1, 2, 3], {2, 3}),
             "follower.full": ([3, 2, 1], {1, 3}),
             "leader.full": ([2, 1, 3], {1, 3})}
    for topic, (replicas, healthy) in cases.items():
        create(cluster, topic, replicas)
        cluster.produce(topic, [b"x"])
        wait_isr(cluster, topic, healthy)
    cluster[2].wait_says("the disk is full on this broker")
    cluster[1].kill()
    cluster[2].kill()
    cluster.start().wait_in_sync()
    for topic in cases:
        wait_equal(cluster, topic)


def test_a_follower_returns_when_its_disk_has_room_again(new_cluster):
    cluster = new_cluster(**{"cluster.replica_lag": "300ms"})
    start_with(cluster, n3=failing("t", "write", "enospc", FAULT_TIMES=9))
    create(cluster, "t", [1, 2, 3])
    cluster.produce("t", [b"x"])
    wait_equal(cluster, "t")
    cluster.wait_in_sync()
    assert cluster[3].log.read_text().count("the disk is full") == 1


def test_too_few_replicas_refuse_writes_but_serve_reads(cluster):
    create(cluster, "t", [1, 3], min_insync_replicas=2)
    cluster.produce("t", [b"safe"])
    cluster[3].stop()
    wait_isr(cluster, "t", {1})
    with cluster[1].connect() as connection:
        until("acks=all is refused", lambda: calls.produce(
            connection, "t", records.batch([b"refused"])
        )["ErrorCode"] == NOT_ENOUGH_REPLICAS)
    cluster.at_leader("t", 0, lambda c: calls.produce(
        c, "t", records.batch([b"single"]), acks=1))
    assert values(cluster, "t") == [b"safe"]
    cluster[1].kill()
    cluster.start(cluster[1])
    assert values(cluster, "t") == [b"safe"]
    cluster.start()
    until("it is committed", lambda: values(cluster, "t")[-1] == b"single")


def test_a_follower_catches_up_with_logs_that_lost_records(new_cluster):
    cluster = new_cluster(**QUICK_RETENTION).start()
    create(cluster, "trimmed", [3, 1, 2])
    create(cluster, "expired", [3, 1, 2], segment_bytes=MIB, retention_bytes=1)
    create(cluster, "compact", [3, 1, 2], segment_bytes=MIB,
           cleanup_policy="compact", min_cleanable_dirty_ratio=0)
    topics = ("trimmed", "expired", "compact")
    for topic in topics:
        cluster.produce(topic, [b"first"], key=b"first")
    cluster[3].stop()
    for topic in topics:
        for _ in range(7):
            cluster.produce(topic, [bytes(150000)] * 2, key=b"again")
    delete_records(cluster, "trimmed", 4)  # inside a batch
    until("old records are gone", lambda: all(
        len(n.on_disk(t)) < 6 for n in cluster.running() for t in topics[1:]))
    cluster.start().wait_in_sync()
    assert stored_start(cluster[3], "trimmed") == 4
    until("the copies end alike", lambda: all(
        cluster[3].on_disk(t)[-1:] == cluster[1].on_disk(t)[-1:]
        for t in topics))
    cluster[3].kill()
    cluster.start().wait_in_sync()
    assert "damage" not in cluster[3].log.read_text()


def test_a_follower_fetches_damaged_records_again(cluster):
    create(cluster, "t", [1, 2, 3])
    for i in range(5):
        cluster.produce("t", [b"record %d" % i])
    wait_equal(cluster, "t")
    cluster[3].stop()
    wait_isr(cluster, "t", {1, 2})
    segment = cluster[3].data / f"log/t-0/{0:020}.log"
    good = segment.read_bytes()
    segment.write_bytes(good.replace(b"record 2", b"rotten 2"))
    segment.with_suffix(".index").unlink()  # so that the start reads it
    cluster.start().wait_in_sync()
    assert segment.read_bytes() == good


def test_a_copy_that_lost_files_does_not_empty_the_others(cluster):
    topics = ["folder", "segments", "tail", "rotten"]
    for topic in topics:
        create(cluster, topic, [3, 1, 2])
        cluster.produce(topic, [b"a", b"b"])
    good = [wait_equal(cluster, topic) for topic in topics]
    for node in cluster:  # broker 3 is the last, so it stays the leader
        node.stop()
    log = cluster[3].data / "log"
    shutil.rmtree(log / "folder-0")
    (log / f"segments-0/{0:020}.log").unlink()
    (log / f"tail-0/{0:020}.log").write_bytes(b"")
    rotten = log / f"rotten-0/{0:020}.log"
    rotten.write_bytes(bytes(rotten.stat().st_size))
    rotten.with_suffix(".index").unlink()  # so that the start reads it
    cluster.start()
    until("all brokers have the records again", lambda: all(
        [n.on_disk(topic) for topic in topics] == good for n in cluster))
    cluster.wait_in_sync()
    for topic in topics:
        assert values(cluster, topic)[:2] == [b"a", b"b"]


def test_the_last_eligible_copy_does_not_lead_without_its_files(cluster):
    create(cluster, "one", [3, 1], min_insync_replicas=1)
    create(cluster, "async", [3, 1, 2], tidemark_flush="async")
    create(cluster, "tail", [3, 1], min_insync_replicas=1)
    create(cluster, "empty", [3, 1], min_insync_replicas=1)
    topics = "async", "one", "tail"
    for topic in topics:
        cluster.produce(topic, [b"kept"])
    until("broker 1 has all", lambda: all(map(cluster[1].on_disk, topics)))
    cluster[1].kill()
    wait_isr(cluster, "one", {3})
    cluster[2].kill()
    cluster[3].kill()
    for topic in "async", "one", "empty":
        shutil.rmtree(cluster[3].data / f"log/{topic}-0")
    (cluster[3].data / f"log/tail-0/{0:020}.log").write_bytes(b"")
    cluster.start(cluster[1], cluster[2]).start()
    cluster[3].wait_says("tidemark cluster elect")
    cluster.produce("empty", [b"needs no operator"])
    for topic in "async", "one":  # "tail" knows its end, and is repaired
        assert cluster.partition(topic)["LeaderId"] == -1
        elect = re.search(f"`tidemark (cluster elect {topic} .* [12])`",
                          cluster[3].cli("cluster", "status", status=1).stdout)
        cluster[3].cli(*elect[1].split(), "--yes")
    cluster.wait_in_sync()
    until("all records are served", lambda: all(
        values(cluster, topic)[:1] == [b"kept"] for topic in topics))


def test_a_leader_that_cannot_open_its_log_resigns(new_cluster):
    cluster = start_with(new_cluster(), n1=failing(
        "t", "write", "enospc", FAULT_PATHS="log/t-0/"))
    create(cluster, "t", [1, 2, 3])
    cluster.produce("t", [b"x"])
    wait_isr(cluster, "t", {2, 3})
    cluster[1].wait_says('could not open partition "t-0"')
    cluster[1].stop()


def test_a_second_batch_cannot_overtake_on_a_new_leader(shared):
    with shared[1].connect(timeout=60) as connection:
        second = records.batch(
            [b"second"], producer=(calls.producer_id(connection), 0, 1))
    began = time.monotonic()
    create(shared, "wary", [1, 2, 3])
    shared.at_leader("wary", 0, lambda c: calls.produce(c, "wary", second))
    assert time.monotonic() - began > 0.9  # it was refused for a second
