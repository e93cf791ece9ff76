"""Pipelines with several sources, and the processors join and window."""
import json
import os
import pathlib
import re
import signal
import time

import pytest

import streams
import txn
from mirrors import Site, setting
from pipelines import Operator
from streams import Streams, declare, now_ms, settle
from waiting import until

pytestmark = pytest.mark.ours

HOUR = 3_600_000
DAY_AGO = (now_ms() // HOUR - 24) * HOUR
TOPICS = "topics = { a = {}, b = {}, out = {}, alone = {} }\n"


def pipeline(processor, sources="{ 'a', 'b' }", targets="'out'", keys=""):
    return (f"{TOPICS}pipelines = {{ p = {{ from = {sources}, to = {targets},"
            f" {keys} processor = {processor} }} }}\n")


def at(ms, value="1", key="k", **more):
    return {"key": key, "value": value, "timestamp": DAY_AGO + ms, **more}


@pytest.fixture
def op(tmp_path, start_broker):
    broker = start_broker()
    operator = Operator(tmp_path, broker.dir())
    operator.broker = broker
    yield operator
    assert not re.search(r"worker has ended \((?!signal 9)", broker.log())


@pytest.mark.parametrize("seed", [1, *(
    pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 8))])
def test_a_backlog_gives_the_results_of_sql(op, seed):
    op.apply(declare(()))
    Streams(seed, keys=400, delay_ms=5000).send(
        op, range(DAY_AGO, DAY_AGO + 1_000_000, 100))
    op.apply(declare(within=20_000, grace=5000))
    streams.check(op, 20_000)


def test_busy_keys_give_the_results_of_sql(op):
    """Each key has more records than its entry holds, and quiet times."""
    op.apply(declare(()))
    Streams(2, keys=3, delay_ms=60_000).send(op, [
        DAY_AGO + minute * 60_000 + ms for minute in range(0, 20, 4)
        for ms in range(0, 60_000, 100)])
    op.apply(declare(within=300, grace=60_000))
    streams.check(op, 300)


def test_a_live_run_and_its_backlog_give_the_results_of_sql(op):
    op.apply(declare(["live"], within=300, grace=3000))
    source, delayed = Streams(1, keys=300, delay_ms=500), False
    for _ in range(10):
        began = now_ms()
        source.send(op, [began] * 100)
        delayed |= now_ms() - began > 2500
        time.sleep(0.05)
    streams.check(op, 300, "live", may_be_late=delayed)
    op.apply(declare(["live", "again"], within=300, grace=3000))
    streams.check(op, 300, "again", may_be_late=delayed)


def test_killed_workers_and_brokers_change_no_result(op):
    op.apply(declare(()))
    Streams(9, keys=500, delay_ms=5000).send(
        op, range(DAY_AGO, DAY_AGO + 2_000_000, 50))
    op.apply(declare(within=10_000, grace=5000))
    for _ in range(4):
        for row in op.rows("sql", "select pid from pipelines where pid"):
            os.kill(row["pid"], signal.SIGKILL)
        time.sleep(0.35)
    op.broker.kill()
    op.broker.restart()
    streams.check(op, 10_000)


def test_a_backlog_stays_in_order_through_earlier_pipelines(op):
    op.apply(declare(()))
    Streams(3, keys=400, delay_ms=1000).send(
        op, range(DAY_AGO, DAY_AGO + 3_000_000, 100))
    op.apply(declare(within=20_000, grace=1000) + """
      topics.all = { partitions = 2 }
      pipelines.copy = { from = { 'orders', 'payments' }, to = 'all' }
      pipelines.w.from = 'all'""")
    op.status("copy", lag=0)
    streams.check(op, 20_000)


def test_the_state_of_a_backlog_stays_small(op):
    """All records would need 8 MiB of state. One partition stays empty."""
    op.apply(declare(()))
    Streams(4, keys=5000, delay_ms=1000).send(
        op, range(DAY_AGO, DAY_AGO + 3_000_000, 100))
    op.apply(declare(within=20_000, grace=1000, keys="memory = '1MiB',")
             + "topics.payments.partitions = 3")
    streams.check(op, 20_000)
    assert op.status("j")["restarts"] == 0


def test_records_come_in_the_order_of_their_timestamps(op):
    op.apply(TOPICS)
    op.send("a", at(1), at(4), at(5), {"value": "1"})
    op.send("b", at(2), at(3), at(6))
    op.apply(pipeline("'s'"), s="""return { api = 2,
      on_record = function(record, ctx)
        tm.emit { value = record.topic .. ctx.topic } end }""")
    assert op.values("out", 7) == ["aa", "bb", "bb", "aa", "aa", "bb", "aa"]
    op.status(lag=0, records=7, source="a", partitions=2)
    assert op.rows("pipeline", "list")[0]["from"] == ["a", "b"]
    assert op.rows("sql", "select topic, offset from offsets order by 1") == [
        {"topic": "a", "offset": 4}, {"topic": "b", "offset": 3}]


@pytest.mark.slow(cover="shift")
@pytest.mark.parametrize("is_stray", [
    lambda i: i == 10, lambda i: i % 10 == 3, lambda i: 10 <= i < 300],
    ids=["one", "a tenth", "a run"])
@pytest.mark.parametrize("shift", [23 * HOUR, 49 * HOUR // 2, -99 * HOUR])
def test_stray_timestamps_hold_up_nothing(op, is_stray, shift):
    op.apply(TOPICS)
    op.send("a", *(at(i + shift, key="stray") if is_stray(i)
                   else at(i * 100) for i in range(20_000)))
    op.apply(pipeline("{ 'window', size = '700ms', grace = '0s' }", "'a'",
                      keys="memory = '128KiB',"))
    wanted = sum(not is_stray(i) for i in range(20_000))
    op.status(state="running", lag=0)
    assert {row["key"] for row in op.read("p.dlq")} <= {"stray"}
    until(lambda: sum(json.loads(row["value"])["count"] for row in
                      op.read("out") if row["key"] == "k") == wanted)
    assert op.status()["restarts"] == 0


@pytest.mark.parametrize("processor", ["{ 'window', size = '1s' }",
                                       "{ 'join', within = '1s' }"])
def test_a_late_record_is_a_dead_letter_also_after_a_kill(op, processor):
    op.apply(pipeline(processor))
    op.send("a", at(0, "first"))
    op.status(records=1)
    settle(op, "p")
    before = op.values("out")
    op.broker.kill()
    op.broker.restart()
    op.send("b", at(500, "second"))
    op.status(late=1, dead_letters=1, lag=0)
    assert op.values("p.dlq") == ["second"]
    assert "after its timestamp" in op.run("dlq", "reasons", "p")
    assert "late records: 1" in op.run("pipeline", "list")
    assert "longer than `grace`" in op.run("doctor", code=1)
    assert "longer than `grace`" in op.broker.log()
    assert '"b"' in op.run("consume", "p.dlq", "--to", "end", "--json")
    assert op.values("out") == before


def test_a_window_waits_for_a_paused_pipeline_before_it(op):
    config = pipeline("{ 'window', size = '1s', grace = '2s' }", "'v'") + """
      views = { v = { from = 'b' } }
      pipelines.first = { from = 'a', to = 'alone', paused = %s }
      pipelines.second = { from = 'alone', to = 'b' }"""
    op.apply(config % "true")
    record = {"value": "1", "timestamp": now_ms()}
    op.send("a", record)
    op.send("b", record)
    op.status(records=1)
    time.sleep(4.5)  # the window would be due
    op.apply(config % "false" + " pipelines.second.paused = true")
    op.status("first", lag=0)
    time.sleep(1.5)  # a timer would have run
    op.apply(config % "false")
    assert json.loads(op.values("out", 1)[0])["count"] == 2


@pytest.mark.slow
def test_the_log_names_the_pipeline_that_a_window_waits_for(op):
    op.apply(pipeline("{ 'window', size = '1s', grace = '2s' }", "'b'") + """
      pipelines.first = { from = 'a', to = 'b', paused = true }""")
    record = {"value": "1", "timestamp": now_ms()}
    op.send("a", record)
    op.send("b", record)

    def is_logged():
        return 'wait for those of the pipeline "first"' in op.broker.log()

    until(is_logged, 60)


def wait_for_total(op, total):
    def has_all():
        return sum(json.loads(v)["sum"] for v in op.values("e")) == total

    until(has_all)


CHAIN = TOPICS + """topics.c, topics.d, topics.e = {}, {}, {}
  pipelines = { p = { from = { 'a', 'b' }, to = { 'out', 'alone' }, processor =
      { 'join', within = '%s', grace = '1s', unmatched = 'alone' } },
    copy = { from = 'alone', to = 'c' },
    short = { from = 'c', to = 'd',
      processor = { 'window', size = '1s', grace = '1s' } },
    long = { from = 'd', to = 'e',
      processor = { 'window', size = '2s', grace = '0s', sum = 'count' } } }
  """


def test_windows_wait_for_the_timers_of_earlier_pipelines(op):
    op.apply(CHAIN % "2s")
    for name in ("p", "copy", "short", "long"):
        op.status(name, state="running")
    for _ in range(10):
        op.send("a", {"key": "k", "value": "1", "timestamp": now_ms()})
        time.sleep(0.3)
    wait_for_total(op, 10)


def test_a_restarted_join_still_holds_back_the_windows_behind_it(op):
    op.apply(CHAIN % "1h")
    op.send("a", {"key": "k", "value": "1", "timestamp": now_ms()})
    op.status(records=1, lag=0)
    op.apply(CHAIN % "1h" + "pipelines.p.memory = '32MiB'")
    op.status(state="running")
    op.send("c", at(0), {"value": "1", "timestamp": now_ms()})
    op.status("short", records=2, state_keys=1)
    time.sleep(4)  # the second window would be due
    assert len(op.values("d")) == 1


def test_the_timers_of_a_join_do_not_hold_back_a_window_on_its_pairs(op):
    op.apply(CHAIN % "1h" + "pipelines.copy.from = 'out'")
    for topic in "ab":
        op.send(topic, {"key": "k", "value": "1", "timestamp": now_ms()})
    wait_for_total(op, 1)


def test_two_windows_with_different_graces_feed_a_third(op):
    op.apply(TOPICS + """topics.e = {}
      local function window(from, to, grace, sum)
        return { from = from, to = to, processor =
          { 'window', size = '1s', grace = grace, sum = sum } }
      end
      pipelines = { quick = window('a', 'b', '0s'), p = window('b', 'e', '0s',
        'count'), slow = window('a', 'b', '30s') }""")
    op.apply((op.path / "config.lua").read_text()
             + "pipelines.slow.paused = true")
    op.send("a", *(at(i * 1000) for i in range(10)))
    op.status("quick", emitted=10)
    op.status(records=10)
    op.apply((op.path / "config.lua").read_text()
             + " pipelines.slow.paused = false")
    wait_for_total(op, 20)


def test_a_backlog_behind_a_pipeline_stays_within_its_memory(op):
    op.apply(TOPICS)
    op.send("a", *(at(i * 100, "x" * 500, str(i)) for i in range(20_000)))
    op.apply(pipeline("{ 'join', within = '1s' }", "{ 'b', 'alone' }",
                      keys="memory = '2MiB',")
             + "pipelines.first = { from = 'a', to = 'b' }")
    op.status(records=20_000, state_keys=0, late=0, restarts=0)


def test_a_removed_delay_releases_the_windows_behind_it(op):
    script = """return { api = 2, needs = { "state" },
      init = function(_, env) %s end,
      on_record = function(r)
        tm.state.set("k", 1, r.timestamp + 3600000)
        tm.forward()
      end }"""
    config = pipeline("{ 'window', size = '1s', grace = '0s' }", "'b'") + """
      pipelines.first = { from = 'a', to = 'b', processor = 'own' }"""
    op.apply(config, own=script % "env.delays.b = 3600000")
    op.send("a", "1")
    op.status(records=1, state_keys=1)
    op.apply(config, own=script % "")
    op.values("out", 1)


@pytest.mark.parametrize("line, words", [
    *((f"env.delays{rest}", "env.delays takes a target")
      for rest in (".other = 5", ".out = -1", "[1] = 5", ".out = '1s'")),
    *((f"env.grace = {value}", "env.grace takes milliseconds")
      for value in ("-1", "'1s'", "0.5")),
    ("env.retention = -1", "env.retention takes milliseconds"),
    ("env.delays[env.targets[1]] = 5", "if env.targets then")])
def test_a_wrong_delay_or_grace_is_refused(tmp_path, line, words):
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/own.lua").write_text(f"""return {{ api = 2,
      on_record = function() end, init = function(_, env) {line} end }}""")
    (tmp_path / "config.lua").write_text(pipeline("'own'"))
    assert words in Operator(tmp_path, tmp_path).run("config", "check", code=1)


def test_windows_close_behind_a_busy_pipeline_beside_a_quiet_source(op):
    op.apply(pipeline("{ 'window', size = '1s', grace = '1s' }")
             + "pipelines.first = { from = 'alone', to = 'a' }")

    def has_result():
        op.send("alone", "1")
        return op.values("out")

    until(has_result)


def test_a_window_waits_for_producers_after_a_start(op):
    op.apply(pipeline("{ 'window', size = '1s', grace = '3s' }"))
    record = {"value": "1", "timestamp": now_ms() + 2000}
    op.send("a", record)
    op.status(records=1)
    op.broker.kill()
    time.sleep(6)  # the window is due
    op.broker.restart()
    op.status(state="running")
    time.sleep(1.5)  # a timer would have run
    op.send("a", record)
    assert json.loads(op.values("out", 1)[0])["count"] == 2


def test_the_plan_warns_of_history_out_of_order_and_of_dead_letters(op):
    op.apply(TOPICS)
    op.send("a", *(at(ms, '{"id":1}') for ms in (90_000, 0, *[91_000] * 3)))
    op.send("b", at(0, "{}"))
    (op.path / "config.lua").write_text(pipeline("{ 'join', by = 'id' }"))
    plan = op.run("plan", code=2)
    assert "1 of the last 6 records follow newer ones" in plan
    assert "by up to 90 s" in plan
    assert re.search('1 of the last 6 .* dead letters.* has no "id"', plan)


@pytest.mark.parametrize("alias, call, words", [
    ("late = tm.state.is_late", "late", "1 of the last 5 records follow"),
    ("s = tm.state", "s.is_late", "is_late needs its full name")])
def test_a_script_asks_for_lateness_by_the_full_name(op, alias, call, words):
    op.apply(TOPICS)
    op.send("a", *(at(ms) for ms in (9000, 0, *[9000] * 3)))
    (op.path / "plugins").mkdir(exist_ok=True)
    (op.path / "plugins/own.lua").write_text(f"""local {alias}
      return {{ api = 2, needs = {{ "state" }},
        on_record = function(record) {call}(record.timestamp + 1) end }}""")
    (op.path / "config.lua").write_text(pipeline("'own'", "'a'"))
    assert words in op.run("plan", code=2)


def test_the_plan_passes_the_stray_timestamps_that_the_clock_passes(op):
    op.apply(TOPICS)
    op.send("a", *(at(ms) for ms in (*[90_000] * 3, *range(9))))
    config = pipeline("'join'")
    (op.path / "config.lua").write_text(config)
    assert "follow newer ones" not in op.run("plan", code=2)
    op.apply(config)
    op.status(records=12, late=0)


def test_a_rewind_without_the_state_finds_nothing_late(op):
    config = pipeline("{ 'join', within = '1s' }")
    op.apply(TOPICS)
    op.send("a", at(0))
    op.send("b", at(1))
    op.apply(config)
    op.status(records=2)
    settle(op, "p")
    op.apply(config + "pipelines.p.paused = true")
    op.status(state="paused")
    op.run("group", "reset", "tidemark.pipeline.p", "--to", "first", "--yes")
    op.run("topic", "delete", "p.state", "--yes")
    op.apply(config)
    assert op.values("out", 2) == ['{"a":1,"b":1}'] * 2


def test_late_entries_of_other_processors_are_counted(op):
    op.apply(pipeline("{ 'dedup', within = '1s' }", "'a'"))
    op.send("a", at(5000))
    op.status(records=1)
    settle(op, "p")
    op.send("a", at(0))
    op.status(records=2, late=1, dead_letters=0)


@pytest.mark.parametrize("remedy, letters", [
    ("{ 'join', on_error = 'dead_letter' }", 1),
    ("{ 'join', within = '1s' }", 0)])
def test_a_key_with_too_many_partners_stops_the_join(op, remedy, letters):
    op.apply(TOPICS)
    op.send("b", *(at(i, key="bot") for i in range(10_033)))
    op.apply(pipeline("'join'"))
    error = op.status(state="failing")["error"]
    assert 'offset 10032 of "b-0"' in error
    assert 'the key "bot" has too many partners' in error
    op.apply(pipeline(remedy))
    op.status(state="running", lag=0, dead_letters=letters)


def test_a_busy_key_with_few_partners_does_not_stop_it(op):
    op.apply(TOPICS)
    op.send("a", *(at(i * 1000) for i in range(12_000)))
    op.send("b", at(5000))
    op.apply(pipeline("{ 'join', within = '1s', grace = '0s' }"))
    settle(op, "p")
    assert len(op.read("out")) == 3


def test_busy_keys_are_joined_while_the_timers_wait(op):
    """Behind an earlier pipeline, no record of a backlog leaves the state."""
    op.apply(declare(()) + "topics.early = {}")
    Streams(4, keys=1, delay_ms=3000).send(
        op, range(DAY_AGO, DAY_AGO + 12_000_000, 500))
    op.apply(declare(within=1000, grace=3000) + """topics.early = {}
      pipelines.first = { from = 'early', to = 'orders' }""")
    streams.check(op, 1000)


@pytest.mark.parametrize("before, after, pairs",
                         [("1s", "1h", 200), ("1h", "1s", 21)])
def test_a_busy_key_finds_its_partners_with_a_new_within(op, before, after,
                                                         pairs):
    config = pipeline("{ 'join', within = '%s', grace = '1h' }")
    began = now_ms() - 60_000
    op.apply(config % before)
    op.send("a", *({"key": "k", "value": "1", "timestamp": began + i * 100}
                   for i in range(199)))
    earlier = op.status(records=199)["pid"]
    op.apply(config % after)
    op.pid(but=earlier)
    op.send("a", {"key": "k", "value": "1", "timestamp": began + 19_900})
    op.send("b", {"key": "k", "value": "2", "timestamp": began + 18_900})
    assert op.status(records=201)["emitted"] == pairs


def test_waiting_records_get_a_raised_within(op):
    config = pipeline("{ 'join', within = '%s', grace = '%s', "
                      "unmatched = 'alone' }", targets="{ 'out', 'alone' }")
    op.apply(config % ("1s", "7d"))
    op.send("a", at(-72 * HOUR, key="gone"), at(0, key="first"))
    op.send("b", at(0, key="second"))
    op.status(records=3)
    op.apply(config % ("2d", "0s"))
    op.read("alone", 1)  # the timers have run
    op.send("a", {"key": "second", "value": "1", "timestamp": now_ms()})
    op.send("b", {"key": "first", "value": "1", "timestamp": now_ms()})
    op.status(records=5, lag=0)
    assert len(op.read("out")) == 2


def test_a_lowered_within_releases_the_waiting_records_in_order(op):
    op.apply(CHAIN % "2d")
    op.send("a", *(at(ms) for ms in range(1500)))
    op.status(records=1500)
    op.apply(CHAIN % "1s")
    op.send("a", at(HOUR, key="new"))
    wait_for_total(op, 1501)
    settle(op, "p")


def test_a_lowered_within_makes_no_new_record_count_as_late(op):
    config = pipeline("{ 'join', within = '%s', grace = '%s', "
                      "unmatched = 'alone' }", targets="{ 'out', 'alone' }")
    op.apply(config % ("3d", "0s"))
    op.send("a", at(-60 * HOUR, key="gone"), at(0))
    op.read("alone", 1)  # the timers have run
    earlier = op.status(records=2)["pid"]
    op.apply(config % ("1s", "7d"))
    op.pid(but=earlier)
    op.send("a", at(20 * HOUR))
    assert op.status(records=3)["late"] == 0


def test_a_within_that_is_raised_too_far_for_a_key_stops_the_join(op):
    config = pipeline("{ 'join', within = '%s', grace = '7d' }")
    op.apply(config % "1s")
    op.send("a", *(at(-hours * HOUR) for hours in range(40, 0, -1)))
    earlier = op.status(records=40)["pid"]
    op.apply(config % "7d")
    op.pid(but=earlier)
    op.send("b", at(-HOUR))
    assert "`within` was raised too far" in op.status(state="failing")["error"]
    op.apply(config % "1s")
    op.read("out", 1)


def test_within_can_be_lowered_while_records_wait(op):
    config = pipeline("{ 'join', within = '%s', grace = '0s', "
                      "unmatched = 'alone' }", targets="{ 'out', 'alone' }")
    op.apply(config % "4s")
    began = now_ms()
    op.send("a", *({"key": "k", "value": str(ms), "timestamp": began + ms}
                   for ms in (0, 1)))
    op.status(records=2)
    op.apply(config % "1s")
    assert op.values("alone", 2) == ["0", "1"]


@pytest.mark.parametrize("processor", ["'window', size", "'join', within"])
def test_a_raised_grace_opens_nothing_again(op, processor):
    config = pipeline(f"{{ {processor} = '1s', grace = '%s' }}")
    op.apply(config % "0s")
    op.send("a", at(0, "first"))
    earlier = op.status(records=1, state_keys=0)["pid"]
    op.apply(config % "1h")
    op.pid(but=earlier)
    op.send("b", at(500, "second"))
    assert op.status(records=2)["late"] == 1


def test_a_changed_grace_holds_for_open_windows(op):
    config = pipeline("{ 'window', size = '1s', grace = '%s' }", "'a'")
    op.apply(config % "1h")
    op.send("a", {"value": "1", "timestamp": now_ms()})
    op.status(records=1, state_keys=1)
    op.apply(config % "0s")
    op.values("out", 1)


def test_a_failure_names_the_source(op):
    op.apply(TOPICS.replace(
        "out = {}", "out = { config = { ['cleanup.policy'] = 'compact' } }"))
    op.send("a", at(1), at(3))
    op.send("b", at(0), at(2, key=None))
    op.apply(pipeline("nil").replace(
        "out = {}", "out = { config = { ['cleanup.policy'] = 'compact' } }"))
    assert 'offset 1 of "b-0"' in op.status(state="failing", lag=2)["error"]


def test_a_failure_quotes_no_data_if_any_source_has_a_mask(op):
    op.apply(pipeline("'s'") + """topics.b.serializers = {
      { 'redact', mask = { 'card' }, on = 'fetch' } }""",
             s="return { api = 2, on_record = function(r) error(r.key) end }")
    op.send("b", at(0, "{}", key="secret"))
    assert "secret" not in op.status(state="failing")["error"]


def test_fetched_records_are_not_lost_work_when_they_are_deleted(op):
    op.apply(TOPICS)
    op.send("b", *(at(i, "x" * 2000) for i in range(3000)))
    op.apply(pipeline("'s'"), s="""return { api = 2, on_record = function()
      for _ = 1, 200000 do end
      tm.emit { value = "1" } end }""")
    pid = op.pid()
    op.read("out", 1)
    os.kill(pid, signal.SIGSTOP)
    op.run("topic", "trim", "b", "--before", 2990, "--yes")
    os.kill(pid, signal.SIGCONT)
    row = op.status(lag=0)
    assert row["records"] + row["missed"] == 3000
    assert row["missed"] > 0
    assert op.rows("sql", "select first_offset, end_offset from losses") == [
        {"first_offset": 2990 - row["missed"], "end_offset": 2990}]


def test_a_source_can_be_added_and_moved(op):
    op.apply(pipeline("nil", "'a'"))
    op.send("a", "a1")
    op.send("b", "b1")
    op.read("out", 1)
    assert "from a -> b + a; reads a backlog of 1 record" in op.apply(
        pipeline("nil", "{ 'b', 'a' }"))
    op.read("out", 2)
    op.apply(pipeline("nil", "{ 'a', 'b' }"))
    op.send("b", "b2")
    assert op.values("out", 3) == ["a1", "b1", "b2"]
    (op.path / "config.lua").write_text(op.run("export"))
    op.run("plan")
    assert "uses it" in op.run("topic", "delete", "b", "--yes", code=1)


def test_two_views_of_one_topic_are_joined(op):
    op.apply(pipeline("{ 'join', by = { 'id', 'order' } }", "{ 'x', 'y' }")
             + """views = {
      x = { from = 'a', where = { ['value.kind'] = 'x' } },
      y = { from = 'a', where = { ['value.kind'] = 'y' } } }""")
    op.send("a", '{"kind":"x","id":7}', '{"kind":"y","order":"7"}')
    assert [(row["key"], row["value"]) for row in op.read("out", 1)] == [
        ("7", '{"x":{"kind":"x","id":7},"y":{"kind":"y","order":"7"}}')]
    op.status(lag=0)


def test_a_backlog_waits_for_an_open_transaction(op):
    op.apply(TOPICS)
    op.send("a", *(at(i * 1000) for i in range(20)))
    with txn.Producer(op.broker.bootstrap, "slow") as producer:
        producer.init().send("b", b"2", key=[b"k"], timestamp=DAY_AGO)
        op.apply(pipeline("{ 'join', within = '1s', grace = '0s' }"))
        op.status(records=20, state_keys=1)
        producer.commit()
    assert op.values("out", 2) == ['{"a":1,"b":2}'] * 2


@pytest.mark.slow
def test_the_fetched_records_of_many_partitions_stay_bounded(op):
    config = "topics = { a = { partitions = 150 }, out = {} }\n"
    op.apply(config)
    op.send("a", *(at(i, "x" * 800_000, f"k{i}") for i in range(400)))
    op.apply(config + "pipelines = { p = { from = 'a', to = 'out', "
             "processor = 's' } }",
             s="return { api = 2, on_record = function() end }")
    pid = op.status(lag=0, records=400)["pid"]
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    peak_kib = int(re.search(r"VmHWM:\s*(\d+)", status)[1])
    assert peak_kib < 150 << 10 or os.environ.get("SAN")


@pytest.mark.slow
def test_large_records_that_fill_the_state_stop_it_with_the_reason(op):
    config = "topics = { a = { partitions = 100 }, out = {} }\n"
    op.apply(config)
    op.send("a", *(at(i, "x" * 800_000, f"k{i}") for i in range(300)))
    op.apply(config + """pipelines = { p = { from = 'a', to = 'out',
      memory = '40MiB', processor = { 'delay', by = '1h' } } }""")
    assert "`memory`" in op.status(state="failing")["error"]


def test_a_partition_that_cannot_be_read_stops_no_other(op):
    config = """topics = { a = { partitions = 2 }, out = {} }
      views = { v = { from = 'a', select = 'n', on_error = 'stop' } }\n"""
    op.apply(config)
    op.send("a", '{"n":0}', "broken", partition=0)
    op.send("a", '{"n":1}', partition=1)
    op.apply(config + "pipelines = { p = { from = 'v', to = 'out' } }")
    op.status(records=2, lag=1)


def test_large_records_are_joined_and_unmatched(op):
    op.apply(TOPICS)
    op.send("a", at(0, "x" * 600_000), at(1, f'"{"x" * 1_010_000}"', "paid"))
    op.send("b", at(2, key="paid"))
    op.apply(pipeline("{ 'join', within = '1s', unmatched = 'alone' }",
                      targets="{ 'out', 'alone' }"))
    assert len(op.values("out", 1)[0]) > 1_010_000
    assert op.values("alone", 1) == ["x" * 600_000]


def test_many_unmatched_records_of_one_moment_leave_in_steps(op):
    op.apply(TOPICS)
    op.send("a", *(at(0, "x" * 100_000) for _ in range(200)))
    op.apply(pipeline("{ 'join', unmatched = 'alone' }",
                      targets="{ 'out', 'alone' }"))
    op.status(state="running", emitted=200, state_keys=0)


def test_several_sources_wait_for_the_upgrade(tmp_path, start_broker):
    broker = start_broker(**{"cluster.max_feature_level": 9})
    (tmp_path / "config.lua").write_text(pipeline("nil"))
    assert "several sources need feature level 10" in Operator(
        tmp_path, broker.dir()).run("apply", "--yes", code=1)


def test_a_standby_continues_a_join_of_views(tmp_path, start_broker):
    config = pipeline("{ 'join', within = '1s', grace = '1h' }",
                      "{ 'x', 'y' }") + (
        "views = { x = { from = 'a' }, y = { from = 'b' } }\n")
    main = Site(tmp_path / "main", start_broker, config)
    began = now_ms()
    main.send("a", *({"key": k, "value": "1", "timestamp": began}
                     for k in "lmn"))
    main.send("b", {"key": "l", "value": "2", "timestamp": began})
    main.status(lag=0, records=4)
    standby = Site(tmp_path / "standby", start_broker,
                   config + setting(main.bootstrap))
    for topic in "a", "b", "out", "p.state", "p.dlq":
        standby.mirrored(topic, state="copying", lag=0)
    assert "add b" in standby.run("mirror", "promote", "old", "a", "out",
                                  "p.state", "p.dlq", "--yes", code=1)
    standby.run("mirror", "promote", "old", "--yes")
    standby.send("b", {"key": "m", "value": "3", "timestamp": began})
    standby.status(lag=0, records=1)
    assert standby.values("out") == ['{"x":1,"y":2}', '{"x":1,"y":3}']


def test_the_plan_tries_a_join_on_both_sources(op):
    op.apply(TOPICS)
    op.send("a", '{"id":1}', '{"id":2}')
    op.send("b", '{"id":1}')
    config = pipeline("{ 'join', by = 'id', unmatched = 'alone' }",
                      targets="{ 'out', 'alone' }")
    (op.path / "config.lua").write_text(config.replace("'id'", "'di'"))
    assert ('"di", which is in 0 of the last 3 records: check the spelling\n'
            in op.run("plan", code=2))
    (op.path / "config.lua").write_text(
        config.replace("'id'", "{ 'di', 'id' }"))
    assert re.search('"di", which is in 0 of the 2 .* order of `from`',
                     op.run("plan", code=2))
    plan = op.apply(config)
    assert "tried on the last 3 records: 1 to out, 1 to alone" in plan
    assert "reads a backlog of 3 records" in plan
    assert "warning" not in plan


def test_the_plan_counts_each_unmatched_record_of_a_key(op):
    op.apply(TOPICS)
    op.send("a", *(at(i * 2 * HOUR) for i in range(5)))
    assert "5 to alone" in op.apply(pipeline(
        "{ 'join', unmatched = 'alone' }", targets="{ 'out', 'alone' }"))


def test_the_plan_says_that_it_has_run_only_some_timers(op):
    op.apply(TOPICS)
    op.send("a", *(at(i, key=str(i)) for i in range(2000)))
    (op.path / "plugins").mkdir(exist_ok=True)
    (op.path / "plugins/own.lua").write_text("""return { api = 2,
      needs = { "state" }, on_due = function() for _ = 1, 300000 do end end,
      on_record = function(r) tm.state.set(r.key, 1, r.timestamp) end }""")
    (op.path / "config.lua").write_text(pipeline("'own'", "'a'"))
    assert "with only some timers" in op.run("plan", code=2)


def test_a_large_first_source_leaves_the_trial_room_for_the_second(op):
    op.apply(TOPICS)
    op.send("a", *(at(i, "x" * 100_000, f"k{i}") for i in range(200)))
    op.send("b", *(at(i, key=f"k{i}") for i in range(200)))
    (op.path / "config.lua").write_text(pipeline("'join'"))
    assert re.search(r"tried on .*: [1-9]\d* to out", op.run("plan", code=2))


@pytest.mark.parametrize("config, words", [
    (pipeline("'join'", "'a'"), "join needs two sources"),
    (pipeline("{ 'join', unmatched = 'alone' }"), 'to = { "PAIRS", "alone" }'),
    (pipeline("'join'", targets="{ 'out', 'alone' }"), 'unmatched = "alone"'),
    (pipeline("{ 'join', by = { 'x', 'y', 'z' } }"), "one for each source"),
    (pipeline("nil", "{ 'a', 'a' }"), 'names "a" twice'),
    (pipeline("nil", "{ 'a', 'out' }"), "cycle: out -> pipeline p -> out"),
    (pipeline("nil", str({f"t{i}" for i in range(9)})), "the limit is 8"),
], ids=range(7))
def test_a_wrong_declaration_is_refused(tmp_path, config, words):
    (tmp_path / "config.lua").write_text(config)
    assert words in Operator(tmp_path, tmp_path).run("config", "check", code=1)


def test_replay_and_reset_say_how_to_process_records_again(op):
    def declared(keys: str) -> str:
        return TOPICS + "pipelines = {" + "".join(
            f"{name} = {{ from = {sources}, to = 'out', {keys} "
            f"processor = {processor} }},"
            for name, sources, processor in (
                ("one", "'a'", "'s'"), ("two", "{ 'a', 'b' }", "'s'"),
                ("p", "{ 'a', 'b' }", "{ 'join', within = '1h' }"))) + "}"

    def reset(name: str, to: str, flag: str) -> str:
        return op.run("group", "reset", f"tidemark.pipeline.{name}", "--to",
                      to, flag)

    op.apply(declared(""), s="""return { api = 1,
      on_record = function() return tm.dead_letter("odd") end }""")
    op.send("a", {"value": "no key"})
    advice = {}
    for name in ("one", "two", "p"):
        op.values(f"{name}.dlq", 1)
        advice[name] = op.run("dlq", "replay", name, code=1)
    assert 'from = "one.dlq"' in advice["one"]
    assert "group reset tidemark.pipeline.two --to first`, " in advice["two"]
    assert "group reset tidemark.pipeline.p --to first`, " in advice["p"]

    op.apply(declared("paused = true,"))
    until(lambda: not op.rows("sql", "select pid from pipelines where pid"))
    assert "note" not in reset("p", "end", "--dry-run")
    said = reset("two", "first", "--dry-run")
    assert "would change" in said and "output again" in said
    assert "state" not in said
    said = reset("p", "first", "--yes")
    assert "would" not in said and "clears its state" in said
