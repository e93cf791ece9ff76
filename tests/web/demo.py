"""A broker with the data and traffic of a small shop, and screenshots of its
console. It ends by itself after two hours."""
import argparse
import os
import re
import subprocess
import sys

import browser
import demo_shop
from brokers import Brokers
from clients import ROOT
from secure import PASSWORD

FOLDER = ROOT / "build/web"
HANDLE = FOLDER / "demo"
SOURCES = ROOT / "core/server/console/web"
LOADED = "!document.querySelector('.loading, [aria-busy=true]')"


def current():
    if not HANDLE.exists():
        sys.exit("no demo runs: start one with tests/web/demo start")
    return Brokers(HANDLE.resolve())


def start(args):
    """starts the brokers and their clients, and prints a link"""
    stop(args)
    broker = Brokers.start(
        args.brokers, CONFIG=ROOT / "tests/web/demo.lua", LIFE=7200,
        **{"listeners.1.sasl": "true"})
    FOLDER.mkdir(parents=True, exist_ok=True)
    HANDLE.symlink_to(broker.handle)
    link(args)
    demo_shop.fill(broker, args.hostile)
    with open(broker.handle / "clients.log", "w") as log:
        subprocess.Popen(
            [sys.executable, __file__, "trade", *["--hostile"] * args.hostile],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            start_new_session=True)
    print(f"users boss and ann, password '{PASSWORD}'; --data {broker.data()}")


def trade(args):
    """runs the clients; start does this"""
    demo_shop.trade(current(), args.hostile)
    os._exit(0)  # a consumer that closes would wait for the broker


def link(_):
    """prints a new link"""
    print(current().link())


def stop(_):
    """removes the brokers and their data"""
    if HANDLE.exists():
        current().remove()
    HANDLE.unlink(missing_ok=True)


def serve_source(request):
    """Answers with the file of the tree, so that an edit needs no build."""
    path = SOURCES / request.request.url.split("/", 3)[3]
    if path.is_file():
        request.fulfill(path=path)
    else:
        request.fallback()


def settle(page, args):
    while not page.evaluate(LOADED):
        page.wait_for_timeout(100)
    page.wait_for_timeout(1000 * args.wait)


def shoot(page, path, args):
    """Saves a screenshot of a page in each look."""
    browser.go(page, path)
    page.wait_for_timeout(300)
    settle(page, args)
    for selector in args.click:
        page.locator(selector).first.click()
        settle(page, args)
    for look in args.looks.split(","):
        page.emulate_media(color_scheme="dark" if look == "dark" else "light")
        page.set_viewport_size(
            browser.NARROW if look == "narrow" else browser.WIDE)
        page.wait_for_timeout(400)
        name = re.sub(r"[^\w.]+", "-", path)[:60] or "overview"
        file = FOLDER / f"{name}-{look}.png"
        page.screenshot(path=file, full_page=not args.window)
        print(file, "is wider than its window" * (browser.overflow(page) > 0))


def shot(args):
    """saves screenshots in build/web, and prints the faults of the pages"""
    url, faults = current().link(), []
    with browser.chromium() as chromium:
        context = browser.new_context(chromium, url, faults)
        context.route(re.compile(r"\.(js|css|svg)$"), serve_source)
        page = context.new_page()
        page.goto(url.split("#")[0] if args.user else url)
        if args.user:
            browser.log_in(page, args.user)
        page.locator(".frame").wait_for()
        for path in args.paths:
            shoot(page, path, args)
        context.close()
    sys.exit("\n".join(map(str, faults)) or None)


def main():
    parser = argparse.ArgumentParser(prog="demo", description=__doc__)
    commands = parser.add_subparsers(required=True)
    of = {}
    for command in (start, link, shot, stop, trade):
        of[command] = commands.add_parser(
            command.__name__, help=command.__doc__)
        of[command].set_defaults(command=command)
    of[start].add_argument("--brokers", type=int, default=1)
    for command in (start, trade):
        of[command].add_argument("--hostile", action="store_true",
                                 help="adds hostile names and records")
    add = of[shot].add_argument
    add("paths", nargs="+", help="such as topics/orders; '' is the overview")
    add("--looks", default="light,dark,narrow")
    add("--user", help="logs in as this user")
    add("--click", action="append", default=[], metavar="SELECTOR",
        help="clicks there first, such as 'text=Create topic'; may be repeated")
    add("--wait", type=float, default=0.5, help="seconds after each step")
    add("--window", action="store_true", help="not the whole page")
    args = parser.parse_args()
    args.command(args)


if __name__ == "__main__":
    main()
