"""Apache Kafka 2 and 3 are the source of a mirror."""
import contextlib
import functools
import json
import os
import re
import shutil
import subprocess
import time

import pytest

import calls
import clients
import records
import txn
from cluster import until
from kafka_source import offset
from mirror_round import commit, stored
from mirrors import setting
from old_kafka import KAFKA_2, KAFKA_3, OldConnection, OldKafka, with_slow_store
from secure import PASSWORD

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

INVALID_TIMESTAMP = 32
HOUR_MS = 3_600_000
QUOTA = 300_000
both = pytest.mark.parametrize("version", [KAFKA_2, KAFKA_3])


@pytest.fixture(scope="module")
def shared_kafka(tmp_path_factory):
    """The Kafka of a version, for all tests that need no settings."""
    with contextlib.ExitStack() as stack:
        yield functools.cache(lambda version: stack.enter_context(
            OldKafka(tmp_path_factory.mktemp("kafka"), version)))


@pytest.fixture
def login(tmp_path):
    password = tmp_path / "kafka.pw"
    password.touch(0o600)
    password.write_text(PASSWORD)
    return f'user = "mirror", password = secret("file:{password}"), '


@pytest.fixture
def mirror(new_cluster):
    """Starts a broker that copies one topic."""
    return lambda servers, topic, more="": new_cluster(
        1, setting(servers, f'"{topic}"', more)).start()


def row(copy, topic):
    """The topic's row of the table `mirrors`; empty if it has none yet."""
    return json.loads(copy[1].cli(
        "sql", "--json", f"select * from mirrors where topic = '{topic}'"
    ).stdout or "{}")


def await_copy(copy, topic, end):
    """Returns the problems that the topic had meanwhile."""
    def is_copied():
        rows.append(row(copy, topic))
        return ({"state": "copying", "lag": 0}.items() <= rows[-1].items()
                and offset(copy, topic) == end)

    rows = []
    until(f"{topic} is copied", is_copied, 200, 0.3)
    return {found["problem"] for found in rows if found.get("problem")}


def promote(copy, status=0):
    done = copy[1].cli("mirror", "promote", "old", "--yes", status=status)
    return done.stdout + done.stderr


def fill(kafka, topic, count, index=0):
    """Writes so many batches of 100 kB, and returns them as read() does."""
    values = [b"%10d" % n * 10_000 for n in range(count)]
    return [(kafka.produce(topic, [value], index), value) for value in values]


@both
def test_records_transactions_and_offsets_move(shared_kafka, mirror, version):
    kafka = shared_kafka(version)
    topic = kafka.create("moved", 2)
    kafka.produce(topic, [b"plain"])
    kafka.produce(topic, [b"packed"] * 3, 1, gzipped=True)
    copy = mirror(kafka.bootstrap, topic)
    with txn.Producer(kafka.bootstrap, topic, connect=OldConnection,
                      software=None, timeout_ms=600_000) as producer:
        producer.init().send(topic, b"committed")
        producer.send_offsets("in-transaction", {(topic, 0): 1}).commit()
        producer.send(topic, b"aborted").abort().send(topic, b"open")
        commit(kafka, "readers", topic, 2, note="note")
        await_copy(copy, topic, 6)
        assert "open" in promote(copy, status=1)
        producer.commit()
    await_copy(copy, topic, 7)
    promote(copy)
    assert copy.produce(topic, [b"new"]) == 7
    with copy[1].connect() as connection:
        assert txn.read(connection, topic) == [
            b"plain", b"committed", b"open", b"new"]
    assert copy.read(topic, 1) == [(n, b"packed") for n in range(3)]
    assert stored(copy[1], "readers", topic)[::2] == (2, "note")
    assert stored(copy[1], "in-transaction", topic)[0] == 1


@both
def test_copying_goes_on_after_a_kill(shared_kafka, mirror, version):
    kafka = shared_kafka(version)
    topic = kafka.create("killed")
    kafka.produce(topic, [b"before"])
    copy = mirror(kafka.bootstrap, topic)
    await_copy(copy, topic, 1)
    kafka.kill()
    kafka.start()
    kafka.produce(topic, [b"after"])
    await_copy(copy, topic, 2)
    assert copy.read(topic) == [(0, b"before"), (1, b"after")]


@both
def test_plain_without_tls_needs_allow_insecure(shared_kafka, mirror, login,
                                                version, tmp_path):
    kafka = shared_kafka(version)
    topic = kafka.create("plain")
    kafka.produce(topic, [b"a"])
    refused = mirror(kafka.plain, topic, login + "tls = false")
    refused[1].wait_says("allow_insecure = true")
    copy = mirror(kafka.plain, topic, login + "allow_insecure = true")
    await_copy(copy, topic, 1)

    def run(*args):
        return subprocess.run(
            [clients.PROGRAM, *args], input=PASSWORD, text=True, check=True,
            capture_output=True, timeout=60,
            env={**os.environ, "XDG_CONFIG_HOME": str(tmp_path)}).stdout

    run("profile", "add", "kafka", "--server", kafka.plain, "--user", "mirror",
        "--password-file", "-", "--allow-insecure")
    assert f"{topic} = " in run("export", "--profile", "kafka")


@both
def test_the_limit_of_timestamps_moves(shared_kafka, mirror, version):
    def errors(side, topic):
        now = int(time.time() * 1000)
        return [calls.produce(side, topic, records.batch(
            [b"a"], timestamp=now + hours * HOUR_MS))["ErrorCode"]
            for hours in (-4, 2, 4)]

    kafka = shared_kafka(version)
    kafka.create("time.free")
    kafka.create("time.bound",
                 **{"message.timestamp.difference.max.ms": 3 * HOUR_MS})
    copy = mirror(kafka.bootstrap, "time.*")
    for topic in "time.free", "time.bound":
        await_copy(copy, topic, 0)
    promote(copy)
    for side in kafka, copy[1]:
        assert errors(side, "time.free") == [0, 0, 0]
        assert errors(side, "time.bound") == [
            INVALID_TIMESTAMP, 0, INVALID_TIMESTAMP]
    lua = copy[1].cli("export", "time.*", "--server", kafka.bootstrap).stdout
    assert "difference" not in lua
    assert '--   ["message.timestamp.after.max.ms"] = ' in lua
    for direction in "before", "after":
        assert f'["message.timestamp.{direction}.max.ms"] = "3h"' in lua


def test_kafka_2_counts_metadata_in_characters(shared_kafka, mirror):
    kafka = shared_kafka(KAFKA_2)
    topic = kafka.create("noted")
    kafka.produce(topic, [b"a"])
    with txn.Producer(kafka.bootstrap, topic, connect=OldConnection,
                      software=None) as producer:
        producer.coordinator("noted")
    until("Kafka takes a commit",
          lambda: calls.commit(kafka, "noted", topic, 0) == 0)
    commit(kafka, "noted", topic, 1, note="ü" * 3000)
    copy = mirror(kafka.bootstrap, topic)
    await_copy(copy, topic, 1)
    until("the offset is copied",
          lambda: stored(copy[1], "noted", topic)[::2] == (1, "ü" * 3000))


def test_kafka_2_refuses_a_fetch_above_ten_seconds_of_quota(mirror, tmp_path):
    with OldKafka(tmp_path, KAFKA_2,
                  {"quota.consumer.default": QUOTA}) as kafka:
        topic = kafka.create("limited")
        written = fill(kafka, topic, 45)
        copy = mirror(kafka.bootstrap, topic)
        await_copy(copy, topic, len(written))
        assert copy.read(topic) == written


def test_a_login_may_be_shorter_than_a_throttle(mirror, login, tmp_path):
    with OldKafka(tmp_path, KAFKA_3,
                  {"connections.max.reauth.ms": 2000}) as kafka:
        answer = kafka.call("AlterClientQuotas", 0, Entries=[{
            "Entity": [{"EntityType": "user", "EntityName": "mirror"}],
            "Ops": [{"Key": "consumer_byte_rate", "Value": QUOTA}]}])
        assert answer["Entries"][0]["ErrorCode"] == 0, answer
        topic = kafka.create("limited")
        written = fill(kafka, topic, 75)
        copy = mirror(kafka.plain, topic, login + "allow_insecure = true")
        problems = await_copy(copy, topic, len(written))
        assert copy.read(topic) == written
    assert not [text for text in problems if re.search("login|closed", text)]


def test_slow_tiered_storage_is_copied(mirror, tmp_path):
    """Kafka cancels a read that takes longer than the fetch may wait."""
    with with_slow_store(tmp_path, delay_ms=700) as kafka:
        topic = kafka.create("tiered", 2, **{
            "remote.storage.enable": "true", "segment.bytes": 1 << 20,
            "local.retention.ms": 1})
        written = [fill(kafka, topic, 25, index) for index in (0, 1)]
        until("the first segments are only in the store", lambda: not any(
            kafka.data.glob(f"{topic}-?/{0:020}.log")), 200)
        copy = mirror(kafka.bootstrap, topic)
        await_copy(copy, topic, 25)
        assert [copy.read(topic, index) for index in (0, 1)] == written


def test_leader_epochs_and_the_cluster_id_reveal_another_history(
        tmp_path, mirror):
    def put_back():
        kafka.process.terminate()  # after a kill, its epoch would stay
        kafka.process.wait()
        shutil.rmtree(kafka.data / "t-0")
        shutil.copytree(tmp_path / "old-disk", kafka.data / "t-0")
        kafka.start()

    with OldKafka(tmp_path / "kafka", KAFKA_3) as kafka:
        kafka.produce(kafka.create("t"), [b"a"])
        shutil.copytree(kafka.data / "t-0", tmp_path / "old-disk")
        kafka.produce("t", [b"lost"])
        copy = mirror(kafka.bootstrap, "t")
        await_copy(copy, "t", 2)
        copy[1].stop()
        put_back()
        kafka.produce("t", [b"other"] * 3)
        copy.start()
        until("it stops", lambda: row(copy, "t").get("state") == "stopped")
        assert "leader epoch" in row(copy, "t")["problem"]

        kafka.produce(kafka.create("u"), [b"a"])
        second = mirror(kafka.bootstrap, "u")
        await_copy(second, "u", 1)
        kafka.kill()
        shutil.rmtree(kafka.data)
        kafka.format()
        kafka.start()
        kafka.produce(kafka.create("u"), [b"x", b"y"])
        until("it waits", lambda: "cluster id" in str(row(second, "u")))
        assert row(second, "u")["state"] == "waiting"
    assert copy.read("t") == [(0, b"a"), (1, b"lost")]
    assert second.read("u") == [(0, b"a")]
