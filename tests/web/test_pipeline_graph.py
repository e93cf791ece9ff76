"""The graph of pipelines, and the page of one pipeline."""
import itertools
import re

from playwright.sync_api import expect

import calls
from brokers import HTML
from browser import NARROW, card, go, overflow, row, tile
from records import batch

CONFIG = """
topics = { orders = {}, items = {}, large = {}, archive = {},
           prices = { config = { ["cleanup.policy"] = "compact" } } }
views = { eu = { from = "orders", where = { key = "eu" } } }
pipelines = {
  split = { from = "orders", to = { "items", "large" }, lookup = { "prices" },
            processor = { "route", on_error = "dead_letter" } },
  strict = { from = "eu", to = "items", processor = "route" },
  keep = { from = "items", to = { "archive", "prices" }, paused = true },
}
"""
ROUTE = """return { api = 1, on_record = function(record)
  assert(record.value == "good", record.value)
  tm.emit { topic = "items" }
end }
"""
MANY = """
local long = string.rep("a-long-name.", 12)
topics, pipelines = {}, {}
for i = 0, 20 do topics[long .. i] = {} end
for i = 100, 299 do
  pipelines[long .. i] = { from = long .. i % 10, to = long .. 10 + i % 11,
                           paused = true }
end
"""
SHARED = """
topics = { orders = {}, returns = {}, out = {}, raw = {},
           prices = { config = { ["cleanup.policy"] = "compact" } },
           names = { config = { ["cleanup.policy"] = "compact" } } }
groups = { mail = { queue = { start = "earliest" } } }
local copy = inline "return { api = 1, on_record = function() end }"
pipelines = { load = { from = "raw", to = "names" }, old = %s,
  pair = { from = { "orders", "returns" }, to = "raw", processor = "join" } }
for name, from in pairs { a = "orders", b = "returns", c = "orders" } do
  pipelines[name] = { from = from, to = "out", processor = copy,
                      lookup = { "prices", "names" } }
end
"""


def part(page, key):
    return page.locator(f'.graph [data-key="{key}"]')


def assert_apart(page):
    """No box or label covers another."""
    boxes = page.locator(".graph [data-key]").evaluate_all(
        "all => all.map(one => one.getBoundingClientRect().toJSON())")
    for a, b in itertools.combinations(boxes, 2):
        assert (a["right"] <= b["left"] or b["right"] <= a["left"]
                or a["bottom"] <= b["top"] or b["bottom"] <= a["top"])


def test_the_graph_follows_the_pipelines(start_brokers, console):
    broker = start_brokers()
    page = console(broker, "pipelines")
    expect(page.get_by_text("No pipelines yet")).to_be_visible()
    broker.apply(CONFIG, route=ROUTE)
    expect(part(page, "pipeline split")).to_contain_text("running")
    expect(part(page, "pipeline keep")).to_contain_text("paused")
    expect(part(page, "eu")).to_contain_text("view")
    expect(part(page, "prices for split")).to_contain_text("lookup")
    expect(part(page, "split.dlq")).to_contain_text("dead letters")
    assert_apart(page)

    part(page, "pipeline strict").focus()
    with broker.connect() as raw:
        calls.append(raw, "orders", batch([b"good"] * 500),
                     batch([HTML.encode()], key=b"eu"))
    expect(part(page, "pipeline split > items")).to_have_text(
        re.compile(r"^[1-9].*/s$"))
    expect(part(page, "pipeline split > large")).to_have_text("0/s")
    expect(part(page, "items > pipeline keep")).to_contain_text("lag 50")
    expect(tile(page, "Failing")).to_have_text("1")
    expect(page.locator(".notice.bad")).to_contain_text(HTML)

    expect(page.locator(".graph .lit")).to_have_count(2)
    page.keyboard.press("Enter")  # The updates have kept the focus.
    expect(card(page, "Worker")).to_contain_text("failing")
    card(page, "Worker").get_by_role("link", name="route").click()
    row(card(page, "Uses"), "works").get_by_role("link", name="split").click()
    expect(card(page, "Counters")).to_contain_text("Read501Emitted500")
    part(page, "split.dlq").click()
    expect(page.locator("h1")).to_have_text("split.dlq")
    page.get_by_role("link", name="split", exact=True).click()
    expect(card(page, "Worker")).to_contain_text("running")
    go(page, "")
    expect(card(page, "1 problem")).to_contain_text('"strict" is failing')

    go(page, "pipelines")
    expect(tile(page, "Failing")).to_have_text("1")
    broker.apply(CONFIG, route=ROUTE.replace("assert", "--"))
    expect(part(page, "pipeline strict")).to_contain_text("running")
    expect(page.locator(".notice.bad")).to_have_count(0)


def test_queues_shared_lookups_and_a_deleted_pipeline(start_brokers, console):
    broker = start_brokers()
    broker.apply(SHARED % '{ from = "out", to = "raw" }')
    broker.run("produce", "out", "--key", "k", "1", "2", "3")
    broker.run("consume", "out", "--queue", "mail", "--count", "1")
    broker.run("consume", "raw", "--count", "3")
    broker.apply(SHARED % '{ state = "absent" }', "--allow-delete")
    page = console(broker, "pipelines")
    expect(part(page, "queue mail")).to_contain_text("no worker")
    expect(part(page, "out > queue mail")).to_contain_text("lag 2")
    for lookup in "prices", "names":
        expect(page.locator(".graph-box", has_text=lookup)).to_have_count(1)
        expect(page.locator(f'path[data-from="{lookup}"]')).to_have_count(3)
    for source in "orders", "returns":
        expect(part(page, f"{source} > pipeline pair")).to_contain_text("lag")
    assert_apart(page)
    part(page, "queue mail").click()
    expect(row(page, "out-0")).to_contain_text("mail")

    go(page, "topics/out")
    expect(row(page, "mail")).to_be_visible()
    expect(row(page, "tidemark.pipeline.old")).to_have_count(0)
    go(page, "groups/tidemark.pipeline.old")
    expect(page.get_by_text("Offsets without a reader")).to_be_visible()


def test_many_pipelines_are_paged_and_searched(start_brokers, console):
    broker = start_brokers()
    broker.apply(MANY)
    page = console(broker, "pipelines", viewport=NARROW)
    page.get_by_role("button", name="Next page").click()
    expect(page.locator(".pager")).to_contain_text("Page 2 of 8")
    expect(page.locator(".graph-box.pipeline")).to_have_count(25)
    assert_apart(page)
    assert overflow(page) == 0
    page.get_by_role("searchbox").fill("name.277")
    expect(page.locator(".graph-box")).to_have_count(3)
    page.reload()
    expect(page.locator(".graph-box.pipeline")).to_contain_text("name.277")
    go(page, "pipelines/nothing")
    expect(page.get_by_text("No such pipeline")).to_be_visible()
