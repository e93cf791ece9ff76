"""An author's work: `plugin run`, `check` and `replay` agree with the broker,
and mistakes are explained."""
import hashlib
import hmac
import json
import struct
import subprocess
import time

import pytest

import calls
import clients
import records
from consumers import Consumer, blob, complete, partitions, rebalance, text
from meta_db import wait_rows
from plugin_folders import Kit
from serving import serving
from waiting import until

pytestmark = pytest.mark.ours

PLUGINS = {
    "sign": """local key, topic
return { api = 1, options = { key = { type = "secret", required = true } },
  init = function(o, env) key, topic = o.key, env.topic end,
  on_produce = function(record, ctx)
    local n = record:json("$.n")
    if n == 1 then return tm.drop("one") end
    if n == 2 then error("two") end
    if n == 3 then return tm.mark("three") end
    if n == 4 then return end
    local headers = record.headers
    headers.by = topic .. "/" .. ctx.topic
    return { headers = headers, timestamp = record.timestamp + 1,
      key = tm.hex.encode(tm.hash.hmac_sha256(key, record.key or "")) }
  end }""",
    "tmap": """local map, shift
return { api = 1, init = function(o) map, shift = o.map, o.shift end,
  options = { map = { type = "map<string,partition>", required = true },
              shift = { type = "integer", default = 0 } },
  partition = function(key, all, available, record)
    if record:json("n") == 5 then return nil, "five" end
    local home = map[record.headers.tenant or ""]
    return home and (home + shift) % #all
  end }""",
    "noisy": """return { api = 1,
  on_produce = function(record)
    tm.log.debug("saw %s", record:json())
    return record.value, "more"
  end,
  on_fetch = function(record) assert(record.offset ~= 1, "no") end }""",
    "diverts": """return { api = 1, deterministic = "key",
  partition = function(key) return key == "out" and tm.dead_letter() or nil end
}""",
    "greedy": """return { api = 1, deterministic = "key",
  partition = function(key)
    assert(key ~= "bad")
    return #("x"):rep(1 << 30)
  end }""",
    "obeys": """return { api = 1, on_produce = function(record)
  if record.value == "micros" then
    return { timestamp = record.timestamp * 1000 }
  end
  return record.value:find("^%d+$") and ("x"):rep(record.value) or "short"
end }""",
    "nosy": """local first
return { api = 1, options = { first = { type = "integer", default = 1 } },
  init = function(o) first = o.first end,
  assign = function(group, topics)
    local m, p = group.members[first], topics.t.partitions[2]
    print("sees", { group.id, m.id, m.client_id, m.host, m.rack, m.topics,
      m.joined_at, p.leader, p.end_offset, p.committed, p.lag, p.rate >= 0 })
    return { [m.id] = { t = { 0, 1, 2 } } }
  end }""",
    "stay": """return { api = 1, assign = function(group, topics)
  return tm.assign.sticky(group, topics) end }""",
}
CONFIG = """
coordinator = { initial_rebalance_delay = "0ms" }
groups = { ["nosy*"] = { assignor = { "nosy", first = 2 } },
           ["claims*"] = { assignor = { "nosy" } } }
topics = {
  t = { partitions = 3 },
  noisy = { serializers = { { "noisy", on_fetch_error = "pass" } } },
  picky = { partitions = 1, serializers = { "obeys" }, partitioner = "diverts",
    config = { ["cleanup.policy"] = "compact", ["max.message.bytes"] = 1000 } },
  keyed = { partitioner = { "greedy", on_error = "murmur2" },
    config = { ["cleanup.policy"] = "compact" } },
  ten = { partitions = 5,
    serializers = {
      { "sign", key = secret "file:%s", allow_key_change = true,
        on_error = "dead_letter" },
      { "redact", mask = { "email" }, on = "fetch" }, "msgpack" },
    partitioner = { "tmap", map = { a = 4, b = 2 }, on_error = "murmur2" } },
}
"""


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    path = tmp_path_factory.mktemp("author")
    (path / "pii.key").write_text("s3cret\n")
    with serving(path, PLUGINS,
                 **{"coordinator.initial_rebalance_delay": "0"}) as one:
        one.config(CONFIG % (path / "pii.key"))
        one.run("apply", "--yes")
        yield one


def plugin(folder, *args, given="", code=0):
    """Standard output and standard error of `tidemark plugin ARGS`."""
    done = subprocess.run(
        [clients.PROGRAM, "plugin", *map(str, args)], cwd=folder, input=given,
        text=True, capture_output=True, timeout=100, check=False)
    assert done.returncode == code, done
    return done.stdout, done.stderr


def rows(told):
    return [json.loads(line) for line in told[0].splitlines()]


@pytest.fixture
def kit(tmp_path):
    return Kit(tmp_path)


def serializer(kit, body, more=""):
    kit.plugin("p", f"return {{ api = 1, {more} on_produce = function(r, ctx)\n"
               f"{body}\nend }}")
    return kit.path


def test_run_gives_what_a_broker_gives(broker):
    now = int(time.time()) * 1000
    sent = [{"key": f"k{n}", "value": f'{{"n":{n},"email":"a@b"}}',
             "timestamp": now + 10 * n, "partition": 0,
             "headers": {"tenant": "abc"[n % 3]}} for n in range(9)]
    sent.append({"key": "gone", "value": None, "timestamp": now + 999,
                 "partition": 0})
    lines = "".join(json.dumps(record) + "\n" for record in sent)
    broker.run("produce", "ten", "--records", "--partition", 0, data=lines)
    tried = rows(plugin(broker.path, "run", "--topic", "ten", "--records",
                        "--json", given=lines, code=1))
    assert [row["verdict"] for row in tried] == [
        "keep", "drop", "dead_letter", "mark"] + ["keep"] * 6

    def parts(found, place):
        return sorted((r["timestamp"], r[place], r["key"], r["value"],
                       r["headers"]) for r in found if r["timestamp"])
    assert parts(tried, "to") == parts(broker.consume("ten"), "partition")
    assert tried[0]["changed"] == ["key", "value", "headers", "timestamp"]
    assert (tried[0]["to"], tried[5]["error"][-4:]) == (4, "five")
    letter, = broker.consume("ten.dlq")
    assert {"name": "tidemark.dlq.reason",
            "value": tried[2]["reason"]} in letter["headers"]

    # Stored records, with the config's options or with one of them replaced.
    replay = "plugin", "replay", "tmap", "--topic", "ten"
    for more, moved in ((), 0), (("--option", "shift=1"), 5):
        found, = broker.rows(*replay, *more, code=1)
        assert (found["records"], found["failed"]) == (8, 1)
        assert found["moved"] == moved


@pytest.mark.parametrize("key, value, reason", [
    ("k", "929", None), ("k", "x" * 929, None),
    ("k", "930", "max.message.bytes"), ("k", "x" * 930, "max.message.bytes"),
    (None, "1", "has no key"), ("k", "micros", "out of range"),
    ("out", "1", "picky.dlq")], ids=range(7))
def test_run_rejects_what_the_topic_rejects(broker, key, value, reason):
    line = json.dumps({"key": key, "value": value}) + "\n"
    tried, = rows(plugin(broker.path, "run", "--topic", "picky", "--records",
                         "--json", given=line))
    assert tried["verdict"] == ("reject" if reason else "keep")
    sent = subprocess.run(
        [clients.PROGRAM, "produce", "picky", "--records", "--server",
         broker.broker.bootstrap], input=line, text=True, capture_output=True,
        timeout=100, check=False)
    assert sent.returncode == (1 if reason else 0), sent
    assert not reason or (reason in tried["reason"] and reason in sent.stderr)


def test_a_compacted_topic_rejects_when_the_partitioner_exceeds_a_limit(broker):
    for key, verdict, code in ("bad", "keep", 0), ("large", "reject", 1):
        tried, = rows(plugin(broker.path, "run", "--topic", "keyed", "--key",
                             key, "--json", given="x", code=1))
        assert tried.get("verdict", "keep") == verdict
        _, said = broker.run("produce", "keyed", "--key", key, data="x",
                             code=code)
    assert "cannot store the key elsewhere" in said
    assert "cannot store the key elsewhere" in tried["reason"]


def test_replay_finds_the_broker_by_its_data_folder(broker):
    broker.run("produce", "keyed", "--key", "bad", data="x")
    replay = "replay", "murmur2", "--topic", "keyed", "--json", "--data"
    found, = rows(plugin(broker.path, *replay, broker.broker.dir()))
    assert found["records"] > 0
    assert "nowhere" in plugin(broker.path, *replay, "nowhere", code=1)[1]


def test_run_warns_of_a_topic_that_is_not_declared(broker):
    _, said = plugin(broker.path, "run", "murmur2", "--topic", "tem", given="x")
    assert 'does not declare the topic "tem"' in said


@pytest.mark.parametrize("where", ["file:{}/pii.key", "file:pii.key", "env:PII",
                                   "s3cret"])
def test_a_secret_is_read_as_a_broker_reads_it(broker, monkeypatch, where):
    monkeypatch.setenv("PII", "s3cret")
    row, = rows(plugin(broker.path, "run", "sign", "--key", "k", "--json",
                       "--option", "key=" + where.format(broker.path),
                       given="{}"))
    assert row["key"] == hmac.new(b"s3cret", b"k", hashlib.sha256).hexdigest()
    assert "allow_key_change" in row["note"]


def test_options_that_cannot_be_read_are_reported(broker, kit):
    assert "cannot read the secret file:/no/such" in plugin(
        broker.path, "run", "sign", "--option", "key=file:/no/such", code=1)[1]
    folder = serializer(kit, "", """options = { s = { type = "string" },
      j = { type = "json" }, l = { type = "string[]" } },""")
    assert 'there is no file "x.jsno"' in plugin(
        folder, "run", "p", "--option", "s=@x.jsno")[1]
    assert plugin(folder, "run", "p", "--option", 's="@x"')[1] == ""
    (folder / "x.json").write_text('[\n"a",\n"b" "c"\n]\n')
    for option in "j=@x.json", "l=@x.json", 'j=[\n1,\n2 3]':
        assert "is not JSON at line 3" in plugin(
            folder, "run", "p", "--option", option,
            code=1 if "@" in option else 2)[1]


def test_a_plugin_that_is_too_large_is_named_with_a_remedy(kit):
    kit.plugin("large", """local parts = {}
for i = 1, 6 do parts[i] = ("x"):rep(1 << 20) end
return function() return #parts end""")
    for said in plugin(kit.path, "run", "large", code=1), plugin(
            kit.path, "check", "large"):
        assert "plugins/large.lua: " in "".join(said)
        assert "to load: raise limits.plugin_memory" in "".join(said)


def test_digits_on_the_command_line_can_be_text(kit):
    row, = kit.rows("run", "redact", "--option", "mask=n", "--option", "with=0",
                    given='{"n":1}')
    assert row["value"] == '{"n":"0"}'


def test_run_shows_each_changed_part_and_numbers_empty_lines(kit):
    folder = serializer(
        kit, 'return { key = "z", headers = { a = r.headers.t } }')
    told = plugin(folder, "run", "p", "--header", "t=b", given="\n\nv\n")[0]
    assert [line.split()[0] for line in told.splitlines()[1:]] == list("123")
    assert told.endswith("key: z (needs allow_key_change = true in "
                         "config.lua); headers: a=b\n")


@pytest.mark.parametrize("body,said", [
    ("return tm.hash.md5(r.value)", 'tm.hash has no "md5"; use tm.hash.sha256'),
    ("local h = tm.hash return h.crc33('')", 'did you mean "crc32"?'),
    ("return tm.jsno.encode(1)", 'did you mean "json"?'),
    ("tm.kv.get('k')", 'needs = { "kv" }'),
    ("local now = tm.time now.now()", 'needs = { "time" }'),
    ("return math.random(3)", "use tm.random"),
    ("r.value = 'x'", "a record is read-only"),
])
def test_check_refuses_lines_that_fail_for_every_record(kit, body, said):
    folder = serializer(kit, body)
    for told in (plugin(folder, "check", "p", code=1)[1],
                 plugin(folder, "run", "p", given="v", code=1)[0]):
        assert said in told
        assert "plugins/p.lua:2: " in told


@pytest.mark.parametrize("body,said", [
    ("local t = r.topic", "record.topic is always nil: use ctx.topic"),
    ("local t = r.vaule", 'did you mean "value"?'),
    ("r.headers.x = 'y'", "record.headers is a copy"),
    ("r.headers['x-y'] = 'y'", "record.headers is a copy"),
    ("tm.reject('bad')", "write `return tm.reject(...)`"),
])
def test_lines_without_an_effect_run_with_a_warning(kit, body, said):
    folder = serializer(kit, body)
    found, = rows(plugin(folder, "check", "p", "--json"))
    assert [(w["line"], said in w["message"]) for w in found["warnings"]] == [
        (2, True)]
    table, warned = plugin(folder, "run", "p", given="v")
    assert "unchanged" in table
    assert said in warned


def test_check_does_not_take_helpers_for_hooks(kit):
    kit.plugin("helps", """local rules = {}
local function partition(list, low, high, state) state.swaps = 1 end
function rules.on_produce(order) order.seen = true end
local sorts = { partition = function(a, b, c, state) state.swaps = 2 end }
return { api = 1, on_produce = function(record)
  partition({}, 1, 2, {})
  sorts.partition({}, 1, 2, {})
  rules.on_produce(record:json())
end }""")
    assert "good" in kit.run("check", "helps")
    kit.plugin("helps", """local function on_produce(record) record.key = "" end
return { api = 1, on_produce = on_produce }""")
    assert "read-only" in kit.run("check", "helps", code=1)


def test_check_leaves_correct_plugins_alone(kit):
    folder = serializer(kit, """local headers = r.headers headers.x = "y"
      local math = { random = 1 } local x = math.random
      local has = pcall(function() return tm.future end)
      tm.kv.get("k") r = r:json() r.value = r.topic
      return (("a"):gsub("a", "b"))""", 'needs = { "kv" },')
    shipped = sorted((clients.ROOT / "plugins").glob("*.lua"))
    for found in rows(plugin(folder, "check", "p", *shipped, "--json")):
        assert (found["errors"], found["warnings"]) == ([], []), found


@pytest.mark.parametrize("body,said,code", [
    ("return { topic = 'x' }", "another topic needs a pipeline", 1),
    ("return { { value = 'a' }, { value = 'b' } }", "splitting a record", 1),
    ("return 'a', 'b'", "splitting a record", 0),
    ("return r", "returned the record, which is read-only", 1),
    ("local function f(x) tm.drop() return x.nope end f(r)", "not return", 0),
    ("local function f(x) return x.nope end f(r)", "record.nope is always", 0),
    ("r:json('$.a[*]')", 'the path "$.a[*]" finds nothing', 0),
    ("tm.json.rewrite(r.value, { ['$.a'] = false })", "changes nothing", 0),
])
def test_run_explains_mistakes_once(kit, body, said, code):
    told = plugin(serializer(kit, body), "run", "p", given="{}\n{}", code=code)
    assert told[code == 0].count(said) == 1 + code


def test_a_rule_of_rewrite_needs_no_rules_for_its_parents(kit):
    folder = serializer(kit, """local rules = { ["a.b.c"] = "0", ["x.y"] = "0",
        x = false, ["dotted.name"] = "0" }
      local value = tm.json.rewrite(r.value, rules)
      assert(rules.a == nil)
      return value""")
    given = '{"a":[{"b":{"c":1,"d":2}}],"x":{"y":3},"dotted.name":4,"c":5}'
    row, = rows(plugin(folder, "run", "p", "--json", given=given))
    assert row["value"] == '{"a":[{"b":{"c":0,"d":2}}],"dotted.name":0,"c":5}'


def test_paths_may_be_written_as_in_sql(kit):
    folder = serializer(kit, """return tm.json.edit(tm.json.encode {
      r:json("$.a[1].b") or false, r:json("a[1].b"),
      r:json("$['a'][0]") or false,
      { x = 1, y = r:json("$.id") or false } }, { remove = { "$[3].x" } })""")
    given = '{"a":[7,{"b":8}],"id":1}\n{"$":{},"a":[7,{"b":8}],"id":1}'
    assert [json.loads(row["value"]) for row in rows(plugin(
        folder, "run", "p", "--json", given=given))] == [
            [8, 8, 7, {"y": 1}], [False, 8, False, {"y": False}]]


def test_print_shows_tables_for_every_record(kit):
    folder = serializer(kit, """local loop = { print } loop[2] = loop
      print(r:json(), r) tm.log.debug(loop)""")
    told = plugin(folder, "run", "p", given='{"b":[1,null],"a":[]}\n' * 20)[1]
    assert told.count('plugin p: {"a":[],"b":[1,null]} {"headers":{},') == 20
    assert told.count("debug plugin p: [function: ") == 20


@pytest.mark.parametrize("call,caller", [
    ("geo.find() return", "plugins/p.lua:3"),
    ("return geo.find()", "the function at plugins/p.lua:1")])
def test_an_error_in_a_library_names_the_caller(kit, call, caller):
    (kit.path / "plugins/lib").mkdir()
    kit.plugin("lib/geo", "return { find = function() error('lost') end }")
    folder = serializer(kit, f'local geo = require "lib.geo"\n{call}')
    row, = rows(plugin(folder, "run", "p", "--json", given="v", code=1))
    assert row["reason"] == (
        f"plugins/lib/geo.lua:1: lost (called from {caller})")


def test_the_broker_logs_and_names_the_record(broker):
    config = (broker.path / "config.lua").read_text()
    broker.run("produce", "noisy", "--key", "a", '{"n":0}')
    broker.config(config + 'log_level = "debug"')
    assert "log_level" not in broker.hang_up("read .* again")
    broker.run("produce", "noisy", "--key", "b", '{"n":1}')
    until(lambda: 'debug plugin noisy: saw {"n":1}' in broker.broker.log(), 120)
    assert 'saw {"n":0}' not in broker.broker.log()
    assert "splitting a record into several" in broker.broker.log()
    assert [r["value"] for r in broker.consume("noisy")] == [
        '{"n":0}', '{"n":1}']
    wait_rows(broker.broker, "select distinct key, offset from plugin_errors "
              "where topic = 'noisy'", [("b", 1)])
    assert {(r["key"], r["offset"]) for r in broker.rows("plugin", "errors")
            if r["topic"] == "noisy"} == {("b", 1)}


def test_a_plan_by_client_id_fails_as_in_a_broker(kit):
    kit.plugin("p", """return { api = 1, assign = function(group)
      return { [group.members[1].client_id] = { test = { 0 } } } end }""")
    assert "member.id, not client_id" in kit.run("run", "p", code=1)


def test_replay_plans_for_a_running_group(broker):
    replay = "plugin", "replay", "--group", "nosy"
    assert "does not exist" in broker.run(*replay, code=1)[1]
    with broker.connect() as one, broker.connect() as two:
        calls.append(one, "t", records.batch([b"v"] * 9), partition=1)
        assert calls.commit(one, "nosy", "t", 2, partition=1) == 0
        assert "has no members" in broker.run(*replay, code=1)[1]
        members = [Consumer(c, "nosy", ("t", "absent"), rack="east")
                   for c in (one, two)]
        join(members, [None, None])
        _, owner = sorted(member.id for member in members)
        out, log = broker.run(*replay, "--json")
        assert [(r["from"], r["to"], r["lag"]) for r in rows([out])] == [
            (owner, owner, 0), (owner, owner, 7), (owner, owner, 0)]
        seen = log[log.index("sees "):].splitlines()[0]
        until(lambda: seen in broker.broker.log(), 120)
        assert "3 of 3 partitions would move" in broker.run(
            *replay, "nosy", "--option", "first=1")[0]
        assert "1 of 3 partitions would move" in broker.run(*replay, "stay")[0]
        assert [member.heartbeat() for member in members] == [0, 0]


def join(members, subscriptions):
    """Brings two members into one generation."""
    first, second = members
    rebalance([first])
    second.send_join(subscriptions[1])
    until(lambda: first.heartbeat() != 0, 120)
    first.send_join(subscriptions[0])
    complete(members)


def claim(form, generation):
    """A subscription that claims all of t."""
    owned, number = partitions({"t": [0, 1, 2]}), struct.pack(">i", generation)
    version, data, end = {"field": (2, b"", number), "java": (1, number, b""),
                          "librdkafka": (1, owned + number, b"")}[form]
    return struct.pack(">hi", version, 1) + text("t") + blob(data) + owned + end


@pytest.mark.parametrize("form", ["field", "java", "librdkafka"])
def test_the_claim_of_the_newer_generation_counts(broker, form):
    """The script gives everything to the member with the first id."""
    with broker.connect() as one, broker.connect() as two:
        members = [Consumer(c, f"claims-{form}", ("t",), "cooperative-sticky")
                   for c in (one, two)]
        join(members, [None, None])
        wanted, other = sorted(members, key=lambda member: member.id)
        for step, (mine, theirs, owned) in enumerate((
                (9, 2, {"t": [0, 1, 2]}), (3, 10, {}), (11, 11, {}))):
            wanted.send_join(claim(form, mine))
            until(lambda: other.heartbeat() != 0, 120)
            other.send_join(claim(form, theirs))
            complete(members)
            assert (wanted.owned, other.owned) == (owned, {}), step


def test_the_config_is_checked_with_the_same_rules(kit):
    folder = serializer(kit, "if r.key == 'x' then tm.hash.md5('') end")
    (folder / "etc").mkdir()

    def check(config, more=""):
        (folder / config).write_text(more + """topics = {
          a = { serializers = { "p" } }, b = { serializers = { "p" } } }""")
        done = subprocess.run(
            [clients.PROGRAM, "config", "check", "--config", config],
            cwd=folder, text=True, capture_output=True, timeout=100,
            check=False)
        return done.returncode, done.stderr

    code, told = check("config.lua")
    assert (code, told.count('tm.hash has no "md5"')) == (0, 1)
    assert check("config.lua", "strict = true ")[0] == 1
    assert "copy ./plugins/p.lua to etc/plugins/p.lua" in check(
        "etc/config.lua")[1]
