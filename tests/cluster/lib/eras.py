"""A partitioner by customer, and the verdict on a topic whose rule changes.

An era is the time between two switches of `keep_order`. The barriers show in
which era a record was stored, so each record has exactly one right home."""
import collections
import dataclasses

import reader_check
from reader_check import Problem

PLUGIN_NAME = "by-customer"
# The key is the customer's number. A large one gets the last partition.
PLUGIN = """local large
return { api = 1, options = { large = { type = "integer", default = -1 } },
  init = function(options) large = options.large end,
  partition = function(key, all)
    local customer = tonumber(key)
    if large < 0 then return customer % #all end
    return customer == large and #all - 1 or customer % (#all - 1)
  end }
"""
# The offsets at which the era begins are `starts`; later partitions have 0.
# is_guarded: its barrier is known to have stayed until all readers reached it.
Era = collections.namedtuple("Era", "rule starts is_guarded",
                             defaults=((), True))


@dataclasses.dataclass(frozen=True)
class Rule:
    partitions: int
    large: int = -1  # no customer
    active: int | None = None

    @property
    def count(self):
        """The partitions that the plugin chooses from."""
        return self.active or self.partitions

    def home(self, customer):
        count = self.count
        if self.large < 0:
            return customer % count
        return count - 1 if customer == self.large else customer % (count - 1)

    def declaration(self, topic):
        """Client ids that begin with "shop-" are narrow."""
        active = f", active_partitions = {self.active}" if self.active else ""
        return (f"topics.{topic} = {{ partitions = {self.partitions}, "
                f'partitioner = {{ "{PLUGIN_NAME}", large = {self.large}, '
                'narrow = { client_ids = { "shop-*" } } }, '
                f"keep_order = true{active} }}\n")


def era_of(copy, eras):
    """The index of the era in which a record was stored."""
    index = copy.partition[1]
    return max(number for number, era in enumerate(eras)
               if index >= len(era.starts) or era.starts[index] <= copy.offset)


def check_stored(sent, stored, eras):
    """Each record must be stored once, by the rule of its era, and in no
    earlier era than an older record of its customer and producer."""
    copies = sorted((era_of(copy, eras), copy) for copy in stored)
    rules = {copy.value: eras[number].rule for number, copy in copies}
    placed = [dataclasses.replace(record, home=(record.home[0], rules.get(
        record.values[0], eras[-1].rule).home(record.key))) for record in sent]
    return reader_check.check(placed, sorted(stored)) or [
        Problem("stored out of order", problem.records, [])
        for problem in reader_check.check_processed(
            placed, [copy.value for _, copy in copies])]


def check_reader(sent, stored, eras, values):
    """values: in the order in which the reader processed them. Two records may
    swap only if their eras differ, and no barrier between them has held."""
    copies = {copy.value: copy for copy in stored}

    def with_copies(problem):
        return problem._replace(copies=problem.copies or [
            copies[r.values[0]] for r in problem.records
            if r.values[0] in copies])

    def is_excused(problem):
        if len(problem.copies) != 2:
            return False
        older, newer = (era_of(copy, eras) for copy in problem.copies)
        return older < newer and not any(
            era.is_guarded for era in eras[older + 1:newer + 1])

    return [problem for problem in
            map(with_copies, reader_check.check_processed(sent, values))
            if not is_excused(problem)]
