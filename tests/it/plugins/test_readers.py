"""What consumers get from topics with a codec or an on_fetch()."""
import concurrent.futures
import contextlib
import itertools
import pathlib
import threading

import pytest

import calls
import compaction
from records import batch, batches, on_disk
from serving import serving
from waiting import until
from wire import Closed

pytestmark = pytest.mark.ours

TAGGED = """return { api = 1, samples = { "x" },
  encode = function(value) return "TAG" .. value end,
  decode = function(stored)
    assert(not stored:find "undecodable")
    return (assert(stored:match "^TAG(.*)"))
  end }"""
PLUGINS = {
    "tagged": TAGGED,
    "grow": """return { api = 1,
      on_fetch = function(r) return ("x"):rep(tonumber(r.value)) end }""",
    "hide": """return { api = 1, on_fetch = function(r, ctx)
      if r.value:find "error" then error(r.value) end
      while r.value:find "loop" do end
      return { value = "for " .. ctx.client_id, headers = {} }
    end }""",
}
MASK = '{ "redact", mask = { "email" }, on = "fetch" }'


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("readers"), PLUGINS, **{
            "limits.loops": 2, "limits.memory": "16MiB",
            "storage.retention_check": "100ms"}) as one:
        yield one


def stored(one, topic):
    return on_disk(pathlib.Path(one.broker.dir()) / "log", topic)


def values(found):
    return [value for one in found for _, _, value in one.records()]


def user(n, email):
    return f'{{"id":{n},"email":"{email}"}}'


def test_each_client_reads_decoded_and_masked_values(shared, client, topic):
    """Batches of each compression: plain ones, then encoded ones."""
    count = 0
    for serializers in (MASK, MASK + ', "msgpack"'):
        shared.declare(topic, serializers)
        for codec in ("none", *client.foreign):
            shared.run("produce", topic, "--compression", codec, data="".join(
                user(count + n, "ada@example") + "\n" for n in range(20)))
            count += 20
    reads = client.consume(shared.broker.bootstrap, topic, count)
    assert [(r.offset, r.record.value.decode()) for r in reads] == [
        (n, user(n, "***")) for n in range(count)]
    kept = values(b for b in stored(shared, topic) if b.codec == 0)
    assert {value[:1] for value in kept} == {b"{", b"\x82"}
    assert all(b"ada@example" in value for value in kept)


def test_sql_shows_the_stored_bytes(shared, topic):
    shared.declare(topic, '"hide", "tagged"')
    shared.run("produce", topic, data="secret\n")
    assert "TAGsecret" in shared.run(
        "sql", f"select value from records where topic = '{topic}'")[0]


def test_a_compacted_log_keeps_its_gaps_and_tombstones(shared, topic):
    with shared.connect() as raw:
        compaction.keep_latest(raw, topic)
        shared.declare(topic, '"tagged"')
        calls.append(raw, topic, batch(
            [b"0", b"1", b"2", None, b"4"], gzipped=True,
            key=[b"old", b"a", b"old", b"b", b"old"]))
        compaction.fill(raw, topic, b"old")
        compaction.await_compacted(shared.broker, topic, 200_000)
        found = compaction.read(raw, topic)
    assert found[:2] == [(1, b"a", b"1"), (3, b"b", None)]
    assert found[-1] == (15, b"old", bytes(100_000))


def test_a_value_that_cannot_be_decoded_stops_readers_or_is_marked(shared,
                                                                   topic):
    shared.declare(topic, '"tagged"')
    shared.run("produce", topic, data="a\nundecodable\nb\n")
    with shared.connect() as raw:
        assert values(batches(calls.fetch(raw, topic)["Records"])) == [b"a"]
        assert not calls.fetch(raw, topic, 1)["Records"]
    shared.declare(topic, '{ "tagged", on_fetch_error = "mark" }')
    assert [(r["value"], [h["name"] for h in r["headers"]])
            for r in shared.consume(topic)] == [
        ("a", []), ("TAGundecodable", ["tidemark.mark"]), ("b", [])]


def test_a_failing_mask_leaks_nothing_before_the_fetch_offset(shared, topic):
    words = [b"undecodable", b"error", b"loop", b"good"]
    shared.declare(topic, '"hide", "tagged"')
    with shared.connect() as raw:
        calls.append(raw, topic, batch([b"secret " + word for word in words],
                                       headers=[[("h", b"secret")]] * 4))
        for offset in range(3):
            assert not calls.fetch(raw, topic, offset)["Records"]
        found = until(lambda: calls.fetch(raw, topic, 3)["Records"])
    assert b"secret" not in found
    assert values(batches(found))[-1].startswith(b"for ")
    assert "hide.lua:2" in shared.run("plugin", "errors")[0]


def test_limits_count_the_bytes_that_the_consumer_gets(shared, topic):
    def counts(*topics, **limits):
        request = calls.to_fetch(topic, **limits)
        request["Topics"] = [{**request["Topics"][0], "Topic": name}
                             for name in topics]
        return [len(calls.offsets(t["Partitions"][0])) for t in
                raw.call("Fetch", 11, **request)["Responses"]]

    plain = topic + "-plain"
    shared.declare(topic, '"grow"')
    with shared.connect() as raw:
        calls.create(raw, plain)
        calls.append(raw, topic, *[batch([b"1000"])] * 5)
        calls.append(raw, plain, batch([bytes(1000)]))
        assert counts(topic, plain, high=1) == [1, 0]
        assert counts(topic, plain, high=1500) == [1, 0]
        assert counts(plain, topic, high=1500) == [1, 0]
        assert counts(plain, topic, high=2500) == [1, 1]
        assert counts(topic, plain, part_high=1500) == [1, 1]
        until(lambda: counts(topic, plain, part_high=3500) == [3, 1], 120)


def test_consumers_that_want_more_than_the_memory_take_turns(shared, topic):
    def read(_):
        offset = 0
        with shared.connect() as raw:
            while offset < 12:
                part = calls.fetch(raw, topic, offset, wait=500, low=1)
                assert part["ErrorCode"] == 0
                assert len(part["Records"]) <= 8 << 20
                got = values(batches(part["Records"]))
                assert all(len(value) == 900_000 for value in got)
                offset += len(got)
        return offset

    shared.declare(topic, '"grow"')
    with shared.connect() as raw:
        # A plugin gets more time for a larger batch.
        calls.append(raw, topic, *[batch([b"900000".ljust(200_000)])] * 12)
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        assert list(pool.map(read, range(6))) == [12] * 6


class Load:
    """An idempotent producer and a consumer that outlive their broker."""

    def __init__(self, one, topic):
        self.one, self.topic = one, topic
        self.sent, self.seen = 0, []
        self.over = threading.Event()
        with one.connect() as raw:
            self.producer = calls.producer_id(raw)

    def produce(self, raw):
        self.sent += calls.produce(raw, self.topic, batch(
            [b"%d" % self.sent], timestamp=1 << 40,
            producer=(self.producer, 0, self.sent)))["ErrorCode"] == 0

    def consume(self, raw):
        part = calls.fetch(raw, self.topic, len(self.seen), wait=50, low=1)
        self.seen += values(batches(part["Records"]))

    def repeat(self, step):
        while not self.over.wait(0.01):
            with contextlib.suppress(OSError, Closed), \
                    self.one.connect() as raw:
                while not self.over.is_set():
                    step(raw)

    def wait_progress(self):
        goal = self.sent + 20
        until(lambda: len(self.seen) > goal, 60)


def test_codecs_change_under_load_and_across_kills(tmp_path):
    with serving(tmp_path, {}, **{"limits.loops": 2}) as one, \
            concurrent.futures.ThreadPoolExecutor(2) as pool:
        one.declare("t", "", 'config = { ["retention.ms"] = "-1" }')
        load = Load(one, "t")
        running = pool.map(load.repeat, (load.produce, load.consume))
        try:
            load.wait_progress()
            for tag in ("A", "B", "", "C", ""):
                one.plugin("tagged", TAGGED.replace("TAG", tag))
                one.declare("t", tag and '"tagged"')
                if not tag:
                    (tmp_path / "plugins/tagged.lua").unlink()
                if tag in ("B", ""):
                    one.broker.kill()
                    one.broker.restart()
                load.wait_progress()
        finally:
            load.over.set()
        list(running)
        assert load.seen == [b"%d" % n for n in range(len(load.seen))]
        assert [r["value"] for r in one.consume("t")] == [
            str(n) for n in range(load.sent)]
        assert [tag for tag, _ in itertools.groupby(
            value.rstrip(b"0123456789") for value in values(stored(one, "t")))
        ] == [b"", b"A", b"B", b"", b"C", b""]
