"""Writes to very many partitions make a cluster slow, and cause no election."""
import os

import pytest

import records
from cluster import until
from reports import alarms, partition_states, terms

SLOW_SYNCS = {"FAULT_CALLS": "sync", "FAULT_HOW": "slow", "FAULT_AT": 1,
              "FAULT_TIMES": 10**9, "FAULT_PATHS": "/data/log/t-"}


def led_by(node, state):
    return [index for index, (leader, _, _) in state.items()
            if leader == node.id]


def create(cluster, count):
    """Creates "t", and waits until all brokers have opened it."""
    def is_open(node, index):
        answer = node.call("ListOffsets", 4, ReplicaId=-1, Topics=[{
            "Name": "t", "Partitions": [{
                "PartitionIndex": index, "CurrentLeaderEpoch": -1,
                "Timestamp": -1}]}])
        return answer["Topics"][0]["Partitions"][0]["ErrorCode"] == 0

    with cluster[1].connect(timeout=600) as connection:
        connection.call("CreateTopics", 7, timeoutMs=600_000, Topics=[{
            "Name": "t", "NumPartitions": count, "ReplicationFactor": 3}])
    state = until("the topic exists", lambda: partition_states(cluster))
    until("all partitions are open", lambda: all(
        is_open(node, led_by(node, state)[0]) for node in cluster), 300)
    return state


def send_to_all(node, state):
    """One record for each partition that the broker leads."""
    data = records.batch([b"x"])
    connection = node.connect(timeout=600)
    connection.send("Produce", 9, Acks=-1, TimeoutMs=600_000, TopicData=[{
        "Name": "t", "PartitionData": [
            {"Index": index, "Records": data}
            for index in led_by(node, state)]}])
    return connection


def write_twice_without_election(cluster, count):
    state = create(cluster, count)
    before = alarms(cluster), terms(cluster)
    assert terms(cluster)
    for offset in range(2):
        for connection in [send_to_all(node, state) for node in cluster]:
            with connection:
                answer = connection.receive("Produce", 9)["Responses"][0]
            assert {(p["ErrorCode"], p["BaseOffset"])
                    for p in answer["PartitionResponses"]} == {(0, offset)}
    assert (alarms(cluster), terms(cluster)) == before
    assert partition_states(cluster) == state


def start_slow(new_cluster, **faults):
    """Each broker has two disk threads, and a sync takes 40 ms."""
    cluster = new_cluster(**{"limits.disk_threads": 2})
    for node in cluster:
        node.spawn(**{**SLOW_SYNCS, "FAULT_MS": 40,
                      **faults.get(f"n{node.id}", {})})
    for node in cluster:
        assert node.serves(60), node.told()
    cluster.wait_brokers()
    return cluster


def test_a_long_queue_of_syncs_causes_no_election(new_cluster):
    write_twice_without_election(start_slow(new_cluster), 90)


def test_a_disk_that_hangs_behind_a_queue_loses_its_leadership(new_cluster):
    cluster = start_slow(new_cluster, n3={"FAULT_MS": 600_000})
    state = create(cluster, 30)
    connections = [send_to_all(node, state) for node in cluster]
    until("broker 3 is in no ISR", lambda: all(
        isr == [1, 2] for _, _, isr in partition_states(cluster).values()))
    for connection in connections:
        connection.close()


@pytest.mark.slow
@pytest.mark.alone
@pytest.mark.timeout(1100)
def test_ten_thousand_partitions_cause_no_election(new_cluster):
    """The manual asks for a core for each broker. On two cores, 48 busy disk
    threads would starve the loops, which send the heartbeats."""
    fewer = {"limits.disk_threads": 4} if os.process_cpu_count() < 3 else {}
    write_twice_without_election(new_cluster(**fewer).start(), 10_000)
