"""Rates, states and decoded values in SQL, on every broker of a cluster."""
import shutil
import time

import pytest

import calls
import clients
from cluster import until
from placing import place
from reports import QUICK, rows, sql


def test_rates_and_decoded_values_outlive_the_controller(new_cluster):
    cluster = new_cluster(**QUICK).start()
    old = cluster.controller()
    one, other = cluster.others(old)
    place(cluster, "t", [one.id], [other.id])
    shutil.copy(clients.ROOT / "plugins/msgpack.lua", cluster.plugins)
    cluster.configure(
        "topics = { t = { partitions = 2, serializers = { 'msgpack' } } }")
    one.cli("apply", "--yes")
    for index in range(2):
        cluster.produce("t", [b'{"n":%d}' % n for n in range(3000)], index)
    for node in cluster:
        assert sql(node, "select sum(decoded ->> 'n' = offset) from records"
                   " where topic = 't'") == [(6000,)]
    offsets = iter(range(3000))

    def catches_up():
        offset = next(offsets)
        cluster.controller().call("OffsetCommit", 7, GroupId="g", Topics=[{
            "Name": "t", "Partitions": [
                {"PartitionIndex": i, "CommittedOffset": offset}
                for i in range(2)]}])
        time.sleep(0.2)
        return all(sql(node, "select state, count(*) from groups join lag using"
                       " (group_id) where catch_up_ms > 0 and"
                       " produced_per_second = 0") == [("Empty", 2)]
                   for node in cluster.running())

    until("every broker shows the rates", catches_up)
    old.kill()
    until("the others show the rates", catches_up)
    assert [(g["members"], g["lag"]) for g in rows(one, "group", "list")] == [
        (0, *sql(other, "select sum(lag) from lag")[0])]


@pytest.mark.slow
def test_every_broker_leaves_out_what_the_leader_has_skipped(new_cluster):
    cluster = new_cluster(config="""topics = { t = { partitions = 3 } }
      views = { v = { from = "t", where = { key = "a" } } }""").start()
    until("the view exists", lambda: all(
        sql(node, "select view_of from topics where name = 'v'")
        for node in cluster))
    for index in range(3):
        cluster.produce("t", [b"x"] * 10, index, key=[b"a"] + [b"b"] * 9)
        with cluster.controller().connect() as raw:
            assert calls.commit(raw, "g", "v", 1, index) == 0
    for index in range(2):
        cluster.at_leader("t", index, lambda raw, at=index: calls.fetch(
            raw, "v", partition=at))
    for node in cluster:
        until("the broker shows the lag", lambda node=node: [(0,), (0,), (9,)]
              == sql(node, "select lag from lag order by partition"))
        assert [g["lag"] for g in rows(node, "group", "list")] == [9]
