"""`sql`, `plan`, `apply`, `records` and `produce` from another machine, on a
broker that lacks the partitions in question."""
import json
import time

import pytest

from calls import produce, verb, verb_rows
from cluster import Cluster, until
from records import batch
from secure import PASSWORD, Remote, connect_tls, log_in

CONFIG = """topics = {
  mails = { partitions = 3, replication_factor = 1, serializers = {
    { "redact", mask = { "to" }, on = "fetch",
      except = { "Role:support" } } } },
  wages = { partitions = 3, replication_factor = 1, partitioner = "first" },
}"""


@pytest.fixture(scope="module")
def secure():
    with Cluster(**{"listeners.1.tls": "auto",
                    "listeners.1.sasl": "true"}) as cluster:
        for node in cluster:
            node.spawn()
        for node in cluster:
            node.wait_says("serves at")
        until("all brokers are live", lambda: cluster[1].sql(
            "select count(*) from brokers where state = 'live'") == [(3,)])
        yield cluster


def test_ci_applies_plugins_and_reads_records_of_all_brokers(secure):
    first = secure[1]
    first.cli("user", "add", "ci", "--password-file", "-", "--role", "support",
              "--read", "mails", "--write", "mails", data=PASSWORD)
    first.cli("acl", "allow", "User:ci", "alter", "--cluster")
    ca = first.data / "ca.crt"
    until("each broker has the keys", lambda: all(
        (node.data / name).exists() and node.sql("select name from users")
        for node in secure for name in ("ca.crt", "seal.key")))
    ci = Remote(secure.folder / "ci", first.bootstrap, ca, "ci")
    (ci.folder / "config.lua").write_text(CONFIG)
    (ci.folder / "plugins").mkdir()
    (ci.folder / "plugins/first.lua").write_text(
        "return function() return 0 end")
    assert ci.run("plan", code=2) == ci.run("plan", "--data", first.data)
    ci.run("apply", "--yes", code=0)
    ci.run("plan", code=0)

    leaders = ci.rows("select topic, partition, leader from partitions")
    assert {(p["topic"], p["leader"]) for p in leaders} == {
        ("mails", node.id) for node in secure}
    hour_ago = int(time.time() - 3600) * 1000
    for p in leaders:
        with connect_tls(secure[p["leader"]].bootstrap, ca) as raw:
            log_in(raw, "ci")
            until("the partition takes records", lambda p=p, raw=raw: produce(
                raw, "mails", batch([b'{"to":"a@b.c"}'], timestamp=hour_ago),
                partition=p["partition"])["ErrorCode"] == 0)
    query = "select partition, decoded from records where topic = 'mails'"
    assert ci.rows(query) == [{"partition": p, "decoded": '{"to":"a@b.c"}'}
                              for p in range(3)]
    assert "a@b.c" not in first.cli("sql", query).stdout

    (ci.folder / "config.lua").write_text(CONFIG.replace(
        "mails = {", "mails = { config = { ['retention.ms'] = 1000 },"))
    remote = ci.run("plan", code=2)
    assert "3 records" in remote[1]
    assert remote == ci.run("plan", "--data", first.data)


def test_an_analyst_queries_masks_and_views_on_all_brokers(secure):
    first = secure[1]
    first.cli("user", "add", "ann", "--password-file", "-", "--read", "notes*",
              data=PASSWORD)
    (secure.folder / "notes.lua").write_text(
        CONFIG.replace("mails", "notes").replace("wages", "-- wages")
        + 'views = { ["notes.two"] = { from = "notes",'
          ' where = { ["value.n"] = 2 } } }')
    first.cli("apply", "--yes", "--config", secure.folder / "notes.lua",
              "--data", first.data)
    for partition in range(3):
        first.cli("produce", "notes", "--partition", partition, "--data",
                  first.data, *(f'{{"n":{n},"to":"a@b.c"}}' for n in (1, 2, 3)))
    assert len(first.sql("select distinct leader from partitions"
                         " where topic = 'notes'")) == 3
    ann = Remote(secure.folder / "ann", first.bootstrap,
                 first.data / "ca.crt", "ann")
    query = ("select topic, count(*) as n, sum(value like '%a@b.c%') as clear"
             " from records where topic in ('notes', 'notes.two')"
             " and timestamp > ago('1h') group by 1")
    assert ann.rows(query) == [{"topic": "notes", "n": 9, "clear": 0},
                               {"topic": "notes.two", "n": 3, "clear": 0}]
    assert [tuple(json.loads(line).values()) for line in secure[2].cli(
        "sql", "--json", query).stdout.splitlines()] == [
            ("notes", 9, 9), ("notes.two", 3, 0)]


def test_records_come_from_all_leaders_also_while_one_is_dead(secure):
    """It kills a broker, so it is the last test of the file."""
    first = secure[1]
    first.cli("user", "add", "eve", "--password-file", "-", "--read", "post",
              "--write", "post", data=PASSWORD)
    (secure.folder / "post.lua").write_text(
        CONFIG.replace("mails", "post").replace("wages", "-- wages"))
    first.cli("apply", "--yes", "--config", secure.folder / "post.lua",
              "--data", first.data)
    leaders = dict(until("each partition has its leader", lambda: first.sql(
        "select leader, partition from partitions where topic = 'post'")))
    assert len(leaders) == 3

    def write(*partitions):
        for partition in partitions:
            assert verb(eve, "produce", topic="post", partition=partition,
                        records=[{"value": '{"to":"a@b.c"}'}])[-1] == {
                            "done": True}

    def take(rows, count):
        records = (row for row in rows if "offset" in row or "error" in row)
        taken = [next(records) for _ in range(count)]
        assert "a@b.c" not in str(taken)
        return sorted((row["partition"], row["offset"]) for row in taken)

    ca = first.data / "ca.crt"
    with connect_tls(first.bootstrap, ca) as eve, \
            connect_tls(first.bootstrap, ca) as follower:
        log_in(eve, "eve")
        log_in(follower, "eve")
        write(0, 1, 2)
        tail = verb_rows(follower, "records", topic="post", follow=True)
        assert take(tail, 3) == [(0, 0), (1, 0), (2, 0)]

        dead = secure[3]
        dead.kill()
        lost = leaders.pop(dead.id)
        gone = {"unavailable": [lost]}
        assert next(r for r in tail if r == gone or "error" in r) == gone
        until("the broker is fenced", lambda: first.sql(
            "select count(*) from brokers where state = 'live'") == [(2,)])
        write(*leaders.values())
        assert take(tail, 2) == sorted((p, 1) for p in leaders.values())
        page = verb(eve, "records", topic="post")
        assert gone in page
        assert take(page, 4) == sorted(
            (p, offset) for p in leaders.values() for offset in (0, 1))
