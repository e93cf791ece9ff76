"""Dead letters have the masks of their topic, for every reader."""
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from confluent_kafka import Consumer

from pipelines import Operator
from secure import Remote, Secure, running
from serving import Serving, serving
from waiting import until

pytestmark = pytest.mark.ours

PLUGINS = {
    "once": """return { api = 1, on_produce = function(r, ctx)
      if not ctx.client_id:find "replay" then
        return tm.dead_letter("bad " .. r.value)
      end
    end }""",
    "pseudonym": """return { api = 1, hides = true, on_produce = function(r)
      local length = #r:json("email")
      return tm.json.edit(r.value, { set = { email = "#" .. length } })
    end }""",
    "close": """return { api = 1, on_produce = function(r)
      return r.value .. "}" end }""",
    "derive": """return { api = 1, on_produce = function(r)
      return tm.json.edit(r.value, { set = { user = #r:json("email") } })
    end }""",
    "own-derive": """return { api = 1, hides = true, on_produce = function(r)
      return tm.json.edit(r.value, { set = { user = #r:json("email") } })
    end }""",
    "rename": """return { api = 1, on_produce = function(r)
      return (r.value:gsub('"mail"', '"email"')) end }""",
    "check-and-rename": """return { api = 1, on_produce = function(r)
      if not r:json("id") then return tm.dead_letter("no id") end
      return (r.value:gsub('"mail"', '"email"'))
    end }""",
    "rekey": 'return { api = 1, on_produce = function() return { key = "7" } '
             "end }",
}
ONCE = '{ "once", on_error = "dead_letter" }'
REDACT = '{ "redact", mask = { "email" } }'
ON_FETCH = """{ "redact", mask = { "email" }, on = "fetch",
  except = { "User:mailer" } }"""
SENT, MASKED = '{"email":"topsecret"}', '{"email":"***"}'
UNREADABLE = "withheld: serializers may hide a part of this letter"


def declaration(topic: str, *masks: str) -> str:
    return f"""topics = {{ ["{topic}"] = {{ partitions = 1,
      serializers = {{ {", ".join((ONCE, *masks))} }} }} }}
      views = {{ ["{topic}-view"] = {{ from = "{topic}.dlq" }} }}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Serving]:
    with serving(tmp_path_factory.mktemp("masks"), PLUGINS) as started:
        yield started


@pytest.fixture(scope="module")
def secured() -> Iterator[Secure]:
    with running() as started:
        for user in "mailer", "analyst":
            started.add_user(user)
        yield started


def declare(site: Serving, topic: str, *masks: str) -> None:
    site.config(declaration(topic, *masks))
    site.run("apply", "--yes", "--allow-reveal")


def stored(site: Serving | Operator, topic: str) -> str:
    return json.dumps(site.rows(
        "sql", f"select value, headers from records where topic = '{topic}'"))


def values(site: Serving, topic: str) -> list[str]:
    rows = site.consume(topic)
    assert "topsecret" not in json.dumps(rows)
    return [row["value"] for row in rows]


def reader(secured: Secure, topic: str, user: str) -> Remote:
    for right in (("--topic", topic, "write", "describe_configs"),
                  ("--topic", f"{topic}.dlq", "read", "write"),
                  ("--group", f"tidemark.dlq.{topic}", "read")):
        secured.run("acl", "allow", f"User:{user}", *right)
    return secured.remote(user)


def test_redact_on_produce_keeps_the_field_off_the_disk(
        site: Serving, topic: str) -> None:
    declare(site, topic, REDACT)
    site.run("produce", topic, SENT)
    assert "topsecret" not in stored(site, f"{topic}.dlq")
    assert values(site, f"{topic}.dlq") == [MASKED]
    site.run("dlq", "replay", topic)
    assert values(site, topic) == [MASKED]


@pytest.mark.parametrize("mask,masked", [
    (REDACT, MASKED), (ON_FETCH, MASKED), ('"pseudonym"', '{"email":"#9"}')],
    ids=["produce", "fetch", "pseudonym"])
def test_stored_letters_are_masked_for_each_reader(
        site: Serving, topic: str, mask: str, masked: str) -> None:
    letters = f"{topic}.dlq"
    declare(site, topic)
    site.run("produce", topic, SENT)
    declare(site, topic, mask)
    assert "topsecret" in stored(site, letters)
    assert values(site, letters) == values(site, f"{topic}-view") == [masked]
    decoded, = site.rows(
        "sql", f"select decoded from records where topic = '{letters}'")
    assert "topsecret" not in json.dumps(decoded)
    assert [row["value"] for row in site.rows("dlq", "show", topic)] == [masked]
    assert "topsecret" not in site.run("dlq", "reasons", topic)[0]
    # The replay sends the stored letter, so the topic masks it only once.
    site.run("dlq", "replay", topic)
    assert values(site, topic) == [masked]


def test_a_real_client_gets_the_mask(site: Serving, topic: str) -> None:
    declare(site, topic, ON_FETCH)
    site.run("produce", topic, SENT)
    consumer = Consumer({"bootstrap.servers": site.broker.bootstrap,
                         "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([f"^{topic}.*"])
    message = until(lambda: consumer.poll(0.1))
    consumer.close()
    assert message.value() == MASKED.encode()
    assert "topsecret" not in repr(message.headers())


def test_the_letters_of_a_deleted_topic_stay_masked(
        site: Serving, topic: str) -> None:
    declare(site, topic, ON_FETCH)
    site.run("produce", topic, SENT)
    site.run("topic", "delete", topic, "--yes")
    assert values(site, f"{topic}.dlq") == [MASKED]


def test_the_letters_of_queues_are_masked_once(
        site: Serving, topic: str) -> None:
    site.config(f"""topics = {{ ["{topic}"] = {{ partitions = 1,
      serializers = {{ "pseudonym",
        {{ "redact", mask = {{ "card" }}, on = "fetch" }} }} }} }}
      groups = {{ ["{topic}*"] = {{
        queue = {{ start = "earliest", dead_letter = true }} }} }}""")
    site.run("apply", "--yes")
    site.run("produce", topic, '{"email":"ada@example","card":"topsecret"}')
    site.run("consume", topic, "--queue", topic, "--reject", "--count", 1)
    until(lambda: any(row["topic"] == topic
                      for row in site.rows("dlq", "list")))
    for how in (), ("--queue", f"{topic}-of-letters"):
        row, = site.rows("consume", f"{topic}.dlq", "--count", 1, *how)
        assert row["value"] == '{"email":"#11","card":"***"}'


@pytest.mark.parametrize("mask", [REDACT, ON_FETCH, '"pseudonym"'],
                         ids=["produce", "fetch", "pseudonym"])
def test_only_dlq_with_alter_gets_an_unreadable_letter(
        secured: Secure, tmp_path: Path, topic: str, mask: str) -> None:
    op = Operator(tmp_path, secured.data)
    op.apply(declaration(topic, mask), **PLUGINS)
    op.send(topic, {"key": "topsecret", "value": SENT[:-1]})
    analyst = reader(secured, topic, "analyst")
    for told in (analyst.run("dlq", "show", topic, code=0)[1],
                 json.dumps(op.read(f"{topic}.dlq")),
                 json.dumps(op.read(f"{topic}-view"))):
        assert UNREADABLE in told and "topsecret" not in told
    assert "topsecret" not in json.dumps(analyst.run(
        "sql", f"select * from records where topic = '{topic}.dlq'"))
    assert "topsecret" not in json.dumps(
        analyst.run("dlq", "replay", topic, "--force", code=1))
    assert SENT[:-1] in secured.remote().run("dlq", "show", topic, code=0)[1]
    assert op.read(topic) == []


def test_a_fix_of_an_unreadable_letter_needs_force(
        site: Serving, topic: str) -> None:
    declare(site, topic, REDACT)
    site.run("produce", topic, SENT[:-1])
    assert site.rows("dlq", "show", topic)[0]["value"] == SENT[:-1]
    replay = "dlq", "replay", topic, "--fix", "close"
    assert "the fix may expose" in site.run(*replay, code=1)[1]
    site.run(*replay, "--force")
    assert values(site, topic) == [MASKED]


def test_a_key_that_equals_the_hidden_field_is_not_stored(
        site: Serving, topic: str) -> None:
    replay = "dlq", "replay", topic
    declare(site, topic, REDACT)
    site.run("produce", topic, "--key", "topsecret", SENT)
    assert "topsecret" not in json.dumps([
        site.rows("sql", f"select * from records where topic = '{topic}.dlq'"),
        site.rows("dlq", "show", topic)])
    assert values(site, f"{topic}.dlq") == [MASKED]
    for more in ["--dry-run"], []:
        assert "has lost its key" in site.run(*replay, *more, code=1)[1]
    site.run(*replay, "--fix", "rekey")
    assert [(row["key"], row["value"], row["headers"])
            for row in site.consume(topic)] == [("7", MASKED, [])]


def test_a_stored_key_that_equals_the_hidden_field_is_withheld(
        site: Serving, topic: str) -> None:
    declare(site, topic, ON_FETCH)
    site.run("produce", topic, "--key", "topsecret", SENT)
    assert values(site, f"{topic}.dlq") == [UNREADABLE]


@pytest.mark.parametrize("derive", ['"derive"', '"own-derive"'])
def test_a_replay_derives_values_from_the_field_as_it_was_sent(
        site: Serving, topic: str, derive: str) -> None:
    declare(site, topic, derive, REDACT)
    site.run("produce", topic, SENT)
    assert len(values(site, f"{topic}.dlq")) == 1
    site.run("dlq", "replay", topic)
    assert json.loads(*values(site, topic)) == {"email": "***", "user": 9}


@pytest.mark.parametrize("serializers", [
    f'"rename", {ONCE}, {REDACT}', f'{ONCE}, "rename", {ON_FETCH}',
    f'{ONCE}, {ON_FETCH}, "rename"', f'{ONCE}, "rename", "pseudonym"',
    f'{{ "check-and-rename", on_error = "dead_letter" }}, {REDACT}'],
    ids=["produce", "fetch", "fetch-first", "pseudonym", "one-script"])
def test_a_letter_is_withheld_if_a_change_comes_before_the_mask(
        site: Serving, topic: str, serializers: str) -> None:
    sent = '{"mail":"topsecret"}'
    site.config(f"""topics = {{ ["{topic}"] = {{ partitions = 1,
      serializers = {{ {serializers} }} }} }}""")
    site.run("apply", "--yes", "--allow-reveal")
    site.run("produce", topic, "--key", "topsecret", sent)
    assert values(site, f"{topic}.dlq") == [UNREADABLE]
    assert site.rows("dlq", "show", topic)[0]["value"] == sent


@pytest.mark.parametrize("serializers", [
    (REDACT, '"derive"'), ('{ "json-schema", schema = {} }', REDACT),
    ('{ "derive", mode = "shadow" }', REDACT),
    ('{ "redact", remove = { "pin" } }', REDACT)],
    ids=["change-behind", "check", "shadow", "redact"])
def test_other_serializers_leave_a_letter_masked_and_readable(
        site: Serving, topic: str, serializers: tuple[str, ...]) -> None:
    declare(site, topic, *serializers)
    site.run("produce", topic, SENT)
    assert "topsecret" not in stored(site, f"{topic}.dlq")
    assert values(site, f"{topic}.dlq") == [MASKED]


@pytest.mark.parametrize("mask,masked", [
    (REDACT, MASKED), (ON_FETCH, MASKED), ('"pseudonym"', '{"email":"#9"}')],
    ids=["produce", "fetch", "pseudonym"])
def test_the_letters_of_letters_get_a_later_mask(
        site: Serving, topic: str, mask: str, masked: str) -> None:
    def apply(*masks: str, of_letters: str = "") -> None:
        site.config(declaration(topic, *masks) + f"""
          topics["{topic}.dlq"] = {{ serializers = {{ {of_letters} }} }}
          groups = {{
            ["{topic}"] = {{ queue = {{ start = "earliest" }} }} }}""")
        site.run("apply", "--yes", "--allow-reveal")

    letters = f"{topic}.dlq"
    apply()
    site.run("produce", topic, SENT)
    site.run("consume", letters, "--queue", topic, "--reject", "--count", 1)
    until(lambda: any(row["topic"] == letters and row["waiting"]
                      for row in site.rows("dlq", "list")))
    apply(mask)
    assert values(site, letters) == values(site, f"{letters}.dlq") == [masked]
    apply(mask, of_letters='{ "redact", remove = { "pin" }, on = "fetch" }')
    assert values(site, f"{letters}.dlq") == [masked]


def test_exceptions_hold_and_force_hashes_nothing_twice(
        secured: Secure, tmp_path: Path, topic: str) -> None:
    op = Operator(tmp_path, secured.data)
    op.apply(declaration(topic, ON_FETCH), **PLUGINS)
    op.send(topic, SENT)
    mailer = reader(secured, topic, "mailer")
    assert SENT in mailer.run("dlq", "show", topic, code=0)[1]
    op.apply(declaration(topic, ON_FETCH, '"pseudonym"'))
    assert "hides the value" in mailer.run(
        "dlq", "replay", topic, "--force", code=1)[2]
    assert op.read(topic) == []
