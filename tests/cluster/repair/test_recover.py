"""`tidemark cluster recover` makes a cluster of one surviving data folder."""
import json
import shutil
import subprocess

import calls
import pytest
from cluster import until
from folders import said
from lanes import TOPIC
from partitioning import start_by_key
from placing import create_on
from producers import Client
from recovery import (FIRST, LATER, commit, committed, fall_behind, files_of,
                      kill_all, recover, rejoin, stored_anywhere, values)


def rows_of(done):
    """The lines of --json, by their kind."""
    found = {}
    for line in done.stdout.splitlines():
        row = json.loads(line)
        found.setdefault(row.pop("kind"), []).append(row)
    return found


def producer_id(node):
    with node.connect() as connection:
        return calls.producer_id(connection)


def start_single(new_cluster):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    cluster.start().create("t", 2, **{"retention.ms": 3_600_000})
    cluster.produce("t", FIRST)
    cluster.produce("t", LATER, index=1)
    commit(cluster, "t", 2)
    return cluster, cluster[1]


def test_one_disk_of_three_serves_and_gets_its_replicas_back(cluster):
    one, two, three = cluster
    cluster.create("t")
    cluster.create("three", factor=3)
    create_on(one, "by-hand", [2, 1])
    cluster.wait_in_sync()
    cluster.produce("t", FIRST)
    commit(cluster, "t", 2)
    until("broker 1 has the commit", lambda: committed(one))
    old_ids = [producer_id(node) for node in cluster]
    assert "stop it first" in recover(one, "--yes", status=1).stderr

    for node in (two, three):
        node.lose_disk()
    two.spawn()
    until("the status counts only voters with their data", lambda: all(
        words in one.cli("cluster", "status", status=None).stdout for words in
        ("reaches 1 of 3 voters", " empty ", "tidemark cluster recover")))
    until("the log names the command", lambda: "cluster recover" in said(two))
    one.kill()
    before = files_of(one.data)
    assert "say --yes" in recover(one, status=2).stderr
    assert "3 of 3" in recover(one, "--dry-run").stdout
    assert files_of(one.data) == before

    kept = rows_of(recover(one, "--yes", "--json"))["recovered"][0]
    assert kept["old_metadata"] == str(one.data / "before-recover.1")
    assert files_of(one.data / "before-recover.1") == {
        path: data for path, data in before.items()
        if path.parts[0] not in ("log", "has-records")}
    two.kill()
    cluster.start(one)
    assert cluster.produce("t", LATER) == 3
    assert committed(one) == [("t", 2)]
    assert producer_id(one) > max(old_ids) + 1_000_000
    assert "All copies are in sync." in one.cli("cluster", "status").stdout

    cluster.start().wait_in_sync("t", "three", copies=3)
    cluster.wait_in_sync("by-hand", copies=2)
    one.lose_disk()
    assert values(cluster, "t") == FIRST + LATER


def test_it_says_what_is_lost_and_old_members_do_no_harm(cluster):
    one, two, three = cluster
    fall_behind(cluster)
    assert "still have a majority" in recover(one, "--dry-run").stdout
    kill_all(cluster)
    rows = rows_of(recover(one, "--yes", "--json"))
    assert [(p["topic"], p["state"], p["end_offset"])
            for p in rows["partition"]] == [
        ("away", "offline", None), ("t", "behind", 3)]
    assert rows["offset"] == [
        {"group": "g", "topic": "t", "partition": 0, "from": 5, "to": 3,
         "reader": "group", "records": 2}]
    cluster.start(one)
    assert committed(one) == [("t", 3)]
    assert cluster.produce("t", [b"new"]) == 3

    before = [files_of(node.data / "log") for node in (two, three)]
    for node in (two, three):
        node.spawn()
    for node in (two, three):
        assert node.ended(60) == 1
        assert "broker 1 was recovered without this broker" in said(node)
    assert [files_of(node.data / "log") for node in (two, three)] == before

    rejoin(cluster, two)
    assert values(cluster, "t") == [*FIRST, b"new"]
    assert stored_anywhere(two) >= set(LATER)
    until("the status names the disk that is back", lambda: (
        "elect away --partition 0 --broker 2"
        in one.cli("cluster", "status", status=None).stdout))
    one.cli("cluster", "elect", "away", "--partition", 0, "--broker", 2,
            "--yes")
    assert values(cluster, "away") == FIRST


@pytest.mark.slow
def test_a_partition_without_a_copy_waits_for_the_operator(cluster):
    one, two, three = cluster
    fall_behind(cluster)
    two.lose_disk()
    three.lose_disk()
    recover(one, "--yes")
    cluster.start(one)
    one.stop()
    assert "no copy here" in recover(one, "--yes").stdout
    cluster.start().wait_in_sync("t", copies=3)
    status = one.cli("cluster", "status", status=1).stdout
    assert "elect away" in status
    assert "the old data folder of broker 2 may have its records" in status
    assert "elect this copy only if no other broker has records" in status
    assert cluster.partition("away")["LeaderId"] == -1
    one.cli("cluster", "elect", "away", "--partition", 0, "--broker", 1,
            "--yes")
    assert cluster.produce("away", LATER) == 0


@pytest.mark.slow
def test_lanes_and_their_producers_go_on_without_peers(new_cluster):
    cluster = start_by_key(new_cluster)
    client = Client(cluster)
    client.send((b"0", b"a"), (b"1", b"b"))
    until("broker 3 has both records", lambda: all(
        cluster[3].on_disk(TOPIC, index) for index in (0, 1)))
    kill_all(cluster)
    shutil.rmtree(cluster[3].data / "quorum")
    assert "--node-id" in recover(cluster[3], "--yes", status=1).stderr
    recover(cluster[3], "--yes", "--node-id", 3)
    cluster.configure(peers=[])
    cluster.start(cluster[3])
    client.send((b"1", b"c"), (b"0", b"d"))
    Client(cluster).send((b"1", b"e"))
    assert values(cluster, TOPIC, 0) == [b"a", b"d"]
    assert values(cluster, TOPIC, 1) == [b"b", b"c", b"e"]


@pytest.mark.slow
@pytest.mark.parametrize("behind", [f"{TOPIC}-1", f"__lanes.{TOPIC}-0"])
def test_a_lane_works_with_a_journal_or_a_home_that_is_behind(
        new_cluster, behind):
    cluster = start_by_key(new_cluster)
    one, client = cluster[1], Client(cluster)
    client.send((b"0", b"a"), (b"1", b"b"))
    shutil.copytree(one.data / "log" / behind, one.folder / behind)
    client.send((b"0", b"c"), (b"1", b"d"))
    kill_all(cluster)
    shutil.rmtree(one.data / "log" / behind)
    (one.folder / behind).rename(one.data / "log" / behind)
    recover(one, "--yes")
    cluster.start(one)
    Client(cluster).send((b"0", b"e"), (b"1", b"f"))
    assert values(cluster, TOPIC, 0) == [b"a", b"c", b"e"]
    assert values(cluster, TOPIC, 1) == (
        [b"b", b"f"] if behind.startswith(TOPIC) else [b"b", b"d", b"f"])


def test_it_applies_the_entries_that_meta_db_lacks(new_cluster):
    cluster, node = start_single(new_cluster)
    node.stop()
    old = (node.data / "meta.db").read_bytes()
    cluster.start().create("late")
    cluster.produce("late", FIRST)
    node.stop()
    (node.data / "meta.db").write_bytes(old)
    head = rows_of(recover(node, "--yes", "--json"))["recovery"][0]
    assert head["applied_entries"] > 0
    assert values(cluster.start(), "late") == FIRST


@pytest.mark.parametrize("lost, source", [
    (["quorum"], "meta.db"), (["meta.db"], "quorum"),
    (["quorum", "meta.db"], "folders")])
@pytest.mark.parametrize("how", ["deleted", pytest.param(
    "damaged", marks=pytest.mark.slow)])
def test_a_single_broker_gets_its_metadata_back(new_cluster, lost, source, how):
    cluster, node = start_single(new_cluster)
    old_id = producer_id(node)
    topic_id = node.metadata("t")["Topics"][0]["TopicId"]
    node.stop()
    for name in lost:
        path = node.data / name
        if how == "deleted":
            path.rename(node.folder / name)
        for file in [path, *path.rglob("*")]:
            if file.is_file():
                file.write_bytes(b"x" * file.stat().st_size)
    assert ("are gone" in recover(node, "--dry-run").stdout) == (
        source == "folders")
    rows = rows_of(recover(node, "--yes", "--json"))
    assert rows["recovery"][0]["source"] == source
    cluster.start()
    assert [values(cluster, "t", i) for i in (0, 1)] == [FIRST, LATER]
    assert node.metadata("t")["Topics"][0]["TopicId"] == topic_id
    assert producer_id(node) > old_id
    assert (committed(node), node.sql(
        "select value from topic_configs where name = 'retention.ms'")) == (
        ([], [("-1",)]) if source == "folders"
        else ([("t", 2)], [("3600000",)]))


def test_it_refuses_a_folder_without_data_and_a_wrong_node(new_cluster):
    _, node = start_single(new_cluster)
    node.stop()
    assert "belongs to broker 1" in recover(
        node, "--node-id", 2, status=1).stderr
    done = node.cli("cluster", "recover", "--data", node.disk, status=1)
    assert "no metadata and no partitions" in done.stderr
    assert [path.name for path in node.disk.iterdir()] == ["data"]


@pytest.mark.parametrize("call", [
    "rename", pytest.param("fsync", marks=pytest.mark.slow),
    pytest.param("fdatasync", marks=pytest.mark.slow)])
@pytest.mark.parametrize("fault", [
    "signal=KILL", pytest.param("error=ENOSPC", marks=pytest.mark.slow)])
def test_it_can_be_interrupted_at_any_step(new_cluster, call, fault):
    cluster, node = start_single(new_cluster)
    node.kill()
    whole = shutil.copytree(node.data, node.folder / "whole",
                            ignore=shutil.ignore_patterns("*.sock", ".reserve"))
    trace = node.folder / "strace"
    for step in range(1, 100):
        node.lose_disk()
        shutil.copytree(whole, node.data)
        subprocess.run(
            ["strace", "-o", trace, "-e", f"trace=/^{call}", "-e",
             f"inject=/^{call}:{fault}:when={step}", node.program, "cluster",
             "recover", "--data", node.data, "--yes"],
            capture_output=True, check=False, timeout=120)
        if not any(w in trace.read_text() for w in ("INJECTED", "SIGKILL")):
            break
        if (node.data / "recover.unfinished").exists():
            node.spawn()
            assert node.ended(60) == 1
            assert "complete it with" in said(node).splitlines()[-1]
        recover(node, "--yes")
        assert values(cluster.start(), "t") == FIRST
        assert committed(node) == [("t", 2)]
    assert 3 < step < 99


@pytest.mark.slow
def test_the_status_of_a_stopped_broker_names_a_damaged_meta_db(new_cluster):
    def complaint():
        return node.cli("cluster", "status", "--data", node.data,
                        status=1).stderr
    _, node = start_single(new_cluster)
    node.stop()
    (node.data / "meta.db").write_bytes(b"x" * 8192)
    assert "meta.db cannot be read" in complaint()
    (node.data / "meta.db").unlink()
    assert "start it, or name another folder" in complaint()
