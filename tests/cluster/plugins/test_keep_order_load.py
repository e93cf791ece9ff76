"""An operator changes a topic with `keep_order` four times under load. No
client restarts or gets an error, and each reader keeps each customer's order."""
import contextlib
import json
import random
import shutil
import signal

import clients
import eras
import share_workers
import txn
from cluster import until
from eras import Era, Rule
from reader_check import Ledger, Stored, check_processed, summary
from workload import Worker
from writer_process import WriterProcess

CUSTOMERS, LARGE = 40, 7
FIRST, GROWN = Rule(2), Rule(6)
SPLIT, SHRUNK = Rule(6, large=LARGE), Rule(6, active=3)
PRODUCERS = "java", "kafka-python-3", "confluent-kafka"
READERS = """
topics.copies = {}
pipelines = { copy = { from = "orders", to = "copies" } }
groups = { jobs = { queue = { start = "earliest", router = "by-key",
                              lock = "60s" } } }
"""


def config(rule):
    return "topics = {}\n" + rule.declaration("orders") + READERS


class Shop(Worker):
    """Sends at a steady rate, and lets its client choose the partition."""

    def __init__(self, cluster, client):
        self.ledger = Ledger("orders", lambda key, _: FIRST.home(key))
        self.chance = random.Random(client)
        name = f"shop-{client}"
        self.client = WriterProcess(cluster, client, name, self.on_report)
        super().__init__(name)

    def step(self):
        for _ in range(4 * self.client.ready.is_set()):
            number = len(self.ledger.sent)
            customer = (LARGE if self.chance.random() < 0.06
                        else self.chance.randrange(CUSTOMERS))
            self.ledger.add(self.name, customer,
                            f"{self.name} {number}".encode(),
                            subject=customer).reported_at = None
            self.client.send(number, "orders", -1, customer)

    def on_report(self, number, error):
        record = self.ledger.sent[number]
        record.reported_at, record.error = 0, error

    def close(self):
        self.ended.set()
        self.client.kill()


class Group(Worker):
    """One member that commits after processing. It stalls most of the time,
    because a reader without lag keeps its order by luck."""

    def __init__(self, cluster, client):
        self.member = clients.Member(client, cluster.bootstrap, "orders",
                                     client.name)
        super().__init__(client.name)

    def step(self):
        assert self.member.process.poll() is None, self.member.errors
        if self.member.records:
            self.member.process.send_signal(signal.SIGSTOP)
            self.ended.wait(0.5)
            self.member.process.send_signal(signal.SIGCONT)

    def values(self):
        return [value for _, _, value in self.member.records]

    def close(self):
        self.ended.set()
        self.member.__exit__()


class Queue(Worker):
    """A share consumer of Java that accepts each job after processing it."""
    INTERVAL = 0.02

    def __init__(self, cluster):
        self.driver = share_workers.start_driver(clients.JAVA)
        self.worker = share_workers.Worker(self.driver, cluster.bootstrap,
                                           "jobs", "orders")
        self.jobs = []
        super().__init__("queue")

    def step(self):
        self.jobs += self.worker.finish(self.worker.poll())

    def values(self):
        return [job.value.encode() for job in self.jobs]

    def close(self):
        self.ended.set()
        self.driver.__exit__()


class Load:
    """The producers and the readers of the topic."""

    def __init__(self, cluster, stack):
        def own(worker):
            return stack.enter_context(contextlib.closing(worker))

        self.cluster = cluster
        self.shops = [own(Shop(cluster, client)) for client in PRODUCERS]
        self.readers = [own(Group(cluster, clients.JAVA)),
                        own(Group(cluster, clients.CONFLUENT)),
                        own(Queue(cluster))]

    def sent(self):
        return [record for shop in self.shops for record in shop.ledger.sent]

    def processed(self):
        """By reader. The pipeline's target has one partition, and each of its
        records is in a transaction."""
        copies = self.cluster.at_leader("copies", 0, lambda connection: (
            txn.fetch(connection, "copies")))
        return {"pipeline": [value for *_, value in txn.visible(copies)],
                **{reader.name: reader.values() for reader in self.readers}}

    def wait_processed(self, values):
        def is_done():
            for worker in *self.shops, *self.readers:
                if worker.error:
                    raise worker.error
            return all(values <= set(got) for got in self.processed().values())
        until("all readers have the records", is_done, 90, pause=0.3)

    def wait_progress(self):
        """Until all readers have a later record of each producer."""
        self.wait_processed({
            f"{shop.name} {len(shop.ledger.sent) + 40}".encode()
            for shop in self.shops})

    def finish(self):
        for shop in self.shops:
            shop.finish()
            shop.client.finish()
        with contextlib.suppress(TimeoutError):  # the checker names the records
            self.wait_processed({record.values[0] for record in self.sent()})
        for reader in self.readers:
            reader.finish()


def test_all_readers_keep_their_order_through_four_changes(new_cluster):
    def apply(node, rule):
        cluster.configure(config(rule))
        node.cli("apply", "--yes", "--data", node.data)
        load.wait_progress()

    cluster = new_cluster(3, config(FIRST))
    (cluster.plugins / f"{eras.PLUGIN_NAME}.lua").write_text(eras.PLUGIN)
    shutil.copy(clients.ROOT / "plugins/by-key.lua", cluster.plugins)
    cluster.start().wait_in_sync("orders", "copies", copies=3)
    one, two, three = cluster
    with contextlib.ExitStack() as stack:
        load = Load(cluster, stack)
        load.wait_progress()
        until("all four readers have offsets", lambda: one.sql(
            "select count(*) from offsets where topic = 'orders'") == [(8,)])
        apply(one, GROWN)
        apply(two, SPLIT)
        three.cli("plugin", "rollback", eras.PLUGIN_NAME, "--topic", "orders",
                  "--yes", "--data", three.data)
        load.wait_progress()
        apply(one, SHRUNK)
        load.finish()

    sent = load.sent()
    verdicts = {name: summary(check_processed(sent, values))
                for name, values in load.processed().items()}
    assert not any(verdicts.values()), f"of {len(sent)} records: {verdicts}"
    barriers = one.sql("select new_value from topic_history where topic = "
                       "'orders' and name = 'barrier' order by log_index")
    history = [Era(FIRST), *(
        Era(rule, json.loads(ends)) for rule, (ends,) in
        zip((GROWN, SPLIT, GROWN, SHRUNK), barriers, strict=True))]
    customers = {record.values[0]: record.key_bytes for record in sent}
    stored = [Stored(("orders", index), offset, customers.get(value), value)
              for index in range(GROWN.partitions)
              for offset, value in cluster.read("orders", index)]
    problems = eras.check_stored(sent, stored, history)
    assert not problems, f"{summary(problems)}; the first: {problems[0]}"
