"""A mirror's round while brokers of either cluster fail."""
import json
import time

import pytest

import calls
from cluster import until
from mirrors import setting
from share_calls import alter

pytestmark = pytest.mark.slow


def commit(cluster, group, offset):
    with cluster.controller().connect() as raw:
        until("the commit", lambda: calls.commit(raw, group, "t", offset) == 0)


def await_offsets(cluster, **wanted):
    until(f"the offsets {wanted}", lambda: wanted == dict(
        cluster.controller().sql('select group_id, "offset" from offsets')))


def test_a_new_controller_replaces_only_copied_offsets(new_cluster):
    old = new_cluster(1).start()
    old.create("t")
    old.produce("t", [b"x"] * 10)
    new = new_cluster(3, setting(old.bootstrap)).start()
    for group in "moved", "stays":
        commit(old, group, 3)
    await_offsets(new, moved=3, stays=3)
    commit(new, "moved", 4)
    new.controller().kill()
    for group in "moved", "stays":
        commit(old, group, 8)
    await_offsets(new, moved=4, stays=8)


def test_queues_are_copied_after_the_controller_was_silent(new_cluster):
    """A round gives up on a silent broker after 8 s. Later rounds must still
    ask their own broker, because only the controller knows the queues."""
    def move_queue(offset):
        with old[1].connect() as raw:
            assert alter(raw, "mail", offset, topic="t") == 0
        await_offsets(new, mail=offset)

    old = new_cluster(1).start()
    old.create("t")
    old.produce("t", [b"x"] * 10)
    new = new_cluster(3, setting(old.bootstrap)).start()
    move_queue(3)
    for offset in 5, 8:  # twice, as the next broker may be the controller
        old[1].pause()
        time.sleep(3)  # the next round waits for the source
        for node in new:
            node.pause()
        old[1].resume()
        time.sleep(9)
        for node in new:
            node.resume()
        move_queue(offset)


def test_a_silent_broker_of_the_source_does_not_hide_the_others(
        cluster, new_cluster):
    def lags():
        rows = new[1].cli("sql", "--json", "select * from mirrors",
                          "--data", new[1].data).stdout
        return {row["topic"]: row["lag"]
                for row in map(json.loads, rows.splitlines())}

    cluster.create("t")
    cluster.create("spread", 3, 1)
    cluster.produce("t", [b"x"] * 10)
    new = new_cluster(1, setting(cluster.bootstrap)).start()
    until("the copy", lambda: lags() == {"t": 0, "spread": 0})
    cluster.others(cluster.controller())[0].pause()
    commit(cluster, "g", 5)
    await_offsets(new, g=5)
    until("one problem", lambda: lags() == {"t": 0, "spread": None})


def test_a_copy_gets_a_replica_on_a_broker_that_is_down(new_cluster):
    old = new_cluster(1).start()
    old.create("first")
    new = new_cluster(3, setting(old.bootstrap)).start()
    new[3].kill()
    new.wait_brokers()
    old.create("t")
    until("the copies", lambda: len(new[1].metadata()["Topics"]) == 2)
    new.start().wait_in_sync(copies=3)
