"""The queues of `make chaos`, and the verdict on their deliveries.

A replaced leader may deliver any record, but cannot confirm an acknowledgement.
So the rules for locks and order apply only to confirmed deliveries."""
import collections
import itertools

from share import ACCEPT, REJECT, RELEASE

LOCK_S, BACKOFF_S = 10, 0.1
DELIVERIES = 20  # more than the faults can cost a record
# The groups. The first two read the topic of their name.
ORDERED, UNORDERED, DELAYED = "ordered", "unordered", "delayed"
PLUGIN = """return { api = 1, kind = "router", route = function(record)
  if record.key == "0" then return { at = 1 << 43 } end -- in the year 2248
end }"""
NEVER_DUE = b"0"
COMMON = f'start = "earliest", lock = "{LOCK_S}s"'
RETRIES = (f'{COMMON}, backoff = {{ "{BACKOFF_S * 1000:.0f}ms" }}, '
           f"deliveries = {DELIVERIES}, dead_letter = true")
CONFIG = f"""
groups.{ORDERED} = {{ queue = {{ {RETRIES}, router = "by-key" }} }}
groups.{UNORDERED} = {{ queue = {{ {RETRIES} }} }}
groups.{DELAYED} = {{ queue = {{ {COMMON}, deliveries = 1000,
                                 router = "{DELAYED}" }} }}
"""

# The member had the record from `began` until it sent `kind` at `ended`.
Delivery = collections.namedtuple(
    "Delivery", "began ended partition offset key value kind is_confirmed")


def always_fails(offset):
    return offset % 97 == 50


def verdict(job):
    if always_fails(job.offset) or (job.offset % 5 == 1 and job.deliveries < 3):
        return RELEASE
    return REJECT if job.offset % 13 == 2 else ACCEPT


def check_finished(stored, deliveries, letters):
    """For queues without open records. letters: the values of dead letters."""
    kinds = collections.defaultdict(set)
    for one in deliveries:
        kinds[one.partition, one.offset, one.value].add(one.kind)
    problems = []
    for copy in stored:
        sent = kinds.pop((copy.partition[1], copy.offset, copy.value), set())
        is_dead = REJECT in sent or bool(sent) and always_fails(copy.offset)
        if is_dead != (copy.value in letters):
            problems.append(f"{'no' if is_dead else 'wrong'} letter: {copy}")
        elif not is_dead and ACCEPT not in sent:
            problems.append(f"finished without an acknowledgement: {copy}")
    return problems + [f"delivered, but not stored: {one}" for one in kinds]


def check_pair(first, second, backoff_s):
    if second.began < first.ended:
        return "held twice"
    if second.offset < first.offset:
        return "out of order"
    if second.offset > first.offset:
        return None
    if first.kind != RELEASE:
        return "delivered after its acknowledgement"
    # Brokers count whole milliseconds, and read the clock once in a turn.
    return "too early" if second.began < first.ended + backoff_s / 2 else None


def check_order(deliveries, is_by_key, clocks_right_since):
    lines = collections.defaultdict(list)
    for one in sorted(d for d in deliveries if d.is_confirmed):
        lines[one.partition, one.key if is_by_key else one.offset].append(one)
    return [f"{problem}: {first}, {second}" for line in lines.values()
            for first, second in itertools.pairwise(line)
            if (problem := check_pair(
                first, second, BACKOFF_S * (first.began > clocks_right_since)))]
