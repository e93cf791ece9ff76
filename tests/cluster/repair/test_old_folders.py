"""A restored copy of a data folder is recognised, and cuts no good copy."""
import shutil

import pytest

from cluster import Broker, until
from folders import (copy_folder, create_on, put_back, said, values,
                     wait_equal)

OLD = "is older than this broker's last run"
BOTH = [b"old", b"new"]


def stop_all(cluster, last=None):
    for node in sorted(cluster.running(), key=lambda n: n is last):
        node.stop()


def with_old_copy(cluster, **configs):
    """The leader of "t", and a copy of its folder that lacks a record."""
    node = cluster.leader(cluster.create("t", **configs))
    create_on(cluster, "one", node)
    for topic in "t", "one":
        cluster.produce(topic, [b"old"])
    wait_equal(cluster, "t")
    node.stop()
    copy = copy_folder(node)
    cluster.start().wait_in_sync()
    for topic in "t", "one":
        cluster.produce(topic, [b"new"])
    return node, copy


def assert_healed(cluster, node):
    wait_equal(cluster, "t")
    assert values(cluster, "t") == BOTH
    assert OLD in said(node) and node.alive()


@pytest.mark.parametrize("min_insync", (
    2, pytest.param(1, marks=pytest.mark.slow)))
def test_all_brokers_start_together(cluster, min_insync):
    node, copy = with_old_copy(cluster, **{"min.insync.replicas": min_insync})
    stop_all(cluster, last=node)
    put_back(node, copy)
    assert_healed(cluster.start(), node)
    assert values(cluster, "one") == [b"old"]
    assert ("one-0 has its only replica in this old data folder: any records "
            "from offset 1 on are missing") in said(node)
    assert "no longer a voter, because its data folder is older" in "".join(
        map(said, cluster))


@pytest.mark.slow
def test_the_others_keep_running(cluster):
    node, copy = with_old_copy(cluster)
    put_back(node, copy)
    assert_healed(cluster.start(), node)


@pytest.mark.slow
def test_only_the_partitions_are_old(cluster):
    node, copy = with_old_copy(cluster)
    stop_all(cluster, last=node)
    shutil.rmtree(node.data / "log")
    shutil.copytree(copy / "log", node.data / "log")
    assert_healed(cluster.start(), node)


@pytest.mark.slow
def test_an_old_folder_starts_several_times_alone(cluster):
    node, copy = with_old_copy(cluster)
    stop_all(cluster, last=node)
    put_back(node, copy)
    for count in range(1, 4):
        node.spawn()
        until("it waits", lambda n=count: said(node).count(
            "not serving clients yet: waiting for a majority") >= n)
        node.stop()
    assert_healed(cluster.start(), node)


def test_a_start_on_a_full_disk_is_recorded(cluster):
    """Without the record, the next start may take the folder for an old one."""
    node = cluster[3]
    record = node.data / "log/.disk"
    until("the first run is recorded", record.exists)
    node.stop()
    before = record.read_bytes()
    node.start(FAULT_PATHS=".disk.tmp", FAULT_HOW="enospc", FAULT_AT=1,
               FAULT_TIMES=10**9)
    assert record.read_bytes() != before
    node.kill()
    cluster.start().wait_brokers()
    assert "older than" not in said(node)


def test_an_old_folder_does_not_vote_for_a_broker_that_is_behind(cluster):
    node, copy = with_old_copy(cluster)
    behind, complete = cluster.others(node)
    behind.stop()
    cluster.wait_brokers()
    create_on(cluster, "late", complete)
    cluster.produce("t", [b"last"])
    stop_all(cluster)
    put_back(node, copy)
    node.spawn()
    behind.spawn()
    node.wait_says("so it votes only when all other voters run")
    complete.start(60)
    cluster.wait_brokers()
    wait_equal(cluster, "t")
    assert values(cluster, "t") == [*BOTH, b"last"]
    assert values(cluster, "late") == []


@pytest.mark.slow
def test_a_complete_broker_stays_out_of_a_cluster_that_went_back(cluster):
    """The broker that is behind has never heard of the later run."""
    node = cluster.leader(cluster.create("t"))
    behind, complete = cluster.others(node)
    cluster.produce("t", [b"old"])
    wait_equal(cluster, "t")
    stop_all(cluster)
    copy = copy_folder(node)
    cluster.start(node, complete)
    cluster.produce("t", [b"new"])
    stop_all(cluster)
    records = complete.on_disk("t")
    put_back(node, copy)
    cluster.start(node, behind)
    complete.spawn()
    complete.wait_says("It stays out, and keeps all its data")
    until("the status tells", lambda: f"broker {complete.id} has changes" in
          node.cli("cluster", "status", status=None).stdout)
    assert complete.alive() and complete.on_disk("t") == records
    # The remedy of the page Problems.
    stop_all(cluster)
    complete.cli("cluster", "recover", "--data", complete.data, "--yes")
    for other in node, behind:
        other.data.rename(other.folder / "aside")
    wait_equal(cluster.start(), "t")
    assert values(cluster, "t") == BOTH


@pytest.mark.parametrize("others", ("run", pytest.param(
    "stop", marks=pytest.mark.slow)))
def test_a_snapshot_of_a_running_broker_is_restored(cluster, others):
    controller = cluster.controller()
    node = cluster.others(controller)[0]
    cluster.produce(cluster.create("t"), [b"old"])
    wait_equal(cluster, "t")
    copy = copy_folder(node)
    cluster.produce("t", [b"new"])
    cluster.create("later", node=node)
    cluster.create("last", node=node)
    if others == "stop":
        stop_all(cluster, last=node)
    put_back(node, copy)
    assert_healed(cluster.start(), node)


def roll_back_and_crash(cluster, role, before):
    """Rolls a running broker back by one record, and lets it lead again. The
    run is the same, so only the broker that is returned can tell."""
    node = cluster.leader(cluster.create("t"))
    behind, complete = cluster.others(node)
    if role == "follower":
        node, complete = complete, node
    for value in before:
        cluster.produce("t", [value])
    wait_equal(cluster, "t")
    behind.stop()
    cluster.wait_brokers()
    copy = copy_folder(node)
    cluster.produce("t", [b"new"])
    for end in Broker.pause, Broker.kill:
        end(node)
        end(complete)
    shutil.rmtree(node.data / "log")
    shutil.copytree(copy / "log", node.data / "log")
    cluster.start(node, behind)
    return complete


@pytest.mark.parametrize(("role", "before"), (
    ("leader", [b"old"]),
    pytest.param("leader", [], marks=pytest.mark.slow),
    pytest.param("follower", [b"old"], marks=pytest.mark.slow)))
def test_a_running_broker_is_rolled_back_and_all_crash(cluster, role, before):
    roll_back_and_crash(cluster, role, before)
    wait_equal(cluster.start(), "t")
    assert values(cluster, "t") == [*before, b"new"]


@pytest.mark.slow
def test_records_that_a_rolled_back_leader_has_replaced_are_kept(cluster):
    complete = roll_back_and_crash(cluster, "leader", [b"old"])
    tail = next(complete.data.glob("log/t-0/*.log")).read_bytes()[-30:]
    node = cluster.leader("t")  # it would wait for the complete replica
    node.cli("topic", "alter", "t", "--config", "min.insync.replicas=1",
             "--server", node.bootstrap)
    cluster.produce("t", [b"other"])
    cluster.start()
    # It defends the record instead, if it has stored its high watermark.
    until("the record is safe", lambda: any(
        words in said(node) for node in cluster
        for words in ("and kept in", "both keep their records")))
    complete.stop()  # so that no file is renamed meanwhile
    assert any(tail in file.read_bytes()
               for file in complete.data.glob("log/t-0/*"))


@pytest.mark.parametrize("taken", (
    "stopped", *(pytest.param(how, marks=pytest.mark.slow)
                 for how in ("running", "in turn"))))
def test_copies_of_all_folders_start_together(cluster, taken):
    cluster.create("t")
    written, copies = [], []
    for node in cluster:
        if taken != "stopped" or not written:
            written.append(b"%d" % node.id)
            cluster.produce("t", written[-1:])
            cluster.create(f"before{node.id}")
            wait_equal(cluster, "t")
        if taken == "stopped":
            stop_all(cluster)
        elif taken == "in turn":
            node.stop()
        copies.append(copy_folder(node))
        if taken == "in turn":
            cluster.start().wait_in_sync()
    cluster.start().produce("t", [b"after the copies"])
    stop_all(cluster)
    for node, copy in zip(cluster, copies, strict=True):
        put_back(node, copy)
    cluster.start()
    wait_equal(cluster, "t")
    if taken == "running":  # a crash of all brokers, at different times
        assert values(cluster, "t")[:1] == written[:1]
        return
    assert values(cluster, "t") == written
    assert (OLD in "".join(map(said, cluster))) == (taken == "in turn")
