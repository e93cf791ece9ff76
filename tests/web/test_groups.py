"""The list of groups and the page of a group, with reset, undo and delete."""
import contextlib
import datetime
import shlex
import threading

import pytest
from confluent_kafka import Consumer
from playwright.sync_api import expect

import calls
import consumers
import heartbeats
from brokers import BIG, HTML, QUOTES, unique
from browser import NARROW, card, go, overflow, route, row, tile
from records import batch
from waiting import until

NOON_MS = int(datetime.datetime.fromisoformat(
    f"{datetime.date.today()}T12:00:00Z").timestamp() * 1000) - 86_400_000


@contextlib.contextmanager
def member(address, group, topic, client_id, protocol="classic"):
    """A real consumer that never commits, so the lag stays as it is."""
    consumer = Consumer({
        "bootstrap.servers": address, "group.id": group, "client.id": client_id,
        "group.protocol": protocol, "enable.auto.commit": False})
    consumer.subscribe([topic])
    done = threading.Event()

    def poll():
        while not done.is_set():
            consumer.poll(0.1)

    thread = threading.Thread(target=poll)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
        consumer.close()


def fill(raw, group):
    """Two partitions with a record each minute from noon on, ten in all. The
    group has read four of the first, and all of the second."""
    topic = unique("orders")
    calls.create(raw, topic, 2)
    for partition, committed in (0, 4), (1, 10):
        for minute in range(10):
            data = batch([b"x"], timestamp=NOON_MS + 60_000 * minute)
            calls.append(raw, topic, data, partition=partition)
        assert calls.commit(raw, group, topic, committed, partition) == 0
    return topic


def offsets(raw, group):
    return [offset for _, offset in sorted(calls.committed(raw, group).items())]


def press(page, name):
    page.get_by_role("button", name=name, exact=True).click()


def tab(page, name):
    link = page.get_by_label("Tabs").get_by_role("link", name=name)
    link.click()
    expect(link).to_have_attribute("aria-current", "page")


def confirm(page, group, action):
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("to confirm").fill(group)
    press(dialog, action)
    expect(dialog).to_have_count(0)


def test_a_group_is_found_watched_reset_and_restored(broker, raw, console):
    group = unique(HTML + QUOTES)
    topic = fill(raw, group)
    with member(broker.address(), group, topic, HTML):
        page = console(broker, route("groups", search=group[-8:]))
        expect(row(page, group).locator("td")).to_contain_text(
            [group, "Stable", topic, "1", "6"])
        page.get_by_role("link", name=group).click()
        expect(tile(page, "Lag")).to_have_text("6")
        expect(card(page, "Over time")).to_be_visible()
        expect(row(card(page, "Offsets"), HTML)).to_have_count(2)
        tab(page, "Members")
        expect(row(page, HTML)).to_contain_text(f"{topic} 0–1")
        tab(page, "Rebalances")
        expect(row(page, "a member joined").first).to_be_visible()

        press(page, "Reset offsets")
        dialog = page.get_by_role("dialog")
        dialog.get_by_label("to confirm").fill(group)
        expect(dialog).to_contain_text("1 live member")
        expect(dialog).to_contain_text("0 records skipped, 14 records read")
        expect(dialog.get_by_role("button", name="Reset")).to_be_disabled()
    expect(dialog.get_by_role("button", name="Reset")).to_be_enabled()
    assert shlex.split(dialog.locator(".command").text_content()) == [
        "tidemark", "group", "reset", group, "--to", "first"]

    # The broker refuses offsets that have moved since the preview.
    assert calls.commit(raw, group, topic, 5) == 0
    press(dialog, "Reset")
    expect(dialog.get_by_role("alert")).to_be_visible()
    expect(dialog).to_contain_text("15 records read again")
    assert offsets(raw, group) == [5, 10]
    dialog.get_by_label("to confirm").fill(group[:-1])
    expect(dialog.get_by_role("button", name="Reset")).to_be_disabled()
    confirm(page, group, "Reset")
    assert offsets(raw, group) == [0, 0]

    tab(page, "Resets")
    expect(page.locator("tbody tr").first).to_contain_text(
        f"2 partitions of {topic}")
    press(page, "Undo reset")
    expect(dialog).to_contain_text("15 records skipped")
    confirm(page, group, "Undo")
    assert offsets(raw, group) == [5, 10]

    press(page, "Delete")
    confirm(page, group, "Delete")
    assert offsets(raw, group) == []
    press(page, "Bring it back")
    confirm(page, group, "Undo")
    assert offsets(raw, group) == [5, 10]


@pytest.mark.slow
def test_each_target_of_a_reset_does_what_its_command_does(
        broker, raw, console):
    group = unique("-billing")
    topic = fill(raw, group)
    page = console(broker, route("groups", group), timezone_id="Asia/Kolkata")
    dialog = page.get_by_role("dialog")
    day = datetime.datetime.fromtimestamp(NOON_MS / 1000, datetime.UTC).date()
    for target, fields, wanted in (
            ("End", {}, [10, 10]),
            ("Time", {"Time": f"{day}T17:36:30"}, [7, 7]),
            ("Offset", {"Offset": str(BIG)}, [10, 10]),
            ("Offset", {"Offset": "2", "Topic": topic, "Partition": "1"},
             [4, 2]),
            ("Shift", {"Shift by": "-5"}, [0, 5])):
        press(page, "Reset offsets")
        press(dialog, target)
        for label, text in fields.items():
            dialog.get_by_label(label, exact=True).fill(text)
        _, *words = shlex.split(dialog.locator(".command").text_content())
        confirm(page, group, "Reset")
        assert offsets(raw, group) == wanted
        broker.run("group", "undo", "--yes", "--", group)
        assert offsets(raw, group) == [4, 10]
        broker.run(*words[:2], "--yes", *words[2:])
        assert offsets(raw, group) == wanted
        broker.run("group", "undo", "--yes", "--", group)

    press(page, "Reset offsets")
    dialog.get_by_label("Topic", exact=True).fill("absent")
    expect(dialog.get_by_role("alert")).to_contain_text("does not exist")
    dialog.get_by_label("Topic", exact=True).clear()

    # Half a time does not block another target.
    press(dialog, "Time")
    page.keyboard.press("Backspace")
    expect(dialog).to_contain_text("Fill in the fields")
    press(dialog, "End")
    page.set_viewport_size({"width": 1000, "height": 500})
    expect(dialog).to_contain_text("6 records skipped")
    expect(dialog.get_by_label("to confirm")).to_be_in_viewport()
    confirm(page, group, "Reset")
    assert offsets(raw, group) == [10, 10]


@pytest.mark.slow
def test_members_of_both_protocols_and_a_partition_that_moves(
        broker, raw, console):
    group = unique("modern")
    topic = fill(raw, group)
    with member(broker.address(), group, topic, "real", "consumer"):
        page = console(broker, route("groups", group, tab="members"))
        expect(row(page, "real")).to_contain_text(f"{topic} 0–1")
        expect(page.locator(".heading")).to_contain_text("Consumer protocol")
    with broker.connect(client_id="first") as one, \
            broker.connect(client_id="second") as two:
        first = heartbeats.Member(one, group, [topic])
        heartbeats.settle([first], 2)
        second = heartbeats.Member(two, group, [topic]).beat()
        until(lambda: second.beat() and first.ask() and broker.rows(
            f"select 1 from members where group_id = '{group}' and "
            "client_id = 'second' and target != assignment"))
        expect(row(page, "first")).to_contain_text("gives up 1 partition")
        expect(row(page, "second")).to_contain_text("waits for 1 partition")
        heartbeats.settle([first, second], 1, 1)
        expect(page.locator("tbody .badge")).to_have_count(0)
    # A classic leader may assign anything.
    with broker.connect(client_id="old") as old:
        group = unique("classic")
        consumers.rebalance([consumers.Consumer(old, group, [topic])],
                            consumers.assignment({HTML: [0, 1, 2, 7]}))
        go(page, route("groups", group, tab="members"))
        expect(row(page, "old")).to_contain_text(f"{HTML} 0–2, 7")


@pytest.mark.slow
def test_a_user_sees_and_changes_only_what_its_rights_allow(secure, console):
    mine, other = unique("mine"), unique("other")
    with secure.connect("boss") as raw:
        topic, hidden = fill(raw, mine), fill(raw, mine)
        fill(raw, other)
        user = secure.add_user(unique("ann"), "--read", topic)
        secure.run("acl", "allow", f"User:{user}", "describe", "--group", mine)
        page = console(secure, "groups", user=user)
        expect(page.locator("tbody tr")).to_have_count(1)
        go(page, route("groups", other))
        expect(page.get_by_role("alert").first).to_contain_text(
            f'needs describe on group "{other}"')
        go(page, route("groups", mine))
        expect(tile(page, "Lag")).to_have_text("6")
        for name in "Reset offsets", "Delete":
            expect(page.get_by_role("button", name=name)).to_be_disabled()
        secure.run("acl", "allow", f"User:{user}", "read", "--group", mine)
        press(page, "Reset offsets")
        dialog = page.get_by_role("dialog")
        expect(dialog.locator("tbody tr")).to_have_count(2)
        expect(page.locator("body")).not_to_contain_text(hidden)
        confirm(page, mine, "Reset")
        assert calls.committed(raw, mine) == {
            (topic, 0): 0, (topic, 1): 0, (hidden, 0): 4, (hidden, 1): 10}
        tab(page, "Resets")
        expect(row(page, f"User:{user}")).to_have_count(1)

    page = console(secure, route("groups", mine), read_only=True)
    expect(tile(page, "Lag")).to_have_text("26")
    expect(page.locator(".heading").get_by_role("button")).to_have_count(0)


@pytest.mark.slow
def test_a_thousand_groups_are_paged_and_filtered(start_brokers, console):
    broker = start_brokers()
    page = console(broker, "groups", viewport=NARROW)
    expect(page.get_by_text("No consumer groups yet")).to_be_visible()
    with broker.connect() as raw:
        calls.create(raw, "t")
        calls.append(raw, "t", batch([b"x"] * 999))
        for n in range(1000):
            calls.commit(raw, f"g{n:03}", "t", n)
        calls.commit(raw, "g999", "t", BIG)
    expect(tile(page, "Groups")).to_have_text("1,000")
    expect(page.locator("tbody tr").first).to_contain_text("g000")
    press(page, "Behind")
    press(page, "Next page")
    page.reload()
    expect(page.get_by_text("51–100 of 999")).to_be_visible()
    expect(page.locator("tbody tr").first).to_contain_text("g050")
    assert overflow(page) == 0

    broker.run("topic", "trim", "t", "--before", "10", "--yes")
    go(page, "groups/g000")
    expect(page.get_by_text("10 records lost")).to_be_visible()
    assert overflow(page) == 0
    go(page, "groups/g999")
    press(page, "Delete")
    expect(page.get_by_role("dialog")).to_contain_text(f"{BIG:,}")
    confirm(page, "g999", "Delete")
    go(page, "groups")
    expect(card(page, "Recently deleted")).to_contain_text("g999")
    go(page, "groups/absent")
    expect(page.get_by_text("There is no such group")).to_be_visible()


@pytest.mark.slow
def test_a_reset_on_three_brokers_while_one_is_dead(start_brokers, console):
    cluster = start_brokers(3)
    cluster.run("topic", "create", "t", "--partitions", "3")
    for partition in range(3):
        cluster.run("produce", "t", "a", "b", "--partition", partition)
    cluster.run("group", "reset", "g", "--topic", "t", "--to", "1", "--yes")
    controller = cluster.ask("cluster.quorum")[0]["controller"]
    node = controller % 3 + 1
    page = console(cluster, "groups/g", node=node)
    expect(tile(page, "Lag")).to_have_text("3")
    cluster.kill(controller)
    until(lambda: len(cluster.rows(
        "select 1 from main.partitions where topic = 't' and "
        f"leader not in (-1, {controller})", node)) == 3, 90)
    press(page, "Reset offsets")
    expect(page.get_by_role("dialog")).to_contain_text("3 records read again")
    confirm(page, "g", "Reset")
    expect(tile(page, "Lag")).to_have_text("6")


@pytest.mark.slow
def test_lag_is_a_lower_bound_with_a_partition_offline(start_brokers, console):
    def warnings():
        rows = cluster.ask("sql", node, query="select sum(lag) from lag")
        return [line["warning"] for line in rows if "warning" in line]

    cluster = start_brokers(3)
    cluster.run("topic", "create", "orders", "--partitions", 3,
                "--replication-factor", 1)
    for partition in range(3):
        cluster.run("produce", "orders", "a", "b", "--partition", partition)
    cluster.run("group", "reset", "billing", "--topic", "orders", "--to", 0,
                "--yes")
    node = cluster.ask("cluster.quorum")[0]["controller"]
    assert warnings() == []
    cluster.kill(node % 3 + 1)
    (warning,) = warnings()
    assert "no leader" in warning
    page = console(cluster, "groups", node=node)
    expect(row(page, "billing")).to_contain_text("at least 4")
    go(page, "groups/billing")
    expect(tile(page, "Lag")).to_have_text("at least 4")
    go(page, "topics")
    expect(row(page, "orders")).to_contain_text("at least 4")
