"""A missing field does not publish the whole record."""
import subprocess

import pytest

import clients
from pipelines import Operator
from views import Site

pytestmark = pytest.mark.ours

CONFIG = """topics = { src = {}, out = {} }
pipelines = { p = { from = 'src', to = 'out', processor = %s } }"""
ADDRESS = "tm.emit { value = record:json('address') }"
CARD = '{"card":"5500"}'


def script(body, api=1, due=""):
    return (f"return {{ api = {api}, needs = {{ 'state' }},\n"
            f"on_record = function(record) {body} end,\n"
            f"on_due = function() {due} end }}")


def run(path, text):
    (path / "s.lua").write_text(text)
    done = subprocess.run(
        [clients.PROGRAM, "plugin", "run", "s.lua", "--key", "k", "--header",
         "h=1"], cwd=path, input=CARD, text=True, capture_output=True,
        timeout=60, check=False)
    return done.stdout + done.stderr


@pytest.mark.parametrize("body,field", [
    (ADDRESS, "value"),
    ("return " + ADDRESS, "value"),
    ("tm.emit({\nkey = 'a';\n['value'] = nil,\n})", "value"),
    ("local emit = tm.emit emit { value = nil }", "value"),
    ("local out = { value = nil }\ntm.emit(out)", "value"),
    ("local out = {} out.value = nil tm.emit(out)", "value"),
    ("tm.emit { topic = 'a', value = nil } tm.emit { topic = 'b' }", "value"),
    ("tm.emit { value = 1, key = nil }", "key"),
    ("tm.emit { value = 1, headers = nil }", "headers"),
    ("tm.emit { key = nil }", "key"),
    ("tm.emit { value = 1 } tm.emit {}", None),
    ("tm.emit { value = tm.NULL }\ntm.emit {}", None),
    ("tm.emit { headers = { value = 'a' } --[[ value = 1 ]] }", None),
    ("local out = {} if false then out.value = 1 end tm.emit(out)", None)])
def test_a_call_fails_only_for_a_named_field(tmp_path, body, field):
    out = run(tmp_path, script(body))
    if field:
        assert f"tm.emit: `{field}` is nil" in out and "emits: 0" in out
    else:
        assert "failed: 0" in out


@pytest.mark.parametrize("text,expected", [
    (script(ADDRESS, 2), "s.lua:2: tm.emit: value is missing or nil"),
    (script("tm.emit {}", 2), "or tm.forward() to copy"),
    (script("tm.emit { value = tm.NULL }", 2), "emits: 1"),
    (script("tm.forward()", 2), CARD + "; headers: h"),
    (script("tm.forward { topic = 'a' }", 2), "expected a topic's name"),
    (script("tm.forward('a', 1)", 2), "takes only a topic"),
    (script("tm.state.set('a', 1, 0)", 2, "tm.forward()"), "has no record"),
    (script("tm.state.set('a', 1, 0)", 2, "tm.emit {}"), "value is missing"),
    (script("tm.state.set('a', 1, 0)", 1, "tm.emit { value = nil }"),
     "`value` is nil"),
    (script("tm.emit {}", "3 - 1"), "value is missing"),
    ("local weight = { web = 3, api = 1 }\n" + script("tm.emit {}", 2),
     "value is missing"),
    ("return { api = 2, on_produce = function() return 'n' .. 42 end }",
     "n42")])
def test_the_rules_of_each_api(tmp_path, text, expected):
    assert expected in run(tmp_path, text)


def test_no_reader_gets_the_record_instead(tmp_path, start_broker):
    op = Operator(tmp_path, start_broker().dir())
    op.apply(CONFIG % "'s'", s=script(ADDRESS))
    op.send("src", CARD)
    assert "s.lua:2: tm.emit: `value` is nil" in op.status(
        state="failing")["error"]
    op.apply(CONFIG % "{ 's', on_error = 'dead_letter' }")
    op.send("src", '{"address":"here"}')
    assert op.values("p.dlq", 1) == [CARD]
    assert op.values("out", 1) == ["here"]


def test_a_field_that_the_record_lacks_may_be_nil(tmp_path, start_broker):
    op = Operator(tmp_path, start_broker().dir())
    op.apply(CONFIG % "'s'",
             s=script("tm.emit { key = record.key, value = record.value }"))
    op.send("src", "a", {"key": "k", "value": None})
    assert op.values("out", 2) == ["a", None]


def test_the_new_api_waits_for_the_upgrade(tmp_path, start_broker):
    site = Site(tmp_path, two=script("", 2), copy=script("tm.forward()"),
                read=script("tm.schema.decode(record.value)"),
                write=script("tm.schema['encode']('s', 1)"),
                computed="local t = { api = 1 }\n" + script("", "3 - 1"),
                data=script("tm.emit { value = { api = 2 } }"))
    site.start(start_broker, "", **{"cluster.max_feature_level": 9})
    for name in "two", "computed", "copy", "read", "write":
        assert f"{name} needs feature level 10" in str(
            site.plan(CONFIG % repr(name), code=1))
    site.plugin("other", "return { api = 2, on_produce = function() end }")
    assert "other needs feature level 10" in site.apply(
        "topics = { t = { serializers = 'other' } }", code=1)
    for name in "data", "dedup", "delay":
        site.apply((CONFIG % repr(name)).replace("{ p =", f"{{ {name} ="))
