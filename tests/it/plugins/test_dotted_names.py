"""Paths to names with dots: in a laboratory's pipelines, in `doctor`, and for
plugins and views from before feature level 11."""
import json
import pathlib

import pytest

from pipelines import Operator
from waiting import until

pytestmark = pytest.mark.ours

ROOT = pathlib.Path(__file__).parents[3]
LAB = """defaults = { config = { ["retention.ms"] = -1 } }
  topics = { ["lab.samples"] = {}, ["lab.results"] = {}, reports = {},
    costs = {} }
  pipelines = {
    match = { from = { "lab.samples", "lab.results" }, to = "reports",
      processor = { "join", by = "id", grace = "1h" } },
    add = { from = "reports", to = "costs", processor = { "window", size = "1h",
      grace = "1h", by = '%s', sum = "lab.results.cost" } } }"""
OLD = """topics = { t = { partitions = 4,
    partitioner = { "by-field", field = '%s' } } }
  views = {
    one = { from = "t", where = { ['value.%s'] = "x" } },
    part = { from = "t", select = { '%s' } },
    plain = { from = "t", where = { ["value.c.d"] = 1 } } }"""
RECORD = '{"a.b":"x","c":{"d":1}}'


def doctor(op):
    return [row["text"] for row in op.rows("doctor")
            if row["check"] == "fields"]


@pytest.fixture
def op(tmp_path, start_broker):
    return Operator(tmp_path, start_broker().dir())


@pytest.mark.parametrize("path", [
    "lab.samples.ward", '"lab.samples".ward', '$."lab.samples".ward'])
def test_a_window_reads_the_join_of_topics_with_dots(op, path):
    assert "warning" not in op.apply(LAB.replace(
        "'%s'", f"[[{path}]]"))
    for topic, more in [("lab.samples", {"ward": "w1"}),
                        ("lab.results", {"cost": 5})]:
        op.send(topic, *({"value": json.dumps({"id": n, **more}),
                          "timestamp": n} for n in range(1, 4)), partition=0)
    [row] = op.read("costs", 1)
    assert (row["key"], json.loads(row["value"])["sum"]) == ("w1", 15)
    assert doctor(op) == []


def test_doctor_names_a_path_that_a_plugin_never_finds(op):
    op.apply("""topics = { out = {}, plain = { partitioner = "murmur2" },
        t = { partitions = 2, partitioner = "own" },
        u = { partitioner = { "by-field", field = "custmer" } } }
      views = { v = { from = "t", serializers = { "filter" } } }
      pipelines = { p = { from = "t", to = "out",
        processor = { "window", by = "id", sum = "totl" } } }""",
        own="""return function(_, all, _, record)
          local _ = record:json("id"), record:json(record:json("secret"))
          return record:json("rgion") and all[1] end""",
        filter="""return { api = 1, on_fetch = function(record)
          local _ = record:json("knd") end }""")
    assert doctor(op) == []
    record = '{"id":1,"total":2,"secret":"hunter2"}'
    op.send("t", record)
    op.send("u", record)
    of_options = [
        'pipeline "p": the processor window reads "totl", but finds it in 0 '
        "of %s",
        'topic "u": the partitioner by-field reads "custmer", but finds it in '
        "0 of 1 recent record"]
    assert doctor(op) == [of_options[0] % "1 recent record", of_options[1]]
    op.send("t", *[record] * 19)
    many = "20 recent records"
    never = f"but finds it in 0 of {many}"
    assert doctor(op) == [
        of_options[0] % many,
        f'topic "t": the partitioner own reads "rgion", {never}',
        of_options[1],
        f'view "v": the serializer filter reads "knd", {never}']
    op.send("t", '{"id":1,"totl":2,"rgion":1,"knd":1,"secret":"s"}')
    assert doctor(op) == of_options[1:]


def test_an_upgrade_moves_no_key_and_widens_no_view(tmp_path, start_broker):
    config = tmp_path / "broker.lua"
    config.write_text("cluster = { max_feature_level = 10 }\n"
                      + OLD % (("a.b",) * 3))
    broker = start_broker(CONFIG=str(config))
    op = Operator(tmp_path, broker.dir())

    def results():
        before = op.read("t")
        op.send("t", RECORD, partition=3)
        [row] = [row for row in op.read("t") if row not in before]
        return (row["partition"], bool(op.values("one")),
                set(op.values("part")),
                len(op.values("plain")) == len(before) + 1)

    def count_legacy():
        return op.rows("sql", """select
          (select sum(legacy_fields) from topics) +
          (select sum(legacy_fields) from plugin_attachments) as n""")[0]["n"]

    def restart(text):
        config.write_text(text)
        broker.kill()
        broker.restart()

    old, new = (3, False, {"{}"}, True), (2, True, {'{"a.b":"x"}'}, True)
    assert results() == old
    # The start also replaces the partitioner's code, as a new version does.
    (tmp_path / "plugins/by-field.lua").write_text(
        (ROOT / "plugins/by-field.lua").read_text() + "-- a new version\n")
    restart(OLD % (("a.b",) * 3))
    until(lambda: op.rows("sql", "select generation from plugin_attachments")
          == [{"generation": 2}])
    restart(OLD % (("a.b",) * 3))
    assert count_legacy() == 4
    assert results() == old
    assert [text.split(" misses fields")[0] for text in doctor(op)] == [
        'topic "t": the partitioner by-field', 'view "one"', 'view "part"']
    said = op.apply(OLD % (('"a.b"',) * 3))
    assert "its readers may get records or fields that it hides now" in said
    assert results() == new
    restart("")
    assert count_legacy() == 1
    assert results() == new
    assert doctor(op) == []


def test_an_applied_script_switches_unless_it_keeps_its_version(
        tmp_path, start_broker):
    config = tmp_path / "broker.lua"
    config.write_text("cluster = { max_feature_level = 10 }")
    broker = start_broker(CONFIG=str(config))
    op = Operator(tmp_path, broker.dir())
    topics = """topics = { a = { partitioner = "plain" },
      b = { serializers = "kept" }, c = { serializers = "raised" } }"""
    script = "return { api = 1, version = '%s', on_produce = function() end }"

    def legacy():
        return {row["plugin"] for row in op.rows(
            "sql", "select plugin from plugin_attachments where legacy_fields")}

    op.apply(topics, plain="return function() end", kept=script % "1.0.0",
             raised=script % "1.0.0")
    config.write_text("")
    broker.restart()
    until(lambda: "legacy_fields" in op.run("sql", "select * from topics"))
    assert legacy() == {"plain", "kept", "raised"}
    op.apply(topics, plain="return function() end --", raised=script % "1.0.1",
             kept=script % "1.0.0" + "--")
    assert legacy() == {"kept"}


@pytest.mark.parametrize("level,code", [(10, 0), (11, 1)])
def test_only_an_older_plugin_encodes_any_time(tmp_path, start_broker, level,
                                               code):
    op = Operator(tmp_path, start_broker(
        **{"cluster.max_feature_level": level}).dir())
    op.apply("""schemas = { s = { schema =
        '{"type":"long","logicalType":"timestamp-micros"}' } }
      topics = { t = { serializers = "own" } }""", own="""return { api = 1,
      on_produce = function()
        return tm.schema.encode("s", math.maxinteger) end }""")
    op.run("produce", "t", data="1\n", code=code)
