"""The command line, SQL and monitoring on every broker of a cluster."""
import contextlib
import json
import re
import socket
import subprocess

import pytest

import calls
from cluster import Cluster, until
from network import Relay
from node import PROGRAM
from placing import place
from reports import QUICK, get, rows, sql, status


@pytest.fixture(scope="module")
def shared():
    with Cluster(**QUICK) as one:
        yield one.start()


@contextlib.contextmanager
def running(*args, **streams):
    with subprocess.Popen([PROGRAM, *args], text=True, **streams) as process:
        try:
            yield process
        finally:
            process.kill()


def test_topics_status_and_doctor_on_every_broker(shared):
    for node in shared:
        name = f"t{node.id}"
        made, = rows(node, "topic", "create", name, "--partitions", 3,
                     "--replication-factor", node.id)
        assert made["replication_factor"] == node.id
        for index in range(3):
            rows(node, "produce", name, "a", "b", "--partition", index)
        rows(node, "topic", "trim", name, "--before", 1, "--yes")
        assert [(len(p["replicas"]), p["first_offset"], p["end_offset"])
                for p in rows(node, "topic", "describe", name)[0]["partitions"]
                ] == [(node.id, 1, 2)] * 3
        shared.wait_in_sync()
        text = node.cli("cluster", "status").stdout
        assert sorted(re.findall(r"live +(\w+) +[#.]{10} \d+ +[#.]{10} \d",
                                 text)) == ["controller", "voter", "voter"]
        assert "cluster" in {
            r["check"] for r in rows(node, "doctor") if r["status"] == "ok"}


def test_sql_reads_partitions_that_are_on_other_brokers(shared):
    place(shared, "far", [1], [2], [3, 1], **{"segment.bytes": "1048576"})
    for index in range(3):
        rows(shared[1], "produce", "far", "--partition", index,
             data="".join(f"{i:0500}\n" for i in range(3000)))
    far = "where topic = 'far'"
    for node in shared:
        assert sql(node, "select count(*), sum(cast(value as integer) = offset)"
                   f" from records {far}") == [(9000, 9000)]
        assert sql(node, f"select offset from records {far} and partition = 1 "
                   "order by offset desc limit 2") == [(2999,), (2998,)]
        assert sql(node, f"select high_watermark from partitions {far}") == [
            (3000,)] * 3
        assert sql(node, f"select count(*) from producers {far}") == [(3,)]


def test_groups_on_every_broker(shared):
    place(shared, "jobs", [1], [2], [3])
    for index in range(3):
        rows(shared[1], "produce", "jobs", "a", "b", "--partition", index)
    with running("consume", "jobs", "--group", "g", "--server",
                 shared.bootstrap, stdout=subprocess.PIPE) as reader:
        assert all(reader.stdout.readline() for _ in range(6))
        for node in shared:
            assert sql(node, "select group_id from members") == [("g",)]
            assert ("g",) in sql(node, "select group_id from rebalances")
            assert [r["group"] for r in rows(node, "group", "list")] == ["g"]
            assert "1 live member" in node.cli(
                "group", "reset", "g", "--topic", "jobs", "--to", "first",
                "--yes", status=1).stderr
        reader.terminate()
        assert reader.wait(60) == 0
    lag = "select sum(lag), count(behind_ms) from lag"
    for node in shared:
        other = shared.others(node)[0]
        node.cli("group", "reset", "g", "--to", "1h", "--yes")
        assert sql(other, lag) == [(6, 3)]
        assert [p["lag"] for p in rows(node, "group", "describe", "g")[0][
            "partitions"]] == [2, 2, 2]
        node.cli("group", "undo", "g", "--yes")
        node.cli("group", "delete", "g", "--yes")
        assert sql(other, lag) == [(None, 0)]
        node.cli("group", "undo", "g", "--yes")
        assert sql(other, lag) == [(0, 3)]


def test_a_reset_waits_for_a_leader_that_lacks_the_last_commit(new_cluster):
    cluster = new_cluster(network=Relay, **QUICK).start()
    controller = cluster.controller()
    asked, behind = cluster.others(controller)
    place(cluster, "jobs", [behind.id])
    cluster.produce("jobs", [b"a", b"b"])
    asked.cli("group", "reset", "early", "--topic", "jobs", "--to", "end",
              "--yes")  # opens the links between the brokers
    cluster.network.cut_one_way(controller, behind)
    assert calls.commit(controller, "g", "jobs", 2) == 0
    with running("group", "reset", "g", "--to", "first", "--yes", "--data",
                 asked.data) as reset:
        with contextlib.suppress(subprocess.TimeoutExpired):
            reset.wait(0.2)
        cluster.network.heal()
        assert reset.wait(60) == 0
    assert calls.committed(controller, "g") == {("jobs", 0): 0}


def test_every_broker_previews_a_reset_and_lists_all_connections(shared):
    place(shared, "spread", [1], [2], [3])
    for index in range(3):
        shared.produce("spread", [b"x"] * (index + 1), index)
    with contextlib.ExitStack() as stack:
        for node in shared:
            connection = stack.enter_context(node.connect())
            connection.client_id = f"at {node.id}"
            connection.call("ApiVersions", 0)
        for node in shared:
            assert sql(node, "select broker, client_id from cluster_connections"
                       " where client_id glob 'at *' order by 1") == [
                           (n, f"at {n}") for n in (1, 2, 3)]
            lines = calls.ask(node.data / "admin.sock", {
                "verb": "group.preview", "change": "reset", "group": "new",
                "topic": "spread", "to": "end"})
            assert [line.get("offset") for line in lines] == [1, 2, 3, None]
            assert lines[-1] == {"done": True}


def test_apply_changes_copies_and_plugins_count_on_all_brokers(shared):
    def declare(copies):
        shared.configure("topics = { p = { partitions = 3, partitioner = 'one',"
                         f" replication_factor = {copies} }} }}")

    (shared.plugins / "one.lua").write_text("return function() return 1 end")
    for node, copies in zip(shared, (1, 3, 2), strict=True):
        declare(copies)
        node.cli("plan", status=2)
        node.cli("apply", "--yes", "--allow-delete")
        shared.others(node)[0].cli("plan")
        shared.wait_in_sync("p", copies=copies)
        rows(node, "produce", "p", "v", "--partition", node.id - 1)
    assert len(shared.read("p", 1)) == 3
    for node in shared:
        stats = {r["broker"]: r["records"]
                 for r in rows(node, "plugin", "stats")}
        assert stats.keys() == {1, 2, 3} and sum(stats.values()) >= 3
        assert sql(node, "select records from plugin_stats") == [
            (sum(stats.values()),)]
    shared.configure()


def test_a_reader_on_another_broker_protects_a_topic(shared):
    place(shared, "read", [2])
    shared.produce("read", [b"v"])
    shared.read("read")
    shared.configure("topics = { read = { state = 'absent' } }")
    text = shared[1].cli("plan", "--allow-delete", status=2).stdout
    assert re.search(r"last read at .*\[needs --force\]", text)
    shared.configure()


def test_wrong_commands_are_refused_with_a_remedy(shared):
    place(shared, "three", [1, 2, 3])
    place(shared, "single", [1])
    for line, code, text in (
            ("leave 9 --yes", 1, "no broker 9"),
            ("leave 1 2 3 --yes --force", 1, "no broker would be left"),
            ("leave 3 --yes", 1, "asks for 3 replicas"),
            ("leave 3 --force", 2, "say --yes"),
            ("leave x", 2, "not the node.id"),
            ("join 9 --timeout 0", 1, "waiting for broker 9"),
            ("balance --rate fast", 2, "not a size"),
            ("elect three", 2, "are required"),
            ("elect three --partition 1 --broker 1", 1, "no partition"),
            ("elect single --partition 0 --broker 2", 1, "has no replica")):
        assert text in shared[2].cli("cluster", *line.split(),
                                     status=code).stderr


@pytest.mark.parametrize("request_, text", (
    ({"verb": "help", "broker": "x"}, "must be a node id"),
    ({"verb": "help", "broker": 9}, "broker 9 did not answer"),
    ({"verb": "log.files", "broker": 2, "folder": ".."}, "not a path"),
    ({"verb": "log.files", "folder": "t-0", "file": "a/b"}, "not a path"),
    ({"verb": "cluster.move", "rate": 0, "partitions": [1]}, "expected"),
    ({"verb": "cluster.elect", "unclean": False}, "expected")))
def test_wrong_requests_get_an_error(shared, request_, text):
    with socket.socket(socket.AF_UNIX) as sock, contextlib.chdir(
            shared[1].data):
        sock.connect("admin.sock")
        sock.sendall(json.dumps(request_).encode() + b"\n")
        assert text in json.loads(sock.makefile().readline())["error"]


def test_produce_and_consume_outlive_their_only_server(new_cluster):
    cluster = new_cluster(**QUICK).start()
    victim = cluster.controller()
    place(cluster, "t", [victim.id, *(n.id for n in cluster.others(victim))])
    at = "--server", victim.bootstrap
    with running("produce", "t", *at, stdin=subprocess.PIPE) as writer, \
            running("consume", "t", "--group", "g", "--count", "2", *at,
                    stdout=subprocess.PIPE) as reader:
        print("before", file=writer.stdin, flush=True)
        assert reader.stdout.readline() == "before\n"
        victim.kill()
        writer.communicate("after\n", timeout=90)
        assert reader.stdout.read() == "after\n"
        assert (writer.returncode, reader.wait(60)) == (0, 0)
    servers = f"{victim.bootstrap},{cluster.bootstrap}"
    assert victim.cli("sql", "--csv", "select offset, lag from lag", "--server",
                      servers).stdout.split() == ["offset,lag", "2,0"]
    survivor = cluster.running()[0]
    survivor.cli("cluster", "leave", victim.id, "--yes", "--force")
    assert not status(survivor, 0)["problem"]


def test_a_cluster_in_trouble_is_described_and_repaired(new_cluster):
    cluster = new_cluster()
    one, two, three = cluster
    one.settings |= {"listeners.2.bind": cluster.network.address(),
                     "listeners.2.name": "ADMIN", "listeners.2.http": "true"}
    cluster.start()
    place(cluster, "t", [3, 2], [1, 2, 3], **{"min.insync.replicas": "1"})
    place(cluster, "stuck", [1, 3])
    cluster.produce("t", [b"kept"])
    cluster.produce("stuck", [b"committed"])
    two.stop()
    cluster.produce("t", [b"lost"])
    three.kill()

    until("broker 1 is unhealthy", lambda: get(one, "/health")[0] == 503)
    seen = status(one, 1)
    assert [b["state"] for b in seen["broker"]] == [
        "live", "unreachable", "unreachable"]
    assert "reaches 1 of 3 voters" in seen["problem"][0]["text"]
    assert "out of date" in one.cli("sql", "select name from topics").stderr
    assert "no majority" in one.cli("plan", status=1).stderr
    assert "last stored state" in two.cli("cluster", "status", status=1).stdout

    cluster.start(two)
    until("the copies have settled", lambda: [
        (p["state"], len(p["isr"])) for p in status(one)["partition"]] == [
            ("offline", 0), ("read-only", 1), ("under-replicated", 2)])
    page = get(one, "/metrics")[1]
    for line in ("partitions_offline 1", "partitions_under_replicated 2",
                 "partitions_unavailable 0", "brokers_live 2", "replicas 2",
                 f"controller_id {cluster.controller().id}"):
        assert f"\ntidemark_{line}\n" in page
    assert get(one, "/health")[0] == 200
    assert "broker 3 is down" in [
        r["text"] for r in rows(one, "doctor", status=1)]
    assert [p["end_offset"] for p in rows(one, "topic", "describe", "t")[0][
        "partitions"]] == [-1, 0]
    rows(one, "produce", "stuck", "uncommitted", "--acks", 1)
    for node in one, two:
        assert sql(node, "select value from records where topic = 'stuck'") == [
            ("committed",)]
        assert "no leader" in node.cli(
            "sql", "select * from records where topic = 't'", status=1).stderr
    assert "would be lost" in one.cli(
        "cluster", "leave", 3, "--yes", "--force", status=1).stderr

    elect = re.search(r"start broker 3, .*`tidemark (.*)`", one.cli(
        "cluster", "status", status=1).stdout)[1].split()
    assert "lost for good" in one.cli(*elect, status=2).stderr
    assert one.cli(*elect, "--yes").stdout == "Broker 2 leads t-0.\n"
    one.wait_says("an operator made broker 2 the leader")
    assert cluster.read("t") == [(0, b"kept")]


def test_status_beside_a_new_broker_that_waits_for_its_peers(new_cluster):
    node = new_cluster()[1]
    node.spawn()
    until("it looks for its peers", lambda: "node 2" in node.told())
    assert "has not joined a cluster yet" in node.cli(
        "cluster", "status", status=1).stderr
