"""The plan warns of a change after which a pipeline cannot use its state."""
import json
import re
import shlex

import pytest

from pipelines import Operator
from streams import now_ms

pytestmark = pytest.mark.ours

WARNING = "its state was built"
JOIN = "'join', within = '1h', by = { 'id', 'order' }"
WINDOW = "'window', size = '1m', grace = '1h'"


def config(processor, sources="'a', 'b'", keys=""):
    return ("topics = { a = {}, b = {}, c = {}, out = {} }\n"
            f"pipelines = {{ p = {{ from = {{ {sources} }}, to = 'out', {keys}"
            + (f"processor = {{ {processor} }}" if processor else "") + " } }")


@pytest.fixture
def op(tmp_path, start_broker):
    return Operator(tmp_path, start_broker().dir())


def plan(op, *declaration):
    """The text of the warning, or None."""
    (op.path / "config.lua").write_text(config(*declaration))
    text = " ".join(op.run("plan", code=2).split())
    assert "pipeline p" in text
    return text.partition(WARNING)[2] or None


def obey(op, warning, *declaration):
    op.apply(config(*declaration, "paused = true, "))
    op.status(state="paused", pid=None)
    for command in re.findall("`tidemark ([^`]*)`", warning.partition(
            "without `paused`")[0]):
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
    warning = plan(op, JOIN, "'a', 'c'")
    assert "the source b" in warning and "no partner" in warning

    op.send("c", '{"order":1}')
    obey(op, warning, JOIN, "'a', 'c'")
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
    warning = plan(op, larger)
    assert "another `size`" in warning

    obey(op, warning, larger, "'a', 'b'")
    assert not plan(op, WINDOW)  # the state is deleted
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


def test_the_warning_names_a_later_window(op):
    op.apply(config(JOIN) + """
      topics.sums = {}
      pipelines.add = { from = "out", to = "sums", processor = "window" }""")
    op.send("a", '{"id":1}')
    op.status(state_keys=1)
    assert "The pipeline add reads that output" in plan(op, "'join'")


def test_a_join_of_record_keys_leaves_no_state(op):
    op.apply(config("'join', within = '1s', grace = '1s'"))
    for topic in "ab":
        op.send(topic, {"key": '{"id":1}', "value": "1", "timestamp": 1})
    op.status(lag=0, state_keys=0)
    assert not plan(op, JOIN)
