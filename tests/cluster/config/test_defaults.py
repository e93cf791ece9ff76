"""The defaults of topics belong to the cluster, not to one broker's file."""
import functools
import json
import time

import pytest
from folders import problem_texts, said
from placing import create_on

from cluster import until
from damage import restart
from metadata import LIMIT, level
from retention import OFTEN, wait_for_retention

TOPIC, BROKER = 2, 4
BY_ID, DYNAMIC, STATIC, BUILT_IN = 2, 3, 4, 5
INVALID_CONFIG, INVALID_REQUEST = 40, 42
DAY = 86_400_000
RETENTION = "log.retention.ms"


def keep(time):
    return f'defaults = {{ config = {{ ["retention.ms"] = "{time}" }} }}\n'


def edit(node, text):
    with (node.folder / "config.lua").open("a") as file:
        file.write(text)


def alter(node, configs, name="", **fields):
    """None deletes a value. Gives the error and its message."""
    answer, = node.call("IncrementalAlterConfigs", 1, **fields, Resources=[{
        "ResourceType": BROKER, "ResourceName": name, "Configs": [
            {"Name": key, "ConfigOperation": int(value is None),
             "Value": None if value is None else str(value)}
            for key, value in configs.items()]}])["Responses"]
    return answer["ErrorCode"], answer["ErrorMessage"]


def store(node, configs, name="", **fields):
    assert alter(node, configs, name, **fields) == (0, None)


def replace(node, configs, name=""):
    """store() by AlterConfigs, which deletes the values that it leaves out."""
    answer, = node.call("AlterConfigs", 2, Resources=[{
        "ResourceType": BROKER, "ResourceName": name, "Configs": [
            {"Name": key, "Value": str(value)}
            for key, value in configs.items() if value is not None]}]
    )["Responses"]
    assert answer["ErrorCode"] == 0, answer


def describe(node, kind, name):
    result, = node.call("DescribeConfigs", 4, IncludeSynonyms=True, Resources=[{
        "ResourceType": kind, "ResourceName": name,
        "ConfigurationKeys": None}])["Results"]
    return {config["Name"]: config for config in result["Configs"]}


def wait_days(cluster, days):
    until(f"all brokers keep {days} days", lambda: {
        describe(node, TOPIC, "t")["retention.ms"]["Value"]
        for node in cluster.running()} == {str(days * DAY)})


@pytest.fixture
def single(new_cluster):
    cluster = new_cluster(1, **OFTEN)
    cluster.configure = functools.partial(cluster.configure, peers=[])
    cluster.configure(keep("30d"))
    cluster.start().create("t")
    return cluster


@pytest.mark.parametrize("setting", [
    '["retention.ms"] = 1',
    pytest.param('["cleanup.policy"] = "compact"', marks=pytest.mark.slow)])
def test_one_brokers_default_deletes_nothing(new_cluster, setting):
    one, two, _ = cluster = new_cluster(config=keep("30d"), **OFTEN).start()
    create_on(one, "t", [1, 2, 3])
    create_on(one, "alone", [1])
    restart(cluster, lambda: edit(one, f"defaults.config{setting}"))
    for topic in "t", "alone":
        cluster.produce(topic, [b"a"])
    wait_for_retention(cluster)
    assert all(node.on_disk("t") for node in cluster) and one.on_disk("alone")
    text, = problem_texts(two, "defaults")
    assert "the config of broker 1 has other defaults than the cluster" in text
    assert text in said(one)


def test_no_majority_of_restarts_deletes_records(new_cluster):
    cluster = new_cluster(config=keep("30d"), **OFTEN).start()
    cluster.produce(cluster.create("t"), [b"a"],
                    timestamp=int(time.time() * 1000) - 10 * DAY)
    cluster.configure("")
    for node in cluster:
        restart(cluster, lambda: None, node)
    wait_days(cluster, 30)
    assert "a start deletes no records" in said(cluster[3])
    assert [value for _, value in cluster.read("t", 0)] == [b"a"]


@pytest.mark.slow
def test_an_edit_counts_when_a_majority_has_restarted(new_cluster):
    cluster = new_cluster(config=keep("30d")).start()
    cluster.create("t")
    cluster.configure(keep("90d"))
    for node, days, problems in zip(cluster, (30, 90, 90), (1, 1, 0),
                                    strict=True):
        restart(cluster, lambda: None, node)
        wait_days(cluster, days)
        assert len(problem_texts(node, "defaults")) == problems


def test_a_clients_value_reaches_all_topics_and_outlasts_restarts(new_cluster):
    cluster = new_cluster(config=keep("30d")).start()
    node = cluster.others(cluster.controller())[0]
    cluster.create("t")
    store(node, {"log.retention.ms": DAY, "min.insync.replicas": 3,
                 "num.partitions": 4, "default.replication.factor": 2})
    restart(cluster, cluster[2].lose_disk)
    wait_days(cluster, 1)
    config = describe(node, TOPIC, "t")["retention.ms"]
    assert config["ConfigSource"] == DYNAMIC
    assert [(s["Source"], int(s["Value"]) // DAY) for s in config["Synonyms"]
            ][:2] == [(DYNAMIC, 1), (STATIC, 30)]
    cluster.create("new", -1)
    assert node.sql("select topic, count(*), json_array_length(replicas), "
                    "min_insync from partitions group by 1") == [
        ("new", 4, 2, 2), ("t", 1, 3, 3)]
    error, message = alter(node, {"log.retention.ms": 1}, str(node.id))
    assert error == INVALID_REQUEST and "--entity-default" in message
    store(node, {"log.retention.ms": None})
    wait_days(cluster, 30)


def test_a_single_broker_takes_its_id_and_its_edited_file(single):
    node = single[1]
    store(node, {"log.retention.ms": DAY}, "1")
    wait_days(single, 1)
    restart(single, lambda: single.configure(keep("9d")))
    wait_days(single, 9)
    assert node.sql("select new_value / ?, source from config_history", DAY
                    ) == [(1, "client"), (9, "config.lua")]


def layers(config):
    """The source and the days of each synonym."""
    first = config["Synonyms"][0]
    assert (config["ConfigSource"], config["Value"]) == (
        first["Source"], first["Value"])
    return [(s["Source"], int(s["Value"]) // DAY) for s in config["Synonyms"]]


def hide_default(node, change=store):
    change(node, {RETENTION: 50 * DAY})
    change(node, {RETENTION: 60 * DAY}, "1")


@pytest.mark.parametrize("change", [store, replace])
def test_a_value_by_id_leaves_the_default(single, change):
    node = single[1]
    hide_default(node, change)
    single.produce("t", [b"a"], timestamp=int(time.time() * 1000) - 40 * DAY)
    restart(single, lambda: None)
    assert layers(describe(node, BROKER, "1")[RETENTION]) == layers(
        describe(node, TOPIC, "t")["retention.ms"]) == [
        (BY_ID, 60), (DYNAMIC, 50), (STATIC, 30), (BUILT_IN, 7)]
    assert layers(describe(node, BROKER, "")[RETENTION]) == [(DYNAMIC, 50)]
    for value in None, 45 * DAY:
        change(node, {RETENTION: value})
        wait_days(single, 60)
    for _ in range(2):
        change(node, {RETENTION: None}, "1")
        wait_days(single, 45)
    wait_for_retention(single)
    assert node.on_disk("t")


def test_an_apply_replaces_a_value_by_id(single):
    node = single[1]
    hide_default(node)
    assert "60d" in node.cli("export").stdout
    assert "(60d) -> " in node.cli("apply", "--yes").stdout
    wait_days(single, 30)
    assert node.sql("select new_value / ? from config_history", DAY) == [
        (50,), (60,), (30,)]


def test_a_value_by_id_outlasts_a_restore_under_another_id(single):
    node = single[1]
    hide_default(node)
    node.cli("backup", "saved")
    node.lose_disk()
    node.cli("restore", "saved", "--data", node.data, "--node-id", 7)
    node.settings["node.id"] = 7
    node.start()
    wait_days(single, 60)
    store(node, {RETENTION: None}, "7")
    wait_days(single, 50)


def test_a_value_by_id_stays_when_the_broker_gets_peers(new_cluster):
    one, two, three = cluster = new_cluster()
    cluster.configure(peers=[])
    cluster.start(one).create("t")
    hide_default(one)
    store(one, {"num.partitions": 2}, "1")
    restart(cluster, cluster.configure, one)
    replace(one, {}, "1")  # tools remove throttles this way
    assert "--entity-name 1" in alter(two, {RETENTION: None}, "2")[1]
    assert "--entity-default" in alter(one, {RETENTION: DAY}, "1")[1]
    store(three, {"num.partitions": 3})
    assert describe(three, BROKER, "3")["num.partitions"]["Value"] == "3"
    wait_days(cluster, 60)
    for node in cluster:
        store(node, {RETENTION: None}, str(node.id))
    wait_days(cluster, 50)


def test_level_9_refuses_to_change_a_default_by_id(new_cluster):
    cluster = new_cluster(1, "topics = { t = {} }", **{LIMIT: 9})
    node = cluster.start()[1]
    store(node, {RETENTION: 50 * DAY})
    for value in DAY, None:
        error, message = alter(node, {RETENTION: value}, "1")
        assert error == INVALID_REQUEST and "--entity-default" in message
    for change in store, replace:
        change(node, {"num.partitions": 2}, "1")
    assert set(describe(node, BROKER, "")) == {RETENTION, "num.partitions"}
    wait_days(cluster, 50)


def test_kafkas_names_for_share_groups_lead_to_ours(single):
    node = single[1]
    edit(node, 'groups = { ["*"] = { queue = { lock = "9s" } } }')
    node.cli("apply", "--yes")
    shown = describe(node, BROKER, "1")
    for end, value, ours in [
            ("record.lock.duration.ms", "9000", "queue = { lock"),
            ("delivery.count.limit", "5", "queue = { deliveries"),
            ("partition.max.record.locks", "100000", "queue = { window"),
            ("heartbeat.interval.ms", "1000", "coordinator.consumer_heartbeat"),
            ("session.timeout.ms", "45000", "coordinator.consumer_session")]:
        name = f"group.share.{end}"
        assert ours in node.cli("config", "check", "--set", f"{name}=1000",
                                status=1).stderr
        assert shown[name]["Value"] == value


def test_a_refused_request_changes_nothing(single):
    node = single[1]
    single.create("lagging", **{"min.compaction.lag.ms": DAY})
    for name, value, error, words in [
            ("num.partitions", 0, INVALID_CONFIG, "a number from 1"),
            ("log.retention.bytes", "much", INVALID_CONFIG, "much"),
            ("log.cleaner.max.compaction.lag.ms", 5, INVALID_CONFIG, "lagging"),
            ("max.connections", 5, INVALID_REQUEST, "limits.connections")]:
        answer = alter(node, {"log.retention.ms": 1, name: value})
        assert answer[0] == error and words in answer[1], answer
    store(node, {"log.retention.ms": 1}, ValidateOnly=True)
    assert not describe(node, BROKER, "")


def test_auto_create_is_switched_at_once(single):
    for value in "false", "TRUE":
        store(single[1], {"auto.create.topics.enable": value})
        single[1].call("Metadata", 12, AllowAutoTopicCreation=True,
                       Topics=[{"Name": value}])
    assert single.leader("TRUE") and not single.partition("false")


def test_the_plan_names_the_topics_and_counts_their_loss(single):
    node = single[1]
    single.create("own", **{"retention.ms": -1})
    for topic in "t", "own":
        single.produce(topic, [b"a", b"b"])
    single.configure(keep("1ms"))
    plan = node.cli("plan", "--out", "saved", "--allow-delete",
                    status=2).stdout
    assert "this changes the topic t\n" in plan and "2 records" in plan
    node.cli("apply", "saved")
    until("retention has run", lambda: not node.on_disk("t"))
    assert node.on_disk("own")
    node.cli("plan")


def test_a_topic_gets_its_own_value_before_the_default_falls(single):
    single.produce("t", [b"a"])
    single.configure(keep("1ms") + """
topics = { t = { config = { ["retention.ms"] = "30d" } } }""")
    assert "warning" not in single[1].cli("apply", "--yes").stdout
    assert single[1].sql("select topic from config_history order by change"
                         ) == [("t",), ("",)]


def test_a_clients_change_is_drift(single):
    node = single[1]
    single.configure(keep("9d"))
    node.cli("plan", "--out", "saved", status=2)
    store(node, {"log.retention.ms": DAY})
    node.cli("apply", "saved", status=1)
    assert "drift: set by User:ANONYMOUS" in node.cli("apply", "--yes").stdout
    store(node, {"log.retention.ms": 2 * DAY})
    restart(single, lambda: None)  # the file has nothing new since the apply
    wait_days(single, 2)


@pytest.mark.parametrize("text", [keep("default"), "strict = true"])
def test_the_file_deletes_a_stored_value(single, text):
    for config, days in (keep("9d"), 9), ("", 9), (text, 30):
        single.configure(config + "\ntopics = { t = {} }")
        single[1].cli("apply", "--yes")
        wait_days(single, days)


def test_a_restart_does_not_undo_a_later_apply(single):
    node = single[1]
    single.configure(keep("1d"))
    node.cli("apply", "--yes")
    (node.folder / "ci.lua").write_text(keep("90d"))
    node.cli("apply", "--yes", "--config", "ci.lua", "--data", node.data)
    restart(single, lambda: None)
    wait_days(single, 90)
    assert f"the dynamic default {90 * DAY} is in force" in said(node)


def test_an_applied_value_outlasts_its_line_until_an_edit(single):
    single.configure(keep("90d"))
    single[1].cli("apply", "--yes")
    for config, days in (keep("90d"), 90), ("", 90), (keep("99d"), 99):
        restart(single, lambda text=config: single.configure(text))
        wait_days(single, days)
    assert f"changes from {90 * DAY} to {99 * DAY}" in said(single[1])


@pytest.mark.parametrize(("config", "days"), [("", 30), (keep("90d"), 90)])
def test_a_restore_keeps_them_unless_the_file_has_others(single, config, days):
    node = single[1]
    node.cli("backup", "saved")
    node.lose_disk()
    node.cli("restore", "saved", "--data", node.data)
    single.configure(config)
    wait_days(single.start(), days)


@pytest.mark.slow
def test_a_recovery_from_the_broker_that_differs_keeps_them(new_cluster):
    one, *_ = cluster = new_cluster(config=keep("30d")).start()
    cluster.create("t")
    restart(cluster, lambda: edit(one, keep("1d")), one)
    for node in cluster:
        node.stop()
    one.cli("cluster", "recover", "--yes", "--data", one.data)
    wait_days(cluster.start(one), 30)


def test_a_declared_retention_does_not_follow_the_default(single):
    edit(single[1],
         'topics = { t = { config = { ["retention.ms"] = "30d" } } }')
    single[1].cli("apply", "--yes")
    store(single[1], {"log.retention.ms": DAY})
    wait_days(single, 30)


def test_a_change_without_a_safe_order_is_refused(single):
    single.create("both", **{"segment.ms": DAY})
    single.configure(keep("1d") + """defaults.config["segment.ms"] = "2d"
topics = { both = { config = {
  ["retention.ms"] = "90d", ["segment.ms"] = "default" } } }""")
    assert "retention.ms must be set before the defaults" in single[1].cli(
        "plan", status=1).stdout


def test_a_saved_plan_deletes_in_no_further_topic(single):
    single.produce("t", [b"a"])
    single.configure(keep("1ms"))
    single[1].cli("plan", "--out", "saved", "--allow-delete", status=2)
    single.produce(single.create("u"), [b"a"])
    assert 'no deleted records in topic "u"' in single[1].cli(
        "apply", "saved", status=1).stderr


def test_export_and_backup_have_them(single):
    node = single[1]
    store(node, {"log.retention.ms": 3 * DAY, "num.partitions": 2})
    (node.folder / "exported.lua").write_text(node.cli("export").stdout)
    assert "Nothing to do" in node.cli(
        "plan", "--config", "exported.lua", "--data", node.data).stdout
    assert {"default": "num.partitions", "value": "2"} in map(
        json.loads, node.cli("export", "--json").stdout.splitlines())
    node.cli("backup", "saved")
    node.lose_disk()
    node.cli("restore", "saved", "--data", node.data)
    wait_days(single.start(), 3)


def test_the_upgrade_leaves_the_plan_empty(new_cluster):
    cluster = new_cluster(1, keep("30d") + "topics = { t = {} }", **{LIMIT: 8})
    node = cluster.start()[1]
    assert "feature level 9" in alter(node, {"log.retention.ms": 1})[1]
    restart(cluster, lambda: node.settings.pop(LIMIT))
    assert level(node) >= 9
    wait_days(cluster, 30)
    assert "Nothing to do" in node.cli("plan").stdout


def test_a_change_needs_the_right_and_is_audited(new_cluster):
    node = new_cluster(1, 'security = { mode = "enforce" }').start()[1]
    assert alter(node, {"num.partitions": 2})[0] == 31
    node.cli("acl", "allow", "User:ANONYMOUS", "alter_configs", "--cluster")
    store(node, {"num.partitions": 2})
    store(node, {"num.partitions": 3}, "1")
    audit = node.cli("sql", "--csv", "select * from audit").stdout
    assert audit.count("num.partitions") == 2 and "for broker 1" in audit


def test_sql_has_the_effective_min_insync_of_each_topic(new_cluster):
    def both(node):
        printed = node.cli("sql", "--json", "select * from effective_configs "
                           f"where name = '{name}'").stdout
        return {row["topic"]: (row["value"], describe(
            node, TOPIC, row["topic"])[name]["Value"])
            for row in map(json.loads, printed.splitlines())}

    def wait_values(**values):
        expected = {topic: (value, value) for topic, value in values.items()}
        until("SQL and DescribeConfigs have the values",
              lambda: all(both(node) == expected for node in cluster))

    name = "min.insync.replicas"
    cluster = new_cluster().start()
    cluster.create("three")
    cluster.create("one", factor=1)
    cluster.create("own", **{name: 1})
    wait_values(three="2", one="1", own="1")
    store(cluster[1], {name: 3})
    wait_values(three="3", one="3", own="1")
