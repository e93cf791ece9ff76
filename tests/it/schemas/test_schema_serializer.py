"""The shipped serializer `schema`, with the schemas of a real registry."""
import json
import random

import confluent_kafka
import pytest

import calls
import records
from json_samples import random_schema, random_value
from json_schema import DRAFTS
from registries import framed, record, serving_registry
from serving import read

pytestmark = pytest.mark.ours

INVALID_RECORD = 87
USER, ADA = record(city="string"), b"\x06ada"
# A schema, bytes that fit it, and bytes that do not.
FORMATS = {
    "AVRO": (USER, ADA, ADA[:-1]),
    "PROTOBUF": ('syntax = "proto3"; message User { string city = 1; }',
                 b"\0\n\x03ada", b"\0\n\x09ada"),
    "JSON": ({"properties": {"city": {"type": "string"}}},
             b'{"city":"ada"}', b'{"city":1}'),
}
DIVERTING = '{ "schema", on_error = "dead_letter" }'


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("serializer")) as one:
        one.registry.call("PUT", "/config", {"compatibility": "NONE"})
        one.connection = one.connect()
        yield one


def send(served, topic, *values, key=None, partition=0):
    """Produces one batch. Returns the reason of a rejection, or ""."""
    part = calls.produce(served.connection, topic,
                         records.batch(values, key=key), partition=partition)
    assert part["ErrorCode"] in (0, INVALID_RECORD), part
    return part["ErrorMessage"] if part["ErrorCode"] else ""


def values_of(served, topic):
    return [value for _, value in read(served, topic)]


@pytest.mark.parametrize("kind", FORMATS)
def test_only_fitting_values_of_the_subject_are_stored(served, kind):
    schema, good, bad = FORMATS[kind]
    served.declare(kind, '"schema"')
    ours = served.registry.register(f"{kind}-value", schema, kind)
    other = served.registry.register("other", '"string"')
    assert not send(served, kind, framed(ours, good))
    for value, told in [(framed(ours, bad), f"does not fit schema id {ours}"),
                        (b"plain", "has no schema id"),
                        (framed(99999, good), "99999 is unknown"),
                        (framed(other, ADA), f"live version of {kind}-value")]:
        assert told in send(served, kind, framed(ours, good), value)
    assert values_of(served, kind) == [framed(ours, good)]
    served.declare(kind, '{ "schema", check = "id" }')
    assert not send(served, kind, framed(ours, bad))
    assert "live version" in send(served, kind, framed(other, ADA))


def test_keys_several_subjects_and_tombstones(served):
    served.declare("many", '{ "schema", subjects = { "a", "b" }, key = true }')
    a, b, key = (framed(served.registry.register(subject, record(name)), b"")
                 for subject, name in [("a", "A"), ("b", "B"),
                                       ("many-key", "K")])
    assert not send(served, "many", a, b, None, key=[key, None, b"plain"])
    assert "of many-key" in send(served, "many", a, key=a)
    assert "of a or b" in send(served, "many", key, key=key)


def test_a_json_key_and_a_value_of_more_than_a_mebibyte(served):
    served.declare("big", '{ "schema", key = true }',
                   'config = { ["max.message.bytes"] = 4000000 }')
    key, value = (served.registry.register(subject, {"type": name}, "JSON")
                  for subject, name in [("big-key", "integer"),
                                        ("big-value", "string")])
    text = framed(value, b'"%s"' % (b"x" * 1500000))
    assert not send(served, "big", text, key=framed(key, b"1"))
    assert "expected integer" in send(served, "big", text,
                                      key=framed(key, b'"1"'))


def test_a_version_counts_from_its_registration_to_its_deletion(served):
    served.declare("live", '"schema"', "partitions = 100")
    for n in range(100):
        value = framed(served.registry.register(
            "live-value", {"const": n}, "JSON"), b"%d" % n)
        assert not send(served, "live", value, partition=n)
    served.registry.call("DELETE", "/subjects/live-value/versions/100")
    assert "live version" in send(served, "live", value, partition=99)


def test_a_dead_letter_is_replayed_once_its_schema_is_a_version(served):
    served.declare("late", DIVERTING)
    value = framed(served.registry.register("elsewhere", USER), ADA)
    assert not send(served, "late", value)
    assert not values_of(served, "late")
    assert "late-value" in str(served.rows("dlq", "reasons", "late"))
    served.registry.register("late-value", USER)
    served.run("dlq", "replay", "late")
    assert values_of(served, "late") == [value]


def test_a_shadow_only_counts(served):
    served.declare("shade", '{ "schema", mode = "shadow" }')
    values = [framed(served.registry.register("shade-value", USER), ADA), b"x"]
    assert not send(served, "shade", *values)
    assert values_of(served, "shade") == values
    row, = (it for it in served.rows("plugin", "stats")
            if it["topic"] == "shade")
    assert (row["records"], row["rejected"]) == (2, 1), row


def test_a_transaction_with_a_partitioner_and_dead_letters(served):
    served.declare("txn", DIVERTING, """partitions = 4,
                   partitioner = { "by-field", field = "city" }""")
    good, bad = [], []
    for kind, (schema, fitting, broken) in FORMATS.items():
        schema_id = served.registry.register("txn-value", schema, kind)
        good.append(framed(schema_id, fitting))
        bad.append(framed(schema_id, broken))
    producer = confluent_kafka.Producer({
        "bootstrap.servers": served.broker.bootstrap, "transactional.id": "t"})
    producer.init_transactions(60)
    for end in (producer.abort_transaction, producer.commit_transaction):
        producer.begin_transaction()
        for value in good + bad:
            producer.produce("txn", value, partition=0)
        assert producer.flush(60) == 0
        end(60)
    # This waits for the markers of the last transaction.
    producer.begin_transaction()
    producer.produce("txn", good[0], partition=0)
    assert producer.flush(60) == 0
    producer.abort_transaction(60)
    assert read(served, "txn") == [(1, value) for value in good]
    assert values_of(served, "txn.dlq") == bad


def test_json_schemas_of_one_topic_keep_apart(served):
    def add(schema, **more):
        return served.registry.register("apart-value", schema, "JSON", **more)

    def reason(schema_id, value):
        return send(served, "apart",
                    framed(schema_id, json.dumps(value).encode()))

    served.declare("apart", '"schema"')
    served.registry.register("time", {"format": "time"}, "JSON")
    referring = add({"items": {"$ref": "t.json"}}, references=[
        {"name": "t.json", "subject": "time", "version": 1}])
    refused = add({"unevaluatedItems": False})
    huge = {n: add({"const": n}) for n in (2**64, 2**64 + 1)}
    # Together they overflow the cache.
    large = [add({"required": [letter * 400000]}) for letter in "abc"]
    for _ in range(2):
        assert not reason(referring, ["10:00:00Z"])
        assert "unevaluatedItems" in reason(refused, [])
        for n, schema_id in huge.items():
            assert not reason(schema_id, n)
            assert f"must be {n}" in reason(schema_id, n ^ 1)
        assert reason(referring, ["10:00:00"]).endswith("formats = false")
        assert not any(reason(schema_id, 1) for schema_id in large)


@pytest.mark.parametrize("draft", ["draft7", "draft2020-12"])
def test_stored_forms_give_the_verdicts_of_jsonschema(served, draft):
    import jsonschema
    luck, values = random.Random(draft), []
    served.declare(draft, '{ "schema", on_error = "drop" }')
    for _ in range(100):
        schema = {"$schema": DRAFTS[draft], "allOf": [random_schema(luck, 2)]}
        schema_id = served.registry.register(f"{draft}-value", schema, "JSON")
        validator = jsonschema.validators.validator_for(schema)(schema)
        for value in (random_value(luck) for _ in range(15)):
            data = framed(schema_id, json.dumps(value).encode())
            values.append((data, validator.is_valid(value)))
    luck.shuffle(values)
    wanted = [data for data, is_valid in values if is_valid]
    assert not send(served, draft, *(data for data, _ in values))
    assert values_of(served, draft) == wanted


def test_json_schema_refuses_avro_and_protobuf(served):
    served.declare("checked", """"schema",
      { "json-schema", schema = { required = { "city" } } }""")
    for kind, (schema, good, _) in FORMATS.items():
        schema_id = served.registry.register("checked-value", schema, kind)
        reason = send(served, "checked", framed(schema_id, good))
        assert not reason if kind == "JSON" else "JSON" in reason


def test_formats_can_be_turned_off(served):
    value = framed(served.registry.register(
        "naive-value", {"format": "time"}, "JSON"), b'"10:00:00"')
    served.declare("naive", '"schema"')
    assert "check_formats = false" in send(served, "naive", value)
    served.declare("naive", '{ "schema", check_formats = false }')
    assert not send(served, "naive", value)
