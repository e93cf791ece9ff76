"""Writes and reads records with confluent-kafka's registry serializers."""
import base64
import json

from confluent_kafka import Producer
from confluent_kafka.schema_registry import (
    SchemaRegistryClient,
    avro,
    json_schema,
    protobuf,
)
from confluent_kafka.serialization import SerializationContext

import formats


class Clients:
    def __init__(self, bootstrap, url):
        self.registry = SchemaRegistryClient({"url": url})
        self.producer = Producer({"bootstrap.servers": bootstrap,
                                  "log_level": 0})

    def avro(self, schema):
        return avro.AvroSerializer(self.registry, json.dumps(schema))

    def json(self, **schema):
        return json_schema.JSONSerializer(json.dumps({"title": "T", **schema}),
                                          self.registry)

    def protobuf(self, folder, fields):
        """A serializer of dicts."""
        kind = formats.message_class(formats.compile_proto(
            folder, f'syntax = "proto3"; message M {{ {fields} }}'), "M")
        write = protobuf.ProtobufSerializer(kind, self.registry)
        return lambda value, context: write(kind(**value), context)

    def send(self, topic, key, value, **how):
        """key, value: text, bytes, None, or a serializer and its input."""
        key, value = (
            given[0](given[1], SerializationContext(topic, part))
            if isinstance(given, tuple) else given
            for given, part in [(key, "key"), (value, "value")])
        self.producer.produce(topic, value, key, **how)
        assert self.producer.flush(60) == 0, "the record was not delivered"

    def read_avro(self, row):
        """The value of a row of `consume --json`."""
        data = (base64.b64decode(row["value_base64"]) if "value_base64" in row
                else row["value"].encode())
        return avro.AvroDeserializer(self.registry)(
            data, SerializationContext(row["topic"], "value"))


def plain(value, _context):
    """The serializer of JSON without an id."""
    return json.dumps(value)
