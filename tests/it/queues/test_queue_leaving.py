"""Workers that close, crash or fall silent while they hold jobs."""
import pytest

import calls
import clients
import records
import share
from share import RELEASE, offsets
from share_calls import describe, starts
from share_workers import CLIENTS, Worker, start_driver
from viewing import put
from waiting import BEFORE_TIMERS, until
from wire import Connection

pytestmark = pytest.mark.ours


def fill(raw, topic, count, **configs):
    calls.create(raw, topic)
    put(raw, topic, [b"%d" % n for n in range(count)])
    share.configure(raw, topic, start="earliest", lock_ms=600_000, **configs)


def is_done(raw, topic):
    return [lag for _, lag in starts(raw, topic).values()] == [0]


def leave(member, jobs, way):
    """franz-go releases its jobs in the request that closes the session."""
    if way == "release":
        session, = member.sessions.values()
        session.acknowledge(share.acks_of(jobs, RELEASE), ShareSessionEpoch=-1)
    elif way == "crash":
        member.disconnect()
    member.close()


@pytest.mark.parametrize("way", ["release", "close", "crash"])
def test_jobs_that_were_fetched_ahead_survive(bootstrap, raw, topic, way):
    fill(raw, topic, 20)
    done = []
    for left in range(19, -1, -1):
        member = share.Member(bootstrap, topic, topic)
        done += member.take(1)
        ahead = member.take(left)
        member.acknowledge(done[-1:])
        leave(member, ahead, way)
    assert sorted(offsets(done)) == list(range(20))
    assert [job.deliveries for job in done] == [1, 2, 3, 4] + [5] * 16


@pytest.mark.parametrize("way", ["release", "close", "crash"])
def test_a_lone_job_ends_five_workers(bootstrap, raw, topic, way):
    fill(raw, topic, 1)
    for count in range(1, 6):
        member = share.Member(bootstrap, topic, topic)
        job, = member.take(1)
        assert job.deliveries == count
        leave(member, [job], way)
    until(lambda: is_done(raw, topic))


@pytest.mark.parametrize("client", [
    pytest.param(client, id=client.name,
                 marks=() if client is clients.FRANZ else pytest.mark.slow)
    for client in CLIENTS])
def test_a_job_that_closes_each_worker_dies_alone(
        bootstrap, raw, topic, client):
    fill(raw, topic, 10)
    done, counts = [], []
    with start_driver(client) as driver:
        worker = Worker(driver, bootstrap, topic, topic)
        while not is_done(raw, topic):
            jobs = worker.poll()
            if 0 in offsets(jobs):
                counts.append(jobs[0].deliveries)
                assert len(counts) < 20
                worker.close()
                worker = Worker(driver, bootstrap, topic, topic)
            else:
                done += worker.finish(jobs)
    assert sorted(offsets(done)) == list(range(1, 10))
    assert counts == sorted(counts) and (counts[0], counts[-1]) == (1, 5)


@pytest.mark.parametrize("client", [
    pytest.param(clients.CONFLUENT, id="confluent"),
    pytest.param(clients.JAVA, id="java", marks=pytest.mark.slow)])
def test_a_release_counts_although_the_close_sends_it(
        bootstrap, raw, topic, client):
    fill(raw, topic, 2)
    with start_driver(client) as driver:
        worker = Worker(driver, bootstrap, topic, topic)
        worker.mark(worker.take(), RELEASE)
        worker.close()
    with share.Member(bootstrap, topic, topic) as member:
        for _ in range(4):
            member.acknowledge(member.take(2), RELEASE)
        until(lambda: is_done(raw, topic), BEFORE_TIMERS)


def test_a_job_that_is_always_second_gets_its_turn(bootstrap, raw, topic):
    calls.create(raw, topic, 2)
    put(raw, topic, [b"busy"] * 50)
    calls.append(raw, topic, records.batch([b"rare"]), partition=1)
    share.configure(raw, topic, start="earliest")
    for _ in range(20):
        with share.Member(bootstrap, topic, topic) as member:
            first, = member.take(1, wait=5000)
            member.take(1)
            member.acknowledge([first])
        if first.value == b"rare":
            break
    assert first.value == b"rare"


def test_a_job_keeps_its_retries_through_leaves_and_a_restart(start_broker):
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        fill(raw, "t", 2)
    for _ in range(4):
        member = share.Member(broker.bootstrap, "t", "t")
        leave(member, member.take(2), "release")
    broker.restart()
    with (share.Member(broker.bootstrap, "t", "t") as member,
          Connection(broker.bootstrap) as raw):
        for _ in range(5):
            member.acknowledge(member.take(2), RELEASE)
        until(lambda: is_done(raw, "t"))


def test_a_member_that_has_left_can_finish_its_job(bootstrap, raw, topic):
    """Java leaves its group when a job outlasts max.poll.interval.ms."""
    fill(raw, topic, 1)
    with share.Member(bootstrap, topic, topic) as member:
        jobs = member.take(1)
        member.epoch = -1
        assert member.heartbeat() == 0
        assert describe(raw, topic)["Members"] == []
        with share.Member(bootstrap, topic, topic) as other:
            assert other.fetch() == []
        member.acknowledge(jobs)


def test_level_9_counts_every_delivery(start_broker):
    bootstrap = start_broker(**{"cluster.max_feature_level": 9}).bootstrap
    with Connection(bootstrap) as raw:
        fill(raw, "t", 3, deliveries=2)
        with share.Member(bootstrap, "t", "t") as idle:  # keeps it loaded
            idle.acknowledge(idle.take(1))
            for _ in range(2):
                with share.Member(bootstrap, "t", "t") as member:
                    member.take(2)
            until(lambda: is_done(raw, "t"), BEFORE_TIMERS)
