"""A consumer group of KIP-848 through a change of the controller, with the raw
client."""
import contextlib

from cluster import until
from heartbeats import NOT_COORDINATOR, Member, settle
from wire import Connection


def test_the_next_controller_moves_nothing_in_a_stable_group(cluster):
    cluster.create("t", 4)
    old = cluster.controller()
    with contextlib.ExitStack() as stack:
        def connect(node):
            return stack.enter_context(Connection(node.bootstrap))

        raw = connect(old)
        assert Member(connect(cluster.others(old)[0]), "g",
                      ["t"]).error() == NOT_COORDINATOR
        pair = settle([Member(raw, "g", ["t"]),
                       Member(raw, "g", SubscribedTopicRegex="t.*")], 2, 2)
        before = [(m.epoch, m.owned) for m in pair]
        old.kill()

        def is_served():
            new = cluster.controller()
            if new is not old:
                pair[0].connection = pair[1].connection = connect(new)
            return new is not old and pair[0].error() == 0
        until("the next controller has the group", is_served)
        assert [(m.beat().epoch, m.owned) for m in pair] == before
        assert pair[0].commit("t", pair[0].indexes[0]) == 0
        cluster.create("t2", 4, factor=2)
        settle(pair, 4, 4)
        assert pair[0].owned > before[0][1]
