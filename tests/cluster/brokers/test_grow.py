"""`tidemark cluster join`, `balance` and `leave`."""
import collections
import os
import pty
import signal
import subprocess

import calls
import records
from cluster import until
from node import PROGRAM
from placing import place
from recovery import commit
from reports import rows, status
from workload import PARTITIONS, TOPIC, Workload


def test_one_broker_becomes_three_and_one_again_under_load(new_cluster):
    cluster = new_cluster()
    first, *new = cluster
    cluster.configure(peers=[])
    cluster.start(first)
    assert "would lose its data" in first.cli(
        "cluster", "join", 1, status=1).stderr
    with Workload(cluster, ["confluent-kafka", "kafka-python-3"]) as load:
        cluster.configure()
        for node in new:
            node.spawn()
        assert "Broker 3 has joined." in first.cli("cluster", "join").stdout
        assert [b["voter"] for b in status(first)["broker"]] == [True] * 3
        assert all(len(cluster.partition(TOPIC, p)["ReplicaNodes"]) == 3
                   for p in range(PARTITIONS))
        # A topic of the plan may be deleted meanwhile.
        until("it is balanced", lambda: not first.cli(
            "cluster", "balance", "--yes", status=None).returncode)
        load.wait_progress()

        # The command removes its own broker too, and only a new one is left.
        done = first.cli("cluster", "leave", 1, 2, "--yes")
        assert "Broker 1 has left.\nBroker 2 has left." in done.stdout
        assert [cluster[i].ended(60) for i in (1, 2)] == [0, 0]
        until("only broker 3 is left", lambda: [
            b["id"] for b in status(cluster[3])["broker"]] == [3])
        load.wait_progress()
        load.check()
        assert not load.failures()
    cluster[3].stop()
    cluster.configure(peers=[])
    cluster.start(cluster[3])
    cluster.produce(TOPIC, [b"alone again"])


def begin_growth(new_cluster):
    """Broker 1 has a topic and lists three peers, of which only 2 runs."""
    cluster = new_cluster()
    cluster.configure(peers=[])
    cluster.start(cluster[1]).create("t")
    cluster.configure()
    cluster[2].spawn()
    cluster[1].cli("cluster", "join", "--timeout", "0", status=1)
    cluster[1].wait_says("node 2 joins")
    return cluster


def assert_serves(node):
    """Broker 1 takes a record and a commit, without a retry."""
    with node.connect() as connection:
        assert calls.produce(connection, "t", records.batch([b"x"]))[
            "ErrorCode"] == 0
        assert calls.commit(connection, "g", "t", 1) == 0


def wait_missing(node, *ids):
    until(f"the status waits for {ids}", lambda: sorted(
        int(row["text"].split()[5]) for row in status(node, 0)["problem"]
        if row["problem"] == "growth") == list(ids))


def replicas(node):
    """The number of replicas of "t", and how many must be in sync."""
    return node.sql("select json_array_length(replicas), min_insync "
                    "from partitions")[0]


def test_the_loss_of_a_new_broker_never_stops_the_old_one(new_cluster):
    one, two, three = cluster = begin_growth(new_cluster)
    two.wait_says("waiting for a second new broker")
    wait_missing(one, 3)
    assert "waiting for broker 3" in one.cli(
        "cluster", "join", "--timeout", "0", status=1).stderr
    two.lose_disk()
    assert_serves(one)
    wait_missing(one, 2, 3)
    two.spawn()
    wait_missing(one, 3)
    # Broker 3 dies at its first sync, then at the one that stores its vote.
    for at in 1, 2, 2, 2, 2:
        three.spawn(FAULT_PATHS="quorum/log/0", FAULT_CALLS="sync",
                    FAULT_AT=at, FAULT_HOW="kill")
        assert three.ended(60) == -signal.SIGKILL
        three.lose_disk()
        assert_serves(one)
        if "node 3 is now a voter" in one.log.read_text():
            break
    assert two.serves(60)
    wait_missing(one, 3)
    assert replicas(one) == (1, 1)
    # Then it dies while it copies.
    three.spawn(FAULT_PATHS="log/t-0/0", FAULT_CALLS="write", FAULT_AT=1,
                FAULT_HOW="kill")
    assert three.ended(60) == -signal.SIGKILL
    three.lose_disk()
    assert_serves(one)
    assert replicas(one) == (3, 1)
    three.spawn()
    one.cli("cluster", "join")
    assert replicas(one) == (3, 2)
    two.lose_disk()
    cluster.produce("t", [b"last"])
    commit(cluster, "t", 2)


def test_a_growth_can_end_at_two_brokers(new_cluster):
    one, two, three = cluster = begin_growth(new_cluster)
    three.spawn(FAULT_PATHS="quorum/log/0", FAULT_CALLS="sync", FAULT_AT=1,
                FAULT_HOW="kill")
    assert three.ended(60) == -signal.SIGKILL
    cluster.configure(peers=[one, two])
    one.reload()
    one.cli("cluster", "join")
    assert replicas(one) == (2, 2)
    assert not status(one, 0)["problem"]


def test_a_growth_can_be_given_up(new_cluster):
    one, two, _ = cluster = begin_growth(new_cluster)
    two.kill()
    one.stop()
    cluster.configure(peers=[])
    cluster.start(one)
    assert_serves(one)
    one.wait_says("is not in cluster.peers")
    assert not status(one, 0)["problem"]


def test_the_last_broker_does_not_doubt_reads_at_a_former_leader(new_cluster):
    one, two = cluster = new_cluster(2).start()
    place(cluster, "t", [2, 1])
    cluster.produce("t", [b"a", b"b"])
    assert len(cluster.read("t")) == 2
    commit(cluster, "t", 2)
    one.cli("cluster", "leave", two.id, "--yes", "--force")
    one.cli("doctor", "--server", one.bootstrap, "--data", one.data)


def interrupt_at_the_bar(node, *args):
    """Says yes on a terminal, then presses Ctrl-C; returns the screen."""
    ours, theirs = pty.openpty()
    screen = b""
    with subprocess.Popen([PROGRAM, *args], cwd=node.folder, stdin=theirs,
                          stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        os.write(ours, b"y\n")
        while b" % " not in screen:
            screen += os.read(ours, 4096)
        process.send_signal(signal.SIGINT)
        while b"--cancel" not in screen:
            screen += os.read(ours, 4096)
    os.close(ours)
    assert process.returncode == 1
    return screen.decode()


def test_balance_plans_asks_limits_its_traffic_and_survives_ctrl_c(cluster):
    node, balance = cluster[2], ("cluster", "balance")
    place(cluster, "t", [1], [1], [1])
    lines = "".join(f"{i:01000}\n" for i in range(4000))
    for index in range(3):
        node.cli("produce", "t", "--partition", index, "--server",
                 cluster.bootstrap, data=lines)

    def copies():
        return [b["copies"] for b in status(node)["broker"]]

    plan = rows(node, *balance, "--dry-run")
    assert sorted(move["to"] for move in plan[:-1]) == [[2], [3]]
    assert plan[-1]["bytes"] > 2 * len(lines)
    assert "say --yes" in node.cli(*balance, status=2).stderr
    assert copies() == [3, 0, 0]

    screen = interrupt_at_the_bar(node, *balance, "--rate", "1KiB")
    assert "3 -> 1" in screen and "[y/N]" in screen and "....]" in screen
    assert status(node)["cluster"][0]["moving"] == 2
    assert "Cancelled 2." in node.cli(*balance, "--cancel", "--yes").stdout
    assert copies() == [3, 0, 0]

    assert "no progress" in node.cli(*balance, "--yes", "--rate", "1KiB",
                                     "--timeout", "0", status=1).stderr
    assert rows(node, *balance, "--yes", "--rate", "0")[-1] == {
        "kind": "balanced"}
    assert copies() == [1, 1, 1]
    assert node.cli(*balance).stdout == "The cluster is balanced.\n"

    node.cli("cluster", "leave", 3, "--yes")
    assert sorted(copies()) == [1, 2]
    read = node.cli("consume", "t", "--to", "end", "--server", node.bootstrap)
    assert collections.Counter(read.stdout.split()) == dict.fromkeys(
        lines.split(), 3)
