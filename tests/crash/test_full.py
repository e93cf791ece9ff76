"""A volume that is full to the last byte: a broker that was killed on it
starts, serves what it has, deletes topics, and goes on by itself.

The volume is real where one may mount (a tmpfs in a mount namespace of its
own), and made up by full_shim.c everywhere."""
import http.client
import json
import os
import re
import shutil
import sqlite3
import threading
import time
from concurrent import futures

import pytest

import ask
import calls
import clients
import load
from lag_samples import QUICK, history_problems, query, sampled
from node import Closed
from records import batch
from volumes import BYTES, NOT_FOUND, NOT_LEADER, fill
from waiting import until


def produce(connection, topic, value):
    return calls.produce(connection, topic, batch([value]))["ErrorCode"]


def produce_until_refused(connection, topic):
    """How many records of 250,000 bytes were taken."""
    for count in range(2 * BYTES // 250_000):
        error = produce(connection, topic, os.urandom(250_000))
        if error:
            assert error == NOT_LEADER
            return count
    raise AssertionError("it was never full")


def create(connection, topic):
    return connection.call("CreateTopics", 5, timeoutMs=10000, Topics=[{
        "Name": topic, "NumPartitions": 1, "ReplicationFactor": 1,
        "Configs": [{"Name": "segment.bytes", "Value": str(1 << 20)}]}])[
            "Topics"][0]["ErrorCode"]


def delete(connection, topic):
    return connection.call("DeleteTopics", 5, TimeoutMs=10000,
                           TopicNames=[topic])["Responses"][0]["ErrorCode"]


def commit(connection, topic):
    answer = connection.call("OffsetCommit", 7, GroupId="g", Topics=[{
        "Name": topic, "Partitions": [{"PartitionIndex": 0,
                                       "CommittedOffset": 1}]}])
    return answer["Topics"][0]["Partitions"][0]["ErrorCode"]


def health(node):
    address = re.search(r"HTTP at (\S+),", node.log.read_text())[1]
    connection = http.client.HTTPConnection(address, timeout=60)
    connection.request("GET", "/health")
    answer = connection.getresponse()
    told = json.load(answer)
    connection.close()
    assert answer.status == (200 if told["status"] == "ok" else 503)
    return told


def test_a_kill_on_a_full_volume(node, volume):
    reserve = volume.seen / "data/.reserve"
    node.start(**volume.start)
    with node.connect() as connection:
        assert reserve.stat().st_size > 0
        assert create(connection, "big") == create(connection, "small") == 0
        taken = produce_until_refused(connection, "big")
        assert taken > 100
        fill(volume, but=1 << 19)  # commits leave more than that
        until(lambda: commit(connection, "big") in load.RETRIABLE, pause=0.1)
        assert create(connection, "more") != 0
    fill(volume)
    node.kill()

    node.start(**volume.start)
    with node.connect() as connection:
        assert not reserve.exists(), node.told()
        assert len(ask.read_all(connection, "big")) == taken
        assert produce(connection, "small", b"x") == NOT_LEADER
        assert create(connection, "more") != 0
        assert delete(connection, "big") == 0
        until(lambda: produce(connection, "small", b"x") == 0, pause=0.1)
        until(reserve.exists, 60, pause=0.1)  # looks more and more seldom
        until(lambda: create(connection, "more") == 0, pause=0.1)
        assert "space again" in node.told()
    node.stop()


def test_a_full_volume_under_a_broker_that_runs(node, volume):
    reserve = volume.seen / "data/.reserve"
    node.settings |= {"listeners.2.bind": "127.0.0.1:0",
                      "listeners.2.http": "true"}
    node.start(**volume.start)
    assert health(node) == {"status": "ok"}
    with node.connect() as connection:
        assert create(connection, "big") == create(connection, "small") == 0
        taken = produce_until_refused(connection, "big")
        fill(volume)
        assert "the disk is full" in health(node)["reason"]
        time.sleep(1.2)  # the points of all logs are stored, or cannot be
        assert produce(connection, "small", b"x") == NOT_LEADER
        assert len(ask.read_all(connection, "big")) == taken
        assert delete(connection, "big") == 0, node.told()
        assert delete(connection, "big") == NOT_FOUND
        until(lambda: produce(connection, "small", b"x") == 0, pause=0.1)
        assert health(node) == {"status": "ok"}
        until(reserve.exists, 60, pause=0.1)  # looks more and more seldom
        assert node.alive()
    node.stop()


@pytest.mark.parametrize("volume", ["made up"], indirect=True)
def test_the_history_of_lag_waits_for_space(node, volume):
    node.settings |= QUICK
    node.start(**volume.start)
    with node.connect() as connection:
        assert create(connection, "big") == create(connection, "small") == 0
        assert commit(connection, "big") == commit(connection, "small") == 0
        before = sampled(node.data)
        produce_until_refused(connection, "big")
        fill(volume)
        until(lambda: "samples are missing" in node.told(), pause=0.2)
        assert query(node.data, "select count(*) from lag_history "
                                f"where at = {before}") == ([(2,)], "")
        until(lambda: "reserve" in history_problems(node.data)["missing"])
        assert delete(connection, "big") == 0, node.told()
        assert sampled(node.data)
        until(lambda: not history_problems(node.data))
    node.stop()


# By default these have several batches in flight without idempotence, so a
# batch can overtake an earlier one that is retried, with any broker.
OVERTAKING = (clients.KAFKA_PYTHON_2, clients.KCAT, clients.CONFLUENT,
              clients.SARAMA)


@pytest.mark.parametrize("volume", ["made up"], indirect=True)
@pytest.mark.parametrize("client", clients.ALL, ids=lambda c: c.name)
def test_a_producer_waits_for_space(client, node, volume):
    """All clients retry automatically, and no record is lost or duplicated.

    Without idempotence, several requests in flight may change places."""
    # Two of them retry nothing, or not for long, unless they are told to; one
    # compresses by itself, which read_all() does not undo.
    options = {clients.KAFKA_PYTHON_2: {"retries": 100},
               clients.SARAMA: {"retries": 100},
               clients.FRANZ: {"codec": "none"}}.get(client, {})
    sent = clients.plain_records(client.name, 20)
    node.start(**volume.start)
    with node.connect() as connection:
        assert create(connection, "small") == 0
        # Ids are given out in blocks; the first of a block takes space.
        calls.producer_id(connection)
    fill(volume)
    with futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(client.produce, node.bootstrap, "small", sent,
                           **options)
        until(lambda: "appends are refused" in node.told() or done.done(),
              pause=0.1)
        assert not done.done(), done.result()
        time.sleep(0.5)  # for a few more tries
        (volume.seen / "filler").unlink()
        assert len(done.result()) == len(sent)
    read = [r.record for r in client.consume(
        node.bootstrap, "small", len(sent))]
    assert sorted(read, key=repr) == sorted(sent, key=repr)
    with node.connect() as connection:
        assert len(ask.read_all(connection, "small")) == len(sent)
    told = node.log.read_text()
    assert told.count("appends are refused") == 1
    assert told.count("appends are accepted") == 1
    node.stop()


def test_a_stop_and_a_start_on_a_full_volume(node, volume):
    # Otherwise the topic alone fills the volume up to the broker's reserve, and
    # removing the filler may leave no room for a record.
    fill(volume, but=BYTES * 3 // 4)
    node.start(**volume.start)
    with node.connect() as connection:
        assert create(connection, "big") == 0
        taken = produce_until_refused(connection, "big")
    fill(volume)
    node.stop()
    for _ in range(2):
        node.start(**volume.start)
        with node.connect() as connection:
            assert len(ask.read_all(connection, "big")) == taken
        node.stop()
    (volume.seen / "filler").unlink()
    node.start(**volume.start)
    with node.connect() as connection:
        until(lambda: produce(connection, "big", b"x") == 0, pause=0.1)


def test_a_volume_that_fills_between_two_commits(node, volume):
    """Faster than the broker looks: an entry finds no space, and waits, with
    its commit; or the commits behind it are refused."""
    node.start(**volume.start)
    stop, codes = threading.Event(), []

    def run():
        with node.connect() as connection:
            while not stop.is_set():
                codes.append(commit(connection, "big"))

    with node.connect() as connection:
        assert create(connection, "big") == 0
    thread = threading.Thread(target=run)
    thread.start()
    try:
        until(lambda: len(codes) > 100, pause=0.1)
        fill(volume)
        until(lambda: codes[-1] != 0 or "has no space" in node.told(),
              pause=0.1)
        assert node.alive(), node.told()
        (volume.seen / "filler").unlink()
        until(lambda: codes[-1] == 0, pause=0.1)
    finally:
        stop.set()
        thread.join()
    assert set(codes) <= {0, *load.RETRIABLE}
    node.stop()


def answers(node):
    """Soon: one that still starts takes the connection, and waits."""
    try:
        with node.connect(timeout=0.5) as connection:
            return bool(connection.call("ApiVersions", 0))
    except (OSError, Closed):
        return False


@pytest.mark.parametrize("has_stray", (False, True))
def test_a_start_without_any_space_says_so_and_waits(node, volume, has_stray):
    """After it finds a stray partition, a start also skips schema ids."""
    node.start(**volume.start)
    for turn in range(100):  # some starts fit into blocks that are there
        node.kill()
        if has_stray:
            (volume.seen / "filler").unlink(missing_ok=True)
            stray = volume.seen / "data" / "log" / f"stray-{turn}"
            stray.mkdir()
            (stray / f"{0:020}.log").write_bytes(batch([b"x"]))
        fill(volume)  # beside a writer it could overfill a made-up volume
        node.spawn(**volume.start)
        until(lambda: "has no space" in node.told() or answers(node)
              or not node.alive(), pause=0.1)
        if not node.alive():
            # SQLite frees its shared-memory file at each start, and needs the
            # space again to read. The earlier run may have left none.
            assert node.told().endswith(
                'meta.db": No space left on device\n'), node.told()
            filler = volume.seen / "filler"
            os.truncate(filler, filler.stat().st_size - (256 << 10))
            node.start(**volume.start)
        if "has no space" in node.told():
            break
    line, = (line for line in node.told().splitlines()
             if "has no space" in line)
    assert f'"{node.data}/quorum" is on a volume with 0 KiB left' in line
    assert line.endswith("free some space"), line
    assert node.alive()
    (volume.seen / "filler").unlink()
    until(lambda: answers(node), pause=0.1)
    assert "entries are stored again" in node.told()
    node.stop()


def test_a_start_with_several_entries_to_write_needs_no_reserve(node, volume):
    """A new broker, or one that was killed before its tables were written."""
    node.start(**volume.start)
    node.stop()
    shutil.rmtree(volume.seen / "data")
    fill(volume, but=240 << 10)
    node.spawn(**volume.start)
    until(lambda: "no space" in node.told() or answers(node)
          or not node.alive(), pause=0.1)
    assert node.alive(), node.told()
    (volume.seen / "filler").unlink()
    until(lambda: answers(node), pause=0.1)
    node.stop()


@pytest.mark.parametrize("how", ("enospc", "edquot"))
def test_the_tables_catch_up_when_there_is_space(node, how):
    """SQLite calls a quota that is exceeded an error of the disk."""
    node.start()
    node.stop()
    armed = node.folder / "armed"
    node.start(FAULT_PATHS="/meta.db", FAULT_CALLS="write", FAULT_HOW=how,
               FAULT_ARM=armed, FAULT_AT=1, FAULT_TIMES=5)
    with node.connect() as connection:
        armed.touch()
        assert create(connection, "t") == 0
        until(lambda: "trying again, nothing is lost" in node.told(), pause=0.1)
        until(lambda: "takes changes again" in node.told(), pause=0.1)
        assert produce(connection, "t", b"x") == 0
    with sqlite3.connect(node.data / "meta.db") as tables:
        assert tables.execute("select name from topics").fetchall() == [("t",)]
    node.stop()


def start_without_space_for(node, partition, times):
    """A start where one partition cannot be opened, for so many tries."""
    node.start()
    with node.connect() as connection:
        for topic in ("closed", "open"):
            assert create(connection, topic) == 0
            assert produce(connection, topic, b"x") == 0
    node.stop()
    (node.data / "log" / partition / "partition.metadata").unlink()
    node.start(FAULT_PATHS=f"/log/{partition}/partition.metadata",
               FAULT_HOW="enospc", FAULT_AT=1, FAULT_TIMES=times)


def test_a_partition_without_space_to_open_is_tried_again(node):
    start_without_space_for(node, "closed-0", times=2)
    with node.connect() as connection:
        assert produce(connection, "open", b"y") == 0
        assert produce(connection, "closed", b"y") == NOT_LEADER
        assert "it is not served, and is tried again" in node.told()
        until(lambda: produce(connection, "closed", b"y") == 0, pause=0.1)
        assert len(ask.read_all(connection, "closed")) == 2
    node.stop()


def test_a_partition_without_space_to_open_can_be_deleted(node):
    start_without_space_for(node, "closed-0", times=1000)
    with node.connect() as connection:
        assert produce(connection, "closed", b"y") == NOT_LEADER
        assert delete(connection, "closed") == 0
        assert not (node.data / "log/closed-0").exists()
    node.stop()
    node.start()
    assert [f.name for f in (node.data / "log").iterdir()] == ["open-0"]


def test_a_volume_that_tells_no_size_is_not_full(node):
    """FUSE and network file systems may tell zeros, for what there is too."""
    node.start(FULL_BYTES=0, FULL_FOLDER=node.disk)
    with node.connect() as connection:
        assert create(connection, "t") == 0, node.told()
        assert produce(connection, "t", b"x") == 0
        assert commit(connection, "t") == 0
        assert len(ask.read_all(connection, "t")) == 1
    node.stop()
    assert node.told().count("does not tell how large it is") == 1
