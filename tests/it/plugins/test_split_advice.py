"""`plugin stats` and `doctor` on batches that split badly, and whether their
advice helps."""
from collections.abc import Iterator

import confluent_kafka
import kafka
import pytest

from serving import Serving, serving

pytestmark = pytest.mark.ours

PARTITIONS, RECORDS = 20, 2000
PLUGINS = {"by-value": """return function(_, all, _, record)
  return tonumber(record.value) % #all
end""", "leaves-one": """return function(_, all, _, record)
  if record.value ~= "7" then return tonumber(record.value) % #all end
end""", "reads-partition": """return function(_, all, _, record)
  return (tonumber(record.value) + record.partition) % #all
end"""}


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Serving]:
    with serving(tmp_path_factory.mktemp("splits"), PLUGINS) as one:
        yield one


def declare(served: Serving, topic: str, partitioner: str) -> None:
    served.declare(topic, "", f"partitions = {PARTITIONS}, "
                              f"partitioner = {partitioner}")


def produce(served: Serving, topic: str, count: int = RECORDS,
            partition: int = -1, **settings: object) -> None:
    """librdkafka sends batches of 20 records, unless the settings differ."""
    producer = confluent_kafka.Producer({
        "bootstrap.servers": served.broker.bootstrap, "client.id": "shop",
        "linger.ms": 60_000, "batch.num.messages": 20,
        "compression.type": "lz4",
        **{name.replace("_", "."): v for name, v in settings.items()}})
    producer.list_topics(topic, timeout=60)
    for number in range(count):
        producer.produce(topic, key=f"key {number}", value=str(number),
                         partition=partition)
    assert producer.flush(60) == 0


def stats(served: Serving, topic: str) -> dict:
    row, = (row for row in served.rows("plugin", "stats")
            if row["topic"] == topic)
    return row


def findings(served: Serving, topic: str) -> list[dict]:
    return [row for row in served.rows("doctor")
            if f'topic "{topic}"' in row["text"]]


def test_both_commands_name_the_client_and_the_setting(served: Serving) -> None:
    declare(served, "bad", '"murmur2"')
    produce(served, "bad")
    row = stats(served, "bad")
    assert row["records"] == RECORDS
    assert 1 < row["split_records"] / row["parts"] < 3
    assert 4 < row["parts"] / row["split_batches"] <= PARTITIONS
    assert 'client "shop" (confluent-kafka-python)' in row["advice"]
    assert "partitioner=murmur2_random" in row["remedy"]
    remedy = row["remedy"]
    assert 'narrow = { client_ids = { "bad-producer" } }' in remedy
    assert findings(served, "bad") == [{
        "check": "partitioners", "status": "advice",
        "text": f'topic "bad": {row["advice"]}', "remedy": remedy}]
    for command in (["plugin", "stats"], ["doctor"]):
        text, _ = served.run(*command)
        assert row["advice"] in text and f"-> {remedy}" in text
    names = ("split_batches", "split_records", "parts")
    assert served.rows(
        "sql", "select split_batches, split_records, parts from plugin_stats "
        "where topic = 'bad'") == [{name: row[name] for name in names}]


@pytest.mark.parametrize("plugin,wrong", [
    ("murmur2", "consistent_random"), ("crc32", "murmur2_random")])
def test_the_advised_partitioner_ends_the_splitting(
        served: Serving, plugin: str, wrong: str) -> None:
    declare(served, plugin, f'"{plugin}"')
    produce(served, plugin, partitioner=wrong)
    before = stats(served, plugin)
    name, value = before["remedy"].split()[1].split("=")
    produce(served, plugin, **{name: value})
    after = stats(served, plugin)
    assert after["records"] == 2 * RECORDS
    assert (after["moved"], after["parts"]) == (
        before["moved"], before["parts"])


def test_large_parts_get_no_advice(served: Serving) -> None:
    declare(served, "large", '"by-value"')
    produce(served, "large", 10 * RECORDS, 0, batch_num_messages=10_000)
    row = stats(served, "large")
    assert row["split_records"] / row["parts"] > 10
    assert (row["advice"], row["remedy"]) == (None, None)
    assert findings(served, "large") == []


def test_a_shadow_counts_parts_and_gives_no_advice(served: Serving) -> None:
    declare(served, "shadow", '{ "murmur2", mode = "shadow" }')
    produce(served, "shadow")
    row = stats(served, "shadow")
    assert row["parts"] > 1000 and row["advice"] is None


def test_larger_batches_help_kafka_python(served: Serving) -> None:
    def send(count: int, batch_size: int) -> dict:
        producer = kafka.KafkaProducer(
            bootstrap_servers=served.broker.bootstrap, linger_ms=20_000,
            batch_size=batch_size)
        for number in range(count):
            producer.send("own", key=b"k", value=b"%d" % number)
        producer.flush()
        producer.close()
        return stats(served, "own")

    declare(served, "own", '"by-value"')
    small = send(1200, 300)
    assert "raise linger_ms and batch_size" in small["remedy"]
    large = send(1200, 100_000)
    assert large["parts"] - small["parts"] == PARTITIONS


def advises_narrow(served: Serving, topic: str) -> bool:
    return "narrow = {" in stats(served, topic)["remedy"]


def test_narrow_is_advised_until_producers_name_one_partition(
        served: Serving) -> None:
    declare(served, "spread", '"murmur2"')
    produce(served, "spread")
    assert advises_narrow(served, "spread")
    for partition in range(6):
        produce(served, "spread", 1000, partition=partition)
    assert not advises_narrow(served, "spread")


@pytest.mark.parametrize("topic,partitioner", [
    ("leaves", '"leaves-one"'), ("reads", '"reads-partition"'),
    ("keyed", '{ "by-value", apply_to = "keyed" }'),
    ("kept", '{ "by-value", keep = { client_ids = { "other" } } }')])
def test_narrow_is_advised_also_if_the_choice_matters(
        served: Serving, topic: str, partitioner: str) -> None:
    declare(served, topic, partitioner)
    produce(served, topic)
    assert stats(served, topic)["uses_client_choice"]
    assert advises_narrow(served, topic)
