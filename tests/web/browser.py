"""Chromium, the faults that no page may have, and steps that tests share."""
import contextlib
import shutil
import urllib.parse

from playwright.sync_api import expect, sync_playwright

from secure import PASSWORD

DEADLINE_MS = 60_000
WIDE = {"width": 1440, "height": 900}
NARROW = {"width": 390, "height": 844}
FLAGS = [
    "--disable-background-networking", "--disable-sync",
    "--disable-component-update", "--disable-gpu", "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]

expect.set_options(timeout=DEADLINE_MS)


@contextlib.contextmanager
def chromium():
    """Debian's Chromium. It can reach no host but 127.0.0.1."""
    program = shutil.which("chromium")
    assert program, "needs chromium: run scripts/deps test-more"
    with sync_playwright() as playwright:
        with playwright.chromium.launch(
                executable_path=program, args=FLAGS) as browser:
            yield browser


def new_context(browser, url, faults, **options):
    """A browser profile for the console at `url`. It appends script errors,
    policy violations, missing files and foreign requests to `faults`."""
    origin = url.split("#")[0]
    context = browser.new_context(**{
        "viewport": WIDE, "timezone_id": "Europe/Berlin", **options})
    context.set_default_timeout(DEADLINE_MS)

    def on_message(message):
        # Chromium also reports each call that the broker refuses.
        is_call = message.location["url"].startswith(f"{origin}api/")
        if message.type == "error" and not is_call:
            faults.append(f"{message.text} ({message.location['url']})")

    def on_request(request):
        if not request.url.removeprefix("blob:").startswith(origin):
            faults.append(f"foreign request: {request.url}")

    def on_dialog(dialog):
        faults.append(f"a script opened a {dialog.type}: {dialog.message}")
        dialog.dismiss()

    context.on("console", on_message)
    context.on("request", on_request)
    context.on("dialog", on_dialog)
    context.on("weberror", lambda e: faults.append(e.error.stack or e.error))
    return context


def route(*parts, **query):
    """route("groups", name, tab="members") quotes a name for go()."""
    path = "/".join(urllib.parse.quote(part, safe="") for part in parts)
    return f"{path}?{urllib.parse.urlencode(query)}" if query else path


def go(page, path):
    """Follows a link to a page, such as "topics/orders?tab=configs". It waits
    until the old page is gone, so that no later step finds its elements."""
    has_moved = page.evaluate("""path => {
        const before = location.href;
        document.querySelector(".page")?.setAttribute("data-left", "");
        location.assign(`#/${path}`);
        return location.href !== before;
    }""", path)
    if has_moved:
        expect(page.locator("[data-left]")).to_have_count(0)


def log_in(page, user, password=PASSWORD):
    page.get_by_label("User").fill(user)
    page.get_by_label("Password").fill(password)
    page.get_by_role("button", name="Log in").click()


def row(within, text):
    """The rows of tables that contain this text."""
    return within.locator("tbody tr").filter(has_text=text)


def tile(page, label):
    """The value of a tile."""
    return page.locator(f'.tile[data-key="{label}"] .tile-value')


def card(page, title):
    return page.get_by_role("region", name=title, exact=True)


def write(page, text):
    """Replaces the text of the page's first editor, as a paste does."""
    page.locator(".editor").first.focus()
    page.keyboard.press("Control+a")
    page.keyboard.insert_text(text)


def overflow(page):
    """By how many pixels the page is wider than its window."""
    return page.evaluate("document.documentElement.scrollWidth - "
                         "document.documentElement.clientWidth")
