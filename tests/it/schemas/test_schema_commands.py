"""tidemark schema list, show, check and register."""
import json

import pytest

import secure
from registries import record, serving_registry

pytestmark = pytest.mark.ours

FIRST = record("Order", id="long")
SECOND = record("Order", id="long", note=("string", 'a "{b}", c: \\'))
SECOND["aliases"] = []
THIRD = record("Order", id="long", paid=("boolean", False))
MONEY = 'syntax = "proto3";\r\nmessage Money { int64 cents = 1; }'
BILL = 'syntax = "proto3";\nimport "m/money.proto";\nmessage Bill { %s }\n'
REFERENCE = {"name": "m/money.proto", "subject": "m/money.proto", "version": 1}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("schemas")) as one:
        assert "no schemas yet" in one.run("schema", "list")[0]
        assert one.rows("schema", "list") == []
        register = one.registry.register
        register("orders-key", {"type": "string"}, "JSON")
        register("orders-value", FIRST)
        register("orders-value", SECOND)
        register("m/money.proto", MONEY, "PROTOBUF")
        register("bills", BILL % "Money sum = 1;", "PROTOBUF",
                 references=[REFERENCE])
        yield one


def check(site, subject, name, schema, *flags, code=0, encoding="utf-8"):
    text = schema if isinstance(schema, str) else json.dumps(schema)
    (site.path / name).write_bytes(text.encode(encoding))
    return "".join(
        site.run("schema", "check", subject, name, *flags, code=code))


def test_list_shows_the_latest_versions(site):
    assert site.run("schema", "list", "orders")[0] == (
        "SUBJECT       TYPE  VERSION  ID\n"
        "orders-key    JSON        1   1\n"
        "orders-value  AVRO        2   3\n")
    assert site.rows("schema", "list", "m/") == [
        {"subject": "m/money.proto", "type": "PROTOBUF", "version": 1, "id": 4}]
    assert 'no subject begins with "&"' in site.run("schema", "list", "&")[0]


@pytest.mark.slow
def test_list_reads_large_schemas_in_pages(site):
    names = [f"large-{n:02}" for n in range(40)]
    for name in names:
        site.registry.register(name, {**FIRST, "doc": "x" * 400_000})
    for prefix, count in ("large", 40), ("large-0", 10):
        assert [row["subject"] for row in
                site.rows("schema", "list", prefix)] == names[:count]


def test_show_prints_a_version(site):
    assert site.run("schema", "show", "orders-value")[0] == (
        "orders-value, version 2: AVRO, id 3\nversions: 1 2\n"
        "compatibility: BACKWARD\nmode: READWRITE\n\n"
        f"{json.dumps(SECOND, indent=2)}\n")
    assert site.rows("schema", "show", "orders-value", 1) == [{
        "subject": "orders-value", "type": "AVRO", "version": 1, "id": 2,
        "versions": [1, 2], "compatibility": "BACKWARD", "mode": "READWRITE",
        "references": [], "schema": json.dumps(FIRST)}]
    assert site.run("schema", "show", "m/money.proto")[0].endswith(
        MONEY.replace("\r", "") + "\n")
    assert "reference: m/money.proto = m/money.proto, version 1" in site.run(
        "schema", "show", "bills")[0]


@pytest.mark.parametrize("words, code, message", [
    (["show", "orders"], 1, 'does not exist; did you mean "orders-value"?'),
    (["check", "bils", "a.avsc"], 1, 'does not exist; did you mean "bills"?'),
    (["show", "zzz?"], 1, '"zzz?" does not exist: see `tidemark schema list`'),
    (["show", "orders-value", 7], 1, "has no version 7"),
    (["show", "orders-value", "1/schema"], 1, "is not a version"),
    (["show", "orders-value", ""], 2, "the version is empty"),
    (["show", ""], 2, "the subject is empty"),
    (["check", "bills", "none.proto"], 1, "none.proto: no such file"),
])
def test_a_mistake_is_named(site, words, code, message):
    out, error = site.run("schema", *words, code=code)
    assert out == "" and message in error


def test_check_gives_a_verdict_and_registers_nothing(site):
    assert "is compatible" in check(site, "orders-value", "o.json", THIRD)
    bad = record("Order", id="long", total="int")
    told = check(site, "orders-value", "o.avsc", bad, code=1)
    row = json.loads(
        check(site, "orders-value", "o.avsc", bad, "--json", code=1))
    [problem] = row["problems"]
    assert "total" in problem and not row["compatible"]
    assert told == f"o.avsc is incompatible with orders-value\n  {problem}\n"
    assert "is JSON, not AVRO" in check(
        site, "orders-key", "o.avsc", FIRST, code=1)
    assert site.registry.get("/subjects/orders-value/versions") == [1, 2]


@pytest.mark.parametrize("encoding, end", [
    ("utf-8", "\r"), ("utf-8-sig", "\r\n"), ("utf-16", "\r\n")])
def test_check_reads_files_as_people_save_them(site, encoding, end):
    text = json.dumps(FIRST, indent=1).replace("\n", end)
    assert "already version 1" in check(
        site, "orders-value", "o.avsc", text, encoding=encoding)
    assert "o.avsc:7: " in check(
        site, "orders-value", "o.avsc", text.replace('"long"', "long"),
        encoding=encoding, code=1)


@pytest.mark.parametrize("text, message", [
    ('\n"ü"', "UTF-8"), ("\x01\x02", "is not text"), ("", "o.avsc:")])
def test_check_refuses_other_files(site, text, message):
    assert message in check(
        site, "orders-value", "o.avsc", text, encoding="latin-1", code=1)


def test_check_inherits_and_changes_references(site):
    def bill(fields, *flags, code=0):
        return check(site, "bills", "b.proto",
                     BILL % f"Money sum = 1; {fields}", *flags, code=code)

    site.registry.register("rates", MONEY + " message Rate {}", "PROTOBUF")
    assert "is compatible" in bill("Money tax = 2;")
    assert "b.proto:3: " in bill("Rate tax = 2;", code=1)
    assert "is compatible" in bill(
        "Rate tax = 2;", "--reference", "m/money.proto=rates")
    assert "b.proto:2: " in bill("", "--reference", "m/money.proto=", code=1)
    assert "(--reference" in bill("", "--reference", "m/money.proto=", code=1)
    assert "but the subject is AVRO" in check(
        site, "orders-value", "b.proto", BILL % "", code=1)
    assert "is not NAME=SUBJECT" in bill("", "--reference", "rates", code=2)


def test_the_commands_work_from_another_machine(site):
    with secure.running() as far:
        far.add_user("ann")
        ann, url = far.remote("ann"), site.registry.url
        [refusal] = ann.run("schema", "import", url, code=1)[2].splitlines()
        assert "alter" in refusal
        far.remote().run("schema", "import", url, code=0)
        for words in ["list"], ["show", "bills"]:
            assert ann.run("schema", *words)[1] == site.run("schema", *words)[0]
        (ann.folder / "o.avsc").write_text(json.dumps(THIRD))
        ann.run("schema", "check", "orders-value", "o.avsc", code=0)


def register(site, subject, name, schema, *flags, code=0, encoding="utf-8"):
    text = schema if isinstance(schema, str) else json.dumps(schema, indent=1)
    (site.path / name).write_text(text, encoding, newline="\r\n")
    return "".join(
        site.run("schema", "register", subject, name, *flags, code=code))


def test_register_says_the_version_and_whether_it_is_new(site):
    assert register(site, "new", "a.avsc", FIRST, encoding="utf-16") == (
        "a.avsc is now version 1 of new: AVRO, id 2\n")
    assert json.loads(register(site, "new", "a.txt", SECOND, "--json")) == {
        "subject": "new", "type": "AVRO", "version": 2, "id": 3, "new": True}
    assert register(site, "new", "a.avsc", FIRST) == (
        "a.avsc is already version 1 of new: AVRO, id 2\n")
    said = register(site, "new", "a.avsc", record("Order", due="int"), code=1)
    assert "not registered" in said and "due" in said
    assert "a.avsc:2: " in register(site, "new", "a.avsc", "{\n,", code=1)
    site.registry.call("PUT", "/mode/new", {"mode": "READONLY"})
    assert "READONLY" in register(site, "new", "a.avsc", THIRD, code=1)
    assert "already" in register(site, "new", "a.avsc", SECOND)
    assert site.registry.get("/subjects/new/versions") == [1, 2]


def test_register_does_not_guess_an_ambiguous_type(site):
    assert ": AVRO" in register(site, "t1", "a.json", FIRST)
    assert ": JSON" in register(site, "t2", "a.json", {"properties": {}})
    either = {"type": "string"}
    assert "--type" in register(site, "t3", "a.json", either, code=2)
    assert '"xml"' in register(site, "t3", "a", either, "--type=xml", code=2)
    assert ": JSON" in register(site, "t3", "a.json", either, "--type=json")


def test_register_keeps_the_references_that_the_file_uses(site):
    def references(text, *flags):
        register(site, "tabs", "b.proto", text, *flags)
        return site.rows("schema", "show", "tabs")[0]["references"]

    first = BILL % "Money sum = 1;"
    assert "--reference" in register(site, "tabs", "b.proto", first, code=1)
    (used,) = references(first, "--reference", "m/money.proto=m/money.proto")
    assert references(BILL % "Money sum = 1; bool paid = 2;") == [used]
    assert references('syntax = "proto3"; message Bill {}') == []
