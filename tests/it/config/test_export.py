"""`tidemark export`: the plan of its output is empty, wherever it is read."""
import json
import pathlib
import shutil
import subprocess

import pytest

import calls
import clients
from applying import ANY_OPTIONS, PLUGINS, Site, all_configs
from commands import run
from config_calls import alter
from proxy import Proxy
from tiering import folder_store

pytestmark = pytest.mark.ours

ODD = (b"-- ]] ]=] ]==] \\ \" \t caf\xe9 \x1b[31m \xe2\x80\xae \xc2\xa0\n"
       b"local geo = require 'lib.lib.geo'\nreturn geo -- ]")
CONFIG = r"""
local odd = { 'a\0b', ']]\n]=]', '\nx\n]', '\r\n', '\u{202e}"\\',
  '\u{feff}\u{a0}é\n',
  '', {}, true, false, 0.1, 10.1250, -1.2500, 1e300, 1 / 3, 2^53 + 2, -0.5e-7,
  math.mininteger, math.maxinteger, { [10] = 1, [9] = 2, [-1] = 3, [0] = 4 },
  { 'a', ['0'] = 'b', ['end'] = 1, ['a b\n'] = 2, [''] = 3 }, { [2] = 1 },
  { ['10'] = 1, ['9'] = 2 }, { secret 'file:pii.key' } }
local big = { type = 'object', description = string.rep('long ', 300) }
topics = {
  ['end'] = { partitions = 3, config = { ['retention.ms'] = '36h',
    ['segment.bytes'] = '64MiB', ['cleanup.policy'] = 'delete,compact' } },
  ['1'] = { partitioner = { 'any', any = odd, key = secret 'file:./pii.key',
    on_error = 'dead_letter', apply_to = 'keyed',
    keep = { client_ids = { 'mirror*' } } } },
  ['a.b-c'] = { partitioner = 'odd', dead_letter = { retention = '30d' },
    serializers = { { 'json-schema', schema = big, on_error = 'dead_letter' },
      { 'check', mode = 'shadow', allow_key_change = true },
      inline [[ return { api = 1, kind = 'serializer',
        on_produce = function() end } ]], 'flip' } },
  ['a.b-c.dlq'] = {
    serializers = { { 'redact', mask = { 'x' }, on = 'fetch' } } },
  tried = { shadow_partitioner = inline [[return function() return 0 end]] },
  same = { partitioner = 'murmur2', shadow_partitioner = 'first',
    serializers = { { 'json-schema', schema = big } } },
  short = {
    partitioner = inline [[return function(k, all) return all[1] end]] },
  needs = { partitioner = inline [[return require 'lib.lib.geo']] },
  old = { partitioner = 'first' }, older = { partitioner = 'crc32' },
  %s
}
groups = { ['a "b"*'] = { assignor = { 'deal', allow_unassigned = true } },
  ['a "b" c'] = { assignor = false }, ['7'] = { assignor = 'lag-aware' },
  ['x@1'] = { assignor = inline [[ local _ = require 'lib.lib.geo'
    return { api = 1, kind = 'assignor',
      assign = function() return {} end } ]] } }
"""


@pytest.fixture
def site(tmp_path, start_broker):
    (tmp_path / "site").mkdir()
    return Site(tmp_path / "site",
                start_broker(**folder_store(tmp_path / "store")))


def good(folder, *args):
    done = run(folder, *args)
    assert done.returncode == 0, done
    return done


def fill(site):
    plugins = site.path / "plugins"
    (plugins / "lib/lib").mkdir(parents=True)
    (plugins / "lib/lib/geo.lua").write_text(PLUGINS["first"])
    (plugins / "any.lua").write_text(ANY_OPTIONS)
    (plugins / "odd.lua").write_bytes(ODD)
    (plugins / "crc32.lua").write_text(PLUGINS["first"])
    (site.path / "pii.key").write_text("hunter2-hunter2\n")
    (site.path / "config.lua").write_text(CONFIG % all_configs())
    site.apply()
    # Now two versions of "first" run, and the shipped crc32 beside another one.
    (plugins / "first.lua").write_text("-- new\n" + PLUGINS["first"])
    (plugins / "crc32.lua").unlink()
    site.declare("{ x = { partitioner = 'first' },"
                 " y = { partitioner = 'crc32' } }")
    site.apply()
    calls.create(site.raw, "client", **{"retention.bytes": " 1000000"})
    calls.create(site.raw, "negative", **{"retention.bytes": "-5"})
    calls.commit(site.raw, "g", "client", 0)
    alter(site.raw, "1.dlq", "retention.ms", "1500")


def test_an_export_has_an_empty_plan_and_copies_the_cluster(
        site, tmp_path, start_broker):
    fill(site)
    text, err = site.run("export")
    assert err == ""
    for part in ('["retention.ms"] = "36h"', '["segment.bytes"] = "64MiB"',
                 '["retention.bytes"] = "1MB"', 'partitioner = "murmur2",',
                 f'key = secret "file:{site.path.resolve()}/pii.key"'):
        assert part in text
    assert text.count("long long") == 150 and "hunter2" not in text
    assert "limits" not in text
    assert "__lanes" not in text and "\x1b" not in text
    assert good(tmp_path, "export", "--server",
                site.broker.bootstrap).stdout == text

    (tmp_path / "config.lua").write_text(text + "strict = true\n")
    done = good(tmp_path, "plan", "--data", site.broker.dir())
    assert (done.stdout.splitlines()[1:], done.stderr) == (
        ["Nothing to do."], "")

    other = start_broker(**folder_store(tmp_path / "other")).dir()
    good(tmp_path, "apply", "--yes", "--data", other)
    good(tmp_path, "plan", "--data", other)

    rows = [json.loads(line)
            for line in site.run("export", "--json")[0].splitlines()]
    end, = (row for row in rows if row.get("topic") == "end")
    assert (end["partitions"], end["configs"]["retention.ms"]) == (
        3, "129600000")
    assert {"groups": 'a "b" c', "assignor": None} in rows


def test_an_export_has_the_memory_that_its_plugins_need(start_broker, tmp_path):
    site = Site(tmp_path, start_broker(**{"limits.plugin_memory": "32MiB"}))
    config = tmp_path / "config.lua"
    config.write_text("""limits = { plugin_memory = '32MiB' }
        topics = { a = { partitioner = inline [[
          local large = string.rep('x', 5 << 20)
          return function(key, all) return all[#large % #all + 1] end ]] } }""")
    site.apply()
    config.write_text(site.run("export")[0] + "strict = true")
    site.run("plan")


def test_an_export_warns_of_secrets_in_plain_text(site):
    (site.path / "plugins/any.lua").write_text(ANY_OPTIONS)
    (site.path / "key").write_text("hunter2")
    site.declare("{ a = { partitioner = { 'any', key = secret 'file:key' } },"
                 " b = { partitioner = { 'any', key = 'hunter2' } },"
                 " c = { partitioner = { 'any', any = { 'x' } } } }")
    site.apply()
    (site.path / "key").unlink()
    for how in ((), ("--json",)):
        warning, = site.run("export", *how)[1].splitlines()
        assert "topic b: any has the secret key as plain text" in warning
    assert "--server is ignored" in site.run(
        "export", "--server", site.broker.bootstrap)[1]


def export_remotely(broker, folder, *topics, server=None):
    """Without its socket, the broker looks like one on another machine."""
    socket = pathlib.Path(broker.dir()) / "admin.sock"
    away = socket.rename(socket.with_name("away"))
    done = good(folder, "export", "--server", server or broker.bootstrap,
                *topics)
    away.rename(socket)
    return done


def test_a_broker_without_a_local_socket_is_read_by_the_protocol(
        site, tmp_path):
    site.declare("{ a = { partitions = 2, partitioner = 'first', config = {"
                 " ['flush.ms'] = '2s',"
                 " ['leader.replication.throttled.replicas'] = '0:1' } } }")
    site.apply()
    for i in range(101):  # more than one request holds
        calls.create(site.raw, f"t{i}", **{"retention.ms": str(i + 1)})
    done = export_remotely(site.broker, tmp_path)
    assert "the plugins of 1 topic are left out" in done.stderr
    assert '-- ["leader.replication.throttled.replicas"] = "0:1"' in done.stdout
    (site.path / "config.lua").write_text(done.stdout)
    assert "Nothing to do: 2 unmanaged." in site.run("plan")[0]


def test_operands_select_topics(site, tmp_path):
    (site.path / "config.lua").write_text(
        "topics = { a1 = {}, a2 = {}, b = {}, c = { partitioner = 'first' } }"
        " groups = { g = { assignor = 'deal' } }")
    site.apply()
    for out in (site.run("export", "--json", "b", "a?", "a*")[0],
                export_remotely(site.broker, tmp_path, "--json", "b",
                                "a*").stdout):
        assert [json.loads(line).get("topic")
                for line in out.splitlines()] == ["a1", "a2", "b"]
    text = site.run("export", "b")[0]
    assert "first" not in text and "deal" not in text
    out, err = site.run("export", "b", "d*", code=1)
    assert out == "" and 'no topic matches "d*"' in err


def test_a_tiny_ratio_is_not_rounded(site):
    calls.create(site.raw, "a", **{"min.cleanable.dirty.ratio": "1.0E-9"})
    calls.create(site.raw, "b", **{"min.cleanable.dirty.ratio": "1.0E-4"})
    text = site.run("export")[0]
    assert '"1.0E-9"' in text and '"0.0001"' in text
    (site.path / "config.lua").write_text(text)
    site.run("plan")


def test_a_full_disk_is_named(site):
    with open("/dev/full", "w") as full:
        done = subprocess.run(
            [clients.PROGRAM, "export", "--data", site.broker.dir()], text=True,
            stdout=full, stderr=subprocess.PIPE, timeout=60, check=False)
    assert done.returncode == 1 and "No space left on device" in done.stderr


def test_a_foreign_topic_with_a_reserved_name_gets_a_warning(site, tmp_path):
    def add_topic(answer):
        proxy.redirect(answer)
        answer["Topics"] += [{**topic, "Name": "__lanes.mine"}
                             for topic in answer["Topics"]
                             if topic["Name"] == "a"]

    site.declare("{ a = { partitioner = 'first' } }")
    site.apply()
    with Proxy(site.broker.bootstrap, answers={"Metadata": add_topic}) as proxy:
        done = export_remotely(site.broker, tmp_path, server=proxy.bootstrap)
    assert "1 topic is left out, such as __lanes.mine" in done.stderr
    assert "__lanes" not in done.stdout


def test_the_defaults_of_a_remote_broker_are_named(start_broker, tmp_path):
    broker = start_broker(**{"defaults.config.retention.ms": "30d"})
    good(tmp_path, "topic", "create", "a", "--server", broker.bootstrap)
    done = export_remotely(broker, tmp_path)
    assert ('-- defaults = { config = {\n--   ["retention.ms"] = "30d",\n'
            "-- } }\n") in done.stdout
    assert "other defaults" in done.stderr


def test_sources_in_the_config_are_checked(tmp_path):
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/a.lua").write_text("-- edited\n" + PLUGINS["first"])
    for sources, code, said in (
            ("a = 'return function() return 0 end'", 0,
             'warning: plugins.sources: the entry "a" is used instead of the '
             "file plugins/a.lua"),
            ("a = { 'x', geo = 'y' }", 1, "a: expected the source as text"),
            ("['a b'] = ''", 1, '"a b" is not the name of a plugin'),
            ("a = [[return require 'lib.x']]", 1,
             'plugins.sources/a.lua:1: require "lib.x"')):
        (tmp_path / "config.lua").write_text(
            f"strict = true plugins = {{ sources = {{ {sources} }} }}\n"
            "topics = { t = { partitioner = 'a' } }")
        done = run(tmp_path, "config", "check")
        assert done.returncode == code and said in done.stderr, done


def test_a_copy_of_the_program_finds_the_shipped_plugins(tmp_path, monkeypatch):
    monkeypatch.setattr(clients, "PROGRAM",
                        shutil.copy(clients.PROGRAM, tmp_path))
    config = tmp_path / "config.lua"
    config.write_text("topics = { a = { partitioner = 'murmur2', serializers = "
                      "{ { 'json-schema', schema = {} } } } }")
    good(tmp_path, "config", "check")
    good(tmp_path, "plugin", "check", "murmur2")
    config.write_text("topics = { a = { partitioner = 'murmur' } }")
    assert 'did you mean "murmur2"?' in run(tmp_path, "config", "check").stderr
