"""The security page: its lists, the denials, and the check of a right."""
import shlex

import pytest
from playwright.sync_api import expect

import calls
from brokers import HTML, QUOTES, unique
from browser import NARROW, go, overflow, route, row
from secure import LoginFailed, log_in

GROUP_DENIED = 30


def test_a_denial_is_explained_and_its_remedy_works(secure, console):
    topic, group = unique("orders"), unique(HTML + QUOTES)
    user = secure.add_user(unique("ann"), "--read", f"{topic}*", "--role", "eu")
    secure.run("topic", "create", topic)
    secure.run("quota", "set", "--user", user, "--consume", "5MiB")
    with secure.connect(user, client_id=HTML) as raw:
        assert calls.commit(raw, group, topic, 0) == GROUP_DENIED
        page = console(secure, route("security", search=user), user="boss")
        expect(page.locator(".heading")).to_contain_text("ACLs are enforced")
        expect(row(page, user)).to_contain_text("eu")
        row(page, user).get_by_role("link").click()
        expect(row(page, f"topic {topic}*")).to_contain_text("allow read")
        go(page, route("security", tab="quotas", search=user))
        expect(row(page, user)).to_contain_text("5 MiB/s")
        go(page, route("security", tab="connections", search=user))
        expect(row(page, HTML)).to_contain_text("SCRAM-SHA-256")

        go(page, route("security", tab="denials", search=user))
        remedy = row(page, "OffsetCommit").locator(".command").text_content()
        assert shlex.split(remedy) == ["tidemark", "acl", "allow",
                                       f"User:{user}", "read", "--group", group]
        go(page, route("security", tab="check", principal=user, type="group",
                       name=group))
        page.get_by_role("button", name="Check").click()
        expect(page.locator(".notice-title")).to_have_text("Denied")
        secure.run(*shlex.split(remedy)[1:])
        page.get_by_role("button", name="Check").click()
        expect(page.locator(".notice-title")).to_have_text("Allowed")
        assert calls.commit(raw, group, topic, 0) == 0
    go(page, route("security", tab="denials", search=user))
    expect(row(page, "OffsetCommit")).to_contain_text("Allowed now")


@pytest.mark.slow
def test_each_tab_names_the_right_that_a_user_lacks(secure, console):
    user = secure.add_user(unique("bob"))
    page = console(secure, "security", user=user)
    expect(page.locator(".denied")).to_contain_text("needs describe on")
    secure.run("acl", "allow", f"User:{user}", "describe", "--cluster")
    for tab, right in ("denials", "alter"), ("quotas", "describe_configs"):
        go(page, route("security", tab=tab))
        expect(page.locator(".denied")).to_contain_text(
            f"needs {right} on the cluster")
    go(page, route("security", search="boss"))
    expect(row(page, "boss").first).to_contain_text("superuser")
    expect(page.locator(".tabs a")).to_have_count(4)


@pytest.mark.slow
def test_a_failed_login_with_a_hostile_name_is_listed(secure, console):
    name = unique(HTML)
    with secure.connect() as raw, pytest.raises(LoginFailed):
        log_in(raw, name)
    page = console(secure, route("security", tab="denials", since="1h",
                                 search=name), read_only=True, viewport=NARROW)
    expect(row(page, name)).to_contain_text("Login failed")
    assert overflow(page) == 0


@pytest.mark.slow
def test_without_security_the_page_says_how_to_get_it(broker, console):
    page = console(broker, "security")
    expect(page.get_by_text("Security is off")).to_be_visible()
    expect(page.get_by_text("No users yet")).to_be_visible()
    go(page, "security?tab=check&principal=ann&type=cluster&operation=alter")
    page.get_by_role("button", name="Check").click()
    expect(page.get_by_role("alert")).to_contain_text("requests still pass")


def test_the_command_for_a_new_user_works(secure, console):
    name = unique("eve")
    page = console(secure, route("security", search=name))
    page.get_by_role("button", name="Add a user").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Name").fill(name)
    dialog.get_by_label("Topics to read").fill("a, b*")
    dialog.get_by_label("Groups").fill("c d")
    secure.run(*shlex.split(dialog.locator(".command").text_content())[1:])
    assert secure.rows(
        f"select distinct resource from acls where principal = 'User:{name}' "
        "order by 1") == [{"resource": r} for r in ("a", "b", "c d")]


def test_a_quota_shows_its_request_percentage(broker, raw, console):
    client = unique("client")
    raw.call("AlterClientQuotas", 1, ValidateOnly=False, Entries=[{
        "Entity": [{"EntityType": "client-id", "EntityName": client}],
        "Ops": [{"Key": "request_percentage", "Value": 12.5,
                 "Remove": False}]}])
    page = console(broker, route("security", tab="quotas", search=client))
    expect(row(page, client)).to_contain_text("12.5% (not enforced)")
