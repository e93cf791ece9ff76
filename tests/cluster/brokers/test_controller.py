"""Changes through any broker, and how brokers start, fail and stop."""
import types

import pytest

import calls
import network
from cluster import until
from node import Closed
from reports import wait_said
from workload import TOPIC, Writer

REQUEST_TIMED_OUT, TOPIC_ALREADY_EXISTS, NOT_CONTROLLER = 7, 36, 41
DECLARED = """topics = { users = {
  partitions = 6, replication_factor = 3, partitioner = "%s" } }"""
PLUGIN = """return { api = 1, kind = "partitioner", name = "%s",
  version = "1.0.0", partition = function(_, all) return all[1] end }"""


def start_creating(node, *names):
    """Sends CreateTopics. The result waits for the topics of the answer."""
    connection = node.connect(timeout=60)
    connection.send("CreateTopics", 7, timeoutMs=50000, Topics=[
        {"Name": name, "NumPartitions": 1, "ReplicationFactor": -1}
        for name in names])

    def answer():
        with connection:
            return connection.receive("CreateTopics", 7)["Topics"]
    return answer


def topics(node):
    return {topic["Name"] for topic in node.metadata()["Topics"]}


def leaders(node, topic):
    return {p["LeaderId"]
            for p in node.metadata(topic)["Topics"][0]["Partitions"]}


def test_each_broker_sees_the_change_that_another_has_answered(shared):
    for first in shared:
        second, third = shared.others(first)
        assert start_creating(first, "relay")()[0]["ErrorCode"] == 0
        grown = second.call("CreatePartitions", 3, TimeoutMs=30000, Topics=[
            {"Name": "relay", "Count": 2, "Assignments": None}])
        assert grown["Results"][0]["ErrorCode"] == 0
        with third.connect() as connection:
            calls.delete(connection, "relay")


def test_one_of_three_equal_changes_wins(shared):
    names = [f"race-{i}" for i in range(10)]
    waiting = [start_creating(node, *names) for node in shared]
    answers = [(t["Name"], t["ErrorCode"]) for one in waiting for t in one()]
    assert sorted(answers) == [
        (name, code) for name in names
        for code in (0, TOPIC_ALREADY_EXISTS, TOPIC_ALREADY_EXISTS)]


def test_brokers_give_out_different_producer_ids(shared):
    ids = set()
    for node in shared:
        with node.connect() as connection:
            ids.add(calls.producer_id(connection))
    assert len(ids) == 3


def test_changes_outlive_the_controller_and_apply_once(cluster):
    """A command that is applied twice would report that its topic exists."""
    for turn in range(3):
        controller = cluster.controller()
        asked = cluster.others(controller)[0]
        names = [f"t-{turn}-{i}" for i in range(12)]
        waiting = [start_creating(asked, name) for name in names]
        controller.kill()
        codes = {t["Name"]: t["ErrorCode"] for one in waiting for t in one()}
        assert set(codes.values()) <= {0, REQUEST_TIMED_OUT, NOT_CONTROLLER}
        created = {name for name in names if codes[name] == 0}
        assert created or "cannot reach a majority" in asked.log.read_text()
        wait_said(f"fenced broker {controller.id}, because", *cluster)
        cluster.start()
        assert created <= topics(controller)


def test_a_minority_changes_nothing_and_leads_nothing(cluster):
    cluster.create("kept", 3)
    alone = cluster.others(cluster.controller())[0]
    gone = cluster.others(alone)
    for node in gone:
        node.pause()
    for node in gone:
        node.kill()
    refused = start_creating(alone, "never")()[0]
    assert refused["ErrorCode"] in (NOT_CONTROLLER, REQUEST_TIMED_OUT)
    assert "cannot reach a majority" in refused["ErrorMessage"]
    assert alone.id not in leaders(alone, "kept")
    until("it has no controller", lambda: alone.metadata()["ControllerId"] < 0)
    advice = alone.cli("doctor", "--server", alone.bootstrap, "--json",
                       status=1).stdout
    assert "start that broker" in advice and "N.advertise" not in advice
    cluster.start()
    cluster.produce("kept", [b"again"])
    wait_said("reaches the majority again", alone)
    assert all(topics(node) == {"kept"} for node in cluster)


def test_a_silent_controller_is_replaced_and_comes_back(cluster):
    cluster.create("t", 3)
    old = cluster.controller()
    old.pause()
    wait_said(f"fenced broker {old.id}, because it has not answered", *cluster)
    for index in range(3):
        cluster.produce("t", [b"meanwhile"], index)
    old.resume()
    cluster.wait_brokers()
    cluster.wait_in_sync()
    wait_said(f"broker {old.id} is back", old)


def test_clients_that_use_only_a_cut_off_leader_leave_it(new_cluster):
    cluster = new_cluster(network=network.Relay).start()
    old = cluster.leader(cluster.create(TOPIC))
    known = types.SimpleNamespace(folder=cluster.folder, running=lambda: [old])
    writers = [Writer(name, known) for name in ("confluent-kafka", "kafkajs")]
    until("first writes", lambda: all(w.has_passed(0) for w in writers))
    cluster.network.isolate(old)
    wait_said("cannot reach a majority", old)
    for writer in writers:
        until(f"{writer.name} writes again",
              lambda w=writer, last=writer.settled: w.has_passed(last + 5))
        writer.finish()


def test_a_stop_hands_over_before_it_closes(cluster):
    cluster.create("t", 3)
    old = cluster.controller()
    before = len(old.log.read_text())
    old.stop()
    said = old.log.read_text()[before:]
    assert f"broker {old.id} is stopping: 1 partition has a new leader" in said
    assert "is the controller" in said
    wait_said(f"broker {old.id} has stopped", *cluster)
    assert not {old.id, -1} & leaders(cluster.controller(), "t")


def test_all_stop_at_once_and_one_waits_for_a_majority(cluster):
    cluster.create("t")
    cluster.produce("t", [b"kept"])
    for node in cluster:
        node.process.terminate()
    for node in cluster:
        assert node.ended() == 0
        assert (node.data / ".clean").exists()
    cluster[1].spawn()
    wait_said("waiting for a majority of the cluster: no answer from broker "
              f"2 at {cluster[2].place.peers}, broker 3", cluster[1])
    with pytest.raises((Closed, ConnectionResetError, BrokenPipeError)):
        cluster[1].metadata()
    cluster[1].stop()
    assert "tidemark stopped;" in cluster[1].told().splitlines()[-1]
    cluster.start()
    until("the record", lambda: cluster.read("t") == [(0, b"kept")])


def test_a_controller_with_a_stuck_disk_gives_up(new_cluster):
    cluster = new_cluster()
    for node in cluster:
        node.spawn(FAULT_ARM=node.folder / "stuck", FAULT_CALLS="sync",
                   FAULT_HOW="slow", FAULT_MS=600_000, FAULT_AT=1,
                   FAULT_TIMES=1000)
    cluster.start().create("t", 3)
    stuck = cluster.controller()
    other = cluster.others(stuck)[0]
    (stuck.folder / "stuck").touch()
    answer = start_creating(other, "meanwhile")
    until("other leaders", lambda: not {stuck.id, -1} & leaders(other, "t"))
    assert other.metadata()["ControllerId"] != stuck.id
    assert answer()[0]["ErrorCode"] in (0, REQUEST_TIMED_OUT, NOT_CONTROLLER)


def test_a_controller_with_a_full_disk_hands_over(new_cluster):
    cluster = new_cluster()
    for node in cluster:
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=40 << 20)
    full = cluster.start().controller()
    used = sum(f.stat().st_blocks * 512 for f in full.disk.rglob("*")
               if f.is_file())
    (full.disk / "filler").write_bytes(b"x" * ((39 << 20) - used))
    wait_said("another broker took over as controller", full)
    with cluster.others(full)[0].connect() as connection:
        assert calls.producer_id(connection) >= 0


def test_a_start_creates_declared_topics_and_changes_no_others(new_cluster):
    cluster = new_cluster(config=DECLARED % "old")
    for name in "old", "new":
        (cluster.plugins / f"{name}.lua").write_text(PLUGIN % name)

    def attached(name):
        until(f"plugin {name}", lambda: all(node.sql(
            "select plugin, generation from plugin_attachments") == [(name, 1)]
            for node in cluster))

    cluster.start().wait_in_sync("users", copies=3)
    attached("old")
    assert "cannot create" not in cluster.told()
    cluster.configure(DECLARED % "new")
    cluster[2].stop()
    cluster.start()
    cluster[2].wait_says("existing topics were not changed")
    assert "has the partitioner new" not in cluster.told()
    cluster[2].reload()
    attached("new")


def test_sighup_gives_peers_and_replaces_a_wildcard_host(new_cluster):
    cluster = new_cluster()
    first = cluster[1]
    first.settings |= {"listeners.2.name": "all", "allow_insecure": "true",
                       "listeners.2.bind": "0.0.0.0:0"}
    cluster.configure(peers=[])
    cluster.start(first).create("t")
    cluster.produce("t", [b"alone"])
    cluster.configure()
    first.reload()
    cluster.start().wait_in_sync("t", copies=3)
    assert cluster.read("t") == [(0, b"alone")]
    until("a host that clients can reach", lambda: cluster[2].sql(
        "select host from broker_listeners where name = 'all'") == [
            (first.place.peers.rpartition(":")[0],)])
    assert "needs a restart" not in first.told()
