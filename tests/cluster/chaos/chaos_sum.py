"""The verdict on a pipeline of `make chaos`: what a committed reader saw,
against the input and against what the workers were told.

These functions are pure. A worker copies each input record and appends its
transaction's mark to the value. The key is an amount."""
import collections

from reader_check import DROPPED


def split(copy):
    """The value of the input record, and the mark of the transaction."""
    value, _, mark = copy.value.rpartition(b" ")
    return value, mark.decode()


def check(topic, inputs, stored, outcomes):
    """The problems, as lines. `inputs` are the delivered records of the source.
    `stored` has the topic and its dead letters in the order of their offsets.
    `outcomes` maps marks to the keys of a commit, or to None for an abort."""
    homes = {r.values[0]: (r, topic.outcome(r.lane[1], r.key, b"")[0])
             for r in inputs}
    expected = {value: pair for value, pair in homes.items()
                if pair[1] != DROPPED}
    copies, last, problems = collections.defaultdict(list), {}, []
    for copy in stored:
        value, _ = split(copy)
        record, home = expected.get(value, (None, None))
        if home != copy.partition or copy.key != b"%d" % record.key:
            problems.append(f"garbled or misplaced: {copy}")
            continue
        copies[value].append(copy)
        if last.get((record.lane, home), -1) > record.number:
            problems.append(f"out of order: {copy}")
        last[record.lane, home] = record.number
    problems += [f"missing: {value} belongs in {home}"
                 for value, (_, home) in expected.items()
                 if value not in copies]
    problems += [f"stored twice: {found}" for found in copies.values()
                 if len(found) > 1]
    wanted = sum(record.key for record, _ in expected.values())
    total = sum(int(copy.key) for found in copies.values() for copy in found)
    if total != wanted:
        problems.insert(0, f"the sum is {total}, not {wanted}")
    return problems + wrong_outcomes(topic, stored, outcomes)


def wrong_outcomes(topic, stored, outcomes):
    seen = collections.defaultdict(list)
    for copy in stored:
        seen[split(copy)[1]].append(copy)
    problems = []
    for mark, keys in outcomes.items():
        kept = [key for key in keys or ()
                if topic.outcome(0, key, b"")[0] != DROPPED]
        if sorted(kept) != sorted(int(copy.key) for copy in seen[mark]):
            told = "aborted" if keys is None else f"committed with {kept}"
            problems.append(f"{mark} was {told}, but readers see {seen[mark]}")
    return problems


def check_worker(name, outcomes):
    """One worker can do the whole job, which would hide that the other one's
    protocol does not work."""
    told = {"aborted" if keys is None else "committed"
            for mark, keys in outcomes.copy().items()
            if mark.startswith(f"{name}.")}
    return [f"{name} has never {verb}" for verb in ("committed", "aborted")
            if verb not in told]


def check_compacted(stored, compacted):
    """The compacted topic got each record too, with the last digit of its key.
    It must have the latest value of each key, and only committed values."""
    def latest(copies):
        return {(c.partition[1], c.key[-1:]): c.value for c in copies}

    values = {copy.value for copy in stored}
    wanted, found = latest(stored), latest(compacted)
    return [f"not committed: {copy}" for copy in compacted
            if copy.value not in values] + [
        f"the latest value of {key} is {found.get(key)}, not {value}"
        for key, value in wanted.items() if found.get(key) != value]
