"""A raw member of a share group.

    share.configure(raw, group, start="earliest")
    with share.Member(bootstrap, group, topic) as member:
        jobs = member.take(3)
        member.acknowledge(jobs, share.RELEASE)

`Member` follows coordinators and leaders. `Session` sends single requests, and
retries nothing. Both check each answer for the shapes in which Java loses
records. Batches must be uncompressed or gzip.
"""
import base64
import collections
import contextlib
import itertools
import time
import uuid

import records
from waiting import BEFORE_TIMERS, until
from wire import Closed, Connection

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
INVALID_RECORD_STATE, SESSION_NOT_FOUND, INVALID_SESSION_EPOCH = 121, 122, 123
NO_COORDINATOR = (14, 15, 16)
NOT_A_MEMBER = (25, 110)
NO_LEADER = (3, 6, 56, 100)
GROUP_RESOURCE = 32
CONFIGS = {"start": "share.auto.offset.reset",
           "lock_ms": "share.record.lock.duration.ms",
           "deliveries": "share.delivery.count.limit",
           "window": "share.partition.max.record.locks",
           "isolation": "share.isolation.level"}

Job = collections.namedtuple(
    "Job", "topic_id partition offset key value deliveries")


def configure(connection, group, **configs):
    """Sets group configs, by Kafka's names or those of CONFIGS. None deletes a
    config."""
    answer = connection.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": GROUP_RESOURCE, "ResourceName": group, "Configs": [
            {"Name": CONFIGS.get(name, name), "ConfigOperation": value is None,
             "Value": None if value is None else str(value)}
            for name, value in configs.items()]}])
    assert answer["Responses"][0]["ErrorCode"] == 0, answer


def new_member_id():
    return base64.urlsafe_b64encode(uuid.uuid4().bytes).decode()[:22]


def offsets(jobs):
    return [job.offset for job in jobs]


def parts(answer):
    """{(topic id, partition): its part of the answer}"""
    return {(topic["TopicId"], part["PartitionIndex"]): part
            for topic in answer["Responses"] for part in topic["Partitions"]}


def jobs_of(answer, holes=False):
    """The acquired records of a ShareFetch answer. With `holes`, an offset
    inside a batch may lack its record, and has no key and value."""
    jobs = []
    for where, part in parts(answer).items():
        batches = list(records.batches(part["Records"] or b""))
        assert all(b.intact for b in batches), "a batch has a wrong CRC"
        spans = [(b.base, b.base + b.last_delta) for b in batches]
        ranges = [(r["FirstOffset"], r["LastOffset"], r["DeliveryCount"])
                  for r in part["AcquiredRecords"]]
        for listed in spans, ranges:
            assert all(a[0] <= a[1] for a in listed), listed
            assert all(a[1] < b[0] for a, b in itertools.pairwise(listed)), (
                f"not ascending: {listed}")
        found = {offset: (None, None) for first, last in spans if holes
                 for offset in range(first, last + 1)}
        found.update((offset, rest) for batch in batches
                     for offset, *rest in batch.records())
        for first, last, count in ranges:
            for offset in range(first, last + 1):
                assert offset in found, f"{offset} is acquired, but not sent"
                jobs.append(Job(*where, offset, *found[offset], count))
    return jobs


def acks_of(jobs, kind=ACCEPT):
    """{(topic id, partition): [(first, last, kind)]}, sorted and merged."""
    acks = {}
    for job in sorted(jobs, key=lambda job: job.offset):
        ranges = acks.setdefault(job[:2], [])
        follows = ranges and ranges[-1][1] + 1 == job.offset
        first = ranges.pop()[0] if follows else job.offset
        ranges.append((first, job.offset, kind))
    return acks


class Session:
    """A share session on one connection. Its requests take partitions as
    {(topic id, partition): [(first, last, kind, ...)]}, and any other field."""

    def __init__(self, connection, group, member_id=None, version=2):
        self.connection, self.group, self.version = connection, group, version
        self.member_id = member_id or new_member_id()
        self.epoch = 0
        self.partitions = set()

    def send(self, name, acks, **fields):
        topics = {}
        for (topic_id, partition), ranges in acks.items():
            topics.setdefault(topic_id, []).append({
                "PartitionIndex": partition, "AcknowledgementBatches": [
                    {"FirstOffset": first, "LastOffset": last,
                     "AcknowledgeTypes": kinds}
                    for first, last, *kinds in ranges]})
        self.connection.send(name, self.version, **{
            "GroupId": self.group, "MemberId": self.member_id,
            "ShareSessionEpoch": self.epoch,
            "Topics": [{"TopicId": topic_id, "Partitions": partitions}
                       for topic_id, partitions in topics.items()], **fields})
        self.epoch += "ShareSessionEpoch" not in fields

    def start_fetch(self, acks, count=500, wait=0, forget=(), **fields):
        self.send("ShareFetch", acks, **{
            "MaxWaitMs": wait, "MinBytes": 1, "MaxBytes": 1 << 26,
            "MaxRecords": count, "BatchSize": count, "ShareAcquireMode": 1,
            "ForgottenTopicsData": [
                {"TopicId": topic_id, "Partitions": [partition]}
                for topic_id, partition in forget], **fields})
        self.partitions = (self.partitions | set(acks)) - set(forget)

    def finish_fetch(self):
        answer = self.connection.receive("ShareFetch", self.version)
        jobs_of(answer, holes=True)
        return answer

    def fetch(self, acks, *args, **fields):
        self.start_fetch(acks, *args, **fields)
        return self.finish_fetch()

    def acknowledge(self, acks, **fields):
        self.send("ShareAcknowledge", acks, **fields)
        return self.connection.receive("ShareAcknowledge", self.version)


class Member:
    """Joins at once, and sends heartbeats while it fetches. `bootstrap` may
    list several brokers. `connect(address)` can supply a login."""

    def __init__(self, bootstrap, group, *topics, version=2, client_id="raw",
                 connect=None, holes=False):
        self.bootstrap, self.group, self.topics = bootstrap, group, topics
        self.version, self.holes = version, holes
        self.connect = connect or (
            lambda address: Connection(address, client_id=client_id))
        self.id, self.epoch, self.beat_at = new_member_id(), 0, 0
        self.coordinator = None
        self.assigned = set()  # (topic id, partition)
        self.leaders = {}      # of those: address
        self.sessions = {}     # by address
        until(lambda: not self.heartbeat() and self.assigned, pause=0.05,
              what="an assignment")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def ask_any(self, name, version, **fields):
        for address in self.bootstrap.split(","):
            with (contextlib.suppress(OSError, Closed),
                  self.connect(address) as connection):
                return connection.call(name, version, **fields)
        raise Closed(f"no broker of {self.bootstrap} answers")

    def heartbeat(self):
        """Returns 0 or a retriable error."""
        try:
            if not self.coordinator:
                found = self.ask_any("FindCoordinator", 3, Key=self.group)
                if found["ErrorCode"]:
                    return found["ErrorCode"]
                self.coordinator = self.connect("{Host}:{Port}".format(**found))
            answer = self.coordinator.call(
                "ShareGroupHeartbeat", 1, GroupId=self.group, MemberId=self.id,
                MemberEpoch=self.epoch,
                SubscribedTopicNames=None if self.epoch else self.topics)
        except (OSError, Closed):
            answer = {"ErrorCode": NO_COORDINATOR[1]}
        if answer["ErrorCode"] in NO_COORDINATOR:
            self.drop_coordinator()
        elif answer["ErrorCode"] in NOT_A_MEMBER:
            self.epoch = 0
        else:
            assert answer["ErrorCode"] == 0, answer
            self.epoch, self.beat_at = answer["MemberEpoch"], time.monotonic()
            if answer["Assignment"]:
                self.assigned = {
                    (topic["TopicId"], partition)
                    for topic in answer["Assignment"]["TopicPartitions"]
                    for partition in topic["Partitions"]}
        return answer["ErrorCode"]

    def drop_coordinator(self):
        if self.coordinator:
            self.coordinator.close()
        self.coordinator = None

    def find_leaders(self):
        answer = self.ask_any("Metadata", 12, AllowAutoTopicCreation=False,
                              Topics=[{"Name": name} for name in self.topics])
        brokers = {broker["NodeId"]: "{Host}:{Port}".format(**broker)
                   for broker in answer["Brokers"]}
        self.leaders = {
            (topic["TopicId"], p["PartitionIndex"]): brokers[p["LeaderId"]]
            for topic in answer["Topics"] for p in topic["Partitions"]
            if p["LeaderId"] in brokers}

    def drop_session(self, address):
        if address in self.sessions:
            self.sessions.pop(address).connection.close()
        self.leaders = {where: leader for where, leader in self.leaders.items()
                        if leader != address}

    def fetch_from(self, address, count, wait, fields):
        if address not in self.sessions:
            self.sessions[address] = Session(
                self.connect(address), self.group, self.id, self.version)
        session = self.sessions[address]
        wanted = {w for w in self.assigned if self.leaders.get(w) == address}
        answer = session.fetch(
            dict.fromkeys(sorted(wanted - session.partitions), ()), count, wait,
            session.partitions - wanted, **fields)
        if answer["ErrorCode"] in (SESSION_NOT_FOUND, INVALID_SESSION_EPOCH):
            raise Closed("the session has ended")
        assert answer["ErrorCode"] == 0, answer
        for where, part in parts(answer).items():
            if part["ErrorCode"]:
                assert part["ErrorCode"] in NO_LEADER, part
                self.leaders.pop(where, None)
        return jobs_of(answer, self.holes)

    def fetch(self, count=500, wait=100, **fields):
        """Asks each leader once, and returns at most `count` records."""
        if time.monotonic() > self.beat_at + 0.5:
            self.heartbeat()
        if not self.assigned <= self.leaders.keys():
            time.sleep(0.02)
            with contextlib.suppress(Closed):
                self.find_leaders()
        jobs = []
        for address in sorted(set(self.leaders.values())):
            try:
                if len(jobs) < count:
                    jobs += self.fetch_from(address, count - len(jobs),
                                            0 if jobs else wait, fields)
            except (OSError, Closed):
                self.drop_session(address)
        return jobs

    def take(self, count, seconds=BEFORE_TIMERS, **fields):
        """Fetches until it has `count` records."""
        jobs, deadline = [], time.monotonic() + seconds
        while len(jobs) < count:
            assert time.monotonic() < deadline, (
                f"{len(jobs)} of {count} records: {offsets(jobs)[:100]}")
            jobs += self.fetch(count - len(jobs), **fields)
        return jobs

    def try_acknowledge(self, jobs, kind=ACCEPT):
        """Returns {(topic id, partition): error}; -1 if no answer came."""
        acks = acks_of(jobs, kind)
        errors = dict.fromkeys(acks, -1)
        for address, session in list(self.sessions.items()):
            here = {w: acks[w] for w in acks if self.leaders.get(w) == address}
            if not here:
                continue
            try:
                answer = session.acknowledge(here, IsRenewAck=kind == RENEW)
            except (OSError, Closed):
                self.drop_session(address)
                continue
            errors.update(dict.fromkeys(here, answer["ErrorCode"] or -1))
            errors.update((w, p["ErrorCode"]) for w, p in parts(answer).items())
        return errors

    def acknowledge(self, jobs, kind=ACCEPT):
        errors = self.try_acknowledge(jobs, kind)
        assert not any(errors.values()), errors

    def disconnect(self):
        """Closes all connections, as the end of a process does."""
        for address in list(self.sessions):
            self.drop_session(address)
        self.drop_coordinator()

    def close(self):
        """Ends the sessions, which releases all records, and leaves."""
        for session in self.sessions.values():
            with contextlib.suppress(OSError, Closed):
                session.acknowledge({}, ShareSessionEpoch=-1)
        if self.epoch > 0:
            self.epoch = -1
            if self.heartbeat() in NO_COORDINATOR:
                self.heartbeat()
        self.disconnect()
