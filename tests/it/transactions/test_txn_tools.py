"""The operator's view of transactions: commands, SQL, metrics and backups."""
import contextlib
import json
import threading

import pytest

import calls
import txn
from backups import backup, restored, run
from http_clients import LISTENER, Pages, value
from node import Node
from secure import BOSS, running
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

LONG = {"timeout_ms": 600_000}


def rows(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


def test_an_operator_finds_and_aborts_a_transaction(start_broker):
    broker = start_broker(**LISTENER, **{"limits.slow_transaction": "1ms"})
    data, pages = broker.dir(), Pages(broker)

    def cli(*args, status=0):
        return run(*args, "--data", data, status=status)

    def sql(query):
        return [tuple(r.values()) for r in rows(cli("sql", "--json", query))]

    assert "No transaction is open" in cli("transaction", "list").stdout
    with (Connection(broker.bootstrap) as raw,
          txn.Producer(broker.bootstrap, "done").init() as done,
          txn.Producer(broker.bootstrap, "it's stuck", **LONG).init() as stuck):
        calls.create(raw, "orders", 2)
        done.send("orders", b"a").commit().await_markers()
        stuck.send("orders", b"b", b"c").send_offsets("g", {("orders", 1): 3})

        (row,) = rows(cli("transaction", "list", "--json"))
        assert row.items() >= {
            "transactional_id": "it's stuck", "state": "Ongoing",
            "producer_id": stuck.id, "pending_offsets": 1,
            "partitions": [{"topic": "orders", "partition": 0}]}.items()
        table = cli("transaction", "list", "--all").stdout.splitlines()
        assert "orders-0" in table[1] and "CompleteCommit" in table[2]
        assert sql("select last_stable_offset, high_watermark from partitions "
                   "where topic = 'orders'") == [(2, 4), (0, 0)]
        assert sql("select producer_id, transaction_first_offset "
                   "from producers where transaction_first_offset >= 0") == [
                       (stuck.id, 2)]
        metrics = pages.metrics()
        assert value(metrics, "transactions_open") == 1
        assert value(metrics, "transaction_oldest_age_seconds") > 0
        assert value(metrics, "topic_unstable_records", topic="orders") == 2
        for told in cli("cluster", "status"), cli("doctor", status=1):
            text = " ".join(told.stdout.split())
            assert "\"it's stuck\" began" in text
            assert "offset 2 of orders-0" in text
            assert 'has pending offsets of group "g"' in text
            assert "`tidemark transaction abort 'it'\\''s stuck'`" in text

        abort = "transaction", "abort"
        assert "no transactional id" in cli(*abort, "x", status=1).stderr
        assert "no open transaction" in cli(*abort, "done", status=1).stderr
        assert "--yes" in cli(*abort, "it's stuck", status=2).stderr
        cli(*abort, "it's stuck", "--dry-run")
        assert "is not open" in calls.ask(f"{data}/admin.sock", {
            "verb": "transaction.abort", "transactional_id": "it's stuck",
            "serial": row["serial"] + 1})[-1]["error"]
        assert stuck.describe()["TransactionState"] == "Ongoing"
        cli(*abort, "it's stuck", "--yes")
        stuck.await_state("CompleteAbort")
        assert stuck.settled(stuck.end_txn, True) != 0
        assert txn.read(raw, "orders") == [b"a"]
    metrics = pages.metrics()
    assert [value(metrics, name) for name in (
        "transactions_open", "transaction_commits_total",
        "transaction_aborts_total", "transaction_timeouts_total")] == [
            0, 1, 1, 0]
    assert value(metrics, "problems", kind="transaction") == 0
    partition = f"{data}/log/orders-0"
    assert [r["marker"] for r in rows(run("log", "dump", partition, "--json"))
            if "marker" in r] == ["commit", "abort"]
    assert " control ABORT," in run("log", "dump", partition).stdout


def test_only_the_transaction_that_holds_a_partition_is_named(start_broker):
    broker = start_broker(**{"limits.slow_transaction": "1ms"})

    def named():
        told = run("cluster", "status", "--data", broker.dir()).stdout
        return [line.split('"')[1] for line in told.splitlines()
                if line.startswith("transaction ")]

    with (Connection(broker.bootstrap) as raw,
          txn.Producer(broker.bootstrap, "two\nlines", **LONG).init() as first,
          txn.Producer(broker.bootstrap, "behind", **LONG).init() as second):
        calls.create(raw, "t")
        second.succeed(second.add_partitions, ("t", 0))
        first.send("t", b"a")
        second.send("t", b"b")
        assert until(named) == [r"two\nlines"]
        assert r"two\nlines" in run("transaction", "list", "--data",
                                    broker.dir()).stdout
        first.commit().await_markers()
        assert named() == ["behind"]
        assert r"two\nlines" in run("transaction", "abort", "two\nlines",
                                    "--data", broker.dir(), status=1).stderr


def test_users_see_and_abort_only_their_own_transactions():
    with running() as secure, contextlib.ExitStack() as stack:
        secure.add_user("ann", "--read", "orders")
        secure.run("acl", "allow", "User:ann", "write", "--transactional-id",
                   "ann-1")
        with secure.connect(BOSS) as boss:
            calls.create(boss, "orders")
            calls.create(boss, "hidden")
        for name in "ann-1", "secret":
            stack.enter_context(txn.Producer(
                secure.bootstrap, name, connect=lambda _: secure.connect(BOSS),
                **LONG)).init().send("orders", b"a").send(
                    "hidden", b"b").send_offsets("g", {("orders", 0): 1})
        ann = secure.remote("ann")
        listed = ann.run("transaction", "list", "--all", code=0)[1]
        assert "ann-1" in listed and "orders-0" in listed
        assert "secret" not in listed and "hidden" not in listed
        assert ann.rows("select transactional_id from transactions") == [
            {"transactional_id": "ann-1"}]
        assert ann.rows("select transactional_id, topic from "
                        "transaction_partitions") == [
            {"transactional_id": "ann-1", "topic": "orders"}]
        assert ann.rows("select * from transaction_offsets") == []
        assert "access denied" in ann.run(
            "transaction", "abort", "secret", "--yes", code=1)[2]
        ann.run("transaction", "abort", "ann-1", "--yes", code=0)
        until(lambda: "User:ann" in secure.run(
            "sql", "select principal from audit where event = 'change' and "
            "request = 'transaction.abort' and resource = 'ann-1'"))


def move(producer, number):
    """Transaction `number` writes to both partitions, after an aborted one."""
    producer.send("out", b"aborted").abort()
    for partition in 0, 1:
        producer.send("out", b"%d" % number, partition=partition)
    producer.send_offsets("g", {("in", 0): number + 1}).commit()


@txn.protocols
def test_a_backup_under_load_restores_whole_transactions(tmp_path, new):
    folder, stop, moved = tmp_path / "backup", threading.Event(), []

    def work():
        while not stop.is_set():
            move(busy, len(moved))
            moved.append(True)

    with (Node() as node, node.start().connect() as raw,
          txn.Producer(node.bootstrap, "busy", new=new).init() as busy,
          txn.Producer(node.bootstrap, "open", **LONG).init() as waiting):
        calls.create(raw, "out", 2)
        calls.create(raw, "in")
        calls.append(raw, "in", txn.records.batch([b""] * 20_000))
        waiting.send("out", b"open").send_offsets("h", {("in", 0): 1})
        worker = threading.Thread(target=work)
        worker.start()
        try:
            until(lambda: len(moved) >= 3)
            backup(node, folder)
            before = len(moved)
            backup(node, folder)
        finally:
            stop.set()
            worker.join()
    run("log", "check", folder)
    with restored(folder) as copy, copy.connect() as raw:
        error, count = until(lambda: (
            found := txn.stable_offset(raw, "g", "in"))[1] >= 0 and found)
        assert error == 0 and count >= before
        assert txn.stable_offset(raw, "h", "in") == (0, -1)
        for partition in 0, 1:
            assert txn.read(raw, "out", partition, until=count) == [
                b"%d" % number for number in range(count)]
        waiting.bootstrap = copy.bootstrap
        with waiting:
            assert waiting.settled(waiting.end_txn, True) != 0
            waiting.init().send("out", b"again").commit()
        assert txn.read(raw, "out", until=count + 1)[-1] == b"again"
        run("log", "check", copy.data)
