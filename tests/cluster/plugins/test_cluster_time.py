"""Workers, queries and hooks use the time of the brokers' majority.

The shim does not reach child processes. So these tests shift the majority, and
the machine's real clock is the wrong one."""
import os
import time

import calls
import pytest
from placing import create_on

from cluster import until
from pipelines import Operator
from retention import (DAY, OFTEN, set_clock, spawn_with_clock,
                       wait_for_retention)

TELLS = """return { api = 1, needs = { "time" },
  on_record = function() tm.emit { value = tostring(tm.time.now()) } end }"""
STAMPS = """return { api = 1, needs = { "time" },
  on_produce = function() return { value = tostring(tm.time.now()) } end }"""
CONFIG = """
topics = { out = {}, soon = {}, unique = {}, told = {},
  src = { config = { ["retention.ms"] = -1 } }, -- `produce` has the wrong clock
  stamped = { partitions = 3, serializers = { "stamps" } } }
pipelines = {
  p = { from = "src", to = "out", processor = { "delay", by = "30m" } },
  q = { from = "src", to = "soon", processor = { "delay", by = "1s" } },
  r = { from = "src", to = "unique", processor = { "dedup", within = "30m" } },
  s = { from = "src", to = "told", processor = "tells" } }"""


def start(new_cluster, path, shift):
    cluster = new_cluster(**OFTEN)
    for node in cluster:
        spawn_with_clock(node, 0 if node.id == 1 else shift)
    cluster.wait_brokers()
    op = Operator(path, cluster[1].data)
    op.apply(CONFIG, tells=TELLS, stamps=STAMPS)
    return cluster, op


def send(op, shift):
    op.send("src", {"key": "k", "value": "v",
                    "timestamp": int(time.time() + shift) * 1000})


def is_now(ms, shift):
    return abs(int(ms) / 1000 - time.time() - shift) < 240


def jump(cluster, op, shift):
    for node in cluster:
        set_clock(node, shift)

    def has_arrived():
        op.send("src", {"value": "x", "timestamp": -1})
        op.status("s", lag=0)
        return is_now(op.values("told", 1)[-1], shift)

    until("workers have the new time", has_arrived)


@pytest.mark.parametrize("shift", [
    40 * DAY, -45 * 60, pytest.param(-40 * DAY, marks=pytest.mark.slow),
    pytest.param(-9 * 60, marks=pytest.mark.slow)])
def test_a_wrong_clock_changes_no_result(new_cluster, tmp_path, shift):
    cluster, op = start(new_cluster, tmp_path, shift)
    for count in 1, 2:
        send(op, shift)
        assert is_now(op.values("told", count)[-1], shift)
        assert is_now(op.read("soon", count)[-1]["timestamp"], shift)
    op.status("p", lag=0)
    op.status("r", lag=0)
    assert (op.values("out"), op.values("unique", 1)) == ([], ["v"])
    for index in range(3):
        cluster.produce("stamped", [b"x"], index, timestamp=-1)
    assert all(is_now(ms, shift) for ms in op.values("stamped", 3))
    answer = calls.ask(op.data / "admin.sock",
                       {"verb": "sql", "query": "select now()"})
    assert [is_now(a["row"][0], shift) for a in answer if "row" in a] == [True]


@pytest.mark.slow
def test_old_file_times_delete_no_record_without_a_timestamp(
        new_cluster, tmp_path):
    cluster, _ = start(new_cluster, tmp_path, 0)
    one = cluster[1]
    create_on(one, "t", [1])
    cluster.produce("t", [b"a"], timestamp=-1)
    one.stop()
    for path in one.data.glob("log/t-0/*"):
        os.utime(path, (time.time() - 40 * DAY,) * 2)
    spawn_with_clock(one, -40 * DAY)
    cluster.wait_brokers()
    wait_for_retention(cluster)
    assert one.on_disk("t")


@pytest.mark.slow
def test_timers_follow_a_small_jump_and_distrust_a_large_one(
        new_cluster, tmp_path):
    cluster, op = start(new_cluster, tmp_path, 0)
    send(op, 0)
    op.status("p", state="running", lag=0)
    jump(cluster, op, DAY)
    jump(cluster, op, DAY)
    op.status("p", lag=0)
    assert op.values("out") == []
    jump(cluster, op, 40 * 60)
    assert op.values("out", 1)[0] == "v"


def test_a_broker_that_starts_without_a_majority_of_clocks_runs_no_script(
        new_cluster, tmp_path):
    cluster, op = start(new_cluster, tmp_path, 0)
    send(op, 0)
    host = cluster[op.status(state="running", lag=0)["broker"]]
    other, third = cluster.others(host)
    op.data = other.data
    third.stop()
    host.stop()
    spawn_with_clock(host, 45 * 60)
    cluster.wait_brokers()
    until("the status names the cause",
          lambda: "agrees on the time" in (op.status()["error"] or ""))
    cluster.start(third)
    op.status(state="running", broker=host.id)
    assert op.values("out") == []
