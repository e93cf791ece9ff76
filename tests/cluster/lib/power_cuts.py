"""Brokers that lose power while they use their write-ahead logs."""
import random

import calls
from cluster import until
from wide import PARTITIONS, Wide, serve_metrics


def start(new_cluster, **shims):
    """Brokers whose power can be cut. shims: by broker, as one=..."""
    cluster = new_cluster(**{"limits.loops": 1})
    for node, name in zip(cluster, ("one", "two", "three"), strict=True):
        serve_metrics(node).spawn(journal=True, **shims.get(name, {}))
    cluster.wait_brokers()
    return cluster


def create(cluster, replicas, topic="wide", partitions=PARTITIONS, **configs):
    """A topic whose partitions all have these replicas, and its producer."""
    made = cluster[1].call("CreateTopics", 7, timeoutMs=60000, Topics=[{
        "Name": topic, "NumPartitions": -1, "ReplicationFactor": -1,
        "Assignments": [{"PartitionIndex": p, "BrokerIds": replicas}
                        for p in range(partitions)],
        "Configs": [{"Name": n, "Value": str(v)}
                    for n, v in configs.items()]}])["Topics"][0]
    assert made["ErrorCode"] == 0, made
    cluster.leader(topic)
    cluster.wait_in_sync(topic)

    def new_id():
        with cluster[1].connect() as connection:
            return [calls.producer_id(connection)]
    return Wide(topic, until("a producer id", new_id)[0], partitions)


def cut_power(*nodes, how="nothing"):
    for node in nodes:
        node.process.kill()
    for node in nodes:
        node.restore(node.power_cut().left(how, random.Random(node.id)))


def copies(node, wide):
    return [node.on_disk(wide.topic, p) for p in wide.partitions]


def check(cluster, wide):
    """The leaders serve all acknowledged records, and the copies are equal."""
    cluster.wait_in_sync(wide.topic)
    for p in wide.partitions:
        until("the high watermark", lambda p=p: len(
            cluster.read(wide.topic, p)) >= wide.acked[p])
        wide.check_partition(p, cluster.read(wide.topic, p))
    until("the copies are equal", lambda: all(
        copies(node, wide) == copies(cluster[1], wide) for node in cluster
        if (node.data / "log" / f"{wide.topic}-0").exists()))
