"""Dead letters are kept, overwrite nothing, and do not leak unnoticed."""
import json
import time

import pytest

import calls
from dead_letters import DIVERT, PLUGINS, delivered, waiting
from records import batch, batches
from serving import serving
from waiting import until

pytestmark = pytest.mark.ours

OLD = 1_700_000_000_000
COMPACT = 'config = { ["cleanup.policy"] = "compact" }'
MORE = {
    "move": """return { api = 1, on_produce = function(r)
      return { key = r.key:lower(), value = (r.value:gsub("bad", "good")) }
    end }""",
    "lower": """return { api = 1, on_produce = function(r)
      return { key = r.key:lower() }
    end }""",
    "prefix": """return { api = 1,
      on_produce = function(r) return "good-" .. r.value end }""",
    "picky": """return { api = 1, on_produce = function(r)
      if r.value:find "refused" then return tm.reject("refused") end
    end }""",
    "last": """return { api = 1, deterministic = "key",
      partition = function() return 1 end }""",
    "stamp": """return { api = 1, on_produce = function(r)
      if r.timestamp ~= 1700000000000 then error("wrong timestamp") end
      return "good"
    end }""",
}


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("safety"), PLUGINS | MORE, **{
            "coordinator.initial_rebalance_delay": "0s",
            "storage.retention_check": "100ms"}) as one:
        yield one


def send(one, topic, *texts, partition=0, **how):
    """Sends one batch. A text is KEY:VALUE, or only KEY for a tombstone."""
    pairs = [text.encode().partition(b":") for text in texts]
    with one.connect() as raw:
        calls.append(raw, topic, batch(
            [value or None for _, _, value in pairs],
            key=[key for key, _, _ in pairs], **how), partition=partition)


def table(one, topic):
    return {row["key"]: row["value"] for row in one.consume(topic)}


def replay(one, topic, *more, fix="mend", code=0):
    told = one.rows("dlq", "replay", topic, "--fix", fix, *more, code=code)[-1]
    return told["delivered"], told.get("held", 0)


def test_retention_counts_from_the_moment_of_setting_aside(shared, topic):
    def await_retention():
        """An old record expires in a topic that got it after the letter."""
        send(shared, f"{topic}-clock", "k:old", timestamp=OLD)
        until(lambda: not shared.consume(f"{topic}-clock"), 120)

    with shared.connect() as raw:
        calls.create(raw, f"{topic}-clock")
    shared.declare(topic, DIVERT, 'config = { ["retention.ms"] = -1 }')
    send(shared, topic, "k:odd", timestamp=OLD)
    for _ in range(2):  # as the broker stores it, then as a replay puts it back
        await_retention()
        letter, = shared.rows("dlq", "show", topic)
        assert letter["timestamp"] == OLD
        assert shared.consume(f"{topic}.dlq")[-1]["timestamp"] == letter["at"]
        assert replay(shared, topic, code=1) == (0, 0)
    assert replay(shared, topic, fix="stamp") == (1, 0)
    assert [(row["timestamp"], row["headers"])
            for row in shared.consume(topic)] == [(OLD, [])]


def test_letters_without_the_newer_notes_show_and_replay(shared, topic):
    """They have the client's timestamp, which also decides what is later."""
    now = int(time.time()) * 1000
    notes = [("timestamp", "5"),  # a header of the client
             ("topic", topic), ("reason", "old"), ("at", str(now))]
    shared.declare(topic, DIVERT, COMPACT)
    send(shared, topic, "before:good0", timestamp=now - 2)
    send(shared, topic, "after:good0", timestamp=now - 1)
    shared.rows("produce", f"{topic}.dlq", "--records", data="\n".join(
        json.dumps({"key": key, "value": "bad1", "timestamp": now - 1,
                    "headers": [{"name": f"tidemark.dlq.{name}", "value": value}
                                for name, value in notes]})
        for key in ("before", "after")))
    assert shared.rows("dlq", "show", topic)[0]["timestamp"] == now - 1
    assert replay(shared, topic, code=1) == (1, 1)
    assert table(shared, topic) == {"before": "good1", "after": "good0"}
    assert shared.consume(topic)[-1]["timestamp"] == now - 1


def test_a_letter_whose_key_has_a_later_record_is_held(shared, topic):
    shared.declare(topic, DIVERT, COMPACT)
    send(shared, topic, "same:bad1", "same:good2", "first:good1", "first:bad2",
         "gone:bad1", "backfill:bad1", "new:bad1", "twice:bad1", "twice:bad2")
    send(shared, topic, "gone")
    send(shared, topic, "backfill:good2", timestamp=OLD)
    *rows, _ = shared.rows("dlq", "replay", topic, "--fix", "mend", "--dry-run",
                           code=1)
    held = ["same", "gone", "backfill"]
    assert [row["key"] for row in rows if row["action"] == "hold"] == held
    assert replay(shared, topic, code=1) == (4, 3)
    assert table(shared, topic) == {
        "same": "good2", "first": "good2", "gone": None, "backfill": "good2",
        "new": "good1", "twice": "good2"}

    told = shared.run("dlq", "replay", topic, "--fix", "mend", code=1)[0]
    assert "Held back 3" in told and "--force" in told
    assert [(row["key"], row["held"], row["reason"][-8:])
            for row in shared.rows("dlq", "show", topic)] == [
        (key, "its key has a later record", "not bad1") for key in held]
    assert replay(shared, topic, "--force") == (3, 0)
    assert table(shared, topic)["gone"] == "good1"
    assert waiting(shared, topic) == []


def test_held_letters_are_discarded_on_request(shared, topic):
    shared.declare(topic, DIVERT,
                   'config = { ["cleanup.policy"] = "compact,delete" }')
    send(shared, topic, "a:bad1", "a:good2", "b:bad1")
    told = shared.run("dlq", "replay", topic, "--fix", "mend", "--drop-held")[0]
    assert "Discarded 1" in told
    assert table(shared, topic) == {"a": "good2", "b": "good1"}
    assert waiting(shared, topic) == []


def test_a_topic_that_is_not_compacted_gets_every_letter(shared, topic):
    shared.declare(topic, DIVERT)
    send(shared, topic, "a:bad1", "a:good2")
    assert replay(shared, topic) == (1, 0)
    assert delivered(shared, topic) == ["good2", "good1"]


def test_a_key_stays_deleted_after_its_tombstone_is_compacted(shared, topic):
    def is_compacted():
        send(shared, topic, "filler:good" + "x" * 600_000)
        return "gone" not in table(shared, topic)

    shared.declare(topic, DIVERT, """config = { ["cleanup.policy"] = "compact",
      ["delete.retention.ms"] = 0, ["segment.bytes"] = 1048576,
      ["min.cleanable.dirty.ratio"] = 0 }""")
    send(shared, topic, "gone:good1", "kept:good1", "gone:bad2", "kept:bad2")
    send(shared, topic, "gone")
    until(is_compacted, 120)
    assert replay(shared, topic, code=1) == (1, 1)
    now = table(shared, topic)
    assert "gone" not in now and now["kept"] == "good2"
    assert "tombstone" in shared.rows("dlq", "show", topic)[0]["held"]


def test_keys_that_a_partitioner_or_the_fix_moves_are_found(shared, topic):
    now = int(time.time()) * 1000
    shared.declare(topic, DIVERT,
                   f'{COMPACT}, partitions = 2, partitioner = "last"')
    send(shared, topic, "b:good1", timestamp=now - 9)
    send(shared, topic, "a:bad1", "B:bad2", "C:bad1", timestamp=now - 5)
    send(shared, topic, "d:bad2", timestamp=now - 4)
    send(shared, topic, "d:bad1", timestamp=now - 5, partition=1)
    send(shared, topic, "a:good2", "c:good2", timestamp=now - 1)
    assert replay(shared, topic, fix="move", code=1) == (2, 3)
    assert table(shared, topic) == dict.fromkeys("abcd", "good2")


def test_a_key_that_a_serializer_changes_is_not_overwritten(shared, topic):
    shared.declare(topic, DIVERT + ', { "lower", allow_key_change = true }',
                   COMPACT)
    send(shared, topic, "A:bad1", "A:good2", "B:bad1")
    assert replay(shared, topic, code=1) == (1, 1)
    assert table(shared, topic) == {"a": "good2", "b": "good1"}


def test_letters_of_one_key_keep_their_order(shared, topic):
    """Across rounds, and when an older letter returns behind a newer one."""
    shared.declare(topic, DIVERT, COMPACT)
    send(shared, topic, "a:worse1", "a:bad2",
         *(f"many:bad{n}" for n in range(1200)))
    assert replay(shared, topic, code=1) == (1201, 0)
    assert replay(shared, topic, "--option", "word=worse", code=1) == (0, 1)
    assert table(shared, topic) == {"a": "good2", "many": "good1199"}


def test_a_letter_that_the_fix_fails_for_keeps_its_place(shared, topic):
    """The timestamps are equal, so only the order tells which is later."""
    shared.declare(topic, DIVERT, COMPACT)
    send(shared, topic, "a:odd", "a:worse2", "b:worse1", "b:odd")
    assert replay(shared, topic, code=1) == (0, 0)
    assert replay(shared, topic, fix="prefix") == (4, 0)
    assert table(shared, topic) == {"a": "good-worse2", "b": "good-odd"}


@pytest.mark.parametrize("more", [(), ("--force",)])
def test_a_letter_that_the_topic_rejects_keeps_its_place(shared, topic, more):
    """The broker diverts the other letter of its key at once."""
    shared.declare(topic, DIVERT, COMPACT)
    send(shared, topic, "a:refused1", "b:bad1", "a:bad2", "b:refused2",
         "c:refused1", "c:bad2", "c:refused3", "c:bad4")
    shared.declare(topic, f'"picky", {DIVERT}', COMPACT)
    told = shared.rows("dlq", "replay", topic, *more, code=1)[-1]
    assert (told["delivered"], told["failed"]) == (0, 8)
    shared.declare(topic, DIVERT, COMPACT)
    assert replay(shared, topic, fix="prefix") == (8, 0)
    assert table(shared, topic) == {
        "a": "good-bad2", "b": "good-refused2", "c": "good-bad4"}


def test_letters_whose_keys_the_fix_joins_keep_their_order(shared, topic):
    shared.declare(topic, DIVERT, COMPACT)
    send(shared, topic, "A:bad-refused1", "a:worse2")
    shared.declare(topic, f'"picky", {DIVERT}', COMPACT)
    assert replay(shared, topic, fix="move", code=1) == (0, 0)
    assert waiting(shared, topic) == ["bad-refused1", "worse2"]


def test_produce_prints_no_offset_for_records_that_moved(shared, topic):
    shared.declare(topic, DIVERT, 'partitions = 2, partitioner = "last"')
    for partition, offset in ((1, 0), (0, None)):
        told, = shared.rows("produce", topic, "--partition", partition,
                            "--keys", ":", data="k:good\n")
        assert told["partitions"] == [
            {"partition": partition, "first_offset": offset, "records": 1}]


def test_records_of_a_recreated_topic_are_later(shared, topic):
    shared.declare(topic, DIVERT, COMPACT)
    send(shared, topic, "x:good", "y:good", "a:bad1", "b:bad1")
    with shared.connect() as raw:
        calls.delete(raw, topic)
    shared.declare(topic, DIVERT, COMPACT)
    send(shared, topic, "a:good2", timestamp=OLD)
    assert replay(shared, topic, code=1) == (1, 1)
    assert table(shared, topic) == {"a": "good2", "b": "good1"}


@pytest.mark.slow
def test_more_keys_than_fit_in_memory_are_all_checked(shared, topic):
    count = 200_000
    shared.declare(topic, DIVERT, COMPACT)
    for word, step in (("bad", 1), ("good-later", 1000)):
        shared.run("produce", topic, "--keys", ":", data="".join(
            f"{n}:{word}\n" for n in range(0, count, step)))
    assert replay(shared, topic, code=1) == (count - 200, 200)


def test_each_topic_of_a_name_has_its_own_producer_ids(shared, topic):
    """The ids are counted, not drawn, so they cannot collide."""
    with shared.connect() as raw:
        producer = (calls.producer_id(raw), 0, 0)
    for n in range(4):
        shared.declare(topic, DIVERT)
        if n == 2:
            shared.broker.restart()
        send(shared, topic, f"k:bad{n}", producer=producer)
        with shared.connect() as raw:
            calls.delete(raw, topic)
    with shared.connect() as raw:
        stored = calls.fetch(raw, f"{topic}.dlq")["Records"]
    first, *numbers = (one.producer_id >> 42 for one in batches(stored))
    assert numbers == list(range(numbers[0], numbers[0] + 3))
    assert 100_000 < numbers[0] < 1 << 19 < first
    assert waiting(shared, topic) == [f"bad{n}" for n in range(4)]


REDACT = '{ "redact", mask = { "email" } }'
ON_FETCH = '{ "redact", mask = { "email" }, on = "fetch" }'
SCHEMA = ('{ "json-schema", schema = { required = { "id" } }, '
          'on_error = "dead_letter" }')


def declaration(topic, serializers, of_letters=""):
    return f"""topics = {{
      ["{topic}"] = {{ partitions = 2, serializers = {{ {serializers} }} }},
      ["{topic}.dlq"] = {{ serializers = {{ {of_letters} }} }} }}"""


def test_a_file_with_a_second_mask_for_the_letters_still_works(shared, topic):
    masked = ['{"email":"***"}', "cannot redact the value: not JSON"]
    shared.config(declaration(topic, f"{SCHEMA}, {REDACT}", ON_FETCH))
    shared.run("apply", "--yes")
    send(shared, topic, 'a:{"email":"ada"}', "b:ada", partition=1)
    assert waiting(shared, topic) == masked
    assert "2 failed again" in shared.run("dlq", "replay", topic, code=1)[0]
    assert waiting(shared, topic) == masked
    assert [row["value"] for row in shared.rows(
        "sql", f"select value from records where topic = '{topic}.dlq'")] == [
            '{"email":"***"}', "ada"] * 2
    assert delivered(shared, topic) == []
