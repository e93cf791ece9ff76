"""Expired work of queues and pipelines: retention waits for it, or the table
`losses` has it."""
import os
import pathlib
import signal
import time

import pytest

import calls
import share
import tiering
import txn
from http_clients import LISTENER, Pages, value
from pipelines import Operator
from records import batch
from secure import Secure
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

HOUR_MS = 3_600_000
PIPELINE = "tidemark.pipeline.p"
SETTINGS = {"storage.retention_check": "100ms", **LISTENER}
PICKY = """return { api = 1, on_record = function(record)
  assert(record.value ~= "bad")
  if record.value == "slow" then
    if record.offset == 0 then tm.log.warn("it has begun") end
    for _ = 1, 30000 do end
  end
end }"""


class Site(Operator):
    """The topic t, with the queue q or the pipeline p. The pattern * does not
    declare q, so retention does not wait for it."""

    def __init__(self, path, broker):
        super().__init__(path, broker.dir())
        self.broker = broker
        self.parts = {"hours": 100, "topic": "", "queue": "*", "more": "",
                      "pipeline": None}
        self.declare()

    def declare(self, **parts):
        self.parts |= parts
        hours, topic, queue, more, pipeline = self.parts.values()
        self.apply(
            f"topics = {{ out = {{}}, t = {{ partitions = 1, config = {{ "
            f"['retention.ms'] = '{hours}h', {topic} }} }} }} {more}\n"
            f"groups = {{ ['{queue}'] = {{ queue = {{ start = 'earliest', "
            "lock = '1h' } } }\n"
            + ("" if pipeline is None else
               "pipelines = { p = { to = 'out', "
               + ("" if "from" in pipeline else "from = 't', ")
               + pipeline + " } }"), picky=PICKY)

    def call(self, request, *args, **more):
        with Connection(self.broker.bootstrap) as raw:
            return request(raw, *args, **more)

    def put(self, count, hours=10, text=b"x"):
        at = int(time.time() * 1000 - hours * HOUR_MS)
        self.call(calls.append, "t", batch([text] * count, timestamp=at))

    def query(self, text):
        return [tuple(row.values()) for row in self.rows("sql", text)]

    def await_start(self, offset):
        until(lambda: self.query("select live_log_start('t', 0)")
              == [(offset,)])

    def expire(self, end):
        self.declare(hours=1)
        self.await_start(end)

    def await_wait(self, start):
        until(lambda: self.problems() == [("retention", "waits")])
        self.await_start(start)

    def member(self):
        return share.Member(self.broker.bootstrap, "q", "t")

    def await_offset(self, group, offset, member=None):
        def is_there():
            assert not member or not member.fetch(wait=20)
            return self.call(calls.committed, group).get(("t", 0)) == offset
        until(is_there)

    def visit(self, offset=0):
        """A worker comes, finds no job, and leaves."""
        with self.member() as member:
            self.await_offset("q", offset, member)

    def losses(self):
        return self.query(
            "select reader, first_offset, end_offset, cause, "
            "accepted_at is not null from losses order by 1, 2, 3")

    def problems(self):
        return [(row["problem"], row["cause"])
                for row in self.rows("cluster", "status")
                if row.get("problem") in ("lost_work", "retention")]

    def doctor(self, code):
        return " ".join(self.run("doctor", code=code).split())

    def accept(self, topic="t", *flags):
        self.run("cluster", "accept-loss", topic, "--yes", *flags)

    def crash(self):
        self.broker.kill()
        self.broker.restart()


@pytest.fixture
def site(start_broker, tmp_path):
    return Site(tmp_path, start_broker(**SETTINGS))


def test_the_loss_of_a_queue_that_is_not_declared_is_kept(site):
    pages = Pages(site.broker)
    site.put(10)
    with site.member() as member:
        jobs = member.take(6)
        member.acknowledge(jobs[:2] + jobs[3:5])
    site.expire(10)
    assert value(pages.metrics(), "problems", kind="lost_work") == 1
    assert 'that queue "q" has not finished' in site.broker.log()
    assert pages.get("/health")[0] == 200
    assert site.run("cluster", "status").endswith("All copies are in sync.\n")
    site.crash()
    site.put(5)
    site.await_start(15)
    site.visit(15)
    assert site.losses() == [("q", 2, 3, "retention", 0),
                             ("q", 5, 15, "retention", 0)]
    assert 'queue "q" has lost work: 11 offsets' in site.doctor(1)
    site.accept()
    assert site.problems() == []
    site.put(1)
    site.await_start(16)
    assert site.losses()[1:] == [("q", 5, 15, "retention", 1),
                                 ("q", 15, 16, "retention", 0)]
    site.accept()
    site.crash()
    site.doctor(0)


def test_retention_waits_for_the_jobs_of_a_declared_queue(site):
    site.declare(queue="q")
    site.put(10)
    with site.member() as member:
        jobs = member.take(6)
        member.acknowledge(jobs[:2] + jobs[3:])
    site.declare(hours=1)
    site.await_wait(0)
    told = site.doctor(1)
    assert 'waits for queue "q"' in told and "tidemark group delete q" in told
    assert value(Pages(site.broker).metrics(), "problems",
                 kind="retention") == 1
    site.crash()
    site.await_wait(0)
    with site.member() as member:
        jobs = member.take(5)
        assert share.offsets(jobs) == [2, 6, 7, 8, 9]
        member.acknowledge(jobs)
    site.await_start(10)
    assert site.problems() == [] and site.losses() == []


@pytest.mark.parametrize("release", ["delete", "keep", "undeclare"])
def test_a_wait_ends_without_the_workers(site, release):
    site.declare(queue="q*", hours=1)
    site.visit()
    site.put(3)
    site.await_wait(0)
    if release == "delete":
        site.run("group", "delete", "q", "--yes")
    else:
        site.declare(**{"hours": 100} if release == "keep" else {"queue": "*"})
    site.await_start(0 if release == "keep" else 3)
    until(lambda: ("retention", "waits") not in site.problems())


def test_retention_waits_for_a_failing_pipeline(site):
    site.declare(more="topics.out.config = { ['retention.ms'] = -1 }")
    site.put(3)
    site.declare(pipeline="processor = 'picky'")
    site.await_offset(PIPELINE, 3)
    site.put(4, text=b"bad")
    site.declare(hours=1)
    site.await_wait(0)
    assert 'waits for pipeline "p"' in site.doctor(1)
    site.declare(pipeline="")
    assert site.values("out", 4) == ["bad"] * 4
    site.await_start(7)
    assert site.losses() == []


def test_retention_waits_for_a_pipeline_that_never_ran(site):
    site.put(3)
    site.declare(pipeline="paused = true", hours=1)
    site.await_wait(0)
    site.declare(pipeline="")
    assert site.values("out", 3) == ["x"] * 3
    site.await_start(3)
    assert site.losses() == []


def test_a_trickle_of_old_jobs_stays_in_few_segments(site):
    site.declare(queue="q", hours=1)
    site.visit()
    site.put(1)
    site.await_wait(0)
    for _ in range(10):
        site.put(1)
        time.sleep(0.3)
    assert len(list(pathlib.Path(site.broker.dir()).glob("log/t-0/*.log"))) < 4
    with site.member() as member:
        member.acknowledge(member.take(11))
    site.await_start(11)


def test_retention_waits_in_a_tiered_topic(start_broker, tmp_path):
    site = Site(tmp_path, start_broker(
        **SETTINGS | tiering.folder_store(tmp_path / "store")))
    site.declare(queue="q", topic="['remote.storage.enable'] = true, "
                                  "['local.retention.ms'] = 1")
    site.visit()
    site.put(5)
    site.declare(hours=1)
    site.await_wait(0)
    site.put(5)
    tiering.await_offloaded(pathlib.Path(site.broker.dir()), "t", 10)
    with site.member() as member:
        member.acknowledge(member.take(10))
    site.await_start(10)
    assert site.losses() == []


def test_retention_by_size_is_announced_and_does_not_wait(site):
    site.declare(queue="q", topic="['segment.bytes'] = 1048576, "
                                  "['retention.bytes'] = 2000000")
    site.visit()
    for _ in range(4):
        assert site.problems() == []
        site.put(1, text=b"x" * 600_000)
    assert site.problems() == [("retention", "size")]
    site.declare(hours=1)
    until(lambda: ("retention", "waits") in site.problems())
    site.put(1, text=b"x" * 600_000)
    site.await_start(1)
    site.run("topic", "trim", "t", "--before", "3", "--yes")
    site.await_start(3)
    assert site.losses() == [("q", 0, 1, "retention", 0),
                             ("q", 1, 3, "trim", 1)]


def test_markers_and_aborted_records_are_not_work(site):
    site.declare(pipeline="")
    site.await_offset(PIPELINE, 0)
    site.visit()
    site.declare(pipeline="paused = true", hours=0)
    site.status(state="paused", pid=None)
    with txn.Producer(site.broker.bootstrap, "id") as producer:
        producer.init()
        producer.send("t", b"a", b"b")
        producer.abort()
        site.await_start(3)
        site.doctor(0)
        site.declare(pipeline="")
        site.await_offset(PIPELINE, 3)
        site.visit(3)
        assert site.losses() == []
        for end in 5, 7:
            producer.send("t", b"c")
            producer.commit()
            site.await_start(end)
    assert [row for row in site.losses() if row[0] == "q"] == [
        ("q", 3, 6, "retention", 0)]


def test_a_job_that_is_finished_after_its_deletion_is_not_lost(site):
    site.put(3)
    with site.member() as member:
        jobs = member.take(3)
        site.expire(3)
        member.acknowledge([jobs[0], jobs[2]])
    site.visit(3)
    assert site.losses() == [("q", 1, 2, "retention", 0)]


@pytest.mark.slow
def test_records_that_a_pipeline_has_fetched_are_not_lost(site):
    site.declare(pipeline="processor = 'picky'")
    pid = site.pid()
    site.put(20_000, text=b"slow")
    until(lambda: "it has begun" in site.broker.log())
    os.kill(pid, signal.SIGSTOP)
    site.call(calls.delete_records, "t", 20_000)
    assert site.losses()
    os.kill(pid, signal.SIGCONT)
    site.await_offset(PIPELINE, 20_000)
    assert site.losses() == []


def test_a_reader_of_a_view_loses_no_records_that_it_has_passed(site):
    site.declare(
        more="views = { v = { from = 't', where = { key = 'wanted' } } }",
        pipeline="from = 'v'")
    site.put(3)
    until(lambda: site.call(calls.committed, PIPELINE) == {("v", 0): 3})
    site.declare(pipeline="from = 'v', paused = true")
    site.status(state="paused", pid=None)
    site.put(1)
    site.declare(hours=1)
    site.await_wait(0)
    site.call(calls.delete_records, "t", 4)
    site.accept("v")
    assert site.losses() == [(PIPELINE, 3, 4, "client", 1)]


def test_trims_and_resets_are_accepted_already(site):
    site.visit()
    site.put(10)
    site.call(calls.commit, "consumers", "t", 0)
    site.run("topic", "trim", "t", "--before", "3", "--yes")
    site.run("group", "reset", "q", "--to", "end", "--yes")
    assert site.losses() == [("q", 0, 3, "trim", 1), ("q", 3, 10, "reset", 1)]
    assert site.problems() == []
    site.run("group", "reset", "q", "--shift", "-4", "--yes")
    site.expire(10)
    assert site.losses()[1:] == [("q", 3, 6, "reset", 1),
                                 ("q", 6, 10, "retention", 0)]


def test_nobody_has_confirmed_the_deletion_by_another_client(site):
    site.put(5)
    with site.member() as member:
        member.acknowledge(member.take(2))
    site.call(calls.delete_records, "t", 2)
    assert site.losses() == []
    site.call(calls.delete_records, "t", 5)
    site.crash()
    site.visit(5)
    assert site.losses() == [("q", 2, 5, "client", 0)]
    assert "DeleteRecords" in (text := site.doctor(1)) and "Raise" not in text
    site.accept()
    site.doctor(0)


def test_a_loss_outlives_its_topic_and_the_next_one_of_that_name(site):
    site.visit()
    site.put(3)
    site.expire(3)
    site.call(calls.delete, "t")
    site.call(calls.create, "t")
    site.put(3)
    with site.member() as member:
        member.acknowledge(member.take(3))
    site.call(calls.delete, "t")
    site.apply("topics = { a = {}, out = {} }\n"
               "pipelines = { t = { from = 'a', to = 'out', paused = true } }")
    assert site.problems() == [("lost_work", "retention")]
    site.accept()
    assert site.losses() == [("q", 0, 3, "retention", 1)]


def test_retention_waits_while_output_is_too_old_for_its_target(site):
    site.declare(hours=2000, pipeline="")
    site.put(5, hours=1000)
    site.status(says="retention")
    site.declare(hours=1, pipeline="paused = true")
    site.await_wait(0)
    site.declare(more="topics.out.config = { ['retention.ms'] = -1 }",
                 pipeline="")
    assert site.values("out", 5) == ["x"] * 5
    assert site.losses() == []


def test_output_that_expires_in_a_copied_folder_is_not_lost(site):
    site.declare(pipeline="")
    site.put(5, hours=0)
    site.await_offset(PIPELINE, 5)
    time.sleep(2.1)
    for path in pathlib.Path(site.broker.dir()).glob("log/out-0/*.log"):
        path.touch()  # as a restore does
    site.declare(more="topics.out.config = { ['retention.ms'] = '2s' }")
    until(lambda: site.query("select live_log_start('out', 0)") != [(0,)])
    assert site.losses() == []


def test_a_user_sees_only_the_losses_of_its_groups(start_broker):
    secure = Secure(start_broker(SECURE="1"))
    secure.add_user("boss", "--superuser")
    with secure.connect("boss") as raw:
        calls.create(raw, "t")
        calls.append(raw, "t", batch([b"x"]))
        for group in "mine", "other":
            share.configure(raw, group, start="earliest")
            with share.Member(secure.bootstrap, group, "t",
                              connect=lambda _: secure.connect("boss")) as one:
                one.take(1)
        calls.delete_records(raw, "t", 1)
    secure.add_user("ann")
    secure.run("acl", "allow", "User:ann", "describe", "--topic", "t")
    secure.run("acl", "allow", "User:ann", "describe", "--group", "mine")
    ann = secure.remote("ann")
    for table in "losses", "loss_checks":
        assert ann.rows(f"select reader from {table}") == [{"reader": "mine"}]
    ann.run("cluster", "accept-loss", "t", "--yes", code=1)
