"""The share consumers of real clients (see drivers/README.md)."""
import collections
import itertools
import time

import clients
from transactor import Transactor
from waiting import until

CLIENTS = clients.JAVA, clients.CONFLUENT, clients.FRANZ
ACCEPT = 1
NAMES = itertools.count()

Job = collections.namedtuple("Job", "partition offset deliveries value")


def start_driver(client):
    """A process for any number of workers. Its context ends with SIGKILL."""
    return Transactor(client, "share")


def parse_job(field):
    *numbers, value = field.split(":", 3)
    return Job(*map(int, numbers), value)


class Worker:
    """Any error that the application sees fails the test, except in the methods
    that start with `try`."""

    def __init__(self, driver, bootstrap, group, topic, mode="explicit",
                 limit=0):
        self.driver, self.mode, self.name = driver, mode, next(NAMES)
        self.is_open = True
        driver.do("open", self.name, bootstrap, group, topic, mode, limit)

    def poll(self, wait_ms=100):
        return list(map(parse_job, self.driver.do("poll", self.name, wait_ms)))

    def try_poll(self):
        """The error, or "ok"."""
        return self.driver.attempt("poll", self.name, 100)

    def take(self):
        """The records of the first poll that has any."""
        return until(self.poll, pause=0, show=self.driver.told)

    def mark(self, jobs, kind=ACCEPT):
        self.driver.do("ack", self.name, kind,
                       *(f"{job.partition}:{job.offset}" for job in jobs))

    def commit(self):
        self.driver.do("commit", self.name)

    def try_commit(self):
        """The error, or "ok"."""
        return self.driver.attempt("commit", self.name)

    def finish(self, jobs, verdict=lambda _: ACCEPT):
        """An implicit worker leaves this to its next poll."""
        if jobs and self.mode == "explicit":
            for kind, some in itertools.groupby(jobs, verdict):
                self.mark(some, kind)
            self.commit()
        return jobs

    def work(self, count, verdict=lambda _: ACCEPT):
        """Finishes at least `count` deliveries, and returns them."""
        jobs = []
        while len(jobs) < count:
            jobs += self.finish(self.take(), verdict)
        return jobs

    def close(self):
        if self.is_open:
            self.is_open = False
            self.driver.do("close", self.name)


def work_together(workers, count, verdict=lambda _: ACCEPT):
    """All workers poll, and then all finish their records. Returns the
    deliveries of each such round."""
    rounds, deadline = [], time.monotonic() + 120
    while sum(map(len, rounds)) < count:
        assert time.monotonic() < deadline, rounds
        held = [(worker, worker.poll(20)) for worker in workers]
        if jobs := [job for w, some in held for job in w.finish(some, verdict)]:
            rounds.append(jobs)
    return rounds
