"""The word "default", `strict = true`, and the guard `cluster.id`."""
import os
import re
import signal
import subprocess

import pytest

import calls
import clients
from applying import Site
from commands import refused, run
from config_calls import alter
from waiting import until

pytestmark = pytest.mark.ours

OTHER = "q1Sh-9_ISia_zwGINzRvyQ"


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker())


def write(site, text):
    (site.path / "config.lua").write_text(text)


def overrides(site):
    out, _ = site.run("sql", "--csv", "select topic, name, value from "
                      "topic_configs where topic not glob '__*' "
                      "order by 1, 2")
    return out.splitlines()[1:]


def test_the_word_default_takes_a_config_back(site):
    site.declare("{ a = { config = { ['retention.ms'] = '1h', "
                 "['segment.ms'] = '7d' } } }")
    site.apply()
    reset = ("{ config = { ['retention.ms'] = 'default', "
             "['segment.ms'] = 'default', ['flush.ms'] = 'default' } }")
    site.declare(f"{{ a = {reset}, new = {reset} }}")
    out, _ = site.run("plan", code=2)
    assert "retention.ms 3600000 (1h) -> 604800000 (7d) by default" in out
    site.apply()
    assert overrides(site) == []
    site.run("plan")


def test_a_strict_file_takes_back_what_a_file_set_and_nothing_else(site):
    write(site, "strict = true\ngroups = { g = { assignor = 'deal' } }\n"
          "topics = { gone = {}, a = { partitioner = 'first', serializers = "
          "{ 'check' }, shadow_partitioner = 'by-key',\n"
          "config = { ['segment.ms'] = '1h' } } }\n")
    site.apply()
    alter(site.raw, "a", "flush.ms", "5")
    site.declare("{ a = {} }")
    assert "Nothing to do: 6 unmanaged." in site.run("plan")[0]

    write(site, "strict = true\ntopics = { a = {} }\n")
    assert "Applied 5 changes." in site.apply("--allow-delete", "--force")[0]
    assert overrides(site) == ["a,flush.ms,5"]
    out, _ = site.run("plan", code=2)
    assert re.findall(r"^  (.) topic (\w+)", out, re.M) == [
        ("?", "a"), ("?", "gone")]

    write(site, "strict = true\ntopics = { gone = {}, a = { config = "
          "{ ['flush.ms'] = 'default' } } }\n")
    site.apply()
    site.run("plan")


def cluster_of(site):
    site.declare("{}")
    title = site.run("plan")[0].splitlines()[0]
    found = re.fullmatch(r"Cluster (\S{22}) \(1 broker, \S+\), file (.*)",
                         title)
    assert found[2] == str((site.path / "config.lua").resolve())
    return found[1]


def test_plan_and_apply_refuse_the_file_of_another_cluster(site):
    own = cluster_of(site)
    write(site, f"topics = {{ a = {{}} }}\ncluster = {{ id = '{OTHER}' }}\n")
    for out, err in site.run("plan", code=1), site.apply(code=1):
        assert out == ""
        assert re.search(f"config.lua:2 cluster.id: .*{OTHER}.*{own}", err)
    write(site, f"topics = {{ a = {{}} }}\ncluster = {{ id = '{own}' }}\n")
    assert "Applied 1 change." in site.apply()[0]
    line, = refused(site.path, "cluster = { id = env('ID', '') }")
    assert "is not the id of a cluster" in line


def test_a_start_and_sighup_refuse_the_file_of_another_cluster(
        tmp_path, start_broker):
    config = tmp_path / "config.lua"
    config.write_text("topics = {}\n")
    broker = start_broker(CONFIG=str(config))
    config.write_text(f"cluster = {{ id = '{OTHER}' }} topics = {{ a = {{}} }}")
    os.kill(int(broker.pid()), signal.SIGHUP)
    until(lambda: "change cluster.id; nothing was changed" in broker.log(),
          show=broker.log)
    assert run(tmp_path, "topic", "list", "--json", "--server",
               broker.bootstrap).stdout == ""
    done = run(tmp_path, "serve", "--set", "listeners.1.bind=127.0.0.1:0",
               "--set", "node.data_dir=other")
    assert done.returncode == 1
    assert f"this config is for the cluster {OTHER}" in done.stderr


LOOP = "for _, n in ipairs { 'a', 'b' } do topics[n] = { partitions = 2 } end\n"
STAGE = "local stage = { n = 1, off = false }\n"
TWICE = "topics.b: is given twice with different values, first at "


@pytest.mark.parametrize("config,more,place,said", [
    (f"topics = {{}}\n{LOOP}include 'more.lua'", "\ntopics = { b = {} }",
     "more.lua:2", TWICE + "config.lua:2"),
    (f"topics = {{}}\n{LOOP}include 'more.lua'", "topics.b = {}",
     "more.lua:1", TWICE + "config.lua:2"),
    (f"topics = {{}}\n{LOOP}include 'm*.lua'", "return { topics = { b = {} } }",
     "more.lua:1", TWICE + "config.lua:2"),
    (f"include 'more.lua'\n{LOOP}", "topics = { b = {} }",
     "config.lua:2", TWICE + "more.lua:1"),
    (f"topics = {{ b = {{}} }}\n{LOOP}", "",
     "config.lua:2", TWICE + "config.lua:1"),
    ("\ninclude 'topcis/*.lua'", "",
     "config.lua:2", 'include "topcis/*.lua": the folder topcis/ does not'),
    (STAGE + "cluster = { id = stage.idd }", "",
     "config.lua:2", "id: stage.idd is nil"),
    (STAGE + "cluster = {} cluster.id = stage['idd'] topics = {}", "",
     "config.lua:2", "id: stage['idd'] is nil"),
    ("topics = {} include 'more.lua'", STAGE + """for _, n in ipairs { 1, 2 } do
       topics['t' .. n] = { config = { ['retention.ms'] = stage.retension } }
     end""", "more.lua:3", "retention.ms: stage.retension is nil"),
    (STAGE + "local function topic() return { partitions = stage.m } end\n"
     "topics = { a = topic() }", "",
     "config.lua:2", "partitions: stage.m is nil"),
    ("include 'more.lua'",
     STAGE + "return { topics = { a = { serializers = { stage.check } } } }",
     "more.lua:2", "stage.check is nil"),
])
def test_a_doubtful_line_is_a_warning_and_with_strict_an_error(
        tmp_path, config, more, place, said):
    (tmp_path / "more.lua").write_text(more)
    (tmp_path / "config.lua").write_text(config)
    done = run(tmp_path, "config", "check")
    assert done.returncode == 0
    assert done.stderr.startswith(f"{place}: warning: {said}")
    line, = refused(tmp_path, config + "\nstrict = true")
    assert line.startswith(f"{place}: {said}")


def test_a_deliberate_nil_is_no_mistake(tmp_path):
    (tmp_path / "config.lua").write_text(STAGE + """strict = true
        local other, by_name = stage.none, { note = stage.none }
        cluster = { id = stage.id or nil }
        topics = { a = { partitions = nil, partitioner = stage.off },
          b = { partitions = stage.off and stage.none or nil },
          c = stage.off and { partitions = stage.none } or {},
          d = { partitions = by_name[tostring(other)] } }
        if stage.off then topics.a.partitions = stage.none end
        for name, optional in pairs { e = stage, f = {} } do
          topics[name] = { partitions = optional.n }
        end
        topics.a.partitions = stage.none
          or 2
        assert(topics.a.partitioner == false and topics.e.partitions == 1)
        assert(select('#', ...) == 0) -- the last line has no line end""")
    done = run(tmp_path, "config", "check")
    assert (done.returncode, done.stderr) == (0, "")


def test_a_name_that_a_json_file_repeats_is_reported(tmp_path):
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/any.lua").write_text(
        "return { api = 1, options = { x = { type = 'json' } },"
        " partition = function() end }")
    (tmp_path / "t.json").write_text(
        '{"a": [{"a": 1}, {"a": "a"}],\n"b": {"c": 1,\n"\\u0063": 2},\n"a": 3}')
    said = ['t.json:3: {}the name "c" is given twice, first on line 2',
            't.json:4: {}the name "a" is given twice, first on line 1']
    config = "topics = { a = { partitioner = { 'any', x = %s } } }"
    option = "plugins/any.lua", "--option", "x=@t.json"
    check, tried = ("config", "check"), ("plugin", "run", *option, "--topic=a")
    for strict, value, command in (
            (False, "include 't.json'", check),
            (True, "include 't.json'", check),
            (False, "{}", ("plugin", "check", *option)),
            (False, "{}", tried), (True, "{}", tried)):
        (tmp_path / "config.lua").write_text(
            f"strict = {str(strict).lower()} " + config % value)
        done = subprocess.run(
            [clients.PROGRAM, *command], cwd=tmp_path, input="", text=True,
            capture_output=True, timeout=60, check=False)
        assert done.returncode == int(strict), done
        assert re.findall(r"t\.json:.* line \d", done.stderr) == [
            line.format("" if strict else "warning: ") for line in said]


def test_a_strict_apply_fails_if_it_skipped_a_deletion(site):
    calls.create(site.raw, "old")
    for strict, code in ("false", 0), ("true", 1):
        write(site, f"strict = {strict} topics = {{ {strict}_ = {{}}, "
              "old = { state = 'absent' } }")
        site.run("plan", "--out", "p", code=2)
        for _, err in site.run("apply", "p", code=code), site.apply(code=code):
            assert ("skipped the deletion of 1 topic" in err) == (code == 1)
        assert {"old", f"{strict}_"} <= set(site.topics())
    site.apply("--allow-delete")
    assert "old" not in site.topics()


def test_a_strict_file_may_read_and_change_its_topics(tmp_path):
    (tmp_path / "empty").mkdir()
    (tmp_path / "more.lua").write_text(
        f"topics = topics or {{}}\n{LOOP}return topics")
    (tmp_path / "config.lua").write_text(f"""strict = true
        topics = {{}} {LOOP}
        include 'more.lua' include 'empty/*.lua'
        topics.a = {{ partitions = topics.a.partitions + 1 }}
        for name in pairs(topics) do topics[name] = {{}} end
        assert(type(topics) == 'table' and next(topics) and #topics == 0)
        local all = topics
        topics = nil
        topics = {{ c = all.a }}
        topics.c = nil
        topics.c = {{ partitions = 5 }}
        topics.d = all.b""")
    done = run(tmp_path, "config", "check")
    assert (done.returncode, done.stderr) == (0, "")
    assert "2 topics" in done.stdout


@pytest.mark.parametrize("text,hint", [
    ("topics = { a = { replicas = 3 } }", '"replication_factor"'),
    ("defaults = { replicationFactor = 1 }", '"replication_factor"'),
    ("topics = { a = { retention = '7d' } }", 'config = { ["retention.ms"]'),
    ("topics = { a = { cleanup_policy = 'x' } }", '["cleanup.policy"]'),
    ("topics = { a = { config = { ttl = '7d' } } }", '"retention.ms"'),
    ("topics = { a = { config = { partitions = 2 } } }", "beside config"),
    ("topics = { a = { config = { ['flush.ms'] = false } } }", '"default"'),
    ("topics = { a = { config = { ['flush.ms'] = default } } }",
     'write "default"'),
    ("require 'x'", 'include "more.lua"'),
    ("local x = require('x')", 'include "more.lua"'),
    ("local x = os.getenv('X')", 'env("NAME")'),
])
def test_a_word_of_another_tool_is_answered_with_ours(tmp_path, text, hint):
    line, = refused(tmp_path, text)
    assert hint in line


def test_more_in_sync_replicas_than_replicas_get_a_warning(site):
    calls.create(site.raw, "a")
    site.declare("{ a = { config = { ['min.insync.replicas'] = 2 } },\n"
                 "b = { config = { ['min.insync.replicas'] = 5 } } }")
    checked = run(site.path, "config", "check").stderr
    assert re.findall(r"warning: topics\.(\w)", checked) == ["b"]
    _, err = site.run("plan", code=2)
    assert "config.lua:1: warning: topics.a: min.insync.replicas is 2, but " \
           "the topic has only 1 replica," in err


def test_lua_is_included_under_any_name(tmp_path):
    (tmp_path / "stage.txt").write_text("local n = 2\nreturn { count = n }")
    (tmp_path / "flag").write_text("return false")
    (tmp_path / "local.conf").write_text("topics = { more = {} }")
    (tmp_path / "broken.conf").write_text("return {\n a = 1 b = 2 }")
    config = tmp_path / "config.lua"
    config.write_text("""local stage, flag = include 'stage.txt', include 'flag'
        assert(stage.count == 2 and flag == false)
        assert(pcall(include, 'local.conf'))""")
    assert "1 topic" in run(tmp_path, "config", "check").stdout
    config.write_text("local x = include 'broken.conf'")
    assert "broken.conf:2: " in run(tmp_path, "config", "check").stderr


def test_a_missing_variable_is_the_only_error(tmp_path):
    for use in ("include('stages/' .. env 'NO_STAGE' .. '.lua')",
                "({ dev = {} })[env 'NO_STAGE'].partitions"):
        (tmp_path / "config.lua").write_text(f"local x = {use}")
        said = run(tmp_path, "config", "check").stderr
        assert "NO_STAGE is not set" in said and "\n1 error" in said, said


@pytest.mark.parametrize("command", [("config", "check", "--config"),
                                     ("apply", "--data", "none")])
def test_a_pipe_is_not_read_as_an_empty_file(tmp_path, command):
    done = subprocess.run([clients.PROGRAM, *command, "/dev/stdin"],
                          input="topics = { a = {} }", cwd=tmp_path, text=True,
                          capture_output=True, check=False)
    assert done.returncode == 1 and "is a pipe: save" in done.stderr, done
