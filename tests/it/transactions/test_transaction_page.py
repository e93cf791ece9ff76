"""The examples of core/docs/transactions.md work as they stand in the page."""
import collections
import json
import subprocess

import pytest

import calls
import records
import txn
from clients import BUILD
from heartbeats import Member
from pages import Reader, blocks, page
from proxy import Cut, Proxy
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

PAGE = "core/docs/transactions.md"
ORDERS = 1000


class Faults:
    """Hooks for a proxy. Each fault hits one transaction of the pipeline."""

    def __init__(self):
        self.worker = None
        self.answers = collections.Counter()

    def kill(self):
        self.worker.kill()
        raise Cut

    def offsets_sent(self, answer):
        self.answers["offsets"] += 1
        if self.answers["offsets"] == 2:  # as after a rebalance
            for partition in answer["Topics"][0]["Partitions"]:
                partition["ErrorCode"] = txn.ILLEGAL_GENERATION
        elif self.answers["offsets"] == 4:
            self.kill()

    def ended(self, answer):
        self.answers["ends"] += answer["ErrorCode"] == 0
        if answer["ErrorCode"] == 0 and self.answers["ends"] == 5:
            self.kill()  # it never learns that it has committed


def test_the_pipeline_bills_each_order_once(tmp_path, start_broker):
    broker = start_broker(**{"coordinator.initial_rebalance_delay": "0s"})
    program, = blocks(page(PAGE), "python")
    faults = Faults()
    with Connection(broker.bootstrap) as raw, Proxy(broker.bootstrap, answers={
            "TxnOffsetCommit": faults.offsets_sent,
            "EndTxn": faults.ended}) as proxy:
        (tmp_path / "billing.py").write_text(
            program.replace("localhost:9092", proxy.bootstrap))
        calls.create(raw, "bookings", 2)
        calls.create(raw, "bills")
        for partition in 0, 1:
            calls.append(raw, "bookings", records.batch([
                json.dumps({"id": n, "price": n, "quantity": 3}).encode()
                for n in range(partition, ORDERS, 2)]), partition=partition)

        def start():
            faults.worker = subprocess.Popen(
                [BUILD / "new/bin/python", tmp_path / "billing.py", "1"])

        try:
            for _ in range(2):
                start()
                assert faults.worker.wait(100) == -9
            start()
            until(lambda: calls.committed(raw, "billing") == {
                ("bookings", p): ORDERS // 2 for p in (0, 1)}, 100)
        finally:
            faults.worker.kill()
            faults.worker.wait()
        invoices = map(json.loads, txn.read(raw, "bills", until=ORDERS))
        assert sorted((i["order"], i["total"]) for i in invoices) == [
            (n, 3 * n) for n in range(ORDERS)]
        assert "abort" in map(txn.marker, records.batches(
            calls.fetch(raw, "bills")["Records"]))


@pytest.mark.slow
def test_the_pipeline_skips_no_order_with_the_consumer_protocol(
        tmp_path, start_broker):
    """The worker loses one of two partitions while it gathers a batch."""
    broker = start_broker()
    program, = blocks(page(PAGE), "python")
    (tmp_path / "billing.py").write_text(program.replace(
        "localhost:9092", broker.bootstrap).replace(
            '"group.id"', '"group.protocol": "consumer", "group.id"'))
    sent = []

    def send_until(ready):
        def step():
            for partition in 0, 1:
                order = {"id": len(sent), "price": 1, "quantity": 1}
                calls.append(raw, "bookings", records.batch([
                    json.dumps(order).encode()]), partition=partition)
                sent.append(order["id"])
            return ready()
        until(step, 100)

    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "bookings", 2)
        calls.create(raw, "bills")
        with subprocess.Popen([BUILD / "new/bin/python",
                               tmp_path / "billing.py", "1"]) as worker:
            try:
                send_until(lambda: calls.committed(raw, "billing"))
                other = Member(raw, "billing", ["bookings"])
                send_until(lambda: other.beat().owned)
                other.leave()
                send_until(lambda: True)
                until(lambda: len(sent) == sum(
                    calls.committed(raw, "billing").values()), 100)
            finally:
                worker.kill()
        invoices = map(json.loads, txn.read(raw, "bills", until=len(sent)))
        assert sorted(invoice["order"] for invoice in invoices) == sent


def test_the_commands_find_and_abort_a_transaction(tmp_path, start_broker):
    reader = Reader(tmp_path).serve(start_broker)
    with Connection(reader.broker.bootstrap) as raw, txn.Producer(
            reader.broker.bootstrap, "billing-1", timeout_ms=600000) as stuck:
        calls.create(raw, "bills")
        stuck.init().send("bills", b"{}")
        reader.warning = "An abort discards .*\\n"
        reader.follow(page(PAGE))
        stuck.await_state("CompleteAbort")
