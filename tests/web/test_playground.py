"""The playground and the page of plugins."""
import json

import pytest
from playwright.sync_api import expect

import calls
from brokers import BIG, BINARY, HTML, QUOTES, unique
from browser import NARROW, card, go, overflow, route, row, tile, write
from records import batch

MASK = """return { api = 1, on_produce = function(record)
  print(record.key)
  if record:json("id") == 2 then return tm.reject(record.key) end
  return tm.json.edit(record.value, { set = { email = "hidden" } })
end }"""
LAST = "return { api = 1, partition = function(_, all) return #all - 1 end }"
PICKY = """local word
return { api = 1, version = "2.1.0",
  options = { word = { type = "string" } },
  init = function(options) word = options.word end,
  on_produce = function(record)
    if record.value:find(word) then error(record.value) end
  end }"""


def change(page, text):
    return page.locator(".change").filter(has_text=text)


def watch_runs(page):
    """A list that gets each request for plugin.try."""
    runs = []
    page.on("request", lambda request: request.url.endswith("/plugin.try")
            and runs.append(request))
    return runs


def test_a_plugin_runs_while_it_is_typed(broker, raw, console):
    topic = unique("people")
    calls.create(raw, topic, 3)
    calls.append(raw, topic, batch(
        [b'{"id":%d,"email":"ada"}' % BIG, b'{"id":2}', b"text"],
        key=["first\u202e".encode(), HTML.encode(), b"third"]))
    page = console(broker, "plugins")
    runs = watch_runs(page)

    go(page, route("playground", topic=topic, source=MASK, name="mask"))
    expect(page.get_by_text("This code came from a link")).to_be_visible()
    page.get_by_label("Records", exact=True).first.select_option("20")
    page.get_by_role("button", name="Run", exact=True).click()
    first = change(page, "first")
    expect(first.locator("del")).to_have_text("ada")
    expect(first.locator("ins")).to_have_text("hidden")
    expect(first.locator(".after")).to_contain_text(str(BIG))
    expect(first.locator(".change-key")).to_have_text(r"first\u202e")
    expect(first.locator(".change-log")).to_contain_text("info first")
    expect(change(page, "rejected").locator(".change-reason")).to_contain_text(
        HTML)
    expect(page.locator(".editor-error")).to_have_attribute("data-line", "4")
    assert len(runs) == 1
    page.get_by_role("button", name="Failed 1").click()
    expect(page.locator(".change")).to_contain_text(["third"])
    page.get_by_role("button", name="All 3").click()

    write(page, "return {\n  api = = 1 }")
    expect(page.locator(".editor-error")).to_have_attribute("data-line", "2")
    expect(page.get_by_role("button", name="Use this plugin")).to_be_disabled()
    write(page, LAST)
    expect(change(page, "partition 0 → 2")).to_have_count(3)
    expect(page.locator(".chart")).to_have_attribute("data-points", "6")
    expect(page.locator(".editor-error")).to_have_count(0)

    page.get_by_role("button", name="Use this plugin").click()
    expect(page.locator("dialog .code-block")).to_contain_text(
        f'["{topic}"] = {{\n    partitioner = "mask",')
    with page.expect_download() as saved:
        page.get_by_role("button", name="Download mask.lua").click()
    assert saved.value.path().read_text() == LAST
    assert not broker.rows(
        f"select * from plugin_attachments where topic = '{topic}'")


def test_a_failing_plugin_leads_to_its_line_and_to_the_playground(
        broker, raw, console):
    topic, name = unique("orders"), unique("picky")
    broker.apply(f"""topics = {{ ["{topic}"] = {{ serializers = {{
      {{ "{name}", word = "img", on_error = "pass" }} }} }} }}""",
                 **{name: "\n" * 200 + PICKY})
    calls.append(raw, topic, batch([b"good", HTML.encode()]))
    page = console(broker, route("plugins", search=name))
    expect(row(page, "serializer").locator("td")).to_contain_text(
        [f"{name} 2.1.0", "serializer", topic, "", "2", "0", "0", "1"])

    row(page, "serializer").get_by_role("link", name=name, exact=True).click()
    expect(page.locator("h1")).to_have_text(name)
    expect(tile(page, "Failed")).to_have_text("1")
    row(card(page, "Errors"), HTML).get_by_role("link").click()
    expect(page.locator(".editor-error")).to_have_text(HTML)
    expect(page.locator(".editor-error")).to_have_attribute("data-line", "206")

    page.get_by_role("link", name="Open in the playground").click()
    expect(page.get_by_label("Options")).to_have_value('{"word":"img"}')
    page.get_by_role("button", name="Run", exact=True).click()
    expect(change(page, "failed")).to_contain_text(HTML)


@pytest.mark.slow
def test_each_example_runs_and_its_config_applies(broker, raw, console):
    topic = unique("people")
    calls.create(raw, topic, 2)
    calls.append(raw, topic, batch([b'{"email":"a","country":"de"}']))
    page = console(broker, route("playground", topic=topic))
    for label, name, verdict in [
            ("Add a field", "add-field", "changed"),
            ("Require a field", "require-field", "dead letter"),
            ("Mask a field for consumers", "mask-email", "changed"),
            ("Add a header", "add-header", "changed"),
            ("Partition by a field", "by-country", " 0")]:
        page.get_by_label("Start from an example").select_option(label=label)
        expect(page.locator(".command")).to_contain_text(name)
        expect(page.locator(".change .badge")).to_contain_text(verdict)
        expect(page.locator(".editor-error, .notice")).to_have_count(0)
        page.get_by_role("button", name="Use this plugin").click()
        with page.expect_download() as saved:
            page.get_by_role("button", name="Download").click()
        broker.apply(page.locator("dialog .code-block").inner_text().replace(
            topic, unique("copy")), **{name: saved.value.path().read_text()})
        page.keyboard.press("Escape")
    page.reload()
    expect(page.get_by_label("Name")).to_have_value("by-country")


@pytest.mark.slow
def test_the_config_of_a_plugin_that_was_tried_on_a_view(broker, console):
    topic = unique("people")
    broker.apply(f"""topics = {{ ["{topic}"] = {{}} }}
      views = {{ ["{topic}.all"] = {{ from = "{topic}" }} }}""")
    broker.run("produce", topic, '{"email":"a"}')
    page = console(broker, route("playground", topic=f"{topic}.all"))
    lines = page.locator("dialog .code-block")
    for label, name, place in [
            ("Mask a field for consumers", "mask-email", f"{topic}.all"),
            ("Add a header", "add-header", topic)]:
        page.get_by_label("Start from an example").select_option(label=label)
        expect(page.locator(".command")).to_contain_text(name)
        page.get_by_role("button", name="Use this plugin").click()
        with page.expect_download() as saved:
            page.get_by_role("button", name="Download").click()
        broker.apply(lines.inner_text(),
                     **{name: saved.value.path().read_text()})
        assert broker.rows("select topic from plugin_attachments where topic "
                           f"glob '{topic}*' and plugin = '{name}'") == [
            {"topic": place}]
        page.keyboard.press("Escape")


@pytest.mark.slow
def test_hostile_options_large_records_and_endless_loops(broker, console):
    topic, name = unique("blobs"), unique("picky")
    broker.run("topic", "create", topic, "--config", "max.message.bytes=2MiB")
    with broker.connect() as raw:
        calls.append(raw, topic, batch([BINARY]), batch([b"a"] * 5))
    page = console(broker, route("playground", topic=topic), viewport=NARROW)
    write(page, "return { api = 1, on_produce = function()\n"
          "while true do end end }")
    expect(page.get_by_text("The run stopped early")).to_be_visible()
    expect(page.locator(".editor-error")).to_have_attribute("data-line", "2")
    expect(change(page, "binary, 1 MiB")).to_contain_text("00 01 02 03")
    assert overflow(page) == 0

    word = f"{QUOTES}\n\"}} }} }} error('out')"
    write(page, PICKY.replace("find(word)", "find(word, 1, true)"))
    page.get_by_label("Name").fill(name)
    page.get_by_label("Options").fill(json.dumps({"word": word}))
    expect(page.locator(".command")).to_contain_text("--option")
    page.get_by_role("button", name="Use this plugin").click()
    broker.apply(page.locator("dialog .code-block").inner_text(),
                 **{name: PICKY})
    stored, = broker.rows(
        f"select options from plugin_attachments where topic = '{topic}'")
    assert json.loads(stored["options"]) == {"word": word}


@pytest.mark.slow
def test_a_stored_plugin_opens_with_its_libraries_and_no_secret(
        broker, raw, console, tmp_path):
    topic, name = unique("signed"), unique("sign")
    (tmp_path / "key").write_text("the real key")
    broker.apply(f"""topics = {{ ["{topic}"] = {{ serializers = {{
      {{ "json-schema", schema = {{ type = "object" }} }},
      {{ "{name}", key = secret "file:{tmp_path}/key" }} }} }} }}""", **{
        name: """return { api = 1, options = { key = { type = "secret" } },
          on_produce = function() end }"""})
    calls.append(raw, topic, batch([b"{}"]))
    page = console(broker, "plugins")
    for plugin, lines in [("json-schema", 'schema = { type = "object" }'),
                          (name, f'key = secret "file:{tmp_path}/key"')]:
        go(page, route("playground", plugin=plugin, topic=topic))
        expect(page.get_by_label("Name")).to_have_value(plugin)
        page.get_by_role("button", name="Run", exact=True).click()
        expect(change(page, "unchanged")).to_be_visible()
        page.get_by_role("button", name="Use this plugin").click()
        expect(page.locator("dialog .code-block")).to_contain_text(lines)


@pytest.mark.slow
def test_a_user_without_alter_sees_the_missing_right(secure, console):
    topic = unique("orders")
    secure.run("topic", "create", topic)
    user = secure.add_user(unique("ann"), "--read", topic)
    page = console(secure, "plugins", user=user)
    expect(page.locator(".denied")).to_contain_text("alter")
    go(page, route("playground", topic=topic))
    expect(page.locator(".denied")).to_contain_text("alter")


def test_linked_code_keeps_its_warning_until_it_is_run(broker, console):
    page = console(broker, route("playground", source=MASK))
    warning = page.get_by_text("This code came from a link")
    write(page, f"{MASK} -- edited")
    go(page, "playground")
    expect(page.locator(".editor")).to_contain_text("-- edited")
    expect(warning).to_be_visible()
    page.get_by_role("button", name="Run", exact=True).click()
    page.reload()
    expect(card(page, "What a plugin can do")).to_contain_text(
        "partition(key, all, available, record, ctx)")
    expect(warning).to_have_count(0)


def test_a_processor_shows_its_emits_and_timers(broker, raw, console):
    topic = unique("clicks")
    calls.create(raw, topic, 1)
    calls.append(raw, topic, batch([HTML.encode()], key=[b"ada"]))
    page = console(broker, route("playground", topic=topic))
    page.get_by_label("Start from an example").select_option(
        label="Count in windows, in a pipeline")
    expect(page.locator(".change .badge")).to_have_text(["1 emit", "no emit"])
    expect(change(page, "timer")).to_contain_text('{"count":1}')

    write(page, """return { api = 1, needs = { "state" },
      on_record = function(record)
        for _ = 1, 12 do tm.emit { topic = "copies" } end
        tm.state.set("k", tm.lookup("users", record.key) or 1, 0)
      end,
      on_due = function(key, n) tm.state.set(key, n + 1, (1 << 62) + n) end
    }""")
    expect(page.get_by_text("the first 1000 timers")).to_be_visible()
    page.get_by_role("button", name="Emitted 1").click()
    expect(change(page, "12 emits")).to_contain_text("and 2 more emits")
    expect(page.locator(".change .after").first).to_contain_text(HTML)
    page.get_by_role("button", name="Use this plugin").click()
    expect(page.locator("dialog .code-block")).to_contain_text(
        'to = { "copies" }, lookup = { "users" }, processor = "count-keys"')


@pytest.mark.slow
def test_a_router_shows_its_answers(broker, raw, console):
    topic = unique("jobs")
    calls.create(raw, topic, 1)
    calls.append(raw, topic, batch([HTML.encode()], key=[b"ada"]))
    page = console(broker, route("playground", topic=topic))
    page.get_by_label("Start from an example").select_option(
        label="Order and delay jobs, in a queue")
    expect(change(page, "routed")).to_contain_text("key ada · not before")
    write(page, """return { api = 1,
      route = function(r) return { to = r.value, at = 1 << 62 } end }""")
    expect(page.locator(".change .after")).to_contain_text(f"to {HTML}")
    page.get_by_role("button", name="Use this plugin").click()
    expect(page.locator("dialog .code-block")).to_contain_text(
        'queue = { dead_letter = true, router = "in-order" }')
