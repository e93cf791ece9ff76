"""Retention, trims, and brokers with a wrong clock."""
import struct
import time

from cluster import until
from placing import create_on

DAY = 86400

OFTEN = {"storage.retention_check": "50ms"}


def set_clock(node, seconds):
    with (node.folder / "clock").open("r+b") as file:
        file.write(struct.pack("q", seconds))


def spawn_with_clock(node, seconds):
    (node.folder / "clock").touch()
    set_clock(node, seconds)
    node.spawn(CLOCK_FILE=node.folder / "clock")


def wait_for_retention(cluster):
    """Until each running broker has deleted a record that is really old."""
    for node in cluster.running():
        topic = f"old-{time.time_ns()}"
        create_on(node, topic, [node.id])
        cluster.produce(topic, [b"old"], timestamp=1000)
        until("retention has run", lambda n=node, t=topic: not n.on_disk(t))


def trim(cluster, topic, index, before=-1):
    """Deletes records, by default all; gives the partition's new start."""
    return cluster.at_leader(topic, index, lambda c: c.call(
        "DeleteRecords", 2, TimeoutMs=15000, Topics=[{
            "Name": topic, "Partitions": [
                {"PartitionIndex": index, "Offset": before}]}]
    )["Topics"][0]["Partitions"][0])["LowWatermark"]
