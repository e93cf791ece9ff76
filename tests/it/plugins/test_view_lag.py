"""The lag of a view leaves out the records that the leader has skipped."""
import json

import pytest

from calls import append, commit, fetch, offsets
from http_clients import LISTENER, Pages, value
from records import batch
from secure import BOSS, start_secure  # noqa: F401
from views import Site
from wire import Connection

# ruff: noqa: F811

pytestmark = pytest.mark.ours

CONFIG = """
topics = { orders = { partitions = 2 } }
views = { shown = { from = "orders", where = { key = %s } } }
"""


def write(raw, *keys):
    append(raw, "orders", batch([b"v"] * len(keys), key=list(keys)))


def lag(site, group):
    """The group's lag, which all our tools must agree on."""
    [(in_sql,)] = site.rows(
        f"select sum(lag) from lag where group_id = '{group}'")
    described = json.loads(site.run("group", "describe", group, "--json"))
    listed = [json.loads(line)
              for line in site.run("group", "list", "--json").splitlines()]
    assert sum(p["lag"] for p in described["partitions"]) == in_sql
    assert [g["lag"] for g in listed if g["group"] == group] == [in_sql]
    assert value(Pages(site.broker).metrics(), "group_lag_records",
                 group=group, topic="shown") == in_sql
    return in_sql


def test_lag_counts_from_the_end_of_the_skipped_records(tmp_path, start_broker):
    site = Site(tmp_path).start(start_broker, CONFIG % '"eu"', **LISTENER)
    with Connection(site.broker.bootstrap) as raw:
        write(raw, b"us", b"eu", *[b"us"] * 8)
        assert commit(raw, "done", "shown", 2) == 0
        assert commit(raw, "slow", "shown", 1) == 0
        assert lag(site, "done") == 8
        assert offsets(fetch(raw, "shown"))[0] == 1
        assert (lag(site, "done"), lag(site, "slow")) == (0, 9)
        assert site.rows("select offset, end_offset, behind_ms, catch_up_ms "
                         "from lag where group_id = 'done'") == [(2, 10, 0, 0)]

        write(raw, b"us", b"us", b"us")
        assert lag(site, "done") == 3
        fetch(raw, "shown", 10)
        assert lag(site, "done") == 0

        site.run("topic", "trim", "orders", "--before", "end", "--yes")
        assert site.rows("select group_id, lost from lag order by 1") == [
            ("done", 0), ("slow", 12)]

        site.apply(CONFIG % '"us"', "--allow-reveal")
        assert lag(site, "done") == 11


def test_each_user_has_its_own_lag(tmp_path, start_secure):
    (tmp_path / "config.lua").write_text(CONFIG % "{ user = true }")
    secure = start_secure(CONFIG=str(tmp_path / "config.lua"))
    for user in "ann", "bob":
        secure.add_user(user, "--read", "shown", "--group", user)
    with secure.connect(BOSS) as raw:
        write(raw, b"ann", b"bob", b"ann", b"ann", b"ann")
    for user, offset in ("ann", 3), ("bob", 2):
        with secure.connect(user) as raw:
            assert commit(raw, user, "shown", offset) == 0
            fetch(raw, "shown", offset)
    assert secure.run("sql", "--csv", "select group_id, lag from lag order by 1"
                      ).split()[1:] == ["ann,2", "bob,0"]
    assert [row["lag"] for row in map(json.loads, secure.remote("bob").run(
        "group", "list", "--json", code=0)[1].splitlines())] == [0]

    with secure.connect("ann") as raw:
        answer = raw.call(
            "ListOffsets", 7, ReplicaId=-1, GroupId="bob", Topics=[{
                "Name": "shown", "Partitions": [
                    {"PartitionIndex": 0, "Timestamp": -1003}]}])
    [part] = answer["Topics"][0]["Partitions"]
    assert (part["ErrorCode"], part["Offset"]) == (30, -1)
