"""The verbs plugin.try and dlq.*, which run Lua that their caller sends."""
import json
import socket

import pytest

import acls
from calls import append, ask, create
from records import batch
from secure import BOSS, ask_verb, running
from waiting import until

pytestmark = pytest.mark.ours

CHECKED = """{ serializers = { { "json-schema", on_error = "dead_letter",
  schema = { properties = { total = { type = "number" } },
             required = { "id" } } } } }"""
CONFIG = f"""
topics = {{
  people = {{ serializers = {{
    {{ "redact", mask = {{ "email" }}, on = "fetch" }} }} }},
  orders = {CHECKED}, mended = {CHECKED}, many = {CHECKED},
  ["orders.dlq"] = {{ serializers = {{
    {{ "redact", mask = {{ "email" }}, on = "fetch" }} }} }},
}}
"""
ADD_ID = """if record:json("junk") then return tm.drop("junk") end
  return tm.json.edit(record.value, { set = { id = 1 } })"""


def serializer(body):
    """The body starts in line 2."""
    return f"return {{ api = 1, on_produce = function(record)\n{body}\nend }}"


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    config = tmp_path_factory.mktemp("shop") / "config.lua"
    config.write_text(CONFIG)
    with running(CONFIG=str(config), **{
            "coordinator.initial_rebalance_delay": "0s"}) as secure, \
            secure.connect(BOSS) as raw:
        append(raw, "people", batch([b'{"email":"ada@example.com"}']))
        append(raw, "orders", batch([
            b'{"email":"ada@example.com"}', b'{"id":1,"total":"9"}', b"{}"]))
        create(raw, "numbers")
        append(raw, "numbers", batch([b"%d" % n for n in range(2000)]))
        acls.add_users(raw, "reader", "admin", "support")
        of_letters = [(acls.READ, "orders.dlq"), (acls.WRITE, "orders"),
                      (acls.DESCRIBE_CONFIGS, "orders"),
                      (acls.READ, "tidemark.dlq.orders", acls.GROUP)]
        acls.create(
            raw, acls.acl("reader", acls.READ, "*"),
            acls.acl("reader", acls.READ, "*", acls.GROUP),
            acls.acl("admin", acls.ALTER),
            acls.acl("admin", acls.READ, "people"),
            *(acls.acl("support", *right) for right in of_letters))
        yield secure


def call(shop, verb, user=BOSS, **members):
    with shop.connect(user) as raw:
        return ask_verb(raw, {"verb": verb, **members})


def rows(shop, verb, **members):
    *found, end = call(shop, verb, **members)
    assert end == {"done": True}
    return found


def tried(shop, source, topic="numbers", **members):
    """The rows of the records."""
    loaded, _, *found = rows(shop, "plugin.try", source=source, topic=topic,
                             **members)
    assert loaded["good"]
    return found


def test_index_0_of_the_partitions_is_an_error(shop):
    (row,) = tried(shop, "return function(_, all) return all[0] end", last=1)
    assert "add 1" in row["error"]


def test_a_serializer_shows_before_after_verdict_and_log(shop):
    found = tried(shop, serializer("""local n = tonumber(record.value)
      print("saw", n)
      if n == 1996 then return "new" end
      if n == 1997 then return tm.dead_letter("odd") end
      if n == 1998 then error("broken") end"""), last=4, name="mine")
    assert [(r["before"]["offset"], r["before"]["value"], r["verdict"],
             r["value"], r["changed"]) for r in found] == [
        (1996, "1996", "keep", "new", ["value"]),
        (1997, "1997", "dead_letter", None, []),
        (1998, "1998", "error", None, []),
        (1999, "1999", "keep", "1999", [])]
    assert found[1]["reason"] == "plugins/mine.lua:5: odd"
    assert found[2]["error"] == "plugins/mine.lua:6: broken"
    assert found[3]["log"] == [{"level": "info", "text": "saw 1999"}]
    assert found[0]["ns"] > 0
    assert "saw 1999" not in shop.broker.log()
    assert len(tried(shop, serializer(""))) == 50


def test_a_partitioner_gets_options_libraries_and_a_sample(shop, topic):
    with shop.connect(BOSS) as raw:
        create(raw, topic, 8)
        for partition in range(8):
            append(raw, topic, batch([b"a", b"b"]), partition=partition)
    source = """local far, share = require "lib.far", nil
      return { api = 1, options = { share = { type = "number" } },
        init = function(options) share = options.share end,
        partition = function(_, all) return far(#all * share) end }"""
    found = tried(shop, source, topic, last=3, options='{"share":0.5}', files=[
        {"name": "lib/far.lua", "text": "return math.floor"}])
    assert [(r["before"]["value"], r["to"]) for r in found] == [("b", 4)] * 3
    assert len({r["from"] for r in found}) == 3


def test_a_large_record_is_seen_whole_and_sent_cut(shop, topic):
    with shop.connect(BOSS) as raw:
        create(raw, topic)
        append(raw, topic, batch([b"\xff" * 1000000]))
    row, = tried(shop, serializer("return tostring(#record.value)"), topic)
    assert (row["value"], row["before"]["value_bytes"]) == ("1000000", 1000000)
    assert len(json.dumps(row)) < 10000


@pytest.mark.parametrize("members, line, text", [
    ({"source": "return {\n\napi = = 1 }"}, 3, "unexpected symbol"),
    ({"source": "\nwhile true do end"}, 2, "500 ms"),
    ({"source": 'return io.open("config.lua")'}, 1, "io"),
    ({"source": '\nrequire "lib.mine"', "files": []}, 2, "no such file"),
    ({"source": "-" * 300000}, 0, "256 KiB"),
    ({"source": None}, 0, "source"),
    ({"name": "../x"}, 0, "letters, digits"),
    ({"options": {"typo": 1}}, 0, "option typo"),
    ({"options": "[1]"}, 0, "JSON object"),
    ({"files": [1]}, 0, "files"),
], ids=lambda value: value if isinstance(value, str) else "")
def test_a_plugin_that_does_not_load_names_its_line(shop, members, line, text):
    loaded, end = call(shop, "plugin.try", topic="numbers",
                       **{"source": serializer(""), **members})
    assert not loaded["good"] and "error" in end
    assert loaded["errors"][0]["line"] == line
    assert text in loaded["errors"][0]["message"]


def test_bad_requests_are_refused(shop):
    good = {"topic": "numbers", "source": serializer("")}
    assignor = "return { api = 1, assign = function() end }"
    for members, text in [({"last": 1001}, "1000"), ({"topic": "no"}, "no"),
                          ({"config": "config.lua"}, "config"),
                          ({"source": assignor}, "an assignor")]:
        end = call(shop, "plugin.try", **{**good, **members})[-1]
        assert text in end["error"]


@pytest.mark.parametrize("name, topic", [("plugin.try", "numbers"),
                                         ("dlq.show", "orders")])
def test_an_endless_loop_ends_at_its_line(shop, name, topic):
    found = rows(shop, name, topic=topic, source=serializer("while 1 do end"))
    failures = [row.get("fixed", row)["reason"] for row in found
                if "value" in row]
    assert len(failures) == 3
    assert all("playground.lua:2: " in text for text in failures)


def test_a_memory_hog_stops_the_run(shop):
    *failed, end = tried(shop, serializer(
        'local all = {} for i = 1, 99 do all[i] = ("x"):rep(1 << 24) end'))
    assert [row["verdict"] for row in failed] == ["error"] * 3
    assert "out of time or memory" in end["stopped"]


@pytest.mark.slow
def test_a_slow_plugin_stops_the_run(shop):
    *found, end = tried(shop, serializer("for _ = 1, 1000000 do end"),
                        last=1000)
    assert len(found) < 1000 and "stopped" in end


@pytest.mark.parametrize("name, topic", [
    ("plugin.try", "numbers"), ("dlq.show", "orders"),
    ("dlq.replay", "orders")])
def test_no_secret_is_read(shop, name, topic):
    where = f"file:{shop.write('the real key')}"
    source = """local key
      return { api = 1, options = { key = { type = "secret" } },
        init = function(options) key = options.key end,
        on_produce = function()
          local sign = tm.hash.hmac_sha256
          return tostring(sign(key, "") == sign("the real key", ""))
        end }"""
    more = {"dry_run": True, "force": True} if name == "dlq.replay" else {}

    def answer(options):
        return call(shop, name, topic=topic, source=source, options=options,
                    **more)

    for options in ({"key": {"$secret": where}},
                    f'{{"key":{{"$secret":"{where}"}}}}'):
        assert "reads no secret" in answer(options)[-1]["error"]
    assert '"value": "true"' in json.dumps(answer({"key": "the real key"}))
    for options in ({"key": where}, f'{{"key":{{ "$secret":"{where}"}}}}'):
        assert '"value": "true"' not in json.dumps(answer(options))


def test_a_plugin_needs_alter_and_read_and_sees_the_masks(shop):
    source = serializer("print(record.value)")
    for user, topic, right in [("reader", "people", "alter"),
                               ("admin", "numbers", "read")]:
        denial, = call(shop, "plugin.try", user, topic=topic, source=source)
        assert denial["denied"] and right in denial["error"].lower()
    row, = tried(shop, source, "people", user="admin")
    assert row["log"][0]["text"] == '{"email":"***"}'
    assert "ada@" not in json.dumps(row)


def test_dead_letters_need_their_rights_and_a_fix_needs_alter(shop):
    fix = {"topic": "orders", "source": serializer("")}
    for name in ("dlq.list", "dlq.reasons", "dlq.show", "dlq.replay"):
        denial, = call(shop, name, "reader", topic="orders")
        assert denial["denied"] and "orders.dlq" in denial["error"]
    for name in ("dlq.show", "dlq.replay"):
        denial, = call(shop, name, "support", **fix)
        assert denial["denied"] and "alter" in denial["error"].lower()
    shown = rows(shop, "dlq.show", user="support", topic="orders")
    replay = {"topic": "orders", "dry_run": True}
    refused = call(shop, "dlq.replay", "support", **replay)
    assert "the mask redact" in refused[-1]["error"]
    dry = refused + rows(shop, "dlq.replay", user="support", force=True,
                         **replay)
    assert shown[0]["value"] == '{"email":"***"}'
    assert dry[-1]["failed"] == 3 and "ada@" not in json.dumps(dry)


def test_dead_letters_are_grouped_by_reason(shop):
    missing, typed, totals = rows(shop, "dlq.reasons", topic="orders")
    assert (missing["letters"], typed["letters"]) == (2, 1)
    assert totals == {"waiting": 3, "read": 3, "others": 0}
    letter, = rows(shop, "dlq.show", topic="orders", reason=typed["reason"])
    assert letter["offset"] == 1 and letter["at"] == typed["last_at"]
    assert typed["reason"] in shop.run("dlq", "reasons", "orders")
    assert shop.run("dlq", "show", "orders", "--reason",
                    missing["reason"]).count("  value ") == 2
    assert "keeps no dead letters" in call(
        shop, "dlq.reasons", topic="numbers")[-1]["error"]


def values(shop, topic):
    return shop.run("consume", topic, "--to", "end").splitlines()


def test_a_fix_is_tried_and_then_replayed(shop):
    with shop.connect(BOSS) as raw:
        append(raw, "mended", batch([b'{"junk":1}', b"text", *[b"{}"] * 30]))
    fix = {"topic": "mended", "source": serializer(ADD_ID)}
    _, *letters = rows(shop, "dlq.show", count=3, **fix)
    assert [(r["value"], r["fixed"]["action"]) for r in letters] == [
        ('{"junk":1}', "drop"), ("text", "fail"), ("{}", "send")]
    assert letters[2]["fixed"]["value"] == '{"id":1}'
    counts = {"waiting": 32, "delivered": 30, "dropped": 1, "failed": 1}

    *dry, summary = rows(shop, "dlq.replay", dry_run=True, **fix)
    assert summary.items() >= counts.items()
    assert [r["action"] for r in dry if "action" in r].count("send") == 10
    assert values(shop, "mended") == []

    assert rows(shop, "dlq.replay", **fix)[-1].items() >= counts.items()
    assert values(shop, "mended") == ['{"id":1}'] * 30
    assert rows(shop, "dlq.list", topic="mended") == [
        {"topic": "mended", "waiting": 1, "replayed": 32}]
    assert "needs the function on_produce" in call(
        shop, "dlq.replay", topic="mended",
        source="return { api = 1, partition = print }")[-1]["error"]


@pytest.mark.slow
def test_a_replay_whose_caller_leaves_repeats_nothing(shop):
    path = shop.data / "admin.sock"
    with shop.connect(BOSS) as raw:
        append(raw, "many", batch([b'{"n":%d}' % n for n in range(10000)]))
    fix = {"verb": "dlq.replay", "topic": "many"}
    slow = serializer(f"for _ = 1, 100000 do end {ADD_ID}")
    with socket.socket(socket.AF_UNIX) as caller:
        caller.connect(str(path))
        caller.sendall(json.dumps({**fix, "source": slow}).encode() + b"\n")
        with caller.makefile() as lines:
            progress = next(row for row in map(json.loads, lines)
                            if row.get("progress"))
    assert progress["total"] == 10000
    until(lambda: "tidemark.dlq.many" not in json.dumps(
        ask(path, {"verb": "live.members"})))
    assert ask(path, {**fix, "source": serializer(ADD_ID)})[-2]["delivered"] > 0
    assert values(shop, "many") == [
        f'{{"n":{n},"id":1}}' for n in range(10000)]
