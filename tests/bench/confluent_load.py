"""Load from confluent-kafka. It fails at the first error.

    confluent_load.py MODE BOOTSTRAP TOPIC COUNT [NUMBER ...]

Each mode is a function below, and its result is printed."""
import random
import statistics
import sys
import time

import confluent_kafka as ck

TIMEOUT_S = 300
BURST, PRODUCERS = 10_000, 4
WORDS = ("login logout purchase view click refund search broker segment "
         "offset replica partition").split()


def check(error: ck.KafkaError | None, _record: object = None) -> None:
    if error:
        sys.exit(str(error))


def open_producer(boot: str, topic: str, settings: dict) -> ck.Producer:
    producer = ck.Producer({"bootstrap.servers": boot, **settings})
    producer.list_topics(topic, TIMEOUT_S)
    return producer


def flush(producer: ck.Producer) -> None:
    if producer.flush(TIMEOUT_S):
        sys.exit("records were not acknowledged")


def event() -> bytes:
    """A value of 100 B, as librdkafka/load.c writes it."""
    text = (f'{{"user":{random.randrange(10**6)},'
            f'"action":"{random.choice(WORDS)}",'
            f'"amount":{random.randrange(10**5)},'
            f'"note":"{" ".join(random.choices(WORDS, k=12))}')
    return text[:98].encode() + b'"}'


def bursts(boot: str, topic: str, count: int, partition: int = -1) -> float:
    """Like `load bursts`, but it can name a partition. Records a second."""
    producer = open_producer(boot, topic, {
        "enable.idempotence": True, "compression.type": "lz4", "linger.ms": 20,
        "delivery.report.only.error": True, "on_delivery": check})
    values = [event() for _ in range(2 * BURST)]
    keys = [random.getrandbits(31).to_bytes(8, "little") for _ in range(count)]
    for i, key in enumerate(keys):
        producer.produce(topic, values[i % len(values)], key, partition)
        if i % BURST == 0:
            flush(producer)
        if i == 0:  # the first record has waited for a producer id
            began = time.monotonic()
    flush(producer)
    return (count - 1) / (time.monotonic() - began)


def steady(boot: str, topic: str, count: int, rate: int, size: int,
           batch: int = 0) -> float:
    """Default producers send `rate` keyed records a second, and `batch`
    limits the records of a batch. The median milliseconds from when a record
    was due until its answer, in the second half of the run."""
    settings = {"batch.num.messages": batch} if batch else {}
    producers = [open_producer(boot, topic, settings) for _ in range(PRODUCERS)]
    value, waits, sent, began = random.randbytes(size), [], 0, time.monotonic()

    def delivered(error: ck.KafkaError | None, record: ck.Message) -> None:
        check(error)
        number = int(record.key())
        waits.append((number, time.monotonic() - began - number / rate))

    while len(waits) < count:  # the client reports a time-out as an error
        while sent < min(count, (time.monotonic() - began) * rate):
            random.choice(producers).produce(topic, value, str(sent),
                                             on_delivery=delivered)
            sent += 1
        time.sleep(0.001)
        for producer in producers:
            producer.poll(0)
    return 1e3 * statistics.median(wait for number, wait in waits
                                   if number >= count // 2)


def backlog(boot: str, topic: str, count: int) -> float:
    """Reads all partitions from their start. The seconds that it took."""
    consumer = ck.Consumer({
        "bootstrap.servers": boot, "group.id": "backlog",
        "enable.auto.commit": False,
        # A full queue would pause fetching for a second.
        "queued.max.messages.kbytes": 2_000_000})
    offsets = dict.fromkeys(
        consumer.list_topics(topic, TIMEOUT_S).topics[topic].partitions, 0)
    began = time.monotonic()
    consumer.assign([ck.TopicPartition(topic, i, 0) for i in offsets])
    for _ in range(count):
        record = consumer.poll(TIMEOUT_S)
        if record is None:
            sys.exit("records are missing")
        check(record.error())
        if record.offset() != offsets[record.partition()]:
            sys.exit("a record has the wrong offset")
        offsets[record.partition()] += 1
    return time.monotonic() - began


if __name__ == "__main__":
    mode = {"bursts": bursts, "steady": steady, "backlog": backlog}[sys.argv[1]]
    print(mode(*sys.argv[2:4], *map(int, sys.argv[4:])))
