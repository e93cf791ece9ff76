"""The pages of the schema registry."""
import json
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from brokers import BIG, HTML, QUOTES, unique
from browser import card, go, overflow, route, row


def send(broker, method, target, **body):
    [answer] = broker.ask("registry.request", method=method, target=target,
                          body=json.dumps(body))
    assert answer["status"] == 200, answer


def register(broker, subject, schema, **more):
    send(broker, "POST", f"/subjects/{quote(subject, safe='')}/versions",
         schema=schema, **more)


def order(*names):
    return json.dumps({"type": "record", "name": "Order", "fields": [
        {"name": name, "type": "long", "default": BIG} for name in names]})


def test_a_topic_leads_to_its_versions_and_their_differences(
        start_brokers, console):
    broker = start_brokers(1)
    page = console(broker, "schemas")
    expect(page.get_by_text("No schemas yet")).to_be_visible()
    broker.run("topic", "create", "orders")
    for last in "price", "total", "cents", "mistake":
        register(broker, "orders-value", order("id", "shop", "time", last))
    send(broker, "DELETE", "/subjects/orders-value/versions/4")
    send(broker, "PUT", "/config", compatibility="FULL")

    go(page, "topics/orders")
    page.get_by_role("link", name="orders-value").click()
    expect(card(page, "Schema")).to_contain_text(f'"default": {BIG}')
    expect(card(page, "Differences")).to_contain_text("equal lines")
    expect(page.locator("del")).to_have_text('− "name": "total",')
    expect(page.locator("ins")).to_have_text('+ "name": "cents",')
    page.get_by_label("Compare with").select_option("1")
    expect(page.locator("del")).to_contain_text("price")
    page.get_by_label("Version", exact=True).select_option("4")
    expect(page.locator(".heading .badge")).to_have_text("deleted")

    go(page, "schemas")
    expect(row(page, "orders-value").locator("td")).to_have_text(
        ["orders-value", "Avro", "FULL", "3", "3"])
    go(page, "schemas/orders")
    expect(page.get_by_text("No such subject")).to_be_visible()


def test_any_user_reads_names_and_schemas_as_text(secure, console):
    part, whole = unique(HTML + QUOTES), unique("whole")
    for version in 1, 2:
        register(secure, part, f"// {HTML}\nmessage P {{ optional int32 a = "
                 f"{version}; }}", schemaType="PROTOBUF")
        register(secure, whole, 'import "p"; message W { optional P p = 1; }',
                 schemaType="PROTOBUF", references=[
                     {"name": "p", "subject": part, "version": version}])
    page = console(secure, route("schemas"), read_only=True,
                   user=secure.add_user(unique("ann")))
    expect(row(page, part)).to_contain_text("Protobuf")
    page.get_by_role("link", name=whole).click()
    expect(page.locator("ins")).to_contain_text(f"{part}, version 2")
    card(page, "Details").get_by_role("link").click()
    expect(page.locator("h1")).to_have_text(part)
    expect(card(page, "Schema")).to_contain_text(HTML)
    expect(page.locator("main img")).to_have_count(0)
    page.set_viewport_size({"width": 390, "height": 800})
    assert overflow(page) == 0


def test_the_pages_explain_feature_level_8(start_brokers, console):
    broker = start_brokers(1, **{"cluster.max_feature_level": 8})
    broker.run("topic", "create", "orders")
    page = console(broker, "topics/orders")
    for path in "schemas", "schemas/orders-value":
        expect(card(page, "Details")).to_contain_text("Topic id")
        go(page, path)
        expect(page.locator("main")).to_contain_text(
            "needs a higher feature level")
        go(page, "topics/orders")


@pytest.mark.slow
def test_2000_subjects_are_paged_and_searched(start_brokers, console):
    broker = start_brokers(1)
    for n in range(2000):
        register(broker, f"s{n:04}", order(f"f{n}"))
    page = console(broker, "schemas")
    expect(page.locator(".pager")).to_contain_text("1–50 of 2,000")
    for typed, subject in ("S1234", "s1234"), ("2000", "s1999"):
        page.get_by_placeholder("Search subjects").fill(typed)
        expect(page.locator("tbody a")).to_have_text([subject])
