"""Groups and transactions whose coordinator can change."""
import shutil
import uuid

import txn
from clients import ROOT
from cluster import RETRIABLE, until
from live_group import LiveGroup
from placing import create_on


def coordinator(cluster):
    return cluster.agreed("a coordinator", lambda n: n.call(
        "FindCoordinator", 3, Key="g")["NodeId"])


def ask(cluster, name, version, **fields):
    """The coordinator's answer, with retries as a client makes them: a busy
    machine may cause an election at any time."""
    def attempt():
        answer = coordinator(cluster).call(name, version, **fields)
        return answer["ErrorCode"] not in RETRIABLE and answer
    return until(f"an answer to {name}", attempt)


def group_on(cluster, count):
    cluster.create("t", count)
    cluster.wait_in_sync("t")
    return LiveGroup(
        cluster.bootstrap, "t", count, "g",
        append=lambda topic, at, values: cluster.produce(topic, values, at))


def with_plugin(new_cluster, name, **settings):
    cluster = new_cluster(
        config=f'groups = {{ g = {{ assignor = "{name}" }} }}', **settings)
    shutil.copy(ROOT / f"plugins/{name}.lua", cluster.plugins)
    shutil.copytree(ROOT / "plugins/lib", cluster.plugins / "lib")
    return cluster


def wait_committed(cluster, group):
    """A commit shows that the members have found the coordinator."""
    stored = sum(len(cluster.read("t", index)) for index in range(group.count))
    group.wait("all committed", lambda: cluster.controller().sql(
        "select sum(offset) from offsets") == [(stored,)])


class Producer(txn.Producer):
    """Looks for the running brokers again whenever a request fails."""

    def __init__(self, cluster, **options):
        super().__init__(None, uuid.uuid4().hex, timeout_ms=600000, **options)
        self.cluster = cluster
        self.init()

    def settled(self, request, *args, **fields):
        def attempt():
            self.close()
            self.bootstrap = self.cluster.running()[0].bootstrap
            result = request(*args, **fields)
            if result == txn.CONCURRENT_TRANSACTIONS:  # a new connection
                result = request(*args, **fields)
            errors = result if isinstance(result, list) else [result]
            return not {*RETRIABLE, txn.CONCURRENT_TRANSACTIONS} & {
                *errors} and [result]
        return until(f"an answer to {request.__name__}", attempt)[0]

    def state(self):
        self.close()
        self.bootstrap = self.cluster.running()[0].bootstrap
        return self.describe()["TransactionState"]

    def end(self, commit):
        return self.commit() if commit else self.abort()

    def await_markers(self):
        until("the transaction is complete",
              lambda: self.state().startswith("Complete"))
        return self


def create(cluster, nodes, **configs):
    topic = uuid.uuid4().hex
    create_on(nodes[0], topic, [n.id for n in nodes], **configs)
    cluster.wait_in_sync(topic)
    return topic


def committed(cluster, topic, index=0):
    """What a committed reader sees, once nothing is open in the partition."""
    def settled():
        part = cluster.at_leader(topic, index, lambda c: txn.fetch(
            c, topic, partition=index))
        return part["LastStableOffset"] == part["HighWatermark"] and part
    part = until(f"nothing is open in {topic}-{index}", settled)
    return [value for _, _, value in txn.visible(part)]


def await_committed(cluster, topic, values):
    """A new leader's high watermark can be behind for a moment."""
    until(f"{topic} shows {values}",
          lambda: committed(cluster, topic) == values)


def stable_offset(cluster):
    answer = ask(cluster, "OffsetFetch", 7, GroupId="g", RequireStable=True,
                 Topics=[{"Name": "t", "PartitionIndexes": [0]}])
    part = answer["Topics"][0]["Partitions"][0]
    return part["ErrorCode"], part["CommittedOffset"]
