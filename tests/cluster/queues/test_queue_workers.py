"""Workers that leave or freeze while they hold jobs of three brokers."""
import pytest

import clients
import share
from cluster import until
from share_calls import describe
from share_workers import Worker, start_driver

OPEN = """select sum(? - next_offset + open_records), count(*)
          from queue_positions where group_id = ?"""


def fill(cluster, name, each, **configs):
    cluster.create(name, 3)
    cluster.wait_in_sync(name)
    for index in range(3):
        cluster.produce(name, [b"job"] * each, index)
    with cluster[1].connect() as raw:
        share.configure(raw, name, start="earliest", lock_ms=600_000, **configs)
    until("all have the configs", lambda: all(node.sql(
        "select 1 from group_configs where group_id = ?", name)
        for node in cluster))
    return {(index, offset) for index in range(3) for offset in range(each)}


def places(jobs):
    return {(job.partition, job.offset) for job in jobs}


def is_done(cluster, name, each):
    return cluster[1].sql(OPEN, each, name) == [(0, 3)]


def test_franz_workers_that_come_and_go_kill_no_job(shared):
    wanted, done = fill(shared, "churn", 30), []
    with start_driver(clients.FRANZ) as driver:
        for _ in range(12):
            worker = Worker(driver, shared.bootstrap, "churn", "churn")
            done += worker.take()[:1]
            worker.mark(done[-1:])
            worker.close()
        worker = Worker(driver, shared.bootstrap, "churn", "churn")
        while not is_done(shared, "churn", 30):
            done += worker.finish(worker.poll())
    assert places(done) == wanted
    assert max(job.deliveries for job in done) == 5


@pytest.mark.parametrize("end", [
    "close", pytest.param("disconnect", marks=pytest.mark.slow)])
def test_a_fatal_job_takes_no_job_of_another_broker_along(shared, end):
    wanted, done, ended = fill(shared, end, 1), [], 0
    member = share.Member(shared.bootstrap, end, end)
    while not is_done(shared, end, 1):
        # The first five workers hold all jobs. The next ones take what comes.
        jobs = member.take(3) if ended < 5 else member.fetch(wait=10)
        if jobs and end == "disconnect":  # this worker gathers for longer
            jobs += member.fetch(wait=20)
        if (0, 0) in places(jobs):
            ended += 1
            assert ended <= 30
            getattr(member, end)()
            member = share.Member(shared.bootstrap, end, end)
        else:
            member.acknowledge(jobs)
            done += jobs
    member.close()
    assert places(done) == wanted - {(0, 0)}


def test_the_jobs_of_a_frozen_member_go_to_another(shared):
    wanted = fill(shared, "frozen", 2)
    with share.Member(shared.bootstrap, "frozen", "frozen") as frozen:
        held = frozen.take(6)
        session = "share.session.timeout.ms"
        share.configure(frozen.coordinator, "frozen", **{session: 1000})
        assert frozen.heartbeat() == 0
        until("the member is removed",
              lambda: not describe(frozen.coordinator, "frozen")["Members"])
        share.configure(frozen.coordinator, "frozen", **{session: None})
        with share.Member(shared.bootstrap, "frozen", "frozen") as other:
            jobs = other.take(6)
            assert places(jobs) == wanted
            assert {job.deliveries for job in jobs} == {2}
            assert set(frozen.try_acknowledge(held).values()) == {
                share.INVALID_RECORD_STATE}
        assert places(frozen.take(6)) == wanted
