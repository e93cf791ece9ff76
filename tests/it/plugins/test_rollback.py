"""`plugin history`, `show` and `rollback`."""
import re

import pytest

import records
from calls import append
from plugin_folders import Served, goes_to
from sifting import stored
from wire import Connection

pytestmark = pytest.mark.ours

TO = """local n
return { api = 1, version = "VERSION",
  options = { n = { type = "integer" }, key = { type = "secret" } },
  init = function(options) n = options.n end,
  partition = function() return n end }"""
CODEC = """return { api = 1, samples = { "x" },
  encode = function(value) return "TAG" .. value end,
  decode = function(stored) return (assert(stored:match "^TAG(.*)")) end }"""
ASSIGNOR = """return { api = 1, kind = "assignor",
  options = { n = { type = "integer" } }, assign = function() end }"""
RUNNING = "select generation, latest from plugins where running order by 1"


@pytest.fixture
def served(tmp_path, start_broker):
    return Served(tmp_path, start_broker)


def rollback(served, *args, status=0):
    return served.cli("plugin", "rollback", *args, status=status)


def test_the_preview_warns_of_moved_keys(served):
    served.plugin("v", goes_to(1))
    served.topics(t="partitioner = 'v'")
    served.start()
    served.plugin("v", goes_to(2))
    served.cli("apply", "--yes")
    served.spread("t")
    assert "warning: 100 % of the last 6 records" in rollback(
        served, "v", "--dry-run").stdout
    assert served.rows("plugin", "rollback", "v",
                       "--dry-run")[0]["keys_moved"] == 6


def test_a_rollback_restores_source_and_options_until_the_next_apply(served):
    def declare(version, n):
        served.plugin("v", TO.replace("VERSION", version))
        served.topics(t=f"partitioner = {{ 'v', n = {n}, key = 'hush' }}")

    declare("1.0.0", 1)
    served.start()
    assert "nothing to go back to" in rollback(served, "v", status=1).stderr
    declare("2.0.0", 2)
    served.cli("apply", "--yes")
    asked = rollback(served, "v", status=2)
    assert re.search(r"v 2\.0\.0@\w+ -> v 1\.0\.0@", asked.stdout)
    assert "--yes" in asked.stderr
    rollback(served, "v", "--dry-run", "--yes")
    assert served.home("t") == 2

    rollback(served, "v", "--yes")
    assert served.home("t") == 1
    assert served.sql(RUNNING) == [(1, 0)]
    assert served.sql("select generation, topics from readable_plugins") == [
        (1, "t")]
    assert served.cli("plugin", "show", "v").stdout == TO.replace(
        "VERSION", "1.0.0")
    assert "2.0.0" in served.cli("plugin", "show", "v", "--generation",
                                 "2").stdout
    told = served.cli("plugin", "history", "v").stdout
    assert [line.split()[2][:8] for line in told.splitlines()[1:3]] == [
        row["sha256"][:8] for row in served.rows("plugin", "history", "v")[:2]]
    assert re.search(r'v#2 +v#1 +{"key":"\*\*\*","n":1} +.*\n'
                     r'.*v#1 +v#2 +{"key":"\*\*\*","n":2} .*config.lua:2', told)

    served.hang_up("0 partitioners changed")
    served.broker.stop()
    assert "v#1" in served.cli("plugin", "history", "v").stdout
    served.broker.restart()
    assert served.home("t") == 1
    assert re.search(r"v 1\.0\.0@\w+ -> v 2\.0\.0@",
                     served.cli("plan", status=2).stdout)
    served.cli("apply", "--yes")
    assert served.home("t") == 2
    assert served.sql(RUNNING) == [(2, 1)]


def test_flags_choose_the_topic_and_the_target(served):
    served.plugin("old", goes_to(0))
    served.plugin("v", goes_to(1))
    served.topics(a="partitioner = 'old'", b="partitioner = 'v'")
    served.start()
    served.plugin("v", goes_to(2))
    served.topics(a="partitioner = 'v'", b="partitioner = 'v'")
    served.cli("apply", "--yes")

    rollback(served, "v", "--topic", "a", "--generation", "1", "--yes")
    assert (served.home("a"), served.home("b")) == (1, 2)
    change, = (row["change"] for row in served.rows("plugin", "history", "v")
               if row.get("old_plugin") == "old")
    rollback(served, "v", "--change", str(change), "--yes")
    assert (served.home("a"), served.home("b")) == (2, 2)
    assert "Nothing to do" in rollback(served, "v", "--generation", "2").stdout
    served.topics(a="partitioner = 'v'", b="partitioner = 'old'")
    served.cli("apply", "--yes")
    rollback(served, "old", "--yes")
    assert served.home("b") == 2

    for args, said in ((["nothing"], 'has no plugin "nothing"'),
                       (["v", "--generation", "9"], "9 of .* is not stored"),
                       (["v", "--change", "99"], "change 99 attached no"),
                       (["v", "--topic", "c"], "no such topic or group uses"),
                       (["old"], "no topic or group uses")):
        done = rollback(served, *args, "--yes", status=1)
        assert re.search(said, done.stderr)


def test_a_version_that_the_broker_cannot_load_is_not_restored(served):
    secret = served.path / "secret"
    secret.write_text("a secret")
    served.plugin("v", TO.replace("VERSION", "1.0.0"))
    served.topics(
        t=f"partitioner = {{ 'v', n = 1, key = secret 'file:{secret}' }}")
    served.start()
    served.topics(t="partitioner = { 'v', n = 2 }")
    served.cli("apply", "--yes")
    secret.unlink()
    done = rollback(served, "v", "--yes", status=1)
    assert str(secret) in done.stderr and "rolled back 0 of 1" in done.stderr
    assert served.home("t") == 2


def test_each_record_keeps_its_codec_and_other_plugins_stay(served):
    def declare(tag, n):
        served.plugin("codec", CODEC.replace("TAG", tag))
        served.config(
            "topics = { t = { serializers = { 'check', 'codec' } } }\n"
            f"groups = {{ ['g*'] = {{ assignor = {{ 'deal', n = {n} }} }},\n"
            f"  h = {{ assignor = {{ 'deal', n = {n} }} }},\n"
            "  gx = { assignor = false } }")

    def send(value):
        with Connection(served.broker.bootstrap) as raw:
            append(raw, "t", records.batch([value]))
            return stored(raw, "t")

    served.plugin("check", "return { api = 1, on_produce = function() end }")
    served.plugin("deal", ASSIGNOR)
    declare("ONE", 1)
    served.start()
    send(b"a")
    declare("TWO", 2)
    served.cli("apply", "--yes")
    send(b"b")
    assert "only new records" in rollback(served, "codec", "--yes").stderr
    rollback(served, "deal", "--group", "g*", "--yes")
    served.hang_up("0 partitioners changed")
    assert send(b"c") == [b"a", b"b", b"c"]
    assert served.sql(
        "select plugin, generation, group_pattern, options from "
        "plugin_attachments order by stage, ifnull(group_pattern, place)") == [
            ("deal", 1, "g*", '{"n":1}'), (None, None, "gx", None),
            ("deal", 1, "h", '{"n":2}'), ("codec", 1, None, "{}"),
            ("codec", 2, None, "{}"), ("codec", 1, None, "{}"),
            ("check", 1, None, "{}"), ("codec", 1, None, "{}")]
    assert served.sql("select generation from plugins where name = 'codec' "
                      "and running") == [(1,)]
