"""Compacted topics: what stays, and that every client reads them to the end."""
import pathlib
import time

import pytest

import clients
from calls import append, create, look_up
from compaction import MIB, await_compacted, fill, keep_latest, put, read
from kafka_tools import dump, tool
from launcher import Broker
from records import batch, batches, on_disk
from waiting import until
from wire import Connection


@pytest.fixture(scope="module")
def compacting():
    """A broker that looks often, and a topic with all that compaction leaves:
    gaps inside batches and at their ends, headers of batches behind others, a
    tombstone."""
    broker = Broker({"storage.retention_check": "100ms"})
    try:
        with Connection(broker.bootstrap) as raw:
            keep_latest(raw, "t")
            clients.CONFLUENT.produce(
                broker.bootstrap, "t", clients.plain_records("a", 100),
                idempotent=1, codec="gzip")
            fill(raw, "t", b"often")
            fill(raw, "t", b"often")
            for i in range(10):  # they stay: this segment takes no other
                put(raw, "t", b"once%d" % i, bytes(100_000))
            put(raw, "t", b"a-1", b"the last key of that batch")
            put(raw, "t", b"a-2", None)
            fill(raw, "t", b"often")
            fill(raw, "t", b"often")
            put(raw, "t", b"end", b"the end")
            await_compacted(broker, "t", 1_600_000)
            yield broker, read(raw, "t")
    finally:
        broker.run("rm", broker.handle)


def test_the_latest_of_each_key_stays(compacting):
    broker, found = compacting
    latest = {key: value for _, key, value in found}
    assert set(latest) == {
        b"often", b"end", *(b"a-%d" % i for i in range(7)),
        *(b"once%d" % i for i in range(10))}
    assert latest[b"a-1"] == b"the last key of that batch"
    assert latest[b"a-2"] is None
    assert latest[b"a-3"].startswith(b"a says 94 ")
    assert len([k for _, k, _ in found if k != b"often"]) == len(latest) - 1
    files = (pathlib.Path(broker.dir()) / "log" / "t-0").glob("*.log")
    kept = [[b.count for b in batches(p.read_bytes())] for p in files]
    assert any(0 in counts[1:] for counts in kept)


def test_every_client_reads_it_to_its_end(client, compacting):
    broker, found = compacting
    got = client.consume(broker.bootstrap, "t", len(found))
    assert [(r.offset, r.record.key, r.record.value) for r in got] == [
        (offset, key, value) for offset, key, value in found]


def test_tombstones_go(start_broker):
    broker = start_broker(**{"storage.retention_check": "100ms"})
    with Connection(broker.bootstrap) as raw:
        keep_latest(raw, "t", **{"delete.retention.ms": "1000"})
        put(raw, "t", b"gone", b"a value")
        put(raw, "t", b"gone", None)
        put(raw, "t", b"stays")
        fill(raw, "t", b"often")
        await_compacted(broker, "t", 200_000)
        assert (1, b"gone", None) in read(raw, "t")
        deadline = time.monotonic() + 60
        while b"gone" in [key for _, key, _ in read(raw, "t")]:
            assert time.monotonic() < deadline
            fill(raw, "t", b"often")
        assert (2, b"stays", b"x") in read(raw, "t")


def test_compact_and_delete(start_broker):
    """Both policies: the latest of each key, and none that is too old."""
    broker = start_broker(**{"storage.retention_check": "100ms"})
    now = time.time_ns() // 1_000_000
    with Connection(broker.bootstrap) as raw:
        keep_latest(raw, "t", **{"cleanup.policy": "compact,delete",
                                 "retention.ms": "3600000"})
        # A segment in one batch: retention between two batches would leave
        # room for new records beside old ones.
        append(raw, "t", batch([bytes(100_000)] * 10, key=b"old",
                               timestamp=now - 7_200_000))
        fill(raw, "t", b"new")
        fill(raw, "t", b"new")
        until(lambda: look_up(raw, "t", -2)[0] != 0
              and len(read(raw, "t")) <= 14, pause=0.05)
        assert {key for _, key, _ in read(raw, "t")} == {b"new"}


def test_a_topic_is_compacted_from_now_on(start_broker):
    """Its policy changes while it is open. Records without a key, which
    it could have until then, go."""
    broker = start_broker(**{"storage.retention_check": "50ms"})
    with Connection(broker.bootstrap) as raw:
        create(raw, "t", **{"segment.bytes": str(MIB),
                            "min.cleanable.dirty.ratio": "0"})
        put(raw, "t", b"stays")
        append(raw, "t", batch([b"no key"]))
        fill(raw, "t", b"often", 22)
        assert len(read(raw, "t")) == 24
        answer = raw.call("IncrementalAlterConfigs", 1, Resources=[{
            "ResourceType": 2, "ResourceName": "t", "Configs": [{
                "Name": "cleanup.policy", "ConfigOperation": 0,
                "Value": "compact"}]}], ValidateOnly=False)
        assert answer["Responses"][0]["ErrorCode"] == 0, answer
        await_compacted(broker, "t", 200_000)
        found = read(raw, "t")
        assert found[0] == (0, b"stays", b"x")
        assert {key for _, key, _ in found} == {b"stays", b"often"}


def test_a_record_without_a_key_is_refused(raw, topic, create):
    create(topic, **{"cleanup.policy": "compact"})
    with pytest.raises(AssertionError, match="'ErrorCode': 87"):
        append(raw, topic, batch([b"x"]))


def test_kafkas_tools_read_it(start_broker):
    broker = start_broker(**{"storage.retention_check": "100ms"})
    with Connection(broker.bootstrap) as raw:
        keep_latest(raw, "t")
        clients.CONFLUENT.produce(
            broker.bootstrap, "t", clients.plain_records("a", 100),
            idempotent=1)
        fill(raw, "t", b"often")
        fill(raw, "t", b"often")
        await_compacted(broker, "t", 300_000)
        found = read(raw, "t")
        out = tool("consumer.ConsoleConsumer", "--bootstrap-server",
                   broker.bootstrap, "--topic", "t", "--from-beginning",
                   "--max-messages", len(found), "--formatter-property",
                   "print.offset=true", "--formatter-property",
                   "print.value=false")
        assert out.split() == [f"Offset:{offset}" for offset, _, _ in found]
    broker.run("stop", broker.handle)
    folder = pathlib.Path(broker.dir()) / "log"
    files = sorted((folder / "t-0").glob("*.log"))
    out = dump(files, "--deep-iteration")
    assert out.count("isvalid: true") == len(on_disk(folder, "t"))
    indexes = [p for p in (folder / "t-0").glob("*index") if p.stat().st_size]
    checked = dump(indexes, "--index-sanity-check")
    assert checked.count("passed sanity check") == len(indexes) > 1
