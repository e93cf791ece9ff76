"""The clock of a join or a window waits while a source's records are held up.

Each test gives a window one record, and holds up another with the same
timestamp. A window on a healthy topic shows that the timer would have run."""
import json
import os
import signal
import subprocess
import time

import confluent_kafka
import kafka
import pytest

import calls
from cluster import until
from mirrors import setting
from placing import moves, place, reassign
from records import batch
from reports import rows, sql
from slow import blocking
from volumes import BYTES, RESERVE, Shared

CONFIG = """
topics, pipelines = {}, {}
local WINDOW = { "window", size = "1s", grace = "2s" }
local function count(source)
  topics[source .. "_out"] = {}
  pipelines["p_" .. source] =
    { from = source, to = source .. "_out", processor = WINDOW }
end
topics.quiet = {}
count "quiet"
"""
SIFTED = """topics.sifted = { serializers = {
  { "picky", on_error = "dead_letter" } } } count "sifted"
"""
PICKY = """return { api = 1, kind = "serializer",
  on_produce = function(record) assert(record.value == "1") end }"""
MIN_INSYNC = "min.insync.replicas"


def now_ms():
    return int(time.time() * 1000)


class Scene:
    """`node` stays up. Producers have their default settings."""

    def __init__(self, cluster, node, config):
        self.cluster, self.node, self.producers = cluster, node, []
        (cluster.plugins / "picky.lua").write_text(PICKY)
        self.apply(config)
        self.until("all pipelines run", "not exists (select 1 from pipelines "
                   "where state not in ('running', 'paused'))")

    def apply(self, config):
        is_alone = len(self.cluster.nodes) == 1
        self.cluster.configure(CONFIG + config, [] if is_alone else None)
        self.node.cli("apply", "--yes")

    def spare(self, brokers, *others):
        """Moves all but these topics away from the broker that will fail."""
        for topic in self.node.metadata()["Topics"]:
            if topic["Name"] not in others:
                assert reassign(self.node, topic["Name"], brokers) == 0
        until("the moves have ended", lambda: not moves(self.node))

    def until(self, what, condition):
        until(what, lambda: self.select(condition) == [(1,)], pause=0.2)

    def select(self, query):
        return sql(self.node, "select " + query)

    def waits_for(self, pipeline, words):
        self.until(f"{pipeline} waits: {words}",
                   f"instr(waits_for, '{words}') > 0 from pipelines "
                   f"where name = 'p_{pipeline}'")

    def send(self, topic, partition, time_ms, value=b"1"):
        """Each call has its own producer, which retries in the background."""
        producer = confluent_kafka.Producer(
            {"bootstrap.servers": self.node.bootstrap, "log_level": 0})
        producer.produce(topic, value, b"k", partition, timestamp=time_ms)
        self.producers.append(producer)
        return producer

    def store(self, *place_and_time):
        assert self.send(*place_and_time).flush(60) == 0

    def results(self, pipeline):
        return [json.loads(row["value"]) for row in rows(
            self.node, "consume", pipeline + "_out", "--to", "end")]

    def pass_time(self):
        """Until a window that begins now has closed on a healthy topic."""
        time_ms = now_ms()
        self.store("quiet", 0, time_ms)
        until("a quiet topic closes its window", lambda: any(
            it["end"] > time_ms for it in self.results("quiet")), pause=0.2)

    def doctor(self):
        done = self.node.cli("doctor", "--server", self.node.bootstrap,
                             status=None)
        return " ".join((done.stdout + done.stderr).split())

    def kill_worker(self, pipeline):
        query = f"pid from pipelines where name = 'p_{pipeline}' and pid > 0"
        [(pid,)] = until("it has a worker", lambda: self.select(query))
        os.kill(pid, signal.SIGKILL)
        until("it has another",
              lambda: self.select(query) not in ([], [(pid,)]))

    def check(self, **counts):
        assert not any(producer.flush(60) for producer in self.producers)
        for pipeline, count in counts.items():
            results = until(f"{pipeline} has a result",
                            lambda name=pipeline: self.results(name), pause=0.2)
            assert [it["count"] for it in results] == [count], pipeline
        self.until("no pipeline waits, or has had late records",
                   "count(waits_for) + sum(late) = 0 from pipelines "
                   "where processor != 'delay'")
        assert "results wait" not in self.doctor()


def test_windows_wait_for_missing_replicas_and_leaders(cluster):
    node = cluster.controller()
    other, victim = cluster.others(node)
    safe = [node.id, other.id]
    for topic in "thin", "orders":
        place(cluster, topic, safe, [node.id, victim.id], **{MIN_INSYNC: "2"})
    place(cluster, "offline", [node.id], [victim.id])
    place(cluster, "sifted.dlq", [victim.id])
    for topic in "quiet", "copied", "payments", "sifted":
        place(cluster, topic, safe)
    scene = Scene(cluster, node, SIFTED + """
      topics.thin, topics.offline = {}, {}
      topics.orders, topics.payments = {}, {}
      topics.copied, topics.paid, topics.unpaid, topics.delayed = {}, {}, {}, {}
      views = { seen = { from = "thin" } }
      count "thin" count "seen" count "copied" count "offline"
      pipelines.copy = { from = "thin", to = "copied" }
      pipelines.delay = { from = "thin", to = "delayed",
        processor = { "delay", by = "1s" } }
      pipelines.match = { from = { "payments", "orders" },
        to = { "paid", "unpaid" }, processor =
          { "join", within = "1s", grace = "2s", unmatched = "unpaid" } }""")
    scene.spare(safe, "thin", "seen", "orders", "offline", "sifted.dlq")
    assert "results wait" not in scene.doctor()
    victim.stop()
    scene.waits_for("thin", '"thin-1" has too few in-sync replicas')
    scene.until("it names the cause", "error like '%offline%no leader%' "
                "from pipelines where name = 'p_offline'")
    scene.send("sifted", 0, now_ms(), b"bad")
    scene.waits_for("sifted", '"sifted-0" refuses records that its plugins')
    time_ms = now_ms()
    for topic in "thin", "payments", "sifted":
        scene.store(topic, 0, time_ms)
    for topic in "thin", "orders", "offline":
        scene.send(topic, 1, time_ms)
    scene.store("offline", 0, time_ms)
    python = kafka.KafkaProducer(bootstrap_servers=node.bootstrap)
    sent = python.send("thin", b"1", b"k", partition=1, timestamp_ms=time_ms)
    scene.kill_worker("seen")
    scene.pass_time()
    assert rows(node, "consume", "delayed", "--count", 1)
    scene.waits_for("seen", '"seen-1" has too few in-sync replicas')
    scene.waits_for("copied", 'pipeline "copy", whose source "thin-1" has too')
    assert ('pipeline "p_thin": its results wait because the source "thin-1" '
            "has too few in-sync replicas") in scene.doctor()
    assert '"orders-1" has too few' in str(rows(node, "pipeline", "list"))
    assert not scene.results("sifted")

    cluster.start(victim)  # its pipelines move back
    cluster.wait_in_sync("thin")
    scene.kill_worker("thin")
    sent.get(60)
    python.close()
    scene.check(thin=3, seen=3, copied=3, offline=2, sifted=1)
    assert len(rows(node, "consume", "paid", "--to", "end")) == 1
    assert not rows(node, "consume", "unpaid", "--to", "end")


def start(cluster, victim, shim):
    for node in cluster:
        node.spawn(**(shim if node is victim else {}))
    assert all(node.serves() for node in cluster)
    cluster.wait_brokers()


@pytest.mark.slow
def test_windows_wait_for_a_disk_that_hangs(new_cluster):
    cluster = new_cluster()
    node, other, victim = cluster
    start(cluster, victim, blocking(
        victim, 9, "sync", "/log/stuck-:/log/sifted.dlq-", times=2))
    safe = [node.id, other.id]
    place(cluster, "stuck", [node.id], [victim.id])
    place(cluster, "sifted.dlq", [victim.id])
    for topic in "quiet", "sifted":
        place(cluster, topic, safe)
    scene = Scene(cluster, node, SIFTED + 'topics.stuck = {} count "stuck"')
    scene.spare(safe, "stuck", "sifted.dlq")
    (victim.folder / "arm").touch()
    time_ms = now_ms() + 1000
    scene.send("stuck", 1, time_ms)
    scene.send("sifted", 0, time_ms, b"bad")
    scene.store("stuck", 0, time_ms)
    for name in "stuck", "sifted":
        scene.waits_for(name, "takes over 5 s to store a batch")
    scene.check(stuck=2)


@pytest.mark.slow
def test_windows_wait_for_a_full_disk(new_cluster):
    cluster = new_cluster()
    node, other, victim = cluster
    volume = Shared(victim.disk, BYTES, victim.folder / "taken")
    start(cluster, victim, volume.start)
    safe = [node.id, other.id]
    place(cluster, "full", [node.id], [victim.id])
    place(cluster, "quiet", safe)
    scene = Scene(cluster, node, 'topics.full = {} count "full"')
    scene.spare(safe, "full")
    volume.fill(but=RESERVE - 4096)
    later = batch([b"1"], timestamp=now_ms() + 600_000)  # its window stays open
    with victim.connect() as raw:
        until("the disk is full", lambda: calls.produce(
            raw, "full", later, partition=1)["ErrorCode"], pause=0.2)
    time_ms = now_ms()
    scene.send("full", 1, time_ms)
    scene.waits_for("full", '"full-1" refuses records because its disk')
    scene.store("full", 0, time_ms)
    scene.pass_time()
    volume.free()
    scene.check(full=2)


@pytest.fixture
def alone(new_cluster):
    def start_one():
        cluster = new_cluster(1)
        cluster.configure(peers=[])
        cluster[1].start()
        return cluster
    return start_one


def test_windows_wait_for_a_plugin_and_for_retries_after_a_start(alone):
    cluster = alone()
    node, secret = cluster[1], cluster.folder / "secret"
    secret.write_text("k")
    (cluster.plugins / "signed.lua").write_text("""return { api = 1,
      options = { key = { type = "secret" } },
      partition = function() return 0 end }""")
    config = f"""
      topics.signed = {{ partitioner = {{ "signed", on_error = "keep",
        key = secret "file:{secret}" }} }}
      topics.plain, topics.retried = {{}}, {{}}
      count "signed" count "retried"
      pipelines.p_signed.from = {{ "signed", "plain" }}"""
    scene = Scene(cluster, node, config + " pipelines.p_retried.paused = true")
    secret.unlink()
    node.stop()
    node.start()
    time_ms = now_ms()
    # Two producers return, and a worker reads their records only much later.
    for times in range(-3000, 0), [-3000]:
        node.cli("produce", "retried", "--records", "--server", node.bootstrap,
                 data="".join(json.dumps(
                     {"value": "1", "timestamp": time_ms + 10 * it}) + "\n"
                     for it in times))
    scene.send("signed", 0, time_ms)
    scene.store("plain", 0, time_ms)
    scene.waits_for("signed", '"signed-0" refuses records because a plugin')
    scene.pass_time()
    secret.write_text("k")
    scene.apply(config)
    scene.check(signed=2)
    until("all are counted", lambda: sum(
        it["count"] for it in scene.results("retried")) == 3001)


def has_mirror(node):
    return b"--mirror" in subprocess.run(
        ["ps", "-o", "args", "--ppid", str(node.process.pid)],
        capture_output=True, check=True).stdout


def test_windows_wait_for_a_mirror_only_while_it_is_behind(alone):
    source, cluster = alone(), alone()
    node, mirror = cluster[1], setting(source.bootstrap, '"copy"')
    source.create("copy", 2, 1)
    cluster.configure(mirror, [])
    node.reload()
    until("the copy exists", lambda: cluster.partition("copy", 1))
    config = """topics.near = {} count "copy"
      pipelines.p_copy.from = { "copy", "near" }\n"""
    scene = Scene(cluster, node, config + mirror)
    cluster.configure(CONFIG + config, [])
    node.reload()
    until("the mirror has ended", lambda: not has_mirror(node))
    time_ms = now_ms()
    source.produce("copy", [b"1"], key=b"k", timestamp=time_ms)
    scene.store("near", 0, time_ms)
    scene.pass_time()
    scene.waits_for("copy", "copy, and is behind its source")
    cluster.configure(CONFIG + config + mirror, [])
    node.reload()
    scene.check(copy=2)
