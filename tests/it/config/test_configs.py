"""Configs of topics and settings of brokers: shown, changed, refused."""
import pathlib

import pytest

import calls
import records
from clients import OURS
from config_calls import (BROKER, CLIENT_METRICS, GROUP, LOGGER, TOPIC,
                          alter_quotas, describe)
from waiting import until
from wire import Connection

UNKNOWN, TOO_LARGE, BAD_NAME = 3, 10, 17
UNSUPPORTED, INVALID_CONFIG, INVALID_REQUEST = 35, 40, 42
SET, DELETE, APPEND, SUBTRACT = range(4)


def value(raw, name, key):
    config = describe(raw, name, key)[key]
    return config["Value"], config["ConfigSource"]


def alter(raw, *changes, kind=TOPIC, version=1, validate=False):
    """(error, text) of each (name, [(config, operation, value)])."""
    answer = raw.call("IncrementalAlterConfigs", version, Resources=[{
        "ResourceType": kind, "ResourceName": name, "Configs": [
            {"Name": n, "ConfigOperation": o, "Value": v}
            for n, o, v in configs]} for name, configs in changes],
        ValidateOnly=validate)
    return [(r["ErrorCode"], r["ErrorMessage"]) for r in answer["Responses"]]


def replace(raw, name, kind=TOPIC, validate=False, **configs):
    answer = raw.call("AlterConfigs", 2, ValidateOnly=validate, Resources=[{
        "ResourceType": kind, "ResourceName": name, "Configs": [
            {"Name": n, "Value": v} for n, v in configs.items()]}])
    return answer["Responses"][0]["ErrorCode"]


def grow(raw, *topics, validate=False):
    """The errors of each (name, count, assignments)."""
    answer = raw.call("CreatePartitions", 3, TimeoutMs=10000, Topics=[{
        "Name": name, "Count": count, "Assignments":
            homes and [{"BrokerIds": h} for h in homes]}
        for name, count, homes in topics], ValidateOnly=validate)
    return [r["ErrorCode"] for r in answer["Results"]]


def partitions(raw, topic):
    answer = raw.call("Metadata", 9, Topics=[{"Name": topic}],
                      AllowAutoTopicCreation=False)
    return len(answer["Topics"][0]["Partitions"])


# ---- shown ----


def test_a_topic_shows_values_sources_and_types(raw, topic, create):
    create(topic, **{"segment.ms": "777000"})
    shown = describe(raw, topic, IncludeSynonyms=True,
                     IncludeDocumentation=True)
    own, default = shown["segment.ms"], shown["segment.bytes"]
    assert (own["Value"], own["ConfigSource"], own["ConfigType"]) == (
        "777000", 1, 5)
    assert (default["Value"], default["ConfigSource"],
            default["ConfigType"]) == ("1073741824", 5, 3)
    assert own["Synonyms"][0] == {
        "Name": "segment.ms", "Value": "777000", "Source": 1}
    assert default["Synonyms"] == [
        {"Name": "log.segment.bytes", "Value": "1073741824", "Source": 5}]
    assert shown["cleanup.policy"]["ConfigType"] == 7
    assert shown["min.cleanable.dirty.ratio"]["ConfigType"] == 6
    assert shown["preallocate"]["ConfigType"] == 1
    assert len(own["Documentation"]) > 10
    assert not own["ReadOnly"] and not own["IsSensitive"]


def test_only_what_was_asked_for_is_shown(raw, topic, create):
    create(topic)
    shown = describe(raw, topic, "flush.ms", "no.such.config")
    assert list(shown) == ["flush.ms"]
    assert shown["flush.ms"]["Synonyms"] == []
    assert shown["flush.ms"]["Documentation"] is None
    assert len(describe(raw, topic)) > 30


def test_what_cannot_be_shown(raw, topic):
    for kind, name, error in (
            (TOPIC, topic, UNKNOWN), (TOPIC, "a b", BAD_NAME),
            (TOPIC, "", BAD_NAME), (BROKER, "4711", INVALID_REQUEST),
            (BROKER, "one", INVALID_REQUEST), (99, "x", INVALID_REQUEST),
            (LOGGER, "4711", INVALID_REQUEST), (GROUP, "", INVALID_REQUEST)):
        answer = raw.call("DescribeConfigs", 4, Resources=[{
            "ResourceType": kind, "ResourceName": name,
            "ConfigurationKeys": None}])
        result = answer["Results"][0]
        assert result["ErrorCode"] == error, (kind, name, result)
        assert result["Configs"] == []


def test_a_broker_shows_its_settings(raw):
    node = str(raw.call("Metadata", 9, Topics=[])["Brokers"][0]["NodeId"])
    shown = describe(raw, node, kind=BROKER, IncludeSynonyms=True)
    frame = shown["socket.request.max.bytes"]
    assert (frame["Value"], frame["ConfigSource"], frame["ConfigType"],
            frame["ReadOnly"]) == ("104857600", 5, 3, True)
    assert frame["Synonyms"] == [
        {"Name": "socket.request.max.bytes", "Value": "104857600",
         "Source": 5}]
    assert shown["node.id"]["Value"] == node
    assert "log.retention.ms" in shown
    # Defaults of the whole cluster are another thing, and nobody set one.
    assert "num.partitions" not in describe(raw, "", kind=BROKER)


# Kafka's type of the broker configs that are not also topic configs.
BOOLEAN, STRING, INT, LONG, DOUBLE, LIST = 1, 2, 3, 5, 6, 7
TYPES = {
    BOOLEAN: """auto.create.topics.enable auto.leader.rebalance.enable
        controlled.shutdown.enable delete.topic.enable log.cleaner.enable
        remote.log.storage.system.enable""",
    STRING: """authorizer.class.name broker.rack listener.security.protocol.map
        ssl.client.auth""",
    INT: """broker.heartbeat.interval.ms broker.id broker.session.timeout.ms
        default.replication.factor fetch.max.bytes
        group.initial.rebalance.delay.ms group.max.session.timeout.ms
        group.max.size group.min.session.timeout.ms log.retention.hours
        log.retention.minutes log.roll.hours log.roll.jitter.hours
        max.connections max.connections.per.ip
        max.incremental.fetch.session.cache.slots
        max.request.partition.size.limit node.id num.io.threads
        num.network.threads num.partitions offset.metadata.max.bytes
        offsets.retention.minutes socket.request.max.bytes""",
    LONG: """connections.max.idle.ms log.retention.check.interval.ms
        replica.lag.time.max.ms""",
    LIST: """advertised.listeners controller.quorum.voters
        group.coordinator.rebalance.protocols listeners log.dir log.dirs
        process.roles sasl.enabled.mechanisms""",
}


def test_a_broker_config_has_a_value_of_kafkas_type(raw, bootstrap):
    node = str(raw.call("Metadata", 9, Topics=[])["Brokers"][0]["NodeId"])
    shown = describe(raw, node, kind=BROKER, IncludeSynonyms=True,
                     IncludeDocumentation=True)
    for kind, names in TYPES.items():
        for name in names.split():
            assert shown[name]["ConfigType"] == kind, name
    parse = {BOOLEAN: ["false", "true"].index, INT: int, LONG: int,
             DOUBLE: float}
    for config in shown.values():
        for said in config, *config["Synonyms"]:
            if said["Value"] is not None:
                parse.get(config["ConfigType"], str)(said["Value"])
    values = {name: config["Value"] for name, config in shown.items()}
    assert values["auto.create.topics.enable"] == "true"
    assert values["delete.topic.enable"] == "true"
    assert values["log.retention.hours"] == "168"
    assert values["broker.id"] == node and values["broker.rack"] is None
    assert int(values["num.network.threads"]) > 0
    assert bootstrap in values["listeners"]
    folders = raw.call("DescribeLogDirs", 2, Topics=[])["Results"]
    assert values["log.dirs"] == folders[0]["LogDir"]


def test_a_group_shows_the_times_of_the_broker(raw):
    shown = describe(raw, "g", kind=GROUP)
    assert shown["consumer.session.timeout.ms"]["Value"] == "45000"
    name = "consumer.heartbeat.interval.ms"
    assert list(describe(raw, "g", name, kind=GROUP)) == [name]
    if OURS:
        refused, = raw.call("IncrementalAlterConfigs", 1, Resources=[{
            "ResourceType": GROUP, "ResourceName": "g", "Configs": [
                {"Name": name, "Value": "6000"}]}])["Responses"]
        assert refused["ErrorCode"] == INVALID_CONFIG
        assert "coordinator.consumer_heartbeat" in refused["ErrorMessage"]


def test_loggers_and_client_metrics_can_be_described(raw):
    node = str(raw.call("Metadata", 9, Topics=[])["Brokers"][0]["NodeId"])
    for kind in LOGGER, CLIENT_METRICS:
        assert describe(raw, node, kind=kind) == {} or not OURS


@pytest.mark.ours
def test_a_broker_tells_where_a_setting_comes_from(start_broker, tmp_path):
    config = tmp_path / "config.lua"
    config.write_text("limits = { frame = '20MiB', groups = 7 }\n"
                      "defaults = { config = { ['retention.ms'] = '1h' } }\n")
    broker = start_broker(CONFIG=str(config), **{"limits.groups": "9"})
    with Connection(broker.bootstrap) as raw:
        shown = describe(raw, "1", kind=BROKER, IncludeSynonyms=True)
        calls.create(raw, "t")
        of_topic = describe(raw, "t", "retention.ms", IncludeSynonyms=True)
    frame, groups = (shown[n] for n in (
        "socket.request.max.bytes", "tidemark.limits.groups"))
    assert [(s["Name"], s["Value"], s["Source"])
            for s in frame["Synonyms"]] == [
        (f"{config}:1 limits.frame", str(20 << 20), 4),
        ("socket.request.max.bytes", str(100 << 20), 5)]
    assert (groups["Value"], groups["ConfigSource"]) == ("9", 4)
    assert groups["Synonyms"][0]["Name"] == "--set limits.groups"
    assert [(s["Name"], s["Value"], s["Source"])
            for s in of_topic["retention.ms"]["Synonyms"]] == [
        (f"{config}:2 defaults.config.retention.ms", "3600000", 4),
        ("log.retention.ms", "604800000", 5)]
    assert of_topic["retention.ms"]["ConfigSource"] == 4
    assert [(shown[name]["Value"], shown[name]["ConfigSource"]) for name in (
        "log.retention.hours", "log.retention.minutes", "tidemark.auto_create",
        "offsets.retention.minutes")] == [
        ("1", 4), ("60", 4), ("loopback", 5), (str(2**31 - 1), 5)]


def test_resources_with_configs_are_listed(raw, topic, create):
    create(topic)

    def listed(*types):
        answer = raw.call("ListConfigResources", 1, ResourceTypes=list(types))
        assert answer["ErrorCode"] == 0
        return {(r["ResourceType"], r["ResourceName"])
                for r in answer["ConfigResources"]}

    node = str(raw.call("Metadata", 9, Topics=[])["Brokers"][0]["NodeId"])
    assert {(TOPIC, topic), (BROKER, node)} <= listed()
    assert {kind for kind, _ in listed(TOPIC)} == {TOPIC}
    assert listed(BROKER) == {(BROKER, node)}
    assert listed(16) == set()
    answer = raw.call("ListConfigResources", 1, ResourceTypes=[99])
    assert answer["ErrorCode"] == UNSUPPORTED
    assert raw.call("ListConfigResources", 0)["ConfigResources"] == []


# ---- changed ----


def test_single_configs_are_set_and_put_back(raw, topic, create):
    create(topic, **{"retention.ms": "5000", "flush.ms": "7"})
    assert alter(raw, (topic, [("retention.ms", SET, "6000"),
                               ("segment.ms", SET, "8000")])) == [(0, None)]
    until(lambda: value(raw, topic, "segment.ms") == ("8000", 1))
    assert value(raw, topic, "retention.ms") == ("6000", 1)
    assert value(raw, topic, "flush.ms") == ("7", 1)
    assert alter(raw, (topic, [("retention.ms", DELETE, None)])) == [(0, None)]
    until(lambda: value(raw, topic, "retention.ms") == ("604800000", 5))
    assert value(raw, topic, "segment.ms") == ("8000", 1)


def test_lists_get_and_lose_items(raw, topic, create):
    def policies():
        text, source = value(raw, topic, "cleanup.policy")
        return set(text.split(",")), source

    create(topic)
    for operation, item, expected in (
            (APPEND, "delete", {"delete"}), (SUBTRACT, "compact", {"delete"}),
            (APPEND, "compact", {"delete", "compact"}),
            (SUBTRACT, "delete", {"compact"})):
        assert alter(raw, (topic, [("cleanup.policy", operation, item)])) == [
            (0, None)]
        until(lambda e=expected: policies() == (e, 1))


def test_values_are_read_and_written_as_java_does(raw, topic, create):
    create(topic)
    ratio = "min.cleanable.dirty.ratio"
    for name, given, shown in (
            (ratio, "1.0E-4", "1.0E-4"), (ratio, "+25e-2d", "0.25"),
            (ratio, "0.00015", "1.5E-4"), (ratio, "0.001", "0.001"),
            ("retention.bytes", "-5", "-5"), ("flush.ms", "77\r", "77"),
            ("max.decompressed.message.bytes", "2147483639", "2147483639"),
            ("cleanup.policy", "", "")):
        assert alter(raw, (topic, [(name, SET, given)])) == [(0, None)]
        until(lambda n=name, s=shown: value(raw, topic, n) == (s, 1))
    assert replace(raw, topic, **{ratio: "1e1"}) == INVALID_CONFIG
    assert replace(raw, topic,
                   **{"compression.gzip.level": "0"}) == INVALID_CONFIG


def test_the_older_request_replaces_all_configs(raw, topic, create):
    create(topic, **{"retention.ms": "5000", "flush.ms": "7"})
    assert replace(raw, topic, **{"flush.ms": "9"}) == 0
    until(lambda: value(raw, topic, "flush.ms") == ("9", 1))
    assert value(raw, topic, "retention.ms")[1] == 5
    assert replace(raw, topic, validate=True) == 0
    assert replace(raw, topic, **{"flush.ms": "never"}) == INVALID_CONFIG
    assert value(raw, topic, "flush.ms") == ("9", 1)
    assert replace(raw, topic) == 0
    until(lambda: value(raw, topic, "flush.ms")[1] == 5)


def test_a_change_that_is_only_validated_changes_nothing(raw, topic, create):
    create(topic)
    assert alter(raw, (topic, [("flush.ms", SET, "9")]),
                 validate=True) == [(0, None)]
    assert alter(raw, (topic, [("flush.ms", SET, "x")]),
                 validate=True)[0][0] == INVALID_CONFIG
    assert value(raw, topic, "flush.ms")[1] == 5


def test_what_cannot_be_changed(raw, topic, create):
    create(topic)
    for error, configs in (
            (INVALID_CONFIG, [("retention.ms", SET, "soon")]),
            (INVALID_CONFIG, [("no.such.config", SET, "1")]),
            (INVALID_CONFIG, [("retention.ms", APPEND, "1")]),
            (INVALID_CONFIG, [("min.compaction.lag.ms", SET, "9"),
                              ("max.compaction.lag.ms", SET, "5")]),
            (INVALID_CONFIG, [("flush.ms", SET, "5"),
                              ("retention.ms", SET, "soon")]),
            (INVALID_REQUEST, [("retention.ms", SET, None)]),
            (INVALID_REQUEST, [("retention.ms", SET, "1"),
                               ("retention.ms", SET, "2")])):
        (code, text), = alter(raw, (topic, configs))
        assert code == error and text, (configs, code, text)
    assert all(c["ConfigSource"] != 1 for c in describe(raw, topic).values())


def test_resources_fail_one_by_one(raw, topic, create):
    create(topic)
    good = [("flush.ms", SET, "5")]
    assert [code for code, _ in alter(
        raw, (topic, good), (topic + "-2", good))] == [0, UNKNOWN]
    assert [code for code, _ in alter(raw, (topic, good), (topic, good))] == [
        INVALID_REQUEST] * 2
    assert alter(raw, ("", good))[0][0] == INVALID_REQUEST
    assert alter(raw, (topic, good), kind=99)[0][0] == INVALID_REQUEST


def test_settings_of_a_broker_are_refused(raw):
    """Apache Kafka can change some while it runs, and these not."""
    node = str(raw.call("Metadata", 9, Topics=[])["Brokers"][0]["NodeId"])
    setting = "socket.request.max.bytes"
    for name in node, "":
        (code, text), = alter(raw, (name, [(setting, SET, "5000000")]),
                              kind=BROKER)
        assert code == INVALID_REQUEST
        assert setting in text
        if OURS:
            assert "set limits.frame in config.lua" in text
    assert replace(raw, node, kind=BROKER,
                   **{setting: "5000000"}) == INVALID_REQUEST


# ---- partitions ----


def test_a_topic_gets_more_partitions(raw, topic, create):
    create(topic)
    calls.append(raw, topic, records.batch([b"old"]))
    assert grow(raw, (topic, 3, None), validate=True) == [0]
    assert partitions(raw, topic) == 1
    assert grow(raw, (topic, 3, None)) == [0]
    if not OURS:
        until(lambda: calls.produce(raw, topic, records.batch([b"new"]),
                                    partition=2)["ErrorCode"] == 0)
    else:
        calls.append(raw, topic, records.batch([b"new"]), partition=2)
    assert partitions(raw, topic) == 3
    assert calls.offsets(calls.fetch(raw, topic)) == [0]
    assert calls.offsets(calls.fetch(raw, topic, partition=2)) == [0]


def test_new_partitions_go_to_the_brokers_that_the_client_names(
        raw, topic, create):
    create(topic)
    node = raw.call("Metadata", 9, Topics=[])["Brokers"][0]["NodeId"]
    assert grow(raw, (topic, 3, [[node], [node]])) == [0]
    until(lambda: partitions(raw, topic) == 3)


def test_partitions_that_cannot_be_added(raw, topic, create):
    create(topic, 2)
    node = raw.call("Metadata", 9, Topics=[])["Brokers"][0]["NodeId"]
    for error, count, homes in (
            (37, 2, None), (37, 1, None), (37, 0, None), (37, -1, None),
            (39, 3, []), (39, 3, [[node], [node]]), (39, 3, [[4711]]),
            (39, 3, [[]]), (39, 3, [[node, node]])):
        assert grow(raw, (topic, count, homes)) == [error], (count, homes)
    assert grow(raw, (topic + "-2", 3, None)) == [UNKNOWN]
    assert grow(raw, (topic, 3, None), (topic, 4, None)) == [INVALID_REQUEST]
    assert partitions(raw, topic) == 2


# ---- in effect while the broker runs ----


def test_the_largest_batch_changes_at_once(raw, topic, create):
    create(topic)
    large = records.batch([bytes(5000)])
    calls.append(raw, topic, large)
    alter(raw, (topic, [("max.message.bytes", SET, "1000")]))
    until(lambda: calls.produce(raw, topic, large)["ErrorCode"] == TOO_LARGE)
    alter(raw, (topic, [("max.message.bytes", DELETE, None)]))
    until(lambda: calls.produce(raw, topic, large)["ErrorCode"] == 0)


def test_records_are_compressed_from_now_on(raw, topic, create):
    create(topic)
    plain = records.batch([bytes(5000)])
    calls.append(raw, topic, plain)
    alter(raw, (topic, [("compression.type", SET, "gzip")]))

    def shrinks():
        end = calls.look_up(raw, topic, -1)[0]
        calls.append(raw, topic, plain)
        return len(calls.fetch(raw, topic, end)["Records"]) < 1000

    until(shrinks)


@pytest.mark.ours
def test_open_logs_follow_their_topic(start_broker):
    """Segments end earlier, and what is too much is deleted, without a
    restart; after one it is the same."""
    broker = start_broker(**{"storage.retention_check": "20ms"})
    logs = pathlib.Path(broker.dir()) / "log" / "t-0"
    batch = records.batch([bytes(500_000)])
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t")
        calls.append(raw, "t", *[batch] * 6)
        assert len(list(logs.glob("*.log"))) == 1
        alter(raw, ("t", [("segment.bytes", SET, str(1 << 20))]))
        calls.append(raw, "t", *[batch] * 6)
        assert len(list(logs.glob("*.log"))) > 2
        assert calls.look_up(raw, "t", -2)[0] == 0
        alter(raw, ("t", [("retention.bytes", SET, str(1 << 20))]))
        until(lambda: calls.look_up(raw, "t", -2)[0] > 0)
        grow(raw, ("t", 2, None))
    broker.restart()
    with Connection(broker.bootstrap) as raw:
        assert value(raw, "t", "retention.bytes") == (str(1 << 20), 1)
        assert partitions(raw, "t") == 2
        calls.append(raw, "t", batch, partition=1)


def test_an_altered_quota_names_the_client_id_first(raw):
    names = {"user": "nobody", "client-id": "nothing"}
    entry = alter_quotas(raw, names, validate=True, producer_byte_rate=1e6)
    assert [(part["EntityType"], part["EntityName"])
            for part in entry["Entity"]] == sorted(names.items())
