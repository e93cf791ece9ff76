"""Each client's line in "Name one partition" gives large parts, and leaves all
keys where the plugin puts them."""
import os
import pathlib
import re
import subprocess
from collections.abc import Iterator

import pytest
from kafka.partitioner.default import murmur2

import clients
from pages import section
from serving import Serving, serving

pytestmark = pytest.mark.ours

PARTITIONS, RECORDS, NAMED, VALUE = 50, 3000, 7, "x" * 100
PYTHON = """import asyncio, sys
boot, topic, value, count, p = *sys.argv[1:4], *map(int, sys.argv[4:])
keys = [b"%d" % i for i in range(count)]
value = value.encode()
"""
NODE = """const [boot, topic, text, count, named] = process.argv.slice(2)
const p = Number(named), value = Buffer.from(text)
const keys = Array.from({ length: count }, (_, i) => Buffer.from(`${i}`))
const messages = keys.map(key => (LINE))
"""
# By package: a file with the place for the manual's LINE, and for its SETTING.
PROGRAMS = {
    "confluent-kafka": ("send.py", PYTHON + """import confluent_kafka as ck
producer = ck.Producer({"bootstrap.servers": boot, "linger.ms": 20000})
producer.list_topics(topic)
for key in keys:
    producer.LINE
producer.flush()"""),
    "kafka-python": ("send.py", PYTHON + """import kafka
producer = kafka.KafkaProducer(bootstrap_servers=boot, linger_ms=20000, SETTING)
for key in keys:
    producer.LINE
producer.flush()"""),
    "aiokafka": ("send.py", PYTHON + """import aiokafka
async def main():
    async with aiokafka.AIOKafkaProducer(
            bootstrap_servers=boot, SETTING) as producer:
        await asyncio.gather(*[await producer.LINE for key in keys])
asyncio.run(main())"""),
    "kafkajs": ("send.cjs", NODE + """const { Kafka } = require('kafkajs')
const producer = new Kafka({ brokers: [boot] }).producer()
producer.connect().then(() => producer.send({ topic, messages }))
  .then(() => producer.disconnect())"""),
    "@platformatic/kafka": ("send.cjs", NODE + """
const { Producer } = require('@platformatic/kafka')
const producer = new Producer({ clientId: 'shop', bootstrapBrokers: [boot] })
producer.send({ messages }).then(() => producer.close())"""),
    "kcat": ("send.sh", """p=$5
seq -f "%g:$3" 0 $(($4 - 1)) | LINE -b "$1" -t "$2" -K: -X linger.ms=1000"""),
    "kafka-clients": ("Send.java", """
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;
class Send {
  public static void main(String[] args) throws Exception {
    String topic = args[1], value = args[2];
    int p = Integer.parseInt(args[4]);
    var settings = new java.util.Properties();
    var text = new StringSerializer();
    settings.load(new java.io.StringReader(
        "SETTING\\nlinger.ms=20000\\nbootstrap.servers=" + args[0]));
    try (var producer = new KafkaProducer<>(settings, text, text)) {
      for (int i = 0; i < Integer.parseInt(args[3]); i++) {
        String key = "" + i;
        producer.send(LINE);
      }
    }
  }
}"""),
}


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Serving]:
    with serving(tmp_path_factory.mktemp("named"), {}) as one:
        yield one


def advice(client: clients.Client) -> list[str]:
    """The pieces of code in the client's row."""
    name = client.name.rstrip("-23")
    row, = re.findall(rf"^\| @?{name}\b.*", section(
        "Name one partition", "plugins/REFERENCE.md"), re.M | re.I)
    return re.findall("`(.*?)`", row)


def send_with_program(client: clients.Client, boot: str, topic: str,
                      folder: pathlib.Path) -> None:
    name, text = PROGRAMS[client.package]
    line, *setting = advice(client)
    file = folder / name
    file.write_text(
        text.replace("LINE", line).replace("SETTING", "".join(setting)))
    command = {".sh": ["bash", file], ".java": clients.java(file)}.get(
        file.suffix, [client.command[0], file])
    subprocess.run(
        [*command, boot, topic, VALUE, str(RECORDS), str(NAMED)], check=True,
        env={**os.environ, "NODE_PATH": f"{clients.BUILD}/node/node_modules"},
        timeout=120)


def send_with_driver(client: clients.Client, boot: str, topic: str) -> None:
    """The tests keep no compiler for Go, so the driver must have the code."""
    source = clients.IT / "go" / os.path.basename(client.command[0]) / "main.go"
    for code in advice(client):
        assert code.replace(": p", ": r.Partition") in source.read_text()
    client.produce(boot, topic, [
        clients.Record(b"%d" % i, VALUE.encode(), []) for i in range(RECORDS)],
        partition=NAMED, linger_ms=1000)


def test_the_line_of_the_manual_gives_large_parts(
        client: clients.Client, served: Serving,
        tmp_path: pathlib.Path) -> None:
    boot, topic = served.broker.bootstrap, client.name
    served.declare(topic, "", f"partitions = {PARTITIONS}, "
                   'partitioner = { "murmur2", on_error = "reject" }')
    if client.source == "go":
        send_with_driver(client, boot, topic)
    else:
        send_with_program(client, boot, topic, tmp_path)
    homes = [(murmur2(b"%d" % i) & 0x7FFFFFFF) % PARTITIONS
             for i in range(RECORDS)]
    assert sorted((int(row["key"]), row["partition"])
                  for row in served.consume(topic)) == list(enumerate(homes))
    stats, = (row for row in served.rows("plugin", "stats")
              if row["topic"] == topic)
    assert stats["moved"] == RECORDS - homes.count(NAMED)
    assert stats["split_records"] >= 10 * stats["parts"] > 0
