"""A topic whose records a plugin distributes, and a client that knows where
each of its records belongs."""
import collections
import json
import re
import signal
import subprocess
import time

from ask import new_producer, read_all, receive, send
from load import RETRIABLE, together
from node import PROGRAM
from records import batch
from waiting import until

TOPIC = "orders"
PARTITIONS = 4  # and two more, which no test reads
EACH = 4  # records of a batch
# Of four batches in a row one stays whole, one moves whole, two are split.
SCRIPT = """
return function(key, all, available, record)
  local n = tonumber(record.value:match("%-(%d+)%-") or 0)
  local batch = n // 4
  if batch % 4 == 0 then return nil end
  if batch % 4 == 1 then return 1 end
  return n % 3
end
"""
ELSEWHERE = "return function() return 3 end\n"
CONFIG = """
topics = { orders = { partitions = %d, partitioner = %s } }
"""


def home(number, lane=0):
    """What SCRIPT says."""
    turn = number // EACH % 4
    return (lane, 1, number % 3, number % 3)[turn]


def numbers(values, name):
    """Those of one client's records, in the order of the log."""
    return [int(value.split(b"-")[1]) for value in values
            if value.startswith(name.encode() + b"-")]


def configure(node, script=SCRIPT, partitioner='"placed"'):
    """What the broker reads at its start and with SIGHUP."""
    (node.folder / "plugins").mkdir(exist_ok=True)
    (node.folder / "plugins/placed.lua").write_text(script)
    (node.folder / "config.lua").write_text(
        CONFIG % (PARTITIONS + 2, partitioner))


def reload(node, *how):
    """The broker has another plugin, or none, when this returns."""
    def told():
        return len(re.findall(r"read \S+ again: 1 partitioner changed",
                              node.log.read_text(errors="replace")))
    before = told()
    configure(node, *how)
    node.process.send_signal(signal.SIGHUP)
    until(lambda: told() != before or not node.alive(), pause=0.01,
          show=node.told)
    assert told() != before, node.told()


def batches_asked(node):
    """How many batches the plugin that runs now was asked."""
    done = subprocess.run(
        [PROGRAM, "plugin", "stats", "--json", "--data", node.data],
        stdout=subprocess.PIPE, check=True)
    return json.loads(done.stdout)["batches"]


def read_homes(connection):
    """The values of each partition."""
    return [[value for _, value in read_all(connection, TOPIC, partition)]
            for partition in range(PARTITIONS)]


class Splitter:
    """An idempotent producer with five batches in flight. One that fails is
    sent again, with all behind it that were not acknowledged."""

    def __init__(self, producer, name="s", lane=0, padding=0):
        self.producer, self.name, self.lane = producer, name, lane
        self.padding = b"-" * padding
        self.sent = 0
        self.acked = set()
        self.first = 0  # that is not acknowledged

    def batch(self, index):
        values = [b"%s-%d-%s" % (self.name.encode(), number, self.padding)
                  for number in range(index * EACH, index * EACH + EACH)]
        return batch(values, producer=(*self.producer, index * EACH))

    def send(self, connection, index):
        self.sent = max(self.sent, index + 1)
        return index, send(connection, TOPIC, self.batch(index),
                           partition=self.lane)

    def take(self, connection, flight):
        """Whether the oldest in flight was acknowledged."""
        index, correlation = flight.popleft()
        part = receive(connection, correlation)
        # 45: one before it has failed.
        assert part["ErrorCode"] in RETRIABLE | {0, 45}, part
        if part["ErrorCode"] == 0:
            self.acked.add(index)
            while self.first in self.acked:
                self.first += 1
        return part["ErrorCode"] == 0

    def run(self, node, total, window=5):
        with node.connect() as connection:
            flight = collections.deque()
            at = self.first
            failures = 0
            while self.first < total:
                while at < min(total, self.first + window):
                    if at not in self.acked:
                        flight.append(self.send(connection, at))
                    at += 1
                if not self.take(connection, flight):
                    while flight:
                        self.take(connection, flight)
                    at = self.first
                    failures += 1
                    assert failures < 500, f"batch {at} is never taken"
                    time.sleep(0.01)

    def check(self, homes):
        """Each home has the first of its records, in order, each once, and
        all that were acknowledged."""
        for partition, values in enumerate(homes):
            found = numbers(values, self.name)
            wanted = [n for n in range(self.sent * EACH)
                      if home(n, self.lane) == partition]
            assert found == wanted[:len(found)], (partition, found)
            acked = [n for n in wanted if n // EACH in self.acked]
            assert set(acked) <= set(found), (partition, acked, found)

    def check_all(self, homes):
        self.check(homes)
        assert self.first == self.sent
        assert self.sent * EACH == sum(
            len(numbers(values, self.name)) for values in homes)


class Lanes:
    """A client of one lane, with the face of load.Load."""
    BATCHES = 6

    def __init__(self, connection):
        self.one = Splitter(new_producer(connection))

    def run(self, node):
        together((self.one.run, node, self.BATCHES))

    def check(self, node):
        with node.connect() as connection:
            self.one.check(read_homes(connection))

    def finish(self, node):
        self.one.run(node, max(self.one.sent, self.BATCHES))
        with node.connect() as connection:
            self.one.check_all(read_homes(connection))
