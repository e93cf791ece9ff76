"""A volume at its reserve, as clients see it: what they produce is refused,
and their groups work on."""
import contextlib
import sqlite3
import threading

import calls
import clients
from clients import Member, Record
from records import batch
from volumes import RESERVE, fill_to_the_reserve, volume  # noqa: F401
from waiting import until

# ruff: noqa: F811

LOAD_IN_PROGRESS = 14


def test_a_producer_gets_its_id_when_there_is_space_again(node, volume):
    """kafka-python 3 never recovered from an error that sends clients to look
    for another coordinator."""
    with node.connect() as connection:
        calls.create(connection, "t")
        fill_to_the_reserve(node, volume, connection, "t")
        answer = connection.call("InitProducerId", 4, TransactionalId=None,
                                 TransactionTimeoutMs=60000)
        assert answer["ErrorCode"] == LOAD_IN_PROGRESS
        done = []
        thread = threading.Thread(target=lambda: done.append(
            clients.KAFKA_PYTHON_3.produce(
                node.bootstrap, "t", [Record(None, b"v", [])], idempotent=1)))
        thread.start()
        thread.join(4)  # it asks for its id, again and again
        assert not done
        (volume.seen / "filler").unlink()
        thread.join(60)
        assert done == [[(0, 0)]]


def test_a_second_java_member_joins_and_both_read(node, volume):
    with node.connect() as connection:
        calls.create(connection, "t", 2)
        for partition in 0, 1:
            calls.append(connection, "t", batch([b"v"] * 20),
                         partition=partition)
        fill_to_the_reserve(node, volume, connection, "t")
    options = {"session_ms": 6000, "heartbeat_ms": 500}
    with Member(clients.JAVA, node.bootstrap, "t", "g", **options) as one:
        one.wait_records(40)
        with Member(clients.JAVA, node.bootstrap, "t", "g", **options) as two:
            for member in one, two:
                member.wait_partitions(1, 30)
            assert one.partitions | two.partitions == {0, 1}
            assert two.records == [], "all was committed by the first"


def commit(connection, group, topic, partitions):
    """As many bytes as an offset may have."""
    answer = connection.call("OffsetCommit", 7, GroupId=group, Topics=[{
        "Name": topic, "Partitions": [
            {"PartitionIndex": i, "CommittedOffset": 1,
             "CommittedMetadata": "m" * 4096} for i in range(partitions)]}])
    codes = {p["ErrorCode"] for p in answer["Topics"][0]["Partitions"]}
    return codes.pop()


def test_new_offsets_leave_the_space_that_a_deletion_needs(node, volume):
    with node.connect() as connection:
        for topic in "old", "t":
            calls.create(connection, topic, 10)
        fill_to_the_reserve(node, volume, connection, "t")
        for count in range(1000):
            if commit(connection, f"g{count}", "t", 10) != 0:
                break
        assert 10 < count < RESERVE / (10 * 4096)
        assert volume.left() > RESERVE / 16
        calls.delete(connection, "old")
        (volume.seen / "filler").unlink()
        until(lambda: commit(connection, "g", "t", 10) == 0, pause=0.1)
    node.stop()


def test_offsets_that_meta_db_still_lacks_count_as_stored(node, volume):
    with node.connect() as connection:
        calls.create(connection, "t", 10)
        fill_to_the_reserve(node, volume, connection, "t")
        with contextlib.closing(sqlite3.connect(node.data / "meta.db")) as db:
            db.execute("begin immediate")
            count = 0
            while commit(connection, f"g{count}", "t", 10) == 0:
                count += 1
            assert count > 0
            db.rollback()
            stored = "select count(*) from offsets where group_id like 'g%'"
            until(lambda: db.execute(stored).fetchall() == [(10 * count,)])
        assert volume.left() > RESERVE / 16
