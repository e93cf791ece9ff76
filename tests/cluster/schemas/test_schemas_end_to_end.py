"""An Avro producer with a partitioner, dead letters, a view and a pipeline,
through a failover, a backup and a restore."""
import json

from backups import backup, run
from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext
from registries import LISTENERS, at, framed, record

from cluster import until

CONFIG = """
topics = { amounts = {}, pay = { partitions = 6,
  partitioner = { "by-field", field = "shop" },
  serializers = { { "schema", on_error = "dead_letter" } } } }
views = { large = { from = "pay", where = { ["value.cents"] = { min = 25 } } } }
pipelines = { p = { from = "pay", to = "amounts", processor = "cents" } }
"""
CENTS = """return { api = 1, on_record = function(record)
  tm.emit { value = tostring(record:json("cents")) }
end }"""


def write(node, version):
    """Commits 30 records of a new version, and one that is cut short."""
    schema = record(shop="string", cents="long", version=("int", version))
    serialize = AvroSerializer(SchemaRegistryClient({"url": at(node).url}),
                               json.dumps(schema))
    producer = Producer({"bootstrap.servers": node.bootstrap, "log_level": 0,
                         "transactional.id": "pay"})
    producer.init_transactions(60)
    producer.begin_transaction()
    for cents in range(30):
        value = serialize({"shop": f"s{cents % 10}", "cents": cents},
                          SerializationContext("pay", "value"))
        producer.produce("pay", value, partition=cents % 6)
    producer.produce("pay", value[:-1])
    producer.commit_transaction(60)


def check(node, versions):
    def consume(topic, count):
        def read():
            lines = node.cli("consume", topic, "--to", "end", "--json",
                             "--server", node.bootstrap).stdout.splitlines()
            return len(lines) >= count and lines

        lines = until(f"{topic} has {count} records", read, pause=0.3)
        assert len(lines) == count
        return list(map(json.loads, lines))

    assert sorted(int(row["value"]) for row in consume(
        "amounts", 30 * versions)) == sorted([*range(30)] * versions)
    assert {json.loads(row["decoded"])["cents"]
            for row in consume("large", 5 * versions)} == {*range(25, 30)}
    assert "does not fit" in str(consume("pay.dlq", versions))
    rows = node.cli("sql", "--json", "--data", node.data, """
        select count(*) as records from records
        where topic = 'pay' and decoded ->> 'cents' < 20
        group by decoded ->> 'shop', partition""").stdout.splitlines()
    assert list(map(json.loads, rows)) == [{"records": 2 * versions}] * 10


def test_each_broker_masks_a_field_that_is_renamed_later(new_cluster):
    cluster = new_cluster(config="""topics = { t = { partitions = 3,
      serializers = { { "redact", mask = { "email" }, on = "fetch" } } } }""",
                          **LISTENERS).start()
    cluster.wait_in_sync("t", copies=3)

    def read():
        return cluster[3].cli("consume", "t", "--count", "3", "--json",
                              "--server", cluster[3].bootstrap).stdout

    number = at(cluster[1]).register("t-value", record(mail="string"))
    for index in range(3):
        cluster.produce("t", [framed(number, b"\x0csecret")], index)
    assert "secret" in read()
    renamed = record(email="string")
    renamed["fields"][0]["aliases"] = ["mail"]
    at(cluster[2]).register("t-value", renamed)
    assert [json.loads(line)["decoded"] for line in read().splitlines()] == [
        '{"mail":"***"}'] * 3


def test_all_readers_decode_after_a_failover_and_a_restore(
        new_cluster, tmp_path):
    old = new_cluster(config=CONFIG, **LISTENERS)
    (old.plugins / "cents.lua").write_text(CENTS)
    old.start()
    write(old[1], 1)
    check(old[2], 1)

    old.controller().kill()
    one, other = old.running()
    write(one, 2)
    check(other, 2)

    backup(one, tmp_path / "backup", "--timeout", "60s")
    for node in (one, other):
        node.kill()
    new = new_cluster(1, **LISTENERS)
    run("restore", tmp_path / "backup", "--data", new[1].data, "--node-id", 1)
    new.start()
    write(new[1], 3)
    check(new[1], 3)
    at(new[1]).register("pay-value", record(shop="int"), code=40901)
