"""The plan tries processors on stored records, and notices a rename."""
import json
import os
import re
import subprocess

import pytest

import clients
from pipelines import SUM, Operator
from secure import running

pytestmark = pytest.mark.ours

TOPICS = """topics = { src = { partitions = 2 }, out = {}, big = {},
  names = { partitions = 1, config = { ['cleanup.policy'] = 'compact' } } }
"""
MASK = """topics.src.serializers = {
  { 'redact', mask = { 'card' }, on = 'fetch' } }
"""
ORDERS = ('{"id":"a","total":5,"card":"4111x","address":"Bonn"}',
          '{"id":"b","total":50,"card":"5500x"}')
NAME = "tm.emit { value = tm.lookup('names', record:json('id')):upper() }"


def config(keys="", more="", name="p"):
    fields = {"from": "'src'", "to": "'out'", "processor": "'s'"}
    rest = "".join(f"{key} = {value}, " for key, value in fields.items()
                   if f"{key} =" not in keys)
    return f"{TOPICS}{more}\npipelines = {{ {name} = {{ {rest}{keys} }} }}\n"


def script(body, api=2, due=""):
    return (f"return {{ api = {api}, needs = {{ 'state' }},\n"
            f"on_record = function(record) {body} end,\n"
            f"on_due = function(key, value) {due} end }}")


def plan(op, text, source):
    """The trial and the warnings of the declared pipeline."""
    (op.path / "config.lua").write_text(text)
    (op.path / "plugins/s.lua").write_text(source)
    item, = (json.loads(line) for line in
             op.run("plan", "--json", code=2).splitlines()
             if line.startswith('{"kind":"pipeline"'))
    return item.get("trial"), "\n".join(item.get("warnings", []))


@pytest.fixture
def op(tmp_path, start_broker):
    operator = Operator(tmp_path, start_broker().dir())
    operator.apply(TOPICS)
    operator.send("src", *ORDERS, partition=0)
    operator.send("names", {"key": "a", "value": "Ada"})
    return operator


def test_counts_errors_and_paths(op):
    trial, warnings = plan(op, config("to = { 'out', 'big' }"), script(
        "tm.forward('out') if record:json('total') > 9 then "
        "tm.state.set('k', 1, 0) end",
        due="tm.emit { topic = 'big', value = value }"))
    assert (trial["emitted"], warnings) == ({"out": 2, "big": 1}, "")
    assert "last 2 records: 2 to out, 1 to big" in op.run("plan", code=2)
    skips = config("processor = { 's', on_error = 'skip' }")
    _, warnings = plan(op, skips, script("local _ = record:json('totl') + 1"))
    assert "2 of 2 calls, first at plugins/s.lua:2: attempt" in warnings
    assert '"totl", which is in 0 of the last 2' in warnings
    address = "tm.emit { value = record:json('address') }"
    assert "would stop" in plan(op, config(), script(address))[1]
    trial, warnings = plan(op, skips, script(address))
    assert (trial["failed"], warnings) == (1, "")
    assert "1 of 2 calls, first at plugins/s.lua:2: tm.emit: `value`" in plan(
        op, config(), script(address, 1))[1]
    assert "1 of 1 calls" in plan(op, config(), script("while 1 do end"))[1]
    op.send("src", {"key": "k", "value": None})
    trial, warnings = plan(op, config(),
                           script("tm.emit { value = record.value }", 1))
    assert (trial["emitted"], warnings) == ({"out": 3}, "")


def test_masks_and_views_apply_and_nothing_leaks(op):
    view = "views = { v = { from = 'src', where = { ['value.id'] = 'a' } } }"
    check = script("assert(not record.value:find('4111')) tm.forward()")
    trial, _ = plan(op, config("from = 'v'", MASK + view), check)
    assert (trial["records"], trial["emitted"]) == (1, {"out": 1})
    op.apply(TOPICS + MASK + view)
    assert plan(op, config("from = 'v'"), check)[0] == trial
    trial, _ = plan(op, config("", "topics.src.serializers = {}"), script(
        "tm.log.error(record.value) tm.state.set(record.value, 1, 0)",
        due="tm.log.error(key) error(key)"))
    assert trial["error"].startswith("plugins/s.lua:3")
    assert "4111x" not in str(trial) + op.run("plan", code=2)
    assert "value is missing" in plan(
        op, config("", MASK), script("tm.emit {}"))[1]


def test_codecs_and_schemas_apply(op):
    more = """topics.big.serializers = 'flip'
      schemas = { user = { schema = [[{"type":"record","name":"U",
        "fields":[{"name":"name","type":"string"}]}]] } }"""
    op.apply(TOPICS + more, flip="""return { api = 2,
      encode = function(value) return value:reverse() end,
      decode = function(value) return value:reverse() end }""")
    op.send("big", "\0\0\0\0\1\6Ada")
    trial, warnings = plan(op, config("from = 'big'", more), script(
        "assert(record:json('name') == 'Ada') tm.forward()"))
    assert (trial["emitted"], warnings) == ({"out": 1}, "")


def test_missing_rows_and_state_raise_no_alarm(op):
    trial, warnings = plan(op, config("lookup = 'names'"), script(NAME))
    assert trial["emitted"] == {"out": 1}
    assert "fails in 1 of 2" in warnings
    op.send("names", *({"key": "b", "value": "Bo"},) * 10001)
    trial, warnings = plan(op, config("lookup = 'names'"), script(NAME))
    assert (trial["emitted"], trial["undecided"], warnings) == (
        {"out": 1}, 1, "")
    needy = script("assert(tm.state.get('k'))")
    assert "fails in 2 of 2" in plan(op, config(), needy)[1]
    op.apply(config(), s=script("tm.state.set('k', 1)"))
    trial, warnings = plan(op, config(), needy)
    assert (trial["undecided"], warnings) == (2, "")


def test_a_removed_topic_is_found(op):
    assert "not in `lookup`" in plan(op, config(), script(NAME))[1]
    rare = script("local BIG = 'big' if record.key then tm.emit { topic = BIG,"
                  " value = tm.lookup('names', record.key) } end")
    op.apply(config("to = { 'out', 'big' }, lookup = 'names'"), s=rare)
    assert re.findall(r'still uses "(\w+)"', plan(op, config(), rare)[1]) == [
        "big", "names"]
    assert plan(op, config("to = 'big', lookup = 'names'"), rare)[1] == ""


def test_replay_reads_the_lookups(op):
    op.send("names", {"key": "b", "value": "Bo"})
    for text, body in (TOPICS, NAME), (config("lookup = 'names'"), NAME.replace(
            "'names'", "'na' .. 'mes'")):
        (op.path / "config.lua").write_text(text)
        (op.path / "plugins/s.lua").write_text(script(body))
        assert [row["emits"][0]["value"] for row in op.rows(
            "plugin", "replay", "s", "--topic", "src")] == ["ADA", "BO"]


def test_the_caller_must_read_the_source_and_the_lookups():
    with running() as secure:
        secure.add_user("ci")
        secure.run("acl", "allow", "User:ci", "alter", "--cluster")
        secure.run("topic", "create", "src")
        secure.run("topic", "create", "out")
        secure.run("topic", "create", "names", "--config",
                   "cleanup.policy=compact")
        secure.run("produce", "src", ORDERS[0])
        secure.run("produce", "names", "--key", "a", "Ada")
        ci = secure.remote("ci")
        (ci.folder / "config.lua").write_text(config(
            f"lookup = 'names', processor = inline [[{script(NAME)}]]"
        ).removeprefix(TOPICS))
        for topic in "src", "names":
            assert f"may not read the topic {topic}" in ci.run(
                "plan", code=2)[1]
            secure.run("acl", "allow", "User:ci", "read", "--topic", topic)
        assert "last 1 record: 1 to out" in ci.run("plan", code=2)[1]


def test_the_steps_of_a_rename_count_each_record_once(tmp_path, start_broker):
    op = Operator(tmp_path, start_broker().dir())
    op.apply(config(name="old"), s=SUM)
    op.send_ones(20)
    op.read("out", 20)
    old = "pipelines.old = { from = 'src', to = 'out', processor = 's' }"
    absent = "pipelines.old = { state = 'absent' }"
    assert plan(op, config() + old, SUM)[1] == ""
    assert plan(op, config("to = 'big'"), SUM)[1] == ""
    assert "repeated or skipped" in plan(op, config() + absent, SUM)[1]
    warning = plan(op, config(), SUM)[1]
    assert "processed twice" in warning
    assert "warning" not in op.apply(config("paused = true") + old
                                     + " pipelines.old.paused = true")
    op.status("old", pid=None)
    op.send_ones(20)
    for command in re.findall("`(tidemark .*?)`", warning):
        subprocess.run(
            ["bash", "-c", 'tidemark() { "$T" "$@" --data "$D"; }; ' + command],
            env={**os.environ, "T": str(clients.PROGRAM), "D": str(op.data)},
            cwd=op.path, check=True, timeout=60)
    op.apply(config() + absent)
    op.check_sums(40)


def test_a_missing_field_of_a_decoded_value_is_named(op):
    op.send("src", '{"items":[{"sku":1}]}', partition=0)
    trial, warnings = plan(op, config(), script("""local o = record:json()
      local _ = o.totl, o.total, o.address, o[o.card or 1]
      for _, item in ipairs(o.items or {}) do _ = item.sku, item.skuu end
      assert(getmetatable(o) == nil and o.totl == nil)
      tm.emit { value = o } setmetatable(o, {})"""))
    assert trial["emitted"] == {"out": 3}
    assert re.findall(r'reads "(.*?)"', warnings) == ["totl", "skuu"]
