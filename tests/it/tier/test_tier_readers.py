"""Queues, pipelines, mirrors and our commands wait for the store."""
import contextlib
import json
import pathlib
import sqlite3
import subprocess
import time

import pytest

import calls
import clients
import mirrors
import ordering
import share
import tiering
from launcher import Broker
from records import batch
from s3_mock import S3Mock
from tiering import TIERED, await_offloaded, away, folder_store
from waiting import BEFORE_TIMERS, until

pytestmark = pytest.mark.ours

WAITS = "waits for the store of tiered storage"
QUICK = {"storage.retention_check": "200ms",
         "coordinator.initial_rebalance_delay": 0}
LUA_TIERED = ('config = { ["remote.storage.enable"] = true, '
              '["local.retention.ms"] = "1ms", ["retention.ms"] = -1 }')


class Site(mirrors.Site):
    def __init__(self, path, start_broker, config="", store=None):
        path.mkdir(exist_ok=True)
        self.store = path / "store"
        super().__init__(path, start_broker, config,
                         **QUICK | (store or folder_store(self.store)))
        until(lambda: tiering.starts(self.data, "") is None,
              ignore=sqlite3.OperationalError, what="the tables in meta.db")

    def append(self, topic, values, **options):
        with self.connect() as raw:
            calls.append(raw, topic, batch(values, **options))

    def create(self, topic, *batches):
        """A topic whose batches only the store has."""
        with self.connect() as raw:
            calls.create(raw, topic, **TIERED)
            calls.append(raw, topic, *map(batch, batches))
        await_offloaded(self.data, topic, sum(map(len, batches)))

    def join(self, topic, start="earliest", **configs):
        with self.connect() as raw:
            share.configure(raw, topic, start=start, **configs)
        return share.Member(self.bootstrap, topic, topic)

    def await_problem(self, words, member):
        def is_reported():
            assert not member.fetch()
            return words in str(calls.ask(pathlib.Path(self.data, "admin.sock"),
                                          {"verb": "live.problems"}))
        until(is_reported)

    def await_finished(self, member, end):
        until(lambda: not member.fetch() and self.rows(
            "sql", f"select 1 from queue_positions where next_offset = {end} "
            f"and open_records = 0 and group_id = '{member.group}'"))

    def restart(self):
        self.broker.kill()
        self.broker.restart()

    @contextlib.contextmanager
    def running(self, *args):
        """Gives a command's process, and a function that reads its stderr."""
        errors = self.path / f"{args[-1]}.errors"
        with errors.open("w") as file, subprocess.Popen(
                [clients.PROGRAM, *args, "--data", self.data], text=True,
                stdout=subprocess.PIPE, stderr=file) as process:
            try:
                yield process, errors.read_text
            finally:
                process.kill()


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with mirrors.starter(Broker) as start:
        yield Site(tmp_path_factory.mktemp("readers"), start)


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path / "site", start_broker)


def values_of(jobs):
    return [(job.value, job.deliveries) for job in jobs]


def test_a_queue_waits_without_using_a_delivery(shared):
    shared.create("jobs", [b"a", b"b"])
    with shared.join("jobs") as member:
        with away(shared.store):
            shared.await_problem(WAITS, member)
        assert values_of(member.take(2)) == [(b"a", 1), (b"b", 1)]


def test_a_queue_keeps_its_start_time_while_it_waits(shared):
    with shared.connect() as raw:
        calls.create(raw, "timed", **TIERED)
    now = time.time_ns() // 1_000_000
    shared.append("timed", [b"old"], timestamp=now - 7_200_000)
    shared.append("timed", [b"new"], timestamp=now)
    await_offloaded(shared.data, "timed", 2)
    # The record is too old for a search that begins when the store is back.
    seconds = int(time.time() - now / 1000) + 3
    with shared.join("timed", f"by_duration:PT{seconds}S") as member:
        with away(shared.store):
            assert not member.fetch(wait=500)
            if time.time() > now / 1000 + seconds:
                pytest.skip("the first search may have come too late")
            until(lambda: member.fetch() or time.time() > now / 1000 + seconds)
        assert values_of(member.take(1)) == [(b"new", 1)]


def test_dead_letters_wait_for_their_records(site):
    site.create("jobs", [b"a"])
    with site.join("jobs", **{
            "errors.deadletterqueue.topic.name": "dlq.jobs",
            "errors.deadletterqueue.copy.record.enable": "true"}) as member:
        member.acknowledge(member.take(1), share.REJECT)
    with contextlib.ExitStack() as stack:
        with away(site.store):
            site.restart()
            with site.connect() as raw:
                calls.create(raw, "dlq.jobs", **{
                    "errors.deadletterqueue.group.enable": "true"})
            member = stack.enter_context(site.join("jobs"))
            site.await_problem("dead records from the store", member)
        assert site.values("dlq.jobs", 1) == ["a"]


def test_a_slow_store_gives_no_error_and_no_second_load(tmp_path, start_broker):
    with S3Mock() as s3:
        site = Site(tmp_path, start_broker, store=s3.settings())
        site.create("jobs", *[[bytes(10_000)] * 50] * 12)
        s3.delay, before = 0.05, s3.counts["bytes_out"]
        with site.join("jobs") as member, site.connect() as raw:
            session, jobs, fetches = share.Session(raw, "jobs"), [], 0
            place, = member.assigned
            while len(jobs) < 600 and fetches < 100:
                answer = session.fetch({place: []}, wait=20_000)
                assert not any(part["ErrorCode"]
                               for part in share.parts(answer).values())
                jobs += share.jobs_of(answer)
                fetches += 1
        assert share.offsets(jobs) == list(range(600))
        assert s3.counts["bytes_out"] - before < 1.5 * 6_000_000

        site.create("late", [b"a"])
        s3.fail("hang", method="GET", match="late")
        with site.running("consume", "--to", "end", "late") as (process, told):
            until(lambda: WAITS in told())
            s3.heal()
            assert process.communicate(timeout=60)[0] == "a\n"


def test_readers_get_past_lost_objects(site):
    site.create("jobs", [b"0"])
    for end in 2, 3, 4:
        site.append("jobs", [str(end - 1).encode()])
        await_offloaded(site.data, "jobs", end)
    with site.join("jobs") as member:  # so that all four are open
        member.acknowledge(member.take(4), share.RELEASE)
    for name in tiering.object_names(site.data, "jobs")[1::2]:
        (site.store / name).unlink()
    site.restart()  # empties the cache
    site.run("cluster", "verify", code=1)
    site.run("cluster", "accept-loss", "jobs", "--yes")
    assert site.values("jobs") == ["0", "2"]
    with site.connect() as raw:
        share.configure(raw, "new", start="earliest")
    for group in "jobs", "new":
        with share.Member(site.bootstrap, group, "jobs") as member:
            jobs = member.take(2)
            assert share.offsets(jobs) == [0, 2]
            member.acknowledge(jobs)
            site.await_finished(member, 4)


@pytest.mark.parametrize("how", [["--to", "end"], ["--queue", "workers"]])
def test_consume_says_that_it_waits(shared, how):
    topic = "said" + how[0]
    shared.create(topic, [b"a", b"b"])
    with shared.connect() as raw:
        share.configure(raw, "workers", start="earliest")
    with contextlib.ExitStack() as stack:
        with away(shared.store):
            process, told = stack.enter_context(
                shared.running("consume", "--count", "2", *how, topic))
            until(lambda: WAITS in told())
        assert process.communicate(timeout=60)[0] == "a\nb\n"
        assert process.returncode == 0


def test_a_search_by_time_names_the_store(shared):
    shared.create("sought", [b"a"])
    with away(shared.store), shared.running(
            "consume", "--from", "2020-01-01", "sought") as (process, told):
        assert process.wait(timeout=100) == 1
        assert "store of tiered storage" in told()


def test_pipelines_wait_for_the_store(site):
    topics = (f"topics = {{ orders = {{ {LUA_TIERED} }}, payments = {{}}, "
              "paid = {}, unpaid = {}, out = {} }\n")
    site.apply(topics)
    old = time.time_ns() // 1_000_000 - 3_600_000
    for i in range(3):
        for topic in "orders", "payments":
            site.append(topic, [b"{}"], key=b"k%d" % i,
                        timestamp=old + i * 60_000)
    await_offloaded(site.data, "orders", 3)
    with away(site.store):
        site.apply(topics + """pipelines = {
          p = { from = "orders", to = "out" },
          j = { from = { "orders", "payments" }, to = { "paid", "unpaid" },
            processor = { "join", within = "1s", grace = "1s",
              unmatched = "unpaid" } } }""")
        for name in "pj":
            until(lambda name=name: WAITS in (site.status(name)["error"] or ""))
        site.status("j", state="running", state_keys=3)
    assert len(site.read("paid", 3)) == len(site.read("out", 3)) == 3
    site.status("j", state_keys=0, late=0, error=None)
    site.status("p", state="running", error=None)
    assert not site.read("unpaid")
    assert "is failing" not in site.broker.log()
    assert "cannot be tiered" in site.run(
        "topic", "alter", "j.state", "--config", "remote.storage.enable=true",
        code=1)


def test_a_barrier_waits_for_a_reader_in_the_store(site):
    site.apply(ordering.declare("t", 1, more=LUA_TIERED))
    with site.connect() as raw:
        reader = ordering.Reader(raw, "g", "t")
        ordering.put(raw, "t", 2)
        reader.commit(1)
        await_offloaded(site.data, "t", 2)
        with away(site.store), ordering.Applying(
                site.path, site.data,
                ordering.declare("t", 2, more=LUA_TIERED)) as applying:
            until(lambda: site.rows(
                "sql", "select 1 from barrier_readers where group_id = 'g'"))
            site.send("t", {"key": "k", "value": "v"})
            assert applying.process.poll() is None
            reader.commit(3)
            applying.end()


def test_a_standby_copies_history_and_tiers_it(tmp_path, start_broker):
    source = Site(tmp_path / "source", start_broker)
    source.apply(f"""topics = {{ t = {{ {LUA_TIERED}, serializers = {{
        {{ "redact", mask = {{ "card" }}, on = "fetch" }} }} }} }}""")
    wanted = [json.dumps({"n": n}, separators=",:") for n in range(5)]
    source.send("t", *wanted[:3])
    await_offloaded(source.data, "t", 3)
    with away(source.store):
        copy = Site(tmp_path / "copy", start_broker,
                    mirrors.setting(source.bootstrap))
        copy.mirrored("t", says="cannot read the store")
    assert copy.values("t", 3) == wanted[:3]
    assert tiering.starts(copy.data, "t") is None

    copy.run("topic", "alter", "t", "--config", "remote.storage.enable=true",
             "--config", "local.retention.ms=1")
    copy.apply(mirrors.setting(source.bootstrap) +
               'views = { v = { from = "t", select = { "n" } } }')
    await_offloaded(copy.data, "t", 3)
    assert copy.values("t") == copy.values("v") == wanted[:3]
    with copy.join("t") as member:
        member.acknowledge(member.take(3))
        copy.await_finished(member, 3)
    with away(copy.store):
        copy.restart()
        copy.mirrored("t", says=WAITS)
    source.send("t", wanted[3])
    assert copy.values("t", 4) == wanted[:4]
    with source.connect() as raw:
        calls.trim(raw, "t", 1)
    until(lambda: tiering.starts(copy.data, "t")[0] == 1)

    await_offloaded(copy.data, "t", 4)
    copy.mirrored("t", lag=0)
    copy.run("mirror", "promote", "old", "--yes", "--force")
    copy.send("t", wanted[4])
    await_offloaded(copy.data, "t", 5)
    assert copy.values("t") == wanted[1:]


def test_verify_reads_several_objects_at_once(tmp_path, start_broker):
    with S3Mock() as s3:
        site = Site(tmp_path, start_broker, store=s3.settings())
        site.create("t", *[[bytes(600_000)]] * 3)
        s3.fail("hang", count=3, method="GET", match="/log/")
        with site.running("cluster", "verify") as (process, _):
            until(lambda: s3.faults[0].count == 0, BEFORE_TIMERS)
            s3.heal()
            assert "intact" in process.communicate(timeout=60)[0]
