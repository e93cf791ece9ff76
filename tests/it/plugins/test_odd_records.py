"""Records without a timestamp, and records that only just fit their topic."""
import gzip
import random

import pytest

import calls
from pipelines import Operator
from records import batch
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

NOISE = random.Random(1).randbytes(1_048_500)
LARGE = b"x" * 1_500_000
SCRIPTS = {
    "fails": "return { api = 2, on_record = function() error 'no' end }",
    "marks": """return { api = 1,
      on_produce = function() return { headers = { a = "b" } } end }"""}


@pytest.fixture
def op(tmp_path, start_broker):
    broker = start_broker()
    operator = Operator(tmp_path, broker.dir())
    operator.broker = broker
    return operator


def declare(op, keys, src="", out="", **scripts):
    op.apply(f"""topics = {{ src = {{ {src} }}, out = {{ {out} }} }}
      pipelines = {{ p = {{ from = "src", to = "out", {keys} }} }}""",
             **SCRIPTS, **scripts)


def send(op, value, **how):
    with Connection(op.broker.bootstrap) as raw:
        calls.append(raw, "src", batch([value], **how))


def finish(op):
    """Waits until the pipeline has read all records."""
    row = until(lambda: (r := op.status()) and (r["error"] or not r["lag"])
                and r)
    assert row["error"] is None


def wait_sizes(op, topic, *values):
    until(lambda: [len(value) for value in values] == [
        row["n"] for row in op.rows(
            "sql", "select length(cast(value as blob)) as n from records "
            f"where topic = '{topic}' order by offset")])


def test_records_without_a_timestamp_count_from_now(op):
    op.apply("""topics = { src = {}, out = {}, soon = {}, unique = {} }
      pipelines = {
        p = { from = "src", to = "out", processor = { "delay", by = "1h" } },
        q = { from = "src", to = "soon", processor = { "delay", by = "1s" } },
        r = { from = "src", to = "unique", processor = "dedup" } }""")
    for count in 1, 2:
        send(op, b"v", key=b"k", timestamp=-1)
        op.read("soon", count)
    op.status("p", lag=0)
    op.status("r", lag=0)
    assert (op.values("out"), op.values("unique", 1)) == ([], ["v"])


def test_a_script_that_counts_from_no_timestamp_gets_a_warning(op):
    declare(op, "processor = 's'", s="""return { api = 2, needs = { "state" },
      on_record = function(r) tm.state.set("k", 1, r.timestamp + 5000) end }""")
    send(op, b"v", timestamp=-1)
    until(lambda: "has no timestamp" in op.broker.log())


@pytest.mark.parametrize("keys,out,topic,size", [
    ("", "partitions = 1, partitioner = 'crc32'", "out", 1_500_000),
    ("processor = { 'delay', by = '1ms' }", "", "out", 4_000_000),
    ("processor = 'dedup'", "", "out", 20_000_000),
    ("processor = { 'fails', on_error = 'dead_letter' }", "", "p.dlq",
     1_500_000)])
def test_no_record_is_too_large_for_a_pipeline(op, keys, out, topic, size):
    declare(op, keys, out=out)
    values = b"a", b"x" * size, NOISE, b"z"
    for value in values:
        send(op, value, gzipped=len(value) == size)
    finish(op)
    wait_sizes(op, topic, *values)


@pytest.mark.parametrize("script", [
    "'counts'", pytest.param("'delay', by = '1ms'", marks=pytest.mark.slow)])
def test_output_that_fits_in_no_compression_becomes_a_letter(op, script):
    keys = f"processor = {{ {script}, on_error = 'dead_letter' }}"
    declare(op, keys, out="config = { ['max.message.bytes'] = 9000 }",
            counts="""return { api = 2, needs = { "state" },
      on_record = function(r) tm.state.set(r.key, 1) tm.forward "out" end }""")
    values = NOISE[:8927], NOISE[:8928], LARGE[:50_000]
    for key, value in zip((b"a", b"b", b"c"), values, strict=True):
        send(op, value, key=key, timestamp=-1)
    finish(op)
    wait_sizes(op, "out", values[0], values[2])
    op.status(dead_letters=1, restarts=0)
    assert "raise its max.message.bytes" in str(until(lambda: op.read("p.dlq")))
    assert "b" not in [row["key"] for row in op.read("p.state")]
    declare(op, keys, out="config = { ['max.message.bytes'] = 9001 }")
    send(op, values[1], key=b"b", timestamp=-1)
    wait_sizes(op, "out", values[0], values[2], values[1])


def test_a_serializer_may_add_to_a_record_that_fits_compressed(op):
    declare(op, "", out="serializers = { 'marks' }")
    send(op, LARGE, gzipped=True)
    finish(op)
    wait_sizes(op, "out", LARGE)


def test_a_record_that_gzip_cannot_shrink_gets_zstd(op):
    value = NOISE[:300_000] * 5
    assert len(gzip.compress(value)) > 1 << 20
    declare(op, "", src="config = { ['max.message.bytes'] = '2MiB' }")
    send(op, value)
    finish(op)
    wait_sizes(op, "out", value)


def test_only_the_worker_may_exceed_the_limit_of_its_topics(op):
    declare(op, "processor = 'fails'")
    with Connection(op.broker.bootstrap) as raw:
        for topic in "p.dlq", "src":
            answer = calls.produce(raw, topic, batch([NOISE], gzipped=True))
            assert answer["ErrorCode"] == 10


def test_a_replay_keeps_and_delivers_letters_of_the_largest_size(op):
    config = "topics = { src = { dead_letter = {}, serializers = { %s } } }"
    op.apply(config % "'no'", no="""return { api = 1,
      on_produce = function() return tm.dead_letter "no" end }""")
    send(op, LARGE, gzipped=True)
    send(op, NOISE)
    op.apply(config % "'no'", no="""return { api = 1,
      on_produce = function() return tm.reject "no" end }""")
    op.run("dlq", "replay", "src", code=1)
    wait_sizes(op, "src.dlq", LARGE, NOISE, LARGE, NOISE)
    op.apply(config % "")
    op.run("dlq", "replay", "src")
    wait_sizes(op, "src", LARGE, NOISE)
