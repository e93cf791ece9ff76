"""The pages of queues, and share groups on the pages of groups."""
import pytest
from playwright.sync_api import expect

import calls
import share
from brokers import HTML, unique
from browser import route, row, tile
from records import batch
from waiting import until

ROUTER = """return { api = 1, route = function(record)
  return { key = record.value, to = record.value == "video" and "gpu-*",
           at = record.value == "later" and 4102444800000 }
end }"""
CONFIG = """return { groups = { ["*"] = {
  queue = { start = "earliest", lock = "10m", router = "jobs" } } } }"""


def test_a_queue_shows_why_its_records_wait(start_brokers, console):
    broker, group = start_brokers(1), unique(HTML)
    broker.apply(CONFIG, jobs=ROUTER)
    with broker.connect() as raw:
        calls.create(raw, "jobs")
        calls.append(raw, "jobs", batch(b"a a a later video".split()))
    page = console(broker, route("groups", group))
    with share.Member(broker.address(), group, "jobs") as member:
        held = member.take(1)
        expect(tile(page, "Lag")).to_have_text("5")
        expect(row(page, "jobs")).to_contain_text("any member")
        page.get_by_role("link", name="Show its queues").click()
        expect(tile(page, "Blocked")).to_have_text("2")
        expect(row(page, group)).to_contain_text("matches no member")
        page.get_by_role("link", name="jobs-0").click()
        expect(page.locator("tbody tr")).to_contain_text([
            member.id, "Offset 0 has the same key", "It is due at", "gpu-*"])
        member.acknowledge(held)
        expect(tile(page, "Blocked")).to_have_text("1")
    expect(page.get_by_text("No worker is fetching")).to_be_visible()
    expect(tile(page, "Backlog")).to_have_text("4")
    page.go_back()
    expect(row(page, group)).to_contain_text("None")


@pytest.mark.slow
def test_a_replay_warns_of_other_readers(start_brokers, console):
    broker = start_brokers(1)
    broker.apply("""topics = { jobs = {} }
      groups = { g = { queue = { start = "earliest", dead_letter = true } } }
    """)
    with broker.connect() as raw:
        calls.append(raw, "jobs", batch([b"job"]))
        calls.commit(raw, HTML, "jobs", 1)
        with share.Member(broker.address(), "g", "jobs") as member:
            member.acknowledge(member.take(1), share.REJECT)
            until(lambda: calls.committed(raw, "g") == {("jobs", 0): 1})
    page = console(broker, route("topics", "jobs", "dead-letters"))
    page.get_by_role("button", name="Replay…").click()
    notice = page.locator("dialog .notice", has_text="Other readers would get")
    expect(notice).to_contain_text(HTML)
    page.get_by_role("button", name="Replay", exact=True).click()
    expect(page.get_by_text("Delivered 1 of 1 dead letter")).to_be_visible()
