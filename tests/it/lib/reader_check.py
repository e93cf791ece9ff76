"""Judges stored records as their readers do: place, order and count.

A test notes each record in a Ledger before a producer sends it, and gives the
ledger what a reader got. A partition is (topic, index). The one that a producer
addressed is the record's lane, and the one that the rule chooses is its home.
"""
import collections
import dataclasses
import re

DROPPED, REJECTED = "dropped", "rejected"
REJECTION = re.compile("invalid.?record", re.I)  # in the words of any client


@dataclasses.dataclass(slots=True)
class Sent:
    producer: str
    number: int  # counts the records of the producer
    lane: tuple | None  # None: the client chose it
    key: int | bytes | None  # a number is sent as its digits
    home: tuple | str  # where the script puts it; or DROPPED, REJECTED
    values: tuple  # it may be stored with any one of these
    sequence: int = 0  # unless the producer has taken a new epoch
    sent_at: float = 0
    reported_at: float | None = None
    error: str | None = None
    # Such as a customer. Readers rely on the order in which one producer sent
    # the records of one subject, whatever their lanes are.
    subject: object = None

    @property
    def is_delivered(self):
        return self.reported_at is not None and self.error is None

    @property
    def key_bytes(self):
        return b"%d" % self.key if isinstance(self.key, int) else self.key

    def streams(self):
        """The sequences in which the record must keep its position."""
        if self.lane is not None:
            yield "lane", self.producer, self.lane, self.home
        if self.subject is not None:
            yield "subject", self.producer, self.subject, self.home


Stored = collections.namedtuple("Stored", "partition offset key value")
# `records` are of type Sent, and `copies` of type Stored.
Problem = collections.namedtuple("Problem", "kind records copies")


class Ledger:
    """The records that producers send to one topic. rule(key, value) gives the
    index of a record's home. No two records have the same value."""

    def __init__(self, topic, rule):
        self.topic, self.rule = topic, rule
        self.sent = []
        self.counts = collections.Counter()  # by producer

    def add(self, producer, key, value, lane=None, subject=None):
        """Notes the producer's next record. It counts as delivered, until the
        test sets its `error`."""
        home = self.rule(key, value)
        self.sent.append(Sent(
            producer, self.counts[producer],
            None if lane is None else (self.topic, lane), key,
            (self.topic, home) if isinstance(home, int) else home, (value,),
            reported_at=0, subject=subject))
        self.counts[producer] += 1
        return self.sent[-1]

    def problems(self, stored, may_fail=False):
        """With may_fail, producers may give records up. Those may be missing,
        but are not stored twice or in a wrong place either."""
        return [problem for problem in check(self.sent, sorted(stored))
                if not (may_fail and problem.kind == "failed")]

    def assert_exact(self, stored, may_fail=False):
        assert self.sent, "the test has sent nothing"
        problems = self.problems(stored, may_fail)
        assert not problems, (f"of {len(self.sent)} records: "
                              f"{summary(problems)}; the first: {problems[0]}")


def summary(problems):
    """Such as "7 out of order (5 subjects), 1 lost"."""
    kinds = collections.defaultdict(list)
    for problem in problems:
        kinds[problem.kind].append(problem)
    parts = []
    for kind, found in kinds.items():
        subjects = {r.subject for p in found for r in p.records} - {None}
        parts.append(f"{len(found)} {kind}" +
                     (f" ({len(subjects)} subjects)" if subjects else ""))
    return ", ".join(parts)


def consumed(topic, reads):
    """The Stored records for the result of a client's consume()."""
    return [Stored((topic, read.partition), read.offset, read.record.key,
                   read.record.value) for read in reads]


def printed(rows):
    """The same for the rows of `tidemark consume --json`, which are text."""
    def encode(text):
        return None if text is None else text.encode()
    return [Stored((row["topic"], row["partition"]), row["offset"],
                   encode(row["key"]), encode(row["value"])) for row in rows]


def check(sent, stored, unread=None):
    """All problems. `stored` has each partition in the order of its offsets.
    `unread` counts, by partition, the records that retention deleted before
    the reader saw them: so many delivered records may be missing there."""
    by_value = {value: record for record in sent for value in record.values}
    by_name = {(r.producer, r.number): r for r in sent}
    copies = collections.defaultdict(list)
    last = {}
    problems = []
    for copy in stored:
        record = by_value.get(copy.value)
        if record is None or copy.key != record.key_bytes:
            problems.append(Problem("garbled", [record] if record else [],
                                    [copy]))
            continue
        mine = copies[record.producer, record.number]
        mine.append(copy)
        if copy.partition != record.home:
            problems.append(Problem("misplaced", [record], [copy]))
        elif len(mine) == 1:
            problems += overtaken(record, copy, last)
    problems += [Problem("stored twice", [by_name[name]], found)
                 for name, found in copies.items() if len(found) > 1]
    return (lost(sent, copies, unread or {}) + problems
            + wrong_reports(sent, copies))


def overtaken(record, copy, last):
    """At most one problem. `last` has the latest record of each stream."""
    problems = []
    for stream in record.streams():
        before, its_copy = last.get(stream, (record, copy))
        if before.number > record.number:
            problems = [Problem("out of order", [record, before],
                                [copy, its_copy])]
        last[stream] = record, copy
    return problems


def check_processed(sent, values):
    """The problems of a reader that processed these values in this order. It
    must get each subject's records in the order of their producer, whatever
    their partitions are. A reader repeats records after a rebalance or a
    failover, so only the first time counts."""
    by_value = {value: record for record in sent for value in record.values}
    seen, last, problems = set(), {}, []
    for value in values:
        if (record := by_value.get(value)) is None:
            problems.append(Problem(f"unknown value {value!r}", [], []))
            continue
        if record.values in seen:
            continue
        seen.add(record.values)
        before = last.get((record.producer, record.subject), record)
        if record.subject is not None and before.number > record.number:
            problems.append(Problem("processed out of order", [record, before],
                                    []))
        last[record.producer, record.subject] = record
    return [Problem("skipped", [record], []) for record in sent
            if record.is_delivered and record.home not in (DROPPED, REJECTED)
            and record.values not in seen] + problems


def lost(sent, copies, unread):
    missing = collections.defaultdict(list)
    for record in sent:
        if (record.is_delivered and record.home not in (DROPPED, REJECTED)
                and (record.producer, record.number) not in copies):
            missing[record.home].append(record)
    problems = []
    for home, records in missing.items():
        excused = unread.get(home, 0)
        kind = f"lost, except any {excused} that expired" if excused else "lost"
        if len(records) > excused:
            problems += [Problem(kind, [record], []) for record in records]
    return problems


def wrong_reports(sent, copies):
    """The producers never give up, so only a rejection may fail a record. It
    fails the whole batch, and the checker does not know the batches: any
    record of a lane with a bad record may be rejected."""
    rejecting = {(r.producer, r.lane) for r in sent if r.home == REJECTED}
    problems = []
    for record in sent:
        found = copies.get((record.producer, record.number), [])
        if record.reported_at is None:
            kind = "stuck"
        elif record.is_delivered:
            kind = record.home == REJECTED and "delivered, but invalid"
        elif ((record.producer, record.lane) in rejecting and
              REJECTION.search(record.error)):
            kind = found and "rejected, but stored"
        else:
            kind = "failed"
        if kind:
            problems.append(Problem(kind, [record], found))
    return problems


def check_kept(seen, start, kept):
    """The problems of a partition that is read a second time. `seen` and
    `kept` map offsets to Stored; records below `start` were deleted."""
    return [Problem("changed after it was read", [],
                    [c for c in (seen.get(offset), kept.get(offset)) if c])
            for offset in sorted(seen.keys() | kept.keys())
            if offset >= start and seen.get(offset) != kept.get(offset)]
