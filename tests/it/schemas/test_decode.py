"""Every reader turns values into JSON by their schema id."""
import base64
import decimal
import json
import math
import os
import pty
import random
import struct
import subprocess
import uuid

import fastavro
import pytest
from google.protobuf import descriptor_pb2

import calls
import formats
import secure
from clients import PROGRAM
from formats import nested, record
from pipelines import Operator
from records import batch
from registries import body, framed, serving_registry

pytestmark = pytest.mark.ours

USER = record("User", name="string", age="int")
ADA, BOB = b"\6Ada\x48", b"\6Bob\x0e"
ADA_JSON, BOB_JSON = '{"name":"Ada","age":36}', '{"name":"Bob","age":7}'
OFF = "config = { ['tidemark.decode'] = false }"
NAME = """return { api = 1, on_produce = function(record)
  return (record:key_json "name" or "-") .. (record:json "name" or "-") end }"""
PLUGINS = {
    "name": NAME, "own": "tm.avro.schema 'int'\n" + NAME,
    "of": """return { api = 1, on_produce = function(record)
      local schema, why = tm.schema.of(record.value, record.key ~= nil)
      return why or tm.json.encode(schema) end }""",
    "costly": """return { api = 1, on_fetch = function(record)
      if tonumber((record:json "price")) < 1 then return tm.drop "cheap" end
    end }""",
    "emit": """return { api = 1, on_record = function(record)
      local schema = tm.schema.of(record.value) or { subjects = { "-" } }
      tm.emit { value = schema.subjects[1] .. (record:json "name" or "-") }
    end }"""}


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("decode"), PLUGINS) as made:
        made.id = made.registry.register("user", USER)
        made.ada, made.bob = framed(made.id, ADA), framed(made.id, BOB)
        made.op = Operator(made.path, made.broker.dir())
        yield made


def send(one, topic, *values, **how):
    with one.connect() as raw:
        calls.append(raw, topic, batch(list(values), **how))


def decoded(one, schema, payloads, kind="AVRO"):
    """The JSON of each payload, or None."""
    topic = uuid.uuid4().hex
    schema_id = one.registry.register(topic, schema, kind)
    one.run("topic", "create", topic)
    send(one, topic, *(framed(schema_id, data) for data in payloads))
    return [row.get("decoded") for row in one.consume(topic)]


def in_sql(one, topic):
    return [row["text"] for row in one.rows(
        "sql", "select iif(json_valid(decoded), decoded, null) as text "
        f"from records where topic = '{topic}'")]


def assert_same(got, wanted):
    if isinstance(wanted, dict):
        assert got.keys() == wanted.keys()
        got, wanted = [got[key] for key in wanted], [*wanted.values()]
    if isinstance(wanted, list):
        for pair in zip(got, wanted, strict=True):
            assert_same(*pair)
    elif isinstance(wanted, float) and not math.isfinite(wanted):
        assert got is None
    elif isinstance(wanted, float) and got != wanted:
        assert struct.unpack("f", struct.pack("f", got)) == (wanted,)
    elif isinstance(wanted, bytes):
        assert base64.b64decode(got) == wanted
    elif isinstance(wanted, decimal.Decimal):
        assert got == f"{wanted:f}"
    elif isinstance(wanted, str | uuid.UUID):  # also integers from 2^63 on
        assert str(got) == str(wanted)
    else:
        assert (got, type(got)) == (wanted, type(wanted))


def test_random_avro(one):
    luck, schema = random.Random(1), fastavro.parse_schema(formats.AVSC)
    values = [formats.make_avro(luck) for _ in range(100)]
    texts = decoded(one, formats.AVSC,
                    [formats.avro_bytes(schema, value) for value in values])
    assert_same([*map(json.loads, texts)], values)


@pytest.mark.parametrize("syntax", formats.PROTOS)
def test_random_protobuf(one, tmp_path, syntax):
    luck = random.Random(1)
    path = formats.compile_proto(tmp_path, formats.PROTOS[syntax])
    kind = formats.message_class(path, "a.b.All")
    files = descriptor_pb2.FileDescriptorSet.FromString(path.read_bytes()).file
    # Messages in a row are merged. An unknown field stands between them.
    values = [b"\xc0\x3e\1".join(formats.fill(luck, kind()).SerializeToString()
                                 for _ in range(n % 3 + 1)) for n in range(18)]
    texts = decoded(
        one, base64.b64encode(files[-1].SerializeToString()).decode(),
        [b"\0" * (n % 2) + data for n, data in enumerate(values)], "PROTOBUF")
    assert_same([*map(json.loads, texts)],
                [formats.proto_table(kind.FromString(data)) for data in values])


def test_floats_have_their_shortest_digits(one):
    luck = random.Random(1)
    numbers = [-0.0, 1e15, 1e300, 0.1 + 0.2, *(
        round(luck.uniform(-9, 9), luck.randrange(17)) * 10.0 ** (n % 40 - 20)
        for n in range(2000))]
    texts = decoded(one, '"double"', [struct.pack("d", n) for n in numbers])
    assert [*map(decimal.Decimal, texts)] == [
        decimal.Decimal(repr(n)) for n in numbers]
    assert decoded(one, '"float"', [
        struct.pack("f", n) for n in (0.1, 2**31, 1e-30, math.nan)]) == [
            "0.1", "2147483648.0", "1e-30", "null"]


def test_unusual_protobuf(one):
    cases = {
        b"": "{}", b"\x08\1": '{"n":1}', b"\2\0\x08\1": '{"n":1}',
        b"\4\2\0\x0a\2\\\"": r'{"id":"\\\""}',
        b"\0\x1a\2\x08\1\x20\3": '{"price":"CAE=","day":3}',
        b"\0\x12\2\x08\1\x08\2\x12\0": '{"next":{}}',
        b"\0" + nested(100): '{"next":' * 100 + "{}" + "}" * 100,
        b"\0" + nested(101): None, b"\2\4": None, b"\2\1": None,
        b"\0\x0a\0": None, b"\0\x12\1\x08": None, b"\4\2\0\x0a\1\xff": None}
    assert decoded(one, """syntax = "proto3";
        import "google/type/new.proto";
        message A { oneof o { int32 n = 1; A next = 2; }
          google.type.NewMessage price = 3; google.type.NewEnum day = 4; }
        message B { message C { string id = 1; } }""",
                   cases, "PROTOBUF") == [*cases.values()]


def test_the_last_key_of_a_map_counts_and_the_output_is_bounded(one):
    (text,) = decoded(one, {"type": "map", "values": "int"},
                      [b"\6\2a\2\2b\4\2a\6\0"])
    assert text.replace(" ", "") == '{"b":2,"a":3}'
    wide = formats.array(record("Wide", **{"n" * 1000: "null"}))
    few, many = decoded(one, wide, [b"\4\0", b"\xd0\x0f\0"])
    assert (len(json.loads(few)), many) == (2, None)


def test_consume_and_sql(one):
    text = framed(one.registry.register("any", {}, "JSON"), b'{"age":40}')
    values = [one.ada, one.bob, text, one.ada + b"x", framed(99, ADA)]
    wanted = [ADA_JSON, BOB_JSON, '{"age":40}', None, None]
    one.declare("read", "")
    send(one, "read", *values, key=one.bob)
    command = ["consume", "read", "--to", "end"]
    assert subprocess.check_output(
        [PROGRAM, *command, "--data", one.op.data]) == b"\n".join(
            [*values, b""])
    assert one.run(*command, "--where", "value.age=36")[0] == (
        one.ada.decode() + "\n")
    assert one.run(*command, "--where", "value.age>=18", "--decode", "--keys")[
        0] == f'{BOB_JSON}\t{ADA_JSON}\n{BOB_JSON}\t{{"age":40}}\n'
    screen, terminal = pty.openpty()
    with open(screen, "rb") as shown:
        subprocess.run([PROGRAM, *command, "--data", one.op.data],
                       stdout=terminal, check=True)
        assert shown.readline().strip() == ADA_JSON.encode()
    os.close(terminal)
    rows = one.consume("read")
    assert [row.get("decoded") for row in rows] == wanted == in_sql(one, "read")
    assert rows[0]["decoded_key"] == BOB_JSON

    one.declare("copy", "", OFF)
    one.op.send("copy", *rows)
    assert [(row["value"].encode(), row.get("decoded"))
            for row in one.consume("copy")] == [(v, None) for v in values]
    assert in_sql(one, "copy")[0] is None


def test_a_remote_reader_needs_only_the_right_to_read():
    with secure.running() as broker:
        broker.add_user("ann")
        broker.run("acl", "allow", "User:ann", "read", "--topic", "t")
        with broker.connect(secure.BOSS) as raw:
            calls.verb(raw, "registry.request", method="POST",
                       target="/subjects/s/versions",
                       body=json.dumps(body(USER)))
            calls.create(raw, "t")
            calls.append(raw, "t", batch([framed(1, ADA)]))
        ann = broker.remote("ann")
        assert ann.run("consume", "t", "--to", "end", "--decode")[:2] == (
            0, ADA_JSON + "\n")
        assert ann.rows("select decoded ->> 'age' as age from records "
                        "where topic = 't'") == [{"age": 36}]


@pytest.mark.parametrize("plugin,more,wanted", [
    ("name", "", ["BobAda", "BobBob", "Bob-"]), ("name", OFF, ["--"] * 3),
    ("own", "", ["--"] * 3)])
def test_record_json(one, plugin, more, wanted):
    topic = uuid.uuid4().hex
    one.declare(topic, f'"{plugin}"', more)
    send(one, topic, one.ada, one.bob, one.ada[:-1], key=one.bob)
    assert one.op.values(topic) == wanted


def test_by_field_places_all_formats_alike(one):
    proto = one.registry.register(
        "p", 'syntax = "proto3"; message U { string name = 1; }', "PROTOBUF")
    one.declare("placed", "", "partitions = 7, "
                'partitioner = { "by-field", field = "name" }')
    send(one, "placed", one.ada, ADA_JSON.encode(), framed(proto, b"\0\n\3Ada"))
    (home,) = {row["partition"] for row in one.op.read("placed", 3)}
    assert home != 0


def test_schema_of_follows_the_registry(one):
    def of(value, **how):
        send(one, "of", value, **how)
        return one.op.values("of")[-1]

    one.declare("of", '"of"', OFF)
    one.registry.register("also", USER)
    assert json.loads(of(one.ada)) == {
        "id": one.id, "type": "AVRO", "subjects": ["also", "user"],
        "text": json.dumps(USER)}
    one.registry.call("DELETE", "/subjects/also")
    assert json.loads(of(one.ada[:-1], key=b"id"))["subjects"] == ["user"]
    assert 'in field "age"' in of(one.ada[:-1])
    assert of(framed(99, ADA)) == "schema id 99 is unknown"
    assert of(ADA).startswith("it has no schema id")


def test_views(one):
    one.declare("people", "")
    send(one, "people", one.ada, one.bob, framed(99, ADA))
    where = 'from = "people", where = { ["value.age"] = { min = 18 } }'
    plan = one.op.apply(f"""topics = {{ people = {{}} }}
        views = {{ adults = {{ {where} }},
                   names = {{ {where}, select = {{ "name" }} }} }}""")
    assert "1 of" in plan and "spelling" not in plan
    assert [(row["value"].encode(), row["decoded"])
            for row in one.consume("adults")] == [(one.ada, ADA_JSON)]
    assert one.op.values("names") == ['{"name":"Ada"}']
    one.run("topic", "alter", "people", "--config", "tidemark.decode=false")
    assert one.consume("adults") == []


def test_a_plugin_of_a_view_and_sql_compare_decimals(one):
    schema_id = one.registry.register("prices", record("Price", price={
        "type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}))
    one.op.apply("""topics = { prices = {} }
        views = { costly = { from = "prices", serializers = { "costly" } } }""")
    send(one, "prices", *(framed(schema_id, bytes([2, cents]))
                          for cents in (50, 125)))
    wanted = ['{"price":"1.25"}']
    assert [row["decoded"] for row in one.consume("costly")] == wanted
    assert [row["decoded"] for row in one.rows(
        "sql", "select decoded from records where topic = 'prices' "
        "and cast(decoded ->> 'price' as real) >= 1")] == wanted


def test_running_readers_learn_later_ids(one):
    one.op.apply("""topics = { src = {}, out = {} }
        views = { seen = { from = "out", where = { ["value.age"] = 36 } } }
        pipelines = { p = { from = "src", to = "out", processor = "emit" } }""")
    later = one.registry.register("first", record("First")) + 1
    view = one.spawn("consume", "seen", "--count", 1, "--decode")
    tail = one.spawn("consume", "src", "--count", 3, "--json")
    send(one, "src", one.bob, framed(later, ADA))
    assert one.op.values("out", 2) == ["userBob", "--"]
    assert ["decoded" in tail.stdout.readline() for _ in "12"] == [True, False]
    assert one.registry.register("late", {**USER, "name": "Late"}) == later
    send(one, "src", framed(later, ADA))
    assert one.op.values("out", 3)[2] == "lateAda"
    assert json.loads(tail.communicate(timeout=60)[0])["decoded"] == ADA_JSON
    send(one, "out", framed(later, ADA))
    assert view.communicate(timeout=60)[0] == ADA_JSON + "\n"


def test_json_schema_refuses_avro_and_dlq_decodes_it(one):
    topic = uuid.uuid4().hex
    one.declare(topic, """{ "json-schema", schema = { type = "object" },
      on_error = "dead_letter" }""")
    send(one, topic, one.ada)
    (row,) = one.rows("dlq", "show", topic)
    assert "not JSON" in row["reason"] and row["decoded"] == ADA_JSON
    assert ADA_JSON in one.run("dlq", "show", topic)[0]
    replay = ["dlq", "replay", topic, "--dry-run"]
    assert ADA_JSON in one.run(*replay, code=1)[0]
    assert one.rows(*replay, "--fix", "name", code=1)[0]["value"] == "-Ada"


def test_trials_of_a_plugin(one):
    one.declare("tried", "")
    send(one, "tried", one.ada)
    assert "userAda" in one.op.run("plugin", "replay", "emit", "--topic",
                                   "tried")
    run = ["plugin", "run", "name", "--records"]
    line = json.dumps({"value": one.ada.decode()})
    assert "-Ada" in one.op.run(*run, data=line)
    assert "could not look up a schema" in Operator(one.path, one.path).run(
        *run, data=line, code=1)


def test_the_config_and_tm_schema_need_level_9(tmp_path):
    with serving_registry(tmp_path, PLUGINS,
                          **{"cluster.max_feature_level": 8}) as old:
        assert "needs feature level 9" in old.run(
            "topic", "create", "t", "--config", "tidemark.decode=false",
            code=1)[1]
        old.config('topics = { t = { serializers = { "of" } } }')
        assert "for tm.schema, of needs feature level 9" in "".join(
            old.run("apply", "--yes", code=1))
