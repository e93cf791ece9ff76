"""Avro in the registry: validity, identity, references and compatibility.

AVRO_PAIRS=10000 compares more random pairs with Apache Avro's checker.
"""
import collections
import json
import os
import random
import uuid

import avro.schema
import pytest
from avro.compatibility import ReaderWriterCompatibilityChecker
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext

from registries import (body, decoded, framed, record, serving_registry,
                        through_topic)

pytestmark = pytest.mark.ours
PAIRS = int(os.environ.get("AVRO_PAIRS", "300"))
INVALID = 42201


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("avro")) as one:
        yield one


@pytest.fixture
def registry(served):
    return served.registry


def add(registry, schema, **more):
    return registry.register(uuid.uuid4().hex, schema, **more)


def refer(registry, schema, **more):
    subject = uuid.uuid4().hex
    registry.register(subject, schema, **more)
    return {"name": subject, "subject": subject, "version": 1}


def problems(registry, subject, schema, **more):
    answer = registry.call(
        "POST", f"/compatibility/subjects/{subject}/versions?verbose=true",
        body(schema, **more))
    assert answer["is_compatible"] == (not answer["messages"])
    return [message.split(": ", 1)[1] for message in answer["messages"]]


def enum(*symbols, name="E", **more):
    return {"type": "enum", "name": name, "symbols": symbols, **more}


def fixed(size):
    return {"type": "fixed", "name": "F", "size": size}


def array(items):
    return {"type": "array", "items": items}


def decimal(scale):
    return {"type": "bytes", "logicalType": "decimal", "precision": 400,
            "scale": scale}


@pytest.mark.parametrize("text,line,words", [
    ("", 1, "expected a value, but the text ends"),
    ('["int",\n]', 2, 'expected a value, but found "]"'),
    ('{"type":"int",\r\n\r\n}', 3, "a name in double quotes"),
    ('{\r"type" "int"}', 2, 'expected ":"'),
    ('["int"\n"long"]', 2, 'expected "," or "]"'),
    ('{\n“type”: "int"}', 2, 'found "“"'),
    ('/*\n*/"int"\n/* why', 3, 'found "/"'),
    ('\n"int\n"', 2, "close the string"),
    ('\n"in\\', 2, "close the string"),
    ('\n"C:\\x"', 2, "backslash"),
    ("\n[01]", 2, 'found "01"'),
    ("\n[1.]", 2, 'found "1."'),
    ('{"type":"int",\n"t\\u0079pe":"long"}', 2, '"type" twice'),
    pytest.param("[\n" * 100_000, 129, "128 levels", id="deep JSON"),
    pytest.param('{"type":"array","items":\n' * 120 + '"int"' + "}" * 120,
                 100, "100 levels", id="deep types"),
    ('syntax = "proto3";', 1, '"schemaType" to "PROTOBUF"'),
    ("// a\nmessage A {}", 2, '"schemaType" to "PROTOBUF"'),
    ('{"type":"object"}', 1, '"schemaType" to "JSON"'),
    ("false", 1, "a type must be"),
])
def test_a_broken_text_is_refused_with_its_line(registry, text, line, words):
    message = add(registry, text, code=INVALID)
    assert f"line {line}: " in message and words in message


@pytest.mark.parametrize("schema,place,words", [
    (record("a-b"), "a-b", "not a valid name"),
    (record("a..b"), "a..b", "not a valid name"),
    (record("a" * 1001), "aaa", "at most 1000 bytes"),
    (record() | {"namespace": "x.1y"}, "x.1y", '"1y" is not a valid name'),
    (record("int"), "int", "primitive"),
    (record(**{"price\xa0": "int"}), "price", "not a valid name"),
    (record(a="integer"), "integer", 'unknown type "integer"'),
    (record(a="array"), "array", 'write {"type": "array", ...}'),
    (record(a=[None, "int"]), "null", "in quotes"),
    (record(a={"type": "map"}), '"type": {', '"values" is missing'),
    (record(a=record()), "User", "defined twice"),
    (record() | {"fields": {}}, "fields", "JSON array"),
    (record() | {"aliases": [7]}, "7", "JSON string"),
    (record() | {"fields": record(a="int")["fields"] * 2}, '"a"', "two fields"),
    (["int", ["long"]], " [", "cannot contain a union"),
    ([array("int"), array("long")], "{", "array twice"),
    (enum("A", "A"), '"A"', "twice"),
    (enum("A", default="B"), "default", "one of its symbols"),
    (fixed(-1), "size", "number of bytes"),
    (decimal(301), "scale", "at most 300"),
    (record(a=("string", None)), "default", "allow null with a union"),
])
def test_an_invalid_schema_is_refused_with_its_line(registry, schema, place,
                                                    words):
    text = json.dumps(schema, indent=1)
    line = text.count("\n", 0, text.rindex(place)) + 1
    message = add(registry, text, code=INVALID)
    assert f"line {line}: " in message and words in message


@pytest.mark.parametrize("kind,good,bad", [
    ("boolean", False, 0), ("int", -2**31, 2**31), ("int", 1, 1.5),
    ("long", -2**63, 2**63), ("double", 10**40, "a"), ("float", "NaN", False),
    ("bytes", "\0\xff", 0), (fixed(2), "\xff\xff", []),
    (enum("A"), "A", 0), (array("int"), [], {}), (array("int"), [1], ["1"]),
    ({"type": "map", "values": "int"}, {}, []), (["null", "int"], 1, "null"),
    (record("In", a="int", b=("int", 1)), {"a": 1}, {"b": 1}),
])
def test_a_default_must_fit_its_type(registry, kind, good, bad):
    add(registry, record(f=(kind, good)))
    assert 'default of field "f"' in add(
        registry, record(f=(kind, bad)), code=INVALID)


@pytest.mark.parametrize("number,name,field,kind", [
    (1, "Old", "f", ("string", None)),
    (2, "Old", "f", (["string", "int"], None)),
    (3, "Old", "f", enum("A", default="B")),
    (4, "my-server.1st.Old", "f", "string"),
    (5, "Old", "a-b", "string"),
    (6, "db.dbo.Order Details.Old", "f", enum("A")),
    (7, '..a"\\%s..Old', "f", enum("A")),
])
def test_an_import_keeps_what_old_registries_accepted(served, registry, number,
                                                      name, field, kind):
    subject, old_id = f"old{number}", number * 100_000
    schema = record(name, **{field: kind}, last="int")
    add(registry, schema, code=INVALID)
    registry.call("PUT", f"/mode/{subject}", {"mode": "IMPORT"})
    registry.register(subject, record('a"b'), id=old_id, code=INVALID)
    registry.register(subject, schema, id=old_id)
    registry.call("DELETE", f"/mode/{subject}")
    found = registry.call("POST", f"/subjects/{subject}", body(schema))
    assert found["id"] == registry.register(subject, schema) == old_id
    assert add(registry, schema) == old_id
    assert not problems(registry, subject, schema)
    add(registry, record(old=name),
        references=[{"name": name, "subject": subject, "version": 1}])
    value = b"\0\0\2" if number == 2 else b"\0\2"
    through_topic(served, subject, [framed(old_id, value)])
    assert list(decoded(served, subject)[0]) == [field, "last"]
    grown, worse = (
        record(name, **{field: kind}, last="int", added=(added, None))
        for added in (["null", record("In")],
                      ["null", record("In", f=("string", None))]))
    add(registry, grown, code=INVALID)
    for prefix in "/compatibility", "":
        target = f"{prefix}/subjects/{subject}/versions"
        registry.call("POST", target, body(worse), INVALID)
        registry.call("POST", target, body(grown))
    assert not problems(registry, subject, record("Old"))
    registry.call("PUT", f"/config/{subject}", {"compatibility": "FORWARD"})
    assert "had no default" in problems(
        registry, subject, record("Old", last="int"))[0]


# Avro 1.11.4 for Java parses each of these.
LENIENT = {
    "hyphen": (record("shop-db.public.Value", f=record("In")), {"f": {}}),
    "letters": (record("注文", größe="int"), {"größe": 1}),
    "primitive": (record("a.T", f=record("int"), g="a.int"),
                  {"f": {}, "g": {}}),
    "default": (record(f=("double", "1.5"), g=(enum("A"), "")),
                {"f": 2.5, "g": "A"}),
    "comments": ('/* "a\n */ {"type": "map", // b\r"doc": "\\"//c/*d*/",'
                 '"values": "int"}', {"f": 1}),
    "repeats": ('{"type": "map", "x": {"a": 1}, "x": {"a": 1.0, "a": 1} ,'
                '"values": "int", "type": "map"}', {"f": 1}),
}


@pytest.mark.parametrize("topic", LENIENT)
def test_python_and_the_broker_use_a_schema_of_java(served, registry, topic):
    schema, value = LENIENT[topic]
    first = registry.register(f"{topic}-value", schema)
    text = registry.get(f"/schemas/ids/{first}")["schema"]
    assert add(registry, text) == add(registry, schema) == first
    assert text.count(":") == json.dumps(json.loads(text)).count(":")
    assert ("//c/*d*/" in text) == (topic == "comments")
    with SchemaRegistryClient({"url": registry.url}) as client:
        written = AvroSerializer(client, text)(
            value, SerializationContext(topic, "value"))
    through_topic(served, topic, [written])
    assert decoded(served, topic) == [value]


@pytest.mark.parametrize("field", [
    ("bytes", "\u0100"), (fixed(2), "a"), (enum("A"), "B"), ("double", "1")])
def test_a_default_that_only_parses_counts_as_none(registry, field):
    subject = refer(registry, record())["subject"]
    assert "its default does not fit" in problems(
        registry, subject, record(f=field))[0]


def test_spellings_of_a_schema_have_one_id(registry):
    clean = record("a.User", e=enum("X", name="a.E"), f="a.E", n=("double", 1))
    other = record(e=enum("X"), f={"type": "E"}, n=({"type": "double"}, 1.0))
    text = json.dumps(other | {"namespace": "a"}, indent="\t", sort_keys=True)
    assert len({add(registry, schema) for schema in (
        clean, text, "\ufeff" + text.replace("\n", "\r\n") + "\r\n",
        text.replace("1.0", "10E-1").replace("X", "\\u0058"))}) == 1


def test_docs_defaults_and_namespaces_count(registry):
    schemas = [record(), record() | {"doc": "x"}, record("a.User"),
               record("a.User", e=enum("X")),
               record("a.User", e=enum("X", namespace=""))]
    schemas += [json.dumps(record(n=("double", 7))).replace("7", number)
                for number in ("0.1", "0.10000000000000000001", "1e400",
                               "2e400", str(2**64), str(2**64 + 1))]
    assert len({add(registry, schema) for schema in schemas}) == len(schemas)


def test_references_may_share_a_type_if_they_agree(registry):
    shared = refer(registry, enum("X"))
    left = refer(registry, record("a.L", e="E"), references=[shared])
    right = refer(registry, record("b.R", e=enum("X", namespace="")))
    other = refer(registry, enum("Y"))
    top = record(left="a.L", right="b.R", e=("E", "X"))
    add(registry, top, references=[left, right])
    assert 'unknown type "b.R"' in add(
        registry, top, references=[left], code=INVALID)
    assert 'define "E" differently' in add(
        registry, top, references=[left, right, other], code=INVALID)
    assert "loses the symbol X" in problems(
        registry, left["subject"], record("a.L", e="E"), references=[other])[0]


def test_the_decoder_gets_each_type_in_its_namespace(served, registry):
    plain = refer(registry, record("Plain", e=enum("NONE")))
    schema = record("a.Top", own=enum("OWN"), plain="Plain", short="E",
                    dotted=".E", price=decimal(2), raw=fixed(1),
                    empty=record("b.Empty"), n=("double", 10**25))
    deepest = '{"type":"array","items":' * 99 + '"int"' + "}" * 99
    through_topic(served, "names", [
        framed(add(registry, schema, references=[plain]),
               bytes([0, 0, 0, 0, 2, 125, 255, *[0] * 8])),
        framed(add(registry, deepest), b"\0")])
    assert decoded(served, "names") == [
        {"own": "OWN", "plain": {"e": "NONE"}, "short": "OWN", "dotted": "NONE",
         "price": "1.25", "raw": "/w==", "empty": {}, "n": 0}, []]


@pytest.mark.parametrize("level,old,new,words", [
    ("BACKWARD", array(record("In")), array(record("In", b="int")),
     'field "f[].b" is new and has no default: give it a "default"'),
    ("BACKWARD", record("In", a="int"), record("In", b="int"),
     '"aliases": ["a"]'),
    ("BACKWARD", ["null", record("x.A")], ["null", record("x.B")],
     '"aliases": ["x.A"]'),
    ("BACKWARD", record("A"), record("x.B"), '"aliases": [".A"]'),
    ("BACKWARD", "long", "int", 'field "f" changes from long to int'),
    ("BACKWARD", ["null", "int"], "int", "no longer allows null"),
    ("BACKWARD", enum("A", "B"), enum("A"), '"default" beside its "symbols"'),
    ("BACKWARD", decimal(2), decimal(3), 'keep "scale": 2'),
    ("FORWARD", record("In", a="int"), record("In"), '"f.a" is removed'),
    ("FORWARD", record("A"), record("B"), "A to record B: keep the name"),
    ("FORWARD", "int", "long", "changes from int to long"),
    ("FORWARD", "int", ["null", "int"], "now allows null"),
    ("FORWARD", enum("A"), enum("A", "B"), "gains the symbol B"),
    ("FORWARD", fixed(1), fixed(2), 'keep "size": 1'),
])
def test_a_problem_names_field_and_remedy(registry, level, old, new, words):
    subject = refer(registry, record(f=old))["subject"]
    registry.call("PUT", f"/config/{subject}", {"compatibility": level})
    [problem] = problems(registry, subject, record(f=new))
    assert words in problem


@pytest.mark.parametrize("old,alias", [("x.A", "A"), ("A", ".A")])
def test_an_alias_is_relative_to_its_type(registry, old, alias):
    subject = refer(registry, record(old))["subject"]
    assert not problems(registry, subject, record("x.B") | {"aliases": [alias]})


def test_shared_and_recursive_types_are_compared_once(registry):
    def doubling(leaf):
        return record(t0=record("T0", leaf=leaf, top=["null", "User"]), **{
            f"t{i + 1}": record(f"T{i + 1}", a=f"T{i}", b=["null", f"T{i}"])
            for i in range(300)})

    subject = refer(registry, doubling("long"))["subject"]
    assert not problems(registry, subject, doubling("double"))
    assert len(problems(registry, subject, doubling("int"))) == 1


def test_a_default_in_nested_unions_is_checked_once(registry):
    default = json.loads('{"a":' * 90 + "1" + "}" * 90)
    kind = record("A", a=["A", record("B", a=["A", "B"])])
    assert "does not fit" in add(
        registry, record(f=(kind, default)), code=INVALID)


def test_a_schema_of_nearly_1_mib_is_compared(registry):
    def wide(last):
        fields = {f"field{i}": (["null", "string"], None) for i in range(100)}
        records = {f"r{i}": record(f"R{i}", **fields) for i in range(30)}
        return json.dumps(record(**records, last=last), indent=5)

    assert 2**19 < len(wide("int")) < 2**20
    subject = refer(registry, wide("long"))["subject"]
    assert len(problems(registry, subject, wide("int"))) == 1
    assert f"line {len(wide('x').splitlines()) - 3}: " in add(
        registry, wide("x"), code=INVALID)


class Family:
    """Schemas of one seed differ in a few choices, which `variant` selects."""
    DEFAULTS = {"null": None, "boolean": False, "int": 1, "long": 1,
                "float": 1.5, "double": 1.5, "string": "", "bytes": "",
                "array": [], "map": {}}

    def __init__(self, seed, variant):
        self.seed, self.names = seed, []
        self.noise = random.Random(f"{seed} {variant}")

    def pick(self, place, *choices):
        usual = random.Random(f"{self.seed} {place} {len(choices)}")
        is_changed = self.noise.random() < 0.07
        return (self.noise if is_changed else usual).choice(choices)

    def name(self, place, space=""):
        names = [space + place, space + place + "_"]
        return {"name": self.pick(place + "name", *names),
                "aliases": self.pick(place + "aliases", [], names)}

    def field(self, place):
        kind = self.any(place)
        first = kind[0] if isinstance(kind, list) else kind
        first = first["type"] if isinstance(first, dict) else first
        field = self.name(place) | {"type": kind}
        if first in self.DEFAULTS and self.pick(place + "default", 0, 1):
            field["default"] = self.DEFAULTS[first]
        return field

    def any(self, place):
        kinds = [*self.DEFAULTS, "enum", "enum", "fixed"]
        kinds += ["record"] * 4 * (len(place) < 4)
        if self.names and not self.pick(place + "known", *range(8)):
            return ["null", self.pick(place, *self.names)]
        chosen = dict.fromkeys(self.pick(f"{place} {i}", *kinds)
                               for i in range(self.pick(place, 1, 1, 2, 3)))
        union = [self.make(place + kind[0], kind) for kind in chosen]
        return union if len(union) > 1 else union[0]

    def make(self, place, kind):
        if kind in ("array", "map"):
            inner = "items" if kind == "array" else "values"
            return {"type": kind, inner: self.any(place)}
        if kind in self.DEFAULTS:
            return kind
        new = {"type": kind} | self.name(place, self.pick(place, "a.", "b."))
        self.names.append(new["name"])
        if kind == "fixed":
            return new | {"size": self.pick(place, 1, 2, 3)}
        if kind == "enum":
            new["symbols"] = list(self.pick(place, "A", "AB", "CBA"))
            return new | self.pick(place + "default", {}, {"default": "A"})
        return new | {"fields": [self.field(place + i) for i in "123"
                                 if self.pick(place + i + "has", 0, 1, 1)]}


def test_verdicts_are_those_of_apache_avro(registry):
    verdicts = collections.Counter()
    for seed in range(PAIRS // 5):
        old, *variants = (json.dumps(Family(seed, i).make("T", "record"))
                          for i in range(6))
        subject = refer(registry, old)["subject"]
        for new in variants:
            verdict = ReaderWriterCompatibilityChecker().get_compatibility(
                avro.schema.parse(new), avro.schema.parse(old))
            can_read = verdict.compatibility.value == "compatible"
            found = problems(registry, subject, new)
            assert can_read == (not found), (old, new, found)
            verdicts[can_read] += new != old
    assert min(verdicts[True], verdicts[False]) > PAIRS // 6
