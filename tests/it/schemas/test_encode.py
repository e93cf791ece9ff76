"""tm.schema.encode writes Avro, Protobuf and JSON that real libraries read."""
import base64
import datetime
import decimal
import io
import itertools
import json
import math
import random
import struct
import uuid

import fastavro
import pytest
from confluent_kafka.schema_registry import (
    SchemaRegistryClient,
    avro,
    json_schema,
    protobuf,
)
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2

import calls
import formats
from formats import array, avro_bytes, logical
from pipelines import Operator
from records import batch, batches
from registries import decoded, framed, record, serving_registry
from serving import read, value_of

pytestmark = pytest.mark.ours

# The key has subject, options and steps. "@NAME" is a value that JSON lacks.
ENCODE = r"""
local loop = {}
loop[1] = loop
local LUA = { nan = 0 / 0, inf = -1 / 0, sum = 0.1 + 0.2, big = 2.0 ^ 53,
  latin = "caf\xe9", key = { ["caf\xe9"] = 1 }, holes = { 1, nil, 3, x = 1 },
  sparse = { [5] = 1 }, call = { f = print }, loop = loop }
local STEPS = {
  decode = function(_, record) return tm.schema.decode(record.value) end,
  part = function(_, record) return record:json "$[1]" end,
  inner = function(value) return value.inner end,
  edit = function(value) value.x = "AAAA" return value end,
  append = function(value) value[#value + 1] = "x" return value end,
  copy = function(value) return { x = value.x } end,
  shift = function(value) return table.remove(value, 1) and value end,
  ask = function(_, record) return tm.schema.of(record.value).message end }
assert(select(2, pcall(tm.schema.encode, "s", 1)):find "only in hooks")
return { api = 1, on_produce = function(record)
  local value = LUA[record.value:sub(2)] or record:json()
  local call = record:key_json()
  if call[3] then value = STEPS[call[3]](value, record) end
  return (select(2, pcall(tm.schema.encode, call[1], value, call[2])))
end }"""
HOOK = """return { api = 1, %s = function(record)
  local user = record:json()
  tm.json.encode(user) -- with this call, the host would keep a prefix
  local bytes = tm.schema.encode("greeting", { text = "hi " .. user.name })
  %s
end }"""
PLUGINS = {"encode": ENCODE, "in": HOOK % ("on_produce", "return bytes"),
           "out": HOOK % ("on_fetch", "return bytes"),
           "emit": HOOK % ("on_record", "tm.emit { value = bytes }")}


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("encode"), PLUGINS) as made:
        made.declare("t", '"encode"')
        made.registry.call("PUT", "/config", {"compatibility": "NONE"})
        yield made


class Subject:
    def __init__(self, one, schema, kind="AVRO", **more):
        self.one, self.name = one, uuid.uuid4().hex
        self.id = self.add(schema, kind, **more)

    def add(self, schema, kind="AVRO", **more):
        text = json.dumps(schema) if kind == "AVRO" else schema
        return self.one.registry.register(self.name, text, kind, **more)

    def encode(self, value, steps=(), **options):
        """The bytes, or the error's text. Bytes are sent as they are."""
        data = value if isinstance(value, bytes) else json.dumps(value).encode()
        with self.one.connect() as raw:
            part = calls.produce(raw, "t", batch(
                [data], key=json.dumps([self.name, options, *steps]).encode()))
            if part["ErrorCode"]:
                return part["ErrorMessage"]
            stored, = batches(
                calls.fetch(raw, "t", part["BaseOffset"])["Records"])
        result = next(stored.records())[2]
        return result if result[0] == 0 else result.decode()

    def check(self, value, wanted, **options):
        """wanted: the bytes behind the prefix, or a part of the error."""
        got = self.encode(value, **options)
        if isinstance(wanted, bytes):
            assert got == framed(self.id, wanted), value
        else:
            assert wanted in str(got), value


def mapping(values):
    return {"type": "map", "values": values}


# --- both ways through the official libraries ---

@pytest.fixture
def luck():
    return random.Random(1)


def random_avro(luck, names, depth=0):
    """A schema, and a function that makes a value of it."""
    name, scale = f"n{next(names)}", luck.randrange(20)

    def amount():
        limit = 10 ** luck.randint(0, 20) - 1
        return decimal.Decimal(f"{luck.randint(-limit, limit)}e-{scale}")

    if luck.random() < depth / 3:
        return luck.choice([
            ("int", lambda: formats.make_integer(luck, 32)),
            ("long", lambda: formats.make_integer(luck, 64)),
            ("float", lambda: formats.make_float(luck)),
            ("double", lambda: luck.random() * 10.0 ** luck.randint(-320, 300)),
            ("boolean", lambda: luck.random() < 0.5),
            ("string", lambda: formats.make_text(luck)),
            ("bytes", lambda: luck.randbytes(luck.randrange(5))),
            (logical("uuid", "string"),
             lambda: uuid.UUID(bytes=luck.randbytes(16))),
            ({"type": "enum", "name": name, "symbols": ["A", "B"]},
             lambda: luck.choice("AB")),
            ({"type": "fixed", "name": name, "size": scale + 1},
             lambda: luck.randbytes(scale + 1)),
            (logical("decimal", "bytes", precision=20, scale=scale), amount),
            (logical("decimal", "fixed", name=name, size=11, precision=20,
                     scale=scale), amount)])
    parts = {f"f{next(names)}": random_avro(luck, names, depth + 1)
             for _ in range(luck.randint(1, 6))}
    item, make = next(iter(parts.values()))
    shapes = [
        (record(name, **{key: part[0] for key, part in parts.items()}),
         lambda: {key: part[1]() for key, part in parts.items()}),
        (array(item), lambda: [make() for _ in range(luck.randrange(3))]),
        (mapping(item), lambda: {formats.make_text(luck): make()
                                 for _ in range(luck.randrange(3))})]
    branches = [("null", lambda: None), luck.choice(shapes),
                random_avro(luck, names, 3),
                (record(name + "b", b="int"), lambda: {"b": 1})]
    luck.shuffle(branches)
    return luck.choice([shapes[0], *shapes, (
        [branch[0] for branch in branches],
        lambda: luck.choice(branches)[1]())])


def test_random_avro_keeps_its_meaning(one, luck):
    for _ in range(40):
        schema, make = random_avro(luck, itertools.count())
        subject, parsed = Subject(one, schema), fastavro.parse_schema(schema)
        for _ in range(5):
            data = avro_bytes(parsed, make())
            again = subject.encode(framed(subject.id, data))
            assert again[:5] == framed(subject.id, b""), again
            got, wanted = (fastavro.schemaless_reader(io.BytesIO(it), parsed)
                           for it in (again[5:], data))
            assert got == wanted


def random_proto(luck, syntax):
    labels = ["optional {}", "repeated {}", "map<sint64, {}>",
              "{}" if syntax == "proto3" else "map<bool, {}>"]
    fields = "".join(
        luck.choice(labels).format(luck.choice([*formats.SCALARS, "All"]))
        + f" f{n} = {n};" for n in luck.sample(range(1, 3000), 30))
    return (f'syntax = "{syntax}"; package a.b; message All {{ {fields} '
            "enum Color { NONE = 0; RED = -7; } }")


def test_random_protobuf_keeps_its_meaning(one, tmp_path, luck):
    for text in [*formats.PROTOS.values(),
                 *(random_proto(luck, f"proto{2 + n % 2}") for n in range(6))]:
        path = formats.compile_proto(tmp_path, text)
        kind = formats.message_class(path, "a.b.All")
        files = descriptor_pb2.FileDescriptorSet.FromString(path.read_bytes())
        subject = Subject(one, base64.b64encode(
            files.file[-1].SerializeToString()).decode(), "PROTOBUF")
        for _ in range(10):
            sent = formats.fill(luck, kind())
            again = subject.encode(
                framed(subject.id, b"\0" + sent.SerializeToString()))
            assert again[:6] == framed(subject.id, b"\0"), again
            got = kind.FromString(again[6:])
            assert formats.proto_table(got) == formats.proto_table(sent)
            assert got.ByteSize() == len(again) - 6


def test_confluents_deserializers_read_the_output(one, tmp_path):
    client = SchemaRegistryClient({"url": one.registry.url})
    context = SerializationContext("t", "value")
    order = {"price": "-12.50", "at": "1969-12-31T23:59:58.000001Z"}
    at = datetime.datetime.fromisoformat(order["at"])
    read_avro = avro.AvroDeserializer(client)
    assert read_avro(Subject(one, record(
        price=MONEY, at=logical("timestamp-micros", "long"))).encode(order),
        context) == {"price": decimal.Decimal("-12.50"), "at": at}
    assert read_avro(Subject(one, "bytes").encode("AAE="), context) == b"\0\1"
    assert json_schema.JSONDeserializer(None, schema_registry_client=client)(
        Subject(one, {"required": ["at"]}, "JSON").encode(order),
        context) == order
    text = """syntax = "proto3"; import "google/protobuf/timestamp.proto";
        message First {} message Shop { message Order {
          string price = 1; google.protobuf.Timestamp at = 2; } }"""
    got = protobuf.ProtobufDeserializer(formats.message_class(
        formats.compile_proto(tmp_path, text), "Shop.Order"), {}, client)(
            Subject(one, text, "PROTOBUF").encode(order, message="Order"),
            context)
    assert (got.price, got.at.seconds, got.at.nanos) == ("-12.50", -2, 1000)


# --- single values: pairs of a value and its bytes or its error ---

MONEY = logical("decimal", "bytes", precision=5, scale=2)
COLOR = {"type": "enum", "name": "Color", "symbols": ["RED", "DARK"]}
ID = uuid.UUID(int=0xabcdef << 100)
AVRO_CASES = [
    ("int", (12.0, b"\x18"), (b"1.20e1", b"\x18"), (1.5, "a whole number"),
     (b"1.00000000000000000001", "number"), (1 << 31, "to 2147483647"),
     (-(1 << 31) - 1, "from -2147483648"), ("1", "an int, got a string"),
     (b"@nan", "expected an int"), (b"no JSON", "the value is nil")),
    (array("long"), ({}, b"\0"), ([], b"\0"), ([1, 1 << 63], 'field "1"'),
     ([1 << 64], "whole"), (b"[1.50]", "whole"), (b"@holes", "1 to n"),
     (b"@loop", "100 deep")),
    ("long", (b"@big", "may have lost digits")),
    ("float", (0.1, struct.pack("f", 0.1)), (16777217, "cannot hold"),
     (1e39, "cannot hold"), (1e-60, "cannot hold"),
     (b"@inf", struct.pack("f", -math.inf))),
    (record(x="double"), ({"x": (1 << 53) + 1}, "cannot hold"),
     ({"x": (1 << 70) + 1}, "cannot hold"), (b'{"x":1e999}', "cannot hold"),
     ({"x": 1 << 70}, struct.pack("d", 1 << 70)), ({"x": None}, '"NaN"'),
     ({"x": "-Infinity"}, struct.pack("d", -math.inf))),
    ("double", (b"@nan", struct.pack("d", math.nan))),
    ("string", (b"@latin", "byte 4 is not UTF-8"), (7, "got a number"),
     (rb'"\ud800"', "surrogate")),
    (mapping("int"), ({"b": 1, "a": 2}, b"\4\2a\4\2b\2\0"), ([], "an object"),
     (b"@key", 'field "caf?"'), (b"@sparse", "tostring(key)"),
     (b"@call", 'field "f": a function'), (b'{"a":1,"a":2}', "repeats")),
    (MONEY, ("1.28", b"\0\x80"), (-1.28, b"\x80"), ("0.000", b"\0"),
     (1, b"d"), ("1.001", "2 digits behind"), (b"@sum", "2 digits behind"),
     ("1000", "3 digits before"), ("1e999", "307 digits"), ("1,5", "decimal")),
    ({"type": "fixed", "name": "Two", "size": 2}, ("AAE=", b"\0\1"),
     ("AA==", "2 bytes, got 1"), ("abc", "Base64")),
    (logical("uuid", "fixed", name="Id", size=16), (str(ID), ID.bytes)),
    (logical("uuid", "string"), ("x" * 36, "a UUID")),
    (logical("date", "int"), ("1969-12-31", b"\1"), ("2026-02-30", "a date"),
     ("1970-01-01 10:00", "exactly")),
    (logical("time-millis", "int"), ("00:00:00.05", b"d"),
     ("00:00:00.0501", "exactly"), ("10:00+02:00", "has no time zone")),
    (logical("local-timestamp-millis", "long"), ("1970-01-01T00:00Z", b"\0"),
     ("1970-01-01T02:00+02:00", "has no time zone")),
    (logical("timestamp-millis", "long"), ("1970-01-01T02:00+02:00", b"\0")),
    (COLOR, ("DARK", b"\2"), ("dark", "one of RED, DARK")),
    (record(items=array(["null", record("Item", count="int")])),
     ({"items": [None, {"count": True}]},
      'field "items.1.count": expected an int, got a boolean (subject'),
     ({"items": [{"cuont": 1}]}, 'did you mean "count"?'),
     ({"items": [], "more": None}, 'field "more": the schema has no such'),
     ({}, 'field "items": it is missing')),
    (record(a=("bytes", "\xff"), b=["int", "null"], c=(["float", "int"], 1),
            d=(record("Inner", e=("string", "x")), {}), f=("float", 0.5)),
     ({}, b"\2\xff\2\0\0\0\x80\x3f\2x\0\0\0\x3f")),
    ({"namespace": "odd-name", **record(a=record("int", b=("int", 1)))},
     ({"a": {}}, b"\2")),
    (["float", "double", "int", "long", "bytes", "string", COLOR],
     (1, b"\4\2"), (1 << 31, b"\6\x80\x80\x80\x80\x10"), ("RED", b"\x0c\0"),
     (1.0, b"\2" + struct.pack("d", 1)), ("AA==", b"\x0a\x08AA=="),
     ({"bytes": "AA=="}, b"\x08\2\0"), (None, "one of float, double")),
    ([array("int"), mapping("int")], ([], b"\0\0"), ({}, b"\2\0")),
    ([record("Long", id="int", note=("string", "")), record("Short", id="int")],
     ({"id": 1}, b"\2\2"), ({"id": 1, "note": 2}, 'field "note"')),
    ([record("a.Made", id="int"), record("a.Gone", id="int")],
     ({"id": 1}, "fits both a.Made and a.Gone"),
     ({"a.Gone": {"id": 1}}, b"\2\2")),
    ([record("Card", number="int"), record("Bank", iban="int")],
     ({"ibn": 1}, 'did you mean "iban"?')),
]


@pytest.mark.parametrize("case", AVRO_CASES)
def test_avro(one, case):
    subject = Subject(one, case[0])
    for pair in case[1:]:
        subject.check(*pair)


def test_defaults_and_logical_types_come_from_references(one):
    def refer(to):
        return [{"name": "x", "subject": to.name, "version": 1}]

    inner = Subject(one, record("a.Unused", used=record(
        "Inner", n=("int", 3), day=logical("date", "int"))))
    middle = Subject(one, record("b.Middle", inner="a.Inner"),
                     references=refer(inner))
    Subject(one, ["null", "b.Middle"], references=refer(middle)).check(
        {"inner": {"day": "1970-01-02"}}, b"\2\6\2")


def test_proto3(one):
    subject = Subject(one, """syntax = "proto3"; package p;
        import "confluent/type/decimal.proto"; import "google/type/money.proto";
        message A { uint64 n = 1; optional int32 o = 2; double d = 3; E e = 4;
          oneof pay { string card = 5; A gift = 6; } map<int32, bool> m = 7;
          repeated int32 r = 8; confluent.type.Decimal price = 9;
          google.type.Money money = 10; message C {} }
        enum E { ZERO = 0; } message B { message C {} }""", "PROTOBUF")
    most = b"\0\x08" + b"\xff" * 9 + b"\1"
    for pair in [
            ({"n": 0, "o": 0, "r": {}, "card": None}, b"\0\x10\0"),
            ({"n": (1 << 64) - 1}, most), ({"n": str((1 << 64) - 1)}, most),
            ({"n": -1}, "a uint64"), ({"d": None}, '"NaN"'),
            ({"d": -0.0}, b"\0\x19" + struct.pack("d", -0.0)),
            ({"e": 7}, b"\0\x20\7"), ({"e": "ONE"}, "one of ZERO"),
            ({"card": "", "gift": {}}, 'oneof "pay" also has "card"'),
            ({"m": {"01": True}}, 'this key as "1"'),
            ({"gift": {"r": [1, None]}}, 'field "gift.r.1": expected an int32'),
            ({"price": "1.20"}, b"\0\x4a\7\x0a\1\x78\x10\3\x18\2"),
            ({"money": {"units": 3}}, b"\0\x52\2\x10\3"),
            ({"unknown": 1}, 'in p.A; the option "message"')]:
        subject.check(*pair)
    subject.check({}, b"\2\2", message="p.B")
    subject.check({}, b"\4\2\0", message="B.C")
    subject.check({}, "unknown or ambiguous", message="C")


def test_dates_and_times_in_protobuf(one):
    subject = Subject(one, """syntax = "proto3";
        import "google/type/date.proto";
        import "google/protobuf/timestamp.proto"; message A {
          google.type.Date day = 1; google.protobuf.Timestamp at = 2; }""",
                      "PROTOBUF")
    day = b"\0\n\7\x08\xea\x0f\x10\x0b\x18\5"
    for pair in [
            ({"day": "2026-11-05"}, day), ({"day": "2026-02-30"}, "a Date"),
            ({"day": {"year": 2026, "month": 11, "day": 5}}, day),
            ({"day": "2026-11-05T10:00"}, '"2026-11-25", or an object'),
            ({"at": {}}, b"\0\x12\0"), ({"at": 7}, "with seconds and nanos")]:
        subject.check(*pair)


def test_proto2(one):
    subject = Subject(one, """syntax = "proto2"; enum E { ONE = 1; }
        message A { required E e = 1; repeated int32 r = 2; }""", "PROTOBUF")
    subject.check({"e": 1, "r": [0, 1]}, b"\0\x08\1\x10\0\x10\1")
    subject.check({"e": 2}, "one of ONE")
    subject.check({}, 'field "e": it is required')


def test_json_is_validated(one):
    subject = Subject(one, {"properties": {"n": {"minimum": 1}}}, "JSON")
    second = subject.add({"properties": {"n": {"minimum": 5}}}, "JSON")
    assert subject.encode({"n": 5}) == framed(second, b'{"n":5}')
    subject.check(b'{"n": 1.50}', b'{"n":1.50}')
    subject.check({"n": 0}, "n: must be at least 5")


@pytest.mark.parametrize("kind, schema, blank", [
    ("AVRO", record(code="string", n=("long", 0), ok="boolean", x="double",
                    tags=(array("string"), []),
                    home=["null", record("Home", zip="int")]), {"home": None}),
    ("PROTOBUF", """syntax = "proto3"; message A { string code = 1; int64 n = 2;
        bool ok = 3; double x = 4; repeated string tags = 5; Home home = 6; }
        message Home { int32 zip = 1; }""", {})])
def test_cells_get_the_types_of_their_fields(one, kind, schema, blank):
    one.registry.register(kind + "-value", schema, kind)
    one.run("topic", "create", kind)
    one.run("produce", kind, "--csv", "--encode", data=(
        'code,n,ok,x,tags,home.zip\n007,012,TRUE,0.5,"[""a""]",+7\n,,0,1,,\n'))
    assert decoded(one, kind) == [
        {"code": "007", "n": 12, "ok": True, "x": 0.5, "tags": ["a"],
         "home": {"zip": 7}},
        {"code": "", "n": 0, "ok": False, "x": 1, "tags": [], **blank}]


# --- versions and limits ---

def test_the_newest_live_version_that_fits_is_used(one):
    subject = Subject(one, record(a="int"))
    second = subject.add(record(a="int", b=("int", 2)))
    subject.add('syntax = "proto3"; message M { int32 c = 1; }', "PROTOBUF")
    assert subject.encode({"a": 1}) == framed(second, b"\2\4")
    subject.check({"a": 1}, b"\2", version=1)
    subject.check({"a": 1}, "no such field", version=3)
    subject.check({"a": "x"}, "version 3)")
    subject.check({"a": 1}, "the options are", versoin=1)
    one.registry.call("DELETE", f"/subjects/{subject.name}/versions/2")
    subject.check({"a": 1}, b"\2")
    subject.check({"a": 1}, "has no version 2", version=2)
    subject.name += "x"
    subject.check({"a": 1}, "has no schema")


def test_a_registration_does_not_change_the_message(one):
    def proto(names):
        return 'syntax = "proto3"; package p;' + "".join(
            f"message {name} {{ int32 x = 1; }}" for name in names)

    subject = Subject(one, proto("AB"), "PROTOBUF")
    name = Subject(one, "string")
    a, b = framed(subject.id, b"\0\x08\1"), framed(subject.id, b"\2\2\x08\1")
    name.check(a, b"\6p.A", steps=["ask"])
    name.check(b, b"\6p.B", steps=["ask"])
    assert subject.encode(b) == subject.encode(b, ["decode"]) == b
    assert subject.encode(b, message="A") == a
    Subject(one, proto("CD"), "PROTOBUF").check(b, b"\0\x08\1")
    subject.id = subject.add(proto("NAB"), "PROTOBUF")
    subject.check({"x": 1}, b"\2\2\x08\1")
    renamed = subject.add(proto("Z"), "PROTOBUF")
    subject.check(b, b"\2\4\x08\1")
    assert subject.encode({}) == framed(renamed, b"\0")


def test_csv_gets_the_same_message_as_scripts(one):
    for first in ("", "message New { int32 n = 1; }"):
        one.registry.register("rows-value", f"""syntax = "proto3"; {first}
            message Row {{ string code = 1; }}""", "PROTOBUF")
    one.run("topic", "create", "rows")
    one.run("produce", "rows", "--csv", "--encode", data="code\n007\n")
    assert read(one, "rows")[0][1][5:] == b"\2\2\n\x03007"


def test_a_registration_does_not_change_the_record_of_a_union(one):
    made, gone = record("Made", x="int"), record("Gone", x="int")
    subject = Subject(one, array([made]))
    both = framed(subject.add(array([gone, made])), b"\4\2\2\0\2\0")
    subject.check([{"x": 1}], b"\2\0\2\0")
    assert subject.encode(both) == both
    Subject(one, [made, gone]).check(both, b"\2\2", steps=["part"])


def test_a_record_that_no_longer_fits_stays_in_its_branch(one):
    paid, back = record("Paid", x="int"), record("Refunded", x="int")
    subject = Subject(one, [paid, back])
    subject.add([paid, record("Refunded")])
    refund = framed(subject.id, b"\2\x0e")
    assert subject.encode(refund) == refund
    subject.check(refund, 'field "x": the schema has no such', version=2)


@pytest.mark.parametrize("branches, data", [
    (["string", "bytes"], b"\2\4\1\2"), (["null", "string", MONEY], b"\4\2{"),
    ([COLOR, COLOR | {"name": "Shade"}], b"\2\0"), (["int", "long"], b"\2\2"),
    ([COLOR, "string"], b"\2\6RED"),
    ([record("R", a="string"), mapping("string")], b"\2\2\2a\2x\0"),
    (["float", "double"], b"\0" + struct.pack("f", 0.1))])
def test_a_decoded_value_keeps_its_branch(one, branches, data):
    for schema, whole in [(record(x=branches), data),
                          (array(branches), b"\2%b\0" % data)]:
        subject = Subject(one, schema)
        subject.check(framed(subject.id, whole), whole)


def test_a_changed_value_chooses_its_branch_again(one):
    subject = Subject(one, record(x=["string", "bytes"]))
    subject.check(framed(subject.id, b"\2\2x"), b"\0\x08AAAA", steps=["edit"])
    subject = Subject(one, array(["string", "bytes"]))
    subject.check(framed(subject.id, b"\2\2\2y\0"), b"\4\2\2y\0\2x\0",
                  steps=["append"])


def test_a_nested_message_keeps_its_type(one):
    subject = Subject(one, """syntax = "proto3"; message Paid { int32 x = 1; }
        message Refunded { int32 x = 1; } message Event { Refunded inner = 1; }
        """, "PROTOBUF")
    subject.check(framed(subject.id, b"\2\4\n\2\x08\7"), b"\2\2\x08\7",
                  steps=["inner"])


@pytest.mark.parametrize("number", [math.nan, -math.inf])
def test_nan_and_infinity_are_written_back_or_refused(one, number):
    bits, maybe = struct.pack("d", number), ["null", "double"]
    for subject, data, step in [
            (Subject(one, record(x=maybe, y=maybe)), b"\2%b\0", "copy"),
            (Subject(one, array(maybe)), b"\4\0\2%b\0", "shift"),
            (Subject(one, "message A { optional double x = 1; }", "PROTOBUF"),
             b"\0\x09%b", "copy")]:
        value = framed(subject.id, data % bits)
        assert subject.encode(value) == value
        assert subject.encode(value, ["decode"]) == value
        subject.check(value, "may be a copy of a NaN", steps=[step])
    subject.check({"x": None}, b"\0")


def test_nested_unions_take_no_exponential_time(one):
    second = record("B", next=["null", "A", "B"], x="string")
    subject = Subject(one, record("A", next=["null", "A", second], x="int"))
    for last, wanted in (("", b"\4" * 41 + b"\0" * 42 + b"\2"),
                         (True, 'next.x": expected')):
        value = {"x": last}
        for _ in range(40):
            value = {"next": value, "x": ""}
        subject.check({"next": value, "x": 1}, wanted)


def test_the_decoders_limits_apply(one):
    subject = Subject(one, array(record(**{"n" * 900: "null"})))
    subject.check([{}] * 50, b"d\0")
    subject.check([{}] * 100, "readers could not decode the value")
    Subject(one, record("R", r=("R", {}))).check({}, "100 levels deep")


# --- the kinds of plugins ---

def test_serializers_views_and_processors_encode(one):
    greeting = one.registry.register("greeting", record(text=("string", "")))
    user = framed(Subject(one, {}, "JSON").id, b'{"name":"Ada"}')
    op = Operator(one.path, one.broker.dir())
    op.apply("""
        topics = { t = { serializers = { "encode" } }, plain = {}, piped = {},
                   written = { serializers = { "in" } },
                   fetched = { serializers = { "out" } } }
        views = { viewed = { from = "plain", serializers = { "out" } } }
        pipelines = { p = { from = "plain", to = "piped", processor = "emit" } }
        """)
    op.status(state="running")
    with one.connect() as raw:
        for topic in ("plain", "written", "fetched"):
            calls.append(raw, topic, batch([user]))
    wanted = framed(greeting, b"\x0chi Ada")
    assert [*map(value_of, op.read("piped", 1))] == [wanted]
    for topic in ("written", "fetched", "viewed"):
        assert read(one, topic) == [(0, wanted)]
