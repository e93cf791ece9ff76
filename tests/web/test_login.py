"""Logging in and out, and the frame around all pages."""
import pytest
from playwright.sync_api import expect

from brokers import PASSWORD, unique
from browser import NARROW, go, log_in, overflow, write


def heading(page):
    return page.get_by_role("heading", level=1)


def test_a_link_logs_in_once_and_all_tabs_share_the_login(broker, visit):
    link = broker.link()
    page = visit(link)
    page.get_by_role("link", name="SQL", exact=True).click()
    expect(heading(page)).to_have_text("SQL")
    assert "token" not in page.url
    page.reload()
    expect(heading(page)).to_have_text("SQL")

    second = page.context.new_page()
    second.goto(page.url.replace("#/sql", "#/no/such/page"))
    expect(heading(second)).to_have_text("Page not found")
    second.get_by_role("button", name="Log out").click()
    expect(heading(second)).to_have_text("Log in")
    expect(heading(page)).to_have_text("Log in")

    page.goto(link)
    expect(page.locator(".notice")).to_contain_text("tidemark console")
    expect(heading(page)).to_have_text("Log in")
    page.goto(broker.link())
    expect(page.get_by_role("button", name="Log out")).to_be_visible()


def test_a_password_login_lasts_until_the_user_is_deleted(secure, visit):
    user = secure.add_user(unique("ann"))
    page = visit(f"{secure.consoles[True]}#/sql?q=select+1")
    log_in(page, user, "not the password")
    expect(page.get_by_role("alert")).to_contain_text("password")
    log_in(page, user)
    expect(page.locator(".editor")).to_contain_text("select 1")
    expect(page.locator(".account")).to_contain_text(user)
    expect(page.locator(".side")).to_contain_text("Read-only")

    secure.run("user", "delete", user, "--yes")
    page.get_by_role("button", name="Run", exact=True).click()
    expect(heading(page)).to_have_text("Log in")
    expect(page.locator(".notice")).to_have_text("Your login has ended.")


@pytest.mark.parametrize("how", ["logout", "other tab", "other user"])
def test_a_draft_belongs_to_its_user(secure, visit, how):
    page = visit(secure.link())
    expect(page.get_by_role("button", name="Log out")).to_be_visible()
    address = page.url.split("#")[0]
    go(page, "playground")
    write(page, "return { api = 1 } -- s3cret")
    page.reload()
    expect(page.locator(".editor")).to_contain_text("s3cret")
    go(page, "sql?q=select+s3cret")
    expect(heading(page)).to_have_text("SQL")

    tab = page if how == "logout" else page.context.new_page()
    tab.goto(page.url)
    if how == "other user":
        user = secure.add_user(unique("bob"))
        tab.evaluate("""async (login) => {
          const answer = await fetch("api/login", { method: "POST",
            headers: { "Content-Type": "application/json" },
            body: JSON.stringify(login) });
          localStorage.setItem("csrf", (await answer.json()).csrf);
        }""", {"user": user, "password": PASSWORD})
        expect(page.locator(".account")).to_contain_text(user)
    else:
        tab.get_by_role("button", name="Log out").click()
        expect(heading(page)).to_have_text("Log in")
    assert page.url == f"{address}#/"
    assert "s3cret" not in page.evaluate(
        "JSON.stringify([sessionStorage, localStorage])")

    if how == "other user":
        return  # bob may not open the playground
    page.goto(secure.link())
    expect(page.get_by_role("button", name="Log out")).to_be_visible()
    go(page, "playground")
    expect(page.locator(".editor")).to_contain_text("return")
    expect(page.locator(".editor")).not_to_contain_text("s3cret")


@pytest.mark.slow
def test_a_page_keeps_its_data_while_the_broker_is_down(start_brokers, console):
    broker = start_brokers()
    broker.run("topic", "create", "orders")
    page = console(broker, "topics")
    topic = page.get_by_role("link", name="orders")
    expect(topic).to_be_visible()
    broker.kill()
    expect(page.get_by_text("Connection lost")).to_be_visible()
    expect(topic).to_be_visible()


@pytest.mark.slow
def test_the_theme_is_kept_and_a_narrow_window_has_a_menu(broker, console):
    page = console(broker, "sql", viewport=NARROW, color_scheme="dark")
    root = page.locator("html")
    expect(heading(page)).to_have_text("SQL")
    expect(root).to_have_attribute("data-theme", "dark")
    expect(page.get_by_role("navigation", name="Pages")).to_be_hidden()
    assert overflow(page) == 0
    page.get_by_role("button", name="Menu").click()
    page.get_by_role("button", name="Switch between light and dark").click()
    page.reload()
    go(page, "topics")
    expect(heading(page)).to_have_text("Topics")
    expect(root).to_have_attribute("data-theme", "light")
