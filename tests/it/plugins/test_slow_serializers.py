"""A record within its own time passes a serializer, however large its batch is.
"""
import select

import pytest

import calls
from records import batch
from serving import serving
from sifting import stored
from suite import REAL_PLUGIN_TIME

pytestmark = pytest.mark.ours

NOT_LEADER = 6
SPIN = "local function spin(n) for _ = 1, n do end end\n"
# spin(200000) takes about 1 ms: ten times a record's share of its batch's time,
# and a twentieth of its own.
PLUGINS = {
    "checks": SPIN + """return { api = 1, on_produce = function(record)
  while record.value == "loop" do end
  spin(5000)
end }""",
    "stamps": SPIN + """return { api = 1, on_produce = function(record)
  spin(200000)
  if record.value == "bad" then return tm.drop() end
  return record.value .. "+"
end }""",
    "codes": SPIN + """return { api = 1,
  encode = function(value) spin(200000); return value:reverse() end,
  decode = function(value) spin(200000); return value:reverse() end }""",
    "draws": SPIN + """return { api = 1, needs = { "random" },
  on_fetch = function(record)
    if record.value == "slow" then spin(200000) end
    return tostring(tm.random.integer(1, 1 << 50))
  end }""",
    "masks": SPIN + """return { api = 1, on_fetch = function(record)
  spin(200000)
  if record.value == "secret" then return "masked" end
end }""",
}


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("slow"), PLUGINS,
                 **REAL_PLUGIN_TIME, **{"limits.plugin_threads": 2}) as one:
        yield one


def produce(served, topic, data, timeout_ms=120_000):
    with served.connect() as raw:
        raw.socket.settimeout(120)
        answer = raw.call("Produce", 9, **calls.to_produce(
            topic, data, timeout_ms=timeout_ms))
    return answer["Responses"][0]["PartitionResponses"][0]


def failures(served, topic):
    return sum(row["failed"] for row in served.rows("plugin", "stats")
               if row["topic"] == topic)


def test_a_serializer_takes_a_batch_of_over_two_seconds(served, topic):
    served.declare(topic, '"checks"')
    data = batch([b"v" * 100] * 150_000, gzipped=True)
    assert produce(served, topic, data)["ErrorCode"] == 0
    assert failures(served, topic) == 0


def test_looping_records_take_no_others_from_a_serializer(served, topic):
    served.declare(topic, '{ "checks", on_error = "drop" }')
    with served.connect() as raw:
        calls.append(raw, topic, batch([b"loop", b"good"] * 10))
        assert stored(raw, topic) == [b"good"] * 10


def test_each_hook_of_a_chain_sees_each_record_once(served, topic):
    served.declare(topic, '"stamps", "codes", "masks"')
    values = [b"bad" if n % 7 == 0 else b"%d" % n for n in range(400)]
    assert produce(served, topic, batch(values))["ErrorCode"] == 0
    assert [row["value"] for row in served.consume(topic)] == [
        f"{n}+" for n in range(400) if n % 7]
    assert failures(served, topic) == 0


def test_slow_batches_hold_up_no_other_topic(served, topic):
    """They need minutes, on both threads. Deleting their topic ends them."""
    other = f"{topic}-other"
    for name in topic, other:
        served.declare(name, '"stamps"')
    with (served.connect() as one, served.connect() as two,
          served.connect() as good):
        for slow in one, two:
            slow.send("Produce", 9, **calls.to_produce(topic, batch(
                [b"v"] * 90_000, gzipped=True,
                producer=(calls.producer_id(slow), 0, 0)), timeout_ms=600_000))
        for _ in range(2):
            calls.append(good, other, batch([b"v"]))
        assert stored(good, other) == [b"v+"] * 2
        assert not select.select([one.socket, two.socket], [], [], 0)[0]
        calls.delete(good, topic)


def test_a_batch_that_its_plain_producer_has_given_up_is_not_stored(
        served, topic):
    served.declare(topic, '"stamps"')
    part = produce(served, topic, batch([b"v"] * 3000), timeout_ms=1)
    assert part["ErrorCode"] == NOT_LEADER
    assert "stamps was too slow for the request's" in part["ErrorMessage"]
    assert served.consume(topic) == []
    assert "serializer stamps was too slow for 3000 records" in served.run(
        "doctor", code=1)[0]


@pytest.mark.parametrize("committed_only", ("false", "true"))
@pytest.mark.slow(cover="client,committed_only")
def test_a_slow_mask_gives_a_batch_in_pieces(served, topic, client,
                                             committed_only):
    served.declare(topic, '"masks"', "config = { "
                   f'["tidemark.committed.only"] = {committed_only} }}')
    values = [b"%d" % n for n in range(200)]
    for _ in range(2):
        produce(served, topic, batch([b"secret", *values], gzipped=True))
    read = client.consume(served.broker.bootstrap, topic, 402)
    assert [(one.offset, one.record.value) for one in read] == list(
        enumerate([b"masked", *values] * 2))


def test_a_fetch_inside_a_batch_shows_no_earlier_secret(served, topic):
    served.declare(topic, '"masks"')
    produce(served, topic, batch([b"secret", *[b"open"] * 3000]))
    with served.connect() as raw:
        part = calls.fetch(raw, topic, 3000)
    assert calls.offsets(part) == [3000]
    assert b"secret" not in part["Records"]


def test_sql_decodes_every_turn_of_a_batch(served, topic):
    served.declare(topic, '"masks"')
    produce(served, topic, batch([b"secret"] * 600))
    for where, count in ("true", 600), ("offset = 500", 1):
        assert served.rows(
            "sql", f"select count(*) as n from records where topic = '{topic}' "
            f"and {where} and decoded = 'masked'") == [{"n": count}]


def test_a_quick_hook_gives_the_same_from_any_offset(served, topic):
    served.declare(topic, '"draws"')
    produce(served, topic, batch([b"v"] * 10))
    with served.connect() as raw:
        whole, later = (calls.fetch(raw, topic, at)["Records"] for at in (0, 5))
    assert whole == later


def test_a_slow_hook_draws_new_numbers_in_each_turn(served, topic):
    served.declare(topic, '"draws"')
    produce(served, topic, batch([b"slow"] * 600))
    assert len({row["value"] for row in served.consume(topic)}) == 600
