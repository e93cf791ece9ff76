"""The worker of a pipeline moves among three brokers."""
import os
import signal

import pytest

import streams
from cluster import until
from network import Relay
from pipelines import PADDED_SUM, Operator, is_alive
from slow import SlowDisk

CONFIG = """
topics = { src = { partitions = 6 }, out = { partitions = 6 } }
pipelines = { p = { from = "src", to = "out", processor = "sum" } }"""


def begin(cluster, path):
    """Returns an operator at another broker than the worker's, and that one."""
    op = Operator(path, cluster[1].data)
    op.apply(CONFIG, sum=PADDED_SUM)
    op.send_ones(1000)
    op.check_sums(1000)
    cluster.wait_in_sync()
    host = cluster[op.status(state="running")["broker"]]
    op.data = cluster.others(host)[0].data
    assert op.status()["broker"] == host.id
    return op, host


@pytest.mark.parametrize("fault", ["kill", "stop", "isolate"])
def test_another_broker_goes_on_with_the_state(new_cluster, tmp_path, fault):
    cluster = new_cluster(network=Relay).start()
    op, host = begin(cluster, tmp_path)
    pid = op.pid()
    op.send_ones(20_000)
    if fault == "isolate":
        cluster.network.isolate(host)
    else:
        getattr(host, fault)()
    cluster.leader("src")
    op.send_ones(1000)
    op.read("out", 22_000)
    until("the old worker's end", lambda: not is_alive(pid))
    cluster.network.heal()
    cluster.start()
    op.send_ones(1000)
    op.check_sums(23_000)


def test_a_worker_that_wakes_up_late_commits_nothing(new_cluster, tmp_path):
    cluster = new_cluster().start()
    op, host = begin(cluster, tmp_path)
    pid = op.pid()
    os.kill(pid, signal.SIGSTOP)
    op.send_ones(1000)
    host.pause()
    cluster.leader("src")
    op.read("out", 2000)
    os.kill(pid, signal.SIGCONT)
    host.resume()
    until("the old worker's end", lambda: not is_alive(pid))
    op.send_ones(1000)
    op.check_sums(3000)


def test_the_worker_outlasts_the_other_brokers(new_cluster, tmp_path):
    cluster = new_cluster().start()
    op, host = begin(cluster, tmp_path)
    op.data = host.data
    for turn, other in enumerate(cluster.others(host), 1):
        op.send_ones(10_000)
        other.kill()
        op.send_ones(10_000)
        op.read("out", 1000 + 20_000 * turn)
        cluster.start()
        cluster.wait_in_sync()
    op.check_sums(41_000)


def test_a_window_closes_after_an_earlier_source_was_away(new_cluster,
                                                          tmp_path):
    cluster = new_cluster().start()
    op = Operator(tmp_path, cluster[1].data)
    op.apply("""
      topics = { early = { partitions = 3, replication_factor = 1 },
        a = {}, out = {} }
      pipelines = { first = { from = 'early', to = 'a' }, p = { from = 'a',
        to = 'out', processor = { 'window', size = '1s', grace = '0s' } } }""")
    host = cluster[op.status(state="running")["broker"]]
    op.data = host.data
    away = cluster.others(host)[0]
    away.stop()
    op.status("first", leaderless=1)
    op.send("a", "1")
    op.status(state_keys=1)
    cluster.start()
    op.read("out", 1)


@pytest.mark.parametrize("fault", [
    "kill", pytest.param("isolate", marks=pytest.mark.slow),
    pytest.param("kill on slow disks", marks=pytest.mark.slow)])
def test_a_join_is_right_through_a_failover(new_cluster, tmp_path, fault):
    cluster = new_cluster(network=Relay)
    if fault == "kill on slow disks":
        for node in cluster:
            node.spawn(**SlowDisk(node.folder, sync_ms=30).env)
    cluster.start()
    op = Operator(tmp_path, cluster[1].data)
    op.apply(streams.declare(()))
    began = streams.now_ms() - 86_400_000
    streams.Streams(5, keys=500, delay_ms=5000).send(
        op, range(began, began + 2_000_000, 50))
    cluster.wait_in_sync()
    op.apply(streams.declare(within=10_000, grace=5000))
    host = cluster[op.status("j", state="running")["broker"]]
    op.data = cluster.others(host)[0].data
    op.run("consume", "paid", "--count", 1)
    if fault == "isolate":
        cluster.network.isolate(host)
    else:
        host.kill()
    cluster.leader("orders")
    cluster.network.heal()
    cluster.start()
    streams.check(op, 10_000)
