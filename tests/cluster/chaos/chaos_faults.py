"""The faults of `make chaos`, and when they begin and end.

They stay within the promise of core/docs/operating.md: any number of brokers
may crash, lose power, hang or be cut off, but only one disk is lost, damaged,
rolled back, unreadable, crawling or full until the cluster is healthy again,
and no replica outside the ISR is made leader."""
import collections
import contextlib
import ctypes
import errno
import math
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import time

import folders
import injuries
import slow
from chaos_topics import (ALL_PARTITIONS, LINEUPS, SOURCE, by_topic, config,
                          topic_of, without_carts)
from node import Closed
from retention import DAY, set_clock

SECONDS = (0.1, 1, 2, 3, 4, 6)  # that a fault lasts
INTERVALS = (0.1, 0.3, 0.5, 1, 1.5)  # between two faults
WORKER_INTERVALS = (1, 4, 8, 12)  # between two faults of workers
STANDBY_INTERVALS = (1, 3, 6, 10)  # and of the standby
STORE_INTERVALS = (1, 3, 6, 10)  # and of the store
SICK_SCALE = 5  # a broker needs some time to notice its sick disk
CRAWL_MS = (100, 250, 500, 1000, 1500)  # for a sync
SECTOR = 4096
RESERVE = 256 << 20  # below that, a broker refuses records
ROOMS = (0, 64 << 10, RESERVE // 2, RESERVE + (64 << 10))  # of a filled volume
Active = collections.namedtuple("Active", "until name nodes end")


def place(node, replicas):
    """Sets the replicas of partitions, and lets each first replica lead if it
    is in sync. Returns an error or nothing."""
    topics = by_topic(replicas).items()
    if error := node.call(
            "AlterPartitionReassignments", 0, TimeoutMs=3000, Topics=[
                {"Name": topic, "Partitions": [
                    {"PartitionIndex": index, "Replicas": ids}
                    for index, ids in partitions.items()]}
                for topic, partitions in topics])["ErrorCode"]:
        return f"error {error}"
    results = node.call("ElectLeaders", 2, TimeoutMs=3000, TopicPartitions=[
        {"Topic": topic, "Partitions": list(partitions)}
        for topic, partitions in topics])["ReplicaElectionResults"]
    return all(p["ErrorCode"] for t in results
               for p in t["PartitionResult"]) and "no new leader yet"


def older_folder(node):
    """A copy of its data folder from an earlier kill; it may not exist."""
    return node.folder / "older"


def open_lua_worker(nodes):
    """The broker and a pidfd of a running worker of the Lua pipeline, or None.
    A pid could belong to another process by the end of a pause."""
    by_pid = {node.process.pid: node for node in nodes if node.alive()}
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            state, parent, *_ = (path / "stat").read_bytes().rpartition(
                b") ")[2].split()
            if (int(parent) in by_pid and state != b"T"
                    and b"--pipeline" in (path / "cmdline").read_bytes()):
                return by_pid[int(parent)], os.open(path, os.O_RDONLY)
    return None


class Faults:
    """Only a power cut of all brokers restarts broker 1, so that its memory can
    be watched in the rounds without such cuts."""

    def __init__(self, cluster, chance, witness, standby, store):
        self.cluster, self.chance, self.witness = cluster, chance, witness
        self.standby, self.store = standby, store
        self.workers = []  # of the pipelines and the groups
        self.history = []  # (time, text)
        self.counts = collections.Counter()
        self.active = []
        self.clocks_right_since = 0
        self.requests = []  # threads
        self.bad_disk = None  # the broker whose disk may fail in this round
        self.sicknesses = self.fail_reads, self.crawl, self.fill
        self.may_refuse = False  # to start, since its metadata is damaged
        self.files_to_give_up = 0  # before its bad sectors pass
        self.may_cut_all = False  # the power of all brokers, in this round
        self.trimmed = collections.Counter()  # partition: the highest offset

    def note(self, text):
        self.history.append((time.time(), text))

    def choose_bad_disk(self):
        """Call it only while all copies are intact and in sync."""
        if self.bad_disk:
            self.bad_disk.volume.mend()
        self.bad_disk = self.chance.choice(self.cluster.nodes)
        self.may_refuse = False
        self.files_to_give_up = 2

    def run(self, seconds, watch):
        """Injects faults for so long, then ends them all. Calls watch()
        between them."""
        end, due = time.monotonic() + seconds, 0
        worker_due = time.monotonic() + self.chance.choice(WORKER_INTERVALS)
        standby_due = time.monotonic() + self.chance.choice(STANDBY_INTERVALS)
        store_due = time.monotonic() + self.chance.choice(STORE_INTERVALS)
        while (now := time.monotonic()) < end:
            self.end_faults(now)
            watch()
            if now >= due:
                self.inject()
                if self.chance.random() < 0.3:
                    self.harm_lua_worker()
                due = now + self.chance.choice(INTERVALS)
            if now >= worker_due:
                self.harm_worker()
                worker_due = now + self.chance.choice(WORKER_INTERVALS)
            if now >= standby_due:
                self.standby.harm(self)
                standby_due = now + self.chance.choice(STANDBY_INTERVALS)
            if now >= store_due:
                self.store.harm(self)
                store_due = now + self.chance.choice(STORE_INTERVALS)
            time.sleep(0.05)
        for node in self.cluster:
            node.volume.set()
        set_clock(self.bad_disk, 0)
        self.clocks_right_since = min(self.clocks_right_since, time.monotonic())
        self.end_faults(float("inf"))
        while self.requests:
            self.requests.pop().join()
        self.note("all faults have ended")

    def inject(self):
        changes = (self.move, self.elect, self.elect, self.trim,
                   self.replace_serializers, self.shift_clock,
                   self.slow_volumes, self.slow_volumes, self.sicken,
                   self.sicken)
        failures = (self.kill, self.kill, self.stop, self.pause, self.pause,
                    self.pause, self.isolate, self.cut, self.cut_one_way,
                    self.cut_one_way, self.slow_disk, self.harm_disk,
                    self.harm_disk, self.harm_disk, self.cut_power,
                    self.cut_power, self.cut_all_power, self.cut_all_power)
        # Without a majority little happens, so that is the rarer case.
        limit = len(self.cluster.nodes) // 2 + (self.chance.random() < 0.2)
        of_brokers = [f for f in self.active if not f.name.startswith(
            ("worker", "standby", "disk", "store"))]
        if len(of_brokers) >= limit or self.chance.random() < 0.15:
            self.chance.choice(changes)()
        elif self.chance.random() < 0.03:
            self.kill_all()
        else:
            self.chance.choice(failures)()

    def begin(self, name, detail, nodes, end, scale=1):
        """`nodes` are the brokers that are down or paused until end(). `scale`
        multiplies the fault's duration."""
        self.counts[name] += 1
        self.note(f"{name} {detail}")
        self.active.append(Active(
            time.monotonic() + scale * self.chance.choice(SECONDS),
            f"{name} {detail}", nodes, end))

    def end_faults(self, now):
        for fault in [f for f in self.active if f.until <= now]:
            fault.end()
            self.active.remove(fault)
            self.note(f"end of: {fault.name}")

    def has(self, name):
        return any(fault.name.startswith(name) for fault in self.active)

    def unharmed(self, cluster=None):
        return [node for node in cluster or self.cluster
                if not any(node in fault.nodes for fault in self.active)]

    def restartable(self):
        return [node for node in self.unharmed() if node.id != 1]

    def victims(self):
        """One broker that may be restarted, or none."""
        nodes = self.restartable()
        return self.chance.sample(nodes, min(1, len(nodes)))

    # Brokers

    def crash(self, name, nodes, **how):
        for node in nodes:
            self.begin(name, node.id, [node], lambda n=node: n.spawn(**how))
            node.kill()

    def kill(self):
        for node in self.victims():
            self.crash("kill", [node])
            if self.chance.random() < 0.5:
                shutil.rmtree(older_folder(node), ignore_errors=True)
                shutil.copytree(node.data, older_folder(node),
                                ignore=shutil.ignore_patterns("*.sock"))

    def kill_all(self):
        self.crash("kill", self.restartable())

    def lose_power(self, name, nodes):
        for node in nodes:  # at once, so that no broker outlives another
            node.process.kill()
        self.crash(name, nodes)
        for node in nodes:
            how = self.chance.choice(("nothing", "some"))
            pending = node.lose_unsynced(how, self.chance)
            self.note(f"disk {node.id} keeps " + (
                "everything, because a fault changed it" if pending is None
                else f"{how} of {pending} unsynced changes"))

    def cut_power(self):
        self.lose_power("power cut", self.victims())

    def cut_all_power(self):
        if self.may_cut_all:
            self.lose_power("power cut with all others", self.unharmed())
        else:
            self.lose_power("power cut", self.restartable())

    def slow_disk(self):
        self.crash("kill and slow disk", self.victims(), FAULT_CALLS="sync",
                   FAULT_HOW="slow", FAULT_MS=200, FAULT_AT=20, FAULT_TIMES=50)

    def terminate(self, name, node):
        def restart():
            # A broker that has only just started has no handler yet.
            assert (node.ended(120) in (0, -15)
                    or self.has_refused(node)), node.told()
            node.spawn()

        self.begin(name, node.id, [node], restart)
        node.process.terminate()

    def stop(self):
        for node in self.victims():
            self.terminate("stop", node)

    def pause(self):
        if nodes := self.unharmed():
            node = self.chance.choice(nodes)
            self.begin("pause", node.id, [node], node.resume)
            node.pause()

    def shift_clock(self):
        """Until the round ends. Only one broker's clock is wrong."""
        seconds = self.chance.choice((-1, 1)) * self.chance.choice(
            (120, 7200, 40 * DAY))
        self.counts["wrong clock"] += 1
        self.note(f"the clock of {self.bad_disk.id} is off by {seconds} s")
        self.clocks_right_since = math.inf
        set_clock(self.bad_disk, seconds)

    def harm_worker(self):
        """A paused worker returns as a zombie if it has lost its partitions."""
        if workers := [w for w in self.workers if not w.is_harmed]:
            worker = self.chance.choice(workers)
            how = self.chance.choice(("killed", "killed", "replaced", "paused"))
            self.begin(f"worker {how}", worker.name, [], worker.recover,
                       scale=3 if how == "paused" else 0.3)
            if how == "paused":
                worker.pause()
            else:
                worker.kill(takes_new_id=how == "replaced")

    def harm_lua_worker(self):
        """A pause may outlast the worker's transaction and its leader."""
        def send(number):
            """Some builds of Python lack signal.pidfd_send_signal()."""
            libc = ctypes.CDLL(None, use_errno=True)
            if libc.pidfd_send_signal(worker, int(number), None, 0):
                assert ctypes.get_errno() == errno.ESRCH, ctypes.get_errno()

        def end():
            send(signal.SIGCONT)
            os.close(worker)

        if found := open_lua_worker(self.cluster):
            node, worker = found
            how = self.chance.choice(("killed", "killed", "paused", "deposed"))
            self.begin(f"worker of Lua {how}", f"on {node.id}", [], end,
                       scale=0 if how == "killed" else 3)
            send(signal.SIGKILL if how == "killed" else signal.SIGSTOP)
            if how == "deposed":
                self.elect([SOURCE.name])

    # Disks

    def slow_volumes(self):
        """Some brokers get slow syncs and cold reads until the round ends."""
        nodes = self.cluster.nodes
        sync_ms = self.chance.choice((2, 2, 10, 40))
        self.counts["slow volume"] += 1
        count = self.chance.randint(1, len(nodes))
        for node in self.chance.sample(nodes, count):
            if node is self.bad_disk and self.has("disk crawls"):
                continue
            self.note(f"slow volume {node.id}: {sync_ms} ms a sync")
            node.volume.set(sync_ms, read_mb=10)
            with contextlib.suppress(FileNotFoundError):
                paths = list(node.data.glob("log/*/0*"))
                slow.evict(self.chance.sample(paths, min(len(paths), 100)))

    def sicken(self):
        """One sickness at a time. It outlasts the restarts of its broker."""
        if not self.has("disk"):
            self.chance.choice(self.sicknesses)()

    def fail_reads(self):
        """Each segment gets a bad sector, or becomes unreadable. Either that
        passes, or it stays until the broker has repaired its copies."""
        node = self.bad_disk
        is_whole, stays = (self.chance.random() < odds for odds in (0.3, 0.5))
        self.begin("disk fails reads", f"{node.id}: " + (
            "all bytes" if is_whole else "a sector") + " of each segment" +
            (", for good" if stays else ""), [],
            (lambda: None) if stays else node.volume.mend, SICK_SCALE)
        for path in sorted(node.data.glob("log/*/*.log")):
            with contextlib.suppress(FileNotFoundError):
                size = path.stat().st_size
                start = self.chance.randrange(0, size + 1, SECTOR)
                node.volume.fail_reads(path, *(
                    () if is_whole else (start, min(SECTOR, size - start))))

    def crawl(self):
        node, sync_ms = self.bad_disk, self.chance.choice(CRAWL_MS)
        self.begin("disk crawls", f"{node.id}: {sync_ms} ms a sync", [],
                   node.volume.set, SICK_SCALE)
        node.volume.set(sync_ms)

    def fill(self):
        node, room = self.bad_disk, self.chance.choice(ROOMS)
        self.begin("disk fills", f"{node.id}: {room >> 10} KiB are left", [],
                   node.space.free, SICK_SCALE)
        node.space.fill(but=room)

    def harm_disk(self):
        node = self.bad_disk
        if node not in self.restartable() or self.chance.random() < 0.35:
            self.damage_records(node)
        else:
            self.chance.choice((
                self.kill_and_damage, self.kill_and_damage, self.lose_disk,
                self.damage_metadata, self.roll_back, self.unmount))(node)

    def damage(self, node, pattern):
        """Injures a file that matches, unless the broker just removed it."""
        with contextlib.suppress(FileNotFoundError, IndexError):
            path = self.chance.choice(sorted(
                p for p in node.data.glob(pattern) if p.is_file()))
            name = self.chance.choice(sorted(injuries.INJURIES))
            place = path.relative_to(node.data)
            self.note(f"{name} {node.id} {place}")
            node.forget_model()
            injuries.INJURIES[name](path, self.chance,
                                    older_folder(node) / place)
            self.counts[f"{name} a file"] += 1

    def damage_records(self, node):
        for _ in range(self.chance.randint(1, 3)):
            self.damage(node, self.chance.choice(("log/*/*.log", "log/*/*")))

    def kill_and_damage(self, node):
        self.crash("kill", [node])
        self.damage_records(node)

    def damage_metadata(self, node):
        self.crash("kill", [node])
        self.may_refuse = True
        self.damage(node, self.chance.choice(("meta.db*", "quorum/**/*")))

    def has_refused_sector(self, node):
        return (node is self.bad_disk and not node.alive()
                and folders.unreadable_file(node))

    def has_refused(self, node):
        """Whether it has ended with a refusal that follow_remedy() handles."""
        return self.has_refused_sector(node) or (
            node is self.bad_disk and self.may_refuse and not node.alive()
            and node.process.returncode > 0)

    def give_up_file(self, node, path):
        """Each bad file costs a start, so the others soon become readable."""
        self.note(f"remedy for {node.id}: {path.relative_to(node.data)} goes")
        self.counts["unreadable file at a start"] += 1
        node.forget_model()
        path.unlink(missing_ok=True)
        self.files_to_give_up -= 1
        if self.files_to_give_up <= 0:
            node.volume.mend()
        node.spawn()

    def follow_remedy(self):
        """Starts the broker again if it has refused a bad sector or its damaged
        metadata."""
        node = self.bad_disk
        if node in self.unharmed() and (path := self.has_refused_sector(node)):
            self.give_up_file(node, path)
        elif self.may_refuse and node in self.unharmed() and not node.alive():
            assert node.process.returncode > 0, node.told()
            self.note(f"remedy for {node.id}: {folders.remedy(node)}")
            node.forget_model()
            folders.follow_remedy(node)
            node.spawn()

    def lose_disk(self, node):
        self.crash("new disk", [node])
        node.forget_model()
        shutil.rmtree(node.data, ignore_errors=True)

    def roll_back(self, node):
        if older_folder(node).exists() and node.data.exists():
            self.crash("old folder", [node])
            node.forget_model()
            injuries.replace(node.data, self.chance, older_folder(node))

    def unmount(self, node):
        """It runs with an empty folder, and then with its own again."""
        def mount():
            node.kill()
            node.forget_model()
            shutil.rmtree(node.data, ignore_errors=True)
            away.rename(node.data)
            node.spawn()

        if node.data.exists():
            self.begin("empty folder", node.id, [node], mount)
            node.kill()
            node.forget_model()
            away = node.data.rename(node.folder / "unmounted")
            node.spawn()

    # Links

    def cut_links(self, name, links):
        def mend():
            for link in links:
                self.cluster.network.mend(*link)

        self.begin(name, " ".join(f"{a.id}>{b.id}" for a, b in links), [], mend)
        for link in links:
            self.cluster.network.cut_one_way(*link)

    def links_of_a_broker(self):
        node, *others = self.chance.sample(self.cluster.nodes,
                                           len(self.cluster.nodes))
        return [(node, other) for other in others]

    def isolate(self):
        links = self.links_of_a_broker()
        self.cut_links("isolate", links + [link[::-1] for link in links])

    def cut(self):
        link = self.links_of_a_broker()[0]
        self.cut_links("cut", [link, link[::-1]])

    def cut_one_way(self):
        links, way = self.links_of_a_broker(), self.chance.choice((1, -1))
        self.cut_links("one-way cut", [link[::way] for link in links[
            :self.chance.choice((1, len(links)))]])

    # An operator's requests. They may fail, since brokers are failing.

    def request(self, name, detail, send):
        """Calls send(broker) on a thread; it returns an error or nothing."""
        def attempt():
            error = "no answer"
            with contextlib.suppress(OSError, Closed,
                                     subprocess.TimeoutExpired):
                error = send(node)
            self.counts[name] += not error
            self.note(f"{name} {detail}: {error or 'done'}")

        self.requests = [t for t in self.requests if t.is_alive()]
        if self.unharmed() and len(self.requests) < 4:
            node = self.chance.choice(self.unharmed())
            self.note(f"{name} {detail}: sent to {node.id}")
            self.requests.append(threading.Thread(target=attempt, daemon=True))
            self.requests[-1].start()

    def move(self):
        ids = [node.id for node in self.cluster]
        wanted = {p: self.chance.sample(ids, topic_of(p).copies)
                  for p in self.chance.sample(ALL_PARTITIONS, 4)}
        detail = ", ".join(f"{t}-{i} to {to}" for (t, i), to in wanted.items())
        self.request("move", detail, lambda node: place(node, wanted))

    def elect(self, topics=None):
        """The second replica of some topics' partitions becomes the first."""
        topics = topics or self.chance.sample(
            sorted({t for t, _ in ALL_PARTITIONS}), 5)
        self.request("elect", " ".join(topics), lambda node: place(node, {
            (t["Name"], p["PartitionIndex"]): ids[1:] + ids[:1]
            for t in node.metadata(*topics)["Topics"] for p in t["Partitions"]
            if len(ids := p["ReplicaNodes"]) == topic_of([t["Name"]]).copies}))

    def trim(self):
        """Deletes only records that the reader has seen."""
        offsets = {p: self.witness.positions[p] for p in ALL_PARTITIONS
                   if topic_of(p).is_trimmed}
        self.trimmed |= collections.Counter(offsets)

        def delete(node):
            answer = node.call("DeleteRecords", 2, TimeoutMs=3000, Topics=[
                {"Name": topic, "Partitions": [
                    {"PartitionIndex": index, "Offset": offset}
                    for index, offset in partitions.items()]}
                for topic, partitions in by_topic(offsets).items()])
            return all(p["ErrorCode"] for t in answer["Topics"]
                       for p in t["Partitions"]) and "it leads none"

        self.request("trim", list(offsets.values()), delete)

    def replace_serializers(self):
        lineup = self.chance.randrange(len(LINEUPS))
        name = f"config-{len(self.history)}.lua"

        def apply(node):
            path = node.folder / name
            path.write_text((node.folder / "config.lua").read_text().replace(
                config(), without_carts(config(LINEUPS[lineup]))))
            done = node.cli("apply", "--yes", "--config", path, status=None)
            path.unlink()
            return done.returncode and done.stderr.strip()[-200:]

        self.request("replace serializers", lineup, apply)
