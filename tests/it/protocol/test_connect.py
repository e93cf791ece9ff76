"""Kafka Connect in distributed mode, as its users run it."""
import http.client
import json
import os
import re
import signal
import subprocess

import pytest

import clients
import txn
from calls import fetch
from config_calls import describe
from records import batches
from waiting import until

SETTINGS = clients.IT / "connect/log4j2.properties"
STORES = ("config", "offset", "status")
LIFE = "110"  # seconds after which a worker ends, whatever becomes of its test
FIRST = [f"line {i}" for i in range(1000)]
SECOND = [f"written while no worker ran {i}" for i in range(1000)]


class Worker:
    """A worker of the group `name`, which stores its state in the topics
    `name`-config, -offset and -status."""

    def __init__(self, bootstrap, name, folder, settings):
        config = folder / "worker.properties"
        config.write_text("\n".join((
            f"bootstrap.servers={bootstrap}",
            f"group.id={name}",
            *(f"{s}.storage.topic={name}-{s}" for s in STORES),
            *(f"{s}.storage.replication.factor=1" for s in STORES),
            "key.converter=org.apache.kafka.connect.json.JsonConverter",
            "value.converter=org.apache.kafka.connect.json.JsonConverter",
            "value.converter.schemas.enable=false",
            "listeners=http://127.0.0.1:0",
            "plugin.discovery=service_load",
            "offset.flush.interval.ms=200",
            # The groups notice soon that a worker was killed.
            "session.timeout.ms=6000", "heartbeat.interval.ms=1000",
            "consumer.session.timeout.ms=6000",
            "consumer.heartbeat.interval.ms=1000",
            "scheduled.rebalance.max.delay.ms=0", *settings)))
        self.log = folder / "worker.log"
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                ["timeout", "-s", "KILL", LIFE, *clients.JVM,
                 f"{clients.BUILD}/connect/libs/*",
                 f"-Dlog4j2.configurationFile={SETTINGS.as_uri()}",
                 "org.apache.kafka.connect.cli.ConnectDistributed", config],
                stdout=log, stderr=log, start_new_session=True)

    def kill(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def wait(self, what, ready, seconds=60):
        """Returns the first true answer of ready()."""
        def told():
            return self.log.read_text()[-4000:]

        def attempt():
            answer = ready()
            assert answer or self.process.poll() is None, told()
            return answer

        return until(attempt, seconds, pause=0.1, what=what, show=told)

    def port(self):
        """None until the routes exist: the server listens before that."""
        found = re.search(r"REST server listening at http://127.0.0.1:(\d+)/"
                          r".*REST resources initialized",
                          self.log.read_text(), re.DOTALL)
        return found and int(found[1])

    def ask(self, method, path, body=None):
        """(status, answer) of its REST interface."""
        port = self.wait("the REST port", self.port)
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        try:
            connection.request(method, path, body and json.dumps(body),
                               {"Content-Type": "application/json"})
            answer = connection.getresponse()
            text = answer.read()
            return answer.status, json.loads(text) if text else None
        finally:
            connection.close()

    def position(self, connector, name):
        """How far a connector has come, by its stored offsets."""
        status, answer = self.ask("GET", f"/connectors/{connector}/offsets")
        if status != 200 or not answer["offsets"]:
            return None
        return answer["offsets"][0]["offset"][name]


@pytest.fixture
def start_worker(bootstrap, topic, tmp_path):
    """Starts workers of one group that are gone when the test is."""
    started = []

    def start(*settings):
        started.append(Worker(bootstrap, topic, tmp_path, settings))
        return started[-1]

    yield start
    for worker in started:
        worker.kill()


def lines_of(path):
    return path.read_text().splitlines() if path.exists() else []


def set_back(worker, topic, offset):
    """Stops the sink and has it read the topic from that offset on."""
    assert worker.ask("PUT", "/connectors/sink/stop")[0] == 204
    # Refused until its task has left the group.
    worker.wait("the stop", lambda: worker.ask(
        "DELETE", "/connectors/sink/offsets")[0] == 200)
    assert worker.position("sink", "kafka_offset") is None
    answer = worker.ask("PATCH", "/connectors/sink/offsets", {"offsets": [{
        "partition": {"kafka_topic": topic, "kafka_partition": 0},
        "offset": {"kafka_offset": offset}}]})
    assert answer[0] == 200, answer
    assert worker.position("sink", "kafka_offset") == offset
    assert worker.ask("PUT", "/connectors/sink/resume")[0] == 202


def test_a_second_worker_goes_on_where_the_first_was_killed(
        start_worker, raw, topic, tmp_path):
    source, sink = tmp_path / "source", tmp_path / "sink"
    data = f"{topic}-data"
    connectors = {
        "source": {"connector.class": "FileStreamSource", "topic": data,
                   "file": str(source),
                   "topic.creation.default.partitions": "1",
                   "topic.creation.default.replication.factor": "1",
                   "topic.creation.default.retention.ms": "7200000"},
        "sink": {"connector.class": "FileStreamSink", "topics": data,
                 "file": str(sink)}}
    source.write_text("\n".join(FIRST) + "\n")

    first = start_worker()
    for name, config in connectors.items():
        first.wait(f"the connector {name}", lambda n=name, c=config: first.ask(
            "PUT", f"/connectors/{n}/config", c)[0] == 201)
    first.wait("the copy", lambda: lines_of(sink) == FIRST)
    first.wait("the source's offset", lambda: first.position(
        "source", "position") == source.stat().st_size)
    first.wait("the sink's offset", lambda: first.position(
        "sink", "kafka_offset") == len(FIRST))
    first.kill()
    for store in STORES:
        policy = describe(raw, f"{topic}-{store}")["cleanup.policy"]
        assert (policy["Value"], policy["ConfigSource"]) == ("compact", 1)
    assert describe(raw, data)["retention.ms"]["Value"] == "7200000"

    with open(source, "a") as out:
        out.write("\n".join(SECOND) + "\n")
    second = start_worker()
    second.wait("the rest", lambda: len(lines_of(sink)) >= 2000)
    assert lines_of(sink) == FIRST + SECOND
    stored = [json.loads(value) for b in batches(fetch(raw, data)["Records"])
              for _, _, value in b.records()]
    assert stored == FIRST + SECOND
    status, known = second.ask("GET", "/connectors?expand=info")
    assert status == 200
    assert {n: c["info"]["config"] for n, c in known.items()} == {
        n: {"name": n, **c} for n, c in connectors.items()}

    set_back(second, data, len(FIRST))
    second.wait("the repetition",
                lambda: lines_of(sink) == FIRST + SECOND + SECOND)
    clients.tally_tool("kafka-connect")


@pytest.mark.slow
def test_an_exactly_once_source_repeats_no_line_after_a_kill(
        start_worker, create, raw, topic, tmp_path):
    source, data = tmp_path / "source", create(f"{topic}-data")
    source.write_text("\n".join(FIRST) + "\n")
    config = {"connector.class": "FileStreamSource", "topic": data,
              "file": str(source), "exactly.once.support": "required",
              # The first worker is killed before it commits.
              "transaction.boundary": "interval",
              "transaction.boundary.interval.ms": "600000"}

    def configure(worker):
        worker.wait("the connector", lambda: worker.ask(
            "PUT", "/connectors/source/config", config)[0] in (200, 201))

    first = start_worker("exactly.once.source.support=enabled")
    configure(first)
    first.wait("an open transaction", lambda: fetch(raw, data)["Records"])
    first.kill()
    assert txn.read(raw, data) == []

    second = start_worker("exactly.once.source.support=enabled")
    config["transaction.boundary"] = "poll"
    configure(second)
    with open(source, "a") as out:
        out.write("\n".join(SECOND) + "\n")
    second.wait("the source's offset", lambda: second.position(
        "source", "position") == source.stat().st_size)
    assert [json.loads(value) for value in txn.read(
        raw, data, until=len(FIRST + SECOND))] == FIRST + SECOND
