"""CPU seconds of the broker for one rebalance of a group of N members.

All members join again, the leader assigns, all learn what they own. A linear
broker needs ten times as much for ten times the members."""
import pathlib
import sys
from collections.abc import Callable

import brokers

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "it/lib"))

from wire import Connection  # noqa: E402

SIZE = 500
LIMIT = 20
WAIT_MS = 300_000
SUBSCRIPTION, ASSIGNMENT = b"s" * 60, b"a" * 60


class Member:
    """A member on a connection of its own, as clients have it."""

    def __init__(self, port: int) -> None:
        self.connection = Connection(f"127.0.0.1:{port}", timeout=120)
        self.id, self.generation, self.others = "", -1, []

    def ask_to_join(self) -> None:
        self.connection.send(
            "JoinGroup", 3, GroupId="crowd", SessionTimeoutMs=WAIT_MS,
            RebalanceTimeoutMs=WAIT_MS, MemberId=self.id,
            ProtocolType="consumer",
            Protocols=[{"Name": "range", "Metadata": SUBSCRIPTION}])

    def hear_of_the_generation(self) -> None:
        answer = self.connection.receive("JoinGroup", 3)
        assert answer["ErrorCode"] == 0, answer["ErrorCode"]
        self.id, self.generation = answer["MemberId"], answer["GenerationId"]
        self.others = [member["MemberId"] for member in answer["Members"]]

    def ask_to_sync(self) -> None:
        self.connection.send(
            "SyncGroup", 3, GroupId="crowd", GenerationId=self.generation,
            MemberId=self.id, Assignments=[
                {"MemberId": other, "Assignment": ASSIGNMENT}
                for other in self.others])

    def hear_what_it_owns(self) -> None:
        answer = self.connection.receive("SyncGroup", 3)
        assert (answer["ErrorCode"], answer["Assignment"]) == (0, ASSIGNMENT)


def rebalance(members: list[Member]) -> None:
    """The first one is the leader: it begins."""
    for member in members:
        member.ask_to_join()
    for member in members:
        member.hear_of_the_generation()
    assert len(members[0].others) == len(members)
    for member in members:
        member.ask_to_sync()
    for member in members:
        member.hear_what_it_owns()


def measure(broker: Callable, size: int) -> float:
    one = broker()
    members = [Member(one.port) for _ in range(size)]
    try:
        rebalance(members)
        before = brokers.cpu_s(one.pid)
        rebalance(members)
        return brokers.cpu_s(one.pid) - before
    finally:
        for member in members:
            member.connection.close()
