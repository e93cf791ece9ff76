"""`owner`, `description` and `protect` of declared topics."""
import csv
import io
import json

import confluent_kafka.admin
import pytest

import calls
from applying import Site
from backups import restored
from commands import command
from config_calls import describe
from plugin_folders import Folder
from wire import Connection

pytestmark = pytest.mark.ours

INVALID_CONFIG, POLICY_VIOLATION = 40, 44
REMEDY = "first set protect = false for it in config.lua"
ALL = "owner = 'checkout', description = 'All orders', protect = true"
LABELS = {"owner": "checkout", "description": "All orders", "protect": True}
DELETE = "--allow-delete", "--force"


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker())


def declare(site, keys, more=""):
    (site.path / "config.lua").write_text(
        f"topics = {{ t = {{ {keys} }} }}\n{more}\n")


def topic(server, *args, code=0):
    return command("topic", *args, "--server", server.bootstrap, code=code)


def labels(server, name="t"):
    row = json.loads(topic(server, "describe", name, "--json").stdout)
    return {key: row[key] for key in LABELS if key in row}


def owners(site):
    out, _ = site.run("sql", "--csv", "--raw", "select * from topic_owners")
    return list(csv.reader(io.StringIO(out)))[1:]


def assert_is_protected(server):
    assert REMEDY in topic(server, "delete", "t", "--yes", code=1).stderr


def test_labels_are_planned_stored_and_shown(site):
    declare(site, ALL, "views = { v = { from = 't' } }")
    assert ('1 partition, owner "checkout", description "All orders", '
            "protect true") in site.run("plan", code=2)[0]
    site.apply()
    site.run("plan")
    assert labels(site.broker) == LABELS
    assert labels(site.broker, "v") == {}
    assert ("  owner = checkout\n  description = All orders\n"
            "  protect = true\n") in topic(site.broker, "describe", "t").stdout
    assert owners(site) == [["t", "checkout", "All orders"]]
    assert site.configs("t") == {}  # so tools do not copy them

    declare(site, "owner = 'pay', description = false, protect = false")
    out, _ = site.run("plan", code=2)
    for line in ('owner "checkout" -> "pay"', "protect true -> false",
                 'description "All orders" -> none'):
        assert line + "\n" in out
    site.apply()
    assert owners(site) == [["t", "pay", ""]]
    calls.delete(site.raw, "v")
    calls.delete(site.raw, "t")
    calls.create(site.raw, "t")
    assert owners(site) == []
    assert 'owner none -> "pay"' in site.run("plan", code=2)[0]


def test_a_removed_line_counts_only_if_strict_and_lifts_no_protection(site):
    declare(site, ALL)
    site.apply()
    declare(site, "")
    assert "protect true: not in the file" in site.run("plan")[0]
    site.apply()
    assert labels(site.broker) == LABELS
    declare(site, "", "strict = true")
    site.apply(*DELETE)
    assert labels(site.broker) == {"protect": True}
    assert "to remove it, write false\n" in site.run("plan", code=2)[0]


@pytest.mark.parametrize("text", [
    '"Big" \x1b[2J \u009b <b>\\ ]] --\n\'%s\', ü', "007", "true", "x" * 255],
    ids=["odd", "number", "flag", "long"])
def test_texts_stay_texts_and_survive_an_export(site, text):
    lua = "'" + "".join(f"\\{byte:03}" for byte in text.encode()) + "'"
    declare(site, f"owner = {lua}, description = {lua}, protect = true")
    printed = site.apply()[0] + site.run("export")[0]
    printed += topic(site.broker, "describe", "t").stdout
    printed += topic(site.broker, "configs", "t").stdout
    stored = {"owner": text, "description": text, "protect": True}
    assert labels(site.broker) == stored
    assert owners(site) == [["t", text, text]]
    assert stored.items() <= json.loads(
        site.run("export", "--json")[0].splitlines()[0]).items()
    (site.path / "config.lua").write_text(
        site.run("export")[0] + "strict = true\n")
    assert "Nothing to do." in site.run("plan")[0]
    declare(site, "owner = ''")
    printed += site.apply()[0] + site.broker.log()
    assert not any(raw in printed for raw in ("\x1b", "\u009b", "--\n'"))


@pytest.mark.parametrize("keys, error", [
    ("owner = ('x'):rep(256)", "has 256 bytes: shorten it to at most 255"),
    ("description = ('x'):rep(4097)", "shorten it to at most 4096"),
    ("owner = { 'a' }", 'expected text such as "checkout", or false'),
    ("owner = true", "expected text"),
    ("owner = 'a\\0b'", "expected text"),
    ("description = '\\255'", "is not UTF-8"),
    ("protect = 'maybe'", "expected false or true"),
    ("team = 'a'", "owner"),
    ("config = { ['tidemark.protect'] = true }", "write protect = ... beside"),
])
def test_a_wrong_label_is_an_error(tmp_path, keys, error):
    (tmp_path / "config.lua").write_text(f"topics = {{ t = {{ {keys} }} }}")
    assert error in command("config", "check", cwd=tmp_path, code=1).stderr


def test_no_client_deletes_a_protected_topic(site):
    declare(site, ALL)
    site.apply()
    admin = confluent_kafka.admin.AdminClient(
        {"bootstrap.servers": site.broker.bootstrap})
    error = admin.delete_topics(["t"])["t"].exception(60).args[0]
    assert error.code() == POLICY_VIOLATION and not error.retriable()
    by_id = site.raw.call("DeleteTopics", 6, TimeoutMs=10000, Topics=[
        {"Name": None, "TopicId": calls.topic_id(site.raw, "t")}])
    assert by_id["Responses"][0]["ErrorCode"] == POLICY_VIOLATION
    assert REMEDY in by_id["Responses"][0]["ErrorMessage"]
    assert_is_protected(site.broker)
    assert REMEDY in topic(site.broker, "delete", "t", "--dry-run",
                           code=1).stderr
    assert REMEDY in str(calls.ask(f"{site.broker.dir()}/admin.sock",
                                   {"verb": "topic.delete", "topic": "t"}))
    assert "t" in site.topics()


def test_no_client_changes_a_label(site):
    def alter(request, *configs):
        return site.raw.call(request, 1, Resources=[{
            "ResourceType": 2, "ResourceName": "t", "Configs": list(configs)}]
        )["Responses"][0]

    declare(site, ALL)
    site.apply()
    shown = describe(site.raw, "t")
    for key in LABELS:
        name = f"tidemark.{key}"
        assert shown[name]["ReadOnly"]
        for operation in range(4):
            answer = alter("IncrementalAlterConfigs", {
                "Name": name, "Value": "false", "ConfigOperation": operation})
            assert answer["ErrorCode"] == INVALID_CONFIG
            assert f"set topics.t.{key} in config.lua" in answer["ErrorMessage"]
        for value, code in (shown[name]["Value"], 0), ("x", INVALID_CONFIG):
            assert alter("AlterConfigs", {
                "Name": name, "Value": value})["ErrorCode"] == code
        assert "cannot be set by clients" in topic(
            site.broker, "create", "new", "--config", f"{name}=true",
            code=1).stderr
    assert labels(site.broker) == LABELS


@pytest.mark.parametrize("more", ["", "strict = true"])
def test_a_deletion_needs_an_earlier_apply(site, more):
    declare(site, ALL)
    site.apply()
    for keys in "", "protect = false", "protect = true":
        declare(site, f"state = 'absent', {keys}", more)
        assert "first apply protect = false" in site.run("plan", code=1)[0]
        site.apply(*DELETE, code=1)
        assert labels(site.broker) == LABELS
    declare(site, "protect = false", more)
    site.apply()
    declare(site, "state = 'absent', protect = true", more)
    assert "contradicts" in site.apply(*DELETE, code=1)[0]
    declare(site, "state = 'absent', protect = false", more)
    site.apply(*DELETE)
    assert "t" not in site.topics()


def test_a_plan_from_before_the_protection_deletes_nothing(site):
    calls.create(site.raw, "t")
    declare(site, "state = 'absent'")
    site.run("plan", "--out", "old.plan", *DELETE, code=2)
    declare(site, ALL)
    site.run("plan", "--out", "new.plan", code=2)
    site.run("apply", "new.plan")
    assert "is stale" in site.run("apply", "old.plan", code=1)[1]
    assert labels(site.broker) == LABELS


def test_a_broker_creates_topics_with_labels_and_never_lifts_them(
        tmp_path, start_broker):
    own = Folder(tmp_path, start_broker)
    declare(own, ALL, "topics.auto = { owner = 'a' }")
    own.start()
    assert labels(own.broker) == LABELS
    with Connection(own.broker.bootstrap) as raw:
        calls.delete(raw, "auto")
        raw.call("Metadata", 9, Topics=[{"Name": "auto"}],
                 AllowAutoTopicCreation=True)
    assert labels(own.broker, "auto") == {"owner": "a"}

    declare(own, "protect = false", f"strict = true topics.u = {{ {ALL} }}")
    assert "protect true -> false (not applied)" in own.hang_up(" again: ")
    assert labels(own.broker, "u") == LABELS
    assert_is_protected(own.broker)
    declare(own, "protect = false, state = 'absent'")
    own.broker.kill()
    own.broker.restart()
    assert labels(own.broker) == LABELS
    assert_is_protected(own.broker)


def test_a_restore_keeps_the_labels(site):
    declare(site, ALL)
    site.apply()
    site.run("backup", site.path / "backup")
    with restored(site.path / "backup") as copy:
        assert labels(copy) == LABELS
        assert_is_protected(copy)


def test_labels_need_their_feature_level(tmp_path, start_broker):
    own = Folder(tmp_path, start_broker)
    declare(own, ALL)
    own.start(**{"cluster.max_feature_level": 10})
    assert "it has no owner, description or protection" in own.broker.log()
    assert labels(own.broker) == {}
    for keys in "owner = 'a'", "description = 'a'", "protect = true":
        declare(own, keys, f"topics.new = {{ {keys} }}")
        out = command("plan", "--data", own.broker.dir(), cwd=tmp_path,
                      code=1).stdout
        assert out.count(f"{keys.split()[0]} needs feature level 11") == 2


def test_dead_letters_with_an_owner_keep_their_declared_retention(site):
    def declare_letters(keys):
        declare(site, "serializers = { 'msgpack' }, "
                "dead_letter = { retention = '30d' }",
                f"strict = true topics['t.dlq'] = {{ owner = 'shop', {keys} }}")

    declare_letters("")
    site.apply()
    assert site.configs("t.dlq")["retention.ms"] == str(30 * 86_400_000)
    assert "Nothing to do." in site.run("plan")[0]
    assert "retention.ms" not in site.run("export", "t", "t.dlq")[0]
    assert "retention.ms" in site.run("export", "t.dlq")[0]
    declare_letters("config = { ['retention.ms'] = 'default' }")
    assert "differs from dead_letter.retention" in site.run("plan", code=2)[1]


def test_defaults_cannot_protect_all_topics(tmp_path):
    (tmp_path / "config.lua").write_text("defaults = { protect = true }")
    assert "write topics.NAME.protect =" in command(
        "config", "check", cwd=tmp_path, code=1).stderr
