"""`tidemark plugin`: what helps to write plugins, and tells what they do."""
import json
import pathlib
import stat
import subprocess
import time

import pytest

import clients
from calls import ask
from plugin_folders import Kit

pytestmark = pytest.mark.ours

BY_COUNTRY = """
return function(key, all, available, record)
  local country = record:json("country")
  if key == "bad" then error("a bad key") end
  if country == "no" then return nil end
  return all[country == "de" and 2 or 3]
end
"""


@pytest.fixture
def kit(tmp_path):
    kit = Kit(tmp_path)
    kit.plugin("by-country", BY_COUNTRY)
    return kit


def test_new_makes_a_plugin_that_works_and_replaces_nothing(kit):
    assert "created plugins/by-city.lua" in kit.run("new", "by-city")
    assert kit.run("check", "plugins/by-city.lua") == (
        "plugins/by-city.lua: good: partitioner by-city 1.0.0, 1 option\n")
    assert kit.run("test", "plugins/by-city.lua").endswith(
        "\n4 passed, 0 failed\n")
    ada, bob, eve = kit.rows(
        "run", "by-city", "--keys", ":", "--option", "field=city",
        given='ada:{"city":"Ulm"}\nbob:{"city":"Ulm"}\neve:{}\n')
    assert ada["to"] == bob["to"]
    assert ada["from"] != bob["from"]
    assert eve["to"] == eve["from"]
    (kit.path / "plugins/by-city.lua").unlink()
    assert "by-city_test.lua exists already" in kit.run(
        "new", "by-city", code=1)
    assert not (kit.path / "plugins/by-city.lua").exists()
    for name in "By_City", "../x", "a.lua", "-x", "":
        assert "cannot be the name of a plugin" in kit.run(
            "new", "--", name, code=2)


def test_check_names_every_mistake_with_file_line_and_remedy(kit):
    kit.plugin("typo", "return { api = 1,\n"
               "partition = function(key, all)\n"
               "return al[1] .. pirnt() end }\n")
    kit.plugin("keys", "return { api = 1, versoin = '1.0.0',\n"
               "partition = function() end }\n")
    kit.plugin("needy", "return { api = 1,\n"
               "options = { n = { type = 'integer', required = true } },\n"
               "init = function(o) assert(o.n > 1, 'too small') end,\n"
               "partition = function() end }\n")
    told = kit.run("check", "plugins/by-country.lua", "plugins/typo.lua",
                   "plugins/keys.lua", "plugins/needy.lua", code=1)
    assert "plugins/by-country.lua: good: partitioner by-country\n" in told
    assert 'plugins/typo.lua:3: "al" is not defined' in told
    assert ('plugins/typo.lua:3: "pirnt" is not defined; did you mean '
            '"print"?' in told)
    assert "plugins/keys.lua:1: versoin: " in told
    assert 'did you mean "version"?' in told
    # What nobody has chosen yet is no mistake; a wrong choice is one.
    assert "plugins/needy.lua: good: partitioner needy, 1 option\n" in told
    assert told.endswith("3 errors\n")
    kit.run("check", "needy", "--option", "n=2")
    assert "plugins/needy.lua:3: init failed: too small" in kit.run(
        "check", "needy", "--option", "n=1", code=1)
    assert "--option m: needy has no option" in kit.run(
        "check", "needy", "--option", "m=1", code=1)
    assert "--option n: is missing" in kit.run("run", "needy", code=1)
    assert "tests" not in kit.run(  # as with plugins/*.lua
        "check", "plugins/typo.lua", "plugins/by-country_test.lua", code=1)
    good, bad = kit.rows("check", "by-country", "typo", code=1)
    assert (good["good"], good["errors"]) == (True, [])
    assert [(e["file"], e["line"]) for e in bad["errors"]] == [
        ("plugins/typo.lua", 3)] * 2


def test_tests_are_told_one_by_one(kit):
    kit.plugin("by-country_test", """
local p = t.plugin()
local de = t.record { json = { country = "de" } }
t.test("de is at home in 1", function() t.eq(p:partition(de, 4), 1) end)
t.test("de is at home in 2", function()
  t.eq(p:partition(de, 4), 2)
end)
t.fails("bad keys", function() p:partition(t.record { key = "bad" }) end,
  "a bad key")
""")
    told = kit.run("test", "plugins/by-country.lua", code=1).splitlines()
    assert told[:2] == ["plugins/by-country_test.lua",
                        "  passed  de is at home in 1"]
    assert told[2] == "  FAILED  de is at home in 2"
    assert told[3].startswith("          plugins/by-country_test.lua:6: ")
    assert told[4:] == ["  passed  bad keys", "2 passed, 1 failed"]
    # A plugin and its tests, as a shell gives them for plugins/*.lua.
    rows = kit.rows("test", "plugins/by-country.lua",
                    "plugins/by-country_test.lua", code=1)
    assert [(r["test"], r["passed"]) for r in rows] == [
        ("de is at home in 1", True), ("de is at home in 2", False),
        ("bad keys", True)]


def test_a_file_of_tests_that_is_missing_or_wrong_fails(kit):
    assert kit.run("test", "by-country", code=1).endswith(
        "0 passed, 0 failed, 1 plugin without tests\n")
    kit.run("new", "other")  # whose tests are enough for a good end
    assert kit.run("test", "by-country", "other").endswith(
        "4 passed, 0 failed, 1 plugin without tests\n")
    kit.plugin("by-country_test", "t.test('x', function()\n")
    assert "plugins/by-country_test.lua:" in kit.run(
        "test", "by-country", code=1)
    kit.plugin("by-country_test", "")
    assert "no t.test()" in kit.run("test", "by-country", code=1)


def test_run_shows_the_decision_about_each_line(kit):
    told = kit.run("run", "plugins/by-country.lua", "--keys", ":",
                   "--partitions", 4,
                   given='k:{"country":"de"}\nk:{"country":"no"}\n'
                         'bad:{"country":"de"}\n', code=1)
    lines = [line.split() for line in told.splitlines()]
    assert lines[0] == ["line", "key", "value", "from", "to", "result"]
    home = lines[1][3]  # murmur2 of "k"
    assert lines[1] == ["1", "k", '{"country":"de"}', home, "1",
                        "stays" if home == "1" else "moves"]
    assert lines[2] == ["2", "k", '{"country":"no"}', home, home, "stays"]
    assert lines[3][:3] == ["3", "bad", '{"country":"de"}']
    assert told.splitlines()[3].endswith("plugins/by-country.lua:4: a bad key")


def test_run_takes_records_of_consume_and_says_what_is_wrong(kit):
    record = {"topic": "t", "partition": 2, "offset": 7, "timestamp": 1,
              "key": None, "value": '{"country":"de"}', "headers": []}
    assert kit.rows("run", "by-country", given=json.dumps(record)) == [
        {"line": 1, "key": None, "from": 2, "to": 1, "error": None}]
    assert "line 1: the record is from partition 2, but there are only 2 " in (
        kit.run("run", "by-country", "--partitions", 2,
                given=json.dumps(record), code=1))
    # A file as Notepad saves it.
    utf16 = '\ufeff{"country":"de"}\r\n'.encode("utf-16-le")
    done = subprocess.run(
        [clients.PROGRAM, "plugin", "run", "by-country", "--json"],
        cwd=kit.path, input=utf16, capture_output=True, timeout=100,
        check=True)
    assert json.loads(done.stdout)["to"] == 1


def test_a_file_that_is_not_there_and_one_that_is_wrong(kit):
    assert 'did you mean "by-country"?' in kit.run(
        "run", "plugins/by-contry.lua", code=1)
    kit.plugin("broken", "return function(\n")
    assert "plugins/broken.lua:" in kit.run("run", "broken", code=1)
    assert "--option: expected NAME=VALUE" in kit.run(
        "run", "by-country", "--option", "x", code=2)


def test_bench_measures_and_counts(kit):
    (kit.path / "in").write_text(
        '{"country":"de"}\n' * 300 + '{"country":"fr"}\n' * 100)
    told, = kit.rows("bench", "by-country", "--input", "in",
                     "--partitions", 3)
    assert told["records"] == 400
    assert [p["after"] for p in told["partitions"]] == [0, 300, 100]
    assert sum(p["before"] for p in told["partitions"]) == 400
    assert told["record_ns"] > 0
    assert told["memory_bytes"] > 1000
    assert told["failed"] == 0
    assert told["error"] is None
    assert "400 records: " in kit.run("bench", "by-country", "--input", "in")
    (kit.path / "empty").write_text("")
    assert "empty has no records" in kit.run(
        "bench", "by-country", "--input", "empty", code=1)
    assert "--input FILE is missing" in kit.run("bench", "by-country", code=2)


def test_replay_reads_a_topic_and_counts_moves(kit, bootstrap, create, topic):
    create(topic, partitions=4)
    for partition, country in (0, "de"), (0, "de"), (1, "de"), (3, "no"):
        subprocess.run(
            [clients.PROGRAM, "produce", topic, "--server", bootstrap,
             "--partition", str(partition), f'{{"country":"{country}"}}'],
            check=True, capture_output=True, timeout=100)
    at = ("--topic", topic, "--server", bootstrap)
    assert kit.rows("replay", "by-country", *at) == [{
        "topic": topic, "records": 4, "moved": 2, "failed": 0, "error": None,
        "moves": [{"from": 0, "to": 1, "records": 2}]}]
    told = kit.run("replay", "by-country", *at)
    assert "2 of the latest 4 records (50.0 %) would go" in told
    told, = kit.rows("replay", "by-country", *at, "--last", 2)
    assert told["records"] == 3  # rounded in each partition: 1, 1 and 1
    assert "does not exist" in kit.run(
        "replay", "by-country", "--topic", topic + "x", "--server", bootstrap,
        code=1)


def test_a_broker_tells_what_its_plugins_do(kit, start_broker):
    kit.plugin("other", "return function() end")
    (kit.path / "config.lua").write_text(
        "topics = { a = { partitions = 3,\n"
        "    partitioner = { 'by-country', on_error = 'keep' } },\n"
        "  b = { partitions = 1, partitioner = { 'other', mode = 'shadow' } }"
        "}")
    broker = start_broker(CONFIG=str(kit.path / "config.lua"))
    data = ("--data", broker.dir())
    assert "no plugin has failed" in kit.run("errors", *data)
    subprocess.run(
        [clients.PROGRAM, "produce", "a", "--server", broker.bootstrap,
         "--keys", ":", "--partition", "0"], text=True, check=True,
        input='k:{"country":"de"}\nbad:{}\nk:{"country":"no"}\n',
        capture_output=True, timeout=100)
    assert [(r["plugin"], r["generation"], r["topic"], r["mode"], r["state"])
            for r in kit.rows("list", *data)] == [
        ("by-country", 1, "a", "live", "works"),
        ("other", 1, "b", "shadow", "works")]
    a, b = kit.rows("stats", *data)
    assert (a["topic"], a["records"], a["moved"], a["failed"]) == (
        "a", 3, 1, 1)
    assert (b["topic"], b["records"]) == ("b", 0)
    error, = kit.rows("errors", *data)
    assert abs(error.pop("at") / 1000 - time.time()) < 600
    assert error == {
        "topic": "a", "partition": 0, "record": 1, "plugin": "by-country",
        "generation": 1, "client_id": "tidemark-cli",
        "principal": "User:ANONYMOUS", "file": "plugins/by-country.lua",
        "line": 4, "message": "a bad key", "count": 1, "key": "bad",
        "offset": None}
    assert "plugins/by-country.lua:4: a bad key" in kit.run("errors", *data)
    assert "shadow  works" in kit.run("list", *data)
    # It is in the database, too, within a second.
    stored = []
    while not stored:
        stored = subprocess.run(
            ["sqlite3", "-readonly", f"{broker.dir()}/meta.db",
             "select message, count from plugin_errors"], text=True,
            check=True, capture_output=True).stdout.splitlines()
        time.sleep(0.1)
    assert stored == ["a bad key|1"]


def test_what_a_plugin_counts_is_told(kit, start_broker):
    kit.plugin("counts", """return function(key)
  tm.metric.count("seen", 1, { key = key })
  tm.metric.gauge("last", 2.5)
end""")
    (kit.path / "config.lua").write_text(
        "topics = { a = { partitions = 1, partitioner = 'counts' } }")
    broker = start_broker(CONFIG=str(kit.path / "config.lua"))
    data = ("--data", broker.dir())
    assert "no plugin counts anything" in kit.run("metrics", *data)
    subprocess.run(
        [clients.PROGRAM, "produce", "a", "--server", broker.bootstrap,
         "--keys", ":"], text=True, check=True, input="x:1\ny:2\nx:3\n",
        capture_output=True, timeout=100)
    rows = kit.rows("metrics", *data)
    assert sorted((r["metric"], r["labels"], r["kind"], r["value"], r["count"])
                  for r in rows) == [
        ("last", "", "gauge", "2.5", 3),
        ("seen", '{key="x"}', "counter", "2", 2),
        ("seen", '{key="y"}', "counter", "1", 1)]
    assert 'seen{key="x"}' in kit.run("metrics", *data)


def test_a_plugin_that_is_left_alone_says_until_when(kit, start_broker):
    kit.plugin("fails", "return function() while true do end end")
    (kit.path / "config.lua").write_text(
        "topics = { a = { partitions = 2, shadow_partitioner = 'fails' } }")
    broker = start_broker(CONFIG=str(kit.path / "config.lua"))
    for _ in range(20):  # a timeout after a stall of the machine does not count
        subprocess.run(
            [clients.PROGRAM, "produce", "a", "x", "--server",
             broker.bootstrap], check=True, capture_output=True, timeout=100)
        row, = kit.rows("list", "--data", broker.dir())
        if row["until"] is not None:
            break
    assert row["state"] == "left alone"
    assert row["until"] > time.time() * 1000 - 600_000
    assert "disabled until " in kit.run("list", "--data", broker.dir())


def test_the_socket_is_for_its_user_and_outlives_a_kill(kit, start_broker):
    broker = start_broker()
    path = pathlib.Path(broker.dir()) / "admin.sock"
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    rows = ask(path, {"verb": "help"}, {"verb": "no"}, [1], {})
    assert {"plugin.list", "plugin.stats", "plugin.errors"} <= {
        row.get("verb") for row in rows}
    assert [list(row) for row in rows[-4:]] == (
        [["done"]] + [["error", "code"]] * 3)
    broker.kill()
    assert path.exists()
    assert "no broker runs with the data folder" in kit.run(
        "list", "--data", broker.dir(), code=1)
    broker.restart()
    assert "the broker has no plugins" in kit.run(
        "list", "--data", broker.dir())
    # Another broker does not take the socket of one that runs.
    other = subprocess.run(
        [clients.PROGRAM, "serve", "--set", f"node.data_dir={broker.dir()}",
         "--set", "listeners.1.bind=127.0.0.1:0"], capture_output=True,
        timeout=100, check=False)
    assert other.returncode == 1
    assert ask(path, {"verb": "plugin.list"}) == [{"done": True}]


def test_the_data_folder_is_that_of_the_config(kit, start_broker):
    (kit.path / ("long" * 40)).symlink_to(start_broker().dir())
    (kit.path / "config.lua").write_text(
        f"node = {{ data_dir = '{'long' * 40}' }}\n")
    assert "the broker has no plugins" in kit.run("list")
    assert "the broker has no plugins" in kit.run(
        "list", "--config", kit.path / "config.lua")
    (kit.path / "config.lua").write_text("node = {")
    assert "no broker was asked: pass --data FOLDER to skip" in kit.run(
        "list", code=1)


@pytest.mark.parametrize("verb", ["run", "test"])
def test_the_config_multiplies_the_time_limits(tmp_path, verb):
    kit = Kit(tmp_path, {"limits.plugin_time_factor": 3})
    kit.plugin("p", "return function() while true do end end")
    kit.plugin("p_test", "t.test('x', function() t.plugin():partition {} end)")
    assert "took more than 6 ms" in kit.run(verb, "p", given="v", code=1)
