"""Retention does not delete records that have aged in a backup."""
import json
import re
import struct
from pathlib import Path

import confluent_kafka
import pytest

import calls
from backups import backup, run, write
from node import Node
from waiting import until

DAY_MS = 86_400_000
OFTEN = {"storage.retention_check": "50ms"}
CONFIG = """defaults = { config = { ["retention.ms"] = "5d" } }
topics = {
  own = { config = { ["retention.ms"] = "2d" } },
  inherits = {},
  checked = { serializers = { { "refuse", on_error = "dead_letter" } },
              dead_letter = { retention = "1d" } },
  year = { config = { ["retention.ms"] = "365d" } },
  table = { config = { ["cleanup.policy"] = "compact" } },
}"""
REFUSE = "return { api = 1, on_produce = function() error 'no' end }"
RAISED = {"own": 2, "inherits": 5, "checked.dlq": 1}


def configure(node: Node, text: str) -> None:
    (node.folder / "plugins").mkdir()
    (node.folder / "plugins/refuse.lua").write_text(REFUSE)
    (node.folder / "config.lua").write_text(text)


def restore_later(folder: Path, copy: Node, days: int) -> dict[str, str]:
    """Restores and starts so many days from now. Gives the notes."""
    clock = copy.folder / "clock"
    clock.write_bytes(struct.pack("q", days * DAY_MS // 1000))
    rows = map(json.loads, run("restore", folder, "--data", copy.data, "--json",
                               CLOCK_FILE=clock).stdout.splitlines())
    copy.start(CLOCK_FILE=clock)
    with copy.connect() as connection:
        calls.create(connection, "canary", **{"retention.ms": "1"})
        write(copy, "canary", b"old")
        until(lambda: calls.look_up(connection, "canary", -2)[0] == 1)
    return {row["subject"]: row["text"] for row in rows if "subject" in row}


def consume(node: Node, topic: str) -> bytes | None:
    consumer = confluent_kafka.Consumer(
        {"bootstrap.servers": node.bootstrap, "group.id": topic})
    consumer.assign([confluent_kafka.TopicPartition(
        topic, 0, confluent_kafka.OFFSET_BEGINNING)])
    message = consumer.poll(60)
    consumer.close()
    return None if message is None else message.value()


def test_a_restore_raises_the_retention_by_the_age(tmp_path: Path) -> None:
    folder = tmp_path / "backup"
    with Node() as node:
        configure(node, CONFIG)
        node.start()
        for topic in ("own", "inherits", "checked", "year", "table"):
            run("produce", topic, "--key", "k", "job", "--server",
                node.bootstrap)
        backup(node, folder)
    with Node(**OFTEN) as copy:
        configure(copy, CONFIG)
        assert restore_later(folder, copy, 10).keys() == RAISED.keys()
        for topic in (*RAISED, "year", "table"):
            assert consume(copy, topic) == b"job", topic
        rows = map(json.loads, run(
            "sql", "select topic, value from topic_configs where name = "
            "'retention.ms' and value <> '-1'", "--json", "--data",
            copy.data).stdout.splitlines())
        days = {row["topic"]: int(row["value"]) // DAY_MS for row in rows}
        assert days == {"canary": 0, "year": 365} | {
            topic: before + 10 for topic, before in RAISED.items()}
        plan = run("apply", "--yes", "--data", copy.data, "--config",
                   copy.folder / "config.lua", status=1,
                   CLOCK_FILE=copy.folder / "clock").stdout
        assert "(2d) (drift: set by tidemark restore" in plan, plan
        assert re.search(r"inherits +retention.ms .*not in the file", plan)
        assert re.search(r"kept 265h -> kept 1d.*allow-delete", plan), plan
        run("cluster", "verify", "--data", copy.data)


@pytest.mark.slow
def test_an_old_backup_without_its_default_gets_no_limit(
        tmp_path: Path) -> None:
    """Below feature level 9, only the config file had the default."""
    folder = tmp_path / "backup"
    with Node(**{"cluster.max_feature_level": 8}) as node:
        with node.start().connect() as connection:
            calls.create(connection, "t")
        run("produce", "t", "job", "--server", node.bootstrap)
        backup(node, folder)
    with Node(**OFTEN) as copy:
        assert "is now -1" in restore_later(folder, copy, 10)["t"]
        assert consume(copy, "t") == b"job"
