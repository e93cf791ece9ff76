"""Homes remember recent producers through a failover, and give up older ones
when limits.producer_memory is short."""
import itertools
import types

import pytest

import calls
from cluster import until
from fleets import DIGITS, Fleet
from http_clients import LISTENER, Pages, value
from partitioning import write_plugin
from retention import set_clock, spawn_with_clock

CONFIG = 'topics = { t = { partitions = %d, partitioner = "placed" } }'


def deliver(cluster, fleet, batches):
    for lane, data in batches.items():
        cluster.at_leader(fleet.topic, lane, lambda c, i=lane, d=data: (
            calls.produce(c, fleet.topic, d, partition=i)))


def assert_exact(cluster, fleet):
    stored = []
    for index in range(fleet.partitions):
        cluster.read(fleet.topic, index)  # waits for its leader
        with cluster.leader(fleet.topic, index).connect() as connection:
            stored += fleet.read(connection, index)
    fleet.ledger.assert_exact(stored)


def test_followers_remember_more_pairs_than_limits_producers(new_cluster):
    cluster = new_cluster(3, CONFIG % 3, **{"limits.producers": 10})
    write_plugin(cluster, DIGITS).start().wait_in_sync("t", copies=3)
    fleet = Fleet("t", 3, 3)
    sent = [fleet.make(producer, range(3), 0) for producer in range(8)]
    for batches in sent:
        deliver(cluster, fleet, batches)
    cluster.leader("t").kill()
    for batches in sent:
        deliver(cluster, fleet, batches)
    assert_exact(cluster, fleet)


@pytest.mark.slow
def test_an_idle_topic_frees_its_memory_after_15_minutes(new_cluster):
    cluster = new_cluster(1, CONFIG % 20,
                          **{"limits.producer_memory": "4MiB"})
    node, = write_plugin(cluster, DIGITS)
    node.settings |= LISTENER
    spawn_with_clock(node, 0)
    cluster.wait_brokers()
    fleet = Fleet("t", 20, 20)
    node.wait_says("HTTP at")
    pages = Pages(types.SimpleNamespace(log=node.log.read_text))
    with node.connect() as connection:
        fleet.deliver(connection, fleet.make(0, [0], 0))
        for producer in itertools.count(1):
            waiting = fleet.make(producer, [0], 0)
            if fleet.offer(connection, waiting):
                break
        set_clock(node, 17 * 60)
        until("half of the memory is free", lambda: value(
            pages.metrics(), "producer_memory_bytes") < 2 << 20, 120, 1)
        fleet.deliver(connection, waiting)
        for forgotten in range(100):
            fleet.deliver(connection, fleet.make(forgotten, [0], 1))
    assert value(pages.metrics(), "producers_forgotten_early_total") == 0
    assert_exact(cluster, fleet)
