"""The text with which `make chaos` explains a failure."""
import collections
import datetime

import records

SHOWN = 3  # problems of each kind
BEFORE_S = 15  # faults are shown from so long before a record was sent


def clock(seconds):
    return datetime.datetime.fromtimestamp(seconds).strftime("%T.%f")[:-3]


def place(partition):
    return partition if isinstance(partition, str) else "-".join(
        map(str, partition))


def describe_sent(record):
    report = "no report" if record.reported_at is None else (
        f"{record.error or 'delivered'} at {clock(record.reported_at)}")
    return (f"record {record.number} of {record.producer}, key {record.key}, "
            f"lane {place(record.lane)}, sequence {record.sequence} if in the "
            f"first epoch, home {place(record.home)}: sent at "
            f"{clock(record.sent_at)}, {report}")


def describe_stored(copy, cluster):
    """With the header of its batch, if a broker still has that."""
    def headers():
        for node in cluster:
            for batch in records.on_disk(node.data / "log", *copy.partition):
                if batch.base <= copy.offset <= batch.base + batch.last_delta:
                    yield (f"; leader epoch {batch.epoch}, producer id "
                           f"{batch.producer_id}, epoch {batch.producer_epoch}"
                           ", sequence "
                           f"{batch.sequence + copy.offset - batch.base}")

    return (f"{place(copy.partition)} has {copy.key} = {copy.value} at offset "
            f"{copy.offset}{next(headers(), '')}")


def describe_faults(history, start=0, end=float("inf")):
    return [f"{clock(at)} {text}" for at, text in history if start <= at <= end]


def describe_problems(problems, history, cluster):
    """The first problems of each kind, and the faults around the earliest."""
    kinds = collections.defaultdict(list)
    for problem in sorted(problems, key=lambda problem: min(
            (r.sent_at for r in problem.records), default=0)):
        kinds[problem.kind].append(problem)
    lines = []
    for kind, found in kinds.items():
        lanes = collections.Counter(
            f"{p.records[0].producer} to {place(p.records[0].lane)}"
            for p in found if p.records)
        lines.append(f"{kind.upper()}: {len(found)} {dict(lanes)}")
        for problem in found[:SHOWN]:
            lines += [f"  {describe_sent(r)}" for r in problem.records]
            lines += [f"    {describe_stored(copy, cluster)}"
                      for copy in problem.copies]
        for record in found[0].records[:1]:
            lines += ["  faults around the first:"] + [
                f"    {line}" for line in describe_faults(
                    history, record.sent_at - BEFORE_S,
                    record.reported_at or float("inf"))]
    return lines
