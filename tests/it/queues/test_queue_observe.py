"""Queues in SQL, in `cluster status` and `doctor`, and in the metrics."""
import contextlib
import json

import pytest

import calls
import share
from http_clients import LISTENER, Pages, value
from records import batch
from secure import BOSS, running
from suite import REAL_PLUGIN_TIME
from waiting import until

pytestmark = pytest.mark.ours

ROUTER = """return { api = 1, route = function(record)
  assert(record.value ~= "bad")
  while record.value == "endless" do end
  return { key = record.value, to = record.value == "video" and "gpu-*",
           at = record.value == "later" and 4102444800000 }
end }"""
CONFIG = """return { groups = { ["routed*"] = {
  queue = { start = "earliest", router = "jobs", dead_letter = false } } } }"""


@contextlib.contextmanager
def routing(folder, **settings):
    (folder / "plugins").mkdir()
    (folder / "plugins/jobs.lua").write_text(ROUTER)
    (folder / "config.lua").write_text(CONFIG)
    with running(**{"limits.loops": 2, **LISTENER, **settings}) as started:
        started.run("apply", "--yes", "--config", folder / "config.lua")
        yield started


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with routing(tmp_path_factory.mktemp("queues")) as started:
        yield started


def join(site, name, values, **configs):
    """A member of a new group, for a new topic of the same name."""
    with site.connect(BOSS) as raw:
        calls.create(raw, name)
        for at in range(0, len(values), 10000):
            calls.append(raw, name, batch(values[at:at + 10000]))
        share.configure(raw, name, **{"start": "earliest", **configs})
    return share.Member(site.bootstrap, name, name,
                        connect=lambda _: site.connect(BOSS))


def rows(site, query):
    return [tuple(json.loads(line).values())
            for line in site.run("sql", "--json", query).splitlines()]


def problem(site, member):
    """The text and the remedy for the member's queue."""
    member.fetch()
    return "".join(
        "{text}; {remedy}".format(**row) for row in calls.ask(
            site.data / "admin.sock", {"verb": "live.problems"})
        if row.get("topic") == member.group)


def test_each_open_record_says_why_it_waits(site):
    where = "where group_id = 'routed'"
    pages = Pages(site.broker)
    accepted = value(pages.metrics(), "queue_events_total", event="accepted")
    with join(site, "routed", b"ok a a later video bad".split()) as member:
        member.acknowledge(member.take(2)[:1])
        assert rows(site, f"""select offset, state, due_at > now(), blocked_by,
                route_to, member_id from queue_records {where}""") == [
            (1, "held", 1, None, None, member.id),
            (2, "blocked", None, 1, None, None),
            (3, "delayed", 1, None, None, None),
            (4, "ready", None, None, "gpu-*", None),
            (5, "failed", None, None, None, None)]
        assert rows(site, f"""select start_offset, next_offset, open, ready,
            held, delayed, blocked, failed, dead, broker from queues {where}
            """) == [(1, 6, 5, 1, 1, 1, 1, 1, 0, 1)]
        for command in ["cluster", "status"], ["doctor"]:
            told = " ".join(site.remote().run(*command)[1].split())
            assert 'group "routed", topic "routed": records stay open' in told
        metrics = pages.metrics()
        assert value(metrics, "problems", kind="queue") >= 1
        assert value(metrics, "queue_records", state="blocked") == 1
    until(lambda: rows(site, f"select workers, open, ready from queues {where}")
          == [(0, 5, 5)])
    assert value(pages.metrics(), "queue_events_total",
                 event="accepted") == accepted + 1


def test_a_route_without_a_member_is_a_problem(site):
    with join(site, "routed-to", [b"video"]) as member:
        assert '"gpu-*", which' in until(lambda: problem(site, member))


def test_a_full_window_is_a_problem_until_it_has_room(site):
    with join(site, "window", [b"a"] * 101, window=100) as member:
        jobs = member.take(100)
        assert "raise the queue's `window`" in problem(site, member)
        member.acknowledge(jobs)
        assert not problem(site, member)


def test_a_short_lock_is_a_problem_until_jobs_are_accepted(site):
    with join(site, "short", [b"a"], lock_ms=1000, deliveries=100) as member:
        member.take(1)
        until(lambda: "raise the queue's `lock`" in problem(site, member))
        with site.connect(BOSS) as raw:
            share.configure(raw, "short", lock_ms=None)
        member.disconnect()
        member.acknowledge(member.take(1))
        assert not problem(site, member)


def test_doctor_gives_share_groups_their_own_remedies(site):
    def told():
        return " ".join(site.remote().run("doctor")[1].split())

    with join(site, "late", [b"a", b"b"], start="latest") as member:
        until(lambda: member.fetch() or rows(
            site, "select * from lag where group_id = 'late' and offset = 2"))
    assert 'older records -> set start = "earliest" in' in told()
    with site.connect(BOSS) as raw:
        calls.append(raw, "late", batch([b"c"]))
    site.run("topic", "trim", "late", "--before", "end", "--yes")
    assert "deleted" not in told()  # a confirmed trim is accepted already


def test_a_missing_dead_letter_topic_is_a_problem(site):
    with join(site, "dead", [b"a"],
              **{"errors.deadletterqueue.topic.name": "nowhere"}) as member:
        member.acknowledge(member.take(1), share.REJECT)
        assert "nowhere" in until(lambda: problem(site, member))
        site.run("topic", "delete", "dead", "--yes")


@pytest.mark.slow
def test_a_disabled_router_is_a_problem(tmp_path):
    with routing(tmp_path, **REAL_PLUGIN_TIME) as site, join(
            site, "routed", [b"endless"] * 500) as member:
        until(lambda: "waits for a plugin" in problem(site, member), 60)


@pytest.mark.slow
def test_the_bound_of_memory_is_a_problem(tmp_path):
    jobs = batch([b"later"] * 20000)
    with (routing(tmp_path, **{"limits.memory": "64MiB"}) as site,
          site.connect(BOSS) as raw):
        calls.create(raw, "routed", 60)
        for partition in range(60):
            calls.append(raw, "routed", *[jobs] * 4, partition=partition)
        with share.Member(site.bootstrap, "routed", "routed",
                          connect=lambda _: site.connect(BOSS)) as member:
            until(lambda: "limits.memory" in problem(site, member), 100)


@pytest.mark.parametrize("count", [
    1500, pytest.param(100_000, marks=pytest.mark.slow)])
def test_portions_have_each_record_once(site, count):
    name = f"routed{count}"
    with join(site, name, [b"a"] * (count - 1) + [b"b"]) as member:
        member.take(2)
        assert rows(site, f"""select count(*), count(distinct offset)
            from queue_records where topic = '{name}'""") == [(count, count)]


def test_a_user_needs_rights_on_the_group_and_the_topic(site):
    users = {"both": ("mine", "mine"), "topic": ("mine", "other"),
             "group": ("other", "mine")}
    with join(site, "mine", [b"a", b"b", b"c"]) as member:
        member.take(2)
        for user, (topic, group) in users.items():
            site.add_user(user, "--read", topic, "--group", group)
            remote, may = site.remote(user), user == "both"
            code, out, error = remote.run(
                "consume", "mine", "--queue", "mine", "--count", 1)
            assert (code, out) == ((0, "c\n") if may else (1, "")), error
            assert may or "acl why" in error
            assert len(remote.rows("select * from queues")) == may
            assert len(remote.rows("select * from queue_records")) == 2 * may
            with site.connect(user) as raw:
                assert len(calls.verb(raw, "live.queues")[:-1]) == may
    for user in users:
        assert len(site.remote(user).rows("select * from queues")) == (
            user == "both")
