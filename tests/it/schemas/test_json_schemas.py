"""JSON Schema in the registry: validity, identity, references, and
compatibility, whose soundness Python's jsonschema checks."""
import json
import random
import uuid

import pytest

from json_samples import GENERATED, random_schema, random_value
from json_schema import DRAFTS
from registries import body, serving_registry

pytestmark = pytest.mark.ours

STRING, INTEGER, NUMBER, NULL = (
    {"type": name} for name in ("string", "integer", "number", "null"))


@pytest.fixture(scope="module")
def registry(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("json")) as served:
        yield served.registry


def opened(*required, **properties):
    return {"type": "object", "properties": properties, "required": required}


def closed(*required, **properties):
    return opened(*required, **properties) | {"additionalProperties": False}


def ref(name):
    return {"$ref": f"#/$defs/{name}"}


def tagged(tag, **properties):
    return closed("tag", tag={"const": tag}, **properties)


def set_level(registry, subject, level):
    registry.call("PUT", f"/config/{subject}", {"compatibility": level})


def subject_of(registry, schema, **more):
    subject = uuid.uuid4().hex
    registry.register(subject, schema, "JSON", **more)
    return subject


def problems(registry, subject, schema, **more):
    return "\n".join(registry.call(
        "POST", f"/compatibility/subjects/{subject}/versions?verbose=true",
        body(schema, "JSON", **more))["messages"])


@pytest.mark.parametrize("member,told", [
    ('"type": "int"', "must be object, array"),
    ('"type": "record"', '"schemaType"'),
    ('"required": true', "array of names"),
    ('"properties": {"a": "string"}', '"a" must be a schema'),
    ('"anyOf": [{}, 5]', "item 2 must be a schema"),
    ('"maxLength": -1', "whole number"),
    ('"minimum": "1"', "must be a number"),
    ('"multipleOf": 0', "above 0"),
    ('"pattern": "(a"', "a ) is missing"),
    ('"$defs": {"unused": {"enum": 1}}', "array of values"),
    ('"$ref": "#/$defs/a"', "finds no schema"),
    ('"$ref": "a.json#/b"', 'add "a.json" to the references'),
    ('"allOf": [{"$ref": "#/items"}]', "in a circle"),
])
def test_a_mistake_has_its_line(registry, member, told):
    message = registry.register(
        "bad", '{\n"items": {\n' + member + "\n}}", "JSON", code=42201)
    assert "line 3: " in message and told in message


def test_identity_ignores_only_the_spelling(registry):
    first, same, *others = (
        registry.register(f"id{n}", text, "JSON") for n, text in enumerate([
            '{"title":"a","maximum":18446744073709551616}',
            '{ "maximum": 18446744073709551616.0, "title": "\\u0061",'
            '"title": "a" }',
            '{"title":"b","maximum":18446744073709551616}',
            '{"title":"a","maximum":18446744073709551617}']))
    assert first == same and len({first, *others}) == 3


def test_a_lone_surrogate_is_not_taken_for_another_character(registry):
    subject_of(registry, '{"const":"\ufffd\\uFFFD\\\\ufffd\\ud83d\\ude00"}')
    assert "surrogate" in registry.register(
        "half", {"pattern": "[\ud800-\udbff]"}, "JSON", 42201)


def test_a_schema_too_deep_for_the_serializer_is_refused(registry):
    def nested(depth):
        return '{"items":' * depth + '{"$ref":"#"}' + "}" * depth

    subject_of(registry, nested(125))
    assert '"$defs"' in registry.register("deep", nested(126), "JSON", 42201)


# A schema, a wider one, and the problem of going from the wider to the first.
WIDER = [
    (closed(), closed(a=STRING), '"a" is no longer allowed'),
    (opened(a=STRING), opened(), '"a" was added to an open object'),
    (closed(), opened(), "the top level was open"),
    (opened("a"), opened(), '"a" is now required'),
    (opened(a={"items": opened(b=INTEGER)}),
     opened(a={"items": opened(b=NUMBER)}), '"a[].b" no longer allows fract'),
    (STRING, {"oneOf": [NULL, STRING]}, "no longer allows null"),
    ({"enum": ["a"]}, {"enum": ["b", "a"]}, 'allows the value "b"'),
    ({"const": "ab"}, STRING | {"pattern": "^a", "maxLength": 2}, '"enum"'),
    ({"maximum": 5, "exclusiveMaximum": True}, {"maximum": 5}, 'Maximum": 5'),
    ({"multipleOf": 0.1}, {"multipleOf": 0.01}, '"multipleOf": 0.1'),
    ({"items": [STRING], "additionalItems": False}, {"items": STRING}, '"[]"'),
    ({"dependencies": {"a": ["b"]}}, {}, '"a" may break its dependency'),
    ({"not": NUMBER}, {"not": INTEGER}, '"not"'),
    ({"oneOf": [tagged(1), tagged(2)]},
     {"oneOf": [tagged(3), tagged(2, a=NULL), tagged(1)]}, '"a" is no longer'),
    ({"oneOf": [opened("a"), opened("b")]},
     {"anyOf": [opened("a"), opened("b")]}, "several choices"),
    ({"oneOf": [opened("a"), opened("b")], "maxProperties": 1},
     {"oneOf": [opened("b"), opened("a")]}, '"maxProperties": 1'),
    (closed(a={"anyOf": [NULL, {"$ref": "#"}]}),
     ref("n") | {"$defs": {"n": closed(a={"anyOf": [ref("n"), NULL]}, b=NULL)}},
     '"b" is no longer allowed'),
    ({"unevaluatedItems": False}, {}, "cannot be compared"),
]


@pytest.mark.parametrize("narrow,wide,told", WIDER)
def test_only_the_wider_schema_reads_the_other(registry, narrow, wide, told):
    assert told in problems(registry, subject_of(registry, wide), narrow)
    subject = subject_of(registry, narrow)
    assert not problems(registry, subject, wide)
    set_level(registry, subject, "FORWARD")
    assert "version 1 cannot read" in problems(registry, subject, wide)


def test_annotations_do_not_count(registry):
    for schema in ([it[0] for it in [*GENERATED.values(), *WIDER]]
                   + [{"pattern": r"(a)\1"}]):
        assert not problems(registry, subject_of(registry, schema),
                            schema | {"description": "new", "x-team": 1})


def test_a_default_excuses_a_required_property_but_not_under_not(registry):
    loose, strict = opened(a={"default": 1}), opened("a", a={"default": 1})
    assert not problems(registry, subject_of(registry, loose), strict)
    assert problems(registry, subject_of(registry, {"not": strict}),
                    {"not": loose})


def model(tag, key="kind", **more):
    """As pydantic 2 writes `kind: Literal["card"] = "card"`, without titles."""
    return closed("cents", cents=INTEGER, **more,
                  **{key: STRING | {"const": tag, "default": tag}})


def union(*choices, key="kind"):
    return {"discriminator": {"propertyName": key}, "oneOf": list(choices)}


@pytest.mark.parametrize("place", [
    lambda it: it, lambda it: {"anyOf": [it, NULL]},
    lambda it: union(it, model("b", "outer"), key="outer")])
def test_a_tagged_union_can_grow(registry, place):
    def order(**models):
        return closed(pay=place(union(*map(ref, models)))) | {"$defs": {
            tag: model(tag, outer={"const": "a"}, **more)
            for tag, more in models.items()}}

    old = order(card={}, cash={})
    for new in (order(card={"note": STRING}, cash={}),
                order(card={}, gift={}, cash={})):
        assert not problems(registry, subject_of(registry, old), new)
        assert "no longer" in problems(registry, subject_of(registry, new), old)


def test_a_problem_of_a_tagged_choice_names_its_property(registry):
    subject = subject_of(registry, union(model("a"), model("b")))
    assert '"x" is now required' in problems(registry, subject, union(
        model("a", x=NULL) | {"required": ["x"]}, model("b")))


def test_only_the_writers_discriminator_counts_and_not_under_not(registry):
    old, new = (union(*map(model, tags)) for tags in ("ab", "abc"))
    assert "several choices" in problems(
        registry, subject_of(registry, {"oneOf": old["oneOf"]}), new)
    assert problems(registry, subject_of(registry, {"not": new}), {"not": old})


def test_a_compatible_union_accepts_all_old_values_with_a_tag(registry):
    from jsonschema import Draft202012Validator as Validator

    def choice():
        one = model(luck.choice("abcde"), note=luck.choice([STRING, NULL, {}]))
        return luck.choice([one, one, one | {"additionalProperties": True},
                            model("a", "note"), one | {"required": []}])

    luck, verdicts = random.Random(0), []
    values = [{"kind": tag} | cents | more for tag in "abcdef"
              for cents in ({}, {"cents": 1})
              for more in ({}, {"note": "a"}, {"note": None}, {"x": 1})]
    for _ in range(25):
        old = [choice(), choice()]
        subject = subject_of(registry, union(*old))
        written = list(filter(Validator(union(*old)).is_valid, values))
        for kept in 1, 1, 2, 2:
            new = union(*old[:kept], choice())
            verdicts.append(not problems(registry, subject, new))
            assert not verdicts[-1] or all(
                map(Validator(new).is_valid, written)), (old, new)
    assert 10 < sum(verdicts) < 90


def test_the_remedy_for_an_open_object_works(registry):
    subject = subject_of(registry, opened(a=STRING))
    told = registry.register(subject, opened(a=STRING, b=NULL), "JSON", 40901)
    assert '"additionalProperties": false' in told and "NONE" in told
    set_level(registry, subject, "NONE")
    registry.register(subject, closed(a=STRING), "JSON")
    set_level(registry, subject, "BACKWARD")
    registry.register(subject, closed(a=STRING, b=NULL), "JSON")


@pytest.mark.parametrize("uri", ["m.json", "./m.json", "urn:money"])
def test_references_are_compared(registry, uri):
    def using(cents):
        money = {"$id": "urn:money", "parts": {"m": opened(cents=ref("c"))},
                 "$defs": {"c": cents}}
        return {"references": [{"name": "m.json", "version": 1,
                                "subject": subject_of(registry, money)}]}

    order = opened(price={"$ref": f"{uri}#/parts/m"}) | {
        "$id": "https://shop.example/order", "$defs": {"c": NULL}}
    subject = subject_of(registry, order, **using(INTEGER))
    assert not problems(registry, subject, order, **using(NUMBER))
    assert '"price.cents"' in problems(registry, subject, order, **using(NULL))


def test_a_failed_assumption_about_a_recursive_schema_is_dropped(registry):
    """While `a` is open, `b` seems to fit. Another choice hides a's failure."""
    def schema(leaf):
        return opened(x={"anyOf": [ref("a"), opened()]}, y=ref("b")) | {
            "$defs": {"a": opened(b=ref("b"), z=leaf), "b": opened(a=ref("a"))}}

    assert '"y.a.z"' in problems(
        registry, subject_of(registry, schema(NUMBER)), schema(INTEGER))


@pytest.mark.parametrize("twice", [
    lambda it: {"allOf": [it, it]}, lambda it: {"anyOf": [it, it]},
    lambda it: opened("a", a=it, b=it, c=ref(0))])
def test_shared_definitions_take_no_exponential_time(registry, twice):
    def schema(most):
        return ref(0) | {"$defs": {n: twice(ref(n + 1)) for n in range(40)}
                         | {40: STRING | {"maxLength": most}}}

    subject = subject_of(registry, schema(5))
    assert not problems(registry, subject, schema(6))
    assert problems(registry, subject, schema(4))


def changed(luck, schema):
    """A copy with one random change."""
    if not isinstance(schema, dict):
        return random_schema(luck, 1)
    name = luck.choice(list(schema))
    given = schema[name]
    if luck.random() < 0.7:
        if name in ("not", "if", "then", "else", "items", "contains",
                    "additionalProperties", "propertyNames"):
            return schema | {name: changed(luck, given)}
        if name in ("allOf", "anyOf", "oneOf", "prefixItems"):
            return schema | {name: [changed(luck, given[0]), *given[1:]]}
        if name in ("properties", "patternProperties", "dependentSchemas"):
            return schema | {name: {key: changed(luck, inner)
                                    for key, inner in given.items()}}
    rest = {key: inner for key, inner in schema.items() if key != name}
    for _ in range(luck.choice([0, 60])):
        other = random_schema(luck, 1)
        if isinstance(other, dict) and name in other:
            return rest | luck.choice([other, {name: other[name]}])
    return rest


@pytest.mark.parametrize("seed", [
    0, *(pytest.param(n, marks=pytest.mark.slow) for n in range(1, 20))])
def test_a_compatible_reader_accepts_the_values_of_the_writer(registry, seed):
    import jsonschema
    luck, verdicts = random.Random(seed), []
    draft, validator = [
        ("draft7", jsonschema.Draft7Validator),
        ("draft2020-12", jsonschema.Draft202012Validator)][seed % 2]
    values = [random_value(luck) for _ in range(120)]
    for _ in range(50):
        base = random_schema(luck, 2)
        old, *others = ({"$schema": DRAFTS[draft], "allOf": [it]} for it in (
            changed(luck, base), base, random_schema(luck, 1),
            *(changed(luck, base) for _ in range(4))))
        subject = subject_of(registry, old)
        written = list(filter(validator(old).is_valid, values))
        for new in others:
            verdicts.append(not problems(registry, subject, new))
            accepts = validator(new).is_valid
            for value in written if verdicts[-1] else ():
                assert accepts(value), json.dumps([old, new, value])
    assert 0.2 < sum(verdicts) / len(verdicts) < 0.8
