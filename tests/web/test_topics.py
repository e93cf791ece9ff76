"""The list of topics, and the page of a topic with its actions."""
import subprocess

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
    expect(dialog).to_contain_text(f"have not read all of them: {HTML}")
    expect(dialog.locator("button[type=submit]")).to_be_disabled()
    calls.append(raw, topic, batch([b"the preview has not counted it"]))
    dialog.get_by_label("to confirm").fill(topic)
    submit(dialog)
    assert calls.look_up(raw, topic, -2)[0] == 7

    go(page, route("topics", topic, tab="partitions"))
    expect(row(page, "healthy")).to_have_count(1)
    submit(act(page, "Add partitions"))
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
    expect(card(page, "Definition")).to_contain_text("tombstonesfalse")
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
