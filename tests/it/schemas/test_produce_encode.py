"""tidemark produce on topics with schemas. Confluent's deserializers read the
records."""
import base64
import datetime
import decimal
import json

import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import (AvroDeserializer,
                                                  AvroSerializer)
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import SerializationContext

import secure
from commands import command
from formats import compile_proto, message_class
from proxy import Cut, Proxy
from registries import decoded, record, serving_registry

pytestmark = pytest.mark.ours

AVRO = record(
    user_id="long", zip="string", score="double", paid="boolean",
    tags=({"type": "array", "items": "string"}, []),
    home=(["null", record("Home", floor="int")], None))
PROTO = """syntax = "proto3"; package shop;
    message Home { int32 floor = 1; }
    message User { int64 user_id = 1; string zip = 2; double score = 3;
                   bool paid = 4; repeated string tags = 5; Home home = 6; }"""
JSON = {
    "type": "object", "required": ["user_id", "zip"],
    "$defs": {"home": {"properties": {"floor": {"type": "integer"}}}},
    "properties": {
        "user_id": {"type": "integer"}, "zip": {"type": "string"},
        "score": {"type": "number", "maximum": 100},
        "paid": {"type": "boolean"}, "tags": {"type": "array"},
        "home": {"$ref": "#/$defs/home"}}}
USERS = [{"user_id": 2**63 - 1, "zip": "12345", "score": 1.5, "paid": True,
          "tags": ["a", "é"], "home": {"floor": 3}},
         {"user_id": 7, "zip": "", "score": -2, "paid": False}]
LINES = "\n\n".join(map(json.dumps, USERS))
ROWS = ("User ID;zip;score;paid;tags;home.floor\n"
        '9223372036854775807;12345;1,5;TRUE;["a","é"];3\n'
        "007;;-2;0;;\n")
SMALL = record(n="int")
ODD = """return { api = 1, kind = "serializer", name = "odd",
  version = "1.0.0", on_produce = function(record)
    if record:json().n % 2 == 0 then return tm.reject("n is even") end
  end }"""
TO_AVRO = """return { api = 1, kind = "serializer", name = "to-avro",
  version = "1.0.0", on_produce = function(record)
    return tm.schema.encode("converted-value", record:json())
  end }"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("encode"),
                          {"odd": ODD, "to-avro": TO_AVRO}) as one:
        one.client = SchemaRegistryClient({"url": one.registry.url})
        yield one


def stored(site, topic, part="value"):
    return [base64.b64decode(row[f"{part}_base64"]) if part not in row
            else row[part] and row[part].encode()
            for row in site.consume(topic)]


def read(site, topic, deserializer=None, part="value"):
    deserializer = deserializer or AvroDeserializer(site.client)
    return [deserializer(one, SerializationContext(topic, part))
            for one in stored(site, topic, part)]


def encode(site, topic, *args, **how):
    return "".join(site.run(
        "produce", topic, "--encode", "--partition", 0, *args, **how))


def send_in_all_ways(site, topic, name, schema, *flags):
    """Writes USERS eight times."""
    (site.path / name).write_text(schema)
    site.run("schema", "register", f"{topic}-value", name)
    encode(site, topic, *flags, data=LINES)
    encode(site, topic, *flags, "--csv", data=ROWS)
    for printing, reading in ("--decode", []), ("--json", ["--json"]):
        printed = site.run("consume", topic, "--to", "end", printing)[0]
        encode(site, topic, *flags, *reading, data=printed)


def test_avro(site):
    send_in_all_ways(site, "avro", "u.avsc", json.dumps(AVRO))
    assert read(site, "avro") == [
        {"tags": [], "home": None} | one for one in USERS] * 8


def test_protobuf(site, tmp_path):
    user = message_class(compile_proto(tmp_path, PROTO), "shop.User")
    send_in_all_ways(site, "proto", "u.proto", PROTO, "--message", "User")
    assert read(site, "proto", ProtobufDeserializer(user)) == [
        user(**one) for one in USERS] * 8
    assert "another message" in encode(site, "proto", data=LINES, code=1)
    assert "Usr" in encode(site, "proto", "--message", "Usr", "{}", code=1)


def test_json_schema(site):
    send_in_all_ways(site, "json", "u.json", json.dumps(JSON))
    for row, fault in ("x,1", "not a number"), (",1", "empty"), (
            "1,101", "score"):
        assert fault in encode(site, "json", "--csv", code=1,
                               data=f"zip,user_id,score\na,1,1\nb,{row}")
    assert "zip" in encode(site, "json", '{"user_id": 1}', code=1)
    assert read(site, "json", JSONDeserializer(json.dumps(JSON))) == USERS * 8


def test_cells_fill_logical_types(site):
    site.registry.register("bills-value", record(
        day={"type": "int", "logicalType": "date"},
        due={"type": "bytes", "logicalType": "decimal", "precision": 22,
             "scale": 2}))
    rows = "day;due\n2026-01-02;12345678901234567890,1\n"
    said = encode(site, "bills", "--csv", data=rows + "1;0,125", code=1)
    assert "line 3" in said and "due" in said and "nothing was" in said
    for row, fault in [("46024;1", "serial number"), ("20260102;1", "YYYY"),
                       ("1;n/a", '"n/a" is not')]:
        assert fault in encode(site, "bills", "--csv", data=rows + row, code=1)
    encode(site, "bills", "--csv", data=rows)
    assert read(site, "bills") == [{
        "day": datetime.date(2026, 1, 2),
        "due": decimal.Decimal("12345678901234567890.10")}]


def test_cells_fill_standard_types(site):
    site.registry.register("prices-value", """syntax = "proto3";
        import "confluent/type/decimal.proto"; import "google/type/date.proto";
        message P { confluent.type.Decimal due = 1; google.type.Date day = 2; }
        """, "PROTOBUF")
    assert "thousands" in encode(site, "prices", "--csv", code=1,
                                 data="due;day\n980;\n1.250;\n")
    encode(site, "prices", "--csv", data="due;day\n12,50;2026-01-02\n")
    assert decoded(site, "prices") == [
        {"due": "12.50", "day": {"year": 2026, "month": 1, "day": 2}}]


@pytest.mark.parametrize("kind, schema", [
    ("AVRO", record(n="int", x="double")),
    ("PROTOBUF", 'syntax = "proto3"; message M { int32 n = 1; double x = 2; }'),
    ("JSON", {"properties": {"n": {"type": "integer"},
                             "x": {"anyOf": [{"type": "integer"},
                                             {"type": "number"}]}}})])
def test_thousands_do_not_become_a_small_integer(site, kind, schema):
    topic = "thousands" + kind
    site.registry.register(f"{topic}-value", schema, kind)
    for rows in "n\tx\n2.000\t1\n", "n;x\n2,000;1\n":
        assert "thousands" in encode(site, topic, "--csv", data=rows, code=1)
    encode(site, topic, "--csv", data="n\tx\n2\t2.500\n")
    assert decoded(site, topic) == [{"n": 2, "x": 2.5}]


@pytest.mark.parametrize("topic, kind, schema, wanted", [
    ("has", "AVRO", record(cust_no="string", city="string"), "cust_no"),
    ("lacks", "AVRO", record(city="string"), None),
    ("typed", "JSON", {"properties": {"city": {}},
                       "additionalProperties": {"type": "integer"}}, None),
    ("any", "JSON", {"properties": {"city": {}}}, "Cust. No"),
    ("closed", "JSON",
     {"properties": {"city": {}}, "additionalProperties": False}, None)])
def test_a_key_column_stays_in_the_value_if_it_may(site, topic, kind, schema,
                                                   wanted):
    site.registry.register(f"{topic}-value", schema, kind)
    encode(site, topic, "--csv", "--key-column", "Cust. No",
           data="Cust. No,city\nc17,Ulm\n")
    assert decoded(site, topic) == [
        {"city": "Ulm"} | ({wanted: "c17"} if wanted else {})]


def test_rows_for_a_compacted_topic_name_the_key_column(site):
    site.registry.register("table-value", SMALL)
    site.run("topic", "create", "table", "--config", "cleanup.policy=compact")
    assert "nothing was written; if the topic needs keys, add --key-column" in (
        encode(site, "table", "--csv", data="n\n1\n2\n", code=1))


@pytest.mark.parametrize("topic, schema, key, typed", [
    ("texts", "string", "42", "42"), ("numbers", "long", 42, "42"),
    ("records", record("Key", id="long"), {"id": 42}, '{"id": 42}')])
def test_keys_agree_with_a_real_producer(site, topic, schema, key, typed):
    site.run("topic", "create", topic, "--partitions", 7,
             "--config", "cleanup.policy=compact")
    site.registry.register(f"{topic}-value", SMALL)
    real = AvroSerializer(site.client, json.dumps(schema))(
        key, SerializationContext(topic, "key"))
    producer = Producer({"bootstrap.servers": site.broker.bootstrap,
                         "partitioner": "murmur2_random"})
    producer.produce(topic, None, real)
    assert producer.flush(60) == 0
    produce = "produce", topic, "--encode"
    site.run(*produce, "--csv", "--key-column", "id", data="id,n\n42,1\n")
    site.run(*produce, "--key", typed, '{"n": 2}', "null")
    site.run(*produce, "--keys", r"\t", data=site.run(
        "consume", topic, "--to", "end", "--decode", "--keys")[0])
    site.run(*produce, "--json", data=site.run(
        "consume", topic, "--to", "end", "--json")[0])
    assert set(stored(site, topic, "key")) == {real}
    assert len({row["partition"] for row in site.consume(topic)}) == 1
    assert read(site, topic) == [None, {"n": 1}, {"n": 2}, None] * 4


def test_keys_keep_the_version_of_the_stored_keys(site):
    site.registry.register("grown-value", SMALL)
    for schema in '"int"', '"long"':
        site.registry.register("grown-key", schema)
        assert "warning" not in encode(site, "grown", "--key=1", "null")
    assert "warning" not in encode(site, "grown", "--csv", "--key-column=n",
                                   data="n\n1\n")
    assert len(set(stored(site, "grown", "key"))) == 1
    assert "do not fit" in encode(site, "grown", "--key", 2**40, "null")
    assert "3 of the topic's latest 4" in encode(
        site, "grown", "--key=1", "null")


def test_a_guessed_version_of_the_keys_gets_a_warning(site):
    site.registry.register("guess-value", SMALL)
    for schema in '"int"', '"long"':
        site.registry.register("guess-key", schema)
    assert "warning" not in encode(site, "guess", "null")
    assert "has 2 versions" in encode(site, "guess", "--key=1", "null")


@pytest.mark.parametrize("topic, key, has_subject", [
    ("plain", "1", True), ("foreign", "\0\0\1\0\0\2", True),
    ("unnamed", "\0\0\0\0\1\2", False)], ids=["plain", "foreign", "unnamed"])
def test_keys_in_another_encoding_get_a_warning(site, topic, key, has_subject):
    site.run("produce", topic, "--records",
             data=json.dumps({"key": key, "value": None}))
    site.registry.register(f"{topic}-value", SMALL)
    if has_subject:
        site.registry.register(f"{topic}-key", '"int"')
    assert "different keys" in encode(site, topic, "--key=1", "null")


def test_a_misfit_says_which_lines_are_written(site):
    said = encode(site, "small", "{}", code=1)
    assert "schema register small-value" in said and "created" not in said
    site.registry.register("small-value", SMALL)
    said = encode(site, "small", data='{"n":1}\n{"n":2.5}\n{"n":3}', code=1)
    assert "1 record" in said and "--from-line 2" in said and "int" in said
    (site.path / "n.json").write_text('{\r\n"n": 4\r\n}', "utf-16")
    encode(site, "small", "--file", "n.json", "--key", "plain")
    assert read(site, "small") == [{"n": 1}, {"n": 4}]
    assert stored(site, "small", "key") == [None, b"plain"]


def test_plain_json_for_a_binary_subject_names_encode(site):
    for topic in "open", "converted", "strict":
        site.registry.register(f"{topic}-value", SMALL)
    assert "--encode" in site.run("produce", "open", '{"n":1}')[1]
    assert "--encode" in site.run("produce", "open", "--csv", code=1,
                                  data="n\n1\n")[1]
    site.declare("strict", '"schema"')
    assert "--encode" in site.run("produce", "strict", "{}", code=1)[1]
    assert encode(site, "strict", '{"n":1}') == '1 record to topic "strict"\n'
    site.declare("converted", '"to-avro"')
    assert site.run("produce", "converted", '{"n":1}')[1] == ""
    assert site.run("produce", "converted", "--acks=0", '{"n":1}')[1] == ""
    site.run("topic", "alter", "open", "--config", "tidemark.decode=false")
    assert site.run("produce", "open", '{"n":1}')[1] == ""
    assert "tidemark.decode" in encode(site, "open", '{"n":1}', code=1)


def test_the_result_counts_only_stored_records(site):
    def produce(on_error, *flags, code=0):
        site.declare("odd", f'{{ "odd", on_error = "{on_error}" }}',
                     "partitions = 3")
        return site.run("produce", "odd", "--csv", "--key-column", "n", *flags,
                        data="n\n1\n2\n3\n4\n5\n", code=code)

    out, said = produce("dead_letter")
    assert out == '3 records to topic "odd"\n'
    assert '2 dead letters to "odd.dlq"; line 3:' in said and "is even" in said
    assert site.rows("produce", "odd", '{"n":0}')[0]["dead_letters"] == 1
    out, said = produce("drop", "--json")
    assert said == "note: 2 dropped by a plugin\n"
    result = json.loads(out)
    assert (result["records"], result["dropped"]) == (3, 2)
    assert sum(one["records"] for one in result["partitions"]) == 3
    said = produce("reject", code=1)[1]
    assert "line 3 was not" in said and "line 5 was not" in said
    assert "the other lines up to 6 are written" in said
    assert sorted(stored(site, "odd", "key")) == sorted([b"1", b"3", b"5"] * 3)


def test_a_count_after_a_lost_answer_gets_a_note(site):
    answers = []

    def lose_the_first(answer):
        answers.append(answer)
        if len(answers) == 1:
            raise Cut

    site.declare("lost", '{ "odd", on_error = "dead_letter" }')
    with Proxy(site.broker.bootstrap,
               answers={"Produce": lose_the_first}) as proxy:
        assert "may include dead letters" in command(
            "produce", "lost", '{"n":2}', "--server", proxy.bootstrap).stderr


def test_a_remote_user_needs_only_the_right_to_write():
    with secure.running() as far:
        far.add_user("ann")
        admin, ann = far.remote(), far.remote("ann")
        admin.run("topic", "create", "far", code=0)
        (ann.folder / "s.avsc").write_text(json.dumps(SMALL))
        steps = [("schema", "register", "far-value", "s.avsc"),
                 ("produce", "far", "--encode", "--key=k", '{"n":1}')]
        for step in steps:
            assert "ann" in ann.run(*step, code=1)[2]
        admin.run("acl", "allow", "User:ann", "write", "--topic", "far",
                  code=0)
        for step in steps:
            ann.run(*step, code=0)
        assert ann.run(*steps[1], code=0)[2] == ""
        assert admin.run("consume", "far", "--to", "end", "--decode")[1] == (
            '{"n":1}\n' * 2)
        assert "Fetch of User:ann" not in far.broker.log()
