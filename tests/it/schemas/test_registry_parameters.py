"""Each parameter and body member of Confluent's API, on our routes.

The expected answers were read from the source of Confluent's registry.
"""
import json
import re

import fastavro
import pytest
from confluent_kafka.schema_registry import (
    Metadata, MetadataProperties, Schema, SchemaRegistryClient,
    ServerConfig)

from registries import body, record, serving_registry

pytestmark = pytest.mark.ours

INT = body('"int"')
LEVEL = {"compatibilityLevel": "BACKWARD"}
OWNER = {"properties": {"owner": "sales"}}


def refer(*subjects):
    return [{"name": one, "subject": one, "version": 1} for one in subjects]


def version(subject, number, schema_id, text, **more):
    return {"subject": subject, "version": number, "id": schema_id,
            "schema": f'"{text}"', **more}


A1, A2 = version("a", 1, 1, "int"), version("a", 2, 2, "long")
A3 = version("a", 3, 3, "float", deleted=True)


@pytest.fixture(scope="module")
def fixed(tmp_path_factory):
    """No test changes it. Subject b and a's version 3 are deleted."""
    with serving_registry(tmp_path_factory.mktemp("fixed")) as one:
        api = one.registry
        for subject, text in zip(
            "aaabc", ("int", "long", "float", "int", "int"), strict=True
        ):
            api.register(subject, f'"{text}"')
        for text in '"int"', '"long"':  # ids 4 and 5
            api.register(
                "d", text, references=[{**refer(":.:a")[0], "version": 2}]
            )
        api.call("DELETE", "/subjects/a/versions/3")
        api.call("DELETE", "/subjects/b")
        api.call("PUT", "/config/c", {"compatibility": "FULL"})
        yield api


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("parameters")) as one:
        yield one


@pytest.fixture
def api(served):
    return served.registry


# A request, its body if it has one, and the answer or the error's code.
TABLE = [
    ("GET /subjects?deleted=true", list("abcd")),
    ("GET /subjects?deletedOnly=true", ["b"]),
    ("GET /subjects?deletedOnly=true&deleted=true", ["b"]),
    ("GET /subjects?deletedOnly=false&offset=0&limit=-1", list("acd")),
    ("GET /subjects?offset=1&limit=1", ["c"]),
    ("GET /subjects?offset=3", []),
    ("GET /subjects?offset=2147483647", []),
    ("GET /subjects?offset=1&limit=99999999999999999999", ["c", "d"]),
    ("GET /subjects?offset=x&limit=0&unknown=1", list("acd")),
    ("GET /subjects?subjectPrefix=:*:c", ["c"]),
    ("GET /subjects?subjectPrefix=:.:", list("acd")),
    ("GET /subjects?subjectPrefix=:.other:", []),
    ("GET /subjects/:.:a/versions", [1, 2]),
    ("GET /subjects/a/versions?deletedOnly=true", [3]),
    ("GET /subjects/b/versions?deletedOnly=true", [1]),
    ("GET /subjects/c/versions?deletedOnly=true", []),
    ("GET /subjects/new/versions?deletedOnly=true", 40401),
    ("GET /subjects/a/versions?deleted=true&offset=1", [2, 3]),
    ("GET /subjects/a/versions?limit=1", [1]),
    ("GET /subjects/a/versions/3?deleted=true", A3),
    ("GET /subjects/a/versions/3/schema?deleted=true", "float"),
    ("GET /subjects/a/versions/1?format=x&referenceFormat=x&findTags=*", A1),
    ("GET /subjects/a/versions/latest/referencedby", [4, 5]),
    ("GET /subjects/b/versions/latest/referencedby", []),
    ("GET /subjects/a/versions/2/referencedby?offset=1&limit=1", [5]),
    ("GET /schemas?offset=1&limit=2", [A2, {**A1, "subject": "c"}]),
    ("GET /schemas?offset=2147483647", []),
    ("GET /schemas?subjectPrefix=a&deleted=true&aliases=true", [A1, A2, A3]),
    ("GET /schemas?subjectPrefix=a&latestOnly=true&ruleType=", [A2]),
    ("GET /schemas?ruleType=ENCRYPT", []),
    ("GET /schemas/ids/1?fetchMaxId=true", {"schema": '"int"', "maxId": 5}),
    # `subject` only chooses a context, and does not filter.
    ("GET /schemas/ids/2?subject=c&fetchMaxId=false", {"schema": '"long"'}),
    ("GET /schemas/ids/1/subjects?subject=c", ["a", "c"]),
    ("GET /schemas/ids/1/subjects?deleted=true&offset=1&limit=1", ["b"]),
    ("GET /schemas/ids/1/versions?offset=1", [{"subject": "c", "version": 1}]),
    ("POST /subjects/a?deleted=true&normalize=true", body('"float"'), A3),
    ("POST /subjects/a", {**INT, "metadata": OWNER}, A1),
    ("POST /subjects/a/versions", {**INT, "metadata": OWNER}, A1),
    ("POST /subjects/a/versions",
     {**INT, "id": -1, "version": 0, "propagateSchemaTags": True}, A1),
    ("POST /subjects/new/versions", {**INT, "metadata": OWNER}, 42210),
    ("POST /subjects/new/versions", {**INT, "metadata": 7}, 42210),
    ("POST /subjects/new/versions?dryRun=true",
     {**INT, "metadata": {"properties": {"confluent:version": "1"}}},
     {**A1, "subject": "new"}),
    ("POST /compatibility/subjects/new/versions/latest", INT,
     {"is_compatible": True}),
    ("POST /compatibility/subjects/b/versions/-1?verbose=true", body('"null"'),
     {"is_compatible": True, "messages": []}),
    ("POST /compatibility/subjects/a/versions/latest", INT,
     {"is_compatible": False}),
    ("POST /compatibility/subjects/a/versions/3", INT, 40402),
    ("POST /compatibility/subjects/new/versions/latest", body("{"), 42201),
    ("POST /compatibility/subjects/a/versions?verbose=true", body("", "XML"),
     {"is_compatible": False,
      "messages": ['"schemaType" must be AVRO, PROTOBUF or JSON']}),
    ("GET /config?defaultToGlobal=true", LEVEL),
    ("GET /config/a?defaultToGlobal=true", LEVEL),
    ("GET /config/:.:", LEVEL),
    ("GET /mode/a?defaultToGlobal=true", {"mode": "READWRITE"}),
    ("PUT /config/c", {"validateFields": False}, {}),
    ("PUT /config/c", {"compatibility": None, "alias": ""}, {}),
    # Unlike Confluent, we do not ignore a level under a wrong name.
    ("PUT /config/c", {"compatibilityLevel": "NONE"}, 42203),
    ("PUT /config/c", {"compatibility": "full", "unknown": 1},
     {"compatibility": "FULL"}),
    ("PUT /config/c", {"defaultMetadata": OWNER}, 42210),
    ("PUT /mode", {"mode": "READONLY_OVERRIDE"}, 42204),
]


@pytest.mark.parametrize("row", TABLE, ids=lambda row: row[0])
def test_each_parameter_has_its_effect(fixed, row):
    request, *content, expected = row
    status, text = fixed.request(*request.split(), *content)
    answer = json.loads(re.sub(rb'"guid":"[^"]*",', b"", text))
    assert (answer if status == 200 else answer["error_code"]) == expected
    assert fixed.get("/config/c") == {"compatibilityLevel": "FULL"}


def test_the_calls_of_confluent_kafka(fixed):
    schema = Schema('"int"', metadata=Metadata(
        None, MetadataProperties(OWNER["properties"]), None))
    with SchemaRegistryClient({"url": fixed.url}) as client:
        assert client.get_subjects(deleted_only=True) == ["b"]
        assert client.get_subjects(offset=1, limit=1) == ["c"]
        assert client.get_versions("a", deleted_only=True) == [3]
        assert client.get_subjects_by_schema_id(1, limit=1) == ["a"]
        assert len(client.get_schema_versions(1, deleted=True, offset=1)) == 2
        assert client.get_referenced_by("a", limit=1) == [4]
        assert client.test_compatibility("new", schema)
        assert client.register_schema("a", schema) == 1
        assert client.set_config("c", ServerConfig()) == {}
        assert client.get_compatibility("c") == "FULL"


def test_a_stored_name_keeps_its_default_context(served, api, tmp_path):
    (tmp_path / "a.avsc").write_text('"int"')
    served.run("schema", "register", ":.:kept", str(tmp_path / "a.avsc"))
    assert api.get("/subjects/:.:kept/versions/1")["subject"] == ":.:kept"


def test_force_is_optional_and_recursive_resets_all_modes(api):
    api.register("mode", '"int"')
    for target in "/mode/mode", "/mode/empty?force=true", "/mode/other":
        api.call("PUT", target, {"mode": "IMPORT"})
    api.call("DELETE", "/mode/other?recursive=true")
    api.call("DELETE", "/mode")
    assert api.get("/mode/mode") == {"mode": "IMPORT"}
    api.call("DELETE", "/mode?recursive=true")
    api.get("/mode/mode", 40409)
    api.get("/mode/empty", 40409)
    assert "mode" in api.get("/subjects")


def test_avro_is_served_and_found_with_inlined_references(api):
    kind = {"type": "enum", "name": "Kind", "symbols": ["A"], "doc": "ü"}
    item = record(
        "x.Item",
        next=(["null", "Item"], None),
        at=({"type": "long", "logicalType": "timestamp-millis"}, 2**62 + 1),
        code={"type": "fixed", "name": "Code", "size": 2},
    )
    api.register("Kind", kind)
    api.register("Item", item)
    number = api.register(
        "order",
        record(
            "y.Order",
            Kind="Kind",
            code="x.Code",
            again={"type": "map", "values": "x.Item"},
            last=["null", "x.Item"],
        ),
        references=refer("Kind", "Item"),
    )
    code, item["fields"][2]["type"] = item["fields"][2]["type"], "Code"
    whole = record(
        "y.Order",
        Kind={**kind, "namespace": ""},
        code={**code, "namespace": "x"},
        again={"type": "map", "values": item},
        last=["null", "x.Item"],
    )
    with SchemaRegistryClient({"url": api.url}) as client:
        text = client.get_schema(number, fmt="resolved").schema_str
        assert (
            client.get_latest_version("order", "resolved").schema.schema_str
            == text
        )
        assert (
            client.lookup_schema("order", Schema(json.dumps(whole))).schema_id
            == number
        )
    assert (
        fastavro.parse_schema(json.loads(text))["fields"][0]["type"]["name"]
        == "Kind"
    )
    assert api.register("whole", text) == api.register("whole", whole)
    api.call("POST", "/subjects/order", body({**whole, "doc": "new"}), 40403)


def proto(*lines, imports=("any", "empty")):
    return body('syntax = "proto2";' + "".join(
        f'import "google/protobuf/{name}.proto";' for name in imports)
        + "message M {" + " ".join(lines) + "}", "PROTOBUF")


def test_normalize_ignores_the_order_of_fields_and_imports(api):
    a, b, c = ("optional int32 a = 1;", "oneof x { bool b = 2; }",
               "oneof y { bool c = 3; }")
    rest = "message P {} message Q {} enum E { U = 0; V = 1; W = 2; }"
    first = api.call(
        "POST", "/subjects/n/versions", proto(a, b, c, "reserved 8, 9;", rest)
    )
    other = proto(
        c,
        "reserved 9, 8;",
        b,
        a,
        rest.replace("V = 1; W = 2", "W = 2; V = 1"),
        imports=("empty", "any"),
    )
    assert (
        api.call("POST", "/subjects/n/versions?normalize=true", other) == first
    )
    assert api.call("POST", "/subjects/n", other) == first
    for old, new in (("P {} message Q", "Q {} message P"), ("a = 1", "a = 4"),
                     ("U = 0; W = 2", "W = 2; U = 0"), ("oneof x", "oneof z"),
                     ("a = 1", "a = 1 [(secret) = true]")):
        api.call("POST", "/subjects/n?normalize=true",
                 body(other["schema"].replace(old, new), "PROTOBUF"), 40403)
    api.call("PUT", "/mode/n", {"mode": "READONLY"})
    assert api.call("POST", "/subjects/n/versions", other) == first
    api.call("DELETE", "/mode/n")
    second = api.call("POST", "/subjects/n/versions", other)
    assert second["version"] == 2
    assert api.call("POST", "/subjects/n?normalize=true", other) == second


def test_a_config_normalizes_registrations(api):
    def add(*order):
        return api.call("POST", "/subjects/o/versions", proto(
            *(f"optional int32 f{n} = {n};" for n in order)))["version"]

    on, off = {"normalize": True}, {"normalize": False}
    assert api.call("PUT", "/config", on) == on
    assert api.get("/config/o?defaultToGlobal=true") == LEVEL | on
    assert [add(1, 2, 3), add(3, 2, 1)] == [1, 1]
    api.call("PUT", "/config/o", off)
    assert add(3, 2, 1) == 2
    assert api.get("/config/o") == LEVEL | off
    api.call("PUT", "/config/o", {"compatibility": "BACKWARD"})
    assert api.call("DELETE", "/config/o") == LEVEL | off
    assert add(2, 1, 3) == 2
    api.call("DELETE", "/config")
    assert add(2, 1, 3) == 3


def test_protobuf_is_served_without_extensions(api):
    sent = proto("optional int32 a = 1 [(secret) = true]; extensions 5 to 9;",
                 "extend M { optional int32 b = 5; }", imports=())
    answer = api.call(
        "POST", "/subjects/e/versions?format=ignore_extensions", sent
    )
    assert " ".join(answer["schema"].split()) == (
        'syntax = "proto2"; message M { optional int32 a = 1; }')
    assert (
        api.get("/subjects/e/versions/1?format=resolved")["schema"]
        == sent["schema"]
    )
