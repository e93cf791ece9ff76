"""Fetches Apache Kafka with Maven, and prepares its nodes on loopback.

As a program it only fetches, for tests/cluster."""
import base64
import functools
import pathlib
import re
import shutil
import subprocess

from options import OUT, ROOT
from results import progress

POM = pathlib.Path(__file__).with_name("pom.xml")
HOME = ROOT / "build/deps/kafka"
CLASSPATH = ("-cp", f"{HOME}/libs/*")
CLUSTER_ID = base64.urlsafe_b64encode(b"tidemark's bench").decode().rstrip("=")
# As in Kafka's start script, without JMX and the log of the collector.
JVM = ("-Xms1G", "-Xmx1G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
       "-XX:InitiatingHeapOccupancyPercent=35", "-XX:MaxInlineLevel=15",
       "-XX:+ExplicitGCInvokesConcurrent", "-Djava.awt.headless=true")


def version() -> str:
    return re.search(r"kafka_.*\s*<version>(.*)<", POM.read_text())[1]


def call(what: str, *command: str) -> None:
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True,
                          stderr=subprocess.STDOUT, timeout=900, check=False)
    if done.returncode:
        raise RuntimeError(f"cannot {what} (make bench KAFKA=0 runs without "
                           f"it): {done.stdout.strip()[:600]}")


def fetch(pom: pathlib.Path = POM, home: pathlib.Path = HOME) -> None:
    """Downloads the jars, unless those of this pom are there."""
    made = home / "made"
    if made.exists() and made.read_text() == pom.read_text():
        return
    progress(f"fetching {home.name} with Maven")
    shutil.rmtree(home, ignore_errors=True)
    home.mkdir(parents=True)
    call("fetch Kafka", "mvn", "-q", "-B", "-f", shutil.copy(pom, home),
         "dependency:copy-dependencies", "-DincludeScope=runtime",
         f"-DoutputDirectory={home}/libs")
    shutil.copy(pom, made)


def prepare(folder: str, node: int, port: int,
            controller_ports: dict[int, int],
            more: dict | None = None) -> list[str]:
    """Formats the storage of a node that is both broker and controller.
    `more` adds or replaces settings. Returns the command that starts it."""
    fetch()
    settings = {
        "process.roles": "broker,controller",
        "node.id": node,
        "log.dirs": f"{folder}/{node}",
        "listeners": f"PLAINTEXT://127.0.0.1:{port},"
                     f"CONTROLLER://127.0.0.1:{controller_ports[node]}",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": ",".join(
            f"{voter}@127.0.0.1:{at}"
            for voter, at in controller_ports.items()),
        "offsets.topic.replication.factor": len(controller_ports),
        "transaction.state.log.replication.factor": len(controller_ports),
        "transaction.state.log.min.isr": len(controller_ports) // 2 + 1,
        "min.insync.replicas": len(controller_ports) // 2 + 1,
        # Frees the disk before the next run. Kafka also polls at this
        # interval, so 0 would add to its CPU time.
        "log.segment.delete.delay.ms": 250,
        "log.initial.task.delay.ms": 0,
        **(more or {}),
    }
    file = f"{folder}/{node}.properties"
    pathlib.Path(file).write_text(
        "".join(f"{name}={value}\n" for name, value in settings.items()))
    call("format Kafka's storage", "java", "-XX:TieredStopAtLevel=1",
         *CLASSPATH, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID,
         "-c", file)
    return ["java", *JVM, *CLASSPATH, "kafka.Kafka", file]


@functools.cache
def load_program(name: str) -> tuple[str, ...]:
    """Compiles NAME.java against Kafka's own client, and returns its command.
    With only the quick compiler, the client is steady within a run."""
    fetch()
    jars = f"{HOME}/libs/*"
    call("compile the Java load", "javac", "-proc:none", "-cp", jars, "-d",
         str(OUT), str(pathlib.Path(__file__).with_name(f"{name}.java")))
    return ("java", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}:{OUT}", name)


if __name__ == "__main__":
    fetch()
