"""Several real brokers with one config.lua, and questions to ask them."""
import contextlib
import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess
import tempfile

import calls
import records
import waiting
from network import Loopback
from node import Closed, Node
from suite import command_words

SECRET = "a secret that only these tests know"
# Errors after which every client looks for the leader and tries again.
RETRIABLE = {3, 5, 6, 7, 9, 14, 15, 16, 19, 20, 41, 56, 74, 75, 78}


def until(what, ready, seconds=60, pause=0.05):
    """waiting.until() for clusters: a broker that is away counts as false."""
    return waiting.until(ready, seconds, pause=pause, what=what,
                         ignore=(OSError, Closed), error=TimeoutError)


class Broker(Node):
    """A node of a cluster; Node has start, kill, stop, connect and told."""

    def __init__(self, cluster, node_id):
        folder = cluster.folder / str(node_id)
        folder.mkdir()
        super().__init__(folder, **cluster.settings)
        self.id = node_id
        self.paused = False
        self.network = cluster.network
        self.place = cluster.network.place(self)
        self.bootstrap = self.place.clients
        self.settings |= {"node.id": node_id, **self.place.settings,
                          "listeners.1.bind": self.bootstrap}
        self.log.touch()
        (folder / "plugins").symlink_to(cluster.plugins)

    def spawn(self, before=(), **how):
        self.paused = False
        super().spawn((*self.place.enter, *before), CLUSTER_SECRET=SECRET,
                      **how)

    def pause(self):
        """The broker falls silent; its connections stay open."""
        self.paused = True
        self.process.send_signal(signal.SIGSTOP)
        # On a busy machine, some threads go on for a while after the signal.
        tasks = pathlib.Path(f"/proc/{self.process.pid}/task")
        until("the broker is paused", lambda: all(
            stat.read_text().rpartition(") ")[2][0] not in "RS"
            for stat in tasks.glob("*/stat")), pause=0.001)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
        self.paused = False

    def reload(self):
        self.process.send_signal(signal.SIGHUP)

    def wait_says(self, words):
        """A log line may come later than the effect that it reports."""
        until(f"broker {self.id} says {words}",
              lambda: words in self.log.read_text(errors="replace"))

    def lose_disk(self):
        self.kill()
        shutil.rmtree(self.data)

    def call(self, name, version, **fields):
        with self.connect() as connection:
            return connection.call(name, version, **fields)

    def metadata(self, *topics):
        """Of these topics, or of all."""
        return self.call("Metadata", 12, AllowAutoTopicCreation=False,
                         Topics=[{"Name": t} for t in topics] or None)

    def sql(self, query, *args):
        """Rows of this broker's meta.db, which is written a moment after a
        change is answered."""
        if not self.paused and self not in self.network.isolated:
            with contextlib.suppress(OSError):  # it is down
                calls.ask(self.data / "admin.sock", {"verb": "sync"})
        with contextlib.closing(sqlite3.connect(
                f"file:{self.data}/meta.db?mode=ro", uri=True)) as db:
            return db.execute(query, args).fetchall()

    def cli(self, *args, status=0, data=None):
        """Runs `tidemark ARGS` beside this broker's config.lua."""
        done = subprocess.run(
            [self.program, *command_words(args)], cwd=self.folder,
            input=data or "", capture_output=True, text=True, timeout=120,
            env={**os.environ, "CLUSTER_SECRET": SECRET})
        assert status in (None, done.returncode), done
        return done

    def on_disk(self, topic, partition=0):
        """(base offset, leader epoch, CRC) of each stored batch."""
        return [(b.base, b.epoch, b.crc) for b in records.on_disk(
            self.data / "log", topic, partition)]


class Cluster:
    """Brokers 1 to `count`: cluster[2]. `config` is more text for config.lua,
    `settings` are for --set, and plugins go into the folder `plugins`."""
    open = []
    broker = Broker  # the class of its brokers

    def __init__(self, count=3, config="", network=Loopback, **settings):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="c."))
        self.plugins = self.folder / "plugins"
        self.plugins.mkdir()
        self.network = network()
        self.settings = {"limits.loops": os.environ.get("LOOPS", 2), **settings}
        self.nodes = [self.broker(self, i + 1) for i in range(count)]
        self.configure(config)

    def __enter__(self):
        Cluster.open.append(self)
        return self

    def __exit__(self, *_):
        Cluster.open.remove(self)
        crashed = [n.id for n in self if n.process and n.process.poll() in (
            -signal.SIGSEGV, -signal.SIGABRT, -signal.SIGBUS)]
        for node in self:
            node.kill()
        said = "".join(n.log.read_text(errors="replace") for n in self)
        self.network.close()
        shutil.rmtree(self.folder)
        assert not crashed and "Sanitizer" not in said, (crashed, said)

    def __getitem__(self, node_id):
        return {n.id: n for n in self}[node_id]

    def __iter__(self):
        return iter(self.nodes)

    def configure(self, config="", peers=None):
        """Writes every config.lua. peers: the brokers that it lists (all); an
        empty list leaves out the table `cluster`."""
        listed = ", ".join(f'"{n.id}@{n.place.peers}"' for n in (
            self.nodes if peers is None else peers))
        for node in self:
            (node.folder / "config.lua").write_text(
                f'node = {{ id = {node.id}, data_dir = "{node.data}" }}\n' +
                (f'cluster = {{ peers = {{ {listed} }},\n'
                 '  secret = secret("env:CLUSTER_SECRET") }\n' if listed
                 else "") + config + "\n")

    def start(self, *nodes):
        """Starts these brokers, or all that are down, and waits until each
        running broker knows all running brokers."""
        nodes = nodes or [n for n in self if not n.alive()]
        for node in nodes:
            node.spawn()
        for node in nodes:
            assert node.serves(60), node.told()
        self.wait_brokers()
        return self

    def wait_brokers(self):
        wanted = {n.id for n in self.running()}
        until(f"all know brokers {wanted}", lambda: all(
            {b["NodeId"] for b in n.metadata()["Brokers"]} == wanted
            for n in self.running()))

    def wait_in_sync(self, *topics, copies=None):
        """Until all replicas of these topics, or of all, are in sync."""
        until("all replicas are in sync", lambda: all(
            p["LeaderId"] >= 0 and len(p["IsrNodes"]) ==
            len(p["ReplicaNodes"]) == (copies or len(p["IsrNodes"]))
            for n in self.running() for t in n.metadata(*topics)["Topics"]
            for p in t["Partitions"]))

    def running(self):
        """The brokers that are not down, paused or cut off."""
        return [n for n in self if n.alive() and not n.paused
                and n not in self.network.isolated]

    def others(self, node):
        return [n for n in self.running() if n is not node]

    @property
    def bootstrap(self):
        return ",".join(n.bootstrap for n in self)

    def agreed(self, what, ask):
        """The running broker whose id all running brokers give to ask()."""
        def find():
            ids = {ask(n) for n in self.running()}
            return next((n for n in self.running() if ids == {n.id}), None)
        return until(what, find)

    def controller(self):
        return self.agreed("a controller",
                           lambda n: n.metadata()["ControllerId"])

    def partition(self, topic, index=0, node=None):
        """LeaderId, LeaderEpoch, ReplicaNodes, IsrNodes; {}: unknown."""
        found = (node or self.running()[0]).metadata(topic)["Topics"][0]
        return next((p for p in found["Partitions"]
                     if p["PartitionIndex"] == index), {})

    def leader(self, topic, index=0):
        return self.agreed(
            f"a leader of {topic}-{index}",
            lambda n: self.partition(topic, index, n).get("LeaderId"))

    def create(self, topic, partitions=1, factor=-1, node=None, **configs):
        made = (node or self.running()[0]).call(
            "CreateTopics", 7, timeoutMs=15000, Topics=[{
                "Name": topic, "NumPartitions": partitions,
                "ReplicationFactor": factor,
                "Configs": [{"Name": n, "Value": str(v)}
                            for n, v in configs.items()]}])["Topics"][0]
        assert made["ErrorCode"] == 0, made
        self.leader(topic)
        return topic

    def at_leader(self, topic, index, ask):
        """The part of an answer that ask(connection) gives at the leader,
        with retries as a client makes them."""
        def attempt():
            with self.leader(topic, index).connect() as connection:
                part = ask(connection)
            return part["ErrorCode"] not in RETRIABLE and part
        part = until(f"an answer for {topic}-{index}", attempt)
        assert part["ErrorCode"] == 0, part
        return part

    def produce(self, topic, values, index=0, **batch):
        """Writes one batch with acks=all; its offset."""
        data = records.batch(values, **batch)
        return self.at_leader(topic, index, lambda c: calls.produce(
            c, topic, data, partition=index))["BaseOffset"]

    def wait_settled(self, topic, index=0):
        """Until the leader has committed the log that it was elected with.
        Before that, a read may end early if the ISR is too small."""
        self.at_leader(topic, index, lambda c: c.call(
            "ListOffsets", 5, ReplicaId=-1, Topics=[{
                "Name": topic, "Partitions": [{
                    "PartitionIndex": index, "CurrentLeaderEpoch": -1,
                    "Timestamp": -1}]}])["Topics"][0]["Partitions"][0])

    def read(self, topic, index=0, offset=0):
        """(offset, value) of all records up to the high watermark."""
        found = []
        while True:
            part = self.at_leader(topic, index, lambda c, at=offset: (
                calls.fetch(c, topic, at, partition=index, part_high=1 << 16)))
            for batch in records.batches(part["Records"] or b""):
                found += [(o, v) for o, _, v in batch.records() if o >= offset]
                offset = batch.base + batch.last_delta + 1
            if offset >= part["HighWatermark"]:
                return found

    def told(self):
        return "".join(f"--- broker {n.id}\n{n.told()}" for n in self)

    def keep(self):
        """Copies logs and data below $KEEP, and returns that copy."""
        if "KEEP" not in os.environ:
            return None
        copy = pathlib.Path(os.environ["KEEP"], self.folder.name)
        with contextlib.suppress(shutil.Error):  # files come and go
            shutil.copytree(self.folder, copy, symlinks=True,
                            dirs_exist_ok=True)
        return copy
