"""A schema gets from a file beside config.lua to the plugin on every broker."""
import json
import shutil
from typing import Any

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from kafka.partitioner import murmur2

import formats
from clients import ROOT
from cluster import Cluster, until

PROTO = """syntax = "proto3"; package shop;
    message First {} message Outer { message Order { string city = 1; } }"""
AVSC = formats.record("Order", count="int", city="string")
NEWER = formats.record("Order", note="string", city="string")
CITIES = ["Ulm", "Zürich", "Rome", "Oslo", "Bern", "Graz", "Lyon"]
OPTIONS = {
    "json": "",
    "protobuf": 'protobuf = include "x.desc", message = "Order"',
    "avro": 'avro = include "x.avsc"',
    "ids": 'avro_by_id = { [1] = include "x.avsc", [2] = include "y.avsc" }',
}


def declare(cluster: Cluster) -> Any:
    """Gives only broker 1 the files. Returns the class of the message."""
    folder = cluster[1].folder
    (folder / "plugins").mkdir(exist_ok=True)
    shutil.copy(ROOT / "plugins/by-field.lua", folder / "plugins")
    (folder / "x.avsc").write_text(json.dumps(AVSC))
    (folder / "y.avsc").write_text(json.dumps(NEWER))
    with (folder / "config.lua").open("a") as config:
        config.write("topics = {}\n")
        for topic, options in OPTIONS.items():
            config.write(f"""topics.{topic} = {{ partitions = 3,
                partitioner = {{ "by-field", field = "city",
                  on_error = "reject", {options} }} }}\n""")
    return formats.message_class(formats.compile_proto(folder, PROTO),
                                 "shop.Outer.Order")


def test_each_format_gets_javas_partition_on_every_broker(
        cluster: Cluster) -> None:
    order = declare(cluster)
    cluster[1].cli("apply", "--yes")
    cluster[1].cli("plan")  # exits with 0 only if nothing differs
    until("the plugins run on all brokers", lambda: cluster[1].cli(
        "plugin", "list").stdout.count("works") == len(OPTIONS))
    registry = SchemaRegistryClient.new_client({"url": "mock://"})
    topic_naming = {"subject.name.strategy.type": "TOPIC"}
    old, new = (AvroSerializer(registry, json.dumps(schema), conf=topic_naming)
                for schema in (AVSC, NEWER))
    proto = ProtobufSerializer(order, registry, conf=topic_naming)
    at = SerializationContext("t", "value")
    sent: dict[str, list[tuple[str, bytes]]] = {name: [] for name in OPTIONS}
    for city in CITIES:
        value = {"count": 0, "note": "x", "city": city}
        text = json.dumps(value).encode()
        for topic, values in {
                "ids": [old(value, at), new(value, at)],
                "avro": [old(value, at), formats.avro_bytes(AVSC, value)],
                "protobuf": [proto(order(city=city), at),
                             order(city=city).SerializeToString()],
                "json": [text, b"\0\0\0\0\7" + text]}.items():
            sent[topic] += [(city, data) for data in values]
    for topic, pairs in sent.items():
        cluster.wait_in_sync(topic)
        for lane in range(3):
            cluster.produce(topic, [data for _, data in pairs], lane)
        for home in range(3):
            assert sorted(v for _, v in cluster.read(topic, home)) == sorted(
                3 * [data for city, data in pairs
                     if (murmur2(city.encode()) & 0x7fffffff) % 3 == home])


@pytest.mark.slow
@pytest.mark.parametrize("init,option,is_refused", [
    ("", ', data = include "x.desc"', True),
    ("tm.avro.schema [[\"int\"]]", "", True),
    ("local _ = tm . protobuf", "", True),
    ("tm.msgpack.timestamp(1)", "", True),
    ("local _ = tm['avro']", "", True),
    ("local _ = tm.msgpack['extension']", "", True),
    ("local function never() return tm.avro end", "", True),
    ("", ', more = { { ["!"] = 1, ["$bytes"] = "AA==" } }', True),
    ("", """, data = '{"$bytes":"AA=="}'""", False),
    ("tm.msgpack.encode { avro = 'tm.avro' } --[[ tm.protobuf ]]", "", False),
])
def test_a_plugin_that_old_brokers_cannot_run_needs_the_new_level(
        new_cluster: Any, init: str, option: str, is_refused: bool) -> None:
    cluster = new_cluster(1, **{"cluster.max_feature_level": 7}).start()
    folder = cluster[1].folder
    formats.compile_proto(folder, PROTO)
    (folder / "plugins").mkdir(exist_ok=True)
    (folder / "plugins/mine.lua").write_text(f"""return {{ api = 1,
        options = {{ data = {{ type = "string" }},
                     more = {{ type = "table" }} }},
        init = function() {init} end, partition = function() end }}""")
    with (folder / "config.lua").open("a") as config:
        config.write(f"""topics = {{
            t = {{ partitioner = {{ "mine"{option} }} }} }}""")
    done = cluster[1].cli("apply", "--yes", status=int(is_refused))
    assert is_refused == ("mine needs feature level 8"
                          in done.stdout + done.stderr)


@pytest.mark.slow
@pytest.mark.parametrize("brokers", [1, 3])
def test_new_brokers_attach_it_at_their_first_start(new_cluster: Any,
                                                    brokers: int) -> None:
    cluster = new_cluster(brokers)
    declare(cluster)
    cluster.start()
    until("the plugins run on all brokers", lambda: cluster[1].cli(
        "plugin", "list", "--by-broker"
    ).stdout.count("works") == brokers * len(OPTIONS))
