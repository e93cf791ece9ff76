"""The overview: first steps, numbers, charts, and problems in a cluster."""
import re
import socket
import time

import pytest
from playwright.sync_api import expect

import calls
import records
from brokers import HOSTILE, HTML, unique
from browser import NARROW, card, overflow, row, tile
from lag_samples import QUICK, sampled
from waiting import until

SOME = re.compile(r"^[1-9]")


def test_three_brokers_whose_controller_is_killed(start_brokers, console):
    """The console opens after the data is there, so its first sample has it.
    tests/cluster/cli/test_rate_history.py waits for samples after a kill."""
    cluster = start_brokers(3)
    until(lambda: cluster.rows(
        "select count(*) as n from brokers where state = 'live'") == [{"n": 3}])
    cluster.run("topic", "create", "orders", "--partitions", 3)
    for partition in range(3):
        cluster.run("produce", "orders", "--partition", partition,
                    data="x\n" * 400)
    for behind, group in enumerate(HOSTILE, 1):
        cluster.run("group", "reset", group, "--topic", "orders", "--to",
                    400 - 100 * behind, "--yes")
    victim = cluster.ask("cluster.quorum")[0]["controller"]
    node = victim % 3 + 1
    page = console(cluster, node=node)
    groups = card(page, "Groups furthest behind")
    expect(page.get_by_text("No problems found")).to_be_visible()
    expect(groups.locator("tbody a")).to_have_text(list(HOSTILE[::-1]))
    expect(row(groups, HTML)).to_contain_text("300")
    expect(tile(page, "Brokers")).to_have_text("3")
    expect(tile(page, "Topics")).to_have_text("1")
    expect(tile(page, "Groups")).to_have_text("3")
    until(lambda: any(
        found["metric"] == "lag" and 1800 in found["values"] for found in
        cluster.ask("history.chart", node, span_ms=3_600_000)), 120)
    for chart in range(3):
        expect(page.locator(".chart").nth(chart)).to_have_attribute(
            "data-points", SOME)

    cluster.kill(victim)
    problem = page.get_by_role("alert").filter(
        has_text=f"Broker {victim} is down")
    expect(problem).to_contain_text(f"tidemark cluster leave {victim}")
    expect(page.locator("main")).to_contain_text("are under-replicated")
    expect(tile(page, "Brokers")).to_have_text("2 of 3")
    expect(row(card(page, "Brokers"), cluster.address(victim))).to_contain_text(
        "down")
    expect(row(groups, HTML)).to_contain_text("300")
    page.set_viewport_size(NARROW)
    until(lambda: overflow(page) == 0)


@pytest.mark.slow
def test_first_steps_give_way_to_charts(start_brokers, console):
    broker = start_brokers()
    page = console(broker)
    expect(page.get_by_text("No topics yet")).to_be_visible()
    expect(page.locator(".command").first).to_contain_text(
        f"tidemark topic create hello --server {broker.address()}")
    broker.run("topic", "create", "hello")
    page.get_by_role("button", name="1 day").click()
    expect(page).to_have_url(re.compile(r"#/\?range=1d$"))
    page.reload()
    expect(page.get_by_role("button", name="1 day")).to_have_attribute(
        "aria-pressed", "true")


@pytest.mark.slow
def test_many_findings_do_not_bury_the_page(start_brokers, console):
    broker = start_brokers()
    with broker.connect() as raw:
        calls.create(raw, "t")
        calls.append(raw, "t", records.batch([b"a", b"b"]))
        for group in range(8):
            assert calls.commit(raw, f"g{group}", "t", 0) == 0
    broker.run("topic", "trim", "t", "--before", "end", "--yes")
    page = console(broker)
    expect(page.locator("main")).to_contain_text("lists 3 more findings")
    expect(page.locator(".notice", has_text="were deleted")).to_have_count(5)


@pytest.mark.slow
def test_a_broker_without_a_majority_says_so(start_brokers, console):
    cluster = start_brokers(3)
    cluster.run("topic", "create", "orders", "--partitions", 3)
    page = console(cluster)
    expect(tile(page, "Topics")).to_have_text("1")
    cluster.kill(2)
    cluster.kill(3)
    expect(page.get_by_role("alert").filter(
        has_text="There is no controller")).to_contain_text("cluster recover")
    expect(tile(page, "Brokers")).to_have_text("1 of 3")
    expect(row(card(page, "Brokers"), "unreachable")).to_have_count(2)


@pytest.mark.slow
def test_a_user_sees_only_its_share(secure, console):
    own, hidden = unique("own"), unique("hidden")
    user = secure.add_user(unique("ann"), "--read", own, "--group", own)
    with secure.connect("boss") as raw:
        for name in (own, hidden):
            calls.create(raw, name)
            calls.append(raw, name, records.batch([b"a", b"b"]))
            assert calls.commit(raw, name, name, 0) == 0
    page = console(secure, user=user)
    groups = card(page, "Groups furthest behind")
    expect(groups.locator("tbody a")).to_have_text([own])
    expect(tile(page, "Topics")).to_have_text("1")
    expect(page.locator(".notice")).to_have_count(0)
    expect(card(page, "Brokers")).to_have_count(0)
    expect(page.locator("main")).not_to_contain_text(hidden)


@pytest.mark.slow
def test_a_wrong_advertised_address_is_found_on_request(start_brokers, console):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        page = console(start_brokers(**{"listeners.1.advertise": address}))
        page.get_by_role("button", name="Check listeners").click()
        expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text(
            address)


def test_the_lag_chart_reaches_back_before_a_restart(start_brokers, console):
    broker = start_brokers(**QUICK)
    broker.run("produce", "orders", data="x\n" * 5000)
    broker.run("group", "reset", "night", "--topic", "orders", "--to", "first",
               "--yes")
    sampled(broker.data())
    broker.run("group", "reset", "night", "--to", "end", "--yes")
    time.sleep(10 - time.time() % 10)  # the first point in memory covers 10 s
    broker.restart()
    page = console(broker, "groups/night")
    page.get_by_role("button", name="All", exact=True).click()
    expect(card(page, "Over time")).to_contain_text("earlier lag every")
    until(lambda: page.evaluate(
        "Object.values(window.Chart?.instances ?? {}).some((chart) => "
        "chart.data.datasets[0]?.data.some(({ y }) => y === 5000))"))
