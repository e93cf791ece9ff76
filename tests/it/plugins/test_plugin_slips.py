"""Usual slips in Lua: the tools explain them, and a broker reports them."""
import subprocess

import pytest

import clients
from calls import append
from plugin_folders import Kit
from records import batch
from serving import serving
from waiting import until

pytestmark = pytest.mark.ours

HOOK = "return function(key, all, available, record)\n{}\nend"


@pytest.fixture
def kit(tmp_path):
    return Kit(tmp_path)


@pytest.mark.parametrize("body, is_good", [
    ("return all[tm.hash.murmur2(key) % #all]", False),
    ("return available[tm.hash.kafka(key, #available)]", False),
    ("if key == 'vip' then return all[0] end", False),
    ("local i = tm.hash.crc32(key) % #all return all[i]", False),
    ("return all[tm.hash.murmur2(key) % #all + 1]", True),
    ("return all[1 + tm.hash.murmur2(key) % #all]", True),
    ("return all[1 + tm.hash.kafka(key, #all)]", True),
    ("return all[math.max(1, #key % 2)] or all[#all + 1]", True),
    ("local all = { [0] = 1 } return all[0]", True),
    ("local i = key % 2 if i > 0 then return all[i] end", True),
    ("while true do end", True),
])
def test_check_finds_index_0(kit, body, is_good):
    kit.plugin("p", HOOK.format(body))
    (row,) = kit.rows("check", "p", code=0 if is_good else 1)
    assert [(e["line"], "add 1" in e["message"]) for e in row["errors"]] == (
        [] if is_good else [(2, True)])


@pytest.mark.parametrize("body", [
    "local h = tm.hash.murmur2(key) "
    "if h % #all == 0 then return all[#all] end return all[h % #all]",
    "return all[(record:json('n') + 1) % #all]",
    "return available[tm.hash.kafka(record:json('n'), #available)]",
])
def test_check_only_warns_of_an_index_that_may_be_0(kit, body):
    kit.plugin("p", HOOK.format(body))
    (row,) = kit.rows("check", "p")
    assert [(w["line"], "add 1" in w["message"])
            for w in row["warnings"]] == [(2, True)]


def test_index_0_fails_in_run_and_in_a_test(kit):
    kit.plugin("p", HOOK.format("return all[record:json()]"))
    kit.plugin("p_test", """t.test("x", function()
      t.plugin():partition(t.record { value = "0" }) end)""")
    assert "add 1" in kit.run("run", "p", given="0\n", code=1)
    assert "add 1" in kit.run("test", "p", code=1)


def test_the_lists_still_work_as_plain_tables(kit):
    kit.plugin("p", HOOK.format("""
      assert(tm.json.encode(all) == "[0,1,2]" and table.concat(all) == "012")
      assert(all[4] == nil and all.n == nil and all["0"] == nil)
      for i, p in ipairs(all) do assert(p == i - 1) end
      table.sort(all, function(a, b) return a > b end)
      while table.remove(all) do end
      setmetatable(all, nil)"""))
    kit.run("run", "p", "--partitions", 3, given="a\nb\n")


def test_run_counts_each_partition_on_stderr(kit):
    kit.plugin("p", HOOK.format("return tonumber(record.value) or tm.reject()"))
    done = subprocess.run(
        [clients.PROGRAM, "plugin", "run", "p", "--partitions", "3"],
        cwd=kit.path, input="2\n0\nx\n2\n", text=True, capture_output=True,
        timeout=100, check=True)
    assert len(done.stdout.splitlines()) == 5
    assert done.stderr == "records per partition: 0=1 1=0 2=2\n"


@pytest.mark.parametrize("body, warns", [
    ("if record:json('a') then return 0 end", True),
    ("if key and not record:key_json('a') then return 0 end", True),
    ("return tm.json.get(record.value, 'a') or 0", True),
    ("if record:json('a') == true then return 0 end", False),
    ("if 1 == record:json('a') or type(record:json('a')) then end", False),
    ("if record:json('a') and record:json('a') ~= tm.NULL then end", False),
    ("return key and record:json('a')", False),
])
def test_check_warns_of_a_test_that_null_passes(kit, body, warns):
    kit.plugin("p", HOOK.format(body))
    (row,) = kit.rows("check", "p")
    assert ["JSON null" in w["message"] for w in row["warnings"]] == (
        [True] if warns else [])


@pytest.mark.parametrize("result", [
    "x", "x + 1", "x .. ''", "x.id", "#x", "x < 1", "x >= 'a'",
    "x < x", "x & 1",
    "tm.hash.kafka(x, 2)", "math.floor(x)", "record + 1", "tm.drop() < 1"])
def test_errors_name_json_null(kit, result):
    kit.plugin("p", HOOK.format(f"local x = record:json('a') return {result}"))
    told = kit.run("run", "p", given='{"a":null}\n', code=1)
    assert ("JSON null" in told) == ("x" in result) and "userdata" not in told


@pytest.mark.parametrize("file", ["p.LUA", "p.lua.txt"])
def test_a_wrong_extension_is_named(kit, file):
    (kit.path / "plugins" / file).write_text(HOOK.format(""))
    for name in ("p", f"plugins/{file}"):
        assert f'end in .lua, in lower case: rename "{file}"' in kit.run(
            "check", name, code=1)


def test_the_time_out_of_loading_has_a_remedy(kit):
    kit.plugin("p", "while true do end")
    assert "to load: look for an endless loop" in kit.run("check", "p", code=1)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("slips"), {
            "zero": HOOK.format("return all[(record:json() or 0) % #all]"),
            "place": HOOK.format("error(record.value)"),
            **{hook: f"return {{ api = 1, {hook} = function(record) "
                     "error(record.value) end }"
               for hook in ("on_produce", "on_fetch")}}) as one:
        one.config("""strict = true
        topics = {
          zero = { partitions = 3,
                   partitioner = { "zero", on_error = "reject" } },
          place = { partitioner = { "place", on_error = "keep" } },
          many = { partitioner = { "place", on_error = "keep" } },
          produce = { serializers = { { "on_produce", on_error = "pass" } } },
          fetch = { serializers = {
            { "on_fetch", on_fetch_error = "pass" } } } }""")
        one.run("apply", "--yes")
        yield one


def test_a_broker_keeps_the_record_of_index_0_and_reports_it(site):
    site.run("produce", "zero", "--partition", 2, "0", "1", "3")
    assert {r["value"]: r["partition"] for r in site.consume("zero")} == {
        "0": 2, "1": 0, "3": 2}
    assert "2 zero_index" in site.run("plugin", "stats")[0]
    assert "zero.lua:2: a list of partitions has no index" in site.broker.log()


def errors(site, topic):
    return [(r["message"], r["record"], r["count"])
            for r in site.rows("plugin", "errors") if r["topic"] == topic]


@pytest.mark.parametrize("topic", ["place", "produce", "fetch"])
def test_each_reason_has_its_own_row(site, topic):
    with site.connect() as raw:
        append(raw, topic, batch([b"a", b"b", b"a", b"c"]))
        append(raw, topic, batch([b"d"]))
    site.consume(topic)
    until(lambda: len(errors(site, topic)) >= 4, 120)
    assert errors(site, topic)[:4] == [
        ("a", 0, 2), ("b", 1, 1), ("c", 3, 1), ("d", 0, 1)]


def test_many_reasons_do_not_fill_the_table(site):
    with site.connect() as raw:
        append(raw, "many", batch([b"r%d" % i for i in range(200)]))
    until(lambda: len(errors(site, "many")) >= 6, 120)
    assert errors(site, "many")[4:] == [
        ("r4", 4, 1), ("r5 (and other reasons)", 5, 195)]
