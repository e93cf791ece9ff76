"""Alerts on three brokers, and in a Prometheus that scrapes all of them."""

import calls
from alerting import LATE, alert, declare, stored
from cluster import until
from metadata import commit_until_the_log_is_cut
from prometheus import Prometheus
from reports import listen_for_prometheus

AGED = "select group_id, topic, partition from lag where behind_ms > 0"


def commit(cluster, offset):
    def all_are_taken():
        with cluster.controller().connect() as raw:
            return all(
                calls.commit(raw, "g", "t", offset, i) == 0 for i in range(3)
            )

    until("the commits", all_are_taken)


def fall_behind(cluster, factor):
    """The group g has the lag 2 in each of three partitions."""
    cluster.create("t", 3, factor)
    cluster.wait_in_sync()
    for index in range(3):
        cluster.produce("t", [b"x"] * 3, index)
    commit(cluster, 1)


def states(node):
    return [row["state"] for row in stored(node.data)]


def await_run(cluster):
    """Waits until the controller has run the alert `clock` twice."""
    node = cluster.running()[0]
    for _ in range(2):
        clock = "select value from alerts where name = 'clock'"
        before = node.sql(clock)
        until("a run", lambda old=before, sql=clock: node.sql(sql) != old)


def test_prometheus_sees_no_change_through_failovers(new_cluster, tmp_path):
    cluster = new_cluster(
        config=declare(
            aged=alert(AGED),
            clock=alert("select now() as value", after="1d"),
            late=alert(LATE),
        )
    )
    targets = listen_for_prometheus(cluster)
    cluster.start()
    fall_behind(cluster, 3)
    with Prometheus(tmp_path, targets, step_s=5) as prometheus:
        firing = prometheus.wait(4)
        until("all targets", lambda: prometheus.count_up() == 3)
        query = "select * from alerts where name != 'clock'"
        before = cluster[1].sql(query)
        for end in ("kill", "stop"):
            old = cluster.controller()
            getattr(old, end)()
            cluster.controller()
            until("two targets", lambda: prometheus.count_up() == 2)
            await_run(cluster)
            cluster.start(old)
            cluster.wait_in_sync()
            until("all targets", lambda: prometheus.count_up() == 3)
            assert [node.sql(query) for node in cluster] == [before] * 3
        assert prometheus.firing() == firing
        assert prometheus.ever_fired() == [one["labels"] for one in firing]
        for node in cluster:
            said = node.cli("doctor", "--data", node.data, status=1).stdout
            assert said.count('alert "late" is firing') == 1, said
            assert node.cli("health", "--data", node.data).stdout == "ok\n"

        commit(cluster, 3)
        prometheus.wait(0)
    assert "fails" not in cluster.told()


def test_a_partition_without_a_leader_fails_and_resolves_nothing(new_cluster):
    by_partition = "select partition from lag where lag > 0"
    cluster = new_cluster(config=declare(late=alert(by_partition))).start()
    fall_behind(cluster, 1)
    keeper = cluster.controller()
    until("three rows", lambda: states(keeper) == ["firing"] * 3)
    before = stored(keeper.data)
    victim = cluster.others(keeper)[0]
    victim.kill()
    until("the failure", lambda: "failed" in states(keeper))
    failed, *kept = stored(keeper.data)
    assert kept == before and "no leader answers" in failed["error"]
    cluster.start(victim)
    until("its end", lambda: stored(victim.data) == before)


def test_a_broker_gets_the_rows_with_a_snapshot(new_cluster):
    cluster = new_cluster()
    for node in cluster:  # a small volume keeps few old entries
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    cluster.wait_brokers()
    absent, asked = cluster.others(cluster.controller())
    config = asked.folder / "alerts.lua"
    config.write_text(declare(one=alert("select 'x' as a, 0.1 as value")))
    asked.cli("apply", "--yes", "--config", config, "--data", asked.data)
    until("the row", lambda: states(asked) == ["firing"])
    commit_until_the_log_is_cut(cluster, cluster.create("other", 12))
    absent.lose_disk()
    cluster.start(absent)
    absent.wait_says("installed a snapshot")
    until("its copy", lambda: stored(absent.data) == stored(asked.data))
