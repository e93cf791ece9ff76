"""Brokers are killed and restarted while real clients work."""
from cluster import until
from workload import Workload


def test_kill_9_of_each_broker_and_of_all(cluster, record_property):
    with Workload(cluster) as load:
        for node in cluster:
            node.kill()
            load.wait_progress()
            cluster.start().wait_in_sync()
        gaps = load.gaps()
        assert load.reader.assignments == 1, "a needless rebalance"
        for node in cluster:
            node.process.kill()
        for node in cluster:
            node.kill()
        cluster.start()
        load.wait_progress()
        record_property("told", f"kill -9: {load.check()}; longest gaps with "
                                f"one broker down: {gaps}")


def test_a_rolling_restart_fails_no_write(cluster, record_property):
    with Workload(cluster) as load:
        for node in cluster:
            node.stop()
            load.wait_progress()
            cluster.start().wait_in_sync()
        record_property("told", f"rolling restart: {load.check()}; longest "
                                f"gaps: {load.gaps()}")
        assert load.failures() == {}
        assert load.reader.assignments == 1, "a needless rebalance"


def test_each_broker_loses_its_disk_in_turn(cluster):
    with Workload(cluster, ["confluent-kafka"]) as load:
        for node in cluster:
            node.lose_disk()
            cluster.start().wait_in_sync()
            load.wait_progress()
        load.check()
        assert load.failures() == {}


def test_all_lose_power_and_two_disks_have_every_record(new_cluster):
    cluster = new_cluster()
    for node in cluster:
        node.spawn(journal=True)
    with Workload(cluster.start(), ["confluent-kafka"]) as load:
        # librdkafka 2.16 can deadlock if broker 1 is fenced while a consumer's
        # OffsetForLeaderEpoch request waits for it (librdkafka issue 5476).
        with load.without_reader():
            for node in cluster:
                node.process.kill()
            for node in cluster:
                node.restore(node.power_cut().left("nothing"))
            cluster.start(cluster[2], cluster[3])
            load.wait_progress()
        count = len(load.reader.seen)
        until("the group reads from two brokers",
              lambda: len(load.reader.seen) > count)
        cluster.start().wait_in_sync()
        load.check()
