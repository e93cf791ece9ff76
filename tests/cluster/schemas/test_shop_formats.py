"""One shop gives the same results in JSON, Avro and Protobuf. It has a
partitioner, two masks, a view, a lookup, a pipeline and a queue."""
import contextlib
import json

import pytest
from confluent_kafka import Consumer, Producer, ShareConsumer, TopicPartition
from confluent_kafka.schema_registry import (
    SchemaRegistryClient,
    avro,
    json_schema,
    protobuf,
)
from confluent_kafka.serialization import SerializationContext
from google.protobuf.json_format import MessageToDict
from registries import LISTENERS, at

from cluster import Cluster, until
from formats import compile_proto, message_class, record
from pipelines import Operator

FIELDS = {
    "customers-key": {"id": str},
    "customers-value": {"id": str, "name": str, "email": str},
    "orders-value": {"number": int, "customer": str, "cents": int, "card": str},
    "bills-value": {"number": int, "name": str, "email": str, "card": str},
}
CONFIG = """
topics = {
  SHOP_customers = { config = { ["cleanup.policy"] = "compact" },
    serializers = { { "redact", mask = { "email" }, on = "fetch" } } },
  SHOP_orders = { partitions = 3, partitioner = "by-customer",
    serializers = { { "redact", mask = { "card" } } } },
  SHOP_bills = { partitions = 1, serializers = { "schema" } },
}
views = { SHOP_large = { from = "SHOP_orders",
                         where = { ["value.cents"] = { min = 1000 } } } }
pipelines = { SHOP = { from = "SHOP_orders", to = "SHOP_bills",
  lookup = "SHOP_customers", processor = { "bill", shop = "SHOP" } } }
groups = { SHOP = { queue = { start = "earliest", router = "odd" } } }
"""
PLUGINS = {
    "by-customer": """return function(key, all, available, record)
      return tonumber(record:json("customer")) % #all
    end""",
    "bill": """local shop
    return { api = 2, options = { shop = { type = "string", default = "" } },
      init = function(options) shop = options.shop end,
      on_record = function(record)
        local order = record:json()
        local customer = assert(tm.schema.decode(
          tm.lookup(shop .. "_customers", { id = order.customer })))
        tm.emit { value = tm.schema.encode(shop .. "_bills-value", {
          number = order.number, card = order.card,
          name = customer.name, email = customer.email }) }
      end }""",
    "odd": """return { api = 1, route = function(record)
      if record:json("number") % 2 == 0 then return tm.drop("even") end
    end }""",
}
NAMES = {"007": "Zoë", "008": "Bob, Jr.", "009": "Eve"}
ORDERS = [{"number": n, "customer": f"00{7 + n % 3}", "cents": 150 * n,
           "card": f"secret-{n}"} for n in range(1, 13)]


# Each format gives a schema's text, its serializer and its deserializer.

def define_json(client, fields, _folder):
    types = {str: "string", int: "integer"}
    text = json.dumps({
        "title": "Row", "type": "object", "additionalProperties": False,
        "properties": {n: {"type": types[t]} for n, t in fields.items()}})
    return (text, json_schema.JSONSerializer(text, client),
            json_schema.JSONDeserializer(None, schema_registry_client=client))


def define_avro(client, fields, _folder):
    types = {str: "string", int: "int"}
    text = json.dumps(record("Row", **{n: types[t] for n, t in fields.items()}))
    return (text, avro.AvroSerializer(client, text),
            avro.AvroDeserializer(client))


def define_protobuf(client, fields, folder):
    types = {str: "string", int: "int32"}
    members = "".join(f"{types[kind]} {name} = {number};"
                      for number, (name, kind) in enumerate(fields.items(), 1))
    text = f'syntax = "proto3"; message Row {{ {members} }}'
    row = message_class(compile_proto(folder, text), "Row")
    write = protobuf.ProtobufSerializer(row, client)
    read = protobuf.ProtobufDeserializer(row)
    return (text, lambda value, context: write(row(**value), context),
            lambda *args: MessageToDict(read(*args)))


FORMATS = {"json": define_json, "avsc": define_avro, "proto": define_protobuf}


class Shop:
    """Its topics begin with the file extension of its format."""

    def __init__(self, cluster, name, folder):
        self.name, self.op = name, Operator(folder, cluster[1].data)
        self.config = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
        self.serializers, self.deserializers = {}, {}
        for subject, fields in FIELDS.items():
            client = SchemaRegistryClient({"url": at(cluster[2]).url})
            text, self.serializers[subject], self.deserializers[subject] = (
                FORMATS[name](client, fields, folder))
            (folder / f"row.{name}").write_text(text)
            self.op.run("schema", "register", f"{name}_{subject}",
                        f"row.{name}")

    def convert(self, converters, topic, part, data):
        return converters[f"{topic}-{part}"](
            data, SerializationContext(f"{self.name}_{topic}", part))

    def produce(self, topic, values, key=None):
        producer, errors = Producer(self.config), []
        for value in values:
            producer.produce(
                f"{self.name}_{topic}",
                self.convert(self.serializers, topic, "value", value),
                key and self.convert(self.serializers, topic, "key",
                                     {key: value[key]}),
                on_delivery=lambda error, _: errors.append(error))
        producer.flush(60)
        assert errors == [None] * len(values)

    def decode(self, topic, messages):
        assert b"secret" not in b"".join(one.value() for one in messages)
        return [self.convert(self.deserializers, topic, "value", one.value())
                for one in messages]

    def consume(self, topic, partition, source=None):
        """All values of a partition."""
        with contextlib.closing(Consumer(self.config | {
                "group.id": "reader", "enable.auto.commit": False,
                "enable.partition.eof": True,
                "fetch.wait.max.ms": 10})) as consumer:
            consumer.assign(
                [TopicPartition(f"{self.name}_{topic}", partition, 0)])
            messages = []
            while not (message := consumer.poll(60)).error():
                messages.append(message)
            return self.decode(source or topic, messages)

    def work(self, topic, count):
        with contextlib.closing(ShareConsumer(
                self.config | {"group.id": self.name})) as worker:
            worker.subscribe([f"{self.name}_{topic}"])
            jobs = []
            until(f"{count} jobs have come",
                  lambda: jobs.extend(worker.poll(0.2)) or len(jobs) >= count)
            return self.decode(topic, jobs)


@pytest.fixture(scope="module")
def shared():
    with Cluster(**LISTENERS) as one:
        yield one.start()


@pytest.mark.parametrize("name", FORMATS)
def test_the_shop_gives_the_same_results(shared, name, tmp_path):
    shop = Shop(shared, name, tmp_path)
    config = CONFIG.replace("SHOP", name)
    shop.op.apply(config + "pipelines = nil", **PLUGINS)
    shop.produce("customers", [{"id": key, "name": value, "email": "secret@x"}
                               for key, value in NAMES.items()], key="id")
    shop.produce("orders", ORDERS[:6])
    assert "warning" not in shop.op.apply(config)
    rows = [ORDERS[0], *(order.values() for order in ORDERS[6:])]
    shop.op.run("produce", f"{name}_orders", "--csv", "--encode",
                data="".join(",".join(map(str, row)) + "\n" for row in rows))

    def by_number(values):
        return sorted(values, key=lambda value: value["number"])

    for partition in range(3):
        orders = [order | {"card": "***"} for order in ORDERS
                  if int(order["customer"]) % 3 == partition]
        assert by_number(shop.consume("orders", partition)) == orders
        assert by_number(shop.consume("large", partition, "orders")) == [
            order for order in orders if order["cents"] >= 1000]
    bills = [{"number": order["number"], "name": NAMES[order["customer"]],
              "email": "***", "card": "***"} for order in ORDERS]
    shop.op.read(f"{name}_bills", len(bills))
    assert by_number(shop.consume("bills", 0)) == bills
    assert by_number(shop.work("bills", 6)) == bills[::2]
    assert shop.op.rows("sql", f"""
        select sum(decoded ->> 'cents') as cents from records
        where topic = '{name}_orders'""") == [{"cents": 11700}]
