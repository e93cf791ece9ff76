"""The driver of kafka-python, for 2.0.2 and 3 alike (see README.md)."""
import contextlib
import sys

import kafka
from kafka.admin import (
    ConfigResource, ConfigResourceType, NewPartitions, NewTopic)

import lines


# 2.0.2 asks for the broker's versions first and gives up after 2 s: too soon
# on a machine that is busy with all other clients.
PATIENT = ({"api_version_auto_timeout_ms": 20000}
           if kafka.__version__.startswith("2.") else {})


def token_provider(token):
    """The base class is in another module in each version."""
    if kafka.__version__.startswith("2."):
        from kafka.oauth import AbstractTokenProvider
    else:
        from kafka.net.sasl.oauth import AbstractTokenProvider

    class Fixed(AbstractTokenProvider):
        def token(self):
            return token

    return Fixed()


def connection(bootstrap):
    settings = {**lines.login(), "bootstrap_servers": bootstrap}
    if token := settings.pop("token", None):
        settings["sasl_oauth_token_provider"] = token_provider(token)
    return settings


def set_up(options, names):
    """The client's settings for those of our options that are given."""
    return {name: kind(options[ours]) for ours, (name, kind) in names.items()
            if ours in options}


def version():
    lines.say(kafka.__version__)


def produce(bootstrap, topic, options):
    if kafka.__version__.startswith("2."):
        # It has no idempotence.
        options.pop("idempotent", None)
    producer = kafka.KafkaProducer(
        **connection(bootstrap), **PATIENT,
        **set_up(options, {
            "codec": ("compression_type", str),
            "acks": ("acks", lambda a: a if a == "all" else int(a)),
            "idempotent": ("enable_idempotence", lambda i: i == "1"),
            "linger_ms": ("linger_ms", int),
            "retries": ("retries", int)}))
    futures = [producer.send(topic, value, key, headers, partition)
               for partition, key, value, headers in lines.records_in()]
    producer.flush()
    for future in futures:
        meta = future.get(30)
        lines.say(meta.partition, meta.offset)
    producer.close()


def subscribed(bootstrap, topic, **settings):
    """A consumer that knows its topic's partitions. Version 3 has two races
    without them, with any broker: it misses a subscription that is made while
    it asks for metadata, and it never completes the rejoin that late metadata
    causes if a poll times out meanwhile."""
    consumer = kafka.KafkaConsumer(
        topic, **connection(bootstrap), **PATIENT,
        **{"auto_offset_reset": "earliest", **settings})
    if not kafka.__version__.startswith("2."):
        consumer.partitions_for_topic(topic)
    return consumer


def consume(bootstrap, topic, count, options):
    consumer = subscribed(bootstrap, topic)
    left = int(count)
    while left > 0:
        m = next(consumer)
        lines.record_out(m.partition, m.offset, m.timestamp, m.key, m.value,
                         m.headers)
        left -= 1
    consumer.close()


def poll_group(consumer):
    """If a poll times out during a rejoin that new metadata has caused, version
    3 forgets that rejoin and stops its heartbeats, with any broker."""
    try:
        polled = consumer.poll(timeout_ms=100)
    except kafka.errors.KafkaConnectionError:
        polled = {}  # a broker has stopped; the next poll connects again
    if consumer._coordinator.rejoining:
        consumer._coordinator.request_rejoin()
    return polled


def group(bootstrap, topic, group, options):
    consumer = subscribed(
        bootstrap, topic, group_id=group, enable_auto_commit=False,
        **set_up(options, {
            "session_ms": ("session_timeout_ms", int),
            "heartbeat_ms": ("heartbeat_interval_ms", int),
            "rack": ("client_rack", str),
            "reset": ("auto_offset_reset", str),
            "instance": ("group_instance_id", str)}))
    state = lines.Group(options)
    while not state.ended:
        polled = poll_group(consumer)
        if consumer.assignment() or state.shown:
            state.assigned(p.partition for p in consumer.assignment())
        for tp, messages in polled.items():
            for m in messages:
                state.record(tp.partition, m.offset, m.value)
        if polled:
            try:
                consumer.commit()
            except kafka.errors.CommitFailedError:
                continue  # a rebalance came between
            state.committed()
    consumer.close()


def offsets(bootstrap, topic, partition, timestamp):
    consumer = kafka.KafkaConsumer(**connection(bootstrap), **PATIENT)
    tp = kafka.TopicPartition(topic, int(partition))
    consumer.assign([tp])
    lines.say("beginning", consumer.beginning_offsets([tp])[tp])
    lines.say("end", consumer.end_offsets([tp])[tp])
    at = consumer.offsets_for_times({tp: int(timestamp)})[tp].offset
    lines.say("at", at)
    consumer.seek(tp, at)
    lines.say("seek", lines.pack(next(consumer).value))
    consumer.close()


def configs(client, topic):
    """[(name, value)]; the two versions answer in different ways."""
    resource = ConfigResource(ConfigResourceType.TOPIC, topic)
    if kafka.__version__ < "3":
        answer, = client.describe_configs([resource])
        return [entry[:2] for entry in answer.resources[0][4]]
    shown = client.describe_configs([resource], config_filter="all")
    return [(name, entry["value"])
            for name, entry in shown["topic"][topic].items()]


def admin(bootstrap, what, topic=None, partitions="1", value=None):
    client = kafka.KafkaAdminClient(**connection(bootstrap), **PATIENT)
    if what == "create":
        client.create_topics([NewTopic(topic, int(partitions), 1)])
    elif what == "delete":
        client.delete_topics([topic])
    elif what == "grow":
        client.create_partitions({topic: NewPartitions(int(partitions))})
    elif what == "set":
        client.alter_configs([ConfigResource(
            ConfigResourceType.TOPIC, topic, {partitions: value})])
    elif what == "configs":
        for entry in configs(client, topic):
            lines.say(*entry)
    else:
        for name in client.list_topics():
            lines.say(name)
    client.close()


def groups(bootstrap, what, group=None, topic=None, offset=None):
    """Of version 3."""
    client = kafka.KafkaAdminClient(**connection(bootstrap))
    if what == "describe":
        shown = client.describe_groups([group])[group]
        lines.say(shown["group_state"], len(shown["members"]))
    elif what == "offsets":
        for at, told in client.list_group_offsets([group])[group].items():
            lines.say(at.topic, at.partition, told.offset)
    elif what == "set":
        client.alter_group_offsets(group, {
            kafka.TopicPartition(topic, 0): kafka.OffsetAndMetadata(
                int(offset), "", -1)})
    elif what == "delete":
        for error in client.delete_groups([group]).values():
            if error != "OK":
                raise RuntimeError(error)
    else:
        for one in client.list_groups():
            lines.say(one["group_id"])
    client.close()


def cluster(bootstrap, topic, offset):
    client = kafka.KafkaAdminClient(**connection(bootstrap))
    first = kafka.TopicPartition(topic, 0)
    lines.say("controller", client.describe_cluster()["controller_id"])
    trimmed = client.delete_records({first: int(offset)})
    lines.say("trimmed", trimmed[first]["low_watermark"])
    folder, = client.describe_log_dirs({topic: [0]})
    lines.say("bytes", folder["log_dirs"][0]["topics"][0]["partitions"][0][
        "partition_size"])
    lines.say("reassignments", len(client.list_partition_reassignments()))
    elected = client.elect_leaders(0, {topic: [0]})
    lines.say("election", elected.replica_election_results[0].
        partition_result[0].error_code)
    lines.say("producers", len(client.describe_producers([first])[first]))
    quorum = client.describe_metadata_quorum()
    lines.say("quorum", quorum["topics"][0]["partitions"][0]["leader_id"])
    count, cursor = 0, None
    while count == 0 or cursor:
        page = client.describe_topic_partitions([topic], 1, cursor)
        count += len(page["topics"][0]["partitions"])
        cursor = page["next_cursor"]
    lines.say("partitions", count)
    client.close()


class Transactions:
    """Of version 3."""

    def __init__(self):
        self.producers = {}

    def open(self, name, bootstrap, transactional_id, timeout_ms):
        self.producers[name] = kafka.KafkaProducer(
            **connection(bootstrap), transactional_id=transactional_id,
            transaction_timeout_ms=int(timeout_ms))
        self.producers[name].init_transactions()

    def begin(self, name):
        self.producers[name].begin_transaction()

    def commit(self, name):
        self.producers[name].commit_transaction()

    def abort(self, name):
        self.producers[name].abort_transaction()

    def send(self, name, topic, partition, value):
        self.producers[name].send(
            topic, value.encode(), partition=int(partition)).get(60)

    def take(self, name, bootstrap, group, topic):
        with contextlib.closing(subscribed(
                bootstrap, topic, group_id=group, enable_auto_commit=False,
                isolation_level="read_committed",
                fetch_max_wait_ms=100)) as consumer:
            m = next(consumer)
            self.producers[name].send_offsets_to_transaction(
                {kafka.TopicPartition(topic, m.partition):
                 kafka.OffsetAndMetadata(m.offset + 1, "", -1)},
                consumer.group_metadata())
        return [m.value.decode()]

    def read(self, bootstrap, topic, fetch_bytes, last):
        values = []
        with contextlib.closing(kafka.KafkaConsumer(
                **connection(bootstrap), auto_offset_reset="earliest",
                isolation_level="read_committed",
                max_partition_fetch_bytes=int(fetch_bytes))) as consumer:
            consumer.assign([kafka.TopicPartition(topic, 0)])
            while last not in values:
                values.append(next(consumer).value.decode())
        return values


def transact():
    lines.transact(Transactions(), lambda error: type(error).__name__)


if __name__ == "__main__":
    lines.main(sys.modules[__name__])
