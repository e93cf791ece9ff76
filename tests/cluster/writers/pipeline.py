"""pipeline.py BOOTSTRAP GROUP ID NAME SOURCE TARGET [COMPACTED]: a worker with
confluent-kafka; see ../chaos/chaos_pipeline.py."""
import contextlib
import faulthandler
import itertools
import random
import sys

from confluent_kafka import (OFFSET_BEGINNING, Consumer, KafkaException,
                             Producer, TopicPartition)

bootstrap, group, transactional_id, name, source, target, *compacted = (
    sys.argv[1:])
COMMON = {"bootstrap.servers": bootstrap, "client.id": name,
          "reconnect.backoff.max.ms": 1000}
DEADLOCK_S = 30
OFFSETS_S = 60  # longer than a round of faults and the recovery after it


def tell(*words):
    print(*words, flush=True)


def report(error, _):
    if error and not error.name().startswith("_PURGE"):
        tell("error", f"{error.name()}(record)")


def retry(call, *args):
    while True:
        try:
            return call(*args)
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise


@contextlib.contextmanager
def exit_if_stuck(seconds):
    """When connections fail, librdkafka 2.16 can deadlock in a consumer, or
    wait for ever for the coordinator of a transaction's offsets."""
    faulthandler.dump_traceback_later(seconds, exit=True)
    try:
        yield
    finally:
        faulthandler.cancel_dump_traceback_later()


def poll():
    """The records, and the group's metadata for their offsets."""
    with exit_if_stuck(DEADLOCK_S):
        found = consumer.consume(random.choice((1, 2, 5, 20)), 0.05)
        return ([record for record in found if not record.error()],
                consumer.consumer_group_metadata())


@exit_if_stuck(OFFSETS_S)
def rewind():
    for partition in consumer.committed(consumer.assignment(), DEADLOCK_S):
        if partition.error:
            raise KafkaException(partition.error)
        if partition.offset < 0:
            partition.offset = OFFSET_BEGINNING
        consumer.seek(partition)


def send_offsets(records, member):
    ends = {record.partition(): record.offset() + 1 for record in records}
    with exit_if_stuck(OFFSETS_S):
        retry(producer.send_offsets_to_transaction,
              [TopicPartition(source, *end) for end in ends.items()], member)


def transform(records, member, mark):
    """Returns whether it has committed."""
    for record in records:
        value = record.value() + b" " + mark.encode()
        producer.produce(target, value, record.key(), record.partition())
        for topic in compacted:
            producer.produce(topic, value, record.key()[-1:],
                             record.partition())
    send_offsets(records, member)
    if random.random() < 0.15:
        producer.flush(random.choice((0, 5)))
        return False
    retry(producer.commit_transaction)
    return True


def transact(records, member, mark):
    producer.begin_transaction()
    try:
        if transform(records, member, mark):
            tell("committed", mark, *(r.key().decode() for r in records))
            return
    except KafkaException as failure:
        tell("error", failure.args[0].name())
        if failure.args[0].fatal():
            raise
    retry(producer.abort_transaction)
    tell("aborted", mark)
    rewind()


def forget_polled(*_):
    """Records that were polled before a rebalance may have another owner."""
    rebalances.append(True)


rebalances = []
producer = Producer({**COMMON, "transactional.id": transactional_id,
                     "transaction.timeout.ms": 10000, "debug": "eos,protocol",
                     "socket.timeout.ms": 3000, "request.timeout.ms": 2000,
                     "on_delivery": report})
retry(producer.init_transactions)
consumer = Consumer({**COMMON, "group.id": group, "enable.auto.commit": False,
                     "group.instance.id": transactional_id,
                     "auto.offset.reset": "earliest",
                     "socket.timeout.ms": 5000, "session.timeout.ms": 6000,
                     "heartbeat.interval.ms": 1000})
consumer.subscribe([source], on_assign=forget_polled, on_revoke=forget_polled)
for number in itertools.count():
    polled, metadata = poll()
    if rebalances:
        rebalances.clear()
        if polled:
            rewind()
    elif polled:
        transact(polled, metadata, f"{name}.{number}")
