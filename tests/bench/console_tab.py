"""The browser of console.py. Run it with tests/web/python; it prints JSON.

    console_tab.py load URL SELECTOR   the milliseconds until an element shows
    console_tab.py open URL ROUTE SELECTOR   the same, from a reload of a page
    console_tab.py calls URL ROUTE SECONDS   the calls of a page that stays open

URL is a link of `tidemark console`. Each run has a new browser."""
import json
import sys
import time

import browser

# Runs before the page's scripts, and notes the frame that shows the element.
WATCH = """(selector => {
  const look = () => {
    if (document.querySelector(selector)) window.shownMs = performance.now();
    else requestAnimationFrame(look);
  };
  look();
})(%s)"""


def shown_ms(page) -> float:
    while (ms := page.evaluate("window.shownMs")) is None:
        if page.evaluate("performance.now()") > browser.DEADLINE_MS:
            raise TimeoutError(f"the page shows: {page.inner_text('body')}")
        time.sleep(0.25)  # asking more often would slow the page
    return ms


def load(page, url: str, selector: str) -> float:
    page.add_init_script(WATCH % json.dumps(selector))
    page.goto(url, wait_until="commit")
    return shown_ms(page)


def log_in(page, url: str) -> str:
    """Leaves the console again, so that no page calls the broker."""
    page.goto(url)
    page.locator(".tile").first.wait_for()
    page.goto("about:blank")
    time.sleep(1)  # the jobs of that page end
    return url.split("#")[0]


def open_page(page, url: str, route: str, selector: str) -> float:
    return load(page, f"{log_in(page, url)}#/{route}", selector)


def calls(page, url: str, route: str, seconds: str) -> list[dict]:
    origin, made = log_in(page, url), []
    began = time.monotonic()

    def note(request) -> None:
        if request.method == "POST":
            made.append({"at": time.monotonic() - began,
                         "path": request.url[len(origin) - 1:],
                         "body": request.post_data})

    page.on("request", note)
    page.goto(f"{origin}#/{route}")
    page.wait_for_timeout(1000 * float(seconds))
    return made


def main(action: str, *words: str) -> None:
    with browser.chromium() as chromium:
        page = chromium.new_page(viewport=browser.WIDE)
        time.sleep(1.5)  # a new browser is busy with its own start
        work = {"load": load, "open": open_page, "calls": calls}[action]
        print(json.dumps(work(page, *words)))


if __name__ == "__main__":
    main(*sys.argv[1:])
