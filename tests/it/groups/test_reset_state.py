"""A pipeline with state is rewound only to the start of all its sources."""
from collections.abc import Callable
from pathlib import Path

import pytest

from mirrors import Site
from pipelines import SUM
from waiting import until

pytestmark = pytest.mark.ours

CONFIG = """topics = { a = { partitions = 1 }, b = { partitions = 1 },
                     out = {} }
pipelines = { p = { from = { "a", "b" }, to = "out", processor = "sum",
                    paused = %s } }"""


def test_a_partial_rewind_is_refused(
        tmp_path: Path, start_broker: Callable[..., object]) -> None:
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/sum.lua").write_text(SUM)
    site = Site(tmp_path, start_broker, CONFIG % "false")
    for topic in "ab":
        site.run("produce", topic, "--key", "k", "1", "2")
    site.read("out", 4)
    site.apply(CONFIG % "true")
    until(lambda: not site.rows("sql", "select pid from pipelines where pid"))

    reset = "group", "reset", "tidemark.pipeline.p", "--yes"
    for how in ("--to", "1"), ("--to", "first", "--topic", "a"):
        assert "reset all its sources" in site.run(*reset, *how, code=1)
    assert "clears its state" in site.run(*reset, "--to", "first")
