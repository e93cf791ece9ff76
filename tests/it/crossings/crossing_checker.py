"""Compares a reader's records with those that went in, and a case's outcome
with the ending of its row."""
import collections
import dataclasses
import re


@dataclasses.dataclass
class Outcome:
    damage: list = dataclasses.field(default_factory=list)  # from compare()
    refusal: str = ""
    said: str = ""  # by plans and commands
    doctor: str = ""  # all its findings about the case
    alarms: str = ""  # those that it still has at the end
    error: str = ""  # the case could not run to its end


def compare(wanted, got, earlier=(), secret=None):
    """Returns (kind of damage, key) for one reading.

    wanted: the parts of each key's record. got: (key, parts) in the order of
    arrival, with the parts that this reader can see. earlier: the keys of
    earlier readings. secret: a text that this reader must not see."""
    damage, seen = [], set()
    for key, parts in got:
        if secret and secret in repr((key, parts)):
            damage.append(("leaked", key))
        if key in seen or (key in earlier and key not in wanted):
            damage.append(("repeated", key))
        elif key not in wanted:
            damage.append(("unexpected", key))
        else:
            damage += [(f"misread {name}", key)
                       for name, part in wanted[key].items()
                       if parts.get(name, part) != part]
        seen.add(key)
    return damage + [("lost", key) for key in wanted if key not in seen]


def summarize(damage):
    """Lines such as "lost 2a 2b"."""
    keys = collections.defaultdict(list)
    for kind, key in sorted(damage):
        keys[kind].append(key)
    return [" ".join([kind, *keys[kind]]) for kind in keys]


def has_words(text, words):
    """In `words`, "..." stands for any text within a line."""
    return re.search(".*".join(map(re.escape, words.split("..."))), text)


def has_all(text, row, detail):
    return all(has_words(text, words) for words in row.details.get(detail, ()))


def judge_doctor(row, outcome):
    if not row.details and outcome.alarms:
        return ["false alarm"]
    has_reported = has_all(outcome.doctor, row, "doctor")
    return [] if has_reported else ["doctor is silent"]


def judge(row, outcome):
    """The ways in which the outcome differs from the row's ending."""
    damage, costs = summarize(outcome.damage), row.details.get("costs", ())
    found = [line for line in damage if line not in costs]
    found += [f"not {line}" for line in costs if line not in damage]
    if row.ending == "refused":
        if not has_all(outcome.refusal, row, "says"):
            found.append("no remedy" if outcome.refusal else "no refusal")
    elif outcome.refusal:
        found.append("refused: " + " ".join(outcome.refusal.split()))
    elif not has_all(outcome.said, row, "says"):
        found.append("no warning")
    return found + judge_doctor(row, outcome)


def is_known_fault(row, found):
    """Whether judge() has found the row's fault, and nothing else."""
    known = row.details.get("finds", ())
    return 0 < len(found) == len(known) and all(
        (match := has_words(line, words)) and match[0] == line
        for line, words in zip(found, known, strict=True))
