"""CPU seconds of the broker for one join to a consumer group of N members.

The group uses the protocol of KIP-848, and has two partitions for each member.
The cost includes the plan, the heartbeat in which each member learns the new
epoch, and the move of a partition to the newcomer."""
import contextlib
import pathlib
import statistics
import sys
import time
from collections.abc import Callable

import ask
import brokers

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "it/lib"))

from wire import Connection  # noqa: E402

SIZE = 500
LIMIT = 15
JOINS = 7


class Member:
    """A member on a connection of its own. Like Java's, it sends only the
    fields that have changed."""

    def __init__(self, connection: Connection, number: int) -> None:
        self.connection, self.id = connection, f"member-{number:015}"
        self.epoch, self.owned = 0, []
        self.changes = {"RebalanceTimeoutMs": 300_000, "TopicPartitions": [],
                        "SubscribedTopicNames": ["t"]}

    def send(self) -> None:
        self.connection.send(
            "ConsumerGroupHeartbeat", 1, GroupId="crowd", MemberId=self.id,
            MemberEpoch=self.epoch, **self.changes)

    def receive(self) -> None:
        answer = self.connection.receive("ConsumerGroupHeartbeat", 1)
        assert answer["ErrorCode"] == 0, answer
        self.epoch, self.changes = answer["MemberEpoch"], {}
        given = (answer["Assignment"] or {}).get("TopicPartitions", self.owned)
        if given != self.owned:
            self.owned = self.changes["TopicPartitions"] = given

    def count(self) -> int:
        return sum(len(topic["Partitions"]) for topic in self.owned)


def beat(members: list[Member]) -> None:
    for member in members:
        member.send()
    for member in members:
        member.receive()


def is_settled(members: list[Member], partitions: int) -> bool:
    counts = [member.count() for member in members]
    return (sum(counts) == partitions and max(counts) - min(counts) <= 1
            and len({member.epoch for member in members}) == 1
            and not any(member.changes for member in members))


def join(members: list[Member], partitions: int) -> None:
    """The last member is the newcomer."""
    newcomer, old_epoch = members[-1], members[0].epoch
    while newcomer.epoch <= old_epoch:
        beat([newcomer])
        time.sleep(0.1)
    beat(members)
    while busy := [m for m in members if m.changes or m.epoch < newcomer.epoch
                   or m.count() == 0]:
        beat(busy)
    assert is_settled(members, partitions)


def measure(broker: Callable, size: int) -> float:
    one = broker(f"coordinator.group_members={size + JOINS}")
    ask.create_topic(one.port, "t", {}, 2 * size)
    ask.wait_for_leader(one.port, "t", 2 * size)
    with contextlib.ExitStack() as stack:
        everyone = [Member(stack.enter_context(Connection(one.boot, 120)), n)
                    for n in range(size + JOINS)]
        ask.wait_for("the group settles", lambda: beat(everyone[:size])
                     or is_settled(everyone[:size], 2 * size))
        costs = []
        for count in range(size + 1, size + JOINS + 1):
            before = brokers.cpu_s(one.pid)
            join(everyone[:count], 2 * size)
            costs.append(brokers.cpu_s(one.pid) - before)
        return statistics.median(costs)
