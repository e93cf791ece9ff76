"""The verdict of `make chaos`: delivery reports against stored records.

These functions are pure. A partition is (topic, index); the one that a producer
addressed is the record's lane."""
import collections
import dataclasses
import re

DROPPED, REJECTED = "dropped", "rejected"
REJECTION = re.compile("invalid.?record", re.I)  # in the words of any client


@dataclasses.dataclass(slots=True)
class Sent:
    producer: str
    number: int  # counts the records of the producer
    lane: tuple
    key: int
    home: tuple | str  # where the script puts it; or DROPPED, REJECTED
    values: tuple  # it may be stored with any one of these
    sequence: int = 0  # unless the producer has taken a new epoch
    sent_at: float = 0
    reported_at: float | None = None
    error: str | None = None

    @property
    def is_delivered(self):
        return self.reported_at is not None and self.error is None


Stored = collections.namedtuple("Stored", "partition offset key value")
# `records` are of type Sent, and `copies` of type Stored.
Problem = collections.namedtuple("Problem", "kind records copies")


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
        if record is None or copy.key != b"%d" % record.key:
            problems.append(Problem("garbled", [record] if record else [],
                                    [copy]))
            continue
        mine = copies[record.producer, record.number]
        mine.append(copy)
        if copy.partition != record.home:
            problems.append(Problem("misplaced", [record], [copy]))
        elif len(mine) == 1:
            stream = record.producer, record.lane, record.home
            before, its_copy = last.get(stream, (record, copy))
            if before.number > record.number:
                problems.append(Problem("out of order", [record, before],
                                        [copy, its_copy]))
            last[stream] = record, copy
    problems += [Problem("stored twice", [by_name[name]], found)
                 for name, found in copies.items() if len(found) > 1]
    return (lost(sent, copies, unread or {}) + problems
            + wrong_reports(sent, copies))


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
