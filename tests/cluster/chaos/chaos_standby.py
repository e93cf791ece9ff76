"""The standby of `make chaos`: its faults, its promotion, and the verdict.

It has three brokers, and the main cluster's config with a mirror and without
tiering."""
import contextlib
import json

import chaos_jobs
import chaos_ledger
import chaos_security
import chaos_topics
import share
from chaos_load import END, START, offset_of, read_kept
from chaos_topics import (ALL_PARTITIONS, LATEST, QUEUED, TOPICS,
                          VIEW_PARTITIONS, topic_of)
from mirrors import setting

LETTERS = [(f"{name}.dlq", index) for topic in QUEUED
           for name, index in topic.lanes()]
QUEUES = {**{topic.name: topic for topic in QUEUED},
          chaos_jobs.DELAYED: TOPICS[chaos_jobs.ORDERED]}
SCHEMAS = "select * from schema_versions join schemas on id = schema_id"
OFFSETS = 'select group_id, topic, "partition", "offset" from offsets'
OVERTAKEN = (f'topic "{LATEST.name}": the copy was behind for longer than '
             "delete.retention.ms")


def latest(copies):
    """Each cluster compacts at its own time, and may drop tombstones."""
    by_key = {copy.key: copy for copy in copies}
    return [copy for copy in by_key.values() if copy.value is not None]


def contents(cluster, partition):
    """The end and the committed records, as both clusters must have them."""
    if partition in VIEW_PARTITIONS:
        return list(read_kept(cluster, partition, 0).values())
    topic = topic_of(partition)
    end = partition, "end", offset_of(cluster, partition, END)
    if topic.expires:
        return [end]
    start = offset_of(cluster, partition, START)
    copies = [copy for copy in read_kept(cluster, partition, start).values()
              if copy.offset >= start]
    return [end, *(latest(copies) if topic.is_compacted else copies)]


class Standby:
    def __init__(self, source, cluster, has_login):
        self.source, self.cluster, self.has_login = source, cluster, has_login
        self.said = ""  # by the last command

    def start(self):
        login = chaos_security.mirror_login(self.source)
        text = chaos_topics.without_tiering(chaos_topics.config())
        self.cluster.configure(text + (
            setting(chaos_security.servers(self.source), more=login)
            if self.has_login else setting(self.source.bootstrap)))
        chaos_topics.write_plugins(self.cluster.plugins)
        self.cluster.start()

    def harm(self, faults):
        """Kills, stops or pauses one broker, or kills all."""
        nodes = faults.unharmed(self.cluster)
        how = faults.chance.choice(("kill", "kill", "stop", "pause", "pause"))
        name = f"standby {how}"
        if how != "kill" or faults.chance.random() < 0.7:
            nodes = faults.chance.sample(nodes, min(1, len(nodes)))
        for node in nodes:
            if how == "kill":
                faults.crash(name, [node])
            elif how == "stop":
                faults.terminate(name, node)
            else:
                faults.begin(name, node.id, [node], node.resume, scale=2)
                node.pause()

    def succeeds(self, *args):
        node = self.cluster[1]
        done = node.cli(*args, "--data", node.data, status=None)
        self.said = done.stdout + done.stderr
        return done.returncode == 0

    def has_caught_up(self):
        """Each topic is copied, and has neither a lag nor a problem."""
        if not self.succeeds("sql", "select * from mirrors", "--json"):
            return False
        rows = [json.loads(line) for line in self.said.splitlines()]
        return ({topic for topic, _ in ALL_PARTITIONS}
                <= {row["topic"] for row in rows} and
                {(row["state"], row["lag"], row["problem"]) for row in rows}
                == {("copying", 0, None)} and self.succeeds("mirror", "status"))

    def renew_overtaken(self):
        """Faults can outlast the tombstones of one topic. Then it follows the
        remedy in the status, and returns true."""
        return (not self.succeeds("mirror", "status") and OVERTAKEN in self.said
                and self.succeeds("topic", "delete", LATEST.name, "--yes"))

    def compare(self, what, ask):
        """The differences in the lists that ask(cluster) returns, as lines."""
        return chaos_ledger.check_once(what, ask(self.source),
                                       ask(self.cluster))

    def compare_schemas(self):
        """A source that enforces ACLs gives its schemas only to a login."""
        if self.has_login:
            return self.compare("schema", lambda c: c[1].sql(SCHEMAS))
        self.succeeds("mirror", "status")
        assert "give the mirror a login" in self.said, self.said
        return [f"revealed: {row}" for row in self.cluster[1].sql(SCHEMAS)]

    def differences(self):
        problems = self.compare_schemas()
        problems += self.compare("offset", lambda c: c[1].sql(OFFSETS))
        for partition in (ALL_PARTITIONS + LETTERS + VIEW_PARTITIONS +
                          chaos_topics.grown_partitions(self.source)):
            problems += self.compare(
                "record", lambda c, p=partition: contents(c, p))
        return problems

    def stored(self, topic):
        return [copy for partition in topic.partitions()
                for copy in read_kept(self.cluster, partition, 0).values()]

    def skipped_jobs(self, finished, wait):
        """Works off the queues. finished: the records that the main cluster
        had when its queues' members stopped."""
        problems = []
        for group, topic in QUEUES.items():
            waiting = {copy.value for copy in self.stored(topic)
                       if copy not in finished and (group, copy.key) != (
                           chaos_jobs.DELAYED, chaos_jobs.NEVER_DUE)}
            with share.Member(self.cluster.bootstrap, group,
                              topic.name) as member:
                def work(member=member, waiting=waiting):
                    jobs = member.fetch()
                    member.try_acknowledge(jobs)
                    waiting.difference_update(job.value for job in jobs)
                    return not waiting

                with contextlib.suppress(TimeoutError):
                    wait(f"the standby delivers the jobs of {group}", work)
            problems += [f"{group} skipped {value}" for value in waiting]
        return problems
