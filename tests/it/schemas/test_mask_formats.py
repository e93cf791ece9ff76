"""redact on Avro and Protobuf: names, odd encodings, readers and the plan."""
import decimal
import json
import uuid

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import (
    AvroDeserializer,
    AvroSerializer,
)
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import SerializationContext
from google.protobuf import json_format

import calls
import formats
from formats import array, avro_bytes, logical, record
from pipelines import Operator
from records import batch
from registries import decoded, framed, serving_registry
from serving import read, value_of

pytestmark = pytest.mark.ours

CARD = "4111111111111111"
PLUGINS = {
    "once": """return { api = 1, on_produce = function(_, ctx)
      if not ctx.client_id:find "replay" then return tm.dead_letter("no") end
    end }""",
    "fix": """local NOTE
      return { api = 1, options = { note = { type = "string" } },
      init = function(options) NOTE = options.note end,
      on_produce = function(r)
        local note = tm.json.encode(NOTE or r:json "pan"
          or r:json "meta.fields.email.string_value")
        return tm.json.rewrite(r.value, { note = note })
      end }""",
    "seven": """return { api = 1, on_fetch = function(r)
      return select(2, tm.json.rewrite(r.value, { note = "7" })) end }""",
    "both": """return { api = 1, on_record = function(r)
      tm.emit { value = r.value .. tm.lookup("readers", r.key) } end }""",
    "first": """return { api = 1, on_record = function(r)
      if r.offset > 0 then return tm.dead_letter("no") end
      tm.emit { value = r.value } end }"""}


def aliased(schema, **aliases):
    for field in schema["fields"]:
        field["aliases"] = aliases.get(field["name"], "").split()
    return schema


PAY = aliased(record("Pay", pan="string", note="string"), pan="card")


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("masks"), PLUGINS) as made:
        made.registry.call("PUT", "/config", {"compatibility": "NONE"})
        made.op = Operator(made.path, made.broker.dir())
        made.pay = avro(made, "pay", PAY, {"pan": CARD, "note": "n"})
        made.masked = made.pay[:5] + b"\6***\2n"
        yield made


@pytest.fixture
def topic():
    return "t" + uuid.uuid4().hex


def redact(*paths, on="fetch", more=""):
    return (f'{{ "redact", mask = {{ {json.dumps(paths)[1:-1]} }}, '
            f'on = "{on}", {more} }}')


def send(one, topic, *values):
    with one.connect() as raw:
        calls.append(raw, topic, batch(list(values), key=b"k"))


def store_and_mask(one, topic, mask, *values):
    """A mask refuses new values that it cannot read, so it comes later."""
    one.declare(topic, "")
    send(one, topic, *values)
    one.declare(topic, mask)


def is_withheld(row):
    return (row["value"] or "").startswith("cannot redact the value: ")


def values(one, topic):
    return [value for _, value in read(one, topic)]


def shown(one, topic):
    return [json.loads(row["decoded"]) for row in one.consume(topic)]


def avro(one, topic, schema, value):
    return framed(one.registry.register(f"{topic}-value", schema),
                  avro_bytes(schema, value))


def proto(one, topic, text, syntax="proto3"):
    """The prefix of the file's first message."""
    return framed(one.registry.register(
        f"{topic}-value", f'syntax = "{syntax}"; {text}', "PROTOBUF"), b"\0")


def field(number, *parts):
    data = b"".join(parts)
    return bytes([number << 3 | 2, len(data)]) + data


def plan(one, config):
    one.config(config)
    return one.op.run("plan", code=2)


@pytest.mark.parametrize("on", ["produce", "fetch"])
def test_real_deserializers_read_masked_values(one, topic, tmp_path, on):
    client = SchemaRegistryClient({"url": one.registry.url})
    context = SerializationContext(topic, "value")
    schema = record("U", email=["null", "string"], age="int", city="string",
                    pin=["string", "null"], id=logical("uuid", "string"),
                    pay=logical("decimal", "bytes", precision=9, scale=2))
    kind = formats.message_class(formats.compile_proto(tmp_path, """
        syntax = "proto3"; message U { string email = 1; int32 age = 2;
          string city = 3; optional string pin = 4; }"""), "U")
    user = {"email": "a@b", "age": 36, "city": "Ulm", "pin": "1"}
    one.declare(topic, '"schema", ' + redact(
        "email", "age", "id", "pay", on=on, more='remove = { "pin" }'))
    send(one, topic,
         AvroSerializer(client, json.dumps(schema))(
             user | {"id": uuid.uuid4(), "pay": decimal.Decimal(5)}, context),
         ProtobufSerializer(kind, client)(kind(**user), context))
    first, second = values(one, topic)
    assert AvroDeserializer(client)(first, context) == {
        "email": "***", "age": 0, "city": "Ulm", "pin": None,
        "id": uuid.UUID(int=0), "pay": 0}
    assert first.endswith(b"\2\0")  # Java refuses a decimal without bytes
    assert ProtobufDeserializer(kind)(second, context) == kind(
        email="***", city="Ulm")


def test_a_path_follows_aliases_through_all_versions(one, topic):
    def version(outer, inner, **aliases):
        user = aliased(record("User", **{inner: "string"}), **aliases)
        schema = record(topic, shop=record("Shop", a="string", c="string"),
                        **{outer: {"type": "map", "values": array(user)}})
        return avro(one, topic, aliased(schema, **aliases), {
            "shop": {"a": "open", "c": "open"},
            outer: {"x.y": [{inner: "secret"}]}})

    one.declare(topic, redact("users.x.y.c", "shop.b"))
    send(one, topic, version("people", "a"))
    assert b"secret" in values(one, topic)[0]
    send(one, topic, version("users", "b", users="people", b="a"),
         version("users", "c", c="b"), version("users", "d", d="c"),
         version("users", "d"))
    one.registry.call("DELETE", f"/subjects/{topic}-value/versions/2")
    assert [value[5:] for value in values(one, topic)] == [
        b"\10open\10open\2\6x.y\2\6***\0\0"] * 5
    one.declare(topic + "2", "")
    send(one, topic + "2", version("people", "a"))
    assert "1 of 1 values would reach consumers changed" in one.op.run(
        "plugin", "replay", "redact", "--topic", topic + "2",
        "--option", "mask=users.x.y.c")


def test_an_alias_in_a_reference(one, topic):
    number = one.registry.register(
        topic, record("Order", pay="Pay"),
        references=[{"name": "Pay", "subject": "pay-value", "version": 1}])
    one.declare(topic, redact("pay.card"))
    send(one, topic, framed(number, one.pay[5:]))
    assert shown(one, topic) == [{"pay": {"pan": "***", "note": "n"}}]


@pytest.mark.parametrize("path", ["e_mail", "eMail", "contact", "to", "way",
                                  "way.x"])
def test_a_path_follows_protobuf_numbers(one, topic, path):
    other = "message Other { string id = 1; }"
    heads = [proto(one, topic, text) for text in (
        "message A { string e_mail = 1; string city = 2; }" + other,
        other + 'message A { string contact = 1 [json_name = "to"]; '
        "string city = 2; }",
        "package p; message A { oneof way { string x = 1; } string city = 2; }",
    )]
    heads[1] = heads[1][:5] + b"\2\2"
    kept = heads[0][:5] + b"\2\2" + field(1, b"open")
    one.declare(topic, redact(path))
    send(one, topic, kept, *(head + field(1, b"secret") + field(2, b"Ulm")
                             for head in heads))
    assert values(one, topic) == [kept, *(
        head + field(1, b"***") + field(2, b"Ulm") for head in heads)]


ORDER = """import "google/protobuf/any.proto";
    message Card { %s; map<string, string> meta = 9; }
    message Bank { string iban = 1; }
    message Order { string number = 1; oneof payment { Card card = 2;
      Bank bank = 3; %s } }"""


def test_a_path_leads_into_each_member_of_a_oneof(one, topic):
    order = proto(one, topic, ORDER % ("string number = 1", """int32 cash = 4;
        Card gift = 5;"""))[:5] + b"\2\4" + field(1, b"7")
    told = plan(one, f"""topics = {{ {topic} = {{
      serializers = {{ {redact("payment.number")} }} }} }}""")
    assert told.count("also hides") == 2 and "warning" not in told
    assert '"card.number"' in told and '"gift.number"' in told
    one.op.run("apply", "--yes")
    send(one, topic, *(order + field(n, field(1, b"x")) for n in (2, 3, 5)))
    assert values(one, topic) == [
        order + field(number, field(1, text))
        for number, text in [(2, b"***"), (3, b"x"), (5, b"***")]]
    one.declare(topic, redact("payment.gift.number"))
    assert [b"***" in value for value in values(one, topic)] == [
        False, False, True]


def test_a_member_without_a_schema_withholds_unless_another_is_named(one,
                                                                     topic):
    order = proto(one, topic, ORDER % ("string number = 1", """string raw = 4;
        bytes sealed = 5; google.protobuf.Any other = 6;"""))[:5] + b"\2\4"
    store_and_mask(one, topic, redact("payment.number"),
                   order + field(4, b"cash"), order + field(4, b'{"number":1}'),
                   order + field(5, b"x"), order + field(6, field(2, b"x")))
    assert withheld(one, topic) == [False, True, True, True]
    one.declare(topic, redact("payment.card.number"))
    assert withheld(one, topic) == [False] * 4


def test_a_new_member_of_a_oneof_has_the_renamed_field(one, topic):
    proto(one, topic, ORDER % ("string number = 1", ""))
    order = proto(one, topic, ORDER % ("string pan = 1", "Card gift = 5;"))
    one.declare(topic, redact("payment.number"))
    send(one, topic, order[:5] + b"\2\4" + field(5, field(1, b"secret")))
    assert shown(one, topic)[0]["gift"]["pan"] == "***"


def test_correct_paths_through_a_oneof_get_no_warning(one, topic):
    def config(card, *paths):
        (one.path / "o.proto").write_text(
            'syntax = "proto3";' + ORDER % (card, ""))
        return f"""schemas = {{ ["{topic}-value"] = {{
            type = "protobuf", schema = include "o.proto" }} }}
          topics = {{ {topic} = {{ serializers = {{ {redact(*paths)} }} }} }}"""

    old, new = "string number = 1", "string token = 2"
    one.op.apply(config(old, "payment.number"))
    assert "hide both names" in plan(one, config(new, "payment.number"))
    assert "hide both names" not in plan(
        one, config(new, "payment.number", "payment.token"))
    one.config(config(old, "payment.number"))
    one.run("produce", topic, "--encode", "--message", "Order",
            '{"card":{"meta":{"ip":"x"}}}')
    assert "warning" not in plan(
        one, config(old, "payment.number", "payment.meta.ip"))


def test_a_message_that_is_renamed_and_moved(one, topic):
    proto(one, topic, "message A { string email = 1; }")
    heads = [proto(one, topic, text)[:5] + indexes for text, indexes in (
        ("message B { string b = 1; }", b"\0"),
        ("message C {} message B { string c = 1; }", b"\2\2"),
        ("message C { message A { string d = 1; } }", b"\4\0\0"))]
    one.declare(topic, redact("email"))
    send(one, topic, *(head + field(1, b"secret") for head in heads))
    assert shown(one, topic) == [{name: "***"} for name in "bcd"]


def test_an_unrelated_message_keeps_its_fields(one, topic):
    proto(one, topic, "message User { string email = 1; string name = 2; }")
    order = proto(one, topic, "message Order { string id = 1; int32 n = 2; }")
    one.declare(topic, redact("email"))
    send(one, topic, order + field(1, b"7"))
    assert shown(one, topic) == [{"id": "7", "n": 0}]


@pytest.mark.parametrize("old,new,wanted", [
    ("int32", "int32", "***"), ("int32", "bool", "7"),
    ("string", "string", "7")])
def test_a_message_that_keeps_only_its_types(one, topic, old, new, wanted):
    proto(one, topic, f"""message User {{
      string email = 1; string name = 2; {old} age = 3; }}""")
    head = proto(one, topic, f"""message Person {{
      string a = 1; string b = 2; {new} c = 3; bool added = 4; }}""")
    one.declare(topic, redact("email"))
    send(one, topic, head + field(1, b"7"))
    assert shown(one, topic)[0]["a"] == wanted


def test_odd_protobuf(one, topic):
    head = proto(one, topic, """message M { optional M m = 1;
      oneof o { string open = 2; int32 pin = 3; string card = 4; }
      map<int32, string> by = 5; repeated int32 codes = 6; optional R r = 7; }
      message R { required Z z = 1; } enum E { B = 5; A = 1; }
      message Z { required E e = 1; required group G = 2 {} }""", "proto2")
    visible, pin = field(2, b"x"), b"\x18\7"
    cases = {
        field(4, b"secret") + visible: field(4, b"***") + visible,
        pin + visible: visible,
        visible + pin: visible + b"\x18\0",
        field(1, visible) + field(1, pin):
            field(1, visible) + field(1, b"\x18\0"),
        field(5, field(2, b"secret"), b"\10\1\10\7", field(9, b"secret")):
            field(5, field(2, b"***"), b"\10\1\10\7"),
        b"\x30\1" + field(6, b"\2\3"): b"",
        field(7, field(1, b"\10\1\x13\x14")):
            field(7, field(1, b"\10\5\x13\x14")),
        b"\x92\0\x81\0x" + b"\x30\1": b"\x92\0\x81\0x"}
    one.declare(topic, redact("pin", "m.pin", "card", r"by.\7", "codes", "r.z"))
    send(one, topic, *(head + sent for sent in cases), head[:5] + pin + visible)
    assert values(one, topic) == [*(head + got for got in cases.values()),
                                  head[:5] + visible]


def test_standard_types(one, topic, tmp_path):
    text = """import "google/protobuf/struct.proto";
      import "google/protobuf/wrappers.proto";
      import "google/protobuf/any.proto";
      message M { google.protobuf.Struct meta = 1; google.protobuf.Any any = 2;
        google.protobuf.StringValue name = 3; google.protobuf.Int32Value n = 4;
        google.protobuf.Any whole = 5; }"""
    kind = formats.message_class(formats.compile_proto(
        tmp_path, 'syntax = "proto3";' + text), "M")
    sent = json_format.ParseDict({"name": "secret", "n": 7, "meta": {
        "a": 1, "b": [[{"c": "secret", "d": "open"}]], "e": "secret"}}, kind())
    sent.whole.value = b"secret"
    head = proto(one, topic, text)
    money = proto(one, topic + "2", """import "confluent/type/decimal.proto";
      import "google/type/money.proto"; message M {
        required confluent.type.Decimal n = 1;
        optional google.type.Money meta = 2; }""", "proto2")
    mask = redact("name", "n", "meta.a", "meta.b.c", "any.email",
                  "meta.fields.e.string_value", "whole", "meta.units")
    store_and_mask(one, topic, mask, head + sent.SerializeToString(),
                   head + field(2, field(2, b"secret")),
                   money + field(1, field(1, b"\7")) + field(2, b"\x10\7"))
    first, second, third = one.consume(topic)
    assert json_format.MessageToDict(kind.FromString(value_of(first)[6:])) == {
        "name": "***",
        "meta": {"a": "***", "b": [[{"c": "***", "d": "open"}]], "e": "***"}}
    assert is_withheld(second) and "or an Any" in str(second)
    assert value_of(third) == money + field(1, field(1, b"\0")) + field(2)


def test_a_path_into_a_variant_withholds(one, topic):
    schema = record("A", data=record("Variant", metadata="bytes", value="bytes")
                    | {"logicalType": "variant"})
    head = proto(one, topic, """import "confluent/type/variant.proto";
      message M { confluent.type.Variant data = 1; }""")
    store_and_mask(one, topic, redact("data.email"),
                   head + field(1, field(1, b"email"), field(2, b"secret")),
                   avro(one, topic, schema,
                        {"data": {"metadata": b"email", "value": b"secret"}}))
    assert withheld(one, topic) == [True, True]
    one.declare(topic, redact("data"))
    assert not any(b"secret" in value for value in values(one, topic))


def test_the_zero_of_a_recursive_type_ends(one, topic):
    one.declare(topic, redact("next"))
    send(one, topic, avro(one, topic, record("N", next=["N", "int"]),
                          {"next": {"next": 7}}))
    assert shown(one, topic) == [{"next": {"next": 0}}]


def test_unreadable_values_are_withheld_and_counted(one, topic):
    huge = [{"type": "fixed", "name": "F", "size": 1 << 30}, "int"]
    cases = {
        "does not fit schema id": one.pay[:-1],
        "no Avro or Protobuf schema": framed(99999, b" " + CARD.encode()),
        "not JSON": one.pay[5:],
        "has only bytes": avro(one, topic, {"type": "bytes"}, one.pay),
        "encoded as a string": avro(one, topic, record("A", a="string"),
                                    {"a": '{"b":1}'}),
        "too large": avro(one, topic, record("A", card=huge), {"card": 1})}
    store_and_mask(one, topic, redact("card", "a.b"), *cases.values())
    for reason, row in zip(cases, one.consume(topic), strict=True):
        assert is_withheld(row) and reason in str(row)
    assert [row["withheld"] for row in one.op.rows("plugin", "stats")
            if topic in row.values()] == [len(cases)]


def test_a_type_that_clients_number_differently_is_withheld(one, topic,
                                                            tmp_path):
    text = """message M { map<int32, int32> m = 1;
        message A { string card = 1; } message B { string city = 1; } }
        message N { message A {} message B { string card = 1; } }"""
    head, card = proto(one, topic, text)[:5], field(1, CARD.encode())
    warning = "records of type M.A are read as B"
    assert warning not in one.broker.log()
    kind = formats.message_class(formats.compile_proto(
        tmp_path, f'syntax = "proto3"; {text}'), "M.A")
    with SchemaRegistryClient({"url": one.registry.url}) as client:
        value = ProtobufSerializer(kind, client)(
            kind(card=CARD), SerializationContext(topic, "value"))
    clear = [head + b"\4\0\0", head + b"\4\2\2"]
    store_and_mask(one, topic, redact("card"), value,
                   *(start + card for start in clear))
    first, *others = one.consume(topic)
    assert is_withheld(first) and "at the top level" in str(first)
    assert [value_of(row) for row in others] == [
        start + field(1, b"***") for start in clear]
    assert value[:5] == head and warning in one.broker.log()


def test_a_topic_without_decoding_withholds(one, topic):
    # These bytes are also JSON: a blank and a number.
    card = avro(one, topic, record("A", card="string"), {"card": CARD})
    one.declare(topic, redact("card"))
    send(one, topic, card, card[:5] + b'{"card":1}')
    wanted = card[:5] + b'{"card":"***"}'
    assert values(one, topic) == [card[:5] + b"\6***", wanted]
    one.declare(topic, redact("card"),
                "config = { ['tidemark.decode'] = false }")
    first, second = one.consume(topic)
    assert is_withheld(first) and "tidemark.decode=false" in str(first)
    assert value_of(second) == wanted


def test_avro_that_looks_like_a_json_number_is_withheld(one, topic):
    # The length of 26 digits is the character "4", and that of 16 is a blank.
    of_json = one.registry.register(f"{topic}-value", {}, "JSON")
    store_and_mask(one, topic, redact("account"),
                   framed(99999, b"4" + b"1" * 26),
                   framed(of_json, b" " + CARD.encode()), framed(of_json, b"7"),
                   b"7")
    assert withheld(one, topic) == [True, True, False, False]


def withheld(one, topic):
    return [is_withheld(row) for row in one.consume(topic)]


def test_dead_letters_with_foreign_ids_are_withheld(one, topic):
    one.op.apply(f"""topics = {{ {topic} = {{
        config = {{ ["tidemark.decode"] = false }},
        serializers = {{ {{ "once", on_error = "dead_letter" }} }} }} }}""")
    send(one, topic, one.pay)
    masked = f'{{ serializers = {{ {redact("card")} }} }}'
    assert "withhold 1" in plan(one, f"""topics = {{
      ["{topic}.dlq"] = {masked}, ["{topic}.dlq.dlq"] = {masked} }}""")
    one.op.run("apply", "--yes")
    send(one, f"{topic}.dlq.dlq", one.pay)
    assert withheld(one, f"{topic}.dlq") == [True]
    assert withheld(one, f"{topic}.dlq.dlq") == [True]


def test_an_id_of_an_unrelated_topic_is_withheld(one, topic):
    def value(subject, name="sku"):
        schema = record("R" + uuid.uuid4().hex, **{name: "string"})
        return framed(one.registry.register(subject, schema), b"\2x")

    copy, stock = f"dc1.{topic}", record(topic, sku="string")
    value("old-value", "iban")
    one.op.apply(f'topics = {{ ["{copy}"] = {{}} }}')
    send(one, copy, avro(one, "stock", stock, {"sku": CARD}),
         proto(one, "bins", "message B { string b = 1; }") + field(1, b"x"),
         value("t-key"), value(f"{topic}-value"), value("shop.Item"),
         value(f"{copy}-shop.Item"), value("old-value"))
    masked = f'serializers = {{ {redact("iban", "a.b")} }}'
    wanted = [True] * 3 + [False] * 4
    one.op.apply(f"""views = {{ v{topic} = {{ from = "{copy}", {masked},
                                             on_error = "skip" }} }}""")
    assert CARD not in str(one.consume(f"v{topic}"))
    assert "withhold 3" in plan(
        one, f'topics = {{ ["{copy}"] = {{ {masked} }} }}')
    assert "another registry" in one.op.run(
        "plugin", "replay", "redact", "--topic", copy, "--option", "mask=iban",
        "--option", "on=fetch")
    one.op.run("apply", "--yes")
    assert withheld(one, copy) == wanted
    assert f"register it under {copy}-value" in str(one.consume(copy))
    one.registry.register(f"{copy}-value", stock)
    assert withheld(one, copy) == [False, *wanted[1:]]


@pytest.mark.parametrize("decodes", [True, False])
def test_a_pipeline_passes_on_the_trust_in_ids(one, topic, decodes):
    one.op.apply(f"""topics = {{ to{topic} = {{}},
        ["p{topic}.dlq"] = {{ serializers = {{ {redact("card")} }} }},
        {topic} = {{
          config = {{ ["tidemark.decode"] = {json.dumps(decodes)} }} }} }}
      pipelines = {{ p{topic} = {{ from = "{topic}", to = "to{topic}",
        processor = {{ "first", on_error = "dead_letter" }} }} }}""")
    send(one, topic, one.pay, one.pay)
    one.op.read(f"to{topic}", 1)
    one.declare(f"to{topic}", redact("iban"))
    for name in f"to{topic}", f"p{topic}.dlq":
        assert is_withheld(one.op.read(name, 1)[0]) != decodes


@pytest.mark.slow
def test_many_versions_and_large_values(one, topic):
    one.declare(topic, redact("f0", "list.a", "m.a"))
    more = {f"n{i}": "null" for i in range(50)}
    send(one, topic, *(
        avro(one, topic, aliased(record("V", **{f"f{i + 1}": "string"}, **more),
                                 **{f"f{i + 1}": f"f{i}"}),
             dict.fromkeys(more) | {f"f{i + 1}": "secret"})
        for i in range(300)))
    send(one, topic, avro(one, topic, record(
        "L", list=array(record("I", a="string"))),
        {"list": [{"a": "secret"}] * 140_000}))
    send(one, topic, proto(
        one, topic, "message M { repeated M m = 1; string a = 2; }")
        + field(1, field(2, b"secret")) * 100_000)
    rows = one.consume(topic)
    assert all("decoded" in row for row in rows), one.broker.log()[-500:]
    assert [row["decoded"].count("***") for row in rows] == [
        *[1] * 300, 140_000, 100_000]


def test_rewrite_inserts_no_number(one, topic):
    one.declare(topic, '"seven"')
    send(one, topic, one.pay)
    assert b"only a string or null" in values(one, topic)[0]


def test_views_pipelines_lookups_sql_and_the_console(one):
    one.declare("readers", redact("card"),
                "config = { ['cleanup.policy'] = 'compact' }")
    send(one, "readers", one.pay)
    one.op.apply(f"""topics = {{ out = {{}} }}
      views = {{ v = {{ from = "readers", select = {{ "pan", "note" }},
                        serializers = {{ {redact("note")} }} }},
        guess = {{ from = "readers", tombstones = false,
                  where = {{ ["value.pan"] = "{CARD}" }} }} }}
      pipelines = {{ p = {{ from = "readers", to = "out", processor = "both",
                            lookup = {{ "readers" }} }} }}""")
    assert values(one, "v") == [b'{"pan":"***","note":"***"}']
    assert values(one, "guess") == []
    assert value_of(one.op.read("out", 1)[0]) == one.masked * 2
    assert decoded(one, "readers") == [{"pan": "***", "note": "n"}]
    page = str(calls.ask(f"{one.op.data}/admin.sock",
                         {"verb": "records", "topic": "readers"}))
    assert "***" in page and CARD not in page


@pytest.mark.parametrize("of_letters", [redact("card"), ""])
def test_a_fix_may_not_move_a_masked_field(one, topic, of_letters):
    one.op.apply(f"""topics = {{ {topic} = {{ serializers = {{
        {{ "once", on_error = "dead_letter" }}, {redact("card")} }} }},
      ["{topic}.dlq"] = {{ serializers = {{ {of_letters} }} }} }}""")
    send(one, topic, one.pay)
    assert CARD not in one.op.run("dlq", "show", topic)
    replay = ["dlq", "replay", topic, "--fix", "fix"]
    assert "the fix" in one.op.run(*replay, code=1)
    one.op.run(*replay, "--option", "note=ok")
    one.op.apply(f"topics = {{ {topic} = {{ serializers = false }} }}")
    assert shown(one, topic) == [{"pan": CARD, "note": "ok"}]


def test_the_plan_names_zeros_and_other_names(one, topic):
    def config(schema):
        (one.path / "s.avsc").write_text(json.dumps(schema))
        return f"""schemas = {{ ["{topic}-value"] = {{
            type = "avro", schema = include "s.avsc" }} }}
          topics = {{ {topic} = {{ serializers = {{
            {redact("card", "age", "tip", more='remove = { "pin" }')}
          }} }} }}"""

    same = {"age": "int", "pin": "string"}
    told = plan(one, config(record(topic, card="string", tip=["null", "int"],
                                   **same)))
    assert '"age" cannot be null, so redact makes it 0' in told
    assert '"pin" cannot be null, so redact makes it empty' in told
    assert told.count("cannot be null") == 2 and "warning" not in told
    one.op.run("apply", "--yes")
    renamed = record(topic, pan="string", tip="boolean", **same)
    assert "hide both names" in plan(one, config(renamed))
    told = plan(one, config(aliased(renamed, pan="card")))
    assert 'also hides "card" under the name "pan"' in told
    assert '"tip" cannot be null, so redact makes it false' in told
    assert told.count("cannot be null") == 1 and "warning" not in told
    one.op.run("apply", "--yes")
    assert 'hides "pan", which version 3 does not have' in plan(
        one, config(record(topic, digits="string", tip="boolean", **same)))


SHOPS = {
    "AVRO": record("O", email="string", home=record("H", city="string"),
                   tags={"type": "map", "values": "string"}),
    "PROTOBUF": """syntax = "proto3"; message H { string city = 1; }
      message O { string email = 1; H home = 2; map<string, H> tags = 3; }""",
    "JSON": {"properties": {"email": {}, "tags": {},
                            "home": {"properties": {"city": {}}}}}}


@pytest.mark.parametrize("kind", SHOPS)
def test_the_plan_checks_an_empty_topic_by_its_schema(one, topic, kind):
    def config(email, city, *more):
        return f"""topics = {{ {topic} = {{
            partitioner = {{ "by-field", field = "home.{city}" }},
            serializers = {{ {redact(email, "tags.any", *more)} }} }} }}
          views = {{ v{topic} = {{ from = "{topic}", select = {{ "{email}" }},
            where = {{ ["value.home.{city}"] = "Ulm" }} }} }}"""

    one.registry.register(f"{topic}-value", SHOPS[kind], kind)
    assert "warning" not in plan(one, config("email", "city"))
    told = plan(one, config("emial", "ctiy", "password"))
    for owner in "redact", "select":
        assert (f'{owner} names "emial", but {topic}-value has no field "emial"'
                ' there: did you mean "email"?') in told
    assert 'by-field names "home.ctiy"' in told
    assert 'where names "home.ctiy"' in told
    assert ('names "password"' in told) == (kind != "JSON")


def test_the_plan_finds_a_typo_in_the_middle_of_a_json_path(one, topic):
    one.declare(topic, "")
    send(one, topic, b'{"user":{"homes":[{"street":"Main 1"}]}}')
    told = plan(one, f"""topics = {{ {topic} = {{ serializers = {{
      {redact("user.homes.street", "user.hmoes.street")} }} }} }}""")
    assert told.count("warning:") == 1
    assert '"user.hmoes.street", which is in 0' in told


def test_the_plan_warns_of_a_range_of_another_type(one, topic):
    schema = record("O", at=logical("timestamp-millis", "long"), day="string",
                    due=logical("decimal", "bytes", precision=9, scale=2))
    one.declare(topic, "")
    send(one, topic, avro(one, topic, schema, {
        "at": 7, "day": "2026-11-25", "due": decimal.Decimal(5)}))
    for path, bound, wanted in [
            ("at", '"2026-11-25"', "needs a text"), ("at", 9, ""),
            ("day", 7, "needs a number"), ("no", 7, "spelling"), ("due", 9, ""),
            ("due", '"9"', ""), ("day", '"2027-01-01"', "")]:
        told = plan(one, f"""views = {{ v{topic} = {{ from = "{topic}",
          where = {{ ["value.{path}"] = {{ min = {bound} }} }} }} }}""")
        assert told.count("warning:") == bool(wanted) and wanted in told


def test_the_plan_tries_the_schemas_of_the_records(one, topic):
    one.declare(topic, "")
    send(one, topic, one.pay,
         proto(one, "other", "message M { int32 age = 1; }") + b"\10\7")
    told = plan(one, f"""topics = {{ {topic} = {{
      serializers = {{ {redact("card", "age", "crad", "Pay.note")} }}
    }} }}""")
    assert "changes 2 of the last 2" in told and "makes it 0" in told
    assert told.count("warning:") == 2 and '"crad", which is in 0' in told
    assert '"Pay.note", which is in 0' in told


def with_struct(one):
    """Has the secret in meta.email."""
    return proto(one, "struct", """import "google/protobuf/struct.proto";
      message S { google.protobuf.Struct meta = 1; string note = 2; }""") + (
        field(1, field(1, field(1, b"email"),
                       field(2, field(3, CARD.encode())))) + field(2, b"n"))


def test_a_fix_may_not_copy_from_a_struct(one, topic):
    one.op.apply(f"""topics = {{ {topic} = {{ serializers = {{
      {{ "once", on_error = "dead_letter" }},
      {redact("meta.email")} }} }} }}""")
    send(one, topic, with_struct(one))
    replay = ["dlq", "replay", topic, "--fix", "fix"]
    assert "the fix" in one.op.run(*replay, code=1)
    one.op.run(*replay, "--option", "note=ok")
