"""A router on three brokers."""
import contextlib

import pytest
from confluent_kafka import ShareConsumer

import calls
from cluster import until
from queueing import SLOW_ROUTER
from share import Member, offsets

CONFIG = """groups = { g = { queue = { start = "earliest",
  router = { "by-key", field = "id" } } } }"""


@pytest.mark.slow
def test_the_next_leader_keeps_the_order_of_a_key(new_cluster):
    cluster = new_cluster(config=CONFIG)
    cluster.start().create("t", 1)
    cluster.wait_in_sync("t")
    cluster.produce("t", [b'{"id":%d}' % n for n in (1, 1, 1, 2, 2)], 0)
    with Member(cluster.bootstrap, "g", "t") as member:
        jobs = member.take(2)
        assert offsets(jobs) == [0, 3]
        member.acknowledge(jobs[:1])
        cluster.leader("t", 0).kill()
        for wanted in [1, 3], [2, 4]:
            jobs = member.take(2, seconds=90) + member.fetch()
            assert sorted(offsets(jobs)) == wanted
            member.acknowledge(jobs)


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["leader", "topic"])
def test_a_read_that_loses_its_log_finishes_nothing(new_cluster, fault):
    cluster = new_cluster(config="""groups = { g = { queue = {
      start = "earliest", router = "slow" } } }""")
    (cluster.plugins / "slow.lua").write_text(SLOW_ROUTER)
    cluster.start().create("t", 1)
    cluster.wait_in_sync("t")
    values = [b"%d" % n for n in range(8000)]
    with Member(cluster.bootstrap, "g", "t") as member:
        member.fetch(wait=500)
        leader = cluster.leader("t")
        session, = member.sessions.values()
        cluster.produce("t", values)
        session.start_fetch({}, wait=30000)
        leader.wait_says("the read is under way")
        if fault == "leader":
            leader.pause()
            until("another broker leads", lambda: cluster.leader("t") != leader)
            leader.resume()
        else:
            with leader.connect() as raw:
                calls.delete(raw, "t")
            cluster.create("t", 1)
            cluster.produce("t", values)
        session.connection.socket.settimeout(120)  # the router is slow
        session.finish_fetch()
    if fault == "leader":
        # A change of the leader would deliver the open records again.
        until("the preferred replica leads",
              lambda: cluster.leader("t") == leader)
    with Member(cluster.bootstrap, "g", "t") as member:
        assert [job.value for job in member.take(8000, 90)] == values
    assert len(cluster.running()) == 3


@pytest.mark.slow
def test_librdkafka_does_not_wait_at_brokers_without_work(new_cluster):
    """Otherwise each job would cost two waits, and the test would time out."""
    cluster = new_cluster(config="""groups = { g = { queue = {
      start = "earliest", router = "by-key" } } }""")
    cluster.start().create("t", 3)
    cluster.wait_in_sync("t")
    cluster.produce("t", [b"job"] * 1000, 0, key=[b"1"] * 1000)
    seen = []
    with contextlib.closing(ShareConsumer({
            "bootstrap.servers": cluster.bootstrap, "group.id": "g",
            "fetch.wait.max.ms": 2000})) as worker:
        worker.subscribe(["t"])
        while len(seen) < 1000:
            seen += [job.offset() for job in worker.poll(1)]
    assert seen == list(range(1000))
