"""A change that would end retention's wait for expired work needs a flag."""
import os
import pathlib
import signal
import time
from collections.abc import Callable

import pytest

import calls
import share
from launcher import Broker
from pipelines import Operator
from records import batch
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

TOPICS = """topics = { out = { config = { ['retention.ms'] = -1 } }, other = {},
  t = { partitions = 1, config = { ['retention.ms'] = '1h' } } }
"""
QUEUE = "groups = { q = { queue = {} } }"
NO_QUEUE = "groups = {}"
PIPELINE = "pipelines = { p = { from = 't', to = 'out', paused = true } }"
RELEASES = {
    "removed": (QUEUE, NO_QUEUE),
    "pattern": (QUEUE.replace(" q ", " ['q*'] "), QUEUE.replace(" q ", " qq ")),
    "from": (PIPELINE, PIPELINE.replace("'t'", "'other'")),
    "start": (PIPELINE, PIPELINE.replace("paused", "start = 'end', paused")),
}


class Site(Operator):
    """A broker that reads config.lua, where a queue has finished one job."""

    def __init__(self, path: pathlib.Path, start_broker: Callable[..., Broker],
                 reader: str) -> None:
        self.config = path / "config.lua"
        self.write(reader)
        self.broker = start_broker(CONFIG=str(self.config),
                                   **{"storage.retention_check": "100ms"})
        super().__init__(path, self.broker.dir())
        if reader != PIPELINE:
            self.put(1, hours=10)
            with share.Member(self.broker.bootstrap, "q", "t") as member:
                member.acknowledge(member.take(1))

    def write(self, reader: str) -> None:
        self.config.write_text(TOPICS + reader)

    def put(self, count: int, hours: float) -> None:
        at = int((time.time() - hours * 3600) * 1000)
        with Connection(self.broker.bootstrap) as raw:
            calls.append(raw, "t", batch([b"x"] * count, timestamp=at))

    def hold(self) -> None:
        self.put(2, hours=10)
        until(lambda: "retention" in self.problems())

    def problems(self) -> set[str | None]:
        return {row.get("problem") for row in self.rows("cluster", "status")}

    def reread(self, how: str) -> None:
        if how == "start":
            self.broker.restart()
        else:
            os.kill(int(self.broker.pid()), signal.SIGHUP)


@pytest.mark.parametrize("change", RELEASES)
def test_only_the_flag_releases_held_records(
        start_broker: Callable[..., Broker], tmp_path: pathlib.Path,
        change: str) -> None:
    before, after = RELEASES[change]
    site = Site(tmp_path, start_broker, before)
    site.hold()
    site.write(after)
    told = site.run("apply", "--yes", code=1)
    assert "2 expired records" in told and "--allow-delete" in told
    for how in "SIGHUP", "start":
        site.reread(how)
        until(lambda: {"config", "retention"} <= site.problems())
    assert len(site.values("t")) >= 2
    site.run("apply", "--yes", "--allow-delete")
    until(lambda: not site.values("t"))


def test_a_deleted_pipeline_counts_its_held_records(
        start_broker: Callable[..., Broker], tmp_path: pathlib.Path) -> None:
    site = Site(tmp_path, start_broker, PIPELINE)
    site.hold()
    site.write("pipelines = { p = { state = 'absent' } }")
    assert "2 expired records" in site.run("apply", "--yes")
    assert len(site.values("t")) == 2


def test_jobs_that_a_higher_retention_keeps_need_no_flag(
        start_broker: Callable[..., Broker], tmp_path: pathlib.Path) -> None:
    site = Site(tmp_path, start_broker, QUEUE)
    site.hold()
    site.config.write_text(TOPICS.replace("1h", "20h") + NO_QUEUE)
    site.run("apply", "--yes")
    assert len(site.values("t")) >= 2


@pytest.mark.parametrize("how", ["SIGHUP", "start"])
@pytest.mark.parametrize("is_held", [False, True])
def test_a_broker_makes_an_edit_that_releases_nothing(
        start_broker: Callable[..., Broker], tmp_path: pathlib.Path, how: str,
        is_held: bool) -> None:
    site = Site(tmp_path, start_broker, QUEUE)
    if is_held:
        site.hold()
    site.write("groups = { ['q*'] = { queue = { lock = '1m' } } }"
               if is_held else NO_QUEUE)
    site.reread(how)
    until(lambda: not site.rows(
        "sql", "select 1 from plugin_attachments where group_pattern = 'q'"))
    assert "config" not in site.problems()
