"""Producers that set only their client id keep each customer's order through a
partitioner, while brokers restart and die."""
import pytest

import calls
from cluster import until
from reader_check import Ledger, Stored
from wire import Connection
from workload import Worker
from writer_process import WriterProcess

PARTITIONS, CUSTOMERS = 6, 40
CONFIG = """topics = { orders = { partitions = %d,
  partitioner = { "by-customer", %s } } }"""
NARROW = 'narrow = { client_ids = { "shop*" } }'
# A value is "PRODUCER NUMBER", and its key is that number, like an event's id.
BY_CUSTOMER = f"""return function(_, all, _, record)
  return tonumber(record.value:match("%d+$")) % {CUSTOMERS} % #all
end"""


def start(new_cluster, narrow):
    cluster = new_cluster(3, CONFIG % (PARTITIONS, narrow))
    (cluster.plugins / "by-customer.lua").write_text(BY_CUSTOMER)
    cluster.start().wait_in_sync("orders", copies=3)
    return cluster


class Shop(Worker):
    """Sends bursts, and lets its client choose the partition."""

    def __init__(self, cluster, client):
        self.ledger = Ledger("orders",
                             lambda key, _: key % CUSTOMERS % PARTITIONS)
        self.reports = 0
        name = f"shop-{client}"
        self.client = WriterProcess(cluster, client, name, self.on_report)
        super().__init__(name)

    def step(self):
        while len(self.ledger.sent) < self.reports + 100:
            n = len(self.ledger.sent)
            self.ledger.add(self.name, n, f"{self.name} {n}".encode(),
                            subject=n % CUSTOMERS).reported_at = None
            self.client.send(n, "orders", -1, n)

    def on_report(self, number, error):
        record = self.ledger.sent[number]
        record.reported_at, record.error = 0, error
        self.reports += 1


def wait_progress(shops):
    marks = [shop.reports + 300 for shop in shops]
    until("all producers go on", lambda: all(
        shop.reports > mark for shop, mark in zip(shops, marks, strict=True)))


def test_the_order_holds_through_a_rolling_restart_and_a_kill(new_cluster):
    cluster = start(new_cluster, NARROW)
    shops = [Shop(cluster, client)
             for client in ("java", "kafka-python-3", "confluent-kafka")]
    try:
        wait_progress(shops)
        for node in cluster:
            node.stop()
            wait_progress(shops)
            cluster.start().wait_in_sync()
        cluster.leader("orders").kill()
        wait_progress(shops)
        for shop in shops:
            shop.finish()
            shop.client.finish()
    finally:
        for shop in shops:
            shop.ended.set()
            shop.client.kill()
    stored = [Stored(("orders", index), offset, value.split()[1], value)
              for index in range(PARTITIONS)
              for offset, value in cluster.read("orders", index)]
    for shop in shops:
        shop.ledger.assert_exact(copy for copy in stored
                                 if copy.value.startswith(shop.name.encode()))


@pytest.mark.parametrize("lanes,is_advised", (([0, 1, 2], True), ([1], False)))
def test_doctor_compares_the_lanes_of_all_brokers(new_cluster, lanes,
                                                  is_advised):
    """Each broker leads one lane, and the records have no keys."""
    cluster = new_cluster(3, CONFIG % (3, ""))
    (cluster.plugins / "by-customer.lua").write_text(BY_CUSTOMER)
    cluster.start().wait_in_sync("orders", copies=3)
    until("each broker leads a partition", lambda: len(
        {cluster.leader("orders", index).id for index in range(3)}) == 3)
    with cluster[1].connect() as connection:
        producer = calls.producer_id(connection)
    for lane in lanes:
        cluster.produce("orders", [b"0", b"1", b"2"], lane,
                        producer=(producer, 0, 0))
    told = cluster[1].cli("doctor", "--server", cluster[1].bootstrap).stdout
    assert ("arrive out of order" in told) == is_advised, told


@pytest.mark.parametrize("how", ("apply", "reload"))
def test_a_client_of_another_broker_holds_a_change_back(new_cluster, how):
    refusal = 'narrow would change for the connected client "shop-1"'
    cluster = start(new_cluster, "")
    cluster.configure(CONFIG % (PARTITIONS, NARROW))
    one, _, three = cluster
    with Connection(three.bootstrap, client_id="shop-1") as client:
        calls.topics(client)
        if how == "apply":
            done = one.cli("apply", "--yes", status=1)
            assert refusal in done.stdout + done.stderr
        else:
            one.reload()
            one.wait_says(refusal)
        assert one.sql("select narrow from plugin_attachments") == [(None,)]
    until("the change passes", lambda: one.cli(
        "apply", "--yes", status=None).returncode == 0)
    for node in cluster:
        with Connection(node.bootstrap, client_id="shop-1") as client:
            until("it lists one partition", lambda c=client: len(c.call(
                "Metadata", 9, Topics=[{"Name": "orders"}]
            )["Topics"][0]["Partitions"]) == 1)
