"""The dead letters of a topic: reasons, a fix, the dry run and the replay."""
import pytest
from playwright.sync_api import expect

import calls
from brokers import HTML, unique
from browser import card, go, route, row, tile, write
from records import batch

CHECK = """return { api = 1, on_produce = function(record)
  local id = record:json("id")
  if id == nil then return tm.reject(record.value) end
  if record:json("currency") == nil then
    return tm.reject("order " .. id .. " has no currency")
  end
end }"""
FIX = """return { api = 1, on_produce = function(record)
  return tm.json.edit(record.value, { set = { currency = "EUR" } })
end }"""


def declare(broker, more=""):
    topic = unique("payments")
    broker.apply(f"""topics = {{ ["{topic}"] = {{ {more}
      serializers = {{ {{ "priced", on_error = "dead_letter" }} }} }} }}""",
                 priced=CHECK)
    return topic


def test_letters_are_grouped_fixed_and_replayed(broker, raw, console):
    topic = declare(broker)
    calls.append(raw, topic, batch([HTML.encode(), b'{"id":1}', b'{"id":2}']))
    page = console(broker, route("topics", topic, "dead-letters"))
    letters = card(page, "Letters").locator(".change")
    expect(tile(page, "Waiting")).to_have_text("3")
    expect(row(page, "order * has no currency")).to_contain_text("2")
    expect(letters).to_contain_text(["order 1 has no", "order 2 has no"])

    page.get_by_role("button", name="Write a fix").click()
    write(page, FIX)
    expect(letters.locator("ins")).to_have_text([',"currency":"EUR"'] * 2)
    page.get_by_role("button", name="<img src=x").click()
    expect(letters).to_contain_text([HTML])
    expect(page.locator(".editor-error")).to_have_attribute("data-line", "2")

    page.get_by_role("button", name="Replay…").click()
    expect(tile(page, "Would be sent")).to_have_text("2")
    expect(tile(page, "Would fail again")).to_have_text("1")
    expect(page.locator("dialog .command")).to_contain_text(
        f"tidemark dlq replay {topic} --fix plugins/fix.lua")
    assert broker.run("consume", topic, "--to", "end") == ""
    page.get_by_role("button", name="Replay", exact=True).click()
    expect(page.get_by_text("Delivered 2 of 3 dead letters")).to_be_visible()
    expect(tile(page, "Waiting")).to_have_text("1")
    assert broker.run("consume", topic, "--to", "end").split() == [
        '{"id":1,"currency":"EUR"}', '{"id":2,"currency":"EUR"}']


def test_the_dry_run_asks_the_plugins_of_the_topic(broker, raw, console):
    topic = declare(broker)
    calls.append(raw, topic, batch([b'{"id":1}']))
    page = console(broker, route("topics", topic, "dead-letters"))
    page.get_by_role("button", name="Write a fix").click()
    write(page, FIX.replace("currency", "curency"))
    expect(card(page, "Letters").locator("ins")).to_contain_text("curency")
    page.get_by_role("button", name="Replay…").click()
    expect(tile(page, "Would be sent")).to_have_text("0")
    expect(tile(page, "Would fail again")).to_have_text("1")
    expect(page.locator("dialog")).to_contain_text("order 1 has no currency")


@pytest.mark.slow
def test_a_masked_letter_needs_a_choice(broker, raw, console):
    topic = declare(broker)
    broker.apply(f"""topics = {{ ["{topic}.dlq"] = {{ serializers = {{
      {{ "redact", mask = {{ "id" }}, on = "fetch" }} }} }} }}""")
    calls.append(raw, topic, batch([b'{"id":1}']))
    page = console(broker, route("topics", topic, "dead-letters"))
    page.get_by_role("button", name="Replay…").click()
    expect(page.locator("dialog")).to_contain_text("mask redact of")
    replay = page.get_by_role("button", name="Replay", exact=True)
    expect(replay).to_be_disabled()
    page.get_by_label("Refused letters").select_option(
        label="Send them as you read them")
    expect(tile(page, "Masked")).to_have_text("1")
    expect(page.locator("dialog .command")).to_contain_text("--force")
    expect(replay).to_be_enabled()


def test_a_held_letter_can_be_discarded(broker, raw, console):
    topic = declare(broker, 'config = { ["cleanup.policy"] = "compact" },')
    page = console(broker, route("topics", topic, "dead-letters"))
    expect(page.get_by_text("No dead letters are waiting")).to_be_visible()
    calls.append(raw, topic, batch([b'{"id":1}'], key=b"k"),
                 batch([b'{"id":2,"currency":"USD"}'], key=b"k"))
    page.get_by_role("button", name="Replay…").click()
    expect(tile(page, "Held back")).to_have_text("1")
    replay = page.get_by_role("button", name="Replay", exact=True)
    expect(replay).to_be_disabled()
    page.get_by_label("could overwrite").select_option(label="Discard them")
    expect(tile(page, "Discarded")).to_have_text("1")
    expect(page.locator("dialog .command")).to_contain_text("--drop-held")
    replay.click()
    expect(page.get_by_text("No dead letters are waiting")).to_be_visible()

    plain = unique("plain")
    calls.create(raw, plain)
    go(page, route("topics", plain, "dead-letters"))
    expect(page.get_by_text("keeps no dead letters")).to_be_visible()


@pytest.mark.slow
def test_a_change_that_is_not_shown_is_not_called_unchanged(
        broker, raw, console):
    topic = unique("-blobs")
    broker.apply(f"""topics = {{ ["{topic}"] = {{ serializers = {{
      {{ "none", on_error = "dead_letter" }} }} }} }}""", none="""return {
      api = 1, on_produce = function() return tm.reject("no") end }""")
    calls.append(raw, topic, batch(
        [b"\xff" * 100 + b"a", b"x" * 5000 + b"a", b"null", b"b"]))
    page = console(broker, route("topics", topic, "dead-letters"))
    page.get_by_role("button", name="Write a fix").click()
    write(page, """return { api = 1, on_produce = function(record)
      if record.value == "null" then return { value = tm.NULL } end
      return record.value:sub(1, -2) .. "b" end }""")
    expect(page.locator(".change .badge")).to_have_text(
        ["would be sent"] * 3 + ["unchanged"])
    expect(page.locator(".command")).to_contain_text(f" -- {topic}")


@pytest.mark.slow
def test_rights_and_a_read_only_console(secure, console):
    topic = declare(secure)
    secure.run("produce", topic, '{"id":1}')
    path = route("topics", topic, "dead-letters")
    user = secure.add_user(unique("ann"), "--read", topic)
    page = console(secure, path, user=user)
    expect(page.locator(".denied")).to_contain_text(f"{topic}.dlq")
    secure.run("acl", "allow", f"User:{user}", "read", "--topic",
               f"{topic}.dlq", "--group", f"tidemark.dlq.{topic}")
    for name in "Replay…", "Write a fix":
        expect(page.get_by_role("button", name=name)).to_be_disabled()

    page = console(secure, path, read_only=True)
    page.get_by_role("button", name="Write a fix").click()
    write(page, FIX)
    expect(page.locator("ins")).to_have_text(',"currency":"EUR"')
    expect(page.get_by_role("button", name="Replay…")).to_have_count(0)
