"""A worker continues its own history or stops, whatever operators do."""
import os
import signal

import pytest

from backups import restored
from group_calls import delete_groups
from histories import GROUP, Tally
from mirror_round import stored
from mirrors import Site, setting
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours
slow = pytest.mark.slow

COPY = "from = 'src', to = 'out'"


@pytest.fixture
def start(tmp_path, start_broker):
    def start(**settings):
        broker = start_broker(**settings)
        op = Tally(tmp_path, broker.dir())
        op.broker = broker
        return op
    return start


@pytest.fixture
def op(start):
    return start()


def delete_group(op):
    op.pause()
    with Connection(op.broker.bootstrap) as raw:
        until(lambda: delete_groups(raw, GROUP) == {GROUP: 0})


def assert_never_stopped(log):
    assert "is failing" not in log and "has lost" not in log


def test_the_state_knows_the_offsets_of_a_deleted_group(start):
    op = start(**{"coordinator.offset_metadata": 0})
    op.declare().count_to(10)
    delete_group(op)
    op.declare().count_to(20)
    assert "continues at the checkpoint" in op.broker.log()


@pytest.mark.parametrize("verb, values", [
    ("group undo", "ab"), pytest.param("group reset", "aab", marks=slow)])
def test_without_state_a_deleted_group_stops_it(op, verb, values):
    op.keys = COPY + ", start = 'end'"
    op.declare().status(state="running")
    op.send("src", "a")
    op.wait_output(1)
    delete_group(op)
    op.send("src", "b")
    op.broker.restart()
    message = op.declare().stopped("were deleted")
    assert "has not stopped for" in op.run("cluster", "accept-loss", "p")
    op.obey_paused(message, verb)
    assert op.wait_output(len(values)) == list(values)


@pytest.mark.parametrize("keys", [COPY, pytest.param(Tally.keys, marks=slow)])
def test_only_unread_records_are_lost_while_its_group_is_deleted(start, keys):
    op = start(**{"storage.retention_check": "50ms"})
    op.keys = keys
    op.declare().send_ones(10)
    op.wait_output(10)
    op.pause()
    op.send_ones(3)
    warning = 'pipeline "p" still uses'
    assert warning in op.run("group", "delete", GROUP, "--dry-run")
    assert warning in op.run("group", "delete", GROUP, "--yes")
    op.topics = "src = { config = { ['retention.ms'] = 1 } }, out = {}"
    op.pause()
    until(lambda: not op.read("src"))
    if keys == COPY:
        op.run("group", "undo", GROUP, "--yes")
    op.declare().status(state="running", lag=0)
    [row] = until(lambda: op.rows("sql", "select * from losses"))
    assert (row["first_offset"], row["end_offset"]) == (10, 13)
    op.remove()
    assert warning not in op.run("group", "delete", GROUP, "--yes")


@pytest.mark.parametrize("settings", [
    {}, pytest.param({"SECURE": "1"}, marks=slow)])
def test_each_foreign_write_to_the_state_stops_it(start, settings):
    op = start(**settings)
    op.declare().count_to(10)

    def write(value):
        op.send("p.state", {"key": "k0", "value": value})
        os.kill(op.pid(), signal.SIGKILL)
        return op.stopped("10 now, with other contents")

    message = write("4100")
    op.send_ones(1)
    assert "accept-loss p`" in " ".join(op.run("doctor", code=1).split())
    assert "k0" not in message and "4100" not in message
    op.obey(message, "cluster accept-loss")
    assert op.wait_output(11)[-1] == "4101"
    op.obey_paused(write("7"), "group reset", "topic delete")
    assert op.wait_output(22)[11:] == [*"1" * 10, "2"]
    op.run("cluster", "status")


def test_changes_of_its_definition_and_topics_do_not_stop_it(op):
    op.topics += ", src2 = {}, out2 = {}"
    op.declare().count_to(10)
    for op.keys in ("from = 'src2', to = 'out2', processor = 'sum'",
                    Tally.keys):
        op.declare().status(state="running")
    op.count_to(20)
    op.remove()
    assert op.rows("sql", "select * from pipeline_checkpoints") == []
    for topic in "src", "out":
        op.run("topic", "delete", topic, "--yes")
    op.declare().send_ones(10)
    assert op.wait_output(10) == ["1"] * 10
    assert_never_stopped(op.broker.log())


@slow
def test_an_operator_can_forget_the_state_or_everything(op):
    op.declare().count_to(10)
    op.pause()
    op.run("topic", "delete", "p.state", "--yes")
    op.declare().send_ones(10)
    assert op.wait_output(20) == ["1"] * 20
    op.run("topic", "trim", "out", "--before", "end", "--yes")
    delete_group(op)
    op.run("topic", "delete", "p.state", "--yes")
    op.declare().count_to(30)
    assert_never_stopped(op.broker.log())


@slow
def test_it_can_be_renamed_there_and_back(op):
    op.declare().count_to(10)
    for old, new, count in ("p", "q", 20), ("q", "p", 30):
        op.apply(f"pipelines = {{ {old} = {{ {op.keys}, paused = true }},\n"
                 f"  {new} = {{ {op.keys}, paused = true }} }}")
        op.run("group", "reset", "--yes", "--from-sql",
               f"select 'tidemark.pipeline.{new}' as group_id, topic, "
               "partition, offset from offsets "
               f"where group_id = 'tidemark.pipeline.{old}'")
        op.run("produce", f"{new}.state", "--records", data=op.run(
            "consume", f"{old}.state", "--to", "end", "--json"))
        op.apply(f"pipelines = {{ {old} = {{ state = 'absent' }},\n"
                 f"  {new} = {{ {op.keys} }} }}")
        op.send_ones(10)
        op.read("out", count)
    op.check_sums(30)
    assert_never_stopped(op.broker.log())


def test_compaction_and_a_restore_keep_the_checkpoint(start, tmp_path):
    op = start(**{"storage.retention_check": "50ms"})
    op.declare().count_to(10)
    for config in ("segment.ms=1", "delete.retention.ms=0",
                   "min.cleanable.dirty.ratio=0"):
        op.run("topic", "alter", "p.state", "--config", config)
    delete_group(op)
    op.send("p.state", {"key": "expires", "value": None})

    def has_expired():
        op.send("p.state", {"key": "later", "value": None})
        return all(row["key"] != "expires" for row in op.read("p.state"))

    until(has_expired)
    op.run("backup", tmp_path / "backup")
    with restored(tmp_path / "backup") as copy:
        Tally(tmp_path, copy.data).declare().count_to(20)
        assert_never_stopped(copy.told())


@slow
def test_restarts_repeat_nothing_of_a_view(op):
    op.topics += "} views = { v = { from = 'src', where = { key = 'k0' } }"
    op.keys = op.keys.replace("'src'", "'v'")
    op.declare()
    for count in 1, 2, 3:
        op.send_ones(10)
        op.wait_output(count)
        op.broker.kill()
        op.broker.restart()
        op.send("src", "hidden")
    assert op.wait_output(3) == ["1", "2", "3"]
    assert_never_stopped(op.broker.log())


@slow
def test_a_wide_checkpoint_leaves_an_offset_that_mirrors_can_copy(op):
    op.topics, op.keys = "src = {}, out = { partitions = 1200 }", COPY
    op.declare().send_ones(9000, keys=9000)
    op.wait_output(9000)
    [row] = op.rows("sql", "select length(metadata) as part, "
                    "length(checkpoint) as whole "
                    "from offsets, pipeline_checkpoints")
    assert 0 < row["part"] <= 4096 < row["whole"]


@slow
@pytest.mark.parametrize("behind", [None, "offsets", "p.state", "out"])
def test_a_standby_continues_only_if_its_copies_fit(
        op, tmp_path, start_broker, behind):
    op.broker.restart()  # so the two clusters have different epochs
    op.declare().count_to(10)
    site = Site(tmp_path / "new", start_broker, setting(op.broker.bootstrap))
    until(lambda: stored(site, GROUP, "src")[0] == 10)
    topics = {"src", "out", "p.state"}
    for topic in topics:
        site.read(topic, 10)
    site.broker.stop()
    (site.path / "config.lua").write_text(setting(
        op.broker.bootstrap, ", ".join(map(repr, topics - {behind})),
        "groups = { 'other' }" if behind == "offsets" else ""))
    op.count_to(20)
    op.pause()
    site.broker.restart()
    until(lambda: all(site.read(t) == op.read(t) for t in topics - {behind}))
    until(lambda: stored(site, GROUP, "src")[0] == (
        10 if behind == "offsets" else 20))
    op.broker.stop()
    site.run("mirror", "promote", "old", "--force", "--yes")
    site.run("topic", "alter", "p.state", "--config", "tidemark.flush=commit")
    new = Tally(site.path, site.data).declare()
    if behind in topics:
        says = "lack" if behind == "out" else "get up to 10 records again"
        new.obey(new.stopped(f'"out" will {says}'), "cluster accept-loss")
        new.status(state="running")
    else:
        new.count_to(30)
        assert_never_stopped(site.broker.log())
