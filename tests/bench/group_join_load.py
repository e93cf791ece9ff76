"""group_join_load.py BOOTSTRAP TOPIC PARTITIONS MEMBERS JOINS

Runs a group of librdkafka's consumers with the consumer protocol, and lets more
members join, one at a time. Each partition gets a record every 100 ms. Prints a
line of JSON for each join."""
import collections
import json
import os
import random
import sys
import threading
import time
from collections.abc import Callable

import confluent_kafka as ck
from confluent_kafka.admin import AdminClient

RECORD_S, PATIENCE_S = 0.1, 120
CALM_S = 1  # a join is watched for so long after its last change


def produce(bootstrap: str, topic: str, partitions: int) -> None:
    producer = ck.Producer({"bootstrap.servers": bootstrap, "acks": 1})
    while True:
        for partition in range(partitions):
            producer.produce(topic, b"v" * 100, partition=partition)
        producer.poll(0)
        time.sleep(RECORD_S)


class Group:
    def __init__(self, bootstrap: str, topic: str, partitions: int) -> None:
        self.bootstrap, self.topic = bootstrap, topic
        self.partitions = partitions
        self.members: list[ck.Consumer] = []
        self.owners: dict[int, ck.Consumer] = {}  # that have read a record
        self.first_at: dict[ck.Consumer, float] = {}
        self.revoked: set[int] = set()
        self.delays: dict[int, float] = collections.defaultdict(float)

    def join(self) -> ck.Consumer:
        member = ck.Consumer({
            "bootstrap.servers": self.bootstrap, "group.id": self.topic,
            "group.protocol": "consumer"})
        member.subscribe([self.topic], on_revoke=self.on_revoke)
        self.members.append(member)
        return member

    def on_revoke(self, _: ck.Consumer, lost: list[ck.TopicPartition]) -> None:
        for one in lost:
            self.revoked.add(one.partition)
            self.owners.pop(one.partition, None)

    def poll_until(self, ready: Callable[[], bool]) -> None:
        deadline = time.monotonic() + PATIENCE_S
        while not ready():
            if time.monotonic() > deadline:
                sys.exit(f"the group did not settle in {PATIENCE_S} s")
            for member in self.members:
                for record in member.consume(1000, 0):
                    self.note(member, record)
            time.sleep(0.005)

    def note(self, member: ck.Consumer, record: ck.Message) -> None:
        if record.error():
            sys.exit(str(record.error()))
        now, partition = time.time(), record.partition()
        self.owners[partition] = member
        self.first_at.setdefault(member, now)
        self.delays[partition] = max(self.delays[partition],
                                     1000 * now - record.timestamp()[1])

    def poll_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.poll_until(lambda: time.monotonic() > end)

    def settle(self) -> None:
        """Until all partitions are read, and each member has its share."""
        def is_balanced() -> bool:
            counts = collections.Counter(self.owners.values())
            shares = [counts[member] for member in self.members]
            return (sum(shares) == self.partitions
                    and max(shares) - min(shares) <= 1)
        self.poll_until(is_balanced)
        self.poll_for(CALM_S)

    def measure_join(self) -> dict[str, float]:
        self.delays.clear()
        # The join must come at any point between the heartbeats of the others.
        self.poll_for(1 + random.random())
        usual = max(self.delays.values())
        self.delays.clear()
        self.revoked.clear()
        before = dict(self.owners)
        began, newcomer = time.time(), self.join()
        self.settle()
        givers = {before[partition] for partition in self.revoked}
        others = {partition: owner for partition, owner in self.owners.items()
                  if owner is not newcomer}

        def longest_delay(of_givers: bool) -> float:
            return max(self.delays[partition]
                       for partition, owner in others.items()
                       if (owner in givers) == of_givers)

        return {"first_ms": 1000 * (self.first_at[newcomer] - began),
                "revoked": len(self.revoked.intersection(others)),
                "givers_ms": longest_delay(of_givers=True),
                "delay_ms": longest_delay(of_givers=False),
                "usual_ms": usual}

    def check_protocol(self) -> None:
        admin = AdminClient({"bootstrap.servers": self.bootstrap})
        answers = admin.describe_consumer_groups([self.topic])
        found = answers[self.topic].result()
        if (found.type, len(found.members)) != (ck.ConsumerGroupType.CONSUMER,
                                                len(self.members)):
            sys.exit(f"the group is {found.type}, with {len(found.members)}")


def main(bootstrap: str, topic: str, *numbers: str) -> None:
    partitions, members, joins = map(int, numbers)
    threading.Thread(target=produce, args=(bootstrap, topic, partitions),
                     daemon=True).start()
    group = Group(bootstrap, topic, partitions)
    for _ in range(members):
        group.join()
    group.settle()
    for _ in range(joins):
        print(json.dumps(group.measure_join()), flush=True)
    group.check_protocol()
    os._exit(0)  # closing so many consumers would take long


if __name__ == "__main__":
    main(*sys.argv[1:])
