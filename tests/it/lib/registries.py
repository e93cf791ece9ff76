"""A broker that serves the schema registry, and a client of its REST API."""
import contextlib
import http.client
import json
import re
import struct
from urllib.parse import quote

from confluent_kafka import Consumer, Producer, TopicPartition

import calls
from serving import serving

LISTENER = {"listeners.2.name": "REGISTRY", "listeners.2.bind": "127.0.0.1:0",
            "listeners.2.http": "true", "listeners.2.registry": "true"}
TYPE = "application/vnd.schemaregistry.v1+json"

# Listener 1 must be set first. Each broker fills in its address.
LISTENERS = {"listeners.1.bind": None, **LISTENER}


def record(name="User", **fields):
    """An Avro schema. A field is a type, or a pair of type and default."""
    return {"type": "record", "name": name, "fields": [
        {"name": key, "type": value[0], "default": value[1]}
        if isinstance(value, tuple) else {"name": key, "type": value}
        for key, value in fields.items()]}


def body(schema, kind="AVRO", **more):
    """The body of a registration."""
    text = schema if isinstance(schema, str) else json.dumps(schema)
    return {"schema": text, "schemaType": kind, **more}


def framed(schema_id, payload):
    """A value as a registry's serializers write it."""
    return struct.pack(">bi", 0, schema_id) + payload


class Registry:
    """The registry of one broker. log: returns what the broker has printed."""

    def __init__(self, log):
        self.log = log

    @property
    def url(self):
        return re.findall(r"schema registry at (https?://[\w.]+:\d+)",
                          self.log())[-1]

    def request(self, method, target, content=None, headers=None):
        """The status and the bytes of the answer."""
        if content is not None and not isinstance(content, bytes):
            content = json.dumps(content).encode()
        with contextlib.closing(http.client.HTTPConnection(
                self.url.split("//")[1], timeout=120)) as connection:
            connection.request(method, target, content,
                               {"Content-Type": TYPE, **(headers or {})})
            answer = connection.getresponse()
            return answer.status, answer.read()

    def call(self, method, target, content=None, code=200, headers=None):
        """The answer's JSON. With an error's code, that error's message."""
        status, text = self.request(method, target, content, headers)
        assert status == int(str(code)[:3]), text
        answer = json.loads(text)
        if code == 200:
            return answer
        assert answer["error_code"] == code, answer
        return answer["message"]

    def get(self, target, code=200):
        return self.call("GET", target, code=code)

    def register(self, subject, schema, kind="AVRO", code=200, **more):
        """The schema's id. With an error's code, that error's message."""
        answer = self.call(
            "POST", f"/subjects/{quote(subject, safe='')}/versions",
            body(schema, kind, **more), code)
        return answer["id"] if code == 200 else answer


@contextlib.contextmanager
def serving_registry(path, plugins=None, **settings):
    """As serving(), with the member `registry`."""
    with serving(path, plugins or {}, **LISTENER, **settings) as one:
        one.registry = Registry(one.broker.log)
        yield one


class AdminRegistry(Registry):
    """The same through admin.sock, for a broker without that listener."""

    def __init__(self, data):
        super().__init__(None)
        self.data = data

    def request(self, method, target, content=None, headers=None):
        rows = calls.ask(f"{self.data}/admin.sock", {
            "verb": "registry.request", "method": method, "target": target,
            "user": "tester",
            **({} if content is None else {"body": json.dumps(content)})})
        if not rows or "status" not in rows[0]:
            raise ConnectionError(rows)  # the broker starts or stops
        return rows[0]["status"], rows[0]["body"].encode()


def through_topic(served, topic, values):
    served.run("topic", "create", topic)
    config = {"bootstrap.servers": served.broker.bootstrap}
    producer = Producer(config)
    for value in values:
        producer.produce(topic, value, partition=0)
    assert producer.flush(60) == 0
    with contextlib.closing(Consumer(config | {"group.id": topic})) as consumer:
        consumer.assign([TopicPartition(topic, 0, 0)])
        return [one.value() for one in consumer.consume(len(values), 60)]


def decoded(served, topic):
    return [json.loads(row["decoded"]) for row in served.rows(
        "sql", f"SELECT decoded FROM records WHERE topic = '{topic}'")]


def at(node):
    return Registry(node.log.read_text)


def has_skipped(new_id, last_id, skips=1):
    """Whether an id follows the last one after 1 to `skips` random skips."""
    return 100_001 < new_id - last_id <= skips * 5_100_000
