"""Three brokers of Tidemark, or of Apache Kafka, with one interface. All three
share the brokers' core."""
import pathlib
import secrets
import shutil
import subprocess
import tempfile

import apache_kafka
import ask
import brokers
from ask import wait_for
from brokers import BROKER_CPU
from options import TMP

NODES = (1, 2, 3)


class Ended(Exception):
    """A broker has ended unexpectedly, so waiting for it is pointless."""


class Trio:
    name = ""

    def __init__(self) -> None:
        self.dir = tempfile.mkdtemp(dir=TMP, prefix="trio.")
        ports: set[int] = set()
        while len(ports) < 2 * len(NODES):
            ports.add(brokers.free_port())
        self.ports = {node: ports.pop() for node in NODES}
        self.peer_ports = {node: ports.pop() for node in NODES}
        self.boot = ",".join(f"127.0.0.1:{p}" for p in self.ports.values())
        self.commands: dict[int, list[str]] = {}
        self.running: dict[int, int] = {}  # process ids
        self.children: list[subprocess.Popen] = []
        self.topic, self.topics = "", 0
        self.port = self.ports[1]  # or that of the topic's chosen leader

    @property
    def pids(self) -> list[int]:
        return list(self.running.values())

    def spawn(self, node: int) -> None:
        with open(f"{self.dir}/{node}.log", "ab") as log:
            self.children.append(subprocess.Popen(
                ["taskset", "-c", BROKER_CPU, *self.commands[node]],
                cwd=self.dir, stdout=log, stderr=log))
        self.running[node] = self.children[-1].pid

    def start(self) -> None:
        for node in NODES:
            self.spawn(node)

    def check_running(self) -> None:
        ended = {child.pid for child in self.children
                 if child.poll() is not None}
        for node, pid in self.running.items():
            if pid in ended:
                log = pathlib.Path(self.dir, f"{node}.log").read_text()
                raise Ended(f"broker {node} of {self.name} has ended: "
                            + log[-600:])

    def wait_serving(self) -> None:
        def is_serving() -> bool:
            self.check_running()
            return all(ask.broker_count(port) == len(NODES)
                       for port in self.ports.values())
        wait_for("each broker knows all three", is_serving)

    def wait_in_sync(self) -> None:
        wait_for("three copies are in sync", lambda: all(
            ask.leader_and_in_sync(port, self.topic)[1] == len(NODES)
            for port in self.ports.values()))

    def name_topic(self) -> None:
        self.topics += 1
        self.topic = f"t{self.topics}"

    def begin(self, partitions: int) -> None:
        """Creates a topic with three replicas and default settings."""
        self.name_topic()
        ask.create_topic(self.port, self.topic, {}, partitions,
                         copies=len(NODES))

    def begin_at(self, leader: int) -> None:
        """Creates a topic with one partition. Kafka too has its records on
        three disks before the answer."""
        self.name_topic()
        ask.create_topic(
            self.ports[leader], self.topic, {"flush.messages": "1"},
            replicas=(leader, *(node for node in NODES if node != leader)))
        self.port = self.ports[leader]
        self.wait_in_sync()
        ask.wait_for_leader(self.port, self.topic)

    def end(self) -> None:
        """Waits for the files to go, so that the next run does not pay."""
        topic, self.topic = self.topic, ""
        if topic:
            ask.delete_topic(self.ports[1], topic)
            wait_for(f"{self.name} deletes {topic}", lambda: not any(
                pathlib.Path(self.dir).glob(f"*/{topic}-*")), pause_s=0.1)

    def close(self) -> None:
        for child in self.children:
            child.kill()
            child.wait()
        shutil.rmtree(self.dir, ignore_errors=True)


class TidemarkTrio(Trio):
    name = "tidemark"

    def prepare(self, *flags: str) -> None:
        pathlib.Path(self.dir, "secret").write_text(secrets.token_hex())
        peers = ",".join(f"127.0.0.1:{p}" for p in self.peer_ports.values())
        for node, port in self.ports.items():
            self.commands[node] = [
                brokers.TIDEMARK, "serve", "--set", f"node.id={node}",
                "--set", f"node.data_dir={self.dir}/{node}",
                "--set", f"listeners.1.bind=127.0.0.1:{port}",
                "--set", f"cluster.peers={peers}",
                "--set", f"cluster.secret=file:{self.dir}/secret", *flags]


class KafkaTrio(Trio):
    name = "kafka"

    def prepare(self) -> None:
        for node, port in self.ports.items():
            self.commands[node] = apache_kafka.prepare(self.dir, node, port,
                                                       self.peer_ports)
