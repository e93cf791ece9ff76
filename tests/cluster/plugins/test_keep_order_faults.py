"""No failure in a change with keep_order leaves a pause or a barrier behind."""
import itertools

import calls
import pytest
import records
from ordering import FIXED, Applying, Reader, declare, fixed

from cluster import until
from partitioning import BY_NUMBER, reassign

TOPIC = "orders"


def start(new_cluster, count, config):
    cluster = new_cluster(count, config)
    (cluster.plugins / "fixed.lua").write_text(FIXED)
    (cluster.plugins / "by-number.lua").write_text(BY_NUMBER)
    cluster.start().wait_in_sync(TOPIC)
    return cluster


def applying(cluster, node, config, *flags):
    return Applying(cluster.folder, node.data, config, "apply", *flags)


def wait_phase(node, phase, *readers):
    until(f"the phase is {phase}", lambda: node.sql(
        "select phase, group_id from barriers left join barrier_readers "
        "using (topic)") == [(phase, name) for name in readers or [None]])


def visible(cluster, index):
    return cluster.at_leader(TOPIC, index, lambda connection: calls.fetch(
        connection, TOPIC, partition=index))["Records"]


def commit(cluster, reader, *offsets):
    def attempt():
        with cluster.controller().connect() as reader.raw:
            return all(reader.try_commit(index, offset) == 0
                       for index, offset in enumerate(offsets))
    until("the commit is stored", attempt)


@pytest.fixture
def behind(new_cluster):
    """A cluster, and a reader that has not read its one record."""
    cluster = start(new_cluster, 3, fixed(TOPIC, 0))
    cluster.produce(TOPIC, [b"old"])
    with cluster.controller().connect() as raw:
        reader = Reader(raw, "g", TOPIC)
    commit(cluster, reader, 0, 0)
    return cluster, reader


@pytest.mark.parametrize("phase", ["rehearse", "drain"])
def test_the_next_controller_goes_on(behind, phase):
    cluster, reader = behind
    first = cluster.controller()
    node = cluster.others(first)[0]
    with applying(cluster, node, fixed(TOPIC, 1)) as change:
        wait_phase(node, "rehearse", "g")
        if phase == "drain":
            cluster.produce(TOPIC, [b"old"])
            commit(cluster, reader, 1, 0)
            wait_phase(node, "drain", "g")
        first.kill()
        cluster.produce(TOPIC, [b"meanwhile"])
        if phase == "drain":
            assert not visible(cluster, 1)
        commit(cluster, reader, 2, 0)
        change.end()
    cluster.produce(TOPIC, [b"new"])
    assert cluster.read(TOPIC, 1)[-1][1] == b"new"
    wait_phase(cluster.start(first)[first.id], "done")


def test_a_change_ends_with_the_broker_that_applies_it(behind):
    cluster, _ = behind
    node = cluster.others(cluster.controller())[0]
    with applying(cluster, node, fixed(TOPIC, 1), "--wait", "1h") as change:
        wait_phase(node, "rehearse", "g")
        node.kill()
        change.end(code=1)
    wait_phase(cluster.controller(), "cancelled")
    cluster.produce(TOPIC, [b"next"])
    assert cluster.read(TOPIC, 0)[-1][1] == b"next"


def test_a_half_stored_batch_holds_the_change_until_its_retry(new_cluster):
    """Its retry follows the old receipt. The lane knows that only from its
    journal, and from asking the home."""
    def config(partitions):
        return declare(TOPIC, partitions, "'by-number'",
                       "replication_factor = 1")

    cluster = start(new_cluster, 3, config(2))
    lane, home = cluster.others(cluster.controller())
    reassign(cluster, [lane.id], [home.id])
    split = records.batch([b"half"] * 2, key=[b"0", b"1"], producer=(7, 0, 0))
    cluster.produce(TOPIC, [b"open"], key=b"1")
    with lane.connect() as connection:
        home.pause()
        connection.send("Produce", 9, **calls.to_produce(TOPIC, split))
        until("half of it is stored", lambda: lane.on_disk(TOPIC))
        lane.kill()
        home.kill()
    cluster.start().wait_in_sync(TOPIC)
    with applying(cluster, lane, config(3), "--wait", "1h") as change:
        until("the change says why it waits", lambda: lane.sql(
            "select 1 from barriers where problem like "
            "'partition 0 has a half-stored batch%'"))
        cluster.at_leader(TOPIC, 0, lambda connection: calls.produce(
            connection, TOPIC, split))
        change.end()
    assert lane.sql("select ends from barriers") == [("[1,2]",)]


def test_a_kill_at_any_step_leaves_one_rule_and_no_pause(new_cluster):
    node, = cluster = start(new_cluster, 1, fixed(TOPIC, 0))
    cluster.configure()
    arm = node.folder / "arm"
    for at in itertools.count(1):
        node.stop()
        node.start(FAULT_HOW="kill", FAULT_CALLS="sync", FAULT_AT=at,
                   FAULT_PATHS="/quorum/", FAULT_ARM=arm)
        [(before,)] = node.sql("select partitions from topics "
                               "where name = ?", TOPIC)
        arm.touch()
        grown = fixed(TOPIC, before, before + 1)
        with applying(cluster, node, grown) as change:
            change.end(code=None)
        node.kill()
        arm.unlink()
        cluster.start()
        until("the change is over", lambda: not node.sql(
            "select 1 from barriers where phase not in ('done', 'cancelled')"))
        [(count,)] = node.sql("select partitions from topics where name = ?",
                              TOPIC)
        cluster.produce(TOPIC, [b"%d" % at])
        assert cluster.read(TOPIC, count - 1 if count > 2 else 0)[-1][1] == (
            b"%d" % at)
        if change.process.returncode == 0:
            break
    assert at > 5, "a change has five commands"
