"""The console: how long its pages take in Chromium, and what an open page costs
a busy producer.

A browser usually runs on another machine than the producer. So the second case
records the calls of a real page, and repeats them without the browser."""
import contextlib
import http.client
import json
import os
import pathlib
import socket
import statistics
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Iterator

import ask
import brokers
import growth
import operator_goals
import produce
from cases import client, storing
from operator_goals import GROUPS, TOPICS, timed
from options import PAIRS, ROOT, SCALE
from results import Row, expect, progress, short, spread
from verdicts import Guard, at_least, at_most

TOPICS_MS = 1000  # the goal
FIRST_PAGE_RATIO, GROUPS_RATIO = Guard(4.79), Guard(21.4)
# The least rate beside each open page, as a ratio to that without a console.
RATE_RATIOS = {"overview": Guard(0.978), "topic": 0.98, "records": Guard(0.75)}
PARTITIONS = 16  # that each group reads
CYCLE_S = 10  # a page repeats all its calls within this time
RECORDS = 1_500_000
PAGES = {"overview": "", "topic": "topics/t", "records": "topics/t/records"}


def link(broker: brokers.Tidemark) -> str:
    return json.loads(timed(broker, "console", "--json")[1][0])["url"]


def in_browser(*words: object):
    done = subprocess.run(
        [ROOT / "tests/web/python", ROOT / "tests/bench/console_tab.py",
         *map(str, words)], capture_output=True, text=True, timeout=300)
    if done.returncode:
        raise RuntimeError(f"Chromium: {done.stderr.strip()[-300:]}")
    return json.loads(done.stdout)


def page_row(title: str, reference: str, turns: list[tuple[float, float]],
             most: float) -> Row:
    """turns: the milliseconds of the page, and those of its reference.
    most: a goal in milliseconds, or a guard of the ratio."""
    ours = [page for page, _ in turns]
    ratios = [page / ms for page, ms in turns]
    judged, unit = ((ratios, f"ms, x {reference}") if isinstance(most, Guard)
                    else (ours, "ms"))
    return Row({"page": title, "ms": spread(ours), "reference": reference,
                "its ms": short(statistics.median(ms for _, ms in turns)),
                "ratio": spread(ratios)}, turns,
               at_most(statistics.median(judged), most, f"{title}: {unit}"))


def first_page(broker: growth.Broker) -> tuple[float, float]:
    url = link(broker)
    return (in_browser("load", url, ".tile"),
            in_browser("load", url.split("#")[0] + "licences.txt", "pre"))


def fill(broker: growth.Broker) -> None:
    """Each group is behind, the last one furthest."""
    operator_goals.apply(broker)
    producer = produce.Producer(broker.port)
    for _ in range(GROUPS):
        producer.send("t", produce.batch(b"x"), range(PARTITIONS))
        producer.receive()
    for i in range(GROUPS):
        ask.commit_to_all(broker.port, f"g{i:04}", "t", PARTITIONS,
                          GROUPS - 1 - i)
    timed(broker, "sql", "select 1")  # waits until meta.db has the commits
    os.sync()


def run_pages() -> Iterator[Row]:
    with growth.starter() as start:
        broker = start()
        ask.create_topic(broker.port, "t", {}, PARTITIONS)
        progress("the first page")
        yield page_row("the overview, from the link", "a text file",
                       [first_page(broker) for _ in range(PAIRS)],
                       FIRST_PAGE_RATIO)
        fill(broker)
        for noun, count, first, most in (
                ("topic", TOPICS, "t0", TOPICS_MS),
                ("group", GROUPS, f"g{GROUPS - 1:04}", GROUPS_RATIO)):
            progress(f"the list of {noun}s")
            row = f'tbody a[href="#/{noun}s/{first}"]'
            turns = [(in_browser("open", link(broker), f"{noun}s", row),
                      1000 * timed(broker, noun, "list")[0])
                     for _ in range(PAIRS)]
            yield page_row(f"{count:,} {noun}s", f"`tidemark {noun} list`",
                           turns, most)


class Tab:
    """Repeats the calls of a page, from `start_s` of their cycle on."""

    def __init__(self, url: str, calls: list[dict], start_s: float) -> None:
        parts = urllib.parse.urlsplit(url)
        self.host, self.is_over = parts.netloc, threading.Event()
        self.headers = {"Content-Type": "application/json",
                        "Origin": f"http://{self.host}"}
        self.sockets: list[socket.socket] = []
        self.last_lines: list[bytes] = []
        login = self.post("/api/login", json.dumps(
            {"token": parts.fragment.removeprefix("token=")}))
        self.headers |= {"Cookie": login.headers["Set-Cookie"].split(";")[0],
                         "X-CSRF-Token": json.load(login)["csrf"]}
        self.threads = [threading.Thread(target=self.repeat, args=(
            call, 0 if '"follow":true' in call["body"]
            else (call["at"] - start_s) % CYCLE_S)) for call in calls]
        for thread in self.threads:
            thread.start()

    def post(self, path: str, body: str) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.host, timeout=60)
        connection.request("POST", path, body, self.headers)
        self.sockets.append(connection.sock)
        return connection.getresponse()

    def repeat(self, call: dict, wait_s: float) -> None:
        while not self.is_over.wait(wait_s):
            with contextlib.suppress(OSError, http.client.HTTPException):
                answer = self.post(call["path"], call["body"])
                self.last_lines += answer.read().splitlines()[-1:]
            wait_s = CYCLE_S

    def close(self) -> None:
        self.is_over.set()
        while any(thread.is_alive() for thread in self.threads):
            for open_socket in self.sockets:
                with contextlib.suppress(OSError):
                    open_socket.shutdown(socket.SHUT_RDWR)
            time.sleep(0.01)
        expect([line for line in self.last_lines if b'"error"' in line], [],
               "errors of the page's calls")


def jobs_cpu_s(pid: int) -> float:
    """Waits until the broker's jobs have ended, because only those count."""
    tasks = pathlib.Path(f"/proc/{pid}/task")
    ask.wait_for("the jobs end", lambda: not any(
        path.read_text() for path in tasks.glob("*/children")))
    fields = tasks.with_name("stat").read_text().rpartition(")")[2].split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def produce_beside(calls: list[dict] | None,
                   start_s: float) -> dict[str, float]:
    """Without calls, the broker has no console."""
    broker, count = brokers.Tidemark(), int(RECORDS * SCALE)
    with contextlib.ExitStack() as stack:
        stack.callback(broker.end)
        broker.begin()
        brokers.touch_memory(250 * count)
        with contextlib.ExitStack() as tabs, storing(broker, count):
            if calls:
                tabs.callback(Tab(link(broker), calls, start_s).close)
            rate = client(broker, count, "requests", "produce", broker.port,
                          broker.topic, count)["rate"]
        return {"rate": rate, "seconds": count / rate,
                "jobs_s": jobs_cpu_s(broker.pid)}


def record(route: str) -> list[dict]:
    broker = brokers.Tidemark()
    try:
        broker.begin()
        return in_browser("calls", link(broker), route, CYCLE_S)
    finally:
        broker.end()


def run_beside() -> Iterator[Row]:
    pages = {"": None, **{name: record(route) for name, route in PAGES.items()}}
    count, turns = 3 * PAIRS, []
    for i in range(count):
        progress(f"turn {i + 1} of {count}")
        turns.append({name: produce_beside(pages[name], i * CYCLE_S / count)
                      for name in sorted(pages, reverse=bool(i % 2))})
    for name in PAGES:
        runs = [turn[name] for turn in turns]
        ratios = [turn[name]["rate"] / turn[""]["rate"] for turn in turns]
        share = sum(run["jobs_s"] for run in runs) / sum(
            run["seconds"] for run in runs)
        yield Row({"open page": name,
                   "records a second": spread([run["rate"] for run in runs]),
                   "ratio to a broker without a console": spread(ratios),
                   "CPU of the page's jobs, % of a core": short(100 * share)},
                  runs, at_least(statistics.median(ratios), RATE_RATIOS[name],
                                 f"{name}: rate, x no console"))
