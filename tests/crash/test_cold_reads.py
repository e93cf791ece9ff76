"""No loop waits for bytes that are not in the page cache."""

import pathlib
import select
import socket

import pytest

import calls
import cold
import lanes
import records
import secure
import share
import slow
import syncs
import txn
from ask import new_producer
from backups import run as tidemark
from node import Node, free_port, own_host
from waiting import until

CONFIG = """
topics = { viewed = {}, masked = { serializers = { "same" } } }
views = { all = { from = "viewed", where = { ["value.n"] = { min = 0 } } } }
groups = {
  plain = { queue = { start = "earliest", dead_letter = true } },
  routed = { queue = { start = "earliest", dead_letter = true,
                       router = "keyed" } } }
plugins = { sources = {
  same = "return { api = 1, on_fetch = function(record) end }",
  keyed = [[ return { api = 1, route = function(record)
    return { key = "k" .. record.offset } end } ]] } }
"""
RECORDS_END = -1001
LARGE = cold.values(24, 900_000)


def start(node, **env):
    node.slow = slow.SlowDisk(node.folder, read_mb=500)
    node.settings["storage.scan_rate"] = 0
    return node.start(**node.slow.env, **env)


@pytest.fixture(
    scope="module", params=[{}, {"SLOW_FORGETS": 1}], ids=["roomy", "forgetful"]
)
def shared(request):
    with Node() as node:
        while (
            address := f"{own_host()}:{free_port(own_host())}"
        ) == node.bootstrap:
            pass
        node.settings |= {
            "listeners.2.bind": address,
            "listeners.2.tls": "auto",
        }
        node.connect_tls = lambda: secure.connect_tls(
            address, node.data / "ca.crt"
        )
        (node.folder / "config.lua").write_text(CONFIG)
        yield start(node, **request.param)
        node.stop()
        assert "damage" not in node.log.read_text()


def filled(node, topic, values, each=10):
    with node.connect() as raw:
        if topic not in ("viewed", "masked"):
            calls.create(raw, topic)
        cold.fill(raw, topic, values, each)
    return values


def test_a_consumer_and_a_search_by_time(shared):
    values = filled(shared, "old", cold.values(900), each=3)
    # With the point, the broker writes to the indexes, which caches them again.
    until(lambda: syncs.stored_point(shared.data / "log/old-0") == len(values))
    with shared.connect() as raw:
        with cold.off_loops(shared, ".log", ".index"):
            assert (
                cold.read(raw, "old", 870, 30, part_high=100_000) == values[30:]
            )
        when = records.on_disk(shared.data / "log", "old")[0].first_timestamp
        with cold.off_loops(shared, ".log", ".timeindex"):
            assert calls.look_up(raw, "old", when) == (0, when)


@pytest.mark.parametrize("connect", ["connect", "connect_tls"])
def test_a_slow_client_whose_answer_is_evicted(shared, connect):
    filled(shared, connect, LARGE[:12], each=1)
    with getattr(shared, connect)() as raw:
        raw.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        raw.call("ApiVersions", 0)
        with cold.off_loops(shared):
            raw.send("Fetch", 11, **calls.to_fetch(connect))
            assert select.select([raw.socket], [], [], 60)[0]
        with cold.off_loops(shared):
            part = raw.receive("Fetch", 11)["Responses"][0]["Partitions"][0]
    assert cold.values_of(part) == LARGE[:12]


@pytest.mark.parametrize(
    ("topic", "name"), [("viewed", "all"), ("masked", "masked")]
)
def test_views_and_masks(shared, topic, name):
    values = filled(shared, topic, cold.values(1000), each=50)
    with shared.connect() as raw, cold.off_loops(shared):
        assert cold.read(raw, name, len(values)) == values


@pytest.mark.parametrize("group", ["plain", "routed"])
def test_a_queue_and_its_dead_letters(shared, group):
    values = filled(shared, group, cold.values(150))
    with (
        share.Member(shared.bootstrap, group, group) as member,
        shared.connect() as raw,
    ):
        with cold.off_loops(shared):
            jobs = member.take(len(values))
        assert sorted(job.value for job in jobs) == sorted(values)
        with cold.off_loops(shared):
            member.acknowledge(jobs[70:71], share.REJECT)
            until(lambda: calls.fetch(raw, f"{group}.dlq")["Records"])
        assert cold.read(raw, f"{group}.dlq", 1) == [jobs[70].value]


def test_aborted_transactions(shared):
    with (
        shared.connect() as raw,
        txn.Producer(shared.bootstrap, "id", new=True) as producer,
    ):
        calls.create(raw, "paid")
        producer.init().send("paid", b"kept").commit()
        for _ in range(125):  # up to 120 entries stay in memory
            producer.send("paid", b"lost" * 100).abort()
        producer.await_markers()
        with cold.off_loops(shared, ".txnindex"):
            assert (
                "kept"
                in tidemark(
                    "sql",
                    "select value from records where topic = 'paid'",
                    "--data",
                    shared.data,
                ).stdout
            )
        with cold.off_loops(shared, ".log", ".txnindex"):
            assert txn.read(raw, "paid") == [b"kept"]


def test_the_stable_offset_moves_into_evicted_batches(shared):
    with (
        shared.connect() as raw,
        txn.Producer(shared.bootstrap, "long") as first,
        txn.Producer(shared.bootstrap, "longer") as second,
    ):
        calls.create(raw, "held")
        first.init().send("held", b"first")
        second.init().send("held", b"second")
        cold.fill(raw, "held", cold.values(100))
        cold.evict(shared)  # an early marker would keep these bytes fresh
        with cold.off_loops(shared):
            first.commit().await_markers()
            assert txn.read(raw, "held") == [b"first"]
        second.commit()


def test_the_lag_behind_markers(shared):
    def lag():
        return tidemark(
            "sql",
            "--csv",
            "select lag from lag where group_id = 'g'",
            "--data",
            shared.data,
        ).stdout.split()[-1]

    with (
        shared.connect() as raw,
        txn.Producer(shared.bootstrap, "lag") as producer,
    ):
        calls.create(raw, "marked")
        producer.init().send("marked", b"first").commit().await_markers()
        with cold.off_loops(shared):
            assert calls.look_up(raw, "marked", RECORDS_END, 7)[0] == 1
        producer.send("marked", b"second").commit().await_markers()
        with cold.off_loops(shared):
            assert calls.commit(raw, "g", "marked", 3) == 0
            until(lambda: lag() == "0")


def test_a_retry_in_a_transaction(shared):
    with (
        shared.connect() as raw,
        txn.Producer(shared.bootstrap, "retry") as producer,
    ):
        calls.create(raw, "twice")
        producer.init().send("twice", b"lost").abort().send("twice", b"first")
        data = producer.batch("twice", b"again")
        offset = producer.produce_batch("twice", data)["BaseOffset"]
        with cold.off_loops(shared):
            assert (
                producer.produce_batch("twice", data)["BaseOffset"]
                == offset
                > 0
            )
        producer.commit()


def test_the_journal_of_a_lane(node):
    lanes.configure(node)
    with start(node).connect() as raw:
        splitter = lanes.Splitter(new_producer(raw))
    splitter.run(node, 40)
    node.stop()
    start(node)
    with cold.off_loops(node):
        splitter.run(node, 44)
    with node.connect() as raw:
        splitter.check_all(lanes.read_homes(raw))


@pytest.mark.slow
def test_the_age_of_unread_records(node):
    filled(start(node), "t", cold.values(100))
    with node.connect() as raw, cold.off_loops(node):
        calls.ask(node.data / "admin.sock", {"verb": "console.link"})
        assert calls.commit(raw, "g", "t", 50) == 0
        until(
            lambda: "known"
            in tidemark(
                "sql",
                "select 'known' as it from history "
                "where metric = 'behind_ms' and value > 0",
                "--data",
                node.data,
            ).stdout
        )


def has_readers(node):
    return any(
        name.read_text() == "reader\n"
        for name in pathlib.Path(f"/proc/{node.process.pid}/task").glob(
            "*/comm"
        )
    )


@pytest.mark.parametrize(
    "begin", [start, Node.start], ids=["mincore", "nowait"]
)
def test_a_loop_reads_cached_bytes_itself_up_to_a_limit(node, begin):
    filled(begin(node), "t", LARGE, each=1)
    cold.evict(node, "nothing")
    with node.connect() as raw:
        assert cold.read(raw, "t", 4, 20, part_high=1) == LARGE[20:]
        assert not has_readers(node)
        assert cold.read(raw, "t", len(LARGE)) == LARGE
        assert has_readers(node)


@pytest.mark.parametrize("action", ["kill", "allow"])
def test_a_filter_of_system_calls(node, action):
    values = filled(start(node, SLOW_FILTER=action), "t", cold.values(300))
    cold.evict(node, "nothing")
    with node.connect() as raw:
        assert cold.read(raw, "t", len(values)) == values
    assert has_readers(node) == (action == "kill")


def test_a_slow_fetch_leaves_cold_partitions_to_the_next_one(node):
    with start(node).connect() as raw:
        calls.create(raw, "t", 3)
        for partition in range(3):
            cold.fill(raw, "t", LARGE[:1], partition=partition)
        cold.evict(node, "log/t-[01]/0*")
        node.slow.set(read_mb=0.7)
        request = calls.to_fetch("t")
        request["Topics"][0]["Partitions"] = [
            {"Partition": n, "PartitionMaxBytes": 1 << 20} for n in range(3)
        ]
        parts = raw.call("Fetch", 11, **request)["Responses"][0]["Partitions"]
    assert [cold.values_of(part) for part in parts] == [
        LARGE[:1],
        [],
        LARGE[:1],
    ]


@pytest.mark.slow(cover="event,stage")
@pytest.mark.parametrize("stage", ["read", "send"])
@pytest.mark.parametrize("event", ["close", "delete", "stop"])
def test_an_end_during_a_cold_read(node, event, stage):
    filled(start(node), "t", LARGE[:9], each=1)
    with node.connect() as reader, node.connect() as raw:
        reader.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        if stage == "send":
            reader.send("Fetch", 11, **calls.to_fetch("t"))
            reader.read(4)
        cold.evict(node)
        node.slow.set(read_mb=0.5)
        before = node.slow.cold_bytes()
        if stage == "read":
            reader.send("Fetch", 11, **calls.to_fetch("t", part_high=1))
            until(lambda: node.slow.cold_bytes() > before)
        while node.slow.cold_bytes() == before:
            reader.read(1 << 16)
        if event == "delete":
            calls.delete(raw, "t")
        elif event == "stop":
            node.process.terminate()
        if (event, stage) != ("delete", "read"):
            reader.close()
        node.slow.set(read_mb=500)
        if (event, stage) == ("delete", "read"):
            assert (
                reader.receive("Fetch", 11)["Responses"][0]["Partitions"][0][
                    "ErrorCode"
                ]
                == 3
            )
    if event != "stop":
        files = pathlib.Path(f"/proc/{node.process.pid}/fd")
        if event == "close":
            with node.connect() as raw:
                calls.delete(raw, "t")
        until(
            lambda: not any(
                "/log/t-0" in target(file) for file in files.iterdir()
            )
        )
        node.process.terminate()
    assert node.ended() == 0
    assert "damage" not in node.told()


def target(link):
    try:
        return str(link.readlink())
    except FileNotFoundError:
        return ""
