"""Protobuf as text and as a descriptor, compared with protoc."""
import base64
import functools
import json
import random

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pool, message_factory
from google.protobuf.descriptor_pb2 import (
    FileDescriptorProto,
    FileDescriptorSet,
)
from proto_files import PROTO3, compile_file, encoded
from random_protos import RandomProto
from registries import body, serving_registry

pytestmark = pytest.mark.ours


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("forms")) as one:
        yield one.registry


@pytest.fixture
def compiled(tmp_path):
    return functools.partial(compile_file, tmp_path)


def text_of(api, schema_id):
    return api.get(f"/schemas/ids/{schema_id}")["schema"]


def descriptor_of(api, schema_id):
    return FileDescriptorProto.FromString(base64.b64decode(
        api.get(f"/schemas/ids/{schema_id}?format=serialized")["schema"]))


def with_entries_last(file):
    messages = list(file.message_type)
    for message in messages:
        message.nested_type.sort(key=lambda nested: nested.options.map_entry)
        messages.extend(message.nested_type)
    return file


def plain(file):
    """The file without default JSON names and empty options of methods."""
    scopes = [file, *file.message_type]
    for scope in scopes:
        scopes.extend(getattr(scope, "nested_type", []))
        for field in [*getattr(scope, "field", []), *scope.extension]:
            first, *rest = field.name.split("_")
            if field.json_name == first + "".join(
                    word[:1].upper() + word[1:] for word in rest):
                field.ClearField("json_name")
    for service in file.service:
        for method in service.method:
            if not method.options.ListFields():
                method.ClearField("options")
    return file


def test_random_texts_give_the_descriptor_of_protoc_and_its_id(api, compiled):
    for seed in range(30):
        text = RandomProto(seed).text
        file = compiled(text, "--include_source_info", name="other.proto")
        first = api.register(f"s{seed}", text, "PROTOBUF")
        assert descriptor_of(api, first) == plain(
            with_entries_last(compiled(text))), seed
        assert api.register(f"s{seed}", encoded(file), "PROTOBUF") == first
        assert text_of(api, first) == text


def test_random_descriptors_give_a_text_that_compiles_to_them(api, compiled):
    for seed in range(30, 60):
        file = with_entries_last(compiled(RandomProto(seed).text))
        first = api.register(f"s{seed}", encoded(file), "PROTOBUF")
        assert descriptor_of(api, first) == file
        text = text_of(api, first)
        assert plain(with_entries_last(compiled(text))) == plain(file), seed
        assert api.register(f"s{seed}", text, "PROTOBUF") == first


def test_only_a_map_before_a_message_is_printed_as_an_entry(api, compiled):
    file = compiled(PROTO3 + """enum E { Z = 0; } message A {
        map<string, B> early = 1; message B {} map<int32, E> late = 2; }""")
    first = api.register("entries", encoded(file), "PROTOBUF")
    text = text_of(api, first)
    assert text == """syntax = "proto3";

message A {
  message EarlyEntry {
    option map_entry = true;
    string key = 1;
    .A.B value = 2;
  }
  message B {
  }
  repeated .A.EarlyEntry early = 1;
  map<int32, .E> late = 2;
}

enum E {
  Z = 0;
}
"""
    assert api.register("entries", text, "PROTOBUF") == first
    other = api.register("explicit", text + "message C {}", "PROTOBUF")
    assert (descriptor_of(api, other).message_type[0]
            == plain(file).message_type[0])


def test_custom_options_count_but_are_not_in_the_other_form(api, compiled):
    template = PROTO3 + """import "google/protobuf/descriptor.proto";
        extend google.protobuf.FieldOptions { A tag = 5000; }
        message A { string s = 1 [%s deprecated = true]; }"""
    a, b, same = (template % f"(tag) = {value},"
                  for value in ['{s: "}"}', '{s: "b"}', "{ s:'}' }"])
    ids = [api.register("custom", schema, "PROTOBUF") for schema in
           [a, encoded(compiled(b)), encoded(compiled(a)), b]]
    assert ids[0] != ids[1] and ids[:2] == ids[2:]
    assert api.register("custom", same, "PROTOBUF") == ids[0]
    assert descriptor_of(api, ids[0]) == plain(compiled(template % ""))
    assert compiled(text_of(api, ids[1])) == compiled(template % "")


def test_an_edition_stays_a_descriptor_and_its_features_count(api, compiled):
    def edition(option):
        return encoded(compiled(
            f'edition = "2023"; message A {{ A a = 1 {option}; }}'))

    first = api.register("edition", edition(""), "PROTOBUF")
    assert text_of(api, first) == edition("")
    for feature, said in [("field_presence = LEGACY_REQUIRED", "required"),
                          ("message_encoding = DELIMITED", "A to group A")]:
        assert said in api.register(
            "edition", edition(f"[features.{feature}]"), "PROTOBUF", 40901)


def test_python_uses_a_text_with_references_and_undefined_types(api, compiled):
    part = PROTO3 + "package forms; message Part { int32 n = 1; }"
    text = PROTO3 + """package forms; import "forms/part.proto";
        import "google/type/money.proto"; import "google/type/month.proto";
        import "confluent/type/decimal.proto";
        import "google/protobuf/timestamp.proto";
        message Order { google.type.Money price = 1; Part part = 2;
          map<string, google.type.Month> due = 3;
          optional confluent.type.Decimal rate = 4;
          repeated google.type.Month months = 5 [packed = true];
          google.protobuf.Timestamp at = 6; }"""
    name = "forms/part.proto"
    api.register(name, part, "PROTOBUF")
    first = api.register("orders-value", text, "PROTOBUF", references=[
        {"name": name, "subject": name, "version": 1}])
    compiled(PROTO3 + "package confluent.type; message Decimal {}",
             name="confluent/type/decimal.proto")
    pool = descriptor_pool.Default()
    pool.Add(compiled(part, name=name))
    pool.Add(compiled(text, name="forms/order.proto"))
    kind = message_factory.GetMessageClass(
        pool.FindMessageTypeByName("forms.Order"))
    order = kind(price={"units": 3}, part={"n": 4}, due={"a": 5}, months=[6],
                 rate={"scale": 2}, at={"seconds": 7})
    context = SerializationContext("orders", "value")
    with SchemaRegistryClient({"url": api.url}) as client:
        value = ProtobufSerializer(kind, client)(order, context)
    assert int.from_bytes(value[1:5], "big") == first
    with SchemaRegistryClient({"url": api.url}) as client:
        assert ProtobufDeserializer(kind, {}, client)(value, context) == order
    assert not descriptor_of(api, first).message_type[0].field[0].HasField(
        "type")


def test_a_descriptor_may_be_wrapped_but_not_be_a_set(api, compiled):
    file = compiled(RandomProto(60).text)
    wrapped = base64.encodebytes(file.SerializeToString()).decode()
    first = api.register("wrapped", wrapped, "PROTOBUF")
    assert api.get(f"/schemas/ids/{first}?format=serialized")[
        "schema"] == encoded(file)
    assert "send one of its files" in api.register(
        "set", encoded(FileDescriptorSet(file=[file])), "PROTOBUF", 42201)


def test_a_damaged_descriptor_is_refused_or_can_be_printed(api, compiled):
    chance, statuses = random.Random(1), set()
    files = [compiled(RandomProto(seed).text) for seed in (61, 62)]
    for n in range(300):
        damaged = bytearray(files[n % 2].SerializeToString())
        damaged[chance.randrange(len(damaged))] ^= 1 << chance.randrange(8)
        status, answer = api.request(
            "POST", f"/subjects/damaged{n}/versions",
            body(base64.b64encode(damaged).decode(), "PROTOBUF"))
        statuses.add(status)
        if status == 200:
            assert text_of(api, json.loads(answer)["id"]).startswith("syntax")
        else:
            assert json.loads(answer)["error_code"] == 42201, answer
    assert statuses == {200, 422}


@pytest.mark.parametrize("name", ["option", "reserved"])
def test_an_enum_value_that_text_cannot_have_is_refused(api, name):
    file = FileDescriptorProto(
        enum_type=[{"name": "E", "value": [{"name": name, "number": 0}]}])
    assert f"E.{name} is a keyword" in api.register(
        "keyword", encoded(file), "PROTOBUF", 42201)


def test_a_deep_descriptor_is_refused(api):
    file = FileDescriptorProto()
    message = file.message_type.add(name="A")
    for _ in range(31):
        message = message.nested_type.add(name="A")
    assert "more than 31 deep" in api.register(
        "deep", encoded(file), "PROTOBUF", 42201)


def test_a_large_text_gives_a_whole_descriptor(api, compiled):
    text = PROTO3 + f'option java_package = "{"a" * 1_000_000}"; message A {{}}'
    first = api.register("large", text, "PROTOBUF")
    assert descriptor_of(api, first) == compiled(text)
