"""The plugin json-schema: generated schemas, its refusals and warnings, large
schemas, and random schemas beside Python's jsonschema. The tests of single
keywords are in plugins/json-schema_test.lua."""
import json
import random
import subprocess
import sys

import pytest

import clients
from json_samples import GENERATED, random_schema, random_value
from json_schema import DRAFTS, PLUGIN, reasons, run

sys.path += map(str, clients.BUILD.glob("schema/lib/*/site-packages"))

pytestmark = pytest.mark.ours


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
