"""Power cuts while a partition or its journal has no records."""
import contextlib
import itertools
import random

import pytest

import calls
import folders
import records
from ask import new_producer
from chaos_power import PoweredCluster
from cluster import until
from node import Closed

CONFIG = 'topics = { t = { partitions = 2, partitioner = "away" } }'


def write_plugin(cluster):
    (cluster.plugins / "away.lua").write_text("return function() return 1 end")


def has_segment(node, folder):
    return any(node.data.glob(f"log/{folder}/*.log"))


def cut_power(cluster):
    for node in cluster:
        node.process.kill()
    for node in cluster:
        node.kill()
        node.lose_unsynced("nothing", random.Random(1))


def test_it_has_a_leader_after_a_power_cut():
    with PoweredCluster(3, CONFIG) as cluster:
        write_plugin(cluster)
        cluster.start().wait_in_sync("t", copies=3)
        with cluster[1].connect() as connection:
            producer = new_producer(connection)
        cluster.produce("t", [b"moved"], producer=(*producer, 0))
        cut_power(cluster)
        cluster.start().wait_in_sync("t", copies=3)
        # The high watermark returns when the followers have fetched.
        until("the record", lambda: cluster.read("t", 1))
        assert cluster.read("t", 1) == [(0, b"moved")]
        assert cluster.read("t", 0) == []


@pytest.mark.parametrize("first_config", [
    pytest.param(CONFIG, id="new topic"),
    pytest.param("topics = { t = { partitions = 2 } }", id="attached later",
                 marks=pytest.mark.slow)])
def test_followers_lead_if_only_they_have_synced_the_first_record(first_config):
    with PoweredCluster(3, first_config) as cluster:
        write_plugin(cluster)
        for node in cluster:
            node.spawn(FAULT_ARM=node.folder / "stall", FAULT_CALLS="sync",
                       FAULT_PATHS="/log/t-1", FAULT_HOW="slow", FAULT_AT=1,
                       FAULT_TIMES=10**9, FAULT_MS=600_000)
        cluster.wait_brokers()
        cluster.wait_in_sync("t", copies=3)
        if first_config != CONFIG:
            cluster.configure(CONFIG)
            cluster.controller().reload()
        until("all journals are open", lambda: all(
            has_segment(node, "__lanes.t-1") for node in cluster))
        leader = cluster.leader("t", 1)
        followers = cluster.others(leader)
        (leader.folder / "stall").touch()

        def is_synced_by_followers():
            if not leader.on_disk("t", 1):
                with leader.connect() as connection:
                    connection.call("Produce", 9, **calls.to_produce(
                        "t", records.batch([b"first"]), 1, timeout_ms=100))
            return all(node.on_disk("t", 1) and
                       (node.data / "log/t-1/flushed-point").exists()
                       for node in followers)

        until("the followers have synced", is_synced_by_followers)
        cut_power(cluster)
        cluster.start(*followers)
        cluster.start(leader).wait_in_sync("t", copies=3)
        assert until("the record", lambda: cluster.read("t", 1))[0] == (
            0, b"first")


@pytest.mark.slow
@pytest.mark.parametrize("restarts", [False, True])
def test_no_moment_of_the_first_sync_stores_records_without_the_journal(
        restarts):
    """After a kill, the next start syncs the records that it finds."""
    for number in itertools.count(1):
        with PoweredCluster(1, CONFIG) as cluster:
            node = cluster[1]
            write_plugin(cluster)
            node.spawn(FAULT_ARM=node.folder / "kill", FAULT_CALLS="sync",
                       FAULT_PATHS="t-1", FAULT_HOW="kill", FAULT_AT=number)
            cluster.wait_in_sync("t")
            assert cluster.read("t", 1) == []
            (node.folder / "kill").touch()
            is_acknowledged = False
            with contextlib.suppress(OSError, Closed), node.connect() as client:
                calls.append(client, "t", records.batch([b"v"]), partition=1)
                is_acknowledged = True
            if restarts:
                node.kill()
                assert cluster.start().read("t", 1) == [(0, b"v")]
            cut_power(cluster)
            if has_segment(node, "t-1") and node.on_disk("t", 1):
                assert has_segment(node, "__lanes.t-1"), number
            else:
                assert not is_acknowledged and not restarts
            if is_acknowledged:
                return


@pytest.mark.slow
def test_only_an_unwritten_partition_needs_an_election_if_a_disk_is_lost_too():
    with PoweredCluster(3, CONFIG) as cluster:
        one, two, three = cluster
        write_plugin(cluster)
        cluster.start().wait_in_sync("t", copies=3)
        cluster.produce("t", [b"stays"], index=1)
        cut_power(cluster)
        three.lose_disk()
        cluster.start(one, two)
        cluster.start(three)
        assert until("the record", lambda: cluster.read("t", 1)) == [
            (0, b"stays")]
        until("the partition waits for an operator", lambda: (
            "t", 0) in folders.elect_for_empty_copies(cluster, three))
        cluster.wait_in_sync("t", copies=3)
