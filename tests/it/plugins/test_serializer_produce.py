"""Serializers on the wire: verdicts, errors, limits and dead letters."""
import os
import time

import pytest

import clients
import records
from calls import append, create, delete, produce, producer_id
from records import batch
from serving import serving
from sifting import OBEY, stored, stored_batches
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

TOO_LARGE, BAD_TIME, POLICY, INVALID = 10, 32, 44, 87
NOT_LEADER, OUT_OF_ORDER = 6, 45
BY_NUMBER = """\
return function(key, all, available, record)
  return assert(tonumber(record.value:match("^%u+ (%d)")), "no number")
end
"""
# The broker cannot tell from this source that it needs a dead-letter topic.
HIDDEN = OBEY.replace("tm.dead_letter", 'tm["dead" .. "_letter"]')
CONFIG = """
local divert = { { "obey", on_error = "dead_letter" } }
topics = {
  strict = { partitions = 8, serializers = { "obey" } },
  divert = { partitions = 4, serializers = divert },
  hidden = { serializers = { "hidden" } },
  keyed = { serializers = { { "obey", allow_key_change = true } } },
  placed = { partitions = 3, serializers = divert,
             partitioner = { "numbered", on_error = "dead_letter" } },
  only = { partitions = 2,
           partitioner = { "numbered", on_error = "dead_letter" } },
  packed = { serializers = { divert[1], "msgpack" } },
}
for _, name in ipairs { "tripped", "again", "bereft", "narrow" } do
  topics[name] = { serializers = divert }
end
for _, word in ipairs { "mark", "drop", "pass" } do
  topics[word] = { serializers = { { "obey", on_error = word } } }
end
"""


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    plugins = {"obey": OBEY, "numbered": BY_NUMBER, "hidden": HIDDEN}
    with serving(tmp_path_factory.mktemp("serializers"), plugins) as served:
        served.config(CONFIG)
        served.run("apply", "--yes")
        yield served.broker


@pytest.fixture
def raw(broker):
    with Connection(broker.bootstrap) as connection:
        yield connection


def set_config(raw, topic, name, value):
    answer = raw.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": 2, "ResourceName": topic, "Configs": [
            {"Name": name, "ConfigOperation": 0, "Value": value}]}])
    assert answer["Responses"][0]["ErrorCode"] == 0, answer


def blamed(part):
    return part["ErrorCode"], [e["BatchIndex"] for e in part["RecordErrors"]]


def test_an_unchanged_batch_keeps_its_bytes(raw):
    sent = batch([b"a", b"b"], gzipped=True, producer=(producer_id(raw), 0, 0))
    append(raw, "strict", sent)
    one, = stored_batches(raw, "strict")
    assert one.intact and one.crc == records.Batch(sent).crc


def test_a_changed_batch_keeps_its_producer_codec_and_offset(raw):
    me = producer_id(raw)
    for sequence in (0, 2, 2):
        part = produce(raw, "strict", batch(
            [b"change", b"b"], gzipped=True, producer=(me, 0, sequence)),
            partition=1)
        assert (part["ErrorCode"], part["BaseOffset"]) == (0, sequence)
    assert stored(raw, "strict", 1) == [b"CHANGE", b"b"] * 2
    assert [(b.producer_id, b.sequence, b.codec) for b in stored_batches(
        raw, "strict", 1)] == [(me, 0, 1), (me, 2, 1)]


def test_a_rejection_names_its_records_and_frees_its_sequence(raw):
    me = producer_id(raw), 0, 0
    sent = batch([b"a", b"bad", b"drop", b"fail"], producer=me)
    part = produce(raw, "strict", sent, partition=2)
    assert blamed(part) == (INVALID, [1, 3])
    texts = [e["BatchIndexErrorMessage"] for e in part["RecordErrors"]]
    assert texts == [
        "rejected by serializer obey: plugins/obey.lua:3: it is bad",
        "error in serializer obey: plugins/obey.lua:5: it failed"]
    assert part["ErrorMessage"] == "record 1: " + texts[0]
    assert produce(raw, "strict", sent, 7, 2)["ErrorCode"] == POLICY
    assert blamed(produce(raw, "strict", batch([b"bad"] * 1500), 9, 2)) == (
        INVALID, list(range(1000)))
    append(raw, "strict", batch([b"b"], producer=me), partition=2)
    assert stored(raw, "strict", 2) == [b"b"]


def test_only_an_old_client_that_insists_may_skip_a_rejected_batch(raw):
    me = producer_id(raw)
    bad, good = (batch([value], producer=(me, 0, sequence))
                 for sequence, value in enumerate((b"bad", b"a")))
    for sent, version, code in (
            (bad, 7, POLICY), (good, 7, NOT_LEADER), (good, 9, OUT_OF_ORDER),
            (bad, 7, POLICY), (good, 7, NOT_LEADER), (good, 7, 0),
            (good, 7, 0)):
        assert produce(raw, "strict", sent, version, 6)["ErrorCode"] == code
    assert stored(raw, "strict", 6) == [b"a"]


def test_dropped_records_skip_no_offset(raw):
    me = producer_id(raw)
    sent = [batch(values, producer=(me, 0, 2 * i)) for i, values in enumerate(
        ([b"drop", b"a"], [b"drop", b"drop"], [b"b", b"c"]))]
    append(raw, "strict", *sent, *sent, partition=3)
    assert stored(raw, "strict", 3) == [b"a", b"b", b"c"]


def test_limits_hold_after_the_change(raw):
    def ask(*values, **how):
        return produce(raw, "strict", batch(values, **how), partition=4)

    assert blamed(ask(b"a", b"grow".ljust(400_000))) == (TOO_LARGE, [1])
    part = ask(*[b"grow".ljust(200_000)] * 2)
    assert part["ErrorCode"] == TOO_LARGE
    assert "max.message.bytes" in part["ErrorMessage"]
    assert blamed(ask(b"drop", b"late")) == (BAD_TIME, [1])
    assert blamed(ask(b"now", b"a", timestamp=1 << 50)) == (BAD_TIME, [1])
    assert blamed(ask(b"now", b"drop", timestamp=1 << 50)) == (0, [])
    assert stored(raw, "strict", 4) == [b"now"]


def test_decompression_is_bounded(raw):
    part = produce(raw, "strict", batch([bytes(65 << 20)], gzipped=True))
    assert part["ErrorCode"] == INVALID and "unpacks" in part["ErrorMessage"]


def test_a_compacted_topic_needs_keys_after_the_change(raw):
    set_config(raw, "keyed", "cleanup.policy", "compact")
    for value, key in ((b"a", None), (b"unkey", b"k")):
        part = produce(raw, "keyed", batch([value], key=key))
        assert blamed(part) == (INVALID, [0])
        assert "compacted" in part["ErrorMessage"]
    append(raw, "keyed", batch([b"key", None], key=[None, b"gone"]))
    one, = stored_batches(raw, "keyed")
    assert list(one.records()) == [(0, b"made", b"key"), (1, b"gone", None)]


@pytest.mark.parametrize("word", ("mark", "drop", "pass"))
def test_on_error(raw, word):
    append(raw, word, batch([b"a", b"fail"]))
    assert stored(raw, word) == [b"a"] + [b"fail"] * (word != "drop")
    assert (b"tidemark.mark" in stored_batches(raw, word)[0].body) == (
        word == "mark")


def test_a_disabled_validator_refuses_everything(raw):
    append(raw, "tripped", *[batch([b"loop", b"a"])] * 3)
    part = produce(raw, "tripped", batch([b"b"]))
    assert part["ErrorCode"] == POLICY
    assert "serializer obey is not running" in part["ErrorMessage"]
    assert "plugins/obey.lua:14" in part["ErrorMessage"]
    assert stored(raw, "tripped") == [b"a"] * 3
    assert stored(raw, "tripped.dlq") == [b"loop"] * 3


def test_a_dead_letter_without_a_topic_is_refused(raw):
    part = produce(raw, "hidden", batch([b"a", b"dead"]))
    assert part["ErrorCode"] == POLICY
    assert "dead_letter = {}" in part["ErrorMessage"]
    assert stored(raw, "hidden") == []


def test_serializers_run_before_the_partitioner(broker, raw):
    """Dead letters of both stages are as they were sent."""
    append(raw, "placed", batch(
        [b"drop", b"change 2", b"bad", b"change x", b"change 0"], key=b"k",
        timestamp=int(time.time()) * 1000, producer=(producer_id(raw), 0, 0)),
        partition=1)
    assert [stored(raw, "placed", p) for p in range(3)] == [
        [b"CHANGE 0"], [], [b"CHANGE 2"]]
    reads = clients.CONFLUENT.consume(broker.bootstrap, "placed.dlq", 2)
    assert [(r.partition, *r.record[:2]) for r in reads] == [
        (1, b"k", b"bad"), (1, b"k", b"change x")]
    first, second = ({name.removeprefix("tidemark.dlq."): value.decode()
                      for name, value in r.record.headers} for r in reads)
    assert int(first.pop("at")) == reads[0].timestamp and first.pop("client_id")
    assert int(first.pop("timestamp")) % 1000 == 0
    assert first == {
        "topic": "placed", "partition": "1", "stage": "on_produce",
        "plugin": "obey", "version": "1.0.0", "principal": "User:ANONYMOUS",
        "reason": "plugins/obey.lua:3: it is bad"}
    assert (second["stage"], second["plugin"]) == ("partition", "numbered")
    assert "no number" in second["reason"]


def test_a_partitioner_alone_has_dead_letters(raw):
    append(raw, "only", batch([b"A 1", b"x", b"y"]))
    assert stored(raw, "only", 1) == [b"A 1"]
    assert stored(raw, "only.dlq") == [b"x", b"y"]


def test_values_are_encoded_but_dead_letters_are_not(broker, raw):
    append(raw, "packed", batch([b"[1]"]), batch([b"bad", b"[2]", None]))
    assert [value for one in records.on_disk(broker.dir() + "/log", "packed")
            for _, _, value in one.records()] == [b"\x91\1", b"\x91\2", None]
    assert stored(raw, "packed.dlq") == [b"bad"]


def test_dead_letters_may_exceed_max_message_bytes(raw):
    sent = [b"bad " + os.urandom(1_048_480)], [b"bad"] * 10_000
    for lane, values in enumerate(sent):
        append(raw, "divert", batch([*values, b"a"]), partition=lane)
        assert stored(raw, "divert", lane) == [b"a"]
        assert stored(raw, "divert.dlq", lane) == values


def test_dead_letters_that_fit_no_segment_get_a_final_error(raw):
    set_config(raw, "narrow.dlq", "segment.bytes", "1048576")
    part = produce(raw, "narrow",
                   batch([b"a", b"bad " + os.urandom(1_048_480)]))
    assert part["ErrorCode"] == TOO_LARGE
    assert "segment.bytes of narrow.dlq" in part["ErrorMessage"]
    assert stored(raw, "narrow") == stored(raw, "narrow.dlq") == []


def test_a_deleted_dead_letter_topic_comes_back(raw):
    me = producer_id(raw)
    append(raw, "bereft", batch([b"bad 1"], producer=(me, 0, 0)))
    delete(raw, "bereft.dlq")
    append(raw, "bereft", batch([b"bad 2"], producer=(me, 0, 1)))
    assert stored(raw, "bereft.dlq") == [b"bad 2"]


def test_dead_letters_of_a_recreated_topic_are_not_duplicates(raw):
    me = producer_id(raw)
    append(raw, "again", batch([b"bad 1"], producer=(me, 0, 0)))
    delete(raw, "again")
    create(raw, "again")
    sent = batch([b"bad 2"], producer=(me, 0, 1))
    until(lambda: produce(raw, "again", sent)["ErrorCode"] == 0)
    assert stored(raw, "again.dlq") == [b"bad 1", b"bad 2"]
