"""A correct plugin is never disabled: not by its garbage, not by the bad or
huge records of one client, and not by a busy machine."""
import json
import os
import random
import signal
import subprocess
import threading
import time

import pytest

import clients
from calls import append, produce
from clients import Record
from records import batch
from serving import serving
from sifting import stored
from suite import REAL_PLUGIN_TIME

pytestmark = pytest.mark.ours

POLICY_VIOLATION = 44
INVALID_RECORD = 87
# It holds 29 MB of 32 MiB. Each call of churn() makes 20 MB of garbage.
CHURN = """\
local held, chunk = {}, ("x"):rep(1000)
for i = 1, 29 do held[i] = chunk:rep(1000) end
local function churn()
  for i = 1, 1000 do chunk:rep(i % 100 == 0 and 1000 or 10) end
  return held[1]
end
"""
PLUGINS = {
    # It holds 1.2 MiB of its 4 MiB.
    "customers": """\
local home = {}
for i = 1, 15000 do home["customer-" .. i] = i % 2 end
return function(key, all, available, record)
  return home[record:json().customer]
end""",
    "tables": """\
local known = {}
for i = 1, 60000 do known[i] = { id = i, name = "n" .. i } end
return { api = 1, on_produce = function(record)
  if known[1] then return (record.value:gsub("line", "LINE")) end
end }""",
    "masks": CHURN + """\
return { api = 1, on_fetch = function() return churn() and "***" end }""",
    "shares": CHURN + """\
return { api = 1, assign = function(group, topics)
  return churn() and { [group.members[1].id] = { t = { 0 } } }
end }""",
    "hn": """\
return function(key, all, available, record)
  if not record.headers.tenant then return nil, "no tenant" end
  return 3
end""",
    "users": """\
return { api = 1, deterministic = "key", partition = function(key, all)
  while key == "loop" do end
  return tonumber(key:match("^u(%d+)")) % #all
end }""",
    "judge": """\
return function(key, all, available, record)
  local word = record.value:match("^%a*")
  if word == "bad" then return tm.reject(record.value) end
  if word == "dead" then return tm.dead_letter(record.value) end
  if word == "drop" then return tm.drop() end
  if word == "fail" then error(record.value) end
  return 1
end""",
    "parses": """\
return { api = 1, on_produce = function(record)
  if not record:json() then return tm.reject("not JSON") end
end }""",
    "mails": """\
return function(key, all, available, record)
  return record.value:find("%w+@") and 1
end""",
    "caches": """\
local homes, count = {}, 0
return function(key)
  if not homes[key] then
    if count == 1000 then homes, count = {}, 0 end
    homes[key], count = 1, count + 1
  end
  return homes[key]
end""",
    "greedy": """\
return function(key)
  local kept, chunk = {}, ("x"):rep(1000)
  for i = 1, 50 do kept[i] = chunk:rep(100) end
  return 1
end""",
    "works": """\
return { api = 1, on_produce = function(record)
  for _ = 1, 50000 do end
end }""",
}


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("limits"), PLUGINS,
                 **REAL_PLUGIN_TIME) as one:
        yield one


@pytest.fixture
def raw(served):
    with served.connect() as connection:
        yield connection


def declare(served, topic, text):
    served.config(f'topics = {{ ["{topic}"] = {{ {text} }} }}')
    served.run("apply", "--yes")


def stats(served, topic):
    row, = (row for row in served.rows("plugin", "stats")
            if row["topic"] == topic)
    return row


def kit(served, *args, data="", code=0):
    """The output of a `tidemark plugin` command that needs no broker."""
    done = subprocess.run(
        [clients.PROGRAM, "plugin", *args], cwd=served.path, input=data,
        text=True, capture_output=True, timeout=120, check=False)
    assert done.returncode == code, done
    return done.stdout


def lines(count, most):
    """Texts of varying sizes: records of one size reuse their memory."""
    rng = random.Random(1)
    return ["line\n" * rng.randrange(most) for _ in range(count)]


def send(served, topic, values, client=clients.CONFLUENT):
    client.produce(served.broker.bootstrap, topic,
                   [Record(None, value, []) for value in values], partition=0)


def send_in_tens(raw, topic, values):
    for at in range(0, len(values), 10):
        append(raw, topic, batch(values[at:at + 10]))


@pytest.mark.parametrize("size", ("ten", "megabyte"))
def test_garbage_does_not_stop_a_partitioner(served, raw, topic, size):
    declare(served, topic, 'partitions = 2, partitioner = "customers"')
    values = [json.dumps({"customer": "customer-1", "t": text}).encode()
              for text in lines(2000, 2000)]
    if size == "ten":
        send_in_tens(raw, topic, values)
    else:
        send(served, topic, values)
    assert len(stored(raw, topic, 0)) == 0
    assert stats(served, topic)["moved"] == len(values)


def test_garbage_does_not_stop_a_serializer(served, topic):
    declare(served, topic,
            'serializers = { { "tables", on_error = "dead_letter" } }')
    send(served, topic, [text.encode() for text in lines(1500, 6000)])
    row = stats(served, topic)
    assert (row["records"], row["failed"]) == (1500, 0)


def test_garbage_does_not_stop_a_fetch_hook(served, topic):
    declare(served, topic, 'serializers = { "masks" }')
    send(served, topic, [b"x" * 500_000])  # its size buys time
    read, = clients.CONFLUENT.consume(served.broker.bootstrap, topic, 1)
    assert read.record == Record(None, b"***", [])


def test_garbage_does_not_stop_an_assignor(served):
    served.plugin("shares_test", """t.test("it plans", function()
      t.eq(t.plugin():assign({ members = { "a" } }, { t = 1 }),
           { a = { t = { 0 } } }) end)""")
    assert "1 passed, 0 failed" in kit(served, "test", "shares")


def test_a_plugin_that_needs_more_memory_fails(served, raw, topic):
    declare(served, topic, 'partitions = 2, partitioner = { "greedy", '
            'on_error = "reject" }')
    large = produce(raw, topic, batch([b"x" * 900_000]))  # has time enough
    assert "needs more than 4 MiB of memory" in large["ErrorMessage"]
    for _ in range(5):
        assert "failed for record 0: " in (
            message := produce(raw, topic, batch([b"x"]))["ErrorMessage"])
    assert "disabled" not in message
    assert stored(raw, topic, 1) == []


@pytest.mark.parametrize("on_error", ("reject", "dead_letter", "keep"))
def test_bad_records_affect_no_other_record(served, raw, topic, on_error):
    declare(served, topic, 'partitions = 4, partitioner = { "hn", '
            f'on_error = "{on_error}" }}')
    for _ in range(4):
        served.run("produce", topic, "--partition", 0, data="bad\n" * 100,
                   code=int(on_error == "reject"))
    clients.CONFLUENT.produce(
        served.broker.bootstrap, topic,
        [Record(None, b"good", [("tenant", b"a")])], partition=0)
    assert stored(raw, topic, 3) == [b"good"]


@pytest.mark.parametrize("plugin", ('partitioner = "customers"',
                                    'serializers = { "parses" }'),
                         ids=("partitioner", "serializer"))
def test_huge_records_affect_no_other_record(served, raw, topic, plugin):
    declare(served, topic, f"partitions = 2, {plugin}")
    # 43 MB as tables: a state may exceed its 32 MiB by an eighth unnoticed.
    huge = b"[" + (b"[" * 20 + b"0" + b"]" * 20 + b",") * 30_000 + b"0]"
    for _ in range(4):
        produce(raw, topic, batch([huge], gzipped=True))
    good = b'{"customer": "customer-1"}'
    send(served, topic, [good])
    assert stored(raw, topic, int("partitioner" in plugin))[-1:] == [good]
    row = stats(served, topic)
    assert (row["timeouts"], row["left_alone"]) == (4, 0)


def test_long_words_affect_no_other_record(served, raw, topic):
    declare(served, topic, 'partitions = 2, partitioner = { "mails", '
            'on_error = "keep" }')
    append(raw, topic, *[batch([b"a" * 10_000])] * 4)
    send(served, topic, [b"ada@example.com"])
    assert stored(raw, topic, 1) == [b"ada@example.com"]
    assert stats(served, topic)["timeouts"] == 4


def test_huge_keys_in_a_cache_do_not_stay(served, raw, topic):
    declare(served, topic, 'partitions = 2, partitioner = "caches"')
    for n in range(6):
        append(raw, topic, batch([b"huge"], key=b"%d" % n * 810_000))
    assert stats(served, topic)["moved"] == 6  # after a try with a new state
    for n in range(10):
        append(raw, topic, batch([b"good"] * 200, key=[
            b"%d-%0999d" % (n, i) for i in range(200)]))
    assert b"good" not in stored(raw, topic, 0)


def test_huge_batches_affect_no_other_batch(served, raw, topic):
    declare(served, topic, 'partitions = 2, partitioner = { "judge", '
            'on_error = "reject" }')
    huge = batch([b"fail"] * 150_000, gzipped=True)
    for _ in range(3):
        assert produce(raw, topic, huge)["ErrorCode"] == POLICY_VIOLATION
    send(served, topic, [b"good"])
    assert stored(raw, topic, 1) == [b"good"]


def compacted(served, topic, on_error):
    declare(served, topic, 'partitions = 4, config = { ["cleanup.policy"] = '
            '"compact" }, partitioner = { "users", '
            f'on_error = "{on_error}" }}')


def test_bad_keys_do_not_split_a_good_key(served, raw, topic):
    compacted(served, topic, "keep")
    for records in ([Record(b"u7", b"v1", [])],
                    [Record(b"guest", b"g", [])] * 100,
                    [Record(b"u7", b"v2", [])]):
        clients.CONFLUENT.produce(served.broker.bootstrap, topic, records,
                                  partition=0)
    assert stored(raw, topic, 3) == [b"v1", b"v2"]
    assert stored(raw, topic, 0) == [b"g"] * 100


@pytest.mark.parametrize("on_error", ("keep", "murmur2"))
def test_a_compacted_topic_has_no_fallback_for_a_limit(
        served, raw, topic, on_error):
    compacted(served, topic, on_error)
    append(raw, topic, batch([b"v1"], key=b"u7"))
    for _ in range(4):
        part = produce(raw, topic, batch([b"v2"], key=b"loop"))
        assert part["ErrorCode"] == POLICY_VIOLATION
        assert "a compacted topic" in part["ErrorMessage"]
        assert "took more than" in part["ErrorMessage"]
    append(raw, topic, batch([b"v3"], key=b"u7"))
    assert [stored(raw, topic, p) for p in range(4)] == [
        [], [], [], [b"v1", b"v3"]]


def test_a_partitioner_rejects_records(served, raw, topic):
    declare(served, topic, 'partitions = 2, partitioner = { "judge", '
            'on_error = "keep" }')
    part = produce(raw, topic, batch([b"a", b"bad 1", b"fail", b"bad \xff"]))
    assert part["ErrorCode"] == INVALID_RECORD
    place = "rejected by partitioner judge: plugins/judge.lua:3: "
    assert [(e["BatchIndex"], e["BatchIndexErrorMessage"])
            for e in part["RecordErrors"]] == [(1, place + "bad 1"),
                                               (3, place + "bad ?")]
    with pytest.raises(AssertionError, match=place + "bad 2"):
        send(served, topic, [b"bad 2"], clients.KAFKA_PYTHON_3)
    send(served, topic, [b"good"])
    assert [stored(raw, topic, p) for p in (0, 1)] == [[], [b"good"]]
    assert stats(served, topic)["rejected"] == 3


def test_a_dead_letter_needs_its_topic(served, raw, topic):
    declare(served, topic, 'partitions = 2, partitioner = "judge"')
    part = produce(raw, topic, batch([b"a", b"dead"]))
    assert part["ErrorCode"] == POLICY_VIOLATION
    assert 'the partitioner on_error = "dead_letter"' in part["ErrorMessage"]
    declare(served, topic + ".dlq", "partitions = 2")
    append(raw, topic, batch([b"a", b"dead"]))
    assert stored(raw, topic + ".dlq") == [b"dead"]


def test_a_partitioner_makes_dead_letters(served, raw, topic):
    declare(served, topic, 'partitions = 2, partitioner = { "judge", '
            'on_error = "dead_letter" }')
    diverted = ["dead 1", "bad 2", "fail 3", "fail 4"]
    send(served, topic, [b"a", *map(str.encode, diverted), b"b"])
    assert [stored(raw, topic, p) for p in (0, 1)] == [[], [b"a", b"b"]]
    reads = clients.CONFLUENT.consume(served.broker.bootstrap, topic + ".dlq",
                                      len(diverted))
    for read, value in zip(reads, diverted, strict=True):
        headers = dict(read.record.headers)
        assert read.record.value.decode() == value
        assert headers["tidemark.dlq.stage"] == b"partition"
        assert headers["tidemark.dlq.reason"].decode().endswith(value)


def test_verdicts_in_shadow_mode_are_only_counted(served, raw, topic):
    declare(served, topic,
            'partitions = 2, partitioner = { "judge", mode = "shadow" }')
    values = [b"a", b"bad 1", b"dead 2", b"dead 3"]
    append(raw, topic, batch(values))
    assert stored(raw, topic) == values
    row = stats(served, topic)
    assert (row["moved"], row["rejected"], row["dead_letters"]) == (1, 1, 2)
    row, = served.rows("plugin", "replay", "judge", "--topic", topic)
    assert (row["moved"], row["failed"], row["verdicts"]) == (
        1, 0, {"reject": 1, "dead_letter": 2})
    assert "2 got tm.dead_letter, the first one at plugins/judge.lua:4: " in (
        served.run("plugin", "replay", "judge", "--topic", topic)[0])


def test_run_and_test_show_a_partitioners_verdicts(served):
    served.plugin("judge_test", """t.test("it rejects", function()
      t.eq({ t.plugin():partition(t.record { value = "bad" }) },
           { "reject", "plugins/judge.lua:3: bad" }) end)""")
    assert "1 passed, 0 failed" in kit(served, "test", "judge")
    assert "dead_letter: plugins/judge.lua:4: dead" in kit(
        served, "run", "judge", data="dead\n")
    bad, drop = map(json.loads, kit(served, "run", "judge", "--json", code=1,
                                    data="bad\ndrop\n").splitlines())
    assert (bad["verdict"], bad["error"]) == ("reject", None)
    assert "returned tm.drop(): a partitioner can return" in drop["error"]


def test_a_paused_broker_does_not_count_as_a_slow_script(served, raw, topic):
    """Each pause is longer than a batch's limit of 22 ms. The script takes
    most of the broker's time, so most pauses interrupt it."""
    declare(served, topic, 'serializers = { "works" }')
    pid = int(served.broker.pid())

    def pause():
        for _ in range(15):
            os.kill(pid, signal.SIGSTOP)
            time.sleep(0.05)
            os.kill(pid, signal.SIGCONT)
            time.sleep(0.01)

    pauser = threading.Thread(target=pause)
    pauser.start()
    try:
        while pauser.is_alive():
            append(raw, topic, batch([b"v"] * 10))
    finally:
        pauser.join()
    assert stats(served, topic)["timeouts"] == 0
