"""`schemas` in config.lua: checks, plan, apply, a start, SIGHUP and export."""
import json
import shlex

import pytest

from applying import hang_up
from commands import command, refused, run
from proto_files import compile_file, encoded
from registries import LISTENER, Registry, record
from secure import running
from views import Site

pytestmark = pytest.mark.ours

V1 = record(id="int")
V2 = record(id="long", mail=("string", ""))
V3 = record(id="long", age=("int", 0))
BROKEN = record(id="boolean", name2="string")
MONEY = 'syntax = "proto3";\nmessage Money {\n  int64 cents = 1;\n}\n'
ORDER = ('syntax = "proto3";\nimport "m.proto";\n'
         "message Order { Money price = 1; }\n")
LIVE = ("select subject, version from schema_versions where not deleted "
        "order by 1, 2")


def subject(name, schema=None, more=""):
    if isinstance(schema, str):
        more = f"type = 'protobuf', schema = [[{schema}]], {more}"
    elif schema:
        more = f"schema = [=[{json.dumps(schema)}]=], {more}"
    return f"schemas = {{ ['{name}'] = {{ {more} }} }}\n"


def orders(money=MONEY):
    return (subject("a", ORDER, "references = { ['m.proto'] = 'z/m' }")
            + subject("z/m", money))


@pytest.fixture
def site(tmp_path, start_broker):
    one = Site(tmp_path).start(start_broker, "", **LISTENER)
    one.registry = Registry(one.broker.log)
    return one


def test_a_check_names_each_mistake(tmp_path):
    (tmp_path / "m.json").write_text("{}")
    cases = {
        "a = { schema = 'user.avsc' }": 'schema = include "user.avsc"',
        "b = { type = 'avro' }": "needs a schema",
        "c = { shema = '' }": 'did you mean "schema"',
        "d = { schema = { type = 'int' } }": "must be text",
        "e = { schema = include 'm.json' }": "needs the type of m.json",
        "f = { compatibility = 'back' }": '"backward"',
        "g = { mode = 'import' }": '"readonly"',
        "h = { references = { 'x' } }": "money.proto",
        "i = { references = { x = { subject = 'x' } } }": "version = 1",
        "j = 'user.avsc'": "expected a table",
        "k = { schema = '\\xff' }": "UTF-8",
        "[''] = { mode = 'readonly' }": "needs a name",
        "['*'] = { state = 'absent' }": "sets the defaults"}
    lines = refused(tmp_path, "schemas = {\n" + ",\n".join(cases) + "}")
    for at, (line, text) in enumerate(zip(lines, cases.values(), strict=True)):
        assert line.startswith(f"config.lua:{at + 2}: schemas.")
        assert text in line
    assert refused(tmp_path, subject("a", V1) + subject("a", V2))


def test_a_check_parses_the_schemas(tmp_path):
    (tmp_path / "m.proto").write_text("\n" + MONEY.replace("int64", "Nope"))
    (tmp_path / "u.avsc").write_text(json.dumps(record(a="nope"), indent=1))
    avro, proto, cycle = refused(tmp_path, """
        local user = include "u.avsc"
        schemas = { a = { schema = user },
          b = { schema = include "m.proto" },
          c = { schema = '"int"', references = { c = "c" } } }""")
    assert avro.startswith("u.avsc:7: schemas.a: ")
    assert proto.startswith("m.proto:4: schemas.b: ")
    assert cycle.startswith("config.lua:5: ") and "cycle" in cycle

    (tmp_path / "config.lua").write_text(
        orders() + subject("b", V1, "references = { X = 'elsewhere' }"))
    done = run(tmp_path, "config", "check")
    assert "3 subjects" in done.stdout
    assert '"elsewhere" must be in the cluster' in done.stderr


def test_a_subject_with_the_name_of_a_topic_gets_a_note(tmp_path):
    for name, is_noted in ("t", True), ("t-value", False):
        (tmp_path / "config.lua").write_text(
            "topics = { t = {} }\n" + subject(name, V1))
        done = run(tmp_path, "config", "check")
        assert done.returncode == 0
        assert ('did you mean "t-value"' in done.stderr) == is_noted


def test_other_uses_of_the_word_keep_their_meaning(tmp_path):
    (tmp_path / "data.conf").write_text("schemas = 3\n")
    (tmp_path / "config.lua").write_text("""
        assert(include "data.conf" == "schemas = 3\\n")
        local schemas = { a = { 1 } }
        schemas = { a = { 2 } }
        schemas.a = { 3 }""")
    done = run(tmp_path, "config", "check")
    assert (done.returncode, done.stderr) == (0, "")
    (tmp_path / "config.lua").write_text("local schemas = {}")
    done = run(tmp_path, "config", "check")
    assert done.returncode == 0 and "hides schemas" in done.stderr


def test_files_as_people_save_them_have_one_id(site):
    texts = {("avro", "avsc"): json.dumps({**V1, "doc": "é"}, indent=2,
                                          ensure_ascii=False),
             ("json", "json"): '{\n"title": "é"\n}\n',
             ("protobuf", "proto"): "// é\n" + MONEY}
    config = ""
    for (kind, end), text in texts.items():
        site.registry.register(kind, text, kind.upper())
        for encoding, newline in (("utf-8-sig", "\r\n"), ("utf-16", "\r\n"),
                                  ("utf-8", "\r")):
            name = f"{encoding}.{end}"
            (site.path / name).write_text(text, encoding, newline=newline)
            config += subject(name, None,
                              f"type = '{kind}', schema = include '{name}'")
    site.apply(config)
    assert site.rows("select count(*) from schema_versions "
                     "group by schema_id") == [(4,)] * 3


def test_a_plan_shows_and_refuses_versions(site):
    assert site.plan("topics = { t = {} }" + subject("u", V1)) == [
        "+ subject u  new version 1", "+ topic t  1 partition",
        "Plan: 2 to create."]
    assert "Applied 1 change." in site.apply(subject("u", V1))
    assert site.plan(subject("u", V2)) == [
        "~ subject u  new version 2",
        '~ schema.fields.id.type: "int" -> "long"',
        '+ schema.fields.mail = {"name":"mail","type":"string","default":""}',
        "Plan: 1 to change."]
    row, result = map(json.loads,
                      site.apply(subject("u", V2), "--json").splitlines())
    assert (row["kind"], row["action"], row["version"]) == (
        "subject", "change", 2)
    assert row["changes"][0]["path"] == "schema.fields.id.type"
    assert result == {"kind": "result", "subject": "u", "part": "schema",
                      "error": None}
    assert site.plan(subject("u", V1), code=0) == [
        "? subject u  the file has version 1; the latest is 2",
        "Nothing to do."]
    moved = {**V2, "fields": V2["fields"][::-1]}
    assert '~ schema.fields[1].name: "id" -> "mail"' in site.plan(
        subject("u", moved))

    head, first, second, _ = site.plan(subject("u", BROKEN), code=1)
    assert "config.lua:1: the schema is incompatible" in head
    assert "version 2" in first and "id" in first
    assert "name2" in second and "default" in second
    site.apply(subject("new", V1) + subject("u", BROKEN), code=1)
    site.apply(subject("u", BROKEN, "compatibility = 'NONE'"))
    assert site.rows(LIVE) == [("u", 1), ("u", 2), ("u", 3)]


def test_a_strict_plan_names_the_remedy_after_a_revert(site):
    first, *later = ("strict = true\n" + subject("a b", it, "mode = 'readonly'")
                     for it in (V1, V2, V3))
    for config in first, *later, first:
        site.apply(config)
    _, remedy, summary = site.plan(first, code=2)
    assert summary == "Nothing to apply: 1 subject ahead of the file."
    words = shlex.split(remedy.split(": tidemark ")[1])
    assert "--yes" in site.run(*words, code=2)
    assert "would delete version 2" in site.run(*words, "--dry-run")
    assert "no version 4" in site.run(*words[:-1], "4", "--yes", code=1)
    assert len(site.rows(LIVE)) == 3
    site.run(*words, "--yes")
    assert site.plan(first, code=0) == ["Nothing to do."]
    assert "already the latest" in site.run(*words)
    assert site.registry.get("/schemas/ids/3/schema") == V3


def test_all_commands_take_an_imported_flaw(site):
    old = record("db.Order Details.Value", note=("string", None))
    site.registry.call("PUT", "/mode/u", {"mode": "IMPORT"})
    site.registry.register("u", old, id=7)
    site.registry.call("DELETE", "/mode/u")
    new = json.dumps(old | {"x": [{}, 1]})[:-1] + ', "x": [{ },1]}'
    (site.path / "u.avsc").write_text(new)
    assert "is compatible" in site.run("schema", "check", "u", "u.avsc")
    config = "strict = true schemas = { %s = { schema = include 'u.avsc' } }"
    assert "not a valid name" in site.apply(config % "other", code=1)
    assert "new version 2" in site.apply(config % "u")
    assert site.plan(site.run("export"), code=0) == ["Nothing to do."]
    done = run(site.path, "config", "check")
    assert done.returncode == 0 and "was imported with it" in done.stderr


def test_a_flawed_schema_is_encoded_checked_and_masked(site):
    spaces = {"a": "shop-db.Order Details", "b": '..a"\\.'}
    site.registry.call("PUT", "/mode", {"mode": "IMPORT"})
    for number, (topic, space) in enumerate(spaces.items(), 1):
        schema = record(f"{space}.Value", note=("string", None), n=("int", 7),
                        x=record("int", straße="string"), y=f"{space}.int")
        site.registry.register(
            f"{topic}-value", '/* a */ {"type": "record",'
            + json.dumps(schema)[1:], id=number)
    site.apply("""local t = { serializers = { "schema",
          { "redact", mask = { "y.straße" }, with = "-" } } }
        topics = { a = t, b = t }""")
    value = {"x": {"straße": "open"}, "y": {"straße": "secret"}}
    for topic in spaces:
        words = "produce", topic, "--encode", "--data", site.broker.dir()
        assert "note" in command(*words, data=json.dumps(value), code=1).stderr
        command(*words, data=json.dumps(value | {"note": ""}))
        (text,), = site.rows(
            f"select decoded from records where topic = '{topic}'")
        assert json.loads(text) == value | {
            "note": "", "n": 7, "y": {"straße": "-"}}


def test_messages_that_clients_confuse_get_a_warning(site):
    a, b, tags = "message A {}", "message B {}", "map<int32, A> tags = 1;"
    site.apply(subject("u", "message M {}"))
    for parts, warns in (a + b + tags, False), (tags + a + b, True):
        text = f"message M {{ {parts} }}"
        file = compile_file(site.path, text, name="m.proto")
        for told in (site.run("schema", "check", "u", "m.proto"),
                     str(site.plan(subject("u", text))),
                     str(site.plan(subject("u", encoded(file))))):
            assert ("M declares A and B after a map" in told) == warns


def test_defaults_and_readonly(site):
    defaults = subject("*", None, "compatibility = 'none', mode = 'readonly'")
    site.apply(subject("$", V1))
    site.apply(defaults + subject("$", BROKEN)
               + subject("open", None, "mode = 'readwrite'"))
    site.registry.register("$", V2, code=42205)
    site.registry.register("open", V2)
    assert site.registry.get("/config") == {"compatibilityLevel": "NONE"}
    site.run("plan")


def test_references_and_deletions(site):
    site.registry.register("other", V1)
    site.apply(orders())
    newer = orders(MONEY.replace("}", "  string unit = 2;\n}"))
    assert site.plan(newer)[:-1] == [
        "~ subject z/m  new version 2", "+ schema:4:  string unit = 2;",
        "~ subject a  new version 2", "~ references.m.proto.version: 1 -> 2"]
    assert "2 changes of schemas" in hang_up(site, newer)
    site.plan(orders(), code=0)
    site.apply(subject("zz", ORDER, "references = { ['m.proto'] = 'z/m' }"))

    gone = [subject(name, None, "state = 'absent'")
            for name in ("z/m", "a", "zz", "never")]
    assert "refers to" in site.apply(gone[0], "--allow-delete", code=1)
    assert "[needs --allow-delete]" in site.apply("".join(gone))
    assert "deletion of 3 subjects" in site.apply(
        "strict = true\n" + "".join(gone), code=1)
    assert "(not applied)" in hang_up(site, "".join(gone))
    assert len(site.rows(LIVE)) == 6
    site.apply("".join(gone), "--allow-delete")
    assert site.rows(LIVE) == [("other", 1)]
    assert site.registry.get("/schemas/ids/2")["schema"] == MONEY
    site.run("plan")


def test_a_saved_plan(site):
    site.plan(subject("u", V1, "mode = 'readwrite'"), "--out", "saved")
    site.write("")
    site.registry.register("other", V2)
    assert "Applied 2 changes" in site.run("apply", "saved")
    site.plan(subject("u", V2), "--out", "saved")
    site.registry.register("u", V3)
    assert 'stale: subject "u"' in site.run("apply", "saved", code=1)


def test_sighup_with_an_error_changes_nothing(site):
    hang_up(site, subject("u", V1))
    config = "topics = { t = {} }" + subject("a", V1) + subject("u", BROKEN)
    told = hang_up(site, config)
    assert "incompatible" in told and "nothing was changed" in told
    assert site.rows(LIVE) == [("u", 1)]
    assert site.rows("select name from topics") == []
    site.broker.stop()
    site.broker.restart()
    assert site.rows(LIVE) == [("a", 1), ("u", 1)]
    assert "nothing was changed" not in hang_up(site, config)


def test_an_old_config_undoes_nothing(site):
    def own(level):
        return (subject("u", V1, f"compatibility = '{level}', "
                        "mode = 'readonly'") + subject("v", V1)
                + subject("soft", V1, "mode = 'readonly'")
                + subject("hard", V3))

    hang_up(site, own("none"))
    (site.path / "new.lua").write_text(
        subject("u", V2, "compatibility = 'backward', mode = 'readwrite'")
        + subject("v", V2) + subject("soft", None, "state = 'absent'")
        + subject("hard", None, "state = 'absent'"))
    site.write(own("forward"))  # an edit that is older than the apply
    site.run("apply", "--yes", "--allow-delete", "--config", "new.lua")
    site.registry.call("DELETE", "/subjects/v/versions/1")
    site.registry.call("DELETE", "/subjects/hard?permanent=true")
    before = site.run("export")
    assert hang_up(site, own("forward")).count("(not applied)") == 5
    site.broker.stop()
    site.broker.restart()
    assert site.run("export") == before
    assert "1 change of schemas" in hang_up(site, own("full"))
    assert site.registry.get("/config/u") == {"compatibilityLevel": "FULL"}


def test_the_plan_of_an_export_is_empty(site):
    site.apply(orders() + subject("*", None, "compatibility = 'none'")
               + subject("bare", None, "mode = 'readonly'"))
    registry = site.registry
    registry.register("z/m", MONEY + "message More {}\r\n// ]]", "PROTOBUF")
    registry.register("b", ORDER, "PROTOBUF", references=[
        {"name": "m.proto", "subject": "z/m", "version": 2}])
    registry.register("gone", V1)
    registry.call("DELETE", "/subjects/gone")
    registry.register('é "1"', {"type": "object"}, "JSON")
    registry.call("PUT", "/mode/b", {"mode": "IMPORT"})
    text = site.run("export")
    assert "tidemark schema import" in text
    assert '{ subject = "z/m", version = 1 }' in text
    assert site.plan(text, code=0) == ["Nothing to do."]
    rows = map(json.loads, site.run("export", "--json").splitlines())
    assert [row["subject"] for row in rows if "subject" in row] == [
        "*", "a", "b", "bare", "z/m", 'é "1"']


def test_schemas_wait_for_level_9(tmp_path, start_broker):
    config = "cluster = { max_feature_level = 8 }\n" + subject("u", V1)
    site = Site(tmp_path).start(start_broker, config)
    assert "need feature level 9" in site.broker.log()
    assert "schemas need feature level 9" in site.apply(config, code=1)


def test_from_another_machine():
    with running() as secure:
        secure.add_user("ci", "--read", "a")
        ci = secure.remote("ci")
        site = Site(ci.folder)
        site.write(subject("u-value", V1, "mode = 'readonly'"))
        assert "access denied" in ci.run("apply", "--yes", code=1)[2]
        secure.run("acl", "allow", "User:ci", "alter", "--cluster")
        ci.run("plan", "--out", "saved", code=2)
        assert "applied 0 of 2" in ci.run("apply", "saved", code=1)[2]
        secure.run("acl", "allow", "User:ci", "all", "--topic", "u")
        ci.run("apply", "saved", code=0)
        assert "stale" in ci.run("apply", "saved", code=1)[2]
        assert '["u-value"]' in ci.run("export", code=0)[1]

        for i in range(2000):
            (site.path / f"{i}.avsc").write_text(
                json.dumps(record(f"R{i}", a="int" if i else "nope")))
        site.write("schemas = {} for i = 0, 1999 do schemas['s' .. i] = "
                   "{ schema = include(i .. '.avsc') } end")
        told = ci.run("plan", code=1)[1]
        assert " 0.avsc:1: " in told and "1999 to create, 1 refused" in told
