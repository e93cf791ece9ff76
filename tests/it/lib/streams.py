"""Random streams for `join` and `window`, and their results by SQL."""
import collections
import json
import random
import sqlite3
import time

SOURCES = {"orders": 3, "payments": 2}  # with their partitions
PAIRS = """select o.key, max(o.at, p.at), o.value, p.value
  from r o join r p on o.key = p.key
    and p.at between o.at - :within and o.at + :within
  where o.topic = 'orders' and p.topic = 'payments'"""
UNMATCHED = """select key, at, value from r o where topic = 'orders' and not
  exists (select 1 from r p where p.topic = 'payments' and p.key = o.key
            and p.at between o.at - :within and o.at + :within)"""
WINDOWS = """select key, at / :size * :size, at / :size * :size + :size,
  count(*), sum(value ->> 'n') from r group by 1, 2"""


def now_ms():
    return int(time.time() * 1000)


def declare(names=("",), within=0, grace=0, keys=""):
    """For each name, the pipelines jNAME and wNAME with their topics."""
    text = "topics, pipelines = {}, {}\n" + "".join(
        f"topics.{name} = {{ partitions = {count} }}\n"
        for name, count in SOURCES.items())
    for n in names:
        text += f"""
          topics.paid{n}, topics.unpaid{n} = {{ partitions = 2 }}, {{}}
          topics.sums{n} = {{}}
          pipelines.j{n} = {{ from = {{ 'orders', 'payments' }}, {keys}
            to = {{ 'paid{n}', 'unpaid{n}' }}, processor = {{ 'join',
            within = '{within}ms', grace = '{grace}ms',
            unmatched = 'unpaid{n}' }} }}
          pipelines.w{n} = {{ from = {{ 'orders', 'payments' }}, {keys}
            to = 'sums{n}', processor = {{ 'window', size = '{within}ms',
            grace = '{grace}ms', sum = 'n' }} }}\n"""
    return text


class Streams:
    """Makes records in the order of their arrival, each with its own id."""

    def __init__(self, seed, keys, delay_ms):
        self.random = random.Random(seed)
        self.keys, self.delay_ms = keys, delay_ms
        self.made = 0

    def record(self, arrival_ms):
        self.made += 1
        topic = self.random.choice(list(SOURCES))
        # Partition 0 gets most records, so the partitions differ in pace.
        partition = self.random.choice([0, 0, 0, *range(SOURCES[topic])])
        value = {"id": self.made, "n": self.random.randrange(-5, 100)}
        return (topic, partition), {
            "key": f"k{self.random.randrange(self.keys)}",
            "value": json.dumps(value),
            "timestamp": arrival_ms - self.random.randint(0, self.delay_ms)}

    def send(self, op, arrivals):
        records = collections.defaultdict(list)
        for place, record in map(self.record, arrivals):
            records[place].append(record)
        for (topic, partition), some in records.items():
            op.send(topic, *some, partition=partition)


def ask(op, query, without, **parameters):
    """The rows of a query on both sources. without: values to leave out."""
    db = sqlite3.connect(":memory:")
    db.execute("create table r (topic, key, at, value)")
    db.execute("create index by_key on r (key, at)")
    db.executemany("insert into r values (?, ?, ?, ?)", [
        (topic, row["key"], row["timestamp"], row["value"])
        for topic in SOURCES for row in op.read(topic)
        if row["value"] not in without])
    rows = sorted(db.execute(query, parameters))
    db.close()
    return rows


def settle(op, *names):
    """Waits until the pipelines have read all, and all timers have run."""
    for name in names:
        op.status(name, state="running", lag=0, state_keys=0)


def check(op, within, name="", may_be_late=False):
    """Compares jNAME and wNAME with SQL. Late records have no effect."""
    settle(op, f"j{name}", f"w{name}")
    late = {p: set(op.values(f"{p}{name}.dlq")) for p in "jw"}
    assert may_be_late or not any(late.values()), late
    pairs = ask(op, PAIRS, late["j"], within=within)
    assert sorted((r["key"], r["timestamp"], r["value"])
                  for r in op.read(f"paid{name}")) == sorted(
        (key, at, f'{{"orders":{order},"payments":{payment}}}')
        for key, at, order, payment in pairs)
    alone = ask(op, UNMATCHED, late["j"], within=within)
    assert sorted((r["key"], r["timestamp"], r["value"])
                  for r in op.read(f"unpaid{name}")) == alone
    assert sorted((r["key"], *json.loads(r["value"]).values())
                  for r in op.read(f"sums{name}")) == ask(
        op, WINDOWS, late["w"], size=within)
    assert pairs
    assert alone
    return late
