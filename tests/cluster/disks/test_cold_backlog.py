"""Consumers and followers read backlogs that are not in the page cache."""

import concurrent.futures

import calls
import cold
import pytest
import records
import slow
from cluster import until


def start(new_cluster, env=(), **settings):
    cluster = new_cluster(3, **{"storage.scan_rate": 0, **settings})
    for node in cluster:
        node.slow = slow.SlowDisk(node.folder, read_mb=500)
        node.spawn(**node.slow.env, **dict(env))
    cluster.wait_brokers()
    return cluster


def leaders(node, topic):
    return {
        p["PartitionIndex"]: (p["LeaderId"], p["LeaderEpoch"])
        for p in node.metadata(topic)["Topics"][0]["Partitions"]
    }


def led(node, topic):
    return [
        index
        for index, (leader, _) in leaders(node, topic).items()
        if leader == node.id
    ]


def test_eight_cold_consumers_move_no_leader_and_fail_no_produce(new_cluster):
    cluster = start(new_cluster, **{"limits.loops": 1})
    cluster.create("old", 24, 1)
    cluster.create("new", 3, 3)
    cluster.wait_in_sync()
    node, values = cluster.controller(), cold.values(9, 100_000)
    backlog, live, before = (
        led(node, "old"),
        led(node, "new")[0],
        leaders(node, "new"),
    )
    assert len(backlog) == 8
    for index in backlog:
        cluster.produce("old", values, index)
    cluster.produce("new", [b"first"], live)

    def consume(index):
        with node.connect() as raw:
            return cold.read(raw, "old", len(values), partition=index)

    node.slow.set(read_mb=2)
    with (
        cold.off_loops(node, files="log/old-*/0*"),
        node.connect() as raw,
        concurrent.futures.ThreadPoolExecutor(8) as pool,
    ):
        reads = [pool.submit(consume, index) for index in backlog]
        while concurrent.futures.wait(reads, 0.02).not_done:
            calls.append(raw, "new", records.batch([b"live"]), partition=live)
    assert all(read.result() == values for read in reads)
    assert (cluster.controller(), leaders(node, "new")) == (node, before)


@pytest.mark.parametrize(
    ("tls", "env"),
    [
        ("false", {}),
        ("false", {"SLOW_FORGETS": 1}),
        ("true", {"SLOW_FORGETS": 1}),
    ],
    ids=["roomy", "forgetful", "forgetful-tls"],
)
def test_a_follower_catches_up(new_cluster, tls, env):
    cluster = start(
        new_cluster, env, **{"cluster.always_tls": tls, "limits.loops": 1}
    )
    cluster.create("t", 18, 3)
    cluster.wait_in_sync()
    node = cluster.controller()
    follower = cluster.others(node)[0]
    follower.stop()
    backlog = led(node, "t")
    for index in backlog:
        for size in 100, 70_000, 70_000:
            cluster.produce("t", cold.values(10, size), index)
    with cold.off_loops(node):
        cluster.start(follower)
        cluster.wait_in_sync("t", copies=3)
    for index in backlog:
        assert follower.on_disk("t", index) == node.on_disk("t", index)


@pytest.mark.slow
def test_cold_partitions_of_a_follower_in_sync_take_turns(new_cluster):
    cluster = start(
        new_cluster, **{"cluster.replica_lag": "1h", "limits.loops": 1}
    )
    cluster.create("t", 108, 3)
    cluster.wait_in_sync()
    node = cluster.controller()
    follower, backlog = cluster.others(node)[0], led(node, "t")
    batch = records.batch(cold.values(1, 530_000))
    follower.pause()
    with node.connect() as raw:
        for index in backlog * 4:
            part = calls.produce(raw, "t", batch, partition=index, acks=1)
            assert part["ErrorCode"] == 0
    node.slow.set(read_mb=50)
    cold.evict(node)
    since = slow.now()
    follower.resume()
    until(
        "it has all batches",
        lambda: sum(
            path.stat().st_size for path in follower.data.glob("log/t-*/0*.log")
        )
        >= len(backlog) * 4 * len(batch),
    )
    reads = node.slow.cold_reads(since)
    paths = [call.path for call in reads if call.bytes > 100_000]
    assert set(paths[: len(paths) * 3 // 4]) == set(paths)


@pytest.mark.parametrize(
    "env",
    [{}, pytest.param({"SLOW_FORGETS": 1}, marks=pytest.mark.slow)],
    ids=["roomy", "forgetful"],
)
def test_a_broker_catches_up_with_old_metadata(new_cluster, env):
    cluster = start(new_cluster, env)
    cluster.create("t", 50, 3)
    node = cluster.controller()
    follower = cluster.others(node)[0]
    follower.stop()
    with node.connect() as raw:
        for offset in range(1, 61):  # more than the controller keeps in memory
            raw.call(
                "OffsetCommit",
                7,
                GroupId="g",
                Topics=[
                    {
                        "Name": "t",
                        "Partitions": [
                            {
                                "PartitionIndex": n,
                                "CommittedOffset": offset,
                                "CommittedMetadata": "m" * 4000,
                            }
                            for n in range(50)
                        ],
                    }
                ],
            )
    cold.evict(node, "quorum/**/0*")
    since = slow.now()
    cluster.start(follower)
    until(
        "it has the last commit",
        lambda: follower.sql('select distinct "offset" from offsets')
        == [(60,)],
    )
    reads = node.slow.cold_reads(since)
    assert (
        sum(call.bytes for call in reads if call.thread == "reader") > 1 << 20
    )
    # The loop reads one entry to check the broker. It also repeats the thread's
    # read, and relies on the page cache for that.
    if not env:
        assert sum(call.bytes for call in slow.on_loops(reads)) < 300_000
