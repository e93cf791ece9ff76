"""The check of `make chaos` that clients make progress beside one sick disk.

It judges only whether records arrive, and never how long they take."""
import time

import reader_check
from chaos_load import Witness
from chaos_topics import (BALANCES, BOOKED, GROUP_TOPIC, PRODUCED, ROUTED,
                          TOPICS, topic_of)

MIN_IN_SYNC = 2  # of all topics
OUTPUTS = BOOKED, ROUTED, BALANCES  # one for each pipeline


def writable(replicas, sick):
    """The partitions that must take records. `replicas` has the brokers of each
    partition. A partitioner keeps the order of a producer's batches, so one
    home without enough healthy replicas may hold up its whole topic."""
    short = {partition for partition, ids in replicas.items()
             if len(set(ids) - {sick}) < MIN_IN_SYNC}
    held = {partition[0] for partition in short if topic_of(partition).moves}
    return {p for p in replicas if p not in short and p[0] not in held}


def writable_now(cluster, sick):
    return writable({(t["Name"], p["PartitionIndex"]): p["ReplicaNodes"]
                     for t in cluster[1].metadata(*TOPICS)["Topics"]
                     for p in t["Partitions"]}, sick.id)


def check(owed, sent, since, read):
    """Returns {(producer, partition): what is missing}. Each such pair in
    `owed` needs a record that was sent after `since`, was acknowledged, and has
    a value in `read`."""
    missing = dict.fromkeys(sorted(owed), "no acknowledgement")
    for record in sent:
        pair = record.producer, record.home
        if pair in missing and record.sent_at > since and record.is_delivered:
            if read.isdisjoint(record.values):
                missing[pair] = "acknowledged, but not read"
            else:
                del missing[pair]
    return missing


class Progress:
    """Counts from its creation. Its own reader starts at the oldest records, so
    it must get past each bad sector."""

    def __init__(self, run, lanes):
        self.run, self.since = run, time.time()
        self.starts = run.faults.trimmed.copy()
        with run.witness.lock:
            self.earlier = {p: seen.copy()
                            for p, seen in run.witness.seen.items()}
        self.outputs = {t: len(run.witness.stored([t])) for t in OUTPUTS}
        self.owed = {(producer.name, lane) for producer in run.producers
                     for lane in producer.lanes if lane in lanes}
        self.reader = Witness(run.cluster, self.starts)
        self.problems, self.slowest = [], []

    def close(self):
        for fetcher in self.reader.fetchers:
            fetcher.ended.set()
        for fetcher in self.reader.fetchers:
            fetcher.finish()

    def read(self):
        """A topic of a real group counts as read once that group has it too."""
        stored = self.reader.stored(PRODUCED)
        unread = self.run.group.unread(self.reader.stored([GROUP_TOPIC]))
        return ({copy.value for copy in stored} - {c.value for c in unread}
                | set(self.run.packers.values()))

    def is_made(self):
        """Also sends another record wherever one is missing."""
        missing = check(self.owed, self.run.sent(), self.since, self.read())
        self.owed = set(missing)
        for producer in self.run.producers:
            producer.probe(lane for name, lane in missing
                           if name == producer.name)
        self.slowest, self.problems = self.problems, [
            *(f"{topic.name}: its pipeline commits nothing"
              for topic, count in self.outputs.items()
              if len(self.run.witness.stored([topic])) == count),
            *(f"{name} to {topic}-{index}: {what}"
              for (name, (topic, index)), what in missing.items())]
        return not self.problems

    def skipped(self):
        """The earlier records that the new reader has missed on its way."""
        problems = []
        for lane in (p for t in PRODUCED if not t.expires for p in t.lanes()):
            with self.reader.lock:
                end, seen = self.reader.positions[lane], self.reader.seen[lane]
                passed = {offset: copy for offset, copy
                          in self.earlier[lane].items() if offset < end}
                problems += reader_check.check_kept(
                    passed, self.starts[lane], {o: seen.get(o) for o in passed})
        return problems
