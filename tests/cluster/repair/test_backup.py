"""`tidemark backup` of a running cluster, and the cluster that `restore` makes
of it."""
import threading

import confluent_kafka
import pytest

import records
from backups import backup, files, read, refused, restored, run, spawn
from cluster import until
from placing import place
from workload import PARTITIONS, TOPIC, Workload

CODEC = """return { api = 1, samples = { "x" },
  encode = function(value) return "TAG" .. value end,
  decode = function(stored) return (assert(stored:match "^TAG(.*)")) end }"""
CHECK = """return { api = 1, on_produce = function(r)
  if r.value:match "7$" then return tm.reject("bad") end
end }"""
CONFIG = """topics = { routed = { partitions = 3, replication_factor = 3,
  partitioner = "by-key",
  serializers = { { "check", on_error = "dead_letter" }, "codec" } } }"""
KIB = b"x" * 1024


class Sender:
    """An idempotent producer that sends 0, 1, 2, ... to the topic `routed`."""

    def __init__(self, cluster):
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": cluster.bootstrap, "log_level": 0,
            "enable.idempotence": True})
        self.acked, self.failed = [], []
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        number = 0
        while not self.ended.wait(0.02):
            for _ in range(3):
                self.producer.produce("routed", str(number), str(number % 3),
                                      partition=0, on_delivery=self.report)
                number += 1
            self.producer.poll(0)

    def report(self, error, record):
        (self.failed if error else self.acked).append(int(record.value()))

    def wait_progress(self):
        goal = len(self.acked) + 30
        until("it writes", lambda: len(self.acked) > goal)


def numbers(cluster, topic, count):
    return [[int(v) for _, v in cluster.read(topic, p)] for p in range(count)]


def test_five_brokers_under_load_are_restored_and_grow_to_three(
        new_cluster, tmp_path):
    folder = tmp_path / "backup"
    old = new_cluster(5, CONFIG)
    for name, text in (("by-key", "return function(k) return tonumber(k) end"),
                       ("check", CHECK), ("codec", CODEC.replace("TAG", "A"))):
        (old.plugins / f"{name}.lua").write_text(text)
    old.start()
    sender = Sender(old)
    try:
        with Workload(old, ["confluent-kafka"]) as load:
            sender.wait_progress()
            backup(old[5], folder)
            (old.plugins / "codec.lua").write_text(CODEC.replace("TAG", "B"))
            old[1].cli("apply", "--yes")
            sender.wait_progress()
            load.wait_progress()
            until("the group commits", lambda: load.reader.committed)
            routed, loaded = list(sender.acked), list(load.writers[0].acked)
            committed = dict(load.reader.committed)
            next(n for n in old if n is not old[5] and n.id in old.partition(
                "routed")["ReplicaNodes"]).kill()
            backup(old[5], folder, "--timeout", "60s")
    finally:
        sender.ended.set()
    assert not sender.failed
    old_id = old[5].metadata()["ClusterId"]
    for node in old:
        node.kill()

    new = new_cluster()
    run("restore", folder, "--data", new[2].data, "--node-id", 2)
    new.configure(peers=[])
    new.start(new[2])
    assert new[2].metadata()["ClusterId"] != old_id
    logs = [new.read(TOPIC, p) for p in range(PARTITIONS)]
    load.writers[0].acked = loaded
    load.writers[0].check(logs)
    offsets = dict(new[2].sql("select partition, offset from offsets"))
    assert all(committed[p] <= offsets[p] <= len(logs[p]) for p in committed)
    homes, dead = numbers(new, "routed", 3), numbers(new, "routed.dlq", 1)[0]
    assert set(routed) <= {*dead, *homes[0], *homes[1], *homes[2]}
    assert {n % 10 for n in dead} == {7}
    for home, found in enumerate(homes):
        assert found == sorted({n for n in found if n % 3 == home})

    new.configure()
    for node in (new[1], new[3]):
        node.spawn()
    new[2].cli("cluster", "join")
    new.wait_in_sync(TOPIC, "routed", copies=3)
    new[2].stop()
    assert [new.read(TOPIC, p) for p in range(PARTITIONS)] == logs
    # An old producer goes on, far ahead of its last batch in the backup.
    producer = records.on_disk(folder / "log", TOPIC)[-1].producer_id
    new.produce(TOPIC, [b"old"], producer=(producer, 0, 10 ** 6))
    new[1].cli("produce", "routed", "--key", 1, "--server", new[1].bootstrap,
               data="1000000\n")
    assert numbers(new, "routed", 3)[1] == [*homes[1], 1000000]


def test_a_leader_changes_during_a_run_and_another_is_damaged(cluster,
                                                              tmp_path):
    folder = tmp_path / "backup"
    place(cluster, "t", [1, 2, 3], [2, 1, 3])
    for index in (0, 1):
        for _ in range(20):
            cluster.produce("t", [KIB * 20], index)
    with next((cluster[2].data / "log" / "t-1").glob("*.log")).open(
            "r+b") as segment:
        segment.seek(100_000)
        segment.write(b"y")
    with spawn("backup", folder, "--data", cluster[3].data, "--rate", "300KiB",
               "--timeout", "60s") as slow:
        until("it copies", lambda: any(folder.glob("log/t-0/*")))
        cluster[1].kill()
        told = slow.communicate()
    assert slow.returncode == 0, told
    with restored(folder) as copy:
        for index in (0, 1):
            assert read(copy, "t", index) == list(enumerate([KIB * 20] * 20))


def test_an_offline_partition_fails_and_an_election_is_followed(new_cluster,
                                                                tmp_path):
    folder = tmp_path / "backup"
    cluster = new_cluster(3).start()
    place(cluster, "t", [1, 2])
    cluster[3].cli("topic", "alter", "t", "--config", "min.insync.replicas=1",
                   "--server", cluster.bootstrap)
    cluster.produce("t", [b"shared"])
    cluster[2].stop()
    cluster.produce("t", [b"only on broker 1"])
    backup(cluster[3], folder)
    cluster[1].lose_disk()
    cluster.start(cluster[2])
    until("it is offline", lambda: cluster.partition("t")["LeaderId"] < 0)
    before = files(folder)
    assert "t-0: the partition is offline" in refused(
        cluster[3], folder, "--timeout", "1s")
    assert files(folder) == before

    cluster[3].cli("cluster", "elect", "t", "--partition", 0, "--broker", 2,
                   "--yes")
    cluster.produce("t", [b"b", b"c"])
    assert "no longer has" in backup(cluster[3], folder)["notes"][0]["text"]
    assert "only on broker 1" in run("log", "dump", folder / "cut" / "2",
                                     "--records").stdout
    with restored(folder) as copy:
        assert read(copy, "t") == [(0, b"shared"), (1, b"b"), (2, b"c")]


@pytest.mark.slow
def test_a_folder_inside_the_data_folder_is_refused(new_cluster):
    node = new_cluster(1).start()[1]
    link = node.disk / "link"
    link.symlink_to(node.data)
    for folder in node.data / "log/x", link / "x/y", f"{node.data}/x/", link:
        assert "inside the broker's data folder" in refused(node, folder)
    assert not list(node.data.rglob("x"))
    backup(node, f"{node.data}-backup")
