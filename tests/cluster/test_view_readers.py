"""Every client reads a view through the death of its source's leader."""
import pytest

import clients
from viewing import GERMAN, orders

CONFIG = f"""coordinator = {{ initial_rebalance_delay = 0 }}
topics = {{ orders = {{ partitions = 1 }} }}
views = {{ german = {{ from = "orders", {GERMAN} }} }}"""


@pytest.mark.parametrize("client", [
    one if one is clients.FRANZ else pytest.param(one, marks=pytest.mark.slow)
    for one in clients.ALL], ids=lambda one: one.name)
def test_the_leader_is_killed(new_cluster, client):
    """Each leader epoch ends and begins with records that are skipped."""
    cluster = new_cluster(3, CONFIG).start()
    leader = cluster.leader("german")
    cluster.wait_in_sync("orders", copies=3)

    def write_and_read(number):
        for pattern in ("...", ".x.", ".."):
            cluster.produce("orders", orders(pattern, number))
        wanted = [(0, offset, value) for offset, value in cluster.read("orders")
                  if b"DE" in value]
        member.wait("the new record", lambda: wanted[-1] in member.records, 120)
        # After a rebalance, a member repeats records that it did not commit.
        assert list(dict.fromkeys(member.records)) == wanted

    with clients.Member(client, cluster.others(leader)[0].bootstrap, "german",
                        "g") as member:
        write_and_read(10)
        leader.kill()
        write_and_read(20)
        write_and_read(30)
