"""How serializers, dead letters and assignors get from config.lua into a
broker: errors, starts, SIGHUP, plan and apply."""
import json
import re
import shutil

import pytest

import calls
import clients
from applying import PLUGINS, Site
from commands import Cli, refused, run
from http_clients import LISTENER, Pages, value
from meta_db import wait_rows
from plugin_folders import Folder, send
from wire import Connection

pytestmark = pytest.mark.ours

POLICY_VIOLATION, INVALID_RECORD = 44, 87
ATTACHED = ("select coalesce(group_pattern, topic), stage, plugin, generation "
            "from plugin_attachments order by topic, stage, place")
TOPICS = ("select name, partitions from topics where name not glob '__*' "
          "order by name")
CHANGED = "of serializers or assignors changed"


@pytest.fixture
def folder(tmp_path, start_broker):
    made = Folder(tmp_path, start_broker)
    for name, text in PLUGINS.items():
        made.plugin(name, text)
    return made


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker())


def plugin(folder, verb, *args):
    done = run(folder.path, "plugin", verb, "--data", folder.broker.dir(),
               *args)
    assert done.returncode == 0, done
    return done.stdout


@pytest.mark.parametrize("root, mistakes", [("topics", [
    ("a = { serializers = { 'check', 'flp' } }",
     r'a\.serializers\.2: no plugin "flp".*did you mean "flip"'),
    ("b = { serializers = { 'by-key' } }",
     r"b\.serializers\.1: .*a partitioner.*serializer"),
    ("c = { partitioner = 'check' }",
     r"c\.partitioner: .*a serializer.*partitioner"),
    ("d = { serializers = { { 'check', on_error = 'keep' } } }",
     r'd\.serializers\.1\.on_error: expected "reject" or "dead_letter"'),
    ("e = { serializers = { 'check', 'flip', on_error = 'drop' } }",
     r"e\.serializers: options belong in the table of their plugin"),
    ("f = { serializers = { 'flip', 'flip' } }",
     r"f\.serializers\.2: a topic can have one plugin with encode"),
    ("g = { serializers = { { 'flip', mode = 'shadow' } } }",
     r"g\.serializers\.1: .*remove mode"),
    ("h = { serializers = { { 'flip', on_error = 'pass' } } }",
     r"h\.serializers\.1: .*set on_error to"),
    ("['i.dlq'] = { serializers = 'flip' }",
     r"i\.dlq\.serializers: dead letters are stored as they were sent"),
    ("j = { dead_letter = {} }", r"j\.dead_letter: needs serializers"),
    ("k = { serializers = 'check', dead_letter = { retension = '1d' } }",
     r'k\.dead_letter: unknown key "retension".*"retention"'),
    ("['k.dlq'] = { state = 'absent' }", r"k\.dlq: holds the dead letters"),
    ("l = { serializers = 'check', dead_letter = { retention = 'soon' } }",
     r"l\.dead_letter\.retention: expected"),
    ("m = { serializers = { " + "'check', " * 9 + "} }",
     r"m\.serializers: a topic can have 8 serializers, not 9"),
    ("n = { serializers = { false } }",
     r"n\.serializers\.1: expected a plugin such as"),
]), ("groups", [
    ("a = { assignor = 'check' }", r"a\.assignor: .*a serializer.*assignor"),
    ("b = 'deal'", r"b: expected a table such as { assignor"),
    ("c = { asignor = 'deal' }", r'c: unknown key "asignor".*"assignor"'),
    ("['d*e'] = { assignor = 'deal' }", r"d\*e: expected the name of a group"),
    ("f = { assignor = { 'deal', size = 1 } }", r"f\.assignor\.size: .*option"),
    ("g = { assignor = { 'deal', rebalance = {} } }",
     r"g\.assignor\.rebalance: is not supported yet"),
])], ids=["topics", "groups"])
def test_a_mistake_is_named_with_line_key_and_remedy(folder, root, mistakes):
    lines = refused(folder.path, f"{root} = {{\n" + "".join(
        f"{text},\n" for text, _ in mistakes) + "}")
    for number, (line, (_, said)) in enumerate(
            zip(lines, mistakes, strict=True), 2):
        assert re.match(rf"config\.lua:{number}: {root}\.{said}", line), line


def test_the_examples_of_the_shipped_config_are_valid(tmp_path):
    shutil.copytree(clients.ROOT / "plugins", tmp_path / "plugins")
    text, count = re.subn(
        r"(?ms)^-- (topics\.payments|groups|security) = .*?\n\n",
        lambda found: re.sub(r"(?m)^-- ", "", found[0]),
        (clients.ROOT / "config.lua").read_text())
    (tmp_path / "config.lua").write_text(text)
    (tmp_path / "shop.pw").write_text("a password")
    done = run(tmp_path, "config", "check")
    assert (count, done.returncode) == (3, 0), done


def test_sighup_replaces_a_whole_list_or_nothing(folder):
    folder.config("topics = { t = { serializers = { 'check' } } }")
    folder.start()
    broker = folder.broker
    assert send(broker, b"bad")["ErrorCode"] == INVALID_RECORD
    assert CHANGED not in folder.hang_up("topics created")
    wait_rows(broker, TOPICS, [("t", 1)])
    folder.config("topics = { t = { serializers = { 'flip', 'chek' } } }")
    folder.hang_up("nothing was changed")
    assert send(broker, b"bad")["ErrorCode"] == INVALID_RECORD
    folder.config("topics = { t = { serializers = { 'flip', 'check' } },\n"
                  "  u = { serializers = 'check' } }\n"
                  "groups = { ['g*'] = { assignor = 'deal' } }")
    folder.hang_up(f"1 topic created, 2 lists {CHANGED}")
    assert send(broker, b"bad", "u")["ErrorCode"] == INVALID_RECORD
    # The unchanged plugin was not loaded again, so it counts on.
    assert re.search(r"t +check .* 2 rejected", plugin(folder, "stats"))
    assert re.search(r"deal .* groups g\* +assignor +live +works",
                     plugin(folder, "list"))
    folder.plugin("check", "return {")
    broker.restart()
    assert "the stored version of the plugin keeps running" in broker.log()
    assert send(broker, b"bad")["ErrorCode"] == INVALID_RECORD
    folder.config("topics = { t = { serializers = false } } groups = {}")
    folder.hang_up(CHANGED)
    assert send(broker, b"bad")["ErrorCode"] == 0
    wait_rows(broker, ATTACHED, [
        ("t", "codec", "flip", 1), ("t", "codec", None, None),
        ("u", "serializer", "check", 1)])


def test_a_validator_that_cannot_be_loaded_refuses_until_sighup(folder):
    secret = folder.path / "salt"
    secret.write_text("pepper")
    folder.plugin("salted", "return { api = 1, kind = 'serializer',\n"
                  "options = { salt = { type = 'secret' } },\n"
                  "on_produce = function() end }")
    folder.config("topics = { t = { serializers = {\n"
                  f"{{ 'salted', salt = secret('file:{secret}') }} }} }} }}")
    folder.start()
    secret.unlink()
    folder.config("")
    folder.broker.restart()
    part = send(folder.broker, b"good")
    assert part["ErrorCode"] == POLICY_VIOLATION
    assert "could not be loaded" in part["ErrorMessage"]
    row = json.loads(plugin(folder, "list", "--json"))
    assert row["state"] == "cannot load"
    assert "salt" in row["problem"]
    secret.write_text("pepper")
    folder.hang_up("topics created")
    assert send(folder.broker, b"good")["ErrorCode"] == 0


def test_a_broker_does_not_start_without_a_declared_validator(folder):
    folder.config("topics = { t = {}, t_dlq = {} }")
    folder.start()
    data = folder.broker.dir()
    folder.broker.run("stop", folder.broker.handle)
    folder.config(
        "topics = { t = { serializers = 'check', dead_letter = {} } }")
    done = run(folder.path, "serve", "--set", f"node.data_dir={data}",
               "--set", "listeners.1.bind=127.0.0.1:0")
    assert done.returncode == 1, done
    assert "'t.dlq' collides with existing topic: t_dlq" in done.stderr
    assert 'topic "t" did not get its serializers' in done.stderr


def test_each_attachment_has_its_own_metrics_and_errors(folder):
    folder.plugin("fail", "return { api = 1, kind = 'serializer',\n"
                  "on_produce = function() error('oh') end }")
    folder.config("topics = { t = { serializers = {\n"
                  "  { 'fail', on_error = 'pass' },\n"
                  "  { 'check', on_error = 'mark' },\n"
                  "  { 'check', on_error = 'drop' } } } }\n"
                  "groups = { ['g*'] = { assignor = 'deal' } }")
    folder.start(**LISTENER)
    assert send(folder.broker, b"bad")["ErrorCode"] == 0
    metrics = Pages(folder.broker).metrics()
    assert [value(metrics, f"plugin_{verdict}_records_total", plugin="check",
                  topic="t", stage="serializer", place=place)
            for verdict in ("marked", "dropped") for place in "12"
            ] == [1, 0, 0, 1]
    assert value(metrics, "plugin_loaded", plugin="deal", groups="g*",
                 stage="assignor") == 1
    wait_rows(folder.broker, "select topic, plugin, line from plugin_errors",
              [("t", "fail", 2)])
    assert "plugins/fail.lua:2: oh" in plugin(folder, "errors")


def test_a_topic_that_a_client_creates_again_has_its_validator(site):
    site.declare("{ t = { serializers = { 'check' } } }")
    site.apply()
    for partitions in 1, 3, 2:
        calls.delete(site.raw, "t")
        calls.create(site.raw, "t", partitions)
        assert send(site.broker, b"bad")["ErrorCode"] == INVALID_RECORD
    calls.delete(site.raw, "t")
    site.declare("{}")
    assert re.search(r"\? topic t serializers", site.run("plan")[0])
    site.broker.restart()
    site.raw = Connection(site.broker.bootstrap)
    site.raw.call("Metadata", 9, Topics=[{"Name": "t"}],
                  AllowAutoTopicCreation=True)
    assert send(site.broker, b"bad")["ErrorCode"] == INVALID_RECORD
    site.declare("{ t = { state = 'absent' } }")
    site.apply("--allow-delete", "--force")
    calls.create(site.raw, "t")
    assert send(site.broker, b"bad")["ErrorCode"] == 0


def test_the_dead_letters_follow_their_topic(site):
    declared = ("{ t = { serializers = { { 'check', on_error = 'dead_letter' }"
                " }, dead_letter = { %s } } }")
    site.declare(declared % "retention = '30d'")
    site.apply()
    assert site.topics() == {"t": 1, "t.dlq": 1}
    assert site.configs("t.dlq")["retention.ms"] == "2592000000"
    site.grow("t", 3)
    for _ in range(2):
        assert send(site.broker, b"bad", partition=2)["ErrorCode"] == 0
        assert Folder.count(site.raw, "t.dlq", 2) == 1
        calls.delete(site.raw, "t.dlq")
    site.declare(declared % "retention = -1")
    assert "dead letters kept 30d -> kept for ever" in site.apply()[0]
    assert site.configs("t.dlq")["retention.ms"] == "-1"
    site.declare(declared % "")
    site.apply()
    assert "retention.ms" not in site.configs("t.dlq")
    assert site.run("plan")[0].splitlines()[1:] == ["Nothing to do."]


def test_a_failing_partitioner_can_have_dead_letters(site):
    site.declare("{ t = { partitioner = { on_error = 'dead_letter',\n"
                 "  inline 'return function() error(1) end' } } }")
    site.apply()
    assert send(site.broker, b"any")["ErrorCode"] == 0
    assert [Folder.count(site.raw, t, 0) for t in ("t", "t.dlq")] == [0, 1]


def test_a_plan_shows_each_plugin_that_changes(site):
    site.declare("{ t = { serializers = { 'check' } } }\n"
                 "groups = { a = { assignor = 'deal' } }")
    site.apply()
    site.declare("{ t = { serializers = {\n"
                 "  { 'check', on_error = 'mark' }, 'flip' } } }\n"
                 "groups = { ['b*'] = { assignor = 'deal' } }")
    out = re.sub(r"@\w{8}", "", site.run("plan", code=2)[0])
    assert "check -> check, flip; check: on_error reject -> mark" in out
    assert "b*: none -> deal; a: deal -> none" in out
    site.apply()
    assert site.configs("t") == {}  # or tools would copy the plugins' names
    told = Cli(site.broker.bootstrap).run("topic", "describe", "t")
    assert "tidemark.serializers = check,flip" in told
    site.alter("t", tidemark_serializers="check,flip")
    with pytest.raises(AssertionError, match=r"set topics\.t\.serializers in"):
        site.alter("t", tidemark_serializers=None)
    stale = {"do": "plugin.lineup", "topic": "", "topic_id": None, "from": 0,
             "dead_letters": False, "retention_ms": 0, "plugins": [],
             "file": None, "line": 0}
    assert "the assignors have changed since the plan" in str(calls.ask(
        f"{site.broker.dir()}/admin.sock", {"verb": "apply", "steps": [stale]}))
    assert site.pending() == []
