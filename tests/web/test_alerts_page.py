"""The alerts page, and alerts on the overview."""

from playwright.sync_api import expect

from alerting import alert, declare
from brokers import HTML
from browser import card, go, route, row


def test_rows_and_queries_show_as_text(start_brokers, console):
    broker = start_brokers()
    page = console(broker, route("alerts"))
    expect(page.get_by_text("No alerts yet")).to_be_visible()
    broker.apply(
        declare(
            loud=alert(f"select '{HTML}' as \"who\", 0 as value"),
            patient=alert("select 1 as a", after="1h"),
            wrong=alert("select json(name) as a from topics"),
        )
    )
    broker.run("topic", "create", "t")
    rows = page.locator(".card").first
    expect(row(rows, "loud").locator("td")).to_contain_text(
        ["loud", "Firing", f"who {HTML}", "0"]
    )
    expect(row(rows, "patient")).to_contain_text("Pending")
    expect(row(rows, "wrong")).to_contain_text("malformed JSON")
    expect(row(card(page, "Queries"), "loud")).to_contain_text(HTML)
    expect(page.locator("main img")).to_have_count(0)

    go(page, route())
    expect(page.get_by_text('Alert "loud" is firing')).to_contain_text(HTML)
    expect(page.locator("main img")).to_have_count(0)
