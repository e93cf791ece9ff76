"""The table `effective_configs`."""
import time

import pytest

from applying import DAY_MS
from calls import append, commit, create
from config_calls import BROKER, describe
from records import batch
from sql_command import QUESTIONS, rows
from wire import Connection

pytestmark = pytest.mark.ours

SOURCES = {1: "topic", 2: "cluster", 3: "cluster", 4: "broker", 5: "default"}
CONFIG = """
defaults = { config = { ["segment.bytes"] = "64MiB" } }
topics = {
  plain = {},
  own = { owner = "shop", serializers = { { "redact", mask = { "a" } } },
          config = { ["retention.ms"] = "1d", ["min.insync.replicas"] = 2,
                     ["min.cleanable.dirty.ratio"] = 0.25,
                     ["cleanup.policy"] = "delete,compact" } },
}
for i = 1, 40 do
  topics["t" .. i] = { config = { ["segment.ms"] = 1000000 + i } }
end
views = { seen = { from = "own" } }
"""


@pytest.fixture
def broker(start_broker, tmp_path):
    (tmp_path / "config.lua").write_text(CONFIG)
    return start_broker(CONFIG=str(tmp_path / "config.lua"))


def set_default(raw, broker_id, name, value):
    answer = raw.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": BROKER, "ResourceName": broker_id, "Configs": [
            {"Name": name, "ConfigOperation": 0, "Value": value}]}])
    assert answer["Responses"][0]["ErrorCode"] == 0, answer


def table(broker, rest=""):
    return sorted(tuple(row.values()) for row in rows(
        broker.dir(), f"select e.* from effective_configs e {rest}"))


def described(broker, raw):
    return sorted(
        (row["name"], name, config["Value"], SOURCES[config["ConfigSource"]])
        for row in rows(broker.dir(), "select name from topics "
                        "where name not glob '__lanes.*'")
        for name, config in describe(raw, row["name"]).items()
        if name != "tidemark.view")


def test_it_equals_describe_configs(broker):
    with Connection(broker.bootstrap) as raw:
        before = table(broker)
        assert before == described(broker, raw)
        set_default(raw, "", "min.insync.replicas", "3")
        set_default(raw, "1", "log.retention.ms", "7200000")
        after = table(broker)
        assert after == described(broker, raw)
    assert {("plain", "min.insync.replicas", "1", "default"),
            ("plain", "retention.ms", "604800000", "default"),
            ("plain", "segment.bytes", "67108864", "broker"),
            ("seen", "retention.ms", "86400000", "topic")} <= set(before)
    assert {("plain", "min.insync.replicas", "3", "cluster"),
            ("plain", "retention.ms", "7200000", "cluster"),
            ("own", "min.insync.replicas", "2", "topic")} <= set(after)


def test_conditions_find_the_rows_of_a_whole_scan(broker):
    everything = table(broker)
    for rest, keeps in {
        "where topic = 't1'": lambda t, _: t == "t1",
        "where name = 'segment.ms'": lambda _, n: n == "segment.ms",
        "where topic = 'OWN' collate nocase": lambda t, _: t == "own",
        "where topic in ('own', 'no', '', null, x'ff', 7, "
        "cast(x'ff' as text), hex(zeroblob(2e7)))": lambda t, _: t == "own",
        "where topic = 'own' or name = 'segment.ms'":
            lambda t, n: t == "own" or n == "segment.ms",
        "where topic in (select name from topics)": lambda *_: True,
        "where topic in (select name from topics) and name = 'segment.ms'":
            lambda _, n: n == "segment.ms",
    }.items():
        assert table(broker, rest) == [
            row for row in everything if keeps(*row[:2])], rest


def test_the_page_finds_groups_near_a_default_retention(broker):
    with Connection(broker.bootstrap) as raw:
        create(raw, "kept", **{"retention.ms": "-1"})
        create(raw, "compacted", **{"cleanup.policy": "compact"})
        for topic, days in {"plain": 6, "t1": 1, "kept": 6,
                            "compacted": 6}.items():
            append(raw, topic, batch([b"x"], key=[b"k"], timestamp=int(
                time.time() * 1000 - days * DAY_MS)))
            assert commit(raw, "slow", topic, 0) == 0
    found = rows(broker.dir(),
                 QUESTIONS["Which groups are near the retention?"])
    assert [(row["group_id"], row["topic"], row["retention_ms"], row["percent"])
            for row in found] == [("slow", "plain", 7 * DAY_MS, 86)]
