"""All pages: the cluster's name, the user's rights, and the manual."""
import re

from playwright.sync_api import expect

from brokers import unique
from browser import NARROW, go, overflow, route, row
from clients import ROOT

IS_CUT = "all => all.some((e) => e.scrollWidth > e.clientWidth)"


def test_the_cluster_is_named_and_nothing_is_cut(secure, console):
    name = secure.rows("select cluster_id from cluster")[0]["cluster_id"]
    page = console(secure, "security?tab=connections", user="boss")
    expect(page).to_have_title(f"Security · {name} · Tidemark")
    assert not page.locator(".account-name > *").evaluate_all(IS_CUT)
    page.set_viewport_size(NARROW)
    expect(page.locator(".side").get_by_text(name)).to_be_visible()
    with secure.connect("boss", client_id="long-" * 20):
        expect(row(page, "long-")).to_be_visible()
        assert not page.locator(".table-scroll").evaluate_all(IS_CUT)
    go(page, "security?tab=check")
    expect(page.locator(".tabs [aria-current]")).to_be_in_viewport(ratio=0.9)
    assert page.locator(".tabs a").evaluate_all(
        "all => new Set(all.map((e) => e.offsetTop)).size") == 1


def test_a_user_is_offered_only_what_its_rights_allow(secure, console):
    topic = unique("orders")
    secure.run("topic", "create", topic)
    user = secure.add_user(unique("ann"), "--read", topic)
    page = console(secure, user=user)
    expect(page.get_by_text("Groups furthest behind")).to_be_visible()
    expect(page.locator(".side nav a:visible")).to_have_text(
        ["Overview", "Topics", "Groups", "Queues", "Schemas", "Transactions",
         "SQL", "Help"])
    go(page, route("topics", topic))
    expect(page.locator(".tabs a")).to_have_text(
        ["Overview", "Records", "Partitions", "Changes"])

    secure.run("acl", "allow", f"User:{user}", "describe_configs", "--topic",
               topic)
    for path, right, names in [
            ("topics", "create", ["Create topic"]),
            (f"topics/{topic}", "delete", ["Trim", "Delete"]),
            (f"topics/{topic}/records", "write", ["Produce"]),
            (f"topics/{topic}?tab=changes", "alter", ["Add partitions"]),
            (f"topics/{topic}?tab=configs", "alter_configs",
             ["Change retention.ms"])]:
        go(page, path)
        buttons = [page.get_by_role("button", name=name, exact=True)
                   for name in names]
        for button in buttons:
            expect(button).to_be_disabled()
            expect(button).to_have_attribute("title", re.compile(right))
        secure.run("acl", "allow", f"User:{user}", right, "--topic", topic)
        page.reload()
        for button in buttons:
            expect(button).to_be_enabled()
    assert not secure.rows("select * from audit where event = 'denied' and "
                           f"principal = 'User:{user}'")


def test_the_help_has_every_word_of_the_manual(broker, console):
    page = console(broker)
    page.get_by_role("link", name="Help").click()
    page.get_by_role("link", name="The console's reference").click()
    page.get_by_role("link", name="conditions", exact=True).click()
    expect(page.get_by_role("heading", name="Conditions")).to_be_in_viewport()
    page.set_viewport_size(NARROW)
    for file in [*ROOT.glob("core/docs/**/*.md"), *ROOT.glob("plugins/*.md")]:
        go(page, route("help", page=file.relative_to(ROOT)))
        page.locator(".manual").wait_for()
        text = re.sub(r"<!--.*-->|^!\[.*|\]\(\S*\)|```\w*", " ",
                      file.read_text(), flags=re.M)
        shown = page.locator("main").text_content()
        assert not [word for word in set(re.findall("[a-zA-Z]+", text))
                    if word not in shown], file
        assert overflow(page) == 0, file
