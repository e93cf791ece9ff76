"""Starts brokers whose disks can crawl and fail reads."""

import slow


def start_with_disks(cluster):
    """Returns the SlowDisk of each broker, by its id."""
    disks = {n.id: slow.SlowDisk(n.folder, logs=False) for n in cluster}
    for node in cluster:
        node.spawn(**disks[node.id].env)
    for node in cluster:
        assert node.serves(), node.told()
    cluster.wait_brokers()
    return disks
