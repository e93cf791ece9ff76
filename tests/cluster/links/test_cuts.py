"""Links between brokers are cut and delayed while real clients work."""
import pytest

import calls
import network
import records
from placing import create_on
from workload import TOPIC, Workload

WRITERS = ["confluent-kafka", "confluent-plain", "kafka-python-3"]


def test_a_broker_is_cut_off(new_cluster, record_property):
    cluster = new_cluster(network=network.cuttable).start()
    with Workload(cluster, WRITERS) as load:
        for choose in (cluster.controller,
                       lambda: cluster.others(cluster.controller())[0]):
            cluster.network.isolate(choose())
            cluster.wait_brokers()
            load.wait_progress()
            cluster.network.heal()
            cluster.wait_brokers()
            cluster.wait_in_sync()
        record_property("told", f"cut in {type(cluster.network).__name__}: "
                        f"{load.check()}; longest gaps: {load.gaps()}")


def test_a_leader_that_is_cut_off_acknowledges_nothing(new_cluster):
    cluster = new_cluster(network=network.cuttable).start()
    cluster.create("t")
    cluster.wait_in_sync("t")
    cluster.produce("t", [b"before"])
    old = cluster.leader("t")
    with old.connect(timeout=60) as connection:
        cluster.network.isolate(old)
        assert calls.produce(
            connection, "t", records.batch([b"alone"]))["ErrorCode"] != 0
    cluster.produce("t", [b"after"])
    cluster.network.heal()
    cluster.wait_in_sync("t")
    assert cluster.read("t") == [(0, b"before"), (1, b"after")]
    assert old.on_disk("t") == cluster.others(old)[0].on_disk("t")


def test_slow_links_one_cut_link_and_a_kill(new_cluster):
    cluster = new_cluster(network=network.Relay).start()
    with Workload(cluster, WRITERS[:2]) as load:
        cluster.network.delay = 0.05
        load.wait_progress()
        cluster.network.cut(*cluster.others(cluster.controller()))
        load.wait_progress()
        cluster.leader(TOPIC).kill()
        cluster.network.heal()
        load.wait_progress()
        cluster.start()
        load.check()


def test_a_slow_disk_and_a_kill(new_cluster):
    cluster = new_cluster()
    slow = cluster.folder / "slow"
    cluster[3].spawn(FAULT_ARM=slow, FAULT_CALLS="sync", FAULT_HOW="slow",
                     FAULT_MS=50, FAULT_AT=1, FAULT_TIMES=10**9)
    cluster.start()
    with Workload(cluster, WRITERS[:2]) as load:
        slow.touch()
        load.wait_progress()
        cluster[1].kill()
        load.wait_progress()
        cluster.start()
        load.check()


@pytest.mark.slow
def test_partitions_do_not_wait_one_after_another_for_a_cut_link(new_cluster):
    """The second write has a time-out below the lag."""
    cluster = new_cluster(network=network.cuttable, **{
        "cluster.replica_lag": "12s", "limits.loops": 1}).start()
    controller = cluster.controller()
    leader, follower = cluster.others(controller)
    for topic in ("first", "second", "idle"):
        create_on(controller, topic, [leader.id, follower.id, controller.id])
        cluster.produce(topic, [b"before"])
    cluster.network.cut(leader, follower)
    with leader.connect(timeout=120) as connection:
        for topic, timeout_ms in (("first", 100000), ("second", 10000)):
            answer = connection.call("Produce", 9, **calls.to_produce(
                topic, records.batch([b"a"]), timeout_ms=timeout_ms))
            part, = answer["Responses"][0]["PartitionResponses"]
            assert part["ErrorCode"] == 0, topic
    assert follower.id in cluster.partition("idle", 0, leader)["IsrNodes"]
