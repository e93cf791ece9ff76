"""A running Apache Kafka moves to three brokers, as the guide describes."""
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import shlex
import shutil
import threading

import pytest

import acls
import clients
import pages
import secure
from cluster import until
from kafka_source import Kafka, offset
from transactor import Transactor

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

GUIDE = "core/docs/moving-from-kafka.md"
TOPIC, PARTITIONS = "orders", 3
# Each group's client, and its setting for read_committed.
GROUPS = {
    "billing": (clients.JAVA, "isolation.level=read_committed"),
    "shipping": (clients.CONFLUENT, '{"isolation.level": "read_committed"}'),
    "audit": (clients.KAFKA_PYTHON_3, '{"isolation_level": "read_committed"}')}
# Expected on stderr. The test's brokers have no login.
WARNINGS = ("many of them are markers",
            "SLF4J", "other defaults", "Watching the source", "security.mode",
            "accepts a password yet", "no right on a topic yet",
            "for their markers")


class Shop:
    """A transactional producer and three groups, across their restarts."""

    def __init__(self, folder):
        self.folder = folder
        self.numbers = itertools.count()
        self.committed = []
        self.members = {group: [] for group in GROUPS}

    def transact(self, java, stop):
        while not stop.wait(0.05):
            number = next(self.numbers)
            values = [f"{number}.{index}" for index in range(PARTITIONS)]
            java.do("begin", "p")
            for index, value in enumerate(values):
                java.do("send", "p", TOPIC, index, value)
            java.do("commit" if number % 4 else "abort", "p")
            self.committed += values if number % 4 else []

    @contextlib.contextmanager
    def producing(self, bootstrap):
        stop = threading.Event()
        with (Transactor(clients.JAVA) as java,
              concurrent.futures.ThreadPoolExecutor() as pool):
            java.do("open", "p", bootstrap, "shop", 60000)
            running = pool.submit(self.transact, java, stop)
            try:
                yield
            finally:
                stop.set()
                running.result()

    @contextlib.contextmanager
    def consuming(self, bootstrap):
        with contextlib.ExitStack() as stack:
            for group, (client, setting) in GROUPS.items():
                file = self.folder / group
                file.write_text(setting)
                self.members[group].append(stack.enter_context(clients.Member(
                    dataclasses.replace(client, environment=(
                        ("IT_LOGIN", str(file)),)), bootstrap, TOPIC, group)))
            yield
            for *_, member in self.members.values():
                assert member.leave() == 0, member.errors

    def read(self, group):
        return [value.decode() for member in self.members[group]
                for _, _, value in member.records]

    def wait_commits(self):
        count = len(self.committed) + 20 * PARTITIONS
        until("more commits", lambda: len(self.committed) >= count, 120)

    def wait_read(self):
        last = set(self.committed[-PARTITIONS:])
        until("each group has read the last commit", lambda: all(
            last <= set(self.read(group)) for group in GROUPS), 120)


class Operator(pages.Reader):
    """Follows the guide on the machine of a broker."""

    def __init__(self, path, kafka, cluster):
        path.mkdir()
        super().__init__(path)
        self.kafka, self.cluster = kafka, cluster
        self.secure = {"SECURE": "1"}
        self.warning = f"(.*({'|'.join(WARNINGS)}).*\n)*"
        self.move_to(cluster[1])
        for folder in path, *(node.folder for node in cluster):
            shutil.copy(kafka.ca, folder / "kafka-ca.crt")
            for name in "kafka.pw", "shop.pw":
                (folder / name).touch(0o600)
                (folder / name).write_text(secure.PASSWORD + "\n")

    def move_to(self, node):
        (self.path / "data").unlink(missing_ok=True)
        (self.path / "data").symlink_to(node.data)

    def text(self, title):
        tool = clients.java("org.apache.kafka.tools.AclCommand",
                            "--bootstrap-server", self.kafka.bootstrap)
        return pages.section(title, GUIDE).replace(
            "kafka-acls.sh --bootstrap-server kafka1:9093", shlex.join(tool)
        ).replace("kafka1:9093", self.kafka.secure)

    def do(self, title):
        print(self.follow(self.text(title)))

    def start_mirror(self):
        self.cluster.configure(
            *pages.blocks(self.text("3. Start the mirror"), "lua"))
        for node in self.cluster:
            node.reload()
        self.wait_copied()

    def wait_copied(self):
        for index in range(PARTITIONS):
            end = offset(self.kafka, TOPIC, index)
            until("the copy follows", lambda i=index, end=end: offset(
                self.cluster, TOPIC, i) >= end)
        until("the status follows", lambda: "copying" in self.run(
            "tidemark sql 'select state from mirrors' 2>&1 || true"))

    def wait_groups(self, status):
        query, = pages.blocks(self.text("Replace Burrow"), "sql")
        until(f"all groups are {status}", lambda: {
            row["group_id"]: row["status"] for row in map(json.loads, self.run(
                f"tidemark sql --json {shlex.quote(query)}").splitlines())
        } == dict.fromkeys(GROUPS, status), pause=0.5)


def test_each_group_gets_each_committed_record_once(cluster, tmp_path):
    shop = Shop(tmp_path)
    with Kafka(tmp_path) as kafka:
        kafka.create(TOPIC, PARTITIONS)
        kafka.add_user("shop", (acls.WRITE, TOPIC))
        kafka.add_user("mirror")
        operator = Operator(tmp_path / "operator", kafka, cluster)
        operator.do("1. Get a login at Kafka")
        operator.do("2. Copy users, topics, ACLs and quotas")
        assert "User:shop" in operator.run("tidemark acl list")
        with shop.producing(kafka.bootstrap):
            with shop.consuming(kafka.bootstrap):
                shop.wait_commits()
                shop.wait_read()
                operator.start_mirror()
                until("the groups arrive", lambda: "billing" in operator.run(
                    "tidemark group list"))
                operator.do("5. Check before the switch")
                refusal = operator.run(
                    "tidemark mirror promote old --yes 2>&1 # exits with 1")
                print(refusal)
                assert all(word in refusal for word in ("writes", *GROUPS))
                # It copies the groups' offsets, and stays down for the switch.
                cluster.controller().kill()
                operator.move_to(cluster.running()[0])
                shop.wait_commits()
                shop.wait_read()
            shop.wait_commits()  # the groups will read these from the copy
        operator.wait_copied()
        operator.do("6. Switch")
        operator.wait_groups("stopped")
        with shop.consuming(cluster.bootstrap):
            with shop.producing(cluster.bootstrap):
                shop.wait_commits()
                cluster.start()
                shop.wait_commits()
            shop.wait_read()
            operator.wait_groups("ok")
        for group in GROUPS:
            assert sorted(shop.read(group)) == sorted(shop.committed), group
        cluster.wait_in_sync()
        operator.do("7. Afterwards")
    cluster[1].cli("cluster", "verify")
