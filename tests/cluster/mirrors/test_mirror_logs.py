"""The logs that a mirror has copied: crashes, transactions, retention, backups
and sources with plugins."""
import struct

import calls
import crc32c
import pytest
import records
import txn
from backups import backup, run, write
from folders import wait_equal
from pipelines import SUM, Operator
from wide import serve_metrics, wal_count
from wire import Connection

from cluster import until
from damage import verify
from power_cuts import cut_power
from recovery import recover

COPIED = 3 << 40  # in producer ids
QUICK = {"storage.retention_check": "50ms"}


@pytest.fixture
def source(new_cluster):
    return new_cluster(1).start()


def setting(source):
    return (f'mirrors = {{ old = {{ servers = "{source.bootstrap}", '
            'topics = { "*" } } }')


def part_of(cluster, topic="t", index=0, offset=0):
    return cluster.at_leader(topic, index, lambda connection: calls.fetch(
        connection, topic, offset, partition=index))


def stored(node, topic="t", index=0):
    """All that a mirror must keep of the batches with records."""
    return [(b.base, b.last_delta, b.attributes, b.max_timestamp, b.body)
            for b in records.on_disk(node.data / "log", topic, index)
            if b.count]


def wait_copied(source, copy, topic="t", index=0):
    wanted = stored(source[1], topic, index)
    until(f"{topic}-{index} is copied", lambda: all(
        stored(node, topic, index) == wanted for node in copy.running()))


def committed(cluster, count, topic="t", index=0):
    """A new leader may refuse any fetch while its followers catch up."""
    def read():
        part = cluster.at_leader(
            topic, index, lambda raw: txn.fetch(raw, topic, partition=index))
        values = [value for _, _, value in txn.visible(part)]
        return len(values) >= count and values

    return until(f"{count} committed records", read)


def open_transactions(copy):
    part = copy.at_leader("t", 0, lambda connection: connection.call(
        "DescribeProducers", 0, Topics=[{"Name": "t", "PartitionIndexes": [0]}]
        )["Topics"][0]["Partitions"][0])
    return [(p["ProducerId"], p["ProducerEpoch"], p["CurrentTxnStartOffset"])
            for p in part["ActiveProducers"] if p["CurrentTxnStartOffset"] >= 0]


def promote(node):
    node.cli("mirror", "promote", "old", "--force", "--yes", "--data",
             node.data)


def start_of(copy):
    with copy.leader("t").connect() as connection:
        return calls.look_up(connection, "t", -2)[0]


@pytest.fixture
def writer(source):
    """Has committed, has aborted, and has an open transaction at offset 4."""
    source.create("t")
    with txn.Producer(source.bootstrap, "id", timeout_ms=600000) as one:
        one.init()
        one.init()
        one.send("t", b"committed")
        one.commit()
        one.send("t", b"aborted")
        one.abort()
        one.send("t", b"open")
        yield one


def commit_and_check(writer, source, copy):
    assert committed(copy, 1) == [b"committed"]
    writer.commit()
    assert committed(copy, 2) == [b"committed", b"open"]
    wait_copied(source, copy)


def test_only_a_promotion_aborts_a_transaction_of_the_source(
        new_cluster, source, writer):
    copy = new_cluster(3, setting(source)).start()
    wait_copied(source, copy)
    copy.leader("t").kill()
    first = records.on_disk(source[1].data / "log", "t")[0]
    assert open_transactions(copy) == [(first.producer_id | COPIED, 1, 4)]
    commit_and_check(writer, source, copy)
    writer.send("t", b"never committed")
    wait_copied(source, copy.start())
    copied_epoch = copy.partition("t")["LeaderEpoch"]
    promote(copy[1])
    copy.produce("t", [b"idempotent"], producer=(first.producer_id, 0, 0))
    with txn.Producer(copy[1].bootstrap, "id") as local:
        local.init()
        local.init()
        local.send("t", b"local")
        local.commit()
    assert committed(copy, 4)[2:] == [b"idempotent", b"local"]
    wait_equal(copy, "t")
    # So a backup with the earlier metadata leaves out all local batches.
    assert [b.base for b in records.on_disk(copy[1].data / "log", "t")
            if b.epoch > copied_epoch] == [7, 8, 9, 10]
    assert verify(copy[1])[0] == []


@pytest.mark.slow
def test_a_leader_that_missed_the_promotion_aborts_at_its_start(
        new_cluster, source, writer):
    copy = new_cluster(3).start()
    copy.create("t", factor=1)
    copy.configure(setting(source))
    for node in copy:
        node.reload()
    until("it is copied", lambda: part_of(copy)["HighWatermark"] == 5)
    copy.leader("t").kill()
    copy.wait_brokers()
    promote(copy.controller())
    writer.commit()
    assert copy.start().produce("t", [b"local"]) == 6
    assert committed(copy, 2) == [b"committed", b"local"]


def test_a_restored_cluster_goes_on_copying(new_cluster, source, writer,
                                            tmp_path):
    copy = new_cluster(1, setting(source)).start()
    until("it is copied", lambda: part_of(copy)["HighWatermark"] == 5)
    backup(copy[1], tmp_path / "backup")
    copy[1].lose_disk()
    run("restore", tmp_path / "backup", "--data", copy[1].data)
    copy.configure(setting(source), peers=[])
    commit_and_check(writer, source, copy.start())


@pytest.mark.slow
@pytest.mark.parametrize("side", [0, 1])
def test_a_restore_of_either_side_is_no_truncation(new_cluster, source,
                                                   tmp_path, side):
    """A restore removes the ids of idempotent producers."""
    source.create("t")
    source.produce("t", [b"a"], producer=(7, 0, 0))
    copy = new_cluster(1, setting(source)).start()
    until("it is copied", lambda: part_of(copy)["HighWatermark"] == 1)
    lost, config = [(source, ""), (copy, setting(source))][side]
    backup(lost[1], tmp_path / "backup")
    lost[1].lose_disk()
    run("restore", tmp_path / "backup", "--data", lost[1].data)
    lost.configure(config, peers=[])
    lost.start()
    source.produce("t", [b"b"])
    if lost is source:  # it has a new cluster id
        until("it waits", lambda: "mirror resume" in copy[1].log.read_text())
        run("mirror", "resume", "old", "--data", copy[1].data)
    wait_copied(source, copy)


@pytest.mark.slow
def test_a_recovered_cluster_goes_on_copying(new_cluster, source, writer):
    copy = new_cluster(3, setting(source)).start()
    wait_copied(source, copy)
    for node in copy:
        node.kill()
    recover(copy[1], "--yes")
    copy.configure(setting(source), peers=[])
    commit_and_check(writer, source, copy.start(copy[1]))
    with copy[1].connect() as connection:
        assert calls.producer_id(connection) < COPIED


@pytest.mark.slow
def test_a_repair_keeps_the_open_transaction(new_cluster, source, writer):
    copy = new_cluster(3, setting(source)).start()
    wait_copied(source, copy)
    node = copy.leader("t")
    node.stop()
    path = next(node.data.glob("log/t-0/*.log"))
    path.write_bytes(path.read_bytes().replace(b"aborted", b"damaged"))
    copy.start()
    verify(node, status=None)
    wait_copied(source, copy)
    commit_and_check(writer, source, copy)


@pytest.mark.slow
def test_no_limit_ends_a_copied_transaction(new_cluster, source, writer):
    for i in range(10):
        source.produce("t", [b"x"], producer=(1000 + i, 0, 0))
    copy = new_cluster(1, setting(source), **QUICK, **{
        "limits.producers": 1, "limits.slow_transaction": "1ms"}).start()
    wait_copied(source, copy)
    copy[1].stop()
    assert len(open_transactions(copy.start())) == 1
    data = "--data", copy[1].data
    copy[1].cli("transaction", "abort", "id", "--yes", *data, status=1)
    assert "transaction" not in copy[1].cli(
        "cluster", "status", *data, status=None).stdout
    writer.commit()
    assert committed(copy, 12)[:2] == [b"committed", b"open"]


@pytest.mark.slow
def test_kills_and_power_cuts_leave_an_exact_copy(new_cluster, source):
    source.create("t", 40, **{"segment.bytes": 1 << 20})
    copy = new_cluster(1, setting(source), **{"limits.loops": 1})
    node = serve_metrics(copy[1])

    def write_all():
        source[1].call("Produce", 9, Acks=-1, TimeoutMs=30000, TopicData=[{
            "Name": "t", "PartitionData": [
                {"Index": i, "Records": records.batch(
                    [b"x" * (100 if i else 200000)])} for i in range(40)]}])

    for how in "nothing", None, "nothing", None:
        node.spawn(journal=bool(how))
        copy.wait_brokers()
        until("the write-ahead log is used",
              lambda: write_all() or wal_count(node) > 100)
        seen = copy.read("t", 7)
        write_all()
        source[1].pause()
        if how:
            cut_power(node, how=how)
        node.kill()
        assert copy.start().read("t", 7)[:len(seen)] == seen
        source[1].resume()
        for index in range(40):
            wait_copied(source, copy, index=index)
        assert verify(node)[0] == []
        node.stop()


@pytest.mark.parametrize(
    "count", [1, pytest.param(3, marks=pytest.mark.slow)])
def test_the_start_follows_the_source_until_the_promotion(
        new_cluster, source, count):
    """The source runs retention only after five minutes."""
    source.create("t")
    for year in range(1, 21):
        source.produce("t", [b"x", b"y"], timestamp=year * 365 * 86400000)
    copy = new_cluster(count, setting(source), **QUICK).start()
    wait_copied(source, copy)
    assert len(list(copy[1].data.glob("log/t-0/*.log"))) <= 2
    for start in 3, 6:
        source[1].call("DeleteRecords", 2, TimeoutMs=30000, Topics=[{
            "Name": "t", "Partitions": [
                {"PartitionIndex": 0, "Offset": start}]}])
        until("the start follows", lambda at=start: start_of(copy) == at)
    promote(copy[1])
    until("retention runs", lambda: start_of(copy) == 40)


def gap(base, count):
    tail = struct.pack(">hiqqqhii", 0, count - 1, -1, -1, -1, -1, -1, 0)
    return struct.pack(">qiiBI", base, 49, 0, 2, crc32c.crc32c(tail)) + tail


@pytest.mark.slow
def test_huge_gaps_are_replicated_compacted_and_restored(
        new_cluster, source, tmp_path):
    source.create("t", **{"cleanup.policy": "compact",
                          "min.cleanable.dirty.ratio": 0})
    source[1].stop()
    folder = source[1].data / "log/t-0"
    for path in folder.iterdir():
        if path.name != "partition.metadata":
            path.unlink()
    kept = [(6 << 30, b"a"), (11 << 30, b"b"), (16 << 30, b"c")]
    for base in range(0, 17 << 30, 1 << 30):
        key = dict([(0, b"a"), *kept]).get(base)
        data = records.batch([key], key=key, base=base) if key else gap(base, 1)
        if key != b"c":
            data += gap(base + 1, (1 << 30) - 1)
        (folder / f"{base:020}.log").write_bytes(data)
    copy = new_cluster(3, setting(source.start()), **QUICK).start()
    until("it is compacted", lambda: all(
        stored(node) == stored(source[1])[-3:] for node in copy))
    copy.leader("t").kill()
    until("it is read", lambda: copy.read("t") == kept)
    copy.start().wait_in_sync("t")
    assert verify(copy[1])[0] == []
    backup(copy[1], tmp_path / "backup")
    new = new_cluster(1)
    new.configure(setting(source), peers=[])
    run("restore", tmp_path / "backup", "--data", new[1].data)
    kept.append((source.produce("t", [b"d"], key=b"d"), b"d"))
    new.start()
    until("it goes on", lambda: new.read("t") == kept)
    assert verify(new[1])[0] == []


@pytest.mark.slow
def test_a_full_disk_is_named_until_it_has_room(new_cluster, source, tmp_path):
    source.create("t", 12)
    for index in range(12):
        write(source[1], "t", *[bytes(900000)] * 4, partition=index)
    copy = new_cluster(1, setting(source))
    filler = copy[1].disk / "filler"
    filler.parent.mkdir(exist_ok=True)
    filler.write_bytes(bytes(90 << 20))
    copy[1].start(FULL_FOLDER=copy[1].disk, FULL_BYTES=128 << 20)
    operator = Operator(tmp_path, copy[1].data)

    def problem():
        return operator.run("sql", "select problem from mirrors", "--json")

    until("it is named", lambda: "disk" in problem())
    filler.unlink()
    for index in range(12):
        wait_copied(source, copy, index=index)
    until("it is over", lambda: "disk" not in problem())


def test_the_limits_of_clients_do_not_bind_a_worker(new_cluster, source):
    source.create("t", **{"max.message.bytes": 30 << 20,
                          "message.timestamp.type": "LogAppendTime"})
    write(source[1], "t", b"x" * (20 << 20), b"small")
    wait_copied(source, new_cluster(1, setting(source), **{
        "limits.frame": "16KiB", "limits.memory": "16MiB"}).start())


@pytest.mark.slow
def test_thousands_of_partitions_are_copied(new_cluster, source):
    source.create("t", 2000)
    source[1].call("Produce", 9, Acks=-1, TimeoutMs=30000, TopicData=[{
        "Name": "t", "PartitionData": [
            {"Index": i, "Records": records.batch([b"x"])}
            for i in range(2000)]}])
    copy = new_cluster(1, setting(source)).start()
    for index in range(2000):
        assert stored(source[1], index=index)
        wait_copied(source, copy, index=index)


def test_a_client_cannot_send_the_request_of_a_worker(source):
    name = b"tidemark.mirror.old"
    frame = struct.pack(">hhih", 10001, 0, 1, len(name)) + name + bytes(4)
    with Connection(source.bootstrap) as connection:
        connection.socket.sendall(struct.pack(">i", len(frame)) + frame)
        assert connection.ended()
    source[1].wait_says("(request 10001) version 0 is not served here")


def test_the_target_of_a_pipeline_is_copied_with_its_markers(
        new_cluster, source, tmp_path):
    operator = Operator(tmp_path, source[1].data)
    operator.apply("""
      topics = { src = { partitions = 1 }, t = { partitions = 1 } }
      pipelines = { p = { from = "src", to = "t", processor = "sum" } }""",
                   sum=SUM)
    copy = new_cluster(1, setting(source)).start()
    operator.send_ones(3, keys=1)
    assert committed(copy, 3) == [b"1", b"2", b"3"]
    with txn.Producer(source.bootstrap, "id") as one:
        one.init()
        end = part_of(source)["HighWatermark"] + 1
        one.send("t", b"open")
        wait_copied(source, copy)
    with Connection(source.bootstrap, client_id="tidemark.mirror.x") as mirror:
        assert calls.look_up(mirror, "t", -1)[0] == end


def test_a_source_with_plugins_is_copied_as_consumers_see_it(
        new_cluster, source, tmp_path):
    Operator(tmp_path, source[1].data).apply(
        """topics = { t = { partitions = 2, partitioner = "second",
                            serializers = { "mask", "codec" } } }""",
        second="return function() return 1 end",
        mask="""return { api = 1,
          on_fetch = function(r) return r.value:upper() end }""",
        codec="""return { api = 1, samples = { "x" },
          encode = function(value) return "tag" .. value end,
          decode = function(stored) return stored:sub(4) end }""")
    copy = new_cluster(1, setting(source)).start()
    with txn.Producer(source.bootstrap, "id") as one:
        one.init()
        for value, end in (b"a", one.commit), (b"b", one.abort), (b"c", None):
            for index in 0, 1:
                one.send("t", value, partition=index, key=b"k", gzipped=True)
            if end:
                end()
        for _ in range(2):
            until("it is copied",
                  lambda: copy.read("t", 1) == source.read("t", 1))
            copy[1].kill()
            copy.start()
            one.send("t", b"d", b"e", key=b"k")
    until("it is copied", lambda: [b[:4] for b in stored(copy[1], index=1)] ==
          [b[:4] for b in stored(source[1], index=1)])
    promote(copy[1])
    copy.produce("t", [b"local"], 1)
    assert committed(copy, 3, index=1) == [b"A", b"A", b"local"]
    assert verify(copy[1])[0] == []
