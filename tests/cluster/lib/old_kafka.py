"""Apache Kafka 2 and 3 as the source of mirrors. `run` fetches their jars.

    with OldKafka(tmp_path, KAFKA_2, {"log.retention.hours": 1}) as kafka:
        kafka.produce(kafka.create("t"), [b"a"])
        kafka.kill()   # kafka.data has the logs
        kafka.start()

Each is a cluster of one node, with an id of its own. `bootstrap` needs no
login. `plain` offers only PLAIN, without TLS, to the user "mirror"."""
import base64
import subprocess
import uuid

import apache_kafka
import clients
from cluster import until
from kafka_source import JVM, Kafka
from node import die_with_parent, free_port, own_host
from secure import PASSWORD, properties
from wire import APIS, Connection

KAFKA_2, KAFKA_3 = "2.2.2", "3.7.2"
OPTIONS = ("-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
           "-Dzookeeper.jmx.log4j.disable=true")
SETTINGS = {
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config":
        "org.apache.kafka.common.security.plain.PlainLoginModule required "
        f'user_mirror="{PASSWORD}";',
    "offsets.topic.num.partitions": 1,
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "log.cleaner.dedupe.buffer.size": 4 << 20,
}


class OldConnection(Connection):
    """Lowers each request's version to the newest that the broker knows."""

    def __init__(self, bootstrap):
        super().__init__(bootstrap)
        self.newest = {api["ApiKey"]: api["MaxVersion"]
                       for api in super().call("ApiVersions", 0)["ApiKeys"]}

    def call(self, name, version, **values):
        return super().call(name, min(version, self.newest[APIS[name].key]),
                            **values)


class OldKafka(Kafka):
    """Kafka 2 has a ZooKeeper, which runs on while the broker is killed."""

    def __init__(self, folder, version, settings=None):
        host, ports = own_host(), set()
        while len(ports) < 3:
            ports.add(free_port(host))
        self.bootstrap, self.plain, self.controller = (
            f"{host}:{port}" for port in ports)
        self.folder, self.version, self.id = folder, version, 1
        self.data, self.log = folder / "data", folder / "kafka.out"
        self.file = folder / "kafka.properties"
        jars = apache_kafka.HOME.with_name(f"kafka-{version}")
        self.classpath = "-cp", f"{jars}/libs/*:{folder}"
        self.processes = []
        folder.mkdir(exist_ok=True)
        self.file.write_text(properties(
            {**SETTINGS, **self.own_settings(), **(settings or {})}))

    def own_settings(self):
        listeners = (f"PLAINTEXT://{self.bootstrap},"
                     f"SASL_PLAINTEXT://{self.plain}")
        common = {"broker.id": self.id, "log.dirs": self.data}
        if self.version == KAFKA_2:
            return {**common, "listeners": listeners,
                    "zookeeper.connect": self.controller,
                    "zookeeper.connection.timeout.ms": 60000}
        return {**common, "process.roles": "broker,controller",
                "listeners": f"{listeners},CONTROLLER://{self.controller}",
                "listener.security.protocol.map":
                    "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,"
                    "CONTROLLER:PLAINTEXT",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": f"{self.id}@{self.controller}"}

    def __enter__(self):
        try:
            if self.version == KAFKA_2:
                self.start_zookeeper()
            else:
                self.format()
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()

    def spawn(self, *arguments):
        with self.log.open("ab") as log:
            self.processes.append(subprocess.Popen(
                [*JVM, *OPTIONS, *self.classpath, *arguments], stdout=log,
                stderr=log, preexec_fn=die_with_parent))
        return self.processes[-1]

    def start_zookeeper(self):
        host, port = self.controller.split(":")
        file = self.folder / "zookeeper.properties"
        file.write_text(properties({
            "clientPortAddress": host, "clientPort": port,
            "dataDir": self.folder / "zookeeper", "forceSync": "no"}))
        self.spawn("org.apache.zookeeper.server.ZooKeeperServerMain", file)

    def format(self):
        name = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode()[:22]
        tool = self.spawn("kafka.tools.StorageTool", "format",
                          f"--cluster-id={name}", "-c", self.file)
        assert tool.wait() == 0, self.log.read_text()

    def start(self):
        """After a kill, Kafka 2 exits until its old session has expired."""
        def is_ready():
            if self.process.poll() is not None:
                told = self.log.read_text()
                assert "NodeExists" in told, told
                self.log.write_text("")
                self.process = self.spawn("kafka.Kafka", self.file)
            return self.call("Metadata", 7, Topics=[])["Brokers"]

        self.process = self.spawn("kafka.Kafka", self.file)
        until("Kafka serves", is_ready, 200)

    def connect(self):
        return OldConnection(self.bootstrap)


def with_slow_store(folder, delay_ms):
    """Kafka 3 with tiered storage, whose reads take so long. The store is lost
    at a kill."""
    kafka = OldKafka(folder, KAFKA_3, {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "SlowStore",
        "rsm.config.delay.ms": delay_ms,
        "remote.log.manager.task.interval.ms": 200,
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
        "rlmm.config.remote.log.metadata.topic.replication.factor": 1,
        "log.retention.check.interval.ms": 200})
    subprocess.run(["javac", "-proc:none", *kafka.classpath, "-d", folder,
                    clients.ROOT / "tests/cluster/old_kafka/SlowStore.java"],
                   check=True)
    return kafka
