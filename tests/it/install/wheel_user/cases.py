"""A user's tests. test_wheel.py runs them with the installed wheel."""
import os
import pathlib
import subprocess
import sys
import time

import pytest
from confluent_kafka import KafkaError, Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.serialization import SerializationContext
from tidemark import Broker, Error, drain

# The names sort against the flow, and the first step is slow.
SHOP = """
listeners = { { bind = "127.0.0.1:1" },
              { bind = "127.0.0.1:2", http = true, registry = true } }
topics = { orders = { partitions = 3 }, b = { partitions = 2 }, c = {}, d = {},
           kept = {} }
views = { all = { from = "b" } }
pipelines = {
  z = { from = "orders", to = "b", processor = inline [[ return { api = 2,
    on_record = function(record)
      for _ = 1, 100000 do end
      tm.emit { value = tostring(record:json("total") + 1) }
    end } ]] },
  y = { from = "all", to = "c" },
  x = { from = "c", to = "d", start = "end" },
  off = { from = "orders", to = "kept", paused = true } }
security = { users = { shop = { password = secret "file:shop.pw" } }, acls = {
  { principal = "User:shop", topic = "orders", allow = { "write" } } } }
"""
ORDER = """{"type": "record", "name": "Order",
            "fields": [{"name": "total", "type": "long"}]}"""


@pytest.fixture
def shop(tmp_path):
    (tmp_path / "shop.pw").write_text("a long password")
    (tmp_path / "shop.lua").write_text(SHOP)
    return tmp_path / "shop.lua"


def count(broker, topic):
    return broker.sql(
        f"select count(*) from records where topic = '{topic}'")[0][0]


def send(settings, *values):
    """The errors of the deliveries."""
    errors = []
    producer = Producer(settings)
    for value in values:
        producer.produce("orders", value,
                         on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0
    return [error.code() for error in errors if error]


def encode(broker, total, login=None):
    settings = {"url": broker.registry_url}
    if login:
        settings["basic.auth.user.info"] = f"shop:{login['sasl.password']}"
    return AvroSerializer(SchemaRegistryClient(settings), ORDER)(
        {"total": total}, SerializationContext("orders", "value"))


@pytest.mark.parametrize("brokers", (1, 3))
def test_avro_rights_and_a_chain_of_pipelines(shop, brokers):
    with Broker(brokers, config=shop, secure=True) as broker:
        broker.login("shop")
        broker.apply(shop)
        broker.drain()
        login = broker.login("shop", "librdkafka")
        assert broker.login("shop", "librdkafka") == login
        order = encode(broker, 41, login)
        for rounds in 1, 2, 3:
            assert send(login, *[order] * 200) == []
            if (brokers, rounds) == (3, 3):
                broker.kill(1)
            broker.drain()
            assert count(broker, "d") == 200 * rounds
        assert broker.run("consume", "d", "--count", 1) == "42\n"
        assert encode(broker, 41, login) == order
        assert send(broker.login("o'hara", "librdkafka"), order) == [
            KafkaError.TOPIC_AUTHORIZATION_FAILED]
        with pytest.raises(SchemaRegistryError, match="401"):
            encode(broker, 1)


def test_drain_says_why_it_gives_up(tidemark, shop):
    tidemark.drain()
    tidemark.apply(shop)
    producer = Producer({"bootstrap.servers": tidemark.bootstrap_servers,
                         "transactional.id": "t"})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("d", b"open")
    producer.flush()
    with pytest.raises(Error, match='(?s)after 0.5 s.*"d" .* open transaction'):
        tidemark.drain(0.5)
    producer.commit_transaction()
    tidemark.run("produce", "orders", "{}")
    with pytest.raises(Error, match='^pipeline "z" is failing.*shop.lua:.*nil'):
        tidemark.drain()


def test_drain_looks_again_if_a_topic_has_grown_meanwhile():
    ends = [0, 5, 5]

    def query(text):
        if text == drain.PIPELINES:
            return []
        end = ends.pop(0)
        return [{"high_watermark": end, "last_stable_offset": end}]

    drain.wait(query, 60)
    assert ends == []


@pytest.mark.tidemark(settings={"listeners.2.bind": "127.0.0.1:0"})
def test_the_registry_leaves_the_listeners_of_the_settings_alone(tidemark):
    assert encode(tidemark, 1) == b"\0\0\0\0\1\2"
    assert tidemark.sql("select count(*) from broker_listeners") == [(2,)]


def test_a_partitioner_apply_and_sql(tidemark):
    assert "big-customer" in tidemark.run("plan")
    assert "Applied" in tidemark.apply(pathlib.Path("config.lua"))
    tidemark.run("produce", "orders", "--key", "ada",
                 input='{"customer": "ada", "total": 25}\n'
                       '{"customer": "acme", "total": 4000}\n')
    assert tidemark.sql("-- all\nselect partition, value ->> 'total' from "
                        "records where topic = 'orders'") == [(0, 4000),
                                                              (3, 25)]


@pytest.mark.tidemark(settings={"topics.a.partitioner": "murmur2",
                                "auto_create": False})
def test_shipped_plugins_and_no_config_unless_it_is_named(tidemark):
    assert tidemark.run("topic", "list").split().count("orders") == 0
    assert "murmur2" in tidemark.run("plugin", "list")


def test_rows(tidemark):
    row, = tidemark.sql("select 1 a, x'00ff' b, 'x' c_base64, null d, "
                        "'東\u2028京' e, 9007199254740993 f")
    assert dict(row) == {"a": 1, "b": b"\0\xff", "c_base64": "x", "d": None,
                         "e": "東\u2028京", "f": 9007199254740993}
    assert (row["A"], row[0], row[:1], len(row)) == (1, 1, (1,), 6)
    assert tidemark.sql("select 1 where 0") == []
    with pytest.raises(IndexError, match="no column 'z'"):
        row["z"]
    with pytest.raises(Error, match="nothing"):
        tidemark.sql("select * from nothing")


@pytest.mark.parametrize("count", (1, 3))
def test_all_brokers_come_back_with_their_records(count):
    with Broker(count, config="config.lua") as broker:
        assert broker.sql("select count(*) from brokers "
                          "where state = 'live'") == [(count,)]
        broker.run("topic", "create", "wide", "--partitions", 100)
        broker.run("produce", "users", "hello")
        for number in range(count):
            broker.kill(number + 1)
        with pytest.raises(Error, match="all brokers are down"):
            broker.sql("select 1")
        for number in range(count):
            broker.restart(number + 1)
        assert broker.run("consume", "users", "--to", "end") == "hello\n"


@pytest.mark.tidemark(brokers=3, config="config.lua")
def test_sql_works_right_after_a_kill(tidemark):
    tidemark.run("produce", "users", "hello")
    for number in 1, 2, 3:
        tidemark.kill(number)
        assert tidemark.sql("select count(*) from partitions where topic = "
                            f"'users' and leader != {number}") == [(4,)]
        assert tidemark.sql(
            "select value from records where topic = 'users'") == [("hello",)]
        tidemark.restart(number)


def test_mistakes_are_named():
    with pytest.raises(Error, match="limits.memory"), Broker(
            3, settings={"limits.memroy": 1}):
        pass
    with pytest.raises(Error, match="with tidemark.Broker"):
        Broker().sql("select 1")
    with pytest.raises(ValueError, match="no broker 0"), Broker() as broker:
        broker.kill(0)
    with pytest.raises(Error, match="secure=True"):
        Broker().login("ann")
    with pytest.raises(ValueError, match="librdkafka"):
        Broker(secure=True).login("ann", "confluent")


def test_nothing_outlives_a_killed_python(tmp_path):
    done = subprocess.run(
        [sys.executable, "-c", "import os, tidemark\n"
         "with tidemark.Broker(3): os.kill(os.getpid(), 9)"],
        env={**os.environ, "TMPDIR": str(tmp_path)})
    assert done.returncode == -9
    while any(tmp_path.iterdir()):  # removed only when the brokers have ended
        time.sleep(0.05)
