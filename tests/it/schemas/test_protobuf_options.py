"""A .proto file with custom options has one id, as text and as a descriptor."""
import base64
import importlib
import random

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.confluent import meta_pb2
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pool, message_factory, text_format
from google.protobuf.descriptor_pb2 import FileDescriptorSet

from formats import PROTOS, compile_proto, fill, message_class
from proto_files import PROTO3, TOOLS, compile_file, encoded
from registries import LISTENER, Registry, body, serving_registry
from views import Site

pytestmark = pytest.mark.ours

KINDS = ["File", "Message", "Field", "Oneof", "Enum", "EnumValue", "Service",
         "Method"]
DESCRIPTOR = 'import "google/protobuf/descriptor.proto"; '
MARKS = PROTO3 + "package marks; " + DESCRIPTOR + """
    message Rule { int32 least = 1; repeated string tags = 2; Rule inner = 3; }
    extend google.protobuf.FieldOptions {
      bool personal = 5001 [targets = TARGET_TYPE_FIELD];
      Rule rule = 5002;
      repeated float steps = 5003;
      int32 lint = 5004 [retention = RETENTION_SOURCE]; }""" + "".join(
    f"extend google.protobuf.{kind}Options {{ int32 on_{kind} = 5000; }}"
    for kind in KINDS)


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("options")) as one:
        one.registry.call("PUT", "/config", {"compatibility": "NONE"})
        one.registry.register("marks.proto", MARKS, "PROTOBUF")
        yield one.registry


@pytest.fixture
def compiled(tmp_path):
    compile_file(tmp_path, MARKS, name="marks.proto")
    return lambda text, *flags: encoded(compile_file(tmp_path, text, *flags))


def user(options, name="User"):
    return (f'{PROTO3} package marks.app; import "marks.proto"; '
            f"message {name} {{ string email = 1 [{options}]; }}")


def refer(*names, version=1):
    return [{"name": name, "subject": name, "version": version}
            for name in names]


def add(api, schema, subject="s", **more):
    return api.register(subject, schema, "PROTOBUF",
                        **{"references": refer("marks.proto")} | more)


@pytest.mark.parametrize("order", [1, -1])
def test_the_values_of_options_count_but_not_their_spelling(api, compiled,
                                                            order):
    groups = [
        ["(personal) = true", "(.marks.personal) = true"],
        ["(personal) = false"],
        ["(rule).least = -16, (rule).tags = 'a', (rule).tags = 'b'",
         "(marks.rule) = { tags: ['a', '\\x62']; least: -0x10 }"],
        ["(rule) = { tags: ['b', 'a'], least: -16 }"],
        ["(rule).inner.least = 0", "(rule) = { inner <> tags: [] }"],
        ["(rule) = {}"],
        ["(steps) = 0.1, (personal) = true, (steps) = 2",
         "(personal) = true, (steps) = 1e-1, (steps) = 2.0"]]
    ids = []
    for group in groups:
        texts = [user(options, f"User{order + 1}") for options in group]
        forms = [*texts, *map(compiled, texts)][::order]
        ids.append(add(api, forms[0], f"order{order}"))
        for n, form in enumerate(forms):
            assert add(api, form, f"order{order}") == ids[-1], group
            assert add(api, form, f"other{n}") == ids[-1], group
    assert len(set(ids)) == len(groups) == len(
        api.get(f"/subjects/order{order}/versions"))


def test_each_place_of_an_option_counts(api, compiled):
    template = PROTO3 + """import "marks.proto";
        import "google/type/money.proto"; option %s;
        message A { option %s; message B {} map<string, B> m = 1 [%s];
          oneof o { option %s; google.type.Money price = 2; } }
        enum E { option %s; Z = 0 [%s]; }
        service S { option %s; rpc Get (A) returns (A) { option %s; } }"""
    texts = [template % tuple(f"(marks.on_{kind}) = {int(kind == changed)}"
                              for kind in KINDS) for changed in [None, *KINDS]]
    ids = [add(api, text) for text in texts]
    assert len(set(ids)) == len(texts)
    assert [add(api, compiled(text)) for text in texts] == ids


@pytest.mark.parametrize("syntax", ["proto2", "proto3"])
def test_random_values_of_every_type(api, compiled, tmp_path, syntax):
    source = "\n".join(line for line in PROTOS[syntax].splitlines()
                       if " group " not in line)
    kind = message_class(compile_proto(tmp_path, source), "a.b.All")
    api.register("x.proto", source, "PROTOBUF")
    ids, luck = set(), random.Random(1)
    for _ in range(6):
        value = text_format.MessageToString(fill(luck, kind()))
        text = (f'{PROTO3} {DESCRIPTOR} import "x.proto"; extend '
                "google.protobuf.FileOptions { a.b.All all = 5000; } "
                f"option (all) = {{ {value} }};")
        first, second = (add(api, form, references=refer("x.proto", version=-1))
                         for form in (text, compiled(text)))
        assert first == second and first not in ids, value
        ids.add(first)


def test_options_that_no_descriptor_has_still_tell_texts_apart(api, compiled):
    texts = [user(options, "Linted") for options in (
        "(lint) = 1", "(lint) = 2", "(unknown) = 1", "(unknown) = 2",
        "(rule) = 1", "(rule) = {" + "inner {" * 5000 + "}" * 5001)]
    ids = [add(api, text) for text in texts]
    assert len(set(ids)) == len(texts)
    assert add(api, compiled(texts[1])) == ids[1]


def test_the_options_of_confluent_need_no_reference(api, compiled, tmp_path):
    files = FileDescriptorSet()
    for file in *meta_pb2.DESCRIPTOR.dependencies, meta_pb2.DESCRIPTOR:
        file.CopyToProto(files.file.add())
    (tmp_path / "set").write_bytes(files.SerializeToString())
    texts = [PROTO3 + f"""import "confluent/meta.proto"; message A {{
        bytes a = 1 [(confluent.field_meta) = {{ tags: "{tag}", params: [
          {{ key: "scale", value: "2" }}, {{ key: "a", value: "" }}] }}]; }}"""
             for tag in ("PII", "PUB")]
    ids = [add(api, text, references=[]) for text in texts]
    assert ids[0] != ids[1] and ids == [
        add(api, compiled(text, f"--descriptor_set_in={tmp_path}/set"),
            references=[]) for text in texts]


def test_a_file_with_two_ids_keeps_them_and_its_users_match(api, compiled):
    """Earlier releases and other registries give each form an id."""
    def using(version):
        return [{"name": "marks.proto", "subject": "two", "version": version}]

    forms = {700_001: MARKS, 700_002: compiled(MARKS),
             700_003: MARKS.replace("TYPE_FIELD", "TYPE_ONEOF")}
    api.call("PUT", "/mode/two", {"mode": "IMPORT"})
    for number, form in forms.items():
        api.register("two", form, "PROTOBUF", id=number)
    for number, form in forms.items():
        assert api.register("two", form, "PROTOBUF") == number
    text = user("(personal) = true", "Two")
    first = add(api, text, references=using(1))
    assert add(api, compiled(text), references=using(2)) == first
    assert add(api, compiled(text), references=using(3)) != first


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("more,status", [("", 200), ("message B {}", 404)])
def test_forms_with_other_indexes_get_two_ids(api, compiled, order, more,
                                              status):
    name = f"M{status + order}"
    text = f"""{PROTO3} import "marks.proto"; message {name} {{
        map<int32, A> m = 1 [(marks.personal) = true]; message A {{}} {more} }}
        """
    first, second = [text, compiled(text)][::order]
    number = add(api, first, name)
    sent = body(second, "PROTOBUF", references=refer("marks.proto"))
    assert api.request("POST", f"/subjects/{name}", sent)[0] == status
    assert api.call("POST", f"/subjects/{name}/versions?normalize=true",
                    sent)["id"] != number


@pytest.mark.parametrize("count,ids", [(400, 1), (500, 2)])
def test_a_very_large_file_is_not_parsed_for_a_comparison(api, compiled, count,
                                                          ids):
    fields = "".join(f"int32 {'f' * 400}{n} = {n};" for n in range(1, count))
    text = user("(personal) = true") + f"message Large {{ {fields} }}"
    assert len({add(api, text), add(api, compiled(text))}) == ids


def test_a_schema_whose_reference_is_deleted_is_not_reused(api, compiled):
    text = user("(personal) = true", "Gone")
    api.register("copy", MARKS, "PROTOBUF")
    first = add(api, text, "gone", references=[
        {"name": "marks.proto", "subject": "copy", "version": 1}])
    for subject in "gone", "copy":
        api.call("DELETE", f"/subjects/{subject}")
    assert add(api, compiled(text), "gone") != first


def test_damaged_options_are_compared_or_refused(api, compiled):
    text = user("(rule) = { inner { least: -1 } tags: ['a'] }, (steps) = 1.5",
                "Damaged")
    add(api, text, "damaged")
    luck, statuses = random.Random(2), set()
    forms = [text.encode(), base64.b64decode(compiled(text))]
    for n in range(200):
        data = bytearray(forms[n % 2])
        data[-luck.randint(5, 50)] ^= 1 << luck.randrange(7)
        statuses.add(api.request("POST", "/subjects/damaged", body(
            (base64.b64encode(data) if n % 2 else data).decode(), "PROTOBUF",
            references=refer("marks.proto")))[0])
    assert statuses - {200} == {404, 422}


def test_the_files_of_googleapis_are_found_by_their_descriptors(api):
    def visit(file):
        imports = [it for it in file.dependencies
                   if not it.name.startswith("google/protobuf/")]
        references = refer(*map(visit, imports))
        text = (TOOLS.parent / file.name).read_text()
        assert add(api, text, file.name, references=references) == add(
            api, base64.b64encode(file.serialized_pb).decode(), file.name,
            references=references)
        return file.name

    visit(importlib.import_module(
        "google.cloud.location.locations_pb2").DESCRIPTOR)


def test_python_uses_a_declared_readonly_subject(tmp_path, start_broker):
    pool = descriptor_pool.Default()
    for name, text in ("marks", MARKS), ("user", user("(personal) = true")):
        pool.Add(compile_file(tmp_path, text, name=f"{name}.proto"))
    site = Site(tmp_path).start(start_broker, """schemas = {
        ["*"] = { mode = "readonly" },
        ["marks.proto"] = { schema = include "marks.proto" },
        ["t-value"] = { schema = include "user.proto",
                        references = { ["marks.proto"] = "marks.proto" } } }
        """, **LISTENER)
    kind = message_factory.GetMessageClass(
        pool.FindMessageTypeByName("marks.app.User"))
    context, url = SerializationContext("t", "value"), Registry(
        site.broker.log).url
    for registers in True, False:
        with SchemaRegistryClient({"url": url}) as client:
            value = ProtobufSerializer(kind, client, {
                "auto.register.schemas": registers})(kind(email="a"), context)
        with SchemaRegistryClient({"url": url}) as client:
            assert ProtobufDeserializer(kind, {}, client)(
                value, context).email == "a"
    site.run("plan")
    (tmp_path / "user.proto").write_text(user("(personal) = false"))
    assert "new version 2" in site.run("plan", code=2)
