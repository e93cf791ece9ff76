"""Real share consumers while brokers stop and fail."""
import collections
import time

import pytest

from share import ACCEPT, RELEASE
from share_workers import CLIENTS, Worker, start_driver

from cluster import until

CONFIG = """groups = { jobs = { queue = {
  start = "earliest", deliveries = 100, backoff = { "1h" } } } }"""
PARTITIONS = 3


class Jobs:
    """No poll may fail. A commit may fail, and then its records may return."""

    def __init__(self, cluster, driver):
        self.cluster = cluster
        cluster.create("jobs", PARTITIONS)
        self.worker = Worker(driver, cluster.bootstrap, "jobs", "jobs")
        self.sent, self.seen, self.confirmed = set(), set(), set()
        self.outcomes = collections.Counter()

    def put(self):
        for index in range(PARTITIONS):
            base = self.cluster.produce("jobs", [b"job"] * 10, index)
            self.sent |= {(index, base + n) for n in range(10)}

    def finish(self, jobs):
        """Offset 3 backs off, so each queue keeps an open record."""
        places = {job[:2] for job in jobs}
        assert not places & self.confirmed, self.outcomes
        self.seen |= places
        for job in jobs:
            self.worker.mark([job], RELEASE if job.offset == 3 else ACCEPT)
        self.outcomes[outcome := self.worker.try_commit()] += 1
        if outcome == "ok":
            self.confirmed |= places

    def is_done(self):
        if jobs := self.worker.poll():
            self.finish(jobs)
        return self.seen >= self.sent and self.cluster.running()[0].sql(
            "select sum(next_offset), sum(open_records) from queue_positions"
        ) == [(len(self.seen), PARTITIONS)]

    def work(self):
        self.put()
        until("all records are finished", self.is_done, 120)


@pytest.mark.slow
@pytest.mark.parametrize("client", CLIENTS, ids=lambda client: client.name)
@pytest.mark.parametrize("brokers", [1, 3])
def test_a_worker_goes_on_and_no_acknowledged_record_returns(
        new_cluster, client, brokers):
    cluster = new_cluster(brokers, CONFIG).start()
    with start_driver(client) as driver:
        jobs = Jobs(cluster, driver)
        jobs.work()
        for end, is_leader in ("kill", True), ("stop", True), ("kill", False):
            jobs.put()
            held = jobs.worker.take()
            began = time.monotonic()
            getattr(cluster.leader("jobs", held[0].partition) if is_leader
                    else cluster.controller(), end)()
            if brokers == 1:
                cluster.start()
            jobs.finish(held)
            jobs.work()
            print(f"after a {end}: {time.monotonic() - began:.1f} s")
            cluster.start().wait_in_sync()
        print("commits:", dict(jobs.outcomes))
