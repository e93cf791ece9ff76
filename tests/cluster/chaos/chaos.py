"""`make chaos`: overlapping random faults under real producers; see README.md.

SEED chooses the cluster, the faults and the records; the timing of real
processes does not repeat."""
import collections
import contextlib
import copy
import math
import os
import pathlib
import random
import re
import time

import pytest

import chaos_jobs
import chaos_ledger
import chaos_order
import chaos_report
import chaos_schemas
import chaos_security
import chaos_sum
import chaos_tier
import chaos_topics
import chaos_views
import eras
import folders
import network
import reader_check
from chaos_backup import Backups
from chaos_faults import Faults
from chaos_group import ReadingGroup
from chaos_load import END, Witness, offset_of, read_kept, start_producers
from chaos_pipeline import start_pipelines
from chaos_power import PoweredCluster
from chaos_progress import Progress, writable_now
from chaos_queues import DelayedGroup, RawMember
from chaos_standby import Standby
from chaos_topics import (ALL_PARTITIONS, BALANCES, CARTS, GROUP, GROUP_TOPIC,
                          PRODUCED, QUEUED, REMINDERS, SOURCE, STATE,
                          TIERED_PARTITIONS, TOPICS, VIEW_PARTITIONS, topic_of)
from cluster import Cluster, until
from suite import REAL_PLUGIN_TIME

ROUND_S = 30  # of faults, before the cluster recovers and is checked
SICK_S = 20  # of one sick disk, before the clients' progress counts
CLUSTER_S = 600  # the longest life of a cluster
PATIENCE_S = 180  # for a recovery, however slow the machine is
CALM_S = 15  # longer than a producer waits before it repeats a request
# In so many rounds, each worker commits and aborts, and a change is done.
BUSY_ROUNDS = 5
# Of a broker's memory after its first whole round. Caches fill for some
# minutes, and the heaps of its threads fragment: that adds about 14 MiB.
GROWTH_KIB = 32 << 10


def memory_kib(node):
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(r"RssAnon:\s*(\d+)", status)[1])


def fail_with(name, problems):
    if problems:
        title = f"{name}: {len(problems)} problems"
        pytest.fail("\n".join([title, *problems[:12]]), pytrace=False)


class Run:
    """The life of one cluster."""

    def __init__(self, cluster, standby, store, seed):
        self.cluster, self.store, self.seed = cluster, store, seed
        self.standby = Standby(cluster, standby, has_login=seed % 4 in (0, 3))
        self.began = time.monotonic()
        self.chance = random.Random(seed)
        self.producers, self.pipelines, self.group = [], [], None
        self.registrars, self.members, self.delayed = [], [], None
        self.deliveries = {topic: [] for topic in QUEUED}
        self.witness = Witness(cluster)
        self.backups = Backups(cluster, seed)
        self.faults = Faults(cluster, self.chance, self.witness, self.standby,
                             store)
        self.rereader = chaos_tier.Rereader(cluster, self.witness, self.chance)
        self.changer = chaos_order.Changer(self.faults, self.backups.home)
        self.packers = None
        self.memory = []  # of broker 1, after each round that it ran through
        self.rounds = 0
        self.recovered_at = math.inf  # since the last fault
        self.hangs = collections.Counter()  # of workers, by function

    def close(self):
        self.backups.kill()
        self.changer.kill()
        for worker in (*self.witness.fetchers, *self.producers,
                       *self.registrars, *self.members, self.rereader):
            worker.ended.set()
        for producer in self.producers:
            producer.client.kill()
        for worker in self.faults.workers:
            worker.kill()

    def say(self, text):
        print(f"{time.strftime('%T')} SEED={self.seed} "
              f"{time.monotonic() - self.began:4.0f} s: {text}", flush=True)

    def watch(self):
        self.faults.follow_remedy()
        self.backups.step(may_begin=False)
        for node in self.faults.unharmed([*self.cluster,
                                          *self.standby.cluster]):
            assert (node.alive() or not node.process
                    or self.faults.has_refused(node)), (
                f"the broker in {node.folder} has ended with status "
                f"{node.process.returncode}:\n{node.told()}")
        for worker in (*self.witness.fetchers, *self.producers,
                       *self.registrars, *self.members, self.changer,
                       self.rereader):
            if worker.error:
                raise worker.error
        for worker in self.faults.workers:
            if function := worker.revive():
                self.note_hang(worker, function)

    def watch_and_back_up(self):
        self.watch()
        self.backups.step(may_begin=True)

    def note_hang(self, worker, function):
        """No broker can always free a client that has stopped asking (see
        core/server/api/handover.h). But a healthy cluster must take the offsets
        of a producer that still sends them."""
        self.hangs[function] += 1
        self.say(f"the watchdog ended {worker.name} in {function}")
        calm = time.monotonic() - self.recovered_at
        if function == "send_offsets" and calm >= CALM_S:
            assert time.time() - worker.last_sent_offsets() > CALM_S, (
                f"{worker.name} still repeats its offsets {calm:.0f} s after "
                "the recovery")

    def wait(self, what, ready, seconds=PATIENCE_S, pause=0.3):
        def look():
            self.watch()
            return ready() or time.sleep(pause)
        return until(what, look, seconds)

    def start(self):
        self.cluster.configure(self.store.config() + chaos_topics.config())
        chaos_topics.write_plugins(self.cluster.plugins)
        for node in self.cluster:
            chaos_security.add_listener(node)
            node.spawn()
        self.wait_recovered()
        chaos_security.add_users(self.cluster)
        self.standby.start()
        self.backups.prepare()
        self.producers += start_producers(self.cluster, self.chance)
        self.producers += chaos_order.start_shops(self.cluster, self.chance)
        self.packers = chaos_order.Packers(self.cluster)
        self.pipelines += start_pipelines(self.cluster)
        self.registrars += map(chaos_schemas.Registrar, self.cluster)
        self.group = ReadingGroup(self.cluster)
        self.delayed = DelayedGroup(self.cluster)
        for group in *self.pipelines, self.group, self.delayed, self.packers:
            self.faults.workers += group.workers
        self.members += (
            RawMember(self.cluster, topic.name, deliveries, self.chance)
            for topic, deliveries in self.deliveries.items() for _ in range(3))
        self.say(f"{len(self.cluster.nodes)} brokers with "
                 f"{self.cluster.settings['limits.loops']} loops; " +
                 "; ".join(producer.about for producer in self.producers))
        self.wait("the producers start", lambda: all(
            producer.client.ready.is_set() for producer in self.producers))
        self.check()
        # A change waits only for groups that have offsets.
        self.wait_consumed(chaos_order.GROUP, CARTS)

    def is_in_sync(self, node):
        answer = node.metadata()
        found = {(t["Name"], p["PartitionIndex"]): p
                 for t in answer["Topics"] for p in t["Partitions"]}
        # The broker creates these topics when their queues start.
        letters = [p for p in found for t in QUEUED if p[0] == f"{t.name}.dlq"]
        carts = [p for p in found if p[0] == CARTS.name]  # it grows
        return len(answer["Brokers"]) == len(self.cluster.nodes) and all(
            (p := found.get(partition)) and p["LeaderId"] >= 0 and
            len(p["IsrNodes"]) == len(p["ReplicaNodes"])
            == topic_of(partition).copies
            for partition in ALL_PARTITIONS + letters + carts)

    def is_verified(self):
        node = self.faults.bad_disk
        if node.cli("cluster", "verify", status=None).returncode == 0:
            return True
        if self.faults.may_refuse and folders.follow_status_remedy(node):
            node.forget_model()
            node.spawn()
            self.wait_recovered()
        return False

    def are_all_in_sync(self):
        """Acts as the operator where no broker can know that all acknowledged
        records are safe. The checks then prove that they are."""
        if all(map(self.is_in_sync, self.cluster)):
            return True
        if node := self.faults.bad_disk:
            # Raises until it serves. Earlier, `cluster status` would open
            # meta.db itself, and create files that the power model lacks.
            node.metadata()
            with contextlib.suppress(FileNotFoundError):  # retention
                for row in folders.accept_lost_tails(self.cluster, node):
                    self.say(f"accepting that {row['text']}")
                for where in folders.elect_for_empty_copies(self.cluster, node):
                    self.say(f"electing a leader of {where}")
        return False

    def wait_recovered(self):
        self.wait("all copies are in sync", self.are_all_in_sync)
        if node := self.faults.bad_disk:
            self.wait(f"broker {node.id} votes again", lambda: node.cli(
                "cluster", "join", node.id, status=None).returncode == 0)
            self.wait("the damage is repaired", self.is_verified)
            self.wait("the status is clean", lambda: "All copies are in sync"
                      in self.cluster[1].cli(
                          "cluster", "status", status=None).stdout)

    def wait_reports(self, seconds):
        """Until all records have a report, or none comes for so long."""
        def waiting():
            return sum(p.waiting() for p in self.producers if p.client.alive())

        with contextlib.suppress(TimeoutError):  # the checker names the records
            while before := waiting():
                self.wait("a report", lambda n=before: waiting() < n, seconds)

    def end_offset(self, partition):
        return offset_of(self.cluster, partition, END)

    def wait_read(self, topics):
        """Until the reader is at the end, so a transaction that hangs fails.
        Counts the records that the reader missed."""
        unread = {}
        for partition in (p for topic in topics for p in topic.partitions()):
            end, seen = self.end_offset(partition), self.witness.seen[partition]
            self.wait(f"the reader reaches offset {end} of {partition}",
                      lambda p=partition, n=end: self.witness.positions[p] >= n)
            if topic_of(partition).expires:
                unread[partition] = sum(o not in seen for o in range(end))
        return unread

    def sent(self):
        return [r for producer in self.producers for r in producer.sent]

    def fail_for(self, problems):
        """Also fails for producers that have ended."""
        lines = chaos_report.describe_problems(
            problems, self.faults.history, self.cluster) + [
            f"PRODUCER ENDED: {p.about}\n{p.client.told()}"
            for p in self.producers if not p.client.alive()]
        if lines:
            pytest.fail("\n".join(lines), pytrace=False)

    def check(self):
        """Returns how many records expired before the reader saw them."""
        for producer in self.producers:
            producer.probe_and_pause()
        for seconds in (15, PATIENCE_S):  # only "stuck" needs the long wait
            self.wait_reports(seconds)
            sent = [copy.copy(record) if record.reported_at is None else record
                    for record in self.sent()  # later reports do not count
                    if record.lane[0] != CARTS.name]
            unread = self.wait_read(PRODUCED)
            problems = reader_check.check(
                sent, self.witness.stored(PRODUCED), unread)
            if {problem.kind for problem in problems} != {"stuck"}:
                break
        self.fail_for(problems)
        self.check_order()
        for pipeline in self.pipelines:
            self.check_pipeline(pipeline)
        self.check_ledger()
        self.check_group()
        self.check_views()
        self.check_queues()
        self.check_backups()
        self.wait_standby("it has caught up", self.has_standby_recovered)
        return sum(unread.values())

    def has_standby_recovered(self):
        if self.rounds and self.standby.renew_overtaken():
            self.say("deleting the standby's overtaken copy")
        return self.standby.has_caught_up()

    def wait_standby(self, what, ready):
        try:
            self.wait(what, ready)
        except TimeoutError:
            pytest.fail(f"STANDBY: timed out waiting until {what}:\n"
                        f"{self.standby.said}", pytrace=False)

    def check_backups(self):
        self.wait("the backup ends", lambda: not self.backups.process)
        fail_with("BACKUP", self.backups.problems(self.payments(), PATIENCE_S))

    def check_last_backup(self):
        """Without faults, a run must succeed."""
        before = self.backups.restores
        self.backups.begin()
        self.check_backups()
        assert self.backups.restores > before, (
            self.backups.log.read_text()[-2000:])

    def check_order(self):
        """The topic with keep_order, and its group."""
        changer, packers = self.changer, self.packers
        try:
            self.wait("the change ends", lambda: changer.is_settled)
        except TimeoutError:
            pytest.fail(f"CHANGE: it does not end: {changer.row}",
                        pytrace=False)
        self.wait_reports(PATIENCE_S)
        self.wait_read([CARTS])
        sent = [r for r in self.sent() if r.lane[0] == CARTS.name]
        stored = [copy for partition in
                  CARTS.lanes() + chaos_topics.grown_partitions(self.cluster)
                  for copy in self.read_again(partition, 0).values()]
        history = changer.history.eras(
            self.cluster.controller().sql(chaos_order.SWITCHES), stored)
        self.fail_for(eras.check_stored(sent, stored, history))

        def unread():
            return {copy.value for copy in stored} - set(packers.values())

        with contextlib.suppress(TimeoutError):  # the checker names the records
            while before := unread():
                self.wait("the group reads on",
                          lambda old=before: unread() != old)
        self.fail_for(
            eras.check_reader(sent, stored, history, packers.values()))

    def check_views(self):
        witness = self.witness
        for view in VIEW_PARTITIONS:
            source = chaos_views.SOURCES[view[0]], view[1]
            end = witness.positions[source]
            self.wait(f"the reader reaches offset {end} of {view}",
                      lambda p=view, n=end: witness.positions[p] >= n)
            with witness.lock:
                problems = chaos_views.check(witness.seen[source],
                                             witness.seen[view], end)
            self.fail_for(problems)

    def check_group(self):
        stored = self.witness.stored([GROUP_TOPIC])
        with contextlib.suppress(TimeoutError):
            while before := self.group.unread(stored):
                self.wait("the group reads on",
                          lambda old=before: self.group.unread(stored) != old)
        if unread := self.group.unread(stored):
            pytest.fail("\n".join([
                f"GROUP {GROUP}: {len(unread)} records are unread",
                *map(str, unread[:12]), str(self.group.describe())]),
                pytrace=False)
        self.wait("the group is stable, with its protocol and its assignor",
                  self.group.is_stable)

    def check_queues(self):
        for topic, deliveries in self.deliveries.items():
            self.wait_consumed(topic.name, topic)
            letters = {copy.value for name, index in topic.lanes() for copy in
                       self.read_again((f"{name}.dlq", index), 0).values()}
            fail_with(f"QUEUE {topic.name}", chaos_jobs.check_finished(
                self.witness.stored([topic]), deliveries, letters
            ) + chaos_jobs.check_order(
                deliveries, topic.name == chaos_jobs.ORDERED,
                self.faults.clocks_right_since))
        stored = self.witness.stored([TOPICS[chaos_jobs.ORDERED]])
        with contextlib.suppress(TimeoutError):  # the checker names the records
            self.wait("all due records are read",
                      lambda: not self.delayed.problems(stored))
        fail_with(f"QUEUE {chaos_jobs.DELAYED}", self.delayed.problems(stored))

    def wait_consumed(self, group, source=SOURCE):
        """Until the group has committed the end of the source."""
        def offsets():
            return dict(self.cluster[1].sql(
                'select "partition", "offset" from offsets where group_id = ?',
                group))

        ends = {lane[1]: self.end_offset(lane) for lane in source.lanes()}
        while (before := offsets()) != ends:  # a backlog may be long
            self.wait(f"{group} goes on from {before} to {ends}",
                      lambda old=before: offsets() != old)

    def payments(self):
        return [r for r in self.sent() if r.lane[0] == SOURCE.name]

    def check_ledger(self):
        def problems():
            return chaos_ledger.check(
                self.payments(), self.witness.stored([BALANCES]),
                self.witness.stored([REMINDERS]),
                list(self.read_again((STATE.name, 0), 0).values()))

        self.wait_consumed(chaos_ledger.GROUP)
        with contextlib.suppress(TimeoutError):  # the checker names the records
            self.wait("all timers have run", lambda: not problems())
        self.wait_read([BALANCES, REMINDERS])
        fail_with(f"PIPELINE {chaos_ledger.NAME}", problems())

    def check_pipeline(self, pipeline):
        self.wait_consumed(pipeline.group)
        outcomes = pipeline.outcomes.copy()
        self.wait_read(pipeline.topics)
        target, *compacted = pipeline.topics
        stored = self.witness.stored([target])
        problems = chaos_sum.check(target, self.payments(), stored, outcomes)
        for topic in compacted:
            kept = [copy for partition in topic.partitions()
                    for copy in self.read_again(partition, 0).values()]
            for copies in (self.witness.stored([topic]), kept):
                problems += chaos_sum.check_compacted(stored, copies)
        fail_with(f"PIPELINE {pipeline.group}", problems)

    def check_progress(self, sicken):
        """One disk is sick, and nothing else fails. The sickness lasts until
        the clients have made progress; Faults.run() ends it."""
        node, began = self.faults.bad_disk, time.monotonic()
        lanes = writable_now(self.cluster, node)
        sicken()
        self.resume_producers()
        sickness = self.faults.active[-1].name
        self.wait("time passes", lambda: time.monotonic() > began + SICK_S)
        with contextlib.closing(Progress(self, lanes)) as progress:
            with contextlib.suppress(TimeoutError):  # the checker names them
                self.wait("clients make progress", progress.is_made, pause=1)
            fail_with(f"STANDSTILL while {sickness}", progress.problems)
            self.fail_for(progress.skipped())
        self.say(f"clients made progress while {sickness}; that took "
                 f"{time.time() - progress.since:.0f} s"
                 + "".join(f"; at last {it}" for it in progress.slowest[:3]))

    def resume_producers(self):
        for producer in self.producers:
            producer.is_paused = False

    def round(self, seconds, may_cut_all):
        watched = self.cluster[1].process
        self.faults.may_cut_all = may_cut_all
        self.faults.choose_bad_disk()
        self.recovered_at = math.inf
        if self.rounds % 2 == 0:
            kinds = self.faults.sicknesses
            self.check_progress(
                kinds[(self.seed - self.rounds // 2) % len(kinds)])
        self.resume_producers()
        self.changer.is_wanted = True
        self.faults.run(seconds, self.watch_and_back_up)
        self.changer.is_wanted = False
        self.wait_recovered()
        self.recovered_at = time.monotonic()
        self.rounds += 1
        unread = self.check()
        memory = memory_kib(self.cluster[1])
        self.say(f"{self.faults.counts.total()} faults, {len(self.sent())} "
                 f"records ({unread} expired unread), "
                 f"{sum(len(p.outcomes) for p in self.pipelines)} "
                 f"transactions, {self.hangs.total()} watchdog exits, "
                 f"{self.changer.summary()}; "
                 f"broker 1 has {memory / 1024:.1f} MiB")
        if self.cluster[1].process is not watched:
            self.memory.clear()
            return
        self.memory.append(memory)
        assert memory - self.memory[0] < GROWTH_KIB, (
            f"the memory of broker 1 grows, in KiB: {self.memory}")

    def read_again(self, partition, offset):
        return read_kept(self.cluster, partition, offset)

    def are_copies_equal(self, partition):
        ids = self.cluster.partition(*partition)["ReplicaNodes"]
        return len({tuple(self.cluster[i].on_disk(*partition))
                    for i in ids}) == 1

    def send_last_records(self):
        for producer in self.producers:
            producer.probe_and_pause()
        self.wait_reports(PATIENCE_S)

    def leave_work(self):
        """Stops all readers of the main cluster, and leaves them some records.
        The Lua pipeline is paused while it may still have timers."""
        for worker in self.faults.workers:
            worker.kill()
        for member in self.members:
            member.finish()
            member.member.close()
        self.send_last_records()
        node, processor = self.cluster[1], f'processor = "{chaos_ledger.NAME}"'
        path = node.folder / "paused.lua"
        text = (node.folder / "config.lua").read_text()
        path.write_text(chaos_topics.without_carts(text).replace(
            processor, f"{processor}, paused = true"))
        node.cli("apply", "--yes", "--config", path)
        self.send_last_records()

    def promote_standby(self):
        standby, promote = self.standby, ("mirror", "promote", "old")
        rule = self.changer.observe()
        assert rule, "the rule of the carts is not known"
        path = standby.cluster[1].folder / "last-rule.lua"
        path.write_text(
            "topics = {}\n" + rule.declaration(chaos_topics.CARTS.name))
        self.wait_standby("it has the source's partitioner", lambda: (
            standby.succeeds("apply", "--yes", "--config", path)))
        self.wait_standby("the drill passes",
                          lambda: standby.succeeds(*promote, "--dry-run"))
        self.wait_standby("it has caught up", standby.has_caught_up)
        fail_with("STANDBY", standby.differences())
        assert standby.succeeds(*promote, "--yes"), standby.said

    def check_promoted(self, finished_jobs):
        """The standby does the work that the main cluster has left."""
        standby, payments = self.standby, self.payments()

        def problems():
            found = chaos_ledger.check(payments, *map(
                standby.stored, (BALANCES, REMINDERS, STATE)))
            for pipeline in self.pipelines:
                found += chaos_sum.check(
                    pipeline.target, payments, standby.stored(pipeline.target),
                    pipeline.outcomes.copy())
            return found

        for pipeline in self.pipelines:
            pipeline.cluster = standby.cluster
            for worker in pipeline.workers:
                worker.recover()
        fail_with("STANDBY", standby.skipped_jobs(finished_jobs, self.wait))
        with contextlib.suppress(TimeoutError):  # the checker names the records
            self.wait("the pipelines go on", lambda: not problems())
        fail_with("STANDBY", problems())

    def finish(self):
        """The records that the reader saw are still there, on all copies."""
        ends = {p: self.end_offset(p) for p in TIERED_PARTITIONS}
        self.wait("the tiered records have left the disks",
                  lambda: chaos_tier.is_offloaded(self.cluster, ends))
        self.check_last_backup()
        for partition in ALL_PARTITIONS:
            topic = topic_of(partition)
            if topic.expires or topic.is_compacted:
                continue
            start = self.faults.trimmed[partition]
            self.fail_for(reader_check.check_kept(
                self.witness.seen[partition], start,
                self.read_again(partition, start)))
            if not topic.is_trimmed and partition not in TIERED_PARTITIONS:
                self.wait(f"the copies of {partition} are equal",
                          lambda p=partition: self.are_copies_equal(p))
        for partition in chaos_topics.grown_partitions(self.cluster):
            self.wait(f"the copies of {partition} are equal",
                      lambda p=partition: self.are_copies_equal(p))
        done = self.changer.history.count("done")
        assert self.rounds < BUSY_ROUNDS or done, self.changer.summary()
        for worker in (w for p in self.pipelines for w in p.workers):
            idle = chaos_sum.check_worker(worker.name, worker.pipeline.outcomes)
            assert self.rounds < BUSY_ROUNDS or not idle, idle
        finished_jobs = set(self.witness.stored(QUEUED))
        self.leave_work()
        for producer in self.producers:
            producer.finish()
            producer.client.finish(PATIENCE_S)
        schemas = chaos_schemas.check(self.cluster, self.registrars)
        self.promote_standby()
        self.check_promoted(finished_jobs)
        self.say("clean after " + ", ".join(
            f"{count} x {name}" for name, count in
            sorted(self.faults.counts.items())))
        for pipeline in self.pipelines:
            self.say(f"the workers of {pipeline.group} reported " + ", ".join(
                f"{count} x {name}" for name, count in
                pipeline.counts.most_common()))
        self.say(f"the Lua pipeline summed {len(self.payments())} payments")
        self.say(f"{self.backups.restores} of {self.backups.runs} backups "
                 "finished, and were restored")
        self.say(self.group.summary())
        self.say(f"{self.store.summary()}; tiered partitions were read again "
                 f"{self.rereader.passes} times")
        self.say(f"{self.changer.summary()}; the group {chaos_order.GROUP} "
                 f"processed {len(self.packers.values())} records")
        for topic, deliveries in self.deliveries.items():
            confirmed = sum(one.is_confirmed for one in deliveries)
            self.say(f"the queue {topic.name} confirmed {confirmed} of "
                     f"{len(deliveries) - confirmed} acknowledgements")
        self.say(f"real share consumers read {len(self.delayed.read)} records")
        shown = sum(len(self.witness.seen[view]) for view in VIEW_PARTITIONS)
        self.say(f"the views showed {shown} records")
        self.say(f"all brokers have the {schemas} registered schemas")
        self.say("the standby took over; its mirror had "
                 f"{'a' if self.standby.has_login else 'no'} login")
        self.say(f"{self.hangs.total()} watchdog exits" + "".join(
            f", {count} in {name}" for name, count in self.hangs.items()))

    def keep(self):
        """Saves the evidence beside the logs and data of the brokers."""
        cluster = self.cluster
        for node in *cluster, *self.standby.cluster:
            if node.paused:
                node.resume()
        status = cluster[1].cli("cluster", "status", status=None)
        faults = chaos_report.describe_faults(self.faults.history)
        self.standby.succeeds("mirror", "status")
        read = self.witness.stored(TOPICS.values())
        for name, lines in {
                "status.txt": [status.stdout, status.stderr],
                "standby.txt": [self.standby.said],
                "faults.txt": faults,
                "sent.txt": map(chaos_report.describe_sent, self.sent()),
                "read.txt": map(str, read)}.items():
            (cluster.folder / name).write_text("\n".join(lines) + "\n")
        cluster.kill()
        print("The last faults:", *faults[-15:], status.stdout, sep="\n")
        self.say(f"FAILED; logs and data are in {cluster.keep()}, and those "
                 f"of the standby in {self.standby.cluster.keep()}")


def run_cluster(seed, end):
    """Even seeds have three brokers, and odd seeds five. Brokers have racks
    unless 3 divides the seed. The mirror logs in if seed % 4 is 0 or 3."""
    middle = (time.monotonic() + end) / 2
    with PoweredCluster(5 if seed % 2 else 3, "", network.cuttable,
                        **REAL_PLUGIN_TIME,
                        **{"limits.loops": 2 + seed // 2 % 2}) as cluster, \
            Cluster(3, **{"limits.loops": 1}) as standby, \
            chaos_tier.Store(cluster) as store, \
            contextlib.closing(Run(cluster, standby, store, seed)) as run:
        for node in cluster if seed % 3 else ():
            node.settings["node.rack"] = f"r{node.id}"
        try:
            run.start()
            while True:
                run.round(min(ROUND_S, max(10, end - time.monotonic() - 10)),
                          may_cut_all=time.monotonic() < middle)
                if time.monotonic() > end - 20:
                    break
            run.finish()
        except (Exception, pytest.fail.Exception):
            run.keep()
            raise


@pytest.mark.timeout(0)
def test_chaos():
    start, seconds = time.monotonic(), float(os.environ["HOURS"]) * 3600
    seed = int(os.environ.get("SEED", random.randrange(10**6)))
    count = max(2, math.ceil(seconds / CLUSTER_S))
    for index in range(count):
        if index == 0 or time.monotonic() < start + seconds:
            run_cluster(seed + index, start + seconds * (index + 1) / count)
