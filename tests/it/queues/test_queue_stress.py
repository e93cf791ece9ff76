"""Careless members, while everything around them changes. SEED=N chooses other
steps; threads make each run differ anyway."""
import collections
import concurrent.futures
import contextlib
import os
import random
import signal
import threading
import time

import pytest

import acls
import calls
import records
import share
from calls import delete_records
from config_calls import limit
from secure import BOSS, Secure
from share import ACCEPT, REJECT, RELEASE, RENEW
from viewing import GERMAN, orders
from views import Site
from waiting import until
from wire import Closed

pytestmark = [pytest.mark.ours, pytest.mark.slow]

# Nothing may finish a record of these groups but an acknowledgement.
CHECKED = {"plain": "kept", "keyed": "kept", "viewing": "german"}
WILD = ("wild1", "wild2")  # these are reset, deleted, and lose their records
PARTITIONS = range(3)


def config(rng):
    def queue(more):
        return f"""{{ queue = {{ start = "earliest", {more},
          window = {rng.choice([5, 100, 10000])},
          per_member = {rng.choice([1, 7, "nil"])},
          backoff = {{ "{rng.choice([1, 20])}ms" }} }} }}"""

    patient = 'lock = "1h", deliveries = 30000'
    router = "router = " + rng.choice(["nil", '"by-key"'])
    letters = "dead_letter = " + rng.choice(["true", "false"])
    return f"""topics = {{ kept = {{ partitions = 3 }} }}
      views = {{ german = {{ from = "kept", {GERMAN} }} }}
      groups = {{ plain = {queue(patient)},
        keyed = {queue(patient + ', router = "by-key"')},
        viewing = {queue(f"{patient}, {router}")},
        ["wild*"] = {queue(f'lock = "1s", deliveries = 2, {router}, {letters}')}
      }}"""


class Ledger:
    """What the members of one group hold, and have accepted."""

    def __init__(self, group):
        self.group, self.lock = group, threading.Lock()
        self.held, self.sent, self.stored = set(), set(), set()

    def lock_of(self, job):
        return job.partition, job.key if self.group == "keyed" else job.offset

    def take(self, jobs):
        with self.lock:
            for job in jobs if self.group in CHECKED else ():
                assert job[1:3] not in self.stored, (self.group, job)
                assert self.lock_of(job) not in self.held, (self.group, job)
                self.held.add(self.lock_of(job))
        return jobs

    def give(self, jobs, kind):
        with self.lock:
            self.held -= set(map(self.lock_of, jobs))
            self.sent |= {job[1:3] for job in jobs if kind == ACCEPT}


class Worker:
    """One session, until it ends in some way."""

    def __init__(self, world, rng, group, stack):
        self.world, self.rng, self.stack = world, rng, stack
        self.ledger, self.jobs = world.ledgers[group], []
        self.user = BOSS if group in CHECKED else "ann"
        self.session = share.Session(self.connect(), group)
        self.all = {(world.ids[CHECKED.get(group, "doomed")], p): ()
                    for p in PARTITIONS}

    def connect(self):
        return self.stack.enter_context(self.world.secure.connect(
            self.user, timeout=100,
            client_id=self.rng.choice(["slow", *"abcdefg"])))

    def start(self, acks, wait=None, **fields):
        choice = self.rng.choice
        self.session.start_fetch(
            acks, choice([1, 5, 500]), wait or choice([0, 5, 50]),
            MaxBytes=choice([1, 1000, 1 << 20]),
            ShareAcquireMode=choice([0, 1]), **fields)

    def finish(self, connection=None):
        answer = (connection or self.session.connection).receive(
            "ShareFetch", 2)
        self.jobs += self.ledger.take(share.jobs_of(answer))
        assert {part["ErrorCode"] for part in share.parts(answer).values()} <= {
            0, acls.DENIED[acls.TOPIC], *share.NO_LEADER}
        return answer

    def fetch(self):
        self.start(self.all, forget=self.rng.sample(
            list(self.all), self.rng.choice([0, 0, 1, 3])))
        self.finish()

    def acknowledge(self):
        kind = self.rng.choice([ACCEPT, ACCEPT, RELEASE, RENEW,
                                ACCEPT if self.user == BOSS else REJECT])
        jobs = [job for job in self.jobs if self.rng.random() < 0.8]
        acks, field = share.acks_of(jobs, kind), "ErrorCode"
        if kind != RENEW:
            self.jobs = list(set(self.jobs) - set(jobs))
            self.ledger.give(jobs, kind)
        if kind == RENEW or self.rng.random() < 0.5:
            answer = self.session.acknowledge(acks, IsRenewAck=kind == RENEW)
        else:
            self.start(acks)
            answer, field = self.finish(), "AcknowledgeErrorCode"
        for job in jobs if self.user == BOSS else ():
            error = answer["ErrorCode"] or share.parts(answer)[job[:2]][field]
            assert not error or self.world.is_stopping, answer
            if kind == ACCEPT and not error:
                self.ledger.stored.add(job[1:3])

    def move(self):
        """Opens the session on another connection, during a fetch."""
        old, new = self.session.connection, self.connect()
        self.start(self.all)
        self.session.connection, self.session.epoch = new, 0
        self.start(self.all)
        self.finish(old)
        self.finish()
        self.session.epoch = 0  # either request may have come first
        self.fetch()
        old.close()

    def run(self):
        self.fetch()
        for step in self.rng.choices([self.fetch, self.acknowledge, self.move],
                                     [10, 20, 1], k=self.rng.randrange(30)):
            step()
        kind = self.rng.choice([ACCEPT, RELEASE])
        acks = share.acks_of(self.jobs[::2], kind)
        self.ledger.give(self.jobs[::2], kind)
        self.ledger.give(self.jobs[1::2], RELEASE)
        self.start(acks, 300_000)
        if self.rng.random() < 0.3:
            self.session.connection = self.connect()
            self.session.acknowledge({}, ShareSessionEpoch=-1)


class World:
    def __init__(self, site):
        self.site, self.secure = site, Secure(site.broker)
        self.secure.add_user(BOSS, "--superuser")
        self.secure.add_user("ann")
        until(self.secure.ca.exists)
        self.is_stopping = False
        self.ledgers = {group: Ledger(group) for group in (*CHECKED, *WILD)}
        self.produced = collections.defaultdict(set)
        with self.secure.connect(BOSS) as boss:
            calls.create(boss, "doomed", 3)
            limit(boss, "slow", consumer_byte_rate=5000)
            self.ids = {name: calls.topic_id(boss, name)
                        for name in ("kept", "german", "doomed")}
            self.renew_rights(boss, None)
        for group in self.ledgers:
            self.join(group).close()

    def join(self, group):
        return share.Member(self.secure.bootstrap, group,
                            CHECKED.get(group, "doomed"),
                            connect=lambda _: self.secure.connect(BOSS))

    def work(self, rng):
        with contextlib.ExitStack() as stack:
            Worker(self, rng, rng.choice(list(self.ledgers)), stack).run()

    def produce(self, rng):
        with self.secure.connect(BOSS) as boss:
            for topic in ["kept", "doomed"] * 20:
                marks = rng.choices("x.", k=rng.choice([1, 3, 20]))
                partition = rng.choice(PARTITIONS)
                part = calls.produce(boss, topic, records.batch(
                    orders(marks, pad="p" * rng.choice([0, 1000])),
                    key=[b"%d" % rng.randrange(30) for _ in marks]),
                    partition=partition)
                if topic == "kept" and not part["ErrorCode"]:
                    for offset, mark in enumerate(marks, part["BaseOffset"]):
                        for name in ["kept"] + ["german"] * (mark == "x"):
                            self.produced[name].add((partition, offset))
                time.sleep(0.01)

    def renew_rights(self, boss, _):
        acls.revoke(boss, "ann")
        acls.create(boss, acls.acl("ann", acls.READ, "*", acls.GROUP))
        acls.create(boss, acls.acl("ann", acls.READ, "*"))

    def renew_topic(self, boss, _):
        calls.delete(boss, "doomed")
        self.ids["doomed"] = calls.create(boss, "doomed", 3)["TopicId"]

    def renew_group(self, boss, rng):
        group = rng.choice(WILD)
        boss.call("DeleteGroups", 2, GroupsNames=[group])
        self.join(group).close()

    def reset(self, boss, rng):
        boss.call("AlterShareGroupOffsets", 0, GroupId=rng.choice(WILD),
                  Topics=[{"TopicName": "doomed", "Partitions": [
                      {"PartitionIndex": rng.choice(PARTITIONS)}]}])

    def trim(self, boss, _):
        delete_records(boss, "doomed", -1)

    def apply(self, _, rng):
        self.site.apply(config(rng), "--allow-delete")

    def repeat(self, action, seed):
        rng = random.Random(seed)
        try:
            while True:
                action(rng)
        except (OSError, Closed):
            if not self.is_stopping:
                raise

    def run_until_a_stop(self, rng):
        broker = self.site.broker
        self.is_stopping = False
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            threads = [pool.submit(self.repeat, action, rng.random())
                       for action in [self.produce] + [self.work] * 15]
            try:
                with self.secure.connect(BOSS) as boss:
                    for change in rng.choices(
                            [self.renew_rights, self.renew_topic, self.reset,
                             self.renew_group, self.trim, self.apply], k=40):
                        change(boss, rng)
                        time.sleep(0.1)
            finally:
                self.is_stopping = True
                os.kill(int(broker.pid()), signal.SIGTERM)
        for thread in threads:
            thread.result()
        until(lambda: "tidemark stopped" in broker.log().splitlines()[-1])
        broker.assert_clean()
        broker.restart()
        for ledger in self.ledgers.values():
            ledger.held.clear()

    def drain(self, group):
        ledger = self.ledgers[group]
        assert ledger.stored
        with self.join(group) as member:
            while self.produced[CHECKED[group]] - ledger.sent:
                jobs = ledger.take(until(member.fetch))
                ledger.give(jobs, ACCEPT)
                member.acknowledge(jobs)


def test_no_record_is_lost_doubled_or_held_twice(tmp_path, start_broker):
    rng = random.Random(int(os.environ.get("SEED", "1")))
    world = World(Site(tmp_path).start(
        start_broker, config(rng), SECURE="1",
        **{"limits.loops": 4, "auto_create": "false"}))
    for _ in range(3):
        world.run_until_a_stop(rng)
    for group in CHECKED:
        world.drain(group)
