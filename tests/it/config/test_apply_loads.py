"""`apply` succeeds only if the broker runs the plugins; `plan` and `doctor`
report those that it does not run."""
import json
import os
import re

import pytest

import calls
from applying import Site
from plugin_folders import Folder
from records import batch

pytestmark = pytest.mark.ours

SECRET = "options = { key = { type = 'secret' } }"
PLUGINS = {
    "signed": f"return {{ api = 1, {SECRET},\n"
              "  partition = function() return 1 end }",
    "salted": f"return {{ api = 1, kind = 'serializer', {SECRET},\n"
              "  on_produce = function() end }",
    "sealed": f"return {{ api = 1, kind = 'assignor', {SECRET},\n"
              "  assign = function() return {} end }",
    "large": "local t = {} for i = 1, 6 do t[i] = ('x'):rep(1e6) end\n"
             "return function() return #t[1] % 2 end",
    "pair": "return { api = 1, partition = function() return 1 end,\n"
            "  init = function(_, at) assert(at.partitions == 2) end }",
    "endless": "return function() while true do end end",
}


@pytest.fixture
def site(tmp_path, start_broker):
    made = Site(tmp_path, start_broker())
    for name, text in PLUGINS.items():
        (tmp_path / f"plugins/{name}.lua").write_text(text)
    return made


def refused(site, config, variable="SHELL_KEY"):
    """The errors of an apply in a shell that has the variable."""
    (site.path / "config.lua").write_text(config)
    process = site.start("apply", "--yes", env={**os.environ, variable: "k"})
    out, err = process.communicate(timeout=100)
    assert process.returncode == 1, (out, err)
    return err


def attached(site):
    out, _ = site.run("sql", "--csv", "select plugin from plugin_attachments")
    return sorted(out.split()[1:])


def doctor(site, code):
    return site.run("doctor", "--server", site.broker.bootstrap, code=code)[0]


def test_a_plugin_that_the_broker_cannot_load_changes_nothing(site):
    (site.path / "config.lua").write_text(
        "topics = { t = { partitions = 2, partitioner = 'first',\n"
        "  serializers = 'check' } } groups = { g = { assignor = 'deal' } }")
    site.apply()
    key = "key = secret 'env:SHELL_KEY'"
    for config, plugin in (
            ("topics = { t = { partitioner = { 'signed', %s } } }",
             "partitioner signed"),
            ("topics = { t = { serializers = { 'check', { 'salted', %s } } } }",
             "serializer salted"),
            ("topics = { t = { partitioner = 'murmur2',\n"
             "  serializers = { { 'salted', %s } } } }", "serializer salted"),
            ("groups = { g = { assignor = { 'sealed', %s } } }",
             "assignor sealed"),
            ("topics = { t = { partitions = 3,\n"
             "  partitioner = { 'signed', %s } } }", "partitioner signed"),
            ("topics = { new = { serializers = 'check',\n"
             "  partitioner = { 'signed', %s } } }", "partitioner signed")):
        errors = refused(site, config % key)
        assert f"broker 1 cannot load the {plugin}: " in errors
        assert "cannot read the secret env:SHELL_KEY" in errors
    errors = refused(site, "limits = { plugin_memory = '64MiB' }\n"
                     "topics = { t = { partitioner = 'large' } }")
    assert "broker 1 cannot load the partitioner large" in errors
    assert "limits.plugin_memory needs a restart" in errors
    assert attached(site) == ["check", "deal", "first"]
    assert site.topics() == {"t": 2}
    assert "signed" not in site.run("sql", "select name from plugins")[0]
    assert 'apply failed: topic "new": created' in site.broker.log()


def test_only_a_lack_of_memory_gets_the_advice_to_restart(site):
    errors = refused(site, "topics = { t = { partitioner = { 'signed',\n"
                           "  key = secret 'env:in_memory' } } }", "in_memory")
    assert "cannot read the secret env:in_memory" in errors
    assert "plugin_memory" not in errors


def test_a_topic_with_a_long_plugin_is_not_created_without_it(site):
    """Its steps exceed one request."""
    (site.path / "plugins/long.lua").write_text(
        "-- " + "x" * 200_000 + "\n" + PLUGINS["signed"])
    topic = "{ partitioner = { 'long', key = secret 'env:SHELL_KEY' } }"
    refused(site, f"topics = {{ a = {topic}, b = {topic}, c = {{}} }}")
    assert site.topics() == {"c": 1}


def test_added_partitions_must_fit_the_plugin_that_stays(site):
    site.declare("{ t = { partitions = 2, partitioner = 'pair' } }")
    site.apply()
    errors = refused(site, "topics = { t = { partitions = 3 } }")
    assert "cannot load the partitioner pair with 3 partitions" in errors
    assert site.topics() == {"t": 2}
    site.declare("{ t = { partitions = 3, partitioner = 'first' } }")
    site.apply()
    assert site.topics() == {"t": 3}


def test_apply_loads_an_attached_plugin_that_does_not_run(site):
    secret = site.path / "key"
    secret.write_text("k")
    key = f"key = secret 'file:{secret}'"
    config = (f"topics = {{ t = {{ partitions = 2,\n"
              f"  partitioner = {{ 'signed', {key} }},\n"
              f"  serializers = {{ {{ 'salted', {key} }} }} }} }}\n"
              f"groups = {{ g = {{ assignor = {{ 'sealed', {key} }} }} }}")
    (site.path / "config.lua").write_text(config)
    site.apply()
    secret.unlink()
    site.broker.restart()
    secret.write_text("k")
    found = doctor(site, 1)
    for name in ('topic "t": the partitioner signed',
                 'topic "t": the serializer salted',
                 'groups "g": the assignor sealed'):
        assert f"{name} is not loaded on broker 1: plugins/" in found
    site.declare("{}")
    assert "topic t: the serializer salted is not loaded" in site.run("plan")[1]
    (site.path / "config.lua").write_text(config)
    assert site.run("plan", code=2)[0].count("is not loaded on") == 3
    rows = map(json.loads, site.run("plan", "--json", code=2)[0].splitlines())
    assert sorted(r["failure"].split()[0] for r in rows if "failure" in r) == [
        "salted", "sealed", "signed"]
    assert site.apply()[0].endswith("Applied 3 changes.\n")
    assert site.pending() == []
    doctor(site, 0)


def test_a_plugin_that_fails_only_after_the_change_is_taken_back(site):
    """The load before the change is told generation 1."""
    source = ("return { api = 1, kind = '%s', %s = function() end, init =\n"
              "  function(_, at) assert(at.generation == 1, 'late') end }")
    site.declare("{ t = { partitions = 2, partitioner = 'first',\n"
                 "  serializers = 'check' } }")
    site.apply()
    (site.path / "plugins/check.lua").write_text(
        source % ("serializer", "on_produce"))
    errors = site.apply(code=1)[1]
    assert "cannot load the serializer check" in errors
    assert "the change was undone" in errors
    assert calls.produce(site.raw, "t", batch([b"bad"]))["ErrorCode"] == 87
    (site.path / "plugins/first.lua").write_text(
        source % ("partitioner", "partition"))
    site.declare("{ t = { partitioner = 'first' } }")
    assert "the change was undone" in site.apply(code=1)[1]
    out, _ = site.run("sql", "--csv",
                      "select generation from plugin_attachments")
    assert out.split() == ["generation", "1", "1"]
    doctor(site, 0)


def test_doctor_and_plan_name_a_disabled_plugin(site):
    site.declare("{ t = { partitions = 2,\n"
                 "  partitioner = { 'endless', mode = 'shadow' } } }")
    site.apply()
    for _ in range(3):
        calls.append(site.raw, "t", batch([b"v"]))
    assert "the partitioner endless is disabled on broker 1" in doctor(site, 1)
    assert "endless is disabled on the broker" in site.run("plan")[1]


def test_sighup_does_not_use_a_limit_that_needs_a_restart(tmp_path,
                                                          start_broker):
    folder = Folder(tmp_path, start_broker)
    folder.plugin("large", PLUGINS["large"])
    folder.plugin("one", "return function() return 1 end")
    limit = "limits = { plugin_memory = '64MiB' }\n"
    folder.config("topics = { t = { partitions = 2, partitioner = 'one' } }")
    folder.start()
    folder.config(limit + "topics = { t = { partitioner = 'large' } }")
    folder.hang_up("1 error, nothing was changed")
    assert folder.home("t") == 1
    folder.config(limit + "topics = { new = { partitioner = 'large' } }")
    folder.hang_up("0 topics created")
    assert re.search('cannot create topic "new" of .*: broker 1 cannot load',
                     folder.broker.log())
