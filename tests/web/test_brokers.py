"""The page of the brokers."""
import pytest
from playwright.sync_api import expect

from browser import card, row, tile


def test_a_single_broker_is_its_own_controller(broker, console):
    page = console(broker, "brokers")
    expect(tile(page, "Controller")).to_have_text("Broker 1")
    for text in (broker.address(), "live", " free",
                 broker.ask("cluster.levels")[0]["version"]):
        expect(row(page, "controller")).to_contain_text(text)
    (cluster,) = broker.rows("select cluster_id from cluster")
    expect(card(page, "Cluster")).to_contain_text(cluster["cluster_id"])


@pytest.mark.slow
def test_a_dead_broker_and_its_copies_show_until_it_returns(
        start_brokers, console):
    cluster = start_brokers(3)
    cluster.run("topic", "create", "orders", "--partitions", 3)
    page = console(cluster, "brokers", node=2)
    expect(row(page, " free")).to_have_count(3)
    cluster.kill(3)
    expect(tile(page, "Brokers")).to_have_text("2 of 3")
    cluster.run("topic", "create", "moved", "--replication-factor", 1)
    expect(tile(page, "Out of sync")).to_have_text("3")
    copies = card(page, "Copies out of sync")
    expect(row(copies, "3 out of sync")).to_have_count(3)

    # A move to the dead broker waits. Its new copy is not out of sync.
    with cluster.connect() as raw:
        raw.call("AlterPartitionReassignments", 0, Topics=[{
            "Name": "moved",
            "Partitions": [{"PartitionIndex": 0, "Replicas": [3]}]}])
    moves = card(page, "Moves")
    expect(row(moves, "moved-0")).to_contain_text("to broker 3from broker")
    expect(row(page, "down")).to_contain_text("3 out of sync")
    cluster.restart(3)
    expect(moves).to_have_count(0)
    expect(tile(page, "Brokers")).to_have_text("3")
    expect(copies).to_have_count(0)
