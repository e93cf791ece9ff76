"""Three brokers fill each other's gaps in `lag_history`, and hand it on."""

import concurrent.futures
import contextlib
import sqlite3
import time

import pytest

import calls
from cluster import until
from lag_samples import (
    QUICK,
    commit_many,
    history_problems,
    now_ms,
    query,
    sampled,
)
from metadata import LIMIT
from retention import spawn_with_clock


def commit(cluster, offset):
    def all_are_taken():
        with cluster.controller().connect() as raw:
            return all(
                calls.commit(raw, "g", "t", offset, i) == 0 for i in range(3)
            )

    until("the commits", all_are_taken)


def test_a_broker_answers_for_the_night_that_it_missed(new_cluster):
    cluster = new_cluster(**QUICK).start()
    cluster.create("t", 3, 3)
    cluster.wait_in_sync()
    absent, keeper = cluster.others(cluster.controller())
    absent.stop()
    for index in range(3):
        cluster.produce("t", [b"x"] * 100 * (index + 1), index)
    commit(cluster, 10)
    night = sampled(keeper.data)
    commit(cluster, 100)
    sampled(keeper.data)
    for node in cluster.running():
        node.kill()
    cluster.start()
    cluster.wait_in_sync()

    for node in cluster:
        assert query(
            node.data,
            f"select partition, lag from lag_history where at = {night}",
        ) == ([(0, 90), (1, 190), (2, 290)], "")
        assert query(
            node.data,
            "select distinct n from (select count(*) as n from "
            "lag_history group by at)",
        )[0] == [(3,)]
    absent.cli(
        "group", "reset", "g", "--as-of", night, "--yes", "--data", absent.data
    )
    assert query(keeper.data, "select distinct offset from offsets")[0] == [
        (10,)
    ]


@pytest.mark.slow
def test_a_broker_without_a_majority_takes_no_sample(new_cluster):
    cluster = new_cluster(**QUICK).start()
    cluster.create("t", 3, 3)
    commit(cluster, 0)
    alone = cluster[1]
    sampled(alone.data)
    for node in cluster.others(alone):
        node.kill()
    alone.wait_says("lag_history: samples are missing")
    since = now_ms()
    time.sleep(3)
    found, warning = query(
        alone.data, f"select * from lag_history where at > {since}"
    )
    assert found == [] and "has no samples between" in warning
    assert not history_problems(alone.data)


@pytest.mark.slow
def test_a_partition_without_a_leader_warns(new_cluster):
    cluster = new_cluster(**QUICK).start()
    cluster.create("t", 3, 1)
    commit(cluster, 0)
    victim, keeper = cluster.others(cluster.controller())
    victim.kill()
    at = sampled(keeper.data)
    found, warning = query(
        keeper.data,
        f"select count(*), count(lag) from lag_history where at = {at}",
    )
    assert found == [(3, 2)] and "had no leader" in warning


def stores(node, *times):
    """Whether the broker's own file has these samples."""
    with (
        contextlib.suppress(sqlite3.Error),
        contextlib.closing(
            sqlite3.connect(f"file:{node.data}/history.db?mode=ro", uri=True)
        ) as db,
    ):
        periods = db.execute("select first_at, last_at from periods").fetchall()
        return all(any(a <= at <= b for a, b in periods) for at in times)
    return False


def sampled_by_all(cluster, offset):
    """Each broker takes its own samples, so they are equal only if all brokers
    have the commits before, and all take the sample before the next change."""
    committed = "select offset from offsets where group_id = 'g'"
    until(
        "all have the commits",
        lambda: all(n.sql(committed) == [(offset,)] * 3 for n in cluster),
    )
    at = sampled(cluster[1].data)
    until("all have the sample", lambda: all(stores(n, at) for n in cluster))
    return at


def rows_at(node, times):
    return query(
        node.data,
        "select at, group_id, partition, offset, lag from lag_history "
        f"where at in ({', '.join(map(str, times))}) order by 1, 2, 3",
    )


@pytest.mark.parametrize(
    "level", [pytest.param(10, marks=pytest.mark.slow), 11]
)
def test_the_history_outlives_all_disks(new_cluster, level):
    cluster = new_cluster(**QUICK, **{LIMIT: level}).start()
    cluster.create("t", 3, 3)
    cluster.wait_in_sync()
    with cluster.controller().connect() as raw:
        commit_many(raw, "t", {"unused": [0, 0, 0]})
    times = []
    for offset in (1, 2, 3):
        cluster.produce("t", [b"x"] * 10)
        commit(cluster, offset)
        times.append(sampled_by_all(cluster, offset))
    wanted = rows_at(cluster[1], times)
    assert len(wanted[0]) == 18
    for node in cluster:
        node.lose_disk()
        cluster.start(node)
        until("it has the old samples", lambda n=node: stores(n, *times))
        cluster.wait_in_sync()
    for node in cluster:
        assert rows_at(node, times) == wanted
        assert not history_problems(node.data)


def test_a_new_broker_gets_the_history_before_the_old_one_leaves(new_cluster):
    """Each old run is a chain of its own, so a kill can come between two."""
    cluster = new_cluster(2, **{LIMIT: 10})
    old, new = cluster
    old.settings |= QUICK
    cluster.configure(peers=[])
    times = []
    for offset in range(8):
        cluster.start(old)
        if offset == 0:
            cluster.create("t", 3)
        commit(cluster, offset)
        sampled(old.data)
        times.append(sampled(old.data))
        old.stop()
    cluster.start(old)
    wanted = rows_at(old, times)
    cluster.configure()
    new.spawn()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        joining = pool.submit(old.cli, "cluster", "join")
        until("a first chain", lambda: stores(new, times[-1]), pause=0.002)
        new.kill()
        new.spawn()
        joining.result()
    new.stop()
    assert stores(new, times[-1])

    # The file goes once more, so that only the command can make it whole.
    cluster.start(new)
    until("all chains", lambda: stores(new, *times))
    (new.data / "history.db").unlink()
    assert not old.cli("cluster", "leave", old.id, "--yes").stderr.count("lost")
    assert old.ended(60) == 0
    assert rows_at(new, times)[0] == wanted[0]


@pytest.mark.parametrize("count, skew", [(3, -45), (3, 45), (2, -45)])
def test_as_of_takes_no_later_offset_with_a_wrong_clock(
    new_cluster, count, skew
):
    cluster = new_cluster(count, **QUICK)
    wrong, right = cluster[1], cluster[2]
    spawn_with_clock(wrong, skew)
    cluster.start()
    cluster.create("t", 3, count)
    for index in range(3):
        cluster.produce("t", [b"x"] * 100, index)
    commit(cluster, 10)
    then = sampled(right.data)
    until("its sample of that time", lambda: stores(wrong, then))
    commit(cluster, 90)
    later = sampled(right.data)
    until("its later sample", lambda: stores(wrong, later))

    assert query(
        wrong.data,
        f"select distinct offset from lag_history where at = sample_at({then})",
    ) == ([(10,)], "")
    wrong.cli("group", "reset", "g", "--as-of", then, "--yes")
    assert query(right.data, "select distinct offset from offsets")[0] == [
        (10,)
    ]
    # The wrong broker has dated no sample by its own clock.
    assert not stores(wrong, later + 1000 * skew)
