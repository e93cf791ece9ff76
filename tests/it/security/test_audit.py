"""The table audit, `acl why` and `acl suggest`."""
# ruff: noqa: F811
import contextlib
import json
import pathlib
import shlex
import sqlite3

import pytest

import calls
from records import batch
from secure import BOSS, PASSWORD, LoginFailed
from secure import secure, start_secure  # noqa: F401
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours
TOPIC_DENIED = 29


def rows(broker, query):
    return [tuple(json.loads(line).values())
            for line in broker.run("sql", "--json", query).splitlines()]


def produce(connection, topic):
    return calls.produce(connection, topic, batch([b"x"]))["ErrorCode"]


def describe_group(connection, group):
    connection.call("DescribeGroups", 5, Groups=[group])


def test_logins_denials_and_changes_are_recorded(secure):
    secure.add_user("ann")
    with secure.connect(BOSS) as connection:
        calls.create(connection, "wages")
        calls.delete(connection, "wages")
    for _ in range(3):
        with pytest.raises(LoginFailed):
            secure.connect("ann", "a wrong password")
        with secure.connect("ann") as connection:
            assert produce(connection, "wages") == TOPIC_DENIED
    assert rows(secure, """
        select event, broker, address, request, operation, resource,
            sum(count) as events, count(*) < 3 as merged
        from audit where principal = 'User:ann' group by event""") == [
        ("denied", 1, "127.0.0.1", "Produce", "write", "wages", 3, 1),
        ("login", 1, "127.0.0.1", "SCRAM-SHA-256", None, None, 3, 1),
        ("login_failed", 1, "127.0.0.1", "SCRAM-SHA-256", None, None, 3, 1)]
    assert rows(secure, """
        select operation, principal from audit
        where event = 'change' and resource = 'wages' order by 1""") == [
        ("create", "User:boss"), ("delete", "User:boss")]
    assert ('add user "ann"',) in rows(secure, "select reason from audit")
    everything = secure.run("sql", "--json", "select * from audit")
    assert PASSWORD not in everything and "wrong password\"" not in everything


def test_resets_and_throttles_are_changes_but_commits_are_not(secure):
    with secure.connect(BOSS) as connection:
        calls.create(connection, "read")
        for offset in 5, 6, 2, 3:
            assert calls.commit(connection, "readers", "read", offset) == 0
        connection.call("IncrementalAlterConfigs", 1, Resources=[{
            "ResourceType": 4, "ResourceName": "1", "Configs": [{
                "Name": "leader.replication.throttled.rate", "Value": "5"}]}])
        connection.call("AlterPartitionReassignments", 0, Topics=[{
            "Name": "read", "Partitions": [{"Replicas": [7]}]}])  # refused
    assert rows(secure, """
        select principal, resource, reason, count from audit
        where event = 'change' and request in
            ('commit_offsets', 'set_throttles', 'reassign') order by 2""") == [
        ("User:boss", "kafka-cluster",
         "set leader.replication.throttled.rate of broker 1 to 5", 1),
        ("User:boss", "readers", 'reset an offset in topic "read"', 1)]


def test_queries_from_another_machine_are_recorded(secure):
    secure.add_user("analyst")
    remote = secure.remote("analyst")
    remote.run("sql", "select 42", code=0)
    assert "alter" in remote.run("sql", "select * from audit", code=1)[2]
    assert "alter" in remote.run("acl", "why", code=1)[2]
    assert ("query", "sql", "select 42") in rows(secure, """
        select event, request, reason from audit
        where principal = 'User:analyst'""")
    assert "acl allow User:analyst alter --cluster  # only for" in secure.run(
        "acl", "why", "analyst")


def test_the_remedies_of_acl_why_work(secure):
    secure.add_user("shop", "--write", "secret")
    secure.run("acl", "deny", "User:shop", "all", "--topic", "sec*")
    assert "no denials" in secure.run("acl", "why", "User:shop")
    with secure.connect("shop") as connection:
        assert produce(connection, "pay") == TOPIC_DENIED
        assert produce(connection, "pay") == TOPIC_DENIED
        assert produce(connection, "secret") == TOPIC_DENIED
        for group in "it's $(x)", "-v", "*", "a\nb":
            describe_group(connection, group)
        told = secure.run("acl", "why", "User:shop")
        assert ('  2 x  Produce from 127.0.0.1: no ACL allows write on topic '
                '"pay"\n       -> tidemark acl allow User:shop write '
                '--topic pay\n') in told
        remedies = [shlex.split(line, comments=True)[2:]
                    for line in told.splitlines() if line.startswith("  ")]
        assert len(remedies) == 4 and len(told.splitlines()) == 10, told
        for words in remedies:
            secure.run(*words)
        assert produce(connection, "pay") != TOPIC_DENIED
        assert produce(connection, "secret") != TOPIC_DENIED
    assert {row["resource"]: row["remedy"] for row in map(
        json.loads, secure.run("acl", "why", "shop", "--json").splitlines())
            } == {**dict.fromkeys(("pay", "secret", "it's $(x)", "-v"),
                                  "this is allowed now"),
                  "*": None, "a\nb": None}
    assert "expected a duration" in secure.run(
        "acl", "why", "--since", "monday", code=2)


def test_suggested_acls_can_be_applied(start_secure):
    broker = start_secure(**{"security.mode": "audit"})
    broker.add_user("app")
    sly = '" }, { principal = "User:app", cluster = true } --\\'
    with broker.connect(BOSS) as connection:
        calls.create(connection, "orders")
    with broker.connect("app") as connection:
        calls.topic_id(connection, "orders")
        calls.producer_id(connection)
        assert produce(connection, "orders") == 0
        calls.fetch(connection, "orders")
        describe_group(connection, sly)
        describe_group(connection, "*")
        connection.call("DescribeUserScramCredentials", 0, Users=None)
    lua, _, warning = broker.run("acl", "suggest").rpartition("\n},\n")
    assert "no ACL can have exactly their names" in warning
    assert lua.splitlines()[1:] == [
        "acls = {",
        '  { principal = "User:app", topic = "orders", '
        'allow = { "read", "write" } },',
        f'  {{ principal = "User:app", group = {json.dumps(sly)}, '
        'allow = { "describe" } },',
        "  -- These requests were refused. Remove the dashes to allow them.",
        '  -- { principal = "User:app", cluster = true, '
        'allow = { "describe" } },']
    broker.run("apply", "--yes", "--config", broker.write(
        f'security = {{ mode = "enforce",\n{lua}\n}},\n}}'))
    assert rows(broker, "select resource, operation from acls order by 1, 2"
                ) == [(sly, "describe"), ("orders", "read"),
                      ("orders", "write")]
    assert rows(broker, "select count(*) from audit where reason like "
                "'set the mode to enforce (%:1)'") == [(1,)]
    assert "\n  { " not in broker.run("acl", "suggest")


@pytest.mark.slow
def test_brokers_send_only_the_needed_rows_of_a_large_log(start_secure):
    s = start_secure()
    s.add_user("ann")
    s.broker.stop()
    with contextlib.closing(sqlite3.connect(s.data / "audit.db")) as db, db:
        db.execute("""
            with recursive n(i) as (select 1 union all select i + 1 from n
                                    where i < 100000)
            insert into audit select null, randomblob(16), 100,
              unixepoch() * 1000 - 7200000 - i, 2, 'denied',
              iif(i <= 3, 'User:rare', 'User:busy'), '10.0.0.7', i, 'Produce',
              'write', 'topic', 't', printf('%.100c', 'x') from n""")
    s.broker.restart()
    sent = calls.ask(s.data / "admin.sock",
                     {"verb": "live.audit", "event": "denied", "merge": True})
    assert len(sent) < 100
    assert {r["principal"]: r["count"] for r in map(json.loads, s.run(
        "acl", "why", "--json").splitlines())} == {
            "User:rare": 6, "User:busy": 199994}
    # All rows would not fit into this memory.
    for condition, count in (("count = 2 and principal = 'User:rare'", 3),
                             ("count = 2 and at > ago('1h')", 0),
                             ("at >= '2999-01-01'", 0)):
        assert s.run("sql", "--csv", "--memory", "8MiB", "select count(*) as n "
                     f"from audit where {condition}").split() == [
                         "n", str(count)]


def test_a_stop_keeps_rows_and_the_retention_drops_them(start_secure):
    broker = start_secure()
    with broker.connect(BOSS):
        broker.broker.restart()
    assert rows(broker, "select principal from audit where event = 'login'"
                ) == [("User:boss",)]
    brief = start_secure(**{"security.audit_retention": "1s"})
    until(lambda: not rows(brief, "select * from audit"))


def test_a_broker_without_security_keeps_no_log(start_broker):
    broker = start_broker()
    with Connection(broker.bootstrap) as connection:
        calls.create(connection, "t")
    data = pathlib.Path(broker.dir())
    assert calls.ask(data / "admin.sock", {
        "verb": "live.audit", "event": "change"}) == [{"done": True}]
    broker.stop()
    assert not [*data.glob("audit.db*"), *data.glob("seal.key*")]
