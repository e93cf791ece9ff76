"""The list of topics, and the page of a topic with its actions."""
import subprocess
import time

import pytest
from playwright.sync_api import expect

import calls
from brokers import HTML, QUOTES, unique
from browser import card, go, route, row, tile
from clients import PROGRAM
from records import batch


def act(page, name):
    """Opens the dialog of a button on the page."""
    page.get_by_role("button", name=name, exact=True).click()
    return page.get_by_role("dialog")


def submit(dialog):
    dialog.locator("button[type=submit]").click()
    expect(dialog).to_have_count(0)


def test_the_list_searches_sorts_and_creates(broker, raw, console):
    stem = unique("list")
    calls.create(raw, f"{stem}.a")
    calls.create(raw, f"{stem}.b", 3)
    calls.append(raw, f"{stem}.b", batch([b"x"] * 7))
    calls.commit(raw, HTML + stem, f"{stem}.b", 2)
    page = console(broker, route("topics", search=stem, sort="-lag"))
    expect(page.locator("tbody tr")).to_contain_text([".b", ".a"])
    expect(row(page, f"{stem}.b").locator("td").last).to_have_text("5")
    expect(tile(page, "Partitions")).to_have_text("4")

    dialog = act(page, "Create topic")
    dialog.get_by_label("Name").fill(HTML)
    expect(dialog.locator(".command")).to_contain_text(f"create '{HTML}'")
    dialog.locator("button[type=submit]").click()
    expect(dialog.get_by_role("alert")).to_contain_text(HTML)
    dialog.get_by_label("Name").fill(f"{stem}.c")
    dialog.get_by_label("Partitions").fill("2")
    dialog.get_by_label("Retention").fill("1d")
    submit(dialog)
    expect(page.get_by_role("heading", level=1)).to_have_text(f"{stem}.c")
    assert broker.rows("select partitions, value from topics t join "
                       "topic_configs on topic = t.name where t.name = "
                       f"'{stem}.c'") == [
        {"partitions": 2, "value": "86400000"}]


def test_a_slow_creation_leads_to_the_topic(broker, console):
    """The answer of a slow job begins with a heartbeat."""
    def add_heartbeat(call):
        answer = call.fetch()
        call.fulfill(response=answer,
                     body='{"running":true}\n' + answer.text())

    name = unique("slow")
    page = console(broker, route("topics"))
    page.route("**/api/topic.create", add_heartbeat)
    dialog = act(page, "Create topic")
    dialog.get_by_label("Name").fill(name)
    submit(dialog)
    expect(page.get_by_role("heading", level=1)).to_have_text(name)


def test_a_topic_is_changed_trimmed_and_deleted(broker, raw, console):
    topic = unique("orders")
    broker.apply(f'topics = {{ ["{topic}"] = {{}} }}')
    calls.append(raw, topic, batch([b"x"] * 10))
    calls.commit(raw, HTML + topic, topic, 4)
    page = console(broker, route("topics", topic))
    expect(tile(page, "Records")).to_have_text("10")
    reader = row(card(page, "Readers"), HTML)
    expect(reader.locator("td").nth(2)).to_have_text("6")

    dialog = act(page, "Trim")
    dialog.get_by_role("button", name="Keep the last").click()
    dialog.get_by_label("Records to keep").fill("3")
    expect(dialog).to_contain_text("This deletes 7 records in 1 partition")
    expect(dialog.get_by_role("alert")).to_contain_text(HTML)
    expect(dialog.locator("button[type=submit]")).to_be_disabled()
    calls.append(raw, topic, batch([b"the preview has not counted it"]))
    dialog.get_by_label("to confirm").fill(topic)
    submit(dialog)
    assert calls.look_up(raw, topic, -2)[0] == 7

    go(page, route("topics", topic, tab="partitions"))
    expect(row(page, "healthy")).to_have_count(1)
    dialog = act(page, "Add partitions")
    dialog.locator("button[type=submit]").click()
    expect(dialog.get_by_role("alert")).to_contain_text(HTML)
    dialog.get_by_role("checkbox").check()
    submit(dialog)
    expect(row(page, "healthy")).to_have_count(2)

    go(page, route("topics", topic, tab="configs"))
    dialog = act(page, "Change retention.ms")
    page.keyboard.type("3h")
    submit(dialog)
    expect(row(page, "retention.ms")).to_contain_text("3 h")
    expect(row(page, "retention.ms")).to_contain_text("console at 127.0.0.1")
    dialog = act(page, "Change retention.ms")
    dialog.get_by_role("button", name="Use the default").click()
    submit(dialog)
    go(page, route("topics", topic, tab="changes"))
    expect(page.locator("tbody tr")).to_contain_text(
        ["3 h→not set", "not set→3 h", "1→2", "created"])

    dialog = act(page, "Delete")
    expect(dialog).to_contain_text("This topic may be declared")
    page.keyboard.type(topic)
    submit(dialog)
    expect(page.get_by_role("heading", level=1)).to_have_text("Topics")
    go(page, route("topics", topic))
    expect(page.get_by_text("No such topic")).to_be_visible()


@pytest.mark.slow
def test_a_time_is_typed_and_trims_in_the_local_zone(broker, raw, console):
    topic = unique("hours")
    calls.create(raw, topic)
    broker.run("topic", "alter", topic, "--config", "retention.ms=-1")
    for hour in range(5):  # from 2026-01-01 01:00 in Berlin
        calls.append(raw, topic, batch(
            [b"x"], timestamp=1_767_225_600_000 + 3_600_000 * hour))
    page = console(broker, route("topics", topic), locale="en-US")
    dialog = act(page, "Trim")
    dialog.get_by_role("button", name="By time").click()
    expect(dialog).to_contain_text("Enter a valid position")
    dialog.get_by_label("Delete records before").focus()
    page.keyboard.type("01012026030000A")
    expect(dialog).to_contain_text("This deletes 2 records")
    dialog.get_by_label("to confirm").fill(topic)
    submit(dialog)
    assert calls.look_up(raw, topic, -2)[0] == 2


@pytest.mark.slow
def test_the_readers_of_a_view_are_not_those_of_its_source(broker, console):
    topic = unique("source")
    view = f"{topic}.ids"
    broker.apply(f"""topics = {{ ["{topic}"] = {{}} }}
        views = {{ ["{view}"] = {{
            from = "{topic}", select = {{ "id" }} }} }}""")
    page = console(broker, route("topics", view))
    expect(card(page, "Definition")).to_contain_text("tombstonestrue")
    with subprocess.Popen([PROGRAM, "consume", view, "--group", view,
                           "--server", broker.address()]) as consumer:
        try:
            expect(row(card(page, "Readers"), view)).to_be_visible()
            card(page, "Definition").get_by_role("link").click()
            expect(card(page, "Views")).to_contain_text('{"select":["id"]}')
            expect(card(page, "Readers")).to_contain_text("No group reads")
        finally:
            consumer.kill()


@pytest.mark.slow
def test_a_reader_sees_the_missing_rights(secure, console):
    topic, hidden = unique("shown"), unique("hidden")
    secure.run("topic", "create", topic, hidden)
    user = secure.add_user(unique("ann"), "--read", topic)
    page = console(secure, "topics", user=user)
    expect(page.locator("tbody tr")).to_contain_text([topic])
    expect(page.locator("tbody tr")).to_have_count(1)
    for name in (hidden, QUOTES):
        go(page, route("topics", name))
        expect(page.get_by_role("heading", level=1)).to_have_text(name)
        expect(page.get_by_text("No such topic")).to_be_visible()
    go(page, route("topics", topic, tab="configs"))
    expect(page.get_by_role("alert")).to_contain_text("needs describe_configs")
    go(page, "brokers")
    expect(page.get_by_text("needs describe on the cluster")).to_be_visible()

    page = console(secure, route("topics", topic, tab="configs"),
                   read_only=True)
    expect(row(page, "retention.ms")).to_be_visible()
    expect(page.get_by_role("button", name="Delete", include_hidden=True)
           ).to_be_attached()
    for name in ("Delete", "Trim", "Add partitions", "Change"):
        expect(page.get_by_role("button", name=name)).to_have_count(0)


@pytest.mark.slow
def test_a_declared_topic_warns_before_feature_level_8(
        start_brokers, console, tmp_path):
    config = tmp_path / "config.lua"
    config.write_text("topics = { orders = { partitions = 2 } }")
    broker = start_brokers(CONFIG=config, **{"cluster.max_feature_level": 7})
    page = console(broker, "topics")
    row(page, "orders").get_by_role("link").click()
    expect(tile(page, "Partitions")).to_have_text("2")
    expect(act(page, "Add partitions")).to_contain_text(
        f"It is declared in {config}:1")


def test_a_topic_shows_its_owner_and_its_protection(
        start_brokers, console, tmp_path):
    config = tmp_path / "config.lua"
    config.write_text(f"topics = {{ orders = {{ owner = '{HTML}', "
                      f"description = 'All {HTML}', protect = true }} }}")
    page = console(start_brokers(CONFIG=config), route("topics", "orders"))
    heading = page.locator("header.heading")
    for text in f"Owner: {HTML}", f"All {HTML}", "protected":
        expect(heading).to_contain_text(text)
    delete = page.get_by_role("button", name="Delete", exact=True)
    expect(delete).to_be_disabled()
    assert "protect = false" in delete.get_attribute("title")


def fill_old(broker, raw):
    """A topic with 100 keys that are 20 days old. Its group lacks 70."""
    topic = unique("old")
    broker.run("topic", "create", topic, "--config", "retention.ms=-1")
    calls.append(raw, topic, batch(
        [b"x"] * 100, key=[b"k%d" % n for n in range(100)],
        timestamp=int(time.time() - 20 * 86400) * 1000))
    calls.commit(raw, topic, topic, 30)
    return topic


def retention(broker, topic):
    return broker.rows("select value from topic_configs where name = "
                       f"'retention.ms' and topic = '{topic}'")[0]["value"]


def test_a_change_with_a_warning_needs_consent(broker, raw, console):
    topic = fill_old(broker, raw)
    page = console(broker, route("topics", topic, tab="configs"))
    dialog = act(page, "Delete")
    alert, consent = dialog.get_by_role("alert"), dialog.get_by_role("checkbox")
    save = dialog.locator("button[type=submit]")
    expect(alert).to_contain_text([f"{topic} (70)"])
    page.keyboard.press("Escape")

    act(page, "Add partitions")
    page.keyboard.type("4\n\n")
    expect(alert).to_contain_text(["would go to another partition",
                                   "could skip the first records"])
    expect(save).to_be_disabled()
    consent.check()
    submit(dialog)
    assert broker.rows(f"select partitions from topics where name = '{topic}'"
                       ) == [{"partitions": 4}]

    value = act(page, "Change retention.ms").get_by_label("Value")
    page.keyboard.type("6M\n")
    expect(alert).to_contain_text("6m for minutes")
    value.fill("6m")
    page.keyboard.type("\n\n")
    expect(alert).to_contain_text(f"{topic} (70)")
    value.press("Enter")
    consent.press("Enter")
    for choice in "Use the default", "Set a value":
        consent.check()
        dialog.get_by_role("button", name=choice).click()
        expect(consent).to_have_count(0)
        save.click()
        expect(alert).to_contain_text("100 records")
        expect(save).to_be_disabled()
    consent.check()
    value.fill("7m")
    value.fill("6m")
    value.press("Enter")
    expect(consent).not_to_be_checked()
    assert retention(broker, topic) == "-1"
    consent.check()
    submit(dialog)
    assert retention(broker, topic) == "360000"


def test_a_retention_needs_its_unit(broker, console):
    topic = unique("unit")
    page = console(broker, route("topics"))
    dialog = act(page, "Create topic")
    dialog.get_by_label("Name").fill(topic)
    retention_box = dialog.get_by_label("Retention")
    retention_box.fill("7")
    retention_box.press("Enter")
    assert "unit" in retention_box.evaluate("box => box.validationMessage")
    retention_box.fill("-1")
    submit(dialog)
    assert retention(broker, topic) == "-1"

    go(page, route("topics", topic, tab="configs"))
    dialog = act(page, "Change retention.ms")
    page.keyboard.type("7\n")
    expect(dialog.locator("input:invalid")).to_be_visible()
    page.keyboard.type("d")
    submit(dialog)
    assert retention(broker, topic) == "604800000"


def test_an_edit_during_the_dry_run_is_not_saved(broker, raw, console):
    topic = fill_old(broker, raw)
    page = console(broker, route("topics", topic, tab="configs"))
    dialog = act(page, "Change retention.ms")
    value = dialog.get_by_label("Value")

    def edit_first(call):
        value.fill("6m")
        call.continue_()

    page.route("**/api/topic.alter", edit_first, times=1)
    page.keyboard.type("60d\n")
    expect(value).to_have_value("6m")
    expect(dialog.locator("button[type=submit]")).to_be_enabled()
    assert retention(broker, topic) == "-1"


def test_a_trim_that_would_fail_has_no_preview(broker, raw, console):
    topic = fill_old(broker, raw)
    broker.run("topic", "alter", topic, "--config", "cleanup.policy=compact",
               "--allow-delete")
    dialog = act(console(broker, route("topics", topic)), "Trim")
    dialog.get_by_label("to confirm").fill(topic)
    expect(dialog.get_by_role("alert")).to_contain_text("compact")
    expect(dialog.locator("button[type=submit]")).to_be_disabled()
