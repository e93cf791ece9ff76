"""meta.db beside the broker that writes it: what it shows, when, and that
neither ever stands in the other's way."""
import base64
import contextlib
import sqlite3
import threading
import time

import pytest

import clients
from calls import append, ask, commit, committed, create, delete
from group_calls import beat, delete_groups, delete_offsets, enter, sync
from meta_db import database, rows_now, select, wait_rows
from records import batch
from wire import Connection

pytestmark = pytest.mark.ours


@pytest.fixture
def start_broker(start_broker):
    """Waits for the tables, which follow a moment after the first start."""
    def start(**settings):
        broker = start_broker(**settings)
        ask(f"{broker.dir()}/admin.sock", {"verb": "sync"})
        return broker
    return start


def shown_after_ms(broker, query, values, expected):
    """For how long from now the query was seen to give something else. A
    delay of this process does not count."""
    begun = asked = missed = time.monotonic()
    while (rows := rows_now(broker, query, *values)) != expected:
        missed, asked = asked, time.monotonic()
        assert asked - begun < 30, (rows, expected)
    return (missed - begun) * 1000


def test_a_change_is_there_10_ms_after_its_answer(start_broker):
    """The median of many, because the slowest show the machine's load."""
    broker = start_broker()
    waits = []
    with Connection(broker.bootstrap) as raw:
        for i in range(15):
            topic_id = create(raw, f"t{i}", 2)["TopicId"]
            shown = base64.urlsafe_b64encode(topic_id.bytes).decode()
            waits.append(shown_after_ms(
                broker, "select topic_id from topics where name = ?",
                (f"t{i}",), [(shown.rstrip("="),)]))
            assert commit(raw, "g", f"t{i}", i, partition=1) == 0
            waits.append(shown_after_ms(
                broker, 'select "offset", metadata from offsets where '
                "group_id = 'g' and topic = ? and partition = 1",
                (f"t{i}",), [(i, "note")]))
    assert sorted(waits)[len(waits) // 2] < 10, waits


COLUMNS = {
    "topics": "name topic_id",
    "topic_configs": "topic name value",
    "partitions": "topic partition leader leader_epoch replicas isr",
    "brokers": "broker_id",
    "producer_ids": "",
    "coordinators": "",
    "groups": "group_id generation protocol leader",
    "offsets": "group_id topic partition offset leader_epoch metadata"
               " committed_at",
    "config_history": "",
}


def test_every_table_has_its_rows(start_broker, tmp_path):
    """Of a broker with a config, a topic, a producer and a group."""
    config = tmp_path / "config.lua"
    config.write_text("topics = { users = { partitions = 2,\n"
                      "  config = { ['retention.ms'] = '1d' } } }\n")
    broker = start_broker(CONFIG=str(config), **{
        "coordinator.initial_rebalance_delay": "0s"})
    clients.CONFLUENT.produce(
        broker.bootstrap, "users", clients.plain_records("x", 3), idempotent=1)
    with Connection(broker.bootstrap) as raw:
        joined = enter(raw, "crew")
        sync(raw, "crew", joined, [(joined["MemberId"], b"all")])
        assert commit(raw, "crew", "users", 3, MemberId=joined["MemberId"],
                      GenerationIdOrMemberEpoch=joined["GenerationId"]) == 0
    wait_rows(broker, "select group_id, topic, partition, offset, metadata"
              " from offsets", [("crew", "users", 0, 3, "note")])
    with database(broker) as db:
        for table, columns in COLUMNS.items():
            cursor = db.execute(f"select * from {table}")
            there = {c[0] for c in cursor.description}
            assert set(columns.split()) <= there, (table, there)
            assert cursor.fetchall(), table
    assert ("users", "retention.ms", "86400000") in select(
        broker, "select topic, name, value from topic_configs")
    assert select(broker, "select generation, protocol, leader from groups"
                  ) == [(1, "range", joined["MemberId"])]


def test_the_tables_say_who_asked(start_broker, tmp_path):
    config = tmp_path / "config.lua"
    config.write_text("topics = {\n  users = { partitions = 2,\n"
                      "    config = { ['retention.ms'] = '1d' } } }\n")
    broker = start_broker(CONFIG=str(config))
    by = "by_principal, by_client_id, by_address, by_file, by_line"
    with Connection(broker.bootstrap, client_id="it") as raw:
        host, port = raw.socket.getsockname()
        client = ("User:ANONYMOUS", "it", f"{host}:{port}", None, None)
        create(raw, "mine", **{"retention.ms": "5"})
        file = (None, None, None, str(config), 2)
        wait_rows(broker, f"select name, {by} from topics order by name",
                  [("mine", *client), ("users", *file)])
        wait_rows(broker, f"select topic, {by} from config_history"
                  " order by topic", [("mine", *client), ("users", *file)])
        delete(raw, "mine")
        wait_rows(broker, f"select name, {by} from deleted_topics",
                  [("mine", *client)])
        wait_rows(broker, "select source, by_client_id from config_history"
                  " where topic = 'mine'", [("client", "it"), ("delete", "it")])
        for partition in (0, 1):
            assert commit(raw, "crew", "users", 3 + partition,
                          partition=partition) == 0
        assert delete_offsets(raw, "crew", users=[0]) == ({("users", 0): 0}, 0)
        assert delete_groups(raw, "crew") == {"crew": 0}
        wait_rows(broker, "select group_id, topic, partition, offset,"
                  f" deleted_at > 0, {by} from deleted_groups",
                  [("crew", "users", 0, 3, 1, *client),
                   ("crew", "users", 1, 4, 1, *client),
                   ("crew", None, None, None, 1, *client)])


def test_the_history_has_every_change_of_a_topic(start_broker):
    broker = start_broker()
    with Connection(broker.bootstrap, client_id="it") as raw:
        host, port = raw.socket.getsockname()
        create(raw, "t", **{"retention.ms": "5"})
        for operation, value in ((0, "6"), (0, "6"), (1, None)):
            answer = raw.call("IncrementalAlterConfigs", 1, Resources=[{
                "ResourceType": 2, "ResourceName": "t", "Configs": [{
                    "Name": "retention.ms", "ConfigOperation": operation,
                    "Value": value}]}], ValidateOnly=False)
            assert answer["Responses"][0]["ErrorCode"] == 0
        answer = raw.call("CreatePartitions", 3, TimeoutMs=1000, Topics=[{
            "Name": "t", "Count": 3, "Assignments": None}], ValidateOnly=False)
        assert answer["Results"][0]["ErrorCode"] == 0
    who = ("client", "User:ANONYMOUS", "it", f"{host}:{port}")
    wait_rows(broker, "select name, old_value, new_value, source, "
              "by_principal, by_client_id, by_address from config_history",
              [("retention.ms", None, "5", *who),
               ("retention.ms", "5", "6", *who),
               ("retention.ms", "6", None, *who),
               ("partitions", "1", "3", *who)])
    assert select(broker, "select partitions from topics") == [(3,)]
    assert select(broker, "select count(*) from partitions") == [(3,)]
    assert select(broker, "select count(*) from topic_configs") == [(0,)]


def test_plugins_and_their_errors_are_tables(start_broker, tmp_path):
    source = 'return function(key)\n  error("no region")\nend\n'
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/by-region.lua").write_text(source)
    config = tmp_path / "config.lua"
    config.write_text("topics = { orders = { partitions = 2,\n"
                      "  partitioner = { 'by-region', on_error = 'keep' } } }")
    broker = start_broker(CONFIG=str(config))
    wait_rows(broker, "select topic, stage, plugin, generation, mode, by_file,"
              " by_line from plugin_attachments",
              [("orders", "partitioner", "by-region", 1, "live",
                str(config), 2)])
    assert select(broker, "select text from plugins join plugin_files"
                  " on plugin = plugins.name where latest") == [(source,)]
    with Connection(broker.bootstrap, client_id="it") as raw:
        append(raw, "orders", batch([b"a", b"b"]), partition=1)
        wait_rows(broker, "select topic, partition, record, plugin, generation,"
                  " client_id, line, message, count from plugin_errors",
                  [("orders", 1, 0, "by-region", 1, "it", 2, "no region", 2)])
        delete(raw, "orders")
    wait_rows(broker, "select name from topics", [])
    assert select(broker, "select topic from plugin_attachments") == [
        ("orders",)]  # for the next topic of that name


def test_readers_beside_a_broker_that_writes_are_never_refused(start_broker):
    broker = start_broker()
    path = f"file:{broker.dir()}/meta.db?mode=ro"
    over = threading.Event()
    reads, refused = [], []

    def read():
        while not over.is_set():
            try:
                db = sqlite3.connect(path, uri=True, timeout=0)
                reads.append(db.execute(
                    "select count(*) from topics").fetchone()[0])
                db.close()
            except sqlite3.Error as e:
                refused.append(e)

    thread = threading.Thread(target=read)
    thread.start()
    with Connection(broker.bootstrap) as raw:
        for i in range(100):
            create(raw, f"t{i}")
        while len(reads) < 50 and not refused:
            create(raw, f"more-{len(reads)}-{time.monotonic_ns()}")
    over.set()
    thread.join()
    assert refused == [] and reads == sorted(reads)


# Both keep what they began for as long as the test wants: sqlite3 left open
# in another terminal. The writer is what nobody should be, and waits for
# its turn as long as it must.
HELD = {
    "a reader": ("ro", "begin"),
    "a writer": ("rw", "begin immediate"),
}


@pytest.mark.parametrize("who", HELD)
def test_a_transaction_that_stays_open_holds_nothing_up(who, start_broker):
    """Topics, offsets, a clean stop and a start beside it."""
    broker = start_broker()
    mode, begin = HELD[who]
    with Connection(broker.bootstrap) as raw:
        create(raw, "before")

    @contextlib.contextmanager
    def held():
        with database(broker, mode, isolation_level=None, timeout=60) as db:
            db.execute(begin)
            before = db.execute("select count(*) from topics").fetchall()
            yield
            assert before == db.execute(
                "select count(*) from topics").fetchall()
            db.execute("rollback")

    with held(), Connection(broker.bootstrap) as raw:
        for i in range(20):  # answers do not wait for it
            create(raw, f"beside-{i}")
            assert commit(raw, "g", f"beside-{i}", i) == 0
        assert committed(raw, "g")["beside-19", 0] == 19
        time.sleep(2)
        assert commit(raw, "g", "before", 7) == 0
    wait_rows(broker, "select count(*) from topics", [(21,)])
    with held():
        with Connection(broker.bootstrap) as raw:
            create(raw, "last")
        broker.run("stop", broker.handle)
        broker.assert_clean()
        broker.restart()
        with Connection(broker.bootstrap) as raw:
            create(raw, "after")
            assert committed(raw, "g")["before", 0] == 7
    wait_rows(broker, "select count(*) from topics where name in"
              " ('before', 'beside-19', 'last', 'after')", [(4,)])
    assert select(broker, "pragma integrity_check") == [("ok",)]


def test_heartbeats_are_written_nowhere(start_broker):
    """Neither to meta.db nor to the quorum's log."""
    broker = start_broker(**{"coordinator.initial_rebalance_delay": "0s"})
    folder = clients.pathlib.Path(broker.dir())

    def files():
        return {p: (p.stat().st_size, p.stat().st_mtime_ns)
                for p in (*folder.glob("quorum/**/*"), *folder.glob("meta.*"))
                if p.is_file()}

    with Connection(broker.bootstrap) as raw:
        joined = enter(raw, "g")
        sync(raw, "g", joined, [(joined["MemberId"], b"all")])
        wait_rows(broker, "select generation from groups", [(1,)])
        time.sleep(2)  # what is put off by a second has been done
        before = files()
        for _ in range(100):
            assert beat(raw, "g", joined) == 0
        time.sleep(2)
        assert files() == before
