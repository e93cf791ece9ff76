"""The fixtures: one browser and one broker for all tests, and a page each."""
import contextlib

import pytest

import brokers
import browser
from clients import ROOT

FAILED = pytest.StashKey[bool]()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    item.stash[FAILED] = item.stash.get(FAILED, False) or report.failed
    return report


@pytest.fixture(scope="session")
def chromium():
    with browser.chromium() as started:
        yield started


@pytest.fixture(scope="session")
def broker():
    """Tests share it, so they use unique() names and search for them."""
    with brokers.running() as started:
        yield started


@pytest.fixture(scope="session")
def secure():
    """A shared broker with logins and ACLs."""
    with brokers.running_secure() as started:
        yield started


@pytest.fixture
def raw(broker):
    with broker.connect() as connection:
        yield connection


@pytest.fixture
def start_brokers():
    """start_brokers(3, **settings) starts brokers for this test alone."""
    with contextlib.ExitStack() as stack:
        yield lambda count=1, **settings: stack.enter_context(
            brokers.running(count, **settings))


@pytest.fixture
def visit(chromium, start_brokers, request):
    """visit(url) opens a page in a new browser profile. The test fails if the
    page has a fault. Pages close before the test's own brokers stop."""
    faults, pages = [], []

    def visit(url, **options):
        context = browser.new_context(chromium, url, faults, **options)
        pages.append(context.new_page())
        pages[-1].goto(url)
        return pages[-1]

    yield visit
    for number, page in enumerate(pages):
        if request.node.stash[FAILED] and not page.is_closed():
            path = ROOT / f"build/web/{request.node.originalname}-{number}.png"
            page.screenshot(path=path, full_page=True)
            print(f"the page at the end: {path}")
        page.context.close()
    assert not faults


@pytest.fixture
def console(visit):
    """console(broker, "topics") opens a page as a superuser. With the fixture
    `secure`, it can log in as a `user`, and at the `read_only` console."""

    def console(at, path="", *, node=1, user=None, read_only=False, **options):
        if user or read_only:
            page = visit(f"{at.consoles[read_only]}#/{path}", **options)
            browser.log_in(page, user or "boss")
        else:
            page = visit(at.link(node), **options)
        page.locator(".frame").wait_for()
        if not page.url.endswith(f"#/{path}"):
            browser.go(page, path)
        return page

    return console
