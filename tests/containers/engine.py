"""Podman and a Kafka client, as the tests use them."""
import json
import pathlib
import re
import subprocess
import threading

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from waiting import until

ROOT = pathlib.Path(__file__).resolve().parents[2]
IMAGE = "localhost/tidemark"
PARTITIONER = "return function(key, all) return all[#all] end"
ORDERS = 'topics.orders = { partitions = 4, partitioner = "last" }\n'


def call(*command, code=0, **how):
    """Standard output, or standard error of an expected failure."""
    done = subprocess.run(command, text=True, capture_output=True, timeout=200,
                          **how)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr if code else done.stdout


def podman(*arguments, **how):
    return call("podman", *arguments, **how)


def succeeds(*arguments):
    return subprocess.run(["podman", *arguments], timeout=100,
                          capture_output=True).returncode == 0


def wait_healthy(*names):
    until(lambda: all(succeeds("healthcheck", "run", name) for name in names),
          90)


def inspect(name):
    return json.loads(podman("inspect", name))[0]


def logs(name):
    return subprocess.check_output(["podman", "logs", name], text=True,
                                   stderr=subprocess.STDOUT)


def tidemark(name, *arguments, **how):
    return podman("exec", name, "tidemark", *arguments, **how)


def sql(name, query):
    return [tuple(json.loads(line).values())
            for line in tidemark(name, "sql", "--json", query).splitlines()]


def commands(text, program):
    """The indented lines of a page that begin with this program."""
    return re.findall(rf"^  +({program} .*)", text, re.M)


def login(printed, ca):
    """The client's settings from the output of `user add shop`."""
    return {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": "shop", "ssl.ca.location": str(ca),
            "sasl.password": re.search("^password: (.*)", printed, re.M)[1]}


def produce(client, topic, value):
    errors = []
    producer = Producer(client)
    producer.produce(topic, value, on_delivery=lambda e, _: errors.append(e))
    producer.flush(60)
    assert errors == [None]


def consume(client, topic):
    """The values of each partition."""
    consumer = Consumer({**client, "group.id": "shop",
                         "enable.partition.eof": True})
    try:
        left = set(consumer.list_topics(topic, 60).topics[topic].partitions)
        values = [[] for _ in left]
        consumer.assign([TopicPartition(topic, index, 0) for index in left])
        while left:
            record = consumer.poll(60)
            if record.error():
                assert record.error().code() == KafkaError._PARTITION_EOF
                left.discard(record.partition())
            else:
                values[record.partition()].append(record.value().decode())
        return values
    finally:
        consumer.close()


class Load(threading.Thread):
    """Writes to all partitions of `users`. At the end of the `with` block, no
    write has failed, and each record is stored once and in order."""

    def __init__(self, client):
        super().__init__(daemon=True)
        self.client, self.is_over = client, threading.Event()
        self.rounds, self.errors, self.acknowledged = 0, [], [0] * 4

    def note(self, error, record):
        if error:
            self.errors.append(error)
        else:
            self.acknowledged[record.partition()] += 1

    def run(self):
        # A connection to a vanished address gets no reset.
        producer = Producer({
            **self.client, "enable.idempotence": True,
            "socket.timeout.ms": 5000, "request.timeout.ms": 4000,
            "socket.connection.setup.timeout.ms": 3000,
            "reconnect.backoff.max.ms": 1000})
        while not self.is_over.wait(0.005):
            for index in range(4):
                producer.produce("users", str(self.rounds), partition=index,
                                 on_delivery=self.note)
            self.rounds += 1
            producer.poll(0)
        producer.flush(60)

    def wait_for_writes(self):
        """Until each partition has taken records that were sent from now on."""
        goal = self.rounds + 20
        until(lambda: min(self.acknowledged) > goal, 90)

    def __enter__(self):
        self.start()
        self.wait_for_writes()
        return self

    def __exit__(self, failure, *_):
        self.is_over.set()
        self.join()
        if failure is None:
            assert (self.errors, self.acknowledged) == ([], [self.rounds] * 4)
            assert consume(self.client, "users") == [
                list(map(str, range(self.rounds)))] * 4
