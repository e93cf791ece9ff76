"""A router on three brokers."""
import pytest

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
