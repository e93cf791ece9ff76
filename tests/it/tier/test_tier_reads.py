"""Clients read and search the records that only the store has."""
import pathlib
import random
import subprocess

import pytest

import calls
import records
import tiering
import txn
from clients import plain_records
from config_calls import alter
from launcher import Broker
from s3_mock import S3Mock
from sql_command import rows
from tier_records import STORAGE_ERROR, batch, fetch, fill, read, value
from tiering import TIERED, await_offloaded
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

MIB = 1 << 20
OUT_OF_RANGE = 1
BEGAN_MS = 1_700_000_000_000


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return tmp_path_factory.mktemp("tier") / "store"


@pytest.fixture(scope="module")
def broker(store):
    one = Broker(tiering.folder_store(store))
    one.data = pathlib.Path(one.dir())
    yield one
    one.stop()
    one.assert_clean()
    one.run("rm", one.handle)


@pytest.fixture
def raw(broker):
    with Connection(broker.bootstrap) as connection:
        yield connection


@pytest.fixture(scope="module")
def history(broker):
    """A topic with 600 records in the store, in objects of three blocks, and
    100 on the disk."""
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "history", **TIERED | {"segment.bytes": str(3 * MIB)})
        fill(raw, "history", 0, 600, began_ms=BEGAN_MS)
        await_offloaded(broker.data, "history", 600)
        alter(raw, "history", "local.retention.ms", "-1")
        fill(raw, "history", 600, 700, began_ms=BEGAN_MS)
    return "history"


def test_each_client_reads_both_tiers(client, broker, raw, topic):
    sent = plain_records(client.name, 300)
    calls.create(raw, topic, **TIERED)
    client.produce(broker.bootstrap, topic, sent[:200])
    await_offloaded(broker.data, topic, 200)
    alter(raw, topic, "local.retention.ms", "-1")
    client.produce(broker.bootstrap, topic, sent[200:])
    reads = client.consume(broker.bootstrap, topic, len(sent))
    assert [(r.offset, r.record) for r in reads] == list(enumerate(sent))


@pytest.mark.parametrize("most", [1, 250_000, 8 * MIB])
def test_a_fetch_keeps_its_limit(raw, history, most):
    """KAFKA-19462"""
    assert read(raw, history, 0, 700, part_high=most) == list(range(700))
    part = fetch(raw, history, 123, part_high=most)
    assert calls.offsets(part)[0] == 120 and part["LogStartOffset"] == 0
    assert len(part["Records"]) <= max(most, len(batch(120)))


def test_one_fetch_serves_all_its_tiered_partitions(broker, raw, topic):
    """Kafka's pull request 19336"""
    calls.create(raw, topic, 4, **TIERED)
    for index in range(4):
        fill(raw, topic, 0, 50, index)
    for index in range(4):
        await_offloaded(broker.data, topic, 50, index)

    def sizes(most):
        answer = raw.call(
            "Fetch", 11, ReplicaId=-1, MaxWaitMs=100, MinBytes=1, MaxBytes=most,
            Topics=[{"Topic": topic, "Partitions": [
                {"Partition": index, "PartitionMaxBytes": MIB,
                 "CurrentLeaderEpoch": -1} for index in range(4)]}])
        return [len(part["Records"] or b"")
                for part in answer["Responses"][0]["Partitions"]]
    until(lambda: all(sizes(50 * MIB)))
    assert 0 < sum(sizes(150_000)) <= 150_000


def test_searches_cover_both_tiers(raw, history):
    def look_up(when):
        return calls.look_up(raw, history, when, version=11)
    for offset in 0, 10, 130, 290, 310, 590, 600, 690:
        assert look_up(BEGAN_MS + offset - 9) == (offset, BEGAN_MS + offset)
    assert look_up(BEGAN_MS + 691) == (-1, -1)
    assert look_up(-3) == (690, BEGAN_MS + 690)
    # earliest, earliest local, latest tiered, earliest pending upload
    assert [look_up(name)[0] for name in (-2, -4, -5, -6)] == [0, 600, 599, 600]


def test_the_newest_record_may_be_in_the_store(broker, raw, topic):
    calls.create(raw, topic, **TIERED)
    alter(raw, topic, "local.retention.ms", "-1")  # so they share an object
    for at, ms in (0, 5), (10, 9), (20, 6), (30, 7), (40, 7):
        calls.append(raw, topic, batch(at, timestamp=BEGAN_MS + ms))
    alter(raw, topic, "local.retention.ms", "1")
    await_offloaded(broker.data, topic, 50)
    assert calls.look_up(raw, topic, -3, version=11) == (10, BEGAN_MS + 9)
    assert calls.trim(raw, topic, 20) == (20, 0)
    assert calls.look_up(raw, topic, -3, version=11) == (30, BEGAN_MS + 7)


def test_a_topic_without_tiering_has_no_tiered_offset(raw, topic):
    calls.create(raw, topic)
    fill(raw, topic, 0, 10)
    assert [calls.look_up(raw, topic, name, version=11)[0]
            for name in (-4, -5, -6)] == [0, -1, -1]


def test_a_trim_inside_an_object_hides_its_first_records(broker, raw, topic):
    calls.create(raw, topic, **TIERED)
    fill(raw, topic, 0, 300, began_ms=BEGAN_MS)
    await_offloaded(broker.data, topic, 300)
    answer = raw.call("DeleteRecords", 2, TimeoutMs=15000, Topics=[{
        "Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": 135}]}])
    assert answer["Topics"][0]["Partitions"][0]["LowWatermark"] == 135
    assert fetch(raw, topic, 134)["ErrorCode"] == OUT_OF_RANGE
    assert calls.look_up(raw, topic, 0) == (135, BEGAN_MS + 130)
    assert read(raw, topic, 135, 300) == list(range(135, 300))


def test_committed_readers_skip_aborted_records(broker, raw, topic):
    """KAFKA-16780. The transactions span several objects."""
    calls.create(raw, topic, **TIERED)
    chance, kept = random.Random(1), []
    with txn.Producer(broker.bootstrap, f"{topic}-a") as one, \
            txn.Producer(broker.bootstrap, f"{topic}-b") as two:
        open_values = {one.init(): [], two.init(): []}
        for number in range(80):
            producer = chance.choice([one, two])
            producer.send(topic, *[value(number)] * 10)
            open_values[producer].append(number)
            if number > 76 or chance.random() < 0.15:
                commits = chance.random() < 0.5
                (producer.commit if commits else producer.abort)()
                kept += open_values[producer] * commits
                open_values[producer] = []
        for producer in (p for p, some in open_values.items() if some):
            producer.abort()
        one.await_markers(), two.await_markers()
    end = calls.look_up(raw, topic, -1)[0]
    await_offloaded(broker.data, topic, end)
    assert 0 < len(kept) < 80
    assert txn.read(raw, topic, until=10 * len(kept)) == [
        value(number) for number in sorted(kept) for _ in range(10)]


def test_an_open_transaction_stays_on_the_disk(broker, raw, topic):
    calls.create(raw, topic, **TIERED)
    fill(raw, topic, 0, 100)
    await_offloaded(broker.data, topic, 100)
    with txn.Producer(broker.bootstrap, topic) as producer:
        producer.init().send(topic, b"open")
        fill(raw, topic, 101, 401)
        calls.create(raw, f"{topic}-later", **TIERED)
        fill(raw, f"{topic}-later", 0, 10)
        await_offloaded(broker.data, f"{topic}-later", 10)
        assert tiering.starts(broker.data, topic) == (0, 100, 100)
        producer.commit()
    await_offloaded(broker.data, topic, 402)


def test_a_batch_may_be_larger_than_a_block_and_the_cache(
        start_broker, tmp_path):
    broker = start_broker(**tiering.folder_store(
        tmp_path / "store", **{"tier.cache": "1MiB"}))
    large = random.Random(2).randbytes(5 * MIB)
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t", **TIERED | {
            "segment.bytes": str(16 * MIB), "max.message.bytes": str(8 * MIB)})
        calls.append(raw, "t", *(records.batch([large]) for _ in range(2)))
        await_offloaded(broker.dir(), "t", 2)
        for offset in 0, 1:
            got, = records.batches(fetch(raw, "t", offset)["Records"])
            assert list(got.records()) == [(offset, None, large)]


def test_a_search_may_read_more_blocks_than_the_cache_holds(
        start_broker, tmp_path):
    broker = start_broker(**tiering.folder_store(
        tmp_path / "store", **{"tier.cache": "1MiB"}))
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t", **TIERED | {
            "segment.bytes": str(16 * MIB), "local.retention.ms": "-1"})
        calls.append(raw, "t", batch(0, timestamp=BEGAN_MS + 9999))
        fill(raw, "t", 10, 500, began_ms=BEGAN_MS)
        alter(raw, "t", "local.retention.ms", "1")
        await_offloaded(broker.dir(), "t", 500)
        assert calls.trim(raw, "t", 10) == (10, 0)  # each search tries block 0
        assert calls.look_up(raw, "t", BEGAN_MS + 300) == (300, BEGAN_MS + 300)
        assert calls.look_up(raw, "t", -3, version=11) == (490, BEGAN_MS + 490)
    assert rows(broker.dir(), f"""
        select min(offset) as first from records
        where topic = 't' and timestamp >= {BEGAN_MS + 200}""") == [
            {"first": 200}]


def test_a_failure_of_the_store_is_never_out_of_range(start_broker):
    with S3Mock() as s3:
        broker = start_broker(**s3.settings(),
                              **{"storage.retention_check": "200ms"})
        with Connection(broker.bootstrap) as raw:
            calls.create(raw, "t", **TIERED)
            fill(raw, "t", 0, 600)
            await_offloaded(broker.dir(), "t", 600)
            for at, fault in enumerate(
                    ["away", "error", "cut", "corrupt", "archived"]):
                s3.fail(fault, method="GET", match="/log/")
                assert fetch(raw, "t", 100 * at)["ErrorCode"] == STORAGE_ERROR
                s3.heal()
                # Only the first batch: reading on would load the next objects.
                until(lambda at=at: not fetch(raw, "t", 100 * at,
                                              part_high=1)["ErrorCode"])
            assert read(raw, "t", 0, 600) == list(range(600))


def test_a_hanging_store_holds_up_neither_other_readers_nor_a_stop(
        start_broker):
    with S3Mock() as s3:
        broker = start_broker(**s3.settings(),
                              **{"storage.retention_check": "200ms"})
        with Connection(broker.bootstrap) as raw, \
                Connection(broker.bootstrap) as searcher:
            calls.create(raw, "t", **TIERED)
            fill(raw, "t", 0, 100)
            await_offloaded(broker.dir(), "t", 100)
            s3.fail("hang")
            searcher.send("ListOffsets", 4, ReplicaId=-1, Topics=[{
                "Name": "t", "Partitions": [{"Timestamp": 0}]}])
            fill(raw, "t", 100, 400)
            part = calls.fetch(raw, "t", 0, wait=100, low=1)
            assert (part["ErrorCode"], calls.offsets(part)) == (0, [])
            assert read(raw, "t", 100, 400) == list(range(100, 400))
            broker.stop()
            broker.assert_clean()
            s3.heal()


@pytest.mark.slow
def test_a_busy_store_is_not_away(start_broker):
    """The loads that wait take longer than the store may be silent."""
    with S3Mock() as s3:
        broker = start_broker(**s3.settings(),
                              **{"storage.retention_check": "200ms"})
        with Connection(broker.bootstrap) as raw:
            calls.create(raw, "t", 120, **TIERED)
            for partition in range(120):
                fill(raw, "t", 0, 10, partition)
            for partition in range(120):
                await_offloaded(broker.dir(), "t", 10, partition)
        s3.delay = 2
        assert len(subprocess.check_output(
            ["kcat", "-b", broker.bootstrap, "-C", "-t", "t", "-e", "-q", "-f",
             "%o "], timeout=200).split()) == 1200
        assert "is away" not in broker.log()


def test_a_small_cache_loads_each_byte_about_once(start_broker):
    """Redpanda's pull request 7193"""
    count = 12
    with S3Mock() as s3:
        broker = start_broker(**s3.settings(), **{
            "storage.retention_check": "200ms", "tier.cache": "3MiB"})
        with Connection(broker.bootstrap) as raw:
            calls.create(raw, "t", count, **TIERED)
            for index in range(count):
                fill(raw, "t", 0, 200, index)
            for index in range(count):
                await_offloaded(broker.dir(), "t", 200, index)
            places = dict.fromkeys(range(count), 0)
            before = s3.counts["bytes_out"]

            def has_all():
                answer = raw.call(
                    "Fetch", 11, ReplicaId=-1, MaxWaitMs=500, MinBytes=1,
                    MaxBytes=MIB, Topics=[{"Topic": "t", "Partitions": [
                        {"Partition": index, "FetchOffset": offset,
                         "PartitionMaxBytes": 250_000, "CurrentLeaderEpoch": -1}
                        for index, offset in places.items()]}])
                for part in answer["Responses"][0]["Partitions"]:
                    assert part["ErrorCode"] == 0, part
                    places[part["PartitionIndex"]] += len(calls.offsets(part))
                return set(places.values()) == {200}
            until(has_all, 120, pause=0)
            assert s3.counts["bytes_out"] - before <= 1.5 * count * 200 * 10_000
