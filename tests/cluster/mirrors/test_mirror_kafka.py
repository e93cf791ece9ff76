"""Apache Kafka is the source of two mirrors, which all tests share.

One broker copies as a superuser. Three brokers copy with TLS, SCRAM and only
the rights that the manual names."""
import json
import time

import confluent_kafka
import pytest

import acls
import calls
import records
import secure
import share
import txn
from cluster import Cluster, until
from kafka_source import Kafka, offset
from mirrors import PRODUCER_BITS, setting

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

LOG_APPEND_TIME = 0x08
START = -2


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    with Kafka(tmp_path_factory.mktemp("kafka")) as node:
        node.add_user("mirror", (acls.READ, "*"), (acls.DESCRIBE_CONFIGS, "*"),
                      (acls.DESCRIBE, "*", acls.GROUP))
        # Creates Kafka's internal topics while it has only this node.
        with txn.Producer(node.bootstrap, "first") as producer:
            producer.init().coordinator("group")
        yield node


@pytest.fixture(scope="module")
def copies(kafka):
    password = kafka.ca.with_name("kafka.pw")
    password.touch(0o600)
    password.write_text(secure.PASSWORD)
    login = f"""tls = {{ ca = "{kafka.ca}" }},
        user = "mirror", password = secret("file:{password}")"""
    with (Cluster(1, setting(kafka.bootstrap)) as one,
          Cluster(3, setting(kafka.secure, more=login)) as three):
        yield one.start(), three.start()


@pytest.fixture(autouse=True)
def running(copies):
    start(copies)


def start(copies):
    for copy in copies:
        copy.start()


def stop(copies):
    for copy in copies:
        for node in copy:
            node.kill()


def batches(side, topic, index=0):
    at, end = offset(side, topic, index, START), offset(side, topic, index)
    while at < end:
        part = side.at_leader(topic, index, lambda c, at=at: calls.fetch(
            c, topic, at, partition=index))
        for batch in records.batches(part["Records"]):
            assert batch.intact
            at = batch.base + batch.last_delta + 1
            yield batch


def content(side, topic, index=0):
    """All bytes but the epoch and the CRC, with the producer ids of a copy.
    It leaves out the empty batches that fill gaps."""
    bits = PRODUCER_BITS if isinstance(side, Kafka) else 0
    return [{**vars(b), "epoch": 0, "crc": 0,
             "producer_id": b.producer_id | bits}
            for b in batches(side, topic, index)
            if b.count or b.producer_id != -1]


def assert_copied(kafka, copies, topic, index=0):
    def bounds(side):
        return offset(side, topic, index, START), offset(side, topic, index)

    for copy in copies:
        until(f"{topic} has the offsets {bounds(kafka)}",
              lambda copy=copy: bounds(copy) == bounds(kafka))
        assert content(copy, topic, index) == content(kafka, topic, index)


def committed_values(copy, topic):
    with copy.leader(topic).connect() as connection:
        return txn.read(connection, topic, offset=offset(copy, topic, 0, START))


def wait_state(copies, topic, state, says=""):
    """Returns the topic's row of the table `mirrors` in each copy."""
    def row(copy):
        return copy[1].cli("sql", "--json", f"""select * from mirrors where
            topic = '{topic}' and state = '{state}' and
            ifnull(problem, '') like '%{says}%'""", status=None).stdout

    return [json.loads(until(f"{topic} is {state}", lambda c=copy: row(c),
                             pause=0.3)) for copy in copies]


def set_configs(kafka, topic, configs):
    answer = kafka.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": 2, "ResourceName": topic, "Configs": [
            {"Name": name, "Value": text} for name, text in configs.items()]}])
    assert answer["Responses"][0]["ErrorCode"] == 0, answer


def trim(kafka, topic, before):
    kafka.call("DeleteRecords", 2, TimeoutMs=15000, Topics=[{
        "Name": topic, "Partitions": [{"Offset": before}]}])
    assert offset(kafka, topic, 0, START) == before


def commit(kafka, group, topic, at):
    until("Kafka takes the commit",
          lambda: calls.commit(kafka, group, topic, at) == 0)


def test_a_whole_move_writes_nothing_at_the_source(kafka, new_cluster):
    """The logs include Kafka's metadata, offsets and transactions."""
    def sizes():
        return {log: log.stat().st_size for log in kafka.data.glob("*/*.log")
                if log.parent.name.startswith(("__", "quiet"))}

    kafka.produce(kafka.create("quiet"), [b"a", b"b"])
    commit(kafka, "quiet", "quiet", 1)
    before = sizes()
    copy = new_cluster(1, setting(kafka.bootstrap, '"quiet", "absent"',
                                  'groups = { "quiet", "absent" }'))
    assert_copied(kafka, [copy.start()], "quiet")
    wait_state([copy], "quiet", "copying")
    copy[1].cli("mirror", "promote", "old", "quiet", "--yes")
    assert copy.produce("quiet", [b"c"]) == 2
    assert calls.committed(copy[1], "quiet") == {("quiet", 0): 1}
    assert sizes() == before


@pytest.mark.parametrize("clock", ["CreateTime", "LogAppendTime"])
def test_each_codec_keeps_its_bytes(kafka, copies, clock):
    topic = kafka.create(clock, 3, **{"message.timestamp.type": clock})
    for codec in records.CODECS:
        producer = confluent_kafka.Producer({
            "bootstrap.servers": kafka.bootstrap, "compression.type": codec,
            "enable.idempotence": True})
        for n in range(300):
            producer.produce(topic, b"%d " % n * 200, b"%d" % n, n % 3,
                             headers={"codec": codec})
        assert producer.flush(60) == 0
    for index in range(3):
        assert {b.attributes for b in batches(kafka, topic, index)} == {
            codec | LOG_APPEND_TIME * (clock == "LogAppendTime")
            for codec in records.CODECS.values()}
        assert_copied(kafka, copies, topic, index)
    stop(copies)  # each new worker compares its last record with Kafka's
    kafka.produce(topic, [b"later"])
    start(copies)
    assert_copied(kafka, copies, topic)


@txn.protocols
def test_transactions_end_as_at_the_source(kafka, copies, new):
    topic = kafka.create(f"transactions-{new}")
    with txn.Producer(kafka.bootstrap, topic, new=new,
                      timeout_ms=600_000) as producer:
        producer.init().send(topic, b"committed").commit()
        producer.send(topic, b"aborted").abort().send(topic, b"open")
        assert_copied(kafka, copies, topic)
        stop(copies)
        kafka.produce(topic, [b"plain"])
        start(copies)
        assert_copied(kafka, copies, topic)
        for copy in copies:
            assert committed_values(copy, topic) == [b"committed"]
        refused = copies[1][1].cli("mirror", "promote", "old", topic, "--yes",
                                   status=1)
        assert "open" in refused.stdout + refused.stderr
        producer.commit().await_markers()
    assert_copied(kafka, copies, topic)
    for copy in copies:
        assert committed_values(copy, topic) == [
            b"committed", b"open", b"plain"]


def clean(kafka, topic, is_clean, keep_ms):
    """Runs Kafka's cleaner. Afterwards, neither side compacts the topic."""
    def roll():
        kafka.produce(topic, [b"roll"], key=b"roll")
        return is_clean(list(batches(kafka, topic)))

    def is_settled():
        before = content(kafka, topic)
        time.sleep(2)
        return content(kafka, topic) == before

    set_configs(kafka, topic, {
        "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0",
        "segment.ms": "100", "delete.retention.ms": str(keep_ms)})
    until("Kafka has cleaned", roll, pause=0.3)
    set_configs(kafka, topic, {"cleanup.policy": "delete",
                               "segment.ms": "3600000"})
    until("the cleaner has stopped", is_settled)


@pytest.mark.parametrize("keep_ms", [3_600_000, 0])
def test_the_gaps_of_kafkas_cleaner_stay(kafka, copies, keep_ms):
    """With 0, the cleaner also removes tombstones and markers."""
    def is_clean(found):
        values = {value for batch in found for _, _, value in batch.records()}
        return not values & {b"old", b"aborted"} and (
            None in values) == bool(keep_ms)

    stop(copies)
    topic = kafka.create(f"compacted-{keep_ms}")
    kafka.produce(topic, [b"old"], key=b"a")
    kafka.produce(topic, [b"old", b"kept", b"old"], key=[b"a", b"b", b"c"],
                  gzipped=True)
    with txn.Producer(kafka.bootstrap, topic, new=True) as producer:
        producer.init().send(topic, b"old", key=b"a").commit()
        producer.send(topic, b"new", key=b"a").commit()
        producer.send(topic, b"aborted", key=b"b").abort().await_markers()
    kafka.produce(topic, [b"old"], key=b"c",
                  producer=(calls.producer_id(kafka), 0, 0))
    kafka.produce(topic, [None], key=b"c")
    clean(kafka, topic, is_clean, keep_ms)
    assert any(batch.count == 0 for batch in batches(kafka, topic))
    start(copies)
    assert_copied(kafka, copies, topic)
    for copy in copies:
        with copy.leader(topic).connect() as connection:
            assert txn.last_stable_offset(connection, topic) == offset(
                kafka, topic)
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": copy.bootstrap, "group.id": "gaps",
            "enable.auto.commit": False})
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
        assert [(m.offset(), m.value()) for m in consumer.consume(3, 60)
                if m.key() != b"roll"] == [(2, b"kept"), (6, b"new")] + [
                    (11, None)] * bool(keep_ms)
        consumer.close()


def test_copying_goes_on_if_kafka_has_cleaned_our_last_record(kafka, copies):
    topic = kafka.create("cleaned-later")
    kafka.produce(topic, [b"kept", b"old"], key=[b"a", b"b"])
    assert_copied(kafka, copies, topic)
    stop(copies)
    kafka.produce(topic, [b"old"], key=b"b")
    kafka.produce(topic, [b"new"], key=b"b")
    clean(kafka, topic, lambda found: found[1].base == 3, 0)
    start(copies)
    for copy in copies:
        until("the rest arrives", lambda copy=copy: (
            content(copy, topic)[1:] == content(kafka, topic)[1:]))


@pytest.mark.parametrize("first", [10, 15, 30],
                         ids=["between batches", "in a batch", "at the end"])
def test_the_log_starts_where_kafkas_does(kafka, copies, first):
    stop(copies)
    topic = kafka.create(f"trimmed-{first}")
    for _ in range(3):
        kafka.produce(topic, [b"x"] * 10)
    trim(kafka, topic, first)
    start(copies)
    assert_copied(kafka, copies, topic)
    kafka.produce(topic, [b"y"] * 10)
    assert_copied(kafka, copies, topic)
    trim(kafka, topic, 33)
    assert_copied(kafka, copies, topic)


def test_configs_and_partitions_follow(kafka, copies):
    def wait_configs(wanted):
        until(f"the configs are {wanted}", lambda: all(
            wanted.items() <= {(c["Name"], c["Value"]) for c in copy[1].call(
                "DescribeConfigs", 4, Resources=[{
                    "ResourceType": 2, "ResourceName": topic,
                    "ConfigurationKeys": None}])["Results"][0]["Configs"]}
            for copy in copies), 120, 0.3)

    own = {"cleanup.policy": "compact", "max.message.bytes": "20000000"}
    topic = kafka.create("growing", **own)
    wait_configs({**own, "retention.ms": "3600000000"})
    set_configs(kafka, topic, {"retention.ms": "-1"})
    kafka.call("CreatePartitions", 3, TimeoutMs=15000, Topics=[
        {"Name": topic, "Count": 2, "Assignments": [{"BrokerIds": [1]}]}])
    kafka.produce(topic, [bytes(12_000_000)], 1, key=b"large")
    assert_copied(kafka, copies, topic, 1)
    wait_configs({**own, "retention.ms": "-1"})
    for copy in copies:
        assert not {"__consumer_offsets", "__transaction_state"} & {
            found["Name"] for found in copy[1].metadata()["Topics"]}


def test_offsets_follow_commits_resets_and_transactions(kafka, copies):
    def wait_offset(at):
        until(f"the offset is {at}", lambda: all(
            calls.committed(copy.controller(), "readers") == {(topic, 0): at}
            for copy in copies))

    topic = kafka.create("read")
    kafka.produce(topic, [b"x"] * 10)
    for there, here in (7, 7), (99, 10), (2, 2):
        commit(kafka, "readers", topic, there)
        wait_offset(here)
    with txn.Producer(kafka.bootstrap, topic) as producer:
        producer.init().send_offsets("readers", {(topic, 0): 5})
        for copy in copies:
            refused = copy[1].cli("mirror", "promote", "old", topic, "--yes",
                                  status=1)
            assert "readers" in refused.stdout + refused.stderr
        wait_offset(2)
        producer.commit()
    wait_offset(5)


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_member_without_commits_prevents_promotion(kafka, copies, protocol):
    topic = kafka.create(f"joined-{protocol}")
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": kafka.bootstrap, "group.id": protocol,
        "group.protocol": protocol, "client.id": "forgotten"})
    consumer.subscribe([topic])
    until("it has joined", lambda: consumer.poll(0.1) or consumer.assignment())
    wait_state(copies, topic, "copying")
    promote = "mirror", "promote", "old", topic, "--yes"
    refused = copies[1][1].cli(*promote, status=1)
    assert "forgotten" in refused.stdout + refused.stderr
    consumer.close()
    copies[1][1].cli(*promote)


def test_a_topic_waits_while_kafka_denies_reading(kafka, copies):
    topic = kafka.create("denied")
    acls.create(kafka, acls.acl("*", acls.READ, topic, permission=acls.DENY))
    row, = wait_state(copies[1:], topic, "waiting", "read the topic")
    assert row["lag"] is None
    kafka.produce(topic, [b"a"])
    acls.revoke(kafka, "*")
    assert_copied(kafka, copies, topic)


def test_a_topic_that_is_created_again_stops(kafka, copies):
    topic = kafka.create("again")
    kafka.produce(topic, [b"first"])
    assert_copied(kafka, copies, topic)
    calls.delete(kafka, topic)
    kafka.create(topic)
    for _ in range(3):
        kafka.produce(topic, [b"second"])
    wait_state(copies, topic, "stopped")
    for copy in copies:
        assert copy.read(topic) == [(0, b"first")]
        calls.delete(copy[1], topic)
    assert_copied(kafka, copies, topic)


def test_a_failover_is_followed_and_a_lost_tail_stops(kafka, copies):
    """Node 2 loses its unsynced batches, as in a power cut."""
    with Kafka(kafka.data.parent, first=kafka) as second:
        cut = second.create("shorter"), second.create("rewritten")
        for topic in (*cut, second.create("intact"),
                      second.create("replicated", followers=[1])):
            second.produce(topic, [b"synced"])
            second.produce(topic, [b"lost", b"lost"])
            assert_copied(second, copies, topic)
        second.kill()
        kafka.produce("replicated", [b"at the new leader"])
        assert_copied(kafka, copies, "replicated")
        wait_state(copies, "intact", "waiting", "leader")
        wait_state(copies, "replicated", "copying")
        for topic in cut:
            log, = second.data.glob(f"{topic}-0/*.log")
            log.write_bytes(log.read_bytes()[:-1])
        stop(copies[:1])  # it will not see that "rewritten" was shorter
        second.start()
        for topic in ("rewritten", "intact") * 3:
            second.produce(topic, [b"another history"])
        start(copies)
        assert_copied(second, copies, "intact")
        for topic in cut:
            wait_state(copies, topic, "stopped")
            for copy in copies:
                assert copy.read(topic) == [
                    (0, b"synced"), (1, b"lost"), (2, b"lost")]
    until("Kafka has fenced node 2",
          lambda: len(kafka.call("Metadata", 9, Topics=[])["Brokers"]) == 1)


def test_copying_goes_on_after_kafka_was_away(kafka, copies):
    topic = kafka.create("away")
    kafka.produce(topic, [b"before"])
    assert_copied(kafka, copies, topic)
    kafka.kill()
    for row in wait_state(copies, topic, "waiting", "nothing answers"):
        assert row["lag"] is None
    for copy in copies:
        assert copy.read(topic) == [(0, b"before")]
    kafka.start()
    kafka.produce(topic, [b"after"])
    assert_copied(kafka, copies, topic)
    wait_state(copies, topic, "copying")
    copies[1].wait_in_sync()
    copies[1][1].cli("cluster", "verify")


def test_a_share_group_keeps_its_start_offset(kafka, copies):
    topic = kafka.create("jobs")
    with kafka.connect() as connection:
        share.configure(connection, "mail", start="earliest")
    kafka.produce(topic, [b"%d" % n for n in range(5)])
    with share.Member(kafka.bootstrap, "mail", topic) as worker:
        worker.acknowledge(worker.take(5)[:2])
    for copy in copies:
        until("the start offset is copied", lambda c=copy: c[1].cli(
            "sql", "--json", "select 1 from offsets where group_id = 'mail' "
            "and offset = 2").stdout)
        with share.Member(copy[1].bootstrap, "mail", topic) as worker:
            assert share.offsets(worker.take(3)) == [2, 3, 4]


def test_a_drained_queue_runs_no_job_again(kafka, copies):
    """Kafka's start offset stays at 0 here, but its lag is exact."""
    topic, copy = kafka.create("drained"), copies[0][1]
    kafka.produce(topic, [b"job"] * 20)
    for group, unfinished in ("done", 0), ("busy", 3):
        with kafka.connect() as connection:
            share.configure(connection, group, start="earliest")
        with share.Member(kafka.bootstrap, group, topic) as worker:
            worker.acknowledge(worker.take(20)[unfinished:])
    told = until("the promotion", lambda: (done := copy.cli(
        "mirror", "promote", "old", topic, "--yes",
        status=None)).returncode == 0 and done.stdout)
    assert '"done"' not in told
    assert '"busy" will run up to 17 finished jobs again' in told
    copies[0].produce(topic, [b"new"])
    with share.Member(copy.bootstrap, "done", topic) as worker:
        assert share.offsets(worker.take(1)) == [20]
