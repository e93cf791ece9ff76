"""The plugin kit and the shipped plugins with schemas, without a broker."""
import json
import shutil
import subprocess

import pytest

from clients import PROGRAM, ROOT
from formats import record

pytestmark = pytest.mark.ours

ORDER = record("Order", id="int", country="string", total={
    "type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 0})
CONFIG = f"""topics = {{ plain = {{}}, avro = {{}}, proto = {{}} }}
for _, topic in pairs(topics) do topic.partitions = 12 end
schemas = {{
  ["avro-value"] = {{ schema = '{json.dumps(ORDER)}' }},
  ["proto-value"] = {{ schema = include "order.proto" }},
  ["names-key"] = {{ schema = '"int"' }},
  ["names-value"] = {{
    schema = '{json.dumps(record("User", name="string"))}' }} }}"""
PROTO = """syntax = "proto3";
message Order { int32 id = 1; string country = 2; int64 total = 3; }"""
LINES = """{"id":1,"country":"DE","total":500}
{"id":2,"country":"FR","total":5}
"""
ENRICH = """return { api = 2, on_record = function(record)
  local user = tm.schema.decode(tm.lookup("names", record:json "id"))
  tm.emit { value = tm.schema.encode("names-value",
                                     user or { name = record:json "country" }) }
end }"""
ENRICH_TEST = """local encode, p = tm.schema.encode, t.plugin()
p:lookup("names", {
  [encode("names-key", 1)] = encode("names-value", { name = "Ada" }),
  [{ b = 1, a = 2 }] = { name = "Bob" } })
local function name(record)
  return tm.schema.decode(p:process(t.record(record))[1].value).name
end
t.test("names", function()
  t.eq(name { value = encode("proto-value", { id = 1 }) }, "Ada")
  t.eq(name { json = { id = { a = 2, b = 1 } } }, "Bob")
end)"""


@pytest.fixture
def kit(tmp_path):
    shutil.copytree(ROOT / "plugins", tmp_path / "plugins")
    for name, text in {"config.lua": CONFIG, "order.proto": PROTO,
                       "lines": LINES, "plugins/enrich.lua": ENRICH,
                       "plugins/enrich_test.lua": ENRICH_TEST}.items():
        (tmp_path / name).write_text(text)

    def run(words, data=LINES, code=0):
        done = subprocess.run(
            [PROGRAM, "plugin", *words.split()], cwd=tmp_path, input=data,
            text=True, capture_output=True, timeout=120, check=False)
        assert done.returncode == code, done
        return done

    return run


def test_each_command_knows_the_schemas_of_the_config(kit):
    kit("check enrich")
    assert "1 passed" in kit("test enrich").stdout
    for more in "", "--topic avro --encode":
        assert 'AVRO {"name":"DE"}' in kit(f"run enrich {more}").stdout
    assert r'"decoded":"{\"name\":\"FR\"}"' in kit("run enrich --json").stdout
    assert "emits: 2" in kit(
        "bench enrich --input lines --topic proto --encode").stdout
    assert "--encode needs --topic" in kit("run enrich --encode", code=2).stderr


def test_a_broken_config_matters_only_to_users_of_schemas(kit, tmp_path):
    (tmp_path / "config.lua").rename(tmp_path / "good.lua")
    (tmp_path / "config.lua").write_text("schemas = {")
    assert kit("test dedup").stderr == ""
    assert "config.lua:1" in kit("test enrich", code=1).stderr
    kit("test enrich --config good.lua")


def test_the_id_of_a_cluster_is_not_taken_for_a_declared_one(kit):
    done = kit("run schema --topic avro", "\0\0\0\0\1\2\4DE\2\1")
    assert "schema id 1 is unknown" in done.stdout
    assert "pass --data DIR" in done.stderr


def outcome(row):
    """A row of `plugin run --json` without the value and the present time."""
    return {key: [*map(outcome, value)] if key == "emits" else value
            for key, value in row.items()
            if not key.startswith(
                ("value", "decoded", "stored", "time", "due"))}


@pytest.mark.parametrize("plugin", [
    "by-field --option field=total", "by-key --option field=country",
    "by-region --option field=country --option regions.DE=7", "msgpack",
    "partitioner", "serializer", "view",
    *(pytest.param(words, marks=pytest.mark.slow) for words in [
        "dedup", "tenant", "not-before", "time-bucket", "murmur2", "crc32",
        "processor", "router"])])
def test_shipped_plugins_and_templates_ignore_the_format(kit, tmp_path, plugin):
    if not (tmp_path / f"plugins/{plugin.split()[0]}.lua").exists():
        kit(f"new {plugin} --kind {plugin}")
    records = "".join(
        json.dumps({"key": "k", "value": line, "timestamp": 1000}) + "\n"
        for line in LINES.splitlines())
    plain, avro, proto = ([outcome(json.loads(line)) for line in kit(
        f"run {plugin} --json --records --topic {topic}",
        records).stdout.splitlines()]
        for topic in ["plain", "avro --encode", "proto --encode"])
    assert len(plain) >= 2
    assert plain == avro == proto


@pytest.mark.parametrize("topic", ["avro", "proto"])
def test_sample_and_delay_keep_registered_values(kit, tmp_path, topic):
    (tmp_path / "plugins/delay_test.lua").write_text(f"""
      t.test("bytes", function()
        local p, key = t.plugin(), tm.schema.encode("names-key", 0)
        local value = tm.schema.encode("{topic}-value",
                                       {{ id = 0, country = "", total = 200 }})
        p:process(t.record {{ key = key, value = value }})
        local late = p:advance(1 << 50)[1]
        t.eq({{ late.key, late.value }}, {{ key, value }})
      end)""")
    kit("test delay")
    (tmp_path / "config.lua").write_text(CONFIG + f"""
      views = {{ half = {{ from = "{topic}",
        serializers = {{ {{ "sample", percent = 50 }} }} }} }}""")
    plain, encoded = (
        [json.loads(line) for line in kit(
            f"run --json --topic half {more}", LINES * 9).stdout.splitlines()]
        for more in ["", "--encode"])
    assert [*map(outcome, plain)] == [*map(outcome, encoded)]
    assert {(row["verdict"], "decoded" in row) for row in encoded} == {
        ("keep", True), ("drop", False)}


def test_json_schema_names_the_plugin_for_other_formats(kit):
    assert 'the plugin "schema" checks those' in kit(
        'run json-schema --option schema={"type":"object"} --topic proto '
        "--encode").stdout
