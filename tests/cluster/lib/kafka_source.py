"""Apache Kafka as the source of mirrors. `run` fetches its jars.

Node 1 is also the controller. On the listener without a login, all clients are
superusers. The other listener needs TLS, SCRAM and rights."""
import subprocess

import acls
import apache_kafka
import calls
import keys
import records
import secure
from cluster import RETRIABLE, until
from node import die_with_parent, free_port, own_host
from wire import Connection

JVM = ("java", "-Xmx400m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
SETTINGS = {
    "listener.security.protocol.map":
        "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config":
        "org.apache.kafka.common.security.scram.ScramLoginModule required;",
    "ssl.keystore.type": "PEM",
    "authorizer.class.name":
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.backoff.ms": 200,
    "log.cleaner.dedupe.buffer.size": 4 << 20,
    "log.retention.hours": 1000,  # a default that differs from Tidemark's
    # An idle controller then writes nothing.
    "metadata.max.idle.interval.ms": 0,
    "auto.leader.rebalance.enable": "false",
}


class Kafka:
    """One node. With `first`, it is node 2 of that node's cluster."""

    def __init__(self, folder, first=None):
        host, ports = own_host(), set()
        while len(ports) < 3:
            ports.add(free_port(host))
        self.bootstrap, self.secure, self.controller = (
            f"{host}:{port}" for port in ports)
        self.id = 2 if first else 1
        self.data = folder / str(self.id)
        self.log = folder / f"{self.id}.out"
        self.ca = first.ca if first else keys.certificate(folder, "kafka", host)
        self.file = apache_kafka.prepare(folder, self.id, 0, {self.id: 0}, {
            **SETTINGS, "ssl.keystore.location": self.ca,
            "process.roles": "broker" if first else "broker,controller",
            "controller.quorum.voters": f"1@{(first or self).controller}",
            "listeners":
                f"PLAINTEXT://{self.bootstrap},SASL_SSL://{self.secure}" +
                ("" if first else f",CONTROLLER://{self.controller}")})[-1]

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                [*JVM, *apache_kafka.CLASSPATH, "kafka.Kafka", self.file],
                stdout=log, stderr=log, preexec_fn=die_with_parent)
        until("Kafka serves", lambda: self.process.poll() is not None or any(
            broker["NodeId"] == self.id for broker in self.call(
                "Metadata", 9, Topics=[])["Brokers"]), 200)
        assert self.process.poll() is None, self.log.read_text()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def connect(self):
        return Connection(self.bootstrap)

    def call(self, name, version, **fields):
        with self.connect() as connection:
            return connection.call(name, version, **fields)

    def at_leader(self, topic, index, ask):
        """Like that of Cluster, but waits until this node is the leader."""
        def attempt():
            with self.connect() as connection:
                part = ask(connection)
            return part["ErrorCode"] not in RETRIABLE and part
        part = until(f"Kafka answers for {topic}-{index}", attempt)
        assert part["ErrorCode"] == 0, part
        return part

    def create(self, topic, partitions=1, followers=(), **configs):
        """This node leads all partitions."""
        made = self.call("CreateTopics", 7, timeoutMs=15000, Topics=[{
            "Name": topic, "NumPartitions": -1, "ReplicationFactor": -1,
            "Assignments": [
                {"PartitionIndex": i, "BrokerIds": [self.id, *followers]}
                for i in range(partitions)],
            "Configs": [{"Name": name, "Value": str(value)}
                        for name, value in configs.items()]}])["Topics"][0]
        assert made["ErrorCode"] == 0, made
        for index in range(partitions):
            until(f"{topic} is new",
                  lambda i=index: offset(self, topic, i) == 0)
        return topic

    def produce(self, topic, values, index=0, **batch):
        data = records.batch(values, **batch)
        return self.at_leader(topic, index, lambda c: calls.produce(
            c, topic, data, partition=index))["BaseOffset"]

    def add_user(self, name, *rights):
        """A right has the arguments of acls.acl() behind the principal."""
        def logs_in():
            with secure.connect_tls(self.secure, self.ca) as connection:
                try:
                    secure.log_in(connection, name, mechanism="SCRAM-SHA-512")
                except secure.LoginFailed:
                    return False
            return True

        with self.connect() as connection:
            acls.create(connection, *(acls.acl(name, *r) for r in rights))
            connection.call("AlterUserScramCredentials", 0,
                            Upsertions=[secure.upsertion(name)])
        until(f"{name} can log in", logs_in)


def offset(side, topic, index=0, when=-1):
    """The end of a partition of Kafka or a Cluster; with -2, its start."""
    return side.at_leader(topic, index, lambda c: c.call(
        "ListOffsets", 4, ReplicaId=-1, Topics=[{"Name": topic, "Partitions": [
            {"PartitionIndex": index, "Timestamp": when}]}]
    )["Topics"][0]["Partitions"][0])["Offset"]
