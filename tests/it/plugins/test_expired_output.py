"""A pipeline writes no record that its target would delete at once."""
import pytest

from pipelines import Operator
from streams import now_ms

pytestmark = pytest.mark.ours

DAY_MS = 24 * 3600 * 1000
TOPICS = """topics = { src = { config = { ["retention.ms"] = -1 } },
  out = { config = { %s } } }
"""
COPY = "pipelines = { p = { from = 'src', to = 'out' } }"
REMEDIES = ['["retention.ms"] = "30d"',
            '["message.timestamp.type"] = "LogAppendTime"']


@pytest.fixture
def op(tmp_path, start_broker):
    return Operator(tmp_path, start_broker().dir())


def old(value, days=10):
    return {"value": value, "timestamp": now_ms() - days * DAY_MS}


@pytest.mark.parametrize("remedy", REMEDIES)
def test_the_plan_refuses_the_pipeline(op, remedy):
    op.apply(TOPICS % "")
    op.send("src", old("a"))
    (op.path / "config.lua").write_text(TOPICS % "" + COPY)
    assert "out keeps records for 7d" in " ".join(
        op.run("apply", "--yes", code=1).split())
    assert op.rows("sql", "select * from pipelines") == []
    op.apply(TOPICS % remedy + COPY)
    assert op.values("out", 1) == ["a"]


@pytest.mark.parametrize("remedy", REMEDIES)
def test_the_worker_waits_at_such_a_record(op, remedy):
    op.apply(TOPICS % "" + COPY)
    op.send("src", "a", old("b"), "c")
    assert op.values("out", 1) == ["a"]
    error = op.status(state="failing")["error"]
    assert 'offset 1 of "src-0"' in error and "keeps records for 7d" in error
    op.apply(TOPICS % remedy + COPY)
    assert op.values("out", 3) == ["a", "b", "c"]


def test_a_running_worker_learns_of_a_shorter_retention(op):
    op.apply(TOPICS % "" + COPY)
    pid = op.pid()
    op.apply(TOPICS % '["retention.ms"] = "1d"' + COPY)
    op.pid(but=pid)
    op.send("src", old("a", days=2))
    assert "keeps records for 1d" in op.status(state="failing")["error"]
    assert op.values("out") == []
