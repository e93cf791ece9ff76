"""Three brokers fill each other's gaps in `lag_history`."""

import time

import pytest

import calls
from cluster import until
from lag_samples import QUICK, now_ms, query, sampled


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
