"""The group of `make chaos` that uses the consumer protocol of KIP-848.

Its members are drivers of tests/it, which print a record before they commit it.
So a stored record that no member has printed was skipped. No member uses
librdkafka, whose consumer can deadlock when connections fail."""
import threading

import clients
from chaos_pipeline import FaultTarget
from chaos_topics import ASSIGNOR, GROUP, GROUP_TOPIC
from live_group import MEMBER_TYPES
from node import die_with_parent

CLIENTS = clients.JAVA, clients.FRANZ, clients.FRANZ


class Reader(FaultTarget):
    """One place in the group; its process is replaced when it ends."""

    def __init__(self, group, client, name):
        self.group, self.client, self.name = group, client, name
        self.runs = 0
        self.start()

    def start(self):
        cluster = self.group.cluster
        self.runs += 1
        with open(cluster.folder / f"{self.name}.log", "ab") as log:
            self.process = self.client.start(
                "group", cluster[1].bootstrap, GROUP_TOPIC.name, GROUP,
                "protocol=consumer", "rack=r2", stderr=log,
                preexec_fn=die_with_parent)
        threading.Thread(target=self.group.listen, args=(self.process,),
                         daemon=True).start()

    def revive(self):
        if not self.is_harmed and self.process.poll() is not None:
            self.start()


class ReadingGroup:
    def __init__(self, cluster):
        self.cluster = cluster
        self.read = set()  # (index, offset, value)
        self.workers = [Reader(self, client, f"{GROUP}-{client.name}-{number}")
                        for number, client in enumerate(CLIENTS)]

    def listen(self, process):
        with process.stdout:
            for line in process.stdout:
                # A kill can cut the last line.
                if line.startswith("record\t") and line.endswith("\n"):
                    _, index, offset, value = line.split()
                    self.read.add(
                        (int(index), int(offset), clients.unpack(value)))

    def unread(self, stored):
        return [copy for copy in stored if
                (copy.partition[1], copy.offset, copy.value) not in self.read]

    def describe(self):
        return self.cluster.controller().call(
            "ConsumerGroupDescribe", 1, GroupIds=[GROUP])["Groups"][0]

    def is_stable(self):
        found = self.describe()
        return (found["GroupState"], found["AssignorName"], [
            MEMBER_TYPES[member["MemberType"]] for member in found["Members"]
        ]) == ("Stable", ASSIGNOR, ["consumer"] * len(CLIENTS))

    def summary(self):
        return (f"the group {GROUP} read {len(self.read)} records, in "
                f"{self.describe()['GroupEpoch']} epochs and "
                f"{sum(worker.runs for worker in self.workers)} processes")
