"""Readers of a view through the death of its source's leader, and while one
broker cannot load a plugin."""
import pytest

import calls
import clients
from cluster import until
from viewing import GERMAN, batches, orders, shown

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


# It does not load with 256 KiB.
LARGE = """local t = {} for i = 1, 100000 do t[i] = i end
return { api = 1, on_fetch = function() return "masked " .. t[1] end }"""


@pytest.mark.slow
@pytest.mark.parametrize("source,view", [
    ('serializers = { { "large", on_fetch_error = "pass" } }', ""),
    ("", 'serializers = { "large" }')], ids=["source", "view"])
def test_a_plugin_does_not_load_on_the_leader(new_cluster, source, view):
    cluster = new_cluster(3, f"""
        topics = {{ orders = {{ partitions = 1, {source} }} }}
        views = {{ masked = {{ from = "orders", {view} }} }}""")
    (cluster.plugins / "large.lua").write_text(LARGE)
    cluster.start()
    cluster.wait_in_sync("orders", copies=3)
    cluster.produce("orders", [b"secret"])
    leader = cluster.leader("masked")
    leader.stop()
    cluster.configure()
    leader.settings["limits.plugin_memory"] = "256KiB"
    cluster.start()
    leader.wait_says("its serializer large cannot run")
    cluster.wait_in_sync("orders", copies=3)
    leader.cli("cluster", "elect", "orders", "--partition", 0, "--broker",
               leader.id, "--yes")
    until("the old leader", lambda: cluster.leader("masked") is leader)

    def fetch():
        return cluster.at_leader("masked", 0, lambda connection: calls.fetch(
            connection, "masked", wait=10, low=1))

    part = fetch()
    assert (part["HighWatermark"], batches(part)) == (1, [])
    leader.stop()
    assert until("the record", lambda: shown(fetch())) == [(0, b"masked 1")]
