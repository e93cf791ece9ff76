"""Group configs, and how `groups.NAME.queue` gets into a broker."""
import re

import pytest
from confluent_kafka import admin

import calls
import secure
import share
from applying import PLUGINS
from commands import refused, run
from kafka_tools import CONFIGS, tool
from meta_db import select, wait_rows
from pages import Reader
from plugin_folders import Folder
from records import batch
from serving import serving
from waiting import until

SET, DELETE, APPEND = range(3)
FROM_FILE, FROM_DEFAULT, FROM_GROUP = 4, 5, 8
TOPIC_DENIED, GROUP_DENIED, CLUSTER_DENIED = 29, 30, 31
INVALID_CONFIG, INVALID_REQUEST = 40, 42
START, LOCK = share.CONFIGS["start"], share.CONFIGS["lock_ms"]
LIMIT = share.CONFIGS["deliveries"]
TARGET = "errors.deadletterqueue.topic.name"
COPY = "errors.deadletterqueue.copy.record.enable"
ROUTER = "return { api = 1, route = function() end }"
GROUPS = f"""groups = {{
  ['m*'] = {{ assignor = 'lag-aware', queue = {{ lock = '60s' }} }},
  mail = {{ queue = {{ start = '90m', backoff = {{ '1s', '5m' }}, window = 9,
    per_member = 1, isolation = 'read_committed', router = 'plain' }} }},
  ['mi*'] = {{ assignor = false }},
  z = {{ queue = {{ router = inline [[ {ROUTER} ]] }} }} }}
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("site"), {"plain": ROUTER}) as one:
        yield one


def resource(group, **fields):
    return [{"ResourceType": 32, "ResourceName": group, **fields}]


def alter(raw, group, name, value, operation=SET, **fields):
    configs = [{"Name": name, "Value": value, "ConfigOperation": operation}]
    return raw.call("IncrementalAlterConfigs", 1, **fields, Resources=resource(
        group, Configs=configs))["Responses"][0]["ErrorCode"]


def described(raw, group, name):
    config, = raw.call("DescribeConfigs", 4, Resources=resource(
        group, ConfigurationKeys=[name]))["Results"][0]["Configs"]
    return config["Value"], config["ConfigSource"]


def test_values_are_checked_as_in_kafka(raw, topic):
    for good in "P1DT2H3M4.5S", "pt1h", "PT0S", "P7D":
        assert alter(raw, topic, START, f"by_duration:{good}") == 0
    for bad in "", "P", "PT", "P1DT", "P1M", "-PT1H", "PT1S1M", "1h", "PT1.5H":
        assert alter(raw, topic, START, f"by_duration:{bad}") == INVALID_CONFIG
    for wrong in ((START, "none"), (LIMIT, "0"), (LOCK, "30s"), (COPY, "yes"),
                  ("share.isolation.level", "READ_COMMITTED"), ("other", "1"),
                  (TARGET, "__consumer_offsets"), (LIMIT, "3", APPEND)):
        assert alter(raw, topic, *wrong) == INVALID_CONFIG, wrong
    assert alter(raw, topic, LIMIT, None) == INVALID_REQUEST
    assert alter(raw, "", LIMIT, "3") == INVALID_REQUEST
    assert alter(raw, topic, "other", None, DELETE) == 0


def test_configs_are_set_replaced_listed_and_deleted(raw, topic):
    assert alter(raw, topic, LOCK, "20000", ValidateOnly=True) == 0
    share.configure(raw, topic, start="earliest", deliveries=4)
    until(lambda: described(raw, topic, START) == ("earliest", FROM_GROUP))
    assert described(raw, topic, LOCK) == ("30000", FROM_DEFAULT)
    assert described(raw, topic, "share.session.timeout.ms")[0] == "45000"
    listed = raw.call("ListConfigResources", 1, ResourceTypes=[32])
    assert listed["ConfigResources"].count(*resource(topic)) == 1
    raw.call("AlterConfigs", 2, Resources=resource(
        topic, Configs=[{"Name": LIMIT, "Value": "3"}]))
    until(lambda: described(raw, topic, LIMIT) == ("3", FROM_GROUP))
    assert described(raw, topic, START) == ("latest", FROM_DEFAULT)
    share.configure(raw, topic, deliveries=None)
    until(lambda: described(raw, topic, LIMIT) == ("5", FROM_DEFAULT))


@pytest.mark.slow
def test_kafka_configs_of_a_group(bootstrap, topic):
    def configs(*args):
        return tool(CONFIGS, "--bootstrap-server", bootstrap, "--entity-type",
                    "groups", "--entity-name", topic, *args)

    configs("--alter", "--add-config", f"{START}=earliest,{LIMIT}=3")
    configs("--alter", "--delete-config", LIMIT)
    shown = configs("--describe")
    assert f"{{DYNAMIC_GROUP_CONFIG:{START}=earliest, DEFAULT" in shown
    assert LIMIT not in shown


@pytest.mark.ours
@pytest.mark.slow
def test_group_configs_are_bounded(start_broker):
    broker = start_broker()
    configs = [{"Name": name, "Value": "2000"} for name in (LOCK, LIMIT)]
    with share.Connection(broker.bootstrap, timeout=120) as raw:
        assert alter(raw, "g" * 256, LIMIT, "3") == INVALID_REQUEST
        for i in range(100):
            raw.call("IncrementalAlterConfigs", 1, Resources=[
                resource(f"{i}.{j}", Configs=configs)[0] for j in range(500)])
    broker.restart()
    with share.Connection(broker.bootstrap) as raw:
        assert alter(raw, "more", LIMIT, "3") == 44  # POLICY_VIOLATION
        share.configure(raw, "0.0", deliveries=None, lock_ms=3000)
        assert alter(raw, "more", LIMIT, "3") == 0


@pytest.mark.ours
def test_dead_letters_need_rights_for_their_topic_and_for_copies():
    def name(target, *copies):
        configs = [{"Name": TARGET, "Value": target},
                   *({"Name": COPY, "Value": value} for value in copies)]
        return ann.call("IncrementalAlterConfigs", 1, Resources=resource(
            "g", Configs=configs))["Responses"][0]["ErrorCode"]

    with secure.running() as broker:
        broker.add_user("ann")
        broker.run("acl", "allow", "User:ann", "alter_configs", "describe",
                   "--group", "g")
        broker.run("acl", "allow", "User:ann", "describe", "--group", "h")
        broker.run("acl", "allow", "User:ann", "write", "--topic", "hers")
        with broker.connect("ann") as ann, broker.connect(secure.BOSS) as boss:
            assert alter(ann, "h", LIMIT, "3") == GROUP_DENIED
            assert name("his", "false") == TOPIC_DENIED
            assert name("hers", "false") == 0
            assert name("hers") == name("hers", "TRUE") == CLUSTER_DENIED
            assert name("hers", "true", "false") != 0
            assert alter(boss, "g", TARGET, "his") == 0
            assert alter(boss, "h", LIMIT, "3") == 0
            assert alter(ann, "g", COPY, "true") == CLUSTER_DENIED
        assert len(broker.remote("ann").rows(
            "select * from group_configs")) == 2
        until(lambda: f"set {TARGET} to hers" in broker.run(
            "sql", "select reason from audit where resource = 'g'", "--json"))


@pytest.mark.ours
@pytest.mark.parametrize("text", ["queues = {}", "topics = {a = {queue = {}}}"])
def test_a_misplaced_queue_gets_its_place(tmp_path, text):
    (tmp_path / "wrong.lua").write_text(text)
    Reader(tmp_path).run(
        "tidemark config check --config wrong.lua 2>&1  # exits with 1",
        "write groups = { NAME = { queue")


@pytest.mark.ours
def test_each_mistake_is_named(tmp_path):
    mistakes = {
        "true": "expected a table such as { lock",
        "{ bakoff = {} }": 'did you mean "backoff"',
        "{ start = 'soon' }": '"latest", "earliest" or a duration',
        "{ lock = 30 }": 'such as "30s", from 1s to 12h',
        "{ deliveries = 0 }": "deliveries: expected an integer",
        "{ backoff = { '1s', 5 } }": "backoff: expected a duration",
        "{ backoff = { " + "'1s', " * 33 + "} }": "32 pauses, not 33",
        "{ dead_letter = 'dlq' }": "dead_letter: expected",
        "{ router = 'lag-aware' }": "an assignor.*router"}
    lines = refused(tmp_path, "groups = {" + "".join(
        f"g{i} = {{ queue = {text} }},\n" for i, text in enumerate(mistakes))
        + "}")
    for line, said in zip(lines, mistakes.values(), strict=True):
        assert re.match(rf"config.lua:\d: groups.g\d.queue.*{said}", line), line


@pytest.mark.ours
def test_the_plan_shows_only_the_given_settings_of_a_new_queue(site):
    site.config("groups = { a = { queue = {} },"
                " b = { queue = { dead_letter = false } } }")
    plan = site.run("apply", "--yes")[0]
    assert "a: new queue; b: new queue, dead_letter false" in plan


@pytest.mark.ours
def test_plan_apply_reload_export_and_drift(site):
    site.config(GROUPS)
    assert 'm*: new queue, lock "1m"' in site.run("apply", "--yes")[0]
    with site.connect() as raw:
        assert described(raw, "mild", LOCK) == ("60000", FROM_FILE)
        assert described(raw, "mail", LOCK) == ("30000", FROM_DEFAULT)
        assert described(raw, "mail", START)[0] == "by_duration:PT5400S"
        share.configure(raw, "mild", lock_ms=5000)
    site.config(site.run("export")[0])
    site.broker.restart()
    plan = site.run("plan")[0]
    assert "Nothing to do" in plan
    assert f"mild: {LOCK}=5000 (drift" in plan

    site.config(GROUPS.replace("60s", "2m").replace("= 9", "= 8"))
    plan = site.run("plan", code=2)[0]
    assert 'lock "1m" -> "2m"' in plan
    assert "window 9 -> 8" in plan
    site.hang_up("read .* again")
    with site.connect() as raw:
        assert described(raw, "more", LOCK) == ("120000", FROM_FILE)
        assert described(raw, "mild", LOCK) == ("5000", FROM_GROUP)

    site.plugin("plain", ROUTER.replace("end", "return nil end"))
    site.config(GROUPS)
    site.run("apply", "--yes")
    site.run("plugin", "rollback", "plain", "--yes")
    wait_rows(site.broker, "select generation, queue ->> 'window' from "
              "plugin_attachments where plugin = 'plain'", [(1, 9)])
    site.config("groups = {}")
    site.run("apply", "--yes")
    site.broker.restart()
    assert select(site.broker, "select * from plugin_attachments") == []


@pytest.mark.ours
def test_the_dead_letter_topic_is_kept(site):
    kept = "select name, partitions from topics where name glob '*.dlq'"
    config = """topics = { jobs = { partitions = 2 }, other = {} }
        views = { some = { from = 'jobs' } }
        groups = { w = { queue = { start = '1h', dead_letter = true } } }"""
    site.config(config)
    site.run("apply", "--yes")
    with site.connect() as raw:
        calls.append(raw, "jobs", batch([b"a"]))
        calls.commit(raw, "plain", "other", 0)
        with share.Member(site.broker.bootstrap, "w", "some") as member:
            member.take(1)
        wait_rows(site.broker, kept, [("jobs.dlq", 2)])
        calls.delete(raw, "jobs.dlq")
    config = config.replace("= 2", "= 3")
    site.config(config)
    site.run("apply", "--yes")
    wait_rows(site.broker, kept, [("jobs.dlq", 3)])
    assert "jobs.dlq" not in site.run("plan")[0] + site.run("export")[0]


@pytest.mark.ours
def test_a_queue_does_not_start_with_the_defaults(tmp_path, start_broker):
    folder = Folder(tmp_path, start_broker)
    config = "topics = { t = {} } groups = { g = { assignor = 'deal' } }\n"
    folder.plugin("deal", PLUGINS["deal"])
    folder.config(config)
    folder.start()
    folder.plugin("deal", "return {")  # so the start skips all of `groups`
    folder.config(config + "groups.g.queue = { start = 'earliest' }")
    folder.broker.restart()
    assert "share groups get no records until" in folder.broker.log()
    with share.Connection(folder.broker.bootstrap) as raw:
        calls.append(raw, "t", batch([b"a"]))
    with share.Member(folder.broker.bootstrap, "g", "t") as member:
        assert member.fetch() == []
        assert "share groups get no records" in run(
            tmp_path, "cluster", "status", "--server",
            folder.broker.bootstrap).stdout
        folder.plugin("deal", PLUGINS["deal"])
        folder.hang_up("read .* again")
        member.take(1)


@pytest.mark.ours
def test_only_allow_delete_drops_open_records(site):
    config = "groups = { d = { queue = { start = 'earliest', %s } } }"
    site.config(config % "")
    site.run("apply", "--yes")
    with site.connect() as raw:
        calls.create(raw, "d")
        calls.append(raw, "d", batch([b"a"] * 3))
    with share.Member(site.broker.bootstrap, "d", "d") as member:
        member.acknowledge(member.take(3), share.RELEASE)
    for harmless in "deliveries = 2, dead_letter = false", "deliveries = 1":
        site.config(config % harmless)
        assert "drops" not in site.run("plan", code=2)[0]
    site.config(config % "deliveries = 1, dead_letter = false")
    assert "this drops 3 open records" in site.run("plan", code=2)[0]
    assert "--allow-delete" in "".join(site.run("apply", "--yes", code=1))
    assert "(not applied)" in site.hang_up(" again: ")
    assert "this drops 3 open records" in site.run("plan", code=2)[0]
    site.run("apply", "--yes", "--allow-delete")
    site.run("plan")


def test_python_deletes_a_group_config(raw, bootstrap, topic):
    share.configure(raw, topic, deliveries=4)
    client = admin.AdminClient({"bootstrap.servers": bootstrap})
    entry = admin.ConfigEntry(
        LIMIT, None, incremental_operation=admin.AlterConfigOpType.DELETE)
    group = admin.ConfigResource("group", topic, incremental_configs=[entry])
    client.incremental_alter_configs([group])[group].result()
    until(lambda: described(raw, topic, LIMIT) == ("5", FROM_DEFAULT))
