"""`tidemark plugin` with serializers, and the page that describes them."""
import re
import subprocess

import pytest

from clients import PROGRAM, ROOT
from plugin_folders import Kit

pytestmark = pytest.mark.ours

PICKY = """return { api = 1, on_produce = function(record)
  if record.value == "bad" then return tm.dead_letter("it is bad") end
  if record.value == "bug" then error("a bug") end
  return record.value:upper()
end }"""
PAGE = (ROOT / "plugins/SERIALIZERS.md").read_text()


@pytest.fixture
def kit(tmp_path):
    kit = Kit(tmp_path)
    kit.plugin("picky", PICKY)
    return kit


def test_new_makes_a_serializer_that_works(kit):
    kit.run("new", "mine", "--kind", "serializer")
    assert "good: serializer mine" in kit.run("check", "mine")
    assert kit.run("test", "mine").endswith("2 passed, 0 failed\n")
    assert "id is missing" in kit.run("run", "mine", given="{}\n")
    assert "expected partitioner" in kit.run("new", "x", "--kind", "y", code=2)


def test_new_makes_a_serializer_for_a_view(kit):
    kit.run("new", "mine", "--kind", "view")
    assert "good: serializer mine" in kit.run("check", "mine")
    assert kit.run("test", "mine").endswith("2 passed, 0 failed\n")
    (kit.path / "config.lua").write_text("""
      topics = { orders = { serializers = { "mine" } } }
      views = { large = { from = "orders", where = { ["value.id"] = 1 },
        serializers = { { "mine", least = 3 } }, select = { "total" } } }""")
    lines = '{"id":1,"total":5}\n{"id":1,"total":2}\n{"id":2,"total":5}\n'
    (kit.path / "input").write_text(lines)

    def results(*args, **how):
        return [(row["verdict"], row["value"], row["reason"])
                for row in kit.rows("run", *args, given=lines, **how)]

    small = ("drop", None, "plugins/mine.lua:41: the order is too small")
    assert results("mine") == [small] * 3
    assert results("mine", "--role", "audit")[1][0] == "keep"
    assert results("--topic", "large") == [
        ("keep", '{"total":5}', None), small,
        ("drop", None, "it does not match the view's `where`")]
    assert "attach the plugin to a view" in results(
        "--topic", "orders", code=1)[0][2]
    row, = kit.rows("bench", "--topic", "large", "--input", "input")
    assert (row["verdicts"]["keep"], row["verdicts"]["drop"]) == (1, 2)


def test_run_shows_verdicts_and_what_consumers_get(kit):
    assert [(row["verdict"], row["value"], row["reason"]) for row in kit.rows(
        "run", "picky", given="a\nbad\nbug\n", code=1)] == [
            ("keep", "A", None),
            ("dead_letter", None, "plugins/picky.lua:2: it is bad"),
            ("error", None, "plugins/picky.lua:3: a bug")]
    row, = kit.rows("run", ROOT / "plugins/msgpack.lua", given='{"a": 1}\n')
    assert (row["value"], row["stored_bytes"]) == ('{"a":1}', 4)


def test_bench_and_replay_count_verdicts(kit, bootstrap, create, topic):
    lines = "a\nB\nbad\n"
    (kit.path / "input").write_text(lines)
    create(topic, partitions=1)
    subprocess.run([PROGRAM, "produce", topic, "--server", bootstrap],
                   input=lines, text=True, check=True, timeout=100)
    for command in (("bench", "picky", "--input", "input"),
                    ("replay", "picky", "--topic", topic,
                     "--server", bootstrap)):
        row, = kit.rows(*command)
        assert (row["records"], row["changed"], row["failed"]) == (3, 1, 0)
        assert (row["sent_bytes"], row["stored_bytes"]) == (5, 2)
        assert row["verdicts"] == {"keep": 2, "mark": 0, "drop": 0,
                                   "dead_letter": 1, "reject": 0}
        assert re.search(r"dead_letter +1 .*it is bad", kit.run(*command))


def test_the_first_example_of_the_page_gives_its_message(kit):
    kit.plugin("has-id", re.search(r"```lua\n(.*?)```", PAGE, re.S)[1])
    row, = kit.rows("run", "has-id", given="{}\n")
    assert f"`{row['reason']}`" in PAGE


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_config_includes_a_json_file_as_people_save_it(kit, encoding):
    def check(text):
        (kit.path / "s.json").write_bytes(text.encode(encoding))
        return subprocess.run([PROGRAM, "config", "check"], cwd=kit.path,
                              text=True, capture_output=True, timeout=100)

    kit.plugin("p", """return { api = 1, partition = function() end,
      options = { schema = { type = "json" } },
      init = function(o) assert(o.schema.a == "\\u{e9}") end }""")
    (kit.path / "config.lua").write_text(
        'topics = { t = { partitioner = { "p", schema = include "s.json" } } }')
    done = check('{\r\n"a": "é"\r\n}\r\n')
    assert done.returncode == 0, done
    assert "s.json is not JSON at line 3" in check('{\r\n"a": 1,\r\n}').stderr
