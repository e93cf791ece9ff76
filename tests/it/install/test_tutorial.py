"""The tutorial, run as its reader would: its own programs."""
import json
import subprocess
import time

import pytest

import clients
from calls import create as create_topic
from pages import Reader, blocks, section
from tutorial import Program, register
from waiting import until
from wire import Connection


@pytest.mark.ours
def test_a_producer_and_a_consumer_on_a_new_broker(start_broker):
    broker = start_broker()
    old = register(broker.bootstrap, 100)
    with Program(broker.bootstrap, "consumer.py") as consumer:
        until(lambda: len(consumer.lines) >= 100, 120)
        new = register(broker.bootstrap, 20)
        until(lambda: len(consumer.lines) >= 120, 120)
        consumer.ctrl_c()
        assert consumer.names() == old + new


@pytest.mark.ours
def test_two_consumers_of_one_group_share_the_users(start_broker):
    bootstrap = start_broker(**{"defaults.partitions": "4"}).bootstrap
    old = register(bootstrap, 100)
    with Program(bootstrap, "consumer.py", "readers") as one:
        until(lambda: len(one.lines) >= 100, 120)
        with Program(bootstrap, "consumer.py", "readers") as two:
            # The second joins, then both have two partitions' part of what is
            # new.
            new = []
            deadline = time.monotonic() + 60
            while len(two.partitions()) < 2:
                assert time.monotonic() < deadline
                new += register(bootstrap, 40)
                until(lambda: len(set(one.names() + two.names()))
                      == len(set(old + new)), 120)
            two.ctrl_c()
            assert len(two.partitions()) == 2, "two of four"
        one.ctrl_c()
    assert set(one.names() + two.names()) == set(old + new)


@pytest.mark.ours
def test_sqlite3_shows_what_the_group_committed(start_broker):
    broker = start_broker()
    register(broker.bootstrap, 30)
    with Program(broker.bootstrap, "consumer.py", "readers") as consumer:
        until(lambda: len(consumer.lines) >= 30, 120)
        consumer.ctrl_c()
    rows = subprocess.run(
        ["sqlite3", "-header", "-separator", " ", f"{broker.dir()}/meta.db",
         "select group_id, topic, partition, offset from offsets"],
        stdout=subprocess.PIPE, text=True, check=True).stdout
    assert rows == ("group_id topic partition offset\n"
                    "readers users 0 30\n")


@pytest.mark.ours
def test_a_group_falls_behind_and_is_reset(tmp_path, start_broker):
    reader = Reader(tmp_path).serve(start_broker)
    reader.follow(section("Produce") + section("Consume"))
    with Program(reader.broker.bootstrap, "consumer.py", "crew") as consumer:
        until(lambda: len(consumer.lines) >= 100, 120)
        consumer.ctrl_c()
    reader.follow(section("Query with SQL"))
    for command, lag in zip(blocks(section("Read again"), "sh"), (200, 100),
                            strict=True):
        reader.run(command)
        assert json.loads(reader.run(
            "tidemark sql --json 'select sum(lag) n from lag'")) == {"n": lag}


@pytest.mark.ours
def test_a_broker_that_is_killed_in_the_middle_loses_and_doubles_nobody(
        start_broker):
    """With the tutorial's producer and two of its consumers."""
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        create_topic(raw, "users", 4)
    with Program(broker.bootstrap, "consumer.py", "crew") as one, \
            Program(broker.bootstrap, "consumer.py", "crew") as two:
        # A consumer that is still starting ends if the broker is away.
        with Connection(broker.bootstrap) as raw:
            until(lambda: len(raw.call("DescribeGroups", 0, Groups=["crew"])[
                "Groups"][0]["Members"]) == 2, 120)
        with Program(broker.bootstrap, "producer.py", "3000") as producer:
            until(lambda: len(producer.lines) > 300, 120)
            broker.kill()
            broker.restart()
            producer.finish()
        sent = producer.names()
        assert len(sent) == 3000
        until(lambda: set(one.names() + two.names()) == set(sent), 120)
        for consumer in one, two:
            consumer.ctrl_c()
    done = subprocess.run(
        [clients.PROGRAM, "consume", "users", "--to", "end", "--json",
         "--server", broker.bootstrap], text=True, stdout=subprocess.PIPE,
        check=True)
    there = [json.loads(line)["key"] for line in done.stdout.splitlines()]
    assert sorted(there) == sorted(sent), "each once"
    clients.tally(clients.KAFKA_PYTHON_3, produced=3000,
                  consumed=len(one.lines) + len(two.lines))
