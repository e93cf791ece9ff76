"""`tidemark plugin` with processors."""
import json
import shutil

import pytest

import calls
from clients import ROOT
from pages import blocks, section
from plugin_folders import Kit
from records import batch

pytestmark = pytest.mark.ours

SPLIT = """return { api = 1, on_record = function(record)
  local order = record:json()
  for _, item in ipairs(order.items) do
    item.customer = tm.lookup("customers", order.customer)
    tm.emit { topic = "items", key = item.sku, value = item }
  end
  if order.total > 1000 then tm.emit { topic = "large" } end
end }"""
ONCE = """return { api = 1, needs = { "state" }, on_record = function(record)
  if tm.state.get(record.key) then return end
  tm.state.set(record.key, true, record.timestamp + 3600000)
  tm.emit {}
end }"""
CLICKS = """return { api = 1, needs = { "state" },
  on_record = function(record)
    local minute = record.timestamp // 60000 * 60000
    local key = record:json("page") .. " " .. minute
    tm.state.set(key, (tm.state.get(key) or 0) + 1, minute + 65000)
  end,
  on_due = function(key, count)
    tm.emit { key = key, value = { count = count } }
  end }"""
TICK = """return { api = 1, needs = { "state" },
  on_record = function(record)
    if not record.key then return tm.dead_letter("no key") end
    tm.state.set(record.key, 1, 0)
  end,
  on_due = function(key, n)
    if key == "bad" then error("a bad timer") end
    tm.state.set(key, n + 1, n)
  end }"""


@pytest.fixture
def kit(tmp_path):
    kit = Kit(tmp_path)
    for name, source in [("split", SPLIT), ("once", ONCE), ("clicks", CLICKS),
                         ("tick", TICK)]:
        kit.plugin(name, source)
    return kit


def emits(rows, *parts):
    return [tuple(emit[part] for part in parts)
            for row in rows for emit in row["emits"]]


def test_new_makes_a_processor_that_works(kit):
    kit.run("new", "mine", "--kind", "processor")
    assert "good: processor mine" in kit.run("check", "mine")
    assert kit.run("test", "mine").endswith("2 passed, 0 failed\n")
    assert '{"count":1,' in kit.run("run", "mine", given="hello\n")


def test_run_prints_the_emits_of_good_calls(kit):
    order = '{"items":[{"sku":"a","price":1.50}],"total":2000}'
    given = order + '\n{"items":[{"sku":"b"}]}\n'
    rows = kit.rows("run", "split", given=order)
    assert emits(rows, "topic", "key", "value") == [
        ("items", "a", '{"price":1.50,"sku":"a"}'), ("large", None, order)]
    text = kit.run("run", "split", given=given, code=1)
    assert "error: plugins/split.lua:7: attempt to compare" in text
    assert '"customers" has no rows here' in text
    assert "emits: 2, dead letters: 0, failed: 1" in text


def test_run_ends_with_the_timers(kit):
    given = "\n".join(json.dumps({"timestamp": ms, "value": '{"page":"a"}'})
                      for ms in (1, 70000, 2))
    rows = kit.rows("run", "clicks", "--records", given=given)
    assert emits(rows, "key", "value") == [
        ("a 0", '{"count":2}'), ("a 60000", '{"count":1}')]
    text = kit.run("run", "tick", "--keys", ":", given="bad:1\nk:1\n", code=1)
    assert text.count("a bad timer") == 1
    assert "stopped after 120 timers" in text


def test_delay_keeps_repeated_and_null_headers(kit):
    headers = [{"name": "b", "value": "1"}, {"name": "a", "value": None},
               {"name": "b", "value": ""}]
    rows = kit.rows("run", "delay", "--records",
                    given=json.dumps({"value": None, "headers": headers}))
    assert emits(rows, "key", "value", "headers") == [(None, None, headers)]


def test_bench_counts_the_emits(kit):
    (kit.path / "input").write_text("a:1\nb:2\na:3\n")
    words = "bench", "once", "--keys", ":", "--input", "input"
    assert "records: 3, timers: 0, emits: 2" in kit.run(*words)
    assert kit.rows(*words)[0]["emits"] == 2


def test_replay_prints_the_emits_of_stored_records(kit, bootstrap, raw, topic):
    calls.create(raw, topic, 1)
    calls.append(raw, topic, batch([b"1", b"2", b"3"], key=[b"a", b"a", b"b"]))
    words = "--topic", topic, "--server", bootstrap
    lines = kit.run("replay", "once", *words).splitlines()
    assert [line.split() for line in lines[1:-1]] == [
        ["0:0", "-", "a", "1"], ["0:2", "-", "b", "3"]]
    assert emits(kit.rows("replay", "delay", *words), "value") == [
        ("1",), ("2",), ("3",)]


def test_a_test_file_has_lookups_dead_letters_and_failures(kit):
    kit.plugin("split_test", """local p = t.plugin()
      local r = t.record { json = { customer = 7, items = { {} }, total = 1 } }
      t.test("lookup", function()
        p:lookup("customers", { [7] = "Ada", x = { vip = true } })
        t.eq(p:process(r)[1].value, '{"customer":"Ada"}')
        p:lookup("customers", { ["7"] = tm.NULL })
        t.eq(p:process(r)[1].value, "{}")
      end)
      t.fails("tombstone", function() p:process {} end, "split.lua:3:")
      t.fails("lookups", function()
        for i = 1, 8 do p:lookup("t" .. i, {}) end
      end, "at most 8")""")
    kit.plugin("tick_test", """local p = t.plugin()
      t.test("letter", function()
        t.eq({ p:process {} }, { {}, "plugins/tick.lua:3: no key" })
      end)
      t.fails("endless", function()
        p:process { key = "k" }
        p:advance(1000000)
      end, "100000 new timers")""")
    assert kit.run("test", "split", "tick").endswith("5 passed, 0 failed\n")


@pytest.mark.parametrize("fields, message", [
    ("on_record = function() tm.state.get('k') end", 'needs = { "state" }'),
    ("on_record = print, on_due = print", 'add needs = { "state" }'),
    ("on_due = print, needs = { 'state' }", "on_record: is missing"),
    ("on_record = print, needs = { 'kv' }", '"state" instead of "kv"'),
    ("on_fetch = print, needs = { 'state' }", "only a processor has"),
    ("on_fetch = function() tm.emit {} end", "this plugin is a serializer"),
    ("on_record = print, init = function() tm.emit {} end",
     "tm.emit works only in on_record and on_due"),
    ("on_record = function() return tm.drop() end", "cannot return tm.drop"),
    ("on_record = function(r) r.key = 'k' end", "writes a changed copy"),
])
def test_check_explains_a_slip(kit, fields, message):
    kit.plugin("slip", f"return {{ api = 1, {fields} }}")
    assert message in kit.run("check", "slip", code=1)


def test_a_line_names_the_topic_of_its_record(kit):
    kit.plugin("source", """return { api = 1, on_record = function(record, ctx)
      assert(record.topic == ctx.topic and record.topic:find(record.value))
      tm.emit { value = record.topic } end }""")
    given = '{"topic":"a","value":"a"}\n{"value":"test"}\n'
    rows = kit.rows("run", "source", "--records", given=given)
    assert emits(rows, "value") == [("a",), ("test",)]
    (kit.path / "lines").write_text(given)
    kit.run("bench", "source", "--records", "--input", "lines")


def test_replay_refuses_several_topics(kit):
    assert "`tidemark plan`" in kit.run(
        "replay", "once", "--topic", "a", "--topic", "b", "--data", "none",
        code=2)


def test_a_test_file_follows_from_and_to(kit):
    kit.plugin("source", """return { api = 1, on_record = function(record)
      tm.emit { value = record.topic } end }""")
    kit.plugin("source_test", """
      local p = t.plugin({}, { from = { "a", "b" }, to = { "out" } })
      t.test("defaults", function()
        local emit = p:process(t.record {})[1]
        t.eq({ emit.topic, emit.value }, { "out", "a" })
        t.eq(p:process(t.record { topic = "b" })[1].value, "b")
      end)
      t.fails("another topic", function()
        p:process(t.record { topic = "c" })
      end, "is not in the `from`")""")
    assert kit.run("test", "source").endswith("2 passed, 0 failed\n")


def test_the_example_with_two_sources_passes(kit):
    shutil.copytree(ROOT / "plugins", kit.path / "plugins", dirs_exist_ok=True)
    kit.plugin("join_test", *blocks(
        section("Processors", "plugins/TESTING.md"), "lua"))
    assert kit.run("test", "join").endswith("1 passed, 0 failed\n")
