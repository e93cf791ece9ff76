"""The transactions page."""
import functools

import pytest
from playwright.sync_api import expect

import calls
import txn
from brokers import HTML, unique
from browser import card, go, route, row, tile
from records import batch

LONG_MS = 900_000


def press(within, name):
    within.get_by_role("button", name=name, exact=True).click()


def test_an_open_transaction_comes_first_and_is_aborted(broker, raw, console):
    stem, topic = unique(HTML), unique("ledger")
    calls.create(raw, topic, 5)
    with txn.Producer(broker.address(), f"{stem} ended") as ended, txn.Producer(
            broker.address(), f"{stem} stuck", timeout_ms=LONG_MS) as stuck:
        ended.init().send(topic, b"a", partition=4).commit().await_markers()
        stuck.init()
        for partition in range(4):
            stuck.send(topic, b"b", partition=partition)
        calls.append(raw, topic, batch([b"c"] * 6))
        page = console(broker, route("transactions", search=stem))
        ids = row(page.locator(".card").first, stem)
        expect(ids).to_contain_text([f"{stem} stuck", f"{stem} ended"])
        expect(ids.first).to_contain_text(f"{topic}-2 and 1 more")
        expect(ids.last).to_contain_text("Committed")
        held = row(card(page, "Partitions that are held back"), topic)
        expect(held).to_have_count(4)
        expect(held.first.locator("td")).to_have_text(
            [topic, "0", "0", "7", "7", f"{stem} stuck"])

        # The dialog never aborts a later transaction than the one it shows.
        press(ids.first, "Abort")
        dialog = page.get_by_role("dialog")
        stuck.abort().await_markers().send(topic, b"d", partition=4)
        press(dialog, "Abort")
        expect(dialog.get_by_role("alert")).to_contain_text("is not open")
        assert stuck.describe()["TransactionState"] == "Ongoing"
        press(dialog, "Cancel")

        expect(ids.first).to_contain_text(f"{topic}-4")
        press(ids.first, "Abort")
        press(dialog, "Abort")
        expect(ids.filter(has_text="stuck")).to_contain_text("Aborted")
        expect(held).to_have_count(0)
        assert txn.read(raw, topic, until=6) == [b"c"] * 6


@pytest.mark.slow
def test_a_user_sees_its_own_ids_and_needs_write_to_abort(secure, console):
    topic, mine, other = unique("ledger"), unique("mine"), unique("other")
    secure.run("topic", "create", topic)
    user = secure.add_user(unique("ann"), "--read", topic)
    page = console(secure, "transactions", user=user)
    expect(page.get_by_text("No transactions yet")).to_be_visible()
    producer = functools.partial(
        txn.Producer, secure.address(), timeout_ms=LONG_MS, software=None,
        connect=lambda _: secure.connect("boss"))
    with producer(mine) as one, producer(other) as two:
        one.init().send(topic, b"a")
        two.init().send(topic, b"b")
        secure.run("acl", "allow", f"User:{user}", "describe",
                   "--transactional-id", mine)
        expect(tile(page, "Open")).to_have_text("1")
        abort = page.get_by_role("button", name="Abort")
        expect(abort).to_be_disabled()
        expect(page.locator("body")).not_to_contain_text(other)
        secure.run("acl", "allow", f"User:{user}", "write",
                   "--transactional-id", mine)
        expect(abort).to_be_enabled()

        page = console(secure, route("transactions", search=mine),
                       read_only=True)
        expect(row(page, mine).first).to_contain_text("Open")
        expect(page.get_by_role("button", name="Abort")).to_have_count(0)
        one.abort()
        two.abort()


@pytest.mark.slow
def test_nothing_is_called_good_without_a_controller(start_brokers, console):
    cluster = start_brokers(3)
    cluster.run("topic", "create", "t")
    with txn.Producer(cluster.address(), "one") as producer:
        producer.init()
    page = console(cluster, "transactions")
    expect(page.get_by_text("No partition is held back")).to_be_visible()
    cluster.kill(2)
    cluster.kill(3)
    expect(tile(page, "Held back")).to_have_text("Unknown")
    expect(page.get_by_text("No partition is held back")).to_have_count(0)
    expect(page.get_by_text("No controller.")).to_be_visible()
    for path in "transactions?show=open", "groups?show=behind":
        go(page, path)
        expect(page.locator(".card").first).to_contain_text("is not known")
