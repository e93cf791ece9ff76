"""Routers in a broker and in the plugin kit."""
import json
import subprocess
import time

import pytest

import records
from calls import append
from clients import PROGRAM
from plugin_folders import Served
from share import RELEASE, Member, offsets
from suite import REAL_PLUGIN_TIME
from wire import Connection

pytestmark = pytest.mark.ours

# Does as the value says. A JSON object is its answer.
OBEYS = """return { api = 1, route = function(record, ctx)
  local value = record.value
  while value == "loop" do end
  for _ = 1, value == "slow" and 200000 or 0 do end
  if value == "drop" or value == "dead_letter" then return tm[value]("told") end
  if value == "retry" and ctx.deliveries > 0 then
    return { at = ctx.failed_at + 300,
             to = ctx.group .. ctx.topic .. ctx.deliveries }
  end
  return (record:json())
end }"""
GIVES_TO = 'return { api = 1, route = function() return { to = "%s" } end }'
HOUR = 3_600_000


class Queue(Served):
    """The group g, which reads the topic t."""

    def declare(self, router, more=""):
        self.config(f"""topics = {{ t = {{ partitions = 1 }} }}
          groups = {{ ["g*"] = {{ assignor = "rack-aware", queue = {{
            start = "earliest", router = {router}, {more} }} }} }}""")

    def serve(self, router, more="", **settings):
        self.declare(router, more)
        self.start(**settings)

    def send(self, *values, **fields):
        with Connection(self.broker.bootstrap) as raw:
            append(raw, "t", records.batch(
                [json.dumps(value).encode() if isinstance(value, dict)
                 else value for value in values], **fields))

    def member(self, client_id="any"):
        return Member(self.broker.bootstrap, "g", "t", client_id=client_id)

    def stats(self):
        return next(row for row in self.rows("plugin", "stats")
                    if row["stage"] == "router")

    def kit(self, *args, lines="", status=0):
        done = subprocess.run([PROGRAM, "plugin", *args], cwd=self.path,
                              input=lines, capture_output=True, text=True,
                              timeout=60, check=False)
        assert done.returncode == status, done
        return done.stdout + done.stderr * bool(status)


@pytest.fixture
def queue(tmp_path, start_broker):
    queue = Queue(tmp_path, start_broker)
    queue.plugin("obeys", OBEYS)
    return queue


def now():
    return int(time.time() * 1000)


def gets(member, *wanted):
    """Takes these offsets, and finds no others."""
    jobs = member.take(len(wanted)) + member.fetch(wait=50)
    assert offsets(jobs) == list(wanted)
    return jobs


def idles_until(member, condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        gets(member)


def test_a_key_keeps_its_order_over_a_retry_and_a_restart(queue):
    queue.serve("'by-key'", "backoff = { '100ms' }")
    queue.send(b"", None, b"", b"", b"", b"",
               key=[b"a", b"a", b"b", None, None, b"a"])
    with queue.member() as one, queue.member() as two:
        first, *others = gets(one, 0, 2, 3, 4)
        one.acknowledge(others)
        gets(two)
        one.acknowledge([first], RELEASE)
        two.acknowledge(gets(two, 0))
    queue.broker.stop()
    queue.broker.restart()
    with queue.member() as one:
        one.acknowledge(gets(one, 1))
        gets(one, 5)


def test_a_record_waits_for_its_time_and_its_member(queue):
    queue.serve("'obeys'")
    with queue.member("gpu") as plain, queue.member("gpu-1") as gpu:
        due = now() + 300
        queue.send({"at": due + HOUR, "key": "a"}, {"key": "a"},
                   {"to": "gpu-*"}, {"to": "gpu"}, {"at": due})
        assert offsets(plain.take(2)) == [3, 4]
        assert now() >= due
        gets(gpu, 2)


@pytest.mark.slow
def test_a_script_chooses_the_pause_and_the_member_of_a_retry(queue):
    queue.serve("'obeys'")
    queue.send(b"retry")
    with queue.member() as first, queue.member("gt1") as second:
        jobs, released = gets(first, 0), now()
        first.acknowledge(jobs, RELEASE)
        jobs = second.take(1)
        assert now() >= released + 250
        second.acknowledge(jobs, RELEASE)
    queue.broker.stop()
    queue.broker.restart()
    with queue.member("gt1") as second, queue.member("gt2") as third:
        assert not second.fetch(wait=400)
        assert gets(third, 0)[0].deliveries == 3


def test_verdicts_and_failures_are_counted_and_become_letters(queue):
    queue.serve("'obeys'", "dead_letter = true")
    queue.send(b"drop", b"dead_letter", {"ky": "a"}, b"good")
    with queue.member() as member:
        gets(member, 3)
        idles_until(member, lambda: queue.sql(
            "select 1 from plugin_errors, topics t where t.name = 't.dlq'"))
        letters = queue.cli("consume", "t.dlq", "--count", "2", "--json").stdout
    assert "told" in letters and "not ky" in letters
    assert queue.sql("""select groups, records, failed
        from plugin_stats where stage = 'router'""") == [("g*", 4, 1)]
    assert "1 dropped, 1 dead_letters" in queue.cli("plugin", "stats").stdout
    error, = queue.rows("plugin", "errors")
    assert (error["topic"], error["offset"], error["line"]) == ("g", 2, 1)


def test_a_reload_and_a_rollback_route_open_records_again(queue):
    queue.serve("'obeys'", "dead_letter = false")
    queue.send({"key": 7}, {"at": now() + HOUR}, b"good")
    with queue.member("a") as a, queue.member("b") as b:
        a.acknowledge(gets(a, 2))
        queue.plugin("obeys", GIVES_TO % "b")
        queue.cli("apply", "--yes")
        gets(a)
        assert offsets(b.take(1)) == [0]
        queue.plugin("obeys", GIVES_TO % "nobody")
        queue.cli("apply", "--yes")
        queue.declare("'obeys'", "deliveries = 77, dead_letter = false")
        queue.cli("apply", "--yes")
        gets(b)
        queue.cli("plugin", "rollback", "obeys", "--yes")
        gets(b, 1)
    queue.plugin("obeys", GIVES_TO % "b")
    queue.cli("plan")


def test_a_record_without_a_timestamp_is_delayed_too(queue):
    queue.serve("{ 'not-before', delay = '1h' }")
    queue.send(b"none", timestamp=-1)
    queue.send(b"old", timestamp=now() - HOUR)
    with queue.member() as member:
        gets(member, 1)


@pytest.mark.slow
def test_a_restart_does_not_begin_a_delay_again(queue):
    queue.serve("{ 'not-before', delay = '1h' }")
    queue.send(b"new", timestamp=now())
    queue.send(b"old", timestamp=now() - HOUR)
    for _ in range(2):
        with queue.member() as member:
            gets(member, 1)
        queue.broker.stop()
        queue.broker.restart()


@pytest.mark.slow
def test_a_batch_that_is_slow_as_a_whole_loses_no_record(queue):
    queue.serve("'obeys'", "dead_letter = true", **REAL_PLUGIN_TIME)
    queue.send(*[b"slow"] * 1000)
    with queue.member() as member:
        gets(member, *range(1000))
    assert queue.stats()["timeouts"] > 0


@pytest.mark.slow
def test_only_a_long_series_of_endless_loops_disables_a_router(queue):
    queue.serve("'obeys'", "dead_letter = false", **REAL_PLUGIN_TIME)
    queue.send(*([b"loop"] * 7 + [b"good"]) * 2)
    with queue.member() as member:
        member.acknowledge(gets(member, 7, 15))
    queue.broker.stop()
    queue.broker.restart()
    queue.send(b"good")
    with queue.member() as member:
        member.acknowledge(gets(member, 16))
        assert queue.stats()["left_alone"] == 0
        queue.send(*[b"loop"] * 20, b"good")
        idles_until(member, lambda: queue.stats()["left_alone"])
        gets(member)
        assert "disabled until" in queue.cli("plugin", "list").stdout
        queue.plugin("obeys", GIVES_TO % "*")
        queue.cli("apply", "--yes")
        member.take(14 + 21)


@pytest.mark.slow
@pytest.mark.parametrize("more,size,most", [
    ("dead_letter = true", 1, 10), ("dead_letter = true", 20000, 10),
    ("dead_letter = false", 1, 100)])
def test_open_records_wait_for_an_endless_router(queue, more, size, most):
    queue.plugin("obeys", GIVES_TO % "nobody")
    queue.serve("'obeys'", more, **REAL_PLUGIN_TIME)
    queue.send(*[b"v" * size] * 2 * most)
    with queue.member() as member:
        idles_until(member, lambda: queue.stats()["records"] == 2 * most)
        queue.plugin("obeys", OBEYS.replace('value == "loop"', "true"))
        queue.cli("apply", "--yes")
        idles_until(member, lambda: queue.stats()["left_alone"] or
                    queue.stats()["failed"] > most)
        assert queue.stats()["failed"] <= most
        queue.plugin("obeys", GIVES_TO % "*")
        queue.cli("apply", "--yes")
        member.take(most)


@pytest.mark.slow
def test_a_plugin_may_have_the_name_of_a_shipped_router(queue):
    queue.plugin("by-key", """return { api = 1,
      partition = function() return 0 end }""")
    queue.plugin("not-before", """return { api = 1,
      options = { route = { type = "string" } },
      on_produce = function() return "mine" end }""")
    queue.config("""topics = { t = { partitioner = "by-key",
      serializers = { { "not-before", route = "x" } } } }""")
    queue.start()
    queue.send(b"v")
    assert "mine" in queue.cli("consume", "t", "--count", "1").stdout
    assert "mine" in queue.kit("run", "not-before", lines="v\n")


def test_the_kit_shows_each_answer(queue):
    lines = '{"key":"k","at":1801386000000,"to":"w*"}\nx\ndrop\n{"at":"5"}\n'
    told = queue.kit("run", "obeys", lines=lines + '{"at":5}\n', status=1)
    for text in ("key: k; at: 2027-01-31T09:00:00.000Z; to: w*", "any member",
                 "obeys.lua:5: told", "a string as `at`", "before 1974"):
        assert text in told
    assert json.loads(queue.kit("run", "by-key", "--key", "k", "--json",
                                lines="x\n"))["route"] == {
        "key": "k", "at": None, "to": None}
    (queue.path / "lines").write_text(lines)
    assert "of 4 records, 1 got `key`, 1 `at` and 1 `to`" in queue.kit(
        "bench", "obeys", "--input", "lines", status=1)
    queue.plugin("bad", OBEYS.replace("tm[value]", "tm.reject"))
    assert "bad.lua:5: a router cannot" in queue.kit("check", "bad", status=1)


@pytest.mark.slow
def test_a_replay_takes_the_router_and_options_of_a_group(queue):
    queue.serve("{ 'by-key', field = 'id' }")
    queue.send({"id": 1}, {"id": 2}, {})
    replay = ("replay", "--topic", "t", "--json", "--server",
              queue.broker.bootstrap)
    for words, keys in (["--group", "g1"], 2), (["by-key"], 0):
        assert json.loads(queue.kit(*replay, *words))["routes"]["key"] == keys
    assert "not both" in queue.kit(*replay, "crc32", "--group", "g", status=2)
