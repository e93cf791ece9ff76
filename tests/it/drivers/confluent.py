"""The driver of confluent-kafka, which is librdkafka (see README.md)."""
import sys
import time

import confluent_kafka as ck
from confluent_kafka.admin import (
    AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions,
    NewTopic)

import lines


def check(message):
    if message.error():
        raise ck.KafkaException(message.error())
    return message


def connection(bootstrap):
    settings = {**lines.login(), "bootstrap.servers": bootstrap}
    if token := settings.pop("token", None):
        settings["oauth_cb"] = lambda _: (token, time.time() + 3600)
    return settings


def version():
    lines.say(ck.__version__)


def produce(bootstrap, topic, options):
    names = {"codec": "compression.type", "acks": "acks",
             "idempotent": "enable.idempotence", "linger_ms": "linger.ms",
             "retries": "retries"}
    options.pop("offsets", None)  # it always prints them
    values = {"idempotent": {"0": "false", "1": "true"}}
    producer = ck.Producer({
        **connection(bootstrap),
        **{names[k]: values.get(k, {}).get(v, v) for k, v in options.items()}})
    done, errors = {}, []

    def delivered(index):
        def report(error, message):
            if error:
                errors.append(error)
            done[index] = (message.partition(), message.offset())
        return report

    count = 0
    for partition, key, value, headers in lines.records_in():
        where = {} if partition is None else {"partition": partition}
        producer.produce(topic, value, key, headers=headers,
                         on_delivery=delivered(count), **where)
        producer.poll(0)
        count += 1
    producer.flush(60)
    if errors:
        raise ck.KafkaException(errors[0])
    for index in range(count):
        lines.say(*done[index])


def consume(bootstrap, topic, count, options):
    consumer = ck.Consumer({
        **connection(bootstrap), "group.id": "reader-" + topic,
        "enable.auto.commit": False})
    parts = consumer.list_topics(topic, 10).topics[topic].partitions
    consumer.assign([ck.TopicPartition(topic, p, ck.OFFSET_BEGINNING)
                     for p in parts])
    left = int(count)
    while left > 0:
        m = consumer.poll(1)
        if m is None:
            continue
        check(m)
        lines.record_out(m.partition(), m.offset(), m.timestamp()[1], m.key(),
                         m.value(), m.headers())
        left -= 1
    consumer.close()


def is_of_deleted_topic(message):
    """librdkafka reports a topic that is deleted between its assignment and
    ListOffsets. The consumer goes on."""
    error = message.error()
    return error and error.code() == ck.KafkaError.UNKNOWN_TOPIC_OR_PART


def group(bootstrap, topic, group, options):
    settings = {**connection(bootstrap), "group.id": group,
                "auto.offset.reset": "earliest", "enable.auto.commit": False}
    names = {"reset": "auto.offset.reset",
             "session_ms": "session.timeout.ms",
             "heartbeat_ms": "heartbeat.interval.ms",
             "instance": "group.instance.id", "protocol": "group.protocol",
             "remote": "group.remote.assignor", "rack": "client.rack"}
    settings.update({n: options[k] for k, n in names.items() if k in options})
    if options.get("assignor") == "cooperative":
        settings["partition.assignment.strategy"] = "cooperative-sticky"
    consumer = ck.Consumer(settings)
    consumer.subscribe(["^" + topic if "pattern" in options else topic])
    state = lines.Group(options)
    while not state.ended:
        messages = consumer.consume(500, 0.1)
        if "pattern" in options:
            messages = [m for m in messages if not is_of_deleted_topic(m)]
        if consumer.assignment() or state.shown:
            state.assigned(p.partition for p in consumer.assignment())
        for m in messages:
            check(m)
            state.record(m.partition(), m.offset(), m.value())
        if messages:
            try:
                consumer.commit(asynchronous=False)
            except ck.KafkaException as e:
                # A rebalance came between: the next owner reads them again.
                if e.args[0].code() not in (
                        ck.KafkaError.ILLEGAL_GENERATION,
                        ck.KafkaError.REBALANCE_IN_PROGRESS,
                        ck.KafkaError.STALE_MEMBER_EPOCH):
                    raise
                continue
            state.committed()
    consumer.close()


def offsets(bootstrap, topic, partition, timestamp):
    consumer = ck.Consumer({**connection(bootstrap), "group.id": "-"})
    tp = ck.TopicPartition(topic, int(partition))
    low, high = consumer.get_watermark_offsets(tp, 10)
    lines.say("beginning", low)
    lines.say("end", high)
    at = consumer.offsets_for_times(
        [ck.TopicPartition(topic, int(partition), int(timestamp))], 10)[0]
    lines.say("at", at.offset)
    consumer.assign([at])
    lines.say("seek", lines.pack(check(consumer.poll(20)).value()))
    consumer.close()


def admin(bootstrap, what, topic=None, partitions="1", value=None):
    client = AdminClient(connection(bootstrap))
    if what == "create":
        client.create_topics([NewTopic(topic, int(partitions), 1)])[
            topic].result()
    elif what == "delete":
        client.delete_topics([topic])[topic].result()
    elif what == "grow":
        client.create_partitions([NewPartitions(topic, int(partitions))])[
            topic].result()
    elif what == "set":
        resource = ConfigResource(
            ConfigResource.Type.TOPIC, topic, incremental_configs=[ConfigEntry(
                partitions, value,
                incremental_operation=AlterConfigOpType.SET)])
        client.incremental_alter_configs([resource])[resource].result()
    elif what == "configs":
        resource = ConfigResource(ConfigResource.Type.TOPIC, topic)
        shown = client.describe_configs([resource])[resource].result()
        for entry in shown.values():
            lines.say(entry.name, entry.value)
    else:
        for name in client.list_topics(timeout=10).topics:
            lines.say(name)


def groups(bootstrap, what, group=None, topic=None, offset=None):
    client = AdminClient(connection(bootstrap))
    if what == "describe":
        shown = client.describe_consumer_groups([group])[group].result()
        lines.say(shown.state.name, len(shown.members))
    elif what == "offsets":
        asked = [ck.ConsumerGroupTopicPartitions(group)]
        shown = client.list_consumer_group_offsets(asked)[group].result()
        for at in shown.topic_partitions:
            lines.say(at.topic, at.partition, at.offset)
    elif what == "set":
        asked = [ck.ConsumerGroupTopicPartitions(
            group, [ck.TopicPartition(topic, 0, int(offset))])]
        client.alter_consumer_group_offsets(asked)[group].result()
    elif what == "delete":
        client.delete_consumer_groups([group])[group].result()
    else:
        for one in client.list_consumer_groups().result().valid:
            lines.say(one.group_id)


def cluster(bootstrap, topic, offset):
    client = AdminClient(connection(bootstrap))
    lines.say("controller", client.describe_cluster().result().controller.id)
    upto = ck.TopicPartition(topic, 0, int(offset))
    trimmed = client.delete_records([upto])[upto].result()
    lines.say("trimmed", trimmed.low_watermark)
    first = ck.TopicPartition(topic, 0)
    elected = client.elect_leaders(ck.ElectionType.PREFERRED, [first]).result()
    lines.say("election", elected[first].code())


class Transactions:
    def __init__(self):
        self.producers = {}

    def open(self, name, bootstrap, transactional_id, timeout_ms):
        self.producers[name] = ck.Producer({
            **connection(bootstrap), "transactional.id": transactional_id,
            "transaction.timeout.ms": timeout_ms})
        self.producers[name].init_transactions(60)

    def begin(self, name):
        self.producers[name].begin_transaction()

    def commit(self, name):
        self.producers[name].commit_transaction(60)

    def abort(self, name):
        self.producers[name].abort_transaction(60)

    def send(self, name, topic, partition, value):
        producer, reports = self.producers[name], []
        # Otherwise it looks a new topic up only after a second.
        producer.list_topics(topic, 60)
        producer.produce(topic, value, partition=int(partition),
                         on_delivery=lambda _, m: reports.append(m))
        producer.flush(60)
        check(reports[0])

    def take(self, name, bootstrap, group, topic, protocol="classic"):
        with ck.Consumer({
                **connection(bootstrap), "group.id": group,
                "group.protocol": protocol,
                "auto.offset.reset": "earliest", "fetch.wait.max.ms": 100,
                "enable.auto.commit": False}) as consumer:
            consumer.subscribe([topic])
            m = check(consumer.poll(60))
            self.producers[name].send_offsets_to_transaction(
                [ck.TopicPartition(topic, m.partition(), m.offset() + 1)],
                consumer.consumer_group_metadata(), 60)
        return [m.value().decode()]

    def read(self, bootstrap, topic, fetch_bytes, last):
        values = []
        with ck.Consumer({
                **connection(bootstrap), "group.id": "-",
                "max.partition.fetch.bytes": fetch_bytes,
                "enable.auto.commit": False}) as consumer:
            consumer.assign([ck.TopicPartition(topic, 0, ck.OFFSET_BEGINNING)])
            while last not in values:
                values.append(check(consumer.poll(60)).value().decode())
        return values


class Shares:
    """The commands of the verb `share`."""

    def __init__(self):
        self.consumers, self.polled = {}, {}

    def open(self, name, bootstrap, group, topic, mode, limit):
        self.consumers[name] = ck.ShareConsumer({
            **connection(bootstrap), "group.id": group,
            "share.acknowledgement.mode": mode,
            **({"max.poll.records": limit} if int(limit) else {})})
        self.consumers[name].subscribe([topic])

    def poll(self, name, wait_ms):
        polled = [(f"{m.partition()}:{m.offset()}", check(m))
                  for m in self.consumers[name].poll(int(wait_ms) / 1000)]
        self.polled[name] = dict(polled)
        return [f"{place}:{m.delivery_count()}:{m.value().decode()}"
                for place, m in polled]

    def ack(self, name, kind, *places):
        for place in places:
            self.consumers[name].acknowledge(
                self.polled[name][place], ck.AcknowledgeType(int(kind)))

    def commit(self, name):
        for error in self.consumers[name].commit_sync().values():
            if error:
                raise error

    def close(self, name):
        self.consumers.pop(name).close()


def describe(exception):
    if not isinstance(exception, ck.KafkaException):
        return type(exception).__name__
    error = exception.args[0]
    return (error.name() + " fatal" * error.fatal()
            + " abortable" * error.txn_requires_abort()
            + " retriable" * error.retriable())


def transact():
    lines.transact(Transactions(), describe)


def share():
    lines.transact(Shares(), describe)


if __name__ == "__main__":
    lines.main(sys.modules[__name__])
