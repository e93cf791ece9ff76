"""Every client reads a view through the death of its source's leader."""
import pytest

import clients
from viewing import GERMAN, order, orders

CONFIG = f"""topics = {{ orders = {{ partitions = 1 }} }}
views = {{ german = {{ from = "orders", {GERMAN} }} }}"""


@pytest.mark.parametrize("client", [
    one if one is clients.FRANZ else pytest.param(one, marks=pytest.mark.slow)
    for one in clients.ALL], ids=lambda one: one.name)
def test_the_leader_is_killed(new_cluster, client):
    """Each leader epoch ends and begins with records that are skipped."""
    cluster = new_cluster(3, CONFIG).start()
    cluster.leader("german")
    cluster.wait_in_sync("orders", copies=3)
    wanted = []

    def write_and_read():
        first = cluster.produce("orders", orders("...")) + 3
        wanted.append((0, cluster.produce("orders", orders(".x.", first)) + 1,
                       order(first + 1, "DE")))
        cluster.produce("orders", orders(".."))
        member.wait("the new record", lambda: wanted[-1] in member.records, 120)

    with clients.Member(client, cluster.bootstrap, "german", "g") as member:
        write_and_read()
        cluster.leader("orders").kill()
        write_and_read()
        write_and_read()
    # After a rebalance, a member repeats the records that it did not commit.
    assert list(dict.fromkeys(member.records)) == wanted
