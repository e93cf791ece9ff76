"""Many idempotent producers on a topic with a partitioner: each record is
stored once, and new producers wait when the broker cannot remember more."""
import pytest

import calls
import records
from commands import problems
from fleets import DIGITS, Fleet
from http_clients import LISTENER, Pages, value
from serving import serving
from waiting import until

pytestmark = pytest.mark.ours

PLUGINS = {"digits": DIGITS}
NOT_LEADER = 6


def declare(served, partitions, homes, topic="t"):
    served.declare(topic, "", f'partitions = {partitions}, '
                              'partitioner = "digits"')
    return Fleet(topic, partitions, homes)


def restart(served):
    served.broker.kill()
    served.broker.restart()


@pytest.mark.parametrize("producers, lanes, homes", [
    (110, 100, 2),
    pytest.param(200, 100, 10, marks=pytest.mark.slow),
    pytest.param(1000, 1, 100, marks=pytest.mark.slow),
])
def test_a_fleet_is_exact_through_kills(tmp_path, producers, lanes, homes):
    """At each kill, the first producer lacks its answers, and the last one has
    a request under way. They repeat theirs after the others have sent more."""
    with serving(tmp_path, PLUGINS) as served:
        fleet = declare(served, 100, homes)
        with served.connect() as connection:
            first, *others, last = (calls.producer_id(connection)
                                    for _ in range(producers))
        unanswered = []
        for turn in range(3):
            with served.connect() as connection:
                for producer in others:
                    fleet.deliver(connection,
                                  fleet.make(producer, range(lanes), turn))
                for batches in unanswered:
                    fleet.deliver(connection, batches)
                if turn == 2:
                    fleet.assert_exact(connection)
                    break
                unanswered = [fleet.make(producer, range(lanes), turn)
                              for producer in (first, last)]
                fleet.deliver(connection, unanswered[0])
                connection.send("Produce", 9, **fleet.request(unanswered[1]))
                restart(served)


def test_new_producers_wait_when_their_memory_is_used_up(tmp_path):
    settings = {"limits.producer_memory": "1MiB", "limits.producers": 50}
    with (serving(tmp_path, PLUGINS, **LISTENER, **settings) as served,
          served.connect() as connection):
        small = declare(served, 2, 2, "small")
        fleet = declare(served, 20, 20)
        known = []
        while True:
            producer = calls.producer_id(connection)
            batches = fleet.make(producer, [0], 0)
            if refused := fleet.offer(connection, batches):
                break
            known.append((producer, batches))
            assert len(known) < 1000, "no producer waits"
        assert refused[0]["ErrorCode"] == NOT_LEADER
        assert "limits.producer_memory" in refused[0]["ErrorMessage"]

        (_, _, text, remedy), = problems(served.broker.bootstrap,
                                         served.broker.dir())
        assert "new producers of t wait" in text
        assert "limits.producer_memory" in remedy and "narrow" in remedy
        metrics = Pages(served.broker).metrics()
        assert value(metrics, "producer_memory_bytes") >= 3 << 18
        assert value(metrics, "producers_forgotten_early_total") == 0

        assert not fleet.offer(connection, known[0][1])
        assert not fleet.offer(connection, fleet.make(known[0][0], [0], 1))
        assert not small.offer(connection, small.make(producer, [0], 0))
        calls.create(connection, "plain")
        for number in range(60):
            calls.append(connection, "plain", records.batch(
                [b"v"], producer=(1_000_000 + number, 0, 0)))
        assert value(Pages(served.broker).metrics(),
                     "producers_forgotten_early_total") == 10

        for record in fleet.ledger.sent:
            record.error = "waits" if record.producer == producer else None
        stored = [r for i in range(20) for r in fleet.read(connection, i)]
        fleet.ledger.assert_exact(stored, may_fail=True)
        assert len(stored) == 20 * (len(known) + 1)

        calls.delete(connection, "small")
        calls.delete(connection, "t")
        until(lambda: value(Pages(served.broker).metrics(),
                            "producer_memory_bytes") == 0)


def test_many_small_lanes_do_not_push_recent_producers_out(tmp_path):
    settings = {"limits.producer_memory": "1MiB", "limits.producers": 100}
    with (serving(tmp_path, PLUGINS, **LISTENER, **settings) as served,
          served.connect() as connection):
        small = declare(served, 2, 2, "small")
        fleet = declare(served, 40, 40)
        for _ in range(20):
            producer = calls.producer_id(connection)
            for lane in range(40):
                fleet.offer(connection, fleet.make(producer, [lane], 0))
        assert value(Pages(served.broker).metrics(),
                     "producers_forgotten_early_total") == 0
        assert small.offer(connection, small.make(producer, [0], 0))
        text, = (text for _, _, text, _ in problems(
            served.broker.bootstrap, served.broker.dir()) if "small" in text)
        assert "mainly those of t" in text


def test_whole_batches_are_remembered_beyond_limits_producers(tmp_path):
    with serving(tmp_path, PLUGINS, **{"limits.producers": 5}) as served:
        fleet = declare(served, 2, 1)
        sent = [fleet.make(1_000_000 + n, [0], 0) for n in range(20)]
        for _ in range(2):
            restart(served)
            with served.connect() as connection:
                for batches in sent:
                    fleet.deliver(connection, batches)
                fleet.assert_exact(connection)
