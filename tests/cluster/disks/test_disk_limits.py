"""The status, `doctor`, the metrics and the log name a disk that is the limit,
and the cause of a stall."""

import contextlib
import re
import threading
import time
from concurrent import futures

import ask
import calls
import confluent_kafka
import pytest
import slow
from folders import create_on, said
from records import batch
from slow import blocking

from cluster import until
from reports import get, rows, status
from volumes import MadeUp, fill

LASTING_S = 10  # a shorter state is never reported


def start(cluster, **env):
    """Returns broker 1, which gets the shims, and the broker to ask."""
    one = cluster[1]
    if len(cluster.nodes) == 1:
        cluster.configure(peers=[])
    one.settings |= {
        "listeners.2.bind": cluster.network.address(),
        "listeners.2.name": "ADMIN",
        "listeners.2.http": "true",
    }
    one.spawn(**env)
    cluster.start()
    return one, cluster.nodes[-1]


def metric(node, name):
    return float(
        re.search(
            rf"^tidemark_{name} (\S+)", get(node, "/metrics")[1], re.MULTILINE
        )[1]
    )


def wait_problem(node, cause):
    return until(
        f"the cause {cause}",
        lambda: next(
            (p for p in status(node)["problem"] if p.get("cause") == cause),
            None,
        ),
        pause=0.5,
    )


def wait_clean(node):
    until("the status is clean", lambda: not status(node)["problem"], pause=0.5)


def doctor(node):
    return "\n".join(
        row["text"]
        for row in rows(node, "doctor", status=1)
        if row["status"] == "problem"
    )


def assert_logged_once(node, cause):
    node.wait_says("disk is no longer the limit")
    assert re.findall(r"this broker's disk is ([\w ]+):", said(node)) == [
        cause,
        "no longer the limit",
    ]


@contextlib.contextmanager
def writing(node, partitions=1, size=10):
    """Each partition of `t` has a producer that waits for its answers."""
    done, data = threading.Event(), batch([bytes(size)])

    def write(partition):
        with node.connect() as connection:
            while not done.wait(0.02):
                calls.produce(connection, "t", data, partition=partition)

    with futures.ThreadPoolExecutor(partitions) as pool:
        writers = [
            pool.submit(write, partition) for partition in range(partitions)
        ]
        try:
            yield
        finally:
            done.set()
    for writer in writers:
        writer.result()


@pytest.mark.parametrize("size", [3, pytest.param(1, marks=pytest.mark.slow)])
def test_a_slow_disk_is_named_until_it_is_quick(new_cluster, size):
    cluster = new_cluster(size)
    disk = slow.SlowDisk(cluster[1].folder, logs=False)
    one, asked = start(cluster, **disk.env)
    create_on(cluster, "t", one)
    disk.set(sync_ms=120)
    with writing(one):
        problem = wait_problem(asked, "slow")
        assert (problem["problem"], problem["broker"]) == ("disk", 1)
        assert int(re.search(r"about (\d+) ms", problem["text"])[1]) >= 100
        assert "the disk of broker 1 is slow" in doctor(asked)
        assert "raise its IOPS" in problem["remedy"]
        status(asked, code=0)
        one.wait_says("this broker's disk is slow")
        assert (
            metric(one, "disk_slow")
            == metric(one, 'problems{kind="disk"}')
            == 1
        )
        assert 0 < metric(one, "disk_syncs_total") <= disk.sync_count()
        assert metric(one, "disk_sync_seconds_total") > 0
        disk.set()
        wait_clean(asked)
    assert metric(one, "disk_slow") == 0
    assert_logged_once(one, "slow")


@pytest.mark.slow
def test_an_ordinary_volume_is_not_a_problem(new_cluster):
    cluster = new_cluster(1, **{"limits.loops": 8})
    one, _ = start(
        cluster, **slow.SlowDisk(cluster[1].folder, sync_ms=10, logs=False).env
    )
    cluster.create("t", 40)
    with writing(one, 40):
        for _ in range(4 * LASTING_S):  # includes a checkpoint
            assert status(one)["problem"] == []
            time.sleep(1)
    assert "this broker's disk" not in said(one)


def test_a_lasting_queue_of_syncs_is_named(new_cluster):
    cluster = new_cluster(1, **{"limits.disk_threads": 1})
    disk = slow.SlowDisk(cluster[1].folder, logs=False)
    one, _ = start(cluster, **disk.env)
    cluster.create("t", 30)
    disk.set(sync_ms=30)
    with writing(one, 30, size=300_000):  # too large for the write-ahead log
        one.wait_says("this broker's disk is saturated")
        problem = wait_problem(one, "saturated")
        assert "a new job would wait about" in problem["text"]
        assert "limits.disk_threads, which is 1" in problem["remedy"]
        until(
            "the metrics agree",
            lambda: metric(one, "disk_saturated")
            and metric(one, "disk_waiting_jobs"),
        )
        disk.set()
    wait_clean(one)
    one.wait_says("disk is no longer the limit")


@pytest.mark.parametrize("size", [1, 3])
def test_a_full_disk_is_named_instead_of_a_transaction(new_cluster, size):
    cluster = new_cluster(size, **{"limits.slow_transaction": "1s"})
    volume = MadeUp(cluster[1].disk)
    one, asked = start(cluster, **volume.start)
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": cluster.bootstrap,
            "transactional.id": "open",
            "transaction.timeout.ms": 300_000,
        }
    )
    create_on(cluster, "t", asked)
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("t", b"held")
    assert producer.flush(60) == 0
    wait_problem(asked, "old")
    fill(volume, but=2 << 20)
    assert (
        "MiB left, and the broker keeps 3.2 MiB free"
        in wait_problem(asked, "full")["text"]
    )
    status(asked, code=1)
    told = doctor(asked)
    assert "the disk of broker 1 is full" in told and "transaction" not in told
    assert (
        metric(one, "disk_full"),
        metric(one, 'problems{kind="transaction"}'),
    ) == (1, 0)
    (volume.seen / "filler").unlink()
    producer.commit_transaction(60)
    wait_clean(asked)


def test_a_disk_is_full_when_the_next_batch_does_not_fit(new_cluster):
    cluster = new_cluster(1)
    volume = MadeUp(cluster[1].disk)
    one, _ = start(cluster, **volume.start)
    cluster.create("t")
    fill(volume, but=4_000_000)
    assert status(one)["problem"] == []
    with writing(one, size=900_000):
        wait_problem(one, "full")
    (volume.seen / "filler").unlink()
    cluster.produce("t", [b"fits"])
    wait_clean(one)


@pytest.mark.parametrize("size", [3, pytest.param(1, marks=pytest.mark.slow)])
def test_a_loop_that_was_blocked_blames_the_disk(new_cluster, size):
    cluster = new_cluster(size, **{"limits.loops": 1})
    one, asked = start(
        cluster, **blocking(cluster[1], 4, "write"), FAULT_MAIN=1
    )
    cluster.produce(create_on(cluster, "t", one), [b"before"])
    before = len(said(one))
    (one.folder / "arm").touch()
    with futures.ThreadPoolExecutor(1) as pool:
        produced = pool.submit(cluster.produce, "t", [b"blocks"])
        while not futures.wait([produced], 0.1).done:
            assert "cut off" not in get(one, "/health")[1]
        produced.result()
    assert wait_problem(asked, "blocked")["problem"] == "disk"
    assert metric(one, "stalled_seconds_total") > 3
    log = said(one)[before:]
    assert (
        "because it was blocked in calls to its disk" in log
        and "network" not in log
    )
    if size == 1:
        wait_clean(asked)


def test_a_paused_broker_blames_the_pause(cluster):
    paused = cluster.controller()
    asked = cluster.others(paused)[0]
    before = len(said(paused))
    paused.pause()
    until(
        "the status suspects a stall",
        lambda: any(
            p["remedy"].startswith("it may be stalled")
            for p in status(asked)["problem"]
        ),
        pause=0.5,
    )
    time.sleep(1)  # the pause is surely long enough for a report
    paused.resume()
    assert "network" not in str(status(paused)["problem"])
    problem = wait_problem(asked, "paused")
    assert (problem["problem"], problem["broker"]) == ("stall", paused.id)
    log = said(paused)[before:]
    assert "paused by a signal" in log and "network" not in log
    assert "cluster recover" not in log


@pytest.mark.slow
def test_the_status_of_a_paused_single_broker(new_cluster):
    one, _ = start(new_cluster(1))
    wait_clean(one)
    config = one.folder / "named.lua"
    config.write_text(f'node = {{ data_dir = "{one.data}" }}')
    assert one.bootstrap in one.cli("doctor", "--config", config).stdout
    one.pause()
    for command in (
        ("cluster", "status"),
        ("doctor", "--data", one.data),
        ("doctor", "--config", config),
    ):
        told = one.cli(*command, status=1).stdout
        assert "its process is stalled" in told and ":9092" not in told
    one.resume()
    assert status(one)["problem"] == []


@pytest.mark.slow
@pytest.mark.parametrize("size", [1, 3])
def test_a_broker_whose_syncs_hang_still_reports_it(new_cluster, size):
    cluster = new_cluster(size, **{"limits.disk_threads": 1})
    files = ".log:meta.db:quorum/term"  # a controller hands over in a new term
    one, asked = start(
        cluster, **blocking(cluster[1], 300, "sync", files, times=1000)
    )
    cluster.produce(create_on(cluster, "t", one), [b"before"])
    (one.folder / "arm").touch()
    with one.connect() as writer, asked.connect() as admin:
        ask.send(writer, "t", batch([b"hangs"]))
        admin.send(
            "CreateTopics",
            7,
            Topics=[{"Name": "u", "NumPartitions": 1, "ReplicationFactor": 1}],
        )
        for node in asked, one:
            assert wait_problem(node, "hanging")["broker"] == 1
            assert not re.search(
                "network|empty folder|no controller",
                str(status(node)["problem"]),
            )
        told = one.cli("doctor", "--data", one.data, status=1).stdout
        assert "is hanging" in told and ":9092" not in told
        if size > 1:
            assert "groups and partitioners were not checked" in told
            assert "disk is too slow" in get(one, "/health")[1]
            assert "disk is too slow" in one.cli("health", status=1).stdout
        assert metric(one, "disk_slow") == 1


@pytest.mark.slow
def test_the_control_loop_reports_another_loop_that_is_blocked(new_cluster):
    """One of the two partitions belongs to the second loop."""
    cluster = new_cluster(1, **{"limits.loops": 2})
    log = cluster[1].folder / "calls"
    one, _ = start(cluster, FAULT_MAIN=1, FAULT_CALLS="write", FAULT_LOG=log)
    cluster.create("t", 2)
    for index in range(2):
        cluster.produce("t", [b"before"], index)
    index = int(
        re.search(
            r"^\d+ \d+ 0 \S*write.*/t-(\d)/\d+\.log$",
            log.read_text(),
            re.MULTILINE,
        )[1]
    )
    one.stop()
    one.start(**blocking(one, 300, "write", f"/t-{index}/{0:020}.log"))
    cluster.produce("t", [b"again"], index)
    (one.folder / "arm").touch()
    with one.connect() as writer:
        ask.send(writer, "t", batch([b"hangs"]), partition=index)
        wait_problem(one, "hanging")
        assert metric(one, "disk_slow") == 1
