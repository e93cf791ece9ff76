"""Kafka's own command-line tools, as its users run them."""
import json
import re
import time

import pytest

import clients
import txn
from calls import append
from kafka_tools import CONFIGS, dump, tool
from records import batch
from wire import Connection

TIME = int(time.time()) * 1000 - 3_600_000
LINES = "".join(f"key{i}:value {i}\n" for i in range(100))


def test_kafka_topics_describes_a_topic_and_adds_partitions(
        bootstrap, topic, create):
    create(topic, 2, **{"retention.ms": "5000"})

    def topics(*args, **options):
        return tool("TopicCommand", "--bootstrap-server", bootstrap,
                    "--topic", topic, *args, **options)

    topics("--alter", "--partitions", 4)
    shown = topics("--describe")
    assert re.search(r"PartitionCount: 4\b.*\bretention\.ms=5000\b", shown)
    assert len(re.findall(r"Partition: \d+\s+Leader: \d+", shown)) == 4
    assert "3" in topics("--alter", "--partitions", 3, code=1)


def test_kafka_configs_of_a_topic(bootstrap, topic, create):
    create(topic, **{"flush.ms": "8"})

    def configs(*args):
        return tool(CONFIGS, "--bootstrap-server", bootstrap, "--entity-type",
                    "topics", "--entity-name", topic, *args)

    configs("--alter", "--add-config", "retention.ms=5000",
            "--delete-config", "flush.ms")
    shown = configs("--describe")
    assert ("retention.ms=5000 sensitive=false synonyms="
            "{DYNAMIC_TOPIC_CONFIG:retention.ms=5000") in shown
    assert "flush.ms" not in shown
    assert "segment.ms=604800000 sensitive=false" in configs(
        "--describe", "--all")


def test_kafka_configs_of_a_broker(bootstrap, start_broker):
    if clients.OURS:  # other tests would see the changed default
        bootstrap = start_broker().bootstrap

    def configs(*args, **options):
        return tool(CONFIGS, "--bootstrap-server", bootstrap, "--entity-type",
                    "brokers", *args, **options)

    node = re.search(r"for broker (\d+) are", configs("--describe"))[1]
    shown = configs("--describe", "--all", "--entity-name", node)
    assert ("socket.request.max.bytes=104857600 sensitive=false synonyms="
            "{DEFAULT_CONFIG:socket.request.max.bytes=104857600}") in shown
    said = configs("--alter", "--entity-name", node, "--add-config",
                   "socket.request.max.bytes=5000000", code=1)
    assert "socket.request.max.bytes" in said
    assert not clients.OURS or " in config.lua" in said
    default = "log.cleaner.delete.retention.ms"
    configs("--alter", "--entity-default", "--add-config", f"{default}=90000000")
    assert f"DYNAMIC_DEFAULT_BROKER_CONFIG:{default}=90000000" in configs(
        "--describe", "--entity-default")
    configs("--alter", "--entity-default", "--delete-config", default)


def test_console_producer_and_consumer(bootstrap, topic):
    tool("ConsoleProducer", "--bootstrap-server", bootstrap, "--topic", topic,
         "--reader-property", "parse.key=true", "--reader-property",
         "key.separator=:", data=LINES)
    clients.tally(clients.JAVA, produced=100)
    read = tool("consumer.ConsoleConsumer", "--bootstrap-server", bootstrap,
                "--topic", topic, "--from-beginning", "--max-messages", 100,
                "--formatter-property", "print.key=true",
                "--formatter-property", "key.separator=:")
    clients.tally(clients.JAVA, consumed=100)
    assert read == LINES


def test_verifiable_producer_and_consumer(bootstrap, topic, create):
    create(topic)
    out = tool("VerifiableProducer", "--bootstrap-server", bootstrap,
               "--topic", topic, "--max-messages", 500)
    sent = [e for e in map(json.loads, out.splitlines())
            if e["name"] == "producer_send_success"]
    assert [e["offset"] for e in sent] == list(range(500))
    clients.tally(clients.JAVA, produced=500)
    out = tool("VerifiableConsumer", "--bootstrap-server", bootstrap,
               "--topic", topic, "--group-id", topic, "--max-messages", 500,
               "--reset-policy", "earliest")
    events = [json.loads(line) for line in out.splitlines()]
    assert sum(e["count"] for e in events
               if e["name"] == "records_consumed") == 500
    committed = [e for e in events if e["name"] == "offsets_committed"]
    assert committed and all(e["success"] for e in committed)
    assert committed[-1]["offsets"] == [
        {"topic": topic, "partition": 0, "offset": 500}]
    clients.tally(clients.JAVA, consumed=500)


@pytest.mark.ours
def test_dump_log_reads_every_file_of_a_partition(start_broker):
    """Each kind of file, by each of the tool's ways to look at it."""
    broker = start_broker(**{"storage.segment": "1MiB"})
    clients.CONFLUENT.produce(broker.bootstrap, "dumped",
                              clients.plain_records("dump", 100), idempotent=1)
    with Connection(broker.bootstrap) as raw:
        append(raw, "dumped", *(batch([bytes(5_000)] * 3, timestamp=TIME + i)
                                for i in range(300)))
    with txn.Producer(broker.bootstrap, "dumper") as p:
        p.init().send("dumped", b"a").commit().send("dumped", b"b").abort()
        p.await_markers()
    broker.run("stop", broker.handle)
    folder = clients.pathlib.Path(broker.dir()) / "log" / "dumped-0"
    logs, indexes, times, states, aborts = (
        sorted(folder.glob("*." + kind))
        for kind in ("log", "index", "timeindex", "snapshot", "txnindex"))
    assert len(logs) == len(indexes) == len(times) > 3 and states

    out = dump(logs + aborts, "--deep-iteration")
    assert re.findall(r"^\| offset: (\d+) ", out, re.M) == [
        str(i) for i in range(1004)]
    assert re.findall(r"^\| offset: (\d+) .* endTxnMarker: (\w+)", out,
                      re.M) == [("1001", "COMMIT"), ("1003", "ABORT")]
    assert (f"producerId: {p.id} firstOffset: 1002 lastOffset: 1003 "
            "lastStableOffset: 1004") in out
    counts = re.findall(r"^baseOffset: .* count: (\d+) .* isvalid: true", out,
                        re.M)
    assert sum(map(int, counts)) == 1004
    for pattern, files in ((r"^offset: \d+ position: \d+", indexes),
                           (r"^timestamp: \d{13} offset: \d+", times),
                           (r"^producerId: \d+ producerEpoch: 0 .*"
                            "lastSequence: 99 ", states)):
        assert re.search(pattern, dump(files), re.M), pattern
    checked = dump(indexes + times, "--index-sanity-check")
    assert checked.count("passed sanity check") == len(indexes + times)
    dump(indexes + times, "--verify-index-only")


@pytest.fixture
def filled(raw, topic, create):
    """A topic of two partitions; the first has ten records."""
    create(topic, 2)
    append(raw, topic, batch([b"x" * 100] * 10))
    return topic


def test_records_are_deleted_and_offsets_told(bootstrap, filled, tmp_path):
    def offsets(*args):
        return tool("GetOffsetShell", "--bootstrap-server", bootstrap, *args)
    assert offsets("--topic", filled) == f"{filled}:0:10\n{filled}:1:0\n"
    wanted = tmp_path / "offsets.json"
    wanted.write_text(json.dumps({"version": 1, "partitions": [
        {"topic": filled, "partition": 0, "offset": 4}]}))
    told = tool("DeleteRecordsCommand", "--bootstrap-server", bootstrap,
                "--offset-json-file", wanted)
    assert f"partition: {filled}-0\tlow_watermark: 4\n" in told
    assert offsets("--topic-partitions", filled + ":0", "--time",
                   "earliest") == f"{filled}:0:4\n"


def test_kafka_log_dirs_tells_sizes(bootstrap, filled, log_dir):
    told = json.loads(tool(
        "LogDirsCommand", "--bootstrap-server", bootstrap, "--describe",
        "--topic-list", filled).splitlines()[-1])
    folder, = told["brokers"][0]["logDirs"]
    size = (log_dir / f"{filled}-0" / f"{0:020}.log").stat().st_size
    assert (folder["error"], folder["logDir"]) == (None, str(log_dir.resolve()))
    assert {p["partition"]: p["size"] for p in folder["partitions"]} == {
        f"{filled}-0": size, f"{filled}-1": 0}


def test_the_cluster_and_its_quorum_are_described(bootstrap, raw, tmp_path):
    known = raw.call("Metadata", 9, Topics=[])
    node = known["Brokers"][0]["NodeId"]

    def ask(name, *args):
        """The tool's words, blanks made one."""
        return " ".join(tool(name, *args).split())
    cluster = ask("ClusterTool", "cluster-id", "--bootstrap-server", bootstrap)
    assert cluster == "Cluster ID: " + known["ClusterId"]
    endpoints = ask("ClusterTool", "list-endpoints", "--bootstrap-server",
                    bootstrap)
    host, port = bootstrap.split(":")
    assert f"{node} {host} {port} null unfenced broker" in endpoints
    quorum = ask("MetadataQuorumCommand", "--bootstrap-server", bootstrap,
                 "describe", "--status")
    assert f"ClusterId: {known['ClusterId']} LeaderId: {node} " in quorum
    assert "MaxFollowerLag: 0 " in quorum
    (tmp_path / "patient").write_text("request.timeout.ms=50000\n")  # not 5 s
    versions = ask("BrokerApiVersionsCommand", "--bootstrap-server", bootstrap,
                   "--command-config", tmp_path / "patient")
    assert f"{bootstrap} (id: {node} rack: null isFenced: false)" in versions
    assert re.search(r" DeleteRecords\(21\): 0 to 2 \[usable: 2\]", versions)


def test_leaders_and_replicas_stay_where_they_are(bootstrap, filled):
    assert f"already elected for partitions {filled}-0" in tool(
        "LeaderElectionCommand", "--bootstrap-server", bootstrap,
        "--election-type", "preferred", "--topic", filled, "--partition", 0)
    assert "No partition reassignments found." in tool(
        "reassign.ReassignPartitionsCommand", "--bootstrap-server", bootstrap,
        "--list")


def test_performance_is_measured(bootstrap, topic, create):
    create(topic)
    assert "1000 records sent" in tool(
        "ProducerPerformance", "--bootstrap-server", bootstrap, "--topic",
        topic, "--num-records", 1000, "--record-size", 100, "--throughput", -1)
    clients.tally(clients.JAVA, produced=1000)
    read = tool("ConsumerPerformance", "--bootstrap-server", bootstrap,
                "--topic", topic, "--num-records", 1000, "--timeout", 100000)
    assert read.splitlines()[-1].split(", ")[4] == "1000"
    clients.tally(clients.JAVA, consumed=1000)
    # The perf test is an idempotent producer like all others.
    producers = tool("TransactionsCommand", "--bootstrap-server", bootstrap,
                     "describe-producers", "--topic", topic, "--partition", 0)
    assert [row.split()[1:4] for row in producers.splitlines()[1:]] == [
        ["0", "-1", "999"]]


@pytest.mark.slow
def test_kafka_transactions_shows_an_open_transaction(bootstrap, topic, create):
    def rows(*args):
        return [row.split() for row in tool(
            "TransactionsCommand", "--bootstrap-server", bootstrap,
            *args).splitlines()[1:]]

    create(topic, 2)
    with txn.Producer(bootstrap, topic, timeout_ms=900000) as p:
        p.init().send(topic, b"a", b"b", partition=1)
        (name, node, producer, state), = rows(
            "list", "--transactional-id-pattern", f".*{topic[-8:]}")
        assert (name, producer, state) == (topic, str(p.id), "Ongoing")
        row, = rows("describe", "--transactional-id", topic)
        assert row[:6] + row[8:] == [
            node, topic, producer, "0", "Ongoing", "900000", f"{topic}-1"]
        row, = rows("describe-producers", "--topic", topic, "--partition", 1)
        assert row[:4] + row[5:] == [producer, "0", "-1", "1", "0"]
        assert rows("find-hanging", "--topic", topic,
                    "--max-transaction-timeout", 0) == []
        assert rows("forceTerminateTransaction", "--transactionalId",
                    topic) == []
        assert p.settled(p.end_txn, True) == txn.PRODUCER_FENCED


@pytest.mark.slow
def test_kafka_features_shows_the_version_of_transactions(bootstrap):
    assert re.search(
        r"Feature: transaction.version\s+SupportedMinVersion: 0\s+"
        r"SupportedMaxVersion: 2\s+FinalizedVersionLevel: 2\s",
        tool("FeatureCommand", "--bootstrap-server", bootstrap, "describe"))


@pytest.mark.ours
def test_kafka_features_learns_why_a_level_stays(bootstrap):
    assert "group.version stays at level 1" in tool(
        "FeatureCommand", "--bootstrap-server", bootstrap, "disable",
        "--feature", "group.version", code=1)
