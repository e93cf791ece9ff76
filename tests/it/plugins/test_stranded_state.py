"""A pipeline never uses a state that has lost its meaning."""
import json
import re
import shlex
import subprocess

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient

import clients
from applying import hang_up
from pipelines import SUM, Operator
from streams import now_ms
from views import Site
from waiting import until

pytestmark = pytest.mark.ours

GROUP = "tidemark.pipeline.p"
REFUSAL = "its state was built"
JOIN = "'join', within = '1h', by = { 'id', 'order' }"
WINDOW = "'window', size = '1m', grace = '1h'"


def config(processor, sources="'a', 'b'", keys=""):
    return ("topics = { a = {}, b = {}, c = {}, out = {} }\n"
            f"pipelines = {{ p = {{ from = {{ {sources} }}, to = 'out', {keys}"
            + (f"processor = {{ {processor} }}" if processor else "") + " } }")


@pytest.fixture
def broker(start_broker):
    return start_broker()


@pytest.fixture
def op(tmp_path, broker):
    return Operator(tmp_path, broker.dir())


def plan(op, *declaration):
    """The text of the refusal, or None."""
    (op.path / "config.lua").write_text(config(*declaration))
    done = subprocess.run([clients.PROGRAM, "plan", "--data", op.data],
                          cwd=op.path, text=True, capture_output=True,
                          timeout=120, check=False)
    text = " ".join(done.stdout.split())
    assert "pipeline p" in text
    assert done.returncode == (1 if REFUSAL in text else 2)
    return text.partition(REFUSAL)[2] or None


def pause(op, processor, sources="'a', 'b'"):
    op.apply(config(processor, sources, "paused = true, "))
    op.status(state="paused", pid=None)


def obey(op, refusal, processor):
    pause(op, processor)
    for command in re.findall("`tidemark ([^`]*)`", refusal.partition(
            "Then apply")[0]):
        op.run(*shlex.split(command), "--yes")


def test_a_join_needs_its_sources_and_their_paths(op):
    op.apply(config(JOIN))
    assert not plan(op, JOIN, "'a', 'c'")  # the state is empty
    op.send("a", '{"id":1}')
    op.status(state_keys=1)
    swapped = "'join', by = { 'order', 'id' }"
    assert not plan(op, swapped, "'b', 'a'")
    assert not plan(op, JOIN.replace("1h", "2h") + ", grace = '1m'")
    assert "another `by`" in plan(op, swapped)
    assert "another `by`" in plan(op, JOIN, "'b', 'a'")
    assert "another `by`" in plan(op, "'join'")
    assert "processor join" in plan(op, WINDOW)
    assert "processor join" in plan(op, None)
    refusal = plan(op, JOIN, "'a', 'c'")
    assert "the source b" in refusal and "no partner" in refusal

    op.send("c", '{"order":1}')
    obey(op, refusal, JOIN)
    op.apply(config(JOIN, "'a', 'c'"))
    assert op.values("out", 1) == ['{"a":{"id":1},"c":{"order":1}}']


def test_a_window_needs_its_size_and_its_paths(op):
    start_ms = now_ms() // 120_000 * 120_000 - 240_000
    op.apply(config(WINDOW))
    op.send("a", *({"value": "{}", "timestamp": start_ms + it}
                   for it in (0, 60_000)))
    op.status(state_keys=2)
    assert not plan(op, "'window', grace = '2h'")  # the default size
    assert not plan(op, WINDOW.replace("1m", "60s"), "'c'")
    assert "another `by`" in plan(op, WINDOW + ", by = 'x'")
    assert "another `sum`" in plan(op, WINDOW + ", sum = 'x'")
    larger = "'window', size = '2m'"
    refusal = plan(op, larger)
    assert "another `size`" in refusal

    obey(op, refusal, WINDOW)
    op.apply(config(larger))
    assert json.loads(op.values("out", 1)[0])["count"] == 2


def test_any_processor_can_name_the_options_of_its_state(op):
    op.apply(config("'own', shape = 1, limit = 1"), own="""return {
      api = 2, needs = { "state" }, state_options = { "shape" },
      options = { shape = { type = "integer" }, limit = { type = "integer" } },
      on_record = function() tm.state.set("k", 1) end }""")
    op.send("a", 1)
    op.status(state_keys=1)
    assert not plan(op, "'own', shape = 1, limit = 2")
    assert "another `shape`" in plan(op, "'own', shape = 2, limit = 1")


def test_the_refusal_names_a_later_window(op):
    op.apply(config(JOIN) + """
      topics.sums = {}
      pipelines.add = { from = "out", to = "sums", processor = "window" }""")
    op.send("a", '{"id":1}')
    op.status(state_keys=1)
    assert "The pipeline add reads that output" in plan(op, "'join'")


def test_a_join_of_record_keys_leaves_no_state(op):
    op.apply(config("'join', within = '1s', grace = '1s'"))
    for topic in "ab":
        op.send(topic, {"key": '{"id":1}', "value": "1",
                        "timestamp": now_ms() - 60_000})
    op.status(lag=0, state_keys=0)
    assert plan(op, JOIN)  # it could get the next record before the apply
    pause(op, "'join', within = '1s', grace = '1s'")
    assert not plan(op, JOIN)


@pytest.mark.parametrize("way", ["reload", "restart"])
def test_a_broker_keeps_the_stored_pipeline(tmp_path, start_broker, way):
    site = Site(tmp_path).start(start_broker, config(JOIN))
    op = Operator(tmp_path, site.broker.dir())
    op.send("a", '{"id":1,"x":2}')
    op.status(state_keys=1, lag=0)
    changed = config("'join', within = '1h', by = 'x'")
    if way == "reload":
        hang_up(site, changed)
    else:
        site.write(changed)
        site.broker.restart()
    until(lambda: REFUSAL in site.broker.log())
    op.send("b", '{"order":2,"x":1}', '{"order":1}')
    assert op.values("out", 1) == ['{"a":{"id":1,"x":2},"b":{"order":1}}']


def count_and_pause(op):
    op.apply(config("'sum'"), sum=SUM)
    op.send("a", *[{"key": "k", "value": "1"}] * 2)
    op.send("b", {"key": "k", "value": "1"})
    assert op.values("out", 3) == ["1", "2", "3"]
    pause(op, "'sum'")


def move(broker, **offsets):
    """Sets the offsets with Kafka's own request."""
    admin = AdminClient({"bootstrap.servers": broker.bootstrap})
    admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(
        GROUP, [TopicPartition(topic, 0, offset)
                for topic, offset in offsets.items()])])[GROUP].result(60)


def test_a_reset_to_the_start_clears_the_state(op):
    count_and_pause(op)
    op.run("group", "reset", GROUP, "--to", "first", "--yes")
    op.apply(config("'sum'"))
    assert op.values("out", 6) == ["1", "2", "3"] * 2


def test_an_undone_reset_keeps_the_state(op):
    count_and_pause(op)
    op.run("group", "reset", GROUP, "--to", "first", "--yes")
    op.run("group", "undo", GROUP, "--yes")
    op.apply(config("'sum'"))
    op.send("a", {"key": "k", "value": "1"})
    assert op.values("out", 4) == ["1", "2", "3", "4"]


@pytest.mark.parametrize("offsets", [{"a": 1, "b": 0}, {"a": 0}])
def test_another_rewind_stops_the_pipeline(op, broker, offsets):
    count_and_pause(op)
    move(broker, **offsets)
    op.apply(config("'sum'"))
    assert "count records twice" in op.status(state="failing")["error"]
    assert op.values("out") == ["1", "2", "3"]
    pause(op, "'sum'")
    move(broker, a=0, b=0)
    op.apply(config("'sum'"))
    assert op.values("out", 6) == ["1", "2", "3"] * 2


def test_a_window_opens_again_after_a_reset(op):
    window = "'window', size = '1s', grace = '1s'"
    op.apply(config(window))
    op.send("a", {"value": "{}", "timestamp": now_ms() - 600_000})
    op.values("out", 1)
    pause(op, window)
    op.run("group", "reset", GROUP, "--to", "first", "--yes")
    op.apply(config(window))
    first, second = op.values("out", 2)
    assert first == second


PREVIEW = """local function it(t) return %s and { state = "absent" } or t end
topics = { unique = it {}, orders = it { serializers = {
  { "json-schema", schema = { type = "number" }, on_error = "dead_letter" }
} } }
pipelines = { p = it { from = "orders", to = "unique",
                       processor = { "dedup", within = "1h" } } }
"""


def fill_preview(op):
    op.apply(PREVIEW % "false")
    op.send("orders", {"key": "a", "value": "1"}, "{}")
    op.values("unique", 1)
    op.values("orders.dlq", 1)


def check_new_preview(op):
    op.apply(PREVIEW % "false")
    op.send("orders", {"key": "a", "value": "2"}, {"key": "b", "value": "3"})
    op.status(lag=0)
    assert op.values("unique", 2) == ["2", "3"]


def names(op):
    return {row["topic"] for row in op.rows("topic", "list")}


def test_state_and_letters_go_with_their_declaration(op):
    fill_preview(op)
    (op.path / "config.lua").write_text(PREVIEW % "true")
    told = op.run("plan", "--allow-delete", code=2)
    assert re.search(r"orders\.dlq.*\b1 record", told, re.DOTALL)
    op.apply(PREVIEW % "true")
    assert names(op) == set()
    check_new_preview(op)
    assert op.values("orders.dlq") == []


def test_a_pipeline_goes_with_its_state_without_force(op):
    fill_preview(op)
    (op.path / "config.lua").write_text(
        PREVIEW % "false" + "pipelines.p = { state = 'absent' }\n"
        "views = { v = { from = 'p.dlq' } }")
    op.run("apply", "--yes", "--allow-delete")
    assert names(op) - {"v"} == {"orders", "orders.dlq", "unique", "p.dlq"}


def test_the_state_of_a_deleted_source_is_not_used(op):
    fill_preview(op)
    op.apply(PREVIEW % "true" + "topics['p.state'] = {}")
    assert "p.state" in names(op)
    check_new_preview(op)
