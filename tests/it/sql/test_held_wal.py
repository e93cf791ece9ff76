"""A reader that keeps a transaction open on meta.db is reported."""
import subprocess

import pytest

import clients
from calls import ask, create
from commands import problems
from http_clients import LISTENER, Pages, value
from meta_db import database, wait_rows
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours


def commit_all(raw, offset):
    """About 200 KB of rows."""
    answer = raw.call(
        "OffsetCommit", 8, GroupId="g", GenerationIdOrMemberEpoch=-1, Topics=[{
            "Name": "t", "Partitions": [{
                "PartitionIndex": i, "CommittedOffset": offset,
                "CommittedMetadata": f"{offset:4}" * 1000}
                for i in range(50)]}])
    assert {p["ErrorCode"] for p in answer["Topics"][0]["Partitions"]} == {0}


def test_a_held_wal_is_reported_until_its_reader_ends(start_broker):
    broker = start_broker(**LISTENER)
    pages = Pages(broker)
    ask(f"{broker.dir()}/admin.sock", {"verb": "sync"})

    def is_held():
        return value(pages.metrics(), "problems", kind="wal") == 1

    with Connection(broker.bootstrap) as raw, database(broker) as reader:
        create(raw, "t", 50)
        wait_rows(broker, "select count(*) from partitions", [(50,)])
        cursor = reader.execute("select * from partitions")
        cursor.fetchone()
        offset = 0
        while not is_held():
            offset += 1
            assert offset < 1000
            commit_all(raw, offset)
            wait_rows(broker, "select min(offset) from offsets", [(offset,)])
        assert value(pages.metrics(), "metadata_wal_size_bytes") > 7 << 20
        assert "keeps a read transaction open" in broker.log()
        assert "its WAL has" in problems(broker.bootstrap, broker.dir())[0][2]
        status = subprocess.run(
            [clients.PROGRAM, "cluster", "status", "--data", broker.dir()],
            text=True, capture_output=True, check=True).stdout
        assert "its WAL has" in status and "All copies" not in status
        commit_all(raw, 5000)
        wait_rows(broker, "select min(offset) from offsets", [(5000,)])
        cursor.close()
    until(lambda: not is_held(), pause=0.1)  # without a further write
    assert "its WAL" not in str(problems(broker.bootstrap, broker.dir()))
