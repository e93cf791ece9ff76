"""The image, as the README and the guide start it."""
import re
import shlex
import urllib.request

import pytest

from engine import (IMAGE, ORDERS, PARTITIONER, ROOT, Load, call, commands,
                    consume, inspect, login, logs, podman, produce, sql,
                    succeeds, tidemark, wait_healthy)
from waiting import until

TRIAL, = commands((ROOT / "README.md").read_text(), "docker")
GUIDE = (ROOT / "core/docs/containers.md").read_text()
CLIENT = {"bootstrap.servers": "127.0.0.1:9092"}
LOCKED = "--read-only", "--read-only-tmpfs=false", "--cap-drop=ALL"


def start_trial(*options):
    words = [word for word in shlex.split(TRIAL)[2:] if word != "--rm"]
    podman("run", "-d", *options, *words)
    wait_healthy("tidemark")


def test_it_is_small_and_not_root(record_property):
    image = inspect(IMAGE)
    record_property("told", f"the image has {image['Size'] / 1e6:.1f} MB")
    assert image["Size"] < 50e6
    assert list(image["Config"]["Volumes"]) == ["/var/lib/tidemark"]
    assert podman("run", "--network=none", IMAGE, "id", "-u") == "1000\n"


def test_its_tag_and_labels_name_the_version_and_the_commit():
    version, commit = re.fullmatch(
        r"tidemark (\S+) \(commit ([0-9a-f]{12}\S*)\)\n",
        podman("run", "--network=none", IMAGE, "--version")).groups()
    image = inspect(f"{IMAGE}:{version}")
    assert image["Id"] == inspect(IMAGE)["Id"]
    assert image["Labels"]["org.opencontainers.image.version"] == version
    assert image["Labels"]["org.opencontainers.image.revision"] == commit


def test_sql_knows_the_time_zone():
    start_trial("--env=TZ=Europe/Berlin")
    assert sql("tidemark", "select time('2025-01-01 12:00', 'localtime')") == [
        ("13:00:00",)]


def test_it_lists_the_libraries_in_the_program():
    status = podman("run", "--network=none", IMAGE, "sh", "-c",
                    "cat /var/lib/dpkg/status.d/*")
    assert {"openssl", "sqlite3", "raft"} <= set(
        re.findall(r"^Source: (\S+)\nVersion: \d", status, re.M))


def test_it_has_libcurl_and_its_cas():
    """`config check` loads the library, and sends no request."""
    podman("run", "--network=none", IMAGE, "sh", "-c",
           "test -s /etc/ssl/certs/ca-certificates.crt && tidemark config check"
           " --data /tmp/data --set tier.url=https://s3.example/b"
           " --set tier.region=r --set tier.access_key=env:HOME"
           " --set tier.secret_key=env:HOME")


def test_with_nothing_it_prints_the_lines_of_the_manual():
    lines = commands(podman("run", "--network=none", IMAGE, code=2), "docker")
    assert lines[0] == TRIAL and "SASL_SSL" in lines[1]
    assert set(lines) <= set(commands(GUIDE, "docker"))


def test_a_listener_without_a_login_needs_its_word():
    assert "has no authentication" in podman(
        "run", "--network=none", IMAGE, "--set",
        "listeners.1.bind=0.0.0.0:9092", code=1)


@pytest.mark.parametrize("path, options, reason", (
    ("/etc/tidemark", (), "chmod -R a+rX"),
    ("/etc/tidemark", (), "/etc/tidemark:ro,z"),
    ("/etc/tidemark", ("--entrypoint=tidemark",), "Permission denied"),
    ("/var/lib/tidemark", (), "user 1000 with chown")))
def test_a_folder_of_another_user_is_named(tmp_path, path, options, reason):
    tmp_path.chmod(0o700)
    assert reason in podman("run", "--network=none", "-v", f"{tmp_path}:{path}",
                            *options, IMAGE, "serve", code=1)


def test_the_trial_runs_a_partitioner_apply_and_sql(tmp_path):
    config = (ROOT / "config.lua").read_text() + re.search(
        "```lua\n(.*\n)", GUIDE)[1]
    (tmp_path / "config.lua").write_text(config)
    start_trial(*LOCKED, "-v", f"{tmp_path}:/etc/tidemark:ro",
                "-p", "127.0.0.1:9644:9644")
    with urllib.request.urlopen(tidemark("tidemark", "console")) as page:
        assert b"Tidemark" in page.read()
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/last.lua").write_text(PARTITIONER)
    (tmp_path / "config.lua").write_text(config + ORDERS)
    said = [podman(*shlex.split(line)[1:])
            for line in commands(GUIDE, "docker")[1:4]]
    assert "hello" in said[1] and "Applied 2 changes" in said[2]
    assert "restart" not in said[2]
    produce(CLIENT, "orders", "one")
    assert consume(CLIENT, "orders") == [[], [], [], ["one"]]
    assert sql("tidemark", "select partition, value from records "
               "where topic = 'orders'") == [(3, "one")]
    tidemark("tidemark", "doctor")


def test_the_secure_lines_work(tmp_path):
    said = ""
    for line in commands(GUIDE, "docker")[4:]:
        said += podman(*line.replace("broker1.example",
                                     "localhost").split()[1:])
        wait_healthy("tidemark")
    client = {**CLIENT, **login(said, tmp_path / "ca.crt")}
    produce(client, "orders", "one")
    assert consume(client, "orders") == [["one"]]


@pytest.mark.parametrize("path, options", (
    ("/var/lib/tidemark", ()), ("/var/lib/kafka/data", ()),
    ("/var/lib/kafka", ()), ("/tmp/kafka-logs", ()),
    ("/var/lib/tidemark", ("--user=54321:0",))))
def test_process_1_stops_cleanly_and_the_volume_keeps_records(path, options):
    for values in ["a"], ["a", "b"]:
        start_trial(*LOCKED, "-v", f"data:{path}", *options)
        assert podman("exec", "tidemark", "cat", "/proc/1/comm") == "tidemark\n"
        produce(CLIENT, "kept", values[-1])
        assert consume(CLIENT, "kept") == [values]
        podman("stop", "tidemark")
        assert inspect("tidemark")["State"]["ExitCode"] == 0
        assert f"tidemark stopped; the data is in {path}" in logs("tidemark")
        assert "warning" not in logs("tidemark")
        podman("rm", "-v", "tidemark")


def test_the_memory_limit_sets_the_budgets(tmp_path):
    start_trial("--memory=100m", "--cpus=1")
    assert sql("tidemark", "select value from settings "
               "where name = 'limits.memory'") == [(str(25 << 20),)]
    (tmp_path / "lines").write_text(("x" * 10_000 + "\n") * 30_000)
    kcat = "kcat", "-b", "127.0.0.1:9092", "-t", "large"
    call(*kcat, "-Pl", "lines")
    assert call(*kcat, "-Cef", ".") == "." * 30_000
    assert "needs more memory" in tidemark(
        "tidemark", "sql", "select value from records where topic = 'large' "
        "order by random()", code=1)
    wait_healthy("tidemark")


def test_the_static_program_runs_outside():
    line, = commands((ROOT / "core/docs/installing.md").read_text(), "docker")
    call("sh", "-c", line.replace("docker", "podman"))
    assert "good" in call("./tidemark", "config", "check", "--set",
                          "topics.a.partitioner=murmur2")


def test_three_brokers_from_the_variables_of_kafka():
    podman("network", "create", "brokers")
    for n in 1, 2, 3:
        variables = {
            "NODE_ID": n, "PROCESS_ROLES": "broker,controller",
            "LISTENERS": f"IN://kafka-{n}:19092,CONTROLLER://:9093,OUT://:9092",
            "ADVERTISED_LISTENERS":
                f"IN://kafka-{n}:19092,OUT://127.0.0.1:{n}9092",
            "LISTENER_SECURITY_PROTOCOL_MAP":
                "IN:PLAINTEXT,CONTROLLER:PLAINTEXT,OUT:PLAINTEXT",
            "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "CONTROLLER_QUORUM_VOTERS":
                "1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093",
            "NUM_PARTITIONS": 4, "LOG_DIRS": "/tmp/kraft-combined-logs"}
        podman("run", "-d", "--network=brokers", f"--name=kafka-{n}",
               "-p", f"127.0.0.1:{n}9092:9092",
               *(f"--env=KAFKA_{k}={v}" for k, v in variables.items()), IMAGE)
    wait_healthy("kafka-1", "kafka-2", "kafka-3")
    with Load({"bootstrap.servers": "127.0.0.1:19092"}) as load:
        # A broker may still wait for the name of one that started after it.
        until(lambda: succeeds("exec", "kafka-1", "tidemark", "doctor"), 90)
        assert "is not a volume" in logs("kafka-1")
        podman("kill", "kafka-2")
        load.wait_for_writes()
