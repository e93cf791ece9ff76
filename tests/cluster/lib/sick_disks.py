"""Starts brokers whose disks can crawl and fail reads, and watches them."""

import slow
from folders import said
from reports import sql

from cluster import until


def start_with_disks(cluster):
    """Returns the SlowDisk of each broker, by its id."""
    disks = {n.id: slow.SlowDisk(n.folder, logs=False) for n in cluster}
    for node in cluster:
        node.spawn(**disks[node.id].env)
    for node in cluster:
        assert node.serves(), node.told()
    cluster.wait_brokers()
    return disks


def stepped_back(node):
    query = "select broker_id, stepped_back from brokers"
    return {broker: fault for broker, fault in sql(node, query) if fault}


def wait_stepped_back(node, wanted):
    until(
        f"{wanted} has stepped back",
        lambda: stepped_back(node) == wanted,
        pause=0.5,
    )


def write_until_slow(cluster, disks, sick):
    """Returns the records of "t", whose writes have made it step back."""
    disks[sick].set(sync_ms=300)
    values = []

    def has_stepped_back():
        values.append(b"%d" % len(values))
        cluster.produce("t", values[-1:], producer=(7, 0, len(values) - 1))
        return "steps back" in said(cluster[sick])

    until("it steps back", has_stepped_back)
    return values
