"""Random faults on both sides of a mirror, under transactions and trims.
SEED=N chooses the faults, and FAULTS=N their number."""
import os
import random
import time

import confluent_kafka
import mirrors
import pytest
import txn
from cluster import until
from workload import Worker

PARTITIONS = 100


class Transactions(Worker):
    """Commits or aborts a few records in each step."""
    INTERVAL = 0.01

    def __init__(self, cluster, seed):
        self.chance = random.Random(seed)
        self.bootstrap = cluster.bootstrap
        self.producer, self.count = None, 0
        super().__init__()

    def step(self):
        try:
            self.transact()
        except confluent_kafka.KafkaException:
            self.producer = None

    def transact(self):
        if self.producer is None:
            self.producer = confluent_kafka.Producer({
                "bootstrap.servers": self.bootstrap, "transactional.id": "id",
                "compression.type": "lz4", "log_level": 0})
            self.producer.init_transactions(20)
        self.producer.begin_transaction()
        for _ in range(20):
            self.producer.produce("t", f"{self.count} " * 50,
                                  partition=self.chance.randrange(PARTITIONS))
        self.producer.flush(20)
        self.chance.choice([self.producer.commit_transaction,
                            self.producer.abort_transaction])(20)
        self.count += 1

    def await_more(self):
        wanted = self.count + 10
        until("more transactions", lambda: self.count >= wanted, 120)


def aborted(cluster, index, start):
    """The first offsets of the aborted transactions, and the stable end."""
    part = cluster.at_leader(
        "t", index, lambda raw: txn.fetch(raw, "t", start, index))
    firsts = {a["FirstOffset"] for a in part["AbortedTransactions"] or ()}
    return {first for first in firsts if first > start}, part[
        "LastStableOffset"]


def await_same(source, copy, index):
    """Returns the log start. Preferred leaders may take over at any time."""
    def same():
        wanted, found = (
            mirrors.log_of(side.leader("t", index).bootstrap, "t", index, bits)
            for side, bits in ((source, mirrors.PRODUCER_BITS), (copy, 0)))
        return wanted == found and found

    return until(f"t-{index} is the same on both sides", same)[0]


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_the_copy_is_exact_after_faults_on_both_sides(new_cluster):
    seed = int(os.environ.get("SEED", "1"))
    chance = random.Random(seed)
    source = new_cluster().start()
    source.create("t", PARTITIONS)
    copy = new_cluster(config=mirrors.setting(source.bootstrap)).start()
    load = Transactions(source, seed)
    for _ in range(int(os.environ.get("FAULTS", "8"))):
        load.await_more()
        cluster = chance.choice([source, copy])
        node = chance.choice(cluster.nodes)
        chance.choice([node.kill, node.kill, node.stop, node.pause])()
        time.sleep(chance.uniform(0, 5))
        if cluster is copy:
            source[1].cli("topic", "trim", "t", "--before", "end", "--yes",
                          "--partition", chance.randrange(10), status=None)
        if node.paused:
            node.resume()
        cluster.start()
        cluster.wait_in_sync()
    load.await_more()
    load.finish()
    for index in range(PARTITIONS):
        start = await_same(source, copy, index)
        assert aborted(copy, index, start) == aborted(source, index, start)
    copy[1].cli("cluster", "verify")
    copy[1].cli("mirror", "promote", "old", "--yes")
    assert "worker has ended" not in copy.told()


@pytest.mark.slow
def test_a_mirror_that_the_controller_lacks_is_a_problem(new_cluster):
    source, copy = new_cluster(1).start(), new_cluster().start()
    source.create("t")
    node = copy.others(copy.controller())[0]
    copy.configure(mirrors.setting(source.bootstrap))
    node.reload()
    until("a problem", lambda: "it has no copy yet" in node.cli(
        "cluster", "status", status=None).stdout)
    for other in copy.others(node):
        other.reload()
    until("a copy", lambda: not node.cli("mirror", "status",
                                         status=None).returncode)
    assert "shows no consumer" in node.cli("mirror", "promote", "old",
                                           "--dry-run").stdout
