"""The members of the queues of `make chaos`."""
import contextlib
import random
import subprocess
import threading
import time

import chaos_jobs
import share
from chaos_group import Reader
from chaos_jobs import DELAYED, LOCK_S, NEVER_DUE, ORDERED, Delivery
from node import die_with_parent
from share_workers import CLIENTS, parse_job
from workload import Worker


class RawMember(Worker):
    """Unlike a real client, it knows the outcome of each acknowledgement."""
    INTERVAL = 0.05

    def __init__(self, cluster, group, deliveries, chance):
        self.member = share.Member(cluster.bootstrap, group, group)
        self.deliveries = deliveries
        self.chance = random.Random(chance.random())
        super().__init__()

    def step(self):
        asked = time.monotonic()
        jobs = self.member.fetch(self.chance.choice((1, 5, 100)), wait=50)
        began = time.monotonic()
        time.sleep(self.chance.choice((0, 0, 0.1)))
        if self.chance.random() < 0.01:
            self.member.disconnect()
            return
        for kind in set(map(chaos_jobs.verdict, jobs)):
            some = [job for job in jobs if chaos_jobs.verdict(job) == kind]
            # The broker may finish these records before its answer arrives.
            sent = [Delivery(began, time.monotonic(), *job[1:5], kind, False)
                    for job in some]
            self.deliveries += sent
            errors = self.member.try_acknowledge(some, kind)
            # A late acknowledgement succeeds if the queue has moved past it.
            if time.monotonic() < asked + LOCK_S:
                self.deliveries += [one._replace(is_confirmed=True)
                                    for job, one in zip(some, sent, strict=True)
                                    if not errors[job[:2]]]


class RealMember(Reader):
    """Each poll accepts the records of the previous poll."""

    def start(self):
        self.runs += 1
        with open(self.group.cluster.folder / f"{self.name}.log", "ab") as log:
            self.process = self.client.start(
                "share", stdin=subprocess.PIPE, stderr=log,
                preexec_fn=die_with_parent)
        threading.Thread(target=self.group.poll, args=(self.process,),
                         daemon=True).start()


class DelayedGroup:
    """Real clients, whose queues have records that are never due."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.read = set()  # values
        self.workers = [RealMember(self, client, f"{DELAYED}-{client.name}")
                        for client in CLIENTS]

    def poll(self, process):
        def send(*words):
            print(*words, sep="\t", file=process.stdin, flush=True)

        with contextlib.suppress(OSError), process.stdin, process.stdout:
            send("open", 0, self.cluster.bootstrap, DELAYED, ORDERED,
                 "implicit", 0)
            for line in process.stdout:
                # A kill can cut the last line.
                if line.startswith("ok\t") and line.endswith("\n"):
                    self.read.update(parse_job(field).value.encode()
                                     for field in line[:-1].split("\t")[1:])
                time.sleep(0.05)
                send("poll", 0, 1000)

    def problems(self, stored):
        return [f"{'too early' if copy.key == NEVER_DUE else 'unread'}: {copy}"
                for copy in stored
                if (copy.value in self.read) == (copy.key == NEVER_DUE)]
