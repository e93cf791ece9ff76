"""Random queries over any tables, for test_sql_property.py.

A query has two forms. `tidemark sql` gets dates where the plain copy gets the
same time in the form of its column: «ours¦plain» marks such a place."""
import dataclasses
import datetime
import random
import re

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
MS = datetime.timedelta(milliseconds=1)


@dataclasses.dataclass
class Column:
    name: str
    type: str  # integer, real, text or blob
    values: list

    @property
    def is_time(self):
        return self.name in ("at", "timestamp") or self.name.endswith("_at")


@dataclasses.dataclass
class Query:
    ours: str
    plain: str
    is_ordered: bool
    read: dict  # the columns of each table


def literal(value):
    if isinstance(value, bytes):
        return f"x'{value.hex()}'"
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    return "null" if value is None else repr(value)


def stamp(ms):
    return (EPOCH + ms * MS).isoformat(timespec="milliseconds")[:-6] + "Z"


class Queries:
    """tables: the columns of each that a query may name. all_columns: those
    that a natural join compares. topics: those that `records` may name."""

    def __init__(self, seed, tables, all_columns, topics):
        self.random = random.Random(seed)
        self.tables, self.all_columns, self.topics = tables, all_columns, topics
        self.read = {}

    def any(self, *choices):
        return self.random.choice(choices)

    def spell(self, name):
        name = self.any(name, name, name.upper(), name.title())
        return self.any("{}", "{}", '"{}"', "[{}]", "`{}`").format(name)

    def column(self, alias, table):
        """A column's name in a query, and the column."""
        column = self.any(*self.tables[table])
        self.read[table].add(column.name)
        return f"{alias}.{self.spell(column.name)}", column

    def date(self, column):
        """A time near one of the column, in a form that people write."""
        ms = self.any(*column.values, 1_600_000_000_000)
        if isinstance(ms, str):
            ms = (datetime.datetime.fromisoformat(ms) - EPOCH) // MS
        ms = (ms or 0) + self.any(0, 0, 1, -1, 1000, -86_400_000)
        second, day = ms - ms % 1000, ms - ms % 86_400_000
        east = datetime.timezone(datetime.timedelta(hours=5, minutes=30))
        ours, ms = self.any(
            (f"'{stamp(ms)}'", ms), (f"'{stamp(day)[:10]}'", day), (ms, ms),
            (f"'{(EPOCH + ms * MS).astimezone(east).isoformat()}'", ms),
            (f"datetime('{stamp(ms - ms % 1000)}')", second),
            (f"date('{stamp(day)}')", day),
            (f"unixepoch('{stamp(second)}')", second),
            (f"strftime('%s', '{stamp(second)}') * 1000", second),
            (f"(select '{stamp(ms)}')", ms))
        return f"«{ours}¦{literal(stamp(ms) if column.type == 'text' else ms)}»"

    def value(self, column):
        """A constant to compare the column with, often of another type."""
        if column.is_time:
            return self.date(column)
        value = self.any(*column.values, 0, 3, 7)
        if isinstance(value, str):
            return literal(self.any(value, value, value, value.upper(),
                                    value.encode(), 7))
        if isinstance(value, int):
            return literal(self.any(value, value, str(value), str(value),
                                    value + 0.5, f"{value}.0", None))
        return literal(value)

    def test(self, name, column):
        a, b = self.value(column), self.value(column)
        sign = self.any("=", "<>", "<", "<=", ">", ">=", "is", "is not")
        return self.any(
            f"{name} {sign} {a}", f"{name} {sign} {a}", f"{a} {sign} {name}",
            f"{name} {self.any('', 'not')} between {a} and {b}",
            f"{name} {self.any('', 'not')} in ({a}, {b})",
            f"{name} in (select {a})", f"({name}, 1) {sign} ({a}, 1)",
            f"case {name} when {a} then 1 end", f"{name} not null")

    def condition(self, sources, depth=2):
        name, column = self.column(*self.any(*sources))
        kind = self.random.randrange(10) if depth else 9
        if kind < 3:
            return "{}({} {} {})".format(
                self.any("", "", "not "), self.condition(sources, depth - 1),
                self.any("and", "or"), self.condition(sources, depth - 1))
        if kind == 3:
            table = self.any(*self.tables)
            alias = f"s{depth}"
            source, needed = self.source(alias, table)
            other, its = self.column(alias, table)
            if self.are_comparable(column, its):
                return self.any(
                    f"{name} in (select {other} from {source} where {needed})",
                    f"exists (select 1 from {source} where {needed}"
                    f" and {other} = {name})")
        return self.test(name, column)

    @staticmethod
    def are_comparable(a, b):
        """Whether both forms of a query can compare the two as they are."""
        if a.is_time or b.is_time:
            return a.is_time == b.is_time and a.type == b.type
        return True

    def source(self, alias, table):
        """The table after FROM, and the condition that it needs."""
        self.read.setdefault(table, set())
        name = self.spell(table)
        a, b = (literal(self.any(*self.topics)) for _ in range(2))

        def topic(of):
            return "true" if table != "records" else self.any(
                f"{of}topic = {a}", f"{of}topic is {a}",
                f"{of}topic in ({a}, {b})",
                f"({of}topic = {a} or {of}topic = {b})",
                f"({of}topic, {of}partition) in (values ({a}, 0), ({b}, '1'))",
                f"({of}topic, {of}offset) in (({a}, 1), ({b}, 2), ({a}, 3))")

        if self.random.randrange(3):
            return f"{name} {self.any('', 'as')} {alias}", topic(f"{alias}.")
        # `*` would leave out the hidden columns of records.
        every = "*" if table != "records" else ", ".join(
            f'"{column.name}"' for column in self.tables[table])
        inner = f"select {every} from {name} where {topic('')}"
        return self.any(
            f"({inner}) {alias}", f"({inner} limit -1) {alias}",
            f"(with c as materialized ({inner}) select c.* from c) {alias}",
            f"(with c as ({inner}) select * from c union all"
            f" select * from c) {alias}"), "true"

    def join(self, left):
        """A second table, its join, and the condition that it needs."""
        right = self.any(*self.tables)
        source, needed = self.source("b", right)
        kind = self.any("", "", "left", "cross")
        if kind == "left" and needed != "true":
            # Only ON can name the topic for the right side of a left join.
            after, needed = f" and {needed}", "true"
        else:
            after = ""
        pairs = [(a, b) for a in self.tables[left] for b in self.tables[right]]
        same = [(a, b) for a, b in pairs if a.name == b.name]
        names = [a.name for a, b in same if self.are_comparable(a, b)]
        how = "on" if after else self.any("using", "using", "natural", "on")
        if names and how == "using":
            names = self.random.sample(names, min(len(names), self.any(1, 2)))
            text = "{} join {} using ({})".format(
                kind, source, ", ".join(map(self.spell, names)))
        elif how == "natural" and "records" not in (left, right) and all(
                self.are_comparable(a, b) for a in self.all_columns[left]
                for b in self.all_columns[right] if a.name == b.name):
            text, names = f"natural {kind} join {source}", ["*"]
        else:
            a, b = self.any(*pairs)
            sign = self.any("=", "=", "<", ">=", "is")
            names = [a.name, b.name]
            text = f"{kind} join {source} on " + (
                f"a.{self.spell(a.name)} {sign} b.{self.spell(b.name)}"
                if self.are_comparable(a, b) else "1")
        self.read[left].update(names)
        self.read[right].update(names)
        return right, text + after, needed

    def select(self, sources, rest):
        """The whole query, and whether its order is defined."""
        (a, first), (b, second) = (self.column(*self.any(*sources))
                                   for _ in range(2))
        most = f"{self.any('min', 'max')}({b})"
        order = f"order by {a} {self.any('', 'desc')}"
        limit = self.any("", "limit 3", "limit 2 offset 1")
        return self.any(
            (f"select count(*) {rest}", True),
            (f"select {self.any('', 'distinct')} {a}, {b} {rest}", False),
            (f"select {a}, {b} {rest} {order}, {b} {limit}", True),
            (f"select {a} {rest} {order} {limit}", True),
            (f"select {a}, count(*), {most} {rest} group by 1"
             f" having {self.test(most, second)}", False),
            (f"with q(x) as (select {a} {rest}) select x from q"
             f" where {self.test('x', first)}", False),
            (f"select x, {self.test('x', second)}"
             f" from (select {most} x {rest} group by {a})", False))

    def make(self, table):
        """A query that reads this table, and perhaps others."""
        self.read = {}
        source, needed = self.source("a", table)
        sources, conditions = [("a", table)], [needed]
        if self.any(True, False):
            right, text, needed = self.join(table)
            sources.append(("b", right))
            conditions.append(needed)
            source += " " + text
        if self.any(True, True, False):
            conditions.append(self.condition(sources))
        text, is_ordered = self.select(
            sources, f"from {source} where {' and '.join(conditions)}")
        return Query(re.sub("«(.*?)¦.*?»", r"\1", text),
                     re.sub("«.*?¦(.*?)»", r"\1", text), is_ordered, self.read)
