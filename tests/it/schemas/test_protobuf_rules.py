"""Which Protobuf schemas are valid, and which changes are compatible."""
import pytest
from registries import body, serving_registry

pytestmark = pytest.mark.ours

PROTO3 = 'syntax = "proto3"; '


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("rules")) as one:
        yield one.registry


def message(statements):
    """A file whose second line has the statements of message A."""
    is_proto2 = statements.startswith(("optional", "required", "extensions"))
    return f"""{"" if is_proto2 else PROTO3} message A {{
        {statements}
        }} message B {{}} enum E {{ Z = 0; }}"""


def imports(name, version=1):
    return [{"name": name, "subject": name, "version": version}]


INVALID = {
    'expected ";", but found "}"': message("int32 a = 1"),
    "expected an integer": message("int32 a = 18446744073709551617;"),
    "U+00A0": message("int32\u00a0a = 1;"),
    "a comment does not end": message("/* a"),
    "a string does not end": message('reserved "a;'),
    "invalid escape": message(r'reserved "\q";'),
    'a uses the unknown type "int"': message("int a = 1;"),
    'unknown type "google.type.Date"': message("google.type.Date a = 1;"),
    "A.a is defined twice": message("B a = 1; B a = 2;"),
    "an enum's values belong": message("enum F { X = 0; } enum G { X = 0; }"),
    "A.b has the number 1, as a has": message("B a = 1; B b = 1;"),
    "from 1 to 536870911": message("B a = 0;"),
    "which Protobuf reserves": message("B a = 19000;"),
    "reserved number 9": message("reserved 20, 1, 3, 5 to 9; B a = 9;"),
    "reserved name": message('reserved "a"; B a = 1;'),
    "5 in two ranges": message("reserved 5, 1 to 5;"),
    "range 5 to 4": message("reserved 5 to 4;"),
    "same name in JSON": message("B a_b = 1; B aB = 2;"),
    "key of a map": message("map<float, B> a = 1;"),
    "a map cannot": message("repeated map<bool, B> a = 1;"),
    "write map<": message("map<bool, B> a = 1; AEntry b = 2;"),
    "only the fields key": message("message C { option map_entry = true; }"),
    "A.o has no fields": message("oneof o {}"),
    "remove `repeated`": message("oneof o { repeated B a = 1; }"),
    "A.F has no values": message("enum F {}"),
    "give it the number 0": message("enum F { X = 1; }"),
    "remove `packed`": message("repeated B a = 1 [packed = true];"),
    "true or false": message("B a = 1 [lazy = 1];"),
    "set twice": message("B a = 1 [lazy = false, lazy = true];"),
    "`required`, which proto3": message("B a = 1; required B b = 2;"),
    "a default, which proto3": message("int32 a = 1 [default = 1];"),
    "value of int32": message("optional int32 a = 1 [default = 2147483648];"),
    "value of E": message("optional E a = 1 [default = Y];"),
    "`extensions` of A": message("extensions 5; extend A {optional B b = 6;}"),
    "needs a label": "/*\n*/ message A { int32 a = 1; }",
    'a "}" for A': "// a\r\nmessage A {\n\n",
    'a "}" for this option': "\noption (a) = " + "{" * 10_000,
    "more than 31 deep": "\n" + "message A {" * 10_000,
    "shorten it": f"\nmessage {'A' * 600} {{}}",
    "editions are not supported as text": '\nedition = "2023";',
    "the syntax must be": '\nsyntax = "proto4";',
    "expected a definition": '\n{"type": "record"}',
    "add a reference": '\nimport "google/protobuf/timestam.proto";',
}


@pytest.mark.parametrize("said", INVALID)
def test_an_invalid_schema_is_refused_with_its_line(api, said):
    answer = api.register("invalid", INVALID[said], "PROTOBUF", 42201)
    assert "line 2: " in answer and said in answer


ONE, BOTH = "oneof o { B a = 1; }", "oneof o { B a = 1; B b = 2; }"
# The old and the new statements, and the problems of BACKWARD and FORWARD.
CHANGES = [
    ("B a = 1; B b = 2;", "B c = 1; B d = 3;", None, None),
    ("int32 a = 1; bool b = 2;", "uint64 a = 1; E b = 2;", None, None),
    ("string a = 1;", "repeated bytes a = 1;", None, None),
    ("fixed32 a = 1;", "sfixed32 a = 1;", None, None),
    ("B a = 1; optional B b = 2;", "repeated B a = 1;", None, None),
    ("map<int32, B> a = 1;", "map<int64, B> b = 1;", None, None),
    ("map<int32, B> a = 1; enum F { X = 0; }", "", None, None),
    ("B a = 1;", ONE, None, None),
    (BOTH, BOTH.replace(" o ", " p "), None, None),
    ("int32 a = 1;", "sint32 a = 1;",
     *["field A.a (1) changes from int32 to sint32: keep its type"] * 2),
    ("float a = 1;", "fixed32 a = 1;", *["float to fixed32"] * 2),
    ("A a = 1;", "B a = 1;", *["from A to B"] * 2),
    ("map<bool, B> a = 1;", "map<bool, A> a = 1;", *["to map<bool, A>"] * 2),
    ("E a = 1;", "repeated E a = 1;", *["is now repeated"] * 2),
    ("", "required B a = 1;", *["is newly required"] * 2),
    ("required B a = 1;", "optional B a = 1;", *["was required"] * 2),
    ("message C {}", "", "message A.C is removed", None),
    ("", "message C {}", None, "message A.C is new"),
    (BOTH, ONE, "A.b (2) is removed from the oneof o", None),
    (ONE, BOTH, None, "A.b (2) is new in the oneof o"),
    ("B a = 1; B b = 2;", BOTH, "now shares the oneof o with a", None),
    (ONE + "B b = 2;", BOTH, "now shares the oneof o with a", None),
    (BOTH, ONE + "B b = 2;", None, "no longer shares"),
]


@pytest.mark.parametrize("case", range(len(CHANGES)))
def test_a_change_is_judged_in_both_directions(api, case):
    old, new, backward, forward = CHANGES[case]
    api.register(f"c{case}", message(old), "PROTOBUF")
    for level, said in ("BACKWARD", backward), ("FORWARD", forward):
        api.call("PUT", f"/config/c{case}", {"compatibility": level})
        answer = api.call(
            "POST", f"/compatibility/subjects/c{case}/versions?verbose=true",
            body(message(new), "PROTOBUF"))
        assert answer["is_compatible"] == (said is None), answer
        assert said is None or said in answer["messages"][0]


def test_the_package_must_stay(api):
    api.register("package", "package a; message A {}", "PROTOBUF")
    assert 'from "a" to "b"' in api.register(
        "package", "package b; message A {}", "PROTOBUF", 40901)


def test_a_change_inside_a_reference_counts(api):
    api.call("PUT", "/config/part", {"compatibility": "NONE"})
    for kind in "int32", "int64", "string":
        api.register("part", message(f"{kind} n = 1; A a = 2;"), "PROTOBUF")
    text = PROTO3 + 'import "part"; message Whole { map<bool, A> a = 1; }'
    for version in 1, 2:
        api.register("whole", text, "PROTOBUF",
                     references=imports("part", version))
    assert "A.n (1) changes from int64 to string" in api.register(
        "whole", text, "PROTOBUF", 40901, references=imports("part", 3))


def test_each_version_of_a_shared_import_is_compared(api):
    for name in "leaf", "Left", "Right":
        api.call("PUT", f"/config/{name}", {"compatibility": "NONE"})
    for version, kind in enumerate(["int32", "int64", "string"], 1):
        api.register("leaf", message(f"{kind} n = 1;"), "PROTOBUF")
        for name in "Left", "Right":
            api.register(
                name, PROTO3 + f'import "leaf"; message {name} {{ A a = 1; }}',
                "PROTOBUF", references=imports("leaf", version))
    text = PROTO3 + """import "Left"; import "Right";
        message Both { Left left = 1; Right right = 2; }"""
    for left, right, code in (1, 1, 200), (2, 3, 40901):
        api.register("both", text, "PROTOBUF", code,
                     references=imports("Left", left) + imports("Right", right))


def test_only_a_public_import_passes_its_types_on(api):
    api.register("base", message(""), "PROTOBUF")
    for manner, code in ("public", 200), ("", 42201):
        name = f"middle{manner}"
        api.register(name, f'import {manner} "base";', "PROTOBUF",
                     references=imports("base"))
        api.register("top", f'import "{name}"; message C {{optional A a = 1;}}',
                     "PROTOBUF", code, references=imports(name))
    assert 'A is also defined in "base"' in api.register(
        "again", 'import "base"; message A {}', "PROTOBUF", 42201,
        references=imports("base"))


def test_the_files_of_protobuf_need_no_reference(api):
    names = ["any", "api", "descriptor", "duration", "empty", "field_mask",
             "source_context", "struct", "timestamp", "type", "wrappers"]
    text = "".join(f'import "google/protobuf/{name}.proto";' for name in names)
    for kind, code in ("Struct", 200), ("Strukt", 42201):
        api.register(
            "known", text + message(f"optional google.protobuf.{kind} a = 1;"),
            "PROTOBUF", code)
