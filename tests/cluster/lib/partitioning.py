"""Topics with a partitioner, their producers, and checks of their records."""
import contextlib
import re

import clients
import lanes
from ask import new_producer, receive
from cluster import until
from lane_clients import Producing
from lanes import PARTITIONS, TOPIC, Splitter, home, numbers

CONFIG = lanes.CONFIG % (PARTITIONS, '"placed"')
CLIENTS = (clients.CONFLUENT, clients.KAFKA_PYTHON_3)

BY_KEY = """
topics = { orders = { partitions = 2, partitioner = "by-number" } }
"""
BY_NUMBER = "return function(key) return tonumber(key) end\n"


def write_plugin(cluster, script=lanes.SCRIPT):
    (cluster.plugins / "placed.lua").write_text(script)
    return cluster


def read_homes(cluster):
    return [[value for _, value in cluster.read(TOPIC, index)]
            for index in range(PARTITIONS)]


def reassign(cluster, *replicas):
    """Moves the first partitions, and waits until they have moved."""
    answer = cluster.running()[0].call(
        "AlterPartitionReassignments", 0, Topics=[{
            "Name": TOPIC, "Partitions": [
                {"PartitionIndex": index, "Replicas": ids}
                for index, ids in enumerate(replicas)]}])
    assert {p["ErrorCode"] for p in answer["Responses"][0]["Partitions"]} == {0}
    until("the partitions have moved", lambda: all(
        cluster.partition(TOPIC, index, node)["ReplicaNodes"] == ids
        and set(cluster.partition(TOPIC, index, node)["IsrNodes"]) == set(ids)
        for index, ids in enumerate(replicas) for node in cluster.running()))


def count_timeouts(cluster):
    """The records for which the logs say that the plugin ran out of time."""
    return sum(int(count) for node in cluster for count in re.findall(
        r"partitioner placed failed for (\d+) of .* took more than",
        node.log.read_text(errors="replace")))


@contextlib.contextmanager
def producing(cluster, chosen=CLIENTS, allow_timeouts=False):
    """Each client writes to a lane of its own. Gives a function that waits
    until all have made progress, and checks all records at the end."""
    bootstrap = ",".join(node.bootstrap for node in cluster.running())
    running = [Producing(client, bootstrap, lane)
               for lane, client in enumerate(chosen)]
    seen = []  # partition 1, which gets records of all lanes

    def wait_progress():
        marks = [(one.name, one.count) for one in running]

        def is_beyond_marks():
            seen.extend(v for _, v in cluster.read(TOPIC, 1, len(seen)))
            return all(max(numbers(seen, name), default=-1) > count
                       for name, count in marks)
        until("new records of all clients are stored", is_beyond_marks)

    try:
        wait_progress()
        yield wait_progress
        for one in running:
            one.finish()
    finally:
        for one in running:
            one.over.set()
            one.process.kill()
            one.process.wait()
    homes = read_homes(cluster)
    timeouts = count_timeouts(cluster) if allow_timeouts else 0
    for one in running:
        one.check(homes, timeouts=timeouts)


def send_until_stored(cluster, client, indexes):
    for index in indexes:
        cluster.at_leader(TOPIC, client.lane, lambda c, i=index: receive(
            c, client.send(c, i)[1]))


def check_batches(cluster, count):
    """The first batches of a Splitter of lane 0 are stored, and no more."""
    assert [numbers(values, "s") for values in read_homes(cluster)] == [
        [n for n in range(count * lanes.EACH) if home(n) == index]
        for index in range(PARTITIONS)]


def new_splitter(node):
    with node.connect() as connection:
        return Splitter(new_producer(connection))


def start_by_key(new_cluster):
    cluster = new_cluster(3, BY_KEY)
    (cluster.plugins / "by-number.lua").write_text(BY_NUMBER)
    cluster.start().wait_in_sync(TOPIC, copies=3)
    return cluster
