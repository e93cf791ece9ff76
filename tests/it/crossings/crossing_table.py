"""Reads table.txt, and finds the pairs of values that it does not cover."""
import dataclasses
import itertools
import pathlib

from crossing_events import EVENTS
from crossing_readers import READERS
from crossing_records import RECORDS
from crossing_topics import TOPICS

AXES = (RECORDS, TOPICS, READERS, EVENTS)
TABLE = pathlib.Path(__file__).with_name("table.txt")
# The details that a row with this ending must have.
ENDINGS = {"works": set(), "refused": {"says"},
           "warned": {"says", "doctor", "costs"}}


def pairs(values):
    return set(itertools.combinations(values, 2))


@dataclasses.dataclass
class Row:
    values: tuple  # one of each axis
    cause: tuple   # the values with a star
    ending: str
    details: dict

    @property
    def name(self):
        return "-".join(self.values)

    @property
    def event(self):
        return self.values[-1]

    def covered(self):
        if self.ending != "refused" and "fault" not in self.details:
            return pairs(self.values)
        return {self.cause} & pairs(self.values)

    def validate(self):
        for value, axis in zip(self.values, AXES, strict=True):
            assert value in axis, f"{self.name}: {value} is not in {[*axis]}"
        wanted = ENDINGS[self.ending] | (
            {"fault", "finds"} if "fault" in self.details else set())
        assert set(self.details) == wanted, f"{self.name} needs {wanted}"
        assert bool(self.cause) == bool(wanted), (
            f"{self.name}: a row has stars unless it simply works")


def parse(text):
    rows, details = [], {}
    for line in text.splitlines():
        if not line:
            details = {}
        elif line.startswith(" "):
            name, _, detail = line.strip().partition(": ")
            details.setdefault(name, []).append(detail)
        elif not line.startswith("#"):
            *words, ending = line.split()
            rows.append(Row(
                tuple(word.rstrip("*") for word in words),
                tuple(word[:-1] for word in words if word.endswith("*")),
                ending, details))
    for row in rows:
        row.validate()
    return rows


def uncovered(rows, axes=AXES):
    wanted = {pair for two in itertools.combinations(axes, 2)
              for pair in itertools.product(*two)}
    return wanted.difference(*(row.covered() for row in rows))


def propose(rows, axes=AXES):
    """Lines that complete the table. They avoid the causes of other endings."""
    missing, lines = uncovered(rows, axes), []
    causes = [set(row.cause) for row in rows if row.cause]
    is_clear = {values: not any(cause.issubset(values) for cause in causes)
                for values in itertools.product(*axes)}

    def merit(values):
        gain = len(pairs(values) & missing)
        return gain > 0, is_clear[values], gain

    while missing:
        best = max(is_clear, key=merit)
        missing -= pairs(best)
        lines.append("".join(f"{value:14}" for value in best) + "works")
    return "\n".join(lines)
