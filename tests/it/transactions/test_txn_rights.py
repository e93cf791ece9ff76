"""Transactions of users with different rights. test_rights_table.py has the
right of each request."""
import contextlib

import pytest

import calls
import records
import secure as security
import txn
from secure import BOSS
from txn import (INVALID_PRODUCER_ID_MAPPING, OPERATION_NOT_ATTEMPTED,
                 TOPIC_AUTHORIZATION_FAILED,
                 TRANSACTIONAL_ID_AUTHORIZATION_FAILED, protocols)
from waiting import until

pytestmark = pytest.mark.ours

CONFIG = """security = { acls = {
  { principal = "User:shop", transactional_id = "shop-*", allow = { "write" } },
  { principal = "User:shop", topic = "private", allow = { "write" } },
  { principal = "User:*", topic = "open-*", allow = { "write", "read" } },
  { principal = "User:*", group = "open-*", allow = { "read" } },
} }
topics = {
  ["open-lane-False"] = { partitions = 1, partitioner = "murmur2" },
  ["open-lane-True"] = { partitions = 1, partitioner = "murmur2" },
}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Shop's ids are granted by config.lua, and rival's by a command."""
    config = tmp_path_factory.mktemp("site") / "config.lua"
    config.write_text(CONFIG)
    with security.running(CONFIG=str(config)) as started:
        started.add_user("shop")
        started.add_user("rival")
        started.run("acl", "allow", "User:rival", "write",
                    "--transactional-id", "rival-*")
        started.run("acl", "allow", "User:rival", "describe",
                    "--transactional-id", "shop-shown")
        yield started


@pytest.fixture(scope="module")
def boss(site):
    with site.connect(BOSS) as connection:
        calls.create(connection, "private")
        yield connection


@pytest.fixture
def topic(topic, boss):
    return calls.create(boss, f"open-{topic}")["Name"]


@pytest.fixture
def producer(site):
    with contextlib.ExitStack() as stack:
        yield lambda user, name, **options: stack.enter_context(txn.Producer(
            site.bootstrap, f"{user}-{name}",
            connect=lambda _: site.connect(user), **options)).init()


@protocols
@pytest.mark.parametrize("has_plugin", [False, True])
def test_a_producer_id_gives_no_access_to_its_transaction(
        has_plugin, new, boss, topic, producer):
    if has_plugin:
        topic = f"open-lane-{new}"
        until(lambda: boss.call("Metadata", 9, Topics=[{"Name": topic}],
                                AllowAutoTopicCreation=False)[
            "Topics"][0]["ErrorCode"] == 0)
    shop = producer("shop", topic, new=new).send(topic, b"a")
    rival = producer("rival", topic, new=new).send(topic, b"x")
    own = rival.transactional_id, rival.id, rival.epoch
    rival.coordinator()  # is found under the rival's own id
    rival.id = shop.id
    for name, error in (
            (rival.transactional_id, INVALID_PRODUCER_ID_MAPPING),
            (shop.transactional_id, TRANSACTIONAL_ID_AUTHORIZATION_FAILED)):
        for rival.epoch in shop.epoch, shop.epoch + 1:
            named = {"TransactionalId": name}
            assert rival.produce_batch(topic, rival.batch(topic, b"x"),
                                       **named)["ErrorCode"] == error
            assert rival.add_partitions((topic, 0), **named) == [error]
            assert rival.add_offsets(topic, **named) == error
            assert rival.offset_commit(topic, {(topic, 0): 9}, **named) == [
                error]
            assert rival.end_txn(False, **named) == error
    for epoch, sequence in (shop.epoch, 1), (shop.epoch + 1, 0):
        for attributes in (0, records.TRANSACTIONAL,
                           records.TRANSACTIONAL | txn.CONTROL):
            data = records.batch([b"x"], attributes=attributes,
                                 producer=(shop.id, epoch, sequence))
            assert rival.produce_batch(
                topic, data, TransactionalId=None)["ErrorCode"] != 0
    rival.transactional_id, rival.id, rival.epoch = own
    rival.abort().await_markers()
    shop.send(topic, b"b").commit().await_markers()
    assert txn.read(boss, topic) == [b"a", b"b"]
    assert calls.committed(boss, topic) == {}


@protocols
def test_a_plain_batch_does_not_replace_a_batch_of_a_transaction(
        new, site, topic, producer):
    """A plain batch needs no right on a transactional id, whatever its producer
    id. The owner's batch must not be acknowledged as its duplicate."""
    shop = producer("shop", topic, new=new)
    with site.connect("rival") as rival:
        calls.append(rival, topic, shop.batch(topic, b"x", attributes=0))
    shop.succeed(shop.add_partitions, (topic, 0))
    assert shop.produce(topic, b"a") == txn.OUT_OF_ORDER_SEQUENCE_NUMBER


def test_a_forbidden_topic_joins_no_transaction(boss, topic, producer):
    rival = producer("rival", topic)
    assert rival.add_partitions((topic, 0), ("private", 0), ("absent", 0)) == [
        OPERATION_NOT_ATTEMPTED] + [TOPIC_AUTHORIZATION_FAILED] * 2
    rival.new = True
    answer = rival.coordinator().call(
        "Produce", 12, TransactionalId=rival.transactional_id, Acks=-1,
        TimeoutMs=10000, TopicData=[
            {"Name": name, "PartitionData": [
                {"Index": 0, "Records": rival.batch(name, b"x")}]}
            for name in ("private", topic)])
    assert [t["PartitionResponses"][0]["ErrorCode"]
            for t in answer["Responses"]] == [TOPIC_AUTHORIZATION_FAILED, 0]
    assert rival.offset_commit(topic, {("private", 0): 1, (topic, 0): 1}) == [
        TOPIC_AUTHORIZATION_FAILED, 0]
    assert [t["Topic"] for t in boss.call(
        "DescribeTransactions", 0, TransactionalIds=[rival.transactional_id])[
            "TransactionStates"][0]["Topics"]] == [topic]
    rival.commit()
    assert calls.committed(boss, topic) == {(topic, 0): 1}


def test_lists_and_descriptions_hide_what_is_forbidden(site, topic, producer):
    producer("shop", "hidden")
    producer("shop", "shown").send(topic, b"a").send("private", b"a")
    with site.connect("rival") as rival:
        listed = rival.call("ListTransactions", 2,
                            TransactionalIdPattern="shop-.*")
        described = rival.call("DescribeTransactions", 0,
                               TransactionalIds=["shop-shown", "shop-hidden"])
    assert [t["TransactionalId"] for t in listed["TransactionStates"]] == [
        "shop-shown"]
    assert [(t["ErrorCode"], t["Topics"])
            for t in described["TransactionStates"]] == [
        (0, [{"Topic": topic, "Partitions": [0]}]),
        (TRANSACTIONAL_ID_AUTHORIZATION_FAILED, [])]
