"""What admin.sock tells of a running broker, beside what clients did."""
import contextlib
import json
import shutil
import socket
import sqlite3
import struct
import time

import pytest

import clients
from calls import append, ask, create, delete, fetch, producer_id
from clients import Member
from group_calls import enter
from records import batch
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours


def now():
    return time.time_ns() // 1_000_000


@pytest.fixture
def live(data_dir):
    """The rows of a verb, and that the answer ended well."""
    def live(verb, **members):
        *rows, end = ask(data_dir / "admin.sock", {"verb": verb, **members})
        assert end == {"done": True}
        return rows
    return live


def test_partitions(live, raw, topic, log_dir):
    create(raw, topic, 2)
    append(raw, topic, batch([b"a"] * 3, timestamp=5000),
           batch([b"b"], timestamp=4000))
    size = (log_dir / f"{topic}-0" / f"{0:020}.log").stat().st_size
    empty = {"topic": topic, "log_start": 0, "high_watermark": 0, "bytes": 0,
             "newest_at": None, "last_read_at": None, "opened_end": 0,
             "lowest_read": None, "last_stable_offset": 0, "records_end": 0,
             "local_start": 0}
    full = {**empty, "high_watermark": 4, "bytes": size, "newest_at": 5000,
            "last_stable_offset": 4, "records_end": 4}
    rows = [{**full, "partition": 0}, {**empty, "partition": 1}]
    assert live("live.partitions", topic=topic) == rows
    begun = now()
    fetch(raw, topic)
    fetch(raw, topic, partition=1)
    raw.call("DeleteRecords", 2, TimeoutMs=10000, Topics=[{
        "Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": 2}]}])
    first, second = live("live.partitions", topic=[topic, "no", topic])
    assert second == rows[1]  # nobody got a record of it
    assert begun <= first["last_read_at"] <= now()
    assert first["log_start"] == 2 and first["lowest_read"] == 0
    both = [r for r in live("live.partitions") if r["topic"] == topic]
    assert both == [first, second]
    delete(raw, topic)
    assert live("live.partitions", topic=topic) == []


def test_a_wrong_topic_is_refused(data_dir):
    for wrong in 3, {}, [1], ["a", None]:
        answer = ask(data_dir / "admin.sock",
                     {"verb": "live.producers", "topic": wrong})
        assert answer == [
            {"error": '"topic" must be a text or an array of texts',
             "code": "INVALID"}]


@pytest.mark.parametrize("client", (
    clients.KAFKA_PYTHON_3, clients.CONFLUENT, clients.FRANZ),
    ids=lambda c: c.name)
def test_members_and_rebalances(client, live, bootstrap, raw, topic):
    def members():
        return [r for r in live("live.members") if r["group_id"] == topic]

    def stable(count):
        """So many members, once the group is stable."""
        rows = members()
        return [r["state"] for r in rows] == ["Stable"] * count and rows

    def rebalances():
        return [r for r in live("live.rebalances") if r["group_id"] == topic]

    create(raw, topic, 4)
    begun = now()
    with Member(client, bootstrap, topic, topic) as one:
        one.wait_partitions(4, 60)
        with Member(client, bootstrap, topic, topic) as two:
            one.wait_partitions(2, 60)
            two.wait_partitions(2, 60)
            rows = until(lambda: stable(2))
            two.leave()
        one.wait_partitions(4, 60)
        left, = until(lambda: stable(1))
        one.leave()
    assert sorted(p for r in rows for p in r["assignment"][topic]) == [
        0, 1, 2, 3]
    for row in rows:
        assert begun <= row["joined_at"] <= now()
        assert row["client_host"] == "/127.0.0.1" and row["client_id"]
        assert row["instance_id"] is None
    assert left["assignment"] == {topic: [0, 1, 2, 3]}
    assert left in [{**r, "assignment": left["assignment"]} for r in rows]
    told = until(lambda: not members() and rebalances())
    assert told[0]["reason"] == "a member joined"
    assert "a member left" in {r["reason"] for r in told}
    assert [r["generation"] for r in told] == sorted(
        {r["generation"] for r in told})
    assert {"members": 2}.items() <= max(
        told, key=lambda r: r["members"]).items()
    assert all(r["duration_ms"] >= 0 and r["at"] >= begun for r in told)


def test_an_assignment_of_other_words_is_unknown(start_broker):
    """And a group that rebalances has none."""
    broker = start_broker(**{"coordinator.initial_rebalance_delay": "0"})
    for group, kind, given, expected in (
            ("a", "consumer", struct.pack(">hih1siii", 0, 1, 1, b"t", 1, 5, -1),
             {"t": [5]}),
            ("b", "consumer", b"all", None),
            ("c", "connect", struct.pack(">hii", 0, 0, -1), None),
            ("d", "consumer", b"", {}),
            ("e", "consumer", None, None)):
        with Connection(broker.bootstrap) as raw:
            joined = enter(raw, group, ProtocolType=kind)
            if given is not None:
                raw.call("SyncGroup", 3, GroupId=group, GenerationId=1,
                         MemberId=joined["MemberId"], Assignments=[{
                             "MemberId": joined["MemberId"],
                             "Assignment": given}])
        row, = [r for r in ask(f"{broker.dir()}/admin.sock",
                               {"verb": "live.members"})[:-1]
                if r["group_id"] == group]
        assert row["assignment"] == expected, group
        assert row["state"] == ("Stable" if given is not None
                                else "CompletingRebalance")


def test_connections(live, bootstrap):
    begun = now()
    with Connection(bootstrap, client_id="somebody") as one:
        address = ":".join(map(str, one.socket.getsockname()))

        def told():
            return [r for r in live("live.connections")
                    if r["address"] == address]
        row, = until(told)
        assert row == {**row, "client_id": None, "software": None,
                       "software_version": None, "requests": 0,
                       "last_request_at": None, "listener": "PLAINTEXT"}
        one.call("ApiVersions", 3, ClientSoftwareName="some.thing",
                 ClientSoftwareVersion="1.2")
        one.client_id = "x" * 300
        one.call("Metadata", 9, Topics=[])
        after, = told()
        assert begun <= row["opened_at"] <= after["last_request_at"] <= now()
        assert after == {
            **row, "software": "some.thing", "software_version": "1.2",
            "client_id": "x" * 255, "requests": 2,
            "principal": "User:ANONYMOUS", "mechanism": None, "tls": 0,
            "last_request_at": after["last_request_at"]}
    until(lambda: told() == [])


def test_producers(live, raw, topic):
    create(raw, topic, 3)
    begun = now()
    ids = [producer_id(raw) for _ in range(3)]
    for partition in 0, 2:
        for i, producer in enumerate(ids[partition:]):
            append(raw, topic, batch([b"a"] * (i + 1), producer=(
                producer, 0, 0)), partition=partition)
    rows = live("live.producers", topic=topic)
    assert [(r["partition"], r["producer_id"], r["epoch"], r["last_sequence"],
             r["last_offset"]) for r in rows] == [
        (0, ids[0], 0, 0, 0), (0, ids[1], 0, 1, 2), (0, ids[2], 0, 2, 5),
        (2, ids[2], 0, 0, 0)]
    assert all(begun <= r["last_at"] <= now() for r in rows)


def test_more_producers_than_a_loop_copies_at_a_time(start_broker):
    broker = start_broker(**{"limits.loops": "1"})
    ids = range(5000, 9200)
    with Connection(broker.bootstrap) as raw:
        create(raw, "t", 3, **{"tidemark.flush": "async"})
        for at in range(0, len(ids), 100):
            for i in ids[at:at + 100]:
                data = batch([b"x"], producer=(i, 0, 0))
                raw.send("Produce", 9, Acks=-1, TimeoutMs=10000, TopicData=[{
                    "Name": "t", "PartitionData": [
                        {"Index": p, "Records": data} for p in range(3)]}])
            for _ in range(100):
                raw.receive_frame()
    rows = ask(f"{broker.dir()}/admin.sock", {"verb": "live.producers"})
    assert [(r["partition"], r["producer_id"]) for r in rows[:-1]] == [
        (p, i) for p in range(3) for i in ids]


def test_settings(start_broker, tmp_path):
    config = tmp_path / "config.lua"
    config.write_text("limits = {\n  frame = '20MiB',\n}\n")
    broker = start_broker(CONFIG=str(config), **{"limits.idle": "1h"})
    rows = {r.pop("name"): r for r in ask(
        f"{broker.dir()}/admin.sock", {"verb": "live.settings"})[:-1]}
    assert rows["limits.frame"] == {
        "value": str(20 << 20), "source": "file", "file": str(config),
        "line": 2}
    assert rows["limits.idle"] == {
        "value": "3600000", "source": "--set", "file": None, "line": None}
    assert rows["node.rack"] == {
        "value": "", "source": "default", "file": None, "line": None}


def test_sync_waits_for_the_tables(start_broker):
    broker = start_broker()
    path = f"{broker.dir()}/admin.sock"
    with Connection(broker.bootstrap) as raw, contextlib.closing(
            sqlite3.connect(f"{broker.dir()}/meta.db")) as db:
        for i in range(30):
            create(raw, f"t{i}")
            assert ask(path, {"verb": "sync"}) == [{"done": True}]
            assert db.execute("select count(*) from topics").fetchone() == (
                i + 1,)
        db.execute("begin immediate")
        create(raw, "late")
        error, = ask(path, {"verb": "sync"})
        assert "meta.db" in error["error"] and "locked" in error["error"]
        db.execute("commit")
        until(lambda: ask(path, {"verb": "sync"}) == [{"done": True}])
        assert db.execute("select count(*) from topics").fetchone() == (31,)


def in_memory():
    """Where a broker's folder is best with very many files."""
    with contextlib.suppress(OSError):
        if shutil.disk_usage("/dev/shm").free > 1 << 30:
            return {"TMPDIR": "/dev/shm"}
    return {}


def test_20000_partitions_are_told_as_fast_as_they_are_read(start_broker):
    """On the broker's only loop, and others are served meanwhile: the last row
    tells what was produced after the first one had come."""
    broker = start_broker(**{"limits.loops": "1", **in_memory()})
    with Connection(broker.bootstrap, timeout=120) as raw, \
            socket.socket(socket.AF_UNIX) as reader:
        for name in "many", "more":
            create(raw, name, 10000)
        reader.settimeout(60)
        reader.connect(f"{broker.dir()}/admin.sock")
        reader.sendall(b'{"verb":"live.partitions"}\n')
        data = bytearray(reader.recv(1000))
        while not data.endswith(b'{"done":true}\n'):
            append(raw, "many", batch([b"x"]))
            append(raw, "more", batch([b"x"]), partition=9999)
            data += reader.recv(1 << 17)
    *rows, _ = (json.loads(line) for line in data.splitlines())
    assert [(r["topic"], r["partition"]) for r in rows] == [
        (name, p) for name in ("many", "more") for p in range(10000)]
    assert rows[0]["high_watermark"] == 0
    assert rows[-1]["high_watermark"] >= 5
    assert all(r["high_watermark"] == 0 for r in rows[1:-1])
