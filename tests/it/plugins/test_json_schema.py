"""The plugin json-schema: generated schemas, its refusals and warnings, large
schemas, and random schemas beside Python's jsonschema. The tests of single
keywords are in plugins/json-schema_test.lua."""
import functools
import json
import random
import subprocess
import sys

import pytest

import clients
from json_schema import DRAFTS, PLUGIN, reasons, run

sys.path += map(str, clients.BUILD.glob("schema/lib/*/site-packages"))

pytestmark = pytest.mark.ours

# Schemas in the style of each generator, a good value, and bad changes of it.
GENERATED = {
    "pydantic 1": ({
        "title": "M", "type": "object", "required": ["pair"],
        "properties": {
            "pair": {"type": "array", "minItems": 2, "maxItems": 2,
                     "items": [{"type": "integer"}, {"type": "string"}]},
            "wait": {"type": "number", "format": "time-delta"},
            "color": {"default": "red",
                      "allOf": [{"$ref": "#/definitions/Color"}]}},
        "definitions": {"Color": {"enum": ["red"], "type": "string"}}},
        {"pair": [1, "a"], "wait": 1.5, "color": "red"},
        [{"pair": ["a", 1]}, {"color": "blue"}]),
    "pydantic 2": ({
        "properties": {
            "price": {"anyOf": [{"type": "number"}, {
                "type": "string",
                "pattern": r"^(?!^[-+.]*$)[+-]?0*(?=[\d.]{1,5}$)\d*\.?\d*$"}]},
            "pet": {"discriminator": {"propertyName": "kind"},
                    "oneOf": [{"$ref": "#/$defs/Cat"}]},
            "raw": {"type": "string", "contentMediaType": "application/json",
                    "contentSchema": {}}},
        "$defs": {"Cat": {"properties": {"kind": {"const": "cat"}}}}},
        {"price": "1.50", "pet": {"kind": "cat"}, "raw": "{}"},
        [{"price": "+."}, {"price": "123456"}, {"pet": {"kind": "dog"}}]),
    "zod 3": ({
        "$schema": DRAFTS["draft7"], "$ref": "#/definitions/M",
        "definitions": {"M": {"additionalProperties": False, "properties": {
            "a": {"type": "string", "contentEncoding": "base64"},
            "b": {"$ref": "#/definitions/M/properties/a", "description": "b"},
            "c": {"anyOf": [{"not": {}}, {"type": "null"}]}}}}},
        {"a": "YQ==", "b": "", "c": None}, [{"b": 1}, {"c": 1}, {"d": 1}]),
    "zod 4": ({
        "$schema": DRAFTS["draft2020-12"], "properties": {
            "mail": {"format": "email",
                     "pattern": r"^(?!\.)(?!.*\.\.)[\w.]+@[a-z.]+$"},
            "mood": {"format": "emoji", "pattern":
                     r"^[\p{Extended_Pictographic}\p{Emoji_Component}"
                     r"\p{Regional_Indicator}]+$"},
            "tags": {"propertyNames": {"minLength": 2},
                     "additionalProperties": {"type": "number"}}}},
        {"mail": "a.b@c.example", "mood": "😀", "tags": {"ab": 1}},
        [{"mail": "a..b@c.example"}, {"mood": "a"}, {"tags": {"a": 1}}]),
    "CloudEvents": ({
        "$schema": DRAFTS["draft7"], "required": ["source"], "properties": {
            "source": {"$ref": "#/definitions/source", "examples": ["/a"]},
            "time": {"type": ["string", "null"], "format": "date-time"}},
        "definitions": {"source": {"format": "uri-reference", "minLength": 1}}},
        {"source": "/shop", "time": None}, [{"source": ""}, {"time": "now"}]),
}


@pytest.mark.parametrize("name", GENERATED)
def test_generated_schemas_load(name):
    schema, good, changes = GENERATED[name]
    first, *others = reasons(schema, [good] + [good | it for it in changes])
    assert first is None
    for (field,), why in zip(changes, others, strict=True):
        assert why.startswith(field)


def check_config(folder, schema):
    """The finished `config check` of a config that includes the schema."""
    (folder / "s.json").write_bytes(schema)
    (folder / "config.lua").write_text(
        f'plugins = {{ path = "{PLUGIN.parent}" }}\n'
        'topics = { t = { serializers = {\n'
        '  { "json-schema", schema = include "s.json" } } } }\n')
    return subprocess.run([clients.PROGRAM, "config", "check"], cwd=folder,
                          capture_output=True, timeout=100, check=False)


def test_a_refusal_lists_all_places(tmp_path):
    wrong = {"unevaluatedProperties": False, "unevaluatedItems": False,
             "$dynamicRef": "#a", "$ref": "other.json", "pattern": r"(a)\1"}
    schema = json.dumps({"properties": {f"p{n}": wrong for n in range(10)}})
    for done in run(schema.encode()), check_config(tmp_path, schema.encode()):
        assert done.returncode == 1
        for n in range(10):
            for keyword in wrong:
                place = f"schema.properties.p{n}.{keyword}: "
                assert done.stderr.decode().count(place) == 1


def test_a_long_refusal_has_each_kind_of_error():
    said = run({"allOf": [{"unevaluatedItems": False}] * 200
                + [{"$dynamicRef": "#a"}]}).stderr.decode()
    assert "schema.allOf[200].$dynamicRef: " in said
    assert said.endswith("and 120 more places\n")


def test_keywords_without_effect_cause_a_warning():
    done = run({"$schema": DRAFTS["draft7"], "requird": ["id"], "x-own": 1,
                "format": "color", "prefixItems": [False],
                "items": {"$ref": "#", "minimum": 1, "title": "a"}},
               b'{"value": "[0]"}')
    assert json.loads(done.stdout)["verdict"] == "keep"
    assert done.stderr.decode().splitlines()[0].endswith(
        'plugin json-schema: schema.format: "color" is not checked; '
        "schema.items.minimum: has no effect beside $ref before draft 2019-09; "
        "schema.prefixItems: has no effect in the draft that $schema names; "
        "schema.requird: this keyword is unknown, and has no effect")
    assert run({"title": "a", "discriminator": {}, "x-own": 1}).stderr == b""


def test_a_schema_that_is_not_utf8_is_refused(tmp_path):
    schema = '{\n"const": "Zürich"}'.encode("latin-1")
    for done in run(schema), check_config(tmp_path, schema):
        assert done.returncode != 0
        assert b"is not UTF-8 at line 2: save " in done.stderr


def test_a_large_schema_loads(tmp_path):
    schema = json.dumps({"properties": {
        f"field{n}": {"type": "integer", "minimum": n, "maximum": n + 9,
                      "description": "One of many fields"}
        for n in range(6000)}})
    assert len(schema) > 500 << 10
    done = check_config(tmp_path, schema.encode())
    assert done.returncode == 0, done


NAMES = ["a", "b", "ab", "é"]
NUMBERS = [0, 1, 1.0, 2, -3, 2.5, 6, 2**53 + 1, 2**64 - 1, 2**64 + 1, -2**63]
PATTERNS = ["^a", "b$", "^(?!ab)", "a(?=b)", "(?<!a)b", "^.$", "^[^a]*$"]
TYPES = ["array", "boolean", "integer", "null", "number", "object", "string"]


def random_value(luck, depth=2):
    kind = luck.randrange(5 if depth else 3)
    if kind < 3:
        return luck.choice((NUMBERS, ["", *NAMES], [None, True, False])[kind])
    items = [random_value(luck, depth - 1) for _ in range(luck.randrange(4))]
    return items if kind == 3 else {luck.choice(NAMES): it for it in items}


def random_schema(luck, depth, is_inside=False):
    """is_inside: it applies to a field or item, so it may refer to the root."""
    if luck.random() < 0.1:
        return luck.random() < 0.7
    same = functools.partial(random_schema, luck, depth - 1, is_inside)
    inner = functools.partial(random_schema, luck, depth - 1, True)

    def names():
        return luck.sample(NAMES, luck.randrange(3))

    makers = {
        "type": lambda: luck.sample(TYPES, luck.randint(1, 4)),
        "const": lambda: random_value(luck, 1),
        "enum": lambda: [random_value(luck, 1) for _ in range(5)],
        "minimum maximum exclusiveMinimum exclusiveMaximum":
            lambda: luck.choice(NUMBERS),
        "multipleOf": lambda: luck.choice([1, 2, 3, 2**64 - 1]),
        "minLength maxLength minItems maxItems minProperties maxProperties "
        "minContains maxContains": lambda: luck.randrange(3),
        "pattern": lambda: luck.choice(PATTERNS),
        "uniqueItems": lambda: luck.random() < 0.8,
        "required": names,
        "dependentRequired": lambda: {name: names() for name in names()},
    }
    if is_inside:
        makers["$ref"] = lambda: "#"
    if depth:
        makers |= {
            "not if then else": same,
            "allOf anyOf oneOf": lambda: [same(), same()],
            "items contains additionalProperties propertyNames": inner,
            "prefixItems": lambda: [inner(), inner()],
            "properties": lambda: {name: inner() for name in names()},
            "patternProperties": lambda: {luck.choice(PATTERNS): inner()},
            "dependentSchemas": lambda: {name: same() for name in names()},
        }
    keywords = [(name, make) for some, make in makers.items()
                for name in some.split()]
    return {name: make()
            for name, make in luck.sample(keywords, luck.randint(1, 4))}


@pytest.mark.parametrize("seed", [
    0, 1, *(pytest.param(n, marks=pytest.mark.slow) for n in range(2, 20))])
def test_random_schemas_give_the_verdicts_of_jsonschema(seed):
    import jsonschema
    luck = random.Random(seed)
    draft, reference = [
        ("draft7", jsonschema.Draft7Validator),
        ("draft2020-12", jsonschema.Draft202012Validator)][seed % 2]
    schemas = [{"$id": f"urn:s:{n}", "allOf": [random_schema(luck, 2)]}
               for n in range(200)]
    cases = [(n, random_value(luck)) for n in range(200) for _ in range(15)]
    found = reasons(
        {"$schema": DRAFTS[draft], "properties": dict(enumerate(schemas))},
        [{n: value} for n, value in cases])
    validators = [reference(schema) for schema in schemas]
    for (n, value), why in zip(cases, found, strict=True):
        assert (why is None) == validators[n].is_valid(value), (
            schemas[n], value, why)
    assert 0.2 < found.count(None) / len(found) < 0.9
