"""How `tidemark plan` shows plugins: readable changes, and no false ones."""
import json
import re
import shutil

import pytest

import clients
from applying import Site
from commands import run

pytestmark = pytest.mark.ours

SCRIPT = """\
local geo = require "lib.geo"
return { api = 1, kind = "partitioner",
  options = { map = { type = "map<string,integer>" },
    note = { type = "string" }, keys = { type = "map<string,secret>" } },
  partition = function(key, all)
    return all[geo.place]
  end }
"""


@pytest.fixture
def site(tmp_path, start_broker):
    site = Site(tmp_path, start_broker())
    (tmp_path / "plugins/lib").mkdir()
    (tmp_path / "plugins/lib/geo.lua").write_text("return { place = 1 }\n")
    (tmp_path / "plugins/mine.lua").write_text(SCRIPT)
    return site


def plan(site, *args, code=2):
    """The lines between the title and the summary, without hashes."""
    out = site.run("plan", *args, code=code)[0]
    out = re.sub(r"( [\d.]+)?@\w{8}| \(set by .*", "", out)
    return [re.sub("  +", "  ", line.strip())
            for line in out.splitlines()[1:-1]]


def test_json_in_another_layout_is_no_change(site):
    value = {"required": ["a"], "properties": {"a": {"const": "{ }"}}}
    schema, note = site.path / "schema.json", site.path / "note.json"
    schema.write_text(json.dumps(value))
    note.write_text('{"eu":1}')
    topics = ("{ t = { serializers = { { 'json-schema',\n"
              "  schema = include 'schema.json' } },\n"
              "  partitioner = { 'mine', map = %s, note = include 'note.json' }"
              " } }")
    site.declare(topics % "include 'note.json'")
    site.apply()
    schema.write_text(json.dumps(value, indent=2, sort_keys=True))
    site.declare(topics % "{ eu = 1 }")
    assert plan(site, code=0) == []

    # The plugins can see these blanks.
    schema.write_text(json.dumps(value).replace("{ }", "{}"))
    note.write_text('{"eu": 1}')
    assert [line.split("  ")[0] for line in plan(site)] == [
        "~ topic t partitioner", "~ topic t serializers"]


def test_a_plugin_that_only_moves_is_no_change(site):
    topics = ("{ a = { partitioner = inline [[\n"
              "  return function(key, all) return all[1] end ]] },\n"
              "  b = { partitioner = { 'mine', %s },\n"
              "        serializers = { 'check' } } }")
    site.declare(topics % "note = 'x', map = { eu = 1, us = 2 }")
    site.apply()
    other = site.path / "elsewhere"
    shutil.copytree(site.path / "plugins", other / "scripts")
    (other / "topics.lua").write_text(
        f"-- A comment.\n\nplugins = {{ path = '{other}/scripts' }}\ntopics = "
        + topics % "map = { us = 2, eu = 1 }, note = 'x'")
    assert plan(site, "--config", str(other / "topics.lua"), code=0) == []
    (other / "scripts/lib/geo.lua").write_text("return { place = 2 }\n")
    assert plan(site, "--config", str(other / "topics.lua")) == [
        "~ topic b partitioner  mine -> mine",
        f"- {other}/scripts/lib/geo.lua:1: return {{ place = 1 }}",
        f"+ {other}/scripts/lib/geo.lua:1: return {{ place = 2 }}"]


def test_changed_keys_and_lines_are_shown_once_and_secrets_never(site):
    def declare(changes, secret):
        (site.path / "config.lua").write_text(
            "topics = {} local map = {}\n"
            "for i = 1, 200 do map['t' .. i] = 1 end\n"
            f"{changes}\n"
            "for _, name in ipairs { 'a', 'b' } do topics[name] = {\n"
            "  partitioner = { 'mine', map = map,\n"
            f"    keys = {{ eu = '{secret * 20}' }} }} }} end\n")
    declare("", "hush")
    site.apply()
    declare("map.t7 = 2; map.t9 = nil; map['\\27new'] = 3", "psst")
    (site.path / "plugins/mine.lua").write_text(
        SCRIPT.replace("all[geo.place]", "all[#all]"))
    line = "partitioner  mine -> mine, keys *** -> ***, map changed"
    assert plan(site) == [
        f"~ topic a {line}",
        "+ map.\\u001bnew = 3",
        "~ map.t7: 1 -> 2",
        "- map.t9 = 1",
        "- plugins/mine.lua:6:  return all[geo.place]",
        "+ plugins/mine.lua:6:  return all[#all]",
        f"~ topic b {line}",
        "the same differences as in topic a partitioner"]
    out = site.run("plan", "--json", code=2)[0]
    assert "hush" not in out and "psst" not in out
    changes = json.loads(out.splitlines()[1])["changes"]
    assert changes[1] == {"plugin": "mine", "path": "map.t7", "from": "1",
                          "to": "2"}
    assert changes[4] == {"plugin": "mine", "path": "plugins/mine.lua",
                          "line": 6, "to": "    return all[#all]"}

    # The new version does not say that the stored option is a secret.
    declare("for key in pairs(map) do map[key] = 0 end", "psst")
    assert "and 162 more: --json prints the first 1000" in plan(site)
    (site.path / "plugins/mine.lua").write_text(
        SCRIPT.replace("secret", "string"))
    assert "hush" not in site.run("plan", "--json", code=2)[0]


def test_a_schema_file_is_compared_by_its_keys(site):
    shutil.copytree(clients.ROOT / "plugins", site.path / "plugins",
                    dirs_exist_ok=True)
    schema = {"type": "object", "required": ["f1", "f2"], "properties": {
        f"f{i}": {"type": "string"} for i in range(20)}}
    (site.path / "s.json").write_text(json.dumps(schema, indent=2))
    site.declare("{ t = { serializers = {\n"
                 "  { 'json-schema', schema = include 's.json' } } } }")
    site.apply()
    schema["properties"]["f3"]["type"] = "integer"
    schema["required"].insert(0, "f0")
    (site.path / "s.json").write_text(json.dumps(schema, sort_keys=True))
    assert plan(site) == [
        "~ topic t serializers  json-schema; json-schema: schema changed",
        '~ schema.properties.f3.type: "string" -> "integer"',
        '+ schema.required[1] = "f0"']


def test_whole_chains_are_shown_and_lines_are_grouped_by_topic(site):
    site.declare("{ a = { serializers = { 'flip' } }, z = {} }")
    site.apply()
    site.declare("""{
      a = { partitions = 2, serializers = { 'check', 'flip' } },
      m = { partitioner = 'first' }, n = { serializers = { 'check' } },
      z = { partitions = 2 } }""")
    assert plan(site) == [
        "+ topic m  1 partition",
        "+ topic m partitioner  first, mode live",
        "+ topic n  1 partition",
        "+ topic n serializers  check",
        "~ topic a partitions  1 -> 2",
        "~ topic a serializers  flip -> check, flip",
        "~ topic z partitions  1 -> 2"]


def test_replicas_are_checked_against_the_cluster_and_errors_told_once(site):
    loop = "topics = {} for i = 1, 30 do topics['t' .. i] = { %s } end\n"
    (site.path / "config.lua").write_text(loop % "replication_factor = 3")
    assert run(site.path, "config", "check").returncode == 0
    assert plan(site, code=1) == [
        ("! topic t1 replication factor  3 replicas need as many brokers, and "
         "the cluster has 1: declare fewer, or let brokers join (and 29 more "
         "like it)  [error]")]
    (site.path / "config.lua").write_text(loop % "partitions = 'x'")
    assert re.fullmatch(
        r"config.lua:1: topics.t\d+.partitions: expected .* \(and 29 more like "
        r"it\)\n1 error, nothing was compared\n", site.run("plan", code=1)[1])
