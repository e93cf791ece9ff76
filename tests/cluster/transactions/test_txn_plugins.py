"""Transactions through a partitioner and a serializer, on brokers that fail."""
import concurrent.futures
import contextlib
import itertools
import threading

import pytest

import calls
import clients
import network
import txn
from cluster import RETRIABLE, until
from coordinating import Producer, create
from partitioning import reassign
from sifting import write_plugins
from transactor import Transactor
from txn_lanes import HOMES, PLUGINS, SETTINGS, committed, mixed, placed

TOPIC = "orders"
POLICY_VIOLATION = 44


class Worker:
    """Commits two of three transactions. After an error it starts a new
    producer, as an application would."""

    def __init__(self, driver, bootstrap):
        self.driver, self.bootstrap = driver, bootstrap
        self.commits, self.unknown = [], []  # numbers of transactions
        self.over = threading.Event()

    def open(self):
        until("a producer starts", lambda: self.driver.attempt(
            "open", "p", self.bootstrap, "worker", 60000) == "ok")

    def transact(self, n):
        steps = [("begin", "p"), *(
            ("send", "p", TOPIC, n % HOMES, v.decode()) for v in mixed(n))]
        if any(self.driver.attempt(*step) != "ok" for step in steps):
            return False
        if n % 3 == n // 3 % 3:
            return self.driver.attempt("abort", "p") == "ok"
        done = self.driver.attempt("commit", "p") == "ok"
        (self.commits if done else self.unknown).append(n)
        return done

    def run(self):
        self.open()
        for n in itertools.count():
            if self.over.is_set():
                break
            if not self.transact(n):
                self.open()
        self.open()  # returns when all markers are stored


@pytest.mark.parametrize("client", [
    clients.CONFLUENT, pytest.param(clients.JAVA, marks=pytest.mark.slow)],
    ids=lambda client: client.name)
def test_each_broker_is_killed_under_transactions(new_cluster, client):
    cluster = new_cluster(3, f"topics = {{ {TOPIC} = {{ {SETTINGS} }} }}")
    write_plugins(cluster.plugins, **PLUGINS)
    cluster.start()

    def wait_progress():
        mark = len(worker.commits)
        until("transactions commit", lambda: running.done() or
              len(worker.commits) > mark + 3, 120)

    def wait_in_sync():
        cluster.wait_in_sync(TOPIC, TOPIC + ".dlq", copies=3)

    def read():
        with contextlib.ExitStack() as stack:
            return committed(lambda *where: stack.enter_context(
                cluster.leader(*where).connect()), TOPIC)

    wait_in_sync()
    with (concurrent.futures.ThreadPoolExecutor() as pool,
          Transactor(client) as driver):
        worker = Worker(driver, ",".join(node.bootstrap for node in cluster))
        running = pool.submit(worker.run)
        try:
            for node in cluster:
                wait_progress()
                node.kill()
                wait_progress()
                cluster.start(node)
                wait_in_sync()
        finally:
            worker.over.set()
        running.result()
    *homes, letters = read()
    shown = [n for n in sorted(worker.commits + worker.unknown)
             if n in worker.commits or mixed(n)[0] in homes[0]]
    *wanted, dead = placed([value for n in shown for value in mixed(n)])
    assert homes == wanted
    assert sorted(letters) == sorted(dead)


def test_a_replaced_leader_acknowledges_no_duplicate(new_cluster):
    """After an abort, kafkajs and librdkafka can use the sequence of a batch
    whose answer was lost for other records. A leader that is cut off still has
    the gate of the aborted transaction, and takes them for a retry."""
    cluster = new_cluster(3, f"topics = {{ {TOPIC} = {{ {SETTINGS} }} }}",
                          network=network.cuttable)
    write_plugins(cluster.plugins, **PLUGINS)
    cluster.start().wait_in_sync(TOPIC, TOPIC + ".dlq", copies=3)
    lane = min(range(HOMES), key=lambda index: (
        cluster.leader(TOPIC, index) is cluster.controller()))
    old = cluster.leader(TOPIC, lane)
    plain = create(cluster, [old, *cluster.others(old)])
    # Topic, partition and home: the records stay, move, and meet no plugin.
    cases = [(TOPIC, lane, lane), (TOPIC, lane, (lane + 1) % HOMES),
             (plain, 0, 0)]

    def produce(connection, case, tag):
        topic, index, home = case
        p = producers[case]
        data = p.batch(topic, b"keep %d %s" % (home, tag), partition=index)
        return calls.produce(connection, topic, data, 9, index,
                             TransactionalId=p.transactional_id)

    def produce_at_old(case):
        with old.connect() as connection:
            return produce(connection, case, b"lost")["ErrorCode"]

    with contextlib.ExitStack() as stack:
        producers = {c: stack.enter_context(Producer(cluster)) for c in cases}
        for case, p in producers.items():
            p.succeed(p.add_partitions, case[:2])
            for _ in "sent", "repeated":
                cluster.at_leader(*case[:2], lambda connection, c=case: produce(
                    connection, c, b"aborted"))
        cluster.network.isolate(old)
        # It cannot tell whether the abort below has happened. Asking it first
        # is sure to reach it before it notices the cut and stops leading.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            errors = list(pool.map(produce_at_old, cases))
        assert set(errors) <= RETRIABLE, errors
        cluster.wait_brokers()
        for case, p in producers.items():
            p.abort().succeed(p.add_partitions, case[:2])
        for case in cases:
            with cluster.leader(*case[:2]).connect() as connection:
                assert until("a final answer", lambda c=case, at=connection: (
                    error := produce(at, c, b"lost")["ErrorCode"]
                ) not in RETRIABLE and [error]) == [
                    txn.OUT_OF_ORDER_SEQUENCE_NUMBER]


@pytest.mark.slow
def test_every_broker_reports_the_limit_of_partitions(new_cluster):
    """The controller's refusal of a Join is final for other leaders too."""
    def refusal(topic, partition, home):
        data = p.batch(topic, b"keep %d a" % home, partition=partition)
        part = until("a final answer", lambda: (
            part := p.produce_batch(topic, data, partition)
        )["ErrorCode"] not in RETRIABLE and part)
        assert "limits.transaction_partitions" in part["ErrorMessage"]
        return part["ErrorCode"]

    cluster = new_cluster(3, f"topics = {{ {TOPIC} = {{ {SETTINGS} }} }}",
                          **{"limits.transaction_partitions": 1})
    write_plugins(cluster.plugins, **PLUGINS)
    cluster.start().create("plain", HOMES)
    cluster.wait_in_sync(TOPIC, TOPIC + ".dlq", "plain", copies=3)
    with txn.Producer(cluster[1].bootstrap, "id", new=True) as p:
        for full in range(HOMES):
            lane = (full + 1) % HOMES
            p.init().send(TOPIC, b"keep %d a" % lane, partition=lane)
            assert refusal("plain", full, full) == POLICY_VIOLATION
            assert refusal(TOPIC, full, full) == POLICY_VIOLATION
            assert refusal(TOPIC, lane, full) == POLICY_VIOLATION


@pytest.mark.slow
def test_parts_of_a_transaction_take_a_detour(new_cluster):
    """The link from the lane to its homes is cut, so the controller passes the
    parts on."""
    cluster = new_cluster(3, f"topics = {{ {TOPIC} = {{ {SETTINGS} }} }}",
                          network=network.cuttable)
    write_plugins(cluster.plugins, **PLUGINS)
    one, other = cluster.start().others(cluster.controller())
    cluster.wait_in_sync(TOPIC, copies=3)
    reassign(cluster, [one.id], [other.id], [other.id])
    with txn.Producer(one.bootstrap, "id", timeout_ms=600000) as p:
        p.init().send(TOPIC, b"keep 1 before")
        cluster.network.cut(one, other)
        data = p.batch(TOPIC, b"keep 1 after", b"keep 2 after")
        cluster.at_leader(TOPIC, 0, lambda _: p.produce_batch(TOPIC, data))
        p.commit().await_markers().init()
        p.send(TOPIC, b"keep 1 aborted").abort().await_markers()
    with other.connect() as raw:
        assert [txn.read(raw, TOPIC, home) for home in (1, 2)] == [
            [b"keep 1 before", b"keep 1 after"], [b"keep 2 after"]]
