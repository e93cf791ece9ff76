"""Standard types, decimals and plain bytes of Confluent's serializers."""
import base64
import importlib
import json
import pkgutil
import random
from decimal import Decimal

import google.type
import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.common.protobuf import decimal_to_protobuf
from confluent_kafka.schema_registry.confluent import meta_pb2
from confluent_kafka.schema_registry.confluent.type import (
    decimal_pb2, variant_pb2)
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

import calls
import formats
from pipelines import Operator
from records import batch
from registries import framed, record, serving_registry
from serving import read

pytestmark = pytest.mark.ours

FILES = [meta_pb2.DESCRIPTOR, variant_pb2.DESCRIPTOR, *(
    importlib.import_module(f"google.type.{module.name}").DESCRIPTOR
    for module in pkgutil.iter_modules(google.type.__path__))]
MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 28, "scale": 2}
BIG = "12345678901234567890.0"
TOTALS = ["-20.00", "12.50", "993.60", "1000.00", "1998.52",
          BIG + "1", BIG + "2"]
PRICE = """syntax = "proto3"; import "confluent/type/decimal.proto";
    message Price { confluent.type.Decimal d = 1; }"""


def message_class(name, **types):
    """A message whose fields have these standard types."""
    pool = descriptor_pool.Default()
    file = descriptor_pb2.FileDescriptorProto(
        name=f"{name}.proto", syntax="proto3",
        dependency=[it.name for it in [*FILES, decimal_pb2.DESCRIPTOR]])
    fields = file.message_type.add(name=name).field
    enums = {it.full_name for of in FILES
             for it in of.enum_types_by_name.values()}
    for number, (field, kind) in enumerate(types.items(), 1):
        fields.add(name=field, number=number, type_name="." + kind,
                   label="LABEL_OPTIONAL",
                   type="TYPE_ENUM" if kind in enums else "TYPE_MESSAGE")
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(name))


def send(one, topic, values, serializer=None):
    """Creates the topic with these values, and returns their bytes."""
    if serializer:
        context = SerializationContext(topic, MessageField.VALUE)
        values = [serializer(value, context) for value in values]
    with one.connect() as raw:
        calls.create(raw, topic)
        calls.append(raw, topic, batch(values))
    return values


def decoded(one, topic):
    return [json.loads(row.get("decoded", "null"))
            for row in one.consume(topic)]


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("standard")) as made:
        made.client = SchemaRegistryClient({"url": made.registry.url})
        made.op = Operator(made.path, made.broker.dir())
        schema = record("Sale", total=["null", MONEY], code="string",
                        tax=record("Tax", total="string"),
                        items=formats.array(record("Item", price=MONEY)))
        send(made, "avro", [
            {"total": Decimal(it), "code": it, "tax": {"total": it},
             "items": [{"price": Decimal(it)}]} for it in TOTALS],
            AvroSerializer(made.client, json.dumps(schema)))
        sale = message_class("Sale", total="confluent.type.Decimal",
                             rate="google.type.Decimal",
                             paid="google.type.Money")
        send(made, "proto", [
            sale(total=decimal_to_protobuf(Decimal(it), 2), rate={"value": it},
                 paid={"currency_code": "EUR" if it == "12.50" else "USD"})
            for it in TOTALS], ProtobufSerializer(sale, made.client))
        send(made, "json",
             [json.dumps({"total": it}).encode() for it in TOTALS])
        yield made


def fill(luck, message):
    """Sets every field, in random order because of oneofs."""
    fields = list(message.DESCRIPTOR.fields)
    for field in luck.sample(fields, len(fields)):
        value = getattr(message, field.name)
        if formats.map_entry(field):
            value["a"] = "b"
        elif field.message_type:
            fill(luck, value.add() if field.is_repeated else value)
        elif field.is_repeated:
            value.append(formats.make_scalar(luck, field))
        elif field.type == field.TYPE_FLOAT:
            setattr(message, field.name, luck.randrange(99) / 4)
        else:
            setattr(message, field.name, formats.make_scalar(luck, field))
    return message


def test_every_standard_type_is_decoded_from_a_descriptor_and_from_text(one):
    types = {it.name.lower(): it.full_name for file in FILES for it in [
        *file.message_types_by_name.values(),
        *file.enum_types_by_name.values()]}
    kind, luck = message_class("Standard", **types), random.Random(1)
    values = [kind(), *(fill(luck, kind()) for _ in range(60))]
    assert len({it.month for it in values}) == 13
    wanted = json.loads(json.dumps(
        [formats.proto_table(it) for it in values],
        default=lambda data: base64.b64encode(data).decode()))
    sent = send(one, "compiled", values, ProtobufSerializer(kind, one.client))
    assert decoded(one, "compiled") == wanted

    imports = "".join(f'import "{file.name}";' for file in FILES)
    fields = "".join(f"{types[name]} {name} = {n};"
                     for n, name in enumerate(types, 1))
    schema_id = one.registry.register(
        "text", f'syntax = "proto3"; {imports} message T {{ {fields} }}',
        "PROTOBUF")
    send(one, "text", [framed(schema_id, data[5:]) for data in sent])
    assert decoded(one, "text") == wanted

    # The encoder refuses times that are out of range, as random ones are.
    valid = [{**it, "interval": None, "datetime": None} for it in wanted]
    one.run("produce", "compiled", "--encode",
            data="\n".join(map(json.dumps, valid)))
    got = [kind.FromString(data[6:]) for _, data in read(one, "compiled")]
    assert got[:len(values)] == values
    for it in values:
        it.ClearField("interval")
        it.ClearField("datetime")
    assert got[len(values):] == values


def test_a_protobuf_decimal_is_text(one):
    kind = message_class("Price", d="confluent.type.Decimal")
    luck = random.Random(1)
    pairs = [(0, -3), (0, 2), (-2**1023, -300), (-2**1023, 300), *(
        (formats.make_integer(luck, 100), luck.randint(-5, 35))
        for _ in range(99))]
    cases = {kind(d={"value": n.to_bytes(128, signed=True),
                     "scale": scale}).SerializeToString():
             f"{Decimal(f'{n}e{-scale}'):f}" for n, scale in pairs}
    cases |= {b"\n\0": "0", b"\n\2\x18\1\n\3\n\1\7": "0.7"}  # empty; merged
    for data, scale in (b"\1" * 129, 0), (b"\1", 301), (b"\1", -2**31):
        cases[kind(d={"value": data, "scale": scale}).SerializeToString()] = {
            "value": base64.b64encode(data).decode(), "precision": 0,
            "scale": scale}
    schema_id = one.registry.register("price", PRICE, "PROTOBUF")
    send(one, "price", [framed(schema_id, b"\0" + data) for data in cases])
    assert [it["d"] for it in decoded(one, "price")] == [*cases.values()]


def test_a_reference_replaces_a_standard_file(one):
    one.registry.register("mine", """syntax = "proto3"; package confluent.type;
        message Decimal { string digits = 1; }""", "PROTOBUF")
    schema_id = one.registry.register("own", PRICE, "PROTOBUF", references=[
        {"name": "confluent/type/decimal.proto", "subject": "mine",
         "version": 1}])
    send(one, "own", [framed(schema_id, b"\0\n\3\n\0017")])
    assert decoded(one, "own") == [{"d": {"digits": "7"}}]


def test_only_bytes_at_the_top_have_no_length(one):
    values = [b"hello", b"\4hi", b"\0", b""]
    for topic, schema in ("bare", '"bytes"'), ("union", '["null", "bytes"]'):
        send(one, topic, values, AvroSerializer(one.client, schema))
        assert [*map(base64.b64decode, decoded(one, topic))] == values
    send(one, "cents", [b"\2\5", b"\1" * 129],
         AvroSerializer(one.client, json.dumps(MONEY)))
    assert decoded(one, "cents") == ["5.17", None]


def test_views_compare_decimals_as_numbers_and_strings_as_text(one):
    tests = {"{ min = 1000 }": [3, 4, 5, 6], '{ min = "1000" }': [3, 4, 5, 6],
             '{ min = "200", max = "1000" }': [2, 3], "{ max = -3.5 }": [0],
             f'{{ min = "{BIG}2" }}': [6],
             '{ 12.5, "1000", "993.60" }': [1, 2, 3],
             '{ prefix = "99" }': [2], '{ min = "1,000" }': [],
             "{ exists = false }": []}
    cases = [(topic, "total", *test) for topic in ("avro", "proto")
             for test in tests.items()] + [
        ("avro", "items.0.price", "{ max = 999 }", [0, 1, 2]),
        ("proto", "rate.value", "{ max = 999 }", [0, 1, 2]),
        ("proto", "paid.currency_code", '"EUR"', [1]),
        ("avro", "code", '{ min = "2" }', [2]),
        ("avro", "code", "{ min = 2 }", []),
        ("avro", "code", '"12.5"', []),
        ("json", "total", '{ min = "2" }', [2])]
    views = "".join(
        f'v{n} = {{ from = "{topic}", '
        f'where = {{ ["value.{path}"] = {test} }} }},'
        for n, (topic, path, test, _) in enumerate(cases))
    assert "4 of" in one.op.apply(
        "topics = { avro = {}, proto = {}, json = {} } "
        f"views = {{ {views} }}")
    for n, case in enumerate(cases):
        assert [row["offset"] for row in one.consume(f"v{n}")] == case[-1], case


@pytest.mark.parametrize("source,field", [
    ("avro", "code"), ("proto", "paid.currency_code")])
def test_a_decimal_stays_a_number_behind_a_mask(one, source, field):
    topic = f"masked_{source}"
    send(one, topic, [data for _, data in read(one, source)])
    one.op.apply(f"""topics = {{ {topic} = {{ serializers = {{
          {{ "redact", mask = {{ "{field}" }}, on = "fetch" }} }} }} }}
        views = {{ small_{source} = {{ from = "{topic}",
          where = {{ ["value.total"] = {{ min = 0, max = 100 }} }} }} }}""")
    (shown,) = decoded(one, f"small_{source}")
    assert shown["total"] == "12.50" and "***" in str(shown)
    assert "as text" in warning(one, "select max(TOTAL) from SALES", topic)


def test_a_standard_enum_matches_by_name_and_by_number(one):
    kind = message_class("Due", m="google.type.Month")
    send(one, "due", [kind(m=n) for n in range(14)],
         ProtobufSerializer(kind, one.client))
    one.op.apply("""topics = { due = {} } views = { some = { from = "due",
        where = { ["value.m"] = { 0, 2, "MAY", 13 } } } }""")
    assert [row["offset"] for row in one.consume("some")] == [0, 2, 5, 13]
    for test, count in (">10", 3), ("!=MAY,6", 12):
        assert len(one.rows("consume", "due", "--to", "end", "--where",
                            "value.m" + test)) == count
    assert warning(one, "select max(decoded ->> 'm') from SALES", "due") == ""


@pytest.mark.parametrize("field", ["day", "month", "d", "days.0", "day.year"])
def test_by_field_keeps_the_partitions_of_undecoded_types(one, field):
    """Each record has a twin in JSON, with the text that must be hashed."""
    schema_id = one.registry.register("placed", """syntax = "proto3";
        import "google/type/date.proto"; import "google/type/month.proto";
        import "confluent/type/decimal.proto";
        message P { repeated google.type.Date days = 1;
          google.type.Date day = 2; google.type.Month month = 3;
          confluent.type.Decimal d = 4; }""", "PROTOBUF")
    one.op.apply(f"""topics = {{ ["{field}"] = {{ partitions = 5, partitioner =
        {{ "by-field", field = "{field}", on_error = "reject" }} }} }}""")
    values = []
    for n in range(1, 13):
        day, d = bytes([8, n]), bytes([10, 1, n])
        text = base64.b64encode(d if field == "d" else day).decode()
        values += [
            framed(schema_id, b"\0\n\2%b\x12\2%b\x18%c\x22\3%b" % (
                day, day, n, d)),
            json.dumps({"days": [text], "d": text, "month": n, "day":
                        text if field == "day" else {"year": n}}).encode()]
    with one.connect() as raw:
        calls.append(raw, field, batch(values))
    places = {row["v"]: row["partition"] for row in one.rows(
        "sql", "select lower(hex(value)) as v, partition from records "
        f"where topic = '{field}'")}
    found = [places[value.hex()] for value in values]
    assert found[::2] == found[1::2] and len(set(found)) > 1


def test_consume_compares_decimals_as_numbers(one):
    command = ["consume", "avro", "--to", "end", "--where"]
    for test, wanted in ("<1000", [0, 1, 2]), ("!=12.5,1000,-20", [2, 4, 5, 6]):
        rows = one.rows(*command, "value.total" + test)
        assert [row["offset"] for row in rows] == wanted
    assert "no record meets" in one.run(*command, "value.total<-20")[1]


def warning(one, query, topic="avro"):
    return one.run("sql", query.replace("TOTAL", "decoded ->> 'total'").replace(
        "SALES", f"records where topic = '{topic}'"))[1]


@pytest.mark.parametrize("query", [
    "select max(TOTAL) from SALES",
    "select min(json_extract(decoded, '$.\"total\"')) from SALES",
    "select max(decoded ->> '$.items[0].price') from SALES",
    "select max(decoded -> 'items' -> 0 ->> 'price') from SALES",
    "select max(i.value ->> 'price') from (select decoded as d from SALES), "
    "json_each(d, '$.items') i",
    "select max(case when offset > 3 then 0 else TOTAL end) from SALES",
    "select 1 from SALES order by partition, ifnull(TOTAL, 0) desc limit 1",
    "select offset, TOTAL from SALES order by 2 desc",
    "select TOTAL as t from SALES union select 1 order by t",
    "select rank() over (order by TOTAL) from SALES",
    "with s(t) as (select TOTAL from SALES) select 1 from s order by t",
    "select 1 from SALES and TOTAL < '1000'",
    "select 1 from SALES and 1000 < TOTAL",
    "select 1 from SALES and TOTAL between '1' and '5'",
    "select 1 from SALES and TOTAL > (select avg(TOTAL) from SALES)",
    "select 1 from SALES and TOTAL = 12.5",
    "select 1 from SALES and TOTAL in ('7', '12.5')"])
def test_sql_warns_of_a_decimal_as_text(one, query):
    assert "is compared as text" in warning(one, query)


@pytest.mark.parametrize("query", [
    "select max(cast(TOTAL as real)), min(TOTAL + 0) from SALES",
    "select max(abs(TOTAL)), min(round(TOTAL)) from SALES",
    "select sum(TOTAL) > 5, avg(TOTAL) > 5, count(TOTAL) > 5 from SALES",
    "select max(decoded ->> 'code') from SALES",
    "select max(decoded ->> '$.tax.total') from SALES",
    "select TOTAL, count(*) from SALES group by TOTAL order by 2 limit 5, 1",
    "select TOTAL as t from SALES order by t + 0, 1 * t",
    "select cast(t as real) t from (select TOTAL t from SALES) order by t",
    "select rank() over (partition by TOTAL order by offset) from SALES",
    "select 1 from SALES and TOTAL = '12.50' and TOTAL is not null",
    "select 1 from SALES and TOTAL > cast(1000 as real) and TOTAL > offset",
    "select max(TOTAL), (select sum(TOTAL) from SALES) from records "
    "where topic = 'json'"])
def test_sql_does_not_warn_of_a_correct_query(one, query):
    assert warning(one, query) == ""


def test_the_warning_depends_on_the_records_of_each_query(one):
    query = "select max(TOTAL) from SALES; select TOTAL from SALES"
    assert warning(one, query, "proto").count("the decimal $.total is") == 1
    assert warning(one, query, "json") == ""
