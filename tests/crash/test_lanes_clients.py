"""Unmodified idempotent producers whose records a plugin distributes: whatever
happens to the broker, no error reaches the program, and each record is stored
once and in order."""
import math
import os
import random
import time

import pytest

import clients
import lanes
from ask import topic_ids
from calls import delete, fetch
from lane_clients import Producing
from lanes import TOPIC, numbers, read_homes, reload
from records import batches
from volumes import fill_to_the_reserve, volume  # noqa: F401
from waiting import until

ROUNDS = int(os.environ.get("ROUNDS", 5))
CLIENTS = (clients.KAFKA_PYTHON_3, clients.CONFLUENT, clients.JAVA)


class Producers:
    """All clients, each with a partition of its own, and some stored."""

    def __init__(self, node):
        self.node = node
        self.all = [Producing(client, node.bootstrap, lane)
                    for lane, client in enumerate(CLIENTS)]

    def await_moved(self):
        """Each client has records in a partition that it did not address."""
        homes = [[], []]

        def has_all():
            # One fetch each: reading to the end would race with the producers.
            with self.node.connect() as connection:
                for partition, values in enumerate(homes):
                    part = fetch(connection, TOPIC, len(values),
                                 partition=partition)
                    values += [value for one in batches(part["Records"] or b"")
                               for _, _, value in one.records()]
            return all(numbers(homes[one.lane - 1 if one.lane else 1], one.name)
                       for one in self.all)

        until(has_all, pause=0.05, show=lambda: list(map(len, homes)))

    def finish(self, **how):
        """Gives the number of all records."""
        for one in self.all:
            one.finish()
        with self.node.connect() as connection:
            homes = read_homes(connection)
        for one in self.all:
            one.check(homes, **how)
        return sum(one.count for one in self.all)

    def kill(self):
        for one in self.all:
            one.over.set()
            one.process.kill()
            one.process.wait()


@pytest.fixture
def produce(node):
    """Starts all clients at a topic that has the plugin."""
    running = []

    def start():
        running.append(Producers(node))
        running[0].await_moved()
        return running[0]

    yield start
    for one in running:
        one.kill()


@pytest.mark.timeout(180 + 4 * ROUNDS)
def test_rounds_of_kill_9(node, produce, record_property):
    seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
    chance = random.Random(seed)
    print(f"SEED={seed} ROUNDS={ROUNDS}")
    lanes.configure(node)
    node.start()
    producers = produce()
    for _ in range(ROUNDS):
        time.sleep(chance.uniform(0.05, 0.6))
        node.kill()
        node.start()
    count = producers.finish()
    record_property("told", f"{ROUNDS} rounds of kill -9: {count} records "
                    "distributed, 0 lost, 0 doubled")


def test_a_partitioner_comes_changes_and_goes(node, produce):
    lanes.configure(node)
    node.start()
    producers = produce()
    for partitioner in ("false", '"placed"', "false",
                        '{ "placed", mode = "shadow" }', '"placed"', "false"):
        reload(node, lanes.SCRIPT, partitioner)
        time.sleep(0.3)
    for one in producers.all:
        one.placed_from = math.inf
    producers.finish()


def test_a_topic_is_deleted_and_comes_back(node, produce):
    """As config.lua has it, when a client asks for it. It has what was sent
    since, and batches that had no answer."""
    lanes.configure(node)
    node.start()
    producers = produce()
    with node.connect() as connection:
        delete(connection, TOPIC)
        until(lambda: TOPIC in topic_ids(connection), pause=0.1)
        until(lambda: all(
            fetch(connection, TOPIC, partition=i)["ErrorCode"] == 0
            for i in range(lanes.PARTITIONS)), pause=0.1)
    producers.await_moved()
    for one in producers.all:
        one.placed_from = one.count
    producers.finish(since_deleted=True)


def test_a_full_disk(node, volume, produce):  # noqa: F811
    node.kill()
    lanes.configure(node)
    node.start(**volume.start)
    producers = produce()
    with node.connect() as connection:
        fill_to_the_reserve(node, volume, connection, TOPIC)
    time.sleep(2)
    (volume.seen / "filler").unlink()
    producers.finish()
