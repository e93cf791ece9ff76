"""The worker of a pipeline, on one broker."""
import json
import os
import pathlib
import re
import signal
import time

import pytest

import txn
from backups import restored
from pages import page
from pipelines import PADDED_SUM, SUM, Operator, is_alive
from waiting import until

pytestmark = pytest.mark.ours

GROUP = "tidemark.pipeline.p"
REFERENCE = "core/docs/reference/pipelines.md"
# Changes the state and emits before it fails for a value that is not a number.
PICKY = """return { api = 1, needs = { "state" }, on_record = function(record)
  tm.state.set(record.value, true)
  tm.emit {}
  assert(tonumber(record.value), "not a number")
end }"""
WINDOWS = """return { api = 1, needs = { "state" },
  on_record = function(record)
    local second = record.timestamp // 1000 * 1000
    local key = tostring(second)
    tm.state.set(key, (tm.state.get(key) or 0) + 1, second + 1000)
  end,
  on_due = function(key, n) tm.emit { key = key, value = tostring(n) } end }"""
COMPACT = "config = { ['cleanup.policy'] = 'compact' }"


def config(keys="processor = 's'", src="", out="", topics=""):
    """The pipeline p from src to out; keys None: only its topics."""
    text = f"topics = {{ src = {{ {src} }}, out = {{ {out} }}, {topics} }}\n"
    return text if keys is None else (
        f"{text}pipelines = {{ p = {{ from = 'src', to = 'out', {keys} }} }}\n")


def script(body, due=""):
    return (f"return {{ api = 1, needs = {{ 'state' }},\n"
            f"on_record = function(record) {body} end,\n"
            f"on_due = function(key, value) {due} end }}")


@pytest.fixture
def start(tmp_path, start_broker):
    brokers = []

    def start(**settings):
        broker = start_broker(**settings)
        operator = Operator(tmp_path, broker.dir())
        operator.broker = broker
        brokers.append(broker)
        return operator

    yield start
    for broker in brokers:  # a restart would hide the crash of a worker
        assert not re.search(r"worker has ended \((?!signal 9)", broker.log())


@pytest.fixture
def op(start):
    return start()


def test_records_are_copied_to_each_target_and_placed_as_java_does(op):
    op.apply("topics = { src = { partitions = 5 }, a = { partitions = 5 },\n"
             "  b = { partitions = 2 } }\n"
             "pipelines = { p = { from = 'src', to = { 'a', 'b' } } }")
    op.send("src", *({"key": f"k{i}", "value": None if i == 3 else "v" * i}
                     for i in range(20)), {"key": "", "value": "x" * 900_000})
    op.run("produce", "src", "--partition", 3, "--header", "h=1", "no key")

    def parts(topic):
        return sorted(json.dumps({**row, "topic": 0, "offset": 0})
                      for row in op.read(topic, 22))

    assert parts("a") == parts("src")
    assert [r["partition"] for r in op.read("b", 22) if r["key"] is None] == [1]


def test_an_idle_pipeline_writes_nothing(op):
    op.apply(config(), s=SUM)
    op.send_ones(10)
    op.check_sums(10)

    def written():
        return op.status()["commits"], op.rows(
            "sql", "select high_watermark from partitions order by topic")

    before = written()
    time.sleep(1.5)
    assert written() == before


def test_the_start_at_the_end_is_committed_once(op):
    op.apply(config(None))
    op.send("src", "old")
    op.apply(config("start = 'end'"))
    op.status(state="running")
    op.apply(config("start = 'end', paused = true", src="partitions = 2"))
    op.status(state="paused")
    op.send("src", "a", partition=0)
    op.send("src", "b", partition=1)
    op.apply(config("start = 'end'", src="partitions = 2"))
    assert sorted(op.values("out", 2)) == ["a", "b"]


def test_new_partitions_are_read_and_written(op):
    op.apply(config(""))
    pid = op.pid()
    op.apply(config("", src="partitions = 3", out="partitions = 3"))
    op.pid(but=pid)
    op.send("src", "v", partition=2)
    assert [row["partition"] for row in op.read("out", 1)] == [2]


@pytest.mark.parametrize("out", [
    "partitions = 100", "partitions = 100, partitioner = 'crc32'",
    "config = { ['max.message.bytes'] = 100000 }"])
def test_killed_workers_and_brokers_count_each_record_once(op, out):
    op.apply(config(src="partitions = 100", out=out), s=PADDED_SUM)
    pid = None
    for turn in range(6):
        pid = op.pid(but=pid)
        op.send_ones(10_000, keys=500)
        if turn % 3 < 2:
            os.kill(pid, signal.SIGKILL)
        else:
            op.broker.kill()
            op.broker.restart()
    op.check_sums(60_000, keys=500)


@pytest.mark.parametrize("how", ["kill", "stop"])
def test_even_a_frozen_worker_ends_with_its_broker(op, how):
    op.apply(config(""))
    pid = op.pid()
    os.kill(pid, signal.SIGSTOP)
    op.send("src", *range(1000))
    getattr(op.broker, how)()
    until(lambda: not is_alive(pid))
    if how == "stop":
        op.broker.assert_clean()
    op.broker.restart()
    assert op.values("out", 1000) == [str(i) for i in range(1000)]


def test_a_fenced_worker_is_replaced(op):
    op.apply(config(), s=SUM)
    pid = op.pid()
    with txn.Producer(op.broker.bootstrap, GROUP) as intruder:
        intruder.init()
    op.send_ones(100)
    op.check_sums(100)
    assert op.pid() != pid


def test_a_reload_keeps_the_state(start):
    op = start(**{"coordinator.initial_rebalance_delay": "1h",
                  "coordinator.transaction_timeout_max": "8s"})
    op.apply(config(), s=SUM)
    pid = op.pid()
    op.send("src", {"key": "k", "value": "5"})
    op.read("out", 1)
    op.apply(config(), s=SUM.replace("tostring(sum)", "'sum ' .. sum"))
    op.send("src", {"key": "k", "value": "2"})
    assert op.values("out", 2) == ["5", "sum 7"]
    assert not is_alive(pid)
    assert "failing" not in op.broker.log()
    query = re.search(r"select key, .*", page(REFERENCE))[0]
    until(lambda: [str(row["value"]) for row in op.rows(
        "sql", query.replace("count.state", "p.state"))] == ["7"])


def test_types_and_timers_of_the_state_outlive_the_worker(op):
    op.apply(config(), s=script("""
      if record.value == "set" then
        tm.state.set("text", "12"); tm.state.set("number", 12)
        tm.state.set("empty", ""); tm.state.set("no", false)
        tm.state.set("timer", { 1, 2 }, record.timestamp + 2000)
      end
      local get = tm.state.get
      tm.emit { value = { get "text", get "number", get "empty", get "no" } }
      """, due="tm.emit { value = value }"))
    pid = op.pid()
    op.send("src", "set")
    op.read("out", 1)
    os.kill(pid, signal.SIGKILL)
    op.send("src", "get")
    assert sorted(op.values("out", 3)) == [*['["12",12,"",false]'] * 2, "[1,2]"]


def test_a_backlog_gives_whole_windows_and_a_quiet_topic_closes_them(op):
    op.apply(config(None, src="partitions = 3"))
    first = (int(time.time()) - 3600) * 1000
    for partition, size in (0, 10), (1, 2000):  # several fetches, unevenly
        op.send("src", *({"value": "x" * size, "timestamp": first + 10 * i}
                         for i in range(3000)), partition=partition)
    op.apply(config(src="partitions = 3"), s=WINDOWS)
    assert [(int(r["key"]), r["value"]) for r in op.read("out", 30)] == [
        (first + 1000 * i, "200") for i in range(30)]
    op.send("src", {"value": "late", "timestamp": first}, "now")
    assert op.values("out", 32)[30:] == ["1", "1"]
    op.status(state_keys=0)


def test_only_committed_records_count_and_an_open_transaction_holds_the_clock(
        op):
    op.apply(config(None))
    old = (int(time.time()) - 3600) * 1000
    with txn.Producer(op.broker.bootstrap, "t") as producer:
        producer.init()
        producer.send("src", b"aborted", timestamp=old)
        producer.abort()
        op.send("src", {"value": "plain", "timestamp": old})
        producer.send("src", b"open", timestamp=old)
        op.apply(config(), s=WINDOWS)
        op.status(state_keys=1)
        producer.commit()
    assert op.values("out", 1) == ["2"]


def test_the_shipped_processors_work_in_a_row(op):
    op.apply("""topics = { src = {}, mid = {}, out = {} }
      pipelines = { p = { from = "src", to = "mid", processor = "dedup" },
        q = { from = "mid", to = "out", processor = { "delay", by = "1s" } } }
      """)
    op.send("src", *({"key": f"k{i % 50}", "value": str(i)}
                     for i in range(200)))
    assert op.values("out", 50) == [str(i) for i in range(50)]
    assert all(late["timestamp"] >= early["timestamp"] + 1000 for late, early
               in zip(op.read("out"), op.read("mid"), strict=True))


def test_timers_keep_the_state_small_in_an_uneven_backlog(op):
    op.apply(config(None, src="partitions = 3"))
    first = (int(time.time()) - 86400) * 1000
    for partition in range(3):  # each alone exceeds the memory in one fetch
        op.send("src", *({"value": "x" * 20,
                          "timestamp": first + 1000 * (i + 5000 * partition)}
                         for i in range(10_000)), partition=partition)
    op.apply(config("processor = 'delay', memory = '1MiB'",
                    src="partitions = 3"))
    row = until(lambda: (row := op.status()) and (
        row["error"] or row["emitted"] == 30_000) and row)
    assert row["error"] is None


def test_delayed_records_outlive_a_change_of_the_source(op):
    text = config("processor = { 'delay', by = '3s' }", topics="other = {}")
    op.apply(text)
    op.send("other", "b")
    op.send("src", "a")
    op.status(lag=0)
    op.apply(text.replace("'src'", "'other'"))
    op.status(emitted=2)
    assert op.values("out", 2) == ["a", "b"]


@pytest.mark.slow
def test_a_silent_worker_is_replaced(op):
    op.apply(config(""))
    pid = op.pid()
    time.sleep(35)
    assert op.pid() == pid  # an idle worker is not silent
    os.kill(pid, signal.SIGSTOP)
    op.send("src", "v")
    assert op.values("out", 1) == ["v"]
    assert "no progress for 30 s" in op.broker.log()


def test_slips_get_a_hint(op):
    op.apply(config(), s=script("tm.state.set('k', 1, 60000); tm.emit {}"))
    op.send("src", "v")
    op.read("out", 1)
    until(lambda: "record.timestamp + 60000" in op.broker.log())
    with pytest.raises(AssertionError, match="its state was built by"):
        op.apply(config("processor = 'dedup'"))
    assert "it stays until you write" in op.apply(config(None))
    with pytest.raises(AssertionError, match="on_record, on_due"):
        op.apply(config(), s="return { api = 1, process = function() end }")


def test_a_lookup_sees_each_earlier_value(op):
    op.apply(config("processor = 's', lookup = { 'names' }",
                    topics=f"names = {{ partitions = 3, {COMPACT} }}"),
             s=script("tm.emit { value = tm.lookup('names', record.value) "
                      "or 'none' }"))
    for i in range(20):
        op.send("names", {"key": f"k{i}", "value": f"v{i}"})
        op.send("src", f"k{i}")
    op.read("out", 20)
    op.send("names", {"key": "k0", "value": None})
    op.send("src", "k0")
    assert op.values("out", 21) == [*(f"v{i}" for i in range(20)), "none"]


def test_views_masks_codecs_and_a_second_pipeline_apply(op):
    op.apply("""
      topics = { src = { serializers = { "msgpack",
          { "redact", mask = { "card" }, on = "fetch" } } }, mid = {},
        out = { serializers = { { "json-schema", on_error = "dead_letter",
          schema = { required = { "card" } } } } } }
      views = { eu = { from = "src", where = { ["value.eu"] = true } } }
      pipelines = { p = { from = "eu", to = "mid" },
                    q = { from = "mid", to = "out" } }""")
    op.send("src", '{"eu":true,"card":"4111"}', '{"eu":true}', '{"eu":false}')
    assert [json.loads(value) for value in op.values("out", 1)] == [
        {"eu": True, "card": "***"}]
    assert op.values("out.dlq", 1) == ['{"eu":true}']
    op.status("p", lag=0)
    op.status("q", lag=0)


def test_a_failure_stops_behind_the_earlier_records_until_a_new_script(op):
    op.apply(config(), s=PICKY)
    op.send("src", 1, "bad", 3)
    error = op.status(state="failing")["error"]
    assert 'at offset 1 of "src-0": ' in error
    assert "s.lua:4: not a number" in error
    until(lambda: op.status()["restarts"] >= 3)
    assert op.status()["state"] == "failing"
    assert op.broker.log().count("is failing") == 1
    assert (op.values("out"), list(op.state())) == (["1"], ["1"])
    op.apply(config(), s=script("tm.emit {}"))
    assert op.values("out", 3) == ["1", "bad", "3"]
    op.status(state="running", error=None)


def test_a_retry_gets_past_a_failure_whose_cause_is_gone(op):
    op.apply(config("processor = 's', lookup = 'names'",
                    topics=f"names = {{ {COMPACT} }}"),
             s=script("tm.emit { value = assert(tm.lookup('names', 'k')) }"))
    op.send("src", "x")
    op.status(state="failing")
    op.send("names", {"key": "k", "value": "v"})
    op.status(state="running")
    assert op.values("out", 1) == ["v"]


@pytest.mark.parametrize("on_error", ["skip", "dead_letter"])
def test_a_failed_call_leaves_no_trace(op, on_error):
    op.apply(config(f"processor = {{ 's', on_error = '{on_error}' }}"), s=PICKY)
    op.send("src", 1, "bad", 3)
    assert op.values("out", 2) == ["1", "3"]
    until(lambda: sorted(op.state()) == ["1", "3"])
    op.status(failed=1, skipped=int(on_error == "skip"))
    if on_error == "dead_letter":
        assert op.values("p.dlq", 1) == ["bad"]
        assert "p" in op.run("dlq", "list").split()
        assert "not a number" in op.run("dlq", "reasons", "p")
        assert "on_record" in op.run("dlq", "show", "p", "--json")
        assert "group reset tidemark.pipeline.p --to first" in op.run(
            "dlq", "replay", "p", code=1)


def test_a_script_may_return_a_dead_letter_under_any_policy(op):
    op.apply(config(), s=script("tm.emit {}; return tm.dead_letter('odd')"))
    op.status(state="running")
    op.send("src", "v")
    assert op.values("p.dlq", 1) == ["v"]
    assert op.values("out") == []


def test_a_failed_timer_keeps_its_entry_or_becomes_a_letter(op):
    op.apply(config(), s=script("tm.state.set('k', 'v', record.timestamp)",
                                due="tm.emit { value = 'x' }; error('no')"))
    op.send("src", "x")
    assert 'on_due for the key "k"' in op.status(state="failing")["error"]
    until(lambda: op.state() == {"k": "v"})
    op.apply(config("processor = { 's', on_error = 'dead_letter' }"))
    op.status(state="running", state_keys=0)
    assert [(r["key"], r["value"]) for r in op.read("p.dlq", 1)] == [("k", "v")]
    assert op.values("out") == []


@pytest.mark.parametrize("body,due,said", [
    ("while true do tm.emit {} end", "", "16 MiB"),
    ("while true do pcall(tm.emit, {}) end", "", "16 MiB"),
    ("for i = 1, 1e9 do tm.state.set('k' .. i, 'v') end", "", "memory"),
    ("tm.state.set('k', 1, record.timestamp)",
     "tm.emit { value = 'x' }; tm.state.set(key, 1, 1000)", "later")])
def test_a_script_without_end_stops_even_if_errors_are_skipped(
        op, body, due, said):
    op.apply(config("processor = { 's', on_error = 'skip' }, memory = '1MiB'"),
             s=script(body, due))
    op.send("src", "x")
    row = op.status(state="failing", skipped=0)
    assert said in row["error"]
    assert op.values("out") == []


def test_an_endless_loop_fails_after_three_timeouts(op):
    op.apply(config("processor = { 's', on_error = 'skip' }"), s=script(
        "tm.emit {}; while record.value == 'loop' do end"))
    op.send("src", "loop", "fine")
    assert op.values("out", 1) == ["fine"]
    op.status(timeouts=3, failed=1)


def test_a_full_state_stops_and_goes_on_with_more_memory(op):
    op.apply(config("processor = 's', memory = '1MiB'"), s=SUM)
    op.send_ones(30_000, keys=30_000)
    assert "memory" in op.status(state="failing")["error"]
    op.apply(config())
    op.check_sums(30_000, keys=30_000)
    op.apply(config("processor = 's', memory = '1MiB'"))
    assert '"p.state"' in op.status(state="failing")["error"]


def test_a_lookup_beyond_the_memory_stops(op):
    op.apply(config("processor = 's', lookup = 'names', memory = '1MiB'",
                    topics=f"names = {{ {COMPACT} }}"), s=script("tm.emit {}"))
    op.send("names", *({"key": str(i), "value": "x" * 20_000}
                       for i in range(100)))
    assert 'with topic "names"' in op.status(state="failing")["error"]


@pytest.mark.parametrize("out", [
    "config = { ['max.message.bytes'] = 2000 }",
    "serializers = { { 'json-schema', schema = { type = 'number' } } }"])
def test_a_rejected_record_stops_exactly_there_and_a_reset_skips_it(op, out):
    op.apply(config("", out=out))
    op.send("src", *range(500), "x" + os.urandom(3000).hex(), 500)
    error = op.status(state="failing", lag=2)["error"]
    assert 'at offset 500 of "src-0": topic "out" rejects' in error
    op.apply(config("paused = true", out=out))
    op.run("group", "reset", GROUP, "--shift", 1, "--yes")
    op.apply(config("", out=out))
    assert op.values("out", 501) == [str(i) for i in range(501)]


def test_a_reset_needs_a_pause_and_clears_the_state(op):
    reset = "group", "reset", GROUP, "--to", "first", "--yes"
    op.apply(config(), s=SUM)
    op.send_ones(1)
    op.read("out", 1)
    assert "paused = true" in op.run(*reset, code=1)
    op.run("consume", "src", "--group", GROUP, code=1)
    for sums in ["1", "1"], ["1", "1", "1"]:
        op.apply(config("processor = 's', paused = true"))
        op.run(*reset)
        if len(sums) == 3:
            op.run("topic", "delete", "p.state", "--yes")
        op.apply(config())
        assert op.values("out", len(sums)) == sums


def test_deleted_records_are_counted_and_the_worker_goes_on(op):
    op.apply(config(""))
    op.status(state="running")
    op.apply(config("paused = true"))
    op.send("src", *range(5))
    op.run("topic", "trim", "src", "--before", 3, "--yes")
    op.apply(config(""))
    assert op.values("out", 2) == ["3", "4"]
    op.status(missed=3)
    assert '3 offsets of "src-0" were deleted' in op.broker.log()


def test_the_worker_needs_no_acl_and_masks_see_its_name(start):
    op = start(SECURE="1")
    op.apply(config("", src="serializers = { 'who' }"), who="""return { api = 1,
      on_fetch = function(record, ctx) return ctx.principal end }""")
    op.send("src", "v")
    assert op.values("out", 1) == [f"User:{GROUP}"]


def test_a_script_gets_its_secret_and_logs_through_the_broker(
        start, monkeypatch):
    monkeypatch.setenv("PEPPER", "hot chili")
    op = start()
    op.apply(config("processor = { 's', key = secret('env:PEPPER') }"),
             s="""local key
      return { api = 1,
        options = { key = { type = "secret", required = true } },
        init = function(options) key = options.key end,
        on_record = function(record)
          tm.log.warn("saw " .. record.value)
          tm.emit { value = tostring(tm.hash.hmac_sha256(key, "a")
                                     == tm.hash.hmac_sha256("hot chili", "a")) }
        end }""")
    op.send("src", "v")
    assert op.values("out", 1) == ["true"]
    assert 'pipeline "p": saw v' in op.broker.log()
    environment = pathlib.Path(f"/proc/{op.pid()}/environ").read_bytes()
    assert b"hot chili" not in environment


def test_a_removed_pipeline_ends_its_worker(op):
    op.apply(config(""))
    pid = op.pid()
    op.apply(config(None) + "pipelines = { p = { state = 'absent' } }")
    until(lambda: not is_alive(pid))


def test_a_restored_backup_goes_on_without_a_gap_or_a_duplicate(op, tmp_path):
    op.apply(config(), s=SUM.replace(
        "tm.emit", "for _ = 1, 20000 do end; tm.emit"))  # so that it lags
    op.send_ones(10_000)
    op.read("out", 1)
    op.run("backup", tmp_path / "backup")
    with restored(tmp_path / "backup") as copy:
        Operator(tmp_path, copy.data).check_sums(10_000)


@pytest.mark.slow
def test_the_worker_outlasts_the_epochs_of_its_producer_id(op):
    with txn.Producer(op.broker.bootstrap, GROUP) as earlier:
        earlier.init()
        while earlier.epoch < 32755:
            earlier.init()
    op.apply(config(out="partitions = 3, partitioner = 'crc32'"), s=SUM)
    for count in range(10, 201, 10):
        op.send_ones(10)
        op.read("out", count)
    op.check_sums(200)
    assert op.status()["restarts"] == 0


@pytest.mark.slow
def test_200_pipelines_run_stop_and_start(op):
    op.apply(config(None) + """pipelines = {}
      for i = 1, 200 do
        pipelines["p" .. i] = { from = "src", to = "out", processor = "s" }
      end""", s=SUM)
    op.send_ones(1)
    op.broker.stop()
    op.broker.assert_clean()
    op.broker.restart()
    op.send_ones(1)
    assert sorted(op.values("out", 400)) == ["1"] * 200 + ["2"] * 200
