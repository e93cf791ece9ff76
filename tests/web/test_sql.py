"""The SQL page."""
import pathlib
import re

import pytest
from playwright.sync_api import expect

import calls
import records
from brokers import BIG, FORMULA, HOSTILE, HTML, unique
from browser import card, go, route, row, write
from clients import ROOT

MANUAL = (ROOT / "core/docs/reference/sql.md").read_text()
QUESTIONS = re.findall(r"^### (.*\?)$", MANUAL, re.M)
COUNT = "with recursive n(i) as (select 1 union all select i + 1 from n) "


def run(page, query):
    write(page, query)
    page.keyboard.press("Control+Enter")


def downloaded_csv(page):
    with page.expect_download() as download:
        page.get_by_role("button", name="CSV").click()
    return pathlib.Path(download.value.path()).read_bytes()


def test_a_query_runs_and_gives_a_table_a_chart_and_csv(broker, raw, console):
    topic = unique("notes")
    values = [*HOSTILE, f"'{FORMULA}", "-5", "", " a;b"]
    calls.create(raw, topic)
    calls.append(raw, topic, records.batch(
        [v.encode() for v in values], timestamp=1_767_225_600_000))
    query = (f"select value, offset + {BIG} as big, timestamp + 0 as sent_at,"
             f" key from records where topic = '{topic}' order by offset")
    page = console(broker, "sql")
    asked = []
    page.on("request", lambda request: asked.append(request.post_data or ""))

    go(page, route("sql", q=query))
    expect(page.locator(".editor")).to_contain_text(topic)
    expect(page.get_by_text("Results appear here")).to_be_visible()
    page.get_by_role("button", name="Run", exact=True).click()
    expect(row(page, HTML).locator("td")).to_have_text(
        [HTML, str(BIG), "2026-01-01 01:00:00", "NULL"])
    assert sum(topic in body for body in asked) == 1, "a link must not run"
    assert downloaded_csv(page).decode() == broker.run("sql", "--csv", query)
    page.get_by_role("button", name="Chart").click()
    expect(page.locator(".chart")).to_have_attribute("data-points", "7")
    page.get_by_role("button", name="Table", exact=True).click()

    run(page, "select 'üüüü',\n  'ü', lags from lag")
    expect(page.locator(".editor-error")).to_have_attribute("data-line", "2")
    expect(page.locator(".editor-error-word")).to_have_text("lags")

    run(page, COUNT + "select max(i) from n")
    page.get_by_role("button", name="Cancel").click()
    expect(page.get_by_text("The query was cancelled.")).to_be_visible()

    write(page, "select * from lag l where l.behind")
    page.keyboard.type("_")
    page.get_by_role("option", name="behind_ms").click()
    expect(page.locator(".editor")).to_contain_text("where l.behind_ms")

    expect(page.locator(".sql-list > button")).to_have_text(QUESTIONS)
    page.get_by_role("button", name="Which topics take the most space?").click()
    expect(card(page, "Result").locator("th")).to_have_text(
        ["topic", "mib", "records"])


@pytest.mark.slow
def test_every_question_and_table_of_the_help_runs(broker, console):
    page = console(broker, "sql")
    for question in QUESTIONS:
        page.get_by_role("button", name=question).click()
        expect(card(page, "Result")).to_be_visible()
    page.get_by_role("button", name="Tables").click()
    expect(page.locator("summary")).to_have_text(
        re.findall(r"^### `(\w+)`$", MANUAL, re.M))
    page.get_by_label("Search tables and columns").fill("catch_up")
    page.locator("summary", has_text="lag").click()
    page.get_by_role("button", name="Show rows").click()
    expect(card(page, "Result")).to_contain_text("catch_up_ms")


@pytest.mark.slow
def test_large_results_are_paged_and_cut(broker, console):
    page = console(broker, "sql")
    run(page, COUNT + "select i from n")
    expect(card(page, "Result")).to_contain_text("Only the first 10,000 rows")
    page.get_by_role("button", name="Next page").click()
    expect(page.locator("tbody td").first).to_have_text("101")
    assert downloaded_csv(page).count(b"\n") == 1 + 10_000

    run(page, "select zeroblob(1 << 20) as b; select 2 as two")
    expect(card(page, "Result")).to_have_count(2)
    page.get_by_title("Show the whole value").click()
    shown = page.get_by_role("dialog").locator("pre").text_content()
    assert shown == f"x'{'00' * (1 << 20)}'"
    page.keyboard.press("Escape")

    run(page, COUNT + "select hex(zeroblob(1 << 20)) from n")
    expect(page.get_by_role("alert")).to_contain_text("larger than 64 MiB")


@pytest.mark.slow
def test_an_analyst_sees_only_permitted_rows(secure, console):
    mine, other = unique("mine"), unique("other")
    for topic in (mine, other):
        secure.run("topic", "create", topic)
    user = secure.add_user(unique("ann"), "--read", mine)
    page = console(secure, "sql", user=user)
    run(page, "select name from topics")
    expect(page.locator("tbody td")).to_have_text([mine])
    run(page, "select * from acls")
    expect(page.get_by_role("alert")).to_contain_text("describe")
    run(page, "delete from topics")
    expect(page.get_by_role("alert")).to_contain_text(
        "The query is not allowedA query only reads")
