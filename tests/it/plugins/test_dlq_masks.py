"""A replay sends masked dead letters as they are stored, or names the mask."""
import json
import re

import pytest

import calls
from pipelines import Operator
from secure import ask_verb, running
from serving import serving
from wire import Connection

pytestmark = pytest.mark.ours

MASK = """{ "redact", mask = { "email" }, on = "fetch",
  except = { "User:mailer" } }"""
STORED, MASKED = '{"email":"secret"}', '{"email":"***"}'
PLUGINS = {
    "once": """return { api = 1, on_produce = function(_, ctx)
      if not ctx.client_id:find "replay" then return tm.dead_letter("no") end
    end }""",
    "blank": "return { api = 1, on_fetch = function() return tm.NULL end }",
    "add": """return { api = 1, on_produce = function(r)
      return (r.value:gsub("}", ',"id":1}')) end }""",
    "rename": """return { api = 1, on_produce = function(r)
      return (r.value:gsub("email", "to")) end }""",
    "rekey": """return { api = 1, on_produce = function(r)
      return { key = r:json("email") } end }""",
    "wrap": """return { api = 1, on_produce = function(r)
      return tm.json.encode { original = r.value } end }""",
    "quote": "return { api = 1, on_produce = function(r) error(r.value) end }",
}


@pytest.fixture(scope="module")
def secured():
    with running() as started:
        for user in "mailer", "analyst":
            started.add_user(user)
        yield started


@pytest.fixture
def op(secured, tmp_path):
    return Operator(tmp_path, secured.data)


def declare(op, topic, *letters, of_topic=MASK, of_letters=MASK):
    op.apply(f"""topics = {{
      ["{topic}"] = {{ partitions = 1, serializers = {{
        {{ "once", on_error = "dead_letter" }}, {of_topic} }} }},
      ["{topic}.dlq"] = {{ serializers = {{ {of_letters} }} }} }}""", **PLUGINS)
    op.send(topic, *letters)


def remote(secured, topic, user):
    for right in (("--topic", topic, "write", "describe_configs"),
                  ("--topic", f"{topic}.dlq", "read", "write"),
                  ("--group", f"tidemark.dlq.{topic}", "read")):
        secured.run("acl", "allow", f"User:{user}", *right)
    return secured.remote(user)


def stored(op, topic):
    return [row["value"] for row in op.rows(
        "sql", f"select value from records where topic = '{topic}'")]


@pytest.mark.parametrize("user", ["boss", "mailer"])
def test_a_caller_that_may_read_it_sends_it_as_stored(secured, op, topic, user):
    declare(op, topic, STORED)
    remote(secured, topic, user).run("dlq", "replay", topic, code=0)
    assert stored(op, topic) == [STORED]
    assert op.read(topic)[0]["headers"] == []
    assert [row["withheld"] for row in op.rows("plugin", "stats")
            if row["topic"] == f"{topic}.dlq"] == [0]


def test_another_caller_needs_force_and_sees_no_secret(secured, op, topic):
    declare(op, topic, "{}", STORED, "secret")
    analyst = remote(secured, topic, "analyst")
    for more in (["--dry-run"], ["--dry-run", "--force"],
                 ["--dry-run", "--force", "--fix",
                  op.path / "plugins/quote.lua"], []):
        _, out, error = analyst.run("dlq", "replay", topic, *more, code=1)
        assert f'the mask redact of "{topic}.dlq"' in error
        assert "secret" not in (out + error).replace(topic, "")
    assert error.endswith("send it masked with --force\n")
    with secured.connect("analyst") as raw:
        rows = ask_verb(raw, {"verb": "dlq.replay", "topic": topic})
    assert '"needs_force": true' in json.dumps(rows)
    assert stored(op, topic) == ["{}"]
    assert "hides the value at partition 0, offset 2" in analyst.run(
        "dlq", "replay", topic, "--force", code=1)[2]
    assert stored(op, topic) == ["{}", MASKED]
    with secured.connect("boss") as raw:
        rows = ask_verb(raw, {"verb": "dlq.replay", "topic": topic})
    assert "cannot redact the value" in json.dumps(rows)
    assert stored(op, f"{topic}.dlq")[-1] == "secret"


def test_a_topic_without_the_mask_gets_no_secret(secured, op, topic):
    declare(op, topic, STORED, of_topic="")
    assert "give the topic the same mask" in op.run(
        "dlq", "replay", topic, code=1)
    mailer = remote(secured, topic, "mailer")
    assert "send it unmasked" in mailer.run("dlq", "replay", topic, code=1)[2]
    assert "1 may show masked data" in mailer.run(
        "dlq", "replay", topic, "--force", code=0)[1]
    op.send(topic, STORED)
    assert "1 lost the data" in op.run("dlq", "replay", topic, "--force")
    assert stored(op, topic) == [STORED, MASKED]


def test_a_fix_cannot_copy_a_field_of_the_topics_mask(op, topic):
    replay = ("dlq", "replay", topic, "--fix")
    declare(op, topic, STORED, of_letters="")
    for fix in "rename", "rekey", "wrap":
        assert "the fix may expose" in op.run(*replay, fix, code=1)
    assert stored(op, topic) == []
    op.run(*replay, "add")
    op.send(topic, STORED)
    assert "1 lost the data" in op.run(*replay, "wrap", "--force")


def test_a_reason_quotes_no_masked_data(secured, op, topic):
    def reasons(name):
        return re.findall(r"plugins/say.lua:2: [\w ]+",
                          json.dumps(op.read(name)))

    op.apply(f"""topics = {{
      ["{topic}"] = {{ partitions = 1, serializers = {{
        {{ "say", on_error = "dead_letter" }}, {MASK} }} }},
      ["{topic}.dlq"] = {{ serializers = {{ {MASK} }} }} }}
      views = {{ v = {{ from = "{topic}.dlq", select = {{ "email" }} }} }}""",
             say="""return { api = 1, on_produce = function(r)
               error(r.key) end }""", **PLUGINS)
    op.send(topic, *({"key": key, "value": '{"email":"bob 41112222","n":17}'}
                     for key in ("bad41112222", "in 2222", "BOB", "email 17")))
    hidden = "plugins/say.lua:2: the reason could quote masked data"
    assert reasons(f"{topic}.dlq") == [
        *[hidden] * 3, "plugins/say.lua:2: email 17"]
    assert reasons("v") == [hidden] * 4
    assert "2: BOB" in json.dumps(op.rows(
        "sql", f"select headers from records where topic = '{topic}.dlq'"))
    assert "2: BOB" in remote(secured, topic, "mailer").run(
        "consume", f"{topic}.dlq", "--headers", "--count", "4", code=0)[1]
    assert "4 would fail again" in op.run(
        "dlq", "replay", topic, "--fix", "add", "--dry-run", code=1)


def test_a_null_without_a_mark_is_not_sent(op, topic):
    declare(op, topic, STORED, of_letters='"blank"')
    assert "the mask blank" in op.run("dlq", "replay", topic, "--force", code=1)
    assert stored(op, topic) == []


def test_a_fix_cannot_move_a_secret_out_of_the_mask(op, topic):
    replay = ("dlq", "replay", topic, "--fix")
    declare(op, topic, STORED)
    op.run(*replay, "quote", code=1)
    assert "secret" not in json.dumps(
        op.read(f"{topic}.dlq")).replace(topic, "")
    assert "dlq.mask" not in json.dumps(op.read(f"{topic}.dlq"))
    for fix in "rename", "rekey":
        assert "the fix may expose" in op.run(*replay, fix, code=1)
    op.run(*replay, "add")
    op.send(topic, STORED)
    op.run(*replay, "rename", "--force")
    assert stored(op, topic) == ['{"email":"secret","id":1}', '{"to":"***"}']


def test_without_logins_only_the_local_user_gets_a_queues_letter(tmp_path):
    with serving(tmp_path, {}) as site:
        site.config(f"""topics = {{
          t = {{ partitions = 1, serializers = {{ {MASK} }} }},
          ["t.dlq"] = {{ serializers = {{ {MASK} }} }} }}
          groups = {{ q = {{
            queue = {{ start = "earliest", dead_letter = true }} }} }}""")
        site.run("apply", "--yes")
        site.run("produce", "t", data="{}\n" + STORED)
        site.run("consume", "t", "--queue", "q", "--reject", "--count", 2)
        site.run("consume", "t.dlq", "--count", 2)
        with Connection(site.broker.bootstrap,
                        client_id="tidemark-replay-stored-1") as raw:
            fetched = calls.fetch(raw, "t.dlq")["Records"]
        assert b"denied" in fetched and b"secret" not in fetched
        site.run("topic", "trim", "t", "--before", "end", "--yes")
        assert "send 2 of 2" in site.run("dlq", "replay", "t", "--dry-run")[0]
        site.run("dlq", "replay", "t")
        assert stored(site, "t") == ["{}", STORED]
