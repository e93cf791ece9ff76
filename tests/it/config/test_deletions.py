"""Only --allow-delete deletes: no start, no script and no protected topic."""
import os
import signal

import pytest

import calls
import clients
from applying import DAY_MS, MASK, Site, configs, send
from commands import command
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

POLICY_VIOLATION = 44
TOPIC, BROKER = 2, 4
FOR_EVER = "defaults = { config = { ['retention.ms'] = -1 } }"
LETTERS = """{ t = { serializers = { { 'check', on_error = 'dead_letter' } %s },
  dead_letter = { retention = '%s' } } }"""


@pytest.fixture
def site(tmp_path, start_broker):
    """Its broker reads the site's config."""
    config = tmp_path / "config.lua"
    config.write_text(FOR_EVER)
    return Site(tmp_path, start_broker(
        CONFIG=str(config), **{"storage.retention_check": "20ms"}))


def restart(site):
    site.broker.restart()
    site.raw = Connection(site.broker.bootstrap)


def hang_up(site):
    before = site.broker.log().count(" again: ")
    os.kill(int(site.broker.pid()), signal.SIGHUP)
    until(lambda: site.broker.log().count(" again: ") > before)


def refusals(site):
    out = command("cluster", "status", "--json", "--data",
                  site.broker.dir()).stdout
    return "".join(line for line in out.splitlines()
                   if '"problem":"config"' in line)


def first_offset(site, topic):
    return calls.look_up(site.raw, topic, -2)[0]


def assert_keeps(site, topic, count):
    """After retention has run, a default consumer still gets the records."""
    calls.create(site.raw, "canary", **{"retention.ms": "1"})
    send(site, "canary", 1, count=1)
    until(lambda: first_offset(site, "canary") == 1)
    calls.delete(site.raw, "canary")
    assert first_offset(site, topic) == 0
    clients.CONFLUENT.consume(site.broker.bootstrap, topic, count)


def alter(site, kind, name, key, value):
    return site.raw.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": kind, "ResourceName": name, "Configs": [
            {"Name": key, "Value": value, "ConfigOperation": value is None}]}]
    )["Responses"][0]["ErrorCode"]


@pytest.mark.parametrize("line", [
    "", "['retention.ms'] = '1d'",
    "['retention.ms'] = -1, ['retention.bytes'] = 1",
    "['retention.ms'] = -1, ['cleanup.policy'] = 'compact'"])
def test_a_start_keeps_the_records_until_an_apply_has_the_flag(site, line):
    calls.create(site.raw, "t")
    send(site, "t", 10, count=100)
    site.declare(f"{{}} defaults = {{ config = {{ {line} }} }}")
    hang_up(site)
    restart(site)
    assert_keeps(site, "t", 100)
    assert "a start deletes no records" in site.broker.log()

    line = line or "['retention.ms'] = 'default'"
    site.declare(f"{{}} defaults = {{ config = {{ {line} }} }}")
    assert "100 records" in site.apply(code=1)[0]
    site.apply("--allow-delete")
    site.run("plan")
    if "-1" not in line:
        until(lambda: first_offset(site, "t") == 100)


def test_a_start_shortens_a_default_that_no_topic_takes(site):
    calls.create(site.raw, "own", **{"retention.ms": "-1"})
    site.declare("{} defaults = { config = { ['retention.ms'] = '1d' } }")
    restart(site)
    assert "a start deletes no records" not in site.broker.log()
    site.run("plan")


@pytest.mark.parametrize("read_again", [restart, hang_up])
def test_a_broker_takes_new_serializers_but_keeps_the_letters(site, read_again):
    site.declare(LETTERS % ("", "30d") + FOR_EVER)
    site.apply()
    send(site, "t.dlq", 10, count=5)
    site.declare(LETTERS % (", 'flip'", "1d") + FOR_EVER)
    read_again(site)
    assert "could delete dead letters" in refusals(site)
    assert_keeps(site, "t.dlq", 5)
    out = site.apply(code=1)[0]
    assert "5 records of t.dlq" in out and "flip" in site.run("export")[0]
    site.apply("--allow-delete")
    until(lambda: first_offset(site, "t.dlq") == 5)
    assert refusals(site) == ""


def test_a_refusal_is_a_problem_until_the_file_is_corrected(site):
    masked = "{ t = { serializers = { %s } } }" + FOR_EVER
    site.declare(masked % MASK)
    site.apply()
    site.declare(masked % "")
    hang_up(site)
    assert "topic t: redact" in refusals(site)
    site.declare(masked % MASK)
    hang_up(site)
    assert refusals(site) == ""


def test_a_protected_topic_loses_no_record_to_any_client(site):
    site.declare("{ t = { protect = true } }" + FOR_EVER)
    site.apply()
    send(site, "t", 10, count=100)
    server = "--server", site.broker.bootstrap

    assert calls.trim(site.raw, "t", -1) == (-1, POLICY_VIOLATION)
    for key, value in (("retention.ms", "90"), ("retention.bytes", "1"),
                       ("cleanup.policy", "compact")):
        assert alter(site, TOPIC, "t", key, value) == POLICY_VIOLATION
    assert alter(site, BROKER, "", "log.retention.ms", "90") == POLICY_VIOLATION
    for words in ("trim t --before end --yes", "trim t --before end --dry-run",
                  "alter t --config retention.ms=90 --allow-delete"):
        assert "protect = false" in command(
            "topic", *words.split(), *server, code=1).stderr
    for text in ("{ t = { protect = %s, config = { ['retention.ms'] = 90 } } }",
                 "{ t = { protect = %s } } "
                 "defaults = { config = { ['retention.ms'] = 90 } }"):
        for protect in "true", "false":
            site.declare(text % protect)
            assert "is protected" in site.apply("--allow-delete", code=1)[0]
    assert_keeps(site, "t", 100)

    assert alter(site, TOPIC, "t", "max.message.bytes", "1000") == 0
    site.declare("{ t = { protect = false } }" + FOR_EVER)
    site.apply()
    assert alter(site, TOPIC, "t", "retention.ms", str(30 * DAY_MS)) == 0
    assert calls.trim(site.raw, "t", -1) == (100, 0)


def test_the_console_needs_the_flag_too(site):
    calls.create(site.raw, "t")
    send(site, "t", 10, count=100)
    change = {"verb": "topic.alter", "topic": "t",
              "config": {"retention.ms": "90"}}
    socket = f"{site.broker.dir()}/admin.sock"
    assert "allow-delete" in str(calls.ask(socket, change))
    assert_keeps(site, "t", 100)
    calls.ask(socket, {**change, "allow_delete": True})
    until(lambda: first_offset(site, "t") == 100)


def test_a_saved_deletion_of_a_topic_that_has_filled_is_stale(site):
    site.declare(configs(t={}) + FOR_EVER)
    site.apply()
    send(site, "t", 0, count=1)
    site.declare("{ t = { state = 'absent' } }" + FOR_EVER)
    site.run("plan", "--out", "p", "--allow-delete", "--force", code=2)
    send(site, "t", 0, count=1000)
    assert "1001 records" in site.run("apply", "p", code=1)[1]
    assert_keeps(site, "t", 1001)
