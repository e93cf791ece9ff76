"""Consumer groups of KIP-848 through kills between a store and its answer, and
on a full volume."""
import itertools

import pytest

import calls
from heartbeats import NOT_AVAILABLE, UNKNOWN_MEMBER, Member, settle
from node import Node
from suite import FAST
from volumes import fill, start_on_a_volume
from waiting import until
from wire import Closed

STEP = 5 if FAST else 1


class Retrying:
    """A connection that restarts a killed broker, and repeats the request."""

    def __init__(self, node):
        self.node, self.connection = node, node.connect()

    def call(self, *args, **fields):
        try:
            return self.connection.call(*args, **fields)
        except (OSError, Closed):
            self.close()
            self.node.ended()
            self.connection = self.node.start().connect()
            return self.connection.call(*args, **fields)

    def close(self):
        self.connection.close()


def rebalance_with_a_kill(at):
    """Whether the broker has made so many calls."""
    with Node() as node:
        arm = node.folder / "arm"
        node.start(FAULT_PATHS="/quorum/", FAULT_CALLS="write,sync",
                   FAULT_ARM=arm, FAULT_AT=at, FAULT_HOW="kill")
        raw = Retrying(node)
        calls.create(raw, "t", 4)
        arm.touch()
        one, = settle([Member(raw, "g", ["t"])], 4)
        _, two = settle([one, Member(raw, "g", ["t"])], 2, 2)
        # The repeated leave may find the member gone.
        assert one.error(MemberEpoch=-1) in (0, UNKNOWN_MEMBER)
        settle([two], 4)
        raw.close()
        return node.starts > 1


def test_a_repeated_heartbeat_continues_after_a_kill():
    """A kill before a sync leaves the delta stored, and its answer unsent."""
    kills = sum(1 for _ in itertools.takewhile(
        rebalance_with_a_kill, itertools.count(1, STEP)))
    assert kills >= 10 // STEP


@pytest.mark.slow
def test_groups_work_at_the_reserve_and_wait_without_any_space(node):
    volume = start_on_a_volume(node)
    with node.connect() as raw:
        calls.create(raw, "t", 4)
        one, = settle([Member(raw, "g", ["t"])], 4)
        fill(volume, but=512 << 10)
        until(lambda: raw.call("InitProducerId", 4, TransactionalId="late",
                               TransactionTimeoutMs=1000)["ErrorCode"] != 0,
              pause=0.1)
        _, two = settle([one, Member(raw, "g", ["t"])], 2, 2)
        assert two.commit("t", two.indexes[0]) == 0

        (node.data / ".reserve").unlink(missing_ok=True)
        late = Member(raw, "g", ["t"])
        racks = (f"{n:01000}" for n in itertools.count())

        def is_refused():
            fill(volume)
            return late.error(RackId=next(racks)) == NOT_AVAILABLE
        until(is_refused, pause=0.1)
        assert one.error() in (0, NOT_AVAILABLE)

        (volume.seen / "filler").unlink()
        until(lambda: late.error() == one.error() == two.error() == 0,
              pause=0.1)
        settle([one, two, late], 2, 1, 1)
    node.kill()
